// The appender's part of the series limits. Only a shard can tell whether a series is new, so the appender puts the
// limits into each record that announces series, and learns from the acks which series were refused. The appender then
// drops further samples of those series itself, until their scrape or sender releases and reopens them.
import { growTo } from '../../../core/base/grow-column.ts'
import type { SampleBatch, SeriesHandle } from '../../../core/model/appender.ts'
import { labelBytes, labelEnd } from '../../../core/model/label-bytes.ts'
import { labelValue, type Labels } from '../../../core/model/labels.ts'
import { CauseTable, forgottenCause, type LimitCause, type ShardLimits } from '../../../core/model/series-limits.ts'
import { isStale, isStaleAt } from '../../../core/model/staleness.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { nextCapacity } from '../../tsdb/head/columns.ts'
import { AnnouncementReader } from '../../../../protocols/bus/announcements.ts'
import type { BatchLimits } from '../../../../protocols/bus/batch-parts.ts'
import type { Refusal } from '../shared/refusals.ts'
import type { PendingAppend } from './pending-append.ts'

/** How many samples of this node a limit has refused, and when it last refused one. */
export type LimitRefusals = { cause: LimitCause; samples: number; lastMs: number }

const exempt = 0
const ownPrefix = 'promhive_'
/**
 * The canonical bytes of a metric name with this prefix. The byte at `ownLengthAt` is the name's length, so comparisons
 * skip it.
 */
const ownBytes = labelBytes(['__name__', ownPrefix])
const ownLengthAt = '__name__'.length + 1

/** Scrapes of Promhive's own metrics are exempt, because they report the refusals. */
export function isOwnMetric(labels: Labels): boolean {
  return labelValue(labels, '__name__').startsWith(ownPrefix)
}

export function isOwnMetricBytes(labels: Uint8Array): boolean {
  for (let at = 0; at < labels.length; at = labelEnd(labels, at)) {
    let same = 0
    while (same < ownBytes.length && (same === ownLengthAt || labels[at + same] === ownBytes[same])) same++
    if (same > ownLengthAt) return same === ownBytes.length
  }
  return false
}

export class WriterLimits {
  /** Returns the current limits of a shard; null if there are none. */
  current: (shard: number) => ShardLimits | null = () => null
  /** Called when a limit begins to refuse series. */
  onRefusing: (cause: LimitCause) => void = () => {}
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #shardBits: number
  /**
   * The state of each series, by handle:
   * - `exempt` (0): limits do not apply.
   * - Positive: the sequence of the record that announces the series. Refusals in earlier records are ignored, because
   * they concern an earlier series with the same handle.
   * - Negative: the series is refused, and this is the negated id of the cause in `#causes`.
   *
   * These are floats, because a busy writer passes 2^32 records within a year.
   */
  #states = new Float64Array(0)
  readonly #causes = new CauseTable<LimitRefusals>()
  /** The cause of the previous refusal, which most refusals of an ack share. */
  #last: Readonly<{ cause: LimitCause; id: number }> | null = null

  constructor(clock: Pick<Clock, 'nowMs'>, shardBits: number) {
    this.#clock = clock
    this.#shardBits = shardBits
  }

