# For mysqld_exporter from version 0.14 on. MariaDB's names have "slave" and "master" where those of MySQL 8.4 have
# "replica" and "source".
groups:
  - name: mysql
    rules:
      - alert: MysqlConnectionsNearLimit
        expr: mysql_global_status_threads_connected / mysql_global_variables_max_connections > 0.9
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'MySQL at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections'
          runbook: runbook-databases#connections-are-nearly-used-up

      # The replica does not apply or does not receive changes. With the rights that the exporter's manual names,
      # MariaDB hides a replica's status, and only a global value shows that replication has stopped.
      #
      # A primary of the job that is down has its own alert. Meanwhile, none begins for a replica that only lacks its
      # connection.
      - alert: MysqlReplicationBroken
        expr: |
          max without (master_host, master_uuid) (
            mysql_slave_status_slave_sql_running == 0
            or mysql_slave_status_replica_sql_running == 0
            or mysql_slave_status_slave_io_running == 0
            or mysql_slave_status_replica_io_running == 0
            or (
              mysql_global_status_slave_running < max_over_time(mysql_global_status_slave_running[1d])
              and ignoring (collector) (
                mysql_exporter_collector_success{collector="collect.slave_status"} == 0
                or mysql_exporter_last_scrape_error == 1
              )
              unless on (job, instance) mysql_slave_status_slave_io_running
            )
          )
          unless on (job, instance) (
            mysql_up
            and ignoring (instance, machine) (
              (mysql_up == 0 or up == 0)
              and last_over_time(mysql_global_status_uptime[1d])
              unless on (job, instance) last_over_time(mysql_slave_status_sql_delay[1d])
            )
            unless on (job, instance) (
              mysql_slave_status_slave_sql_running == 0
              or mysql_slave_status_replica_sql_running == 0
              or ALERTS{alertname="MysqlReplicationBroken", alertstate="firing"}
            )
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'MySQL at {{ $labels.instance }} has stopped replicating'
          runbook: runbook-databases#replication-is-broken
          promhive_graph: >-
            mysql_slave_status_slave_io_running * mysql_slave_status_slave_sql_running
            or mysql_slave_status_replica_io_running * mysql_slave_status_replica_sql_running
            or on (job, instance) mysql_global_status_slave_running

      # A replica that waits for its delay to pass is on time, whatever it gives as its lag
      - alert: MysqlReplicaBehind
        expr: |
          max without (master_host, master_uuid) (
            (mysql_slave_status_seconds_behind_master or mysql_slave_status_seconds_behind_source)
            - mysql_slave_status_sql_delay
            unless mysql_slave_status_sql_remaining_delay > 0
          ) > 300
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'MySQL at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind its primary'
          runbook: runbook-databases#a-replica-is-far-behind
