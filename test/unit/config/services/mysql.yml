tests:
  - name: connections
    interval: 1m
    input_series:
      - { series: 'mysql_global_status_threads_connected{instance="a"}', values: 90x2 95x6 }
      - { series: 'mysql_global_variables_max_connections{instance="a"}', values: 100x9 }
    alert_rule_test:
      - { eval_time: 7m, alertname: MysqlConnectionsNearLimit }
      - eval_time: 8m
        alertname: MysqlConnectionsNearLimit
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: MySQL at a uses 95% of its connections }

  - name: a stopped replica is one alert, with the names of both servers and without the right to its status
    interval: 1m
    input_series:
      - { series: 'mysql_slave_status_slave_sql_running{instance="mariadb", master_host="p"}', values: 1 0x9 }
      - { series: 'mysql_slave_status_slave_io_running{instance="mariadb", master_host="p"}', values: 1 0x9 }
      - { series: 'mysql_slave_status_replica_io_running{instance="mysql", master_uuid="u"}', values: 1 0x9 }
      - { series: 'mysql_global_status_slave_running{instance="hidden"}', values: 1 0x9 }
      - series: mysql_exporter_collector_success{instance="hidden", collector="collect.slave_status"}
        values: '0x9'
      - { series: 'mysql_global_status_slave_running{instance="promoted"}', values: 1 0x9 }
      - { series: 'mysql_global_status_slave_running{instance="never a replica"}', values: '0x9' }
      - { series: 'mysql_exporter_last_scrape_error{instance="never a replica"}', values: 1x9 }
    alert_rule_test:
      - eval_time: 6m
        alertname: MysqlReplicationBroken
        exp_alerts:
          - exp_labels: { instance: mariadb, severity: warning }
            exp_annotations: { summary: MySQL at mariadb has stopped replicating }
          - exp_labels: { instance: mysql, severity: warning }
            exp_annotations: { summary: MySQL at mysql has stopped replicating }
          - exp_labels: { instance: hidden, severity: warning }
            exp_annotations: { summary: MySQL at hidden has stopped replicating }

  - name: a primary that is down explains only lost connections that are new and of its own team
    interval: 1m
    input_series:
      - { series: 'mysql_up{instance="primary"}', values: 1x6 0x9 }
      - { series: 'mysql_global_status_uptime{instance="primary"}', values: 1x6 stale }
      - { series: 'mysql_up{instance="waiting"}', values: 1x16 }
      - { series: 'mysql_slave_status_slave_io_running{instance="waiting"}', values: 1x6 0x9 }
      - { series: 'mysql_up{instance="earlier"}', values: 1x16 }
      - { series: 'mysql_slave_status_slave_io_running{instance="earlier"}', values: '0x16' }
      - { series: 'mysql_up{instance="conflict"}', values: 1x16 }
      - { series: 'mysql_slave_status_slave_sql_running{instance="conflict"}', values: 1x6 0x9 }
      - { series: 'mysql_up{instance="other", team="shop"}', values: 1x16 }
      - { series: 'mysql_slave_status_slave_io_running{instance="other", team="shop"}', values: 1x6 0x9 }
    alert_rule_test:
      - eval_time: 14m
        alertname: MysqlReplicationBroken
        exp_alerts:
          - exp_labels: { instance: earlier, severity: warning }
            exp_annotations: { summary: MySQL at earlier has stopped replicating }
          - exp_labels: { instance: conflict, severity: warning }
            exp_annotations: { summary: MySQL at conflict has stopped replicating }
          - exp_labels: { instance: other, team: shop, severity: warning }
            exp_annotations: { summary: MySQL at other has stopped replicating }

  - name: only the lag beyond the intended delay counts
    interval: 1m
    input_series:
      - { series: 'mysql_slave_status_seconds_behind_source{instance="slow"}', values: 4200x5 }
      - { series: 'mysql_slave_status_sql_delay{instance="slow"}', values: 3600x5 }
      - { series: 'mysql_slave_status_seconds_behind_master{instance="delayed"}', values: 3601x5 }
      - { series: 'mysql_slave_status_sql_delay{instance="delayed"}', values: 3600x5 }
      - { series: 'mysql_slave_status_seconds_behind_master{instance="waiting"}', values: 90000x5 }
      - { series: 'mysql_slave_status_sql_delay{instance="waiting"}', values: 3600x5 }
      - { series: 'mysql_slave_status_sql_remaining_delay{instance="waiting"}', values: 3000-60x5 }
    alert_rule_test:
      - eval_time: 5m
        alertname: MysqlReplicaBehind
        exp_alerts:
          - exp_labels: { instance: slow, severity: warning }
            exp_annotations: { summary: MySQL at slow is 10m 0s behind its primary }
