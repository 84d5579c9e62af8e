// Runs one alerting rule over past evaluation times ("slots"), with the class that a server uses. Records the periods
// in which its alerts were active, and what it would have sent to the Alertmanager.
import { validityOf } from '../../../actors/rule-group/outgoing-alert.ts'
import type { AlertPeriod, RuleBacktest } from '../../../protocols/http/backtest.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { backtestLimits } from '../../core/base/limits.ts'
import { pathOf } from '../../core/base/url-path.ts'
import { forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import { labelsKey, labelsToObject, onlyLabels, type Labels } from '../../core/model/labels.ts'
import { formatSampleValue } from '../../core/model/number-text.ts'
import { AlertingRule, type Alert, type AlertEvaluation } from '../../alerting/rules/alerting-rule.ts'
import type { Expression } from '../../alerting/rules/expression.ts'
import type { AlertingRuleOptions, RuleGroup } from '../../alerting/rules/options.ts'
import type { QueryVector } from '../../alerting/rules/querying.ts'
import { labelsMap } from '../../alerting/template/alert-template.ts'
import { defaultExpandLimits, type ExpandLimits } from '../../alerting/template/expand.ts'
import { BacktestRefusal, type BacktestBudget } from './allowance.ts'
import { slotResults, vectorsByStep, type SlotResult } from './slot-results.ts'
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
  /** The replayed rule, or the name of another rule. It is only compared, to find the postings of the same rule. */
  readonly rule: ScheduledRule | string
  readonly atMs: number
  readonly labels: Labels
  readonly startsAtMs: number
  endsAtMs: number
}

/** A span of time in which an alert was active. `firedAtMs` and `endedAtMs` are null until it has fired or ended. */
type Period = { -readonly [K in keyof AlertPeriod]: AlertPeriod[K] }

/** These limits are lower than for rule files, because everybody with read access may run a backtest. */
const templateLimits: ExpandLimits = {
  ...defaultExpandLimits,
  outputMax: 16 << 10,
  resultMax: 16 << 10,
  stepsMax: 100_000,
  // The queries that one template may run
  questionsMax: 10,
  timeoutMs: 10_000,
}
/** Annotations are expanded only for this many of the alerts that fire. */
const annotatedMax = 1_000

export class RuleReplay {
  /** What the rule would have sent to the Alertmanager, sorted by time. */
  readonly postings: Posting[] = []
  /**
   * The rule with only the annotations that set its durations. The others affect neither state nor routing, and
   * expanding them at every evaluation would take most of the time.
   */
  readonly alerting: AlertingRule
  /** The first error of a template; null if there was none. */
  templateProblem: string | null = null
  readonly #rule: ScheduledRule
  readonly #settings: ReplaySettings
  readonly #source: Source
  /** Limits time and memory. `pace` lets other work run, and `endWait` notes that a query has returned. */
  readonly #allowance: BacktestBudget
  readonly #evaluation: Omit<AlertEvaluation, 'timeMs'>
  /** All alerts so far, by the key of their labels. */
  readonly #alerts = new Map<string, Readonly<{ labels: Labels; periods: Period[] }>>()
  /** The current period of each active alert. */
  readonly #activePeriods = new Map<Alert, Period>()
  /** The last posting of each firing alert, which `#post` extends. */
  readonly #lastPosting = new Map<Labels, Posting>()
  #evaluations = 0
  /** The number of periods that have got their value and annotations. */
  #annotatedCount = 0
  #failures: RuleBacktest['failures'] = null

