// Evaluates one rule group: takes each rule's result from group-queries.ts, passes it to group-alerts.ts if the rule
// alerts, and queues its samples in group-writes.ts. Also ends the series of rules that were removed.
//
// To end a series is to write its staleness marker.
//
// A result is incomplete if some samples could not be read. A recording rule then writes nothing, and an alerting rule
// resolves no alerts.
//
// A failed rule is broken (`isBroken`), unless the only cause is that samples are unavailable. rule-state.ts documents
// the other fields of a rule.
import { appendAll } from '../../core/base/append-all.ts'
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Span } from '../../core/base/span.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { Dormancy } from './dormancy.ts'
import { isInHive, type RuleEnvironment } from './environment.ts'
import { clockSetMs, GroupRecords } from './group-records.ts'
import { lastWrittenMs } from './last-slot.ts'
import { endLeftSeries } from './left-series.ts'
import type { RuleGroup } from './options.ts'
import type { QueryOrigin, QueryVector } from './querying.ts'
import { afterMissingSample, incompleteInput, type IncompleteInput } from './recorded-inputs.ts'
import { recordSamples } from './recording-rule.ts'
import { failuresOf, limitProblems, openRules, statusOf, type Rule, type RuleFailure } from './rule-state.ts'
import type { RuleSamples } from './samples.ts'
import type { RuleGroupStatus, RuleSelection } from '../../../protocols/bus/status.ts'
import { writeStale, type WrittenSeries } from './written-series.ts'
import { restrictedTo } from './owner.ts'
import { GroupQueries } from './group-queries.ts'
import { GroupWrites } from './group-writes.ts'
import { GroupWarmUp } from './group-warm-up.ts'
import type { AlertingRule } from './alerting-rule.ts'
import { GroupAlerts, noResult } from './group-alerts.ts'

/** `file;name`: identifies a group in metrics, paging and reloads. */
export function groupKey(group: Readonly<{ file: string; name: string }>): string {
  return `${group.file};${group.name}`
}

/**
 * The out-of-order window for late evaluations. When a node takes over a group, it may write the samples of a missed
 * slot after those of newer slots.
 */
const lateMsMax = 600_000

/** One evaluation of a group. `samples` is the number of samples that its rules have produced so far. */
type Evaluation = Readonly<{
  slotMs: number
  /** The time of the queries and of the written samples: the slot minus the query offset. */
  sampleMs: number
  queries: GroupQueries
  spans: Map<Rule, Span | null>
}> & { samples: number }

type RuleResult = Readonly<{
  samples: RuleSamples
  /** Why the result may lack series, in sentences; undefined if it is complete. */
  lacks: QueryVector['lacks']
  /** A recorded metric that the rule reads and that has missing samples; null if there is none. */
  input: IncompleteInput | null
}>

/**
 * The rules of one group with their state. `evaluate` runs one slot; the actor that owns this object decides when.
 * Evaluations must not overlap.
 * Source: prometheus rules/group.go.
 */
export class GroupState {
  readonly options: RuleGroup
  readonly intervalMs: number
  readonly key: string
  /**
   * Tells the group's actor whether evaluating missed slots is worthwhile, which it is not for a group that is simply
   * too slow. Set by an evaluation that was quick or found samples unavailable, and reset by `lastSlot`.
   */
  canCatchUp = false
  readonly #environment: RuleEnvironment
  readonly #rules: readonly Rule[]
  readonly #writes: GroupWrites
  readonly #records: GroupRecords
  readonly #warmUp: GroupWarmUp
  readonly #alerts: GroupAlerts
  readonly #logger: Logger
  #dormancy: Dormancy
  /** Series of removed rules that still need their staleness markers. */
  #seriesToEnd: WrittenSeries[] = []
  /** How long the last evaluation took. */
  #evaluationMs = 0
  /** When the last evaluation began; 0 before the first. */
  #lastEvaluationMs = 0
  /** The latest time for which the group was evaluated, whether that was a slot or an extra evaluation. */
  #newestSlotMs = -Infinity
  /** By how much the wall clock was ahead of the monotonic one at the last evaluation; null before the first. */
  #clockLeadMs: number | null = null
  #isStopped = false
  readonly #abort = new AbortController()

