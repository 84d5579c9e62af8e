// Finds the expressions that have the same value at every step.
// Source of the rules: prometheus promql/engine.go preprocessExprHelper.
import type { Expr } from '../ast.ts'
import { sharedReference, type TimesOfQuery } from '../info-reference.ts'
import { traitsOf } from '../functions/signatures.ts'

export function withoutParens(expr: Expr): Expr {
  while (expr.kind === 'paren') expr = expr.expr
  return expr
}

/**
 * `invariant`: the expression has the same value at every step.
 * `wrap`: it should be evaluated only once, and its value repeated. This is false for numbers, where it saves nothing,
 * and for range vectors, where the function that takes them is wrapped instead.
 */
export type Invariance = Readonly<{ invariant: boolean; wrap: boolean }>

/** Remembers the result for each expression of one query. */
export class InvarianceFinder {
  readonly #known = new Map<Expr, Invariance>()
  readonly #times: TimesOfQuery
  constructor(times: TimesOfQuery) {
    this.#times = times
  }
  of(expr: Expr): Invariance {
    const known = this.#known.get(expr)
    if (known !== undefined) return known
    const found = this.#find(expr)
    this.#known.set(expr, found)
    return found
  }

  #find(expr: Expr): Invariance {
    switch (expr.kind) {
      case 'selector':
        return { invariant: expr.at !== null, wrap: expr.at !== null }
      case 'matrix':
        return { invariant: expr.selector.at !== null, wrap: false }
      case 'subquery':
        return { invariant: expr.at !== null, wrap: false }
      case 'aggregate': {
        const inner = this.of(expr.expr)
        const param = expr.param === null || this.of(expr.param).invariant
        return { invariant: inner.invariant && param, wrap: inner.wrap }
      }
      case 'binary': {
        const both = this.of(expr.left).invariant && this.of(expr.right).invariant
        return { invariant: both, wrap: both }
      }
      case 'call': {
        const traits = traitsOf(expr.func)
        // These functions are start(), end(), range() and step().
        if (traits.isOfQuery === true) return { invariant: true, wrap: false }
        const args = expr.args.map(withoutParens)
        // info() reads its info series at the time that all selectors of its argument share, or else at each step.
        if (expr.func === 'info') {
          const same = this.of(args[0]!).invariant && sharedReference(args[0]!, this.#times) !== null
          return { invariant: same, wrap: same }
        }
        const all = args.every((arg) => this.of(arg).invariant)
        // A function of the evaluation time varies, except timestamp() of a selector, which gives the sample's time.
        const safe =
          traits.dependsOnTime !== true || (expr.func === 'timestamp' && args.every((arg) => arg.kind === 'selector'))
        return { invariant: all && safe, wrap: all && safe }
      }
      case 'paren':
      case 'unary':
        return this.of(expr.expr)
      case 'string':
      case 'number':
        return { invariant: true, wrap: false }
    }
  }
}
