description: Whether nginx accepts its clients, and how their number has changed.
rows:
  - title: Now
    panels:
      - title: nginx
        kind: stat
        valueTexts: { '0': down, '1': up }
        steps: [{ color: red, value: null }, { color: green, value: 1 }]
        queries:
          up: nginx_up{instance="$instance"}
      - title: Dropped
        description: Connections closed at once within this time range, usually because worker_connections is reached.
        kind: stat
        thresholds: { orange: 1, red: 100 }
        queries:
          dropped: >-
            round(increase(nginx_connections_accepted{instance="$instance"}[$__range])
            - increase(nginx_connections_handled{instance="$instance"}[$__range]))
      - title: Requests
        kind: stat
        unit: reqps
        queries:
          requests: rate(nginx_http_requests_total{instance="$instance"}[$__rate_interval])
      - title: Open connections
        kind: stat
        queries:
          open: nginx_connections_active{instance="$instance"}
      - title: Requests in progress
        kind: stat
        queries:
          busy: nginx_connections_reading{instance="$instance"} + nginx_connections_writing{instance="$instance"}
      - title: Restarts
        description: Within this time range. A reload does not count.
        kind: stat
        queries:
          restarts: resets(nginx_connections_accepted{instance="$instance"}[$__range])
  - title: What has changed
    panels:
      - title: Requests
        unit: reqps
        width: 12
        queries:
          now: rate(nginx_http_requests_total{instance="$instance"}[$__rate_interval])
          a day earlier: rate(nginx_http_requests_total{instance="$instance"}[$__rate_interval] offset 1d)
      - title: New connections
        unit: cps
        width: 12
        colors: { handled: green, dropped: red }
        queries:
          handled: rate(nginx_connections_handled{instance="$instance"}[$__rate_interval])
          dropped: >-
            round(rate(nginx_connections_accepted{instance="$instance"}[$__rate_interval])
            - rate(nginx_connections_handled{instance="$instance"}[$__rate_interval]), 0.001)
      - title: Open connections
        description: Many that are responding point to a slow upstream, and many that are reading to slow clients.
        width: 12
        isStacked: true
        queries:
          reading a request: nginx_connections_reading{instance="$instance"}
          responding: nginx_connections_writing{instance="$instance"}
          idle: nginx_connections_waiting{instance="$instance"}
      - title: Requests per connection
        description: Falls towards 1 when clients or a proxy stop reusing their connections.
        width: 12
        noDataText: no new connections
        queries:
          requests: >-
            rate(nginx_http_requests_total{instance="$instance"}[$__rate_interval])
            / (rate(nginx_connections_handled{instance="$instance"}[$__rate_interval]) > 0)
