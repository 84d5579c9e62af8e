// Flushes a group of alerts: notifies its receivers when its `group_wait` or `group_interval` is over.
//
//   wait until the peers are known ─▶ snapshot ─▶ wait for this peer's turn ─▶ snapshot
//     ─▶ a round for each destination, which sends and retries (round.ts)
//
// The peers of a cluster notify in turns, and skip what the shared notification log shows as sent. A snapshot is the
// group's alerts at one moment, divided into muted and notifiable ones.
//
// The second snapshot prevents notifications of an alert that was muted while this peer waited. One that has ended is
// still sent if no peer has done so (undelivered.ts). Alerts that arrived meanwhile wait for the next flush, at which
// the first peer notifies first again. So a receiver is notified only if both snapshots have changes for it.
//
// `log` is the notification log, which later flushes read. `decisions`, `incidents` and `events` record for users what
// has happened. `peer` is this Alertmanager in its cluster: `settled` resolves when it knows the other peers, and
// `position` is the number of peers before it.
import { messageOf } from '../../../core/base/errors.ts'
import { isResolved, type Alert, type AlertIdentity } from '../alerts/alert.ts'
import { alertResolved, inhibitionMutedAlert, silenceMutedAlert } from '../events/event-data.ts'
import type { Receiver } from '../notification.ts'
import { muteEnds, type MuteEnds } from '../muting/mute-ends.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { standingOf } from '../shared-state.ts'
import { Destination, type UnloggedAlerts } from './destination.ts'
import { disputedAlerts, disputeMsMax } from './disputed.ts'
import { DueAlerts } from './due-alerts.ts'
import { Ending } from './ending.ts'
import { snapshotOf, mutedHashes, timeMute, type GroupSnapshot, type Muting } from './group-snapshot.ts'
import { turnMs, type PipelineDependencies } from './dependencies.ts'
import { logKeepMs, nextFlushMsMax, openHashes } from './reason.ts'
import { Round, type Flush, type RouteLabels } from './round.ts'
import { awaitedAlerts } from './unconfirmed.ts'

/** Options from the configuration. */
export type PipelineOptions = Muting &
  Readonly<{
    receivers: ReadonlyMap<string, readonly Receiver[]>
    routeLabels: RouteLabels
  }>

/** How often a waiting flush checks `#awaitsRules` and `#awaitsParents`. */
const confirmationPollMs = 1_000

/** `followed` alerts count too: they are acknowledged or silenced, but their resolution is sent. */
const mayNotify = ({ notifiable, followed }: GroupSnapshot): boolean => notifiable.length > 0 || followed.length > 0

const alertsOf = (entries: readonly Readonly<{ alert: AlertIdentity }>[]): AlertIdentity[] =>
  entries.map(({ alert }) => alert)

export class Pipeline {
  readonly #deps: PipelineDependencies
  readonly #options: PipelineOptions
  /** By the name of the configured receiver. */
  readonly #destinations = new Map<string, readonly Destination[]>()
  readonly #unlogged: UnloggedAlerts
  /** Interrupts waits when the pipeline stops; `isStopping` is true from then on. */
  readonly #ending: Ending
  /** Finds when time intervals stop muting a route. */
  readonly #muteEnds: MuteEnds

