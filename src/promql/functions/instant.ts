// Functions of instant vectors and scalars. They work on columns, cell by cell. Source: prometheus promql/functions.go.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `nextRow` returns the index of a new row's first cell, and `pushRow` then adds the row. Metric names
// are removed lazily: `namesPending` says that this is due, and `settleNames` does it in place. `distinctWithoutNames`
// says that no two series become equal by it. `budget.tick` counts work, so that the query can be cancelled or time
// out.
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
  nextRow,
  pushRow,
  settleNames,
  startVector,
  type Vector,
} from '../vector.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { calendarBeyond, calendarFunctions } from './calendar.ts'
import { labelSetBytes } from '../../core/base/query-memory/estimate.ts'

/** What all functions need. `delayed`: metric names are only flagged now, and removed at the end of the query. */
export type FunctionContext = Readonly<{ delayed: boolean; budget: Budget }>

const simple: Readonly<Record<string, (x: number) => number>> = {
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
  sgn: (x) => (x < 0 ? -1 : x > 0 ? 1 : x),
  sin: Math.sin,
  sinh: Math.sinh,
  sqrt: Math.sqrt,
  tan: Math.tan,
  tanh: Math.tanh,
}

/** The function with this name that maps one float to another, or undefined. */
export function floatFunction(name: string): ((x: number) => number) | undefined {
  const own = simple[name]
  if (own !== undefined) return own
  const calendar = calendarFunctions[name]
  if (calendar === undefined) return undefined
  const beyond = calendarBeyond[name]!
  return (x) => (x >= -(2 ** 63) && x < 2 ** 63 ? calendar(Math.floor(x)) : beyond)
}

/** Maps the floats of a vector, and removes the names. Histograms are left out. `each` gets the value and the step. */
export function mapFloats(
  input: Vector,
  context: FunctionContext,
  each: (value: number, step: number) => number,
): Vector {
  const { steps } = input
  const { budget, delayed } = context
  const out = startVector(steps, input.length, budget)
  out.namesPending = input.namesPending || !delayed
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    budget.tick(steps * 2)
    const from = i * steps
    const base = nextRow(out, budget)
    let any = false
    for (let k = 0; k < steps; k++) {
      const isFloat = input.presence[from + k] === floatSample
      out.presence[base + k] = isFloat ? floatSample : absent
      if (!isFloat) continue
      any = true
      out.values[base + k] = each(input.values[from + k]!, k)
    }
    if (any) pushRow(out, input.labels[i]!, null, delayed || dropsName(input, i), createdAt(input, i))
  }
  return out
}

/** Makes a vector of floats from the histograms of another. Removes only the metric name, not type and unit. */
export function mapHistograms(input: Vector, context: FunctionContext, each: (histogram: Histogram) => number): Vector {
  const { steps } = input
  const { budget, delayed } = context
  if (input.histograms === null) return emptyVector(steps)
  if (!delayed) settleNames(input)
  const out = startVector(steps, 4, budget)
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    const row = input.histograms[i]!
    if (row === null) continue
    const base = nextRow(out, budget)
    let any = false
    for (let k = 0; k < steps; k++) {
      const isHistogram = input.presence[i * steps + k] === histogramSample
      out.presence[base + k] = isHistogram ? floatSample : absent
      if (!isHistogram) continue
      any = true
      const histogram = row[k]!
      budget.tick(8 + histogram.positiveBuckets.length)
      out.values[base + k] = each(histogram)
    }
    if (any)
      pushRow(
        out,
        delayed ? input.labels[i]! : withLabel(input.labels[i]!, '__name__', ''),
        null,
        delayed,
        createdAt(input, i),
      )
  }
  return delayed || input.distinctWithoutNames ? out : mergeDuplicates(out, budget)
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
  min: Float64Array | null,
  max: Float64Array | null,
  context: FunctionContext,
): Vector {
  const out = mapFloats(input, context, (value, k) => clamped(value, min?.[k] ?? -Infinity, max?.[k] ?? Infinity))
  if (min === null || max === null) return out
  const { steps } = out
  let any = false
  for (let k = 0; k < steps; k++) {
    if (!(max[k]! < min[k]!)) continue
    any = true
    for (let i = 0; i < out.length; i++) out.presence[i * steps + k] = absent
  }
  return any ? compactRows(out, context.budget) : out
}

