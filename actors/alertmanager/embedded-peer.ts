// The peer of an Alertmanager inside a server. It decides when the alerts in memory can be trusted:
//
//   notifications wait   after a start, a stall or a partition, until the other nodes of a hive have sent their state;
//                        and while the node waits in a minority
//   alerts are renewed   until the server's rules run, and while a node that may be evaluating rules cannot be reached
//
// The peer is "settling" while notifications wait. Renewing postpones the expiry of alerts, so that their senders have
// time to repeat them. A stall is a pause of this process, and a freeze is a stall of a minute or more.
//
// Peers notify in the order of their names, each one peer timeout (a "turn") after the previous.
//
// If --alertmanager.cluster.listen-address is set too, a node has the same name in the hive and in that gossip cluster,
// and the members of both form one order.
import { manualTopics } from '../../protocols/http/manual-topics.ts'
import { HivePeer, type GossipHive } from '../../cluster/shared-state/hive-peer.ts'
import { holdMsMax, type NotificationHold } from '../../cluster/shared-state/rejoin.ts'
import { gossipGauges } from '../../cluster/gossip/metrics.ts'
import { newName } from '../../cluster/gossip/peer.ts'
import type { DurableAlerts } from '../../src/alerting/alertmanager/alerts/durable-alerts.ts'
import type { RunningSends } from '../../src/alerting/alertmanager/notifying/running-sends.ts'
import { confirmationMsMax } from '../../src/alerting/alertmanager/notifying/unconfirmed.ts'
import { lonePeer, type Member, type Peer, type Standing } from '../../src/alerting/alertmanager/shared-state.ts'
import type { GossipedState } from '../../src/alerting/alertmanager/state-options.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { compareText } from '../../src/core/model/labels.ts'
import { untilSecond, type Clock, type Timer } from '../../src/core/ports/clock.ts'
import { StallDetector } from '../../src/core/ports/stall-detector.ts'
import type { Random } from '../../src/core/ports/random.ts'
import type { Notices } from '../../src/alerting/alertmanager/storage-problems.ts'

export type EmbeddedPeerDependencies = Readonly<{
  /** The peer in Alertmanager's own protocol, or `lonePeer` if there is no gossip cluster. */
  gossip: Peer
  /** Null outside of a hive. */
  hive: GossipHive | null
  /**
   * Whether alerts that were notified before this start may be missing from the disk. Notifications then wait until the
   * rules have found these alerts.
   */
  lacksAlerts: boolean
  sends: Pick<RunningSends, 'isSending'>
  clock: Clock
  random: Random
  logger: Logger
  metrics: MetricsRegistry
  notices?: Notices | undefined
}>

const pollEveryMs = 1_000
/** If no poll ran for this long, the process was suspended or its clock was set. */
const stallMs = 3_000
/**
 * A stall of this length is a freeze. Rules must then confirm the stored alerts, as after a start
 * (src/alerting/alertmanager/notifying/unconfirmed.ts). After a shorter stall, rules do not send their alerts again, so
 * waiting for a confirmation would only delay pages.
 */
const freezeMs = 60_000
/** Stalls restart settling at most this often, because exchanging all states can itself stall an overloaded node. */
const reconnectEveryMs = 60_000
/** How long notifications wait for nodes that do not respond. */
const settleMsMax = 15_000
/**
 * Peers up to this position wait one turn for each earlier peer. All later peers share one more turn, because they are
 * needed only if all of the first peers fail.
 */
const wholeTurns = 2
const leavingReason = 'this node is no longer in service, so the members of its hive notify'
const rejoiningReason = "this node was cut off, and first fetches the hive's silences"
const minorityReason =
  'this node reaches fewer than half of the members, and has --cluster.minority=wait or another secret'
const absentNotice =
  'Some nodes lack --alertmanager.config.file: the alerts of their rule groups do not reach this Alertmanager.'
const failingNotice =
  'Cannot get the Alertmanager state of some running nodes: silenced alerts may notify, and notifications may repeat.'
const outsideNotice =
  'This node has left its hive, so its silences, alerts and incidents may be outdated. Use another node.'

