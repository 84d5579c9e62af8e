// Notifies one integration of a group. Before each attempt, the alerts are compared with the notification log again,
// because another peer may have sent the notification.
//
//   wait while a peer is sending ─▶ changed? ─▶ gate of the receiver ─▶ send ─▶ notification log
//     ▲                                                                  │ temporary failure
//     └─────────────────── wait, longer each time ───────────────────────┘
//
// Terms:
// - destination: one integration of a configured receiver, such as `slack[0]`. Its `Receiver` makes the requests.
// - flush: one pass of a group through the pipeline. A round is the attempts of one flush for one integration.
// - outcome of a round: `settled` if the receiver is up to date, `earlier` if only as of the first snapshot, or
//   `failed`. After `failed`, the pipeline keeps the group's resolved alerts for the next flush.
// - turn: each Alertmanager peer waits one peer timeout for each peer before it, so that only one of them sends.
// - lease: a peer's announcement that its request is still running (running-sends.ts).
// - gate: limits the concurrent requests to a receiver, and closes while the receiver asks for a pause (gate.ts).
// - followed alert: an acknowledged or silenced alert whose resolution must still be sent (group-snapshot.ts).
// - held alert: not resolved, but no sender or rule confirms that it still fires. It causes no repeats.
// - stopping: after a reload or at shutdown, all waits end and no attempt begins (ending.ts).
import { assert } from '../../../core/base/assert.ts'
import { Cancel } from '../../../core/base/cancel.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { isResolved, type Alert } from '../alerts/alert.ts'
import { notified } from '../events/event-data.ts'
import type {
  FailureReason,
  Fallback,
  Notification,
  NotificationReason,
  NotifiedAlert,
  Receiver,
  ReceiverData,
  SendResult,
} from '../notification.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import { standingOf, type LoggedNotification, type NotifiedReceiver } from '../shared-state.ts'
import { decide, hashesOf, notifiedHashes, type Decision, type Outcome } from './decide.ts'
import { afterFallback, type DecisionKind } from './decisions.ts'
import type { Destination } from './destination.ts'
import type { Ending } from './ending.ts'
import type { Gate } from './gate.ts'
import { forReceiver, mutedHashes, type GroupSnapshot } from './group-snapshot.ts'
import { turnMs, type NotificationResult, type PipelineDependencies } from './dependencies.ts'
import { lacksDigest } from './integration-log.ts'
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

type FailedResult = Extract<SendResult, { kind: 'failed' }>

/** Executes the templates of a route's labels. */
export type RouteLabels = (group: AlertGroup, alerts: readonly NotifiedAlert[]) => Labels

/** The attempts of one flush to notify a receiver. */
type Round = {
  readonly group: AlertGroup
  readonly destination: Destination
  readonly receiver: Receiver
  readonly name: NotifiedReceiver
  readonly gate: Gate
  /** The deadline of all attempts. The times of a round are on the monotonic clock. */
  endMs: number
  /** When the first attempt began; null before that. */
  startedMs: number | null
  /** When this round stops waiting for the requests of other peers, which may hang. */
  readonly peersUntilMs: number
  /** The group's alerts for this receiver, as of the latest decision. */
  snapshot: GroupSnapshot
  /** Whether `snapshot` has alerts as firing that have ended (undelivered.ts). */
  hasEndedAlerts: boolean
  attempts: number
  /** The standing's value when `snapshot` was taken. It changes when the node returns from a partition. */
  rejoinedMs: number | undefined
  /** Average wait before the next attempt. */
  retryMs: number
  /** What is reported if the round fails: the last attempt's error, or `tooLate` if there was no attempt. */
  problem: Problem
}

export class IntegrationNotifier {
  readonly #deps: PipelineDependencies
  readonly #routeLabels: RouteLabels
  readonly #ending: Ending

  constructor(deps: PipelineDependencies, routeLabels: RouteLabels, ending: Ending) {
    this.#deps = deps
    this.#routeLabels = routeLabels
    this.#ending = ending
  }

