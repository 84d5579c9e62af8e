// Histograms with classic buckets in columns, and optionally with native buckets.
//
// Each series has a row: its index in the columns. The base class finds the row for some labels, and `this.row` creates
// it if needed. With `partial`, a missing label counts as empty instead of being an error.
import { growTo } from '../../core/base/grow-column.ts'
import type { FamilyWriter, HistogramRow, RowExemplar } from '../../../protocols/exposition/family-writer.ts'
import type { Desc } from './desc.ts'
import { fixLabels } from './fixed-labels.ts'
import type { LabelObject } from './label-table.ts'
import { initialRows, noLabels, noTimestampMs, ObservingMetric, OneSeries, type MetricContext } from './metric.ts'
import { MetricError } from './metric-error.ts'
import { NativeBuckets, type NativeSettings } from './native-buckets.ts'
import { notNumber } from './number-metric.ts'

/** Bounds in seconds, which suit the duration of requests over a network. */
export const defaultBuckets: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

export function linearBuckets(start: number, width: number, count: number): number[] {
  if (!(count >= 1)) throw new MetricError(`cannot make ${count} buckets: there must be at least one`)
  return Array.from({ length: count }, (_, i) => start + i * width)
}
export function exponentialBuckets(start: number, factor: number, count: number): number[] {
  if (!(count >= 1)) throw new MetricError(`cannot make ${count} buckets: there must be at least one`)
  if (!(start > 0))
    throw new MetricError(`cannot make exponential buckets from ${start}: the first bound must be above 0`)
  if (!(factor > 1))
    throw new MetricError(`cannot make exponential buckets with the factor ${factor}: it must be above 1`)
  return Array.from({ length: count }, (_, i) => start * factor ** i)
}

export class HistogramMetric extends ObservingMetric {
  readonly #bounds: Float64Array
  /** Observations by series and bucket. The last bucket of each series is for values above all bounds. */
  #counts: Float64Array
  #sums = new Float64Array(initialRows)
  /** By row: when the series was created or reset. */
  #createdMs = new Float64Array(initialRows)
  readonly #native: NativeSettings | null
  readonly #nativeRows: NativeBuckets[] = []
  /** By row: the latest exemplar of each bucket. */
  #exemplars: Map<number, (RowExemplar | null)[]> | null = null

  constructor(
    desc: Desc,
    context: MetricContext,
    bounds: readonly number[],
    native: NativeSettings | null,
    partial = false,
  ) {
    super(desc, context, partial)
    const finiteBounds = bounds.at(-1) === Infinity ? bounds.slice(0, -1) : bounds
    const failsToRise = (bound: number, i: number): boolean => i > 0 && bound <= finiteBounds[i - 1]!
    const invalidIndex = finiteBounds.findIndex((bound, i) => !Number.isFinite(bound) || failsToRise(bound, i))
    if (invalidIndex >= 0)
      throw new MetricError(
        `cannot make ${desc.name}: its buckets must be numbers that rise, and ${finiteBounds[invalidIndex]} does not`,
      )

    this.#bounds = Float64Array.from(finiteBounds)
    this.#counts = new Float64Array(initialRows * (finiteBounds.length + 1))
    this.#native = native
    if (desc.labelNames.length === 0) this.row(noLabels)
  }

