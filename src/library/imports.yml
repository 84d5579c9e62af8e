# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
# Other programs import these libraries, and must not load the server with them
.:
  [
    src/core/base,
    src/core/model,
    src/core/ports,
    src/core/yaml,
    src/core/schema,
    protocols,
    src/config,
    src/web/api/edge,
  ]
client: [src/core/base, src/core/model, protocols]