export class EmbeddedPeer implements Peer {
  readonly name: string
  readonly #deps: EmbeddedPeerDependencies
  #alerts: DurableAlerts | null = null
  /**
   * Exchanges states with the other nodes; null outside of a hive. It lists a node as `down` until the two have
   * exchanged their states, and as `absent` if the node has no Alertmanager.
   */
  #hivePeer: HivePeer | null = null
  /** Null before `start` and after `close`. */
  #timer: Timer | null = null
  readonly #stalls: StallDetector
  /** From when `settleMsMax` counts, on the monotonic clock. -Infinity if settling does not wait for all nodes. */
  #settlingSinceMs: number
  /** The earliest end of settling, on the monotonic clock. With `lacksAlerts`, Infinity until the rules start. */
  #settleNotBeforeMs: number
  /** Notifications wait for this promise. Null once the peer has settled. */
  #settling: PromiseWithResolvers<void> | null = Promise.withResolvers()
  /**
   * After each partition, notifications wait for the other nodes' silences: a hold (cluster/shared-state/rejoin.ts).
   * This is the last hold that ended.
   */
  #endedHold: NotificationHold | null = null
  /** The hold for which settling has last restarted. */
  #seenHold: NotificationHold | null = null
  /** The wall time at which settling last restarted. */
  #reconnectedWallMs = -Infinity
  /**
   * The addresses of nodes that were already unreachable before a short stall. Settling does not wait for them, or a
   * dead machine would delay notifications after every stall.
   */
  #unawaitedAddresses: readonly string[] = []
  /** The wall time of the start, or of the end of the last freeze. */
  #resumedMs: number
  /** Until when rules may confirm the stored alerts, on the monotonic clock. */
  #confirmingUntilMs = Infinity
  #areRulesRunning = false
  #showsOutsideNotice = false
  /** For each notice, the addresses of the nodes that it was last shown for, joined by commas. */
  readonly #reportedNodes = new Map<string, string>()

  constructor(deps: EmbeddedPeerDependencies) {
    const { gossip, hive, clock, random } = deps
    this.#deps = deps
    // Without a gossip cluster, `gossip.name` is empty. Only a node of a hive needs a name then
    const needsName = !gossip.name && hive !== null
    this.name = needsName ? newName(clock.nowMs(), random) : gossip.name

    this.#stalls = new StallDetector(clock)
    this.#stalls.mark()
    this.#resumedMs = clock.nowMs()
    this.#settlingSinceMs = clock.monotonicMs()
    this.#settleNotBeforeMs = deps.lacksAlerts ? Infinity : 0
  }

  /** @param otherStates what the nodes of a hive share besides the alerts. */
  start(alerts: DurableAlerts, otherStates: readonly GossipedState[]): void {
    const { gossip, hive, sends, clock, metrics } = this.#deps
    this.#alerts = alerts
    // Names sort by the start of the process, so a node that restarts becomes the last to notify, and the first one
    // rarely changes
    const hivePeer = hive === null ? null : new HivePeer(this.name, hive, [alerts, ...otherStates], clock)
    this.#hivePeer = hivePeer
    const mayNotify = (): boolean => !this.#isLeaving || sends.isSending || hivePeer!.isSending
    hive?.membership.leavingNodes.attachAlertmanager(mayNotify)

    if (hivePeer !== null && gossip === lonePeer) {
      const countMissing = (): number => this.missing().length
      gossipGauges(metrics, {
        members: () => this.members().length,
        failed: countMissing,
        queued: () => hivePeer.queued,
        name: this.name,
        position: () => this.position(),
        health: countMissing,
      })
    }

    // The first poll is delayed, so that the server can add the saved configurations, whose inhibitions also apply to
    // the restored alerts
    this.#timer = clock.after(pollEveryMs, () => this.#poll())
  }

