// Functions of instant vectors and scalars. They work on columns, cell by cell. Source: prometheus promql/functions.go.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `reserveRow` returns the index of a new row's first cell, and `pushRow` then adds the row. Metric
// names are removed lazily: `namesPending` says that this is due, and `removePendingNames` does it in place.
// `distinctWithoutNames` says that no two series become equal by it. `budget.tick` counts work, so that the query can
// be cancelled or time out.
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import { compareLabels, compareText, isUtf8Name, labelValue, withLabel, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import { compileRegex } from '../../core/model/regex.ts'
import { executionError, type Budget } from '../budget.ts'
import {
  absent,
  createdAt,
  dropsName,
  emptyVector,
  floatSample,
  histogramSample,
  isMetadataLabel,
  mergeDuplicates,
  reserveRow,
  pushRow,
  removePendingNames,
  startVector,
  type Vector,
} from '../vector.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { outOfRangeResults, calendarFunctions } from './calendar.ts'
import { labelSetBytes } from '../../core/base/query-memory/estimate.ts'

/** With `delaysNameRemoval`, functions only flag metric names, which are then removed at the end of the query. */
export type FunctionContext = Readonly<{ delaysNameRemoval: boolean; budget: Budget }>

/** Estimates for `budget.tick`: the work for one float, for one histogram besides its buckets, and for one series. */
const workPerFloat = 2
const workPerHistogram = 8
const workPerSeries = { labelReplace: 64, labelJoin: 32, sortByValue: 16, sortByLabel: 64 }
/** The initial capacity of a result whose number of rows is unknown. */
const initialRows = 4

const mathFunctions: Readonly<Record<string, (x: number) => number>> = {
  abs: Math.abs,
  acos: Math.acos,
  acosh: Math.acosh,
  asin: Math.asin,
  asinh: Math.asinh,
  atan: Math.atan,
  atanh: Math.atanh,
  ceil: Math.ceil,
  cos: Math.cos,
  cosh: Math.cosh,
  deg: (x) => x * (180 / Math.PI),
  exp: Math.exp,
  floor: Math.floor,
  ln: Math.log,
  log10: Math.log10,
  log2: Math.log2,
  rad: (x) => x * (Math.PI / 180),
  sgn: Math.sign,
  sin: Math.sin,
  sinh: Math.sinh,
  sqrt: Math.sqrt,
  tan: Math.tan,
  tanh: Math.tanh,
}

/** The function with this name that maps one float to another, or undefined. */
export function floatFunction(name: string): ((x: number) => number) | undefined {
  const mathFunction = mathFunctions[name]
  if (mathFunction !== undefined) return mathFunction

  const calendar = calendarFunctions[name]
  if (calendar === undefined) return undefined
  const outOfRangeResult = outOfRangeResults[name]!
  return (seconds) => {
    const fitsInt64 = seconds >= -(2 ** 63) && seconds < 2 ** 63
    return fitsInt64 ? calendar(Math.floor(seconds)) : outOfRangeResult
  }
}

/** Maps the floats of a vector, and removes the metric names. Histograms are left out. */
export function mapFloats(
  input: Vector,
  context: FunctionContext,
  transform: (value: number, step: number) => number,
): Vector {
  const { steps } = input
  const { budget, delaysNameRemoval } = context
  const out = startVector(steps, input.length, budget)
  out.namesPending = input.namesPending || !delaysNameRemoval
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    budget.tick(steps * workPerFloat)
    const from = i * steps
    const base = reserveRow(out, budget)
    let hasSamples = false
    for (let k = 0; k < steps; k++) {
      const isFloat = input.presence[from + k] === floatSample
      out.presence[base + k] = isFloat ? floatSample : absent
      if (!isFloat) continue
      hasSamples = true
      out.values[base + k] = transform(input.values[from + k]!, k)
    }
    if (hasSamples) pushRow(out, input.labels[i]!, null, delaysNameRemoval || dropsName(input, i), createdAt(input, i))
  }
  return out
}

/** Makes a vector of floats from the histograms of another. Removes only the metric name, not type and unit. */
export function mapHistograms(
  input: Vector,
  context: FunctionContext,
  transform: (histogram: Histogram) => number,
): Vector {
  const { steps } = input
  const { budget, delaysNameRemoval } = context
  if (input.histograms === null) return emptyVector(steps)
  if (!delaysNameRemoval) removePendingNames(input)
  const out = startVector(steps, initialRows, budget)
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    const row = input.histograms[i]!
    if (row === null) continue
    const base = reserveRow(out, budget)
    let hasSamples = false
    for (let k = 0; k < steps; k++) {
      const isHistogram = input.presence[i * steps + k] === histogramSample
      out.presence[base + k] = isHistogram ? floatSample : absent
      if (!isHistogram) continue
      hasSamples = true
      const histogram = row[k]!
      budget.tick(workPerHistogram + histogram.positiveBuckets.length)
      out.values[base + k] = transform(histogram)
    }
    if (!hasSamples) continue
    // An empty value removes the label
    const labels = delaysNameRemoval ? input.labels[i]! : withLabel(input.labels[i]!, '__name__', '')
    pushRow(out, labels, null, delaysNameRemoval, createdAt(input, i))
  }
  return delaysNameRemoval || input.distinctWithoutNames ? out : mergeDuplicates(out, budget)
}

