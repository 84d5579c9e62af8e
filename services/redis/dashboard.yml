description: Whether Redis is well, and how its load and its memory have changed.
rows:
  - title: Now
    panels:
      - title: Status
        kind: stat
        valueTexts: { '0': down, '1': up }
        steps: [{ color: red, value: null }, { color: green, value: 1 }]
        queries:
          status: min(redis_up{instance="$instance"})
      - title: Memory limit
        description: The share in use. A cache that evicts keys is meant to be full.
        kind: stat
        unit: percentunit
        valueTexts: { '-1': no limit }
        queries:
          used: |
            max(redis_memory_used_bytes{instance="$instance"} / (redis_memory_max_bytes{instance="$instance"} > 0))
            or -max(redis_up{instance="$instance"} == 1)
      - title: Connections used
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.8, red: 0.9 }
        queries:
          used: |
            redis_connected_clients{instance="$instance"}
            / (redis_max_clients{instance="$instance"} or redis_config_maxclients{instance="$instance"})
      - title: Saving
        description: Whether the last snapshot, or the last write to the append-only file, has failed.
        kind: stat
        valueTexts: { '0': fails, '1': no errors }
        steps: [{ color: red, value: null }, { color: green, value: 1 }]
        queries:
          saving: |
            redis_rdb_last_bgsave_status{instance="$instance"} * redis_aof_last_write_status{instance="$instance"}
      - title: Replication
        kind: stat
        valueTexts: { '0': disconnected, '1': connected, '2': not a replica }
        steps: [{ color: red, value: null }, { color: green, value: 1 }, { color: text, value: 2 }]
        queries:
          link: min(redis_master_link_up{instance="$instance"}) or 2 * max(redis_up{instance="$instance"} == 1)
      - title: Uptime
        kind: stat
        unit: s
        queries:
          uptime: redis_uptime_in_seconds{instance="$instance"}
  - title: Over time
    panels:
      - title: Commands
        unit: ops
        queries:
          processed: rate(redis_commands_processed_total{instance="$instance"}[$__rate_interval])
          'error {{err}}': rate(redis_errors_total{instance="$instance"}[$__rate_interval]) > 0
      - title: Busy time by command
        description: Redis runs one command at a time, so clients wait when the sum nears 100%.
        unit: percentunit
        isStacked: true
        queries:
          '{{cmd}}': |
            rate(redis_commands_duration_seconds_total{instance="$instance"}[$__rate_interval])
            and topk(5, increase(redis_commands_duration_seconds_total{instance="$instance"}[$__range] @ end()))
      - title: Memory
        unit: bytes
        colors: { used: blue, resident: purple, limit: red }
        queries:
          used: redis_memory_used_bytes{instance="$instance"}
          resident: redis_memory_used_rss_bytes{instance="$instance"}
          limit: redis_memory_max_bytes{instance="$instance"} > 0
      - title: Lookups and removals of keys
        unit: ops
        colors: { found: green, not found: orange, expired: blue, evicted: red }
        queries:
          found: rate(redis_keyspace_hits_total{instance="$instance"}[$__rate_interval])
          not found: rate(redis_keyspace_misses_total{instance="$instance"}[$__rate_interval])
          expired: rate(redis_expired_keys_total{instance="$instance"}[$__rate_interval])
          evicted: rate(redis_evicted_keys_total{instance="$instance"}[$__rate_interval])
      - title: Keys
        queries:
          all: sum(redis_db_keys{instance="$instance"})
          with an expiry: sum(redis_db_keys_expiring{instance="$instance"})
      - title: Connections
        queries:
          clients: redis_connected_clients{instance="$instance"}
          blocked clients: redis_blocked_clients{instance="$instance"}
          replicas: redis_connected_slaves{instance="$instance"}
