tests:
  - name: a kill that is counted after the restart; a new cAdvisor that finds fewer old kills
    interval: 1m
    input_series:
      - { series: 'container_oom_events_total{instance="a", id="/1", name="hog"}', values: 0x3 }
      - series: container_oom_events_total{instance="a", id="/1", name="hog", container_label_restartcount="1"}
        values: _x4 1x20
      - { series: 'container_oom_events_total{instance="a", id="/2", name="old"}', values: 3x3 2x20 }
      - { series: 'container_oom_events_total{instance="a", id="/system.slice"}', values: 0x3 1x20 }
    alert_rule_test:
      - eval_time: 6m
        alertname: ContainerKilledForMemory
        exp_alerts:
          - exp_labels: { instance: a, name: hog, severity: warning }
            exp_annotations: { summary: A process of the container hog on a was killed for lack of memory }
      - { eval_time: 22m, alertname: ContainerKilledForMemory }

  - name: a restart policy at work; restarts by hand; a container that is stopped
    interval: 1m
    input_series:
      - { series: 'container_start_time_seconds{instance="a", name="loop", container_label_restartcount="1"}', values: 0 stale }
      - { series: 'container_start_time_seconds{instance="a", name="loop", container_label_restartcount="3"}', values: _ 60 stale }
      - { series: 'container_start_time_seconds{instance="a", name="loop", container_label_restartcount="4"}', values: _x2 120 stale }
      - { series: 'container_start_time_seconds{instance="a", name="loop", container_label_restartcount="5"}', values: _x3 180x12 }
      - { series: 'container_start_time_seconds{instance="a", name="manual"}', values: 0+60x15 }
      - { series: 'container_start_time_seconds{instance="a", name="stopped"}', values: 0 stale }
    alert_rule_test:
      - eval_time: 5m
        alertname: ContainerRestarting
        exp_alerts:
          - exp_labels: { instance: a, name: loop, severity: warning }
            exp_annotations: { summary: The container loop on a keeps restarting }
      - { eval_time: 14m, alertname: ContainerRestarting }
