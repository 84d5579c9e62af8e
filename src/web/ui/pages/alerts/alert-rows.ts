// Combines the alerts of /alerts with an Alertmanager's decisions about them, sorts them, and groups them to lines.
//
// A row is one alert. A line is one entry of the list: a single row, or many similar rows folded together.
import type { ListedIncident } from '../../../../../protocols/http/incidents.ts'
import type { SilencedPendingAlert } from '../../../../../protocols/http/rules/pending-silences.ts'
import type { AlertData, RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { alertForMs, forAnnotation } from '../../alerts/hold-duration.ts'
import {
  fateOf,
  finderOf,
  type Fate,
  type Muting,
  pendingMutingFinder,
  summaryTextOf,
  type SentAlert,
} from '../../alerts/alerts-of-alertmanager.ts'
import { rankOf } from '../../alerts/severity.ts'
import { commonLabels, countText, valueCounts, type LabelSet } from '../../text.ts'

/** `fate` is `acknowledged`, `silenced`, `inhibited` or `muted` if notifications are suppressed. */
export type Row = Readonly<{
  alert: AlertData
  /** The expression of the alert's rule. Null if it was posted to the Alertmanager, and so has no value either. */
  expr: string | null
  /** The same alert in the Alertmanager, if it has arrived there. */
  sent: SentAlert | undefined
  /** What mutes the alert, or would mute a pending one. */
  muting: Muting | undefined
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
  silencedPending: readonly SilencedPendingAlert[] = [],
): readonly Row[] {
  const findPendingMuting = pendingMutingFinder(silencedPending)
  const findSentAlert = finderOf(sent)
  // An incident is a recorded occurrence of an alert, and has its exact times
  const findIncident = finderOf(incidents.filter(({ source }) => source === 'rule'))
  const fateOfRow = (sentAlert: SentAlert | undefined, muting: Muting | undefined): Row['fate'] => {
    if (sentAlert !== undefined && isAcknowledged(sentAlert)) return 'acknowledged'
    return muting === undefined ? 'active' : fateOf(muting)
  }

  const ruleRows = rules
    .flatMap((rule) => (rule.type === 'alerting' ? (rule.alerts ?? []).map((alert) => ({ alert, rule })) : []))
    .map(({ alert, rule }): Row => {
      const sentAlert = findSentAlert(alert.labels)
      const muting = sentAlert ?? findPendingMuting(alert.labels)

      // Incidents are loaded separately, so a new alert may not have one yet
      const incident = findIncident(alert.labels)
      const activeMs = incident?.state === 'pending' ? incident.startMs : Date.parse(alert.activeAt)
      const forMs = alertForMs(alert.annotations[forAnnotation], rule.duration * 1000)
      const firedMs = incident?.firedMs ?? (sentAlert === undefined ? activeMs + forMs : Date.parse(sentAlert.startsAt))

      const quotesValue = /\$value|\.Value/.test(summaryTextOf(rule.annotations))
      return {
        alert,
        expr: rule.query,
        sent: sentAlert,
        muting,
        fate: fateOfRow(sentAlert, muting),
        sinceMs: alert.state === 'firing' ? firedMs : activeMs,
        quotesValue,
      }
    })

  // Only its incident says that an alert was posted. Labels cannot, because relabelling may change those of a rule's
  const sentByRules = new Set(ruleRows.map((row) => row.sent))
  const postedRows = incidents
    .filter(({ source }) => source === 'posted')
    .flatMap(({ labels, annotations, startMs }): Row[] => {
      const sentAlert = findSentAlert(labels)
      if (sentAlert !== undefined && sentByRules.has(sentAlert)) return []
      const alert = {
        labels,
        annotations: sentAlert?.annotations ?? annotations,
        state: 'firing' as const,
        activeAt: new Date(startMs).toISOString(),
        value: '',
      }
      const fate = fateOfRow(sentAlert, sentAlert)
      return [{ alert, expr: null, sent: sentAlert, muting: sentAlert, fate, sinceMs: startMs, quotesValue: false }]
    })

  return [...ruleRows, ...postedRows]
    .map((row) => ({ row, sortKey: sortKeyOf(row) }))
    .sort((a, b) => a.sortKey - b.sortKey || b.row.sinceMs - a.row.sinceMs)
    .map(({ row }) => row)
}

/** What `rankOf` gives for severities such as `info`. The worst severity has the rank 0. */
const harmlessRank = 5

/** The key by which rows are sorted. Each term outweighs all later ones. */
function sortKeyOf({ alert, fate }: Row): number {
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
const ungroupedMax = 3
const shownValuesMax = 3
const valueLengthMax = 40

export const lineKeyOf = ({ alert, fate }: Row): string =>
  `${alert.state} ${fate} ${alert.labels['severity']} ${alert.labels['alertname']}`

/** Groups rows to lines, which keep the order of their first rows. */
export function linesOf(
  rows: readonly Row[],
  { isGrouped }: Readonly<{ isGrouped: boolean }>,
): readonly (readonly Row[])[] {
  if (!isGrouped) return rows.map((row) => [row])
  const groups = Map.groupBy(rows, lineKeyOf)
  return [...groups.values()].flatMap((group) => (group.length > ungroupedMax ? [group] : group.map((row) => [row])))
}

/** The labels that all sets share, and the other labels with their numbers of values, the smallest number first. */
export function compareLabels(
  labelSets: readonly LabelSet[],
): Readonly<{ common: LabelSet; differing: readonly (readonly [name: string, valueCount: number])[] }> {
  const common = commonLabels(labelSets)
  const differing = valueCounts(labelSets).filter(([name]) => !(name in common))
  return { common, differing: differing.toSorted(([, countA], [, countB]) => countA - countB) }
}

/** The first values of the label that divides alerts into the fewest parts: `zone: north, south`. */
export function differencesText(labelSets: readonly LabelSet[]): string {
  const [name] = compareLabels(labelSets).differing[0] ?? []
  if (name === undefined) return ''

  // Shorter values come first, so that `db-2` is before `db-10`
  const values = [...new Set(labelSets.flatMap((labels) => labels[name] ?? []))].sort(
    (a, b) => a.length - b.length || (a < b ? -1 : 1),
  )
  const shown = values.slice(0, shownValuesMax).map(truncated)
  const more = values.length > shownValuesMax ? ` and ${countText(values.length - shownValuesMax)} more` : ''
  return `${name}: ${shown.join(', ')}${more}`
}

const truncated = (value: string): string =>
  value.length > valueLengthMax ? `${value.slice(0, valueLengthMax)}…` : value

export type LabelCount = Readonly<{ name: string; value: string; count: number }>

/**
 * For each of an alert's labels, counts the label sets that have the same value. The largest count comes first. Omits
 * the name and the severity, which come from the rule.
 */
export function countSharedLabels(labels: LabelSet, labelSets: readonly LabelSet[]): readonly LabelCount[] {
  return Object.entries(labels)
    .filter(([name]) => name !== 'alertname' && name !== 'severity')
    .map(([name, value]) => ({ name, value, count: labelSets.filter((other) => other[name] === value).length }))
    .sort((a, b) => b.count - a.count)
}
