# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
.:
  [
    src/core/base,
    src/core/model,
    src/core/yaml,
    src/core/schema,
    src/core/ports/node/exists.ts,
    src/core/ports/node/files/write-atomically.ts,
    protocols/http,
    protocols/bus/member-messages.ts,
    protocols/bus/shared-changes.ts,
    src/ingest/discovery,
    src/ingest/relabel,
    src/ingest/scrape,
    src/alerting/rules,
    src/alerting/notifier,
    src/alerting/alertmanager,
  ]
built-in-rules:
  [
    src/core/base,
    src/core/model,
    src/core/schema,
    src/core/ports/node/files/shipped-files.ts,
    protocols/http,
    src/ingest/checks,
    src/alerting/rules,
    src/config,
  ]
version-changes: [src/core/model, src/core/yaml, src/promql]
retention: [src/core/base, src/core/model, src/core/yaml, src/core/schema, src/promql, src/alerting/rules]
blind-spots: [src/core/model, src/core/schema, protocols/http, src/promql]
saved: [src/core/base, src/core/ports, protocols/http, protocols/bus/document-messages.ts]
operator:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    src/core/schema,
    protocols/http,
    src/promql,
    src/ingest/discovery,
    src/alerting/rules,
    src/config,
  ]
