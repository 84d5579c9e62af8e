// Decides which new series one shard admits. A series that counts already (series-usage.ts) is never refused. The
// limits come with the record that announces a series, so all replicas and every replay refuse the same ones, whatever
// files and memory their nodes have.
//
// Limits apply to the series per value of a label, to all series, and to memory. The shard enforces its share of each,
// and a `seriesMax` of 0 means no limit. An active series counts for the limits on numbers, and a kept series for
// memory. A series is both while a publisher (a writer) has a ref to it, or its newest sample is recent enough.
//
// The last tenth of the memory is a reserve, of which each job may take only a part (memory-account.ts). Before it is
// used, ended series are retired: they cease to count, and move to blocks. `accounting` is the version of the rules for
// counting memory: in version 1, ended series never make room, and all native histograms cost the same.
//
// Unused series no longer count, but are still in the head, because each replica removes them in its own time. A cause
// is the limit that has refused a series. In the head, `holders` counts the refs to each series, and a pair is the id
// of a label's name and value.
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

/**
 * What a snapshot keeps. `staleCutMs` and `idleCutMs` are the times of `usage.retirement`, which decide the retired
 * series. `resumed` has retired series that returned with older samples, and `refused` each publisher's refused refs.
 */
export type LimiterState = Readonly<{
  staleCutMs: number
  idleCutMs: number
  accounting: Accounting
  unusedBytes: number
  resumed: readonly (readonly [key: string, Resumption])[]
  memory: MemoryState | null
  refused: readonly (readonly [publisher: number, refs: Uint32Array])[]
}>

/** A limit for each value of the label `by`, with other limits in `except`. No value's share is below `shareMin`. */
type Rule = Readonly<{ by: string; seriesMax: number; except: ReadonlyMap<string, number>; shareMin: number }>
/** A limit that has refused series: `series` counts them, and `sample` has the labels of some recent ones. */
type Refusing = {
  seriesMax: number
  series: number
  readonly by: string
  readonly value: string
  readonly sample: Labels[]
}

/** Jobs with fewer series in the shard share one part of the reserve, so that inventing jobs gains nothing. */
const ownReserveSeriesMin = 10
/** A limit keeps the labels of this many refused series. After the first ones, it takes one in `sampleEvery`. */
const sampleLength = 32
const sampleEvery = 61
const shownValueLengthMax = 200
/** Series that no longer count are removed from the head when they take this part of the memory. */
const unusedMax = 0.03
/**
 * Even in a full head, out-of-order samples may take this part of the memory or this size, whichever is more. With
 * less, a backlog would make tiny blocks.
 */
const lateLeast = { part: 0.05, bytes: 256 << 10 }
/** Marks a refused ref whose cause is not known, because snapshots do not keep causes. */
const forgotten = 0xffffffff
/** The label name `job` in canonical bytes: its length, then its characters. */
const jobName = [3, 106, 111, 98]

export class SeriesLimiter {
  readonly usage: SeriesUsage
  readonly #head: Head
  /** Null unless the newest announcements came with a limit of memory. */
  #memory: MemoryAccount | null = null
  #limits: ShardLimits | null = null
  #rules: readonly Rule[] = []
  /** The time of the shard's newest sample after the previous record. */
  #maxTimeMs = -Infinity
  /** By publisher, then by ref: the number of the cause for which the series was refused, or 0. */
  readonly #refused = new Map<number, Uint32Array>()
  readonly #causes = new CauseTable<Refusing>()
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
  #besideMainBytes = 0

  constructor(head: Head, shard: number) {
    this.#head = head
    this.usage = new SeriesUsage(head, shard)
  }

