# For cAdvisor beside Docker or Podman. No rule is about a container that is absent, because cAdvisor cannot tell
# whether it was stopped on purpose. Series without a `name` belong to other control groups than containers.
groups:
  - name: cadvisor
    rules:
      # Each restart begins new series, which are joined because the kill may be counted only after the restart. A new
      # cAdvisor counts the kills in the kernel's log again, and `increase` would take a lower count for new ones
      - alert: ContainerKilledForMemory
        expr: |
          max_over_time((
            max without (id, container_label_restartcount) (container_oom_events_total{name!=""})
            > max without (id, container_label_restartcount) (container_oom_events_total{name!=""} offset 1m)
          )[15m:30s])
        labels:
          severity: warning
        annotations:
          summary: >-
            A process of the container {{ $labels.name }} on {{ $labels.instance }} was killed for lack of memory
          runbook: runbook-services#a-container-was-killed-for-memory

      # The label counts only the restarts by a restart policy, and none by a person or a deployment
      - alert: ContainerRestarting
        expr: |
          count without (id, container_label_restartcount) (
            last_over_time(container_start_time_seconds{name!="", container_label_restartcount!=""}[10m])
          ) >= 4
          unless on (job, instance, name) (
            ALERTS{alertname="ContainerKilledForMemory"}
            unless on (job, instance, name) ALERTS{alertname="ContainerRestarting", alertstate="firing"}
          )
        for: 1m
        keep_firing_for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The container {{ $labels.name }} on {{ $labels.instance }} keeps restarting'
          runbook: runbook-services#a-container-keeps-restarting
