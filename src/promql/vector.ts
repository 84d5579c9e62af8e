// An instant vector in columns: n series with K steps each. It is plain data, and can be sent to another thread as it
// is.
//
//             step 0   step 1  …  step K−1
//   series 0  values[0 … K−1]              presence: 0 nothing, 1 float, 2 histogram
//   series 1  values[K … 2K−1]             histograms[series]![step] where presence is 2
//
// A cell is one series at one step, and a row is the cells of one series. Metadata labels are `__name__`, `__type__`
// and `__unit__`. Rows without samples are removed. A finished vector never changes, so nodes of a plan may share it.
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

/** Memory of a value and its presence. */
export const cellBytes = 9

const rowCapacityMin = 4
const dropNamesCapacityMin = 16
const underscoreCode = 95
/** The work of looking up the labels of one series, in the units of `budget.tick`. */
const workPerLabelSet = 8

/** The histograms of one series, by step. */
export type HistogramRow = (Histogram | undefined)[]

export type Vector = {
  steps: number
  /** The number of series. */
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
   * Whether metadata labels have still to be removed from `labels`. `removePendingNames` does this when the labels are
   * needed.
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
  growToRows(vector, rows, budget)
  return vector
}

function growToRows(vector: Vector, rows: number, budget: Budget): void {
  const cells = rows * vector.steps
  const previousCells = vector.values.length
  budget.reserveCells(cells, cellBytes)
  const values = new Float64Array(cells)
  const presence = new Uint8Array(cells)
  values.set(vector.values.subarray(0, vector.length * vector.steps))
  presence.set(vector.presence.subarray(0, vector.length * vector.steps))
  vector.values = values
  vector.presence = presence
  if (previousCells > 0) budget.release(previousCells * cellBytes)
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
 * Makes room for one more row, and returns the index of its first cell. `pushRow` then adds the row.
 * @param rowsMax the most rows that the vector can ever have, which limits its growth.
 */
export function reserveRow(vector: Vector, budget: Budget, rowsMax = Infinity): number {
  const base = vector.length * vector.steps
  if (base + vector.steps > vector.values.length) {
    const doubledRows = Math.max(rowCapacityMin, vector.length * 2)
    growToRows(vector, Math.min(rowsMax, doubledRows), budget)
  }
  return base
}

/**
 * Adds the row whose cells were written after `reserveRow`.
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
  if (createdUs !== null) {
    vector.createdUs ??= []
    vector.createdUs.push(createdUs)
  }

  // `histograms` and `dropNames` are allocated only when the first row needs them
  if (histograms !== null) {
    vector.histograms ??= new Array<HistogramRow | null>(row).fill(null)
    vector.histograms[row] = histograms
  } else if (vector.histograms !== null) vector.histograms[row] = null

  if (dropName || vector.dropNames !== null) {
    if (vector.dropNames === null || vector.dropNames.length <= row) {
      const grown = new Uint8Array(Math.max(dropNamesCapacityMin, row * 2 + 2))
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
  if (vector.histograms === null) return count

  for (const row of vector.histograms) {
    if (row === null) continue
    for (const histogram of row) if (histogram !== undefined) count += histogramSize(histogram)
  }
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
  // A label set alternates between names and values
  let count = 0
  let foundIndex = 0
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    // Labels are sorted, and metadata labels start with an underscore
    if (name.charCodeAt(0) > underscoreCode) break
    if (!isMetadataLabel(name)) continue
    count++
    foundIndex = i
  }

  // Fast paths for the usual cases
  if (count === 0) return labels
  if (count === 1 && foundIndex === 0) return labels.slice(2)
  if (count === 1) return [...labels.slice(0, foundIndex), ...labels.slice(foundIndex + 2)]

  const out: string[] = []
  for (let i = 0; i < labels.length; i += 2) if (!isMetadataLabel(labels[i]!)) out.push(labels[i]!, labels[i + 1]!)
  return out
}

/** Whether there are type or unit labels, which series with the same name may not share. */
export function hasTypeOrUnit(labels: Labels): boolean {
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    if (name.charCodeAt(0) > underscoreCode) return false
    if (name === '__type__' || name === '__unit__') return true
  }
  return false
}

/** Removes pending metadata labels. The vector means the same as before, so it counts as unchanged. */
export function removePendingNames(vector: Vector): Vector {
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
  budget.tick(vector.length * workPerLabelSet)
  const ids = new LabelIds()
  const seen = new LabelSets(ids)
  const list = new IdList()
  for (let i = 0; i < vector.length; i++) {
    list.set(vector.labels[i]!, ids)
    // `add` numbers label sets in order, so a lower number means that this one was seen before.
    const number = seen.add(list)
    if (number < i) return true
  }
  return false
}

/**
 * Joins series with the same labels. Throws PROMQL_EXECUTION if two of them have a sample at the same step.
 */
export function mergeDuplicates(vector: Vector, budget: Budget): Vector {
  removePendingNames(vector)
  if (!hasDuplicates(vector, budget)) return vector

  const { steps } = vector
  const out = startVector(steps, vector.length, budget)
  out.distinctWithoutNames = vector.distinctWithoutNames
  const rows = new Map<string, number>()
  for (let i = 0; i < vector.length; i++) {
    const key = labelsKey(vector.labels[i]!)
    const from = i * steps
    const mergedRow = rows.get(key)
    const histograms = vector.histograms === null ? null : vector.histograms[i]!
    if (mergedRow === undefined) {
      const base = reserveRow(out, budget)
      out.values.set(vector.values.subarray(from, from + steps), base)
      out.presence.set(vector.presence.subarray(from, from + steps), base)
      rows.set(key, out.length)
      // Copied, because a later duplicate may add histograms to the row
      const copiedHistograms = histograms === null ? null : histograms.slice()
      pushRow(out, vector.labels[i]!, copiedHistograms, dropsName(vector, i), createdAt(vector, i))
      continue
    }

    budget.tick(steps)
    const base = mergedRow * steps
    for (let k = 0; k < steps; k++) {
      const kind = vector.presence[from + k]!
      if (kind === absent) continue
      if (out.presence[base + k] !== absent) throw duplicateError(duplicateText)
      out.presence[base + k] = kind
      out.values[base + k] = vector.values[from + k]!
      if (kind === histogramSample) {
        out.histograms ??= new Array<HistogramRow | null>(out.length).fill(null)
        out.histograms[mergedRow] ??= []
        out.histograms[mergedRow][k] = histograms![k]!
      }
    }
  }
  return out
}

/** Repeats a vector of one step for all steps. */
export function repeated(input: Vector, steps: number, budget: Budget): Vector {
  const out = startVector(steps, input.length, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    budget.tick(steps)
    const base = reserveRow(out, budget)
    out.values.fill(input.values[i]!, base, base + steps)
    out.presence.fill(input.presence[i]!, base, base + steps)
    const histogram = input.presence[i] === histogramSample ? input.histograms![i]![0]! : null
    const row = histogram === null ? null : new Array<Histogram>(steps).fill(histogram)
    pushRow(out, input.labels[i]!, row, dropsName(input, i))
  }
  return out
}