  rulesStarted(evaluationIntervalMs: number): void {
    this.#areRulesRunning = true
    this.#confirmingUntilMs = this.#deps.clock.monotonicMs() + confirmationMsMax
    // Leave the rules time for one evaluation, which finds the missing alerts
    if (this.#deps.lacksAlerts)
      this.#settleNotBeforeMs = this.#deps.clock.monotonicMs() + settleMsMax + evaluationIntervalMs
    this.#alerts?.renew()
    this.#poll()
  }

  /** Resolves when notifications may be sent. */
  get settled(): Promise<void> {
    // A group may be due before the next regular poll has noticed that settling must restart
    if (this.#stalls.hasStalled(stallMs) || this.#mustNotNotify || this.#hasUnseenHold) this.#poll()
    return Promise.all([this.#settling?.promise, this.#deps.gossip.settled]).then(() => {})
  }

  standing(): Standing {
    const { hive, clock } = this.#deps
    const facts = {
      isCutOff: hive?.rejoin?.isCutOff === true,
      isRejoining: this.#isRejoining,
      rejoinedMs: this.#lastHold?.startMs,
      reconnectedMs: this.#hivePeer?.reconnectedMs ?? -Infinity,
      hasAllNodes: this.#hivePeer === null || this.#hivePeer.addresses('down').length === 0,
      waitsInMinority: hive?.membership.minority?.mayWait === true,
      isLockedOut: hive?.membership.minority?.isLockedOut === true,
      resumedMs: clock.monotonicMs() < this.#confirmingUntilMs ? this.#resumedMs : undefined,
    }

    // The hive might not learn the result of a request. Its members have the same alerts, and notify instead
    if (this.#isLeaving || this.#isOutsideHive) return { kind: 'leave-to-others', reason: leavingReason, ...facts }
    if (this.#isRejoining) return { kind: 'hold', reason: rejoiningReason, ...facts }
    if (this.#isWaitingInMinority) return { kind: 'hold', reason: minorityReason, ...facts }
    return { kind: 'ready', ...facts }
  }

  get #lastHold(): NotificationHold | null {
    return this.#deps.hive?.rejoin?.lastHold ?? null
  }

  /** Whether a partition has ended for which settling has not restarted yet. */
  get #hasUnseenHold(): boolean {
    return this.#lastHold !== this.#seenHold
  }

  get #isWaitingInMinority(): boolean {
    return this.#deps.hive?.membership.minority?.isWaiting === true
  }

  /** Whether this node was drained, or another process has taken its place. The hive then ignores its state. */
  get #isOutsideHive(): boolean {
    return this.#hivePeer?.isMember === false
  }

  /** Whether this node's drain ends as soon as its running requests have ended. */
  get #isLeaving(): boolean {
    const membership = this.#deps.hive?.membership
    return membership?.leavingNodes.has(membership.number) === true
  }

  get #mustNotNotify(): boolean {
    return this.#isOutsideHive || this.#isWaitingInMinority
  }

  /** Whether the hold after the last partition still lasts. */
  get #isRejoining(): boolean {
    return this.#lastHold !== this.#endedHold
  }