  /** @param previous the pipeline that this one replaces in a reload */
  constructor(deps: PipelineDependencies, options: PipelineOptions, previous?: Pipeline) {
    this.#deps = deps
    this.#options = options
    this.#ending = new Ending(deps.clock)
    this.#unlogged = previous === undefined ? { unsure: new Map(), unshared: new Map() } : previous.#unlogged
    for (const [name, receivers] of options.receivers) {
      const open = (receiver: Receiver) =>
        new Destination(deps, name, receiver, this.#unlogged, this.#ending.stopSignal)
      this.#destinations.set(name, receivers.map(open))
    }
    this.#muteEnds = muteEnds((route, atMs) => timeMute(route, options.intervals, atMs).by.length > 0)
  }

  /** Ends waits and retries. Flushes under way end soon, at the latest with the receivers' responses. */
  leave(): void {
    this.#ending.stop()
  }
  /** Also aborts running requests. */
  cut(): void {
    this.#ending.abort()
  }

  /**
   * Chooses between the group's key and its legacy key, which has the format of release 0.3 and earlier, and is null if
   * both are the same. The legacy key stays in use while the notification log has firing alerts under it: receivers
   * identify an incident by the key, so it must be resolved under the key that opened it.
   */
  chooseKey(group: AlertGroup): void {
    const { legacyKey } = group
    if (legacyKey !== null) group.usesLegacyKey = this.lastNotifiedMs(group, legacyKey) !== null
  }

  /**
   * When receivers were last notified of firing alerts of the group, on the monotonic clock; null if the notification
   * log has no entry, or the group was resolved since.
   */
  lastNotifiedMs(group: AlertGroup, key = group.key): number | null {
    let latestMs: number | null = null
    for (const { log } of this.#destinationsOf(group)) {
      const entry = log.lookUp(key)
      if (entry !== null && entry.firing.length > 0) latestMs = Math.max(latestMs ?? -Infinity, entry.sentMonotonicMs)
    }
    return latestMs
  }

  /** Whether the notification log shows that an integration of the group was paged for the alert. */
  hasPaged(group: AlertGroup, { identity }: Alert): boolean {
    return this.#destinationsOf(group).some(({ log }) => log.lookUp(group.key)?.firing.includes(identity.hash))
  }

  /**
   * How long time intervals will still mute a group that was muted at its last flush. Null if the group is not muted,
   * or stays muted for longer than `withinMs`.
   */
  untilUnmutedMs(group: AlertGroup, withinMs: number): number | null {
    if (group.mutedBy.length === 0) return null
    const nowMs = this.#deps.clock.nowMs()
    const endMs = this.#muteEnds(group.route, nowMs, nowMs + withinMs)
    return endMs === null ? null : endMs - nowMs
  }

  /**
   * Notifies each receiver for which the group has changed. Never rejects.
   * Resolved alerts leave the group once all receivers have been notified.
   */
  async flush(group: AlertGroup): Promise<void> {
    try {
      await this.#flush(group)
    } catch (thrown) {
      // a bug: other groups are not affected, and this one is tried again at its next flush
      const stack = thrown instanceof Error ? thrown.stack : undefined
      this.#deps.logger.error({ aggrGroup: group.key, err: messageOf(thrown), stack }, 'Notifying of a group failed')
    }
  }

  async #flush(group: AlertGroup): Promise<void> {
    const { peer, decisions, events } = this.#deps
    group.flushes++

    // During a partition, `due` holds the alerts that were about to be sent. They count as firing for the whole flush,
    // because the other peers may never see them.
    const standing = standingOf(peer)
    let due = standing.isRejoining ? new DueAlerts(group, peer, this.#snapshotOf(group)) : undefined
    if (standing.kind === 'hold') this.#noteHeld(group, group.alerts(), standing.reason)
    await this.#ending.waitUnlessStopped(peer.settled)
    if (this.#ending.isStopping) return
    this.chooseKey(group)

    while (this.#awaitsRules(group) || this.#awaitsParents(group)) {
      await this.#ending.sleep(confirmationPollMs)
      await this.#ending.waitUnlessStopped(peer.settled)
      if (this.#ending.isStopping) return
    }

    const disputeEndMs = this.#deps.clock.monotonicMs() + disputeMsMax
    while (this.#awaitsAgreement(group, disputeEndMs, due)) {
      await this.#ending.sleep(confirmationPollMs)
      await this.#ending.waitUnlessStopped(peer.settled)
      if (this.#ending.isStopping) return
    }

    if (standingOf(peer).isCutOff) due ??= new DueAlerts(group, peer, this.#snapshotOf(group))
    const first = this.#takeSnapshot(group, due)
    // A partition may also begin during the flush
    due ??= new DueAlerts(group, peer, first)
    this.#reportSuppressed(first)
    this.#deps.incidents?.suppressed(group, first)
    this.#reportMissed(group, first)
    const destinations = this.#destinationsOf(group)
    const recipients = destinations.map(({ receiver, log }) => ({ receiver, entry: log.lookUp(group.key) }))
    this.#deps.undelivered.note(group, first, recipients)

    let second = first
    if (mayNotify(first) && peer.position() > 0) {
      const identities = [...first.notifiable, ...first.followed].map(({ identity }) => identity)
      const why = `peer ${peer.position() + 1} of ${peer.members().length}`
      decisions.note(group.key, 'waiting', first.atMs, identities, why)
      await this.#waitForTurn()
      await this.#ending.waitUnlessStopped(peer.settled)
      if (this.#ending.isStopping) return

      const keyBefore = group.key
      this.chooseKey(group)
      // A changed key means that another peer has notified meanwhile. The log does not show that under the new key,
      // so continuing could send a duplicate.
      if (group.key !== keyBefore) return
      second = this.#takeSnapshot(group, due)
    }

    const hasNothingToSend = !mayNotify(first) || !mayNotify(second)
    const snapshotAgain = (): GroupSnapshot => this.#takeSnapshot(group, due)
    const { routeLabels } = this.#options
    const flush: Flush = { group, first, second, snapshotAgain, routeLabels, ending: this.#ending }
    const notify = (destination: Destination) => new Round(this.#deps, flush, destination).run()
    const outcomes = hasNothingToSend ? [] : await Promise.all(destinations.map(notify))
    if (second.notifiable.length === 0 && this.#deps.mutedInLog === true)
      await this.#logMutedAlerts(group, mutedHashes(second))

    // Only what all receivers have handled may be cleaned up. That is the first snapshot if notifying was skipped, or
    // if a receiver has left the later changes to the next flush (the outcome `earlier`).
    const handled = hasNothingToSend || outcomes.includes('earlier') ? first : second
    const { endedAcknowledgements } = handled
    if (endedAcknowledgements.length > 0)
      await Promise.all(endedAcknowledgements.map((id) => this.#options.silences.expire(id)))
    // After a failure, resolved alerts stay in the group, so that the next flush sends them
    const resolved = outcomes.includes('failed') ? this.#unneededAlerts(group, handled) : handled.resolved

    // `has` is false for an alert that was updated since the snapshot. It may fire again, so it stays in the group.
    const removed = resolved.filter((alert) => group.has(alert))
    if (removed.length > 0) await this.#removeFromLog(group, removed)
    group.forget(removed)
    if (group.size === 0) for (const destination of destinations) destination.forget(group)
    for (const alert of removed) events?.record(alertResolved(group, alert, second.atMs))
  }

  /**
   * The alerts that ended some flushes ago, and that no integration lacks or was paged for. They would otherwise pile
   * up in the group of a receiver that keeps failing.
   */
  #unneededAlerts(group: AlertGroup, { resolved, atMs }: GroupSnapshot): readonly Alert[] {
    const old = resolved.filter(({ endsAt }) => atMs - endsAt.ms > nextFlushMsMax(group.route))
    if (old.length === 0) return old
    const paged = this.#destinationsOf(group).map((destination) => destination.pagedHashes(group))
    const needed = [...paged, this.#deps.undelivered.lackedByAny(group)]
    return old.filter(({ identity }) => !needed.some((hashes) => hashes.has(identity.hash)))
  }

  /**
   * Reports the alerts that have begun and ended between two notifications. Only the first peer does, because it is the
   * one that notifies: the incidents of the others may lack its notifications.
   */
  #reportMissed(group: AlertGroup, { notifiable, atMs }: GroupSnapshot): void {
    const { incidents, peer } = this.#deps
    const destinations = this.#destinationsOf(group)
    if (incidents === undefined || destinations.length === 0 || peer.position() > 0) return
    const resolved = notifiable.filter((alert) => isResolved(alert, atMs))
    if (resolved.length === 0) return

    const entries = destinations.flatMap(({ log }) => log.lookUp(group.key) ?? [])
    const paged = new Set(entries.flatMap(({ firing }) => Array.from(firing)))
    // An entry from after an alert's end no longer shows whether it was paged
    const lastSentMs = entries.reduce((latestMs, { sentAtMs }) => Math.max(latestMs, sentAtMs), -Infinity)
    const missed = resolved.filter(({ identity, endsAt }) => !paged.has(identity.hash) && endsAt.ms > lastSentMs)
    if (missed.length > 0) incidents.missed(group, missed)
  }

  /**
   * Whether the group must wait, after a partition, for alerts that the other side has resolved (disputed.ts). Records
   * the wait as a decision.
   * @param endMs bounds the wait even if nodes keep reconnecting, on the monotonic clock.
   */
  #awaitsAgreement(group: AlertGroup, endMs: number, due: DueAlerts | undefined): boolean {
    const { reconnectedMs } = standingOf(this.#deps.peer)
    if (this.#deps.clock.monotonicMs() >= Math.min(endMs, reconnectedMs + disputeMsMax)) return false

    const entries = this.#destinationsOf(group).map(({ log }) => log.lookUp(group.key))
    const disputed = disputedAlerts(this.#snapshotOf(group, due), entries)
    if (disputed.length === 0) return false

    due?.remove(disputed)
    this.#noteHeld(group, disputed, 'resolved on the other side of a partition')
    return true
  }

  #noteHeld(group: AlertGroup, alerts: Iterable<Alert>, why: string): void {
    const { clock, decisions } = this.#deps
    const identities = Array.from(alerts, ({ identity }) => identity)
    decisions.note(group.key, 'held', clock.nowMs(), identities, why)
  }

  /**
   * Whether the group must wait, after a downtime, for rules to confirm that its stored alerts still fire
   * (unconfirmed.ts). Records the wait as a decision.
   */
  #awaitsRules(group: AlertGroup): boolean {
    // The end of the downtime, which is set only while rules may still confirm alerts
    const { resumedMs } = standingOf(this.#deps.peer)
    if (resumedMs === undefined) return false

    const isNotified = this.#notifiedTest(group)
    const awaited = awaitedAlerts(this.#snapshotOf(group), { route: group.route, resumedMs, isNotified }, this.#options)
    if (awaited.length === 0) return false

    this.#noteHeld(group, awaited, 'muted before the downtime, and not yet confirmed by its rule')
    return true
  }

  /**
   * Whether all alerts that the group would page for are about to be inhibited by their parents. Any other alert must
   * not be delayed. Records the wait as a decision.
   */
  #awaitsParents(group: AlertGroup): boolean {
    const nowMs = this.#deps.clock.nowMs()
    const awaitsParent = (alert: Alert): boolean => this.#options.dependencies?.awaitsParent(alert, nowMs) === true
    if (!Iterator.from(group.alerts()).some(awaitsParent)) return false

    const isNotified = this.#notifiedTest(group)
    const { notifiable, atMs } = this.#snapshotOf(group)
    const unnotified = notifiable.filter((alert) => !isResolved(alert, atMs) && !isNotified(alert))
    if (unnotified.length === 0 || !unnotified.every(awaitsParent)) return false

    const why = 'the alert for its machine, or for the target that it is behind, is about to fire'
    this.#noteHeld(group, unnotified, why)
    return true
  }

  /** Returns a test for whether all integrations of the group have been paged for an alert. */
  #notifiedTest(group: AlertGroup): (alert: Alert) => boolean {
    const entries = this.#destinationsOf(group).map(({ log }) => log.lookUp(group.key))
    const notified = entries.map((entry) => new Set(entry === null ? [] : openHashes(entry)))
    return ({ identity }) => notified.every((hashes) => hashes.has(identity.hash))
  }

  /**
   * Waits one peer timeout for each peer before this one. Peers notice at different times that one has stopped, so two
   * may begin to wait with the same position. To separate them, the last tenth of the wait is computed later, from the
   * position at that time.
   */
  async #waitForTurn(): Promise<void> {
    const tenthMs = (): number => Math.round(turnMs(this.#deps) / 10)
    await this.#ending.sleep(turnMs(this.#deps) - tenthMs())
    await this.#ending.sleep(tenthMs())
  }

  /**
   * Alerts that leave the group must not stay in the notification log as firing, or there would be no notification when
   * they fire again before `repeat_interval` is over. The log still has them as firing if their end was not sent,
   * because they were muted or because of `send_resolved`.
   */
  async #removeFromLog(group: AlertGroup, resolved: readonly Alert[]): Promise<void> {
    const keepMs = logKeepMs(group.route, this.#deps.log.retentionMs)
    const removed = new Set(resolved.map(({ identity }) => identity.hash))
    for (const { log } of this.#destinationsOf(group)) {
      const entry = log.lookUp(group.key)
      if (entry === null || !entry.firing.some((hash) => removed.has(hash))) continue
      const firing = entry.firing.filter((hash) => !removed.has(hash))
      await log.amend({ ...entry, firing }, keepMs)
    }
  }

  /**
   * With the option `mutedInLog`, log entries also list muted alerts. This updates that list for a group that sends
   * nothing. The firing and resolved alerts of an entry are kept, because they are what the receiver knows.
   */
  async #logMutedAlerts(group: AlertGroup, muted: BigUint64Array): Promise<void> {
    const keepMs = logKeepMs(group.route, this.#deps.log.retentionMs)
    for (const { log } of this.#destinationsOf(group)) {
      const entry = log.lookUp(group.key)
      // Both lists are sorted, so they are equal if their texts are
      const isUnchanged = String(entry?.muted ?? '') === String(muted)
      if (isUnchanged) continue
      const emptyEntry = { firing: new BigUint64Array(), resolved: new BigUint64Array(), data: {} }
      if (entry === null) await log.record(group.key, { ...emptyEntry, muted }, keepMs)
      else await log.amend({ ...entry, muted }, keepMs)
    }
  }

  #destinationsOf({ route }: AlertGroup): readonly Destination[] {
    return this.#destinations.get(route.receiver) ?? []
  }

  #snapshotOf(group: AlertGroup, due?: DueAlerts): GroupSnapshot {
    const { clock } = this.#deps
    const nowMs = clock.nowMs()
    return snapshotOf(group, this.#options, nowMs, clock.monotonicMs(), due?.at(nowMs))
  }

  /** Takes a snapshot of the group, and records which alerts are muted and why. */
  #takeSnapshot(group: AlertGroup, due: DueAlerts | undefined): GroupSnapshot {
    const { decisions } = this.#deps
    const snapshot = this.#snapshotOf(group, due)

    // There is one decision for each inhibiting alert, and one for each combination of silences
    const byInhibitingAlert = Map.groupBy(snapshot.inhibited, ({ by }) => by.source.fingerprint)
    for (const [fingerprint, inhibited] of byInhibitingAlert)
      decisions.note(group.key, 'inhibited', snapshot.atMs, alertsOf(inhibited), fingerprint)
    const bySilences = Map.groupBy(snapshot.silenced, ({ by }) => by.join(', '))
    for (const [silenceIds, silenced] of bySilences)
      decisions.note(group.key, 'silenced', snapshot.atMs, alertsOf(silenced), silenceIds)
    if (snapshot.muted.length > 0)
      decisions.note(group.key, 'muted', snapshot.atMs, snapshot.muted, snapshot.mutedBy.join(', '))

    const suppressed = [...alertsOf(snapshot.inhibited), ...alertsOf(snapshot.silenced), ...snapshot.muted]
    // The group keeps this for the metrics, and for `untilUnmutedMs`
    group.processed(new Set(suppressed), snapshot.mutedBy)
    return snapshot
  }

  /**
   * Records events and metrics for the suppressed alerts. It is no part of `#takeSnapshot`, so that a flush counts
   * them only once.
   */
  #reportSuppressed(snapshot: GroupSnapshot): void {
    const { events, metrics } = this.#deps
    if (events !== null) {
      for (const { alert, by } of snapshot.inhibited) events.record(inhibitionMutedAlert(by, alert))
      for (const { alert, by } of snapshot.silenced) {
        for (const silence of by.map((id) => this.#options.silences.get(id)))
          if (silence !== null) events.record(silenceMutedAlert(silence, alert))
      }
    }
    metrics.suppressed('inhibition', snapshot.inhibited.length)
    metrics.suppressed('silence', snapshot.silenced.length)
    metrics.suppressed(snapshot.muteReason, snapshot.muted.length)
  }
}
