// Determines which nodes are alive by their heartbeats. A node that does not even receive its own heartbeats has no contact: it can't know which others are down, so their states do not change.
import { largest, smallest } from '../../src/base/extremes.ts'
import type { Clock } from '../../src/ports/clock.ts'

/** Silence after which others take over a node's targets and rule groups. */
export const unresponsiveMs = 5_000
/** The silence after which a node's replicas of shards are replaced by new ones on other nodes. */
export const lostMs = 60_000
const partitionedMs = 3_000
/** The number of a node's latest heartbeats by which its clock is judged: servers that hang may delay some for a long time, and then deliver all together. */
const skewHeartbeats = 30
const skewHeartbeatsMin = 5
/** A clock that is this far from all others is the wrong one. */
const clockOffMs = 10_000

/** The message that a node sends to the others once per second. */
export type Heartbeat = Readonly<{
  number: number
  /** Hash of the configuration in use: only nodes with the same one share work. */
  configuration: string
  /** Scrape jobs whose targets this node does not know, or not all of them, because service discovery does not answer it. */
  unseen?: readonly string[]
  /** Shards of which this node takes itself for the leader. Older versions do not say. */
  firsts?: readonly number[]
  /** Revision of this node's table. Older versions do not say. */
  revision?: number
  /** For how long the node has been shutting down, and has done none of its work. */
  idleMs?: number
  wallMs: number
}>
/** `sinceMs`: the first of the heartbeats that have come without a gap. */
type Heard = { readonly heartbeat: Heartbeat; readonly atMs: number; readonly sinceMs: number; skewsMs: readonly number[] }

export class Liveness {
  readonly #clock: Clock
  readonly #own: number
  readonly #startMs: number
  readonly #heard = new Map<number, Heard>()
  /** By shard: when another node last took itself for the leader. */
  readonly #claimedMs: number[] = []
  /** Since when this node has been partitioned; null: it is not. */
  #partitionedMs: number | null = null
  /** Silence before this moment says nothing: this node was not listening. */
  #listeningMs: number
  /** By how much the wall clock is ahead of the monotonic one. */
  #leadMs: number

  constructor(clock: Clock, own: number) {
    this.#clock = clock
    this.#own = own
    this.#startMs = this.#listeningMs = clock.monotonicMs()
    this.#leadMs = clock.nowMs() - this.#startMs
  }

  hear(heartbeat: Heartbeat): void {
    const nowMs = this.#clock.monotonicMs()
    const leadMs = this.#clock.nowMs() - nowMs
    // this node's clock was set, so the differences to other clocks are no longer right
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
    const heardMs = this.#heard.get(this.#own)?.atMs ?? this.#startMs
    if (this.#clock.monotonicMs() - Math.max(heardMs, this.#listeningMs) <= partitionedMs) return false
    this.#partitionedMs = heardMs
    return true
  }

  /** How long this node has been listening without a gap. */
  get hearingMs(): number {
    return this.isPartitioned ? 0 : this.#clock.monotonicMs() - this.#listeningMs
  }

  /** For how long a node's heartbeats have come without a gap of some seconds; 0 during a gap. */
  steadyMs(node: number): number {
    const heard = this.#heard.get(node)
    const nowMs = this.#clock.monotonicMs()
    return heard === undefined || nowMs - heard.atMs > partitionedMs ? 0 : nowMs - heard.sinceMs
  }

  /** The time since this node last heard another one take itself for the leader of a shard. */
  unclaimedMs(shard: number): number {
    return this.#clock.monotonicMs() - (this.#claimedMs[shard] ?? -Infinity)
  }

  configurationOf(node: number): string | undefined {
    return this.#heard.get(node)?.heartbeat.configuration
  }

  unseenBy(node: number): readonly string[] {
    return this.#heard.get(node)?.heartbeat.unseen ?? []
  }

  /** The shards of which a node last took itself for the leader; undefined if it has not been heard since this node listens. */
  ledShardsOf(node: number): readonly number[] | undefined {
    const heard = this.#heard.get(node)
    return heard === undefined || heard.atMs < this.#listeningMs ? undefined : (heard.heartbeat.firsts ?? [])
  }

  /** How far a node's wall clock is from this one's, by the quickest of its latest heartbeats; 0 while there are few. */
  skewMs(node: number): number {
    const skewsMs = this.#heard.get(node)?.skewsMs ?? []
    return skewsMs.length < skewHeartbeatsMin ? 0 : largest(skewsMs)
  }

  /** Whether this node's wall clock is wrong: at least two other nodes have contact, and agree on another time. */
  get isClockOff(): boolean {
    const others = [...this.#heard.keys()].filter((node) => node !== this.#own && this.sinceHeartbeatMs(node) <= unresponsiveMs)
    const skewsMs = others.map((node) => this.skewMs(node))
    const [leastMs, mostMs] = [smallest(skewsMs), largest(skewsMs)]
    return skewsMs.length > 1 && (leastMs > clockOffMs || mostMs < -clockOffMs) && mostMs - leastMs < clockOffMs
  }

  /** Wall time, by this node's clock, at which a node was last known to work; its heartbeat may have arrived much later. */
  lastSignMs(node: number): number {
    const heartbeat = this.#heard.get(node)?.heartbeat
    return heartbeat === undefined ? -Infinity : heartbeat.wallMs - (heartbeat.idleMs ?? 0) - this.skewMs(node)
  }

  /** For how long a node has shown no sign of work: it is unresponsive, or shuts down. */
  idleMs(node: number): number {
    return node === this.#own ? 0 : this.sinceHeartbeatMs(node) + (this.#heard.get(node)?.heartbeat.idleMs ?? 0)
  }

  /** Milliseconds a node has been unresponsive while this one listened. */
  sinceHeartbeatMs(node: number): number {
    if (node === this.#own) return 0
    const untilMs = this.isPartitioned ? this.#partitionedMs! : this.#clock.monotonicMs()
    return Math.max(0, untilMs - Math.max(this.#heard.get(node)?.atMs ?? -Infinity, this.#listeningMs))
  }
}
