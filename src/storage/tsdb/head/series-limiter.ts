// Decides which new series one shard admits. A series that counts already (series-usage.ts) is never refused. The
// limits come with the record that announces a series, so all replicas and every replay refuse the same ones, whatever
// files and memory their nodes have.
//
// Limits apply to the series per value of a label, to all series, and to memory. The shard enforces its share of each.
// An active series counts for the limits on numbers, and a kept series for memory. A series is both while a publisher
// (a writer) has a ref to it, or its newest sample is recent enough.
//
// The last tenth of the memory is a reserve, of which each job may take only a part (memory-account.ts). Before it is
// used, ended series are retired: they cease to count, and move to blocks. `accounting` is the version of the rules for
// counting memory: in version 1, ended series never make room, and all native histograms cost the same.
//
// A classic histogram with only some buckets gives wrong quantiles, and its buckets may arrive in separate records. So
// once one of them is admitted, the others may exceed a limit by a margin.
//
// Unused series no longer count, but are still in the head, because each replica removes them in its own time. A cause
// is the limit that has refused a series.
import { growTo } from '../../../core/base/grow-column.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { decodeLabels, labelEnd } from '../../../core/model/label-bytes.ts'
import type { Labels } from '../../../core/model/labels.ts'
import {
  byMemory,
  byTotal,
  CauseTable,
  forgottenCause,
  shardShare,
  sourceOf,
} from '../../../core/model/series-limits.ts'
import type { Accounting, LimitCause, ShardLimits } from '../../../core/model/series-limits.ts'
import { nextCapacity } from './columns.ts'
import type { Head } from './head.ts'
import { BucketSiblings } from './histogram-buckets.ts'
import { MemoryAccount, type MemoryState } from './memory-account.ts'
import { slotBytesFor } from './histogram-slot.ts'
import {
  endedBy,
  flatHistogramBytes,
  histogramBytes,
  noRetirement,
  seriesCost,
  SeriesUsage,
  type Resumption,
} from './series-usage.ts'

/** What a snapshot keeps. */
export type LimiterState = Readonly<{
  /** The two times of `usage.retirement`, which decide which series are retired. */
  staleCutMs: number
  idleCutMs: number
  accounting: Accounting
  unusedBytes: number
  /** Retired series that have returned with older samples. */
  resumed: readonly (readonly [key: string, Resumption])[]
  memory: MemoryState | null
  refused: readonly (readonly [publisher: number, refs: Uint32Array])[]
}>

/** A limit for each value of the label `by`, with other limits in `except`. No value's share is below `shareMin`. */
type Rule = Readonly<{ by: string; seriesMax: number; except: ReadonlyMap<string, number>; shareMin: number }>
/** A limit that has refused series. */
type Refusals = {
  seriesMax: number
  /** How many series it has refused. */
  series: number
  readonly by: string
  readonly value: string
  /** The labels of some recently refused series. */
  readonly examples: Labels[]
}

/** Jobs with fewer series in the shard share one part of the reserve, so that inventing jobs gains nothing. */
const ownReserveSeriesMin = 10
/** A limit keeps the labels of this many refused series. After the first ones, it takes one in `exampleEvery`. */
const examplesMax = 32
const exampleEvery = 61
const shownValueLengthMax = 200
/** Series that no longer count are removed from the head when they take this part of the memory. */
const unusedShareMax = 0.03
/**
 * Even in a full head, out-of-order samples may take this part of the memory or this size, whichever is more. With
 * less, a backlog would make tiny blocks.
 */
const lateMemoryMin = { part: 0.05, bytes: 256 << 10 }
/** Marks a refused ref whose cause is not known, because snapshots do not keep causes. */
const unknownCause = 0xffffffff
/** The label name `job` in canonical bytes: its length, then its characters. */
const jobNameBytes = [3, ...Array.from('job', (letter) => letter.charCodeAt(0))]
const leNameBytes = [2, ...Array.from('le', (letter) => letter.charCodeAt(0))]
/** The margin for the buckets of admitted histograms: this part of a limit or this many series, whichever is more. */
const bucketMargin = { part: 0.1, series: 128 }
/** The part of the memory that such buckets leave free, for the series of other jobs. */
const freeAfterBucketsMin = 0.025
/** In place of the number of a cause. */
const admitted = 0
/** The `seriesMax` that does not limit the number of series. */
const noLimit = 0
const infinityIfUnlimited = (seriesMax: number): number => seriesMax || Infinity
/** The label value in a cause that is not about one value, and the job of a series without that label. */
const noValue = ''

