// The alerts of one rule group: applies the results of queries to them, records them, and sends them to the notifier.
// group.ts runs the queries and writes the samples.
//
// An alert is unknown if a result can neither confirm nor end it, and then keeps its state. A heartbeat is a rule such
// as `vector(1)`, which shows that alerting works.
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { pathOf } from '../../core/base/url-path.ts'
import { labelValue } from '../../core/model/labels.ts'
import { refusedSendersLack } from '../../core/model/senders/refusal.ts'
import type { AlertEvaluation, SentAlert } from './alerting-rule.ts'
import { isInHive, type RuleEnvironment } from './environment.ts'
import { clockSetMs, type GroupRecords } from './group-records.ts'
import { writtenMatchers } from './left-series.ts'
import type { RuleGroup } from './options.ts'
import { isOutsideHeartbeat } from './expression.ts'
import type { QueryVector } from './querying.ts'
import type { Rule } from './rule-state.ts'
import type { RuleSamples } from './samples.ts'
import type { GroupWarmUp } from './group-warm-up.ts'
import { OlderAlertSearch } from './older-alert-search.ts'
import { reportsDownTargets } from './outages/outage-tracker.ts'
import { TargetChanges } from './target-changes.ts'
import { belongsToAny } from './unobserved-targets.ts'

/** How long a range delays a resolution after a pause, at most. */
const pausedRangeMsMax = hourMs

/** After a lack of other samples than those of senders, alerts wait for this many slots (see group-warm-up.ts). */
const recoverySlots = 2

const emptyResult: QueryVector = { labels: [], values: new Float64Array(0), warnings: [] }
/** A result that leaves all alerts unknown. Even an empty list of `lacks` marks a result as incomplete. */
export const noResult: QueryVector = { ...emptyResult, lacks: [] }

/**
 * Names a rule for the embedded Alertmanager, as release 0.4 does.
 * `namesakes` is the number of earlier rules in the group with the same name and labels.
 */
export function originOf(groupName: string, { options, labels, namesakes }: Rule): string {
  return `${groupName};${JSON.stringify([options.name, labels, namesakes])}`
}

/** The parts of a running group (group.ts) that its alerts need. */
type AlertingGroup = Readonly<{
  options: RuleGroup
  key: string
  intervalMs: number
  rules: readonly Rule[]
  records: GroupRecords
  /** Keeps alerts from resolving just after a downtime, while queries still lack recent samples. */
  warmUp: GroupWarmUp
  logger: Logger
  signal: AbortSignal
  isStopped: () => boolean
  queryOffsetMs: () => number
  templateQuery: AlertEvaluation['query']
}>

export class GroupAlerts {
  /** Recovers the alerts of an earlier program that wrote no records, such as Prometheus. */
  readonly olderSearch: OlderAlertSearch
  readonly #group: AlertingGroup
  readonly #environment: RuleEnvironment
  /** Whether all shards responded in the last slot in which a heartbeat was evaluated. */
  #shardProbe: Readonly<{ slotMs: number; canRead: boolean }> | null = null
  /** For how many slots in a row each rule has lacked only the samples of refused senders. */
  readonly #slotsLackingSenders = new Map<Rule, number>()

  /** @param mayHaveRun whether an earlier program may have evaluated the group. */
  constructor(group: AlertingGroup, mayHaveRun: boolean, environment: RuleEnvironment) {
    this.#group = group
    this.#environment = environment

    const searchedGroup = {
      ...group,
      nameOf: (rule: Rule) => this.#ruleName(rule),
      evaluationOf: (rule: Rule, slotMs: number) => this.#alertEvaluation(rule, slotMs),
    }
    this.olderSearch = new OlderAlertSearch(searchedGroup, mayHaveRun, environment)
  }

