// Decides when a node that has started becomes available (/-/available): when its replicas have caught up, and the
// other nodes reach it. Kubernetes then sends clients to it, and may stop the next pod.
//
// If no pod is available, Kubernetes sends clients nowhere, which is worse than stopping the next pod too early. So an
// available node stays available until it stops, and a node gives up waiting if it makes no progress, or if no other
// node could serve the clients.
//
// In a shard's row of the table, `ready` lists the nodes with in-sync replicas, and `learning` those that build one.
import { diskSpaceOf, plannedRows, type Membership } from '../../../actors/membership/membership.ts'
import { pollEveryMs, requestDeadlineMs, viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { totalOf, type ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import type { Reachability } from '../../../protocols/bus/peer-responses.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'
import { readAtLogEnd } from '../peers/operation-request.ts'
import type { Peers } from '../peers/peers.ts'
import type { OwnReplicas } from '../reading/replica-responder.ts'
import type { ShardReplicas } from '../replicas/shard-replicas.ts'
import type { HiveLog } from '../writing/hive-log.ts'

export type AvailabilityDependencies = Readonly<{
  membership: Membership
  replicas: Pick<ShardReplicas, 'status' | 'isMoving' | 'matchesTable'>
  /** Reads this node's replicas. */
  own: Pick<OwnReplicas, 'prepare'>
  hiveLog: Pick<HiveLog, 'status'>
  peers: Pick<Peers, 'request'>
  clock: Clock
  logger: Logger
}>

/** Why this node is not available yet. `isBlocked`: this node can do nothing to end the wait. */
type Obstacle = Readonly<{ reason: string; isBlocked: boolean }>

/** How long the node waits while no other node is available. */
const aloneMsMax = 5_000
/** How long it waits while it is blocked. This outlasts a restart of NATS, and an outdated entry in a DNS cache. */
const blockedMsMax = 60_000
/** How long it waits for replicas that show no progress. Opening or verifying a large one takes minutes. */
const stalledMsMax = 600_000
/** The test of a replica reads no samples, so it need not hide unfinished appends as a query does. */
const noHiddenAppends = [] as const

export class Availability {
  readonly #deps: AvailabilityDependencies
  readonly #startMs: number
  #reason: string | null = 'this node is checking its replicas'
  /** When another node was last available, this node was last not blocked, and a replica last made progress. */
  readonly #lastMs: { otherAvailable: number; unblocked: number; progress: number }
  /**
   * The best state of each replica so far, so that the repeats of a failing download are no progress. `behind` is the
   * number of records that the replica has yet to receive.
   */
  readonly #bestProgress = new Map<ShardId, Readonly<{ bytesFetched: number; behind: number }>>()
  #hasCaughtUp = false
  #timer: Timer | null = null
  #isStopped = false

  constructor(deps: AvailabilityDependencies) {
    this.#deps = deps
    this.#startMs = deps.clock.monotonicMs()
    this.#lastMs = { otherAvailable: this.#startMs, unblocked: this.#startMs, progress: this.#startMs }
  }

  /** What this node waits for; null once it is available. */
  get reason(): string | null {
    return this.#reason
  }

  /** Whether this node's in-sync replicas have yet to reach the ends of their logs for the first time. */
  get isCatchingUp(): boolean {
    return this.#reason !== null && !this.#hasCaughtUp
  }

  /** Checks now, and then every second until this node is available. */
  async watch(): Promise<void> {
    const { membership, clock, logger } = this.#deps
    const others = otherNodes(membership.table, membership.number)
    const reports = await Promise.all(others.map((other) => this.#requestReachability(other)))
    const unreachedBy = others.filter((_, i) => !reports[i]!.isReached).map(({ name }) => name)
    const obstacle = (await this.#findReplicaObstacle()) ?? obstacleOfPeers(unreachedBy)
    if (this.#isStopped) return

    const isAlone = !reports.some(({ isAvailable }) => isAvailable)
    const nowMs = clock.monotonicMs()
    if (obstacle !== null) this.#noteObstacle(obstacle, isAlone, nowMs)
    // The others serve the clients, and the wait begins only when this node has their secret
    if (membership.minority.isLockedOut)
      Object.assign(this.#lastMs, { otherAvailable: nowMs, unblocked: nowMs, progress: nowMs })
    if (obstacle !== null && !this.#hasWaitedTooLong(nowMs)) {
      this.#reason = obstacle.reason
      this.#timer = clock.after(pollEveryMs, () => void this.watch())
      return
    }

    this.#reason = null
    if (obstacle !== null)
      logger.warn(
        { why: obstacle.reason },
        'This node reports itself as available without waiting any longer. Run promhive cluster ok-to-stop before you stop another',
      )
  }

  /** Responds to a starting node's `#requestReachability`, by testing whether this node reaches that one. */
  async reach(node: NodeId): Promise<Reachability> {
    const [ping] = await Promise.allSettled([this.#deps.peers.request(node, { kind: 'ping' }, viewDeadlineMs)])
    return { isReached: ping.status === 'fulfilled', isAvailable: this.#reason === null }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** Asks another node whether it reaches this node (`isReached`), and whether it is available itself. */
  async #requestReachability({ number }: ClusterNode): Promise<Reachability> {
    const { membership, peers } = this.#deps
    try {
      return await peers.request(number, { kind: 'reach', node: membership.number }, requestDeadlineMs)
    } catch {
      // A node that is down or starting counts as reaching this one, so that it is not waited for. But a node whose
      // heartbeats have a disk report has opened its storage, and may just be busy
      const isRunning =
        !membership.isPartitioned && membership.isAlive(number) && membership.diskOf(number) !== undefined
      return { isReached: !isRunning, isAvailable: isRunning }
    }
  }

  async #findReplicaObstacle(): Promise<Obstacle | null> {
    const { membership, hiveLog } = this.#deps
    if (membership.isPartitioned || hiveLog.status.isDown)
      return { reason: 'this node has no contact to NATS', isBlocked: true }
    if (!membership.isAdmitted) return { reason: 'no member of the hive knows of this node yet', isBlocked: true }

    // The plan includes the replicas that a new node is about to be given
    const assigned = plannedRows(membership).flatMap(({ ready, learning }, shard) =>
      [...ready, ...learning].includes(membership.number) ? [shard] : [],
    )
    const checks = await Promise.allSettled(assigned.map((shard) => this.#catchUp(shard)))
    const notInSync = assigned.filter((_, i) => checks[i]!.status === 'rejected')
    this.#hasCaughtUp ||= !notInSync.some((shard) => membership.table.rows[shard]!.ready.includes(membership.number))
    if (notInSync.length === 0) return null

    return {
      reason: `${assigned.length - notInSync.length} of this node's ${assigned.length} replicas are in sync`,
      isBlocked: hiveLog.status.isUnresponsive || !notInSync.some((shard) => this.#canAdvance(shard)),
    }
  }

  /** Rejects unless the replica can answer a query with all acknowledged samples. The table does not show that. */
  async #catchUp(shard: ShardId): Promise<void> {
    const { own: replicaReader, membership } = this.#deps
    await replicaReader.prepare(readAtLogEnd([shard], totalOf(membership.table)), noHiddenAppends)
  }

  /** Whether a replica is reading its log, or is being copied from a live node to a disk with room. */
  #canAdvance(shard: ShardId): boolean {
    const { membership, replicas } = this.#deps
    const { table, number } = membership
    if (diskSpaceOf(membership).isFull(number)) return false
    // A replica is moving while it is created, replaced or dropped. `matchesTable`: it follows the shard's current log.
    if (!replicas.isMoving(shard)) return replicas.matchesTable(shard)
    return table.rows[shard]!.ready.some((node) => node !== number && membership.isAlive(node))
  }

  #noteObstacle({ isBlocked }: Obstacle, isAlone: boolean, nowMs: number): void {
    if (!isAlone) this.#lastMs.otherAvailable = nowMs
    if (!isBlocked) this.#lastMs.unblocked = nowMs
    this.#noteProgress(nowMs)
  }

  #hasWaitedTooLong(nowMs: number): boolean {
    const lastMs = this.#lastMs
    return (
      nowMs - lastMs.otherAvailable >= aloneMsMax ||
      nowMs - lastMs.unblocked >= blockedMsMax ||
      nowMs - lastMs.progress >= stalledMsMax
    )
  }

  #noteProgress(nowMs: number): void {
    for (const status of this.#deps.replicas.status()) {
      const best = this.#bestProgress.get(status.shard) ?? { bytesFetched: 0, behind: Infinity }
      const bytesFetched = Math.max(best.bytesFetched, status.bytesFetched)
      // Ignore `behind` if it is 0, because a replica that is not open yet also reports 0
      const behind = status.behind === 0 ? best.behind : Math.min(best.behind, status.behind)
      if (bytesFetched > best.bytesFetched || behind < best.behind) this.#lastMs.progress = nowMs
      this.#bestProgress.set(status.shard, { bytesFetched, behind })
    }
  }
}

function obstacleOfPeers(names: readonly string[]): Obstacle | null {
  if (names.length === 0) return null
  return { reason: `this node is not yet known to be reachable from ${names.join(', ')}`, isBlocked: true }
}