export class SeriesLimiter {
  readonly usage: SeriesUsage
  readonly #head: Head
  /** Null unless the newest announcements came with a limit of memory. */
  #memory: MemoryAccount | null = null
  #limits: ShardLimits | null = null
  #rules: readonly Rule[] = []
  /** The time of the shard's newest sample after the previous record. */
  #maxTimeMs = -Infinity
  /** By publisher, then by ref: the number of the cause for which the series was refused, or `admitted`. */
  readonly #refusalCauses = new Map<number, Uint32Array>()
  readonly #causes = new CauseTable<Refusals>()
  readonly #siblings: BucketSiblings
  /** The label pairs of the series that is being judged; −1 for those that the head lacks. */
  readonly #judgedPairs: number[] = []
  /** The estimated memory of series that are in the head although they no longer count. Differs between replicas. */
  unusedBytes = 0
  /**
   * For the temporary head of hinted records, which writers send directly while NATS is down: the limiter of the head
   * that follows the log. Both heads share the shard's memory.
   */
  main: SeriesLimiter | null = null
  /** False for that temporary head, which therefore cannot retire series. */
  writesBlocks = true
  /** In that temporary head: an upper bound for the memory of announced series that the main head lacks. */
  #bytesBeyondMain = 0

  constructor(head: Head, shard: number) {
    this.#head = head
    this.usage = new SeriesUsage(head, shard)
    this.#siblings = new BucketSiblings(head, (series) => this.usage.isActive(series))
  }

