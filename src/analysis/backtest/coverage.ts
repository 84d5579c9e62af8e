// Checks that there are samples for the time of a backtest, which replays alerting rules over the past. Otherwise a
// misspelt name, a short retention or a new recording rule would make an alerting rule look merely quiet.
import type { QueryDiagnosis } from '../../../protocols/http/diagnosis.ts'
import { messageOf } from '../../core/base/errors.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelPairs, labelsFrom, metricNameLabel, printLabels } from '../../core/model/labels.ts'
import type { Expr, PromqlFeatures } from '../../promql/ast.ts'
import { valueType } from '../../promql/check.ts'
import { printExpr } from '../../promql/print.ts'
import { readExpression, selectorsOf } from '../../alerting/rules/expression.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { usuallyEmpty } from '../../alerting/rules/selectors/needs.ts'
import type { BacktestBudget } from './allowance.ts'
import { instantAt, type Diagnose, type Grid, type Source } from './source.ts'

/** The backtested rules and time range. */
type Subject = Readonly<{ groups: readonly RuleGroup[]; startMs: number; endMs: number }>
/** `source` runs a query for up to a given number of series, and `diagnose` explains why a query is empty. */
type Server = Readonly<{ source: Source; diagnose?: Diagnose; features: PromqlFeatures }>
/** The first step at which a selector of a rule has samples. */
type Beginning = Readonly<{ rule: string; selector: string; firstMs: number }>

/** PromQL's default lookback. Each step sees the samples of this period, so closer steps would find no more. */
const lookbackMs = 5 * 60_000
const stepsMax = 10_000
/** The built-in rules read these, which only a target with a setting or a failure has. */
const optionalMetric = /^promhive_(target_\w+|(scrape|check)_cause)$/

export class Coverage {
  /**
   * Selectors that lack samples only because their recording rule has not run. A backtest does not evaluate such rules.
   */
  readonly unrecorded = new Set<string>()
  readonly #subject: Subject
  readonly #server: Server
  readonly #allowance: BacktestBudget
  /** The times (steps) at which selectors are checked for samples. */
  readonly #grid: Grid
  /** The cache of `#firstResultMs`, by query. */
  readonly #firstResults = new Map<string, number | null>()
  readonly #beginnings: Beginning[] = []
  /** Failed queries that `check` has yet to report. */
  readonly #failures: string[] = []

  constructor(subject: Subject, server: Server, allowance: BacktestBudget) {
    this.#subject = subject
    this.#server = server
    this.#allowance = allowance
    const { startMs, endMs } = subject
    const stepMs = Math.max(lookbackMs, Math.ceil((endMs - startMs) / stepsMax))
    // The last step is at the end. Each step looks back, so the first one is at least a whole step after the start.
    const steps = Math.max(1, Math.floor((endMs - startMs) / stepMs))
    this.#grid = { startMs: endMs - (steps - 1) * stepMs, endMs, stepMs }
  }

  /**
   * Returns a warning for each selector of a rule that has no samples. If there is no such warning, it checks whether
   * something else keeps the rule from firing. It also notes when each selector's samples begin, for `lateWarnings`.
   * @param mayBeEmpty whether an empty selector is intended, as in an `absent` that has fired.
   */
  async check(rule: string, expr: Expr, mayBeEmpty: boolean): Promise<string[]> {
    const warnings: string[] = []
    for (const [selector, name] of plainSelectors(expr)) {
      // Metrics such as ALERTS have series only while something is wrong
      if (usuallyEmpty.has(name) || optionalMetric.test(name)) continue
      const firstMs = await this.#firstResultMs(selector)
      if (firstMs !== null) {
        this.#beginnings.push({ rule, selector, firstMs })
      } else if (await this.#wouldBeRecorded(name, new Set())) {
        this.unrecorded.add(selector)
        warnings.push(`${rule}: ${selector} has no samples in this time. A backtest does not evaluate recording rules`)
      } else if (!mayBeEmpty) {
        const diagnosis = await this.#diagnose(selector)
        const explanation = diagnosis === null ? '' : `. ${diagnosis.message}`
        warnings.push(`${rule}: ${selector} has no samples in this time${explanation}`)
      }
    }
    for (const failure of this.#failures.splice(0)) warnings.push(`${rule}: ${failure}`)
    if (mayBeEmpty || warnings.length > 0) return warnings

    // The rule may still be unable to fire: its operands never match (`join`), or a range has too few samples (`range`)
    const diagnosis = await this.#diagnose(printExpr(expr))
    if (diagnosis?.cause !== 'join' && diagnosis?.cause !== 'range') return []
    // New series also have too few samples, but only for a moment. So the cause must hold at an earlier time too.
    const earlier = await this.#diagnose(printExpr(expr), this.#subject.endMs - lookbackMs)
    return earlier?.cause === diagnosis.cause ? [`${rule}: ${diagnosis.message}`] : []
  }

  /** Asks the server why an expression is empty. Errors give null, because a backtest is valid without the answer. */
  async #diagnose(expr: string, timeMs = this.#subject.endMs): Promise<QueryDiagnosis | null> {
    const diagnosis = await this.#server.diagnose?.(expr, timeMs).catch(() => null)
    // The message becomes a warning, and warnings have no final full stop
    return diagnosis ? { ...diagnosis, message: diagnosis.message.replace(/\.$/, '') } : null
  }

