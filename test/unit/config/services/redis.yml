tests:
  - name: a failed save is a warning until clients get errors, and then does not resolve
    interval: 30s
    input_series:
      - { series: 'redis_rdb_last_bgsave_status{instance="used later"}', values: '0x40' }
      - { series: 'redis_errors_total{instance="used later", err="MISCONF"}', values: _x14 1+1x26 }
      - { series: 'redis_aof_last_write_status{instance="in use"}', values: '0x40' }
      - { series: 'redis_errors_total{instance="in use", err="MISCONF"}', values: 1+1x40 }
      - { series: 'redis_errors_total{instance="once", err="OOM"}', values: 1x20 2x20 }
      - { series: 'redis_errors_total{instance="careless client", err="WRONGTYPE"}', values: 1+1x40 }
    alert_rule_test:
      - eval_time: 14m
        alertname: RedisSaveFails
        exp_alerts:
          - exp_labels: { instance: used later, severity: warning }
            exp_annotations: { summary: Redis at used later cannot save its data }
      - eval_time: 14m
        alertname: RedisRefusesWrites
        exp_alerts:
          - exp_labels: { instance: used later, err: MISCONF, severity: critical }
            exp_annotations: { summary: 'Redis at used later refuses writes, because it cannot save' }
          - exp_labels: { instance: in use, err: MISCONF, severity: critical }
            exp_annotations: { summary: 'Redis at in use refuses writes, because it cannot save' }

  - name: memory counts only on a primary with a limit that cannot evict
    interval: 1m
    input_series:
      - { series: 'redis_memory_used_bytes{instance="a"}', values: 97x40 }
      - { series: 'redis_mem_not_counted_for_eviction_bytes{instance="a"}', values: 2x40 }
      - { series: 'redis_memory_max_bytes{instance="a"}', values: 0x6 100x33 }
      - { series: 'redis_instance_info{instance="a", role="master", maxmemory_policy="noeviction"}', values: 1x6 stale }
      - series: redis_instance_info{instance="a", role="slave", maxmemory_policy="noeviction"}
        values: _x7 1x6 stale
      - series: redis_instance_info{instance="a", role="master", maxmemory_policy="allkeys-lru"}
        values: _x14 1x6 stale
      - series: redis_instance_info{instance="a", role="master", maxmemory_policy="volatile-lru"}
        values: _x21 1x19
      - { series: 'redis_db_keys_expiring{instance="a", db="db0"}', values: 0x20 5x6 0x12 }
    alert_rule_test:
      - { eval_time: 6m, alertname: RedisMemoryNearLimit }
      - { eval_time: 13m, alertname: RedisMemoryNearLimit }
      - { eval_time: 20m, alertname: RedisMemoryNearLimit }
      - { eval_time: 27m, alertname: RedisMemoryNearLimit }
      - eval_time: 33m
        alertname: RedisMemoryNearLimit
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: 'Redis at a uses 95% of its memory limit, and cannot evict keys' }

  - name: connections
    interval: 1m
    input_series:
      - { series: 'redis_connected_clients{instance="a"}', values: 9500x5 }
      - { series: 'redis_config_maxclients{instance="a"}', values: 10000x5 }
      - { series: 'redis_max_clients{instance="a"}', values: 10000x5 }
    alert_rule_test:
      - eval_time: 5m
        alertname: RedisConnectionsNearLimit
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: Redis at a uses 95% of its connections }

  - name: a replica's link is down because of a fault, a copy, or its primary
    interval: 1m
    input_series:
      - { series: 'redis_up{job="a", instance="refused"}', values: 1x40 }
      - { series: 'redis_master_link_up{job="a", instance="refused", master_host="p"}', values: 1 0x9 1x30 }
      - series: redis_master_sync_in_progress{job="a", instance="refused", master_host="p"}
        values: 0 0 1 0 0 1 0 1 0 0 1 0x29
      - { series: 'redis_up{job="a", instance="unrelated"}', values: 1 0x39 }
      - { series: 'redis_connected_slaves{job="a", instance="unrelated"}', values: 0 stale }
      - { series: 'redis_master_link_up{job="b", instance="copying", master_host="p"}', values: '0x40' }
      - { series: 'redis_master_sync_in_progress{job="b", instance="copying", master_host="p"}', values: 1x40 }
      - { series: 'redis_up{job="c", instance="waiting"}', values: 1x40 }
      - { series: 'redis_master_link_up{job="c", instance="waiting", master_host="p"}', values: 1 0x39 }
      - { series: 'up{job="c", instance="primary"}', values: 1 0x39 }
      - { series: 'redis_connected_slaves{job="c", instance="primary"}', values: 1 stale }
    alert_rule_test:
      - eval_time: 9m
        alertname: RedisReplicationBroken
        exp_alerts:
          - exp_labels: { job: a, instance: refused, severity: warning }
            exp_annotations: { summary: Redis at refused has lost the connection to its primary }
      - eval_time: 36m
        alertname: RedisReplicationBroken
        exp_alerts:
          - exp_labels: { job: b, instance: copying, severity: warning }
            exp_annotations: { summary: Redis at copying has lost the connection to its primary }
