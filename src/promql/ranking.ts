// topk, bottomk, limitk, limit_ratio, quantile and count_values: aggregations that need the single values or series of
// a group.
// Source: prometheus promql/engine.go. Among equal values, the same series stay as in Prometheus, because this uses the
// same heap.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `nextRow` returns the index of a new row's first cell, and `pushRow` then adds the row. Metric names
// are removed lazily: `namesPending` says that this is due, and `settleNames` does it in place. `budget.tick` counts
// work, so that the query can be cancelled or time out.
import { keyBytes, labelSetBytes } from '../core/base/query-memory/estimate.ts'
import { appendAll } from '../core/base/append-all.ts'
import { quantileOfAny } from './kernels/over-time.ts'
import { labelsKey, onlyLabels, withLabel, withoutLabels, type Labels } from '../core/model/labels.ts'
import { printHistogram } from '../core/model/histogram-text.ts'
import { formatFloatF } from '../core/model/number-text.ts'
import { labelsHash } from '../core/base/xxhash64.ts'
import { Grouping, groupsByMetadata } from './aggregation.ts'
import type { Annotations } from './annotations.ts'
import type { Span } from './ast.ts'
import type { Budget } from './budget.ts'
import {
  absent,
  dropsName,
  emptyVector,
  floatSample,
  histogramSample,
  nextRow,
  pushRow,
  settleNames,
  startVector,
  type HistogramRow,
  type Vector,
} from './vector.ts'

export type RankedAggregation = Readonly<{
  op: string
  grouping: readonly string[]
  without: boolean
  /** Positions in the query: of the aggregation, and of the expression that it aggregates. */
  span: Span
  exprSpan: Span
}>

/** Memory of the empty list or Map for the rows of a group. */
const groupRowsBytes = 250

/** Rows of each group, in the order of the series. Groups are in the order in which they appear. */
function groupRows(
  input: Vector,
  grouping: readonly string[],
  without: boolean,
  budget: Budget,
): { labels: Labels[]; rows: Int32Array[] } {
  if (groupsByMetadata(grouping, without)) settleNames(input)
  const groups = new Grouping(grouping, without, budget)
  const rows: number[][] = []
  for (let i = 0; i < input.length; i++) {
    const group = groups.groupOf(input.labels[i]!)
    if (group < rows.length) rows[group]!.push(i)
    else rows.push([i])
  }
  budget.reserve(rows.length * groupRowsBytes + input.length * Int32Array.BYTES_PER_ELEMENT)
  return { labels: groups.labels, rows: rows.map((of) => Int32Array.from(of)) }
}

/**
 * A binary heap of row numbers that works like Go's container/heap. The first row has the worst value at the current
 * step, and is the next to be replaced. NaN is worse than any number. `sign` is 1 for topk, and -1 for bottomk.
 */
class RowHeap {
  readonly rows: number[] = []
  #values: Float64Array
  /** The current step, which is the offset of its cell in each row. */
  #offset = 0
  #steps = 0
  readonly #sign: 1 | -1
  constructor(values: Float64Array, sign: 1 | -1) {
    this.#values = values
    this.#sign = sign
  }
  clear(step: number, steps: number): void {
    this.rows.length = 0
    this.#offset = step
    this.#steps = steps
  }
  value(row: number): number {
    return this.#values[row * this.#steps + this.#offset]!
  }
  less(a: number, b: number): boolean {
    const x = this.value(a)
    if (x !== x) return true
    return this.#sign > 0 ? x < this.value(b) : x > this.value(b)
  }
  push(row: number): void {
    const { rows } = this
    let j = rows.push(row) - 1
    for (;;) {
      const parent = (j - 1) >> 1
      if (parent < 0 || parent === j || !this.less(rows[j]!, rows[parent]!)) return
      const swap = rows[parent]!
      rows[parent] = rows[j]!
      rows[j] = swap
      j = parent
    }
  }
  /** Replaces the first row, and restores the order. */
  replaceFirst(row: number): void {
    const { rows } = this
    rows[0] = row
    let i = 0
    for (;;) {
      const left = 2 * i + 1
      if (left >= rows.length) return
      let child = left
      if (left + 1 < rows.length && this.less(rows[left + 1]!, rows[left]!)) child = left + 1
      if (!this.less(rows[child]!, rows[i]!)) return
      const swap = rows[child]!
      rows[child] = rows[i]!
      rows[i] = swap
      i = child
    }
  }
  /** The best rows first, NaN last. Equal values are in the order of the heap. */
  ranked(): number[] {
    return this.rows.toSorted((a, b) => {
      const x = this.value(a)
      const y = this.value(b)
      if (x !== x) return y !== y ? 0 : 1
      if (y !== y) return -1
      return this.#sign > 0 ? y - x || 0 : x - y || 0
    })
  }
}

/**
 * topk and bottomk: at each step, the k series of each group with the largest or smallest values.
 * @param ks the value of k for each step, or null if `k` applies to all steps.
 */
