# What is worth an alert of Promhive itself, besides the rules for a Prometheus. docs/operations.md and docs/hive.md say more of these metrics.
#
# In a rollout, the node that scrapes a replaced pod may stop before it has marked that pod's series stale. The pod's last report, such as a restarting
# NATS server, would then count for five more minutes. So alerts on the hive ignore samples that are older than three scrapes. templates/rules.yaml
# replaces the 30s in `3 * 30s` with the actual interval.
groups:
  - name: promhive
    rules:
      - alert: PromhiveAppendsRefused
        expr: increase(promhive_appends_refused_total{job="promhive"}[5m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Samples are refused because the disk does not keep up.
          description: '{{ $labels.namespace }}/{{ $labels.pod }} refused {{ $value | humanize }} writes within five minutes.'
      - alert: PromhiveSeriesLimitNear
        expr: promhive_series_limit_used{job="promhive"} / promhive_series_limit{job="promhive"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: New series will soon be refused.
          description: '{{ $value | humanizePercentage }} of the limit by {{ $labels.by }} {{ $labels.value }} is used. /tsdb-status?view=series shows what has grown.'
      - alert: PromhiveSeriesRefused
        # The counter begins with the first refusal, which increase() cannot see
        expr: |
          increase(promhive_series_limit_refused_samples_total{job="promhive"}[5m]) > 0
          or (promhive_series_limit_refused_samples_total{job="promhive"} unless promhive_series_limit_refused_samples_total{job="promhive"} offset 5m)
        labels: { severity: critical }
        annotations:
          summary: New series are refused, so queries and alerts may miss data.
          description: 'The limit by {{ $labels.by }} {{ $labels.value }} has refused {{ $value | humanize }} samples. /tsdb-status?view=series names the metric and the label.'
      - alert: PromhiveMainThreadBusy
        expr: nodejs_eventloop_lag_p99_seconds{job="promhive"} > 0.2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Scrapes and answers come late, because the main thread is overloaded.
          description: 'Work on {{ $labels.namespace }}/{{ $labels.pod }} waits {{ $value | humanizeDuration }}. promhive_loop_held_seconds_total says for what.'
      - alert: PromhiveActorRestarts
        expr: increase(promhive_actor_restarts_total{job="promhive"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A part of Promhive has failed and started again.
          description: 'The log of {{ $labels.namespace }}/{{ $labels.pod }} says what has happened. Please report it as a bug.'
      - alert: PromhiveResourceRejected
        expr: max by (kind) (promhive_kubernetes_monitors{job="promhive",state="rejected"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Resources of prometheus-operator cannot be used.
          description: '{{ $value }} of kind {{ $labels.kind }}: /monitors and the events of the resources say why.'
      - alert: PromhiveStorageDamaged
        expr: promhive_storage_losses{job="promhive"} > 0
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: Stored samples are damaged or missing, and have not been repaired.
          description: 'Run promhive cluster verify to see what {{ $labels.namespace }}/{{ $labels.pod }} lacks.'
      - alert: PromhiveStorageDamageFound
        expr: increase(promhive_storage_losses_found_total{job="promhive"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A node has found damaged files.
          description: 'Check the disk of {{ $labels.namespace }}/{{ $labels.pod }}. Its log names the files.'
      - alert: PromhiveRetentionRulesHeld
        expr: max without (reason) (max_over_time(promhive_retention_rules_held{job="promhive"}[15m])) == 1
        for: 2d
        labels: { severity: warning }
        annotations:
          summary: Retention rules have been held for two days, so expired samples fill the disk.
          description: 'The page Storage of {{ $labels.namespace }}/{{ $labels.pod }} says why.'
      - alert: PromhiveBucketDown
        expr: promhive_history_bucket_up{job="promhive"} == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The bucket cannot be used, so queries lack old samples and the disk fills up.
          description: 'The page History of {{ $labels.namespace }}/{{ $labels.pod }} says why.'
      - alert: PromhiveBucketUploadsStalled
        expr: promhive_history_uploads_waiting{job="promhive"} > 0
        for: 3h
        labels: { severity: critical }
        annotations:
          summary: Blocks do not reach the bucket, so retention keeps them and the disk fills up.
          description: 'The page History of {{ $labels.namespace }}/{{ $labels.pod }} says why.'
      - alert: PromhiveBucketTaskFailing
        # A claim that cannot be renewed matters only when it holds up another task. Compaction and cleanup are retried after an hour.
        expr: |
          max_over_time(promhive_history_task_failing{job="promhive", task!="claim"}[15m]) == 1
          unless ignoring (task) max_over_time(promhive_history_bucket_up{job="promhive"}[15m]) == 0
        for: 90m
        labels: { severity: warning }
        annotations:
          summary: The bucket responds, but a task keeps failing. The credentials may lack a right.
          description: 'The log of {{ $labels.namespace }}/{{ $labels.pod }} says why the {{ $labels.task }} fails.'
      - alert: PromhiveBucketDamaged
        expr: promhive_history_blocks_damaged{job="promhive"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Blocks in the bucket cannot be read.
          description: 'The page History of {{ $labels.namespace }}/{{ $labels.pod }} names them.'
      - alert: PromhiveBucketRenameUnconfirmed
        expr: promhive_history_renames_unconfirmed{job="promhive"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A restored server has new external labels, and does not maintain the blocks with the old ones.
          description: 'The page History of {{ $labels.namespace }}/{{ $labels.pod }} says what to do.'
      - alert: PromhiveBucketLabelsRefused
        expr: promhive_history_labels_refused{job="promhive"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Another server holds the external labels of this one in the bucket, so nothing is uploaded under them.
          description: 'The page History of {{ $labels.namespace }}/{{ $labels.pod }} says what to do.'
      - alert: PromhiveShardsShortOfCopies
        expr: |
          max(
            promhive_cluster_shards_short_of_copies{job="promhive"}
            and time() - timestamp(promhive_cluster_shards_short_of_copies{job="promhive"}) < 3 * 30s
          ) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The hive has fewer copies of some samples than it should have.
          description: '{{ $value }} shards lack a copy. They are made anew as soon as enough nodes live.'
      - alert: PromhiveShardsAway
        expr: |
          max(
            promhive_cluster_shards_away{job="promhive"}
            and time() - timestamp(promhive_cluster_shards_away{job="promhive"}) < 3 * 30s
          ) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Some samples of the hive cannot be read.
          description: 'No living node has a whole copy of {{ $value }} shards, so that answers are incomplete.'
      - alert: PromhiveInvariantFailed
        expr: increase(promhive_cluster_failed_invariants_total{job="promhive"}[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: An internal check of the hive has failed. The node keeps running.
          description: 'Search the log of {{ $labels.namespace }}/{{ $labels.pod }} for BUG, and please report it.'
      - alert: PromhiveNodeSlow
        expr: |
          max by (member, part) (
            promhive_cluster_slow_node{job="promhive"}
            and time() - timestamp(promhive_cluster_slow_node{job="promhive"}) < 3 * 30s
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A node is much slower than the others, which do its work.
          description: 'Check the {{ $labels.part }} and the CPU of {{ $labels.member }}.'
      - alert: PromhiveNatsServerSlow
        expr: max by (server) (promhive_cluster_slow_nats_server{job="promhive"}) > 0
        labels: { severity: warning }
        annotations:
          summary: A NATS server was much slower than the others.
          description: 'Check the disk and the network of {{ $labels.server }}. The alert ends when it has not delayed writes for ten minutes.'
      - alert: PromhiveNatsServerDegraded
        expr: |
          max by (server) (
            promhive_cluster_nats_server{job="promhive", state!="current"}
            and time() - timestamp(promhive_cluster_nats_server{job="promhive", state!="current"}) < 3 * 30s
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A NATS server is missing or behind, so the next failure may stop NATS.
          description: 'Check the disk and the log of {{ $labels.server }}. If its disk was full, restart it.'
      - alert: PromhiveNodeCannotScrape
        expr: |
          max by (member) (
            promhive_cluster_node_scrapes_failing{job="promhive", state="handed-over"}
            and time() - timestamp(promhive_cluster_node_scrapes_failing{job="promhive", state="handed-over"}) < 3 * 30s
          ) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A node cannot reach its targets, so other nodes scrape them.
          description: 'Check the routes, firewall, DNS and credential files of {{ $labels.member }}.'
      - alert: PromhiveNodeIdle
        expr: |
          max by (member) (
            promhive_cluster_idle_node{job="promhive"}
            and time() - timestamp(promhive_cluster_idle_node{job="promhive"}) < 3 * 30s
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A node is down or takes no work, so targets that only it can scrape are not watched.
          description: 'promhive_cluster_idle_node has the reason for {{ $labels.member }}.'
      - alert: PromhiveDeltasSplit
        expr: >-
          count(group by (job, instance) (rate(prometheus_http_requests_total{job="promhive", handler=~".*/otlp.*", code="200"}[10m]) > 0)
          and on (job, instance) promhive_cluster_risky_setting{job="promhive", kind="otlp-deltas"}) > 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Several nodes receive OTLP, and each adds up only its own deltas.
          description: 'Counters are wrong unless all deltas of a series go to one of the {{ $value }} nodes.'
      - alert: PromhiveSetupsDiffer
        expr: max by (kind) (max_over_time(promhive_cluster_setup_differences{job="promhive"}[5m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The nodes have different flags or files, or discover different targets.
          description: '"promhive cluster status" names the {{ $labels.kind }} and the nodes.'
      - alert: PromhiveNodeCannotNotify
        expr: |
          max by (member, address) (
            promhive_cluster_missing_receiver{job="promhive"}
            and time() - timestamp(promhive_cluster_missing_receiver{job="promhive"}) < 3 * 30s
          ) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A node cannot connect to a receiver on loopback.
          description: 'Nothing listens at {{ $labels.address }} in {{ $labels.member }}.'
      - alert: PromhiveSpoolFillingUp
        expr: >-
          promhive_cluster_spool_room_bytes{job="promhive"}
          < clamp_min(-24 * 3600 * deriv(promhive_cluster_spool_room_bytes{job="promhive"}[15m]), 256 * 2^20)
          and promhive_cluster_records_kept{job="promhive"} > 0
        for: 5m
        keep_firing_for: 15m
        labels: { severity: critical }
        annotations:
          summary: The spool of a node will be full within a day. New samples are then lost, and alerts miss them.
          description: '{{ $labels.instance }} has room for {{ $value | humanize1024 }}B. Bring NATS back.'
      - alert: PromhiveRecordsSpooled
        expr: promhive_cluster_records_kept{job="promhive"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: NATS is down, full or too slow, so samples wait on the disk of a node.
          description: '{{ $labels.namespace }}/{{ $labels.pod }} has spooled {{ $value }} records. Its log says why.'
      - alert: PromhiveCutOff
        expr: |
          promhive_cluster_cut_off{job="promhive"} == 1
          and time() - timestamp(promhive_cluster_cut_off{job="promhive"}) < 3 * 30s
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A node cannot hear the hive.
          description: '{{ $labels.namespace }}/{{ $labels.pod }} keeps its samples until it hears the others again.'
