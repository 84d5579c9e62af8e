// The PromQL engine.
//
//   text ─parse─▶ syntax tree ─plan─▶ plan ─leaves─▶ runLeaf on each shard ─results─▶ Evaluation ─▶ QueryResult
//
// A plan is a graph of nodes and a list of leaves. Each node has its own evaluation times, because subqueries have
// theirs. A leaf is a selector with the work that can be done for each of its series next to the data: lookback or a
// range function, operators with scalars, functions of single series, and aggregations that can be divided (sum, avg,
// min, max, count, group, topk, bottomk). With several shards, further nodes are pushed down with a leaf while the
// query runs, such as label_replace and joins (leaf-schedule.ts).
// Leaves and their results are plain data in typed columns, so they can be sent to other threads.
// `packLeafResult` makes sure that label strings are not copied for each series.
//
// A vector has n series × K steps in one Float64Array, and a byte for each cell that says whether it has a sample.
// Native histograms are stored beside it, only where there are any. Short-lived series are evaluated in slices
// (plan/slicing.ts). Functions are loops over columns: nothing is allocated for each sample, and no node is evaluated
// step by step.
//
// Invariants:
//   - A leaf's result depends only on the leaf and the source. Merging the results of several sources gives the result
//     of one source with all their series, except for the last bits of floating-point sums.
//   - Floats are computed in Prometheus' order of operations. Texts of errors and annotations are those of Prometheus.
//   - Memory that grows with the data is reserved with the budget before it is allocated.
//   - Every loop that grows with the data reports to the budget. So cancelling takes milliseconds, and long work pauses
//     for other work.
import type { SeriesSource } from '../core/model/samples.ts'
import type { Budget } from './budget.ts'
import { Evaluation } from './evaluate.ts'
import { leafSteps, type LeafResult } from './leaf/leaf.ts'
import { isWorthNarrowing, narrowableSeries, type Narrowing } from './narrowing.ts'
import type { Plan } from './plan/node.ts'
import { surveyedSliceCount, surveyLeaves, withoutStop } from './plan/slicing.ts'
import type { QueryResult } from './result.ts'
import { finishSteps, type Steps } from '../core/base/steps.ts'

export { Annotations } from './annotations.ts'
export { Budget, type BudgetOptions } from './budget.ts'
export { Evaluation, type QueryCost } from './evaluate.ts'
export { LeafSchedule } from './leaf-schedule.ts'
export { narrowableSeries, Narrowing } from './narrowing.ts'
export { pushdownSteps, type ExtendedLeaf } from './leaf/pushdown.ts'
export { sampledLeaves } from './cost.ts'
export { withoutSteps, type HiddenSteps } from './hidden-steps.ts'
export { leafSteps, runLeaf, type Leaf, type LeafResult } from './leaf/leaf.ts'
export { columnBuffers, packLeafResult, unpackedBytes, unpackLeafResult, type PackedLeafResult } from './leaf/pack.ts'
export { plan, type PlanOptions } from './plan/plan.ts'
export type { Plan } from './plan/node.ts'
export {
  matrixSeries,
  vectorSamplesOf,
  type QueryResult,
  type QueryStats,
  type QueryValue,
  type VectorSample,
} from './result.ts'

/** Runs a whole query in this thread over one source. */
export function runQuery(plan: Plan, source: SeriesSource, budget: Budget): QueryResult {
  const evaluation = new Evaluation(plan, budget)
  finishSteps(leavesSteps(plan, evaluation, source, budget))
  return evaluation.result()
}

/**
 * Runs all leaves over one source, with pauses. Usually returns null: the evaluation can then compute the result. If
 * the series are short-lived, it returns a number instead: the caller must divide the query's time into that many
 * slices, and start again.
 * @param narrowing restricts selectors to the series that the query can use (narrowing.ts); null leaves them unchanged.
 */
export function* leavesSteps(
  plan: Plan,
  evaluation: Evaluation,
  source: SeriesSource,
  budget: Budget,
  narrowing: Narrowing | null = null,
): Steps<number | null> {
  const provided = new Set<number>()
  let isSurveyed = false

  function* runSteps(indexes: readonly number[]): Steps<number | null> {
    for (const index of indexes) {
      if (provided.has(index)) continue
      let leaf = evaluation.leaf(index)

      // To narrow one side of a join, the leaves of its other side must run first
      const seriesCount = narrowing?.allows(index) === true ? narrowableSeries(leaf, source, budget) : null
      if (narrowing !== null && seriesCount !== null && isWorthNarrowing(seriesCount)) {
        const sliceCount = yield* runSteps(narrowing.leavesBefore(index))
        if (sliceCount !== null) return sliceCount
        leaf = yield* narrowing.narrowSteps(index, leaf, seriesCount)
      }

      let result = yield* leafSteps(isSurveyed ? withoutStop(leaf) : leaf, source, budget, { isOnlySource: true })

      // The leaf has stopped early, because its series are short-lived and would leave most cells empty. A survey reads
      // some series of each leaf, to decide whether to divide the query's time into slices. If not, the leaf runs
      // again, and no further leaf stops.
      if (result.sparsity !== undefined) {
        evaluation.settleMemory()
        const surveys: LeafResult[] = []
        for (const survey of surveyLeaves(plan)) surveys.push(yield* leafSteps(survey, source, budget))
        const sliceCount = surveyedSliceCount(plan, result.sparsity, surveys, budget)
        if (sliceCount > 1) return sliceCount

        isSurveyed = true
        result = yield* leafSteps(withoutStop(leaf), source, budget, { isOnlySource: true })
      }

      evaluation.provide(index, [result])
      // Corrects the query's memory reservation to what its values really take.
      evaluation.settleMemory({ isReserved: true })
      provided.add(index)
    }
    return null
  }

  return yield* runSteps(plan.stages.flat())
}
