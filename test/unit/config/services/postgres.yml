# Series with the label `server` are as version 0.11 of the exporter has them.
tests:
  - name: connections count against those that are not reserved
    interval: 1m
    input_series:
      - { series: 'pg_stat_database_numbackends{instance="old", datid="1", datname="a", server="s"}', values: 40x9 }
      - { series: 'pg_stat_database_numbackends{instance="old", datid="2", datname="b", server="s"}', values: 48x9 }
      - { series: 'pg_settings_max_connections{instance="old", server="s"}', values: 100x9 }
      - { series: 'pg_settings_superuser_reserved_connections{instance="old", server="s"}', values: 3x9 }
      - { series: 'pg_stat_database_numbackends{instance="new", datid="1", datname="a"}', values: 87x9 }
      - { series: 'pg_settings_max_connections{instance="new"}', values: 100x9 }
      - { series: 'pg_settings_superuser_reserved_connections{instance="new"}', values: 3x9 }
    alert_rule_test:
      - eval_time: 5m
        alertname: PostgresConnectionsNearLimit
        exp_alerts:
          - exp_labels: { instance: old, server: s, severity: warning }
            exp_annotations: { summary: PostgreSQL at old uses 90.72% of its connections }

  - name: a replica loses its connection, is retired, or is promoted, and a backup ends
    interval: 1m
    input_series:
      - { series: 'pg_up{job="lost", instance="a", team="x"}', values: 1x30 }
      - { series: 'pg_settings_in_hot_standby{job="lost", instance="a", team="x"}', values: '0x30' }
      - { series: 'pg_settings_in_hot_standby{job="lost", instance="b", team="x", machine="m"}', values: 1x30 }
      - series: >-
          pg_stat_replication_pg_current_wal_lsn_bytes{
          job="lost", instance="a", team="x", pid="1", state="streaming"}
        values: 1x4 stale
      - series: >-
          pg_stat_replication_pg_current_wal_lsn_bytes{
          job="lost", instance="a", team="x", pid="2", state="streaming"}
        values: _x15 1x15
      - series: pg_settings_recovery_min_apply_delay_seconds{job="lost", instance="a", team="x"}
        values: '0x30'
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="retired", instance="a"}', values: '0x30' }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="switched", instance="a"}', values: '0x30' }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="backup", instance="a"}', values: '0x30' }
      - { series: 'pg_up{job="retired", instance="a"}', values: 1x30 }
      - { series: 'pg_settings_in_hot_standby{job="retired", instance="a"}', values: '0x30' }
      - { series: 'pg_settings_in_hot_standby{job="retired", instance="b"}', values: 1x4 stale }
      - series: pg_stat_replication_pg_current_wal_lsn_bytes{job="retired", instance="a", state="streaming"}
        values: 1x4 stale
      - { series: 'pg_up{job="switched", instance="a"}', values: 1x30 }
      - { series: 'pg_up{job="switched", instance="b"}', values: 1x30 }
      - { series: 'pg_settings_in_hot_standby{job="switched", instance="a"}', values: 0x4 1x25 }
      - { series: 'pg_settings_in_hot_standby{job="switched", instance="b"}', values: 1x4 0x25 }
      - series: pg_stat_replication_pg_current_wal_lsn_bytes{job="switched", instance="a", state="streaming"}
        values: 1x4 stale
      - series: pg_stat_replication_pg_current_wal_lsn_bytes{job="switched", instance="b", state="streaming"}
        values: _x5 1x25
      - { series: 'pg_up{job="backup", instance="a"}', values: 1x30 }
      - { series: 'pg_settings_in_hot_standby{job="backup", instance="a"}', values: '0x30' }
      - series: >-
          pg_stat_replication_pg_current_wal_lsn_bytes{
          job="backup", instance="a", application_name="pg_basebackup", state="streaming"}
        values: 1x4 stale
    alert_rule_test:
      - { eval_time: 9m, alertname: PostgresReplicationBroken }
      - eval_time: 12m
        alertname: PostgresReplicationBroken
        exp_alerts:
          - exp_labels: { job: lost, instance: a, team: x, severity: warning }
            exp_annotations: { summary: A replica is no longer connected to PostgreSQL at a, promhive_for: 300s }
      - { eval_time: 18m, alertname: PostgresReplicationBroken }

  - name: a delayed replica has its delay to connect again, but another replica of the job has not
    interval: 1m
    input_series:
      - { series: 'pg_up{instance="a"}', values: 1x20 }
      - { series: 'pg_settings_in_hot_standby{instance="a"}', values: '0x20' }
      - { series: 'pg_stat_replication_pg_current_wal_lsn_bytes{instance="a", state="streaming"}', values: 9x4 stale }
      - { series: 'pg_stat_replication_pg_wal_lsn_diff{instance="a", state="streaming"}', values: 5x4 stale }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{instance="replica of a"}', values: 600x20 }
      - { series: 'pg_up{instance="b"}', values: 1x20 }
      - { series: 'pg_settings_in_hot_standby{instance="b"}', values: '0x20' }
      - { series: 'pg_stat_replication_pg_current_wal_lsn_bytes{instance="b", state="streaming"}', values: 9x4 stale }
      - { series: 'pg_stat_replication_pg_wal_lsn_diff{instance="b", state="streaming"}', values: 0x4 stale }
    alert_rule_test:
      - eval_time: 19m
        alertname: PostgresReplicationBroken
        exp_alerts:
          - &undelayed
            exp_labels: { instance: b, severity: warning }
            exp_annotations: { summary: A replica is no longer connected to PostgreSQL at b, promhive_for: 300s }
      - eval_time: 20m
        alertname: PostgresReplicationBroken
        exp_alerts:
          - *undelayed
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: A replica is no longer connected to PostgreSQL at a, promhive_for: 900s }

  - name: a replica is behind, and a delayed one is not
    interval: 1m
    input_series:
      - { series: 'pg_replication_lag_seconds{job="new", instance="slow"}', values: 400x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="new", instance="slow"}', values: '0x12' }
      - { series: 'pg_replication_lag_seconds{job="new", instance="delayed"}', values: 90000x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="new", instance="delayed"}', values: 3600x12 }
      - series: pg_stat_replication_pg_current_wal_lsn_bytes{job="old", instance="a", server="s", slot_name="7"}
        values: 1000+100x12
      - series: pg_stat_replication_pg_wal_lsn_diff{job="old", instance="a", server="s", slot_name="7"}
        values: 900x12
      - { series: 'pg_settings_in_hot_standby{job="old", instance="b", server="s"}', values: 1x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="old", instance="b", server="s"}', values: '0x12' }
      - { series: 'pg_stat_replication_pg_current_wal_lsn_bytes{job="old delayed", instance="a"}', values: 1000+100x12 }
      - { series: 'pg_stat_replication_pg_wal_lsn_diff{job="old delayed", instance="a"}', values: 900x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="old delayed", instance="b"}', values: 540x12 }
      - { series: 'pg_settings_in_hot_standby{job="old delayed", instance="c"}', values: 1x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="old delayed", instance="c"}', values: '0x12' }
    alert_rule_test:
      - eval_time: 11m
        alertname: PostgresReplicaBehind
        exp_alerts:
          - exp_labels: { job: new, instance: slow, severity: warning }
            exp_annotations: { summary: Replication of PostgreSQL at slow is more than five minutes behind }
          - exp_labels: { job: old, instance: a, severity: warning }
            exp_annotations: { summary: Replication of PostgreSQL at a is more than five minutes behind }

  - name: without the collector of the lag, version 0.21 names each replica by its pid
    interval: 1m
    input_series:
      - { series: 'pg_stat_replication_pg_current_wal_lsn_bytes{job="j", instance="a", pid="7"}', values: 1000+100x12 }
      - { series: 'pg_stat_replication_pg_wal_lsn_diff{job="j", instance="a", pid="7"}', values: 900x12 }
      - { series: 'pg_settings_in_hot_standby{job="j", instance="b"}', values: 1x12 }
      - { series: 'pg_settings_recovery_min_apply_delay_seconds{job="j", instance="b"}', values: '0x12' }
    alert_rule_test:
      - eval_time: 11m
        alertname: PostgresReplicaBehind
        exp_alerts:
          - exp_labels: { job: j, instance: a, severity: warning }
            exp_annotations: { summary: Replication of PostgreSQL at a is more than five minutes behind }

  - name: WAL piles up behind a slot and an archive, but not if the archive works now and then
    interval: 1m
    input_series:
      - { series: 'pg_settings_max_wal_size_bytes{instance="a"}', values: 1024x16 }
      - { series: 'pg_replication_slots_pg_wal_lsn_diff{instance="a", slot_name="forgotten"}', values: 3072x16 }
      - { series: 'pg_replication_slots_pg_wal_lsn_diff{instance="a", slot_name="busy"}', values: 2000x16 }
      - { series: 'pg_stat_archiver_failed_count{instance="a"}', values: 0+3x16 }
      - { series: 'pg_stat_archiver_archived_count{instance="a"}', values: 7x16 }
      - { series: 'pg_stat_archiver_failed_count{instance="b"}', values: 0+1x16 }
      - { series: 'pg_stat_archiver_archived_count{instance="b"}', values: 0+1x16 }
    alert_rule_test:
      - eval_time: 15m
        alertname: PostgresSlotRetainsWal
        exp_alerts:
          - exp_labels: { instance: a, slot_name: forgotten, severity: warning }
            exp_annotations: { summary: The replication slot forgotten of PostgreSQL at a retains 3kiB of WAL }
      - eval_time: 15m
        alertname: PostgresArchivingFails
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: PostgreSQL at a cannot archive its WAL }

  - name: a wraparound is one alert for all databases, names of the metric, and replicas
    interval: 1m
    input_series:
      - { series: 'pg_database_wraparound_age_datfrozenxid{instance="a", datname="x"}', values: 1610612736x5 }
      - { series: 'pg_database_wraparound_age_datfrozenxid_seconds{instance="a", datname="x"}', values: 1610612736x5 }
      - { series: 'pg_database_wraparound_age_datminmxid{instance="a", datname="y"}', values: 1600000000x5 }
      - { series: 'pg_database_wraparound_age_datfrozenxid{instance="replica", datname="x"}', values: 1610612736x5 }
      - { series: 'pg_settings_in_hot_standby{instance="replica"}', values: 1x5 }
      - { series: 'pg_database_wraparound_age_datfrozenxid{instance="healthy", datname="x"}', values: 200000000x5 }
    alert_rule_test:
      - eval_time: 5m
        alertname: PostgresWraparoundNear
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: PostgreSQL at a has used 75% of its transaction ids, and refuses writes when they run out
