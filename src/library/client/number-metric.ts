// Metrics whose series have one number: counters, gauges, infos and state sets.
//
// Each series has a row: its index in the arrays of values. `this.row` finds the row for some labels, and creates it if
// needed. With `partial`, a missing label counts as empty instead of being an error.
import { growTo } from '../../core/base/grow-column.ts'
import { noDetails, type FamilyWriter, type RowExemplar } from '../../../protocols/exposition/family-writer.ts'
import type { Desc } from './desc.ts'
import type { LabelObject } from './label-table.ts'
import { initialRows, Metric, noLabels, noTimestampMs, OneSeries, type MetricContext } from './metric.ts'
import { MetricError } from './metric-error.ts'
import { fixLabels } from './fixed-labels.ts'

const noExemplar = null

export class NumberMetric extends Metric {
  #values = new Float64Array(initialRows)
  /** Start time of each series; null except for counters. */
  #createdMs: Float64Array | null
  #exemplars: Map<number, RowExemplar> | null = null
  readonly #isCounter: boolean

  constructor(desc: Desc, context: MetricContext, partial = false) {
    super(desc, context, partial)
    this.#isCounter = desc.kind === 'counter'
    this.#createdMs = this.#isCounter ? new Float64Array(initialRows) : null
    if (desc.labelNames.length === 0) this.row(noLabels)
  }

