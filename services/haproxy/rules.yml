# For HAProxy's own endpoint, from version 2.4 on. If HAProxy is down, so is that endpoint, and TargetDown fires.
# A single server that is down has no alert: in front of a database, all but the primary fail their check by design.
groups:
  - name: haproxy
    rules:
      # A backend may be down on purpose, such as the idle half of a deployment. So it must still get clients, or have
      # lost its servers to failed checks
      - alert: HaproxyBackendDown
        expr: |
          max without (state) (haproxy_backend_status{state="DOWN"}) == 1
          and on (job, instance, proxy) (
            increase(haproxy_backend_sessions_total[2m]) > 0
            or haproxy_server_status{state="DOWN"} == 1
              and on (job, instance, proxy) haproxy_backend_status{state="UP"} offset 10m == 1
            or ALERTS{alertname="HaproxyBackendDown", alertstate="firing"}
          )
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: 'The backend {{ $labels.proxy }} of HAProxy at {{ $labels.instance }} has no working server'
          runbook: runbook-services#a-backend-has-no-servers
          promhive_graph: haproxy_backend_status{state="DOWN"} == 1

      # The last condition leaves the errors of a backend without servers to the alert above
      - alert: HaproxyBackendErrors
        expr: |
          sum without (code) (rate(haproxy_backend_http_responses_total{code="5xx"}[3m]) > 0.05)
          / sum without (code) (rate(haproxy_backend_http_responses_total[3m])) > 0.1
          and on (job, instance, proxy) (
            haproxy_backend_status{state="UP"} == 1 or ALERTS{alertname="HaproxyBackendErrors", alertstate="firing"}
          )
        for: 5m
        keep_firing_for: 3m
        labels:
          severity: warning
        annotations:
          summary: >-
            The backend {{ $labels.proxy }} of HAProxy at {{ $labels.instance }} fails
            {{ $value | humanizePercentage }} of its requests
          runbook: runbook-services#a-backend-returns-errors

      # A frontend without a limit of its own reports that of the process
      - alert: HaproxyConnectionsAlmostUsedUp
        expr: |
          haproxy_frontend_current_sessions / (haproxy_frontend_limit_sessions > 0) > 0.9
          or on (job, instance) haproxy_process_current_connections / haproxy_process_max_connections > 0.9
        for: 5m
        keep_firing_for: 3m
        labels:
          severity: warning
        annotations:
          summary: >-
            HAProxy at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its
            connections{{ with $labels.proxy }} for {{ . }}{{ end }}
          runbook: runbook-services#haproxy-runs-out-of-connections
