tests:
  - name: a backend loses its servers, and HAProxy is restarted meanwhile
    interval: 1m
    input_series:
      - series: up{job="haproxy", instance="lb:8404"}
        values: 1x5 0x4 1x10
      - series: haproxy_backend_status{job="haproxy", instance="lb:8404", proxy="shop", state="DOWN"}
        values: 0 1x4 stale _x4 1 1 0x8
    alert_rule_test:
      - { eval_time: 2m, alertname: HaproxyBackendDown }
      - eval_time: 3m
        alertname: HaproxyBackendDown
        exp_alerts:
          - exp_labels: &shop { job: haproxy, instance: 'lb:8404', proxy: shop, severity: critical }
            exp_annotations:
              summary: &summary The backend shop of HAProxy at lb:8404 has no working server
      - eval_time: 10m
        alertname: HaproxyBackendDown
        exp_alerts:
          - exp_labels: *shop
            exp_annotations:
              summary: *summary
              not_checked: This alert is not checked, because its exporter or service is down.
      - { eval_time: 15m, alertname: HaproxyBackendDown }