  /**
   * A ref is the number by which a shard's records name a series. A handle has the ref in its upper bits, and the shard
   * in its lower ones. A shard and those that split off from it during this run share their refs, so a handle stays
   * valid when its series moves.
   */
  handleOf(shard: number, ref: number): SeriesHandle {
    return ((ref << this.#shardBits) | (shard & ((1 << this.#shardBits) - 1))) >>> 0
  }

  /** @param sequence the sequence of the record that announces the series. */
  opened(handle: SeriesHandle, sequence: number, isExempt: boolean): void {
    if (handle >= this.#states.length) {
      if (isExempt) return
      this.#states = growTo(this.#states, nextCapacity(this.#states.length, handle + 1))
    }
    this.#states[handle] = isExempt ? exempt : sequence
  }

  isRefused(handle: SeriesHandle): boolean {
    return (this.#states[handle] ?? exempt) < 0
  }

  /** The limits for a record with these announcements; null if it needs none. */
  forRecord(shard: number, bytes: Uint8Array): BatchLimits | null {
    const limits = bytes.length === 0 ? null : this.current(shard)
    if (limits === null) return null
    // A bit for each announced series, which is set if the series is exempt
    const bits: number[] = []
    const reader = new AnnouncementReader(bytes)
    for (let i = 0; reader.next(); i++) {
      if ((this.#states[this.handleOf(shard, reader.ref)] ?? exempt) !== exempt) continue
      while (bits.length <= i >> 3) bits.push(0)
      bits[i >> 3]! |= 1 << (i & 7)
    }
    return { ...limits, exempt: Uint8Array.from(bits) }
  }

  /**
   * Notes a sample that a shard has refused in the record `sequence`.
   * @param append the append that the sample belongs to; undefined if it no longer waits for the ack.
   */
  refused(
    shard: number,
    { ref, cause }: NonNullable<Refusal['limited']>,
    sequence: number,
    append: PendingAppend | undefined,
    isHistogram: boolean,
  ): void {
    const handle = this.handleOf(shard, ref)
    if (append !== undefined) append.appended--
    append?.limit(handle, cause, isHistogram)
    if (this.#last?.cause !== cause) {
      const id = this.#causes.idOf(cause.by, cause.value, () => {
        this.onRefusing(cause)
        return { cause, samples: 0, lastMs: 0 }
      })
      this.#last = { cause, id }
      Object.assign(this.#causes.get(id)!, { cause, lastMs: this.#clock.nowMs() })
    }
    this.#causes.get(this.#last.id)!.samples++
    const state = this.#states[handle] ?? exempt
    if (state > 0 && state <= sequence) this.#states[handle] = -this.#last.id
  }

  /** Returns the batch without the samples of refused series, which are counted for the append. */
  withoutRefused(batch: SampleBatch, pending: PendingAppend): SampleBatch {
    // No series has ever been refused
    if (this.#last === null) return batch
    const { handles, length, histograms = [], exemplars = [] } = batch
    const states = this.#states
    let first = 0
    while (first < length && !(states[handles[first]!]! < 0)) first++
    const isKept = ({ handle }: Readonly<{ handle: SeriesHandle }>): boolean => !this.isRefused(handle)
    if (first === length && histograms.every(isKept) && exemplars.every(isKept)) return batch
    const nowMs = this.#clock.nowMs()
    // Samples that the server has added itself do not count as refused: the zeros at start times, and below the
    // staleness markers of scrapes (only their appends have `lingers`)
    const count = (handle: SeriesHandle, timeMs: number, kind: 'histogram' | 'float'): void => {
      if (batch.zeros?.get(handle)?.has(timeMs)) return
      const refusals = this.#causes.get(-states[handle]!)
      pending.limit(handle, refusals?.cause ?? forgottenCause, kind === 'histogram')
      if (refusals === undefined) return
      refusals.samples++
      refusals.lastMs = nowMs
    }
    const bits = new Uint32Array(batch.values.buffer, batch.values.byteOffset, length * 2)
    const indexes = new Uint32Array(length)
    let n = 0
    for (let i = 0; i < length; i++) {
      if (!(states[handles[i]!]! < 0)) indexes[n++] = i
      else if (!pending.lingers || !isStaleAt(bits, i)) count(handles[i]!, batch.times?.[i] ?? batch.timeMs, 'float')
    }
    for (const one of histograms)
      if (!isKept(one) && !(pending.lingers && isStale(one.histogram.sum))) count(one.handle, one.timeMs, 'histogram')
    const kept = indexes.subarray(0, n)
    return {
      ...batch,
      length: n,
      handles: kept.map((i) => handles[i]!),
      values: pick(batch.values, kept),
      times: batch.times && pick(batch.times, kept),
      startTimes: batch.startTimes ? pick(batch.startTimes, kept) : null,
      histograms: histograms.filter(isKept),
      exemplars: exemplars.filter(isKept),
    }
  }

  refusals(): readonly Readonly<LimitRefusals>[] {
    return this.#causes.entries()
  }
}

/** Copies some entries of a column bit for bit. */
function pick(column: Float64Array, indexes: Uint32Array): Float64Array {
  const from = new Uint32Array(column.buffer, column.byteOffset, column.length * 2)
  const to = new Uint32Array(indexes.length * 2)
  for (let i = 0; i < indexes.length; i++) {
    to[i * 2] = from[indexes[i]! * 2]!
    to[i * 2 + 1] = from[indexes[i]! * 2 + 1]!
  }
  return new Float64Array(to.buffer)
}