/** Like Go's math.Max and math.Min: infinity wins over NaN. */
export function goMax(a: number, b: number): number {
  return a === Infinity || b === Infinity ? Infinity : Math.max(a, b)
}
export function goMin(a: number, b: number): number {
  return a === -Infinity || b === -Infinity ? -Infinity : Math.min(a, b)
}

export const clamped = (value: number, min: number, max: number): number => goMax(min, goMin(max, value))

/**
 * clamp: no result at steps at which the maximum is below the minimum. `min` and `max` have the bound at each step, or
 * are null for no bound.
 */
export function clamp(
  input: Vector,
  { min, max }: Readonly<{ min: Float64Array | null; max: Float64Array | null }>,
  context: FunctionContext,
): Vector {
  const out = mapFloats(input, context, (value, k) => clamped(value, min?.[k] ?? -Infinity, max?.[k] ?? Infinity))
  if (min === null || max === null) return out

  const { steps } = out
  let hasEmptiedSteps = false
  for (let k = 0; k < steps; k++) {
    const areBoundsReversed = max[k]! < min[k]!
    if (!areBoundsReversed) continue
    hasEmptiedSteps = true
    for (let i = 0; i < out.length; i++) out.presence[i * steps + k] = absent
  }
  return hasEmptiedSteps ? withoutEmptyRows(out, context.budget) : out
}

function withoutEmptyRows(input: Vector, budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, input.length, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    const row = input.presence.subarray(i * steps, (i + 1) * steps)
    if (!row.some((kind) => kind !== absent)) continue
    const base = reserveRow(out, budget)
    out.presence.set(row, base)
    out.values.set(input.values.subarray(i * steps, (i + 1) * steps), base)
    const histograms = input.histograms === null ? null : input.histograms[i]!
    pushRow(out, input.labels[i]!, histograms, dropsName(input, i), createdAt(input, i))
  }
  return out
}

export function round(input: Vector, toNearest: Float64Array | null, context: FunctionContext): Vector {
  return mapFloats(input, context, (value, k) => rounded(value, toNearest?.[k] ?? 1))
}

export function rounded(value: number, toNearest: number): number {
  const inverse = 1 / toNearest
  return Math.floor(value * inverse + 0.5) / inverse
}

/** scalar(): the float of a step, or NaN if there is not exactly one. */
export function toScalar(input: Vector): Float64Array {
  const { steps } = input
  const out = new Float64Array(steps).fill(NaN)
  const hasFloat = new Uint8Array(steps)
  for (let i = 0; i < input.length; i++) {
    for (let k = 0; k < steps; k++) {
      if (input.presence[i * steps + k] !== floatSample) continue
      out[k] = hasFloat[k] === 0 ? input.values[i * steps + k]! : NaN
      hasFloat[k] = 1
    }
  }
  return out
}

/** vector(), and calendar functions without an argument: one series without labels. */
export function toVector(scalar: Float64Array, context: FunctionContext): Vector {
  const out = startVector(scalar.length, 1, context.budget)
  if (scalar.length === 0) return out
  const base = reserveRow(out, context.budget)
  out.values.set(scalar, base)
  out.presence.fill(floatSample, base, base + scalar.length)
  pushRow(out, [], null)
  return out
}

/** timestamp() of an expression that is not a selector gives the evaluation time. */
export function evaluationTimes(input: Vector, startMs: number, stepMs: number, context: FunctionContext): Vector {
  const { steps } = input
  const out = startVector(steps, input.length, context.budget)
  out.namesPending = input.namesPending || !context.delaysNameRemoval
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    context.budget.tick(steps)
    const base = reserveRow(out, context.budget)
    for (let k = 0; k < steps; k++) {
      const hasSample = input.presence[i * steps + k] !== absent
      out.presence[base + k] = hasSample ? floatSample : absent
      if (hasSample) out.values[base + k] = (startMs + k * stepMs) / 1000
    }
    pushRow(out, input.labels[i]!, null, context.delaysNameRemoval || dropsName(input, i))
  }
  return out
}

