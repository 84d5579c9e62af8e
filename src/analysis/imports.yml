# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
incidents: [src/core/base, src/core/model, src/core/ports, protocols, src/alerting, cluster/shared-state]
availability/maintenance:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    protocols,
    src/alerting,
    cluster/shared-state,
    src/analysis/availability/kinds.ts,
  ]
status-page: [src/core/base, src/core/model, src/core/ports, protocols, cluster/shared-state, src/analysis/availability]
backtest:
  [
    src/core,
    protocols,
    src/promql,
    src/ingest/relabel,
    src/alerting,
    src/config,
    cluster/ports.ts,
    cluster/messaging.ts,
    src/storage/tsdb,
    actors,
  ]
rule-tests: [src/core, src/promql, src/alerting/rules, src/alerting/template, src/web/api/prometheus/time-text.ts]
trial:
  [
    src/core,
    protocols,
    src/promql,
    src/ingest/relabel,
    src/alerting/rules,
    src/alerting/alertmanager,
    src/config,
    src/web/api,
    src/web/dashboards,
    src/storage/tsdb,
    src/storage/shards/shared,
    src/storage/query,
  ]
availability: [src/core/base, src/core/model, protocols, src/web/api/prometheus/time-text.ts]
