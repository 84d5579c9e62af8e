// Describes which samples an expression reads, and how its result changes if some of them are missing. See gap-effects.ts.
import type { Binary, DurationExpr, Expr, VectorSelector } from '../promql/ast.ts'
import { childrenOf, nodesOf } from '../promql/walk.ts'

/**
 * Which samples of its window a function needs:
 *   any    one is enough                                 newest   the last two
 *   ends   also the first, because it extrapolates       all      each one adds to the result
 */
export type Need = 'any' | 'newest' | 'ends' | 'all'

/** A selector or a subquery. */
export type Input = Readonly<{
  /** Identifies it in its expression. */
  position: number
  /** '' unless the selector names one. */
  metric: string
  /** The values that the selector requires of labels. */
  equal: ReadonlyMap<string, string>
  offsetMs: number
  /** Null for an instant selector. */
  rangeMs: number | null
  need: Need
}>

/** How missing samples can change a result, as bits. `affected` means that it lacks some. */
export const bias = { lower: 1, higher: 2, moreSeries: 4, affected: 8 } as const

/** No two selectors or subqueries end at the same character. */
const positionOf = ({ span }: Expr): number => span.to

const needs: Readonly<Record<string, Need>> = {
  rate: 'ends', increase: 'ends', delta: 'ends', sum_over_time: 'all', count_over_time: 'all', changes: 'all', resets: 'all',
} // prettier-ignore
const needOf = (func: string): Need => needs[func] ?? (func.endsWith('_over_time') ? 'any' : 'newest')

/** Calculated durations are rare, and count as none. */
export const msOf = (duration: DurationExpr | null): number => (duration?.kind === 'constant' ? duration.ms : 0)

export function inputsOf(root: Expr): Input[] {
  // An expression such as `time() - last_success` changes as its samples age
  const needsFresh = nodesOf(root).some((node) => node.kind === 'call' && node.func === 'time')
  const inputs: Input[] = []
  const add = (selector: VectorSelector, offsetMs: number, rangeMs: number | null, need: Need): void => {
    inputs.push({
      position: positionOf(selector),
      metric: selector.name,
      equal: new Map(selector.matchers.filter(({ kind }) => kind === '=').map(({ name, value }) => [name, value])),
      offsetMs: offsetMs + msOf(selector.offset),
      rangeMs,
      need: needsFresh && need === 'any' ? 'newest' : need,
    })
  }
  const visit = (expr: Expr, offsetMs: number, need: Need): void => {
    if (expr.kind === 'selector') return add(expr, offsetMs, null, 'any')
    if (expr.kind === 'matrix') return add(expr.selector, offsetMs, msOf(expr.range), need)
    const count = inputs.length
    const innerMs = offsetMs + (expr.kind === 'subquery' ? msOf(expr.offset) : 0)
    for (const child of childrenOf(expr)) visit(child, innerMs, expr.kind === 'call' ? needOf(expr.func) : need)
    if (expr.kind === 'subquery' && inputs.length > count)
      inputs.push({ position: positionOf(expr), metric: '', equal: new Map(), offsetMs: innerMs, rangeMs: msOf(expr.range), need })
  }
  visit(root, 0, 'any')
  return inputs
}

/** Values are assumed to be positive. @param ofInput gives the bias of the input at a position; 0 if it lacks no samples. */
export function biasOf(expr: Expr, ofInput: (position: number) => number): number {
  if (expr.kind === 'selector') return ofInput(positionOf(expr))
  if (expr.kind === 'binary') return biasOfBinary(expr, biasOf(expr.left, ofInput), biasOf(expr.right, ofInput))
  const inner = childrenOf(expr).reduce((bits, child) => bits | biasOf(child, ofInput), 0)
  if (expr.kind === 'subquery') return inner | ofInput(positionOf(expr))
  // Compared with an outdated sample, the time seems too late
  if (expr.kind === 'call' && expr.func === 'time') return bias.higher
  if (expr.kind === 'unary') return expr.op === '-' ? reversed(inner) : inner
  if ((inner & bias.affected) === 0) return inner
  if (expr.kind === 'aggregate') return expr.op === 'sum' || expr.op === 'count' ? inner | bias.lower : inner
  if (expr.kind !== 'call') return inner
  if (expr.func === 'absent' || expr.func === 'absent_over_time') return bias.moreSeries | bias.affected
  // All buckets of a histogram lack the same samples
  if (expr.func === 'histogram_quantile' || expr.func === 'histogram_fraction') return withoutValues(inner)
  return expr.func in needs ? inner | bias.lower : inner
}

const withoutValues = (bits: number): number => bits & (bias.moreSeries | bias.affected)

function biasOfBinary({ op, right: rightExpr }: Binary, left: number, right: number): number {
  const difference = left | reversed(right)
  const isAffected = (difference & bias.affected) !== 0
  const moreSeriesIf = (bits: number): number => left | withoutValues(right) | (isAffected && difference & bits ? bias.moreSeries : 0)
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
      return left === right && (left & bias.higher) === 0 ? withoutValues(left) : difference
    case 'and':
      return left | withoutValues(right)
    case 'or':
      // The right side is a comparison of its own, or a default such as `vector(0)`
      return left | right | (left & bias.affected && !isComparison(rightExpr) ? bias.lower : 0)
    case 'unless':
      return left | (right & bias.affected ? bias.moreSeries | bias.affected : 0)
    default:
      return left | right
  }
}

const isComparison = (expr: Expr): boolean => nodesOf(expr).some((node) => node.kind === 'binary' && /^[<>=!]/.test(node.op))

function reversed(bits: number): number {
  return withoutValues(bits) | (bits & bias.lower ? bias.higher : 0) | (bits & bias.higher ? bias.lower : 0)
}
