// Evaluates the part of a plan that is not done next to the data: merges the results of leaves, and computes functions,
// operators, and aggregations that cannot be divided. Each node is evaluated once for all its steps, and its value is
// dropped after its last use.
//
// A node is an operation in the plan, and its grid is its evaluation times. A leaf is a selector with the work that
// shards do for each series (engine.ts). Shards may also evaluate a chain of nodes above a leaf, which are then
// "pushed". Short-lived series are evaluated in slices of the grid. Methods named `…Steps` yield to let other work run.
//
// Annotations are the warnings and infos of a result. They point to `spans`, positions in the query: first that of the
// node itself, and then those of its arguments.
import { PromhiveError } from '../core/base/errors.ts'
import { compareLabels } from '../core/model/labels.ts'
import { formatFloatG } from '../core/model/number-text.ts'
import { aggregateVector, finishPart, isAccumulated } from './aggregate-result.ts'
import type { AccumulatedOp } from './aggregation.ts'
import { Annotations, type Annotation } from './annotations.ts'
import { executionError, type Budget } from './budget.ts'
import { histogramFraction, histogramQuantile, histogramQuantiles } from './functions/histogram.ts'
import { addInfo } from './functions/info.ts'
import {
  absentSteps,
  evaluationTimes,
  floatFunction,
  sortByLabel,
  sortByValue,
  toScalar,
  toVector,
  type FunctionContext,
} from './functions/instant.ts'
import type { Leaf, LeafResult, RawSeries } from './leaf/leaf.ts'
import { addTo, groupOrder, mergeLeafResults } from './leaf/merge.ts'
import { maxOf, minOf, scalarOperation } from './operators.ts'
import type { Chain } from './plan/chains.ts'
import { childrenOf, type Node, type Plan } from './plan/node.ts'
import { countValues, groupQuantile, keepExtremes, keepFirst, keepRatio } from './ranking.ts'
import {
  applyOperation,
  seriesOperationOf,
  withDistinctSeries,
  type Operand,
  type SeriesOperation,
} from './series-operations.ts'
import { finishSteps, type Steps } from '../core/base/steps.ts'
import { firstStepOf } from './plan/slicing.ts'
import { samplesOfSlices, type Slice } from './sliced-vector.ts'
import { mergeSubqueryRead, subqueryCall } from './subquery.ts'
import { sortedRows, type QueryResult, type QueryValue } from './result.ts'
import {
  emptyVector,
  mergeDuplicates,
  repeated,
  settleNames,
  vectorSamples,
  withoutMetadata,
  type Vector,
} from './vector.ts'
import { LiveMemory } from './memory.ts'

/**
 * A scalar has a number for each step. `sliced` is a vector in pieces of the grid; `raw` has samples at their own
 * times.
 */
type Value =
  | Readonly<{ kind: 'scalar'; values: Float64Array }>
  | Readonly<{ kind: 'string'; value: string }>
  | Readonly<{ kind: 'vector'; vector: Vector }>
  | Readonly<{ kind: 'sliced'; slices: readonly Slice[] }>
  | Readonly<{ kind: 'raw'; series: RawSeries[] }>

/**
 * For the query's statistics, by step. `samples` counts a sample at each step that uses it, and `read` only at the
 * first. A node's counts include those of its children.
 */
type StepStats = { samples: Float64Array; read: Float64Array }

/** `samples`: how many the budget holds for the value. `uses`: how often the value is still needed. */
type Evaluated = { value: Value; samples: number; stats: StepStats; uses: number }

/** Which part of a leaf's result is the value of a node: the index of an aggregation, or −1 for the series. */
type LeafPart = Readonly<{ leaf: number; part: number }>
/** A node that the shards have evaluated. The last one of a chain has the result; the others have only annotations. */
type Pushed = LeafPart | Readonly<{ annotations: readonly Annotation[] }>

/** Number of series that all selectors of a query have found, and of samples that were read from them. */
export type QueryCost = Readonly<{ seriesTouched: number; samplesRead: number }>

/**
 * One evaluation of a plan:
 *
 *   for each stage of plan.stages:  leaf(i) → run it somewhere, on every shard → provide(i, results)
 *   result()
 *
 * With several shards, a LeafSchedule chooses the stages instead.
 */
