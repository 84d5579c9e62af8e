// What this node knows about the logs in NATS: whether NATS responds, and where each log ends.
//
// It learns this from two kinds of requests: appends, and lookups of a log's end (`refresh`). They are tracked apart,
// because a NATS server that has lost its quorum accepts no appends, but answers lookups for a few more seconds.
// The node is *sure* of the logs while NATS responds and appends do not fail. All times are monotonic.
import { partitionedMs, unresponsiveMs } from '../../../actors/membership/timers.ts'
import type { AppendOutcome, SharedLog } from '../../../cluster/ports.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { ConfirmedEnds } from '../reading/confirmed-ends.ts'

/** How long a log counts as full after it has rejected a record. */
const countsAsFullMs = 30_000

export class LogStatus {
  /** Up to what time each local replica is known to be complete. */
  readonly confirmed = new ConfirmedEnds()
  /** Writers call this with the duration of each append that has succeeded or timed out. */
  readonly onAppend: (shard: ShardId, durationMs: number) => void
  readonly #log: Pick<SharedLog, 'refresh'>
  readonly #clock: Clock
  /** When NATS last rejected a record because the log was full. */
  #lastFullMs = -Infinity
  /** When NATS last responded, and when a request last failed. "The log is full" counts as a response. */
  #lastResponseMs: number
  #lastFailureMs = -Infinity
  /** Since when no append has got a response; Infinity while appends get responses. */
  #appendsFailSinceMs = Infinity
  /** When the last NATS outage longer than `partitionedMs` ended. */
  #sureSinceMs: number

  constructor(log: Pick<SharedLog, 'refresh'>, clock: Clock, onAppend: LogStatus['onAppend'] = () => {}) {
    this.onAppend = onAppend
    this.#log = log
    this.#clock = clock

    const nowMs = clock.monotonicMs()
    this.#lastResponseMs = nowMs
    this.#sureSinceMs = nowMs
  }

  /**
   * The time since NATS last responded, or since appends began to fail if that is longer. This node's replicas may lack
   * what other nodes have written in that time.
   */
  get unsureMs(): number {
    return this.#clock.monotonicMs() - Math.min(this.#lastResponseMs, this.#appendsFailSinceMs)
  }

  /** How long NATS has been responding, also to appends, without an outage longer than `partitionedMs`. */
  get sureMs(): number {
    return this.unsureMs > partitionedMs ? 0 : this.#clock.monotonicMs() - this.#sureSinceMs
  }

  /** Time since a request to NATS last failed. */
  get sinceFailureMs(): number {
    return this.#clock.monotonicMs() - this.#lastFailureMs
  }

  /**
   * Whether JetStream has not responded for several seconds. Heartbeats cannot show this: a server without quorum still
   * relays them.
   */
  get isUnresponsive(): boolean {
    const hasLastRequestFailed = this.#lastFailureMs > this.#lastResponseMs
    return hasLastRequestFailed && this.#clock.monotonicMs() - this.#lastResponseMs > unresponsiveMs
  }

  /**
   * Whether all appends have failed for several seconds. Callers then need not try NATS themselves: the records that
   * wait on this node's disk are retried all the time, and their first success ends this state.
   */
  get isDown(): boolean {
    return this.#clock.monotonicMs() - this.#appendsFailSinceMs > partitionedMs
  }

  /** Whether NATS has recently rejected records because a log was full. */
  get isFull(): boolean {
    return this.#clock.monotonicMs() - this.#lastFullMs < countsAsFullMs
  }

  /** Fetches a log's current start and end. Throws UNAVAILABLE if NATS does not respond. */
  async refresh(shard: ShardId): Promise<Readonly<{ first: Offset; end: Offset }>> {
    const startMs = this.#clock.monotonicMs()
    try {
      const ends = await this.#log.refresh(shard)
      this.#noteRequest({ hasResponded: true })
      // A server without quorum may report a stale end, so trust the end only up to the time when appends began to
      // fail.
      this.confirmed.confirm(shard, ends.end, Math.min(startMs, this.#appendsFailSinceMs))
      return ends
    } catch (thrown) {
      this.#noteRequest({ hasResponded: false })
      throw thrown
    }
  }

  /** The end of a log, for callers that must not miss a record. Throws UNAVAILABLE if the end is uncertain. */
  async endOf(shard: ShardId): Promise<Offset> {
    if (!this.isDown) {
      const { end } = await this.refresh(shard)
      const doAppendsWork = this.#appendsFailSinceMs === Infinity
      if (doAppendsWork) return end
    }
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot determine the end of shard ${shard}'s log: NATS accepts no records`,
      { shard },
    )
  }

  /** Notes the outcome of an append that began at `startMs`. */
  noteAppend({ kind }: AppendOutcome, startMs: number): void {
    // A record that is too big is refused before it is sent, which says nothing about NATS
    if (kind === 'tooBig') return

    const hasResponded = kind === 'ok' || kind === 'full'
    this.#noteRequest({ hasResponded })
    this.#appendsFailSinceMs = hasResponded ? Infinity : Math.min(this.#appendsFailSinceMs, startMs)
    if (kind === 'full') this.#lastFullMs = this.#clock.monotonicMs()
  }

  #noteRequest({ hasResponded }: Readonly<{ hasResponded: boolean }>): void {
    const nowMs = this.#clock.monotonicMs()
    const isInLongOutage = this.unsureMs > partitionedMs
    if (isInLongOutage) this.#sureSinceMs = nowMs

    if (hasResponded) this.#lastResponseMs = nowMs
    else this.#lastFailureMs = nowMs
  }
}
