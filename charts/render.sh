#!/bin/sh
# Renders the charts as plain manifests, for clusters without Helm: charts/render.sh [DIRECTORY [DIRECTORY OF THE EXPORTER]]
# Without dashboards, which would make them four times as long.
set -e
cd "$(dirname "$0")/.."
to=${1:-examples/kubernetes}
mkdir -p "$to"
render() {
  name=$1
  shift
  "${HELM:-helm}" template promhive charts/promhive --namespace monitoring "$@" >"$to/$name.yaml"
}
render promhive --set grafana.dashboards.enabled=false
render hive-with-login --set grafana.dashboards.enabled=false,hive.enabled=true,server.replicaCount=3,alertmanager.replicaCount=2 \
  --set hive.nats.login.existingSecret=promhive-nats-password
"${HELM:-helm}" template redis-exporter examples/redis-exporter >"${2:-examples/redis-exporter}/kubernetes.yml"
