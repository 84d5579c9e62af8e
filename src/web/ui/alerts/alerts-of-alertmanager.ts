// Interprets two responses of an Alertmanager for the pages that show alerts: its groups of alerts, and its history.
// The history lists decisions, the newest first. Each says what happened to a group's notification, such as `sent` or
// `failed`.
import type { DecisionResponse, HistoryResponse } from '../../../../protocols/http/decision-responses.ts'
import type { IntegrationDeliveriesResponse as Integration } from '../../../../protocols/http/deliveries.ts'
import type { SilencedPendingAlert } from '../../../../protocols/http/rules/pending-silences.ts'
import { equalMatchers, selectorText } from './matchers.ts'
import type { LabelSet } from '../text.ts'

/** An alert that was sent to the Alertmanager, as its API returns it. */
export type SentAlert = Readonly<{
  labels: LabelSet
  annotations: LabelSet
  startsAt: string
  fingerprint: string
  generatorURL?: string
  receivers: readonly Readonly<{ name: string }>[]
  status: Readonly<{
    state: string
    silencedBy: readonly string[]
    inhibitedBy: readonly string[]
    mutedBy: readonly string[]
  }>
}>

/** The part of an alert that says what mutes it. */
export type Muting = Pick<SentAlert, 'fingerprint' | 'status'>

export const summaryTextOf = (annotations: LabelSet): string =>
  annotations['summary'] ?? annotations['description'] ?? ''

/** The fate of an alert is the reason why its notifications are suppressed, or `active` if they are not. */
export const fates = ['active', 'silenced', 'inhibited', 'muted'] as const
export type Fate = (typeof fates)[number]

export function fateOf({ status }: Muting): Fate {
  if (status.silencedBy.length > 0) return 'silenced'
  if (status.inhibitedBy.length > 0) return 'inhibited'
  return status.mutedBy.length > 0 ? 'muted' : 'active'
}

export type SentGroup = Readonly<{
  alerts: readonly SentAlert[]
  labels: LabelSet
  receiver: Readonly<{ name: string }>
}>

/**
 * All alerts without duplicates. An alert may be in several groups, and time intervals mute whole groups. It counts as
 * muted only if all of its groups are, so a copy that is not muted replaces any other.
 */
export function alertsOf(groups: readonly SentGroup[]): readonly SentAlert[] {
  const byFingerprint = new Map<string, SentAlert>()
  for (const alert of groups.flatMap((group) => group.alerts))
    if (!byFingerprint.has(alert.fingerprint) || alert.status.mutedBy.length === 0)
      byFingerprint.set(alert.fingerprint, alert)
  return [...byFingerprint.values()]
}

/** Groups the same alerts by the values of these labels. */
export function regrouped(groups: readonly SentGroup[], names: readonly string[]): readonly SentGroup[] {
  const groupKey = ({ labels }: SentAlert): string => {
    const presentNames = names.filter((name) => labels[name] !== undefined)
    return JSON.stringify(Object.fromEntries(presentNames.map((name) => [name, labels[name]])))
  }
  const byLabels = Map.groupBy(alertsOf(groups), groupKey)
  return Array.from(byLabels, ([labels, alerts]) => ({
    alerts,
    labels: JSON.parse(labels) as LabelSet,
    receiver: { name: [...new Set(alerts.flatMap(({ receivers }) => receivers.map(({ name }) => name)))].join(', ') },
  }))
}

/** Leaves out the receivers without integrations, which only end the routing, unless the alert has no others. */
export function withNotifyingReceivers(alert: SentAlert, notifies: (receiver: string) => boolean): SentAlert {
  const receivers = alert.receivers.filter(({ name }) => notifies(name))
  return receivers.length === 0 ? alert : { ...alert, receivers }
}

/**
 * A receiver that cannot be reached. `since` is the time of its first failure after its last successful notification.
 */
export type DeadReceiver = Readonly<{
  receiver: string
  why: string
  since: string
  /** The number of alerts in the failed notifications. */
  alerts: number
  /** The history was truncated, so more alerts may be affected. */
  isMore: boolean
}>

/**
 * Receivers whose newest notifications failed for several groups, or repeatedly for one group.
 * @param history has only the decisions `sent` and `failed`.
 * @param integrations say which failures still last. A test, new settings or another node may have ended one.
 */