  /**
   * @param mayHaveRun whether an earlier program may have evaluated the group; see older-alert-search.ts.
   * @param rules from `openRules`, if they have been opened already.
   */
  constructor(
    options: RuleGroup,
    intervalMs: number,
    mayHaveRun: boolean,
    environment: RuleEnvironment,
    rules = finishSteps(openRules(options, environment)),
  ) {
    this.options = options
    this.intervalMs = intervalMs
    this.key = groupKey(options)
    // The group of a tenant (`owner`) reads only that tenant's series
    this.#environment = restrictedTo(options.owner, environment)
    this.#logger = environment.logger.child({ file: options.file, group: options.name })
    this.#rules = rules
    this.#dormancy = new Dormancy(options.needsMetric)

    this.#records = new GroupRecords(options, this.#rules, intervalMs, environment)
    this.#warmUp = new GroupWarmUp({ rules, intervalMs, queryOffsetMs: () => this.#queryOffsetMs() }, this.#environment)
    this.#writes = new GroupWrites(environment.monotonicMs, environment.after)
    this.#alerts = new GroupAlerts(
      {
        options,
        key: this.key,
        intervalMs,
        rules,
        records: this.#records,
        warmUp: this.#warmUp,
        logger: this.#logger,
        signal: this.#abort.signal,
        isStopped: () => this.#isStopped,
        queryOffsetMs: () => this.#queryOffsetMs(),
        // A template may read the result of any earlier rule
        templateQuery: (expr, timeMs, signal) =>
          this.#writes.settle().then(() => this.#environment.query(expr, timeMs, signal, this.#queryOrigin())),
      },
      mayHaveRun,
      this.#environment,
    )