  /** Sets the limits that came with a record; null: none. Must be called before its announcements. */
  begin(limits: ShardLimits | null): void {
    this.#limits = limits
    this.#siblings.forget()
    this.#rules = (limits?.labels ?? []).map(({ by, seriesMax, except }) => {
      let lowestMax = infinityIfUnlimited(seriesMax)
      for (const [, exceptionMax] of except) lowestMax = Math.min(lowestMax, infinityIfUnlimited(exceptionMax))
      return { by, seriesMax, except: new Map(except), shareMin: shardShare(lowestMax, limits!.shards) }
    })

    const accounting = limits?.accounting ?? 1
    // Replicas that were upgraded at different moments begin the new accounting from the same state
    if (accounting !== this.usage.accounting) this.#memory = null
    this.usage.accounting = accounting

    if (limits === null || limits.headBytesMax === Infinity) this.#memory = null
    else {
      this.#memory ??= new MemoryAccount(this.usage)
      this.#memory.bytesMax = limits.headBytesMax
    }
  }

  /**
   * Decides on an announced series with the canonical label bytes[from, to). A refusal lasts until the ref is announced
   * again.
   * To announce a series means to send its labels with its ref, the publisher's number for it. An exempt series is
   * always admitted.
   */
  admits(publisher: number, ref: number, bytes: Uint8Array, from: number, to: number, isExempt: boolean): boolean {
    const cause = isExempt || this.#limits === null ? admitted : this.#judge(this.#limits, bytes, from, to)
    this.#setRefusal(publisher, ref, cause)
    if (cause === admitted) this.#siblings.forget()
    return cause === admitted
  }

  /** Returns the number of the cause for which a series is refused, or `admitted`. */
  #judge({ seriesMax, shards }: ShardLimits, bytes: Uint8Array, from: number, to: number): number {
    const fitsBesideMain = this.addBesideMain(bytes, from, to)
    if (!fitsBesideMain) return this.#refuse(byMemory, noValue, noLimit, bytes.subarray(from, to))

    const isInReserve = this.#memory?.reachesReserve() ?? false
    const limitsNumbers = seriesMax !== noLimit || this.#rules.length > 0
    if (!isInReserve && !limitsNumbers) return admitted

    const { usage } = this
    const { pairs, postings, live } = this.#head
    // The number of the series, negative if the head lacks it. The search also fills `#judgedPairs`
    const existing = this.#head.find(bytes, from, to, this.#judgedPairs)
    if (existing >= 0 && usage.isActive(existing)) return admitted

    // The limits per label value
    for (const rule of this.#rules) {
      const pair = this.#pairNamed(rule.by)
      // Fast path: the head's series with this pair are an upper bound for the active ones, which take longer to count
      if (pair < 0 || postings.count(pair) < rule.shareMin) continue
      const limit = rule.except.get(pairs.value(pair)) ?? rule.seriesMax
      if (this.#isOver(usage.count(pair), shardShare(limit, shards), bytes, from, to))
        return this.#refuse(rule.by, pairs.value(pair), limit, bytes.subarray(from, to))
    }

    // The limit on all series
    const share = shardShare(seriesMax, shards)
    if (live >= share && this.#isOver(usage.count(), share, bytes, from, to))
      return this.#refuse(byTotal, noValue, seriesMax, bytes.subarray(from, to))

    // The limit on memory
    if (!isInReserve) return admitted
    if (existing >= 0 && usage.isKept(existing)) return admitted
    const memory = this.#memory!
    const hasRetired = this.#retireEnded(memory)
    if (hasRetired && !memory.reachesReserve()) return admitted

    const job = this.#judgedJob(bytes, from, to)
    const bytesAtMost = SeriesUsage.bytesAtMost(this.#judgedPairs.length, to - from)
    if (memory.admits(job, bytesAtMost)) return admitted
    // The margin for buckets is the part of the reserve that the job has left to others
    const hasMargin = memory.freeBytes - bytesAtMost >= memory.bytesMax * freeAfterBucketsMin
    if (hasMargin && this.#isFurtherBucket(bytes, from, to)) return admitted
    return this.#refuse(byMemory, job ?? noValue, noLimit, bytes.subarray(from, to))
  }

  /** Whether a limit on numbers that has `count` series refuses the series that is being judged. */
  #isOver(count: number, share: number, bytes: Uint8Array, from: number, to: number): boolean {
    if (count < share) return false
    const margin = Math.max(bucketMargin.series, share * bucketMargin.part)
    return count >= share + margin || !this.#isFurtherBucket(bytes, from, to)
  }

  /** Whether the series that is being judged is a bucket of a classic histogram that has an active one. */
  #isFurtherBucket(bytes: Uint8Array, from: number, to: number): boolean {
    if (this.#limits?.completesHistograms !== true) return false
    const index = indexOfLabel(leNameBytes, bytes, from, to)
    return index >= 0 && this.#siblings.has(this.#judgedPairs.toSpliced(index, 1))
  }

  /** Retires the series that have ended, if the memory account finds that worthwhile. Returns whether it did. */
  #retireEnded(memory: MemoryAccount): boolean {
    const { usage } = this
    const { pairs } = this.#head
    const retirement = endedBy(this.#maxTimeMs)
    const freedBytes = this.writesBlocks ? memory.retire(retirement) : null
    if (freedBytes === null) return false

    // Jobs that have taken memory from the reserve are credited for their retired series
    const credited = memory.hasGrowth ? usage.retirable(retirement) : []
    for (const series of credited) {
      const jobPair = this.#pairNamed('job', this.#head.pairsOf(series))
      const job = jobPair < 0 ? noValue : pairs.value(jobPair)
      memory.refund(job, usage.bytesAtMostOf(series))
    }

    usage.retirement = retirement
    usage.forgetCounts()
    this.unusedBytes += freedBytes
    return true
  }

  /**
   * In the head of hinted records, charges a series that the main head lacks to the main head's free memory, and
   * returns whether it fits. Always true in the main head.
   */
  addBesideMain(bytes: Uint8Array, from: number, to: number): boolean {
    const { main } = this
    if (main === null || main.#memory === null) return true
    const isInMainHead = main.#head.find(bytes, from, to, main.#judgedPairs) >= 0
    if (isInMainHead) return true

    this.#bytesBeyondMain += SeriesUsage.bytesAtMost(main.#judgedPairs.length, to - from)
    return this.#bytesBeyondMain <= main.#memory.freeBytes
  }

  /** The id of the label pair with this name; −1 if there is none. */
  #pairNamed(name: string, among: Iterable<number> = this.#judgedPairs): number {
    const { pairs } = this.#head
    const id = pairs.findName(name)
    for (const pair of among) if (pair >= 0 && pairs.nameId(pair) === id) return pair
    return -1
  }

  /** The job of the series that is being judged: `noValue` if it has none, null if the job has hardly any series. */
  #judgedJob(bytes: Uint8Array, from: number, to: number): string | null {
    const pair = this.#pairNamed('job')
    if (pair >= 0) return this.usage.count(pair) >= ownReserveSeriesMin ? this.#head.pairs.value(pair) : null
    // The series may still have a job that the head does not know yet
    return indexOfLabel(jobNameBytes, bytes, from, to) >= 0 ? null : noValue
  }

  /** Counts a refusal, and returns the number of its cause. */
  #refuse(by: string, value: string, seriesMax: number, labels: Uint8Array): number {
    const id = this.#causes.idOf(by, value, () => ({
      by,
      value: value.slice(0, shownValueLengthMax),
      seriesMax,
      series: 0,
      examples: [],
    }))
    const refusals = this.#causes.get(id)!
    const earlierRefusals = refusals.series++
    refusals.seriesMax = seriesMax
    if (earlierRefusals < examplesMax || earlierRefusals % exampleEvery === 0)
      refusals.examples[earlierRefusals % examplesMax] = decodeLabels(labels).map((text) =>
        text.slice(0, shownValueLengthMax),
      )
    return id
  }

  #setRefusal(publisher: number, ref: number, cause: number): void {
    let column = this.#refusalCauses.get(publisher)
    if (column === undefined || ref >= column.length) {
      if (cause === admitted) return
      const shorter = column ?? new Uint32Array(0)
      column = growTo(shorter, nextCapacity(shorter.length, ref + 1))
      this.#refusalCauses.set(publisher, column)
    }
    column[ref] = cause
  }

  /** The number of the cause for which a ref was refused; 0 if it was not. */
  refusalOf(publisher: number, ref: number): number {
    return this.#refusalCauses.get(publisher)?.[ref] ?? admitted
  }

  /** Describes a cause for the writer. `source` is the metric to which most of the refused series belong. */
  cause(id: number): LimitCause {
    const refusals = this.#causes.get(id)
    if (refusals === undefined) return forgottenCause
    const { by, value, seriesMax, examples } = refusals
    return { by, value, seriesMax, source: sourceOf(examples) }
  }

  /** Adds a ref to a series. @param labelBytes the length of its canonical label bytes. */
  hold(series: number, labelBytes: number): void {
    const { usage } = this
    const { holders, labelLists } = this.#head
    // Other replicas may have removed this series already. To agree with them, forget which server of an HA pair it
    // came from
    if (holders[series] === 0 && usage.mayBeRemoved(series) && !usage.hasResumed(series))
      this.#head.replicas.clear(series)

    if (!usage.isActive(series)) usage.addToCounts(series, 1)
    if (!usage.isKept(series) && this.#memory !== null) {
      // A series' label list begins with the number of its labels
      const labelCount = labelLists.page(series)[labelLists.start(series)]!
      this.#memory.add(SeriesUsage.bytesAtMost(labelCount, labelBytes))
    }
    holders[series]!++
  }

  /** Removes a ref to a series. */
  release(series: number): void {
    const { usage } = this
    this.#head.holders[series]!--
    if (this.#head.holders[series]! > 0) return

    const bytesAtMost = usage.bytesAtMostOf(series)
    // Frees nothing yet: the account only learns that a retirement may now be worthwhile
    this.#memory?.noteReleased(bytesAtMost + usage.histogramBytes(series))
    if (usage.isActive(series)) return
    usage.addToCounts(series, -1)
    if (usage.isKept(series)) return
    this.#memory?.remove(usage.accounting === 1 ? seriesCost.series : bytesAtMost)
    this.unusedBytes += seriesCost.series
  }

  /** Removes all refs of a publisher. @param refs by ref: the series + 1, or 0. */
  releaseAll(publisher: number, refs: Uint32Array): void {
    for (const entry of refs) if (entry > 0) this.release(entry - 1)
    this.#refusalCauses.delete(publisher)
  }

  /** Must be called before a native histogram is appended, because such a series takes much more memory. */
  beforeHistogram(series: number, histogram: Histogram): void {
    const { usage } = this
    if (this.#memory === null) return
    if (usage.accounting === 1) return this.#memory.add(usage.hasKeptSample(series) ? 0 : flatHistogramBytes)
    const moreBytes = histogramBytes(slotBytesFor(histogram)) - usage.histogramBytes(series)
    if (moreBytes > 0) this.#memory.add(moreBytes)
    else this.#memory.remove(-moreBytes)
  }

  /** Must be called after each record, with the time of the shard's newest sample. */
  advance(maxTimeMs: number): void {
    const { usage } = this
    const keptFromMs = usage.keptFrom(maxTimeMs)
    if (this.#memory !== null && keptFromMs > usage.keptFromMs) {
      // The series of the oldest block window cease to count, so the memory is counted again
      const isAfterOutage = this.#maxTimeMs < keptFromMs
      this.#memory.passWindow(() => usage.advance(maxTimeMs), isAfterOutage)
    } else {
      // This is true every few minutes. Then the jobs' charges to the reserve fade
      const hasMoved = usage.advance(maxTimeMs)
      if (hasMoved) this.#memory?.age()
    }
    this.#maxTimeMs = maxTimeMs
  }

  /**
   * Must be called when samples were deleted or moved, so that any series may have ceased to count.
   * @param series the number of series that a deletion has changed, which may now be unused.
   */
  samplesRemoved(series: number): void {
    this.usage.forgetCounts()
    this.#memory?.remove()
    this.unusedBytes += series * seriesCost.series
  }

  /**
   * Makes the series that have ended by this time cease to count, because they are written to blocks. −Infinity undoes
   * this.
   */
  cutStaleSeries(maxTimeMs: number): void {
    this.usage.retirement = maxTimeMs === -Infinity ? noRetirement : { ...this.usage.retirement, staleMs: maxTimeMs }
    const deletedSeries = 0
    this.samplesRemoved(deletedSeries)
  }

  /** Whether the oldest window should be cut as early as possible. */
  get awaitsCut(): boolean {
    return this.#memory?.awaitsCut ?? false
  }

  /**
   * Whether the unused series take too much memory to wait for the next cut. They include series that never got a
   * sample, for example because their scrape failed.
   */
  get hasManyUnused(): boolean {
    return this.unusedBytes > (this.#memory?.bytesMax ?? Infinity) * unusedShareMax
  }

  /**
   * The free memory minus that of unused series. Negative if the unused series have to be removed to make room. Null
   * without a limit.
   */
  get spareBytes(): number | null {
    return this.#memory === null ? null : this.#memory.freeBytes - this.unusedBytes
  }

  /**
   * The memory for late samples: what the series leave free, but at least `lateMemoryMin`. Late samples never cause
   * the refusal of a series, because their memory differs between replicas.
   */
  get lateBytesMax(): number {
    const memory = this.#memory
    if (memory === null) return Infinity
    return Math.max(memory.freeBytes, memory.bytesMax * lateMemoryMin.part, lateMemoryMin.bytes)
  }

  /**
   * The number of series in the head that would make room for new ones: those that no longer count, and those that can
   * be retired. None is retired during a flood, in which most have ended after a single sample.
   */
  replaceableSeries(): number {
    if (this.#memory === null) return 0
    const { usage } = this
    const retirement = endedBy(this.#maxTimeMs)
    const unused = usage.countUnused()
    if (!this.#memory.mayRetire) return unused
    const retirable = usage.retirable(retirement)
    return usage.isFlood(retirement, retirable) ? unused : unused + retirable.length
  }

  /** A lower bound for the memory that counts for the limit. */
  get bytesAtLeast(): number {
    return this.#memory?.bytesAtLeast ?? 0
  }

  /** Null if there is nothing to keep. */
  state(): LimiterState | null {
    const { accounting, retirement } = this.usage
    const { staleMs: staleCutMs, idleMs: idleCutMs } = retirement
    if (this.#memory === null && this.#refusalCauses.size === 0 && staleCutMs === -Infinity) return null
    const refused = Array.from(this.#refusalCauses, ([publisher, column]) => {
      const allRefs = column.map((_, ref) => ref)
      return [publisher, allRefs.filter((ref) => column[ref] !== admitted)] as const
    })
    return {
      staleCutMs,
      idleCutMs,
      accounting,
      unusedBytes: this.unusedBytes,
      memory: this.#memory?.state() ?? null,
      refused,
      resumed: [...this.usage.resumed],
    }
  }

  restore(state: LimiterState | undefined, maxTimeMs: number): void {
    this.#maxTimeMs = maxTimeMs
    this.usage.advance(maxTimeMs)
    if (state === undefined) return

    this.usage.retirement = { staleMs: state.staleCutMs, idleMs: state.idleCutMs }
    this.usage.accounting = state.accounting
    this.usage.resumed = new Map(state.resumed)
    this.unusedBytes = state.unusedBytes
    this.#memory = state.memory === null ? null : new MemoryAccount(this.usage, state.memory)
    for (const [publisher, refs] of state.refused)
      for (const ref of refs) this.#setRefusal(publisher, ref, unknownCause)
  }
}

/** The position of a label among those in the canonical label bytes[from, to); −1 if there is none with this name. */
function indexOfLabel(nameBytes: readonly number[], bytes: Uint8Array, from: number, to: number): number {
  for (let offset = from, index = 0; offset < to; offset = labelEnd(bytes, offset), index++)
    if (nameBytes.every((byte, i) => bytes[offset + i] === byte)) return index
  return -1
}