/** absent(): 1 at each step without samples, with the labels that the selector demands. */
export function absentVector(input: Vector, matchers: readonly Matcher[], budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, 1, budget)
  if (steps === 0) return out

  // Begin with a sample at every step, and remove it where any series has one
  const base = reserveRow(out, budget)
  const cells = input.length * steps
  out.presence.fill(floatSample, base, base + steps)
  for (let cell = 0, k = 0; cell < cells; cell++) {
    if (input.presence[cell] !== absent) out.presence[base + k] = absent
    k++
    if (k === steps) k = 0
  }

  let hasSamples = false
  for (let k = 0; k < steps; k++) {
    if (out.presence[base + k] === absent) continue
    hasSamples = true
    out.values[base + k] = 1
  }
  if (hasSamples) pushRow(out, absentLabels(matchers), null)
  return out
}

/**
 * The labels that a selector demands by a single `=` matcher. A further matcher for the same label removes it again.
 * The order of the matchers matters. Prometheus sees them after its storage has moved those that only exclude series to
 * the end, so the same is done here.
 * Source: prometheus tsdb/querier.go (PostingsForMatchers), promql/functions.go.
 */
function absentLabels(matchers: readonly Matcher[]): Labels {
  const compiled = compileMatchers(matchers)
  const requiredNames = new Set(compiled.filter(({ isEmptyMatch }) => !isEmptyMatch).map(({ name }) => name))
  const onlyExcludes = ({ name, isNegative, isEmptyMatch }: CompiledMatcher): boolean =>
    !requiredNames.has(name) || (isNegative && isEmptyMatch)
  const ordered = [...compiled.filter((matcher) => !onlyExcludes(matcher)), ...compiled.filter(onlyExcludes)]

  let labels: Labels = []
  const assignedNames = new Set<string>()
  for (const { name, kind, value } of ordered) {
    if (isMetadataLabel(name)) continue
    if (kind === '=' && !assignedNames.has(name)) {
      labels = withLabel(labels, name, value)
      assignedNames.add(name)
    } else labels = withLabel(labels, name, '') // an empty value removes the label
  }
  return labels
}

/** label_replace: labels change, samples stay. */
export function labelReplace(
  input: Vector,
  [dst, replacement, src, pattern]: readonly string[],
  context: FunctionContext,
): Vector {
  const regex = compileOrNull(pattern!)
  if (regex === null) throw executionError(`invalid regular expression in label_replace(): ${pattern}`)
  if (!isUtf8Name(dst!)) throw executionError(`invalid destination label name in label_replace(): ${dst}`)

  removePendingNames(input)
  const labels: Labels[] = []
  const dropNames = input.dropNames === null ? null : input.dropNames.slice()
  const cache = replacementCache(pattern!, replacement!)
  let mayBeEqual = false
  for (let i = 0; i < input.length; i++) {
    context.budget.tick(workPerSeries.labelReplace)
    const seriesLabels = input.labels[i]!
    const value = labelValue(seriesLabels, src!)
    let result = cache.get(value)
    if (result === undefined) {
      const match = regex.match(value)
      result = match === null ? null : regex.expand(replacement!, match)
      context.budget.reserve(result?.length ?? 0)
      // Stores the result in `cache`, within a memory limit that the thread's caches share.
      threadCaches.results.keep(cache, value, result, result?.length)
    }

    const replaced = result === null ? seriesLabels : withLabel(seriesLabels, dst!, result)
    context.budget.reserve(labelSetBytes(replaced))
    labels.push(replaced)
    // Two series can become equal only if a label is overwritten, so duplicates are searched only then
    mayBeEqual ||= labelValue(seriesLabels, dst!) !== ''
    // A name that was set explicitly is no longer removed at the end of the query.
    if (result !== null && dst === '__name__' && dropNames !== null) dropNames[i] = 0
  }

  const out: Vector = { ...input, labels, dropNames, distinctWithoutNames: false }
  return mayBeEqual ? mergeDuplicates(out, context.budget) : out
}

/**
 * Results of label_replace by label value, null if the pattern does not match.
 * Kept for later queries, because matching takes most of the time of the function.
 */
const replacements = new Map<string, Map<string, string | null>>()
const emptyMapBytes = 200

function replacementCache(pattern: string, replacement: string): Map<string, string | null> {
  const key = `${pattern.length} ${pattern}${replacement}`
  return (
    replacements.get(key) ??
    threadCaches.results.keep(replacements, key, new Map<string, string | null>(), emptyMapBytes)
  )
}

/** Null if the pattern is invalid. */
function compileOrNull(pattern: string): ReturnType<typeof compileRegex> | null {
  try {
    return compileRegex(pattern, { anchored: true })
  } catch {
    return null
  }
}

