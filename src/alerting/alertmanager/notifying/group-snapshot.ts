// The alerts of a group at one moment, and which of them receivers should be notified of.
//
//   all alerts ─▶ inhibited? ─▶ outside of the route's active times, or within its mute times? ─▶ silenced? ─▶ notifiable
//
// There is one exception. A user may acknowledge an alert, which silences it until it resolves
// (../muting/acknowledgements.ts). Receivers that were paged must still learn of its end. So the snapshot lists such an
// alert as `followed`, and `forReceiver` makes its resolution notifiable for these receivers. The same goes for
// an alert that was notified before its parent inhibited it (../muting/dependency-inhibitor.ts).
//
// Source of the order: alertmanager notify/notify.go, PipelineBuilder.
import { compareAlerts, isResolved, type Alert, type AlertIdentity } from '../alerts/alert.ts'
import { silencesOf } from '../muting/acknowledgements.ts'
import type { DependencyInhibitor } from '../muting/dependency-inhibitor.ts'
import type { Inhibition, Inhibitor } from '../muting/inhibition.ts'
import { supersededAlerts } from '../muting/renamed-alerts.ts'
import type { TimeIntervals } from '../muting/time-intervals.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { Route } from '../routing/route.ts'
import type { Silences } from '../shared-state.ts'

/** Everything that can mute alerts. */
export type Muting = Readonly<{
  inhibitor: Pick<Inhibitor, 'inhibitionOf'>
  /** Default: no alert depends on another. */
  dependencies?: Pick<DependencyInhibitor, 'inhibitionOf' | 'awaitsParent'>
  intervals: TimeIntervals
  silences: Pick<Silences, 'matching' | 'get' | 'expire'>
  /**
   * Receivers that were notified of an alert get its resolution even if it is silenced, as they do if it is
   * acknowledged.
   */
  sendsSilencedResolved?: boolean
}>

export type GroupSnapshot = Readonly<{
  atMs: number
  /** The same moment on the monotonic clock, in whole milliseconds. */
  monotonicMs: number
  /**
   * Alerts to notify of, in their order. Whether one is resolved is decided only here,
   * so that it does not change while notifications are sent.
   */
  notifiable: readonly Alert[]
  /**
   * Whether the group has alerts that were about to be sent while this node was partitioned (due-alerts.ts). Other
   * peers may lack them, and so may never notify of them.
   */
  hasUnsharedAlerts: boolean
  /**
   * Silenced and dependent alerts whose resolution is sent all the same, to the receivers that were notified of them:
   * see `forReceiver`.
   */
  followed: readonly Alert[]
  /** The followed alerts that fire and are acknowledged. They keep the receiver's incident open. */
  acknowledged: readonly Alert[]
  /**
   * Ids of the acknowledgements whose alert has resolved since, or has begun to fire anew. The pipeline expires these
   * silences after it has notified.
   */
  endedAcknowledgements: readonly string[]
  /**
   * The latest time at which a notifiable alert fired again after its acknowledged incident had ended, or outlasted
   * the outage of its machine; 0 if none did. The notification log may still list the alert as firing, so decide.ts
   * uses this time to page the receivers whose last notification is older.
   */
  refiredAtMs: number
  /** All resolved alerts, including muted ones. The pipeline removes them from the group after it has notified. */
  resolved: readonly Alert[]
  inhibited: readonly Readonly<{ alert: AlertIdentity; by: Inhibition }>[]
  /** `by` has the ids of the silences. */
  silenced: readonly Readonly<{ alert: AlertIdentity; by: readonly string[] }>[]
  /** Alerts that the route's time intervals mute. */
  muted: readonly AlertIdentity[]
  /** The names of these intervals. */
  mutedBy: readonly string[]
  /** Why they are muted: outside of all active intervals, or inside a mute interval. */
  muteReason: 'active_time_interval' | 'mute_time_interval'
}>

/** Hashes of the alerts that nobody is notified of, for the notification log. Sorted, so that lists can be compared. */
export function mutedHashes({ inhibited, silenced, muted }: GroupSnapshot): BigUint64Array {
  const alerts = [...inhibited.map(({ alert }) => alert), ...silenced.map(({ alert }) => alert), ...muted]
  return BigUint64Array.from(alerts, ({ hash }) => hash).sort()
}

/**
 * @param due the alerts that were about to be sent in a partition, by the key of their identity (due-alerts.ts). They
 * replace the group's versions, and only a silence can mute them.
 */