export class Evaluation {
  readonly #plan: Plan
  readonly #budget: Budget
  #annotations = new Annotations()
  /**
   * Annotations of operands that `operandSteps` has evaluated early. They are held back until the operand's normal
   * turn. The order matters: if several annotations have the same text, the last one's position is shown.
   */
  readonly #earlyAnnotations = new Map<Node, Annotations>()
  readonly #leafResults = new Map<number, Readonly<{ leaf: Leaf; result: LeafResult }>>()
  readonly #pushed = new Map<Node, Pushed>()
  readonly #evaluated = new Map<Node, Evaluated>()
  /**
   * The errors of nodes, so that one that has failed early fails again in its turn. Computing it again might wrongly
   * succeed: the first attempt may have removed its operand's names, and duplicates are checked only at that removal.
   */
  readonly #failures = new Map<Node, unknown>()
  /** How often each node is referred to. Equal subexpressions share one node. */
  readonly #plannedUses = new Map<Node, number>()
  #seriesTouched = 0
  #samplesRead = 0

  constructor(plan: Plan, budget: Budget) {
    this.#plan = plan
    this.#budget = budget
    this.#countUses(plan.root)
    for (const { params } of plan.leaves) for (const param of params) this.#countUses(param)
  }

  #countUses(node: Node): void {
    const uses = this.#plannedUses.get(node)
    this.#plannedUses.set(node, (uses ?? 0) + 1)
    if (uses === undefined) for (const child of childrenOf(node)) this.#countUses(child)
  }

  /** A leaf with its scalar arguments. The leaves of earlier stages must have been provided. */
  leaf(index: number): Leaf {
    const planned = this.#plan.leaves[index]!
    const { leaf, params } = planned
    if (params.length === 0 || leaf.work.kind !== 'range') return leaf
    const values = params.map((param) => this.#scalar(param))
    return { ...leaf, work: { ...leaf.work, call: { ...leaf.work.call, params: values } } }
  }

  /** Takes the results of a leaf from all shards. @param chain the nodes that the shards have evaluated as well. */
  provide(index: number, results: readonly LeafResult[], chain: Chain | null = null): void {
    let { leaf } = this.#plan.leaves[index]!
    if (chain !== null) {
      // `base` is the leaf's node, `links` are the operations above it, and `top` is a final aggregation or null
      const { base, links, top } = chain
      const nodes = [base, ...links.map(({ node }) => node)]
      if (top !== null) leaf = { ...leaf, wantsVector: false, aggregates: [top.aggregate] }
      // The highest node gets the result: the aggregation at the top, or else the last link
      this.#pushed.set(top?.node ?? nodes.pop()!, { leaf: index, part: top === null ? -1 : 0 })
      nodes.forEach((node, i) =>
        this.#pushed.set(node, { annotations: results.flatMap(({ pushdown }) => pushdown!.annotations[i]!) }),
      )
    }
    const result = mergeLeafResults(leaf, results, this.#budget)
    this.count(index, [result])
    this.#leafResults.set(index, { leaf, result })
  }

  /**
   * Evaluates a node early, to send its value to the shards. Its leaves must have been provided. Returns null if it
   * fails: it then fails again in its turn, unless an earlier part of the query has an error too.
   */
  *operandSteps(node: Node): Steps<Operand | null> {
    if (this.#evaluated.has(node)) return operandOf(this.#evaluate(node).value)
    const annotations = this.#annotations
    this.#earlyAnnotations.set(node, (this.#annotations = new Annotations()))
    try {
      return operandOf(yield* this.#childSteps(node))
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'PROMQL_EXECUTION') return null
      throw thrown
    } finally {
      this.#annotations = annotations
    }
  }

  /**
   * Measures the values that are still needed, and corrects the query's memory reservation to their size.
   * @param isReserved whether the reservation already includes the newest value, so that measuring may be put off.
   */
  settleMemory({ isReserved = false } = {}): void {
    const values = isReserved ? this.#leafResults.size + this.#evaluated.size : 0
    this.#budget.settle(() => {
      const live = new LiveMemory()
      for (const { result } of this.#leafResults.values()) {
        live.addLeaf(result)
        live.addColumns(result.stats.samples, result.stats.read)
      }
      for (const { value, stats } of this.#evaluated.values()) {
        live.addColumns(stats.samples, stats.read)
        if (value.kind === 'vector') live.addVector(value.vector)
        else if (value.kind === 'sliced') for (const { vector } of value.slices) live.addVector(vector)
        else if (value.kind === 'raw') live.addRaw(value.series)
        else if (value.kind === 'scalar') live.addColumns(value.values)
      }
      return live.bytes
    }, values)
  }

  /** Counts what a leaf has read, without keeping its results. */
  count(index: number, results: readonly LeafResult[]): void {
    const { selectors } = this.#plan.leaves[index]!.leaf
    for (const { stats } of results) {
      // Equal selectors share a leaf, but its series count for each of them
      this.#seriesTouched += stats.series * selectors
      this.#samplesRead += sum(stats.read)
    }
    this.#budget.checkSeries(this.#seriesTouched)
    this.#budget.checkSamplesRead(this.#samplesRead)
  }

  /** What the leaves provided so far have read. */
  get cost(): QueryCost {
    return { seriesTouched: this.#seriesTouched, samplesRead: Math.round(this.#samplesRead) }
  }

  /** The merged results of all leaves, for a caller that does not evaluate the root. */
  get leafResults(): LeafResult[] {
    return Array.from(this.#leafResults.values(), ({ result }) => result)
  }

  result(): QueryResult {
    return finishSteps(this.resultSteps())
  }

  /** Like `result`, but with pauses between nodes. */
  *resultSteps(): Steps<QueryResult> {
    yield* this.#childrenFirst(this.#plan.root)
    const result = this.#result()
    // The result may be sent for a long time, and needs only its own value
    this.#leafResults.clear()
    this.settleMemory()
    return result
  }

  /**
   * Evaluates a node's descendants from the bottom up, with pauses between them. `#evaluate` cannot pause, but then
   * finds the values of all children ready.
   */
  *#childrenFirst(node: Node): Steps<void> {
    for (const child of childrenOf(node)) {
      this.#addEarlyAnnotations(child)
      if (!this.#evaluated.has(child)) yield* this.#childSteps(child)
    }
  }

  *#childSteps(child: Node): Steps<Value> {
    yield* this.#childrenFirst(child)
    const evaluated = this.#evaluate(child)
    // Without pauses, the parent would use this value at once and release its samples, so they are released here
    if (evaluated.uses === 1) {
      this.#budget.give(evaluated.samples)
      evaluated.samples = 0
    }
    const { value } = evaluated
    // Floats are reserved before they are allocated. Histograms are not, so they must be measured at once.
    this.settleMemory({
      isReserved: value.kind === 'scalar' || (value.kind === 'vector' && value.vector.histograms === null),
    })
    if (this.#budget.takePause()) yield
    return value
  }

  #addEarlyAnnotations(node: Node): void {
    const early = this.#earlyAnnotations.get(node)
    if (early !== undefined && this.#earlyAnnotations.delete(node)) this.#annotations.merge(early)
  }

  #result(): QueryResult {
    const { root, grid, isInstant, type, features } = this.#plan
    const evaluated = this.#evaluate(root)
    const { value } = evaluated

    let shown: QueryValue
    if (value.kind === 'string') shown = { kind: 'string', timeMs: grid.startMs, value: value.value }
    else if (value.kind === 'raw')
      shown = { kind: 'samples', series: value.series.toSorted((a, b) => compareLabels(a.labels, b.labels)) }
    else if (value.kind === 'sliced') {
      const series = samplesOfSlices(value.slices, this.#budget)
      // Frees the slices, and lets `settleMemory` measure the result instead
      evaluated.value = { kind: 'raw', series }
      shown = { kind: 'samples', series, grid }
    } else if (isInstant && value.kind === 'scalar')
      shown = { kind: 'scalar', timeMs: grid.startMs, value: value.values[0]! }
    else {
      // Functions remove metric names lazily, and `settleNames` completes that.
      let vector = value.kind === 'scalar' ? toVector(value.values, this.#context()) : settleNames(value.vector)
      if (features.delayedNameRemoval) vector = this.#removeFlaggedNames(vector)
      if (isInstant && type === 'vector') shown = { kind: 'vector', timeMs: grid.startMs, vector }
      else shown = { kind: 'matrix', grid, vector, order: sortedRows(vector, this.#budget) }
    }

    const { samples, read } = evaluated.stats
    return {
      value: shown,
      annotations: this.#annotations,
      stats: {
        totalQueryableSamples: sum(samples),
        samplesRead: sum(read),
        seriesTouched: this.#seriesTouched,
        peakSamples: this.#budget.peak,
        totalQueryableSamplesPerStep: samples,
        samplesReadPerStep: read,
        grid,
      },
    }
  }

  /** With `delayedNameRemoval`, operations only flag metric names in `dropNames`. This removes them at the end. */
  #removeFlaggedNames(vector: Vector): Vector {
    const { dropNames } = vector
    if (dropNames === null) return mergeDuplicates(vector, this.#budget)
    const labels = vector.labels.map((own, i) => (dropNames[i] === 1 ? withoutMetadata(own) : own))
    return mergeDuplicates({ ...vector, labels, dropNames: null }, this.#budget)
  }

  #context(): FunctionContext {
    return { delayed: this.#plan.features.delayedNameRemoval, budget: this.#budget }
  }

  /** Computes a node or returns its cached value. Unlike `#use`, this does not count as one of its uses. */
  #evaluate(node: Node): Evaluated {
    const known = this.#evaluated.get(node)
    if (known !== undefined) return known
    this.#budget.tick(64 + node.grid.steps)
    const stats: StepStats = {
      samples: this.#budget.stepColumn(node.grid.steps),
      read: this.#budget.stepColumn(node.grid.steps),
    }
    const value = this.#computeOnce(node, stats)
    const samples = samplesOf(value)
    this.#budget.take(samples)
    const evaluated = { value, samples, stats, uses: this.#plannedUses.get(node)! }
    this.#evaluated.set(node, evaluated)
    return evaluated
  }

  #computeOnce(node: Node, stats: StepStats): Value {
    if (this.#failures.has(node)) throw this.#failures.get(node)
    try {
      return this.#compute(node, stats)
    } catch (thrown) {
      this.#failures.set(node, thrown)
      throw thrown
    }
  }

  /**
   * The value of a child. After its last use, its samples are no longer counted and its memory can be freed.
   * @param stats the parent's, to which the child's are added; null if the caller accounts for them.
   */
  #use(node: Node, stats: StepStats | null): Value {
    this.#addEarlyAnnotations(node)
    const evaluated = this.#evaluate(node)
    if (stats !== null && stats.samples.length === evaluated.stats.samples.length) {
      addTo(stats.samples, evaluated.stats.samples)
      addTo(stats.read, evaluated.stats.read)
    }
    if (--evaluated.uses === 0) {
      this.#budget.give(evaluated.samples)
      this.#evaluated.delete(node)
      this.#plannedUses.set(node, 1) // another use would evaluate it again
    }
    return evaluated.value
  }

  #vector(node: Node, stats: StepStats | null): Vector {
    const value = this.#use(node, stats)
    if (value.kind !== 'vector') throw new Error(`BUG: ${node.kind} gives a ${value.kind}, not a vector`)
    return value.vector
  }

  #scalar(node: Node, stats: StepStats | null = null): Float64Array {
    const value = this.#use(node, stats)
    if (value.kind !== 'scalar') throw new Error(`BUG: ${node.kind} gives a ${value.kind}, not a scalar`)
    return value.values
  }

  #compute(node: Node, stats: StepStats): Value {
    const { grid } = node
    const pushed = this.#pushed.get(node)
    if (pushed !== undefined) return this.#pushedValue(node, pushed, stats)
    // Operators and per-series functions on vectors. So 'negate' and 'binary' below are left with only scalars.
    const operation = seriesOperationOf(node)
    if (operation !== null) return { kind: 'vector', vector: this.#applySeriesOperation(node, operation, stats) }

    switch (node.kind) {
      case 'number':
        return { kind: 'scalar', values: this.#budget.stepColumn(grid.steps).fill(node.value) }
      case 'time': {
        const values = this.#budget.stepColumn(grid.steps)
        for (let k = 0; k < values.length; k++) values[k] = (grid.startMs + k * grid.stepMs) / 1000
        return { kind: 'scalar', values }
      }
      case 'string':
        return { kind: 'string', value: node.value }
      case 'leaf':
        return this.#leafValue(node, stats)
      case 'constant':
        return this.#constant(node, stats)
      case 'subqueryCall':
        return this.#subqueryCall(node, stats)
      case 'sliced':
        return this.#sliced(node, stats)
      case 'slice':
        return this.#slice(node, stats)
      case 'subquery':
        return this.#subquery(node, stats)
      case 'aggregate':
        return { kind: 'vector', vector: this.#aggregate(node, stats) }
      case 'negate':
        return { kind: 'scalar', values: this.#scalar(node.of, stats).map((x) => -x) }
      case 'binary': {
        const left = this.#scalar(node.left, stats)
        const right = this.#scalar(node.right, stats)
        const operate = scalarOperation(node.op)
        return { kind: 'scalar', values: left.map((x, k) => operate(x, right[k]!)) }
      }
      case 'call':
        return this.#call(node, stats)
    }
  }

  /**
   * The value of a node that the shards have evaluated. Its children are used only to collect their annotations and
   * statistics. Below the top of a chain, the value is an empty placeholder that no parent reads.
   */
  #pushedValue(node: Node, pushed: Pushed, stats: StepStats): Value {
    for (const child of childrenOf(node)) this.#use(child, stats)
    if ('leaf' in pushed) return this.#leafValue(pushed, stats)
    for (const annotation of pushed.annotations) this.#annotations.add(annotation)
    return { kind: 'vector', vector: emptyVector(node.grid.steps) }
  }

  #leafValue(node: LeafPart, stats: StepStats): Value {
    const provided = this.#leafResults.get(node.leaf)
    if (provided === undefined) throw new Error(`BUG: leaf ${node.leaf} was not provided`)
    const { leaf, result } = provided
    addTo(stats.samples, result.stats.samples)
    addTo(stats.read, result.stats.read)
    for (const annotation of result.annotations) this.#annotations.add(annotation)

    if (result.raw !== null) return { kind: 'raw', series: result.raw }
    if (node.part < 0) return { kind: 'vector', vector: result.vector! }
    const aggregate = leaf.aggregates[node.part]!
    // topk and bottomk give the series that they keep. Other aggregations give a partial result, which is finished
    // here.
    const kept = result.kept[node.part]!
    if (kept !== null) return { kind: 'vector', vector: kept }
    const part = result.parts[node.part]!
    const op = aggregate.op as AccumulatedOp
    const vector = finishPart(part, op, groupOrder([part]), aggregate.exprSpan, this.#annotations, this.#budget)
    return { kind: 'vector', vector }
  }

  /** Repeats the value of one step for every step. */
  #constant(node: Node & { kind: 'constant' }, stats: StepStats): Value {
    const inner = this.#evaluate(node.of)
    const sum = inner.stats.samples[0] ?? 0
    stats.samples.fill(sum)
    if (stats.read.length > 0) stats.read[0] = inner.stats.read[0] ?? 0
    const value = this.#use(node.of, null)
    const { steps } = node.grid
    if (value.kind === 'scalar')
      return { kind: 'scalar', values: this.#budget.stepColumn(steps).fill(value.values[0]!) }
    if (value.kind !== 'vector') return value
    return { kind: 'vector', vector: repeated(value.vector, steps, this.#budget) }
  }

  /** Collects the results of an expression that the plan has once for each slice of the grid. */
  #sliced(node: Node & { kind: 'sliced' }, stats: StepStats): Value {
    const slices = node.slices.map((one) => ({
      grid: one.grid,
      vector: this.#vector(one, statsOfSlice(stats, one, node)),
    }))
    return { kind: 'sliced', slices }
  }

  /** Picks one slice from the sliced result of a `subqueryCall`. */
  #slice(node: Node & { kind: 'slice' }, stats: StepStats): Value {
    const { samples, read } = statsOfSlice(this.#evaluate(node.of).stats, node, node.of)
    stats.samples.set(samples)
    stats.read.set(read)
    return { kind: 'vector', vector: this.#slices(node.of)[node.index]!.vector }
  }

  /** Uses a child's value as a list of slices. A value that is not sliced counts as one slice. */
  #slices(node: Node): readonly Slice[] {
    const value = this.#use(node, null)
    if (value.kind === 'sliced') return value.slices
    const operand = operandOf(value)
    return [{ grid: node.grid, vector: operand instanceof Float64Array ? toVector(operand, this.#context()) : operand }]
  }

  /** A range function over a subquery, such as `max_over_time(x[1h:1m])`. */
  #subqueryCall(node: Node & { kind: 'subqueryCall' }, stats: StepStats): Value {
    const params = node.params.map((param) => this.#scalar(param, stats))
    const inner = this.#evaluate(node.of)
    mergeSubqueryRead(stats.read, node.grid, inner.stats.read, node.of.grid, node.offsetMs, node.call.rangeMs)
    const { slices, samples } = subqueryCall(
      node,
      params,
      this.#slices(node.of),
      this.#plan.features,
      this.#annotations,
      this.#budget,
    )
    addTo(stats.samples, samples)
    return node.slices === null ? { kind: 'vector', vector: slices[0]!.vector } : { kind: 'sliced', slices }
  }

  /** A bare subquery, such as `x[1h:1m]`, as the result of an instant query. */
  #subquery(node: Node & { kind: 'subquery' }, stats: StepStats): Value {
    const inner = this.#evaluate(node.of)
    let total = 0
    for (const samples of inner.stats.samples) total += samples
    if (stats.samples.length > 0) stats.samples[stats.samples.length - 1]! += total
    // With an offset and a range of 0, all samples that the subquery has read count for the only step.
    mergeSubqueryRead(stats.read, node.grid, inner.stats.read, node.of.grid, 0, 0)
    let slices = this.#slices(node.of)
    if (this.#plan.features.delayedNameRemoval)
      slices = slices.map((one) => ({ ...one, vector: this.#removeFlaggedNames(settleNames(one.vector)) }))
    return { kind: 'raw', series: samplesOfSlices(slices, this.#budget) }
  }

  #applySeriesOperation(node: Node, operation: SeriesOperation, stats: StepStats): Vector {
    const operands = childrenOf(node).map((child) => operandOf(this.#use(child, stats)))
    return applyOperation(operation, operands, { ...this.#context(), annotations: this.#annotations })
  }

  // ── aggregations ──

  #aggregate(node: Node & { kind: 'aggregate' }, stats: StepStats): Vector {
    const { op, grouping, without, spans, param, label } = node
    // Positions in the query, for annotations: of the whole aggregation, its expression, and its parameter
    const span = spans.list[0]!
    const exprSpan = spans.list[1]!
    const params = param === null ? null : this.#scalar(param, stats)
    const input = this.#vector(node.of, stats)
    const aggregation = { op, grouping, without, span, exprSpan }
    const budget = this.#budget
    if (isAccumulated(op)) return aggregateVector(op, input, grouping, without, exprSpan, this.#annotations, budget)
    if (op === 'count_values') return countValues(input, aggregation, label, budget)

    // The other aggregations have a parameter for each step, whose range is checked first
    const values = params!
    let max = -Number.MAX_VALUE
    let min = Number.MAX_VALUE
    let hasNaN = false
    for (const value of values) {
      max = Math.max(max, value)
      min = Math.min(min, value)
      hasNaN ||= value !== value
    }

    const paramSpan = spans.list[2]!
    if (op === 'topk' || op === 'bottomk' || op === 'limitk') {
      if (max < 1) return emptyVector(input.steps)
      if (hasNaN) throw executionError('Parameter value is NaN')
      // The limits are −2⁶³, and the largest float below 2⁶³.
      if (min <= -9223372036854775808) throw executionError(`Scalar value ${formatFloatG(min)} underflows int64`)
      if (max >= 9223372036854774784) throw executionError(`Scalar value ${formatFloatG(max)} overflows int64`)
      if (op === 'limitk') return keepFirst(input, aggregation, values, budget)
      // `values` has k for each step, so the fixed k of 0 is not used.
      return keepExtremes(input, aggregation, 0, this.#annotations, budget, values)
    }

    if (op === 'limit_ratio') {
      if (max === 0 && min === 0) return emptyVector(input.steps)
      if (hasNaN) throw executionError('Ratio value is NaN')
      if (max > 1) this.#annotations.invalidRatio(max, 1, paramSpan)
      if (min < -1) this.#annotations.invalidRatio(min, -1, paramSpan)
      return keepRatio(input, values, budget)
    }

    // Only `quantile` remains
    if (hasNaN) this.#annotations.invalidQuantile(NaN, paramSpan)
    if (max > 1) this.#annotations.invalidQuantile(max, paramSpan)
    if (min < 0) this.#annotations.invalidQuantile(min, paramSpan)
    return groupQuantile(input, aggregation, values, this.#annotations, budget)
  }

  // ── functions ──

  #call(node: Node & { kind: 'call' }, stats: StepStats): Value {
    const { func, args } = node
    const context = this.#context()
    if (func === 'scalar') return { kind: 'scalar', values: toScalar(this.#vector(args[0]!, stats)) }
    if (func === 'pi') return { kind: 'scalar', values: this.#budget.stepColumn(node.grid.steps).fill(Math.PI) }
    if (func === 'max_of' || func === 'min_of') {
      const a = this.#scalar(args[0]!, stats)
      const b = this.#scalar(args[1]!, stats)
      const pick = func === 'max_of' ? maxOf : minOf
      return { kind: 'scalar', values: a.map((x, k) => pick(x, b[k]!)) }
    }
    return { kind: 'vector', vector: withDistinctSeries(this.#vectorCall(node, stats, context), this.#budget) }
  }

  #vectorCall(node: Node & { kind: 'call' }, stats: StepStats, context: FunctionContext): Vector {
    const { func, args, strings, matchers, spans, grid: own } = node
    const scalarAt = (i: number): Float64Array => this.#scalar(args[i]!, stats)
    if (func === 'vector') return toVector(scalarAt(0), context)
    if (func === 'histogram_quantile') {
      const phis = scalarAt(0)
      const input = this.#vector(args[1]!, stats)
      return histogramQuantile(phis, input, [spans.list[1]!, spans.list[2]!], timeOf(node), this.#annotations, context)
    }
    if (func === 'histogram_fraction') {
      const lower = scalarAt(0)
      const upper = scalarAt(1)
      return histogramFraction(lower, upper, this.#vector(args[2]!, stats), spans.list[3]!, this.#annotations, context)
    }

    const first = this.#use(args[0]!, stats)
    // A calendar function without an argument uses the evaluation time
    if (first.kind === 'scalar') return toVector(first.values.map(floatFunction(func)!), context)
    if (first.kind !== 'vector') throw new Error(`BUG: ${func} of a ${first.kind}`)
    const input = first.vector
    switch (func) {
      case 'absent':
      case 'absent_over_time':
        return absentSteps(input, matchers, this.#budget)
      case 'sort':
      case 'sort_desc':
      case 'sort_by_label':
      case 'sort_by_label_desc':
        if (own.steps > 1) this.#annotations.sortInRange(spans.list[0]!)
        return func === 'sort' || func === 'sort_desc'
          ? sortByValue(input, func === 'sort_desc', this.#budget)
          : sortByLabel(input, strings, func === 'sort_by_label_desc', this.#budget)
      case 'timestamp':
        return evaluationTimes(input, own.startMs, own.stepMs, context)
      case 'start_timestamp':
        // Only a selector has start times, and its leaf handles that case
        return emptyVector(own.steps)
      case 'info':
        return addInfo(input, this.#vector(args[1]!, stats), matchers, context)
      case 'histogram_quantiles': {
        const quantiles = args.slice(1).map((_, i) => scalarAt(i + 1))
        const quantileSpans = [spans.list[1]!, ...spans.list.slice(3)]
        return histogramQuantiles(
          input,
          strings[0]!,
          quantiles,
          quantileSpans,
          timeOf(node),
          this.#annotations,
          context,
        )
      }
      default:
        throw new Error(`BUG: function ${func} is not implemented`)
    }
  }
}

function operandOf(value: Value): Operand {
  if (value.kind !== 'scalar' && value.kind !== 'vector') throw new Error(`BUG: a ${value.kind} is no operand`)
  return value.kind === 'scalar' ? value.values : value.vector
}

/** As --query.max-samples counts them. Raw samples have been counted by their leaf. */
function samplesOf(value: Value): number {
  if (value.kind === 'sliced') return value.slices.reduce((count, { vector }) => count + vectorSamples(vector), 0)
  return value.kind === 'vector' ? vectorSamples(value.vector) : value.kind === 'scalar' ? value.values.length : 0
}

/** Views of the steps of a slice in the statistics of the whole node. */
function statsOfSlice({ samples, read }: StepStats, { grid }: Node, whole: Node): StepStats {
  const first = firstStepOf(grid, whole.grid)
  return { samples: samples.subarray(first, first + grid.steps), read: read.subarray(first, first + grid.steps) }
}

function sum(of: Float64Array): number {
  let all = 0
  for (const one of of) all += one
  return all
}

function timeOf(node: Node): (step: number) => number {
  const { startMs, stepMs } = node.grid
  return (step) => startMs + step * stepMs
}
