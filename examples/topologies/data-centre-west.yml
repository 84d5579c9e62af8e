# The other half of data-centre-east.yml.
global:
  scrape_interval: 15s
  external_labels:
    dc: west

rule_files: [alerts.yml]

scrape_configs:
  - job_name: app
    static_configs:
      - targets: [localhost:9101]

remote_write:
  - url: http://localhost:9091/api/v1/write
    queue_config: { retry_on_http_429: true }
    write_relabel_configs:
      - source_labels: [__name__, dc]
        regex: job:.*;west
        action: keep