export function keepExtremes(
  input: Vector,
  { op, grouping, without, span }: RankedAggregation,
  k: number,
  annotations: Annotations,
  budget: Budget,
  ks: Float64Array | null,
): Vector {
  const { steps, values, presence } = input
  const groups = groupRows(input, grouping, without, budget)
  budget.reserve(input.length * steps)
  const kept = new Uint8Array(input.length * steps)
  // With a single step, the result's rows are sorted by rank within each group.
  const order: number[] = []
  const heap = new RowHeap(values, op === 'topk' ? 1 : -1)
  let hasTie = false
  for (const rows of groups.rows) {
    for (let step = 0; step < steps; step++) {
      budget.tick(rows.length * 8)
      const most = Math.min(Math.trunc(ks === null ? k : ks[step]!), input.length)
      if (most < 1) continue
      heap.clear(step, steps)
      /** The last value that was left out although it was equal to the worst one in the heap. */
      let tied: number | null = null
      for (let r = 0; r < rows.length; r++) {
        const row = rows[r]!
        const kind = presence[row * steps + step]!
        if (kind === absent) continue
        if (kind === histogramSample) {
          annotations.ignoredInAggregation(op, span)
          continue
        }
        if (heap.rows.length < most) {
          heap.push(row)
          continue
        }
        const worst = heap.value(heap.rows[0]!)
        const value = values[row * steps + step]!
        if ((op === 'topk' ? worst < value : worst > value) || (worst !== worst && value === value)) {
          heap.replaceFirst(row)
          if (isTie(worst, heap.value(heap.rows[0]!))) tied = worst
        } else if (isTie(worst, value)) tied = value
      }
      hasTie ||= tied !== null && isTie(tied, heap.value(heap.rows[0]!))
      for (const row of heap.rows) kept[row * steps + step] = 1
      if (steps === 1) appendAll(order, heap.ranked())
    }
  }
  // In a tie, the order of the series decides which of them are kept, and that order depends on the query's range
  if (hasTie) annotations.dependsOnRange(span)
  return masked(input, kept, steps === 1 ? order : null, budget)
}

function isTie(a: number, b: number): boolean {
  return a === b || (a !== a && b !== b)
}

/** The rows in `order`, or all rows, with only the marked cells. */
function masked(input: Vector, kept: Uint8Array, order: readonly number[] | null, budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, 4, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  const count = order === null ? input.length : order.length
  for (let i = 0; i < count; i++) {
    const row = order === null ? i : order[i]!
    const from = row * steps
    budget.tick(steps)
    const base = nextRow(out, budget)
    const own = input.histograms === null ? null : input.histograms[row]!
    let histograms: HistogramRow | null = null
    let any = false
    for (let k = 0; k < steps; k++) {
      const kind = kept[from + k] === 1 ? input.presence[from + k]! : absent
      out.presence[base + k] = kind
      if (kind === absent) continue
      any = true
      out.values[base + k] = input.values[from + k]!
      if (kind === histogramSample) {
        histograms ??= []
        histograms[k] = own![k]!
      }
    }
    if (!any) continue
    pushRow(out, input.labels[row]!, histograms, dropsName(input, row))
    if (input.createdUs !== null) (out.createdUs ??= []).push(input.createdUs[row]!)
  }
  return out
}

/** limitk: the first k series of each group that have a sample at the step. */
export function keepFirst(
  input: Vector,
  { grouping, without }: RankedAggregation,
  ks: Float64Array,
  budget: Budget,
): Vector {
  const { steps, presence } = input
  budget.reserve(input.length * steps)
  const kept = new Uint8Array(input.length * steps)
  const found = new Int32Array(steps)
  for (const rows of groupRows(input, grouping, without, budget).rows) {
    found.fill(0)
    for (const row of rows) {
      budget.tick(steps)
      for (let step = 0; step < steps; step++) {
        if (presence[row * steps + step] === absent || found[step]! >= Math.trunc(ks[step]!)) continue
        found[step]!++
        kept[row * steps + step] = 1
      }
    }
  }
  return masked(input, kept, null, budget)
}

/** limit_ratio: selects series by their hashes, which are mapped to [0, 1]. A negative ratio selects the others. */
export function keepRatio(input: Vector, ratios: Float64Array, budget: Budget): Vector {
  settleNames(input)
  const { steps } = input
  budget.reserve(input.length * steps)
  const kept = new Uint8Array(input.length * steps)
  for (let row = 0; row < input.length; row++) {
    budget.tick(256)
    const place = Number(labelsHash(input.labels[row]!)) / 2 ** 64
    for (let step = 0; step < steps; step++) {
      const ratio = Math.max(-1, Math.min(1, ratios[step]!))
      if (ratio === 0) continue
      if (ratio > 0 ? place < ratio : place >= 1 + ratio) kept[row * steps + step] = 1
    }
  }
  return masked(input, kept, null, budget)
}

