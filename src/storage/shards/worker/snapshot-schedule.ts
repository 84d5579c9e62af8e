// Triggers early snapshots, to keep recovery after a crash fast. It estimates the cost of replaying each shard's tail
// (the log after its newest snapshot), and compares it with the cost of a snapshot. A snapshot is due in three cases:
//
//   busy      the replay would take at least four times as long as a snapshot, and at least `tailUs` × 8
//   settled   replaying new series alone would take at least half a snapshot and `tailUs`, and none was created for
//             `quietMs`
//   idle      the replay would take at least half a snapshot and `tailUs`, and no record has arrived for `quietMs`
import type { Clock, Timer } from '../../../core/ports/clock.ts'

const pollEveryMs = 500
/** Pause between two snapshots, in which waiting records and requests are served. */
const restMs = 20
/** A snapshot counts as short-lived if the previous one began less than this long ago, as happens under heavy load. */
const shortLivedMs = 5_000
/**
 * Costs on a typical machine, in µs. They are not measured at run time, so that the estimates depend on the records
 * alone.
 */
const replayUsPer = { record: 20, sample: 0.15, series: 2.5 }
const snapshotUsPer = { file: 2_000, series: 0.5 }

/** The factors of the case `busy`. */
const busyFromSnapshotCosts = 4
const busyFromMinimumTails = 8

type Tail = {
  /** The cost of replaying the tail. */
  replayUs: number
  /** The part of `replayUs` that is for creating series. */
  newSeriesUs: number
  /** The same two costs for the records that are in the snapshot being written. */
  coveredUs: number
  coveredNewSeriesUs: number
  /** The cost of writing a snapshot. */
  snapshotUs: number
  /** The monotonic time of the last record. It is updated only once `replayUs` has reached `tailUs`. */
  lastRecordMs: number
  /** The monotonic time of the last new series. */
  lastNewSeriesMs: number
  /** When the newest snapshot was begun. */
  begunMs: number
  /**
   * Whether the last snapshot failed. A retry would write as much again, so the shard waits for its next periodic
   * snapshot.
   */
  failed: boolean
}

export class SnapshotSchedule {
  readonly #clock: Clock
  readonly #tailUsMin: number
  readonly #quietMs: number
  readonly #requestSnapshot: (shard: number) => void
  readonly #tails = new Map<number, Tail>()
  #pollTimer: Timer | null = null
  #isStopped = false

  /**
   * @param tailUs a tail that replays faster than this needs no snapshot.
   * @param quietMs must be longer than the usual pause between two records.
   * @param snapshot requests a snapshot, which the shard may decline.
   */
  constructor(
    clock: Clock,
    { tailUs, quietMs }: Readonly<{ tailUs: number; quietMs: number }>,
    snapshot: (shard: number) => void,
  ) {
    this.#clock = clock
    this.#tailUsMin = tailUs
    this.#quietMs = quietMs
    this.#requestSnapshot = snapshot
  }

  /** @param series number of series that were read from the shard's snapshot. */
  opened(shard: number, series: number): void {
    this.#tails.set(shard, {
      replayUs: 0,
      newSeriesUs: 0,
      coveredUs: 0,
      coveredNewSeriesUs: 0,
      snapshotUs: snapshotCostUs(series),
      lastRecordMs: 0,
      lastNewSeriesMs: 0,
      begunMs: -Infinity,
      failed: false,
    })
  }

  closed(shard: number): void {
    this.#tails.delete(shard)
  }

  /** Called after applying a record with these numbers of samples and new series. */
  applied(shard: number, samples: number, newSeries: number): void {
    const tail = this.#tails.get(shard)!
    const newSeriesUs = newSeries * replayUsPer.series
    tail.replayUs += replayUsPer.record + samples * replayUsPer.sample + newSeriesUs
    tail.newSeriesUs += newSeriesUs
    if (newSeries > 0) tail.lastNewSeriesMs = this.#clock.monotonicMs()

    if (tail.replayUs < this.#tailUsMin) return
    tail.lastRecordMs = this.#clock.monotonicMs()
    if (this.#pollTimer === null) this.#pollAfter(pollEveryMs)
  }

  /**
   * Whether a snapshot that begins now will probably be replaced within seconds. One that follows the end of a burst
   * stays for minutes.
   */
  isShortLived(shard: number): boolean {
    const tail = this.#tails.get(shard)!
    return this.#isBusy(tail) && this.#clock.monotonicMs() - tail.begunMs < shortLivedMs
  }

  /** Called when a snapshot of the current state starts. */
  began(shard: number): void {
    const tail = this.#tails.get(shard)!
    tail.begunMs = this.#clock.monotonicMs()
    tail.coveredUs = tail.replayUs
    tail.coveredNewSeriesUs = tail.newSeriesUs
  }

  /** @param series number of series in the snapshot; null: it was not written. */
  ended(shard: number, series: number | null): void {
    const tail = this.#tails.get(shard)
    if (series === null || tail === undefined) return
    tail.replayUs -= tail.coveredUs
    tail.newSeriesUs -= tail.coveredNewSeriesUs
    tail.snapshotUs = snapshotCostUs(series)
    tail.failed = false
    this.#pollTimer?.cancel()
    this.#pollAfter(restMs)
  }

  /** A snapshot could not be written, because the disk is full or broken. */
  failed(shard: number): void {
    const tail = this.#tails.get(shard)
    if (tail !== undefined) tail.failed = true
  }

  stop(): void {
    this.#isStopped = true
    this.#pollTimer?.cancel()
  }

  #pollAfter(delayMs: number): void {
    if (this.#isStopped) return
    this.#pollTimer = this.#clock.after(delayMs, () => {
      this.#pollTimer = null
      this.#requestDueSnapshot()
    })
  }

  /** Requests one snapshot at a time. One that was refused is requested again after those of the other shards. */
  #requestDueSnapshot(): void {
    const nowMs = this.#clock.monotonicMs()
    let mayBecomeDue = false
    for (const [shard, tail] of this.#tails) {
      if (tail.replayUs < this.#tailUsMin || tail.failed) continue
      mayBecomeDue ||= tail.replayUs >= this.#worthwhileUs(tail)
      if (!this.#isDue(tail, nowMs)) continue

      // Moves the shard to the end of the map
      this.#tails.delete(shard)
      this.#tails.set(shard, tail)
      this.#pollAfter(pollEveryMs)
      return this.#requestSnapshot(shard)
    }
    if (mayBecomeDue) this.#pollAfter(pollEveryMs)
  }

  #isBusy({ replayUs, snapshotUs }: Tail): boolean {
    return replayUs >= Math.max(this.#tailUsMin * busyFromMinimumTails, snapshotUs * busyFromSnapshotCosts)
  }

  /** The cost of a replay from which a snapshot is worth writing in a quiet moment. */
  #worthwhileUs({ snapshotUs }: Tail): number {
    return Math.max(this.#tailUsMin, snapshotUs / 2)
  }

  #isDue(tail: Tail, nowMs: number): boolean {
    if (this.#isBusy(tail)) return true
    const worthwhileUs = this.#worthwhileUs(tail)
    const isSettled = tail.newSeriesUs >= worthwhileUs && nowMs - tail.lastNewSeriesMs >= this.#quietMs
    const isIdle = tail.replayUs >= worthwhileUs && nowMs - tail.lastRecordMs >= this.#quietMs
    return isSettled || isIdle
  }
}

function snapshotCostUs(series: number): number {
  return snapshotUsPer.file + series * snapshotUsPer.series
}
