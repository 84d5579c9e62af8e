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
const replayUs = { record: 20, sample: 0.15, series: 2.5 }
const snapshotUs = { fixed: 2_000, series: 0.5 }

type Tail = {
  /** Cost of replaying the tail, µs, and the part of this for new series. */
  us: number
  createdUs: number
  /** The same for the records that are in the snapshot being written. */
  coveredUs: number
  coveredCreatedUs: number
  /** The cost of writing a snapshot. */
  snapshotUs: number
  /** The monotonic times of the last record (noted only once `us` reaches `tailUs`), and of the last new series. */
  appliedMs: number
  createdMs: number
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
  readonly #tailUs: number
  readonly #quietMs: number
  readonly #snapshot: (shard: number) => void
  readonly #tails = new Map<number, Tail>()
  #poll: Timer | null = null
  #stopped = false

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
    this.#tailUs = tailUs
    this.#quietMs = quietMs
    this.#snapshot = snapshot
  }

  /** @param series number of series that were read from the shard's snapshot. */
  opened(shard: number, series: number): void {
    const nothing = {
      us: 0,
      createdUs: 0,
      coveredUs: 0,
      coveredCreatedUs: 0,
      appliedMs: 0,
      createdMs: 0,
      failed: false,
    }
    this.#tails.set(shard, { ...nothing, begunMs: -Infinity, snapshotUs: costOf(series) })
  }

  closed(shard: number): void {
    this.#tails.delete(shard)
  }

  /** Called after applying a record with these numbers of samples and new series. */
  applied(shard: number, samples: number, created: number): void {
    const tail = this.#tails.get(shard)!
    const createdUs = created * replayUs.series
    tail.us += replayUs.record + samples * replayUs.sample + createdUs
    tail.createdUs += createdUs
    if (created > 0) tail.createdMs = this.#clock.monotonicMs()
    if (tail.us < this.#tailUs) return
    tail.appliedMs = this.#clock.monotonicMs()
    if (this.#poll === null) this.#pollAfter(pollEveryMs)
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
    tail.coveredUs = tail.us
    tail.coveredCreatedUs = tail.createdUs
  }

  /** @param series number of series in the snapshot; null: it was not written. */
  ended(shard: number, series: number | null): void {
    const tail = this.#tails.get(shard)
    if (series === null || tail === undefined) return
    tail.us -= tail.coveredUs
    tail.createdUs -= tail.coveredCreatedUs
    tail.snapshotUs = costOf(series)
    tail.failed = false
    this.#poll?.cancel()
    this.#pollAfter(restMs)
  }

  /** A snapshot could not be written, because the disk is full or broken. */
  failed(shard: number): void {
    const tail = this.#tails.get(shard)
    if (tail !== undefined) tail.failed = true
  }

  stop(): void {
    this.#stopped = true
    this.#poll?.cancel()
  }

  #pollAfter(delayMs: number): void {
    if (this.#stopped) return
    this.#poll = this.#clock.after(delayMs, () => {
      this.#poll = null
      this.#requestDueSnapshot()
    })
  }

  /** Requests one snapshot at a time. One that was refused is requested again after those of the other shards. */
  #requestDueSnapshot(): void {
    const now = this.#clock.monotonicMs()
    let waiting = false
    for (const [shard, tail] of this.#tails) {
      if (tail.us < this.#tailUs || tail.failed) continue
      waiting ||= tail.us >= Math.max(this.#tailUs, tail.snapshotUs / 2)
      if (!this.#isDue(tail, now)) continue
      // Moves the shard to the end of the map
      this.#tails.delete(shard)
      this.#tails.set(shard, tail)
      this.#pollAfter(pollEveryMs)
      return this.#snapshot(shard)
    }
    if (waiting) this.#pollAfter(pollEveryMs)
  }

  #isBusy({ us, snapshotUs: least }: Tail): boolean {
    return us >= Math.max(this.#tailUs * 8, least * 4)
  }

  #isDue(tail: Tail, now: number): boolean {
    if (this.#isBusy(tail)) return true
    const { us, createdUs, snapshotUs: least, appliedMs, createdMs } = tail
    const worth = Math.max(this.#tailUs, least / 2)
    return (createdUs >= worth && now - createdMs >= this.#quietMs) || (us >= worth && now - appliedMs >= this.#quietMs)
  }
}

function costOf(series: number): number {
  return snapshotUs.fixed + series * snapshotUs.series
}
