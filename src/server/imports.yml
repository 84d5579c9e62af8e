# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
# A server must not load the code of a trial, or that for the browser
.:
  [
    src/core,
    protocols,
    src/promql,
    src/ingest,
    src/alerting,
    src/config,
    src/web/api,
    src/web/login,
    src/web/dashboards,
    cluster,
    src/storage,
    actors,
    src/analysis/incidents,
    src/analysis/availability,
    src/analysis/status-page,
    src/analysis/backtest,
    src/replication,
  ]
saved-rules:
  [
    src/core,
    protocols,
    src/promql,
    src/alerting/rules,
    src/alerting/alertmanager,
    src/config,
    src/web/api/prometheus,
    cluster/shared-state,
    actors/membership,
  ]
tracing: [src/core/base, src/core/model, src/core/ports, protocols/otlp, src/config]
