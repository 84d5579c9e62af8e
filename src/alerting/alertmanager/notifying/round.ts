// A round: the attempts of one flush to notify one destination. Each attempt follows a new comparison with the
// notification log, because another peer may have sent the notification.
//
//   awaitHive ─▶ awaitPeers ─▶ decide ─▶ admit ─▶ send ─▶ record
//       ▲                        │         │ has waited     │ temporary failure
//       │                   nothing is due │                │
//       └──────────────────────────────────┴────────────────┘
//
// Terms:
// - destination: one integration of a configured receiver, such as `slack[0]`. Its `Receiver` makes the requests.
// - flush: one pass of a group through the pipeline.
// - turn: each Alertmanager peer waits one peer timeout for each peer before it, so that only one of them sends.
// - lease: a peer's announcement that its request is still running (running-sends.ts).
// - gate: limits the concurrent requests to a receiver, and closes while the receiver asks for a pause (gate.ts).
// - followed alert: an acknowledged or silenced alert whose resolution must still be sent (group-snapshot.ts).
// - held alert: not resolved, but no sender or rule confirms that it still fires. It causes no repeats.
// - stopping: after a reload or at shutdown, all waits end and no attempt begins (ending.ts).
import { assert } from '../../../core/base/assert.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import { notified } from '../events/event-data.ts'
import type {
  FailureReason,
  Notification,
  NotificationReason,
  NotifiedAlert,
  ReceiverData,
  SendResult,
} from '../notification.ts'
import { sendWithin } from '../receivers/timed-send.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { standingOf, type LoggedNotification } from '../shared-state.ts'
import { decide, hashesOf, notifiedHashes, type Decision, type Outcome } from './decide.ts'
import { afterFallback, type DecisionKind } from './decisions.ts'
import { turnMs, type NotificationResult, type PipelineDependencies } from './dependencies.ts'
import type { Destination } from './destination.ts'
import type { Ending } from './ending.ts'
import { forReceiver, mutedHashes, type GroupSnapshot } from './group-snapshot.ts'
import { alertsToSend, alertsWantedBy, notifiedAlert } from './notified-alerts.ts'
import { logKeepMs, nextFlushMsMax, repeatMs } from './reason.ts'

/** Attempts to notify a receiver continue for at least this time, even if `group_interval` is shorter. */
const flushMsMin = 10_000
/**
 * No attempt begins with less time left than this. It would probably be aborted before the response, which leaves
 * unknown whether the receiver has the alerts.
 */
const attemptMsMin = 1_000
/** After waiting this long for a receiver, the group is checked again before the notification is sent. */
const staleMs = 1_000
/** After a lease has ended, peers take turns that are this many times shorter than usual. */
const shortTurnsPerTurn = 5

type Problem = Readonly<{ message: string; reason: FailureReason }>
const tooLate: Problem = { message: 'the receiver had no time for it', reason: 'contextDeadlineExceeded' }
const rateLimited: Problem = { message: 'the receiver wants to be left alone for now', reason: 'rateLimited' }
const unconfirmedReason = 'not repeated, because no sender or rule confirms that the alerts still fire'
const redirectedReason = 'the receiver has redirected this notification, so it is tried less often'
const failedMessage = 'Notify for alerts failed'

/**
 * First wait between attempts. Waits grow, and vary randomly by half.
 * @see github.com/cenkalti/backoff ExponentialBackOff
 */
const firstRetryMs = 500
const retryMsMax = 60_000
const retryGrowth = 1.5

type SentResult = Extract<SendResult, { kind: 'sent' }>
type FailedResult = Extract<SendResult, { kind: 'failed' }>

/** Executes the templates of a route's labels. */
export type RouteLabels = (group: AlertGroup, alerts: readonly NotifiedAlert[]) => Labels

/** What the rounds of one flush have in common. */
export type Flush = Readonly<{
  group: AlertGroup
  /** The snapshot before this peer waited for its turn; the same as `second` if it did not wait. */
  first: GroupSnapshot
  /** The snapshot after that wait, whose alerts are sent. */
  second: GroupSnapshot
  /** Takes a snapshot that replaces `second` after a further wait. */
  snapshotAgain: () => GroupSnapshot
  routeLabels: RouteLabels
  ending: Ending
}>

