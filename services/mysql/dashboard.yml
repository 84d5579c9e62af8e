description: Whether MySQL or MariaDB is well, and how its load and its replication have changed.
rows:
  - title: Now
    panels:
      - title: Status
        kind: stat
        valueTexts: { '0': down, '1': up }
        steps: [{ color: red, value: null }, { color: green, value: 1 }]
        queries:
          status: min(mysql_up{instance="$instance"})
      - title: Connections used
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.8, red: 0.9 }
        queries:
          used: |
            mysql_global_status_threads_connected{instance="$instance"}
            / mysql_global_variables_max_connections{instance="$instance"}
      - title: Replication
        description: >-
          "not readable" means that the exporter lacks a right, or is too old for this server. A replica that falls
          behind then causes no alert: see "Databases" in the manual.
        kind: stat
        valueTexts: { '-1': not readable, '0': stopped, '1': running, '2': not a replica }
        steps:
          - { color: orange, value: null }
          - { color: red, value: 0 }
          - { color: green, value: 1 }
          - { color: text, value: 2 }
        queries:
          state: |
            min({__name__=~"mysql_slave_status_(slave|replica)_(io|sql)_running", instance="$instance"})
            or max(mysql_up{instance="$instance"} == 1) * (
              max(mysql_exporter_collector_success{instance="$instance", collector="collect.slave_status"} == 0) - 1
              or -max(mysql_exporter_last_scrape_error{instance="$instance"} == 1)
              or vector(2)
            )
      - title: Waiting for locks
        description: Statements that wait for a row which another transaction has locked.
        kind: stat
        thresholds: { orange: 5, red: 20 }
        queries:
          waiting: mysql_global_status_innodb_row_lock_current_waits{instance="$instance"}
      - title: Writes
        kind: stat
        valueTexts: { '0': allowed, '1': read-only }
        queries:
          writes: mysql_global_variables_read_only{instance="$instance"}
      - title: Uptime
        kind: stat
        unit: s
        queries:
          uptime: mysql_global_status_uptime{instance="$instance"}
  - title: Over time
    panels:
      - title: Connections
        colors: { open: blue, running a statement: green }
        queries:
          open: mysql_global_status_threads_connected{instance="$instance"}
          running a statement: mysql_global_status_threads_running{instance="$instance"}
      - title: Statements
        unit: ops
        isStacked: true
        queries:
          '{{command}}': |
            rate(
              mysql_global_status_commands_total{instance="$instance", command=~"insert|update|delete"}
              [$__rate_interval]
            )
          select: rate(mysql_global_status_commands_total{instance="$instance", command="select"}[$__rate_interval])
      - title: Problems
        description: A statement is slow if it takes longer than long_query_time.
        unit: ops
        queries:
          slow statements: rate(mysql_global_status_slow_queries{instance="$instance"}[$__rate_interval])
          lock waits: rate(mysql_global_status_innodb_row_lock_waits{instance="$instance"}[$__rate_interval])
          failed connections: rate(mysql_global_status_aborted_connects{instance="$instance"}[$__rate_interval])
      - title: Rows read
        description: Many more rows from table scans point to a query without an index.
        unit: rowsps
        queries:
          by index: |
            sum(rate(
              mysql_global_status_handlers_total{instance="$instance", handler=~"read_(key|next|prev)"}
              [$__rate_interval]
            ))
          by table scan: |
            rate(mysql_global_status_handlers_total{instance="$instance", handler="read_rnd_next"}[$__rate_interval])
      - title: Disk traffic of InnoDB
        description: Steady reading means that the data in use does not fit into the buffer pool.
        unit: Bps
        queries:
          read: rate(mysql_global_status_innodb_data_read{instance="$instance"}[$__rate_interval])
          written: rate(mysql_global_status_innodb_data_written{instance="$instance"}[$__rate_interval])
          redo log: rate(mysql_global_status_innodb_os_log_written{instance="$instance"}[$__rate_interval])
      - title: Replication lag
        description: There is no lag while replication is stopped, or on a server that is not a replica.
        unit: s
        noDataText: No lag is reported
        queries:
          lag: max({__name__=~"mysql_slave_status_seconds_behind_(master|source)", instance="$instance"})
          intended delay: max(mysql_slave_status_sql_delay{instance="$instance"}) > 0
