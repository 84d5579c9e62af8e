description: Whether HAProxy has servers for its backends, and how they respond.
rows:
  - title: Now
    panels:
      - title: Backends down
        kind: stat
        thresholds: { orange: 1, red: 1 }
        queries:
          down: sum(haproxy_backend_status{instance="$instance", state="DOWN"})
  - title: Traffic
    panels:
      - title: Responses
        unit: reqps
        isStacked: true
        queries:
          '{{code}}': sum by (code) (rate(haproxy_frontend_http_responses_total{instance="$instance"}[$__rate_interval]))