/** The attempts at one notification. */
class Attempts {
  count = 0
  isCountedInMetrics = false
  /** When the first one began; null before that. */
  startedMs: number | null = null
  /** Average wait before the next one. */
  retryMs = firstRetryMs
  /** What is reported if the round fails: the last attempt's error, or `tooLate` if there was no attempt. */
  problem = tooLate
}

/** All its times are on the monotonic clock. */
export class Round {
  readonly #deps: PipelineDependencies
  readonly #flush: Flush
  readonly #group: AlertGroup
  readonly #destination: Destination
  /** When this round stops waiting for the requests of other peers, which may hang. */
  readonly #peersUntilMs: number
  /** The deadline of all attempts. */
  #endMs: number
  #attempts = new Attempts()
  /** Whether this round has entered the gate. `refused`: the gate did not admit it in time. */
  #admission: 'outside' | 'inside' | 'refused' = 'outside'

  // What the next decision is made from
  #first: GroupSnapshot
  #latest: GroupSnapshot
  #hasWaitedForTurn: boolean
  /** The standing's value when these snapshots were taken. It changes when the node returns from a partition. */
  #rejoinedMs: number | undefined

  // What the last decision has found
  /** The destination's last notification, from any peer. */
  #entry: LoggedNotification | null = null
  /** The group's alerts for this destination. */
  #snapshot: GroupSnapshot
  /** Whether `#snapshot` has alerts as firing that have ended (undelivered.ts). */
  #hasEndedAlerts = false

  constructor(deps: PipelineDependencies, flush: Flush, destination: Destination) {
    const { clock, peer, peerTimeoutMs } = deps
    const { group, first, second } = flush
    this.#deps = deps
    this.#flush = flush
    this.#group = group
    this.#destination = destination

    // This peer sends when Alertmanager would, unless the receiver is known to be slower. The first peer waits as long
    // as the second.
    const waitPerPeerMs = Math.max(peerTimeoutMs, destination.requestTimes.expectedMs)
    this.#peersUntilMs = first.monotonicMs + Math.max(1, peer.position()) * waitPerPeerMs
    this.#endMs = clock.monotonicMs() + Math.max(group.route.groupIntervalMs, flushMsMin)

    this.#first = first
    this.#latest = second
    this.#snapshot = second
    this.#hasWaitedForTurn = first !== second
    this.#rejoinedMs = standingOf(peer).rejoinedMs
  }

  /** Notifies the destination if anything is due, and tries again for as long as the next flush allows. */
  async run(): Promise<Outcome> {
    const { ending, snapshotAgain } = this.#flush
    try {
      for (;;) {
        if (this.#hasRejoined()) {
          await this.#awaitHive()
          if (ending.isStopping) return 'failed'
          // The round begins anew, because the other peers have notified without this one's alerts
          this.#beginFrom(snapshotAgain())
          this.#hasWaitedForTurn = false
        }

        if (this.#admission === 'outside' && this.#untilPeersEndMs() > 0) {
          await this.#awaitPeers()
          if (ending.isStopping) return 'failed'
          this.#latest = snapshotAgain()
        }

        const decision = this.#decide()
        if (decision.kind === 'hold' || decision.kind === 'end') return await this.#endWithoutSending(decision)
        const holdReason = this.#reasonToHold()
        if (holdReason !== null) {
          this.#noteDecision('held', holdReason)
          return 'failed'
        }
        this.#countInMetrics()
        if (decision.kind === 'record') return await this.#recordWithoutSending(decision.reason)

        // A refusal by the gate is a failure only now that a new decision has found the notification still due
        if (this.#admission === 'refused') return this.#giveUpAtGate()
        if (this.#admission === 'outside' && (await this.#admit()) === 'again') continue

        const result = await this.#send(decision.reason)
        const outcome = await this.#record(decision.reason, result)
        if (outcome !== 'again') return outcome
      }
    } finally {
      this.#leaveGate({ passed: false })
    }
  }

  #beginFrom(snapshot: GroupSnapshot): void {
    this.#first = snapshot
    this.#latest = snapshot
  }

  #leaveTimeForAttempts(): void {
    this.#endMs = Math.max(this.#endMs, this.#deps.clock.monotonicMs() + flushMsMin)
  }

