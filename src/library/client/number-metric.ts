// Metrics whose series have one number: counters, gauges, infos and state sets.
//
// Each series has a row: its index in the arrays of values. `this.row` finds the row for some labels, and creates it if
// needed. With `partial`, a missing label counts as empty instead of being an error.
import { growTo } from '../../core/base/grow-column.ts'
import { noDetails, type FamilyWriter, type RowExemplar } from '../../../protocols/exposition/family-writer.ts'
import type { Desc } from './desc.ts'
import type { LabelObject } from './label-table.ts'
import { Metric, noLabels, OneSeries, type MetricContext } from './metric.ts'
import { MetricError } from './metric-error.ts'
import { fixLabels } from './fixed-labels.ts'

export class NumberMetric extends Metric {
  #values = new Float64Array(4)
  /** Start time of each series; null except for counters. */
  #created: Float64Array | null
  #exemplars: Map<number, RowExemplar> | null = null
  readonly #isCounter: boolean
  constructor(desc: Desc, context: MetricContext, partial = false) {
    super(desc, context, partial)
    this.#isCounter = desc.kind === 'counter'
    this.#created = this.#isCounter ? new Float64Array(4) : null
    if (desc.labelNames.length === 0) this.row(noLabels)
  }

  /** Initializes a new series. */
  protected override begin(row: number): void {
    if (row >= this.#values.length) {
      this.#values = growTo(this.#values, this.table.capacity)
      if (this.#created !== null) this.#created = growTo(this.#created, this.table.capacity)
    }
    this.#values[row] = this.desc.kind === 'info' ? 1 : 0
    if (this.#created !== null) this.#created[row] = this.context.nowMs()
    this.#exemplars?.delete(row)
  }

  /** Takes (labels, amount, exemplar), or (amount, exemplar) for a metric without labels. */
  inc(first?: LabelObject | number, second?: number | LabelObject, third?: LabelObject): void {
    if (typeof first === 'object' && first !== null)
      this.add(this.row(first), (second as number | undefined) ?? 1, third ?? null)
    else this.add(this.row(noLabels), first ?? 1, (second as LabelObject | undefined) ?? null)
  }
  dec(first?: LabelObject | number, second?: number): void {
    if (typeof first === 'object' && first !== null) this.add(this.row(first), -(second ?? 1), null)
    else this.add(this.row(noLabels), -(first ?? 1), null)
  }
  set(first: LabelObject | number, second?: number): void {
    if (typeof first === 'object' && first !== null) this.put(this.row(first), second!)
    else this.put(this.row(noLabels), first)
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
    return fixLabels(
      this,
      labels,
      ['inc', 'dec', 'set', 'setToCurrentTime', 'get', 'remove', 'clear'],
      (fixed) => new OneNumber(this, fixed),
    )
  }

  add(row: number, by: number, exemplar: LabelObject | null): void {
    if (this.#isCounter) {
      if (!(by >= 0)) throw new MetricError(`cannot add ${by} to ${this.desc.name}: a counter only grows`)
      // JavaScript callers may pass a text such as a Content-Length, which `+=` would concatenate
      by = Number(by)
      if (exemplar !== null || this.context.exemplarLabels !== null) this.#remember(row, by, exemplar)
    } else if (typeof by !== 'number') throw notNumber(this.desc, by)
    this.#values[row]! += by
  }
  put(row: number, value: number): void {
    if (typeof value !== 'number') throw notNumber(this.desc, value)
    this.#values[row] = value
  }
  at(row: number): number {
    return this.#values[row]!
  }

  override write(out: FamilyWriter): void {
    const { table } = this
    for (let row = 0; row < table.length; row++) {
      if (!table.has(row)) continue
      const exemplar = this.#exemplars?.get(row) ?? null
      const details = this.#created === null ? noDetails : { createdMs: this.#created[row]!, timeMs: 0, exemplar }
      out.number(table, row, this.#values[row]!, details)
    }
  }

  #remember(row: number, by: number, given: LabelObject | null): void {
    const exemplar = this.exemplar(by, given)
    if (exemplar !== null) (this.#exemplars ??= new Map()).set(row, exemplar)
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
    this.metric.add(this.row, -by, null)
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
  /** Sets a single state, or several by name. */
  override set(first: unknown, second?: unknown): void {
    // One label is always that of the state
    const hasLabels = this.table.names.length > 1
    const labels = hasLabels ? (first as LabelObject) : noLabels
    const given = hasLabels ? second : first
    const isOn = (state: string): boolean =>
      typeof given === 'string' ? given === state : (given as Record<string, boolean>)[state] === true
    const named = typeof given === 'string' ? [given] : Object.keys(given as object)
    const unknown = named.find((state) => !this.#states.includes(state))
    if (unknown !== undefined)
      throw new MetricError(
        `${this.desc.name} has no state ${JSON.stringify(unknown)}: its states are ${this.#states.join(', ')}`,
      )
    for (const state of this.#states) super.set({ ...labels, [this.desc.name]: state }, isOn(state) ? 1 : 0)
  }
}