/** About how many values `groupQuantile` copies in one batch: few enough to stay in the processor's cache. */
const togetherMax = 1 << 15

/** quantile: the φ-quantile of each group's floats. φ may differ from step to step. */
export function groupQuantile(
  input: Vector,
  { grouping, without, exprSpan }: RankedAggregation,
  phis: Float64Array,
  annotations: Annotations,
  budget: Budget,
): Vector {
  const { steps, values, presence } = input
  const groups = groupRows(input, grouping, without, budget)
  const out = startVector(steps, groups.rows.length, budget)
  groups.rows.forEach((rows, group) => {
    const members = rows.length
    // Handles several steps at a time, because their values are neighbours in memory
    const stepsAtOnce = Math.min(steps, Math.max(8, Math.floor(togetherMax / members)))
    const floats = new Float64Array(members * stepsAtOnce)
    /** For each step, the end of its floats. */
    const ends = new Int32Array(stepsAtOnce)
    const nans = new Int32Array(stepsAtOnce)
    const base = nextRow(out, budget)
    let any = false
    let drop = false
    for (const row of rows) drop ||= dropsName(input, row)
    for (let first = 0; first < steps; first += stepsAtOnce) {
      const width = Math.min(stepsAtOnce, steps - first)
      budget.tick(members * width * 4)
      for (let k = 0; k < width; k++) ends[k] = k * members
      nans.fill(0)
      for (let r = 0; r < members; r++) {
        const cell = rows[r]! * steps + first
        for (let k = 0; k < width; k++) {
          const kind = presence[cell + k]!
          if (kind === floatSample) {
            const value = values[cell + k]!
            if (value === value) floats[ends[k]!++] = value
            else nans[k]!++
          } else if (kind === histogramSample) annotations.ignoredInAggregation('quantile', exprSpan)
        }
      }
      for (let k = 0; k < width; k++) {
        const step = first + k
        const from = k * members
        if (ends[k]! - from + nans[k]! === 0) {
          out.presence[base + step] = absent
          continue
        }
        out.values[base + step] = quantileOfAny(phis[step]!, floats, from, ends[k]!, nans[k]!)
        out.presence[base + step] = floatSample
        any = true
      }
    }
    if (any) pushRow(out, groups.labels[group]!, null, drop)
  })
  out.distinctWithoutNames = !groupsByMetadata(grouping, without)
  return out
}

/**
 * count_values: counts the series of a group that have the same value. Gives one series for each value, which is in the
 * label `name`.
 */
export function countValues(
  input: Vector,
  { grouping, without }: RankedAggregation,
  name: string,
  budget: Budget,
): Vector {
  settleNames(input)
  const { steps } = input
  if (input.length === 0) return emptyVector(steps)
  const out = startVector(steps, 16, budget)
  const keep = new Set([...grouping, name])
  const leave = new Set([...grouping, '__name__', '__type__', '__unit__'])
  const rows = new Map<string, number>()
  const texts = new Map<number, string>()
  /** For each group, its rows by the text of their value, so that labels are made once for each. */
  const groups = new Map<string, Map<string, number>>()
  const grouped = (labels: Labels): Labels => (without ? withoutLabels(labels, leave) : onlyLabels(labels, keep))
  const rowOf = (labels: Labels): number => {
    const key = labelsKey(labels)
    if (!rows.has(key)) {
      budget.reserve(labelSetBytes(labels) + keyBytes(key))
      const base = nextRow(out, budget)
      out.presence.fill(absent, base, base + steps)
      rows.set(key, out.length)
      pushRow(out, labels, null)
    }
    return rows.get(key)!
  }
  for (let i = 0; i < input.length; i++) {
    const from = i * steps
    budget.tick(steps * 16)
    const groupKey = labelsKey(grouped(withLabel(input.labels[i]!, name, '')))
    if (!groups.has(groupKey)) budget.reserve(groupRowsBytes + groupKey.length)
    const rowsOfGroup = groups.get(groupKey) ?? new Map<string, number>()
    groups.set(groupKey, rowsOfGroup)
    for (let k = 0; k < steps; k++) {
      const kind = input.presence[from + k]!
      if (kind === absent) continue
      let text: string
      if (kind === histogramSample) text = printHistogram(input.histograms![i]![k]!)
      else {
        const value = input.values[from + k]!
        const known = Object.is(value, -0) ? '-0' : texts.get(value)
        text = known ?? formatFloatF(value)
        if (known === undefined) texts.set(value, text)
      }
      let row = rowsOfGroup.get(text)
      if (row === undefined) rowsOfGroup.set(text, (row = rowOf(grouped(withLabel(input.labels[i]!, name, text)))))
      const cell = row * steps + k
      if (out.presence[cell] === absent) {
        out.presence[cell] = floatSample
        out.values[cell] = 0
      }
      out.values[cell]!++
    }
  }
  out.distinctWithoutNames = !groupsByMetadata([...keep], without)
  return out
}
