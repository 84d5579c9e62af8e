// Determines how many write shards (parallel senders) an endpoint needs, from moving averages of its throughput and
// from its backlog.
// Source: prometheus storage/remote/queue_manager.go (calculateDesiredShards), ewma.go.
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { EndpointMetrics } from './endpoint-metrics.ts'

export const ratesEveryMs = 10_000
/** The weight of the newest measurement in a moving average. */
const weight = 0.2
/** The share of the backlog that the write shards should send per second. */
const catchUpShare = 0.05
/** The number of write shards is only changed if the desired number differs by more than this share. */
const tolerance = 0.3

class MovingRate {
  /** Null before the first measurement. */
  #average: number | null = null

  /** Adds a measurement, and returns the new average. */
  add(perSecond: number): number {
    const previous = this.#average
    this.#average = previous === null ? perSecond : previous + weight * (perSecond - previous)
    return this.#average
  }
}

/** The average numbers of read and sent samples per second, over about the last minute. */
export class WriteShardRates {
  /** The number of samples that were read since the last calculation. */
  readCount = 0
  /** The time of the newest sample that was read. */
  newestMs = 0
  readonly #readRate = new MovingRate()
  readonly #sentRate = new MovingRate()
  readonly #busyRate = new MovingRate()
  readonly #droppedRate = new MovingRate()

  /**
   * Updates the averages from the counters, and resets these. Returns the number of write shards that would keep up and
   * reduce the backlog, not rounded.
   * @param tookMs the time since the last call.
   * @param behindMs how far the newest sent sample is behind.
   */
  updateDesiredShards(metrics: EndpointMetrics, tookMs: number, writeShards: number, behindMs: number): number {
    const perSecond = (count: number): number => (count * 1000) / tookMs
    const readRate = this.#readRate.add(perSecond(this.readCount))
    const sentRate = this.#sentRate.add(perSecond(metrics.sentCount))
    const busySecondsRate = this.#busyRate.add(perSecond(metrics.sendingMs / 1000))
    const droppedRate = this.#droppedRate.add(perSecond(metrics.droppedByRelabeling))

    this.readCount = 0
    metrics.sentCount = 0
    metrics.sendingMs = 0
    metrics.droppedByRelabeling = 0
    if (sentRate <= 0) return writeShards

    const rateAfterRelabeling = readRate * (sentRate / (droppedRate + sentRate))
    const catchUpRate = catchUpShare * rateAfterRelabeling * (behindMs / 1000)
    const secondsPerSample = busySecondsRate / sentRate
    return secondsPerSample * (rateAfterRelabeling + catchUpRate)
  }
}

/** The number of write shards to run, from the unrounded `desired` number and the current one, `writeShards`. */
export function desiredWriteShards(
  desired: number,
  writeShards: number,
  behindMs: number,
  queue: RemoteWriteOptions['queue'],
): number {
  // The current number may be outside the limits too, because an endpoint keeps it across a reload or restart.
  const withinLimits = (count: number): number =>
    Math.min(Math.max(count, queue.minShards, 1), Math.max(queue.maxShards, 1))

  const isWithinTolerance = desired > writeShards * (1 - tolerance) && desired < writeShards * (1 + tolerance)
  if (isWithinTolerance) return withinLimits(writeShards)

  const wanted = Math.ceil(desired)
  // With fewer write shards, the backlog would grow.
  if (wanted < writeShards && behindMs > ratesEveryMs) return withinLimits(writeShards)
  return withinLimits(wanted)
}
