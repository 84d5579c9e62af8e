# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
.: [src/core/base, src/core/model, src/core/ports, protocols]
ports.ts: [src/core/model]
nats/managed/peer-port.ts: [src/core/base, src/core/model, protocols, src/web/api/edge, cluster]
