import { appendAll } from '../base/append-all.ts'
import { PromhiveError, messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { Span } from '../base/span.ts'
import { pathOf } from '../base/url-path.ts'
import { resolvedRetentionMs, type Alert, type AlertEvaluation, type AlertingRule, type SentAlert } from './alerting-rule.ts'
import type { RuleEnvironment } from './environment.ts'
import type { Expression } from './expression.ts'
import { endLeftSeries } from './left-series.ts'
import { continueAlerts, moveSlotsMax } from './moved-alerts.ts'
import type { RuleGroup } from './options.ts'
import type { QueryOrigin, QueryVector } from './querying.ts'
import { recordSamples } from './recording-rule.ts'
import { alertMatchers, lastWrittenMs, recordedMatchers, restoreEnded, restoreRule } from './restore.ts'
import { alertsFromSeries, heldUntilMs, type Resumption } from './resume.ts'
import { limitProblems, openRules, ruleIdentity, statusOf, type Rule } from './rule-state.ts'
import type { RuleSamples } from './samples.ts'
import type { RuleGroupStatus } from '../../protocols/bus/status.ts'
import { writeStale, type WrittenSeries } from './written-series.ts'
import { belongsTo, restrictedTo } from './owner.ts'
import { GroupQueries } from './group-queries.ts'
import { GroupWrites } from './group-writes.ts'

/** `file;name`: identifies a group in metrics, paging and reloads. */
export function groupKey(group: Readonly<{ file: string; name: string }>): string {
  return `${group.file};${group.name}`
}

/**
 * If the wall clock moves by more than this against the monotonic one, it was set, or the machine slept.
 * Time synchronization causes smaller moves.
 */
const clockSetMs = 10_000
/** How late samples of an older slot may be written after those of newer slots, when one node takes over from another. */
const lateMsMax = 600_000

/** One evaluation of a group. `samples` counts those of its rules. */
type Evaluation = Readonly<{ slotMs: number; sampleMs: number; queries: GroupQueries; spans: Map<Rule, Span | null> }> & { samples: number }
type RuleResult = Readonly<{ samples: RuleSamples; lacks: QueryVector['lacks'] }>

/**
 * The rules of one group with their state. `evaluate` runs one slot; the actor that owns this object decides when.
 * Evaluations must not overlap.
 * Source: prometheus rules/group.go.
 */
export class GroupState {
  readonly options: RuleGroup
  readonly intervalMs: number
  readonly key: string
  /** Whether `for` state is to be restored after the second evaluation. */
  shouldRestore: boolean
  /** See GroupWork in actors/rule-group/machine.ts. */
  canCatchUp = false
  readonly #environment: RuleEnvironment
  readonly #rules: readonly Rule[]
  readonly #writes: GroupWrites
  readonly #logger: Logger
  #stale: WrittenSeries[] = []
  #evaluationMs = 0
  #lastEvaluationMs = 0
  /** By how much the wall clock was ahead of the monotonic one at the last evaluation; null before the first. */
  #clockLeadMs: number | null = null
  /** The last slot for which a rule was evaluated. */
  #slotMs = Infinity
  /** The slot after which `restore` was first called. The wait from then on does not count as missed evaluations. */
  #restoreSlotMs: number | null = null
  #stopped = false
  readonly #abort = new AbortController()

  /** @param expressions of the rules, if they have been parsed already. */
  constructor(
    options: RuleGroup,
    intervalMs: number,
    shouldRestore: boolean,
    environment: RuleEnvironment,
    expressions?: readonly Expression[],
  ) {
    this.options = options
    this.intervalMs = intervalMs
    this.key = groupKey(options)
    this.shouldRestore = shouldRestore
    this.#environment = restrictedTo(options.owner, environment)
    this.#logger = environment.logger.child({ file: options.file, group: options.name })
    this.#rules = openRules(options, shouldRestore, environment, expressions)
    for (const rule of this.#rules) rule.hasLeftSeries = shouldRestore && environment.isMoving !== undefined
    this.#writes = new GroupWrites(environment.monotonicMs, environment.after)
    environment.metrics.addGroup(this.key, options.rules.length, intervalMs)
  }

  /** Runs every rule for the slot. Never rejects: a failure becomes the health of its rule. */
  async evaluate(slotMs: number): Promise<void> {
    const { metrics, nowMs, monotonicMs } = this.#environment
    if (this.#isPaused) return this.#keepAlerts(slotMs)
    metrics.iterations.labels(this.key).inc()
    const startMs = nowMs()
    const started = monotonicMs()
    this.#followClock(startMs - started)
    const samples = await this.#evaluateRules(slotMs)
    if (samples !== null) {
      metrics.groupSamples.labels(this.key).set(samples)
      await this.#writeStale(slotMs)
      for (const rule of this.#rules) if (rule.lacksAlerts) await this.#restoreEnded(rule, nowMs()).catch(() => {})
    }
    this.#evaluationMs = monotonicMs() - started
    this.canCatchUp ||= this.#evaluationMs < this.intervalMs / 2
    this.#lastEvaluationMs = startMs
    const seconds = this.#evaluationMs / 1000
    metrics.observeGroup(seconds)
    metrics.groupLastDuration.labels(this.key).set(seconds)
    metrics.groupLastEvaluation.labels(this.key).set(startMs / 1000)
    metrics.groupLastRuleDurationSum.labels(this.key).set(this.#rules.reduce((sum, rule) => sum + rule.evaluationMs, 0) / 1000)
  }

  /** After a start or a takeover, a paused group is evaluated until its alerts are known again. */
  get #isPaused(): boolean {
    return !this.shouldRestore && this.#lastEvaluationMs > 0 && (this.#environment.pausedUntilMs?.(this.options) ?? 0) > 0
  }

  /**
   * Takes the place of an evaluation while the group is paused.
   * Alerts stay as they are, and are sent again, because Alertmanagers would take them for resolved.
   */
  async #keepAlerts(slotMs: number): Promise<void> {
    const { appender, flags, nowMs } = this.#environment
    for (const rule of this.#rules) {
      const { alerting, written } = rule
      if (alerting === null || this.#stopped) continue
      const samples = alerting.keep(slotMs)
      this.#send(rule, alerting.takeUnsent(slotMs, flags.resendDelayMs, this.intervalMs, nowMs()))
      try {
        await written.write(samples, slotMs - this.#queryOffsetMs(), appender, 0)
      } catch (thrown) {
        this.#logger.warn(
          { name: alerting.options.name, err: messageOf(thrown) },
          'The state of alerts of a paused group cannot be written',
        )
      }
    }
  }

  /**
   * Keeps alerts firing while evaluations are late because they wait for samples.
   * Those of a rule that fails for another reason expire, as on a lone node.
   */
  sendExpiring(): void {
    const { flags, nowMs } = this.#environment
    for (const rule of this.#stopped ? [] : this.#rules)
      if (!rule.isBroken) this.#send(rule, rule.alerting?.takeExpiring(nowMs(), flags.resendDelayMs, this.intervalMs) ?? [])
  }

  /** Continues the alerts that another node has sent. @param firing gives those of a rule, which is named as for `onAlertsSent`. */
  inherit(firing: (rule: string) => readonly SentAlert[]): void {
    // Resources in different namespaces may have the same names
    const isOwn = ({ labels }: SentAlert): boolean => belongsTo(this.options.owner, labels)
    for (const rule of this.#rules) rule.alerting?.inherit(firing(this.#nameOf(rule)).filter(isOwn))
  }

  #nameOf(rule: Rule): string {
    return `${this.#rules.indexOf(rule)};${rule.options.name}`
  }

  /** Unlike the rule's position, this stays the same when the group is edited before a restart. */
  #resumptionKey(rule: Rule): string | undefined {
    return this.#environment.resumption?.ruleKey(this.options, JSON.stringify([rule.options.name, rule.labels, rule.namesakes]))
  }

  /** Called before every evaluation, because the only node that knows of an alert may return at any time. */
  async #resume(rule: Rule, alerting: AlertingRule, resumption: Resumption, slotMs: number): Promise<void> {
    let alerts = resumption.firing(this.#resumptionKey(rule)!)
    if (resumption.lacksAlerts && rule.shouldResume) {
      await this.#writes.settle()
      const found = await alertsFromSeries(alerting, rule.query, this.#alertEvaluation(rule, slotMs), this.#environment).catch(() => null)
      rule.shouldResume = found === null
      alerts = alerts.concat(found ?? [])
    }
    // A time in the future is from a wrong clock, and must not keep an alert firing
    const nowMs = this.#environment.nowMs()
    alerts = alerts.map((alert) => (alert.seenAtMs > nowMs ? { ...alert, seenAtMs: 0 } : alert))
    const timing = { intervalMs: this.intervalMs, reachMs: rule.reachMs, queryOffsetMs: this.#queryOffsetMs() }
    alerting.resume(alerts, (alert) => heldUntilMs(alert, timing, resumption, this.#environment.flags))
  }

  #send(rule: Rule, alerts: readonly Alert[]): void {
    if (alerts.length === 0) return
    this.#environment.notify(rule.query, alerts, this.#resumptionKey(rule))
    this.#environment.onAlertsSent?.(this.options, this.#nameOf(rule), alerts)
  }

  #followClock(leadMs: number): void {
    const byMs = Math.round(leadMs - (this.#clockLeadMs ?? leadMs))
    this.#clockLeadMs = leadMs
    if (Math.abs(byMs) < clockSetMs) return
    this.#logger.warn({ seconds: byMs / 1000 }, 'The clock was set: the durations of alerts are not affected')
    for (const rule of this.#rules) {
      rule.lackedMs += byMs
      rule.alerting?.clockWasSet(byMs)
    }
  }

  missed(iterations: number): void {
    const { metrics } = this.#environment
    metrics.iterationsMissed.labels(this.key).inc(iterations)
    metrics.iterations.labels(this.key).inc(iterations)
  }

  /** @returns how many samples the rules gave; null if the group was stopped meanwhile. */
  async #evaluateRules(slotMs: number): Promise<number | null> {
    const { batch, batchCostMax = 0, flags, places, tracer } = this.#environment
    const sampleMs = slotMs - this.#queryOffsetMs()
    const queries = new GroupQueries(this.#rules, {
      alone: (rule) => this.#query(rule, sampleMs, this.#beginSpan(rule, evaluation)),
      together: (rules) => batch!(rules.map(({ query }) => query), sampleMs, this.#abort.signal, this.#origin()), // prettier-ignore
      // A trace shows each query within the span of its rule
      costMax: tracer?.isOn === true ? 0 : batchCostMax,
      settleWrites: () => this.#writes.settle(),
      places: flags.concurrentEvals ? places : null,
    })
    const evaluation: Evaluation = { slotMs, sampleMs, queries, spans: new Map(), samples: 0 }
    this.#writes.patienceMs = this.intervalMs / 2
    // Series of the previous owner end as soon as all rules with their name have run, so that later rules do not read them
    const endedAfter = Map.groupBy(
      this.#rules.filter(({ hasLeftSeries }) => hasLeftSeries),
      ({ options }) => this.#rules.findLast((one) => one.options.name === options.name),
    )
    let done = 0
    for (const rule of this.#rules) {
      const batchedMs = this.#stopped ? 0 : await queries.prepare(rule)
      if (this.#stopped) break
      await this.#evaluateRule(rule, evaluation, batchedMs)
      for (const one of endedAfter.get(rule) ?? []) {
        await this.#writes.settle()
        await this.#endLeftSeries(one, slotMs).catch(() => {})
      }
      done++
    }
    await Promise.all([this.#writes.settle(), queries.close()])
    return done === this.#rules.length ? evaluation.samples : null
  }

  /** Resolves when the rule's write is queued. The rule gets its health when that has ended. Never rejects. */
  async #evaluateRule(rule: Rule, evaluation: Evaluation, batchedMs: number): Promise<void> {
    const { metrics, nowMs, monotonicMs } = this.#environment
    const { slotMs } = evaluation
    const startMs = nowMs()
    const started = monotonicMs()
    metrics.evaluations.labels(this.key).inc()
    this.#slotMs = slotMs
    const result = await this.#resultOf(rule, evaluation).catch((thrown: unknown) => this.#failed(rule, slotMs, thrown))
    rule.alerting?.settleMemory()
    rule.evaluationMs = batchedMs + monotonicMs() - started
    metrics.observeEvaluation(rule.evaluationMs / 1000)
    const end = (): void => {
      rule.lastEvaluationMs = startMs
      evaluation.spans.get(rule)?.end(rule.health === 'err' ? rule.lastError : null)
    }
    if (result === undefined) return end()
    const { labels, histograms } = result.samples
    evaluation.samples += labels.length
    const failed = (thrown: unknown): void => {
      evaluation.samples -= labels.length
      this.#failed(rule, slotMs, thrown)
    }
    const run = (): Promise<void> => this.#write(rule, result, evaluation).catch(failed).then(end)
    await this.#writes.add({ rule, hasHistograms: histograms !== null, run })
  }

  #beginSpan(rule: Rule, { spans }: Evaluation): Span | null {
    const { tracer } = this.#environment
    const { name: group, file } = this.options
    if (tracer?.isOn === true) spans.set(rule, tracer.begin('rule', 'internal', { name: rule.options.name, group, file }))
    return spans.get(rule) ?? null
  }

  #origin(span: Span | null = null): QueryOrigin {
    const { file, name } = this.options
    const unsynced = this.#rules.filter(({ written }) => written.unsynced.size > 0).flatMap(({ written }) => [...written.unsynced].flat())
    return { ruleGroup: { file, name }, ...(span !== null && { span }), ...(unsynced.length > 0 && { unsynced }) }
  }

  #failed(rule: Rule, slotMs: number, thrown: unknown): void {
    const code = thrown instanceof PromhiveError ? thrown.code : null
    rule.health = 'err'
    rule.lastError = messageOf(thrown)
    rule.isBroken = code !== 'UNAVAILABLE'
    this.canCatchUp ||= !rule.isBroken
    this.#environment.metrics.evaluationFailures.labels(this.key).inc()
    const logFields = { name: rule.options.name, time: slotMs / 1000, err: rule.lastError }
    if (code !== 'QUERY_CANCELED') this.#logger.warn(logFields, 'Evaluating rule failed')
  }

  #alertEvaluation({ options, isSureWhereSeen }: Rule, slotMs: number): AlertEvaluation {
    const { flags, settings, metrics, monotonicMs } = this.#environment
    return {
      timeMs: slotMs,
      queryOffsetMs: this.#queryOffsetMs(),
      isSureWhereSeen,
      isBeforeStart: this.#isBeforeStart(slotMs),
      isShared: this.#environment.isMoving !== undefined,
      limit: this.options.limit,
      externalLabels: settings.externalLabels,
      externalUrl: flags.externalUrl,
      pathPrefix: pathOf(flags.externalUrl),
      // A template may read the result of any earlier rule
      query: (expr, timeMs, signal) => this.#writes.settle().then(() => this.#environment.query(expr, timeMs, signal, this.#origin())),
      signal: this.#abort.signal,
      monotonicMs,
      pause: this.#environment.slices?.(),
      expanded: (failure) => {
        metrics.templateExpansions.inc()
        if (failure === null) return
        metrics.templateExpansionFailures.inc()
        this.#logger.warn({ alert: options.name, err: failure }, 'Expanding alert template failed')
      },
    }
  }

  /** Turns the result of the rule's query into samples, and sends its alerts. */
  async #resultOf(rule: Rule, { slotMs, sampleMs, queries }: Evaluation): Promise<RuleResult> {
    const { flags, isMoving, nowMs, resumption } = this.#environment
    const vector = await queries.take(rule)
    const { alerting } = rule
    const { lacks } = vector
    if (alerting === null) {
      // A partial sum would look complete
      if (lacks !== undefined) throw new PromhiveError('UNAVAILABLE', `nothing is written: ${lacks.join('; ')}`)
      const samples = recordSamples(rule.options.name, rule.labels, vector, this.options.limit, rule.about)
      rule.metadata = samples.metadata ?? rule.metadata
      return { samples, lacks }
    }
    if (lacks !== undefined) rule.lackedMs = slotMs
    // series that recording rules could not write a moment ago are still missing, so the result counts as incomplete for two more intervals
    const seen = this.#lackedLately(rule, slotMs) ? { ...vector, lacks: lacks ?? [] } : vector
    // This comes first, because a resumed alert may have to wait for its samples, while a continued one would end at once
    if (resumption !== undefined) await this.#resume(rule, alerting, resumption, slotMs)
    if (isMoving !== undefined && !alerting.restored && seen.lacks === undefined) {
      const evaluation = { rules: this.#rules, slotMs, sampleMs, intervalMs: this.intervalMs, signal: this.#abort.signal }
      await continueAlerts(rule, evaluation, this.#environment)
    }
    const samples = await alerting.evaluate(seen, this.#alertEvaluation(rule, slotMs))
    this.#send(rule, alerting.takeUnsent(slotMs, flags.resendDelayMs, this.intervalMs, isMoving === undefined ? slotMs : nowMs()))
    return { samples, lacks }
  }

  async #write(rule: Rule, { samples, lacks }: RuleResult, { slotMs, sampleMs }: Evaluation): Promise<void> {
    const { appender, isMoving, nowMs } = this.#environment
    // another node may already have written samples of newer slots, so the samples of a slot that is evaluated late may be older than those
    const isLate = isMoving !== undefined && nowMs() - slotMs >= this.intervalMs
    const { refused } = await rule.written.write(samples, sampleMs, appender, isLate ? lateMsMax : 0)
    const { message, isFailure } = limitProblems(rule, isMoving?.(this.options) === true ? '' : refused)
    rule.health = isFailure ? 'err' : 'ok'
    rule.lastError = message
    if (isFailure) this.#logger.warn({ name: rule.options.name, err: message }, 'Rule evaluation result discarded')
    if ((rule.alerting?.omissions.dropped ?? 0) > 0) this.#environment.metrics.evaluationFailures.labels(this.key).inc()
    if (lacks !== undefined) throw new PromhiveError('UNAVAILABLE', `alerts stay as they are: ${lacks.join('; ')}`)
    rule.isBroken = false
  }

  /** Runs a rule's query alone. For an alerting rule, a storage that is unavailable gives an incomplete result. */
  async #query(rule: Rule, sampleMs: number, span: Span | null): Promise<QueryVector> {
    const { query, wholeQuery = query } = this.#environment
    try {
      return await (rule.alerting === null ? wholeQuery : query)(rule.query, sampleMs, this.#abort.signal, this.#origin(span))
    } catch (thrown) {
      if (rule.alerting === null || !(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') throw thrown
      return { labels: [], values: new Float64Array(0), warnings: [], lacks: [thrown.message] }
    }
  }

  /**
   * The load on the group's node; 0 until all rules have been evaluated. It grows more slowly than the cost of a query, because other nodes
   * read a part of the series.
   */
  get cost(): number {
    if (this.#rules.some(({ cost, isBroken }) => cost === 0 && !isBroken)) return 0
    return (1000 * this.#rules.reduce((sum, { cost }) => sum + Math.sqrt(cost), 0)) / this.intervalMs
  }

  /** Whether a rule lacked samples within the last two intervals. */
  #lackedLately({ lackedMs }: Rule, timeMs: number): boolean {
    return timeMs - lackedMs <= 2 * this.intervalMs
  }

  /** A hive catches up with slots from before this node's start. If all nodes were down, their results are from outdated samples. */
  #isBeforeStart(slotMs: number): boolean {
    const { isMoving, startedMs } = this.#environment
    return isMoving !== undefined && slotMs < (startedMs?.() ?? -Infinity)
  }

  #queryOffsetMs(): number {
    return this.options.queryOffsetMs ?? this.#environment.settings.queryOffsetMs
  }

  /** The last slot that another node has evaluated completely, judged by the series it wrote; null if unknown. Rejects as queries do. */
  async lastSlot(sinceMs: number): Promise<number | null> {
    const { selectLast, nowMs } = this.#environment
    const offsetMs = this.#queryOffsetMs()
    const recording = this.#rules.flatMap(({ alerting, options, labels }) => (alerting === null ? [{ name: options.name, labels }] : []))
    const range = { sinceMs: sinceMs - this.intervalMs - offsetMs, untilMs: nowMs() + this.intervalMs }
    // Stays true if the selection rejects
    this.canCatchUp = true
    const last = await lastWrittenMs(recording, range, selectLast, this.#abort.signal)
    this.canCatchUp = false
    return last === null ? null : last + offsetMs
  }

  /** Gives pending and firing alerts the times they had before the restart. If it is too early, `shouldRestore` stays. Never rejects. */
  async restore(): Promise<void> {
    const { flags, selectLast, nowMs, monotonicMs, metrics, isMoving } = this.#environment
    this.#restoreSlotMs ??= this.#slotMs
    // As after a restart of Prometheus, it takes two evaluations since the start
    if (this.#isBeforeStart(this.#slotMs - this.intervalMs)) return
    const started = monotonicMs()
    const startMs = nowMs()
    const recentMs = this.#restoreSlotMs - this.#queryOffsetMs() - moveSlotsMax * this.intervalMs
    // An alert that began in the last slot was absent in the one before
    const hasMoved = ({ activeAtMs }: Alert, lastMs: number): boolean =>
      isMoving !== undefined && lastMs >= recentMs && activeAtMs < this.#slotMs
    for (const rule of this.#rules) {
      const { alerting } = rule
      rule.hasLeftSeries = isMoving !== undefined
      if (alerting === null) continue
      try {
        if (!alerting.restored) await restoreRule(alerting, startMs, { ...flags, hasMoved }, selectLast, this.#abort.signal)
        if (isMoving !== undefined) await this.#restoreEnded(rule, startMs)
      } catch (thrown) {
        this.#logger.error({ alertname: alerting.options.name, err: messageOf(thrown) }, "Failed to restore 'for' state")
      }
    }
    this.shouldRestore = false
    if (isMoving !== undefined) this.sendExpiring()
    metrics.groupLastRestoreDuration.labels(this.key).set((monotonicMs() - started) / 1000)
  }

  async #restoreEnded(rule: Rule, timeMs: number): Promise<void> {
    const { intervalMs } = this
    const isPartial = this.#lackedLately(rule, timeMs)
    const resumes = this.#environment.resumption !== undefined
    const evaluation = { ...this.#alertEvaluation(rule, timeMs), intervalMs, isPartial, evaluatedMs: this.#slotMs, resumes }
    rule.lacksAlerts = true
    rule.lacksAlerts = !(await restoreEnded(rule.alerting!, evaluation, rule.query, this.#environment.selectLast))
  }

  /** Does nothing until the rule, and all rules that may write the same series, have had a complete result. Rejects as the storage does. */
  async #endLeftSeries(rule: Rule, slotMs: number): Promise<void> {
    const { intervalMs } = this
    const { alerting, options, labels } = rule
    const alike = this.#rules.filter((one) => one.options.name === options.name)
    const isComplete = (one: Rule): boolean =>
      one.health === 'ok' && one.alerting?.restored !== false && !one.lacksAlerts && !this.#lackedLately(one, slotMs)
    if (this.#stopped || !alike.every(isComplete)) return
    const { selectLast: select, appender, isMoving } = this.#environment
    const isWritten = (key: string): boolean => alike.some(({ written }) => written.has(key))
    // After a downtime, the first results may lack series only because their targets have yet to be scraped
    const reachMs = this.shouldRestore && alerting === null ? intervalMs : resolvedRetentionMs
    const sampleMs = slotMs - this.#queryOffsetMs()
    const evaluation = { sampleMs, intervalMs, reachMs, isWritten, select, appender, signal: this.#abort.signal }
    const selections =
      alerting === null
        ? [recordedMatchers(options.name, labels)]
        : ['ALERTS', 'ALERTS_FOR_STATE'].map((name) => alertMatchers(name, alerting))
    // the previous node goes on writing for a moment
    let isDone = isMoving?.(this.options) !== true
    for (const matchers of selections) if (!(await endLeftSeries(matchers, evaluation))) isDone = false
    rule.hasLeftSeries = !isDone
  }

  /** Starts no further rule. A rule that is running completes. */
  stop(): void {
    this.#stopped = true
  }

  /** Returns the memory of the alerts, when the group has ended. */
  close(): void {
    for (const { alerting } of this.#rules) alerting?.memory.close()
  }

  /** Like `stop`, and also cancels running queries. */
  cancel(): void {
    this.#stopped = true
    this.#abort.abort()
  }

  /**
   * Takes over the written series, and if wanted the alerts, of the group that this one replaces, which must have stopped.
   * Rules are matched by name and labels; if several are equal, they are matched in order.
   * Series of removed rules get staleness markers at the next evaluation.
   */
  copyState(from: GroupState, withAlerts = true): void {
    from.close()
    this.#evaluationMs = from.#evaluationMs
    this.#lastEvaluationMs = from.#lastEvaluationMs
    this.#clockLeadMs = from.#clockLeadMs
    if (from.shouldRestore) this.#restoreSlotMs = from.#restoreSlotMs
    const before = Map.groupBy(from.#rules, ruleIdentity)
    for (const rule of this.#rules) {
      const old = before.get(ruleIdentity(rule))?.shift()
      if (old === undefined) continue
      rule.written.adopt(old.written)
      rule.lackedMs = old.lackedMs
      rule.hasLeftSeries = old.hasLeftSeries
      rule.lacksAlerts = old.lacksAlerts && rule.alerting !== null
      if (withAlerts && rule.alerting !== null && old.alerting !== null)
        for (const [key, alert] of old.alerting.active) rule.alerting.active.set(key, alert)
      rule.alerting?.settleMemory()
    }
    this.#stale = [...from.#stale, ...[...before.values()].flat().flatMap((rule) => rule.written.takeAll())]
    from.#stale = []
  }

  /**
   * Creates a replacement for this group after a failure. With `withAlerts`, it continues with the current alerts.
   * Without, because the alerts may have caused the failure, it restores them from ALERTS_FOR_STATE as after a restart of the program.
   */
  successor(environment: RuleEnvironment, withAlerts: boolean): GroupState {
    const next = new GroupState(this.options, this.intervalMs, this.shouldRestore || !withAlerts, environment)
    next.copyState(this, withAlerts)
    return next
  }

  /** Ends all series of a group that is no longer configured, at the time when it stopped. Never rejects. */
  async writeStaleForAll(stoppedMs: number): Promise<void> {
    for (const rule of this.#rules) appendAll(this.#stale, rule.written.takeAll())
    await this.#writeStale(stoppedMs)
  }

  async #writeStale(timeMs: number): Promise<void> {
    if (this.#stale.length === 0) return
    try {
      await writeStale(this.#stale, timeMs - this.#queryOffsetMs(), this.#environment.appender)
      this.#stale = []
    } catch (thrown) {
      this.#logger.warn({ err: messageOf(thrown) }, 'Stale sample appending for previous configuration failed')
    }
  }

  status(): RuleGroupStatus {
    const { name, file, limit, owner, saved } = this.options
    const pausedUntilMs = this.#environment.pausedUntilMs?.(this.options) ?? 0
    return {
      name,
      file,
      intervalMs: this.intervalMs,
      limit,
      evaluationMs: this.#evaluationMs,
      lastEvaluationMs: this.#lastEvaluationMs,
      ...(pausedUntilMs > 0 && { pausedUntilMs }),
      ...(owner !== undefined && { owner }),
      ...(saved !== undefined && { saved }),
      rules: this.#rules.map(statusOf),
    }
  }
}