  /**
   * Warnings about the checked selectors whose samples begin late. A new server or a short retention gets one warning
   * for all of them.
   */
  lateWarnings(): string[] {
    const { startMs, endMs } = this.#subject
    const { stepMs } = this.#grid
    const describeCoverage = (firstMs: number): string =>
      `only in the last ${printDuration(endMs - firstMs + stepMs)} of ${printDuration(endMs - startMs)}`
    const describe = ({ rule, selector, firstMs }: Beginning): string =>
      `${rule}: ${selector} has samples ${describeCoverage(firstMs)}`

    const late = this.#beginnings.filter(({ firstMs }) => firstMs > this.#grid.startMs)
    const areAllLate = late.length === this.#beginnings.length
    if (late.length < 2 || !areAllLate) return late.map(describe)

    // One warning covers all selectors. A selector that begins even later than the others gets a separate one.
    const earliestMs = late.reduce((least, { firstMs }) => Math.min(least, firstMs), Infinity)
    // The first scrapes of different targets may fall into neighbouring steps
    const later = late.filter(({ firstMs }) => firstMs > earliestMs + stepMs)
    return [
      `All metrics of these rules have samples ${describeCoverage(earliestMs)}. Choose a shorter time range`,
      ...later.map(describe),
    ]
  }

  /**
   * Whether the metric `name` is missing only because its recording rule has not run. That is so if the rule has stored
   * nothing, and either its expression has results, or one of its inputs is missing for the same reason.
   * @param visited the names that were checked already, to end cycles
   */
  async #wouldBeRecorded(name: string, visited: Set<string>): Promise<boolean> {
    if (visited.has(name)) return false
    visited.add(name)
    for (const rule of this.#subject.groups.flatMap(({ rules }) => rules)) {
      if (rule.kind !== 'record' || rule.name !== name) continue
      const outputSelector = printLabels(labelsFrom([...labelPairs(rule.labels), [metricNameLabel, name]]))
      if ((await this.#firstResultMs(outputSelector)) !== null) continue

      const { expr } = readExpression(rule.expr, this.#server.features)
      // A scalar always has a result, and `#firstResultMs` cannot query it, because `group()` needs a vector
      if (valueType(expr) === 'scalar') return true
      if ((await this.#firstResultMs(printExpr(expr))) !== null) return true

      for (const [selector, inputName] of plainSelectors(expr)) {
        const isInputMissing = (await this.#firstResultMs(selector)) === null
        if (isInputMissing && (await this.#wouldBeRecorded(inputName, visited))) return true
      }
    }
    return false
  }

  /** The first step at which a query has a result; null if there is none. */
  async #firstResultMs(query: string): Promise<number | null> {
    const cached = this.#firstResults.get(query)
    if (cached !== undefined) return cached

    // Lets other work run, and throws if the backtest has timed out or was canceled
    await this.#allowance.pace()

    // `group()` reduces the result to one series
    const seriesMax = 1
    const firstIn = (grid: Grid): Promise<number | undefined> =>
      this.#server.source(`group(${query})`, grid, seriesMax).then(
        ([series]) => series?.timesMs[0],
        (thrown: unknown) => {
          // The replay is valid without the answer. So report the failure, and assume samples from the start, which
          // avoids further warnings about this query.
          this.#failures.push(`cannot check whether ${query} has samples: ${messageOf(thrown)}`)
          return grid.startMs
        },
      )
    // Most selectors have samples from the start, which spares the query over the whole range
    const firstMs = (await firstIn(instantAt(this.#grid.startMs))) ?? (await firstIn(this.#grid)) ?? null
    this.#firstResults.set(query, firstMs)
    return firstMs
  }
}

/** The text of each selector without its modifiers, with its metric name. */
function plainSelectors(expr: Expr): Map<string, string> {
  const plain = { offset: null, at: null, anchored: false, smoothed: false }
  return new Map(selectorsOf(expr).map((selector) => [printExpr({ ...selector, ...plain }), selector.name]))
}
