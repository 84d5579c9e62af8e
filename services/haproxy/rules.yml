# For HAProxy's own endpoint, from version 2.4 on. If HAProxy is down, so is that endpoint, and TargetDown fires.
groups:
  - name: haproxy
    rules:
      # A backend that only redirects or serves statistics has no servers, and counts as UP. One whose servers were all
      # put into maintenance is DOWN like any other, and its clients get errors
      - alert: HaproxyBackendDown
        expr: max without (state) (haproxy_backend_status{state="DOWN"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The backend {{ $labels.proxy }} of HAProxy at {{ $labels.instance }} has no working server'
          runbook: runbook-services#a-backend-has-no-servers
