// Summaries: quantiles over the last minutes. Several streams, which are estimators of quantiles, start one after the
// other, and each gets all later observations. The oldest is shown, and is replaced when it is `maxAgeMs` old.
//
// Each series has a row: its index in the arrays of sums and counts. With `partial`, a missing label counts as empty
// instead of being an error.
import { growTo } from '../../core/base/grow-column.ts'
import type { FamilyWriter } from '../../../protocols/exposition/family-writer.ts'
import type { Desc } from './desc.ts'
import { fixLabels } from './fixed-labels.ts'
import type { LabelObject } from './label-table.ts'
import { initialRows, noLabels, noTimestampMs, ObservingMetric, OneSeries, type MetricContext } from './metric.ts'
import { MetricError } from './metric-error.ts'
import { notNumber } from './number-metric.ts'
import { QuantileStream, type Objectives } from './quantile-stream.ts'

export type SummarySettings = Readonly<{
  /** The quantiles with their allowed errors. */
  objectives: Objectives
  maxAgeMs: number
  /** The number of streams. */
  ageBuckets: number
  /** Whether series without observations in the last `maxAgeMs` are removed. */
  removesIdle?: boolean
}>

/** Up to this many observations are buffered, and then sorted and merged together. */
const bufferedMax = 512
const initialBufferLength = 16

/** The streams of one series. */
class Window {
  readonly #settings: SummarySettings
  readonly #streams: QuantileStream[]
  #oldestIndex = 0
  /** When the oldest stream is restarted next. */
  #nextRotationMs: number
  #buffered = new Float64Array(initialBufferLength)
  #bufferedCount = 0

  constructor(settings: SummarySettings, nowMs: number) {
    this.#settings = settings
    this.#streams = Array.from({ length: settings.ageBuckets }, () => new QuantileStream(settings.objectives))
    this.#nextRotationMs = nowMs + settings.maxAgeMs / settings.ageBuckets
  }

