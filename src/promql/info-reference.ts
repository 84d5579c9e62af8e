// Finds the time at which info() looks for info series.
// It is that of the selectors in its first argument, if all of them use the same time.
// Source: prometheus promql/info.go infoSelectTimestampAndOffset.
import type { AtModifier, DurationExpr, Expr, Subquery } from './ast.ts'
import { valueType } from './check.ts'
import { childrenOf } from './walk.ts'

/** `fixed`: always looks at the time `ms` (`@`). Otherwise looks `ms` before the evaluation time (`offset`). */
export type Reference = Readonly<{ fixed: boolean; ms: number }>

export type TimesOfQuery = Readonly<{
  durationMs: (duration: DurationExpr) => number
  atMs: (at: AtModifier) => number
}>

/**
 * The time that all selectors of an expression use; null if they differ, or if a part of the expression has no
 * selector.
 */
export function sharedReference(expr: Expr, times: TimesOfQuery): Reference | null {
  let shared: Reference | null = null
  let hasConflict = false

  /**
   * @returns whether the expression has a selector.
   * @param subqueries the subqueries that enclose it, the outermost first.
   */
  const visit = (part: Expr, subqueries: readonly Subquery[]): boolean => {
    const type = valueType(part)
    if (type !== 'vector' && type !== 'matrix') return false
    if (part.kind === 'selector') {
      const reference = referenceOf(part, subqueries, times)
      if (shared === null) shared = reference
      else if (shared.fixed !== reference.fixed || shared.ms !== reference.ms) hasConflict = true
      return true
    }

    let hasSelector = false
    const childSubqueries = part.kind === 'subquery' ? [...subqueries, part] : subqueries
    for (const child of seriesChildren(part)) if (visit(child, childSubqueries)) hasSelector = true
    // A part without a selector, such as vector(1), depends on the evaluation time, so no other time may be used
    if (!hasSelector) hasConflict = true
    return hasSelector
  }

  visit(expr, [])
  return hasConflict ? null : shared
}

function referenceOf(
  selector: Expr & { kind: 'selector' },
  subqueries: readonly Subquery[],
  times: TimesOfQuery,
): Reference {
  let { at } = selector
  let offsetMs = selector.offset === null ? 0 : times.durationMs(selector.offset)
  // Enclosing subqueries shift the selector's time, from the innermost up to the first one with an @
  for (let i = subqueries.length - 1; at === null && i >= 0; i--) {
    const { offset } = subqueries[i]!
    if (offset !== null) offsetMs += times.durationMs(offset)
    at = subqueries[i]!.at
  }
  return at === null ? { fixed: false, ms: offsetMs } : { fixed: true, ms: times.atMs(at) - offsetMs }
}

/** The children of a node, except for the second argument of `info`, which selects labels and not series. */
function seriesChildren(expr: Expr): readonly Expr[] {
  return expr.kind === 'call' && expr.func === 'info' ? expr.args.slice(0, 1) : childrenOf(expr)
}
