# A hive: three nodes of Promhive on three nats-servers, with two Alertmanager peers, beside a node exporter and Grafana.
#   docker compose up
#   http://localhost:9090, :9091 and :9092 are the nodes, which give the same answers; http://localhost:3000 is Grafana
x-nats: &nats
  image: nats:2-alpine
  restart: unless-stopped
  healthcheck: { test: [CMD, wget, -qO-, 'http://localhost:8222/healthz'], interval: 2s, retries: 30 }
# No `image`: Compose builds the services at the same time, which can fail if they share a tag. They share all layers anyway.
x-promhive: &promhive
  build: .
  restart: unless-stopped
x-node: &node
  <<: *promhive
  # The first node founds the hive, with the existing samples in its volume.
  depends_on: { promhive: { condition: service_healthy } }
  command: &serve
    - serve
    - --config.file=/etc/promhive/prometheus.yml
    - --storage.tsdb.path=/data
    - --web.enable-lifecycle
    - --cluster.nats=nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222

services:
  nats-1:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-1]
    volumes: ['nats-1:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro']
  nats-2:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-2]
    volumes: ['nats-2:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro']
  nats-3:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-3]
    volumes: ['nats-3:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro']

  # The name of a node is its host name, which is the same after the container is created again. `hive` resolves to any of the nodes.
  promhive:
    <<: *promhive
    command: *serve
    hostname: promhive-1
    networks: { default: { aliases: [promhive-1, hive] } }
    ports: ['9090:9090']
    volumes: ['data:/data', './examples/compose:/etc/promhive:ro']
    depends_on:
      nats-1: { condition: service_healthy }
      nats-2: { condition: service_healthy }
      nats-3: { condition: service_healthy }
    healthcheck:
      test: [CMD, node, -e, "fetch('http://localhost:9090/-/ready').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
      interval: 5s
      retries: 60
  promhive-2:
    <<: *node
    hostname: promhive-2
    networks: { default: { aliases: [hive] } }
    ports: ['9091:9090']
    volumes: ['data-2:/data', './examples/compose:/etc/promhive:ro']
  promhive-3:
    <<: *node
    hostname: promhive-3
    networks: { default: { aliases: [hive] } }
    ports: ['9092:9090']
    volumes: ['data-3:/data', './examples/compose:/etc/promhive:ro']

  # Two peers: both receive every alert, and one of them notifies.
  alertmanager:
    <<: *promhive
    command: [alertmanager, --config.file=/etc/promhive/alertmanager.yml, --storage.path=/data, '--cluster.peer=alertmanager-2:9094']
    ports: ['9093:9093']
    volumes: ['alertmanager:/data', './examples/compose:/etc/promhive:ro']
  alertmanager-2:
    <<: *promhive
    command: [alertmanager, --config.file=/etc/promhive/alertmanager.yml, --storage.path=/data, '--cluster.peer=alertmanager:9094']
    ports: ['9094:9093']
    volumes: ['alertmanager-2:/data', './examples/compose:/etc/promhive:ro']

  node-exporter:
    image: quay.io/prometheus/node-exporter:latest
  grafana:
    image: grafana/grafana-oss:latest
    ports: ['3000:3000']
    environment: { GF_AUTH_ANONYMOUS_ENABLED: 'true', GF_AUTH_ANONYMOUS_ORG_ROLE: Admin, GF_AUTH_DISABLE_LOGIN_FORM: 'true' }
    volumes: ['./examples/compose/grafana.yml:/etc/grafana/provisioning/datasources/promhive.yml:ro']

volumes:
  nats-1: {}
  nats-2: {}
  nats-3: {}
  data: {}
  data-2: {}
  data-3: {}
  alertmanager: {}
  alertmanager-2: {}
