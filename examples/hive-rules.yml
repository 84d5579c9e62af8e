# Alerts for a hive that runs NATS itself. "promhive cluster status" says more about each.
#
# Each node scrapes itself, so the last samples of a dead node stay visible for five minutes. Alerts with a shorter "for"
# therefore ignore a sample whose successor is 30 seconds overdue. Their subquery measures the scrape interval.
#
# An alert that must fire while shards are unavailable can use neither "unless", nor "==" after an aggregation.

groups:
  - name: hive
    rules:
      - alert: HiveNodeDown
        expr: |-
          min by (member) (
            promhive_cluster_member_up == 0
            and time() - timestamp(promhive_cluster_member_up) < 30 + min_over_time(
              (timestamp(promhive_cluster_member_up) - timestamp(promhive_cluster_member_up offset 15s) > 0)[10m:15s]
            )
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The node {{ $labels.member }} does not respond: bring it back, or replace it'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-node-is-down'

      - alert: HiveNatsDown
        expr: max(promhive_cluster_cut_off) > 0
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
          promhive_cluster_spool_room_bytes
          < clamp_min(-24 * 3600 * deriv(promhive_cluster_spool_room_bytes[15m]), 256 * 2^20)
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
        expr: |-
          max(
            promhive_cluster_conflicting_nodes > 0
            and time() - timestamp(promhive_cluster_conflicting_nodes) < 30 + min_over_time(
              (timestamp(promhive_cluster_conflicting_nodes) - timestamp(promhive_cluster_conflicting_nodes offset 15s) > 0)[10m:15s]
            )
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'A machine with the secret of this hive belongs to another hive'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#the-hive-is-split'

      - alert: HiveNodeIdle
        expr: |-
          max by (member) (
            promhive_cluster_idle_node and ignoring (reason) promhive_cluster_member_up == 1
            and time() - timestamp(promhive_cluster_idle_node) < 30 + min_over_time(
              (timestamp(promhive_cluster_idle_node) - timestamp(promhive_cluster_idle_node offset 15s) > 0)[10m:15s]
            )
          )
        for: 3m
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
        # Each change of the targets hides their difference for a minute
        expr: max by (kind) (max_over_time(promhive_cluster_setup_differences[5m])) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: 'The nodes have different {{ if eq $labels.kind "jobs" }}targets{{ else }}{{ $labels.kind }}{{ end }}: see "promhive cluster status"'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#targets-or-flags-differ'

      - alert: HiveShardsAway
        expr: max(promhive_cluster_shards_away) > 0
        for: 6m
        labels:
          severity: critical
        annotations:
          summary: 'All replicas of {{ $value }} shards are down, so some alerts cannot fire'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#when-samples-cannot-be-read'

      - alert: HiveRecordsSpooled
        expr: promhive_cluster_records_kept > 0 and promhive_cluster_cut_off == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'NATS is full or too slow, so samples wait on the disk of {{ $labels.instance }}'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-spool-is-filling-up'

      - alert: HiveStorageDamaged
        expr: promhive_storage_losses > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} lacks stored samples that no replica could repair'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-block-is-damaged'

      - alert: HiveInvariantFailed
        expr: increase(promhive_cluster_failed_invariants_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'An internal check has failed on {{ $labels.instance }}, which keeps running'
          runbook_url: '{{ $externalURL }}/manual?page=runbook-server#an-internal-check-has-failed'

      - alert: HiveNodeSlow
        expr: max by (member, part) (promhive_cluster_slow_node)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.part }} of the node {{ $labels.member }} is slow, so others do its work'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#a-part-is-slow'
          promhive_check_selectors: 'false' # a healthy hive has no such metric

      - alert: HiveDeltasSplit
        expr: >-
          count(group by (job, instance) (rate(prometheus_http_requests_total{handler=~".*/otlp.*", code="200"}[10m]) > 0)
          and on (job, instance) promhive_cluster_risky_setting{kind="otlp-deltas"}) > 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} nodes receive OTLP, and each adds up only its own deltas, so counters may be wrong'
          runbook_url: '{{ $externalURL }}/manual?page=runbook#otlp-deltas-are-split'
          promhive_check_selectors: 'false' # only for OTLP deltas
