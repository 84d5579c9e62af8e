// The planner is the live member with the lowest number. It reassigns shards and work when nodes join, leave or fail,
// by the functions in cluster/placement/. Two planners at once are harmless, because the table changes by
// compare-and-set.
//
// A node is lost after a minute without a heartbeat, and its replicas are replaced once it has been down for
// --cluster.replace-after.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { markLost } from '../../cluster/placement/lost-replicas.ts'
import { planPartial } from '../../cluster/placement/plan-partial.ts'
import { planWork, type SlotWeights } from '../../cluster/placement/plan-work.ts'
import type { ClusterNode, ClusterTable, TableRow } from '../../protocols/bus/cluster-table.ts'
import { assertPlan } from '../../protocols/bus/table-invariants.ts'
import type { MembershipDependencies } from './joining.ts'
import { hasHandedOver } from './leaving-nodes.ts'
import type { LocalTable } from './local-table.ts'
import {
  diskSpaceOf,
  isLost,
  isPlanner,
  isStarting,
  plannedRows,
  replacementWaitMs,
  type Membership,
} from './membership.ts'
import { heartbeatEveryMs } from './timers.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'

export type PlannerDependencies = Pick<MembershipDependencies, 'clock'> &
  Readonly<{
    membership: Membership
    localTable: LocalTable
    /** The nodes that may get slots of work. */
    slotHolders: () => readonly NodeId[]
    /** The cost of the work in each slot. */
    weights: () => SlotWeights
    /** The slots that must not move for the sake of balance. */
    recentlyMovedSlots: () => ReadonlySet<number>
    /** Whether a draining node must stay a member although it has no replicas and no work. */
    holdsDrain: (node: NodeId) => boolean
  }>

/**
 * How often the balance of work and disk space is checked while neither the table nor the set of live nodes changes.
 */
const balanceEveryMs = 30_000
/**
 * Planning pauses for this long after a NATS outage: a node that was isolated together with its NATS server kept
 * receiving its own heartbeats, and considers all other nodes lost until their heartbeats arrive again.
 */
const pauseAfterOutageMs = 2 * heartbeatEveryMs

export class Planner {
  readonly #deps: PlannerDependencies
  #isPlanning = false
  /** The last inputs that needed no change, so that they are not examined every second. */
  #lastIdleCheck: Readonly<{ inputs: string; untilMs: number }> | null = null

  constructor(deps: PlannerDependencies) {
    this.#deps = deps
  }

  /** To be called with every heartbeat. Rejects only because of a bug. */
  async poll(): Promise<void> {
    const { membership, localTable, clock } = this.#deps
    if (this.#isPlanning || !this.#mayPlan || !isPlanner(membership)) return

    const { table } = membership
    const inputs = this.#describeInputs()
    const wasJustChecked = this.#lastIdleCheck?.inputs === inputs && clock.monotonicMs() < this.#lastIdleCheck.untilMs
    if (wasJustChecked) return
    if (this.#nextChange(table) === null) {
      this.#lastIdleCheck = { inputs, untilMs: clock.monotonicMs() + balanceEveryMs }
      return
    }

    this.#isPlanning = true
    try {
      await localTable.change((newest) => (this.#mayPlan ? this.#nextChange(newest) : null), heartbeatEveryMs)
    } catch (thrown) {
      const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
      if (!isUnavailable) throw thrown
    } finally {
      this.#isPlanning = false
    }
  }

  /** What a plan depends on, as a string that is easy to compare. */
  #describeInputs(): string {
    const { membership, slotHolders, recentlyMovedSlots, holdsDrain } = this.#deps
    const { table } = membership
    const diskSpace = diskSpaceOf(membership)

    const liveness = table.nodes.map(
      ({ number }) => `${membership.isAlive(number)} ${this.#isNotLost(number)} ${diskSpace.isFull(number)}`,
    )
    const awaited = table.nodes.map(({ number }) => replacementWaitMs(membership, number) > 0)
    const slow = table.nodes.map(({ number }) => membership.slowPartOf(number))
    const starting = table.nodes.map(({ number }) => `${this.#isStarting(number)} ${membership.isCatchingUp(number)}`)
    const heldDrains = table.nodes.filter(({ number, state }) => state === 'draining' && holdsDrain(number))
    return [
      table.revision,
      recentlyMovedSlots().size,
      heldDrains.length,
      ...liveness,
      ...awaited,
      ...slow,
      ...starting,
      ...slotHolders(),
    ].join()
  }

  get #mayPlan(): boolean {
    const { membership, localTable } = this.#deps
    return !membership.isPartitioned && membership.isAdmitted && localTable.answeringMs >= pauseAfterOutageMs
  }

  readonly #isNotLost = (node: NodeId): boolean => !isLost(this.#deps.membership, node)

  readonly #isStarting = (node: NodeId): boolean => isStarting(this.#deps.membership, node)

  /** The next change of the table that improves the distribution of shards and work; null if none is needed. */
  #nextChange(table: ClusterTable): Partial<ClusterTable> | null {
    const { slotHolders, weights, recentlyMovedSlots, holdsDrain } = this.#deps
    const rows = this.#nextRows(table)
    const work = planWork(table, (node) => slotHolders().includes(node), weights(), { pinned: recentlyMovedSlots() })

    const planned = { ...table, rows, work }
    const isDrained = ({ number }: ClusterNode): boolean => hasHandedOver(planned, number) && !holdsDrain(number)

    // The planning functions return the same arrays if nothing changes
    if (rows === table.rows && work === table.work && !table.nodes.some(isDrained)) return null
    const nodes = table.nodes.map((node): ClusterNode => (isDrained(node) ? { ...node, state: 'left' } : node))
    return { rows, work, nodes }
  }

  /** If the plan is faulty, all replicas stay where they are, but the work of dead nodes is still reassigned. */
  #nextRows(table: ClusterTable): readonly TableRow[] {
    const { membership } = this.#deps
    const isAlive = (node: NodeId): boolean => membership.isAlive(node)
    const diskSpace = diskSpaceOf(membership, table)
    const hasFiles = (node: NodeId, shard: ShardId): boolean => diskSpace.hasFiles(node, shard)

    try {
      const rowsAfterMoves = plannedRows(membership, table, this.#isStarting)
      // Marks the replicas on lost nodes as lacking newer samples
      const markedRows = markLost(rowsAfterMoves, isAlive, this.#isNotLost)
      // While all in-sync replicas of a shard are down, partial replicas serve the records that are still in its log
      const rows = planPartial(table, markedRows, isAlive, this.#isNotLost, hasFiles, this.#isStarting)
      assertPlan(table, rows, this.#isNotLost)
      return rows
    } catch (thrown) {
      membership.invariants.report(thrown)
      return table.rows
    }
  }
}