  /**
   * Applies a result to the rule's alerts, records them, and sends them. Returns their samples; null if the slot does
   * not concern them.
   */
  async update(rule: Rule, vector: QueryVector, slotMs: number): Promise<RuleSamples | null> {
    const { flags, store, ownAlertmanager, nowMs } = this.#environment
    const { intervalMs } = this.#group
    const alerting = rule.alerting!

    // A hive evaluates missed slots for the sake of recording rules. Alerts skip such a slot if they have seen a later
    // one, or if nothing was scraped at that time.
    const wasDown = store !== undefined && slotMs < store.resumedMs && store.uptime.downMs(slotMs - 1, slotMs) > 0
    // The last slot that the alerts have seen. One in the future is from before the clock was set back, and is ignored.
    const ignoresLastSlot = store === undefined || alerting.slotMs > nowMs() + clockSetMs
    const appliedSlotMs = ignoresLastSlot ? -Infinity : alerting.slotMs
    if (wasDown || slotMs < appliedSlotMs) return null

    // A slot that the alerts have already seen is not applied twice, but they are still sent and their samples returned
    if (slotMs > appliedSlotMs) {
      const downMs = alerting.active.size === 0 ? 0 : (store?.uptime.downMs(alerting.slotMs, slotMs) ?? 0)
      // `isKept`: an embedded Alertmanager has kept the firing alerts during the downtime
      const settings = {
        toleranceMs: flags.outageToleranceMs,
        graceMs: flags.forGracePeriodMs,
        isKept: ownAlertmanager !== undefined,
      }
      if (downMs > 0) alerting.skipDowntime(downMs, slotMs, { ...settings, intervalMs })
      const lacksOnlySenders = vector.lacks?.every((lack) => lack === refusedSendersLack) === true
      const isSureWhereSeen = rule.isSureWhereSeen || (lacksOnlySenders && rule.staysWithinInstances)
      const completeInstances = this.#trustedInstances(
        rule,
        lacksOnlySenders ? vector.completeInstances : undefined,
        slotMs,
      )
      const canEndAlerts = vector.lacks === undefined || completeInstances !== undefined
      const isUnobserved = canEndAlerts ? await this.#findUnobserved(rule, slotMs) : undefined
      const evaluation = { ...this.#alertEvaluation(rule, slotMs), isSureWhereSeen, completeInstances, isUnobserved }
      await alerting.evaluate(this.#isStoppedHeartbeat(rule) ? emptyResult : vector, evaluation)
      this.#environment.updateOutages?.(alerting, slotMs)
    }

    // A hive may evaluate a slot late, so its alerts are valid from now on
    const validFromMs = isInHive(this.#environment) ? nowMs() : slotMs
    // An unknown heartbeat must expire, because its absence is the signal
    const extendsUnknown = !rule.isHeartbeat
    const unsent = alerting.takeUnsent(slotMs, flags.resendDelayMs, intervalMs, validFromMs, extendsUnknown)
    // Record before sending, so that after a crash the rule still knows the alerts that it has to resolve
    if (unsent.length > 0) this.save(rule, slotMs)
    this.#send(rule, unsent)
    return alerting.samples()
  }

  /** Runs the query of unobserved-targets.ts, if the rule has one and has alerts. Rejects as queries do. */
  async #findUnobserved({ alerting }: Rule, slotMs: number): Promise<AlertEvaluation['isUnobserved']> {
    const expr = labelValue(alerting!.options.annotations, ruleAnnotations.unknownWhile)
    if (expr === '' || alerting!.state() === 'inactive') return undefined

    const { labels } = await this.#environment.query(expr, slotMs - this.#group.queryOffsetMs(), this.#group.signal)
    return belongsToAny(labels, alerting!.labels)
  }

  /**
   * The instances whose alerts may end although senders are refused. To be called once for each slot.
   * @param complete undefined unless the rule lacks the samples of senders, and no others.
   */
  #trustedInstances(
    rule: Rule,
    complete: QueryVector['completeInstances'],
    slotMs: number,
  ): QueryVector['completeInstances'] {
    const slots = complete === undefined ? 0 : (this.#slotsLackingSenders.get(rule) ?? 0) + 1
    this.#slotsLackingSenders.set(rule, slots)
    const isRecovering = slots <= recoverySlots || this.#group.warmUp.at(slotMs) !== null
    return rule.staysWithinInstances && !rule.mayRenameInstances && !isRecovering ? complete : undefined
  }

  /** Other rules that always fire, such as a reminder or one that inhibits alerts, must not end. */
  #isStoppedHeartbeat({ isHeartbeat, options }: Rule): boolean {
    return isOutsideHeartbeat(options.name, () => isHeartbeat) && this.#environment.stopsHeartbeat?.() === true
  }

