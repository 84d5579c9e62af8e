// Finds the expressions that have the same value at every step.
// Source of the rules: prometheus promql/engine.go preprocessExprHelper.
import type { Call, Expr } from '../ast.ts'
import { sharedReference, type TimesOfQuery } from '../info-reference.ts'
import { traitsOf } from '../functions/signatures.ts'

export function withoutParens(expr: Expr): Expr {
  while (expr.kind === 'paren') expr = expr.expr
  return expr
}

export type Invariance = Readonly<{
  /** Whether the expression has the same value at every step. */
  isInvariant: boolean
  /**
   * Whether an invariant expression should be evaluated only once, and its value repeated. False for numbers, where
   * that saves nothing, and for range vectors, where the function that takes them is evaluated once instead.
   */
  isWorthEvaluatingOnce: boolean
}>

/** Remembers the result for each expression of one query. */
export class InvarianceFinder {
  readonly #cache = new Map<Expr, Invariance>()
  readonly #times: TimesOfQuery

  constructor(times: TimesOfQuery) {
    this.#times = times
  }

  of(expr: Expr): Invariance {
    const cached = this.#cache.get(expr)
    if (cached !== undefined) return cached
    const found = this.#find(expr)
    this.#cache.set(expr, found)
    return found
  }

  #find(expr: Expr): Invariance {
    switch (expr.kind) {
      case 'selector': {
        // `at` is the `@` modifier
        const isInvariant = expr.at !== null
        return { isInvariant, isWorthEvaluatingOnce: isInvariant }
      }
      case 'matrix':
        return { isInvariant: expr.selector.at !== null, isWorthEvaluatingOnce: false }
      case 'subquery':
        return { isInvariant: expr.at !== null, isWorthEvaluatingOnce: false }
      case 'aggregate': {
        const { isInvariant, isWorthEvaluatingOnce } = this.of(expr.expr)
        const isParamInvariant = expr.param === null || this.of(expr.param).isInvariant
        return { isInvariant: isInvariant && isParamInvariant, isWorthEvaluatingOnce }
      }
      case 'binary': {
        const isInvariant = this.of(expr.left).isInvariant && this.of(expr.right).isInvariant
        return { isInvariant, isWorthEvaluatingOnce: isInvariant }
      }
      case 'call':
        return this.#findForCall(expr)
      case 'paren':
      case 'unary':
        return this.of(expr.expr)
      case 'string':
      case 'number':
        return { isInvariant: true, isWorthEvaluatingOnce: false }
    }
  }

  #findForCall(call: Call): Invariance {
    const traits = traitsOf(call.func)
    // These functions are start(), end(), range() and step().
    if (traits.isOfQuery === true) return { isInvariant: true, isWorthEvaluatingOnce: false }

    const args = call.args.map(withoutParens)
    // info() reads its info series at the time that all selectors of its argument share, or else at each step.
    if (call.func === 'info') {
      const vector = args[0]!
      const isInvariant = this.of(vector).isInvariant && sharedReference(vector, this.#times) !== null
      return { isInvariant, isWorthEvaluatingOnce: isInvariant }
    }

    const areArgsInvariant = args.every((arg) => this.of(arg).isInvariant)
    // A function of the evaluation time varies, except timestamp() of a selector, which gives the sample's time.
    const givesSampleTime = call.func === 'timestamp' && args.every((arg) => arg.kind === 'selector')
    const usesEvaluationTime = traits.dependsOnTime === true && !givesSampleTime
    const isInvariant = areArgsInvariant && !usesEvaluationTime
    return { isInvariant, isWorthEvaluatingOnce: isInvariant }
  }
}