  /** Sets the limits that came with a record; null: none. Must be called before its announcements. */
  begin(limits: ShardLimits | null): void {
    this.#limits = limits
    this.#rules = (limits?.labels ?? []).map(({ by, seriesMax, except }) => {
      const lowest = except.reduce((least, [, its]) => Math.min(least, its || Infinity), seriesMax || Infinity)
      return { by, seriesMax, except: new Map(except), shareMin: shardShare(lowest, limits!.shards) }
    })

    const accounting = limits?.accounting ?? 1
    // Replicas that were upgraded at different moments begin the new accounting from the same state
    if (accounting !== this.usage.accounting) this.#memory = null
    this.usage.accounting = accounting
    if (limits === null || limits.headBytesMax === Infinity) this.#memory = null
    else (this.#memory ??= new MemoryAccount(this.usage, null)).bytesMax = limits.headBytesMax
  }

  /**
   * Decides on an announced series with the canonical label bytes[from, to). A refusal lasts until the ref is announced
   * again.
   * To announce a series means to send its labels with its ref, the publisher's number for it. An exempt series is
   * always admitted.
   */
  admits(publisher: number, ref: number, bytes: Uint8Array, from: number, to: number, isExempt: boolean): boolean {
    const cause = isExempt || this.#limits === null ? 0 : this.#judge(this.#limits, bytes, from, to)
    this.#setRefusal(publisher, ref, cause)
    return cause === 0
  }

  /** Returns the number of the cause for which a series is refused, or 0 to admit it. */
  #judge({ seriesMax, shards }: ShardLimits, bytes: Uint8Array, from: number, to: number): number {
    if (!this.addBesideMain(bytes, from, to)) return this.#refuse(byMemory, '', 0, bytes.subarray(from, to))
    const isInReserve = this.#memory?.reachesReserve() ?? false
    if (!isInReserve && seriesMax === 0 && this.#rules.length === 0) return 0

    const { usage } = this
    const { pairs, postings, live } = this.#head
    // The number of the series, negative if the head lacks it. The search also fills `#judgedPairs`
    const known = this.#head.find(bytes, from, to, this.#judgedPairs)
    if (known >= 0 && usage.isActive(known)) return 0

    // The limits per label value
    for (const rule of this.#rules) {
      const pair = this.#pairNamed(rule.by)
      // Fast path: the head's series with this pair are an upper bound for the active ones, which take longer to count
      if (pair < 0 || postings.count(pair) < rule.shareMin) continue
      const limit = rule.except.get(pairs.value(pair)) ?? rule.seriesMax
      if (usage.count(pair) >= shardShare(limit, shards))
        return this.#refuse(rule.by, pairs.value(pair), limit, bytes.subarray(from, to))
    }

    // The limit on all series
    const share = shardShare(seriesMax, shards)
    if (live >= share && usage.count() >= share) return this.#refuse(byTotal, '', seriesMax, bytes.subarray(from, to))

    // The limit on memory
    if (!isInReserve || (known >= 0 && usage.isKept(known))) return 0
    if (this.#retireEnded(this.#memory!) && !this.#memory!.reachesReserve()) return 0
    const job = this.#job(bytes, from, to)
    if (this.#memory!.admits(job, SeriesUsage.bytesAtMost(this.#judgedPairs.length, to - from))) return 0
    return this.#refuse(byMemory, job ?? '', 0, bytes.subarray(from, to))
  }

  /** Retires the series that have ended, if the memory account finds that worthwhile. Returns whether it did. */
  #retireEnded(memory: MemoryAccount): boolean {
    const { usage } = this
    const { pairs } = this.#head
    const retirement = endedBy(this.#maxTimeMs)
    const freedBytes = this.writesBlocks ? memory.retire(retirement) : 0
    if (freedBytes === 0) return false

    // Jobs that have taken memory from the reserve are credited for their retired series
    for (const series of memory.hasGrowth ? usage.retirable(retirement) : []) {
      const job = this.#pairNamed('job', this.#head.pairsOf(series))
      memory.refund(job < 0 ? '' : pairs.value(job), usage.bytesAtMostOf(series))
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
    if (main === null || main.#memory === null || main.#head.find(bytes, from, to, main.#judgedPairs) >= 0) return true
    this.#besideMainBytes += SeriesUsage.bytesAtMost(main.#judgedPairs.length, to - from)
    return this.#besideMainBytes <= main.#memory.freeBytes
  }

  /** The id of the label pair with this name; −1 if there is none. */
  #pairNamed(name: string, among: Iterable<number> = this.#judgedPairs): number {
    const { pairs } = this.#head
    const id = pairs.findName(name)
    for (const pair of among) if (pair >= 0 && pairs.nameId(pair) === id) return pair
    return -1
  }

  /** The job of the series that is being judged: '' if it has none, null if the job has hardly any series. */
  #job(bytes: Uint8Array, from: number, to: number): string | null {
    const pair = this.#pairNamed('job')
    if (pair >= 0) return this.usage.count(pair) >= ownReserveSeriesMin ? this.#head.pairs.value(pair) : null
    // The series may still have a job that the head does not know yet
    for (let at = from; at < to; at = labelEnd(bytes, at))
      if (jobName.every((byte, i) => bytes[at + i] === byte)) return null
    return ''
  }

  /** Counts a refusal, and returns the number of its cause. */
  #refuse(by: string, value: string, seriesMax: number, labels: Uint8Array): number {
    const id = this.#causes.idOf(by, value, () => ({
      by,
      value: value.slice(0, shownValueLengthMax),
      seriesMax,
      series: 0,
      sample: [],
    }))
    const refusing = this.#causes.get(id)!
    const n = refusing.series++
    refusing.seriesMax = seriesMax
    if (n < sampleLength || n % sampleEvery === 0)
      refusing.sample[n % sampleLength] = decodeLabels(labels).map((text) => text.slice(0, shownValueLengthMax))
    return id
  }

  #setRefusal(publisher: number, ref: number, cause: number): void {
    let column = this.#refused.get(publisher)
    if (column === undefined || ref >= column.length) {
      if (cause === 0) return
      this.#refused.set(
        publisher,
        (column = growTo(column ?? new Uint32Array(0), nextCapacity(column?.length ?? 0, ref + 1))),
      )
    }
    column[ref] = cause
  }

  /** The number of the cause for which a ref was refused; 0 if it was not. */
  refusalOf(publisher: number, ref: number): number {
    return this.#refused.get(publisher)?.[ref] ?? 0
  }

  /** Describes a cause for the writer. `source` is the metric to which most of the refused series belong. */
  cause(id: number): LimitCause {
    const refusing = this.#causes.get(id)
    if (refusing === undefined) return forgottenCause
    const { by, value, seriesMax, sample } = refusing
    return { by, value, seriesMax, source: sourceOf(sample) }
  }

  /** Adds a ref to a series. @param labelBytes the length of its canonical label bytes. */
  hold(series: number, labelBytes: number): void {
    const { usage } = this
    const { holders, labelLists } = this.#head
    // Other replicas may have removed this series already. To agree with them, forget which server of an HA pair it
    // came from
    if (holders[series] === 0 && usage.mayBeRemoved(series) && !usage.hasResumed(series))
      this.#head.replicas.clear(series)
    if (!usage.isActive(series)) usage.change(series, 1)
    // A series' label list begins with the number of its labels
    if (!usage.isKept(series))
      this.#memory?.add(SeriesUsage.bytesAtMost(labelLists.page(series)[labelLists.start(series)]!, labelBytes))
    holders[series]!++
  }

  /** Removes a ref to a series. */
  release(series: number): void {
    const { usage } = this
    this.#head.holders[series]!--
    if (this.#head.holders[series]! > 0) return

    const bytesAtMost = usage.bytesAtMostOf(series)
    // Frees nothing yet: the account only learns that a retirement may now be worthwhile
    this.#memory?.released(bytesAtMost + usage.histogramBytes(series))
    if (usage.isActive(series)) return
    usage.change(series, -1)
    if (usage.isKept(series)) return
    this.#memory?.remove(usage.accounting === 1 ? seriesCost.series : bytesAtMost)
    this.unusedBytes += seriesCost.series
  }

  /** Removes all refs of a publisher. @param refs by ref: the series + 1, or 0. */
  releaseAll(publisher: number, refs: Uint32Array): void {
    for (const entry of refs) if (entry > 0) this.release(entry - 1)
    this.#refused.delete(publisher)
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
    // Both branches advance `usage`. In the first, the oldest block window ceases to count, so memory is recounted; the
    // last argument says that the shard has had no samples since that window. In the second, every few minutes, the
    // jobs' charges to the reserve fade
    if (this.#memory !== null && keptFromMs > usage.keptFromMs)
      this.#memory.passWindow(() => usage.advance(maxTimeMs), this.#maxTimeMs < keptFromMs)
    else if (usage.advance(maxTimeMs)) this.#memory?.age()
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
    this.samplesRemoved(0)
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
    return this.unusedBytes > (this.#memory?.bytesMax ?? Infinity) * unusedMax
  }

  /**
   * The free memory minus that of unused series. Negative if the unused series have to be removed to make room. Null
   * without a limit.
   */
  get spareBytes(): number | null {
    return this.#memory === null ? null : this.#memory.freeBytes - this.unusedBytes
  }

  /**
   * The memory for late samples: what the series leave free, but at least `lateLeast`. Late samples never cause the
   * refusal of a series, because their memory differs between replicas.
   */
  get lateBytesMax(): number {
    const memory = this.#memory
    return memory === null ? Infinity : Math.max(memory.freeBytes, memory.bytesMax * lateLeast.part, lateLeast.bytes)
  }

  /**
   * The number of series in the head that would make room for new ones: those that no longer count, and those that can
   * be retired. None is retired during a flood, in which most have ended after a single sample.
   */
  replaceableSeries(): number {
    if (this.#memory === null) return 0
    const { usage } = this
    const retirement = endedBy(this.#maxTimeMs)
    return (
      usage.countUnused() +
      (this.#memory.mayRetire && !usage.isFlood(retirement) ? usage.retirable(retirement).length : 0)
    )
  }

  /** A lower bound for the memory that counts for the limit. */
  get bytesAtLeast(): number {
    return this.#memory?.bytesAtLeast ?? 0
  }

  /** Null if there is nothing to keep. */
  state(): LimiterState | null {
    const { accounting, retirement } = this.usage
    const { staleMs: staleCutMs, idleMs: idleCutMs } = retirement
    if (this.#memory === null && this.#refused.size === 0 && staleCutMs === -Infinity) return null
    const refused = Array.from(this.#refused, ([publisher, column]) => {
      return [publisher, column.map((_, ref) => ref).filter((ref) => column[ref] !== 0)] as const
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
    this.usage.advance((this.#maxTimeMs = maxTimeMs))
    if (state === undefined) return
    this.usage.retirement = { staleMs: state.staleCutMs, idleMs: state.idleCutMs }
    this.usage.accounting = state.accounting
    this.usage.resumed = new Map(state.resumed)
    this.unusedBytes = state.unusedBytes
    this.#memory = state.memory === null ? null : new MemoryAccount(this.usage, state.memory)
    for (const [publisher, refs] of state.refused) for (const ref of refs) this.#setRefusal(publisher, ref, forgotten)
  }
}
