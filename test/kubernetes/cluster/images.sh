#!/usr/bin/env bash
# images.sh TAG=CHECKOUT…: stand-ins for the chart's images, in $KUBE_STATE/root/images. Each checkout must be built (dist/).
set -euo pipefail
state=${KUBE_STATE:?}
work=$state/layers
rm -rf "$work"
mkdir -p "$work" "$state/root/images"

# image NAME CONFIG LAYER…: an archive like that of `docker save`
image() {
  local name=$1 config=$2 ids
  shift 2
  ids=$(cd "$work" && sha256sum "$@" | jq -Rn '[inputs | "sha256:" + .[:64]]')
  jq -n "{architecture: \"$(dpkg --print-architecture)\", os: \"linux\", rootfs: {type: \"layers\", diff_ids: $ids},
    config: ($config | .Env += [\"PATH=/usr/local/bin:/usr/bin:/bin\"])}" >"$work/config.json"
  jq -n "[{Config: \"config.json\", RepoTags: [\"$name\"], Layers: \$ARGS.positional}]" --args "$@" >"$work/manifest.json"
  tar -cf "$state/root/images/${name//[:\/]/-}.tar" -C "$work" manifest.json config.json "$@"
}
# program NAME FILE: a layer with one program
program() {
  install -D "$2" "$work/$1/usr/local/bin/$1"
  tar -cf "$work/$1.tar" -C "$work/$1" .
}

# node_for CHECKOUT: prints the path of a Node with the major version that its Dockerfile names
node_for() {
  local major package
  major=$(sed -En 's/^FROM node:([0-9]+).* AS program$/\1/p' "$1/Dockerfile")
  if [[ $(node --version) == "v$major".* ]]; then node -p process.execPath && return; fi
  package=node-linux-$(node -p process.arch)
  [ -e "$state/node-$major/node_modules/$package/bin/node" ] ||
    npm install --no-save --no-package-lock --no-audit --no-fund --prefix "$state/node-$major" "$package@$major" >&2
  echo "$state/node-$major/node_modules/$package/bin/node"
}

tar -cf "$work/debian.tar" -C "$state/root" --exclude={'containerd*',ctr,runc,cni,usr/share} bin lib lib64 usr etc/{passwd,group,nsswitch.conf}
program busybox "$state/root/bin/busybox"
program nats-server "$(command -v nats-server)"
program node_exporter "$state/exporter/usr/bin/prometheus-node-exporter"
image pause:local '{User: "65535", Entrypoint: ["busybox", "sleep", "2147483647"]}' busybox.tar
# The tags of this chart, and of the last release's
for tag in 2.15.4-alpine 2.15.3-alpine; do
  image "nats:$tag" '{Entrypoint: ["nats-server"]}' debian.tar nats-server.tar
done
image node-exporter:local '{User: "65534", Entrypoint: ["node_exporter"]}' debian.tar node_exporter.tar

# As the Dockerfile's last stage
for argument; do
  tag=${argument%%=*} checkout=${argument#*=}
  layer=$work/$tag
  mkdir -p "$layer"/{promhive,data,usr/bin,etc/ssl/certs}
  (cd "$checkout" && cp -r --parents package.json dist image examples $(find src -name '*.js') "$layer/promhive")
  # Release 0.11 lacks this folder
  [ ! -d "$checkout/services" ] || cp -r "$checkout/services" "$layer/promhive"
  install -D "$(node_for "$checkout")" "$layer/usr/local/bin/node"
  chown -R 1000:1000 "$layer"/{promhive,data}
  node -p 'tls.rootCertificates.join(os.EOL)' >"$layer/etc/ssl/certs/ca-certificates.crt"
  for name in promhive promtool amtool wget; do ln -s /promhive/image/launcher.sh "$layer/usr/bin/$name"; done
  tar -cf "$layer.tar" -C "$layer" .
  image "promhive:$tag" '{User: "1000", WorkingDir: "/promhive", Entrypoint: ["/bin/promhive"],
    Env: ["MALLOC_ARENA_MAX=2", "PROMHIVE_CONTAINER=1"]}' debian.tar "$tag.tar"
done
rm -rf "$work"