/** Removes rows without samples. */
function compactRows(input: Vector, budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, input.length, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    const row = input.presence.subarray(i * steps, (i + 1) * steps)
    if (!row.some((kind) => kind !== absent)) continue
    const base = nextRow(out, budget)
    out.presence.set(row, base)
    out.values.set(input.values.subarray(i * steps, (i + 1) * steps), base)
    pushRow(
      out,
      input.labels[i]!,
      input.histograms === null ? null : input.histograms[i]!,
      dropsName(input, i),
      createdAt(input, i),
    )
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
  const found = new Uint8Array(steps)
  for (let i = 0; i < input.length; i++) {
    for (let k = 0; k < steps; k++) {
      if (input.presence[i * steps + k] !== floatSample) continue
      out[k] = found[k] === 0 ? input.values[i * steps + k]! : NaN
      found[k] = 1
    }
  }
  return out
}

/** vector(), and calendar functions without an argument: one series without labels. */
export function toVector(scalar: Float64Array, context: FunctionContext): Vector {
  const out = startVector(scalar.length, 1, context.budget)
  if (scalar.length === 0) return out
  const base = nextRow(out, context.budget)
  out.values.set(scalar, base)
  out.presence.fill(floatSample, base, base + scalar.length)
  pushRow(out, [], null)
  return out
}

/** timestamp() of an expression that is not a selector gives the evaluation time. */
export function evaluationTimes(input: Vector, startMs: number, stepMs: number, context: FunctionContext): Vector {
  const { steps } = input
  const out = startVector(steps, input.length, context.budget)
  out.namesPending = input.namesPending || !context.delayed
  out.distinctWithoutNames = input.distinctWithoutNames
  for (let i = 0; i < input.length; i++) {
    context.budget.tick(steps)
    const base = nextRow(out, context.budget)
    for (let k = 0; k < steps; k++) {
      const there = input.presence[i * steps + k] !== absent
      out.presence[base + k] = there ? floatSample : absent
      if (there) out.values[base + k] = (startMs + k * stepMs) / 1000
    }
    pushRow(out, input.labels[i]!, null, context.delayed || dropsName(input, i))
  }
  return out
}

/** absent(): 1 at each step without samples, with the labels that the selector demands. */
export function absentSteps(input: Vector, matchers: readonly Matcher[], budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, 1, budget)
  if (steps === 0) return out
  const base = nextRow(out, budget)
  const cells = input.length * steps
  out.presence.fill(floatSample, base, base + steps)
  for (let cell = 0, k = 0; cell < cells; cell++) {
    if (input.presence[cell] !== absent) out.presence[base + k] = absent
    if (++k === steps) k = 0
  }
  let any = false
  for (let k = 0; k < steps; k++) {
    if (out.presence[base + k] === absent) continue
    any = true
    out.values[base + k] = 1
  }
  if (any) pushRow(out, absentLabels(matchers), null)
  return out
}

/**
 * The labels that a selector demands by a single `=` matcher. A further matcher for the same label removes it again.
 * The order of the matchers matters. Prometheus sees them after its storage has moved those that only exclude series to
 * the end, so the same is done here.
 * Source: prometheus tsdb/querier.go (PostingsForMatchers), promql/functions.go.
 */
function absentLabels(matchers: readonly Matcher[]): Labels {
  let labels: Labels = []
  const has = new Set<string>()
  const compiled = compileMatchers(matchers)
  const needed = new Set(compiled.filter(({ isEmptyMatch }) => !isEmptyMatch).map(({ name }) => name))
  const excludes = ({ name, isNegative, isEmptyMatch }: CompiledMatcher): boolean =>
    !needed.has(name) || (isNegative && isEmptyMatch)
  for (const { name, kind, value } of [
    ...compiled.filter((matcher) => !excludes(matcher)),
    ...compiled.filter(excludes),
  ]) {
    if (isMetadataLabel(name)) continue
    if (kind === '=' && !has.has(name)) {
      labels = withLabel(labels, name, value)
      has.add(name)
    } else labels = withLabel(labels, name, '')
  }
  return labels
}

