// The base class of metrics with series. The label table gives each series a row: the index of its numbers in the
// arrays of a subclass.
import type { FamilyWriter, RowExemplar } from '../../../protocols/exposition/family-writer.ts'
import { isLegacyLabelName, quote } from '../../core/model/labels.ts'
import type { Desc } from './desc.ts'
import { LabelTable, type LabelObject } from './label-table.ts'
import { MetricError } from './metric-error.ts'

/** The clocks and the source of exemplars that metrics depend on. */
export interface MetricContext {
  nowMs(): number
  /** A monotonic clock, for durations. */
  monotonicMs(): number
  /**
   * Returns exemplar labels for the present moment (names and values alternately), such as the current trace; null if
   * there are none.
   */
  exemplarLabels: (() => readonly string[] | null) | null
}

/** A metric that the registry contains and writes. */
export interface Instrument {
  readonly desc: Desc
  /** Updates the values before they are written. */
  refresh?: ((signal: AbortSignal | null) => unknown) | null
  write(out: FamilyWriter): void
}

/** OpenMetrics limits the total length of an exemplar's label names and values. */
const exemplarCharsMax = 128

export const noLabels: LabelObject = Object.freeze({})
/** The time of a sample that has none of its own, and so gets that of the scrape. */
export const noTimestampMs = 0
/** The number of series for which the arrays of a new metric have room. */
export const initialRows = 4

export abstract class Metric implements Instrument {
  readonly desc: Desc
  readonly table: LabelTable
  protected readonly context: MetricContext
  refresh: ((signal: AbortSignal | null) => unknown) | null = null

  /** @param partial whether a missing label counts as empty, and not as an error. */
  constructor(desc: Desc, context: MetricContext, partial: boolean) {
    this.desc = desc
    this.context = context
    this.table = new LabelTable({ metric: desc.name, names: desc.labelNames, constLabels: desc.constLabels, partial })
  }

  abstract write(out: FamilyWriter): void
  /** Called for a new series, which may use the row of a removed one. */
  protected abstract begin(row: number): void

  /** The row of a series. Creates the series if it does not exist. */
  row(labels: LabelObject): number {
    const found = this.table.find(labels)
    if (found >= 0) return found
    const row = this.table.row(labels)
    this.begin(row)
    return row
  }

  /** Returns whether the series existed. */
  remove(labels: LabelObject = noLabels): boolean {
    return this.table.remove(labels) >= 0
  }

  /** Removes all series, or those with the given labels. A metric without labels starts at 0 again. */
  clear(labels: LabelObject = noLabels): void {
    const { table } = this
    const conditions = Object.entries(labels).map(([name, value]) => ({
      column: table.names.indexOf(name),
      text: String(value),
    }))
    for (let row = 0; row < table.length; row++) {
      if (!table.has(row)) continue
      // A label that the metric does not have matches no series.
      const isMatch = conditions.every(({ column, text }) => column >= 0 && table.value(row, column) === text)
      if (isMatch) table.removeRow(row)
    }
    if (table.names.length === 0) this.row(noLabels)
  }

  get size(): number {
    return this.table.size
  }

  /** An exemplar with the given labels, or else with those of the context; null if there are none. */
  protected exemplar(value: number, given: LabelObject | null): RowExemplar | null {
    const labels = given === null ? (this.context.exemplarLabels?.() ?? null) : this.#checkedExemplarPairs(given)
    return labels === null || labels.length === 0 ? null : { labels, value, timeMs: this.context.nowMs() }
  }

  #checkedExemplarPairs(labels: LabelObject): string[] {
    const pairs = Object.entries(labels).flatMap(([name, value]) =>
      value === undefined ? [] : [name, String(value).toWellFormed()],
    )
    const invalidName = pairs.find((name, i) => i % 2 === 0 && !isLegacyLabelName(name))
    if (invalidName !== undefined)
      throw new MetricError(`${this.desc.name}: an exemplar cannot have the label ${quote(invalidName)}`)

    const length = pairs.reduce((sum, text) => sum + text.length, 0)
    if (length > exemplarCharsMax) {
      throw new MetricError(
        `${this.desc.name}: the labels of an exemplar have ${length} characters, and ${exemplarCharsMax} is the limit`,
      )
    }
    return pairs
  }
}

/** A histogram or summary. */
export abstract class ObservingMetric extends Metric {
  abstract observe(labels: LabelObject, value: number): void

  /** @returns a function that stops the timer, takes the remaining labels, and returns the seconds. */
  startTimer(labels: LabelObject = noLabels): (more?: LabelObject) => number {
    const startMs = this.context.monotonicMs()
    return (more) => {
      const seconds = (this.context.monotonicMs() - startMs) / 1000
      this.observe(more === undefined ? labels : { ...labels, ...more }, seconds)
      return seconds
    }
  }
}

/** A single series of a metric, which is looked up once. After a removal it is looked up again. */
export class OneSeries<M extends Metric> {
  protected readonly metric: M
  protected readonly fixed: LabelObject
  #row: number
  /** The table's count of removals when `#row` was looked up. */
  #removals: number
  constructor(metric: M, labels: LabelObject) {
    this.metric = metric
    this.fixed = { ...labels }
    this.#row = metric.row(labels)
    this.#removals = metric.table.removals
  }

  protected get row(): number {
    if (this.#removals !== this.metric.table.removals) {
      this.#row = this.metric.row(this.fixed)
      this.#removals = this.metric.table.removals
    }
    return this.#row
  }

  remove(): boolean {
    return this.metric.remove(this.fixed)
  }
  clear(): void {
    this.remove()
  }
}
