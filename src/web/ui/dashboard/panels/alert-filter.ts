// Selects and sorts the alerts of a panel that lists them.
import type { AlertListOptions } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { AlertsData } from '../../../../../protocols/http/prometheus-responses.ts'
import { readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { rankOf } from '../../alerts/severity.ts'
import { tests } from '../patterns/patterns.ts'

export type Alert = AlertsData['alerts'][number]

export const ruleOf = ({ labels }: Alert): string => labels['alertname'] ?? ''
const activeMs = ({ activeAt }: Alert): number => Date.parse(activeAt)

const orders: Readonly<Record<AlertListOptions['order'], (a: Alert, b: Alert) => number>> = {
  name: (a, b) => ruleOf(a).localeCompare(ruleOf(b)),
  nameDescending: (a, b) => ruleOf(b).localeCompare(ruleOf(a)),
  importance: (a, b) =>
    Number(b.state === 'firing') - Number(a.state === 'firing') || rankOf(a.labels) - rankOf(b.labels),
  oldest: (a, b) => activeMs(a) - activeMs(b),
  newest: (a, b) => activeMs(b) - activeMs(a),
}

/** `tests` runs a pattern that may be slow in a worker. That pattern matches nothing until its result has arrived. */
function matches({ labels }: Alert, { name, value, isRegex, isEqual }: Matcher): boolean {
  const actual = labels[name] ?? ''
  return (isRegex ? tests(`/^(?:${value})$/s`, actual) : actual === value) === isEqual
}

/** Matchers that cannot be parsed hide no alert. */
export function selectAlerts(
  alerts: readonly Alert[],
  { name, labels, states, order }: AlertListOptions,
): readonly Alert[] {
  const matchers = readMatchers(labels) ?? []
  return alerts
    .filter((alert) => states.includes(alert.state) && ruleOf(alert).toLowerCase().includes(name.toLowerCase()))
    .filter((alert) => matchers.every((matcher) => matches(alert, matcher)))
    .sort(orders[order])
}
