// Evaluates the part of a plan that is not done next to the data: merges the results of leaves, and computes functions,
// operators, and aggregations that cannot be divided. Each node is evaluated once for all its steps, and its value is
// dropped after its last use.
//
// Shards may also evaluate a chain of nodes above a leaf, which are then "pushed". Short-lived series are evaluated in
// slices of the grid.
import { PromhiveError } from '../core/base/errors.ts'
import { compareLabels } from '../core/model/labels.ts'
import { finishPart } from './aggregate-result.ts'
import type { AccumulatedOp } from './aggregation.ts'
import { Annotations, type Annotation } from './annotations.ts'
import type { Budget } from './budget.ts'
import { evaluateAggregation } from './evaluate-aggregation.ts'
import { evaluateCall, type ArgumentEvaluator } from './evaluate-call.ts'
import { toVector, type FunctionContext } from './functions/instant.ts'
import type { Leaf, LeafResult } from './leaf/leaf.ts'
import { addTo, groupOrder, mergeLeafResults } from './leaf/merge.ts'
import { countSamples, operandOf, type Value } from './node-value.ts'
import { scalarOperation } from './operators.ts'
import type { Chain } from './plan/chains.ts'
import { childrenOf, type Node, type Plan } from './plan/node.ts'
import { applyOperation, seriesOperationOf, type Operand, type SeriesOperation } from './series-operations.ts'
import { finishSteps, type Steps } from '../core/base/steps.ts'
import { firstStepOf } from './plan/slicing.ts'
import { samplesOfSlices, type Slice } from './sliced-vector.ts'
import { mergeSubqueryRead, mergeSubqueryUsed, subqueryCall } from './subquery.ts'
import { sortedRows, type QueryResult, type QueryValue } from './result.ts'
import { emptyVector, mergeDuplicates, repeated, removePendingNames, withoutMetadata, type Vector } from './vector.ts'
import { LiveMemory } from './memory.ts'

/**
 * For the query's statistics, by step. `samples` counts a sample at each step that uses it, and `read` only at the
 * first. A node's counts include those of its children.
 */
type StepStats = { samples: Float64Array; read: Float64Array }

/** `heldSamples` is the number of samples that the budget counts for the value. */
type Evaluated = { value: Value; heldSamples: number; stats: StepStats; remainingUses: number }

/** Which part of a leaf's result is the value of a node: the index of an aggregation, or `seriesPart`. */
type LeafPart = Readonly<{ leaf: number; part: number }>
/** The `part` that stands for the leaf's series themselves. The plan's nodes use the same number. */
const seriesPart = -1
const firstAggregatePart = 0

/** A node that the shards have evaluated. The last one of a chain has the result; the others have only annotations. */
type Pushed = LeafPart | Readonly<{ annotations: readonly Annotation[] }>

/** The work of evaluating a node, besides that for its steps and series. */
const workPerNode = 64

/** Number of series that all selectors of a query have found, and of samples that were read from them. */
export type QueryCost = Readonly<{ seriesTouched: number; samplesRead: number }>

