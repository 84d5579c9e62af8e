// Finds the rules of this node that cannot have a result, because one of their selectors matches no series
// (src/alerting/rules/selectors/).
//
// The checks run apart from the evaluations. Each selector is checked at least once in a period, which is thirty
// evaluation intervals and has several rounds. Counting series during the evaluations would be simpler, but it would
// say nothing about the time before a start, and a selector with a long range would hide a vanished metric for the
// length of that range.
//
// A rule's need says which of its selectors must match series for it to have a result. A watch keeps the results of one
// selector's checks. A group's owner is the set of labels of its tenant, and is empty for a group without a tenant.
import type { EmptySelector, RuleGroupStatus } from '../../protocols/bus/status.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../src/core/base/metrics.ts'
import { takeSlices } from '../../src/core/base/slices.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import { labelsKey, type Labels } from '../../src/core/model/labels.ts'
import { matchersKey } from '../../src/core/model/matcher.ts'
import { untilMark, type Clock, type Timer } from '../../src/core/ports/clock.ts'
import type { PromqlFeatures } from '../../src/promql/ast.ts'
import { readExpression } from '../../src/alerting/rules/expression.ts'
import { groupKey } from '../../src/alerting/rules/group.ts'
import type { RuleGroup, RuleManagerOptions, RuleOptions } from '../../src/alerting/rules/options.ts'
import {
  areSelectorsChecked,
  exactName,
  needOf,
  reportsOnlyVanished,
  selectorNeeds,
  unmet,
  vanishedMetricsName,
  type SelectorNeed,
  type SeriesNeed,
} from '../../src/alerting/rules/selectors/needs.ts'
import type { CheckedRules } from '../../src/alerting/blind-spots/dead-rules.ts'
import type { RuleRegression } from '../../src/alerting/rules/selectors/regression.ts'
import { SelectorWatch } from '../../src/alerting/rules/selectors/selector-watch.ts'
import { StoredSeries, type SeriesReads } from '../../src/alerting/rules/selectors/stored-series.ts'

export type SelectorSource = Readonly<{
  reads: (signal: AbortSignal) => SeriesReads
  lookbackMs: number
  /** Whether rules also get current series by remote read. The checks see only the series in the shards. */
  readsRemote: () => boolean
  /** For how long a metric or label must have existed for its loss to count (--blind-spots.expect-after). */
  expectAfterMs: number
  /** Whether a user has dismissed or exempted the blind spot of a vanished metric. */
  isWaived: (group: RuleGroup, rule: RuleOptions, metric: string) => boolean
}>
export type SelectorChecksDependencies = SelectorSource &
  Readonly<{ clock: Clock; logger: Logger; metrics: MetricsRegistry; features: PromqlFeatures }>

const intervalsPerPeriod = 30
const roundsPerPeriod = 15
const periodMsMin = 15_000
const periodMsMax = 15 * 60_000
/** Diagnosing why a selector is empty takes dozens of reads, so diagnoses above this limit wait for the next round. */
const diagnosesPerRoundMax = 100
/** The time that discovery needs after a start, before the first scrapes. */
const discoveryMs = 10_000

/** What is checked for the rules of one owner: needs by expression, and watches by `matchersKey`. */
type OwnerChecks = Readonly<{
  owner: Labels
  needs: Map<string, SeriesNeed>
  watches: Map<string, SelectorWatch>
  /** The same watches by the matchers in `needs`, which saves making their keys for each request. */
  watchesByMatchers: Map<SelectorNeed['matchers'], SelectorWatch>
}>
type Configuration = Readonly<{ options: RuleManagerOptions; localGroups: readonly RuleGroup[] }>
type VanishedMetric = Readonly<{ group: RuleGroup; rule: RuleOptions; metric: string }>

export class SelectorChecks {
  readonly #deps: SelectorChecksDependencies
  readonly #vanishedGauge: Numbers
  readonly #abort = new AbortController()
  /** The latest configuration. */
  #latestConfiguration: Configuration | null = null
  /** The configuration for which `#checksByOwner` and `#ownerKeysByMetric` were made. */
  #appliedConfiguration: Configuration | null = null
  /** By `labelsKey` of the owner. */
  #checksByOwner = new Map<string, OwnerChecks>()
  /** For each recorded metric, the keys of the owners whose rules record it, on any node. */
  #ownerKeysByMetric = new Map<string, Set<string>>()
  /** The findings of the last round. */
  #vanishedMetrics: VanishedMetric[] = []
  /** A regression is the reason why a selector that once had series has none now. */
  #regressions: RuleRegression[] = []
  #timer: Timer | null = null