  // Waiting for the hive and for peers --------------------------------------------------------------------------------

  /** Whether the snapshots may be from a time in which this node was cut off from its hive. */
  #hasRejoined(): boolean {
    const { isRejoining, rejoinedMs } = standingOf(this.#deps.peer)
    return isRejoining || rejoinedMs !== this.#rejoinedMs
  }

  /** Waits until this node has the hive's alerts, silences and notification log. */
  async #awaitHive(): Promise<void> {
    const { peer } = this.#deps
    this.#leaveGate({ passed: false })
    const standing = standingOf(peer)
    this.#rejoinedMs = standing.rejoinedMs
    if (standing.kind !== 'ready' && standing.isRejoining) this.#noteDecision('held', standing.reason)
    await this.#flush.ending.waitUnlessStopped(peer.settled)
    this.#leaveTimeForAttempts()
  }

  get #leaseKey(): string {
    return `${this.#destination.printedName} ${this.#group.key}`
  }

  /**
   * The time until no other peer is sending this notification any more, plus `extraMs`, but at most until
   * `#peersUntilMs`. Not positive if that has passed.
   */
  #untilPeersEndMs(extraMs = 0): number {
    const { clock, sends } = this.#deps
    const leaseEndsMs = sends?.leasesOf(this.#leaseKey).values() ?? []
    const lastEndMs = [...leaseEndsMs].reduce((latestMs, endMs) => Math.max(latestMs, endMs), -Infinity)
    return Math.min(lastEndMs + extraMs, this.#peersUntilMs) - clock.monotonicMs()
  }

  /**
   * Waits until no other peer is sending this notification, and extends the round's deadline by that time. All waiting
   * peers see a lease end at once. So each adds a short turn, in which a peer before it can take the next lease.
   */
  async #awaitPeers(): Promise<void> {
    const { clock, peer } = this.#deps
    const { ending } = this.#flush
    const sinceMs = clock.monotonicMs()
    const extraMs = turnMs(this.#deps) / shortTurnsPerTurn
    this.#noteDecision('waiting', 'another peer is still sending')
    let waitMs = this.#untilPeersEndMs(extraMs)
    while (waitMs > 0 && !ending.isStopping) {
      await ending.sleep(Math.ceil(waitMs))
      waitMs = this.#untilPeersEndMs(extraMs)
    }
    await ending.waitUnlessStopped(peer.settled)
    this.#endMs += clock.monotonicMs() - sinceMs
  }

  // Deciding ----------------------------------------------------------------------------------------------------------

  /** Compares the group with the notification log, to which another peer may have added since the last decision. */
  #decide(): Decision {
    const { log, peer } = this.#deps
    const group = this.#group
    const destination = this.#destination
    const entry = destination.log.lookUp(group.key)
    if (entry !== null) this.#noteLoggedDelivery(entry)

    const unsure = destination.unsure(group)
    const believedFiring = notifiedHashes(entry, unsure)
    const due = destination.withUndelivered(group, this.#latest, entry)
    this.#entry = entry
    this.#snapshot = forReceiver(due, believedFiring)
    this.#hasEndedAlerts = due !== this.#latest

    return decide({
      first: forReceiver(destination.withUndelivered(group, this.#first, entry), believedFiring),
      snapshot: this.#snapshot,
      entry,
      unsure,
      unshared: destination.unshared(group),
      attempts: this.#attempts.count,
      staysOpen: this.#snapshot.acknowledged.length > 0,
      sendResolved: destination.receiver.sendResolved,
      repeatIntervalMs: repeatMs(group.route, log.retentionMs),
      // The earlier peers have the same alerts, so this peer has nothing to add if one of them has notified
      isBackup: this.#hasWaitedForTurn && peer.sharesAlerts === true,
    })
  }

  /** A failure of this peer is over if another one has delivered since. */
  #noteLoggedDelivery({ firing, resolved, sentMonotonicMs }: LoggedNotification): void {
    const { clock, deliveries } = this.#deps
    const { receiver } = this.#destination
    // Without `send_resolved`, a resolution is logged although nothing was sent
    const hasSentResolution = resolved.length > 0 && receiver.sendResolved
    if (firing.length === 0 && !hasSentResolution) return
    const nowMs = clock.nowMs()
    const ageMs = clock.monotonicMs() - sentMonotonicMs
    deliveries.sentByPeer(receiver, nowMs - ageMs)
  }

  /** Why this flush must not send a notification that is due; null if it may. */
  #reasonToHold(): string | null {
    const standing = standingOf(this.#deps.peer)
    if (standing.kind === 'leave-to-others') return standing.reason
    return this.#destination.redirects.isWaiting(this.#group.key, this.#snapshot) ? redirectedReason : null
  }

  /** `hold`: only a repeat of held alerts is due. `end`: nothing is due, or it is left to the next flush. */
  async #endWithoutSending(decision: Extract<Decision, { kind: 'hold' | 'end' }>): Promise<Outcome> {
    if (decision.kind === 'hold') {
      this.#noteDecision('held', unconfirmedReason)
      await this.#extendLogEntry()
      return 'settled'
    }

    const { outcome, byOther, why } = decision
    const { gate } = this.#destination
    // A followed alert that a failed attempt may have delivered still needs its resolution, so its record is then kept
    if (outcome === 'settled' && this.#snapshot.followed.length === 0) this.#destination.forgetUnsure(this.#group)

    // Another peer has just notified this rate-limited receiver, and is sending as fast as allowed. This peer pauses
    // for a turn, because the receiver would sometimes get duplicates if both sent.
    if (byOther && gate.isLimited && this.#deps.peer.position() > 0) gate.close(turnMs(this.#deps))
    if (this.#snapshot.notifiable.length > 0) this.#noteDecision('deduplicated', why)
    if (outcome === 'settled') await this.#extendLogEntry()
    return outcome
  }

  /**
   * Extends the life of a log entry that has firing alerts and would expire before the next flush. Usually a repeat
   * renews the entry, but not if its alerts are held or the clock has stepped ahead. Without the entry, the alerts
   * would be notified as new, or their resolution would be lost. Also adds the digest to an entry that lacks it.
   */
  async #extendLogEntry(): Promise<void> {
    const { clock, log } = this.#deps
    const { route } = this.#group
    const entry = this.#entry
    if (entry === null || entry.firing.length === 0) return

    // Followed alerts are never repeated, so their entry gets a margin, to outlast a muted weekend or a downtime
    const marginMs = this.#snapshot.followed.length > 0 ? log.retentionMs : 0
    const remainingMs = entry.expiresAtMs - clock.nowMs()
    if (remainingMs >= nextFlushMsMax(route) + marginMs && !this.#destination.log.lacksDigest(entry)) return
    await this.#destination.log.amend(entry, logKeepMs(route, log.retentionMs) + marginMs)
  }

  // Admitting and sending ---------------------------------------------------------------------------------------------

  /** Enters the gate. After a wait, the notification log may have changed, so the round must decide again. */
  async #admit(): Promise<'send' | 'again'> {
    const { clock } = this.#deps
    const sinceMs = clock.monotonicMs()
    const isRetry = this.#attempts.count > 0
    const isAdmitted = await this.#destination.gate.enter(this.#endMs - attemptMsMin, isRetry)
    this.#admission = isAdmitted ? 'inside' : 'refused'

    const waitedMs = clock.monotonicMs() - sinceMs
    if (waitedMs >= staleMs) this.#latest = this.#flush.snapshotAgain()
    return waitedMs > 0 || !isAdmitted ? 'again' : 'send'
  }

  #leaveGate(result: Readonly<{ passed: boolean }>): void {
    if (this.#admission === 'inside') this.#destination.gate.leave(result)
    this.#admission = 'outside'
  }

  /** Makes one attempt and leaves the gate, which it closes if the receiver asks for a pause. */
  async #send(reason: NotificationReason): Promise<SendResult> {
    const { clock, deliveries, metrics, sends, peerTimeoutMs } = this.#deps
    const { receiver, name, gate, requestTimes, redirects, resolutions } = this.#destination
    const group = this.#group
    const snapshot = this.#snapshot
    assert(snapshot.notifiable.length > 0, 'a notification has no alerts')
    const notification = this.#buildNotification(reason)
    const startedMs = clock.monotonicMs()
    this.#attempts.startedMs ??= startedMs

    // The delivery log tells users whether an integration is failing
    const delivery = deliveries.begin(receiver)
    const allowedMs = requestTimes.allowedMs(notification.repeatIntervalMs)
    const request = this.#request(notification, Math.max(this.#endMs, this.#attempts.startedMs + allowedMs))
    // After a whole turn of failed attempts, this peer takes no more leases, so that the next peer can try
    const takesLease = startedMs - this.#attempts.startedMs < peerTimeoutMs
    const result = await (sends?.track(this.#leaseKey, request, takesLease) ?? request)
    this.#attempts.count++

    if (result.kind === 'sent') delivery.succeeded()
    else if (!this.#wasInterrupted(result)) delivery.failed(result.message)
    const durationMs = clock.monotonicMs() - startedMs
    requestTimes.note(result, durationMs)
    if (result.kind === 'sent') redirects.delivered()
    else if (result.isRedirected === true) {
      const isFiring = [...group.alerts()].some((alert) => !isResolved(alert, snapshot.atMs))
      redirects.add(group.key, snapshot, notification.repeatIntervalMs, isFiring)
    }
    if (result.kind === 'sent' && result.fallback === undefined) resolutions.noteDelivered(notification)
    metrics.requested(receiver, name.groupName, durationMs / 1000, result.kind === 'failed')

    if (result.kind === 'failed' && asksForPause(result)) gate.close(result.waitMs ?? null)
    this.#leaveGate({ passed: result.kind === 'sent' })
    return result
  }

  #buildNotification(reason: NotificationReason): Notification {
    const { externalUrl, log } = this.#deps
    const { sendResolved } = this.#destination.receiver
    const group = this.#group
    const snapshot = this.#withoutBacklogOfOthers(this.#snapshot)
    const notifiable = this.#notifiedAlerts(snapshot)
    return Object.freeze({
      groupKey: group.key,
      receiver: group.route.receiver,
      groupLabels: group.labels,
      routeLabels: this.#flush.routeLabels(group, notifiable),
      alerts: Object.freeze(sendResolved ? notifiable : notifiable.filter(({ status }) => status === 'firing')),
      reason,
      externalUrl,
      data: this.#storedData(reason),
      previousAtMs: this.#entry?.sentAtMs ?? null,
      repeatIntervalMs: repeatMs(group.route, log.retentionMs),
      nowMs: snapshot.atMs,
    })
  }

  /** A resolution never counts as repeated while the destination may believe that its alert fires. */
  #notifiedAlerts(snapshot: GroupSnapshot): NotifiedAlert[] {
    const destination = this.#destination
    let paged: ReadonlySet<bigint> | undefined
    return alertsToSend(snapshot).map((alert) => {
      const shown = notifiedAlert(alert, snapshot.atMs, this.#deps.incidents)
      if (!destination.resolutions.has(this.#group.key, shown)) return shown
      paged ??= destination.pagedHashes(this.#group)
      return paged.has(alert.identity.hash) ? shown : Object.freeze({ ...shown, isRepeatedResolution: true })
    })
  }

  /** What the integration has stored with its last notification. A new incident starts without it. */
  #storedData(reason: NotificationReason): ReceiverData {
    return reason === 'first notification' ? noData : (this.#entry?.data ?? noData)
  }

  /** Resolved alerts may stay in the group for days because another integration lacks them. This leaves them out. */
  #withoutBacklogOfOthers(snapshot: GroupSnapshot): GroupSnapshot {
    if (snapshot.resolved.length === 0) return snapshot
    const group = this.#group
    const ofOthers = this.#deps.undelivered.lackedByAny(group).difference(this.#destination.pagedHashes(group))
    const isRelevant = (alert: Alert): boolean =>
      !isResolved(alert, snapshot.atMs) || !ofOthers.has(alert.identity.hash)
    return { ...snapshot, notifiable: snapshot.notifiable.filter(isRelevant) }
  }

  /** The request is aborted at `endMs` or at shutdown. */
  async #request(notification: Notification, endMs: number): Promise<SendResult> {
    const { clock } = this.#deps
    const { ending } = this.#flush
    if (ending.isStopping)
      return { kind: 'failed', retry: true, reason: 'contextCanceled', message: 'the Alertmanager has stopped' }
    return sendWithin(this.#destination.receiver, notification, endMs - clock.monotonicMs(), clock, ending.abortSignal)
  }

  /** Whether a reload, a stop or a partition has made an attempt fail, which says nothing about the receiver. */
  #wasInterrupted(result: FailedResult): boolean {
    return (this.#flush.ending.isStopping && result.retry) || this.#hasRejoined()
  }

  // Recording ---------------------------------------------------------------------------------------------------------

  /** Records the result of an attempt. Before a retry, it also waits. */
  async #record(reason: NotificationReason, result: SendResult): Promise<Outcome | 'again'> {
    if (result.kind === 'failed') {
      // If the attempt has certainly failed during a partition, the round begins anew with the hive's state
      if (result.unsure !== true && this.#hasRejoined()) return 'again'
      return this.#recordFailure(result)
    }

    await this.#recordSuccess(reason, result)
    if (!this.#hasEndedAlerts) return 'settled'

    // This peer sends the resolution itself, and at once. The others may have forgotten the alerts, or their
    // resolution may have arrived before this page.
    this.#beginFrom({ ...this.#latest, monotonicMs: Math.floor(this.#deps.clock.monotonicMs()) })
    this.#attempts = new Attempts()
    this.#leaveTimeForAttempts()
    return 'again'
  }

  async #recordSuccess(reason: NotificationReason, { data, fallback }: SentResult): Promise<void> {
    const { events, logger, metrics } = this.#deps
    const { receiver, name } = this.#destination
    const group = this.#group
    const snapshot = this.#snapshot
    this.#destination.noteDelivered(group, snapshot)

    this.#recordIncidents({ outcome: 'sent', reason, error: fallback?.message ?? '' })
    await this.#recordInLog(data ?? this.#storedData(reason))
    this.#noteDecision('sent', fallback === undefined ? reason : afterFallback(reason, fallback.message))
    if (fallback !== undefined) metrics.fellBack(receiver, name.groupName, fallback)

    const mutedAlerts = new Set([...snapshot.inhibited, ...snapshot.silenced].map(({ alert }) => alert))
    events?.record(
      notified({
        group,
        groupId: events.idOf(group),
        alerts: alertsWantedBy(receiver, snapshot),
        muted: [...group.alerts()].filter(({ identity }) => mutedAlerts.has(identity)),
        reason,
        integration: name.integration,
        index: name.index,
        atMs: snapshot.atMs,
      }),
    )
    logger.debug({ ...this.#logFields, numAlerts: snapshot.notifiable.length }, 'Notify success')
  }

  /** All alerts are resolved, and the receiver wants no resolutions. */
  async #recordWithoutSending(reason: NotificationReason): Promise<Outcome> {
    await this.#recordInLog(this.#storedData(reason))
    this.#noteDecision('deduplicated', `${reason}, and send_resolved is false`)
    return 'settled'
  }

  #recordInLog(data: ReceiverData): Promise<void> {
    const { log, mutedInLog = false } = this.#deps
    const snapshot = this.#snapshot
    const { firing, resolved } = hashesOf(snapshot)

    // Followed alerts stay in `firing`, so that their resolution is sent. Those that are silenced but not acknowledged
    // are also put in `resolved`: an alert in both lists pages again when its silence ends (`openHashes` in reason.ts).
    const onlySilenced = new Set(snapshot.followed).difference(new Set(snapshot.acknowledged))
    const entry = {
      firing: BigUint64Array.from([...firing, ...snapshot.followed.map(({ identity }) => identity.hash)]),
      resolved: BigUint64Array.from([...resolved, ...Array.from(onlySilenced, ({ identity }) => identity.hash)]),
      data,
      ...(mutedInLog && { muted: mutedHashes(snapshot) }),
    }
    return this.#destination.log.record(this.#group.key, entry, logKeepMs(this.#group.route, log.retentionMs))
  }

  /** Also waits before the next attempt, if there is time for one. */
  async #recordFailure(result: FailedResult): Promise<Outcome | 'again'> {
    const { clock, random, logger } = this.#deps
    const { ending } = this.#flush
    const destination = this.#destination
    const attempts = this.#attempts
    this.#noteFailure(result.message)
    if (result.unsure === true && destination.receiver.sendResolved) destination.noteUnsure(this.#group, this.#snapshot)

    const isSameError = result.message === attempts.problem.message
    attempts.problem = result
    // An ended alert that the receiver refuses must not keep the group's later pages from it
    if (result.isContent === true && !result.retry) destination.forgetUndelivered(this.#group)
    if (!result.retry) return this.#giveUp(`${failedMessage}: another attempt would not help`)

    // If the receiver has asked for a pause, the gate delays all groups instead
    const isLimited = asksForPause(result)
    const waitMs = isLimited ? 0 : attempts.retryMs * (0.5 + random.next())
    const nextAttemptMs = clock.monotonicMs() + waitMs
    if (ending.isStopping || nextAttemptMs + attemptMsMin >= this.#endMs) return this.#giveUp()

    if (!isSameError) {
      const logFields = { ...this.#logFields, err: result.message, reason: result.reason }
      logger.warn(logFields, 'Notify attempt failed, will retry later')
    }
    if (isLimited) return 'again'

    attempts.retryMs = Math.min(attempts.retryMs * retryGrowth, retryMsMax)
    await ending.sleep(waitMs)
    return ending.isStopping ? this.#giveUp() : 'again'
  }

  #giveUpAtGate(): Outcome {
    if (this.#attempts.problem === tooLate && this.#destination.gate.isLimited) this.#attempts.problem = rateLimited
    this.#noteFailure(this.#attempts.problem.message)
    return this.#giveUp()
  }

  #giveUp(why = failedMessage): Outcome {
    const { deliveries, metrics, logger } = this.#deps
    const { receiver, name } = this.#destination
    const { isStopping } = this.#flush.ending
    const { message: err, reason } = this.#attempts.problem
    if (!isStopping) deliveries.gaveUp(receiver)
    metrics.failed(receiver, name.groupName, isStopping ? 'contextCanceled' : reason)
    logger.error({ ...this.#logFields, err, reason }, why)
    return 'failed'
  }

  #noteFailure(error: string): void {
    this.#deps.undelivered.noteFailure(this.#group, this.#snapshot.atMs)
    this.#noteDecision('failed', error)
    this.#recordIncidents({ outcome: 'failed', reason: '', error })
  }

  /** Adds the result of an attempt to the timelines of the alerts' incidents. */
  #recordIncidents(result: Pick<NotificationResult, 'outcome' | 'reason' | 'error'>): void {
    const { clock, incidents } = this.#deps
    const { receiver, name } = this.#destination
    incidents?.notified(alertsWantedBy(receiver, this.#snapshot), this.#snapshot.atMs, {
      atMs: clock.nowMs(),
      groupKey: this.#group.key,
      receiver: name.groupName,
      integration: `${name.integration}[${name.index}]`,
      ...result,
    })
  }

  /** Records why alerts were or were not sent, so that users can look it up. */
  #noteDecision(kind: DecisionKind, why: string): void {
    const { clock, decisions } = this.#deps
    const alerts = this.#snapshot.notifiable.map(({ identity }) => identity)
    decisions.note(this.#group.key, kind, clock.nowMs(), alerts, why, this.#destination.printedName)
  }

  /** A notification counts once, however many attempts it takes. */
  #countInMetrics(): void {
    const { receiver, name } = this.#destination
    if (!this.#attempts.isCountedInMetrics) this.#deps.metrics.attempted(receiver, name.groupName)
    this.#attempts.isCountedInMetrics = true
  }

  get #logFields(): Readonly<{ receiver: string; aggrGroup: string; attempts: number }> {
    return { receiver: this.#destination.printedName, aggrGroup: this.#group.key, attempts: this.#attempts.count }
  }
}

function asksForPause({ retry, waitMs, reason }: FailedResult): boolean {
  return retry && (waitMs !== undefined || reason === 'rateLimited')
}

const noData: ReceiverData = Object.freeze({})
