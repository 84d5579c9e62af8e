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

/** The state of a series to which the limits do not apply; see `WriterLimits.#states`. */
const exempt = 0

const ownMetricPrefix = 'promhive_'
/**
 * The encoding of a label `__name__` whose value is this prefix. It has one byte for the length of the label's name,
 * the name, one byte for the length of the value, and the value.
 */
const ownPrefixBytes = labelBytes(['__name__', ownMetricPrefix])
/** The index of the byte with the length of the metric name. It varies, so comparisons skip it. */
const nameLengthIndex = '__name__'.length + 1

/** Scrapes of Promhive's own metrics are exempt, because they report the refusals. */
export function isOwnMetric(labels: Labels): boolean {
  return labelValue(labels, '__name__').startsWith(ownMetricPrefix)
}

/** Like `isOwnMetric`, for encoded labels. */
export function isOwnMetricBytes(labels: Uint8Array): boolean {
  for (let labelStart = 0; labelStart < labels.length; labelStart = labelEnd(labels, labelStart)) {
    let matched = 0
    for (; matched < ownPrefixBytes.length; matched++)
      if (matched !== nameLengthIndex && labels[labelStart + matched] !== ownPrefixBytes[matched]) break

    const isNameLabel = matched > nameLengthIndex
    if (isNameLabel) return matched === ownPrefixBytes.length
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
  #lastCause: Readonly<{ cause: LimitCause; id: number }> | null = null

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
    const shardMask = (1 << this.#shardBits) - 1
    return ((ref << this.#shardBits) | (shard & shardMask)) >>> 0
  }

  /** @param sequence the sequence of the record that announces the series. */
  noteOpened(handle: SeriesHandle, sequence: number, isExempt: boolean): void {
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
  forRecord(shard: number, announcements: Uint8Array): BatchLimits | null {
    const limits = announcements.length === 0 ? null : this.current(shard)
    if (limits === null) return null
    // A bit for each announced series, which is set if the series is exempt
    const exemptBits: number[] = []
    const reader = new AnnouncementReader(announcements)
    for (let i = 0; reader.next(); i++) {
      const state = this.#states[this.handleOf(shard, reader.ref)] ?? exempt
      if (state !== exempt) continue
      const byteIndex = i >> 3
      while (exemptBits.length <= byteIndex) exemptBits.push(0)
      exemptBits[byteIndex]! |= 1 << (i & 7)
    }
    return { ...limits, exempt: Uint8Array.from(exemptBits) }
  }

  /**
   * Notes a sample that a shard has refused in the record `sequence`.
   * @param append the append that the sample belongs to; undefined if it no longer waits for the ack.
   */
  noteRefusal(
    shard: number,
    { ref, cause }: NonNullable<Refusal['limited']>,
    sequence: number,
    append: PendingAppend | undefined,
    isHistogram: boolean,
  ): void {
    const handle = this.handleOf(shard, ref)
    if (append !== undefined) append.appended--
    append?.countOverLimit(handle, cause, isHistogram)

    if (this.#lastCause?.cause !== cause) {
      const id = this.#causes.idOf(cause.by, cause.value, () => {
        this.onRefusing(cause)
        return { cause, samples: 0, lastMs: 0 }
      })
      this.#lastCause = { cause, id }
      Object.assign(this.#causes.get(id)!, { cause, lastMs: this.#clock.nowMs() })
    }
    this.#causes.get(this.#lastCause.id)!.samples++

    const state = this.#states[handle] ?? exempt
    const isAnnouncedByThen = state > 0 && state <= sequence
    if (isAnnouncedByThen) this.#states[handle] = -this.#lastCause.id
  }

  /** Returns the batch without the samples of refused series, which are counted for the append. */
  withoutRefused(batch: SampleBatch, pending: PendingAppend): SampleBatch {
    // No series has ever been refused
    if (this.#lastCause === null) return batch

    // A negative state means that the series is refused. A handle beyond the array is exempt
    const { handles, length, histograms = [], exemplars = [] } = batch
    const states = this.#states
    let hasRefusedFloat = false
    for (let i = 0; i < length && !hasRefusedFloat; i++) hasRefusedFloat = states[handles[i]!]! < 0
    const isKept = ({ handle }: Readonly<{ handle: SeriesHandle }>): boolean => !this.isRefused(handle)
    if (!hasRefusedFloat && histograms.every(isKept) && exemplars.every(isKept)) return batch

    // Samples that the server has added itself do not count as refused: the zeros at start times, and the staleness
    // markers of scrapes
    const isScrape = pending.lingers
    const nowMs = this.#clock.nowMs()
    const countRefused = (handle: SeriesHandle, timeMs: number, kind: 'histogram' | 'float'): void => {
      if (batch.zeros?.get(handle)?.has(timeMs)) return
      const causeId = -states[handle]!
      const refusals = this.#causes.get(causeId)
      pending.countOverLimit(handle, refusals?.cause ?? forgottenCause, kind === 'histogram')
      if (refusals === undefined) return
      refusals.samples++
      refusals.lastMs = nowMs
    }

    const bits = new Uint32Array(batch.values.buffer, batch.values.byteOffset, length * 2)
    const indexes = new Uint32Array(length)
    let keptCount = 0
    for (let i = 0; i < length; i++) {
      const handle = handles[i]!
      const isRefused = states[handle]! < 0
      if (!isRefused) indexes[keptCount++] = i
      else if (!isScrape || !isStaleAt(bits, i)) countRefused(handle, batch.times?.[i] ?? batch.timeMs, 'float')
    }
    for (const sample of histograms) {
      if (isKept(sample)) continue
      if (!isScrape || !isStale(sample.histogram.sum)) countRefused(sample.handle, sample.timeMs, 'histogram')
    }

    const keptIndexes = indexes.subarray(0, keptCount)
    return {
      ...batch,
      length: keptCount,
      handles: keptIndexes.map((i) => handles[i]!),
      values: selectEntries(batch.values, keptIndexes),
      times: batch.times && selectEntries(batch.times, keptIndexes),
      startTimes: batch.startTimes ? selectEntries(batch.startTimes, keptIndexes) : null,
      histograms: histograms.filter(isKept),
      exemplars: exemplars.filter(isKept),
    }
  }

  refusals(): readonly Readonly<LimitRefusals>[] {
    return this.#causes.entries()
  }
}

/** Copies some entries of a column bit for bit, as two words each, so that staleness markers stay what they are. */
function selectEntries(column: Float64Array, indexes: Uint32Array): Float64Array {
  const sourceWords = new Uint32Array(column.buffer, column.byteOffset, column.length * 2)
  const selectedWords = new Uint32Array(indexes.length * 2)
  for (let i = 0; i < indexes.length; i++) {
    selectedWords[i * 2] = sourceWords[indexes[i]! * 2]!
    selectedWords[i * 2 + 1] = sourceWords[indexes[i]! * 2 + 1]!
  }
  return new Float64Array(selectedWords.buffer)
}
