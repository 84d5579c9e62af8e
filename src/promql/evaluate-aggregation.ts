// Evaluates an aggregation that the shards have not computed: checks its parameter, and calls its implementation.
import { formatFloatG } from '../core/model/number-text.ts'
import { aggregateVector, isAccumulated } from './aggregate-result.ts'
import type { Annotations } from './annotations.ts'
import { executionError, type Budget } from './budget.ts'
import type { Node } from './plan/node.ts'
import { countValues, groupQuantile, keepExtremes, keepFirst, keepRatio } from './ranking.ts'
import { emptyVector, type Vector } from './vector.ts'

/** The k of topk, bottomk and limitk must lie strictly between −2⁶³ and the largest float below 2⁶³. */
const int64LowerLimit = -9223372036854775808
const int64UpperLimit = 9223372036854774784
const ratioMax = 1

/** @param params the scalar parameter, such as k or φ, at each step; null if the aggregation has none. */
export function evaluateAggregation(
  node: Node & { kind: 'aggregate' },
  input: Vector,
  params: Float64Array | null,
  annotations: Annotations,
  budget: Budget,
): Vector {
  const { op, grouping, without, spans, label } = node
  // Positions in the query's text, to which warnings point
  const [span, exprSpan, paramSpan] = spans.list
  const aggregation = { op, grouping, without, span: span!, exprSpan: exprSpan! }
  if (isAccumulated(op)) return aggregateVector(op, input, grouping, without, exprSpan!, annotations, budget)
  if (op === 'count_values') return countValues(input, aggregation, label, budget)

  // All other aggregations have a scalar parameter
  const paramByStep = params!
  const { min, max, hasNaN } = valueRange(paramByStep)

  if (op === 'topk' || op === 'bottomk' || op === 'limitk') {
    if (max < 1) return emptyVector(input.steps)
    if (hasNaN) throw executionError('Parameter value is NaN')
    if (min <= int64LowerLimit) throw executionError(`Scalar value ${formatFloatG(min)} underflows int64`)
    if (max >= int64UpperLimit) throw executionError(`Scalar value ${formatFloatG(max)} overflows int64`)
    if (op === 'limitk') return keepFirst(input, aggregation, paramByStep, budget)
    return keepExtremes(input, aggregation, paramByStep, annotations, budget)
  }

  if (op === 'limit_ratio') {
    if (max === 0 && min === 0) return emptyVector(input.steps)
    if (hasNaN) throw executionError('Ratio value is NaN')
    if (max > ratioMax) annotations.invalidRatio(max, ratioMax, paramSpan!)
    if (min < -ratioMax) annotations.invalidRatio(min, -ratioMax, paramSpan!)
    return keepRatio(input, paramByStep, budget)
  }

  // Only `quantile` remains
  if (hasNaN) annotations.invalidQuantile(NaN, paramSpan!)
  if (max > 1) annotations.invalidQuantile(max, paramSpan!)
  if (min < 0) annotations.invalidQuantile(min, paramSpan!)
  return groupQuantile(input, aggregation, paramByStep, annotations, budget)
}

function valueRange(values: Float64Array): { min: number; max: number; hasNaN: boolean } {
  let max = -Number.MAX_VALUE
  let min = Number.MAX_VALUE
  let hasNaN = false
  for (const value of values) {
    max = Math.max(max, value)
    min = Math.min(min, value)
    hasNaN ||= Number.isNaN(value)
  }
  return { min, max, hasNaN }
}
