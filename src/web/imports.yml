# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
# Routes import neither the storage nor the engine: a backend from src/server answers for these
api/edge: [src/core/base, src/core/model, src/core/ports/node/net/listen.ts, protocols/pprof, protocols/http]
api/prometheus:
  [src/core/base, src/core/model, protocols, src/ingest/ha-pairs/election, src/ingest/receiver, src/web/api/edge]
api/alertmanager: [src/core/base, src/core/model, protocols, src/alerting/alertmanager, src/web/api/edge]
api/pushgateway: [src/core/base, src/core/model, protocols, src/web/api/edge]
login: [src/core/base, src/core/model, src/core/ports, src/core/schema, src/config, src/web/api/edge]
dashboards: [src/core/base, src/core/ports, src/core/yaml, protocols/http, src/config/saved]
# The browser knows the server only by its responses, and shares two small files that import nothing
ui: [protocols/http, src/core/base/extremes.ts, src/core/base/time/units.ts]