  /** Initializes a new series. */
  protected override begin(row: number): void {
    if (row >= this.#values.length) {
      this.#values = growTo(this.#values, this.table.capacity)
      if (this.#createdMs !== null) this.#createdMs = growTo(this.#createdMs, this.table.capacity)
    }
    this.#values[row] = this.desc.kind === 'info' ? 1 : 0
    if (this.#createdMs !== null) this.#createdMs[row] = this.context.nowMs()
    this.#exemplars?.delete(row)
  }

  /** Takes (labels, amount, exemplar), or (amount, exemplar) for a metric without labels. */
  inc(labelsOrAmount?: LabelObject | number, amountOrExemplar?: number | LabelObject, exemplar?: LabelObject): void {
    if (typeof labelsOrAmount === 'object' && labelsOrAmount !== null) {
      const amount = amountOrExemplar as number | undefined
      this.add(this.row(labelsOrAmount), amount ?? 1, exemplar ?? noExemplar)
    } else {
      const secondArgument = amountOrExemplar as LabelObject | undefined
      this.add(this.row(noLabels), labelsOrAmount ?? 1, secondArgument ?? noExemplar)
    }
  }

  dec(labelsOrAmount?: LabelObject | number, amount?: number): void {
    const hasLabels = typeof labelsOrAmount === 'object' && labelsOrAmount !== null
    if (hasLabels) this.add(this.row(labelsOrAmount), -(amount ?? 1), noExemplar)
    else this.add(this.row(noLabels), -(labelsOrAmount ?? 1), noExemplar)
  }

  set(labelsOrValue: LabelObject | number, value?: number): void {
    const hasLabels = typeof labelsOrValue === 'object' && labelsOrValue !== null
    if (hasLabels) this.put(this.row(labelsOrValue), value!)
    else this.put(this.row(noLabels), labelsOrValue)
  }

  setToCurrentTime(labels: LabelObject = noLabels): void {
    this.put(this.row(labels), this.context.nowMs() / 1000)
  }

  /** NaN if there is no such series. */
  get(labels: LabelObject = noLabels): number {
    const row = this.table.find(labels)
    return row < 0 ? NaN : this.#values[row]!
  }

  labels(labels: LabelObject): object {
    const methods = ['inc', 'dec', 'set', 'setToCurrentTime', 'get', 'remove', 'clear']
    return fixLabels(this, labels, methods, (fixed) => new OneNumber(this, fixed))
  }

  /** Adds to the value of a row. */
  add(row: number, by: number, exemplar: LabelObject | null): void {
    if (this.#isCounter) {
      if (!(by >= 0)) throw new MetricError(`cannot add ${by} to ${this.desc.name}: a counter only grows`)
      // JavaScript callers may pass a text such as a Content-Length, which `+=` would concatenate
      by = Number(by)
      if (exemplar !== null || this.context.exemplarLabels !== null) this.#storeExemplar(row, by, exemplar)
    } else if (typeof by !== 'number') throw notNumber(this.desc, by)
    this.#values[row]! += by
  }

  /** Sets the value of a row. */
  put(row: number, value: number): void {
    if (typeof value !== 'number') throw notNumber(this.desc, value)
    this.#values[row] = value
  }

  /** The value of a row. */
  at(row: number): number {
    return this.#values[row]!
  }

  override write(out: FamilyWriter): void {
    const { table } = this
    for (let row = 0; row < table.length; row++) {
      if (!table.has(row)) continue
      const exemplar = this.#exemplars?.get(row) ?? null
      const details =
        this.#createdMs === null ? noDetails : { createdMs: this.#createdMs[row]!, timeMs: noTimestampMs, exemplar }
      out.number(table, row, this.#values[row]!, details)
    }
  }

  #storeExemplar(row: number, by: number, exemplarLabels: LabelObject | null): void {
    const exemplar = this.exemplar(by, exemplarLabels)
    if (exemplar === null) return
    this.#exemplars ??= new Map()
    this.#exemplars.set(row, exemplar)
  }
}

export function notNumber(desc: Desc, value: unknown): MetricError {
  return new MetricError(`${desc.name} requires a number, not ${value === null ? 'null' : typeof value}`)
}

/** A single series of a counter or gauge. */
class OneNumber extends OneSeries<NumberMetric> {
  inc(by = 1, exemplar: LabelObject | null = null): void {
    this.metric.add(this.row, by, exemplar)
  }
  dec(by = 1): void {
    this.metric.add(this.row, -by, noExemplar)
  }
  set(value: number): void {
    this.metric.put(this.row, value)
  }
  setToCurrentTime(): void {
    this.metric.setToCurrentTime(this.fixed)
  }
  get(): number {
    return this.metric.at(this.row)
  }
}

/** A single series with the constant value 1. Each `set` gives it other labels. */
export class InfoMetric extends NumberMetric {
  override set(labels: LabelObject | number): void {
    for (let row = 0; row < this.table.length; row++) if (this.table.has(row)) this.table.removeRow(row)
    super.set(typeof labels === 'object' ? labels : noLabels, 1)
  }
}

/** A series for each state, with the name of the metric as label: 1 for the present states. */
export class StateSetMetric extends NumberMetric {
  readonly #states: readonly string[]
  constructor(desc: Desc, context: MetricContext, states: readonly string[]) {
    super(desc, context)
    if (states.length === 0) throw new MetricError(`cannot make ${desc.name}: it has no states`)
    this.#states = states
  }

  /** The selection is the name of the single state that is on, or an object with a boolean for some states. */
  override set(labelsOrSelection: unknown, selectionAfterLabels?: unknown): void {
    // One label is always that of the state
    const hasLabels = this.table.names.length > 1
    const labels = hasLabels ? (labelsOrSelection as LabelObject) : noLabels
    const selection = (hasLabels ? selectionAfterLabels : labelsOrSelection) as string | Record<string, boolean>

    const namedStates = typeof selection === 'string' ? [selection] : Object.keys(selection)
    const unknownState = namedStates.find((state) => !this.#states.includes(state))
    if (unknownState !== undefined)
      throw new MetricError(
        `${this.desc.name} has no state ${JSON.stringify(unknownState)}: its states are ${this.#states.join(', ')}`,
      )

    const isOn = (state: string): boolean =>
      typeof selection === 'string' ? selection === state : selection[state] === true
    for (const state of this.#states) super.set({ ...labels, [this.desc.name]: state }, isOn(state) ? 1 : 0)
  }
}
