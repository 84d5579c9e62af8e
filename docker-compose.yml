# A hive: three nodes of Promhive on three nats-servers, with two Alertmanager peers, beside a node exporter and Grafana.
#   docker compose up
#   http://localhost:9090, :9091 and :9092   the nodes, which give the same results
#   http://localhost:9093 and :9094          the Alertmanagers
#   http://localhost:3000                    Grafana; the user is admin, and this prints the password:
#   docker compose exec grafana cat /etc/grafana-login/password
# Only this machine reaches these ports. Before you publish them to others, set up logins (docs/access.md), and change each
# --web.external-url, from which the links in notifications are made. For a single server, see docs/containers.md.
x-secrets: &secrets
  depends_on: { secrets: { condition: service_completed_successfully } }
x-nats: &nats
  <<: *secrets
  image: &nats-image nats:2.15.4-alpine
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
    # A new hive keeps old samples in half the space, in a format that Prometheus reads only after an export
    - --storage.dense-if-new
    - --web.external-url=http://localhost:9090
    # For dismissing blind spots
    - --web.enable-silences
    # No web site may read the samples, neither from its own origin nor by pointing its name at this machine
    - --web.cors.origin=^$$
    - --web.host-name=hive
    - --web.host-name=promhive
    - --web.host-name=promhive-1
    - --web.host-name=promhive-2
    - --web.host-name=promhive-3
    - --cluster.nats=nats://promhive@nats-1:4222,nats://promhive@nats-2:4222,nats://promhive@nats-3:4222
    - --cluster.nats-password-file=/etc/nats-login/password
    - --cluster.password-file=/etc/nats-login/password
  healthcheck: { test: [CMD, promhive, tool, check, ready], interval: 10s, timeout: 15s, start_period: 5m }
  # The first node founds the hive, with the existing samples in its volume.
  depends_on: { promhive: { condition: service_healthy } }
x-alertmanager: &alertmanager
  <<: [*promhive, *secrets]
  healthcheck:
    test: [CMD, promhive, tool, check, ready, '--url=http://localhost:9093']
    interval: 10s
    timeout: 15s
    start_period: 1m

services:
  # Generates the secrets at the first start, and ends. Any image with a shell would do.
  secrets:
    image: *nats-image
    network_mode: none
    command: [sh, /etc/secrets.sh, /secrets]
    volumes:
      - ./examples/compose/secrets.sh:/etc/secrets.sh:ro
      - nats-login:/secrets/nats
      - gossip-secret:/secrets/gossip
      - grafana-login:/secrets/grafana

  nats-1:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-1]
    volumes: ['nats-1:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro', 'nats-login:/etc/nats/login:ro']
  nats-2:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-2]
    volumes: ['nats-2:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro', 'nats-login:/etc/nats/login:ro']
  nats-3:
    <<: *nats
    command: [--config=/etc/nats/nats.conf, --name=nats-3]
    volumes: ['nats-3:/data', './examples/compose/nats.conf:/etc/nats/nats.conf:ro', 'nats-login:/etc/nats/login:ro']

  # The name of a node is its host name, which is the same after the container is created again. `hive` resolves to any of the nodes.
  promhive:
    <<: *node
    hostname: promhive-1
    networks: { default: { aliases: [promhive-1, hive] } }
    ports: ['127.0.0.1:9090:9090']
    volumes: ['data:/data', './examples/compose:/etc/promhive:ro', 'nats-login:/etc/nats-login:ro']
    depends_on:
      nats-1: { condition: service_healthy }
      nats-2: { condition: service_healthy }
      nats-3: { condition: service_healthy }
  promhive-2:
    <<: *node
    hostname: promhive-2
    networks: { default: { aliases: [hive] } }
    ports: ['127.0.0.1:9091:9090']
    volumes: ['data-2:/data', './examples/compose:/etc/promhive:ro', 'nats-login:/etc/nats-login:ro']
  promhive-3:
    <<: *node
    hostname: promhive-3
    networks: { default: { aliases: [hive] } }
    ports: ['127.0.0.1:9092:9090']
    volumes: ['data-3:/data', './examples/compose:/etc/promhive:ro', 'nats-login:/etc/nats-login:ro']

  # Two peers: both receive every alert, and one of them notifies.
  alertmanager:
    <<: *alertmanager
    command:
      - alertmanager
      - --config.file=/etc/promhive/alertmanager.yml
      - --storage.path=/data
      - --web.external-url=http://localhost:9093
      - --web.host-name=alertmanager
      - --cluster.peer=alertmanager-2:9094
      - --cluster.secret-file=/etc/gossip/secret
    ports: ['127.0.0.1:9093:9093']
    volumes: ['alertmanager:/data', './examples/compose:/etc/promhive:ro', 'gossip-secret:/etc/gossip:ro']
  alertmanager-2:
    <<: *alertmanager
    command:
      - alertmanager
      - --config.file=/etc/promhive/alertmanager.yml
      - --storage.path=/data
      - --web.external-url=http://localhost:9094
      - --web.host-name=alertmanager-2
      - --cluster.peer=alertmanager:9094
      - --cluster.secret-file=/etc/gossip/secret
    ports: ['127.0.0.1:9094:9093']
    volumes: ['alertmanager-2:/data', './examples/compose:/etc/promhive:ro', 'gossip-secret:/etc/gossip:ro']

  node-exporter:
    image: quay.io/prometheus/node-exporter:v1.12.1
    restart: unless-stopped
  grafana:
    <<: *secrets
    image: grafana/grafana:12.1.1
    restart: unless-stopped
    environment: { GF_SECURITY_ADMIN_PASSWORD__FILE: /etc/grafana-login/password }
    ports: ['127.0.0.1:3000:3000']
    volumes:
      - grafana:/var/lib/grafana
      - grafana-login:/etc/grafana-login:ro
      - ./examples/compose/grafana.yml:/etc/grafana/provisioning/datasources/promhive.yml:ro

volumes:
  nats-login: {}
  gossip-secret: {}
  grafana-login: {}
  nats-1: {}
  nats-2: {}
  nats-3: {}
  data: {}
  data-2: {}
  data-3: {}
  alertmanager: {}
  alertmanager-2: {}
  grafana: {}
