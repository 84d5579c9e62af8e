# For `promtool test rules`. A series that ends without "stale" is that of a node that has died.
rule_files: [../../../examples/hive-rules.yml]
evaluation_interval: 15s
tests:
  - name: a dies just after the return of b
    interval: 15s
    input_series:
      - { series: 'promhive_cluster_member_up{instance="a", member="b"}', values: 1x7 0x3 }
      - { series: 'promhive_cluster_member_up{instance="b", member="a"}', values: 1x7 _x4 0x30 }
    promql_expr_test:
      - expr: &fired group by (alertname, member) (last_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="HiveNodeDown", member="a"}', value: 1 }]
      - expr: *fired
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="HiveNodeDown", member="a"}', value: 1 }]

  - name: a dies while it reports an idle node and a conflict
    interval: 15s
    input_series:
      - { series: 'promhive_cluster_member_up{instance="a", member="b"}', values: 1x11 }
      - { series: 'promhive_cluster_idle_node{instance="a", member="b", reason="not-ready"}', values: _x6 1x5 }
      - { series: 'promhive_cluster_conflicting_nodes{instance="a"}', values: 0x9 1 1 }
    promql_expr_test:
      - expr: *fired
        eval_time: 10m
        exp_samples: []

  - name: an idle node and a conflict last
    interval: 15s
    input_series:
      - { series: 'promhive_cluster_member_up{instance="a", member="b"}', values: 1x20 }
      - { series: 'promhive_cluster_idle_node{instance="a", member="b", reason="not-ready"}', values: 1x20 }
      - { series: 'promhive_cluster_conflicting_nodes{instance="a"}', values: 1x20 }
    promql_expr_test:
      - expr: *fired
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="HiveNodeIdle", member="b"}', value: 1 }, { labels: '{alertname="HiveSplit"}', value: 1 }]

  - name: only one node cannot reach b, and scrapes are rare
    interval: 4m
    input_series:
      - { series: 'promhive_cluster_member_up{instance="a", member="b"}', values: 1 0x2 }
      - { series: 'promhive_cluster_member_up{instance="c", member="b"}', values: 1x3 }
    promql_expr_test:
      - expr: *fired
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="HiveNodeDown", member="b"}', value: 1 }]

  - name: targets differ, and change every ten minutes
    interval: 1m
    input_series:
      - { series: 'promhive_cluster_setup_differences{kind="jobs"}', values: 1x8 0 1x8 0 1x8 0 1x8 }
    promql_expr_test:
      - expr: *fired
        eval_time: 31m
        exp_samples: [{ labels: '{alertname="HiveSetupsDiffer"}', value: 1 }]

  - name: a second node begins to receive deltas
    interval: 1m
    input_series:
      - { series: 'prometheus_http_requests_total{instance="a", handler="/api/v1/otlp/v1/metrics", code="200"}', values: 0+1x40 }
      - { series: 'prometheus_http_requests_total{instance="b", handler="/api/v1/otlp/v1/metrics", code="200"}', values: 0x4 1+1x35 }
      - { series: 'promhive_cluster_risky_setting{instance="a", kind="otlp-deltas"}', values: 1x40 }
      - { series: 'promhive_cluster_risky_setting{instance="b", kind="otlp-deltas"}', values: 1x40 }
    promql_expr_test:
      - expr: *fired
        eval_time: 34m
        exp_samples: []
      - expr: *fired
        eval_time: 36m
        exp_samples: [{ labels: '{alertname="HiveDeltasSplit"}', value: 1 }]

  - name: a failed invariant fires for a quarter of an hour
    interval: 1m
    input_series:
      - { series: 'promhive_cluster_failed_invariants_total{instance="a"}', values: '0 0 1x18' }
      - { series: 'promhive_cluster_failed_invariants_total{instance="b"}', values: '0x20' }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HiveInvariantFailed", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
      - expr: ALERTS{alertname="HiveInvariantFailed"}
        eval_time: 19m
        exp_samples: []
