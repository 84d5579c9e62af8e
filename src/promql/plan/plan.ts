// Makes a plan from a syntax tree. In a plan, all `@`, offsets and duration expressions are resolved, and each node
// knows the times at which it is evaluated. Parts that do not depend on the step are evaluated once, equal parts are
// shared, and the work that can be done next to the data is separated into leaves.
//
//   sum by (job) (rate(x[5m]) * 8) / 2  →  binary ( leaf 0 part 0 , number 2 )
//
//   leaf 0 = selector x, range call rate, operations [* 8], aggregates [sum by (job)]
//
// A slice is a section of a grid; slices save memory if most series exist only briefly. The last argument of
// `PlanGraph.node` is a key by which equal nodes are recognized and shared.
//
// Source of the rules: prometheus promql/engine.go PreprocessExpr, promql/durations.go.
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { limits } from '../../core/base/limits.ts'
import { isUtf8Name, metricNameLabel, quote } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import type {
  Aggregate,
  Binary,
  Call,
  Expr,
  MatrixSelector,
  PromqlFeatures,
  Span,
  Subquery,
  VectorSelector,
} from '../ast.ts'
import { executionError } from '../budget.ts'
import { documentedType, valueType } from '../check.ts'
import type { RangeCall } from '../functions/range.ts'
import { traitsOf } from '../functions/signatures.ts'
import type { Grid, Leaf, LookbackMode } from '../leaf/leaf.ts'
import { stableFeatures } from '../parse/parse.ts'
import { nonFiniteAsText } from './keys.ts'
import type { Node, Plan } from './node.ts'
import { sharedReference } from '../info-reference.ts'
import { hasOneName, PerSeriesFinder, type PerSeries } from './per-series.ts'
import { PlanGraph } from './graph.ts'
import { fixedTimes, offsetTimes, QueryTimes, type SelectorTimes } from './query-times.ts'
import { slicesOf } from './slicing.ts'
import { InvarianceFinder, withoutParens } from './time.ts'

export type PlanOptions = Readonly<{
  startMs: number
  endMs: number
  /** 0 for an instant query. */
  stepMs: number
  lookbackMs: number
  /** Step of subqueries that do not state one. May depend on the range. */
  defaultSubqueryStepMs: number | ((rangeMs: number) => number)
  /** Default: none. */
  features?: Partial<PromqlFeatures>
  /**
   * Matchers that all series must pass, also those that no selector names, such as the info series of info(). Default:
   * none.
   */
  scope?: readonly Matcher[] | undefined
  /**
   * Divides the steps of a range query, and those of subqueries, into up to this many slices (slicing.ts). Default: 1.
   */
  slices?: number
  /** Called after every few expressions. Throws to end the planning. */
  poll?: () => void
}>

/** The grid of an instant query has only one time, so any positive step will do. */
const instantStepMs = 1

/**
 * Plans any valid expression. Throws PROMQL_PARSE if a duration is invalid, or if the type of the expression does not
 * fit the query. A plan with `isMovable` can be reused at another time.
 */
export function plan(expr: Expr, options: PlanOptions): Plan {
  const { startMs, endMs, stepMs } = options
  const isInstant = stepMs === 0
  const type = valueType(expr)
  if (!isInstant && type !== 'vector' && type !== 'scalar')
    throw new PromhiveError(
      'PROMQL_PARSE',
      `invalid expression type ${quote(documentedType(type))} for range query, must be Scalar or instant Vector`,
    )

  const grid = isInstant ? gridOf(startMs, startMs, instantStepMs) : gridOf(startMs, endMs, stepMs)
  const graph = new PlanGraph({ ...stableFeatures, ...options.features }, options.scope)
  const builder = new PlanBuilder(options, graph)
  return {
    ...graph.finish(builder.buildSliced(expr, grid), grid, isInstant, type),
    isMovable: isInstant && !builder.hasAbsoluteTimes,
    usesBounds: builder.usesBounds,
  }
}

function gridOf(startMs: number, endMs: number, stepMs: number): Grid {
  const steps = endMs < startMs ? 0 : Math.floor((endMs - startMs) / stepMs) + 1
  if (steps > limits.querySamplesMax)
    throw new PromhiveError(
      'QUERY_LIMIT',
      'query processing would load too many samples into memory in query execution',
    )
  return { startMs, stepMs, steps }
}

/**
 * Aggregations and operators that need the buckets of a histogram only if the enclosing expression does. All others
 * always need them.
 */
