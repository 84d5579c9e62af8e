// Records the latest heartbeat of each node, to tell which nodes are alive and which shards they claim to lead. Other
// parts read this record, and apply their own thresholds (docs/internals/replication.md#reachability).
//
// A node also receives its own heartbeats through NATS. When its own heartbeats stop arriving, the node is partitioned
// and cannot know which others are down, so their states are frozen until it reconnects.
//
// Times are those of the monotonic clock, except for `lastWorkedWallMs`.
import type { Clock } from '../../src/core/ports/clock.ts'
import { ClockCheck } from './clock-check.ts'
import { partitionedMs } from './timers.ts'
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'

/** A node's latest heartbeat. `steadySinceMs` is the start of its current run of heartbeats without a gap. */
type Arrival = { readonly heartbeat: Heartbeat; readonly arrivedMs: number; readonly steadySinceMs: number }

export class Liveness {
  readonly #clock: Clock
  readonly #localNode: NodeId
  /** When this node began to track heartbeats. */
  readonly startMs: number
  readonly #latestArrivals = new Map<number, Arrival>()
  /**
   * For each shard, when another node last claimed to be its leader. The leader acknowledges a shard's records and
   * serves its queries.
   */
  readonly #lastClaimedMs: number[] = []
  /** Since when this node has been partitioned; null while it is connected. */
  #partitionedSinceMs: number | null = null
  /**
   * When this node started or last reconnected. Heartbeats that it missed before then do not count against their
   * senders.
   */
  #listeningSinceMs: number
  readonly clocks: ClockCheck

  constructor(clock: Clock, localNode: NodeId) {
    this.#clock = clock
    this.#localNode = localNode
    this.startMs = clock.monotonicMs()
    this.#listeningSinceMs = this.startMs
    this.clocks = new ClockCheck(clock, localNode)
  }

  noteHeartbeat(heartbeat: Heartbeat): void {
    const nowMs = this.#clock.monotonicMs()
    this.clocks.noteHeartbeat(heartbeat)
    // This node's own heartbeat has come back, which ends the partition
    if (heartbeat.number === this.#localNode && this.isPartitioned) {
      this.#listeningSinceMs = nowMs
      this.#partitionedSinceMs = null
    }

    const previous = this.#latestArrivals.get(heartbeat.number)
    const followsWithoutGap = previous !== undefined && nowMs - previous.arrivedMs <= partitionedMs
    const steadySinceMs = followsWithoutGap ? previous.steadySinceMs : nowMs
    this.#latestArrivals.set(heartbeat.number, { heartbeat, arrivedMs: nowMs, steadySinceMs })

    const ledShards = heartbeat.firsts
    if (heartbeat.number !== this.#localNode) for (const shard of ledShards) this.#lastClaimedMs[shard] = nowMs
  }

  /** The first call that notices a partition stores its start, at which `sinceHeartbeatMs` is frozen. */
  get isPartitioned(): boolean {
    if (this.#partitionedSinceMs !== null) return true

    const ownHeartbeatMs = this.#latestArrivals.get(this.#localNode)?.arrivedMs ?? this.startMs
    const silenceMs = this.#clock.monotonicMs() - Math.max(ownHeartbeatMs, this.#listeningSinceMs)
    if (silenceMs <= partitionedMs) return false

    this.#partitionedSinceMs = ownHeartbeatMs
    return true
  }

  /** For how long this node has been receiving its own heartbeats; 0 while it is partitioned. */
  get connectedForMs(): number {
    return this.isPartitioned ? 0 : this.#clock.monotonicMs() - this.#listeningSinceMs
  }

  /** For how long a node's heartbeats have come without a gap of some seconds; 0 during a gap. */
  steadyMs(node: NodeId): number {
    const latest = this.#latestArrivals.get(node)
    const nowMs = this.#clock.monotonicMs()
    if (latest === undefined || nowMs - latest.arrivedMs > partitionedMs) return 0
    return nowMs - latest.steadySinceMs
  }

  /** The time since another node last claimed to be the leader of a shard. */
  unclaimedMs(shard: ShardId): number {
    return this.#clock.monotonicMs() - (this.#lastClaimedMs[shard] ?? -Infinity)
  }

  latestOf(node: NodeId): Heartbeat | undefined {
    return this.#latestArrivals.get(node)?.heartbeat
  }

  /** When a node's latest heartbeat arrived; -Infinity before the first. */
  lastHeartbeatMs(node: NodeId): number {
    return this.#latestArrivals.get(node)?.arrivedMs ?? -Infinity
  }

  /**
   * The shards that a node last claimed to lead; undefined if none of its heartbeats has arrived since this node
   * started or reconnected.
   */
  ledShardsOf(node: NodeId): readonly number[] | undefined {
    const latest = this.#latestArrivals.get(node)
    if (latest === undefined || latest.arrivedMs < this.#listeningSinceMs) return undefined
    // `firsts` is the name on the wire for the led shards
    return latest.heartbeat.firsts
  }

  /**
   * Wall time, by this node's clock, at which a node was last known to work; its heartbeat may have arrived much later.
   * A node that is shutting down still sends heartbeats, whose `idleMs` says how long ago it ended its work.
   */
  lastWorkedWallMs(node: NodeId): number {
    const heartbeat = this.#latestArrivals.get(node)?.heartbeat
    if (heartbeat === undefined) return -Infinity
    const bySenderClockMs = heartbeat.wallMs - (heartbeat.idleMs ?? 0)
    return bySenderClockMs - this.clocks.skewMs(node)
  }

  /** For how long a node has not been working, because it is unresponsive or shutting down. Always 0 for this node. */
  idleMs(node: NodeId): number {
    if (node === this.#localNode) return 0
    const reportedIdleMs = this.latestOf(node)?.idleMs ?? 0
    return this.sinceHeartbeatMs(node) + reportedIdleMs
  }

  /**
   * The time since a node's last heartbeat. It stops growing while this node is partitioned, and restarts at 0 on
   * reconnection.
   */
  sinceHeartbeatMs(node: NodeId): number {
    if (node === this.#localNode) return 0
    const untilMs = this.isPartitioned ? this.#partitionedSinceMs! : this.#clock.monotonicMs()
    const fromMs = Math.max(this.lastHeartbeatMs(node), this.#listeningSinceMs)
    return Math.max(0, untilMs - fromMs)
  }
}
