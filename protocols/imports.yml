# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
# No ports, so it can have no effects
.: [src/core/base, src/core/model]
