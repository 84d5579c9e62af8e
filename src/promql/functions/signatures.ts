// The functions of PromQL, with one line for each: arguments and result, whether a flag is needed,
// and what planner and evaluator must know.

import type { ValueType } from '../ast.ts'

/** Properties that only some functions have. Undefined means false. */
type Traits = Readonly<{
  /**
   * Undefined or 0: exactly the listed arguments. n > 0: the last argument is optional and may be repeated up to n
   * times. `unlimited`: any number of times, including none.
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
  /** Reads all samples of each step's range anew. That can take long, so its work is divided by pauses. */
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

const vector = 'vector'
const matrix = 'matrix'
const scalar = 'scalar'
const string = 'string'
/** The value of `variadic` that lets the last argument occur any number of times. */
const unlimited = -1

type Row = Readonly<{ argTypes: readonly ValueType[]; returnType: ValueType; traits: Traits }>

/** One line of the table: the types of the arguments, that of the result, and further properties. */
function signature(argTypes: readonly ValueType[], returnType: ValueType, traits: Traits = {}): Row {
  return { argTypes, returnType, traits }
}

/**
 * Sorted by name. To find a function's code, begin at range.ts (`kernels`) if it takes a range, and otherwise at
 * instant.ts (`floatFunction`), ../series-operations.ts or ../evaluate-call.ts.
 * @see prometheus/promql/parser/functions.go
 */
const functions: Readonly<Record<string, Row>> = {
  abs: signature([vector], vector),
  absent: signature([vector], vector, { histograms: 'stats' }),
  absent_over_time: signature([matrix], vector, { histograms: 'pass' }),
  acos: signature([vector], vector),
  acosh: signature([vector], vector),
  asin: signature([vector], vector),
  asinh: signature([vector], vector),
  atan: signature([vector], vector),
  atanh: signature([vector], vector),
  avg_over_time: signature([matrix], vector, { readsWindowsAgain: true, histograms: 'pass' }),
  ceil: signature([vector], vector),
  changes: signature([matrix], vector, { anchored: true }),
  clamp: signature([vector, scalar, scalar], vector),
  clamp_max: signature([vector, scalar], vector),
  clamp_min: signature([vector, scalar], vector),
  cos: signature([vector], vector),
  cosh: signature([vector], vector),
  count_over_time: signature([matrix], vector, { histograms: 'pass' }),
  day_of_month: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  day_of_week: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  day_of_year: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  days_in_month: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  deg: signature([vector], vector),
  delta: signature([matrix], vector, { anchored: true, smoothed: true, histograms: 'pass' }),
  deriv: signature([matrix], vector, { floatsOnly: true, readsWindowsAgain: true }),
  double_exponential_smoothing: signature([matrix, scalar, scalar], vector, {
    experimental: true,
    floatsOnly: true,
    readsWindowsAgain: true,
  }),
  end: signature([], scalar, { experimental: true, isOfQuery: true }),
  exp: signature([vector], vector),
  first_over_time: signature([matrix], vector, { keepsName: true, histograms: 'pass' }),
  floor: signature([vector], vector),
  histogram_avg: signature([vector], vector, { histograms: 'stats' }),
  histogram_count: signature([vector], vector, { histograms: 'stats' }),
  histogram_fraction: signature([scalar, scalar, vector], vector),
  histogram_quantile: signature([scalar, vector], vector),
  histogram_quantiles: signature([vector, string, scalar, scalar], vector, { variadic: 9, experimental: true }),
  histogram_stddev: signature([vector], vector),
  histogram_stdvar: signature([vector], vector),
  histogram_sum: signature([vector], vector, { histograms: 'stats' }),
  hour: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  idelta: signature([matrix], vector, { histograms: 'pass' }),
  increase: signature([matrix], vector, { anchored: true, smoothed: true, usesStartTimes: true, histograms: 'pass' }),
  info: signature([vector, vector], vector, { variadic: 1, experimental: true, histograms: 'pass' }),
  integral: signature([matrix, scalar], vector, {
    variadic: 1,
    experimental: true,
    floatsOnly: true,
    readsWindowsAgain: true,
  }),
  irate: signature([matrix], vector, { usesStartTimes: true, histograms: 'pass' }),
  label_join: signature([vector, string, string, string], vector, { variadic: unlimited, histograms: 'pass' }),
  label_replace: signature([vector, string, string, string, string], vector, { histograms: 'pass' }),
  last_over_time: signature([matrix], vector, { keepsName: true, histograms: 'pass' }),
  ln: signature([vector], vector),
  log10: signature([vector], vector),
  log2: signature([vector], vector),
  mad_over_time: signature([matrix], vector, { experimental: true, floatsOnly: true, readsWindowsAgain: true }),
  max_of: signature([scalar, scalar], scalar, { experimental: true }),
  max_over_time: signature([matrix], vector, { floatsOnly: true }),
  min_of: signature([scalar, scalar], scalar, { experimental: true }),
  min_over_time: signature([matrix], vector, { floatsOnly: true }),
  minute: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  month: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
  pi: signature([], scalar),
  predict_linear: signature([matrix, scalar], vector, {
    dependsOnTime: true,
    floatsOnly: true,
    readsWindowsAgain: true,
  }),
  present_over_time: signature([matrix], vector, { histograms: 'pass' }),
  quantile_over_time: signature([scalar, matrix], vector, { floatsOnly: true }),
  rad: signature([vector], vector),
  range: signature([], scalar, { experimental: true, isOfQuery: true }),
  rate: signature([matrix], vector, { anchored: true, smoothed: true, usesStartTimes: true, histograms: 'pass' }),
  resets: signature([matrix], vector, { anchored: true, usesStartTimes: true }),
  round: signature([vector, scalar], vector, { variadic: 1 }),
  scalar: signature([vector], scalar),
  sgn: signature([vector], vector),
  sin: signature([vector], vector),
  sinh: signature([vector], vector),
  sort: signature([vector], vector),
  sort_by_label: signature([vector, string], vector, { variadic: unlimited, experimental: true, histograms: 'pass' }),
  sort_by_label_desc: signature([vector, string], vector, {
    variadic: unlimited,
    experimental: true,
    histograms: 'pass',
  }),
  sort_desc: signature([vector], vector),
  sqrt: signature([vector], vector),
  start: signature([], scalar, { experimental: true, isOfQuery: true }),
  start_timestamp: signature([vector], vector, { experimental: true, histograms: 'stats' }),
  stddev_over_time: signature([matrix], vector, { floatsOnly: true, readsWindowsAgain: true }),
  stdvar_over_time: signature([matrix], vector, { floatsOnly: true, readsWindowsAgain: true }),
  step: signature([], scalar, { experimental: true, isOfQuery: true }),
  sum_over_time: signature([matrix], vector, { readsWindowsAgain: true, histograms: 'pass' }),
  tan: signature([vector], vector),
  tanh: signature([vector], vector),
  time: signature([], scalar, { dependsOnTime: true }),
  timestamp: signature([vector], vector, { dependsOnTime: true, histograms: 'stats' }),
  ts_of_first_over_time: signature([matrix], vector, { experimental: true, histograms: 'pass' }),
  ts_of_last_over_time: signature([matrix], vector, { experimental: true, histograms: 'pass' }),
  ts_of_max_over_time: signature([matrix], vector, { experimental: true, floatsOnly: true }),
  ts_of_min_over_time: signature([matrix], vector, { experimental: true, floatsOnly: true }),
  vector: signature([scalar], vector),
  year: signature([vector], vector, { variadic: 1, dependsOnTime: true }),
}

/** All functions, sorted by name. */
export const functionSignatures: ReadonlyMap<string, FunctionSignature> = new Map(
  Object.entries(functions).map(([name, { argTypes, returnType, traits }]) => {
    const experimental = traits.experimental === true
    return [name, Object.freeze({ variadic: 0, ...traits, name, argTypes, returnType, experimental })]
  }),
)

/** Properties of a function. Empty for functions that only the planner uses. */
export function traitsOf(name: string): Omit<Traits, 'variadic' | 'experimental'> {
  return functionSignatures.get(name) ?? {}
}