  /**
   * Notifies a receiver of a group, and tries again after failures for as long as the next flush allows.
   * @param first the snapshot before this peer waited for its turn; the same as `second` if it did not wait.
   * @param second the snapshot after that wait, whose alerts are sent.
   * @param snapshotAgain takes a snapshot that replaces `second` after a further wait, for a peer or at the gate.
   */
  async notify(
    group: AlertGroup,
    destination: Destination,
    first: GroupSnapshot,
    second: GroupSnapshot,
    snapshotAgain: () => GroupSnapshot,
  ): Promise<Outcome> {
    const { clock, metrics, peer } = this.#deps
    const { receiver, name, gate } = destination
    const endMs = clock.monotonicMs() + Math.max(group.route.groupIntervalMs, flushMsMin)
    const round: Round = {
      group,
      destination,
      receiver,
      name,
      gate,
      endMs,
      snapshot: second,
      hasEndedAlerts: false,
      startedMs: null,
      peersUntilMs: first.monotonicMs + this.#peersWaitMsMax(destination),
      attempts: 0,
      rejoinedMs: standingOf(peer).rejoinedMs,
      retryMs: firstRetryMs,
      problem: tooLate,
    }

    let latest = second
    let hasWaitedForTurn = first !== second
    let isCountedInMetrics = false
    // Whether this round has entered the gate. `refused`: the gate did not admit it in time.
    let admission: 'outside' | 'inside' | 'refused' = 'outside'
    try {
      for (;;) {
        if (this.#hasRejoined(round)) {
          if (admission === 'inside') gate.leave({ passed: false })
          admission = 'outside'
          await this.#waitForHive(round)
          if (this.#ending.isStopping) return 'failed'
          // The round begins anew, because the other peers have notified without this one's alerts
          latest = snapshotAgain()
          first = latest
          hasWaitedForTurn = false
        }

        if (admission === 'outside' && this.#untilPeersEndMs(round) > 0) {
          await this.#waitForPeers(round)
          if (this.#ending.isStopping) return 'failed'
          latest = snapshotAgain()
        }

        const { decision, entry } = this.#decide(round, first, latest, hasWaitedForTurn)
        // `hold`: only a repeat of held alerts is due. `end`: nothing is due, or it is left to the next flush.
        if (decision.kind === 'hold' || decision.kind === 'end') {
          const outcome = this.#endWithoutSending(round, decision)
          if (outcome === 'settled') await this.#extendLogEntry(round, entry)
          return outcome
        }

        const standing = standingOf(peer)
        if (standing.kind === 'leave-to-others') {
          this.#noteDecision(round, 'held', standing.reason)
          return 'failed'
        }

        const { attempts, snapshot } = round
        if (destination.redirects.isWaiting(group.key, snapshot)) {
          this.#noteDecision(round, 'held', redirectedReason)
          return 'failed'
        }

        if (!isCountedInMetrics) metrics.attempted(receiver, name.groupName)
        isCountedInMetrics = true
        const { reason } = decision
        // What the integration has stored with its last notification. A new incident starts without it.
        const data = reason === 'first notification' ? noData : (entry?.data ?? noData)
        // All alerts are resolved, and the receiver wants no resolutions: only the log is updated
        if (decision.kind === 'record') {
          await this.#recordInLog(round, data)
          this.#noteDecision(round, 'deduplicated', `${reason}, and send_resolved is false`)
          return 'settled'
        }

        // A refusal by the gate is a failure only now that a new decision has found the notification still due
        if (admission === 'refused') {
          if (round.problem === tooLate && gate.isLimited) round.problem = rateLimited
          this.#noteFailure(round, round.problem.message)
          return this.#giveUp(round, failedMessage)
        }
        if (admission === 'outside') {
          const sinceMs = clock.monotonicMs()
          const isRetry = attempts > 0
          const isAdmitted = await gate.enter(round.endMs - attemptMsMin, isRetry)
          admission = isAdmitted ? 'inside' : 'refused'
          const waitedMs = clock.monotonicMs() - sinceMs
          if (waitedMs >= staleMs) latest = snapshotAgain()
          // The notification log may have changed during the wait, so decide again
          if (waitedMs > 0 || admission === 'refused') continue
        }

        const result = await this.#attempt(round, this.#buildNotification(round, reason, data, entry))
        admission = 'outside' // `#attempt` has left the gate
        // If the attempt has certainly failed during a partition, the round begins anew with the hive's state
        const hasCertainlyFailed = result.kind === 'failed' && result.unsure !== true
        if (hasCertainlyFailed && this.#hasRejoined(round)) continue

        const outcome =
          result.kind === 'sent'
            ? await this.#afterSuccess(round, reason, result.data ?? data, result.fallback)
            : await this.#afterFailure(round, result)
        if (result.kind === 'sent' && round.hasEndedAlerts) {
          // This peer sends the resolution itself, and at once. The others may have forgotten the alerts, or their
          // resolution may have arrived before this page.
          latest = { ...latest, monotonicMs: Math.floor(clock.monotonicMs()) }
          first = latest
          isCountedInMetrics = false
          this.#beginNextNotification(round)
        } else if (outcome !== 'again') return outcome
      }
    } finally {
      if (admission === 'inside') gate.leave({ passed: false })
    }
  }

  #beginNextNotification(round: Round): void {
    round.endMs = Math.max(round.endMs, this.#deps.clock.monotonicMs() + flushMsMin)
    round.startedMs = null
    round.attempts = 0
    round.retryMs = firstRetryMs
    round.problem = tooLate
  }

  /**
   * Compares the group with the notification log, to which another peer may have added since the last decision.
   * Updates `round.snapshot`, and also returns the receiver's log entry.
   */
  #decide(
    round: Round,
    first: GroupSnapshot,
    latest: GroupSnapshot,
    hasWaitedForTurn: boolean,
  ): Readonly<{ decision: Decision; entry: LoggedNotification | null }> {
    const { log, peer } = this.#deps
    const { group, destination, receiver, attempts } = round
    const entry = destination.log.lookUp(group.key)
    if (entry !== null) this.#noteLoggedDelivery(receiver, entry)
    const unsure = destination.unsure(group)
    const believedFiring = notifiedHashes(entry, unsure)
    const due = destination.withUndelivered(group, latest, entry)
    round.hasEndedAlerts = due !== latest
    round.snapshot = forReceiver(due, believedFiring)

    const decision = decide({
      first: forReceiver(destination.withUndelivered(group, first, entry), believedFiring),
      snapshot: round.snapshot,
      entry,
      unsure,
      unshared: destination.unshared(group),
      attempts,
      staysOpen: round.snapshot.acknowledged.length > 0,
      sendResolved: receiver.sendResolved,
      repeatIntervalMs: repeatMs(group.route, log.retentionMs),
      // The earlier peers have the same alerts, so this peer has nothing to add if one of them has notified
      isBackup: hasWaitedForTurn && peer.sharesAlerts === true,
    })
    return { decision, entry }
  }

  /** A failure of this peer is over if another one has delivered since. */
  #noteLoggedDelivery(receiver: Receiver, { firing, resolved, sentMonotonicMs }: LoggedNotification): void {
    const { clock, deliveries } = this.#deps
    // Without `send_resolved`, a resolution is logged although nothing was sent
    const hasSentResolution = resolved.length > 0 && receiver.sendResolved
    if (firing.length === 0 && !hasSentResolution) return
    const nowMs = clock.nowMs()
    const ageMs = clock.monotonicMs() - sentMonotonicMs
    deliveries.sentByPeer(receiver, nowMs - ageMs)
  }

  /** Handles a decision to send nothing, and returns the outcome of the round. */
  #endWithoutSending(round: Round, decision: Extract<Decision, { kind: 'hold' | 'end' }>): Outcome {
    const { group, destination, gate, snapshot } = round
    if (decision.kind === 'hold') {
      this.#noteDecision(round, 'held', unconfirmedReason)
      return 'settled'
    }

    // A followed alert that a failed attempt may have delivered still needs its resolution, so its record is then kept
    if (decision.outcome === 'settled' && snapshot.followed.length === 0) destination.forgetUnsure(group)

    // Another peer has just notified (`byOther`) this rate-limited receiver, and is sending as fast as allowed. This
    // peer pauses for a turn, because the receiver would sometimes get duplicates if both sent.
    if (decision.byOther && gate.isLimited && this.#deps.peer.position() > 0) gate.close(turnMs(this.#deps))
    if (snapshot.notifiable.length > 0) this.#noteDecision(round, 'deduplicated', decision.why)
    return decision.outcome
  }

  /**
   * How long after the start of a flush this peer sends although another one's request is still running: when
   * Alertmanager would, unless the receiver is known to be slower. The first peer waits as long as the second.
   */
  #peersWaitMsMax({ requestTimes }: Destination): number {
    const { peer, peerTimeoutMs } = this.#deps
    return Math.max(1, peer.position()) * Math.max(peerTimeoutMs, requestTimes.expectedMs)
  }

