# cAdvisor sets its own timestamps, so the series of a stopped container linger for five minutes. Only those of its
# settings, such as container_start_time_seconds, end at once. Before version 0.57, that metric is the time of a
# container's creation, so a restart shows only as another value of the label container_label_restartcount.
description: Which containers of a machine run, restart or are short of something.
rows:
  - title: Now
    panels:
      - title: Running
        kind: stat
        queries:
          running: >-
            count(container_start_time_seconds{instance="$instance", name!=""})
            or 0 * count(cadvisor_version_info{instance="$instance"})
      - title: Unhealthy
        description: Containers whose own health check fails, or has not passed yet. An older cAdvisor omits this.
        kind: stat
        steps: [{ color: green, value: null }, { color: orange, value: 1 }]
        noDataText: not reported
        queries:
          unhealthy: >-
            sum(container_health_state{instance="$instance", name!=""} == bool 0
            and container_start_time_seconds{instance="$instance"})
      - title: Restarted
        description: Containers that their restart policy has started again within this time range.
        kind: stat
        steps: [{ color: green, value: null }, { color: orange, value: 1 }]
        queries:
          restarted: >-
            count(group by (name) (
            last_over_time(
            container_start_time_seconds{instance="$instance", container_label_restartcount!=""}[$__range])
            > time() - $__range_s
            or count by (name, id) (group by (name, id, container_label_restartcount) (
            last_over_time(container_start_time_seconds{instance="$instance", name!=""}[$__range]))) > 1))
            or 0 * count(cadvisor_version_info{instance="$instance"})
      - title: Memory kills
        description: Containers in which a process was killed within this time range.
        kind: stat
        thresholds: { orange: 1, red: 1 }
        noDataText: not reported
        queries:
          killed: >-
            sum(delta(max by (name) (container_oom_events_total{instance="$instance", name!=""})[$__range:1m]) > bool 0)
      - title: Memory limit
        description: The largest share that a container uses of its limit.
        kind: stat
        unit: percentunit
        thresholds: { orange: 0.8, red: 0.95 }
        noDataText: no limits
        queries:
          used: >-
            max(container_memory_working_set_bytes{instance="$instance", name!=""}
            / (container_spec_memory_limit_bytes{instance="$instance"} > 0))
      - title: Last start
        description: The age of the youngest container.
        kind: stat
        unit: s
        queries:
          age: time() - max(container_start_time_seconds{instance="$instance", name!=""})
  - title: What has changed
    panels:
      - title: CPU
        description: 100 % is one core.
        unit: percentunit
        noDataText: no containers
        queries:
          '{{name}}': >-
            sum by (name) (rate(container_cpu_usage_seconds_total{instance="$instance", name!=""}[$__rate_interval]))
      - title: Memory
        unit: bytes
        noDataText: no containers
        queries:
          '{{name}}': >-
            sum by (name) (container_memory_working_set_bytes{instance="$instance", name!=""}
            and container_start_time_seconds{instance="$instance"})
      - title: Uptime
        description: A line that falls to zero is a deployment, or from cAdvisor 0.57 on also a restart.
        unit: s
        noDataText: no containers
        queries:
          '{{name}}': time() - max by (name) (container_start_time_seconds{instance="$instance", name!=""})
      - title: Slowed by the CPU limit
        description: The share of scheduling periods in which a container had to wait.
        unit: percentunit
        noDataText: no limits
        queries:
          '{{name}}': >-
            sum by (name)
            (rate(container_cpu_cfs_throttled_periods_total{instance="$instance", name!=""}[$__rate_interval]))
            / (sum by (name)
            (rate(container_cpu_cfs_periods_total{instance="$instance", name!=""}[$__rate_interval])) > 0)
      - title: Received and sent
        unit: Bps
        belowZeroPattern: / sent$/
        noDataText: no networks
        queries:
          '{{name}} received': >-
            sum by (name)
            (rate(container_network_receive_bytes_total{instance="$instance", name!=""}[$__rate_interval]))
          '{{name}} sent': >-
            sum by (name)
            (rate(container_network_transmit_bytes_total{instance="$instance", name!=""}[$__rate_interval]))
      - title: Read and written
        unit: Bps
        belowZeroPattern: / read$/
        noDataText: no disk activity
        queries:
          '{{name}} written': >-
            sum by (name) (rate(container_fs_writes_bytes_total{instance="$instance", name!=""}[$__rate_interval]))
          '{{name}} read': >-
            sum by (name) (rate(container_fs_reads_bytes_total{instance="$instance", name!=""}[$__rate_interval]))
