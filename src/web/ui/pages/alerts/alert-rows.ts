// Combines the alerts of /alerts with an Alertmanager's decisions about them, sorts them, and groups them to lines.
//
// A row is one alert. A line is one entry of the list: a single row, or many similar rows folded together.
import type { ListedIncident } from '../../../../../protocols/http/incidents.ts'
import type { AlertData, RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { fateOf, finderOf, type Fate, summaryTextOf, type SentAlert } from '../../alerts/alerts-of-alertmanager.ts'
import { rankOf } from '../../alerts/severity.ts'
import { commonLabels, countText, valueCounts, type LabelSet } from '../../text.ts'

/** `fate` is `acknowledged`, `silenced`, `inhibited` or `muted` if notifications are suppressed. */
export type Row = Readonly<{
  alert: AlertData
  /** The expression of the alert's rule. */
  expr: string
  /** The same alert in the Alertmanager, if it has arrived there. */
  sent: SentAlert | undefined
  fate: Fate | 'acknowledged'
  /** When the alert entered its current state. For a firing alert, that is when it fired, not when it was pending. */
  sinceMs: number
  /** Whether the summary already contains the alert's value, in the format that the rule's author chose. */
  quotesValue: boolean
}>

/** Sorted: firing alerts by severity, pending ones, those with a harmless severity, then suppressed ones. */
export function rowsOf(
  rules: RulesData['groups'][number]['rules'],
  sent: readonly SentAlert[],
  incidents: readonly ListedIncident[] = [],
  isAcknowledged: (alert: SentAlert) => boolean = () => false,
): readonly Row[] {
  const find = finderOf(sent)
  // An incident is a recorded occurrence of an alert, and has its exact times. Those that other servers posted are
  // skipped
  const incidentOf = finderOf(incidents.filter(({ source }) => source === 'rule'))

  return rules
    .flatMap((rule) => (rule.type === 'alerting' ? (rule.alerts ?? []).map((alert) => ({ alert, rule })) : []))
    .map(({ alert, rule }) => {
      const sentAlert = find(alert.labels)
      let fate: Row['fate'] = 'active'
      if (sentAlert !== undefined) fate = isAcknowledged(sentAlert) ? 'acknowledged' : fateOf(sentAlert)

      // Incidents are loaded separately, so that of a new alert may still be missing
      const incident = incidentOf(alert.labels)
      const activeMs = incident?.state === 'pending' ? incident.startMs : Date.parse(alert.activeAt)
      const firedMs =
        incident?.firedMs ??
        (sentAlert === undefined ? activeMs + rule.duration * 1000 : Date.parse(sentAlert.startsAt))

      const quotesValue = /\$value|\.Value/.test(summaryTextOf(rule.annotations))
      return {
        alert,
        expr: rule.query,
        sent: sentAlert,
        fate,
        place: sortKeyOf(alert, fate),
        sinceMs: alert.state === 'firing' ? firedMs : activeMs,
        quotesValue,
      }
    })
    .sort((a, b) => a.place - b.place || b.sinceMs - a.sinceMs)
}

/** What `rankOf` gives for severities such as `info`. The worst severity has the rank 0. */
const harmlessRank = 5

/** The key by which rows are sorted. Each term outweighs all later ones. */
function sortKeyOf(alert: AlertData, fate: Row['fate']): number {
  const rank = rankOf(alert.labels)
  const suppressed = fate === 'active' ? 0 : 40
  const harmless = rank === harmlessRank ? 20 : 0
  const pending = alert.state === 'firing' ? 0 : 10
  return suppressed + harmless + pending + rank
}

/** The API writes infinity as `+Inf`. */
export const alertValue = (text: string): number => Number(text.replace('Inf', 'Infinity'))

/** What the filter searches. Labels are also written as `name=value` and `name="value"`, as users type them. */
export const searchedText = ({ alert: { labels, annotations } }: Row): string =>
  [
    JSON.stringify([labels, annotations]),
    ...Object.entries(labels).map(([name, value]) => `${name}=${value} ${name}="${value}"`),
  ].join(' ')

export const statesOf = ({ alert, fate }: Row): readonly string[] => [alert.state, fate]

export const receiversOf = (sent: SentAlert | undefined): string =>
  sent === undefined ? 'No receiver yet' : [...new Set(sent.receivers.map(({ name }) => name))].join(', ')

/** More alerts with the same name are displayed as one line. */
const apartMax = 3

export const lineKeyOf = ({ alert, fate }: Row): string =>
  `${alert.state} ${fate} ${alert.labels['severity']} ${alert.labels['alertname']}`

/** Groups rows to lines, which keep the order of their first rows. */
export function linesOf(
  rows: readonly Row[],
  { isGrouped }: Readonly<{ isGrouped: boolean }>,
): readonly (readonly Row[])[] {
  if (!isGrouped) return rows.map((row) => [row])
  const groups = Map.groupBy(rows, lineKeyOf)
  return [...groups.values()].flatMap((some) => (some.length > apartMax ? [some] : some.map((row) => [row])))
}

/** The labels that several alerts share, and the number of values of the others: `500 host, 2,000 device`. */
export function spreadOf(
  all: readonly LabelSet[],
): Readonly<{ common: LabelSet; differing: readonly (readonly [string, number])[] }> {
  const common = commonLabels(all)
  const differing = valueCounts(all).filter(([name]) => !(name in common))
  return { common, differing: differing.toSorted((a, b) => a[1] - b[1]) }
}

/** The first values of the label that divides alerts into the fewest parts: `zone: north, south`. */
export function spreadText(all: readonly LabelSet[]): string {
  const [name] = spreadOf(all).differing[0] ?? []
  if (name === undefined) return ''

  // Shorter values come first, so that `db-2` is before `db-10`
  const values = [...new Set(all.flatMap((labels) => labels[name] ?? []))].sort(
    (a, b) => a.length - b.length || (a < b ? -1 : 1),
  )
  const shown = values.slice(0, apartMax).map((value) => (value.length > 40 ? `${value.slice(0, 40)}…` : value))
  const more = values.length > apartMax ? ` and ${countText(values.length - apartMax)} more` : ''
  return `${name}: ${shown.join(', ')}${more}`
}

/** The number of alerts with the same name and the same value of a label, including this one. */
export type Alike = Readonly<{ name: string; value: string; count: number }>

/** Sorted: first labels that all these alerts share. Omits names and severities, which come from the rule. */
export function alikeOf(labels: LabelSet, all: readonly LabelSet[]): readonly Alike[] {
  return Object.entries(labels)
    .filter(([name]) => name !== 'alertname' && name !== 'severity')
    .map(([name, value]) => ({ name, value, count: all.filter((other) => other[name] === value).length }))
    .sort((a, b) => b.count - a.count)
}
