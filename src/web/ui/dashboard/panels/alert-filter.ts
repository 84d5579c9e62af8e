// Selects and sorts the alerts of a panel that lists them.
import type { AlertListOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { AlertsData } from '../../../../../protocols/http/prometheus-responses.ts'
import { readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { rankOf } from '../../alerts/severity.ts'
import { tests } from '../patterns/patterns.ts'

export type Alert = AlertsData['alerts'][number]

export const ruleOf = ({ labels }: Alert): string => labels['alertname'] ?? ''
const activeSinceMs = ({ activeAt }: Alert): number => Date.parse(activeAt)

const firingFirst = (a: Alert, b: Alert): number => Number(b.state === 'firing') - Number(a.state === 'firing')
const mostSevereFirst = (a: Alert, b: Alert): number => rankOf(a.labels) - rankOf(b.labels)

const comparators: Readonly<Record<AlertListOptions['order'], (a: Alert, b: Alert) => number>> = {
  name: (a, b) => ruleOf(a).localeCompare(ruleOf(b)),
  nameDescending: (a, b) => ruleOf(b).localeCompare(ruleOf(a)),
  importance: (a, b) => firingFirst(a, b) || mostSevereFirst(a, b),
  oldest: (a, b) => activeSinceMs(a) - activeSinceMs(b),
  newest: (a, b) => activeSinceMs(b) - activeSinceMs(a),
}

/** A regular expression that may be slow runs in a worker, and matches nothing until its result has arrived. */
function matches({ labels }: Alert, { name, value, isRegex, isEqual }: Matcher): boolean {
  const actual = labels[name] ?? ''
  const isMatch = isRegex ? tests(`/^(?:${value})$/s`, actual) : actual === value
  return isEqual ? isMatch : !isMatch
}

/** `labels` is the text of label matchers. If it cannot be parsed, it hides no alert. */
export function selectAlerts(
  alerts: readonly Alert[],
  { name, labels, states, order }: AlertListOptions,
): readonly Alert[] {
  const matchers = readMatchers(labels) ?? []
  return alerts
    .filter((alert) => states.includes(alert.state) && ruleOf(alert).toLowerCase().includes(name.toLowerCase()))
    .filter((alert) => matchers.every((matcher) => matches(alert, matcher)))
    .sort(comparators[order])
}
