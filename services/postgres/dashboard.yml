description: Whether PostgreSQL is well, and how its load and its replication have changed.
rows:
  - title: Now
    panels:
      - title: Status
        kind: stat
        valueTexts: { '0': down, '1': up, '2': replica }
        steps: [{ color: red, value: null }, { color: green, value: 1 }]
        queries:
          status: 2 * (max(pg_settings_in_hot_standby{instance="$instance"}) == 1) or min(pg_up{instance="$instance"})
      - title: Connections used
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.8, red: 0.9 }
        queries:
          used: |
            sum(pg_stat_database_numbackends{instance="$instance"}) / sum(
              pg_settings_max_connections{instance="$instance"}
              - pg_settings_superuser_reserved_connections{instance="$instance"}
            )
      - title: Transaction age
        description: The oldest open transaction. It keeps its locks, and keeps vacuum from removing dead rows.
        kind: stat
        unit: s
        thresholds: { orange: 600, red: 3600 }
        queries:
          oldest: max(pg_stat_activity_max_tx_duration{instance="$instance"})
      - title: Replicas connected
        kind: stat
        queries:
          replicas: |
            count(pg_stat_replication_pg_current_wal_lsn_bytes{instance="$instance"})
            or 0 * max(pg_up{instance="$instance"} == 1)
      - title: Wraparound
        description: >-
          The used share of transaction ids. Writes stop at 100%. The exporter reports this only with
          --collector.database_wraparound. Without it, no alert warns: see "Databases" in the manual.
        kind: stat
        unit: percentunit
        valueTexts: { '-1': not collected }
        steps:
          - { color: orange, value: null }
          - { color: green, value: 0 }
          - { color: orange, value: 0.5 }
          - { color: red, value: 0.7 }
        queries:
          used: |
            round(max({__name__=~"pg_database_wraparound_age_dat.+", instance="$instance"}) / 2^31, 0.001)
            or -max(pg_up{instance="$instance"} == 1)
      - title: Size
        kind: stat
        unit: bytes
        queries:
          size: sum(pg_database_size_bytes{instance="$instance"})
  - title: Over time
    panels:
      - title: Connections
        isStacked: true
        colors: { active: green, idle: blue, idle in transaction: orange }
        queries:
          idle in transaction: sum(pg_stat_activity_count{instance="$instance", state=~"idle in transaction.*"})
          '{{state}}': sum by (state) (pg_stat_activity_count{instance="$instance", state=~"active|idle"})
      - title: Transactions
        unit: ops
        colors: { committed: green, rolled back: orange, deadlocks: red }
        queries:
          committed: sum(rate(pg_stat_database_xact_commit{instance="$instance"}[$__rate_interval]))
          rolled back: sum(rate(pg_stat_database_xact_rollback{instance="$instance"}[$__rate_interval]))
          deadlocks: sum(rate(pg_stat_database_deadlocks{instance="$instance"}[$__rate_interval]))
      - title: Rows
        description: Many more scanned rows at the same number of transactions point to a query without an index.
        unit: rowsps
        queries:
          scanned: sum(rate(pg_stat_database_tup_returned{instance="$instance"}[$__rate_interval]))
          changed: |
            sum(rate(pg_stat_database_tup_inserted{instance="$instance"}[$__rate_interval]))
            + sum(rate(pg_stat_database_tup_updated{instance="$instance"}[$__rate_interval]))
            + sum(rate(pg_stat_database_tup_deleted{instance="$instance"}[$__rate_interval]))
      - title: Beyond memory
        description: Reads that missed the shared buffers, and sorts and joins that did not fit into work_mem.
        unit: Bps
        queries:
          read from files: |
            sum(rate(pg_stat_database_blks_read{instance="$instance"}[$__rate_interval]))
            * max(pg_settings_block_size{instance="$instance"})
          temporary files: sum(rate(pg_stat_database_temp_bytes{instance="$instance"}[$__rate_interval]))
      - title: Delays
        description: Version 0.11 of the exporter does not report a replica's lag. Look at the WAL of its primary.
        unit: s
        queries:
          oldest transaction: max(pg_stat_activity_max_tx_duration{instance="$instance"})
          lag of this replica: |
            pg_replication_lag_seconds{instance="$instance"} and pg_replication_is_replica{instance="$instance"} == 1
      - title: WAL held for replicas
        description: What each replica has yet to replay, and what each slot retains.
        unit: bytes
        noDataText: No replicas or slots
        queries:
          '{{application_name}} at {{client_addr}}': |
            max by (application_name, client_addr) (pg_stat_replication_pg_wal_lsn_diff{instance="$instance"})
          'slot {{slot_name}}': pg_replication_slots_pg_wal_lsn_diff{instance="$instance"}
  - title: Storage and locks
    isCollapsed: true
    panels:
      - title: Largest databases
        unit: bytes
        queries:
          '{{datname}}': topk(8, pg_database_size_bytes{instance="$instance", datname!~"template[01]"})
      - title: Archived WAL files
        description: Per five minutes. Both are 0 unless archive_mode is on.
        colors: { archived: green, failed: red }
        queries:
          archived: round(increase(pg_stat_archiver_archived_count{instance="$instance"}[5m]))
          failed: round(increase(pg_stat_archiver_failed_count{instance="$instance"}[5m]))
      - title: Locks
        queries:
          exclusive: sum(pg_locks_count{instance="$instance", mode=~"(access)?exclusivelock"})
          others: sum(pg_locks_count{instance="$instance", mode!~"(access)?exclusivelock"})
