// Tracks the heartbeats of all nodes, to tell which are alive, which shards they claim to lead, and how far their clocks are off. A node
// also receives its own heartbeats through NATS. When these stop, it is partitioned and cannot know which others are down, so their states
// are frozen until it reconnects.
import { largest, smallest } from '../../src/base/extremes.ts'
import type { DiskReport } from '../../cluster/placement/disk-space.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { partitionedMs, unresponsiveMs } from './timers.ts'
import type { NodeId, ShardId } from '../../src/model/ids.ts'

/** Clock skew is estimated from this many heartbeats, because a stalled NATS server may deliver many of them late, in a burst. */
const skewHeartbeats = 30
const skewHeartbeatsMin = 5
/** A node's clock counts as wrong if it is this far from all others. */
const clockOffMs = 10_000

/** The message that a node sends to the others once per second. */
export type Heartbeat = Readonly<{
  number: NodeId
  /** Checksum of the configuration in use; '' if the node takes no work. Older versions omit the field. */
  checksum?: string
  /** The checksum for release 0.1, which shares work only with nodes that send the same. Newer nodes send that of a 0.1 node, if any. */
  configuration: string
  /** Scrape jobs for which this node may not know all targets, because its service discovery is failing. */
  unseen?: readonly string[]
  /** The shards that this node believes it leads. Older versions omit the field. */
  firsts?: readonly ShardId[]
  /** The epoch of the sender's incarnation. Older versions omit the field, and so does a process that is still starting. */
  epoch?: number
  /** Revision of this node's table. Older versions omit the field. */
  revision?: number
  /** Set during shutdown: the time since the node stopped scraping and evaluating rules. */
  idleMs?: number
  /** Older versions omit the field, and so does a process that is still starting. */
  disk?: DiskReport
  wallMs: number
}>
/** A node's latest heartbeat. `sinceMs` is the start of its current run of heartbeats without a gap. */
type Heard = { readonly heartbeat: Heartbeat; readonly atMs: number; readonly sinceMs: number; skewsMs: readonly number[] }

export class Liveness {
  readonly #clock: Clock
  readonly #own: NodeId
  readonly startMs: number
  readonly #heard = new Map<number, Heard>()
  /** For each shard, when another node last claimed to be its leader. */
  readonly #claimedMs: number[] = []
  /** Since when this node has been partitioned; null: it is not. */
  #partitionedMs: number | null = null
  /** When this node started or last reconnected. Heartbeats that it missed before then do not count against their senders. */
  #listeningMs: number
  /** By how much the wall clock is ahead of the monotonic one. */
  #leadMs: number

  constructor(clock: Clock, own: NodeId) {
    this.#clock = clock
    this.#own = own
    this.startMs = this.#listeningMs = clock.monotonicMs()
    this.#leadMs = clock.nowMs() - this.startMs
  }

