// The functions of PromQL, with one line for each: arguments and result, whether a flag is needed,
// and what planner and evaluator must know.

import type { ValueType } from '../ast.ts'

/** Properties that only some functions have. Undefined means false. */
type Traits = Readonly<{
  /**
   * Undefined or 0: exactly the listed arguments. n > 0: the last argument is optional and may be repeated up to n
   * times. −1: any number of times, including none.
   */
  variadic?: number
  /** Needs --enable-feature=promql-experimental-functions. */
  experimental?: true
  /** The result depends on the evaluation time, even if the arguments do not. */
  dependsOnTime?: true
  /** The result is a constant that follows from the query's start, end and step. */
  isOfQuery?: true
  /** Accepts ranges with this modifier. */
  anchored?: true
  smoothed?: true
  /** Uses the start times of samples to find counter resets, with --enable-feature=use-start-timestamps. */
  usesStartTimes?: true
  /** Ignores the histograms of a range, with an info. */
  floatsOnly?: true
  /** Costs time in proportion to the samples in all windows, so its work is divided by pauses. */
  readsWindowsAgain?: true
  /** Returns samples unchanged, so the metric keeps its name. */
  keepsName?: true
  /**
   * What the function needs of native histograms. `stats`: at most their count and sum. `pass`: whatever the enclosing
   * expression needs. Undefined: their buckets.
   */
  histograms?: 'stats' | 'pass'
}>

export type FunctionSignature = Omit<Traits, 'variadic' | 'experimental'> &
  Readonly<{
    name: string
    argTypes: readonly ValueType[]
    variadic: number
    returnType: ValueType
    experimental: boolean
  }>

const v = 'vector'
const m = 'matrix'
const s = 'scalar'
const t = 'string'

type Row = Readonly<{ argTypes: readonly ValueType[]; returnType: ValueType; traits: Traits }>

/** One line of the table: the types of the arguments, that of the result, and further properties. */
function of(argTypes: readonly ValueType[], returnType: ValueType, traits: Traits = {}): Row {
  return { argTypes, returnType, traits }
}

/**
 * Sorted by name. To find a function's code, begin at range.ts (`kernels`) if it takes a range, and otherwise at
 * instant.ts (`floatFunction`), ../series-operations.ts or ../evaluate.ts.
 * @see prometheus/promql/parser/functions.go
 */
