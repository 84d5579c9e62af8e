// A failed scrape ends all series of its target, which would resolve the alerts on them, and page again once the
// exporter is back. So a rule may name a query for such targets, in the annotation `ruleAnnotations.unknownWhile`.
import { labelPairs, labelValue, valuesKey, type Labels } from '../../core/model/labels.ts'
import type { RulePairs } from './options.ts'

/** An alert has this annotation while it keeps its state only because of that query. */
export const unobservedAnnotation = 'not_checked'
export const unobservedText = 'This alert is not checked, because its exporter or service is down.'

const targetLabels = ['job', 'instance']

/**
 * Returns whether an alert belongs to one of `targets`. The targets of different agents or tenants may have the same
 * `job` and `instance`, so no other label may differ either, unless the rule sets it.
 */
export function belongsToAny(targets: readonly Labels[], ruleLabels: RulePairs): (alert: Labels) => boolean {
  const byName = Map.groupBy(targets, (target) => valuesKey(target, targetLabels))
  const setByRule = new Set(labelPairs(ruleLabels).map(([name]) => name))
  const fits = (alert: Labels, target: Labels): boolean =>
    labelPairs(target).every(([name, value]) => setByRule.has(name) || ['', value].includes(labelValue(alert, name)))
  return (alert) => byName.get(valuesKey(alert, targetLabels))?.some((target) => fits(alert, target)) === true
}