const bucketNeutralOps: ReadonlySet<string> = new Set([
  'sum',
  'avg',
  'count',
  'group',
  'limitk',
  'limit_ratio',
  '*',
  '/',
  'and',
  'or',
  'unless',
])

const expressionsBetweenPolls = 64
/** All nodes for time() on one grid are equal, so their key is empty. */
const timeKey = ''
/** For a leaf without scalar arguments. */
const noParams: readonly Node[] = []

/** What a leaf does with each series after it has selected it or applied a range function. */
type Operations = PerSeries['operations']

class PlanBuilder {
  readonly #options: PlanOptions
  readonly #features: PromqlFeatures
  readonly #times: QueryTimes
  readonly #invariance: InvarianceFinder
  readonly #graph: PlanGraph
  readonly #perSeries = new PerSeriesFinder()
  /** For the grid of a slice: the whole grid, and all its slices. */
  readonly #slicingByGrid = new Map<Grid, Readonly<{ whole: Grid; slices: readonly Grid[] }>>()
  /** The windows of different slices overlap, so a subquery and its function are evaluated once for all of them. */
  readonly #slicedCalls = new Map<Subquery, Node>()
  /** All slices share the value of an expression that is the same at every step. */
  readonly #constants = new Map<Expr, Node>()
  #hasSubquery = false
  /**
   * Whether only the count and sum of histograms matter in the expression that is being built. True inside
   * histogram_count and similar functions, unless an operation in between needs the buckets.
   */
  #needsNoBuckets = false
  #subqueryDepth = 0
  #expressionCount = 0

  constructor(options: PlanOptions, graph: PlanGraph) {
    this.#options = options
    this.#features = graph.features
    this.#graph = graph
    this.#times = new QueryTimes(options)
    this.#invariance = new InvarianceFinder(this.#times)
  }

  /**
   * Whether the nodes depend on the query's time beyond grids and ranges, so that the plan cannot be shifted in time.
   */
  get hasAbsoluteTimes(): boolean {
    return this.#hasSubquery || this.#times.hasReturnedTime || this.#perSeries.hasUsedTime
  }

  get usesBounds(): boolean {
    return this.#times.hasReturnedTime || this.#times.hasReturnedRange
  }

  /** Builds the expression once for each slice of the grid, or only once if the query is not sliced. */
  buildSliced(expr: Expr, whole: Grid): Node {
    const { slices: wanted = 1 } = this.#options
    const slices = wanted > 1 && valueType(expr) === 'vector' ? slicesOf(whole, wanted) : [whole]
    if (slices.length === 1) return this.build(expr, whole)
    for (const slice of slices) this.#slicingByGrid.set(slice, { whole, slices })
    const nodes = slices.map((slice) => this.build(expr, slice))
    return this.#graph.node(whole, 'vector', { kind: 'sliced', slices: nodes }, nodes.map(({ id }) => id).join())
  }

  build(expr: Expr, grid: Grid): Node {
    this.#expressionCount++
    if (this.#expressionCount % expressionsBetweenPolls === 0) this.#options.poll?.()

    if (expr.kind === 'paren') return this.build(expr.expr, grid)
    if (grid.steps > 1) {
      const { isInvariant, isWorthEvaluatingOnce } = this.#invariance.of(expr)
      if (isInvariant && isWorthEvaluatingOnce) return this.#constant(expr, grid)
    }

    const perSeries = this.#perSeries.of(expr, grid)
    if (perSeries !== null && perSeries.operations.length > 0) return this.#pushedDown(perSeries, grid)

    switch (expr.kind) {
      case 'number':
        return this.#number(expr.value, grid)
      case 'string':
        return this.#graph.node(grid, 'string', { kind: 'string', value: expr.value }, JSON.stringify(expr.value))
      case 'selector':
        return this.#lookback(expr, grid, expr.smoothed ? 'smoothed' : 'value')
      case 'matrix':
        return this.#raw(expr, grid)
      case 'subquery':
        return this.#subqueryResult(expr, grid)
      case 'call':
        return this.#call(expr, grid)
      case 'aggregate':
        return this.#aggregate(expr, grid)
      case 'unary': {
        const of = this.build(expr.expr, grid)
        if (expr.op === '+') return of
        return this.#graph.node(grid, of.type, { kind: 'negate', of }, `${of.id}`)
      }
      case 'binary':
        return this.#binary(expr, grid)
    }
  }

  /** Builds one leaf that evaluates `base` and all the operations that follow it. */
  #pushedDown({ base, operations }: PerSeries, grid: Grid): Node {
    const outerNeedsNoBuckets = this.#needsNoBuckets
    // Visit the operations from the outermost inwards, as `build` would
    for (const operation of operations.toReversed()) {
      if (operation.kind === 'function') this.#enterCall(operation.func)
      else if (operation.kind === 'operator' && !bucketNeutralOps.has(operation.op)) this.#needsNoBuckets = false
    }
    const node =
      base.kind === 'call'
        ? this.#call(base, grid, operations)
        : this.#checked(this.#lookback(base, grid, base.smoothed ? 'smoothed' : 'value', operations), 'merged')
    this.#needsNoBuckets = outerNeedsNoBuckets
    return node
  }

