tests:
  - name: inodes run out, but not on a file system without a fixed number of them
    interval: 1m
    input_series:
      - { series: 'node_filesystem_files{instance="a", mountpoint="/", fstype="ext4"}', values: 100x10 }
      - { series: 'node_filesystem_files_free{instance="a", mountpoint="/", fstype="ext4"}', values: 5x10 }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/", fstype="ext4"}', values: 0x10 }
      - { series: 'node_filesystem_files{instance="a", mountpoint="/b", fstype="btrfs"}', values: 0x10 }
      - { series: 'node_filesystem_files_free{instance="a", mountpoint="/b", fstype="btrfs"}', values: 0x10 }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/b", fstype="btrfs"}', values: 0x10 }
      - { series: 'node_filesystem_files{instance="a", mountpoint="/x", fstype="xfs"}', values: 100x10 }
      - { series: 'node_filesystem_files_free{instance="a", mountpoint="/x", fstype="xfs"}', values: 1x10 }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/x", fstype="xfs"}', values: 0x10 }
      - { series: 'node_filesystem_size_bytes{instance="a", mountpoint="/x", fstype="xfs"}', values: 100x10 }
      - { series: 'node_filesystem_avail_bytes{instance="a", mountpoint="/x", fstype="xfs"}', values: 1x10 }
    alert_rule_test:
      - eval_time: 6m
        alertname: InodesAlmostGone
        exp_alerts:
          - exp_labels: { instance: a, mountpoint: /, fstype: ext4, severity: warning }
            exp_annotations: { summary: / on a uses 95% of its inodes }

  - name: a file system turns read-only and stays so; one always was; one was writable for an update
    interval: 1m
    input_series:
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/data"}', values: 0x9 1x30 0x5 }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/archive"}', values: 1x45 }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/usr"}', values: 1x20 0x4 1x20 }
    alert_rule_test:
      - eval_time: 40m
        alertname: FileSystemReadOnly
        exp_alerts:
          - exp_labels: { instance: a, mountpoint: /data, severity: critical }
            exp_annotations: { summary: /data on a has turned read-only }
      - { eval_time: 43m, alertname: FileSystemReadOnly }

  - name: an image is mounted in the place of a disk
    interval: 1m
    input_series:
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/mnt", fstype="ext4"}', values: 0x9 stale }
      - { series: 'node_filesystem_readonly{instance="a", mountpoint="/mnt", fstype="iso9660"}', values: _x10 1x5 }
    alert_rule_test:
      - { eval_time: 15m, alertname: FileSystemReadOnly }

  - name: an array and a pool lose a disk; an inactive array requires none
    interval: 1m
    input_series:
      - { series: 'node_md_disks_required{instance="a", device="md0"}', values: 2x10 }
      - { series: 'node_md_disks{instance="a", device="md0", state="active"}', values: 2 1x6 2x2 }
      - { series: 'node_md_disks{instance="a", device="md0", state="failed"}', values: 0 1x6 0x2 }
      - { series: 'node_md_disks_required{instance="a", device="md1"}', values: 0x10 }
      - { series: 'node_md_disks{instance="a", device="md1", state="active"}', values: 0x10 }
      - { series: 'node_zfs_zpool_state{instance="a", zpool="tank", state="degraded"}', values: 0 1x6 0x2 }
      - { series: 'node_zfs_zpool_state{instance="a", zpool="tank", state="online"}', values: 1 0x6 1x2 }
    alert_rule_test:
      - eval_time: 7m
        alertname: RaidDegraded
        exp_alerts:
          - exp_labels: { instance: a, device: md0, severity: warning }
            exp_annotations: { summary: The RAID md0 on a is degraded }
          - exp_labels: { instance: a, device: tank, severity: warning }
            exp_annotations: { summary: The RAID tank on a is degraded }
      - { eval_time: 10m, alertname: RaidDegraded }

  - name: a degraded pool that loses another disk does not resolve
    interval: 1m
    input_series:
      - { series: 'node_zfs_zpool_state{instance="a", zpool="tank", state="degraded"}', values: 1x6 0x5 }
      - { series: 'node_zfs_zpool_state{instance="a", zpool="tank", state="unavail"}', values: 0x6 1x5 }
    alert_rule_test:
      - eval_time: 12m
        alertname: RaidDegraded
        exp_alerts:
          - exp_labels: { instance: a, device: tank, severity: warning }
            exp_annotations: { summary: The RAID tank on a is degraded }

  - name: a unit fails and is tried again; one has always failed; others have paged as services
    interval: 1m
    input_series:
      - { series: 'node_systemd_units{machine="a", instance="a", state="failed"}', values: 1x25 }
      - series: node_systemd_unit_state{machine="a", instance="a", name="backup.service", state="failed"}
        values: _x5 1x9 0x4 1 0x4
      - series: node_systemd_unit_state{machine="a", instance="a", name="backup.service", state="activating"}
        values: _x5 0x9 1x4 0x5
      - series: node_systemd_unit_state{machine="a", instance="a", name="openipmi.service", state="failed"}
        values: 1x25
      - series: node_systemd_unit_state{machine="a", instance="a", name="mariadb.service", state="failed"}
        values: 0x4 1x20
      - series: node_systemd_unit_state{machine="a", instance="a", name="postgresql@15-main.service", state="failed"}
        values: 0x4 1x20
      - { series: 'ALERTS{alertname="MysqlDown", machine="a", job="mysql"}', values: _x5 1x20 }
      - { series: 'ALERTS{alertname="PostgresDown", machine="a", job="postgres"}', values: _x5 1x20 }
      - { series: 'ALERTS{alertname="TargetDown", machine="b", job="backup"}', values: 1x25 }
    alert_rule_test:
      - eval_time: 19m
        alertname: SystemdUnitFailed
        exp_alerts:
          - exp_labels: { machine: a, instance: a, name: backup.service, severity: warning }
            exp_annotations: { summary: backup.service on a has failed }
      - { eval_time: 23m, alertname: SystemdUnitFailed }

  - name: a kill, a reboot, and a kill in a container
    interval: 1m
    input_series:
      - { series: 'node_vmstat_oom_kill{machine="a", instance="a"}', values: 3x2 4x20 }
      - { series: 'node_vmstat_oom_kill{machine="b", instance="b"}', values: 3x2 0x20 }
      - { series: 'node_vmstat_oom_kill{machine="c", instance="c"}', values: 3x2 4x20 }
      - { series: 'ALERTS{alertname="ContainerKilledForMemory", machine="c"}', values: _x4 1x15 }
    alert_rule_test:
      - eval_time: 6m
        alertname: ProcessKilledForMemory
        exp_alerts:
          - exp_labels: { machine: a, instance: a, severity: warning }
            exp_annotations: { summary: The kernel of a has killed a process for lack of memory }
      - { eval_time: 20m, alertname: ProcessKilledForMemory }

  - name: without the label machine, the host tells which faults have paged already
    interval: 1m
    input_series:
      - { series: 'node_systemd_units{instance="a:9100", state="failed"}', values: 1x12 }
      - { series: 'node_systemd_units{instance="b:9100", state="failed"}', values: 1x12 }
      - { series: 'node_systemd_unit_state{instance="a:9100", name="nginx.service", state="failed"}', values: 0x4 1x8 }
      - { series: 'node_systemd_unit_state{instance="b:9100", name="nginx.service", state="failed"}', values: 0x4 1x8 }
      - { series: 'node_vmstat_oom_kill{instance="a:9100"}', values: 3x4 4x8 }
      - { series: 'node_vmstat_oom_kill{instance="b:9100"}', values: 3x4 4x8 }
      - { series: 'ALERTS{alertname="NginxDown", instance="a:9113", job="nginx"}', values: _x5 1x7 }
      - { series: 'ALERTS{alertname="ContainerKilledForMemory", instance="10.0.0.1:8080", machine="a"}', values: 1x12 }
    alert_rule_test:
      - eval_time: 12m
        alertname: SystemdUnitFailed
        exp_alerts:
          - exp_labels: { instance: 'b:9100', name: nginx.service, severity: warning }
            exp_annotations: { summary: 'nginx.service on b:9100 has failed' }
      - eval_time: 12m
        alertname: ProcessKilledForMemory
        exp_alerts:
          - exp_labels: { instance: 'b:9100', severity: warning }
            exp_annotations: { summary: 'The kernel of b:9100 has killed a process for lack of memory' }

  - name: a clock loses its synchronization; one never had any; one lacks it briefly after a reboot
    interval: 1m
    input_series:
      - { series: 'node_timex_sync_status{instance="a"}', values: 1x4 0x33 1x4 }
      - { series: 'node_timex_sync_status{instance="b"}', values: 0x42 }
      - { series: 'node_timex_sync_status{instance="c"}', values: 1x4 0x9 1x27 }
    alert_rule_test:
      - eval_time: 37m
        alertname: ClockNotSynchronized
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations: { summary: The clock of a is no longer synchronized }
      - { eval_time: 41m, alertname: ClockNotSynchronized }
