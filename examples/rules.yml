groups:
  - name: targets
    rules:
      - record: job:up:count
        expr: count by (job) (up)
      - record: job:scrape_samples:rate5m
        expr: sum by (job) (rate(scrape_samples_scraped[5m]))
      - alert: TargetDown
        expr: up == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} does not answer'
          description: 'It has not been scraped for {{ humanizeDuration 60 }}; {{ with query "count(up == 0)" }}{{ . | first | value }} targets are down in all.{{ end }}'

  - name: promhive
    rules:
      - record: instance:prometheus_tsdb_head_samples_appended:rate1m
        expr: sum by (instance) (rate(prometheus_tsdb_head_samples_appended_total[1m]))
      - alert: NotIngesting
        expr: instance:prometheus_tsdb_head_samples_appended:rate1m == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} takes no samples'
      - alert: SeriesLimitNear
        expr: promhive_series_limit_used / promhive_series_limit > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} will soon refuse new series: /tsdb-status?view=series shows what has grown'
      - alert: ConfigReloadFailed
        expr: prometheus_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The configuration of {{ $labels.instance }} was not reloaded'
