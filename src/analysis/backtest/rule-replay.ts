// Runs one alerting rule over past evaluation times ("slots"), with the class that a server uses. Records the periods
// in which its alerts were active, and what it would have sent to the Alertmanager.
import { validityOf } from '../../../actors/rule-group/outgoing-alert.ts'
import type { AlertPeriod, RuleBacktest } from '../../../protocols/http/backtest.ts'
import { backtestLimits } from '../../core/base/limits.ts'
import { pathOf } from '../../core/base/url-path.ts'
import { labelsKey, labelsToObject, type Labels } from '../../core/model/labels.ts'
import { formatSampleValue } from '../../core/model/number-text.ts'
import { AlertingRule, type Alert, type AlertEvaluation } from '../../alerting/rules/alerting-rule.ts'
import type { Expression } from '../../alerting/rules/expression.ts'
import type { AlertingRuleOptions, RuleGroup } from '../../alerting/rules/options.ts'
import type { QueryVector } from '../../alerting/rules/querying.ts'
import { labelsMap } from '../../alerting/template/alert-template.ts'
import { defaultExpandLimits, type ExpandLimits } from '../../alerting/template/expand.ts'
import { BacktestRefusal, type Allowance } from './allowance.ts'
import { slotResults, vectorsOf, type SlotResult } from './slot-results.ts'
import { evaluationFailure, instantAt, type Grid, type Source } from './source.ts'

/** The settings of the server on which the rules would have run. */
export type ReplaySettings = Readonly<{ externalLabels: Labels; externalUrl: string; resendDelayMs: number }>

export type ScheduledRule = Readonly<{
  group: RuleGroup
  options: AlertingRuleOptions
  expression: Expression
  /** The evaluation times. Queries are `queryOffsetMs` earlier. */
  slots: Grid
  queryOffsetMs: number
}>

/** An alert as it was sent to the Alertmanager at `atMs`. The alerts of one `rule` and time are sent in one request. */
export type Posting = {
  /** Only compared by identity, to find the postings of the same rule. */
  readonly rule: unknown
  readonly atMs: number
  readonly labels: Labels
  readonly startsAtMs: number
  endsAtMs: number
}

/** One time in which an alert was active. `firedAtMs` and `endedAtMs` are null until it has fired or ended. */
type Period = { -readonly [K in keyof AlertPeriod]: AlertPeriod[K] }

/** These limits are lower than for rule files, because everybody with read access may run a backtest. */
const templateLimits: ExpandLimits = {
  ...defaultExpandLimits,
  outputMax: 16 << 10,
  resultMax: 16 << 10,
  stepsMax: 100_000,
  questionsMax: 10,
  timeoutMs: 10_000,
}
/** Annotations are expanded only for this many of the alerts that fire. */
const describedMax = 1_000

export class RuleReplay {
  /** What the rule would have sent to the Alertmanager, sorted by time. */
  readonly postings: Posting[] = []
  /**
   * The rule without its annotations. They affect neither state nor routing, and expanding them at every evaluation
   * would take most of the time.
   */
  readonly alerting: AlertingRule
  /** The first error of a template; null if there was none. */
  templateProblem: string | null = null
  readonly #rule: ScheduledRule
  readonly #settings: ReplaySettings
  readonly #source: Source
  /** Limits time and memory. `pace` lets other work run, and `resumed` notes that a wait has ended. */
  readonly #allowance: Allowance
  readonly #evaluation: Omit<AlertEvaluation, 'timeMs'>
  /** All alerts so far, by the key of their labels. */
  readonly #alerts = new Map<string, Readonly<{ labels: Labels; periods: Period[] }>>()
  /** The current period of each active alert. */
  readonly #active = new Map<Alert, Period>()
  /** The last posting of each firing alert, which `#post` extends. */
  readonly #lastPosting = new Map<Labels, Posting>()
  #evaluations = 0
  /** The number of periods that have got their value and annotations. */
  #described = 0
  #failures: RuleBacktest['failures'] = null

