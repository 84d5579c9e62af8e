# What each part may import besides itself. The longest matching path counts; test/tidy/imports.test.ts checks it.
template: [src/core/base, src/core/model]
rules:
  [
    src/core/base,
    src/core/model,
    protocols/bus,
    protocols/http/deliveries.ts,
    protocols/http/availability/objectives.ts,
    protocols/http/rules,
    protocols/http/value-label.ts,
    protocols/http/similar-names.ts,
    src/promql,
    src/alerting/template,
  ]
blind-spots:
  [
    src/core/base,
    src/core/model,
    protocols/bus,
    protocols/http,
    protocols/remote/write-client.ts,
    src/promql,
    src/alerting/rules,
    src/alerting/notifier,
  ]
notifier: [src/core/base, src/core/model, src/core/ports, src/alerting/template]
alertmanager: [src/core/base, src/core/model, src/core/ports, protocols, src/alerting/template]
# A receiver's file also has its section of the configuration
alertmanager/receivers: [src/core, src/alerting/template, src/alerting/alertmanager]
