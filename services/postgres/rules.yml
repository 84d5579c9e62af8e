# For postgres_exporter from version 0.11 on, and PostgreSQL 14 or newer. Up to 0.11, all series have the label
# `server`, and in later versions only some.
groups:
  - name: postgres
    rules:
      - alert: PostgresConnectionsNearLimit
        expr: |
          sum without (datid, datname) (pg_stat_database_numbackends)
          / ignoring (server) group_left ()
          max without (server) (pg_settings_max_connections - pg_settings_superuser_reserved_connections)
          > 0.9
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'PostgreSQL at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections'
          runbook: runbook-databases#connections-are-nearly-used-up

      # With the default collectors, a replica that has lost its primary looks like the replica of an idle one. So this
      # rule counts each primary's replicas. Its value is the number of seconds to wait before it fires.
      - alert: PostgresReplicationBroken
        expr: |
          300 + (
            (
              # The most replicas within a day, without backups, first copies of subscriptions, and a connection that
              # lingers beside its successor
              max_over_time(
                count without (server, application_name, client_addr, pid, slot_name, state) (
                  pg_stat_replication_pg_current_wal_lsn_bytes{application_name!~"pg_basebackup|pg_[0-9]+_sync_.*"}
                  and pg_stat_replication_pg_current_wal_lsn_bytes{state="streaming"} offset 2m
                )[1d:1m]
              )
              # Less those that are connected
              - (
                count without (server, application_name, client_addr, pid, slot_name, state) (
                  pg_stat_replication_pg_current_wal_lsn_bytes
                )
                or 0 * pg_up
              )
              # Less those of the job that no longer respond, which are retired or have their own alert
              - ignoring (instance, machine) group_left () (
                max_over_time(sum without (instance, machine, server) (pg_settings_in_hot_standby)[25h:1m])
                - sum without (instance, machine, server) (pg_settings_in_hot_standby)
              )
              > 0
              and max without (server) (pg_settings_in_hot_standby) == 0
              # After that day, the alert continues while more replicas respond than are connected
              or max without (server) (pg_settings_in_hot_standby) == 0
              and on (job, instance) ALERTS{alertname="PostgresReplicationBroken", alertstate="firing"}
              and on (job) sum by (job) (pg_settings_in_hot_standby) > (
                count by (job) (pg_stat_replication_pg_current_wal_lsn_bytes) or 0 * group by (job) (pg_up)
              )
            )
            # After any interruption, a delayed replica connects again only once it has replayed what it has. So if the
            # missing replicas may be those that used to lag, the job's longest delay is added to the wait
            <= bool (
              max_over_time(
                count without (server, application_name, client_addr, pid, slot_name, state) (
                  pg_stat_replication_pg_wal_lsn_diff > delta(pg_stat_replication_pg_current_wal_lsn_bytes[2m])
                )[1d:1m]
              )
              - (
                count without (server, application_name, client_addr, pid, slot_name, state) (
                  pg_stat_replication_pg_wal_lsn_diff > delta(pg_stat_replication_pg_current_wal_lsn_bytes[2m])
                )
                or 0 * pg_up
              )
              or 0 * pg_up
            )
          )
          * ignoring (instance, machine) group_left ()
          max without (instance, machine, server) (pg_settings_recovery_min_apply_delay_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A replica is no longer connected to PostgreSQL at {{ $labels.instance }}'
          runbook: runbook-databases#replication-is-broken
          promhive_for: '{{ printf "%.0f" $value }}s'
          promhive_graph: >-
            count without (server, application_name, client_addr, pid, slot_name, state)
            (pg_stat_replication_pg_current_wal_lsn_bytes) or 0 * pg_up

      # The lag is the age of the last replayed transaction. For a delayed replica of a quiet primary, that exceeds the
      # delay by any amount, so delayed replicas are left out.
      #
      # Version 0.11 of the exporter has no lag. There, the primary shows whether a replica has replayed what was
      # written five minutes ago. It does not know which replicas are delayed, so their number is allowed for.
      - alert: PostgresReplicaBehind
        expr: |
          (pg_replication_lag_seconds > 300 unless ignoring (server) pg_settings_recovery_min_apply_delay_seconds > 0)
          or (
            count without (server, application_name, client_addr, pid, slot_name, state) (
              pg_stat_replication_pg_current_wal_lsn_bytes - pg_stat_replication_pg_wal_lsn_diff
              < pg_stat_replication_pg_current_wal_lsn_bytes offset 5m
              unless on (job, instance) pg_replication_lag_seconds
            )
            > on (job) group_left () sum by (job) (pg_settings_recovery_min_apply_delay_seconds > bool 0)
            and on (job) (pg_settings_in_hot_standby == 1 and pg_settings_recovery_min_apply_delay_seconds == 0)
          )
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Replication of PostgreSQL at {{ $labels.instance }} is more than five minutes behind'
          runbook: runbook-databases#a-replica-is-far-behind

      # Also for an active slot, because a consumer may stay connected without confirming anything
      - alert: PostgresSlotRetainsWal
        expr: |
          pg_replication_slots_pg_wal_lsn_diff
          > ignoring (server, database, slot_name) group_left ()
          2 * max without (server) (pg_settings_max_wal_size_bytes)
        for: 15m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The replication slot {{ $labels.slot_name }} of PostgreSQL at {{ $labels.instance }} retains
            {{ $value | humanize1024 }}B of WAL
          runbook: runbook-databases#a-slot-retains-wal

      # The archiver tries again every minute
      - alert: PostgresArchivingFails
        expr: increase(pg_stat_archiver_failed_count[5m]) > 0 unless increase(pg_stat_archiver_archived_count[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'PostgreSQL at {{ $labels.instance }} cannot archive its WAL'
          runbook: runbook-databases#archiving-fails

      # Writes stop at an age of 2^31. Up to 0.20, the exporter's names end in _seconds, although these are counts.
      # A replica has the ages of its primary
      - alert: PostgresWraparoundNear
        expr: |
          max without (datname) (
            pg_database_wraparound_age_datfrozenxid / 2^31 > 0.7
            or pg_database_wraparound_age_datfrozenxid_seconds / 2^31 > 0.7
            or pg_database_wraparound_age_datminmxid / 2^31 > 0.7
            or pg_database_wraparound_age_datminmxid_seconds / 2^31 > 0.7
          )
          unless ignoring (server) pg_settings_in_hot_standby == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            PostgreSQL at {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its transaction ids, and
            refuses writes when they run out
          runbook: runbook-databases#transaction-ids-are-running-out
