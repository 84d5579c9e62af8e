// Explains why an expression has no result, for panels, the query page and backtests. It queries the parts of the
// expression to find the innermost empty one. If that part is a selector, it gets the same diagnosis as in a rule.
import type { QueryDiagnosis } from '../../../protocols/http/diagnosis.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Binary, Expr, VectorSelector } from '../../promql/ast.ts'
import { valueType } from '../../promql/check.ts'
import { printExpr, printOperator } from '../../promql/print.ts'
import { childrenOf } from '../../promql/walk.ts'
import { msOf } from '../../alerting/rules/selectors/needs.ts'
import { diagnose, selectorText } from '../../alerting/rules/selectors/diagnosis.ts'
import type { Selector, StoredSeries } from '../../alerting/rules/selectors/stored-series.ts'

export type EmptyResultDependencies = Readonly<{
  timeMs: number
  /**
   * Runs an instant query at `timeMs`, and returns its first value. Rejects if some samples cannot be read, because
   * their series would seem not to exist.
   */
  valueOf: (query: string) => Promise<number | undefined>
  /** Reads the series as they are stored now, regardless of `timeMs`. */
  stored: StoredSeries
  /** Removes the matchers of labels that queries see, but that are not stored. */
  asStored: (selector: Selector) => Selector
}>

const queriesMax = 40
const significantDigits = 6
const comparisons = new Set(['==', '!=', '>', '<', '>=', '<='])
/** Functions that have no result for a single sample. */
const needTwoSamples = new Set([
  'rate',
  'irate',
  'increase',
  'delta',
  'idelta',
  'deriv',
  'predict_linear',
  'double_exponential_smoothing',
])

const returnsSeries = (expr: Expr): boolean => ['vector', 'matrix'].includes(valueType(expr))
const filterDiagnosis = (message: string): QueryDiagnosis => ({ cause: 'filter', message })
const printRounded = (value = NaN): string => String(Number(value.toPrecision(significantDigits)))

/** If `expr` is empty although its inputs have series: the range that has too few samples, if that can be the cause. */
function rangeNeedingSamples(expr: Expr, inputs: readonly Expr[]): Expr | undefined {
  if (valueType(expr) === 'matrix') return expr
  return expr.kind === 'call' && needTwoSamples.has(expr.func) ? inputs[0] : undefined
}

/** Create an instance for each request, because it limits the total number of its queries. */
export class EmptyResult {
  readonly #deps: EmptyResultDependencies
  #queryCount = 0

  constructor(deps: EmptyResultDependencies) {
    this.#deps = deps
  }

  /** Null if the expression has a result. */
  async explain(expr: Expr): Promise<QueryDiagnosis | null> {
    if (expr.kind === 'paren') return this.explain(expr.expr)
    if (!returnsSeries(expr)) return null
    const seriesCount = await this.#aggregate('count', expr)
    if (seriesCount !== undefined) return null
    if (expr.kind === 'selector') return this.#explainSelector(expr)

    const inputs = expr.kind === 'matrix' ? [expr.selector] : childrenOf(expr).filter(returnsSeries)
    for (const input of inputs) {
      const inner = await this.explain(input)
      if (inner !== null) return inner
    }

    // All inputs have series, so this operation is the cause
    if (expr.kind === 'binary') return this.#explainBinary(expr, inputs)
    const range = rangeNeedingSamples(expr, inputs)
    if (range !== undefined)
      return {
        cause: 'range',
        message: `${printExpr(range)} has too few samples. A range should cover at least two scrapes.`,
      }

    const operation = expr.kind === 'call' ? expr.func : printExpr(expr)
    return filterDiagnosis(`All its selectors have series, but ${operation} returns none.`)
  }

  async #explainSelector({ matchers, offset }: VectorSelector): Promise<QueryDiagnosis> {
    const { stored, timeMs, asStored } = this.#deps
    const selector = asStored(matchers)
    const text = selectorText(selector)
    // Whether a series had a sample within the lookback before now. `diagnose` explains a selector without one
    const isCurrent = await stored.isCurrent(selector)
    const { message, lastSampleMs } = isCurrent
      ? { message: `${text} has ended.`, lastSampleMs: await stored.lastSampleMs(selector) }
      : await diagnose(stored, selector)

    const existsNow = isCurrent && (await stored.existsAt(selector, stored.nowMs))
    const hasLaterSamples = existsNow || (await stored.hasSamples(selector, timeMs - msOf(offset) + 1))
    if (hasLaterSamples)
      return { cause: 'selector', message: `${text} has no sample at this time, but has later ones.` }
    return { cause: 'selector', message, ...(lastSampleMs !== null && { lastSampleMs }) }
  }

  /** @param inputs the operands that are vectors. All of them have series. */
  async #explainBinary(expr: Binary, inputs: readonly Expr[]): Promise<QueryDiagnosis> {
    const operator = printOperator(expr)
    if (expr.op === 'unless')
      return filterDiagnosis(`Every series on the left of ${operator} has a match on the right, which removes it.`)

    // A vector is compared with a scalar
    if (inputs.length === 1) {
      const vector = inputs[0]!
      const [count, min, max] = await Promise.all(['count', 'min', 'max'].map((op) => this.#aggregate(op, vector)))
      const low = printRounded(min)
      const high = printRounded(max)
      const values = low === high ? `the value is ${low}` : `values are from ${low} to ${high}`
      const condition =
        vector === expr.left ? `${operator} ${printExpr(expr.right)}` : `${printExpr(expr.left)} ${operator}`
      return filterDiagnosis(`${printExpr(vector)} has ${count} series, and none passes ${condition}: ${values}.`)
    }

    // With `bool`, a comparison keeps every pair of matching series, so a result shows that there are such pairs
    if (comparisons.has(expr.op)) {
      const pairCount = await this.#aggregate('count', { ...expr, returnBool: true })
      if (pairCount !== undefined)
        return filterDiagnosis(`Both sides of ${operator} have matching series, but the comparison holds for none.`)
    }

    const message = `Both sides of ${operator} have series, but no two with the same labels. on (…) or ignoring (…) says which labels count.`
    return { cause: expr.op === 'and' ? 'filter' : 'join', message }
  }

  /** Queries `op(expr)`. Undefined if the expression has no series. */
  async #aggregate(op: string, expr: Expr): Promise<number | undefined> {
    this.#queryCount++
    if (this.#queryCount > queriesMax)
      throw new PromhiveError('TOO_LARGE', `cannot examine more than ${queriesMax} parts of an expression`)

    const vector = valueType(expr) === 'matrix' ? `last_over_time(${printExpr(expr)})` : printExpr(expr)
    return this.#deps.valueOf(`${op}(${vector})`)
  }
}
