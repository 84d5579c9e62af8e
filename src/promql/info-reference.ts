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
  let differ = false

  /**
   * @returns whether the expression has a selector.
   * @param around the subqueries that enclose it, the outermost first.
   */
  const visit = (part: Expr, around: readonly Subquery[]): boolean => {
    const type = valueType(part)
    if (type !== 'vector' && type !== 'matrix') return false
    if (part.kind === 'selector') {
      const found = referenceOf(part, around, times)
      if (shared === null) shared = found
      else if (shared.fixed !== found.fixed || shared.ms !== found.ms) differ = true
      return true
    }
    let hasSelector = false
    const within = part.kind === 'subquery' ? [...around, part] : around
    for (const child of partsOf(part)) if (visit(child, within)) hasSelector = true
    if (!hasSelector) differ = true // it depends on the evaluation time, so no other time may be used
    return hasSelector
  }

  visit(expr, [])
  return differ ? null : shared
}

function referenceOf(
  selector: Expr & { kind: 'selector' },
  around: readonly Subquery[],
  times: TimesOfQuery,
): Reference {
  let { at } = selector
  let offsetMs = selector.offset === null ? 0 : times.durationMs(selector.offset)
  // The subqueries around it shift its time, up to the first one with an @
  for (let i = around.length - 1; at === null && i >= 0; i--) {
    const { offset } = around[i]!
    if (offset !== null) offsetMs += times.durationMs(offset)
    at = around[i]!.at
  }
  return at === null ? { fixed: false, ms: offsetMs } : { fixed: true, ms: times.atMs(at) - offsetMs }
}

/** The second argument of `info` selects labels, not series. */
function partsOf(expr: Expr): readonly Expr[] {
  return expr.kind === 'call' && expr.func === 'info' ? expr.args.slice(0, 1) : childrenOf(expr)
}
