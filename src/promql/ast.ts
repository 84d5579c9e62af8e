// The types of PromQL's syntax tree, and of the feature flags that change the language.
import type { Matcher } from '../core/model/matcher.ts'

/** Half-open range of UTF-16 offsets into the query text. */
export type Span = Readonly<{ from: number; to: number }>

export type ValueType = 'scalar' | 'string' | 'vector' | 'matrix'

/** PromQL's syntax tree: frozen data with a `kind` for each node. Each node has its position in the query. */
export type Expr =
  | NumberLiteral
  | StringLiteral
  | VectorSelector
  | MatrixSelector
  | Subquery
  | Call
  | Aggregate
  | Binary
  | Unary
  | Paren

export type NumberLiteral = Readonly<{
  kind: 'number'
  span: Span
  value: number
  /** Whether the number was written as a duration (`5m`). It is then printed as one too. */
  isDuration: boolean
}>
export type StringLiteral = Readonly<{ kind: 'string'; span: Span; value: string }>

/** `@ 1609746000.000`, `@ start()`, `@ end()`. */
export type AtModifier = Readonly<{ kind: 'time'; timeMs: number } | { kind: 'start' } | { kind: 'end' }>

/**
 * A duration in a range, step or offset. If the whole duration is one `constant`, its value is `ms`, a whole number.
 * Other expressions are evaluated once the query's step and range are known. They compute with each constant's
 * `seconds`, so that the 2 in `[5m * 2]` is the factor 2.
 */
export type DurationExpr =
  | Readonly<{
      kind: 'constant'
      span: Span
      ms: number
      seconds: number
      /** Whether it was written as a duration (`5m`), and not as a number of seconds (`300`). */
      isDuration: boolean
    }>
  | Readonly<{ kind: 'step' | 'range'; span: Span }>
  | Readonly<{ kind: 'unary'; span: Span; op: '-' | '+'; operand: DurationExpr }>
  | Readonly<{
      kind: 'binary'
      span: Span
      op: '+' | '-' | '*' | '/' | '%' | '^'
      left: DurationExpr
      right: DurationExpr
    }>
  | Readonly<{ kind: 'minOf' | 'maxOf'; span: Span; left: DurationExpr; right: DurationExpr }>
  | Readonly<{ kind: 'paren'; span: Span; inner: DurationExpr }>

export type VectorSelector = Readonly<{
  kind: 'selector'
  span: Span
  /** The name before the braces, '' if there is none. It is also among the matchers. */
  name: string
  /** Matchers in the order of the query. A matcher for the metric's name is the last. */
  matchers: readonly Matcher[]
  offset: DurationExpr | null
  at: AtModifier | null
  /** Whether the modifier `anchored` follows the selector or its range. Likewise for `smoothed`. */
  anchored: boolean
  smoothed: boolean
}>
export type MatrixSelector = Readonly<{ kind: 'matrix'; span: Span; selector: VectorSelector; range: DurationExpr }>
export type Subquery = Readonly<{
  kind: 'subquery'
  span: Span
  expr: Expr
  range: DurationExpr
  /** Null: the default evaluation interval. */
  step: DurationExpr | null
  offset: DurationExpr | null
  at: AtModifier | null
}>
export type Call = Readonly<{ kind: 'call'; span: Span; func: string; args: readonly Expr[] }>
export type AggregateOp =
  | 'sum'
  | 'avg'
  | 'min'
  | 'max'
  | 'count'
  | 'group'
  | 'stddev'
  | 'stdvar'
  | 'topk'
  | 'bottomk'
  | 'quantile'
  | 'count_values'
  | 'limitk'
  | 'limit_ratio'
export type Aggregate = Readonly<{
  kind: 'aggregate'
  span: Span
  op: AggregateOp
  /** The first argument of topk, quantile, count_values and the like; null for aggregations without one. */
  param: Expr | null
  expr: Expr
  /** The labels in the `by` clause, or in the `without` clause if `without` is true. */
  grouping: readonly string[]
  without: boolean
}>
/** `</` and `>/` trim the buckets of a native histogram. */
export type BinaryOp =
  | '+'
  | '-'
  | '*'
  | '/'
  | '%'
  | '^'
  | 'atan2'
  | 'bitand'
  | 'bitor'
  | 'bitxor'
  | '=='
  | '!='
  | '>'
  | '<'
  | '>='
  | '<='
  | 'and'
  | 'or'
  | 'unless'
  | '</'
  | '>/'
export type VectorMatching = Readonly<{
  cardinality: 'one-to-one' | 'many-to-one' | 'one-to-many' | 'many-to-many'
  labels: readonly string[]
  /** True for `on(…)`, false for `ignoring(…)`. */
  on: boolean
  /** Labels of group_left / group_right. */
  include: readonly string[]
  /** The values of `fill_left` and `fill_right`, which stand in for missing series; null if not given. */
  fillLeft: number | null
  fillRight: number | null
}>
export type Binary = Readonly<{
  kind: 'binary'
  span: Span
  op: BinaryOp
  left: Expr
  right: Expr
  /** Whether a comparison has the modifier `bool`. */
  returnBool: boolean
  /** Null unless both sides are vectors. */
  matching: VectorMatching | null
}>
export type Unary = Readonly<{ kind: 'unary'; span: Span; op: '+' | '-'; expr: Expr }>
export type Paren = Readonly<{ kind: 'paren'; span: Span; expr: Expr }>

/** A problem in a query, with its position. */
export type Problem = Readonly<{ span: Span; message: string }>

/** What --enable-feature switches on in PromQL: syntax first, then what changes results. */
export type PromqlFeatures = Readonly<{
  experimentalFunctions: boolean
  binopFillModifiers: boolean
  /**
   * Whether names with dots and letters of all scripts are printed without quotes. They can always be read without
   * quotes.
   */
  printsUnquotedNames: boolean
  delayedNameRemoval: boolean
  /** Whether selectors of classic histograms also find native histograms with custom buckets. */
  nativeAsClassic: boolean
  useStartTimestamps: boolean
  typeAndUnitLabels: boolean
  perStepStats: boolean
}>
