# promhive.tgz is what `npm pack` gives in a clone of Promhive: docker build -t redis-exporter:1.0.0 .
FROM node:26-slim
WORKDIR /exporter
COPY promhive.tgz redis-exporter.mjs ./
RUN npm install --omit=dev --omit=optional --ignore-scripts ./promhive.tgz
USER nobody
EXPOSE 9121
ENTRYPOINT ["node", "redis-exporter.mjs"]