const functions: Readonly<Record<string, Row>> = {
  abs: of([v], v),
  absent: of([v], v, { histograms: 'stats' }),
  absent_over_time: of([m], v, { histograms: 'pass' }),
  acos: of([v], v),
  acosh: of([v], v),
  asin: of([v], v),
  asinh: of([v], v),
  atan: of([v], v),
  atanh: of([v], v),
  avg_over_time: of([m], v, { readsWindowsAgain: true, histograms: 'pass' }),
  ceil: of([v], v),
  changes: of([m], v, { anchored: true }),
  clamp: of([v, s, s], v),
  clamp_max: of([v, s], v),
  clamp_min: of([v, s], v),
  cos: of([v], v),
  cosh: of([v], v),
  count_over_time: of([m], v, { histograms: 'pass' }),
  day_of_month: of([v], v, { variadic: 1, dependsOnTime: true }),
  day_of_week: of([v], v, { variadic: 1, dependsOnTime: true }),
  day_of_year: of([v], v, { variadic: 1, dependsOnTime: true }),
  days_in_month: of([v], v, { variadic: 1, dependsOnTime: true }),
  deg: of([v], v),
  delta: of([m], v, { anchored: true, smoothed: true, histograms: 'pass' }),
  deriv: of([m], v, { floatsOnly: true, readsWindowsAgain: true }),
  double_exponential_smoothing: of([m, s, s], v, { experimental: true, floatsOnly: true, readsWindowsAgain: true }),
  end: of([], s, { experimental: true, isOfQuery: true }),
  exp: of([v], v),
  first_over_time: of([m], v, { keepsName: true, histograms: 'pass' }),
  floor: of([v], v),
  histogram_avg: of([v], v, { histograms: 'stats' }),
  histogram_count: of([v], v, { histograms: 'stats' }),
  histogram_fraction: of([s, s, v], v),
  histogram_quantile: of([s, v], v),
  histogram_quantiles: of([v, t, s, s], v, { variadic: 9, experimental: true }),
  histogram_stddev: of([v], v),
  histogram_stdvar: of([v], v),
  histogram_sum: of([v], v, { histograms: 'stats' }),
  hour: of([v], v, { variadic: 1, dependsOnTime: true }),
  idelta: of([m], v, { histograms: 'pass' }),
  increase: of([m], v, { anchored: true, smoothed: true, usesStartTimes: true, histograms: 'pass' }),
  info: of([v, v], v, { variadic: 1, experimental: true, histograms: 'pass' }),
  integral: of([m, s], v, { variadic: 1, experimental: true, floatsOnly: true, readsWindowsAgain: true }),
  irate: of([m], v, { usesStartTimes: true, histograms: 'pass' }),
  label_join: of([v, t, t, t], v, { variadic: -1, histograms: 'pass' }),
  label_replace: of([v, t, t, t, t], v, { histograms: 'pass' }),
  last_over_time: of([m], v, { keepsName: true, histograms: 'pass' }),
  ln: of([v], v),
  log10: of([v], v),
  log2: of([v], v),
  mad_over_time: of([m], v, { experimental: true, floatsOnly: true, readsWindowsAgain: true }),
  max_of: of([s, s], s, { experimental: true }),
  max_over_time: of([m], v, { floatsOnly: true }),
  min_of: of([s, s], s, { experimental: true }),
  min_over_time: of([m], v, { floatsOnly: true }),
  minute: of([v], v, { variadic: 1, dependsOnTime: true }),
  month: of([v], v, { variadic: 1, dependsOnTime: true }),
  pi: of([], s),
  predict_linear: of([m, s], v, { dependsOnTime: true, floatsOnly: true, readsWindowsAgain: true }),
  present_over_time: of([m], v, { histograms: 'pass' }),
  quantile_over_time: of([s, m], v, { floatsOnly: true }),
  rad: of([v], v),
  range: of([], s, { experimental: true, isOfQuery: true }),
  rate: of([m], v, { anchored: true, smoothed: true, usesStartTimes: true, histograms: 'pass' }),
  resets: of([m], v, { anchored: true, usesStartTimes: true }),
  round: of([v, s], v, { variadic: 1 }),
  scalar: of([v], s),
  sgn: of([v], v),
  sin: of([v], v),
  sinh: of([v], v),
  sort: of([v], v),
  sort_by_label: of([v, t], v, { variadic: -1, experimental: true, histograms: 'pass' }),
  sort_by_label_desc: of([v, t], v, { variadic: -1, experimental: true, histograms: 'pass' }),
  sort_desc: of([v], v),
  sqrt: of([v], v),
  start: of([], s, { experimental: true, isOfQuery: true }),
  start_timestamp: of([v], v, { experimental: true, histograms: 'stats' }),
  stddev_over_time: of([m], v, { floatsOnly: true, readsWindowsAgain: true }),
  stdvar_over_time: of([m], v, { floatsOnly: true, readsWindowsAgain: true }),
  step: of([], s, { experimental: true, isOfQuery: true }),
  sum_over_time: of([m], v, { readsWindowsAgain: true, histograms: 'pass' }),
  tan: of([v], v),
  tanh: of([v], v),
  time: of([], s, { dependsOnTime: true }),
  timestamp: of([v], v, { dependsOnTime: true, histograms: 'stats' }),
  ts_of_first_over_time: of([m], v, { experimental: true, histograms: 'pass' }),
  ts_of_last_over_time: of([m], v, { experimental: true, histograms: 'pass' }),
  ts_of_max_over_time: of([m], v, { experimental: true, floatsOnly: true }),
  ts_of_min_over_time: of([m], v, { experimental: true, floatsOnly: true }),
  vector: of([s], v),
  year: of([v], v, { variadic: 1, dependsOnTime: true }),
}

/** All functions, sorted by name. */
export const functionSignatures: ReadonlyMap<string, FunctionSignature> = new Map(
  Object.entries(functions).map(([name, { argTypes, returnType, traits }]) => [
    name,
    Object.freeze({ variadic: 0, ...traits, name, argTypes, returnType, experimental: traits.experimental === true }),
  ]),
)

/** Properties of a function. Empty for functions that only the planner uses. */
export function traitsOf(name: string): Omit<Traits, 'variadic' | 'experimental'> {
  return functionSignatures.get(name) ?? {}
}
