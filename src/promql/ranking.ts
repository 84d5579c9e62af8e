// topk, bottomk, limitk, limit_ratio, quantile and count_values: aggregations that need the single values or series of
// a group.
// Source: prometheus promql/engine.go. Among equal values, the same series stay as in Prometheus, because this uses the
// same heap.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `reserveRow` returns the index of a new row's first cell, and `pushRow` then adds the row. Metric
// names are removed lazily: `namesPending` says that this is due, and `removePendingNames` does it in place.
// `budget.tick` counts work, so that the query can be cancelled or time out.
import { keyBytes, labelSetBytes } from '../core/base/query-memory/estimate.ts'
import { appendAll } from '../core/base/append-all.ts'
import { quantileOfAny } from './kernels/over-time.ts'
import { labelsKey, onlyLabels, withLabel, withoutLabels, type Labels } from '../core/model/labels.ts'
import { printHistogram } from '../core/model/histogram-text.ts'
import { formatFloatF } from '../core/model/number-text.ts'
import { labelsHash } from '../core/base/xxhash64.ts'
import type { Annotations } from './annotations.ts'
import type { Span } from './ast.ts'
import type { Budget } from './budget.ts'
import { Grouping, groupsByMetadata } from './series-groups.ts'
import {
  absent,
  dropsName,
  emptyVector,
  floatSample,
  histogramSample,
  reserveRow,
  pushRow,
  removePendingNames,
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
/**
 * Estimates for `budget.tick`: the work for one value in each aggregation, and for hashing the labels of one series.
 */
const workPerValue = { topk: 8, quantile: 4, countValues: 16 }
const workPerHash = 256
/** The initial capacity of results whose number of rows is unknown. */
const initialRows = { keptSeries: 4, countValues: 16 }

/** Rows of each group, in the order of the series. Groups are in the order in which they appear. */
function groupRows(
  input: Vector,
  grouping: readonly string[],
  without: boolean,
  budget: Budget,
): { labels: Labels[]; rows: Int32Array[] } {
  if (groupsByMetadata(grouping, without)) removePendingNames(input)
  const groups = new Grouping(grouping, without, budget)
  const rows: number[][] = []
  for (let i = 0; i < input.length; i++) {
    const group = groups.groupOf(input.labels[i]!)
    if (group < rows.length) rows[group]!.push(i)
    else rows.push([i])
  }
  budget.reserve(rows.length * groupRowsBytes + input.length * Int32Array.BYTES_PER_ELEMENT)
  return { labels: groups.labels, rows: rows.map((members) => Int32Array.from(members)) }
}

/**
 * A binary heap of row numbers that works like Go's container/heap. The first row has the worst value at the current
 * step, and is the next to be replaced. NaN, for which `x !== x` tests, is worse than any number.
 */
class RowHeap {
  readonly rows: number[] = []
  #values: Float64Array
  #step = 0
  #steps = 0
  /** True for topk, and false for bottomk. */
  readonly #prefersLarger: boolean

  constructor(values: Float64Array, prefersLarger: boolean) {
    this.#values = values
    this.#prefersLarger = prefersLarger
  }

  /** Empties the heap, to use it for another step. */
  clear(step: number, steps: number): void {
    this.rows.length = 0
    this.#step = step
    this.#steps = steps
  }

  value(row: number): number {
    return this.#values[row * this.#steps + this.#step]!
  }

  isWorse(a: number, b: number): boolean {
    const x = this.value(a)
    if (x !== x) return true
    return this.#prefersLarger ? x < this.value(b) : x > this.value(b)
  }

  push(row: number): void {
    const { rows } = this
    let j = rows.push(row) - 1
    for (;;) {
      const parent = (j - 1) >> 1
      if (parent < 0 || parent === j || !this.isWorse(rows[j]!, rows[parent]!)) return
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
      if (left + 1 < rows.length && this.isWorse(rows[left + 1]!, rows[left]!)) child = left + 1
      if (!this.isWorse(rows[child]!, rows[i]!)) return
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
      // `|| 0` handles two equal infinities, whose difference is NaN
      return (this.#prefersLarger ? y - x : x - y) || 0
    })
  }
}

/**
 * topk and bottomk: at each step, the k series of each group with the largest or smallest values.
 * @param k one number for all steps, or a number for each step.
 */
export function keepExtremes(
  input: Vector,
  { op, grouping, without, span }: RankedAggregation,
  k: number | Float64Array,
  annotations: Annotations,
  budget: Budget,
): Vector {
  const { steps, values, presence } = input
  const groups = groupRows(input, grouping, without, budget)
  budget.reserve(input.length * steps)
  const keptCells = new Uint8Array(input.length * steps)
  // With a single step, the result's rows are sorted by rank within each group.
  const order: number[] = []
  const prefersLarger = op === 'topk'
  const heap = new RowHeap(values, prefersLarger)
  let hasTie = false

  for (const rows of groups.rows) {
    for (let step = 0; step < steps; step++) {
      budget.tick(rows.length * workPerValue.topk)
      const kAtStep = typeof k === 'number' ? k : k[step]!
      const keptCountMax = Math.min(Math.trunc(kAtStep), input.length)
      if (keptCountMax < 1) continue

      heap.clear(step, steps)
      /** The last value that was left out although it was equal to the worst one in the heap. */
      let tiedValue: number | null = null
      for (let r = 0; r < rows.length; r++) {
        const row = rows[r]!
        const kind = presence[row * steps + step]!
        if (kind === absent) continue
        if (kind === histogramSample) {
          annotations.ignoredInAggregation(op, span)
          continue
        }
        if (heap.rows.length < keptCountMax) {
          heap.push(row)
          continue
        }

        const worst = heap.value(heap.rows[0]!)
        const value = values[row * steps + step]!
        const isBetter = prefersLarger ? worst < value : worst > value
        const replacesNaN = worst !== worst && value === value
        if (isBetter || replacesNaN) {
          heap.replaceFirst(row)
          if (isTie(worst, heap.value(heap.rows[0]!))) tiedValue = worst
        } else if (isTie(worst, value)) tiedValue = value
      }

      hasTie ||= tiedValue !== null && isTie(tiedValue, heap.value(heap.rows[0]!))
      for (const row of heap.rows) keptCells[row * steps + step] = 1
      if (steps === 1) appendAll(order, heap.ranked())
    }
  }

  // In a tie, the order of the series decides which of them are kept, and that order depends on the query's range
  if (hasTie) annotations.dependsOnRange(span)
  return copyKeptCells(input, keptCells, budget, steps === 1 ? order : null)
}

function isTie(a: number, b: number): boolean {
  return a === b || (a !== a && b !== b)
}

/**
 * Copies only the cells that are marked with 1 in `keptCells`.
 * @param order the rows to copy, in the order of the result; null for all rows.
 */
function copyKeptCells(
  input: Vector,
  keptCells: Uint8Array,
  budget: Budget,
  order: readonly number[] | null = null,
): Vector {
  const { steps } = input
  const out = startVector(steps, initialRows.keptSeries, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  const count = order === null ? input.length : order.length
  for (let i = 0; i < count; i++) {
    const row = order === null ? i : order[i]!
    const from = row * steps
    budget.tick(steps)
    const base = reserveRow(out, budget)
    const inputHistograms = input.histograms === null ? null : input.histograms[row]!
    let histograms: HistogramRow | null = null
    let hasSamples = false
    for (let k = 0; k < steps; k++) {
      const kind = keptCells[from + k] === 1 ? input.presence[from + k]! : absent
      out.presence[base + k] = kind
      if (kind === absent) continue
      hasSamples = true
      out.values[base + k] = input.values[from + k]!
      if (kind === histogramSample) {
        histograms ??= []
        histograms[k] = inputHistograms![k]!
      }
    }
    if (!hasSamples) continue
    pushRow(out, input.labels[row]!, histograms, dropsName(input, row))
    if (input.createdUs === null) continue
    out.createdUs ??= []
    out.createdUs.push(input.createdUs[row]!)
  }
  return out
}

/** limitk: the first k series of each group that have a sample at the step. */
export function keepFirst(
  input: Vector,
  { grouping, without }: RankedAggregation,
  kByStep: Float64Array,
  budget: Budget,
): Vector {
  const { steps, presence } = input
  budget.reserve(input.length * steps)
  const keptCells = new Uint8Array(input.length * steps)
  const keptCounts = new Int32Array(steps)
  for (const rows of groupRows(input, grouping, without, budget).rows) {
    keptCounts.fill(0)
    for (const row of rows) {
      budget.tick(steps)
      for (let step = 0; step < steps; step++) {
        if (presence[row * steps + step] === absent || keptCounts[step]! >= Math.trunc(kByStep[step]!)) continue
        keptCounts[step]!++
        keptCells[row * steps + step] = 1
      }
    }
  }
  return copyKeptCells(input, keptCells, budget)
}

/** limit_ratio: selects series by their hashes, which are mapped to [0, 1]. A negative ratio selects the others. */
export function keepRatio(input: Vector, ratios: Float64Array, budget: Budget): Vector {
  removePendingNames(input)
  const { steps } = input
  budget.reserve(input.length * steps)
  const keptCells = new Uint8Array(input.length * steps)
  for (let row = 0; row < input.length; row++) {
    budget.tick(workPerHash)
    const hashFraction = Number(labelsHash(input.labels[row]!)) / 2 ** 64
    for (let step = 0; step < steps; step++) {
      const ratio = Math.max(-1, Math.min(1, ratios[step]!))
      if (ratio === 0) continue
      const isSelected = ratio > 0 ? hashFraction < ratio : hashFraction >= 1 + ratio
      if (isSelected) keptCells[row * steps + step] = 1
    }
  }
  return copyKeptCells(input, keptCells, budget)
}

/** About how many values `groupQuantile` copies in one batch: few enough to stay in the processor's cache. */
const batchValuesMax = 1 << 15
const stepsPerBatchMin = 8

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
    const memberCount = rows.length
    // Handles several steps at a time, because their values are neighbours in memory
    const stepsPerBatch = Math.min(steps, Math.max(stepsPerBatchMin, Math.floor(batchValuesMax / memberCount)))
    // Each step of a batch has a section of `floats`, with room for all members. `ends` has the index at which each
    // section's values end so far. NaN values are only counted
    const floats = new Float64Array(memberCount * stepsPerBatch)
    const ends = new Int32Array(stepsPerBatch)
    const nanCounts = new Int32Array(stepsPerBatch)

    const base = reserveRow(out, budget)
    let hasSamples = false
    let dropName = false
    for (const row of rows) dropName ||= dropsName(input, row)
    for (let first = 0; first < steps; first += stepsPerBatch) {
      const batchSteps = Math.min(stepsPerBatch, steps - first)
      budget.tick(memberCount * batchSteps * workPerValue.quantile)

      // Collect the batch's values by step
      for (let k = 0; k < batchSteps; k++) ends[k] = k * memberCount
      nanCounts.fill(0)
      for (let r = 0; r < memberCount; r++) {
        const cell = rows[r]! * steps + first
        for (let k = 0; k < batchSteps; k++) {
          const kind = presence[cell + k]!
          if (kind === floatSample) {
            const value = values[cell + k]!
            if (value !== value) nanCounts[k]!++
            else {
              floats[ends[k]!] = value
              ends[k]!++
            }
          } else if (kind === histogramSample) annotations.ignoredInAggregation('quantile', exprSpan)
        }
      }

      for (let k = 0; k < batchSteps; k++) {
        const step = first + k
        const from = k * memberCount
        const hasNoValues = ends[k] === from && nanCounts[k] === 0
        if (hasNoValues) {
          out.presence[base + step] = absent
          continue
        }
        out.values[base + step] = quantileOfAny(phis[step]!, floats, from, ends[k]!, nanCounts[k]!)
        out.presence[base + step] = floatSample
        hasSamples = true
      }
    }
    if (hasSamples) pushRow(out, groups.labels[group]!, null, dropName)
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
  removePendingNames(input)
  const { steps } = input
  if (input.length === 0) return emptyVector(steps)

  const out = startVector(steps, initialRows.countValues, budget)
  const keptNames = new Set([...grouping, name])
  const removedNames = new Set([...grouping, '__name__', '__type__', '__unit__'])
  const rows = new Map<string, number>()
  /** Caches the formatted values. */
  const texts = new Map<number, string>()
  /** For each group, its rows by the text of their value, so that labels are made once for each. */
  const groups = new Map<string, Map<string, number>>()
  const groupLabels = (labels: Labels): Labels =>
    without ? withoutLabels(labels, removedNames) : onlyLabels(labels, keptNames)
  const findOrAddRow = (labels: Labels): number => {
    const key = labelsKey(labels)
    if (!rows.has(key)) {
      budget.reserve(labelSetBytes(labels) + keyBytes(key))
      const base = reserveRow(out, budget)
      out.presence.fill(absent, base, base + steps)
      rows.set(key, out.length)
      pushRow(out, labels, null)
    }
    return rows.get(key)!
  }

  for (let i = 0; i < input.length; i++) {
    const from = i * steps
    budget.tick(steps * workPerValue.countValues)
    // Setting a label to '' removes it
    const groupKey = labelsKey(groupLabels(withLabel(input.labels[i]!, name, '')))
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
        // A Map does not tell −0 from 0
        const cachedText = Object.is(value, -0) ? '-0' : texts.get(value)
        text = cachedText ?? formatFloatF(value)
        if (cachedText === undefined) texts.set(value, text)
      }

      let row = rowsOfGroup.get(text)
      if (row === undefined) {
        row = findOrAddRow(groupLabels(withLabel(input.labels[i]!, name, text)))
        rowsOfGroup.set(text, row)
      }
      const cell = row * steps + k
      if (out.presence[cell] === absent) {
        out.presence[cell] = floatSample
        out.values[cell] = 0
      }
      out.values[cell]!++
    }
  }
  out.distinctWithoutNames = !groupsByMetadata([...keptNames], without)
  return out
}
