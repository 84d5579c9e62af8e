// Counts the series of one shard for its limits. Replicas cut their heads at different moments, so being in the head
// does not make a series count. It counts while a publisher has a ref to it, or while its newest sample is recent,
// judged by the shard's newest sample:
//
//   ───────────────┬───────────────────────────┬──────────────┤ newest sample of the shard
//    may be cut     keptFromMs: takes memory    activeFromMs: counts for the limits of labels
//
// Series that have ended cease to count earlier when they are retired: written to blocks of their own, to make room or
// on request. No series that counts is ever removed from the head, so all counts follow from the log alone.
//
// A series is active from `activeFromMs` on, and kept from `keptFromMs` on.
import { hourMs } from '../../../core/base/time/units.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Accounting } from '../../../core/model/series-limits.ts'
import { isStale, isStaleAt, staleHigh, staleLow } from '../../../core/model/staleness.ts'
import type { Head } from './head.ts'
import { slotBytesFor } from './histogram-slot.ts'
import { readInOrder } from './read.ts'

/**
 * The memory that series take in the head and in their writers, in bytes. Measured by test/bench/series-limits.test.ts.
 */
export const seriesCost = { series: 320, label: 9, pair: 60, histogram: 700 } as const
/** What any native histogram costs in version 1 of the accounting (see series-limiter.ts). */
export const flatHistogramBytes = 1_500

/**
 * The extra memory of a native histogram series, compared with a float series: its slot, the objects around it, and the
 * entries of its more numerous full chunks.
 * `slotBytes` is the memory of its open chunk.
 */
export function histogramBytes(slotBytes: number): number {
  // A staleness marker (`slotBytes` 0) costs nothing extra. Whether it is stored as a histogram depends on earlier
  // samples, which some replicas may have retired
  return slotBytes === 0 ? 0 : seriesCost.histogram + slotBytes
}

/**
 * Series without refs are retired if their newest sample is a staleness marker up to `staleMs`, or any sample up to
 * `idleMs`.
 */
export type Retirement = Readonly<{ staleMs: number; idleMs: number }>
export const noRetirement: Retirement = { staleMs: -Infinity, idleMs: -Infinity }
/** Without a staleness marker, a series has ended when queries no longer find it, by default. */
const lookbackMs = 300_000

/** The retirement of all series that have ended by this time. */
export function endedBy(timeMs: number): Retirement {
  return { staleMs: timeMs, idleMs: timeMs - lookbackMs }
}

/**
 * The newest sample of a retired series that has returned with older samples, and its `slotBytesFor` if it is a
 * histogram.
 */
export type Resumption = Readonly<{ timeMs: number; slotBytes: number }>

/** A series counts for this long after its last sample, or for half of a block's window if that is shorter. */
const activeMsMax = hourMs
/** `activeFromMs` does not advance continuously, but in this many steps per such period. */
const stepsPerPeriod = 12
/** The count of a pair is cached if its posting list has at least this length. */
const cachedListLengthMin = 64
/** In place of a pair id: all series. */
const allSeries = -1

/**
 * An estimate of the memory that all series of a head take. Unlike `SeriesUsage.keptBytes`, it needs no pass over them.
 */
export function headBytes({ live, pairs, labelLists, histograms }: Head): number {
  const { series, label, pair, histogram } = seriesCost
  const allHistogramBytes = histograms.slots.size * histogram + histograms.byteLength
  return live * series + labelLists.total * label + pairs.size * pair + pairs.textBytes + allHistogramBytes
}

export class SeriesUsage {
  readonly #head: Head
  readonly #shard: number
  /** The step that the shard's newest sample is in (see `stepsPerPeriod`). */
  #step = -Infinity
  #activeFromMs = -Infinity
  keptFromMs = -Infinity
  /** Decides which series are retired by now. */
  retirement = noRetirement
  /** The version of the rules for counting memory. In version 1, ended series never make room. */
  accounting: Accounting = 1
  /**
   * Retired series that have returned with samples older than their staleness marker. A replica that has removed such a
   * series appends these samples in order, and counts it again. A replica that still has it stores them as late
   * samples, and uses this map to come to the same decisions. The keys come from `#keyOf`.
   */
  resumed = new Map<string, Resumption>()
  /** The numbers of active series that have been asked for, by label pair. */
  readonly #counts = new Map<number, number>()

  constructor(head: Head, shard: number) {
    this.#head = head
    this.#shard = shard
  }