  observe(value: number, nowMs: number): void {
    if (nowMs >= this.#nextRotationMs) this.#rotate(nowMs)
    if (this.#bufferedCount === bufferedMax) this.#flushBuffered()
    else if (this.#bufferedCount === this.#buffered.length)
      this.#buffered = growTo(this.#buffered, this.#bufferedCount * 2)
    this.#buffered[this.#bufferedCount++] = value
  }

  quantiles(nowMs: number): number[] {
    if (nowMs >= this.#nextRotationMs) this.#rotate(nowMs)
    this.#flushBuffered()
    return this.#settings.objectives.map(([quantile]) => this.#streams[this.#oldestIndex]!.quantile(quantile))
  }

  #flushBuffered(): void {
    if (this.#bufferedCount === 0) return
    const sorted = this.#buffered.subarray(0, this.#bufferedCount).sort()
    for (const stream of this.#streams) stream.merge(sorted)
    this.#bufferedCount = 0
  }

  /** Restarts the oldest stream, once for each period that has passed. */
  #rotate(nowMs: number): void {
    this.#flushBuffered()
    const periodMs = this.#settings.maxAgeMs / this.#streams.length
    const periods = Math.floor((nowMs - this.#nextRotationMs) / periodMs) + 1
    for (let i = 0; i < Math.min(periods, this.#streams.length); i++) {
      this.#streams[this.#oldestIndex]!.reset()
      this.#oldestIndex = (this.#oldestIndex + 1) % this.#streams.length
    }
    this.#nextRotationMs += periods * periodMs
  }
}

export class SummaryMetric extends ObservingMetric {
  readonly #settings: SummarySettings
  readonly #quantiles: Float64Array
  readonly #windows: Window[] = []
  #sums = new Float64Array(initialRows)
  #counts = new Float64Array(initialRows)
  #createdMs = new Float64Array(initialRows)

  constructor(desc: Desc, context: MetricContext, settings: SummarySettings, partial = false) {
    super(desc, context, partial)
    for (const [quantile, error] of settings.objectives) {
      if (quantile === 0 || quantile === 1) continue
      if (!(quantile > 0 && quantile < 1))
        throw new MetricError(`cannot create ${desc.name}: ${quantile} is not a quantile between 0 and 1`)
      if (!(error > 0 && error < 1))
        throw new MetricError(
          `cannot make ${desc.name}: the error ${error} of quantile ${quantile} is not between 0 and 1`,
        )
    }
    if (!(settings.maxAgeMs > 0))
      throw new MetricError(`cannot make ${desc.name}: its age must be above 0, not ${settings.maxAgeMs}`)
    if (!Number.isInteger(settings.ageBuckets) || settings.ageBuckets < 1) {
      throw new MetricError(`cannot make ${desc.name}: it needs one or more age buckets, not ${settings.ageBuckets}`)
    }

    this.#settings = settings
    this.#quantiles = Float64Array.from(settings.objectives, ([quantile]) => quantile)
    if (desc.labelNames.length === 0) this.row(noLabels)
  }

  /** Initializes a new series. */
  protected override begin(row: number): void {
    if (row >= this.#sums.length) {
      const { capacity } = this.table
      this.#sums = growTo(this.#sums, capacity)
      this.#counts = growTo(this.#counts, capacity)
      this.#createdMs = growTo(this.#createdMs, capacity)
    }
    const nowMs = this.context.nowMs()
    this.#sums[row] = 0
    this.#counts[row] = 0
    this.#createdMs[row] = nowMs
    if (this.#quantiles.length > 0) this.#windows[row] = new Window(this.#settings, nowMs)
  }

  observe(labelsOrValue: LabelObject | number, valueAfterLabels?: number): void {
    const hasLabels = typeof labelsOrValue === 'object' && labelsOrValue !== null
    if (hasLabels) this.add(this.row(labelsOrValue), valueAfterLabels!)
    else this.add(this.row(noLabels), labelsOrValue)
  }

  labels(labels: LabelObject): object {
    const methods = ['observe', 'startTimer', 'remove', 'clear', 'get']
    return fixLabels(this, labels, methods, (fixed) => new OneSummary(this, fixed))
  }

  get(labels: LabelObject = noLabels): { count: number; sum: number } {
    const row = this.table.find(labels)
    return row < 0 ? { count: 0, sum: 0 } : { count: this.#counts[row]!, sum: this.#sums[row]! }
  }

  add(row: number, value: number): void {
    if (typeof value !== 'number') throw notNumber(this.desc, value)
    this.#sums[row]! += value
    this.#counts[row]!++
    // NaN, which is not equal to itself, is left out of the quantiles
    if (value === value) this.#windows[row]?.observe(value, this.context.nowMs())
  }

  override write(out: FamilyWriter): void {
    const nowMs = this.context.nowMs()
    for (let row = 0; row < this.table.length; row++) {
      if (!this.table.has(row)) continue
      const values = this.#windows[row]?.quantiles(nowMs) ?? []
      // All quantiles are NaN if the window has no observations.
      const isIdle = values.length > 0 && values.every(Number.isNaN)
      if (this.#settings.removesIdle === true && isIdle) {
        this.table.removeRow(row)
        continue
      }
      out.summary(this.table, row, {
        quantiles: this.#quantiles,
        values,
        sum: this.#sums[row]!,
        count: this.#counts[row]!,
        createdMs: this.#createdMs[row]!,
        timeMs: noTimestampMs,
      })
    }
  }
}

class OneSummary extends OneSeries<SummaryMetric> {
  observe(value: number): void {
    this.metric.add(this.row, value)
  }
  startTimer(): (more?: LabelObject) => number {
    return this.metric.startTimer(this.fixed)
  }
  get(): { count: number; sum: number } {
    return this.metric.get(this.fixed)
  }
}
