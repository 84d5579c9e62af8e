tests:
  - name: connections are dropped for ten minutes; once; and before a restart
    interval: 1m
    input_series:
      - { series: 'nginx_connections_accepted{instance="a"}', values: 0+100x20 }
      - { series: 'nginx_connections_handled{instance="a"}', values: 0+90x10 1000+100x9 }
      - { series: 'nginx_connections_accepted{instance="b"}', values: 0+100x20 }
      - { series: 'nginx_connections_handled{instance="b"}', values: 0+100x3 350+100x16 }
      - { series: 'nginx_connections_accepted{instance="c"}', values: 900+100x3 0+100x16 }
      - { series: 'nginx_connections_handled{instance="c"}', values: 500+100x3 0+100x16 }
    alert_rule_test:
      - eval_time: 9m
        alertname: NginxDroppingConnections
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: nginx at a keeps dropping new connections }
      - { eval_time: 16m, alertname: NginxDroppingConnections }