  constructor(deps: SelectorChecksDependencies) {
    this.#deps = deps
    const help = 'Is 1 for each rule that needs a metric which has vanished while its targets are up.'
    this.#vanishedGauge = deps.metrics.gauge(vanishedMetricsName, help, ['rule_group', 'rule', 'metric'])
    // Updating the gauge at each collection lets a user's dismissal take effect before the next round
    deps.metrics.collect(() => {
      this.#setGauge()
      return []
    })
  }

  /** Takes effect with the next round. @param localGroups the groups that this node evaluates. */
  configure(options: RuleManagerOptions, localGroups: readonly RuleGroup[]): void {
    this.#latestConfiguration = { options, localGroups }
  }

  start(): void {
    // A new server has no series until its targets have been scraped
    if (this.#timer === null) this.#runAfter(discoveryMs + 2 * this.#roundMs())
  }

  stop(): void {
    this.#abort.abort()
    this.#timer?.cancel()
  }

  /** What the list of blind spots needs; null before the first round. */
  checked(): CheckedRules | null {
    if (this.#appliedConfiguration === null) return null
    const { options, localGroups } = this.#appliedConfiguration
    return { all: options.groups, own: localGroups, regressions: this.#regressions, periodMs: this.#periodMs() }
  }

  /** Adds the empty selectors to the status of a group. */
  withEmptySelectors(status: RuleGroupStatus, group: RuleGroup): RuleGroupStatus {
    const rules = status.rules.map((rule, i) => {
      const emptySelectors = this.#findEmptySelectors(group, group.rules[i]!)
      return emptySelectors.length === 0 ? rule : { ...rule, emptySelectors }
    })
    return { ...status, rules }
  }

  /**
   * Returns the findings about the selectors that leave a rule without a result.
   * @param find returns the finding about one selector, or null. `isRecorded` says that a rule records its metric.
   */
  #findUnmetNeeds<T>(
    group: RuleGroup,
    rule: RuleOptions,
    find: (watch: SelectorWatch, need: SelectorNeed, isRecorded: boolean) => T | null,
  ): T[] {
    const ownerKey = labelsKey(group.owner ?? [])
    const checks = this.#checksByOwner.get(ownerKey)
    const need = areSelectorsChecked(rule) ? checks?.needs.get(rule.expr) : undefined
    if (need === undefined) return []
    return unmet(need, (selector) => {
      const recorders = this.#ownerKeysByMetric.get(exactName(selector.matchers))
      // Rules without an owner see all recorded metrics. A tenant sees its own, and those recorded without an owner
      // Groups without a tenant have the owner key ''
      const isRecorded = recorders !== undefined && (ownerKey === '' || recorders.has('') || recorders.has(ownerKey))
      const watch = checks!.watchesByMatchers.get(selector.matchers)!
      return find(watch, selector, isRecorded)
    })
  }

  /** The empty selectors that leave a rule without a result, each listed once. */
  #findEmptySelectors(group: RuleGroup, rule: RuleOptions): EmptySelector[] {
    const { clock, lookbackMs, readsRemote } = this.#deps
    const findings = this.#findUnmetNeeds(group, rule, (watch, { reachMs }, isRecorded) => {
      const sampleMs = clock.nowMs() - (group.queryOffsetMs ?? this.#appliedConfiguration!.options.queryOffsetMs)
      // `reachMs` is how far back the selector reads
      const oldestReadMs = sampleMs - reachMs - lookbackMs
      const finding = watch.finding(oldestReadMs, isRecorded)
      if (finding?.vanished !== undefined) return finding

      // Other findings are left out if remote read may supply the series, or if an annotation of the rule says so
      return readsRemote() || reportsOnlyVanished(rule) ? null : finding
    })
    if (findings.length <= 1) return findings
    const bySelector = new Map(findings.map((finding) => [finding.selector, finding]))
    return [...bySelector.values()]
  }