  /**
   * The time until no other peer is sending this notification any more, plus `extraMs`, but at most until
   * `peersUntilMs`. Not positive if that has passed.
   */
  #untilPeersEndMs({ group, destination, peersUntilMs }: Round, extraMs = 0): number {
    const { clock, sends } = this.#deps
    const leaseEndsMs = sends?.leasesOf(sendKey(group, destination)).values() ?? []
    const lastEndMs = [...leaseEndsMs].reduce((latestMs, endMs) => Math.max(latestMs, endMs), -Infinity)
    return Math.min(lastEndMs + extraMs, peersUntilMs) - clock.monotonicMs()
  }

  /**
   * Waits until no other peer is sending this notification, and extends the round's deadline by that time. All waiting
   * peers see a lease end at once. So each adds a short turn, in which a peer before it can take the next lease.
   */
  async #waitForPeers(round: Round): Promise<void> {
    const { clock, peer } = this.#deps
    const sinceMs = clock.monotonicMs()
    const extraMs = turnMs(this.#deps) / shortTurnsPerTurn
    this.#noteDecision(round, 'waiting', 'another peer is still sending')
    let waitMs = this.#untilPeersEndMs(round, extraMs)
    while (waitMs > 0 && !this.#ending.isStopping) {
      await this.#ending.sleep(Math.ceil(waitMs))
      waitMs = this.#untilPeersEndMs(round, extraMs)
    }
    await this.#ending.waitUnlessStopped(peer.settled)
    round.endMs += clock.monotonicMs() - sinceMs
  }

  /** Whether the round's snapshot may be from a time in which this node was cut off from its hive. */
  #hasRejoined(round: Round): boolean {
    const { isRejoining, rejoinedMs } = standingOf(this.#deps.peer)
    return isRejoining || rejoinedMs !== round.rejoinedMs
  }

  /** Waits until this node has the hive's alerts and silences, and leaves time for another attempt. */
  async #waitForHive(round: Round): Promise<void> {
    const { clock, peer } = this.#deps
    const standing = standingOf(peer)
    round.rejoinedMs = standing.rejoinedMs
    if (standing.kind !== 'ready' && standing.isRejoining) this.#noteDecision(round, 'held', standing.reason)
    await this.#ending.waitUnlessStopped(peer.settled)
    round.endMs = Math.max(round.endMs, clock.monotonicMs() + flushMsMin)
  }

  /** Sends a notification through the gate of its receiver, and closes the gate if the receiver asks for a pause. */
  async #attempt(round: Round, notification: Notification): Promise<SendResult> {
    const { clock, metrics, sends, peerTimeoutMs } = this.#deps
    const { group, destination, receiver, name, gate, snapshot, endMs } = round
    assert(snapshot.notifiable.length > 0, 'a notification has no alerts')
    const startedMs = clock.monotonicMs()
    round.startedMs ??= startedMs

    // The delivery log tells users whether an integration is failing
    const delivery = this.#deps.deliveries.begin(receiver)
    const allowedMs = destination.requestTimes.allowedMs(notification.repeatIntervalMs)
    const request = this.#send(receiver, notification, Math.max(endMs, round.startedMs + allowedMs))
    // After a whole turn of failed attempts, this peer takes no more leases, so that the next peer can try
    const takesLease = startedMs - round.startedMs < peerTimeoutMs
    // `sends` is absent without peers
    const result = await (sends?.track(sendKey(group, destination), request, takesLease) ?? request)
    round.attempts++

    if (result.kind === 'sent') delivery.succeeded()
    else if (!this.#wasInterrupted(round, result)) delivery.failed(result.message)
    const durationMs = clock.monotonicMs() - startedMs
    destination.requestTimes.note(result, durationMs)
    if (result.kind === 'sent') destination.redirects.delivered()
    else if (result.isRedirected === true) {
      const isFiring = [...group.alerts()].some((alert) => !isResolved(alert, snapshot.atMs))
      destination.redirects.add(group.key, snapshot, notification.repeatIntervalMs, isFiring)
    }
    metrics.requested(receiver, name.groupName, durationMs / 1000, result.kind === 'failed')

    if (result.kind === 'failed' && asksForPause(result)) gate.close(result.waitMs ?? null)
    gate.leave({ passed: result.kind === 'sent' })
    return result
  }

  /** Whether a reload, a stop or a partition has made an attempt fail, which says nothing about the receiver. */
  #wasInterrupted(round: Round, result: FailedResult): boolean {
    return (this.#ending.isStopping && result.retry) || this.#hasRejoined(round)
  }

  /** Waits before the next attempt if there is time for one. */
  async #afterFailure(round: Round, result: FailedResult): Promise<Outcome | 'again'> {
    const { clock, random, logger } = this.#deps
    const { group, destination, receiver, endMs, attempts, retryMs } = round
    this.#noteFailure(round, result.message)
    if (result.unsure === true && receiver.sendResolved) destination.noteUnsure(group, round.snapshot)

    const isSameError = result.message === round.problem.message
    round.problem = result
    // An ended alert that the receiver refuses must not keep the group's later pages from it
    if (result.isContent === true && !result.retry) destination.forgetUndelivered(group)
    if (!result.retry) return this.#giveUp(round, `${failedMessage}: another attempt would not help`)

    // if the receiver has asked for a pause, the gate delays all groups instead
    const isLimited = asksForPause(result)
    const waitMs = isLimited ? 0 : retryMs * (0.5 + random.next())
    if (this.#ending.isStopping) return this.#giveUp(round, failedMessage)
    const nextAttemptMs = clock.monotonicMs() + waitMs
    if (nextAttemptMs + attemptMsMin >= endMs) return this.#giveUp(round, failedMessage)

    if (!isSameError) {
      const logFields = { receiver: destination.printedName, aggrGroup: group.key, attempts, err: result.message }
      logger.warn({ ...logFields, reason: result.reason }, 'Notify attempt failed, will retry later')
    }
    if (isLimited) return 'again'

    round.retryMs = Math.min(retryMs * retryGrowth, retryMsMax)
    await this.#ending.sleep(waitMs)
    return this.#ending.isStopping ? this.#giveUp(round, failedMessage) : 'again'
  }

  #giveUp({ destination, receiver, name, group, attempts, problem }: Round, why: string): Outcome {
    const { deliveries, metrics, logger } = this.#deps
    if (!this.#ending.isStopping) deliveries.gaveUp(receiver)
    metrics.failed(receiver, name.groupName, this.#ending.isStopping ? 'contextCanceled' : problem.reason)
    const { message: err, reason } = problem
    logger.error({ receiver: destination.printedName, aggrGroup: group.key, attempts, err, reason }, why)
    return 'failed'
  }

  #noteFailure(round: Round, error: string): void {
    this.#deps.undelivered.noteFailure(round.group, round.snapshot.atMs)
    this.#noteDecision(round, 'failed', error)
    this.#recordIncidents(round, { outcome: 'failed', reason: '', error })
  }

  /** Adds the result of an attempt to the timelines of the alerts' incidents. */
  #recordIncidents(
    round: Round,
    { outcome, reason, error }: Pick<NotificationResult, 'outcome' | 'reason' | 'error'>,
  ): void {
    const { clock, incidents } = this.#deps
    const { group, receiver, name, snapshot } = round
    if (incidents === undefined) return
    const alerts = alertsWantedBy(receiver, snapshot)
    const integration = `${name.integration}[${name.index}]`
    const result = {
      atMs: clock.nowMs(),
      groupKey: group.key,
      receiver: name.groupName,
      integration,
      outcome,
      reason,
      error,
    }
    incidents.notified(alerts, snapshot.atMs, result)
  }

  /** Records why alerts were or were not sent, so that users can look it up. */
  #noteDecision({ group, destination, snapshot }: Round, kind: DecisionKind, why: string): void {
    const { clock, decisions } = this.#deps
    const alerts = snapshot.notifiable.map(({ identity }) => identity)
    decisions.note(group.key, kind, clock.nowMs(), alerts, why, destination.printedName)
  }

  /**
   * Extends the life of a log entry that has firing alerts and would expire before the next flush. Usually a repeat
   * renews the entry, but not if its alerts are held or the clock has stepped ahead. Without the entry, the alerts
   * would be notified as new, or their resolution would be lost. Also adds the digest to an entry that lacks it.
   */
  async #extendLogEntry(
    { group: { route }, destination, receiver, snapshot }: Round,
    entry: LoggedNotification | null,
  ): Promise<void> {
    const { clock, log } = this.#deps
    if (entry === null || entry.firing.length === 0) return

    // Followed alerts are never repeated, so their entry gets a margin, to outlast a muted weekend or a downtime
    const marginMs = snapshot.followed.length > 0 ? log.retentionMs : 0
    const remainingMs = entry.expiresAtMs - clock.nowMs()
    if (remainingMs >= nextFlushMsMax(route) + marginMs && !lacksDigest(entry, receiver)) return
    await destination.log.amend(entry, logKeepMs(route, log.retentionMs) + marginMs)
  }

  #recordInLog({ group, destination, snapshot }: Round, data: ReceiverData): Promise<void> {
    const { log, mutedInLog = false } = this.#deps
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
    return destination.log.record(group.key, entry, logKeepMs(group.route, log.retentionMs))
  }

  /** @param fallback why the receiver got plain text instead of the configured message, if it did. */
  async #afterSuccess(
    round: Round,
    reason: NotificationReason,
    data: ReceiverData,
    fallback?: Fallback,
  ): Promise<Outcome> {
    const { events, logger, metrics } = this.#deps
    const { group, destination, receiver, name, snapshot, attempts } = round
    destination.noteDelivered(group, snapshot)

    this.#recordIncidents(round, { outcome: 'sent', reason, error: fallback?.message ?? '' })
    await this.#recordInLog(round, data)
    this.#noteDecision(round, 'sent', fallback === undefined ? reason : afterFallback(reason, fallback.message))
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
    logger.debug(
      { receiver: destination.printedName, aggrGroup: group.key, attempts, numAlerts: snapshot.notifiable.length },
      'Notify success',
    )
    return 'settled'
  }

  #buildNotification(
    { group, destination, receiver, snapshot }: Round,
    reason: NotificationReason,
    data: ReceiverData,
    previous: LoggedNotification | null,
  ): Notification {
    const relevant = this.#withoutBacklogOfOthers(group, destination, snapshot)
    const notifiable = alertsToSend(relevant).map((alert) => notifiedAlert(alert, snapshot.atMs, this.#deps.incidents))
    const alerts = Object.freeze(
      receiver.sendResolved ? notifiable : notifiable.filter(({ status }) => status === 'firing'),
    )
    return Object.freeze({
      groupKey: group.key,
      receiver: group.route.receiver,
      groupLabels: group.labels,
      routeLabels: this.#routeLabels(group, notifiable),
      alerts,
      reason,
      externalUrl: this.#deps.externalUrl,
      data,
      previousAtMs: previous?.sentAtMs ?? null,
      repeatIntervalMs: repeatMs(group.route, this.#deps.log.retentionMs),
      nowMs: snapshot.atMs,
    })
  }

  /** Resolved alerts may stay in the group for days because another integration lacks them. This leaves them out. */
  #withoutBacklogOfOthers(group: AlertGroup, destination: Destination, snapshot: GroupSnapshot): GroupSnapshot {
    if (snapshot.resolved.length === 0) return snapshot
    const ofOthers = this.#deps.undelivered.lackedByAny(group).difference(destination.pagedHashes(group))
    const isRelevant = (alert: Alert): boolean =>
      !isResolved(alert, snapshot.atMs) || !ofOthers.has(alert.identity.hash)
    return { ...snapshot, notifiable: snapshot.notifiable.filter(isRelevant) }
  }

  /** Makes one attempt, which is aborted at `endMs` or at shutdown. */
  async #send(receiver: Receiver, notification: Notification, endMs: number): Promise<SendResult> {
    const { clock } = this.#deps
    if (this.#ending.isStopping)
      return { kind: 'failed', retry: true, reason: 'contextCanceled', message: 'the Alertmanager has stopped' }
    const cancellation = new Cancel()
    const end = (): void => cancellation.cancel()
    const timer = clock.after(endMs - clock.monotonicMs(), end)
    this.#ending.abortSignal.addEventListener('abort', end)
    try {
      return await receiver.send(notification, cancellation)
    } finally {
      timer.cancel()
      this.#ending.abortSignal.removeEventListener('abort', end)
    }
  }
}

/** Identifies the notifications of one group to one integration, for other peers. */
function sendKey({ key }: AlertGroup, { printedName }: Destination): string {
  return `${printedName} ${key}`
}

function asksForPause({ retry, waitMs, reason }: FailedResult): boolean {
  return retry && (waitMs !== undefined || reason === 'rateLimited')
}

const noData: ReceiverData = Object.freeze({})