  constructor(rule: ScheduledRule, settings: ReplaySettings, source: Source, allowance: Allowance) {
    this.#rule = rule
    this.#settings = settings
    this.#source = source
    this.#allowance = allowance
    this.alerting = new AlertingRule({ ...rule.options, annotations: [] }, rule.group.labels)
    this.#evaluation = {
      queryOffsetMs: rule.queryOffsetMs,
      // Matters only for results that lack samples, and those of a backtest never do
      isSureWhereSeen: false,
      limit: rule.group.limit,
      externalLabels: labelsMap(settings.externalLabels),
      externalUrl: settings.externalUrl,
      pathPrefix: pathOf(settings.externalUrl),
      query: (expr, timeMs) => this.#templateQuery(expr, timeMs),
      signal: new AbortController().signal,
      monotonicMs: allowance.monotonicMs,
      templateLimits,
      expanded: (failure) => {
        this.templateProblem ??= failure
        allowance.checkBlocking()
      },
    }
  }

  async run(): Promise<RuleBacktest> {
    const { group, options, expression, slots, queryOffsetMs } = this.#rule
    const queries = { ...slots, startMs: slots.startMs - queryOffsetMs, endMs: slots.endMs - queryOffsetMs }
    for await (const results of slotResults(expression, queries, this.#source)) {
      this.#allowance.resumed()
      await this.#allowance.pace()
      for (const result of results) {
        const slotMs = slots.startMs + this.#evaluations++ * slots.stepMs
        const isIdle = result.problem === null && result.value.labels.length === 0 && this.alerting.active.size === 0
        if (isIdle) continue
        await this.#evaluate(result, slotMs)
        await this.#allowance.pace()
      }
    }
    return {
      group: group.name,
      name: options.name,
      intervalMs: slots.stepMs,
      evaluations: this.#evaluations,
      failures: this.#failures,
      alerts: Array.from(this.#alerts.values(), ({ labels, periods }) => ({ labels: labelsToObject(labels), periods })),
    }
  }

  async #evaluate({ value: vector, problem }: SlotResult, slotMs: number): Promise<void> {
    if (problem !== null) return this.#fail(problem, slotMs)
    try {
      await this.alerting.evaluate(vector, { ...this.#evaluation, timeMs: slotMs })
    } catch (thrown) {
      return this.#fail(evaluationFailure(thrown), slotMs)
    }
    const fired = this.#followPeriods(slotMs)
    if (fired.length > 0 && this.#described < describedMax) await this.#describe(fired, vector, slotMs)
    for (const alert of this.alerting.takeUnsent(slotMs, this.#settings.resendDelayMs, this.#rule.slots.stepMs))
      this.#post(alert, slotMs)
  }

  #fail(message: string, slotMs: number): void {
    const before = this.#failures ?? { count: 0, firstAtMs: slotMs, message }
    this.#failures = { ...before, count: before.count + 1 }
    if (this.#failures.count > backtestLimits.failuresMax)
      throw new BacktestRefusal(
        `${this.#rule.options.name}, which fails more than ${backtestLimits.failuresMax} times: ${before.message}`,
      )
  }

  /** Begins and ends periods after an evaluation. Returns the alerts that have begun to fire. */
  #followPeriods(slotMs: number): Alert[] {
    const fired: Alert[] = []
    let continued = 0
    for (const [key, alert] of this.alerting.active) {
      if (alert.state === 'inactive') continue
      continued++
      const period = this.#active.get(alert) ?? this.#begin(key, alert)
      if (period.firedAtMs === null && alert.state === 'firing') fired.push(alert)
      period.firedAtMs = alert.firedAtMs
    }
    // All periods continue, so none has to be ended
    if (continued === this.#active.size) return fired
    for (const [alert, period] of this.#active) {
      if (alert.state !== 'inactive' && this.alerting.active.get(labelsKey(alert.labels)) === alert) continue
      period.endedAtMs = slotMs
      this.#active.delete(alert)
      this.#lastPosting.delete(alert.labels)
    }
    return fired
  }

  #begin(key: string, alert: Alert): Period {
    const { labels, activeAtMs } = alert
    const period = { activeAtMs, firedAtMs: null, endedAtMs: null }
    this.#allowance.keepPeriod()
    if (!this.#alerts.has(key)) {
      this.#allowance.keepText(labels)
      this.#alerts.set(key, { labels, periods: [] })
    }
    this.#alerts.get(key)!.periods.push(period)
    this.#active.set(alert, period)
    return period
  }

  /**
   * Adds the value and the annotations to the periods of alerts that have begun to fire. For that, it evaluates the
   * rule with its annotations, over only the series that have the values of these alerts.
   */
  async #describe(fired: readonly Alert[], { labels, values }: QueryVector, slotMs: number): Promise<void> {
    const wanted = new Set(fired.map(({ value }) => value))
    const vector = {
      labels: labels.filter((_, i) => wanted.has(values[i]!)),
      values: values.filter((value) => wanted.has(value)),
      warnings: [],
    }
    const whole = new AlertingRule(this.#rule.options, this.#rule.group.labels)
    await whole.evaluate(vector, { ...this.#evaluation, timeMs: slotMs })
    for (const alert of fired.slice(0, describedMax - this.#described)) {
      const annotations = whole.active.get(labelsKey(alert.labels))?.annotations ?? []
      this.#allowance.keepText(annotations)
      this.#described++
      Object.assign(this.#active.get(alert)!, {
        value: formatSampleValue(alert.value),
        annotations: labelsToObject(annotations),
      })
    }
  }

  /**
   * Records an alert that is sent. Sending a firing alert again only extends its validity, so the earlier posting is
   * extended instead.
   */
  #post(alert: Alert, atMs: number): void {
    const { startsAtMs, endsAtMs } = validityOf(alert)
    const last = alert.state === 'firing' ? this.#lastPosting.get(alert.labels) : undefined
    if (last !== undefined && last.endsAtMs > atMs) {
      last.endsAtMs = endsAtMs
      return
    }
    const posting = {
      rule: this.#rule,
      atMs,
      labels: this.#alerts.get(labelsKey(alert.labels))!.labels,
      startsAtMs,
      endsAtMs,
    }
    this.postings.push(posting)
    if (alert.state === 'firing') this.#lastPosting.set(alert.labels, posting)
  }

  async #templateQuery(expr: string, timeMs: number): Promise<QueryVector> {
    try {
      await this.#allowance.pace()
      const found = await this.#source(expr, instantAt(timeMs), backtestLimits.seriesMax + 1)
      if (found.length > backtestLimits.seriesMax)
        throw new BacktestRefusal(`a query of more than ${backtestLimits.seriesMax} series`)
      // The result of an instant query: a step of 0 ms, and one step
      return vectorsOf(found, timeMs, 0, 1)[0]!
    } finally {
      this.#allowance.resumed()
    }
  }
}
