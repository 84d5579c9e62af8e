import { ruleAnnotationNames, ruleAnnotations } from '../../protocols/http/rules/annotations.ts'
import { escapeQuery } from '../../src/core/base/escapes.ts'
import { dependencyOf } from '../../src/core/model/alerts/outage.ts'
import { changesBetween } from '../../src/core/model/label-changes.ts'
import { labelValue, withoutLabels } from '../../src/core/model/labels.ts'
import type { OutgoingAlert } from '../../src/alerting/notifier/alert.ts'
import type { SentAlert } from '../../src/alerting/rules/alerting-rule.ts'
import { annotationsWithOutage } from '../../src/alerting/rules/outages/texts.ts'

/**
 * Converts an alert of a rule to what Alertmanagers get.
 * @param expr the rule's expression.
 * @param rule names the rule in the same way on all nodes. If given, the alert gets an `origin`, which the embedded
 * Alertmanager stores, so that the rule can restore the alert from there.
 */
export function outgoing(alert: SentAlert, expr: string, externalUrl: string, rule?: string): OutgoingAlert {
  const { labels, activeAtMs, beganAtMs, seenAtMs, hasExpired } = alert
  const graphed = labelValue(alert.annotations, ruleAnnotations.graph) || expr
  const dependency = alert.outage && { dependency: dependencyOf(alert.outage) }
  const changes = alert.renamed && { targetChanges: changesBetween(labels, alert.renamed.labels) }
  return {
    labels,
    annotations: withoutLabels(annotationsWithOutage(alert), ruleAnnotationNames),
    ...validityOf(alert),
    generatorUrl: `${externalUrl}/graph?g0.expr=${escapeQuery(graphed)}&g0.tab=1`,
    // Set if the rule has not confirmed the alert for long, so that it may have ended
    ...(hasExpired && { hasExpired }),
    ...(rule !== undefined && { origin: { rule, labels, activeAtMs, beganAtMs, seenAtMs, ...dependency, ...changes } }),
  }
}

/** The start and the end that Alertmanagers get for an alert. */
export function validityOf(alert: SentAlert): Pick<OutgoingAlert, 'startsAtMs' | 'endsAtMs'> {
  // An alert that outlasts the outage of its machine starts anew, which ends the acknowledgement of that outage. The
  // time is in the future if the clock was set back.
  const aloneSinceMs = alert.outage?.aloneSinceMs ?? 0
  const hasStartedAnew = aloneSinceMs > 0 && aloneSinceMs <= alert.seenAtMs
  return {
    startsAtMs: hasStartedAnew ? aloneSinceMs : (alert.firedAtMs ?? alert.activeAtMs),
    endsAtMs: alert.resolvedAtMs ?? alert.validUntilMs ?? alert.activeAtMs,
  }
}
