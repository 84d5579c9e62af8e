# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
tsdb:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    protocols/msgpack.ts,
    src/promql/kernels,
    src/ingest/ha-pairs/series-state.ts,
  ]

# These parts know the cluster only by its ports, so they run alike on one machine, in a hive and in the simulator
shards: &services
  - src/core
  - protocols
  - src/promql
  - src/ingest/relabel
  - src/ingest/ha-pairs
  - src/alerting/rules
  - src/config
  - cluster/ports.ts
  - cluster/messaging.ts
  - cluster/read-failure.ts
  - cluster/placement
  - src/storage/tsdb
query: [*services, src/alerting/notifier/payload.ts, src/storage/shards]
unstored: [*services, src/storage/shards/shared, src/storage/query]
remote-write: [*services, src/storage/shards/shared]
bucket/service: [*services, src/storage/shards/shared, src/storage/shards/main, src/storage/query, src/storage/bucket]
retention: [*services, src/storage/shards, src/storage/bucket/blocks/remove.ts, src/storage/bucket/coverage.ts]
metric-use: [*services, src/storage/shards/shared]
data-directory: [*services, cluster/embedded/log-format.ts, src/storage]

# The tools use a bucket without a server
bucket: [src/core, protocols/http, protocols/bus/history-messages.ts, src/promql/kernels, src/config, src/storage/tsdb]
# And so a data directory
offline:
  &offline [
    src/core,
    protocols/exposition,
    src/promql/parse,
    src/alerting/rules,
    cluster/embedded,
    src/storage/tsdb,
    src/storage/shards,
    src/storage/data-directory,
  ]
offline/import: [*offline, protocols/remote, src/promql/print.ts, src/storage/offline, src/storage/query/remote-read]