  /** Why the result of an alerting rule cannot be trusted although its query has succeeded; null if it can. */
  async reasonToDistrust(rule: Rule, slotMs: number): Promise<string | null> {
    const { store, selectLast } = this.#environment
    const problem = store?.clockProblem() ?? null
    if (problem !== null) return problem
    if (!rule.isHeartbeat || !isInHive(this.#environment)) return null

    // A heartbeat must not hide that other alerts cannot fire. Its own query may read no shard, so a selection in
    // each slot tests whether all shards respond. The selected samples do not matter
    if (this.#shardProbe?.slotMs !== slotMs) {
      const selection = selectLast(writtenMatchers(rule, 'ALERTS'), slotMs, slotMs, this.#group.signal)
      const canRead = await selection.then(({ lacks }) => lacks === undefined).catch(() => false)
      this.#shardProbe = { slotMs, canRead }
    }
    return this.#shardProbe.canRead ? null : 'some samples of the hive cannot be read'
  }

  /** Takes the place of an evaluation while the group is paused. Its alerts are unknown, and so stay as they are. */
  async keepWhilePaused(slotMs: number): Promise<void> {
    for (const rule of this.#group.rules) {
      if (rule.alerting === null || this.#group.isStopped()) continue
      try {
        const samples = await this.update(rule, noResult, slotMs)
        if (samples !== null)
          await rule.written.write(samples, slotMs - this.#group.queryOffsetMs(), this.#environment.appender)
      } catch (thrown) {
        this.#group.logger.warn(
          { name: rule.options.name, err: messageOf(thrown) },
          'The state of alerts of a paused group cannot be written',
        )
      }
      this.save(rule, slotMs)
    }
  }

  /**
   * Keeps alerts firing while evaluations are late, because they wait for samples or for the first slot after a start.
   * The alerts of a broken rule, which fails for another reason than missing samples, expire as in Prometheus.
   */
  sendExpiring(): void {
    const { flags, nowMs } = this.#environment
    if (this.#group.isStopped()) return

    for (const rule of this.#group.rules) {
      // A heartbeat is left to expire if its latest evaluation lacked samples (`lackedMs` is the last such slot)
      const isDoubtfulHeartbeat = rule.isHeartbeat && rule.lackedMs >= rule.alerting!.slotMs
      if (rule.isBroken || isDoubtfulHeartbeat) continue
      const expiring = rule.alerting?.takeExpiring(nowMs(), flags.resendDelayMs, this.#group.intervalMs) ?? []
      this.#send(rule, expiring)
    }
  }

  /**
   * Ends the alerts of the saved rules that a user has deleted, and of the built-in rules that a user has turned off.
   * Those of other missing rules expire instead, as in Prometheus, because the next reload may bring the rule back.
   */
  endDeleted(): void {
    const { options, rules, records, intervalMs } = this.#group
    const { flags, nowMs, isTurnedOff } = this.#environment
    for (const rule of rules) {
      const { alerting } = rule
      const { name, origin } = rule.options
      const isBuiltIn = origin === 'built-in' || origin === 'starter'
      const isDeliberate = options.saved !== undefined || (isBuiltIn && isTurnedOff?.(name) === true)
      const isDeleted = isDeliberate && records.has(rule) && !records.isContinued(rule)
      if (!isDeleted || alerting === null || alerting.state() === 'inactive') continue
      alerting.endAll(nowMs())
      const unsent = alerting.takeUnsent(alerting.slotMs, flags.resendDelayMs, intervalMs)
      this.save(rule, alerting.slotMs)
      this.#send(rule, unsent)
    }
  }

  /** Writes the rule's record. */
  save(rule: Rule, slotMs: number): void {
    // An empty record would keep the next node that evaluates the rule from searching for an earlier program's alerts
    const wouldBeEmpty = rule.alerting?.active.size === 0
    if (this.olderSearch.isOverFor(rule) || !wouldBeEmpty) this.#group.records.save(rule, slotMs)
  }

  #ruleName(rule: Rule): string {
    return originOf(this.#environment.nameOf?.(this.#group.options) ?? this.#group.key, rule)
  }

  /** Passes alerts to the notifier, after the records written so far have reached the disk. */
  #send(rule: Rule, alerts: readonly SentAlert[]): void {
    if (alerts.length === 0) return
    const { notify, store } = this.#environment
    const send = (): void => notify(rule.query, alerts, this.#ruleName(rule))
    if (store === undefined) send()
    else store.whenDurable(send)
  }

  #alertEvaluation(rule: Rule, slotMs: number): AlertEvaluation & Readonly<{ intervalMs: number }> {
    const { flags, settings, metrics, monotonicMs, targetPauseEndMs, targets, lookbackMs = 0 } = this.#environment
    const { options, isSureWhereSeen } = rule
    // A rule with a graph of its own refines that condition. Its longer ranges only look for earlier failures
    const isRefined = options.kind === 'alert' && labelValue(options.annotations, ruleAnnotations.graph) !== ''
    const reachMs = isRefined ? rule.outlastMs : rule.reachMs
    // A rate over a range that begins in a pause is too low. The rule may also read a recorded rate, whose range is
    // unknown here, and which is about one interval older than the scrapes
    const rangeMs = Math.max(Math.min(reachMs, pausedRangeMsMax), lookbackMs)
    const dataMs = slotMs - this.#group.queryOffsetMs() - this.#group.intervalMs - rangeMs
    return {
      timeMs: slotMs,
      intervalMs: this.#group.intervalMs,
      queryOffsetMs: this.#group.queryOffsetMs(),
      isSureWhereSeen,
      ...this.#group.warmUp.effectOn(rule, slotMs),
      targetPauseEndMs: targetPauseEndMs && ((labels) => targetPauseEndMs(labels, dataMs)),
      continuity: targets && {
        targets: new TargetChanges(targets, this.#group.options.owner ?? [], rule.labels),
        lagMs: this.#group.intervalMs + this.#group.queryOffsetMs(),
        lookbackMs,
        reachMs: rule.reachMs,
        outlastMs: rule.outlastMs,
        seesSingleFailures: reportsDownTargets(options),
      },
      limit: this.#group.options.limit,
      externalLabels: settings.externalLabels,
      externalUrl: flags.externalUrl,
      pathPrefix: pathOf(flags.externalUrl),
      query: this.#group.templateQuery,
      signal: this.#group.signal,
      monotonicMs,
      pause: this.#environment.slices?.(),
      expanded: (failure) => {
        metrics.templateExpansions.inc()
        if (failure === null) return
        metrics.templateExpansionFailures.inc()
        this.#group.logger.warn({ alert: options.name, err: failure }, 'Expanding alert template failed')
      },
    }
  }
}