export function snapshotOf(
  group: AlertGroup,
  { inhibitor, dependencies, intervals, silences, sendsSilencedResolved = false }: Muting,
  nowMs: number,
  monotonicMs: number,
  due?: ReadonlyMap<string, Alert>,
): GroupSnapshot {
  const alerts = Array.from(group.alerts(), (alert) => due?.get(alert.identity.key) ?? alert).sort(compareAlerts)

  const inhibited: { alert: AlertIdentity; by: Inhibition }[] = []
  const silenced: { alert: AlertIdentity; by: readonly string[] }[] = []
  const muted: AlertIdentity[] = []
  const notifiable: Alert[] = []
  const followed: Alert[] = []
  const acknowledged: Alert[] = []
  const endedAcknowledgements: string[] = []
  let refiredAtMs = 0
  const { by: mutedBy, reason: muteReason } = timeMute(group.route, intervals, nowMs)
  const isRouteMuted = mutedBy.length > 0
  const superseded = supersededAlerts(alerts, nowMs)

  for (const alert of alerts) {
    const { identity } = alert
    const { ids: silencedBy, isAcknowledged, ended, refiredAtMs: refiredMs } = silencesOf(alert, silences, nowMs)
    for (const id of ended) endedAcknowledgements.push(id)

    // A partitioned node may raise false alerts, which must not inhibit the alerts that were already due
    const isDue = due?.has(identity.key) === true
    const byRule = isDue ? null : inhibitor.inhibitionOf(identity, nowMs)
    const byParent = isDue || byRule !== null ? null : (dependencies?.inhibitionOf(alert, group.route, nowMs) ?? null)

    const isSilenced = silencedBy.length > 0
    // Rules repeat a resolution. In one message with the target's next outage, it would contradict that
    const isSuperseded = byRule === null && superseded.has(alert)
    const sendsResolution = isAcknowledged || (isSilenced ? sendsSilencedResolved : byParent !== null || isSuperseded)
    if (sendsResolution && !isRouteMuted) {
      followed.push(alert)
      // Its resolution is left to `forReceiver`. While it fires, it is also listed as silenced or inhibited below.
      if (isResolved(alert, nowMs)) continue
      if (isAcknowledged) acknowledged.push(alert)
    }

    const inhibition = byRule ?? byParent
    if (inhibition !== null) inhibited.push({ alert: identity, by: inhibition })
    else if (isRouteMuted && !isDue) muted.push(identity)
    else if (isSilenced) silenced.push({ alert: identity, by: silencedBy })
    else {
      notifiable.push(alert)
      // A future time is ignored: every notification would be older than it, so each flush would page again
      const newsAtMs = Math.max(refiredMs, alert.origin?.dependency?.aloneSinceMs ?? 0)
      if (!isResolved(alert, nowMs) && newsAtMs <= nowMs) refiredAtMs = Math.max(refiredAtMs, newsAtMs)
    }
  }

  return {
    atMs: nowMs,
    monotonicMs: Math.floor(monotonicMs),
    notifiable,
    hasUnsharedAlerts: due !== undefined && due.size > 0,
    followed,
    acknowledged,
    endedAcknowledgements,
    refiredAtMs,
    resolved: alerts.filter((alert) => isResolved(alert, nowMs)),
    inhibited,
    silenced,
    muted,
    mutedBy,
    muteReason,
  }
}

/**
 * The snapshot for one receiver, with only those followed alerts of which it was notified. The resolved ones become
 * notifiable. Those that still fire remain in `followed`, and cause no notification.
 * @param notified hashes of the alerts that the receiver believes to be firing.
 */
export function forReceiver(snapshot: GroupSnapshot, notified: Iterable<bigint>): GroupSnapshot {
  if (snapshot.followed.length === 0) return snapshot
  const hashes = new Set(notified)
  const notifiedFollowed = snapshot.followed.filter(({ identity }) => hashes.has(identity.hash))
  const { resolved = [], firing = [] } = Object.groupBy(notifiedFollowed, (alert) =>
    isResolved(alert, snapshot.atMs) ? 'resolved' : 'firing',
  )
  const acknowledged = snapshot.acknowledged.filter(({ identity }) => hashes.has(identity.hash))
  return {
    ...snapshot,
    acknowledged,
    notifiable: [...snapshot.notifiable, ...resolved].sort(compareAlerts),
    followed: firing,
  }
}

/**
 * The intervals that mute a route at a time: all its active intervals if the time is in none of them,
 * else the mute intervals that contain the time.
 */
export function timeMute(
  { activeTimeIntervals, muteTimeIntervals }: Pick<Route, 'activeTimeIntervals' | 'muteTimeIntervals'>,
  intervals: TimeIntervals,
  nowMs: number,
): Readonly<{ by: readonly string[]; reason: 'active_time_interval' | 'mute_time_interval' }> {
  const isInactive = activeTimeIntervals.length > 0 && intervals.containing(activeTimeIntervals, nowMs).length === 0
  if (isInactive) return { by: activeTimeIntervals, reason: 'active_time_interval' }
  return { by: intervals.containing(muteTimeIntervals, nowMs), reason: 'mute_time_interval' }
}

/** All intervals that mute a route at a time, of both kinds. */
export function mutingIntervals(
  route: Pick<Route, 'activeTimeIntervals' | 'muteTimeIntervals'>,
  intervals: TimeIntervals,
  nowMs: number,
): readonly string[] {
  const { by, reason } = timeMute(route, intervals, nowMs)
  return reason === 'mute_time_interval' ? by : [...by, ...intervals.containing(route.muteTimeIntervals, nowMs)]
}
