# For redis_exporter from version 1.45 on, and Redis 6.2 or newer.
#
# A failed save or a full memory is an outage only once clients get errors. Then RedisRefusesWrites fires, and the
# warning about the cause does not begin. One that already fires continues, because it is not resolved.
groups:
  - name: redis
    rules:
      # `for` exceeds the range, so that a single refusal does not page
      - alert: RedisRefusesWrites
        expr: increase(redis_errors_total{err=~"OOM|MISCONF|NOREPLICAS"}[2m]) > 0
        for: 3m
        keep_firing_for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            Redis at {{ $labels.instance }} refuses writes, because
            {{ if eq $labels.err "OOM" }}its memory is full{{ else if eq $labels.err "MISCONF" }}it cannot
            save{{ else }}it has too few replicas{{ end }}
          runbook: runbook-databases#redis-refuses-writes

      - alert: RedisSaveFails
        expr: |
          (redis_rdb_last_bgsave_status == 0 or redis_aof_last_write_status == 0)
          unless on (job, instance) (
            ALERTS{alertname="RedisRefusesWrites", alertstate="firing", err="MISCONF"}
            unless on (job, instance) ALERTS{alertname="RedisSaveFails", alertstate="firing"}
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Redis at {{ $labels.instance }} cannot save its data'
          runbook: runbook-databases#redis-cannot-save

      # A cache that evicts keys is meant to be full, and a replica ignores its limit. The volatile policies evict only
      # keys that expire
      - alert: RedisMemoryNearLimit
        expr: |
          (redis_memory_used_bytes - redis_mem_not_counted_for_eviction_bytes) / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) (
            redis_instance_info{role="master", maxmemory_policy="noeviction"}
            or redis_instance_info{role="master", maxmemory_policy=~"volatile-.*"}
            unless on (job, instance) redis_db_keys_expiring > 0
          )
          unless on (job, instance) (
            ALERTS{alertname="RedisRefusesWrites", alertstate="firing", err="OOM"}
            unless on (job, instance) ALERTS{alertname="RedisMemoryNearLimit", alertstate="firing"}
          )
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Redis at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit, and cannot evict
            keys
          runbook: runbook-databases#the-memory-of-redis-is-nearly-full

      # Hosted services forbid CONFIG, and then only newer exporters have the limit
      - alert: RedisConnectionsNearLimit
        expr: redis_connected_clients / (redis_max_clients or redis_config_maxclients) > 0.9
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Redis at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections'
          runbook: runbook-databases#connections-are-nearly-used-up

      # The link is also down while a replica copies and loads the data. That may take 30 minutes, which ends the wait
      # for a copy that begins again and again. A replica that is refused also reports a copy, but only for moments.
      #
      # A primary of the job that is down has its own alert. Meanwhile, none begins for a replica.
      - alert: RedisReplicationBroken
        expr: |
          max without (master_host, master_port) (
            redis_master_link_up == 0
            unless (
              (
                min_over_time(redis_master_sync_in_progress[2m]) == 1
                or redis_master_link_up and on (job, instance) redis_loading_dump_file == 1
              )
              unless (max_over_time(redis_master_link_up[30m]) == 0 and redis_master_link_up offset 30m)
            )
          )
          unless (
            redis_up
            and ignoring (instance, machine) (
              (redis_up == 0 or up == 0) and max_over_time(redis_connected_slaves[1d]) > 0
            )
            unless on (job, instance) ALERTS{alertname="RedisReplicationBroken", alertstate="firing"}
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Redis at {{ $labels.instance }} has lost the connection to its primary'
          runbook: runbook-databases#replication-is-broken
          promhive_graph: redis_master_link_up == 0