  constructor(rule: ScheduledRule, settings: ReplaySettings, source: Source, allowance: BacktestBudget) {
    this.#rule = rule
    this.#settings = settings
    this.#source = source
    this.#allowance = allowance
    const timing = new Set([forAnnotation, ruleAnnotations.keepFiringFor, ruleAnnotations.staysPending])
    const annotations = onlyLabels(rule.options.annotations, timing)
    this.alerting = new AlertingRule({ ...rule.options, annotations }, rule.group.labels)
    this.#evaluation = {
      queryOffsetMs: rule.queryOffsetMs,
      // This setting applies only to partial results, such as when a shard is missing. A backtest has none.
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
    const queryGrid = { ...slots, startMs: slots.startMs - queryOffsetMs, endMs: slots.endMs - queryOffsetMs }
    for await (const results of slotResults(expression, queryGrid, this.#source)) {
      this.#allowance.endWait()
      await this.#allowance.pace()
      for (const result of results) {
        const slotMs = slots.startMs + this.#evaluations * slots.stepMs
        this.#evaluations++
        // An empty result changes nothing while the rule has no alerts
        const isEmpty = result.problem === null && result.value.labels.length === 0
        if (isEmpty && this.alerting.active.size === 0) continue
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
    if (problem !== null) return this.#countFailure(problem, slotMs)
    try {
      await this.alerting.evaluate(vector, { ...this.#evaluation, timeMs: slotMs })
    } catch (thrown) {
      return this.#countFailure(evaluationFailure(thrown), slotMs)
    }

    const fired = this.#updatePeriods(slotMs)
    if (fired.length > 0 && this.#annotatedCount < annotatedMax) await this.#annotate(fired, vector, slotMs)
    for (const alert of this.alerting.takeUnsent(slotMs, this.#settings.resendDelayMs, this.#rule.slots.stepMs))
      this.#post(alert, slotMs)
  }

  #countFailure(message: string, slotMs: number): void {
    const failures = this.#failures ?? { count: 0, firstAtMs: slotMs, message }
    this.#failures = { ...failures, count: failures.count + 1 }
    if (this.#failures.count > backtestLimits.failuresMax)
      throw new BacktestRefusal(
        `${this.#rule.options.name}, which fails more than ${backtestLimits.failuresMax} times: ${failures.message}`,
      )
  }

  /** Begins and ends periods after an evaluation. Returns the alerts that have begun to fire. */
  #updatePeriods(slotMs: number): Alert[] {
    const fired: Alert[] = []
    let continued = 0
    for (const [key, alert] of this.alerting.active) {
      if (alert.state === 'inactive') continue
      continued++
      const period = this.#activePeriods.get(alert) ?? this.#beginPeriod(key, alert)
      if (period.firedAtMs === null && alert.state === 'firing') fired.push(alert)
      period.firedAtMs = alert.firedAtMs
    }

    // If all periods continue, none has to be ended
    if (continued === this.#activePeriods.size) return fired
    for (const [alert, period] of this.#activePeriods) {
      // The rule may have dropped the alert, or replaced it by a new one with the same labels
      const isStillActive = alert.state !== 'inactive' && this.alerting.active.get(labelsKey(alert.labels)) === alert
      if (isStillActive) continue
      period.endedAtMs = slotMs
      this.#activePeriods.delete(alert)
      this.#lastPosting.delete(alert.labels)
    }
    return fired
  }

  #beginPeriod(key: string, alert: Alert): Period {
    const { labels, activeAtMs } = alert
    const period = { activeAtMs, firedAtMs: null, endedAtMs: null }
    this.#allowance.countPeriod()
    if (!this.#alerts.has(key)) {
      this.#allowance.countText(labels)
      this.#alerts.set(key, { labels, periods: [] })
    }
    this.#alerts.get(key)!.periods.push(period)
    this.#activePeriods.set(alert, period)
    return period
  }

  /**
   * Adds the value and the annotations to the periods of alerts that have begun to fire. For that, it evaluates the
   * rule with its annotations, over only the series that have the values of these alerts.
   */
  async #annotate(fired: readonly Alert[], { labels, values }: QueryVector, slotMs: number): Promise<void> {
    const firedValues = new Set(fired.map(({ value }) => value))
    const vector = {
      labels: labels.filter((_, i) => firedValues.has(values[i]!)),
      values: values.filter((value) => firedValues.has(value)),
      warnings: [],
    }
    const annotatedRule = new AlertingRule(this.#rule.options, this.#rule.group.labels)
    await annotatedRule.evaluate(vector, { ...this.#evaluation, timeMs: slotMs })

    for (const alert of fired.slice(0, annotatedMax - this.#annotatedCount)) {
      const annotations = annotatedRule.active.get(labelsKey(alert.labels))?.annotations ?? []
      this.#allowance.countText(annotations)
      this.#annotatedCount++
      Object.assign(this.#activePeriods.get(alert)!, {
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
      const grid = instantAt(timeMs)
      const found = await this.#source(expr, grid, backtestLimits.seriesMax + 1)
      if (found.length > backtestLimits.seriesMax)
        throw new BacktestRefusal(`a query of more than ${backtestLimits.seriesMax} series`)
      const steps = 1
      const [vector] = vectorsByStep(found, grid.startMs, grid.stepMs, steps)
      return vector!
    } finally {
      this.#allowance.endWait()
    }
  }
}
