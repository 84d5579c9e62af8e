# For the exporter of nginx's stub_status, which has no response codes and no limits.
groups:
  - name: nginx
    rules:
      # The difference of two rates would not be exactly 0. If the exporter's connections are dropped too,
      # NginxDown fires
      - alert: NginxDroppingConnections
        expr: |
          nginx_connections_accepted - nginx_connections_handled
          > nginx_connections_accepted offset 2m - nginx_connections_handled offset 2m
          unless on (job, instance) (
            ALERTS{alertname="NginxDown", alertstate="firing"}
            unless on (job, instance) ALERTS{alertname="NginxDroppingConnections", alertstate="firing"}
          )
        for: 5m
        keep_firing_for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'nginx at {{ $labels.instance }} keeps dropping new connections'
          runbook: runbook-services#nginx-drops-connections
          promhive_graph: rate(nginx_connections_accepted[5m]) - rate(nginx_connections_handled[5m])
