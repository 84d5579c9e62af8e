// Checks that there are samples for the time of a backtest. Otherwise a misspelt name, a short retention or a new recording rule would
// make an alerting rule look merely quiet.
import { printDuration } from '../model/duration.ts'
import { labelPairs, labelsFrom, metricNameLabel, printLabels } from '../model/labels.ts'
import type { Expr, PromqlFeatures } from '../promql/ast.ts'
import { printExpr } from '../promql/print.ts'
import { readExpression, selectorsOf } from '../rules/expression.ts'
import type { RuleGroup } from '../rules/options.ts'
import type { Allowance } from './allowance.ts'
import { instantAt, type Grid, type Source } from './source.ts'

type Subject = Readonly<{ groups: readonly RuleGroup[]; startMs: number; endMs: number }>
type Server = Readonly<{ source: Source; features: PromqlFeatures }>

const lookbackMs = 5 * 60_000
const stepsMax = 10_000

export class Coverage {
  /** Selectors without samples whose recording rules, which a backtest does not evaluate, would have had results. */
  readonly unrecorded = new Set<string>()
  readonly #subject: Subject
  readonly #server: Server
  readonly #allowance: Allowance
  readonly #grid: Grid
  readonly #firstResults = new Map<string, number>()

  constructor(subject: Subject, server: Server, allowance: Allowance) {
    this.#subject = subject
    this.#server = server
    this.#allowance = allowance
    const { startMs, endMs } = subject
    const stepMs = Math.max(lookbackMs, Math.ceil((endMs - startMs) / stepsMax))
    // Each step looks back, so the first one is a whole step after the start
    this.#grid = { startMs: endMs - Math.max(0, Math.floor((endMs - startMs) / stepMs) - 1) * stepMs, endMs, stepMs }
  }

  /** Returns warnings about the selectors of a rule. If it has alerts, an empty selector is usually meant, as in `absent`. */
  async check(expr: Expr, hasAlerts: boolean): Promise<string[]> {
    const { startMs, endMs } = this.#subject
    const warnings: string[] = []
    for (const [selector, name] of plainSelectors(expr)) {
      const firstMs = await this.#firstResultMs(selector)
      if (firstMs <= this.#grid.startMs) continue
      if (firstMs !== Infinity) {
        const covered = printDuration(endMs - firstMs + this.#grid.stepMs)
        warnings.push(`${selector} has samples only in the last ${covered} of ${printDuration(endMs - startMs)}`)
      } else if (await this.#wouldBeRecorded(name, new Set())) {
        this.unrecorded.add(selector)
        warnings.push(`${selector} has no samples in this time. A backtest does not evaluate recording rules`)
      } else if (!hasAlerts) warnings.push(`${selector} has no samples in this time`)
    }
    return warnings
  }

  /** Whether a recording rule of this name has no stored samples, although it or an unrecorded input of it has results. */
  async #wouldBeRecorded(name: string, visited: Set<string>): Promise<boolean> {
    if (visited.has(name)) return false
    visited.add(name)
    for (const rule of this.#subject.groups.flatMap(({ rules }) => rules)) {
      if (rule.kind !== 'record' || rule.name !== name) continue
      if ((await this.#firstResultMs(printLabels(labelsFrom([...labelPairs(rule.labels), [metricNameLabel, name]])))) !== Infinity) continue
      const { expr } = readExpression(rule.expr, this.#server.features)
      if ((await this.#firstResultMs(printExpr(expr))) !== Infinity) return true
      for (const [selector, input] of plainSelectors(expr))
        if ((await this.#firstResultMs(selector)) === Infinity && (await this.#wouldBeRecorded(input, visited))) return true
    }
    return false
  }

  /** The first step at which a query has a result; Infinity if there is none. */
  async #firstResultMs(query: string): Promise<number> {
    const known = this.#firstResults.get(query)
    if (known !== undefined) return known
    await this.#allowance.pace()
    const firstIn = (grid: Grid): Promise<number | undefined> =>
      this.#server.source(`group(${query})`, grid, 1).then(
        ([series]) => series?.timesMs[0],
        // This fails for a scalar, and for too many series. Neither is empty
        () => grid.startMs,
      )
    // Most selectors have samples from the start, which spares the query over the whole range
    const firstMs = (await firstIn(instantAt(this.#grid.startMs))) ?? (await firstIn(this.#grid)) ?? Infinity
    this.#firstResults.set(query, firstMs)
    return firstMs
  }
}

/** The text of each selector without its modifiers, with its metric name. */
function plainSelectors(expr: Expr): Map<string, string> {
  const plain = { offset: null, at: null, anchored: false, smoothed: false }
  return new Map(selectorsOf(expr).map((selector) => [printExpr({ ...selector, ...plain }), selector.name]))
}
