// Evaluates the functions that return a scalar, or that need a whole vector at once: absent, sort, histogram_quantile
// and similar ones. Functions of single series are in series-operations.ts, and range functions in functions/range.ts.
// A scalar is a Float64Array with a value for each step of the query.
import type { Annotations } from './annotations.ts'
import { histogramFraction, histogramQuantile, histogramQuantiles } from './functions/histogram.ts'
import { addInfo } from './functions/info.ts'
import {
  absentVector,
  evaluationTimes,
  floatFunction,
  sortByLabel,
  sortByValue,
  toScalar,
  toVector,
  type FunctionContext,
} from './functions/instant.ts'
import type { Value } from './node-value.ts'
import { maxOf, minOf } from './operators.ts'
import type { Node } from './plan/node.ts'
import { withDistinctSeries } from './series-operations.ts'
import { emptyVector, type Vector } from './vector.ts'

/** A call's `args` are its arguments other than strings. The string arguments are in `strings`. */
type CallNode = Node & { kind: 'call' }

/** Evaluates the arguments of a call. Each must be evaluated once, and in the order of the query. */
export type ArgumentEvaluator = Readonly<{
  scalar: (arg: Node) => Float64Array
  vector: (arg: Node) => Vector
  value: (arg: Node) => Value
}>

export function evaluateCall(
  node: CallNode,
  evaluate: ArgumentEvaluator,
  annotations: Annotations,
  context: FunctionContext,
): Value {
  const { func, args, grid } = node
  const { budget } = context
  if (func === 'scalar') return { kind: 'scalar', values: toScalar(evaluate.vector(args[0]!)) }
  if (func === 'pi') return { kind: 'scalar', values: budget.stepColumn(grid.steps).fill(Math.PI) }
  if (func === 'max_of' || func === 'min_of') {
    const [leftArg, rightArg] = args
    const left = evaluate.scalar(leftArg!)
    const right = evaluate.scalar(rightArg!)
    const pick = func === 'max_of' ? maxOf : minOf
    return { kind: 'scalar', values: left.map((value, step) => pick(value, right[step]!)) }
  }

  const vector = evaluateVectorCall(node, evaluate, annotations, context)
  return { kind: 'vector', vector: withDistinctSeries(vector, budget) }
}

function evaluateVectorCall(
  node: CallNode,
  evaluate: ArgumentEvaluator,
  annotations: Annotations,
  context: FunctionContext,
): Vector {
  const { func, args, strings, matchers, spans, grid } = node
  const { budget } = context
  // Positions in the query's text, to which warnings point. `argSpans` includes the string arguments
  const [callSpan, ...argSpans] = spans.list
  const timeOfStep = (step: number): number => grid.startMs + step * grid.stepMs

  if (func === 'vector') return toVector(evaluate.scalar(args[0]!), context)
  if (func === 'histogram_quantile') {
    const [phiArg, inputArg] = args
    const [phiSpan, inputSpan] = argSpans
    const phis = evaluate.scalar(phiArg!)
    const input = evaluate.vector(inputArg!)
    return histogramQuantile(phis, input, [phiSpan!, inputSpan!], timeOfStep, annotations, context)
  }
  if (func === 'histogram_fraction') {
    const [lowerArg, upperArg, inputArg] = args
    const [, , inputSpan] = argSpans
    const lower = evaluate.scalar(lowerArg!)
    const upper = evaluate.scalar(upperArg!)
    return histogramFraction(lower, upper, evaluate.vector(inputArg!), inputSpan!, annotations, context)
  }

  const [firstArg, ...laterArgs] = args
  const firstValue = evaluate.value(firstArg!)
  // If a calendar function such as hour() has no argument, the planner gives it the evaluation time as a scalar
  if (firstValue.kind === 'scalar') return toVector(firstValue.values.map(floatFunction(func)!), context)
  if (firstValue.kind !== 'vector') throw new Error(`BUG: ${func} of a ${firstValue.kind}`)

  const input = firstValue.vector
  switch (func) {
    case 'absent':
    case 'absent_over_time':
      return absentVector(input, matchers, budget)
    case 'sort':
    case 'sort_desc':
    case 'sort_by_label':
    case 'sort_by_label_desc':
      if (grid.steps > 1) annotations.sortInRange(callSpan!)
      return func === 'sort' || func === 'sort_desc'
        ? sortByValue(input, func === 'sort_desc', budget)
        : sortByLabel(input, strings, func === 'sort_by_label_desc', budget)
    case 'timestamp':
      return evaluationTimes(input, grid.startMs, grid.stepMs, context)
    case 'start_timestamp':
      // Only a plain selector has start times, and the shards evaluate that case
      return emptyVector(grid.steps)
    case 'info': {
      const [infoSeriesArg] = laterArgs
      return addInfo(input, evaluate.vector(infoSeriesArg!), matchers, context)
    }
    case 'histogram_quantiles': {
      const [label] = strings
      const [inputSpan, , ...phiSpans] = argSpans
      const quantiles = laterArgs.map(evaluate.scalar)
      return histogramQuantiles(input, label!, quantiles, [inputSpan!, ...phiSpans], timeOfStep, annotations, context)
    }
    default:
      throw new Error(`BUG: function ${func} is not implemented`)
  }
}
