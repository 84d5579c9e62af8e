// An instant vector in columns: n series with K steps each. It is plain data, and can be sent to another thread as it
// is.
//
//             step 0   step 1  …  step K−1
//   series 0  values[0 … K−1]              presence: 0 nothing, 1 float, 2 histogram
//   series 1  values[K … 2K−1]             histograms[series]![step] where presence is 2
//
// Rows without samples are removed. A finished vector never changes, so nodes of a plan may share it.
import { freeColumn } from '../core/base/short-lived-columns.ts'
import { IdList, LabelIds } from '../core/model/label-ids.ts'
import { LabelSets } from '../core/model/label-sets.ts'
import { labelsKey, type Labels } from '../core/model/labels.ts'
import type { Histogram } from '../core/model/histogram.ts'
import { duplicateError, type Budget } from './budget.ts'
import { histogramSize } from '../core/model/histogram-arithmetic.ts'

export const absent = 0
export const floatSample = 1
export const histogramSample = 2

/** Memory of a value and its presence. A cell is one series at one step, and a row is the cells of one series. */
export const cellBytes = 9

/** The histograms of one series, by step. */
export type HistogramRow = (Histogram | undefined)[]

export type Vector = {
  steps: number
  length: number
  labels: Labels[]
  /** When each series was created, in µs, to sort the series of several workers; null if unknown. */
  createdUs: number[] | null
  values: Float64Array
  presence: Uint8Array
  /** For each series, null if it has no histograms. Null if no series has any. */
  histograms: (HistogramRow | null)[] | null
  /**
   * Delayed name removal: 1 for series whose `__name__`, type and unit are removed at the end of the query; null if
   * there are none.
   */
  dropNames: Uint8Array | null
  /**
   * Whether metadata labels have still to be removed from `labels`. `settleNames` does this when the labels are needed.
   */
  namesPending: boolean
  /** Whether all series are still distinct without metadata labels. */
  distinctWithoutNames: boolean
}

export function emptyVector(steps: number): Vector {
  return {
    steps,
    length: 0,
    labels: [],
    createdUs: null,
    values: new Float64Array(0),
    presence: new Uint8Array(0),
    histograms: null,
    dropNames: null,
    namesPending: false,
    distinctWithoutNames: true,
  }
}

/** Starts a vector to which rows are added. Makes room for `rows` at once, and for more when needed. */
export function startVector(steps: number, rows: number, budget: Budget): Vector {
  const vector = emptyVector(steps)
  reserveRows(vector, rows, budget)
  return vector
}

function reserveRows(vector: Vector, rows: number, budget: Budget): void {
  const cells = rows * vector.steps
  const before = vector.values.length
  budget.cells(cells, cellBytes)
  const values = new Float64Array(cells)
  const presence = new Uint8Array(cells)
  values.set(vector.values.subarray(0, vector.length * vector.steps))
  presence.set(vector.presence.subarray(0, vector.length * vector.steps))
  vector.values = values
  vector.presence = presence
  if (before > 0) budget.release(before * cellBytes)
}

/**
 * Frees the cells of a vector that nothing reads any more. Columns that are part of a larger buffer are left to the
 * garbage collector.
 */
export function freeVector({ values, presence }: Vector): void {
  for (const column of [values, presence])
    if (column.length > 0 && column.byteLength === column.buffer.byteLength) freeColumn(column)
}

/**
 * Makes room for one more row, and returns its start. `pushRow` then adds the row.
 * @param rowsMax the most rows that it can get.
 */
export function nextRow(vector: Vector, budget: Budget, rowsMax = Infinity): number {
  const base = vector.length * vector.steps
  if (base + vector.steps > vector.values.length)
    reserveRows(vector, Math.min(rowsMax, Math.max(4, vector.length * 2)), budget)
  return base
}

/**
 * Adds the row whose cells were written after `nextRow`.
 * @param createdUs must be given for all rows of a vector, or for none.
 */
export function pushRow(
  vector: Vector,
  labels: Labels,
  histograms: HistogramRow | null,
  dropName = false,
  createdUs: number | null = null,
): void {
  const row = vector.length++
  vector.labels.push(labels)
  if (createdUs !== null) (vector.createdUs ??= []).push(createdUs)
  if (histograms !== null) {
    vector.histograms ??= new Array<HistogramRow | null>(row).fill(null)
    vector.histograms[row] = histograms
  } else if (vector.histograms !== null) vector.histograms[row] = null
  if (dropName || vector.dropNames !== null) {
    if (vector.dropNames === null || vector.dropNames.length <= row) {
      const grown = new Uint8Array(Math.max(16, row * 2 + 2))
      if (vector.dropNames !== null) grown.set(vector.dropNames)
      vector.dropNames = grown
    }
    vector.dropNames[row] = dropName ? 1 : 0
  }
}

/** Whether the row at `base` has any sample. */
export function rowHasSamples(presence: Uint8Array, base: number, steps: number): boolean {
  for (let i = base; i < base + steps; i++) if (presence[i] !== absent) return true
  return false
}

/** Whether delayed name removal has marked a row to lose its metric name at the end of the query. */
export function dropsName(vector: Vector, row: number): boolean {
  return vector.dropNames !== null && vector.dropNames[row] === 1
}