/**
 * One evaluation of a plan:
 *
 *   for each leaf i in each of plan.stages:  leaf(i) → the caller runs it on every shard → provide(i, results)
 *   result()
 *
 * A stage is a set of leaves that can run at once. With several shards, a LeafSchedule chooses the stages instead.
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
  /** The totals of `cost`. */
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
    const { leaf, params } = this.#plan.leaves[index]!
    if (params.length === 0 || leaf.work.kind !== 'range') return leaf
    const values = params.map((param) => this.#useScalar(param))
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
      if (top === null) this.#pushed.set(nodes.pop()!, { leaf: index, part: seriesPart })
      else this.#pushed.set(top.node, { leaf: index, part: firstAggregatePart })
      for (const [i, node] of nodes.entries()) {
        const annotations = results.flatMap(({ pushdown }) => pushdown!.annotations[i]!)
        this.#pushed.set(node, { annotations })
      }
    }

    const result = mergeLeafResults(leaf, results, this.#budget)
    this.count(index, [result])
    this.#leafResults.set(index, { leaf, result })
  }

  /**
   * Evaluates a node early, to send its value to the shards. Its leaves must have been provided. Returns null if the
   * node fails. Its error is reported when the normal evaluation reaches it, so that earlier errors take precedence.
   */
  *operandSteps(node: Node): Steps<Operand | null> {
    if (this.#evaluated.has(node)) return operandOf(this.#evaluate(node).value)

    const queryAnnotations = this.#annotations
    this.#annotations = new Annotations()
    this.#earlyAnnotations.set(node, this.#annotations)
    try {
      return operandOf(yield* this.#evaluateSteps(node))
    } catch (thrown) {
      if (thrown instanceof PromhiveError && thrown.code === 'PROMQL_EXECUTION') return null
      throw thrown
    } finally {
      this.#annotations = queryAnnotations
    }
  }

  /**
   * Measures the values that are still needed, and corrects the query's memory reservation to their size.
   * @param isReserved whether the reservation already includes the newest value, so that measuring may be put off.
   */
  settleMemory({ isReserved = false } = {}): void {
    const measure = (): number => this.#measureLiveBytes()
    if (isReserved) this.#budget.settle(measure, this.#leafResults.size + this.#evaluated.size)
    else this.#budget.settle(measure)
  }

  #measureLiveBytes(): number {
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
    yield* this.#evaluateChildrenSteps(this.#plan.root)
    const result = this.#buildResult()
    // The result may be sent for a long time, and needs only its own value
    this.#leafResults.clear()
    this.settleMemory()
    return result
  }

  /**
   * Evaluates a node's descendants from the bottom up, with pauses between them. `#evaluate` cannot pause, but then
   * finds the values of all children ready.
   */
  *#evaluateChildrenSteps(node: Node): Steps<void> {
    for (const child of childrenOf(node)) {
      this.#addEarlyAnnotations(child)
      if (!this.#evaluated.has(child)) yield* this.#evaluateSteps(child)
    }
  }

  *#evaluateSteps(child: Node): Steps<Value> {
    yield* this.#evaluateChildrenSteps(child)
    const evaluated = this.#evaluate(child)
    // Without pauses, the parent would use this value at once and release its samples, so they are released here
    if (evaluated.remainingUses === 1) {
      this.#budget.give(evaluated.heldSamples)
      evaluated.heldSamples = 0
    }

    const { value } = evaluated
    // Floats are reserved before they are allocated. Histograms are not, so they must be measured at once.
    const hasOnlyFloats = value.kind === 'scalar' || (value.kind === 'vector' && value.vector.histograms === null)
    this.settleMemory({ isReserved: hasOnlyFloats })
    if (this.#budget.takePause()) yield
    return value
  }

  #addEarlyAnnotations(node: Node): void {
    const early = this.#earlyAnnotations.get(node)
    if (early === undefined) return
    this.#earlyAnnotations.delete(node)
    this.#annotations.merge(early)
  }

  #buildResult(): QueryResult {
    const { root, grid } = this.#plan
    const evaluated = this.#evaluate(root)
    const value = this.#toQueryValue(evaluated)

    const { samples, read } = evaluated.stats
    return {
      value,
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

  /** Converts the root's value to the form that callers get. */
  #toQueryValue(root: Evaluated): QueryValue {
    const { grid, isInstant, type, features } = this.#plan
    const { value } = root
    if (value.kind === 'string') return { kind: 'string', timeMs: grid.startMs, value: value.value }
    if (value.kind === 'raw')
      return { kind: 'samples', series: value.series.toSorted((a, b) => compareLabels(a.labels, b.labels)) }
    if (value.kind === 'sliced') {
      const series = samplesOfSlices(value.slices, this.#budget)
      // Frees the slices, and lets `settleMemory` measure the result instead
      root.value = { kind: 'raw', series }
      return { kind: 'samples', series, grid }
    }
    if (isInstant && value.kind === 'scalar') return { kind: 'scalar', timeMs: grid.startMs, value: value.values[0]! }

    // Functions remove metric names lazily, so the removal is completed here.
    let vector = value.kind === 'scalar' ? toVector(value.values, this.#context()) : removePendingNames(value.vector)
    if (features.delayedNameRemoval) vector = this.#removeFlaggedNames(vector)
    if (isInstant && type === 'vector') return { kind: 'vector', timeMs: grid.startMs, vector }
    return { kind: 'matrix', grid, vector, order: sortedRows(vector, this.#budget) }
  }

  /** With `delayedNameRemoval`, operations only flag metric names in `dropNames`. This removes them at the end. */
  #removeFlaggedNames(vector: Vector): Vector {
    const { dropNames } = vector
    if (dropNames === null) return mergeDuplicates(vector, this.#budget)
    const labels = vector.labels.map((seriesLabels, i) =>
      dropNames[i] === 1 ? withoutMetadata(seriesLabels) : seriesLabels,
    )
    return mergeDuplicates({ ...vector, labels, dropNames: null }, this.#budget)
  }

  #context(): FunctionContext {
    return { delaysNameRemoval: this.#plan.features.delayedNameRemoval, budget: this.#budget }
  }

  /** Computes a node or returns its cached value. Unlike `#use`, this does not count as one of its uses. */
  #evaluate(node: Node): Evaluated {
    const cached = this.#evaluated.get(node)
    if (cached !== undefined) return cached

    this.#budget.tick(workPerNode + node.grid.steps)
    const stats: StepStats = {
      samples: this.#budget.stepColumn(node.grid.steps),
      read: this.#budget.stepColumn(node.grid.steps),
    }
    const value = this.#computeOrRethrow(node, stats)
    const heldSamples = countSamples(value)
    this.#budget.take(heldSamples)
    const evaluated = { value, heldSamples, stats, remainingUses: this.#plannedUses.get(node)! }
    this.#evaluated.set(node, evaluated)
    return evaluated
  }

  #computeOrRethrow(node: Node, stats: StepStats): Value {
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
   * @param stats the parent's statistics, to which the child's are added. Omitted if the caller accounts for them.
   */
  #use(node: Node, stats: StepStats | null = null): Value {
    this.#addEarlyAnnotations(node)
    const evaluated = this.#evaluate(node)
    if (stats !== null && stats.samples.length === evaluated.stats.samples.length) {
      addTo(stats.samples, evaluated.stats.samples)
      addTo(stats.read, evaluated.stats.read)
    }

    evaluated.remainingUses--
    if (evaluated.remainingUses === 0) {
      this.#budget.give(evaluated.heldSamples)
      this.#evaluated.delete(node)
      this.#plannedUses.set(node, 1) // another use would evaluate it again
    }
    return evaluated.value
  }

  #useVector(node: Node, stats: StepStats | null): Vector {
    const value = this.#use(node, stats)
    if (value.kind !== 'vector') throw new Error(`BUG: ${node.kind} gives a ${value.kind}, not a vector`)
    return value.vector
  }

  #useScalar(node: Node, stats: StepStats | null = null): Float64Array {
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
        return this.#aggregate(node, stats)
      case 'negate':
        return { kind: 'scalar', values: this.#useScalar(node.of, stats).map((x) => -x) }
      case 'binary': {
        const left = this.#useScalar(node.left, stats)
        const right = this.#useScalar(node.right, stats)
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

  #leafValue({ leaf: leafIndex, part }: LeafPart, stats: StepStats): Value {
    const provided = this.#leafResults.get(leafIndex)
    if (provided === undefined) throw new Error(`BUG: leaf ${leafIndex} was not provided`)
    const { leaf, result } = provided
    addTo(stats.samples, result.stats.samples)
    addTo(stats.read, result.stats.read)
    for (const annotation of result.annotations) this.#annotations.add(annotation)

    if (result.raw !== null) return { kind: 'raw', series: result.raw }
    if (part === seriesPart) return { kind: 'vector', vector: result.vector! }

    // topk and bottomk return their series in `kept`. Other aggregations return a partial result to be finished here.
    const topSeries = result.kept[part]!
    if (topSeries !== null) return { kind: 'vector', vector: topSeries }
    const partial = result.parts[part]!
    const aggregate = leaf.aggregates[part]!
    const op = aggregate.op as AccumulatedOp
    const vector = finishPart(partial, op, groupOrder([partial]), aggregate.exprSpan, this.#annotations, this.#budget)
    return { kind: 'vector', vector }
  }

  /** Repeats the value of one step for every step. */
  #constant(node: Node & { kind: 'constant' }, stats: StepStats): Value {
    const inner = this.#evaluate(node.of)
    // Every step uses the same samples, but they are read only once
    stats.samples.fill(inner.stats.samples[0] ?? 0)
    if (stats.read.length > 0) stats.read[0] = inner.stats.read[0] ?? 0

    const value = this.#use(node.of)
    const { steps } = node.grid
    if (value.kind === 'scalar')
      return { kind: 'scalar', values: this.#budget.stepColumn(steps).fill(value.values[0]!) }
    if (value.kind !== 'vector') return value
    return { kind: 'vector', vector: repeated(value.vector, steps, this.#budget) }
  }

  /** Collects the results of an expression that the plan has once for each slice of the grid. */
  #sliced(node: Node & { kind: 'sliced' }, stats: StepStats): Value {
    const slices = node.slices.map((slice) => ({
      grid: slice.grid,
      vector: this.#useVector(slice, statsOfSlice(stats, slice, node)),
    }))
    return { kind: 'sliced', slices }
  }

  /** Picks one slice from the sliced result of a `subqueryCall`. */
  #slice(node: Node & { kind: 'slice' }, stats: StepStats): Value {
    const { samples, read } = statsOfSlice(this.#evaluate(node.of).stats, node, node.of)
    stats.samples.set(samples)
    stats.read.set(read)
    return { kind: 'vector', vector: this.#useSlices(node.of)[node.index]!.vector }
  }

  /** Uses a child's value as a list of slices. A value that is not sliced counts as one slice. */
  #useSlices(node: Node): readonly Slice[] {
    const value = this.#use(node)
    if (value.kind === 'sliced') return value.slices
    const operand = operandOf(value)
    return [{ grid: node.grid, vector: operand instanceof Float64Array ? toVector(operand, this.#context()) : operand }]
  }

  /** A range function over a subquery, such as `max_over_time(x[1h:1m])`. */
  #subqueryCall(node: Node & { kind: 'subqueryCall' }, stats: StepStats): Value {
    const params = node.params.map((param) => this.#useScalar(param, stats))
    const inner = this.#evaluate(node.of)
    mergeSubqueryRead(stats.read, node.grid, inner.stats.read, node.of.grid, node.offsetMs, node.call.rangeMs)
    mergeSubqueryUsed(stats.samples, node, inner.stats.samples)
    const slices = subqueryCall(
      node,
      params,
      this.#useSlices(node.of),
      this.#plan.features,
      this.#annotations,
      this.#budget,
    )
    return node.slices === null ? { kind: 'vector', vector: slices[0]!.vector } : { kind: 'sliced', slices }
  }

  /** A bare subquery, such as `x[1h:1m]`, as the result of an instant query. */
  #subquery(node: Node & { kind: 'subquery' }, stats: StepStats): Value {
    const inner = this.#evaluate(node.of)
    // All samples that the subquery has used or read count for the query's only step.
    if (stats.samples.length > 0) stats.samples[stats.samples.length - 1]! += sum(inner.stats.samples)
    mergeSubqueryRead(stats.read, node.grid, inner.stats.read, node.of.grid)

    let slices = this.#useSlices(node.of)
    if (this.#plan.features.delayedNameRemoval)
      slices = slices.map((slice) => ({ ...slice, vector: this.#removeFlaggedNames(removePendingNames(slice.vector)) }))
    return { kind: 'raw', series: samplesOfSlices(slices, this.#budget) }
  }

  #applySeriesOperation(node: Node, operation: SeriesOperation, stats: StepStats): Vector {
    const operands = childrenOf(node).map((child) => operandOf(this.#use(child, stats)))
    return applyOperation(operation, operands, { ...this.#context(), annotations: this.#annotations })
  }

  #aggregate(node: Node & { kind: 'aggregate' }, stats: StepStats): Value {
    const params = node.param === null ? null : this.#useScalar(node.param, stats)
    const input = this.#useVector(node.of, stats)
    return { kind: 'vector', vector: evaluateAggregation(node, input, params, this.#annotations, this.#budget) }
  }

  #call(node: Node & { kind: 'call' }, stats: StepStats): Value {
    const evaluate: ArgumentEvaluator = {
      scalar: (arg) => this.#useScalar(arg, stats),
      vector: (arg) => this.#useVector(arg, stats),
      value: (arg) => this.#use(arg, stats),
    }
    return evaluateCall(node, evaluate, this.#annotations, this.#context())
  }
}

/** Views of the steps of a slice in the statistics of the whole node. */
function statsOfSlice({ samples, read }: StepStats, { grid }: Node, whole: Node): StepStats {
  const first = firstStepOf(grid, whole.grid)
  return { samples: samples.subarray(first, first + grid.steps), read: read.subarray(first, first + grid.steps) }
}

function sum(numbers: Float64Array): number {
  let total = 0
  for (const number of numbers) total += number
  return total
}
