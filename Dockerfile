# Four images with the same program; docs/containers.md describes them.
#   docker build -t promhive .                                    every command; user 1000, data in /data
#   docker build -t promhive-prometheus --target prometheus .     in place of prom/prometheus; also `alertmanager` and `pushgateway`
FROM node:26-slim AS build
WORKDIR /promhive
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY LICENSE tsconfig.json ./
COPY protocols protocols
COPY cluster cluster
COPY actors actors
COPY src src
COPY services services
COPY scripts/build scripts/build
# The manual, and the files that it links to
COPY *.md ./
COPY docs docs
COPY examples examples
COPY charts charts
COPY test test
# Without the other sources, the program runs its build (src/cli/build-inputs.js)
RUN node scripts/build/main.js && mkdir /program \
  && cp -r --parents package.json LICENSE dist services src/cli/*.js src/core/ports/node/*.js /program

# Its program is linked statically, and so also runs on Debian
FROM nats:2.15.4-alpine AS nats
RUN cp "$(command -v nats-server)" /nats-server

FROM node:26-slim AS program
# Time zones come from these files, and those of the base image may be months old
# Checks run ping. With Debian's own capability on its file (+ep), it would not even start in a container that lacks NET_RAW
RUN apt-get update && apt-get install --yes --no-install-recommends tzdata iputils-ping libcap2-bin && rm -rf /var/lib/apt/lists/* \
  && setcap cap_net_raw+p /bin/ping
# The base image has no bundle of public authorities. Without one, a company's authority in this directory would be the only trusted one
RUN mkdir -p /etc/ssl/certs && node -p "tls.rootCertificates.join(os.EOL)" >/etc/ssl/certs/ca-certificates.crt
# The owner may replace the compiled code in dist/ if it does not suit the processor
COPY --from=build --chown=node:node /program /promhive
# For a hive that runs NATS itself
COPY --from=nats /nats-server /promhive/nats-server
COPY scripts/build/notices/nats-server.txt /promhive/nats-server.LICENSE
COPY --chown=node:node examples /promhive/examples
COPY docs/migration.md /promhive/docs/
COPY image /promhive/image
ARG VERSION=0.12.0
ARG REVISION=""
# As in Prometheus' images, `nobody` is also a group, and has its files, such as .aws/, in /home
RUN groupadd --non-unique --gid 65534 nobody && usermod --home /home nobody \
  && chown node:node /promhive && chmod -R a+rX /promhive/image && chmod a+x /promhive/image/launcher.sh \
  && for name in promhive prometheus alertmanager pushgateway promtool amtool wget kill; do \
    ln -sf /promhive/image/launcher.sh "/bin/$name"; \
  done \
  && cd /promhive && node -e "const manifest = { ...require('./package.json'), promhive: { revision: process.env.REVISION } }; \
    fs.writeFileSync('package.json', JSON.stringify(manifest, null, 2))"
# MALLOC_ARENA_MAX: as in src/cli/allocator.js, which would otherwise start the program a second time
# PROMHIVE_CONTAINER: servers check that their data is in a volume (src/cli/container-storage.ts)
ENV MALLOC_ARENA_MAX=2 PROMHIVE_CONTAINER=1
LABEL org.opencontainers.image.title="Promhive" \
  org.opencontainers.image.description="Prometheus, Alertmanager and Pushgateway as one program" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="$VERSION" \
  org.opencontainers.image.revision="$REVISION"

# The next three have the user, paths, port and command of the image that they replace. Users are numbers, so that Kubernetes can check
# `runAsNonRoot`.
FROM program AS prometheus
RUN install -d -o nobody -g nobody -m 775 /prometheus /etc/prometheus \
  && install -o nobody -g nobody -m 644 /promhive/image/prometheus.yml /etc/prometheus
USER 65534
WORKDIR /prometheus
VOLUME /prometheus
EXPOSE 9090
ENTRYPOINT ["/bin/prometheus"]
CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]

FROM program AS alertmanager
RUN install -d -o nobody -g nobody -m 775 /alertmanager /etc/alertmanager \
  && install -o nobody -g nobody -m 644 /promhive/examples/compose/alertmanager.yml /etc/alertmanager
USER 65534
WORKDIR /alertmanager
VOLUME /alertmanager
EXPOSE 9093
ENTRYPOINT ["/bin/alertmanager"]
CMD ["--config.file=/etc/alertmanager/alertmanager.yml", "--storage.path=/alertmanager"]

FROM program AS pushgateway
RUN install -d -o nobody -g nobody -m 775 /pushgateway
USER 65534
WORKDIR /pushgateway
EXPOSE 9091
ENTRYPOINT ["/bin/pushgateway"]

# The default, so it must be the last. A new volume gets the owner of the directory at which it is mounted.
FROM program AS promhive
RUN install -d -o node -g node /data /prometheus /alertmanager /pushgateway
USER 1000
WORKDIR /promhive
VOLUME /data
EXPOSE 9090
ENTRYPOINT ["/bin/promhive"]