  /** Sets a new or reset series to zero. */
  protected override begin(row: number): void {
    const bucketsPerRow = this.#bounds.length + 1
    if (row >= this.#sums.length) {
      const { capacity } = this.table
      this.#sums = growTo(this.#sums, capacity)
      this.#createdMs = growTo(this.#createdMs, capacity)
      this.#counts = growTo(this.#counts, capacity * bucketsPerRow)
    }
    this.#sums[row] = 0
    this.#counts.fill(0, row * bucketsPerRow, (row + 1) * bucketsPerRow)
    this.#createdMs[row] = this.context.nowMs()
    this.#exemplars?.delete(row)
    if (this.#native !== null) this.#nativeRows[row] = new NativeBuckets(this.#native)
  }

  /** Takes (labels, value, exemplar), or (value, exemplar) for a metric without labels. */
  observe(
    labelsOrValue: LabelObject | number,
    valueOrExemplar?: number | LabelObject,
    exemplarAfterLabels?: LabelObject,
  ): void {
    const hasLabels = typeof labelsOrValue === 'object' && labelsOrValue !== null
    if (hasLabels) this.add(this.row(labelsOrValue), valueOrExemplar as number, exemplarAfterLabels ?? null)
    else this.add(this.row(noLabels), labelsOrValue, (valueOrExemplar as LabelObject | undefined) ?? null)
  }

  /** Creates a series before the first observation, so that Prometheus sees it start at 0. */
  zero(labels: LabelObject = noLabels): void {
    this.row(labels)
  }

  labels(labels: LabelObject): object {
    const methods = ['observe', 'zero', 'startTimer', 'remove', 'clear', 'get']
    return fixLabels(this, labels, methods, (fixed) => new OneHistogram(this, fixed))
  }

  /** Returns zeros if there is no such series. */
  get(labels: LabelObject = noLabels): { count: number; sum: number } {
    const row = this.table.find(labels)
    return row < 0 ? { count: 0, sum: 0 } : { count: this.#observationCount(row), sum: this.#sums[row]! }
  }

  add(row: number, value: number, exemplar: LabelObject | null): void {
    if (typeof value !== 'number') throw notNumber(this.desc, value)
    const bounds = this.#bounds
    let bucket = 0
    // The negation puts NaN into the last bucket
    while (bucket < bounds.length && !(value <= bounds[bucket]!)) bucket++

    const firstBucketOfRow = row * (bounds.length + 1)
    this.#counts[firstBucketOfRow + bucket]!++
    this.#sums[row]! += value
    if (this.#native !== null) this.#observeNative(row, value)
    if (exemplar !== null || this.context.exemplarLabels !== null) this.#storeExemplar(row, bucket, value, exemplar)
  }

  override write(out: FamilyWriter): void {
    const { table } = this
    const bounds = this.#bounds
    const counts = this.#counts
    for (let row = 0; row < table.length; row++) {
      if (!table.has(row)) continue
      const histogram: HistogramRow = {
        bounds,
        counts,
        at: row * (bounds.length + 1),
        sum: this.#sums[row]!,
        count: this.#observationCount(row),
        native: this.#nativeRows[row]?.row() ?? null,
        exemplars: this.#exemplars?.get(row) ?? null,
        createdMs: this.#createdMs[row]!,
        timeMs: noTimestampMs,
      }
      out.histogram(table, row, histogram)
    }
  }

  #observationCount(row: number): number {
    const bucketsPerRow = this.#bounds.length + 1
    let count = 0
    for (let i = row * bucketsPerRow; i < (row + 1) * bucketsPerRow; i++) count += this.#counts[i]!
    return count
  }

  #observeNative(row: number, value: number): void {
    const buckets = this.#nativeRows[row]!
    buckets.observe(value)
    if (!buckets.isFull) return

    const { resetAfterMs } = this.#native!
    // With too many buckets, the resolution is reduced, unless the series is old enough for a reset (0: never)
    const keepsCounts = resetAfterMs === 0 || this.context.nowMs() - this.#createdMs[row]! < resetAfterMs
    if (keepsCounts) return buckets.coarsen()

    // Resets the series, and keeps only the current observation
    this.begin(row)
    const noExemplar = null
    this.add(row, value, noExemplar)
  }

  #storeExemplar(row: number, bucket: number, value: number, exemplarLabels: LabelObject | null): void {
    const exemplar = this.exemplar(value, exemplarLabels)
    if (exemplar === null) return
    this.#exemplars ??= new Map()
    let byBucket = this.#exemplars.get(row)
    if (byBucket === undefined) {
      byBucket = new Array<RowExemplar | null>(this.#bounds.length + 1).fill(null)
      this.#exemplars.set(row, byBucket)
    }
    byBucket[bucket] = exemplar
  }
}

/** A single series of a histogram. */
class OneHistogram extends OneSeries<HistogramMetric> {
  observe(value: number, exemplar: LabelObject | null = null): void {
    this.metric.add(this.row, value, exemplar)
  }
  zero(): void {
    this.metric.zero(this.fixed)
  }
  startTimer(): (more?: LabelObject) => number {
    return this.metric.startTimer(this.fixed)
  }
  get(): { count: number; sum: number } {
    return this.metric.get(this.fixed)
  }
}
