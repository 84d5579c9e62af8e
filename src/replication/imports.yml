# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
# It knows the cluster only by its ports, so that a hive runs in the simulator
.:
  [
    src/core,
    protocols,
    src/promql,
    src/ingest/relabel,
    src/ingest/ha-pairs,
    src/ingest/receiver,
    src/alerting/rules,
    src/config,
    src/web/api/prometheus/target-selection.ts,
    cluster/ports.ts,
    cluster/messaging.ts,
    cluster/read-failure.ts,
    cluster/placement,
    src/storage,
    actors/membership,
    actors/runtime,
  ]
