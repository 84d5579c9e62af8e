# For the node exporter. The rules for disks, memory and CPUs depend on settings, so they are in
# src/config/built-in-rules/machines.ts.
#
# Some states are a fault only if they are new. Such a rule compares with the past to begin an alert, and then reads
# ALERTS to continue it for as long as the state lasts.
#
# Targets share a machine if they have the same label `machine`, or else the same host. Rules put that into `host`.
groups:
  - name: node
    rules:
      # Except on ext4 and its predecessors, inodes run out together with the space, which has its own alert
      - alert: InodesAlmostGone
        expr: |
          1 - node_filesystem_files_free / (node_filesystem_files > 0) > 0.9
          and node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 0
          unless node_filesystem_avail_bytes{fstype!~"ext[234]"} / node_filesystem_size_bytes < 0.05
        for: 5m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.mountpoint }} on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its inodes
          runbook: runbook-services#inodes-are-running-out

      # The average leaves out a file system that is usually read-only, and was writable only for an update. The
      # type tells a disk from an image that is mounted in its place. The device may have another name after a reboot.
      # A renamed target has no history, and its alert keeps the former name. So here and below, that alert is joined
      - alert: FileSystemReadOnly
        expr: |
          max without (device_error) (
            node_filesystem_readonly{fstype!~"tmpfs|ramfs"} == 1
            and on (job, instance, mountpoint, fstype) (
              avg_over_time(node_filesystem_readonly{fstype!~"tmpfs|ramfs"}[3h]) < 0.5
              or last_over_time(ALERTS{alertname="FileSystemReadOnly"}[3h])
              or label_replace(
                label_replace(
                  last_over_time(ALERTS{alertname="FileSystemReadOnly"}[3h]), "former_job", "$1", "job", "(.*)"
                ),
                "former_instance", "$1", "instance", "(.*)"
              ) * on (former_job, former_instance) group_left (job, instance)
                topk by (former_job, former_instance) (1, promhive_target_former_name_timestamp_seconds)
            )
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} has turned read-only'
          runbook: runbook-services#a-file-system-is-read-only
          promhive_graph: node_filesystem_readonly == 1

      - alert: RaidDegraded
        expr: |
          node_md_disks_required - ignoring (state) node_md_disks{state="active"} > 0
          or max without (state, zpool) (
            label_replace(
              node_zfs_zpool_state{state!="online"} == 1, "device", "$1", "zpool", "(.+)"
            )
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The RAID {{ $labels.device }} on {{ $labels.instance }} is degraded'
          runbook: runbook-services#a-raid-is-degraded

      # Many machines have a unit that has always failed, such as one for hardware that they lack. A new attempt to
      # start continues the alert. A unit that is named like a job which is down on its machine has paged already
      - alert: SystemdUnitFailed
        expr: |
          max without (state, type) (
            node_systemd_unit_state{state="failed"} == 1
              and on (job, instance) node_systemd_units{state="failed"} offset 2m
              unless node_systemd_unit_state{state="failed"} offset 2m == 1
            or node_systemd_unit_state{state="failed"} == 1
              and on (job, instance) node_systemd_units{state="failed"} offset 1d
              unless node_systemd_unit_state{state="failed"} offset 1d == 1
            or node_systemd_unit_state{state=~"failed|activating"} == 1
              and on (job, instance, name) (
                ALERTS{alertname="SystemdUnitFailed"}
                or label_replace(
                  label_replace(ALERTS{alertname="SystemdUnitFailed"}, "former_job", "$1", "job", "(.*)"),
                  "former_instance", "$1", "instance", "(.*)"
                ) * on (former_job, former_instance) group_left (job, instance)
                  topk by (former_job, former_instance) (1, promhive_target_former_name_timestamp_seconds)
              )
          )
          unless on (job, instance, name) (
            label_replace(
              label_replace(
                label_replace(
                  label_replace(
                    node_systemd_unit_state{state="failed"} == 1, "host", "$1", "instance", "(.+?)(:[0-9]+)?"
                  ),
                  "host", "$1", "machine", "(.+)"
                ),
                "program", "$1", "name", "(?:prometheus-)?(postgres|mysql|[a-z]+).*"
              ),
              "program", "mysql", "program", "mariadb"
            )
            and on (host, program) label_replace(
              label_replace(
                label_replace(ALERTS{alertname=~".+Down"}, "host", "$1", "instance", "(.+?)(:[0-9]+)?"),
                "host", "$1", "machine", "(.+)"
              ),
              "program", "$1", "job", "(.+)"
            )
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.name }} on {{ $labels.instance }} has failed'
          runbook: runbook-services#a-systemd-unit-has-failed
          promhive_graph: node_systemd_unit_state{state="failed"} == 1

      # The kernel also counts the kills in containers. The delay leaves these to the alert that names the container
      - alert: ProcessKilledForMemory
        expr: |
          increase(node_vmstat_oom_kill[15m]) > 0
          unless on (job, instance) (
            label_replace(
              label_replace(node_vmstat_oom_kill, "host", "$1", "instance", "(.+?)(:[0-9]+)?"),
              "host", "$1", "machine", "(.+)"
            )
            and on (host) label_replace(
              label_replace(ALERTS{alertname="ContainerKilledForMemory"}, "host", "$1", "instance", "(.+?)(:[0-9]+)?"),
              "host", "$1", "machine", "(.+)"
            )
          )
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The kernel of {{ $labels.instance }} has killed a process for lack of memory'
          runbook: runbook-services#a-process-was-killed-for-memory
          promhive_graph: increase(node_vmstat_oom_kill[15m]) > 0

      # A virtual machine that gets its time from its host never reports a synchronization
      - alert: ClockNotSynchronized
        expr: |
          node_timex_sync_status == 0
          and on (job, instance) (
            node_timex_sync_status offset 2m == 1
            or node_timex_sync_status offset 1d == 1
            or ALERTS{alertname="ClockNotSynchronized"}
            or label_replace(
              label_replace(ALERTS{alertname="ClockNotSynchronized"}, "former_job", "$1", "job", "(.*)"),
              "former_instance", "$1", "instance", "(.*)"
            ) * on (former_job, former_instance) group_left (job, instance)
              topk by (former_job, former_instance) (1, promhive_target_former_name_timestamp_seconds)
          )
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The clock of {{ $labels.instance }} is no longer synchronized'
          runbook: runbook-services#a-clock-is-not-synchronized
          promhive_graph: node_timex_sync_status == 0