export function createdAt(vector: Vector, row: number): number | null {
  return vector.createdUs === null ? null : vector.createdUs[row]!
}

/** Number of samples in memory, as --query.max-samples counts them. Histograms count by their size. */
export function vectorSamples(vector: Vector): number {
  let count = 0
  const cells = vector.length * vector.steps
  for (let i = 0; i < cells; i++) if (vector.presence[i] === floatSample) count++
  if (vector.histograms !== null)
    for (const row of vector.histograms)
      if (row !== null) for (const h of row) if (h !== undefined) count += histogramSize(h)
  return count
}

/**
 * Whether a label is `__name__`, `__type__` or `__unit__`. These describe the metric itself, and are removed when its
 * meaning changes.
 */
export function isMetadataLabel(name: string): boolean {
  return name === '__name__' || name === '__type__' || name === '__unit__'
}

/** Removes metadata labels. Returns the same array if there are none. */
export function withoutMetadata(labels: Labels): Labels {
  let count = 0
  let first = -1
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    if (name.charCodeAt(0) > 95) break // labels are sorted, and metadata labels start with an underscore
    if (isMetadataLabel(name)) {
      if (count++ === 0) first = i
    }
  }
  if (count === 0) return labels
  if (count === 1) return first === 0 ? labels.slice(2) : [...labels.slice(0, first), ...labels.slice(first + 2)]
  const out: string[] = []
  for (let i = 0; i < labels.length; i += 2) if (!isMetadataLabel(labels[i]!)) out.push(labels[i]!, labels[i + 1]!)
  return out
}

/** Whether there are type or unit labels, which series with the same name may not share. */
export function hasTypeOrUnit(labels: Labels): boolean {
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    if (name.charCodeAt(0) > 95) return false
    if (name === '__type__' || name === '__unit__') return true
  }
  return false
}

/** Removes pending metadata labels. The vector means the same as before, so it counts as unchanged. */
export function settleNames(vector: Vector): Vector {
  if (vector.namesPending) {
    const { labels } = vector
    for (let i = 0; i < labels.length; i++) labels[i] = withoutMetadata(labels[i]!)
    vector.namesPending = false
  }
  return vector
}

export const duplicateText = 'vector cannot contain metrics with the same labelset'

/** Whether two series have the same labels. */
export function hasDuplicates(vector: Vector, budget: Budget): boolean {
  if (vector.length < 2) return false
  budget.tick(vector.length * 8)
  const ids = new LabelIds()
  const seen = new LabelSets(ids)
  const list = new IdList()
  for (let i = 0; i < vector.length; i++) {
    list.set(vector.labels[i]!, ids)
    // `add` numbers label sets in order, so a lower number means that this one was seen before.
    if (seen.add(list) < i) return true
  }
  return false
}

/**
 * Joins series with the same labels. Throws PROMQL_EXECUTION if two of them have a sample at the same step.
 */
export function mergeDuplicates(vector: Vector, budget: Budget): Vector {
  settleNames(vector)
  if (!hasDuplicates(vector, budget)) return vector
  const { steps } = vector
  const out = startVector(steps, vector.length, budget)
  out.distinctWithoutNames = vector.distinctWithoutNames
  const rows = new Map<string, number>()
  for (let i = 0; i < vector.length; i++) {
    const key = labelsKey(vector.labels[i]!)
    const from = i * steps
    const known = rows.get(key)
    const histograms = vector.histograms === null ? null : vector.histograms[i]!
    if (known === undefined) {
      const base = nextRow(out, budget)
      out.values.set(vector.values.subarray(from, from + steps), base)
      out.presence.set(vector.presence.subarray(from, from + steps), base)
      rows.set(key, out.length)
      pushRow(
        out,
        vector.labels[i]!,
        histograms === null ? null : histograms.slice(),
        dropsName(vector, i),
        createdAt(vector, i),
      )
      continue
    }
    budget.tick(steps)
    const base = known * steps
    for (let k = 0; k < steps; k++) {
      const kind = vector.presence[from + k]!
      if (kind === absent) continue
      if (out.presence[base + k] !== absent) throw duplicateError(duplicateText)
      out.presence[base + k] = kind
      out.values[base + k] = vector.values[from + k]!
      if (kind === histogramSample) {
        out.histograms ??= new Array<HistogramRow | null>(out.length).fill(null)
        out.histograms[known] ??= []
        out.histograms[known][k] = histograms![k]!
      }
    }
  }
  return out
}

/** Repeats a vector of one step for all steps. */
export function repeated(one: Vector, steps: number, budget: Budget): Vector {
  const out = startVector(steps, one.length, budget)
  out.namesPending = one.namesPending
  out.distinctWithoutNames = one.distinctWithoutNames
  for (let i = 0; i < one.length; i++) {
    budget.tick(steps)
    const base = nextRow(out, budget)
    out.values.fill(one.values[i]!, base, base + steps)
    out.presence.fill(one.presence[i]!, base, base + steps)
    const histogram = one.presence[i] === histogramSample ? one.histograms![i]![0]! : null
    const row: HistogramRow | null = histogram === null ? null : new Array<typeof histogram>(steps).fill(histogram)
    pushRow(out, one.labels[i]!, row, dropsName(one, i))
  }
  return out
}