  /** Updates `#needsNoBuckets` for the arguments of a function. The caller restores it. */
  #enterCall(func: string): void {
    // `stats`: the function needs no buckets. `pass`: it needs them only if its caller does
    const { histograms } = traitsOf(func)
    if (histograms !== 'pass') this.#needsNoBuckets = histograms === 'stats'
  }

  /** Evaluates an expression at the first step only, and repeats the value for all steps. */
  #constant(expr: Expr, grid: Grid): Node {
    const of = this.#constants.get(expr) ?? this.build(expr, { startMs: grid.startMs, stepMs: grid.stepMs, steps: 1 })
    if (this.#slicingByGrid.has(grid)) this.#constants.set(expr, of)
    return this.#graph.node(grid, of.type, { kind: 'constant', of }, `${of.id}`)
  }

  #number(value: number, grid: Grid): Node {
    return this.#graph.node(grid, 'scalar', { kind: 'number', value }, Object.is(value, -0) ? '-0' : `${value}`)
  }

  #time(grid: Grid): Node {
    return this.#graph.node(grid, 'scalar', { kind: 'time' }, timeKey)
  }

  // ── selectors ──

  /** The leaf of an instant selector. Windows are left-open, but the range of a leaf is closed: hence `+ 1`. */
  #lookback(expr: VectorSelector, grid: Grid, mode: LookbackMode, operations: Operations = []): Node {
    const { lookbackMs } = this.#options
    const selectorTimes = this.#times.ofSelector(expr, grid)
    return this.#graph.leafNode('vector', noParams, {
      ...this.#leafBase(expr, grid, selectorTimes),
      startMs: selectorTimes.firstMs - lookbackMs + 1,
      endMs: selectorTimes.lastMs + (mode === 'smoothed' ? lookbackMs : 0),
      work: { kind: 'lookback', mode },
      operations,
    })
  }

  /** The leaf of a range selector that is the whole query. */
  #raw(expr: MatrixSelector, grid: Grid): Node {
    const { selector } = expr
    const rangeMs = this.#times.durationMs(expr.range, { mayBeNegative: false })
    const selectorTimes = this.#times.ofSelector(selector, grid)
    const marginMs = selector.anchored || selector.smoothed ? this.#options.lookbackMs : 0
    return this.#graph.leafNode('matrix', noParams, {
      ...this.#leafBase(selector, grid, selectorTimes),
      startMs: selectorTimes.firstMs - rangeMs - marginMs + 1,
      endMs: selectorTimes.lastMs + (selector.smoothed ? marginMs : 0),
      work: { kind: 'raw', rangeMs, anchored: selector.anchored, smoothed: selector.smoothed },
    })
  }

  /** The common fields of leaves. PlanGraph later sets `wantsVector` and `aggregates`, by how the leaf is used. */
  #leafBase(expr: VectorSelector, grid: Grid, selectorTimes: SelectorTimes): Omit<Leaf, 'startMs' | 'endMs' | 'work'> {
    return {
      matchers: expr.matchers,
      grid,
      shiftMs: selectorTimes.shiftMs,
      fixedMs: selectorTimes.fixedMs,
      lookbackMs: this.#options.lookbackMs,
      wantsVector: false,
      aggregates: [],
      // Subqueries keep the buckets, because counter resets must be found among all their samples
      statsOnly: this.#needsNoBuckets && this.#subqueryDepth === 0,
      features: this.#features,
      sameName: hasOneName(expr),
      selectors: 1,
      sampledMax: 0,
      span: expr.span,
      ...(this.#slicingByGrid.has(grid) && { sparse: 'sliced' }),
    }
  }

  // ── calls ──

  #call(expr: Call, grid: Grid, operations: Operations = []): Node {
    const { func } = expr
    const traits = traitsOf(func)
    const args = expr.args.map(withoutParens)
    // Some functions depend only on the times of the query, so their value is known now
    if (traits.isOfQuery === true) return this.#number(this.#times.secondsOf(func), grid)
    if (func === 'time') return this.#time(grid)

    // Over a selector, these functions return times of the samples, which only the leaf knows
    const firstArg = args[0]
    if ((func === 'timestamp' || func === 'start_timestamp') && firstArg?.kind === 'selector') {
      if (func === 'start_timestamp' && !this.#features.useStartTimestamps) return this.#plainCall(expr, args, grid)
      return this.#checked(this.#lookback(firstArg, grid, func === 'timestamp' ? 'time' : 'startTime'), 'merged')
    }

    const rangeIndex = args.findIndex((arg) => arg.kind === 'matrix' || arg.kind === 'subquery')
    const outerNeedsNoBuckets = this.#needsNoBuckets
    this.#enterCall(func)
    const node =
      rangeIndex < 0 ? this.#plainCall(expr, args, grid) : this.#rangeCall(expr, args, rangeIndex, grid, operations)
    this.#needsNoBuckets = outerNeedsNoBuckets
    return node
  }

  /** A call without a range argument. Only info() and absent() get `matchers`: those that the query has written. */
  #plainCall(expr: Call, args: readonly Expr[], grid: Grid): Node {
    const { func } = expr
    const strings = args.flatMap((arg) => (arg.kind === 'string' ? [arg.value] : []))
    let matchers: readonly Matcher[] = []
    let nodes: Node[]
    if (func === 'info') {
      const [vector, dataLabels] = args
      if (dataLabels?.kind === 'selector') matchers = dataLabels.matchers
      nodes = [this.build(vector!, grid), this.#infoSeries(vector!, matchers, expr.span, grid)]
    } else {
      if (func === 'absent' && args[0]!.kind === 'selector') matchers = args[0].matchers
      nodes = args.filter((arg) => arg.kind !== 'string').map((arg) => this.build(arg, grid))
      // Without an argument, functions such as hour() apply to time()
      if (nodes.length === 0 && traitsOf(func).dependsOnTime === true) nodes = [this.#time(grid)]
    }

    const spans = { list: [expr.span, ...args.map((arg) => arg.span)] }
    const key = JSON.stringify([func, nodes.map((node) => node.id), strings, matchers])
    return this.#graph.node(grid, valueType(expr), { kind: 'call', func, args: nodes, strings, matchers, spans }, key)
  }

  /**
   * Adds a call node that checks results whose series may have lost their distinguishing labels. `distinct` refuses
   * equal series; `merged` joins equal series that never have samples at the same step.
   */
  #checked(node: Node, func: 'distinct' | 'merged'): Node {
    return this.#graph.node(
      node.grid,
      'vector',
      { kind: 'call', func, args: [node], strings: [], matchers: [], spans: { list: [] } },
      `${func} ${node.id}`,
    )
  }

  #rangeCall(expr: Call, args: readonly Expr[], rangeIndex: number, grid: Grid, operations: Operations): Node {
    const { func } = expr
    const range = args[rangeIndex] as MatrixSelector | Subquery
    const scalarArgs = args.filter((_, i) => i !== rangeIndex)
    const call: Omit<RangeCall, 'rangeMs' | 'params'> = {
      func,
      anchored: range.kind === 'matrix' && range.selector.anchored,
      smoothed: range.kind === 'matrix' && range.selector.smoothed,
      lookbackMs: this.#options.lookbackMs,
      span: range.span,
      paramSpan: (scalarArgs[0] ?? range).span,
    }
    const node =
      range.kind === 'matrix'
        ? this.#selectorCall(call, range, scalarArgs, grid, operations)
        : this.#subqueryCall(call, range, scalarArgs, grid)

    if (func !== 'absent_over_time') return this.#checked(node, 'distinct')
    // The range call finds where series are present. A second node inverts that, with labels from the matchers
    const matchers = range.kind === 'matrix' ? range.selector.matchers : []
    return this.#graph.node(
      grid,
      'vector',
      { kind: 'call', func, args: [node], strings: [], matchers, spans: { list: [expr.span, range.span] } },
      `${func} ${node.id}`,
    )
  }

  #selectorCall(
    call: Omit<RangeCall, 'rangeMs' | 'params'>,
    range: MatrixSelector,
    args: readonly Expr[],
    grid: Grid,
    operations: Operations,
  ): Node {
    const params = args.map((arg) => this.build(arg, grid))
    const rangeMs = this.#times.durationMs(range.range, { mayBeNegative: false })
    const { selector } = range
    const selectorTimes = this.#times.ofSelector(selector, grid)
    const marginMs = selector.anchored || selector.smoothed ? this.#options.lookbackMs : 0
    return this.#graph.leafNode('vector', params, {
      ...this.#leafBase(selector, grid, selectorTimes),
      startMs: selectorTimes.firstMs - rangeMs - marginMs + 1,
      endMs: selectorTimes.lastMs + (selector.smoothed ? marginMs : 0),
      // The evaluator fills in the values of `params` before the leaf runs
      work: { kind: 'range', call: { ...call, rangeMs, params: [] } },
      operations,
    })
  }

  /** A range function over a subquery. In a sliced query, each slice takes its steps from one shared result. */
  #subqueryCall(call: Omit<RangeCall, 'rangeMs' | 'params'>, range: Subquery, args: readonly Expr[], grid: Grid): Node {
    const sliced = this.#slicingByGrid.get(grid)
    if (sliced === undefined) return this.#wholeSubqueryCall(call, range, args, grid)
    const of = this.#slicedCalls.getOrInsertComputed(range, () =>
      this.#wholeSubqueryCall(call, range, args, sliced.whole, sliced.slices),
    )
    return this.#graph.node(grid, 'vector', { kind: 'slice', of, index: sliced.slices.indexOf(grid) }, `${of.id}`)
  }

  #wholeSubqueryCall(
    call: Omit<RangeCall, 'rangeMs' | 'params'>,
    range: Subquery,
    args: readonly Expr[],
    grid: Grid,
    slices: readonly Grid[] | null = null,
  ): Node {
    const params = args.map((arg) => this.build(arg, grid))
    const { of, rangeMs, selectorTimes, offsetMs } = this.#subquery(range, grid)
    // With `@`, all steps have the same window
    const stepMs = selectorTimes.fixedMs === null ? grid.stepMs : 0
    const spans = { list: [call.span] }
    return this.#graph.node(
      grid,
      'vector',
      {
        kind: 'subqueryCall',
        call: { ...call, rangeMs, params: [] },
        params,
        of,
        firstEndMs: selectorTimes.firstMs,
        stepMs,
        offsetMs,
        slices,
        spans,
      },
      JSON.stringify([
        call.func,
        rangeMs,
        of.id,
        params.map((param) => param.id),
        selectorTimes.firstMs,
        stepMs,
        slices?.length,
      ]),
    )
  }

  /** Builds the expression of a subquery on its own grid, which covers the windows of all steps of `grid`. */
  #subquery(expr: Subquery, grid: Grid): { of: Node; rangeMs: number; selectorTimes: SelectorTimes; offsetMs: number } {
    const rangeMs = this.#times.durationMs(expr.range, { mayBeNegative: false })
    const offsetMs = expr.offset === null ? 0 : this.#times.durationMs(expr.offset)
    const writtenStepMs = expr.step === null ? 0 : this.#times.durationMs(expr.step, { mayBeNegative: false })
    const { defaultSubqueryStepMs } = this.#options
    const defaultStepMs =
      typeof defaultSubqueryStepMs === 'number' ? defaultSubqueryStepMs : defaultSubqueryStepMs(rangeMs)
    const stepMs = writtenStepMs > 0 ? writtenStepMs : Math.max(1, defaultStepMs)
    const selectorTimes = this.#times.shifted(expr.at, offsetMs, grid)

    // The subquery's times are multiples of `stepMs`, from the first multiple in the left-open range
    const rangeStartMs = selectorTimes.firstMs - rangeMs
    // Adding 0 turns −0 into 0
    let startMs = stepMs * Math.trunc(rangeStartMs / stepMs) + 0
    if (startMs <= rangeStartMs) startMs += stepMs
    // An outer grid without steps gets an inner one without steps, which ends before it starts
    const endMs = grid.steps === 0 ? startMs - 1 : selectorTimes.lastMs
    const inner = gridOf(startMs, endMs, stepMs)

    this.#hasSubquery = true
    this.#subqueryDepth++
    const isInvariant = inner.steps > 1 && this.#invariance.of(expr.expr).isInvariant
    const of = isInvariant ? this.#constant(withoutParens(expr.expr), inner) : this.buildSliced(expr.expr, inner)
    this.#subqueryDepth--
    return { of, rangeMs, selectorTimes, offsetMs }
  }

  #subqueryResult(expr: Subquery, grid: Grid): Node {
    const { of } = this.#subquery(expr, grid)
    return this.#graph.node(grid, 'matrix', { kind: 'subquery', of }, `${of.id}`)
  }

  /**
   * Selects the info series for info(), with the time of their samples as values. Uses the time that all selectors of
   * the first argument share, or else the evaluation time.
   */
  #infoSeries(expr: Expr, matchers: readonly Matcher[], span: Span, grid: Grid): Node {
    // The default name is target_info. If the matchers only exclude names, all other `…_info` metrics are selected
    const nameMatchers = matchers.filter((matcher) => matcher.name === metricNameLabel)
    const selectsNames = nameMatchers.some((matcher) => matcher.kind === '=' || matcher.kind === '=~')
    const infoMatchers: Matcher[] = matchers.filter((matcher) => matcher.name !== metricNameLabel)
    if (nameMatchers.length === 0) infoMatchers.push({ name: metricNameLabel, kind: '=', value: 'target_info' })
    else {
      if (!selectsNames) infoMatchers.push({ name: metricNameLabel, kind: '=~', value: '.+_info' })
      appendAll(infoMatchers, nameMatchers)
    }

    // `ms` is the time of `@` if `fixed`, and otherwise the offset
    const { fixed, ms } = sharedReference(expr, this.#times) ?? { fixed: false, ms: 0 }
    const selectorTimes = fixed ? fixedTimes(ms) : offsetTimes(ms, grid)
    return this.#graph.leafNode('vector', noParams, {
      matchers: infoMatchers,
      grid,
      shiftMs: selectorTimes.shiftMs,
      fixedMs: selectorTimes.fixedMs,
      lookbackMs: this.#options.lookbackMs,
      wantsVector: false,
      aggregates: [],
      statsOnly: false,
      features: this.#features,
      sameName: false,
      selectors: 0, // not counted as a selector of the query
      sampledMax: 0,
      span,
      startMs: selectorTimes.firstMs - this.#options.lookbackMs + 1,
      endMs: selectorTimes.lastMs,
      work: { kind: 'lookback', mode: 'info' },
    })
  }

  // ── operators ──

  #aggregate(expr: Aggregate, grid: Grid): Node {
    const { op, without } = expr
    const inner = withoutParens(expr.expr)
    const grouping = [...expr.grouping].sort()
    const outerNeedsNoBuckets = this.#needsNoBuckets
    if (!bucketNeutralOps.has(op)) this.#needsNoBuckets = false

    // The parameter is a label name for count_values, and otherwise a scalar
    let label = ''
    let param: Node | null = null
    if (expr.param !== null) {
      const written = withoutParens(expr.param)
      if (written.kind === 'string') {
        label = written.value
        if (!isUtf8Name(label)) throw executionError(`invalid label name ${quote(label)}`)
      } else param = this.build(written, grid)
    }
    const of = this.build(inner, grid)
    this.#needsNoBuckets = outerNeedsNoBuckets

    const paramSpan = param === null ? expr.span : withoutParens(expr.param!).span
    const spans = { list: [expr.span, inner.span, paramSpan] }
    const body = { kind: 'aggregate', op, of, param, label, grouping, without, spans } as const
    const key = JSON.stringify([op, of.id, param?.id, label, grouping, without])
    // If possible, the operand's leaf aggregates on the shards
    return this.#graph.foldAggregate(body) ?? this.#graph.node(grid, 'vector', body, key)
  }

  #binary(expr: Binary, grid: Grid): Node {
    const outerNeedsNoBuckets = this.#needsNoBuckets
    if (!bucketNeutralOps.has(expr.op)) this.#needsNoBuckets = false
    const left = this.build(expr.left, grid)
    const right = this.build(expr.right, grid)
    this.#needsNoBuckets = outerNeedsNoBuckets
    const { op, returnBool, matching } = expr
    return this.#graph.node(
      grid,
      valueType(expr),
      { kind: 'binary', op, left, right, returnBool, matching, spans: { list: [expr.span] } },
      JSON.stringify([op, left.id, right.id, returnBool, matching], nonFiniteAsText),
    )
  }
}