/** label_join: sets the label `dst` to the joined values of the labels `sources`. */
export function labelJoin(
  input: Vector,
  [dst, separator, ...sources]: readonly string[],
  context: FunctionContext,
): Vector {
  for (const source of sources)
    if (!isUtf8Name(source)) throw executionError(`invalid source label name in label_join(): ${source}`)
  if (!isUtf8Name(dst!)) throw executionError(`invalid destination label name in label_join(): ${dst}`)

  removePendingNames(input)
  context.budget.tick(input.length * workPerSeries.labelJoin)
  const labels = input.labels.map((seriesLabels) => {
    const values = sources.map((source) => labelValue(seriesLabels, source))
    const joinedBytes = values.reduce((bytes, { length }) => bytes + length + separator!.length, 0)
    context.budget.reserve(labelSetBytes(seriesLabels) + joinedBytes)
    return withLabel(seriesLabels, dst!, values.join(separator))
  })
  const dropNames = dst === '__name__' ? null : input.dropNames
  return mergeDuplicates({ ...input, labels, dropNames, distinctWithoutNames: false }, context.budget)
}

/**
 * sort, sort_desc: sorts the floats of an instant vector by value, NaN last. With several steps, only removes
 * histograms.
 */
export function sortByValue(input: Vector, descending: boolean, budget: Budget): Vector {
  const { steps, values, presence } = input
  const rows: number[] = []
  for (let i = 0; i < input.length; i++) if (steps > 1 || presence[i] === floatSample) rows.push(i)
  budget.tick(rows.length * workPerSeries.sortByValue)
  if (steps === 1)
    rows.sort((a, b) => {
      const x = values[a]!
      const y = values[b]!
      if (Number.isNaN(x)) return Number.isNaN(y) ? 0 : 1
      if (Number.isNaN(y)) return -1
      // `|| 0` handles two equal infinities, whose difference is NaN
      return (descending ? y - x : x - y) || 0
    })

  const out = takeRows(input, rows, budget)
  if (input.histograms === null) return out
  out.histograms = null
  for (let cell = 0; cell < out.length * steps; cell++)
    if (out.presence[cell] === histogramSample) out.presence[cell] = absent
  return withoutEmptyRows(out, budget)
}

/** sort_by_label, sort_by_label_desc: sorts by label values in natural order, then by all labels. */
export function sortByLabel(input: Vector, names: readonly string[], descending: boolean, budget: Budget): Vector {
  if (input.steps !== 1) return input
  removePendingNames(input)
  budget.tick(input.length * workPerSeries.sortByLabel)
  const rows = Array.from({ length: input.length }, (_, i) => i)
  rows.sort((a, b) => {
    const sign = descending ? -1 : 1
    for (const name of names) {
      const x = labelValue(input.labels[a]!, name)
      const y = labelValue(input.labels[b]!, name)
      if (x !== y) return comesBefore(x, y) ? -sign : sign
    }
    return sign * compareLabels(input.labels[a]!, input.labels[b]!)
  })
  return takeRows(input, rows, budget)
}

/** A copy of the vector with only these rows, in this order. */
function takeRows(input: Vector, rows: readonly number[], budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, rows.length, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  for (const row of rows) {
    const base = reserveRow(out, budget)
    out.values.set(input.values.subarray(row * steps, (row + 1) * steps), base)
    out.presence.set(input.presence.subarray(row * steps, (row + 1) * steps), base)
    pushRow(out, input.labels[row]!, input.histograms === null ? null : input.histograms[row]!, dropsName(input, row))
  }
  return out
}

/**
 * Natural order: digits are compared as numbers, everything else as text. Source: github.com/facette/natsort Compare.
 */
function comesBefore(a: string, b: string): boolean {
  // A chunk is a run of digits, or a run of other characters
  const chunksOfA = a.match(/\d+|\D+/g) ?? []
  const chunksOfB = b.match(/\d+|\D+/g) ?? []
  for (let i = 0; i < chunksOfA.length; i++) {
    if (i >= chunksOfB.length) return false
    const x = chunksOfA[i]!
    const y = chunksOfB[i]!
    const areNumbers = /^\d/.test(x) && /^\d/.test(y)
    const order = areNumbers ? compareDigits(x, y) : compareText(x, y)
    if (order !== 0) return order < 0
    if (i === chunksOfA.length - 1) return true
    if (i === chunksOfB.length - 1) return false
  }
  return a.length === 0 && b.length > 0
}

/** Compares two whole numbers of any length. Without leading zeros, the longer one is larger. */
function compareDigits(a: string, b: string): number {
  const x = a.replace(/^0+/, '')
  const y = b.replace(/^0+/, '')
  return x.length - y.length || compareText(x, y)
}
