// Describes which samples an expression reads, and how its result changes if some of them are missing. See gap-effects.ts.
import type { Binary, DurationExpr, Expr, VectorSelector } from '../promql/ast.ts'
import { childrenOf, nodesOf } from '../promql/walk.ts'

/**
 * Which samples of its window a function needs:
 *   any    one is enough                                 newest   the last two
 *   ends   also the first, because it extrapolates       all      each one adds to the result
 */
export type Need = 'any' | 'newest' | 'ends' | 'all'

/** A selector or a subquery. `metric` and `job` are '' unless the selector names them. `rangeMs` is null for an instant selector. */
export type Input = Readonly<{ metric: string; job: string; offsetMs: number; rangeMs: number | null; need: Need }>

/** How missing samples can change a result, as bits. */
export const bias = { lower: 1, higher: 2, moreSeries: 4 } as const

const needs: Readonly<Record<string, Need>> = {
  rate: 'ends', increase: 'ends', delta: 'ends', sum_over_time: 'all', count_over_time: 'all', changes: 'all', resets: 'all',
} // prettier-ignore
const needOf = (func: string): Need => needs[func] ?? (func.endsWith('_over_time') ? 'any' : 'newest')

/** Calculated durations are rare, and count as none. */
const msOf = (duration: DurationExpr | null): number => (duration?.kind === 'constant' ? duration.ms : 0)

export function inputsOf(root: Expr): Input[] {
  // An expression such as `time() - last_success` changes as its samples age
  const needsFresh = nodesOf(root).some((node) => node.kind === 'call' && node.func === 'time')
  const inputs: Input[] = []
  const add = ({ name, matchers, offset }: VectorSelector, offsetMs: number, rangeMs: number | null, need: Need): void => {
    const job = matchers.find((matcher) => matcher.name === 'job' && matcher.kind === '=')?.value ?? ''
    inputs.push({ metric: name, job, offsetMs: offsetMs + msOf(offset), rangeMs, need: needsFresh && need === 'any' ? 'newest' : need })
  }
  const visit = (expr: Expr, offsetMs: number, need: Need): void => {
    if (expr.kind === 'selector') return add(expr, offsetMs, null, 'any')
    if (expr.kind === 'matrix') return add(expr.selector, offsetMs, msOf(expr.range), need)
    const count = inputs.length
    const innerMs = offsetMs + (expr.kind === 'subquery' ? msOf(expr.offset) : 0)
    for (const child of childrenOf(expr)) visit(child, innerMs, expr.kind === 'call' ? needOf(expr.func) : need)
    if (expr.kind === 'subquery' && inputs.length > count)
      inputs.push({ metric: '', job: '', offsetMs: innerMs, rangeMs: msOf(expr.range), need })
  }
  visit(root, 0, 'any')
  return inputs
}

/** Values are assumed to be positive. @param recorded gives the bias of the rules that record a metric. */
export function biasOf(expr: Expr, recorded: (metric: string) => number): number {
  if (expr.kind === 'selector') return recorded(expr.name)
  if (expr.kind === 'binary') return biasOfBinary(expr, biasOf(expr.left, recorded), biasOf(expr.right, recorded))
  const inner = childrenOf(expr).reduce((bits, child) => bits | biasOf(child, recorded), 0)
  if (expr.kind === 'unary') return expr.op === '-' ? reversed(inner) : inner
  if (expr.kind === 'aggregate') return expr.op === 'sum' || expr.op === 'count' ? inner | bias.lower : inner
  if (expr.kind !== 'call') return inner
  if (expr.func === 'absent' || expr.func === 'absent_over_time') return bias.moreSeries
  if (expr.func === 'time') return bias.higher
  // All buckets of a histogram lack the same samples
  if (expr.func === 'histogram_quantile' || expr.func === 'histogram_fraction') return inner & bias.moreSeries
  return expr.func in needs ? inner | bias.lower : inner
}

function biasOfBinary({ op, right: rightExpr }: Binary, left: number, right: number): number {
  const difference = left | reversed(right)
  const moreSeriesIf = (bits: number): number => left | ((difference & (bits | bias.moreSeries)) === 0 ? 0 : bias.moreSeries)
  switch (op) {
    case '>':
    case '>=':
      return moreSeriesIf(bias.higher)
    case '<':
    case '<=':
      return moreSeriesIf(bias.lower)
    case '==':
    case '!=':
      return moreSeriesIf(bias.lower | bias.higher)
    case '-':
      return difference
    case '/':
      // In a ratio such as that of errors to requests, both sides lack the same samples
      return left === right && left !== (bias.lower | bias.higher) ? left & bias.moreSeries : difference
    case 'and':
      return left | (right & bias.moreSeries)
    case 'or':
      // The right side is a comparison of its own, or a default such as `vector(0)`
      return left | right | (isComparison(rightExpr) ? 0 : bias.lower)
    case 'unless':
      return left | bias.moreSeries
    default:
      return left | right
  }
}

const isComparison = (expr: Expr): boolean => nodesOf(expr).some((node) => node.kind === 'binary' && /^[<>=!]/.test(node.op))

function reversed(bits: number): number {
  return (bits & bias.moreSeries) | (bits & bias.lower ? bias.higher : 0) | (bits & bias.higher ? bias.lower : 0)
}