  #poll(): void {
    if (this.#timer === null) return
    const { clock } = this.#deps
    const alerts = this.#alerts!
    const hive = this.#hivePeer
    const nowMs = clock.monotonicMs()

    const hasStalled = this.#stalls.hasStalled(stallMs)
    const wasFrozen = this.#stalls.hasStalled(freezeMs)
    if (wasFrozen) {
      this.#resumedMs = clock.nowMs()
      this.#confirmingUntilMs = nowMs + confirmationMsMax
    }

    this.#stalls.mark()
    this.#timer.cancel()
    this.#timer = clock.after(untilSecond(clock, pollEveryMs), () => this.#poll())

    // Do not end expired alerts just after a stall: their senders could not repeat them during the stall, and an ended
    // alert cannot be renewed.
    if (!hasStalled) alerts.endExpired()
    if (hasStalled || !this.#areRulesRunning || hive?.mayMissAlerts === true) alerts.renew()

    this.#restartSettlingIfNeeded(nowMs, hasStalled, wasFrozen)
    this.#restartSettlingAfterPartition()
    hive?.poll()
    if (hive !== null) this.#reportProblems(hive)
    this.#endSettlingIfReady(nowMs)
  }

  /** Settling begins again after a stall, and when this node must not notify. */
  #restartSettlingIfNeeded(nowMs: number, hasStalled: boolean, wasFrozen: boolean): void {
    const hive = this.#hivePeer
    const wallMs = this.#deps.clock.nowMs()
    const mayReconnect = Math.abs(wallMs - this.#reconnectedWallMs) >= reconnectEveryMs
    const hasSettled = this.#settling === null
    const mustSettle = (hasStalled && mayReconnect) || this.#mustNotNotify
    if (hasSettled && mustSettle) {
      this.#settling = Promise.withResolvers()
      this.#settlingSinceMs = nowMs
      this.#reconnectedWallMs = wallMs
      this.#unawaitedAddresses = hive !== null && !this.#mustNotNotify && !wasFrozen ? hive.addresses('down') : []
      hive?.reconnect()
    }
    // A node that is taken back, or is no longer in a minority, waits like one that starts
    if (this.#mustNotNotify) this.#settlingSinceMs = nowMs
  }

  #restartSettlingAfterPartition(): void {
    if (!this.#hasUnseenHold) return
    this.#seenHold = this.#lastHold
    this.#settling ??= Promise.withResolvers()
    // The hold has a deadline of its own, and does not wait for all nodes
    this.#settlingSinceMs = -Infinity
    this.#hivePeer?.reconnect()
  }

  /** Whether the hold after a partition must go on, because no node has sent its state yet. */
  #mustHoldAfterPartition(nowMs: number): boolean {
    const hold = this.#lastHold
    if (hold === null || !this.#isRejoining) return false
    if (nowMs - hold.startMs >= holdMsMax) return false
    const hive = this.#hivePeer!
    return hive.addresses('up').length === 0 && hive.addresses('down').length > 0
  }

  /** Settling ends when all awaited nodes have sent their state, or after `settleMsMax`. */
  #endSettlingIfReady(nowMs: number): void {
    if (this.#awaitsOtherNodes(nowMs) || nowMs < this.#settleNotBeforeMs || this.#mustHoldAfterPartition(nowMs)) return
    this.#endedHold = this.#lastHold
    this.#settling?.resolve()
    this.#settling = null
  }

  #awaitsOtherNodes(nowMs: number): boolean {
    const hive = this.#hivePeer
    if (hive === null) return false

    const lacksSomeState = hive.addresses('down').some((address) => !this.#unawaitedAddresses.includes(address))
    const hasTimedOut = nowMs - this.#settlingSinceMs >= settleMsMax
    return this.#mustNotNotify || (lacksSomeState && !hasTimedOut)
  }

  #reportProblems(hive: HivePeer): void {
    // Not logged, because a drain is no fault
    if (this.#isOutsideHive !== this.#showsOutsideNotice) {
      this.#showsOutsideNotice = this.#isOutsideHive
      if (this.#isOutsideHive) this.#deps.notices?.add(outsideNotice, [this.name], manualTopics.alertmanagerInHive)
      else this.#deps.notices?.remove(outsideNotice)
    }

    const absentNodes = hive.addresses('absent')
    this.#report(absentNotice, absentNodes, absentNodes)

    const failingNodes = hive.failingNodes(settleMsMax)
    const addresses = failingNodes.map(({ address }) => address)
    const causes = failingNodes.map(({ address, cause }) => `${address}: ${cause}`)
    this.#report(failingNotice, addresses, causes)
  }

  /** Shows and logs a notice whenever its nodes change. */
  #report(notice: string, nodes: readonly string[], details: readonly string[]): void {
    if (nodes.join() === (this.#reportedNodes.get(notice) ?? '')) return
    this.#reportedNodes.set(notice, nodes.join())
    const { logger, notices } = this.#deps
    if (nodes.length === 0) return notices?.remove(notice)
    notices?.add(notice, details, manualTopics.alertmanagerInHive)
    logger.warn({ nodes: details.join() }, notice)
  }

  /** Whether all peers have the same alerts: only those in the hive exchange them, and gossip peers do not. */
  get sharesAlerts(): boolean {
    return this.#hivePeer !== null && this.members().length === this.#hivePeer.members().length
  }

  status(): ReturnType<Peer['status']> {
    const status = this.#deps.gossip.status()
    if (this.#hivePeer === null) return status
    const isSettling = this.#settling !== null || this.#isRejoining || status === 'settling'
    return isSettling ? 'settling' : 'ready'
  }

  members(): readonly Member[] {
    const hiveAndGossipMembers = [...(this.#hivePeer?.members() ?? []), ...this.#deps.gossip.members()]
    const byName = new Map(hiveAndGossipMembers.map((member) => [member.name, member]))
    return [...byName.values()].sort((a, b) => compareText(a.name, b.name))
  }

  missing(): readonly string[] {
    return [...(this.#hivePeer?.addresses('down') ?? []), ...this.#deps.gossip.missing()]
  }

  /** The number of peers that notify before this one. */
  position(): number {
    return this.members().filter(({ name }) => compareText(name, this.name) < 0).length
  }

  /** How many peer timeouts this peer waits before it notifies. */
  turns(): number {
    const position = this.position()
    if (position <= wholeTurns || !this.sharesAlerts) return position
    // The later peers are spread evenly over one turn, and the last of them waits for all of it
    const lastPosition = this.members().length - 1
    return wholeTurns + (position - wholeTurns) / (lastPosition - wholeTurns)
  }

  async close(): Promise<void> {
    this.#poll()
    this.#timer?.cancel()
    this.#timer = null
    await this.#hivePeer?.close()
    await Promise.all([this.#alerts?.close(), this.#deps.gossip.close()])
  }
}
