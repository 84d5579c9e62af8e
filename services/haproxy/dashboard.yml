description: Whether HAProxy has servers for its backends, and how they respond.
rows:
  - title: Now
    panels:
      - title: Backends down
        kind: stat
        valueTexts: { '-1': no response }
        steps: [{ color: red, value: null }, { color: green, value: 0 }, { color: red, value: 1 }]
        queries:
          down: sum(haproxy_backend_status{instance="$instance", state="DOWN"}) or max(up{instance="$instance"}) - 1
      - title: Servers down
        description: Servers that fail their health check. Those in maintenance do not count.
        kind: stat
        steps: [{ color: green, value: null }, { color: orange, value: 1 }]
        queries:
          down: >-
            sum(haproxy_server_status{instance="$instance", state="DOWN"})
            or 0 * count(haproxy_process_start_time_seconds{instance="$instance"})
      - title: Server errors
        description: The share of responses with a status of 500 or more.
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.01, red: 0.1 }
        queries:
          errors: >-
            sum(rate(haproxy_frontend_http_responses_total{instance="$instance", code="5xx"}[$__rate_interval]))
            / (sum(rate(haproxy_frontend_http_responses_total{instance="$instance"}[$__rate_interval])) > 0)
      - title: Connections
        description: The share in use of the limit that is nearest, which is a frontend's or the process's.
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.7, red: 0.9 }
        queries:
          used: >-
            max(haproxy_frontend_current_sessions{instance="$instance"}
            / (haproxy_frontend_limit_sessions{instance="$instance"} > 0)
            or haproxy_process_current_connections{instance="$instance"}
            / haproxy_process_max_connections{instance="$instance"})
      - title: Waiting for a server
        kind: stat
        steps: [{ color: green, value: null }, { color: orange, value: 1 }]
        queries:
          queued: >-
            sum(haproxy_backend_current_queue{instance="$instance"})
            or 0 * count(haproxy_process_start_time_seconds{instance="$instance"})
      - title: Last start or reload
        kind: stat
        unit: s
        queries:
          age: time() - haproxy_process_start_time_seconds{instance="$instance"}
  - title: What has changed
    panels:
      # A line at zero covers the one below it in the stack, so the errors are at the bottom
      - title: Responses
        unit: reqps
        isStacked: true
        colors: { 2xx: green, 3xx: blue, 4xx: orange, 5xx: red }
        noDataText: no HTTP frontends
        queries:
          5xx: sum(rate(haproxy_frontend_http_responses_total{instance="$instance", code="5xx"}[$__rate_interval]))
          4xx: sum(rate(haproxy_frontend_http_responses_total{instance="$instance", code="4xx"}[$__rate_interval]))
          3xx: sum(rate(haproxy_frontend_http_responses_total{instance="$instance", code="3xx"}[$__rate_interval]))
          2xx: sum(rate(haproxy_frontend_http_responses_total{instance="$instance", code="2xx"}[$__rate_interval]))
      - title: Server errors by backend
        unit: reqps
        noDataText: no HTTP backends
        queries:
          '{{proxy}}': rate(haproxy_backend_http_responses_total{instance="$instance", code="5xx"}[$__rate_interval])
      - title: Response time by backend
        description: The average of the last 1,024 requests.
        unit: s
        noDataText: no backends
        queries:
          '{{proxy}}': haproxy_backend_response_time_average_seconds{instance="$instance"}
      - title: Working servers by backend
        noDataText: no servers
        queries:
          '{{proxy}}': sum by (proxy) (haproxy_server_status{instance="$instance", state="UP"})
      - title: Sessions by backend
        unit: cps
        noDataText: no backends
        queries:
          '{{proxy}}': rate(haproxy_backend_sessions_total{instance="$instance"}[$__rate_interval])
      - title: Open connections by frontend
        queries:
          '{{proxy}}': haproxy_frontend_current_sessions{instance="$instance"}
