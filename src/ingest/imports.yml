# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
discovery: [src/core]
relabel: [src/core/base, src/core/model]
scrape:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    protocols/exposition,
    protocols/http/targets/changed-targets.ts,
    src/ingest/relabel,
    src/ingest/checks,
  ]
pushgateway:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    protocols/bus,
    protocols/exposition,
    protocols/gob,
    protocols/http/node-states.ts,
  ]
ha-pairs: [src/core/base, src/core/model, protocols]
receiver: [src/core/base, src/core/model, protocols, src/ingest/ha-pairs]
checks:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    protocols/bus,
    protocols/http/checks.ts,
    protocols/http/availability/objectives.ts,
  ]
