# Alerts for a hive that runs NATS itself. "promhive cluster status" says more about each.

groups:
  - name: hive
    rules:
      - alert: HiveNodeDown
        expr: min by (member) (promhive_cluster_member_up) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The node {{ $labels.member }} does not respond: bring it back, or replace it'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-node-is-down'

      - alert: HiveNatsDown
        expr: max(promhive_cluster_cut_off) == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: 'NATS does not work, so nodes spool new samples on their own disks'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#nats-is-down'

      - alert: HiveRedundancyLost
        expr: max(promhive_cluster_shards_short_of_copies) > 0 or count(promhive_cluster_nats_server{state!="current"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A replica or a NATS server is missing, so the hive may not survive the next failure'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#redundancy-is-lost'
          promhive_check_selectors: 'false' # a single NATS server has no such metric

      - alert: HiveSpoolFillingUp
        expr: >-
          (promhive_cluster_spool_room_bytes < 256 * 2^20
          or promhive_cluster_spool_room_bytes < -24 * 3600 * deriv(promhive_cluster_spool_room_bytes[15m]))
          and promhive_cluster_records_kept > 0
        for: 5m
        keep_firing_for: 15m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} can spool only {{ $value | humanize1024 }}B more, and then loses samples: bring NATS back'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-spool-is-filling-up'

      - alert: HiveConfigurationsDiffer
        expr: max(promhive_cluster_configurations) > 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes have different configurations: run "sudo promhive cluster pull NODE" on the outdated ones'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#configurations-differ'

      - alert: HiveSplit
        expr: max(promhive_cluster_conflicting_nodes) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'A machine with the secret of this hive belongs to another hive'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#the-hive-is-split'

      - alert: HiveNodeIdle
        expr: max by (member) (promhive_cluster_idle_node) unless on (member) promhive_cluster_member_up == 0
        for: 6m # the last samples of a dead node stay visible for five minutes
        labels:
          severity: critical
        annotations:
          summary: 'The node {{ $labels.member }} runs, but delivers no samples, so its machine is not watched'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-node-is-idle'
          promhive_check_selectors: 'false' # a healthy hive has no such metric

      - alert: HiveNodeCannotScrape
        expr: max by (member) (promhive_cluster_node_scrapes_failing{state="handed-over"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The node {{ $labels.member }} cannot reach targets, so it could not stand in for the others'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-node-cannot-reach-its-targets'
          promhive_check_selectors: 'false' # a healthy hive has no such metric

      - alert: HiveNodeCannotNotify
        expr: max by (member, address) (promhive_cluster_missing_receiver)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The node {{ $labels.member }} cannot connect to the receiver at {{ $labels.address }}'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-node-cannot-notify'
          promhive_check_selectors: 'false' # a healthy hive has no such metric

      - alert: HiveSetupsDiffer
        expr: max by (kind) (promhive_cluster_setup_differences) > 0
        for: 30m
        keep_firing_for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes have different {{ if eq $labels.kind "jobs" }}targets{{ else }}flags{{ end }}: see "promhive cluster status"'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#targets-or-flags-differ'
