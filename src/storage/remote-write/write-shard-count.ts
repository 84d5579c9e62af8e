// Determines how many write shards (parallel senders) an endpoint needs, from moving averages of its throughput and
// from its backlog.
// Source: prometheus storage/remote/queue_manager.go (calculateDesiredShards), ewma.go.
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'

export const ratesEveryMs = 10_000
/** The weight of the newest measurement in a moving average. */
const weight = 0.2
/** The share of the backlog that the write shards should send per second. */
const catchUp = 0.05
/** The number of write shards is only changed if the desired number differs by more than this share. */
const tolerance = 0.3

class MovingRate {
  /** −1 before the first measurement. */
  #value = -1
  add(perSecond: number): number {
    this.#value = this.#value < 0 ? perSecond : this.#value + weight * (perSecond - this.#value)
    return this.#value
  }
}

/** The average numbers of received and sent entries per second, over about the last minute. */
export class WriteShardRates {
  /** The number of entries that were read since the last calculation. */
  in = 0
  /** The time of the newest sample that was read. */
  newestMs = 0
  readonly #in = new MovingRate()
  readonly #out = new MovingRate()
  readonly #busy = new MovingRate()
  readonly #dropped = new MovingRate()

  /**
   * The number of write shards that would keep up and reduce the backlog, not rounded. Resets the counters.
   * @param tookMs the time since the last call.
   * @param behindMs how far the newest sent sample is behind.
   */
  desired(sent: EndpointMetrics, tookMs: number, writeShards: number, behindMs: number): number {
    const perSecond = (count: number): number => (count * 1000) / tookMs
    const read = this.#in.add(perSecond(this.in))
    const out = this.#out.add(perSecond(sent.out))
    const busy = this.#busy.add(perSecond(sent.outMs / 1000))
    const dropped = this.#dropped.add(perSecond(sent.droppedByRules))
    this.in = sent.out = sent.outMs = sent.droppedByRules = 0
    if (out <= 0) return writeShards
    // `kept` is the rate of entries that relabeling lets pass, and `busy / out` the seconds that sending one takes
    const kept = read * (out / (dropped + out))
    return (busy / out) * (kept + catchUp * kept * (behindMs / 1000))
  }
}

export function desiredWriteShards(
  desired: number,
  writeShards: number,
  behindMs: number,
  queue: RemoteWriteOptions['queue'],
): number {
  // The current number may be outside the limits too, because an endpoint keeps it across a reload or restart.
  const limited = (count: number): number => Math.min(Math.max(count, queue.minShards, 1), Math.max(queue.maxShards, 1))
  if (desired > writeShards * (1 - tolerance) && desired < writeShards * (1 + tolerance)) return limited(writeShards)
  const wanted = Math.ceil(desired)
  // With fewer write shards, the backlog would grow.
  if (wanted < writeShards && behindMs > ratesEveryMs) return limited(writeShards)
  return limited(wanted)
}