/** label_replace: labels change, samples stay. */
export function labelReplace(
  input: Vector,
  [dst, replacement, src, pattern]: readonly string[],
  context: FunctionContext,
): Vector {
  const { regex, problem } = compiled(pattern!)
  if (problem !== null || regex === null)
    throw executionError(`invalid regular expression in label_replace(): ${pattern}`)
  if (!isUtf8Name(dst!)) throw executionError(`invalid destination label name in label_replace(): ${dst}`)
  settleNames(input)
  const labels: Labels[] = []
  const drops = input.dropNames === null ? null : input.dropNames.slice()
  const known = replacementsOf(pattern!, replacement!)
  let mayBeEqual = false
  for (let i = 0; i < input.length; i++) {
    context.budget.tick(64)
    const own = input.labels[i]!
    const value = labelValue(own, src!)
    let result = known.get(value)
    if (result === undefined) {
      const match = regex.match(value)
      result = match === null ? null : regex.expand(replacement!, match)
      context.budget.reserve(result?.length ?? 0)
      // Stores the result in `known`, within a memory limit that the thread's caches share.
      threadCaches.results.keep(known, value, result, result?.length)
    }
    const replaced = result === null ? own : withLabel(own, dst!, result)
    context.budget.reserve(labelSetBytes(replaced))
    labels.push(replaced)
    // Two series can become equal only if a label is overwritten, so duplicates are searched only then
    mayBeEqual ||= labelValue(own, dst!) !== ''
    // A name that was set explicitly is no longer removed at the end of the query.
    if (result !== null && dst === '__name__' && drops !== null) drops[i] = 0
  }
  const out: Vector = { ...input, labels, dropNames: drops, distinctWithoutNames: false }
  return mayBeEqual ? mergeDuplicates(out, context.budget) : out
}

/**
 * Results of label_replace by label value, null if the pattern does not match.
 * Kept for later queries, because matching takes most of the time of the function.
 */
const replacements = new Map<string, Map<string, string | null>>()
const emptyMapBytes = 200

function replacementsOf(pattern: string, replacement: string): Map<string, string | null> {
  const key = `${pattern.length} ${pattern}${replacement}`
  return (
    replacements.get(key) ??
    threadCaches.results.keep(replacements, key, new Map<string, string | null>(), emptyMapBytes)
  )
}

function compiled(pattern: string): { regex: ReturnType<typeof compileRegex> | null; problem: unknown } {
  try {
    return { regex: compileRegex(pattern, { anchored: true }), problem: null }
  } catch (problem) {
    return { regex: null, problem }
  }
}

/** label_join: dst, separator, source labels. */
export function labelJoin(
  input: Vector,
  [dst, separator, ...sources]: readonly string[],
  context: FunctionContext,
): Vector {
  for (const source of sources)
    if (!isUtf8Name(source)) throw executionError(`invalid source label name in label_join(): ${source}`)
  if (!isUtf8Name(dst!)) throw executionError(`invalid destination label name in label_join(): ${dst}`)
  settleNames(input)
  context.budget.tick(input.length * 32)
  const labels = input.labels.map((own) => {
    const values = sources.map((source) => labelValue(own, source))
    context.budget.reserve(values.reduce((bytes, { length }) => bytes + length + separator!.length, labelSetBytes(own)))
    return withLabel(own, dst!, values.join(separator))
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
  budget.tick(rows.length * 16)
  if (steps === 1)
    rows.sort((a, b) => {
      const x = values[a]!
      const y = values[b]!
      if (x !== x) return y !== y ? 0 : 1
      if (y !== y) return -1
      return descending ? y - x || 0 : x - y || 0
    })
  const out = takeRows(input, rows, budget)
  if (input.histograms === null) return out
  out.histograms = null
  for (let cell = 0; cell < out.length * steps; cell++)
    if (out.presence[cell] === histogramSample) out.presence[cell] = absent
  return compactRows(out, budget)
}

/** sort_by_label, sort_by_label_desc: sorts by label values in natural order, then by all labels. */
export function sortByLabel(input: Vector, names: readonly string[], descending: boolean, budget: Budget): Vector {
  if (input.steps !== 1) return input
  settleNames(input)
  budget.tick(input.length * 64)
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

function takeRows(input: Vector, rows: readonly number[], budget: Budget): Vector {
  const { steps } = input
  const out = startVector(steps, rows.length, budget)
  out.namesPending = input.namesPending
  out.distinctWithoutNames = input.distinctWithoutNames
  for (const row of rows) {
    const base = nextRow(out, budget)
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
  const x = a.match(/\d+|\D+/g) ?? []
  const y = b.match(/\d+|\D+/g) ?? []
  for (let i = 0; i < x.length; i++) {
    if (i >= y.length) return false
    const p = x[i]!
    const q = y[i]!
    const numbers = /^\d/.test(p) && /^\d/.test(q)
    const order = numbers ? compareDigits(p, q) : compareText(p, q)
    if (order !== 0) return order < 0
    if (i === x.length - 1) return true
    if (i === y.length - 1) return false
  }
  return a.length === 0 && b.length > 0
}

function compareDigits(a: string, b: string): number {
  const x = a.replace(/^0+/, '')
  const y = b.replace(/^0+/, '')
  return x.length - y.length || compareText(x, y)
}