  /** Follows the time of the shard's newest sample. Returns whether the times from which series count moved. */
  advance(maxTimeMs: number): boolean {
    const { chunkRangeMs } = this.#head.options
    const activeMs = Math.min(activeMsMax, chunkRangeMs / 2)
    const step = Math.floor((maxTimeMs * stepsPerPeriod) / activeMs)
    const keptFromMs = this.keptFrom(maxTimeMs)
    if (step === this.#step && keptFromMs === this.keptFromMs) return false

    this.#step = step
    this.keptFromMs = keptFromMs
    const stepStartMs = (step * activeMs) / stepsPerPeriod
    this.#activeFromMs = Math.max(keptFromMs, stepStartMs - activeMs)
    for (const [key, { timeMs }] of this.resumed)
      if (timeMs < keptFromMs || timeMs > maxTimeMs) this.resumed.delete(key)
    this.forgetCounts()
    return true
  }

  /** The start of the oldest window of time that no replica can have cut from its head into a block. */
  keptFrom(maxTimeMs: number): number {
    const { chunkRangeMs } = this.#head.options
    return Math.floor((maxTimeMs - chunkRangeMs / 2) / chunkRangeMs) * chunkRangeMs
  }

  isActive(series: number): boolean {
    return this.#head.holders[series]! > 0 || this.#hasSampleFrom(series, this.#activeFromMs)
  }

  isKept(series: number): boolean {
    return this.#head.holders[series]! > 0 || this.hasKeptSample(series)
  }

  hasKeptSample(series: number): boolean {
    return this.#hasSampleFrom(series, this.keptFromMs)
  }

  #hasSampleFrom(series: number, fromMs: number): boolean {
    const newestMs = this.#newestMs(series)
    const hasRecentSample = newestMs >= fromMs && newestMs > -Infinity
    return hasRecentSample && !this.#isCoveredBy(series, newestMs, this.retirement)
  }

