// Implements --cluster.minority=wait: decides whether this node reaches fewer than half of the members, and so must
// leave all work to the others. A member is reached if its heartbeats arrive. While too few do, the members are pinged
// over HTTP, so that an outage of NATS alone makes no node wait. With any policy, a node also waits while it is locked
// out: most members are known to run, but with a secret that it lacks.
//
//   starting ── reaches half ──▶ working ◀── reaches half ── waiting
//       └── too few ─▶ waiting      └────────── too few ───────▶
import { countMembers, isMinority } from '../../cluster/placement/quorum.ts'
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Liveness } from './liveness.ts'
import { heartbeatDueMs, heartbeatEveryMs, takeOverMs, unresponsiveMs } from './timers.ts'

/** What a node does if it reaches fewer than half of the members. */
export type MinorityPolicy = 'work' | 'wait'

/** Resolves if the node responds over HTTP. */
export type Ping = (node: NodeId) => Promise<unknown>

export type MinorityDependencies = Readonly<{
  node: Readonly<{ number: NodeId; table: ClusterTable }>
  liveness: Pick<Liveness, 'lastHeartbeatMs'>
  clock: Clock
  logger: Logger
  isLockedOut?: ((table: ClusterTable) => boolean) | undefined
  /** Called when this node begins or stops to wait. */
  onChange: () => void
}>

/** One heartbeat less than the time after which this node would take over the work of the others. */
const contactMsMax = unresponsiveMs - heartbeatEveryMs
/**
 * After a partition, HTTP works again before NATS does. The others are doing all work, while this node still lacks
 * their samples. So pings alone end a wait only after this long.
 */
const pingsAloneMsMin = takeOverMs

export class Minority {
  readonly policy: MinorityPolicy
  readonly #deps: MinorityDependencies
  #state: 'starting' | 'working' | 'waiting' = 'starting'
  #isLockedOut: boolean
  // All times are on the monotonic clock
  /** Only the pings of `poll` count. A later response to another request would use up the margin of `contactMsMax`. */
  readonly #lastResponseMs = new Map<NodeId, number>()
  /** Since when this process has run without a stall, and so could have heard the others. */
  #listeningSinceMs: number
  #polledMs: number
  /** When this node last reached too few members. */
  #lastAloneMs = -Infinity
  /** The calls of `confirmContact` that have no result yet, oldest first. */
  readonly #confirmations: Readonly<{ sinceMs: number; resolve: (isInContact: boolean) => void }>[] = []

  constructor(policy: MinorityPolicy, deps: MinorityDependencies) {
    this.policy = policy
    this.#deps = deps
    this.#isLockedOut = deps.isLockedOut?.(deps.node.table) === true
    this.#polledMs = deps.clock.monotonicMs()
    this.#listeningSinceMs = this.#polledMs
  }

  /** Whether this node would wait if it were cut off. In a hive of two, each node is half. */
  get mayWait(): boolean {
    return this.#isLockedOut || (this.policy === 'wait' && !this.#isHalf(() => false))
  }

  get isWaiting(): boolean {
    return this.#isLockedOut || (this.#state !== 'working' && this.mayWait)
  }

  get isLockedOut(): boolean {
    return this.#isLockedOut
  }

  /** Completes a sentence whose subject is the node; null unless it waits. */
  get waitingText(): string | null {
    if (this.#isLockedOut) return lockedOutText
    return this.isWaiting ? waitingText : null
  }

  /**
   * Resolves to true once half of the members have been heard from after this call, and to false if this node waits.
   * Undefined if it never waits.
   */
  confirmContact(): Promise<boolean> | undefined {
    if (!this.mayWait) return undefined
    if (this.isWaiting) return Promise.resolve(false)
    const sinceMs = this.#deps.clock.monotonicMs()
    return new Promise((resolve) => this.#confirmations.push({ sinceMs, resolve }))
  }

  /**
   * To be called with every heartbeat, before the work is assigned.
   * @param ping null until this node can send requests.
   */
  poll(ping: Ping | null): void {
    this.#checkLockout()
    if (this.policy === 'work') return
    const { clock, liveness } = this.#deps
    const nowMs = clock.monotonicMs()
    const hasStalled = nowMs - this.#polledMs > 2 * heartbeatEveryMs
    if (hasStalled) this.#listeningSinceMs = nowMs
    this.#polledMs = nowMs

    const hasHeartbeats = this.#isHalf((node) => liveness.lastHeartbeatMs(node) > nowMs - heartbeatDueMs)
    if (!hasHeartbeats && ping !== null) this.#pingOthers(ping)

    if (this.#hasHeardHalfSince(nowMs - contactMsMax)) {
      if (hasHeartbeats || nowMs - this.#lastAloneMs >= pingsAloneMsMin) this.#enter('working')
    } else if (nowMs - this.#listeningSinceMs >= contactMsMax) {
      this.#lastAloneMs = nowMs
      this.#enter('waiting')
    }
    this.settleConfirmations()
  }

  /** Resolves the calls of `confirmContact` that have a result now. To be called when a heartbeat has arrived. */
  settleConfirmations(): void {
    if (this.#confirmations.length === 0) return
    const { isWaiting } = this
    const firstOpen = this.#confirmations.findIndex(({ sinceMs }) => !isWaiting && !this.#hasHeardHalfSince(sinceMs))
    const settled = this.#confirmations.splice(0, firstOpen === -1 ? Infinity : firstOpen)
    for (const { resolve } of settled) resolve(!isWaiting)
  }

  stop(): void {
    for (const { resolve } of this.#confirmations.splice(0)) resolve(false)
  }

  #checkLockout(): void {
    const { isLockedOut, node, onChange } = this.#deps
    const wasLockedOut = this.#isLockedOut
    this.#isLockedOut = isLockedOut?.(node.table) === true
    if (this.#isLockedOut !== wasLockedOut) onChange()
  }

  #pingOthers(ping: Ping): void {
    const { table, number: localNode } = this.#deps.node
    const others = table.nodes.filter(({ number, state }) => state === 'member' && number !== localNode)
    for (const { number } of others)
      ping(number).then(
        () => this.#noteResponse(number),
        () => {},
      )
  }

  #noteResponse(node: NodeId): void {
    this.#lastResponseMs.set(node, this.#deps.clock.monotonicMs())
    this.settleConfirmations()
  }

  #enter(state: 'working' | 'waiting'): void {
    const previous = this.#state
    if (state === previous) return
    this.#state = state

    const { logger, onChange } = this.#deps
    if (state === 'waiting') logger.warn({}, `This node ${waitingText}`)
    else if (previous === 'waiting') logger.info({}, 'This node reaches half of the members again, and takes its work')
    onChange()
  }

  /** Counts both heartbeats and responses to pings. */
  #hasHeardHalfSince(sinceMs: number): boolean {
    const lastContactMs = (node: NodeId): number =>
      Math.max(this.#deps.liveness.lastHeartbeatMs(node), this.#lastResponseMs.get(node) ?? -Infinity)
    return this.#isHalf((node) => lastContactMs(node) > sinceMs)
  }

  /** Whether this node and those that pass the test are at least half of the members. */
  #isHalf(isReached: (node: NodeId) => boolean): boolean {
    const { table, number: localNode } = this.#deps.node
    return !isMinority(countMembers(table.nodes, ({ number }) => number === localNode || isReached(number)))
  }
}

const lockedOutText =
  'evaluates no rules and sends no notifications, because most members run with another secret, and do that work'

const waitingText =
  'reaches fewer than half of the members: because of --cluster.minority=wait, it evaluates no rules and sends no notifications'
