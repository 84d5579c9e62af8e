# A hive: three nodes of Promhive on three nats-servers, with two Alertmanager peers, beside a node exporter and Grafana.
#   docker compose up
#   http://localhost:9090, :9091 and :9092   the nodes, which give the same results
#   http://localhost:9093 and :9094          the Alertmanagers
#   http://localhost:3000                    Grafana; the first login is admin with the password admin
# Only this machine reaches these ports. Before you publish them to others, set up logins (docs/access.md), and change each
# --web.external-url, from which the links in notifications are made. For a single server, see docs/containers.md.
# NATS and the Alertmanagers' gossip admit every container of this project, and every user of a Linux host: see SECURITY.md.
x-nats: &nats
  image: nats:2.15.4-alpine
  restart: unless-stopped
  healthcheck: { test: [CMD, wget, -qO-, 'http://localhost:8222/healthz'], interval: 2s, retries: 30 }
# No `image`: Compose builds the services at the same time, which can fail if they share a tag. They share all layers anyway.
x-promhive: &promhive
  build: .
  restart: unless-stopped
  # A node hands over its work and writes snapshots before it ends
  stop_grace_period: 2m
x-node: &node
  <<: *promhive
  command:
    - serve
    - --config.file=/etc/promhive/prometheus.yml
    - --config.auto-reload
    - --storage.tsdb.path=/data
    - --web.external-url=http://localhost:9090
    - --cluster.nats=nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222
  healthcheck: { test: [CMD, promhive, tool, check, ready], interval: 10s, timeout: 15s, start_period: 5m }
  # The first node founds the hive, with the existing samples in its volume.
  depends_on: { promhive: { condition: service_healthy } }
x-alertmanager: &alertmanager
  <<: *promhive
  healthcheck:
    test: [CMD, promhive, tool, check, ready, '--url=http://localhost:9093']
    interval: 10s
    timeout: 15s
    start_period: 1m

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
    <<: *node
    hostname: promhive-1
    networks: { default: { aliases: [promhive-1, hive] } }
    ports: ['127.0.0.1:9090:9090']
    volumes: ['data:/data', './examples/compose:/etc/promhive:ro']
    depends_on:
      nats-1: { condition: service_healthy }
      nats-2: { condition: service_healthy }
      nats-3: { condition: service_healthy }
  promhive-2:
    <<: *node
    hostname: promhive-2
    networks: { default: { aliases: [hive] } }
    ports: ['127.0.0.1:9091:9090']
    volumes: ['data-2:/data', './examples/compose:/etc/promhive:ro']
  promhive-3:
    <<: *node
    hostname: promhive-3
    networks: { default: { aliases: [hive] } }
    ports: ['127.0.0.1:9092:9090']
    volumes: ['data-3:/data', './examples/compose:/etc/promhive:ro']

  # Two peers: both receive every alert, and one of them notifies.
  alertmanager:
    <<: *alertmanager
    command:
      - alertmanager
      - --config.file=/etc/promhive/alertmanager.yml
      - --storage.path=/data
      - --web.external-url=http://localhost:9093
      - --cluster.peer=alertmanager-2:9094
    ports: ['127.0.0.1:9093:9093']
    volumes: ['alertmanager:/data', './examples/compose:/etc/promhive:ro']
  alertmanager-2:
    <<: *alertmanager
    command:
      - alertmanager
      - --config.file=/etc/promhive/alertmanager.yml
      - --storage.path=/data
      - --web.external-url=http://localhost:9094
      - --cluster.peer=alertmanager:9094
    ports: ['127.0.0.1:9094:9093']
    volumes: ['alertmanager-2:/data', './examples/compose:/etc/promhive:ro']

  node-exporter:
    image: quay.io/prometheus/node-exporter:v1.12.1
    restart: unless-stopped
  grafana:
    image: grafana/grafana:12.1.1
    restart: unless-stopped
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - grafana:/var/lib/grafana
      - ./examples/compose/grafana.yml:/etc/grafana/provisioning/datasources/promhive.yml:ro

volumes:
  nats-1: {}
  nats-2: {}
  nats-3: {}
  data: {}
  data-2: {}
  data-3: {}
  alertmanager: {}
  alertmanager-2: {}
  grafana: {}
