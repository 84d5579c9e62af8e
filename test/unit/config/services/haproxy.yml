tests:
  - name: a backend with clients is down, and HAProxy is restarted meanwhile
    interval: 1m
    input_series:
      - { series: 'up{job="haproxy", instance="lb"}', values: 1x5 0x4 1x10 }
      - series: haproxy_backend_status{job="haproxy", instance="lb", proxy="shop", state="DOWN"}
        values: 0 1x4 1 stale _x3 1 1 0x8
      - { series: 'haproxy_backend_sessions_total{job="haproxy", instance="lb", proxy="shop"}', values: 0+9x5 stale }
    alert_rule_test:
      - { eval_time: 3m, alertname: HaproxyBackendDown }
      - eval_time: 4m
        alertname: HaproxyBackendDown
        exp_alerts:
          - exp_labels: &shop { job: haproxy, instance: lb, proxy: shop, severity: critical }
            exp_annotations:
              summary: &summary The backend shop of HAProxy at lb has no working server
      - eval_time: 10m
        alertname: HaproxyBackendDown
        exp_alerts:
          - exp_labels: *shop
            exp_annotations:
              summary: *summary
              not_checked: This alert is not checked, because its exporter or service is down.
      - { eval_time: 15m, alertname: HaproxyBackendDown }

  - name: without clients, servers fail their checks; are put into maintenance; have never worked
    interval: 1m
    input_series:
      - { series: 'haproxy_backend_status{instance="lb", proxy="night", state="UP"}', values: 1x10 0x20 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="night", state="DOWN"}', values: 0x10 1x20 }
      - { series: 'haproxy_server_status{instance="lb", proxy="night", state="DOWN"}', values: 0x10 1x20 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="blue", state="UP"}', values: 1x10 0x20 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="blue", state="DOWN"}', values: 0x10 1x20 }
      - { series: 'haproxy_server_status{instance="lb", proxy="blue", state="DOWN"}', values: 0x31 }
      - { series: 'haproxy_backend_sessions_total{instance="lb", proxy="blue"}', values: 0+9x11 99x19 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="certbot", state="DOWN"}', values: 1x31 }
      - { series: 'haproxy_server_status{instance="lb", proxy="certbot", state="DOWN"}', values: 1x31 }
    alert_rule_test:
      - eval_time: 30m
        alertname: HaproxyBackendDown
        exp_alerts:
          - exp_labels: { instance: lb, proxy: night, severity: critical }
            exp_annotations: { summary: The backend night of HAProxy at lb has no working server }

  - name: a backend fails requests; one has hardly any; one is down
    interval: 1m
    input_series:
      - { series: 'haproxy_backend_status{instance="lb", proxy="api", state="UP"}', values: 1x8 }
      - { series: 'haproxy_backend_http_responses_total{instance="lb", proxy="api", code="2xx"}', values: 0+90x8 }
      - { series: 'haproxy_backend_http_responses_total{instance="lb", proxy="api", code="5xx"}', values: 0+30x8 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="idle", state="UP"}', values: 1x8 }
      - { series: 'haproxy_backend_http_responses_total{instance="lb", proxy="idle", code="5xx"}', values: 0+1x8 }
      - { series: 'haproxy_backend_status{instance="lb", proxy="down", state="UP"}', values: 0x8 }
      - { series: 'haproxy_backend_http_responses_total{instance="lb", proxy="down", code="5xx"}', values: 0+30x8 }
    alert_rule_test:
      - eval_time: 8m
        alertname: HaproxyBackendErrors
        exp_alerts:
          - exp_labels: { instance: lb, proxy: api, severity: warning }
            exp_annotations: { summary: The backend api of HAProxy at lb fails 25% of its requests }

  - name: one frontend takes all connections of the process; two frontends do so together
    interval: 1m
    input_series:
      - { series: 'haproxy_frontend_current_sessions{instance="a", proxy="web"}', values: 95x6 }
      - { series: 'haproxy_frontend_limit_sessions{instance="a", proxy="web"}', values: 100x6 }
      - { series: 'haproxy_process_current_connections{instance="a"}', values: 96x6 }
      - { series: 'haproxy_process_max_connections{instance="a"}', values: 100x6 }
      - { series: 'haproxy_frontend_current_sessions{instance="b", proxy="web"}', values: 50x6 }
      - { series: 'haproxy_frontend_limit_sessions{instance="b", proxy="web"}', values: 100x6 }
      - { series: 'haproxy_process_current_connections{instance="b"}', values: 99x6 }
      - { series: 'haproxy_process_max_connections{instance="b"}', values: 100x6 }
    alert_rule_test:
      - eval_time: 6m
        alertname: HaproxyConnectionsAlmostUsedUp
        exp_alerts:
          - exp_labels: { instance: a, proxy: web, severity: warning }
            exp_annotations: { summary: HAProxy at a uses 95% of its connections for web }
          - exp_labels: { instance: b, severity: warning }
            exp_annotations: { summary: HAProxy at b uses 99% of its connections }
