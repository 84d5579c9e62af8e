// Finds nodes that are alive but much slower than the rest. Every write waits for the leaders of its shards, and every
// query for all nodes, so one such node would slow down the whole hive. The planner moves its leadership and its work
// to others. It keeps its replicas.
//
// Each node publishes its round trip time and the duration of its disk syncs, and declares itself slow when a majority
// has been much quicker for some seconds. So nothing moves if all nodes are equally slow, or in a hive of two.
import type { Heartbeat, LatencyReport, SlowPart } from '../../protocols/bus/heartbeat.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Membership } from './membership.ts'
import { RoundTrips } from './round-trips.ts'
import { slowSyncMs } from './timers.ts'
import { nextWaitMs } from '../../src/core/base/back-off.ts'
import { hourMs } from '../../src/core/base/time/units.ts'

type LocalNode = Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned'>

/**
 * The parts of a node that can be slow. `key` is the field of a node's report that measures the part. A part is slow if
 * it takes longer than `thresholdMs`, and `slowFactor` times as long as on a majority of the members.
 */
const measures = [
  { part: 'disk', key: 'syncMs', thresholdMs: slowSyncMs },
  { part: 'network', key: 'roundTripMs', thresholdMs: 250 },
] as const
const slowFactor = 4
/**
 * A node declares itself slow after this many slow checks in succession, a heartbeat apart. Elapsed time would not do,
 * because a single freeze would count as lasting slowness.
 */
const slowChecksMin = 10
/**
 * How long a slow node must be quick before it gets work again. The time doubles with each relapse, because the work
 * itself may be what slows the node down. It starts over after the longest of these times without a relapse.
 */
const recoveryMs = { first: 120_000, max: hourMs } as const

export class SlowNodes {
  /** The duration of this node's recent syncs; undefined until its storage is open. */
  readonly #syncMs: () => number | undefined
  readonly #localNode: LocalNode
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #roundTrips: RoundTrips
  /** From each node's last heartbeat. */
  readonly #reports = new Map<NodeId, LatencyReport | undefined>()
  /** The number of successive checks that have found this node slow. */
  #slowChecks = 0
  /** What this node has declared to be slow; undefined if nothing is. */
  #declaredSlowPart: SlowPart | undefined
  #recoveryWaitMs: number = recoveryMs.first
  /** The time at which this node last declared itself slow or renewed that declaration, plus `#recoveryWaitMs`. */
  #earliestRecoveryMs = -Infinity
  /** The nodes that are treated as slow, which may be fewer than have declared it. */
  #treatedAsSlow: ReadonlyMap<NodeId, SlowPart> = new Map()

  constructor(node: LocalNode, syncMs: () => number | undefined, clock: Clock, logger: Logger) {
    this.#syncMs = syncMs
    this.#localNode = node
    this.#clock = clock
    this.#logger = logger
    this.#roundTrips = new RoundTrips(node.number, clock)
  }

  /** What is slow about a node; undefined unless the node is treated as slow. */
  partOf(node: NodeId): SlowPart | undefined {
    return this.#treatedAsSlow.get(node)
  }

  /** Whether this node's syncs take long, even if it has not declared itself slow. */
  get isDiskSlow(): boolean {
    return this.#declaredSlowPart === 'disk' || (this.#syncMs() ?? 0) > slowSyncMs
  }

  roundTripMsTo(node: NodeId): number | undefined {
    return this.#roundTrips.lastMsTo(node)
  }

  noteHeartbeat({ number, latency }: Heartbeat): void {
    this.#reports.set(number, latency)
    if (latency !== undefined) this.#roundTrips.noteReport(number, latency)
  }

  /** Makes the field `latency` of the next heartbeat. */
  report(): LatencyReport {
    const peers = this.#members.filter((node) => node !== this.#localNode.number && this.#localNode.isAlive(node))
    return {
      ...this.#roundTrips.report(peers),
      roundTripMs: this.#roundTrips.medianMs,
      syncMs: this.#syncMs(),
      slow: this.#declaredSlowPart,
    }
  }