  hear(heartbeat: Heartbeat): void {
    const nowMs = this.#clock.monotonicMs()
    const leadMs = this.#clock.nowMs() - nowMs
    // This node's wall clock has jumped, so the skews measured so far are obsolete.
    if (Math.abs(leadMs - this.#leadMs) > clockOffMs) for (const heard of this.#heard.values()) heard.skewsMs = []
    this.#leadMs = leadMs
    if (heartbeat.number === this.#own && this.isPartitioned) {
      this.#listeningMs = nowMs
      this.#partitionedMs = null
    }
    const before = this.#heard.get(heartbeat.number)
    const skewsMs = [...(before?.skewsMs ?? []), heartbeat.wallMs - this.#clock.nowMs()].slice(-skewHeartbeats)
    const sinceMs = before !== undefined && nowMs - before.atMs <= partitionedMs ? before.sinceMs : nowMs
    this.#heard.set(heartbeat.number, { heartbeat, atMs: nowMs, sinceMs, skewsMs })
    if (heartbeat.number !== this.#own) for (const shard of heartbeat.firsts ?? []) this.#claimedMs[shard] = nowMs
  }

  get isPartitioned(): boolean {
    if (this.#partitionedMs !== null) return true
    const heardMs = this.#heard.get(this.#own)?.atMs ?? this.startMs
    if (this.#clock.monotonicMs() - Math.max(heardMs, this.#listeningMs) <= partitionedMs) return false
    this.#partitionedMs = heardMs
    return true
  }

  /** For how long this node has been receiving its own heartbeats; 0 while it is partitioned. */
  get connectedForMs(): number {
    return this.isPartitioned ? 0 : this.#clock.monotonicMs() - this.#listeningMs
  }

  /** For how long a node's heartbeats have come without a gap of some seconds; 0 during a gap. */
  steadyMs(node: NodeId): number {
    const heard = this.#heard.get(node)
    const nowMs = this.#clock.monotonicMs()
    return heard === undefined || nowMs - heard.atMs > partitionedMs ? 0 : nowMs - heard.sinceMs
  }

  /** The time since another node last claimed to be the leader of a shard. */
  unclaimedMs(shard: ShardId): number {
    return this.#clock.monotonicMs() - (this.#claimedMs[shard] ?? -Infinity)
  }

  configurationOf(node: NodeId): string | undefined {
    const heartbeat = this.#heard.get(node)?.heartbeat
    return heartbeat?.checksum ?? heartbeat?.configuration
  }

  /** Whether a node runs a version that shares work only among nodes with the same configuration. */
  sharesByChecksum(node: NodeId): boolean {
    return this.#heard.has(node) && this.#heard.get(node)!.heartbeat.checksum === undefined
  }

  /** The revision of a node's table at its last heartbeat; 0 if unknown. */
  revisionOf(node: NodeId): number {
    return this.#heard.get(node)?.heartbeat.revision ?? 0
  }

  diskOf(node: NodeId): DiskReport | undefined {
    return this.#heard.get(node)?.heartbeat.disk
  }

  failingJobsOf(node: NodeId): readonly string[] {
    return this.#heard.get(node)?.heartbeat.unseen ?? []
  }

  /** The shards that a node last claimed to lead; undefined if no heartbeat of it has arrived since this node started or reconnected. */
  ledShardsOf(node: NodeId): readonly number[] | undefined {
    const heard = this.#heard.get(node)
    return heard === undefined || heard.atMs < this.#listeningMs ? undefined : (heard.heartbeat.firsts ?? [])
  }

  /** How far a node's wall clock is ahead of this one's, judged by its least delayed recent heartbeat; 0 until enough have arrived. */
  skewMs(node: NodeId): number {
    const skewsMs = this.#heard.get(node)?.skewsMs ?? []
    return skewsMs.length < skewHeartbeatsMin ? 0 : largest(skewsMs)
  }

  /** Whether this node's wall clock is wrong: all other live nodes, at least two, agree on a different time. */
  get isClockOff(): boolean {
    const others = [...this.#heard.keys()].filter((node) => node !== this.#own && this.sinceHeartbeatMs(node) <= unresponsiveMs)
    const skewsMs = others.map((node) => this.skewMs(node))
    const [leastMs, mostMs] = [smallest(skewsMs), largest(skewsMs)]
    return skewsMs.length > 1 && (leastMs > clockOffMs || mostMs < -clockOffMs) && mostMs - leastMs < clockOffMs
  }

  /** Wall time, by this node's clock, at which a node was last known to work; its heartbeat may have arrived much later. */
  lastSignMs(node: NodeId): number {
    const heartbeat = this.#heard.get(node)?.heartbeat
    return heartbeat === undefined ? -Infinity : heartbeat.wallMs - (heartbeat.idleMs ?? 0) - this.skewMs(node)
  }

  /** For how long a node has not been working, because it is unresponsive or shutting down. */
  idleMs(node: NodeId): number {
    return node === this.#own ? 0 : this.sinceHeartbeatMs(node) + (this.#heard.get(node)?.heartbeat.idleMs ?? 0)
  }

  /** The time since a node's last heartbeat. It stops growing while this node is partitioned, and restarts at 0 on reconnection. */
  sinceHeartbeatMs(node: NodeId): number {
    if (node === this.#own) return 0
    const untilMs = this.isPartitioned ? this.#partitionedMs! : this.#clock.monotonicMs()
    return Math.max(0, untilMs - Math.max(this.#heard.get(node)?.atMs ?? -Infinity, this.#listeningMs))
  }
}
