# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
base: []
model: [src/core/base]
ports: [src/core/base, src/core/model]
yaml: [src/core/base]
schema: [src/core/base, src/core/model, src/core/yaml]
cloud: [src/core/base, src/core/model, src/core/ports]