  /** To be called before every regular heartbeat. */
  poll(): void {
    if (this.#localNode.isPartitioned) return

    const members = this.#members
    const alive = members.filter((node) => this.#localNode.isAlive(node))
    const majority = Math.floor(members.length / 2) + 1
    this.#updateDeclaration(this.#findOwnSlowPart(alive, majority))
    this.#treatedAsSlow = this.#chooseSlowNodes(alive, majority)
  }

  /** The part in which a majority is much quicker than this node at the moment. */
  #findOwnSlowPart(alive: readonly NodeId[], majority: number): SlowPart | undefined {
    const ownReport = this.report()
    const slow = measures.find(({ key, thresholdMs }) => {
      const ownMs = ownReport[key] ?? 0
      const timesMs = alive.flatMap((node) => this.#reports.get(node)?.[key] ?? [])
      const muchQuicker = timesMs.filter((timeMs) => slowFactor * timeMs < ownMs)
      return ownMs > thresholdMs && muchQuicker.length >= majority
    })
    return slow?.part
  }

  /** Selects as many of the nodes that have declared themselves slow as the hive can do without. */
  #chooseSlowNodes(alive: readonly NodeId[], majority: number): ReadonlyMap<NodeId, SlowPart> {
    // A node counts as alive before its first heartbeat, when it may be unable to take the work
    if (alive.some((node) => this.#reports.get(node) === undefined)) return new Map()

    const declared = alive.flatMap((node) => {
      const part = this.#reports.get(node)!.slow
      return part === undefined ? [] : [{ node, part }]
    })
    // A node that only waits for its recovery must not take the place of one that is slow now.
    const slowNow = declared.filter(({ node }) => this.#isSlowNow(node))
    const recovering = declared.filter(({ node }) => !this.#isSlowNow(node))

    // A majority must remain to do the work, so dead nodes count against the limit.
    const slowNodesMax = Math.max(0, alive.length - majority)
    const chosen = [...slowNow, ...recovering].slice(0, slowNodesMax)
    return new Map(chosen.map(({ node, part }) => [node, part]))
  }

  /** Whether the part that a node has declared slow still exceeds `thresholdMs`. */
  #isSlowNow(node: NodeId): boolean {
    const report = this.#reports.get(node)
    return measures.some(({ part, key, thresholdMs }) => part === report?.slow && (report[key] ?? 0) > thresholdMs)
  }

  get #members(): NodeId[] {
    return this.#localNode.table.nodes.filter(({ state }) => state === 'member').map(({ number }) => number)
  }

  /** @param part what the latest check has found to be slow. */
  #updateDeclaration(part: SlowPart | undefined): void {
    if (part === undefined) {
      this.#slowChecks = 0
      this.#recoverIfDue()
    } else {
      this.#slowChecks++
      if (this.#slowChecks >= slowChecksMin) this.#declareSlow(part)
    }
  }

  /** If this node is already declared slow, this postpones its recovery. */
  #declareSlow(part: SlowPart): void {
    const nowMs = this.#clock.monotonicMs()
    if (this.#declaredSlowPart === undefined) {
      const isRelapse = nowMs - this.#earliestRecoveryMs < recoveryMs.max
      this.#recoveryWaitMs = isRelapse ? nextWaitMs(this.#recoveryWaitMs, recoveryMs.max) : recoveryMs.first
      this.#logger.warn(
        { part, recovery_ms: this.#recoveryWaitMs },
        'This node is much slower than the others, and leaves its targets and rules to them. Check its disk, network and CPU',
      )
    }
    this.#declaredSlowPart = part
    this.#earliestRecoveryMs = nowMs + this.#recoveryWaitMs
  }

  #recoverIfDue(): void {
    if (this.#declaredSlowPart === undefined || this.#clock.monotonicMs() < this.#earliestRecoveryMs) return
    this.#declaredSlowPart = undefined
    this.#logger.info({}, 'This node is no longer slow, and takes work again')
  }
}