    environment.metrics.addGroup(this.key, options.rules.length, intervalMs)
  }

  /** Runs every rule for the slot. Never rejects: a failure becomes the health of its rule. */
  async evaluate(slotMs: number): Promise<void> {
    const { metrics, nowMs, monotonicMs, store, pausedUntilMs } = this.#environment
    await store?.whenCurrent()
    const startMs = nowMs()
    const startMonotonicMs = monotonicMs()

    this.#followClock(startMs - startMonotonicMs)
    this.#records.load()
    // Recovers the alerts of an earlier program that wrote no records, such as Prometheus
    if (this.#alerts.olderSearch.isPending) await this.#alerts.olderSearch.run()
    await this.#dormancy.check(slotMs, this.intervalMs, (expr) =>
      this.#environment.query(expr, slotMs - this.#queryOffsetMs(), this.#abort.signal, this.#queryOrigin()),
    )
    if (this.isDormant) return this.#writeStale(slotMs)
    // A paused group runs no queries, and only keeps its alerts as they are
    const isPaused = (pausedUntilMs?.(this.options) ?? 0) > 0
    if (isPaused) return this.#alerts.keepWhilePaused(slotMs)

    metrics.iterations.labels(this.key).inc()
    this.#newestSlotMs = Math.max(this.#newestSlotMs, slotMs)
    const samples = await this.#evaluateRules(slotMs)
    if (samples !== null) {
      metrics.groupSamples.labels(this.key).set(samples)
      await this.#writeStale(slotMs)
    }

    this.#evaluationMs = monotonicMs() - startMonotonicMs
    this.canCatchUp ||= this.#evaluationMs < this.intervalMs / 2
    this.#lastEvaluationMs = startMs

    const seconds = this.#evaluationMs / 1000
    metrics.observeGroup(seconds)
    metrics.groupLastDuration.labels(this.key).set(seconds)
    metrics.groupLastEvaluation.labels(this.key).set(startMs / 1000)
    const ruleDurationSumMs = this.#rules.reduce((sum, rule) => sum + rule.evaluationMs, 0)
    metrics.groupLastRuleDurationSum.labels(this.key).set(ruleDurationSumMs / 1000)
  }

  /** See dormancy.ts. A group stays awake until its last alert is forgotten. */
  get isDormant(): boolean {
    return this.#dormancy.isAbsent && this.alertingRules().every(({ active }) => active.size === 0)
  }

  /** Restores alerts from the records. Every evaluation does so too, because another node may have written one. */
  load(): void {
    this.#clockLeadMs ??= this.#environment.nowMs() - this.#environment.monotonicMs()
    this.#records.load()
  }

  alertingRules(): AlertingRule[] {
    return this.#rules.flatMap(({ alerting }) => alerting ?? [])
  }

  /** Resends alerts that would expire while evaluations are late. */
  sendExpiring(): void {
    this.#alerts.sendExpiring()
  }

  /**
   * Shifts the times of alerts if the wall clock was set, so that their durations stay the same.
   * @param leadMs by how much the wall clock is now ahead of the monotonic one.
   */
  #followClock(leadMs: number): void {
    const shiftMs = Math.round(leadMs - (this.#clockLeadMs ?? leadMs))
    this.#clockLeadMs = leadMs
    // Slots that are repeated after a step back, however small, were not missed
    this.#newestSlotMs += Math.min(shiftMs, 0)
    if (Math.abs(shiftMs) < clockSetMs) return

    this.#logger.warn({ seconds: shiftMs / 1000 }, 'The clock was set: the durations of alerts are not affected')
    for (const rule of this.#rules) {
      rule.lackedMs += shiftMs
      rule.loadedMs += shiftMs
      rule.alerting?.clockWasSet(shiftMs)
    }
  }

  /** Counts skipped slots in the metrics. */
  missed(iterations: number): void {
    const { metrics } = this.#environment
    metrics.iterationsMissed.labels(this.key).inc(iterations)
    metrics.iterations.labels(this.key).inc(iterations)
  }

  /** @returns how many samples the rules gave; null if the group was stopped meanwhile. */
  async #evaluateRules(slotMs: number): Promise<number | null> {
    // A `costMax` of 0 turns batches off
    const { batch, batchCostMax = 0, flags, places, tracer } = this.#environment
    const sampleMs = slotMs - this.#queryOffsetMs()
    const queries = new GroupQueries(this.#rules, {
      alone: (rule) => this.#query(rule, sampleMs, this.#beginSpan(rule, evaluation)),
      together: (rules) => {
        const exprs = rules.map(({ query }) => query)
        return batch!(exprs, sampleMs, this.#abort.signal, this.#queryOrigin())
      },
      // A trace must show each query within the span of its rule
      costMax: tracer?.isOn === true ? 0 : batchCostMax,
      settleWrites: () => this.#writes.settle(),
      // Limits how many queries run concurrently
      places: flags.concurrentEvals ? places : null,
    })
    const evaluation: Evaluation = { slotMs, sampleMs, queries, spans: new Map(), samples: 0 }
    // One evaluation waits for the disk for at most half an interval
    this.#writes.patienceMs = this.intervalMs / 2

    let evaluatedCount = 0
    for (const rule of this.#rules) {
      if (this.#isStopped) break
      const batchedMs = await queries.prepare(rule)
      if (this.#isStopped) break
      await this.#evaluateRule(rule, evaluation, batchedMs)
      evaluatedCount++
    }

    await Promise.all([this.#writes.settle(), queries.close()])
    return evaluatedCount === this.#rules.length ? evaluation.samples : null
  }

  /**
   * Resolves when the rule's write is queued. The rule's health is set when the write has ended. Never rejects.
   * @param batchedMs time already spent on the rule's query in a batch.
   */
  async #evaluateRule(rule: Rule, evaluation: Evaluation, batchedMs: number): Promise<void> {
    const { metrics, nowMs, monotonicMs } = this.#environment
    const { slotMs } = evaluation
    const startMs = nowMs()
    const startMonotonicMs = monotonicMs()
    metrics.evaluations.labels(this.key).inc()

    const result = await this.#evaluateResult(rule, evaluation).catch((thrown: unknown) =>
      this.#noteFailure(rule, slotMs, thrown),
    )
    // If samples were unavailable, the rules that read this rule's series must not take the gap for a real absence
    if (result === undefined && !rule.isBroken) this.#noteUnwritten(rule, evaluation)
    // Counts the memory of the rule's alerts again, and forgets resolved ones if they need too much
    rule.alerting?.settleMemory()
    rule.evaluationMs = batchedMs + monotonicMs() - startMonotonicMs
    metrics.observeEvaluation(rule.evaluationMs / 1000)

    const finish = (): void => {
      rule.lastEvaluationMs = startMs
      this.#alerts.save(rule, slotMs)
      evaluation.spans.get(rule)?.end(rule.health === 'err' ? rule.lastError : null)
    }
    if (result === undefined) return finish()

    const { labels, histograms } = result.samples
    evaluation.samples += labels.length
    const onWriteFailure = (thrown: unknown): void => {
      evaluation.samples -= labels.length
      this.#noteUnwritten(rule, evaluation)
      this.#noteFailure(rule, slotMs, thrown)
    }
    const run = (): Promise<void> => this.#write(rule, result, evaluation).catch(onWriteFailure).then(finish)
    await this.#writes.add({ rule, hasHistograms: histograms !== null, run })
  }

  /** Marks the series of a recording rule as incomplete for the rules that read them (recorded-inputs.ts). */
  #noteUnwritten(rule: Rule, { sampleMs }: Evaluation): void {
    if (rule.alerting === null)
      rule.incompleteUntilMs = afterMissingSample(rule, sampleMs, this.#environment.lookbackMs ?? 0)
  }

  #beginSpan(rule: Rule, { spans }: Evaluation): Span | null {
    const { tracer } = this.#environment
    const { name: group, file } = this.options
    if (tracer?.isOn === true)
      spans.set(rule, tracer.begin('rule', 'internal', { name: rule.options.name, group, file }))
    return spans.get(rule) ?? null
  }

  /** The context of the group's queries. `unsynced` lets them see results of its rules that are still being written. */
  #queryOrigin(span: Span | null = null): QueryOrigin {
    const { file, name } = this.options
    const unsynced = this.#rules
      .filter(({ written }) => written.unsynced.size > 0)
      .flatMap(({ written }) => [...written.unsynced].flat())
    return { ruleGroup: { file, name }, ...(span !== null && { span }), ...(unsynced.length > 0 && { unsynced }) }
  }

  #noteFailure(rule: Rule, slotMs: number, thrown: unknown): void {
    const code = thrown instanceof PromhiveError ? thrown.code : null
    rule.health = 'err'
    rule.lastError = messageOf(thrown)
    rule.hasFailed = true
    rule.isBroken = code !== 'UNAVAILABLE'
    this.canCatchUp ||= !rule.isBroken
    // Alerts on this counter would page once more for each group
    const isReported = !rule.isBroken && this.#environment.reportsLackOfSamples?.() === true
    if (!isReported) this.#environment.metrics.evaluationFailures.labels(this.key).inc()
    const logFields = { name: rule.options.name, time: slotMs / 1000, err: rule.lastError }
    if (code !== 'QUERY_CANCELED') this.#logger.warn(logFields, 'Evaluating rule failed')
  }

  /**
   * Turns the result of the rule's query into samples, and sends its alerts. Undefined if the rule has nothing to write
   * in this slot.
   */
  async #evaluateResult(rule: Rule, { slotMs, sampleMs, queries }: Evaluation): Promise<RuleResult | undefined> {
    const { store, features } = this.#environment
    const { alerting } = rule
    const result = await queries.take(rule)
    const input = incompleteInput(rule, this.options, store?.records.incompleteAt(sampleMs) ?? [], features)

    // A result that cannot be trusted counts as empty and incomplete
    const distrustReason = alerting === null ? null : await this.#alerts.reasonToDistrust(rule, slotMs)
    const vector = distrustReason === null ? result : { ...noResult, lacks: [distrustReason] }

    if (alerting === null) {
      // A partial sum would look complete
      if (vector.lacks !== undefined)
        throw new PromhiveError('UNAVAILABLE', `nothing is written: ${vector.lacks.join('; ')}`)
      const samples = recordSamples(rule.options.name, rule.labels, vector, this.options.limit, rule.metadataRule)
      rule.metadata = samples.metadata ?? rule.metadata
      return { samples, lacks: undefined, input }
    }

    // With an incomplete input, new alerts begin as usual. Setting `lackedMs`, the last slot that lacked samples, keeps
    // the existing ones from resolving, in the same way as a warm-up
    let { lacks } = vector
    if (input !== null) lacks ??= [`the rule that records ${input.metric} cannot read or store samples`]
    if (lacks !== undefined) rule.lackedMs = Math.max(rule.lackedMs, slotMs)
    const alertsVector = input === null ? vector : { ...vector, completeInstances: undefined }
    const samples = await this.#alerts.update(rule, alertsVector, slotMs)
    return samples === null ? undefined : { samples, lacks, input }
  }

  /** Stores a result, and sets the rule's health. After storing an incomplete result, it throws UNAVAILABLE. */
  async #write(rule: Rule, { samples, lacks, input }: RuleResult, { slotMs, sampleMs }: Evaluation): Promise<void> {
    const { appender, isMoving, nowMs } = this.#environment
    // A hive evaluates missed slots late. By then, another node may have written newer slots, or this node may have run
    // an extra evaluation. So the storage must accept these samples out of order
    const mayHaveNewer = nowMs() - slotMs >= this.intervalMs || slotMs < this.#newestSlotMs
    const lateMs = isInHive(this.#environment) && mayHaveNewer ? lateMsMax : 0
    const { refused } = await rule.written.write(samples, sampleMs, appender, lateMs)
    // Series that are computed from an incomplete input are incomplete for just as long
    if (rule.alerting === null) rule.incompleteUntilMs = input?.untilMs ?? 0

    // While the group moves between nodes, the other node may have written these samples first, which is no failure.
    // `refused` is the storage's reason for refusing samples; '' if it took all.
    const expectsRefusals = isMoving?.(this.options) === true
    const { message, isFailure } = limitProblems(rule, expectsRefusals ? '' : refused)
    rule.health = isFailure ? 'err' : 'ok'
    rule.lastError = message
    if (isFailure) this.#logger.warn({ name: rule.options.name, err: message }, 'Rule evaluation result discarded')
    const droppedAlerts = rule.alerting?.omissions.dropped ?? 0
    if (droppedAlerts > 0) this.#environment.metrics.evaluationFailures.labels(this.key).inc()

    if (lacks !== undefined) throw new PromhiveError('UNAVAILABLE', `alerts stay as they are: ${lacks.join('; ')}`)
    rule.hasFailed = false
    rule.isBroken = false
    // If this fails, the hashes remain, and the next evaluation tries again
    if (rule.leftoverHashes.size > 0) await this.#endLeftSeries(rule, slotMs, sampleMs).catch(() => {})
  }

  /**
   * Ends the series that an earlier process or node has left open, and that the rule no longer returns. To be called
   * only after a complete result. Rejects as the storage does.
   */
  async #endLeftSeries(rule: Rule, slotMs: number, sampleMs: number): Promise<void> {
    const { selectLast: select, appender } = this.#environment
    // Of the series in the loaded record, the ones that this node does not write must be ended
    const leftover = rule.leftoverHashes.difference(new Set(rule.written.hashes()))
    // The written ones need no more tracking, except in a slot from before the record was loaded: the previous node may
    // have written such slots too, and its sample would win over a staleness marker of this node
    if (slotMs > rule.loadedMs) rule.leftoverHashes = leftover
    if (leftover.size === 0 || this.#isStopped) return

    // During a warm-up, a series may be missing only until its target is scraped. Alerting rules need no such check,
    // because they keep writing the series of their earlier alerts meanwhile
    if (rule.alerting === null && this.#warmUp.at(slotMs) !== null) return

    const postponed = await endLeftSeries(rule, leftover, {
      sampleMs,
      intervalMs: this.intervalMs,
      select,
      appender,
      signal: this.#abort.signal,
    })
    rule.leftoverHashes = rule.leftoverHashes.difference(leftover).union(postponed)
  }

  /** Runs a rule's query alone. For an alerting rule, a storage that is unavailable gives an incomplete result. */
  async #query(rule: Rule, sampleMs: number, span: Span | null): Promise<QueryVector> {
    // `wholeQuery` may wait until all samples can be read
    const { query, wholeQuery = query } = this.#environment
    const runQuery = rule.alerting === null ? wholeQuery : query
    const run = (expr: string) => runQuery(expr, sampleMs, this.#abort.signal, this.#queryOrigin(span))
    const precondition = rule.alerting?.options.precondition
    try {
      if (precondition === undefined) return await run(rule.query)
      const candidates = await run(precondition)
      // A batch would run the whole query
      return { ...(candidates.labels.length === 0 ? candidates : await run(rule.query)), canBatch: false }
    } catch (thrown) {
      const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
      if (rule.alerting === null || !isUnavailable) throw thrown
      return { labels: [], values: new Float64Array(0), warnings: [], lacks: [thrown.message] }
    }
  }

  /**
   * The load on the group's node: the sum of the square roots of the queries' costs, per second. The root reflects that
   * other nodes read a part of the series. 0 until all rules have been evaluated.
   */
  get cost(): number {
    // One cheap query. With 0, a hive would take the group for an average one
    if (this.isDormant) return 1000 / this.intervalMs
    if (this.#rules.some(({ cost, isBroken }) => cost === 0 && !isBroken)) return 0
    const costPerEvaluation = this.#rules.reduce((sum, { cost }) => sum + Math.sqrt(cost), 0)
    return (1000 * costPerEvaluation) / this.intervalMs
  }

  /** Whether the group must run now, because a downtime has left its last slot without samples. */
  hasMissed(lastSlotMs: number): Promise<boolean> {
    return this.#warmUp.hasMissed(lastSlotMs, this.#abort.signal)
  }

  #queryOffsetMs(): number {
    return this.options.queryOffsetMs ?? this.#environment.settings.queryOffsetMs
  }

  /**
   * The last slot that another node has evaluated completely, judged by the series it wrote; null if unknown. Rejects
   * as queries do.
   */
  async lastSlot(sinceMs: number): Promise<number | null> {
    const { selectLast, nowMs } = this.#environment
    const offsetMs = this.#queryOffsetMs()
    const range = { sinceMs: sinceMs - this.intervalMs - offsetMs, untilMs: nowMs() + this.intervalMs }
    // Stays true if the selection rejects: the storage then delays the group, and not its own slowness
    this.canCatchUp = true
    const writtenMs = await lastWrittenMs(this.#rules, range, selectLast, this.#abort.signal)
    this.canCatchUp = false
    return writtenMs === null ? null : writtenMs + offsetMs
  }

  /** Starts no further rule. A rule that is running completes. */
  stop(): void {
    this.#isStopped = true
  }

  /** Brings the records up to date, and returns the memory of the alerts, when the group has ended. */
  close(): void {
    this.#alerts.endDeleted()
    this.#records.close()
    for (const { alerting } of this.#rules) alerting?.memory.close()
  }

  /** Like `stop`, and also cancels running queries. */
  cancel(): void {
    this.#isStopped = true
    this.#abort.abort()
  }

  /**
   * Replaces a group that has stopped, and takes over its open series, with the appender's handles for them. Series of
   * removed rules get staleness markers at the next evaluation.
   */
  replace(previous: GroupState): void {
    previous.close()
    this.#evaluationMs = previous.#evaluationMs
    this.#lastEvaluationMs = previous.#lastEvaluationMs
    this.#newestSlotMs = previous.#newestSlotMs
    this.#clockLeadMs = previous.#clockLeadMs
    if (this.options.needsMetric === previous.options.needsMetric) this.#dormancy = previous.#dormancy
    this.#alerts.olderSearch.isPending ||= previous.#alerts.olderSearch.isPending

    this.#records.load()
    for (const [rule, old] of this.#records.pairs(previous.#records)) rule.written.adopt(old.written)
    this.#seriesToEnd = [...previous.#seriesToEnd, ...previous.#takeEndedSeries()]
    previous.#seriesToEnd = []
  }

  /** Creates a replacement for this group after a failure. */
  successor(environment: RuleEnvironment): GroupState {
    // `replace` takes over an unfinished search for the alerts of an earlier program
    const mayHaveRun = false
    const next = new GroupState(this.options, this.intervalMs, mayHaveRun, environment)
    next.replace(this)
    return next
  }

  /** Ends the series of a group that is no longer configured, at the time when it stopped. Never rejects. */
  async writeStaleForAll(stoppedMs: number): Promise<void> {
    appendAll(this.#seriesToEnd, this.#takeEndedSeries())
    await this.#writeStale(stoppedMs)
  }

  /**
   * The series of the rules that were removed. A rule that has only moved to another group continues or ends its series
   * there.
   */
  #takeEndedSeries(): WrittenSeries[] {
    return this.#rules.flatMap((rule) => {
      const series = rule.written.takeAll()
      if (series.length === 0 || !this.#records.isContinued(rule)) return series
      for (const { handle } of series) this.#environment.appender.release(handle)
      return []
    })
  }

  async #writeStale(timeMs: number): Promise<void> {
    if (this.#seriesToEnd.length === 0) return
    try {
      await writeStale(this.#seriesToEnd, timeMs - this.#queryOffsetMs(), this.#environment.appender)
      this.#seriesToEnd = []
    } catch (thrown) {
      this.#logger.warn({ err: messageOf(thrown) }, 'Stale sample appending for previous configuration failed')
    }
  }

  failures(): RuleFailure[] {
    // Unreadable samples wake a dormant group. When it is dormant again, no evaluation clears the failures of that time
    return this.isDormant ? [] : failuresOf(this.options, this.#rules)
  }

  status({ onlyAlerts = false }: RuleSelection = {}): RuleGroupStatus {
    const hasAlerts = ({ alerting }: Rule): boolean => alerting !== null && alerting.active.size > 0
    const { name, file, limit, owner, saved } = this.options
    const pausedUntilMs = this.#environment.pausedUntilMs?.(this.options) ?? 0
    const warmUpUntilMs = this.#warmUp.untilMs()
    return {
      name,
      file,
      intervalMs: this.intervalMs,
      limit,
      evaluationMs: this.#evaluationMs,
      lastEvaluationMs: this.#lastEvaluationMs,
      ...(pausedUntilMs > 0 && { pausedUntilMs }),
      ...(warmUpUntilMs > 0 && { warmUpUntilMs }),
      ...(owner !== undefined && { owner }),
      ...(saved !== undefined && { saved }),
      rules: (onlyAlerts ? this.#rules.filter(hasAlerts) : this.#rules).map(statusOf),
    }
  }
}
