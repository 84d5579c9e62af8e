# Each data centre watches itself, and goes on alone when the line between them is cut. The other one gets what the rules have worked out, and all that
# was worked out meanwhile once the line is back.
global:
  scrape_interval: 15s
  external_labels:
    dc: east

rule_files: [alerts.yml]

scrape_configs:
  - job_name: app
    static_configs:
      - targets: [localhost:9100]

remote_write:
  - url: http://localhost:9092/api/v1/write
    queue_config: { retry_on_http_429: true }
    write_relabel_configs:
      - source_labels: [__name__, dc]
        regex: job:.*;east
        action: keep