  /** Whether the retirement covers a series with this newest sample. */
  #isCoveredBy(series: number, newestMs: number, { staleMs, idleMs }: Retirement): boolean {
    if (newestMs <= idleMs) return true
    return newestMs <= staleMs && this.#head.isStaleSeries(series) && !this.hasResumed(series)
  }

  #newestMs(series: number): number {
    return Math.min(this.#head.newestTime(series), this.#resumptionOf(series)?.timeMs ?? Infinity)
  }

  #resumptionOf(series: number): Resumption | undefined {
    if (this.resumed.size === 0 || !this.#head.isStaleSeries(series)) return undefined
    return this.resumed.get(this.#keyOf(series))
  }

  /**
   * The key in `resumed`. Unlike a series' number, it survives a restart. It changes with the next sample in order,
   * which ends the resumption.
   */
  #keyOf(series: number): string {
    return `${this.#head.hashes[series]} ${this.#head.xor.times[series]}`
  }

  /** Whether the series is in `resumed`, and has not been retired again since. */
  hasResumed(series: number): boolean {
    return (this.#resumptionOf(series)?.timeMs ?? -Infinity) > this.retirement.idleMs
  }

  /** Whether a sample that is out of order here may be in order on a replica that has removed the series. */
  isInOrderElsewhere(series: number, timeMs: number): boolean {
    if (!this.mayBeRemoved(series)) return false
    return !this.hasResumed(series) || timeMs >= this.#newestMs(series)
  }

  /** Notes a sample for which `isInOrderElsewhere` is true. It must be within bounds. */
  resume(
    series: number,
    timeMs: number,
    { high, low, histogram }: Readonly<{ high: number; low: number; histogram: Histogram | null }>,
  ): void {
    if (timeMs === this.#resumptionOf(series)?.timeMs) return
    const isMarker = histogram === null ? high === staleHigh && low === staleLow : isStale(histogram.sum)
    if (isMarker || timeMs <= this.retirement.idleMs) this.resumed.delete(this.#keyOf(series))
    else {
      const slotBytes = histogram === null ? 0 : slotBytesFor(histogram)
      this.resumed.set(this.#keyOf(series), { timeMs, slotBytes })
    }
  }

  /** Whether a series has samples, and is to be written to a block. */
  isRetired(series: number, retirement = this.retirement): boolean {
    if (this.#head.holders[series]! > 0) return false
    const newestMs = this.#newestMs(series)
    return newestMs > -Infinity && this.#isCoveredBy(series, newestMs, retirement)
  }

  /**
   * Whether a series ends with a retired sample, even if it has a ref again. Other replicas, or a replay, may have
   * removed it and take it for a new one. So its past must not decide which samples it accepts.
   */
  mayBeRemoved(series: number): boolean {
    const newestMs = this.#head.xor.times[series]!
    const isCandidate = this.accounting > 1 && newestMs > -Infinity
    if (!isCandidate) return false
    return this.#isCoveredBy(series, newestMs, this.retirement) || this.hasResumed(series)
  }

  /** The series that count for the memory now, and would not after this retirement. Takes a pass over the head. */
  retirable(retirement: Retirement): number[] {
    const { alive, shards, count } = this.#head
    const found: number[] = []
    for (let series = 0; series < count; series++) {
      const isOfShard = shards[series] === this.#shard && alive[series] === 1
      if (isOfShard && this.isRetired(series, retirement) && this.hasKeptSample(series)) found.push(series)
    }
    return found
  }

  /**
   * Whether most retirable series have just ended after a single sample. Making room for more of these would keep the
   * worker busy with writing blocks. Samples before an earlier marker or a long gap do not count, because other
   * replicas may have retired them.
   */
  isFlood(retirement: Retirement, retirable = this.retirable(retirement)): boolean {
    const samples = new SampleColumns()
    const isValue = (i: number): boolean =>
      i >= 0 && !isStaleAt(samples.bits, i) && !isStale(samples.histograms?.[i]?.sum ?? 0)
    const isVisibleAt = (i: number, timeMs: number): boolean => isValue(i) && timeMs - samples.times[i]! < lookbackMs

    let withSingleSample = 0
    for (const series of retirable) {
      const endMs = this.#newestMs(series)
      if (endMs <= retirement.idleMs) continue

      // The series ends with a staleness marker. Reads the samples before that
      const startMs = Math.max(this.keptFromMs, endMs - 2 * lookbackMs)
      samples.clear()
      readInOrder(this.#head, series, startMs, endMs - 1, samples)
      const last = samples.length - 1
      const hasOnlyLast = isVisibleAt(last, endMs) && !isVisibleAt(last - 1, samples.times[last]!)
      if (hasOnlyLast) withSingleSample++
    }
    return withSingleSample > retirable.length / 2
  }

  /** The extra memory of a series that is a native histogram; 0 for other series. */
  histogramBytes(series: number): number {
    if (this.hasResumed(series)) return histogramBytes(this.#resumptionOf(series)!.slotBytes)
    if (!this.#head.isHistogram(series) || !this.hasKeptSample(series)) return 0
    return this.accounting === 1 ? flatHistogramBytes : histogramBytes(this.#head.histograms.slotBytes(series))
  }

  /** The number of active series with a label pair, or of all. Large counts are cached, and kept up to date. */
  count(pair = allSeries): number {
    const cached = this.#counts.get(pair)
    if (cached !== undefined) return cached
    const count = this.countOnce(pair)
    if (pair === allSeries || this.#head.postings.count(pair) >= cachedListLengthMin) this.#counts.set(pair, count)
    return count
  }

  /** Like `count`, but does not keep the number up to date, which would slow down every new series. */
  countOnce(pair = allSeries): number {
    const { alive, shards, postings, count: end } = this.#head
    const list = pair === allSeries ? null : postings.list(pair)
    const length = list?.length ?? end
    let count = 0
    for (let i = 0; i < length; i++) {
      const series = list === null ? i : list[i]!
      if (shards[series] === this.#shard && alive[series] === 1 && this.isActive(series)) count++
    }
    return count
  }

  /**
   * The number of series in the head that no longer count for its memory, such as deleted ones. Takes a pass over the
   * head.
   */
  countUnused(): number {
    const { alive, shards, count: end } = this.#head
    let count = 0
    for (let series = 0; series < end; series++)
      if (shards[series] === this.#shard && alive[series] === 1 && !this.isKept(series)) count++
    return count
  }

  /** Must be called when a series becomes active (1) or ceases to be (−1) through a ref. */
  addToCounts(series: number, by: 1 | -1): void {
    const counts = this.#counts
    if (counts.size === 0) return
    if (counts.has(allSeries)) counts.set(allSeries, counts.get(allSeries)! + by)
    for (const pair of this.#head.pairsOf(series)) if (counts.has(pair)) counts.set(pair, counts.get(pair)! + by)
  }

  /** Must be called when series cease to be active in any other way. */
  forgetCounts(): void {
    this.#counts.clear()
  }

  /**
   * The memory of the kept series, or of those left after a retirement. Each label pair counts once. Takes a pass over
   * the head.
   */
  keptBytes(retirement = noRetirement): number {
    const head = this.#head
    const { alive, shards, labelLists, pairs, count } = head
    const isPairCounted = new Uint8Array(pairs.count)
    let bytes = 0
    for (let series = 0; series < count; series++) {
      if (shards[series] !== this.#shard || alive[series] === 0) continue
      if (!this.isKept(series) || this.isRetired(series, retirement)) continue

      // A series' list has its length, followed by the ids of its pairs
      const page = labelLists.page(series)
      const start = labelLists.start(series)
      const labelCount = page[start]!
      bytes += seriesCost.series + labelCount * seriesCost.label + this.histogramBytes(series)
      for (let entry = start + labelCount; entry > start; entry--) {
        const pair = page[entry]!
        if (isPairCounted[pair] === 0) bytes += seriesCost.pair + pairs.bytesOf(pair)
        isPairCounted[pair] = 1
      }
    }
    return bytes
  }

  /** `bytesAtMost` for a series of the head. */
  bytesAtMostOf(series: number): number {
    const pairs = this.#head.pairsOf(series)
    let labelBytes = 0
    for (let i = 0; i < pairs.length; i++) labelBytes += this.#head.pairs.bytesOf(pairs[i]!)
    return SeriesUsage.bytesAtMost(pairs.length, labelBytes)
  }

  /**
   * The most that a series can add to `keptBytes` before its first sample: as if no other series had any of its labels.
   */
  static bytesAtMost(labels: number, labelBytes: number): number {
    return seriesCost.series + labels * (seriesCost.label + seriesCost.pair) + labelBytes
  }
}
