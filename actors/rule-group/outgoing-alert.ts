import { escapeQuery } from '../../src/base/escapes.ts'
import type { OutgoingAlert } from '../../src/notifier/alert.ts'
import type { Alert } from '../../src/rules/alerting-rule.ts'

/** Converts an alert of a rule to what Alertmanagers get. @param expr the rule's expression. */
export function outgoing(alert: Alert, expr: string, externalUrl: string): OutgoingAlert {
  return {
    labels: alert.labels,
    annotations: alert.annotations,
    startsAtMs: alert.firedAtMs ?? alert.activeAtMs,
    endsAtMs: alert.resolvedAtMs ?? alert.validUntilMs ?? alert.activeAtMs,
    generatorUrl: `${externalUrl}/graph?g0.expr=${escapeQuery(expr)}&g0.tab=1`,
  }
}
