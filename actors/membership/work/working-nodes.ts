// Tracks which nodes take work (the candidates), why each other node does not, and since when. This file combines all
// reasons for which a node loses all of its work. For single jobs, see offered-jobs.ts.
//
// A node is idle if it is not a candidate, for whatever reason. The `idleMs` of `liveness` and `unreached` is narrower:
// it measures only for how long a node has been unresponsive or shutting down.
//
// This node is partitioned while it is cut off from NATS, and fenced once it must stop acting as a member. A slot is a
// unit of work that the table assigns to a node.
import { candidatesOf, mayHoldSlots, type Absence, type NodeCondition } from '../../../cluster/placement/node-facts.ts'
import type { ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import { isTooOld } from '../../../protocols/bus/protocol.ts'
import { hasLeft } from '../../../protocols/http/node-states.ts'
import type { NodeId } from '../../../src/core/model/ids.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import type { BackloggedNodes } from '../backlogged-nodes.ts'
import type { FullNodes } from '../full-nodes.ts'
import type { Liveness } from '../liveness.ts'
import type { Membership } from '../membership.ts'
import { heartbeatEveryMs, lostMs, unresponsiveMs } from '../timers.ts'
import type { UnreachedNodes } from '../unreached-nodes.ts'

export type LocalNode = Pick<Membership, 'number' | 'table' | 'fence' | 'isPartitioned' | 'slowPartOf' | 'minority'>

export type WorkingNodesDependencies = Readonly<{
  clock: Clock
  liveness: Liveness
  /** The nodes that were found dead by HTTP during a NATS outage. */
  unreached: Pick<UnreachedNodes, 'has' | 'idleMs'>
  /** The nodes that have no disk space for samples. */
  full: Pick<FullNodes, 'has'>
  /** The nodes whose new samples wait behind older ones that NATS has yet to accept. */
  backlogged: Pick<BackloggedNodes, 'has' | 'poll'>
}>

export type IdleReason = Absence | 'backlogged'

/** A node that crashes may lose the samples of this much time before the crash, because writes are batched. */
export const unwrittenMs = 3_000

/** Heartbeats carry the checksum of a node's configuration. This checksum says that the node takes no work. */
export const noWorkChecksum = ''

export class WorkingNodes {
  /** The checksum of the configuration that this node has applied; `noWorkChecksum` while it starts. */
  appliedChecksum = noWorkChecksum
  readonly #localNode: LocalNode
  readonly #deps: WorkingNodesDependencies
  /** For each node that is known to take no work: since when, by the monotonic clock. */
  #idleSinceMs = new Map<NodeId, number>()

  constructor(node: LocalNode, deps: WorkingNodesDependencies) {
    this.#localNode = node
    this.#deps = deps
  }

  get candidates(): NodeId[] {
    return candidatesOf(this.#conditions).map(({ number }) => number)
  }

  /** The nodes to which the planner may give slots of work. */
  get slotHolders(): NodeId[] {
    return this.#conditions.filter(mayHoldSlots).map(({ number }) => number)
  }

  get #conditions(): NodeCondition[] {
    return this.#localNode.table.nodes.map((node) => this.conditionOf(node))
  }

  conditionOf(node: ClusterNode): NodeCondition {
    const { number } = node
    const nowMs = this.#deps.clock.monotonicMs()
    const idleMs = nowMs - (this.#idleSinceMs.get(number) ?? nowMs)
    return {
      number,
      absence: this.#absenceOf(node),
      isFull: this.#deps.full.has(number),
      // A node that is too old still scrapes its own machine, so no other node may record those targets as down
      isLongAbsent: hasLeft(node) || (idleMs >= lostMs && !this.#runsTooOldRelease(node)),
      isSlow: this.#localNode.slowPartOf(number) !== undefined,
    }
  }

  /** The checksum of a node's configuration, or `noWorkChecksum`; undefined before its first heartbeat. */
  configurationOf(node: NodeId): string | undefined {
    return node === this.#localNode.number ? this.ownChecksum : this.#deps.liveness.latestOf(node)?.checksum
  }

  /**
   * The checksum of this node's configuration; `noWorkChecksum` if it is starting, is fenced or has a wrong clock.
   * work-assigner.ts also sends `noWorkChecksum` in the heartbeats of a node that is idle because of a full disk.
   */
  get ownChecksum(): string {
    const mustNotWork = this.#localNode.fence !== null || this.#deps.liveness.clocks.problem !== null
    return mustNotWork ? noWorkChecksum : this.appliedChecksum
  }

  /** Whether a node is neither dead nor shutting down. It may still be idle for another reason. */
  isUp(node: NodeId): boolean {
    return !this.#deps.unreached.has(node) && this.#deps.liveness.idleMs(node) <= unresponsiveMs
  }

  #runsTooOldRelease(node: ClusterNode): boolean {
    const heartbeat = this.#deps.liveness.latestOf(node.number)
    return heartbeat !== undefined && isTooOld(node, heartbeat) && this.isUp(node.number)
  }

  /** Why a node takes no work; undefined if it offers to work. */
  #absenceOf(node: ClusterNode): Absence | undefined {
    const { number } = node
    if (hasLeft(node)) return 'left'
    // A waiting node assumes that the others do all work, so that it gets its share back in an ordinary handover
    if (this.#localNode.minority.isWaiting) return number === this.#localNode.number ? 'minority' : undefined
    if (!this.isUp(number)) return 'down'
    if (this.#runsTooOldRelease(node)) return 'not-ready'

    const checksum = this.configurationOf(number)
    // A node without a heartbeat so far is assumed to take work, unless this node receives no heartbeats at all
    if (checksum === undefined) return this.#localNode.isPartitioned ? 'unheard' : undefined
    if (checksum !== noWorkChecksum) return undefined

    // The checksum only says that the node takes no work, but not why
    if (this.#deps.full.has(number)) return 'full'
    return this.#deps.liveness.clocks.isWrong(number) ? 'wrong-clock' : 'not-ready'
  }

  /** Notes which nodes are idle. To be called with every heartbeat. */
  poll(): void {
    const { clock, unreached, full } = this.#deps
    const { candidates } = this
    // Without NATS, a node may have returned since its last heartbeat, so only the polls by HTTP count
    const isStateKnown = (node: NodeId): boolean =>
      !this.#localNode.isPartitioned || unreached.has(node) || full.has(node)

    const idle = this.#localNode.table.nodes.filter(
      ({ number }) => !candidates.includes(number) && isStateKnown(number),
    )
    const nowMs = clock.monotonicMs()
    this.#idleSinceMs = new Map(idle.map(({ number }) => [number, this.#idleSinceMs.get(number) ?? nowMs]))
  }

  /** Why the new samples of a node do not reach the hive's rules; undefined if they do, or if that is unknown. */
  idleReasonOf(node: ClusterNode): IdleReason | undefined {
    const { full, backlogged } = this.#deps
    // `#absenceOf` misses a full node that still has its real checksum, such as this node itself
    if (this.#idleSinceMs.has(node.number)) return full.has(node.number) ? 'full' : this.#absenceOf(node)
    return backlogged.has(node.number) ? 'backlogged' : undefined
  }

  /**
   * For a node that has just stopped working: the wall time from which its scrapes and evaluations may be missing, so
   * that the next owner makes up for them. Infinity for other nodes.
   */
  stoppedMs(node: NodeId): number {
    const idleMs = Math.max(this.#deps.liveness.idleMs(node), this.#deps.unreached.idleMs(node))
    const isStillWorking = idleMs <= 2 * heartbeatEveryMs
    const isTooLateToMakeUp = idleMs >= lostMs
    if (isStillWorking || isTooLateToMakeUp) return Infinity

    const nowMs = this.#deps.clock.nowMs()
    const byArrivalMs = nowMs - idleMs
    // If this process was suspended, the last heartbeat arrived late, and its send time is the better estimate
    const bySendTimeMs = this.#deps.liveness.lastWorkedWallMs(node)
    const isSendTimeRecent = nowMs - bySendTimeMs < lostMs
    const stoppedMs = isSendTimeRecent ? Math.min(byArrivalMs, bySendTimeMs) : byArrivalMs
    return stoppedMs - unwrittenMs
  }
}