  #periodMs(): number {
    const intervalMs = this.#latestConfiguration?.options.intervalMs ?? 0
    return Math.min(Math.max(intervalsPerPeriod * intervalMs, periodMsMin), periodMsMax)
  }

  /**
   * A round checks the selectors that are due: new ones, those that have just become empty, and once in a period all
   * others.
   */
  #roundMs(): number {
    return this.#periodMs() / roundsPerPeriod
  }

  #runAfter(delayMs: number): void {
    const { clock, logger } = this.#deps
    if (this.#abort.signal.aborted) return
    this.#timer = clock.after(delayMs, () => {
      void this.#runRound()
        .catch((thrown: unknown) => logger.error({ err: messageOf(thrown) }, 'BUG: the check of selectors failed'))
        .then(() => this.#runAfter(untilMark(clock, this.#roundMs())))
    })
  }

  async #runRound(): Promise<void> {
    const { clock } = this.#deps
    const isRunning = (): boolean => !this.#abort.signal.aborted
    const latest = this.#latestConfiguration
    const isNew = latest !== null && latest !== this.#appliedConfiguration
    if (isNew) await takeSlices(this.#apply(latest), clock, isRunning)

    const wasAnyDue = await this.#checkDue()
    const mayHaveNewFindings = wasAnyDue || isNew
    if (mayHaveNewFindings && isRunning()) await takeSlices(this.#publish(), clock, isRunning)
  }

  /** Builds the needs and watches of a configuration. Selectors that it still has keep their watches. */
  *#apply(configuration: Configuration): Steps<void> {
    const owners = new Map<string, OwnerChecks>()
    for (const { owner = [], rules } of configuration.localGroups) {
      const key = labelsKey(owner)
      const previous = this.#checksByOwner.get(key)
      const checks: OwnerChecks = owners.get(key) ?? {
        owner,
        needs: new Map(),
        watches: new Map(),
        watchesByMatchers: new Map(),
      }
      owners.set(key, checks)
      for (const { expr } of rules.filter(areSelectorsChecked)) {
        const need = previous?.needs.get(expr) ?? needOf(readExpression(expr, this.#deps.features).expr)
        checks.needs.set(expr, need)
        for (const { matchers } of selectorNeeds(need)) {
          const selectorKey = matchersKey(matchers)
          const watch = checks.watches.getOrInsertComputed(
            selectorKey,
            () => previous?.watches.get(selectorKey) ?? new SelectorWatch(matchers, this.#deps.expectAfterMs),
          )
          checks.watchesByMatchers.set(matchers, watch)
        }
        yield
      }
    }

    const recorders = new Map<string, Set<string>>()
    for (const { owner = [], rules } of configuration.options.groups) {
      for (const { kind, name } of rules) {
        if (kind !== 'record') continue
        const ownerKeys = recorders.get(name) ?? new Set<string>()
        ownerKeys.add(labelsKey(owner))
        recorders.set(name, ownerKeys)
      }
      yield
    }

    this.#checksByOwner = owners
    this.#ownerKeysByMetric = recorders
    this.#appliedConfiguration = configuration
  }

  /**
   * Checks the due selectors one after the other, so that evaluations never queue behind more than one read.
   * @returns whether any selector was due.
   */
  async #checkDue(): Promise<boolean> {
    const { clock, logger, reads, lookbackMs, features } = this.#deps
    const { signal } = this.#abort
    const startMs = clock.monotonicMs()
    // Rounds begin a little late, which must not postpone a check by a whole round
    const untilMs = startMs + this.#roundMs() / 2
    const dueChecks = [...this.#checksByOwner.values()].flatMap(({ owner, watches }) => {
      const options = { nowMs: clock.nowMs(), lookbackMs, owner, nativeAsClassic: features.nativeAsClassic }
      const stored = new StoredSeries(reads(signal), options)
      return [...watches.values()].filter(({ dueMs }) => dueMs <= untilMs).map((watch) => ({ watch, stored }))
    })
    dueChecks.sort((a, b) => a.watch.dueMs - b.watch.dueMs)

    let diagnoses = 0
    for (const { watch, stored } of dueChecks) {
      if (signal.aborted || diagnoses === diagnosesPerRoundMax) break
      try {
        const wasDiagnosed = await watch.check(stored, startMs, this.#periodMs())
        if (wasDiagnosed) diagnoses++
      } catch (thrown) {
        // Evaluations report the same failures of the storage
        const level = thrown instanceof PromhiveError || signal.aborted ? 'debug' : 'warn'
        logger[level]({ err: messageOf(thrown) }, 'Cannot check a selector of a rule')
      }
    }
    return dueChecks.length > 0
  }

  /** Collects the findings about all rules, for the gauge and the list of blind spots. */
  *#publish(): Steps<void> {
    const vanishedMetrics: VanishedMetric[] = []
    const regressions: RuleRegression[] = []
    for (const group of this.#appliedConfiguration?.localGroups ?? [])
      for (const rule of group.rules) {
        for (const { vanished } of this.#findEmptySelectors(group, rule))
          if (vanished) vanishedMetrics.push({ group, rule, metric: vanished.metric })

        // If the inputs of a recorded metric are gone, only the rule that records it is reported. The cause `label`,
        // a metric that has lost a label, is also reported for the rules that read the metric
        const ruleRegressions = this.#findUnmetNeeds(group, rule, ({ regression }, _, isRecorded) =>
          isRecorded && regression?.cause !== 'label' ? null : regression,
        )
        for (const regression of ruleRegressions) regressions.push({ group, rule, regression })
        yield
      }
    this.#vanishedMetrics = vanishedMetrics
    this.#regressions = regressions
    this.#setGauge()
  }

  #setGauge(): void {
    this.#vanishedGauge.clear()
    for (const { group, rule, metric } of this.#vanishedMetrics)
      if (!this.#deps.isWaived(group, rule, metric))
        this.#vanishedGauge.labels(groupKey(group), rule.name, metric).set(1)
  }
}