export function deadReceivers(
  history: HistoryResponse | undefined,
  integrations: readonly Integration[],
): readonly DeadReceiver[] {
  const failuresByReceiver = new Map(
    integrations.flatMap(({ receiver, integration, failure }) =>
      failure ? [[`${receiver}/${integration}`, failure]] : [],
    ),
  )
  const byReceiver = Map.groupBy(history?.decisions ?? [], ({ receiver }) => receiver ?? '')
  return Array.from(byReceiver, ([receiver, decisions]) => {
    const since = failuresByReceiver.get(receiver)?.since
    if (since === undefined) return null

    const failed = decisions.filter(
      ({ decision, at, lastAt = at }) => decision === 'failed' && Date.parse(lastAt) >= Date.parse(since),
    )
    // One decision may stand for several equal ones: `times` counts them
    const attempts = failed.reduce((sum, { times = 1 }) => sum + times, 0)
    if (attempts < 2) return null

    // The newest decisions come first
    const newest = failed[0]!
    const fingerprints = new Set(failed.flatMap(({ alerts }) => alerts.map(({ fingerprint }) => fingerprint)))
    const isMore = (history?.decisionsLeftOut ?? 0) > 0
    return { receiver, why: newest.why ?? '', since, alerts: fingerprints.size, isMore }
  }).filter((receiver) => receiver !== null)
}

/**
 * By the fingerprint of an alert: its last notification, if that failed. Receivers that cannot be reached are left out,
 * because they are reported once for all alerts.
 */
export function lostMessages(
  history: HistoryResponse | undefined,
  dead: readonly DeadReceiver[],
): ReadonlyMap<string, DecisionResponse> {
  const deadNames = new Set(dead.map(({ receiver }) => receiver))
  const seen = new Set<string>()
  const lost = new Map<string, DecisionResponse>()
  for (const entry of history?.decisions ?? []) {
    const groupAndReceiver = `${entry.group} ${entry.receiver}`
    const isNewest = !seen.has(groupAndReceiver)
    seen.add(groupAndReceiver)
    if (!isNewest || entry.decision !== 'failed' || deadNames.has(entry.receiver ?? '')) continue
    for (const { fingerprint } of entry.alerts) lost.set(fingerprint, entry)
  }
  return lost
}

/** By the fingerprint of an alert: the time of the last notification that was delivered. */
export function notificationTimes(history: HistoryResponse | undefined): ReadonlyMap<string, number> {
  const times = new Map<string, number>()
  // `lastAt` is the last time of a decision that was repeated
  for (const { decision, at, lastAt = at, alerts } of history?.decisions ?? []) {
    if (decision !== 'sent') continue
    for (const { fingerprint } of alerts)
      times.set(fingerprint, Math.max(times.get(fingerprint) ?? 0, Date.parse(lastAt)))
  }
  return times
}

/**
 * Returns a function that finds a rule's alert among those of the Alertmanager, where it may have additional external
 * labels. It uses indexes, because there may be thousands of alerts.
 */
export function finderOf<T extends Readonly<{ labels: LabelSet }>>(
  sent: readonly T[],
): (labels: LabelSet) => T | undefined {
  /** An index for each set of requested label names, built at first use. Alerts of one rule usually share an index. */
  const indexes = new Map<string, Map<string, T>>()
  // Of several alerts that have the wanted labels, the one with the fewest others is added last, and wins
  const sorted = sent.toSorted((a, b) => Object.keys(b.labels).length - Object.keys(a.labels).length)

  return (labels) => {
    const names = Object.keys(labels).sort()
    const keyOf = (alertLabels: LabelSet): string => JSON.stringify(names.map((name) => alertLabels[name] ?? null))

    const namesKey = names.join('\0')
    let index = indexes.get(namesKey)
    if (index === undefined) {
      index = new Map(sorted.map((alert) => [keyOf(alert.labels), alert]))
      indexes.set(namesKey, index)
    }
    return index.get(keyOf(labels))
  }
}

/** Returns a function that finds what would mute a pending alert, which the Alertmanager does not have yet. */
export function pendingMutingFinder(
  silenced: readonly SilencedPendingAlert[] = [],
): (labels: LabelSet) => Muting | undefined {
  const keyOf = (labels: LabelSet): string => JSON.stringify(labels, Object.keys(labels).sort())
  const idsByLabels = new Map(silenced.map(({ labels, silencedBy }) => [keyOf(labels), silencedBy]))
  return (labels) => {
    const silencedBy = idsByLabels.get(keyOf(labels))
    return silencedBy && { fingerprint: '', status: { state: 'suppressed', silencedBy, inhibitedBy: [], mutedBy: [] } }
  }
}

export const selectorOf = (labels: LabelSet): string => selectorText(equalMatchers(labels))
