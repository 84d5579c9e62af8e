# The pair of ha-pair.yml with a store for long times: any that takes remote write, here another Promhive with store.yml. What a server no longer has
# itself, it reads from there.
global:
  scrape_interval: 15s
  external_labels:
    cluster: main
    replica: ${REPLICA}

scrape_configs:
  - job_name: app
    static_configs:
      - targets: [localhost:9100]

remote_write:
  - url: http://localhost:9099/api/v1/write
    queue_config: { retry_on_http_429: true }

remote_read:
  - url: http://localhost:9099/api/v1/read
