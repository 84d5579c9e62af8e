// Repeats the comparisons of a trial, and makes its report from their latest results.
import type { ActiveTarget, RuleGroupStatus } from '../../protocols/bus/status.ts'
import { withVerdict, type Comparison, type Remark, type TrialReport } from '../../protocols/http/trial.ts'
import type { ApiBackend } from '../api/prometheus/backend.ts'
import { Cancel } from '../base/cancel.ts'
import { messageOf } from '../base/errors.ts'
import { metricNameLabel, printSeries } from '../model/labels.ts'
import { equals } from '../model/matcher.ts'
import type { Clock } from '../ports/clock.ts'
import type { PromqlFeatures } from '../promql/ast.ts'
import type { QueryService } from '../query/query-service.ts'
import type { Queryable } from '../query/queryable.ts'
import { selectorReads } from '../query/selector-reads.ts'
import { StoredSeries } from '../rules/selectors/stored-series.ts'
import { alertContext, rulesWithoutPast } from './comparing/alert-context.ts'
import { AlertComparison } from './comparing/alerts.ts'
import { CostComparison, type ProcessUsage } from './comparing/cost.ts'
import { compareDefinitions } from './comparing/definitions.ts'
import { pointsOf, type Points } from './comparing/results.ts'
import { seriesCountMetric, TargetComparison } from './comparing/targets.ts'
import { ourEngine, theirEngine } from './engines.ts'
import { noisiestRules, rulesThatCannotFire, type SilentRule, type UnsentNotifications } from './findings.ts'
import { flagObstacles, settingObstacles } from './obstacles.ts'
import { QueryRounds } from './query-rounds.ts'
import { withoutSecretLinks, withoutSecrets } from './secrets.ts'
import type { Prometheus, PrometheusFacts } from './source/prometheus.ts'
import type { PrometheusSamples } from './source/samples.ts'
import { readAlerts, readGroups, readTargets } from './source/status.ts'

export type TrialDependencies = Readonly<{
  prometheus: Prometheus
  samples: PrometheusSamples
  facts: PrometheusFacts
  scrapes: boolean
  features: PromqlFeatures
  backend: ApiBackend
  queries: () => QueryService
  /** Has the series of Prometheus up to the present. */
  theirSeries: () => Queryable
  notifications: UnsentNotifications
  unknownFlags: readonly string[]
  switchedOff: () => readonly Remark[]
  /** Makes the dashboards of Grafana available, and returns what cannot be moved. */
  importGrafana: (onProgress: (text: string) => void) => Promise<readonly Remark[]>
  usage: () => ProcessUsage
  clock: Clock
}>

const findingsEveryMs = 3_600_000
const retryMs = 30_000
/** A task that takes long waits this many times as long before it runs again. */
const restFactor = 4

export class Trial {
  readonly #deps: TrialDependencies
  readonly #signal = new Cancel()
  readonly #rounds = new QueryRounds()
  readonly #targets = new TargetComparison()
  readonly #alerts = new AlertComparison()
  readonly #cost = new CostComparison()
  /** By the task that has failed. */
  readonly #problems = new Map<string, string>()
  #theirSeries: Queryable | null = null
  #facts: PrometheusFacts
  #progress = 'Reading rules and targets'
  #ownTargets: readonly ActiveTarget[] = []
  #ofScraping: readonly Comparison[] = []
  #ofGrafana: readonly Remark[] = []
  #ofSettings: readonly Remark[] = []
  #cannotFire: readonly SilentRule[] = []
  #noisiest: readonly Remark[] = []

  constructor(deps: TrialDependencies) {
    this.#deps = deps
    this.#facts = deps.facts
  }

  /** Resolves when every task has run once. */
  async start(): Promise<void> {
    const { scrapes, backend, clock, importGrafana } = this.#deps
    const { scrapeIntervalMs, evaluationIntervalMs } = this.#facts
    if (scrapes) {
      await this.#repeat('compare targets', Math.min(30_000, 2 * scrapeIntervalMs), () => this.#compareScraping())
      await this.#repeat('compare alerts', Math.min(5_000, evaluationIntervalMs), () => this.#compareAlerts())
    }
    await this.#repeat('read Grafana', Infinity, async () => (this.#ofGrafana = await importGrafana(this.#onProgress)))
    await this.#repeat('compare queries', Math.min(300_000, 20 * evaluationIntervalMs), () => this.#compareQueries())
    this.#onProgress('Looking for rules that cannot fire, and for noisy ones')
    await this.#repeat('check selectors', findingsEveryMs, () => this.#checkSelectors())
    await this.#repeat('count incidents', Infinity, async () => (this.#noisiest = await noisiestRules(backend.incidents, clock.nowMs())))
    this.#progress = ''
  }

  stop(): void {
    this.#signal.cancel()
  }

  report(): TrialReport {
    const { prometheus, samples, scrapes, notifications, switchedOff } = this.#deps
    const cleaned = <T extends Remark>(all: readonly T[]): T[] =>
      all.map((one) => ({ ...one, name: withoutSecrets(one.name), detail: withoutSecrets(one.detail) }))
    const exhausted = samples.count >= samples.max ? ['The trial reads no more samples from Prometheus: raise --max-samples.'] : []
    return {
      prometheus: { url: prometheus.url, version: this.#facts.version },
      scrapes,
      progress: this.#progress,
      problems: [...this.#problems.values(), ...exhausted].map(withoutSecrets),
      samplesRead: samples.count,
      samplesMax: samples.max,
      comparisons: cleaned([...this.#rounds.list(), ...this.#ofScraping, ...this.#alerts.list()].map(withoutSecretLinks)),
      obstacles: cleaned([...this.#ofSettings, ...this.#ofGrafana, ...this.#rounds.obstacles]),
      cost: this.#cost.result(),
      cannotFire: cleaned(this.#cannotFire.map(({ name, emptySelectors }) => ({ name, detail: emptySelectors[0]!.message }))),
      noisiest: this.#noisiest,
      notified: notifications.list(),
      switchedOff: switchedOff(),
    }
  }

  /** Marks the rules that cannot fire, for the page of rules. */
  marked(groups: readonly RuleGroupStatus[]): RuleGroupStatus[] {
    const marks = new Map(this.#cannotFire.map(({ query, emptySelectors }) => [query, { emptySelectors }]))
    return groups.map((group) => ({ ...group, rules: group.rules.map((rule) => ({ ...rule, ...marks.get(rule.query) })) }))
  }

  readonly #onProgress = (text: string): void => {
    if (this.#progress !== '') this.#progress = text
  }

  /** Resolves after the first run. A failure is shown in the report until a later run succeeds. */
  async #repeat(what: string, everyMs: number, task: () => Promise<unknown>, failures = 0): Promise<void> {
    if (this.#signal.aborted) return
    const { clock } = this.#deps
    const startMs = clock.monotonicMs()
    await task().then(
      () => this.#problems.delete(what),
      (thrown: unknown) => this.#problems.set(what, `Cannot ${what}: ${messageOf(thrown)}`),
    )
    const hasFailed = this.#problems.has(what)
    const waitMs = Math.max(hasFailed ? Math.min(everyMs, retryMs * 2 ** failures) : everyMs, restFactor * (clock.monotonicMs() - startMs))
    if (waitMs < Infinity) clock.after(waitMs, () => void this.#repeat(what, everyMs, task, hasFailed ? failures + 1 : 0))
  }

  async #compareQueries(): Promise<void> {
    const { prometheus, samples, backend, queries, features, clock, unknownFlags } = this.#deps
    const signal = this.#signal
    const facts = (samples.external = this.#facts = await prometheus.facts())
    this.#ofSettings = [...flagObstacles(facts, unknownFlags), ...settingObstacles(facts)]
    await this.#rounds.run(await readGroups(prometheus), facts, {
      prometheus,
      dashboards: backend.dashboards,
      engines: { ours: ourEngine(queries(), true, signal), theirs: theirEngine(prometheus, signal), version: facts.version, features },
      clock,
      signal,
      // The rest is left for pages and rules
      isExhausted: () => samples.count >= samples.max / 2,
      onProgress: this.#onProgress,
    })
  }

  async #checkSelectors(): Promise<void> {
    const { prometheus, theirSeries, features } = this.#deps
    const options = { nowMs: await prometheus.nowMs(), lookbackMs: this.#facts.lookbackMs, owner: [], nativeAsClassic: false }
    const stored = new StoredSeries(selectorReads((this.#theirSeries ??= theirSeries()), this.#signal), options)
    this.#cannotFire = await rulesThatCannotFire(await readGroups(prometheus), stored, features)
  }

  async #compareScraping(): Promise<void> {
    const { prometheus, samples, backend, features, clock, usage } = this.#deps
    const theirs = { targets: await readTargets(prometheus), counts: pointsOf(await prometheus.get('query', { query: seriesCountMetric })) }
    const ours = { targets: (this.#ownTargets = await backend.targets.active()), counts: await this.#ownCounts() }
    const groups = await backend.rules.groups()
    const [failed, ...alsoFailed] = rulesWithoutPast(groups)
    if (failed === undefined) this.#problems.delete('evaluate')
    else
      this.#problems.set(
        'evaluate',
        `Cannot evaluate ${failed.name}${alsoFailed.length > 0 ? ' and other rules' : ''}: ${failed.lastError}`,
      )
    this.#ofScraping = [
      ...compareDefinitions(groups, await readGroups(prometheus), features),
      ...this.#targets.check(ours, theirs, this.#facts.version, clock.monotonicMs()),
    ]
    // Some targets are always coming, going or waiting for their first scrape
    const equalTargets = withVerdict(this.#ofScraping, 'equal').filter(({ subject }) => subject === 'target').length
    const isSameWork =
      failed === undefined &&
      withVerdict(this.#ofScraping, 'different').length === 0 &&
      equalTargets > 0.98 * Math.max(ours.targets.length, theirs.targets.length)
    this.#cost.note(
      isSameWork ? { theirs: await prometheus.usage(), ours: usage(), atMs: clock.monotonicMs(), samplesRead: samples.count } : null,
    )
  }

  /** This is no query, which could find the count of Prometheus from before the trial. */
  async #ownCounts(): Promise<Points> {
    const { queries, clock } = this.#deps
    const nowMs = Math.round(clock.nowMs())
    const { labels, values } = await queries().selectLast(
      [equals(metricNameLabel, seriesCountMetric)],
      nowMs - this.#facts.lookbackMs,
      nowMs,
      this.#signal,
    )
    return new Map(labels.map((one, i) => [printSeries(one), new Map([[nowMs, values[i]]])]))
  }

  async #compareAlerts(): Promise<void> {
    const { prometheus, backend, clock } = this.#deps
    const theirs = await readAlerts(prometheus).catch((thrown: unknown) => {
      this.#alerts.noteOutage()
      throw thrown
    })
    const groups = await backend.rules.groups()
    const ours = groups.flatMap(({ rules }) => rules.flatMap((rule) => (rule.kind === 'alerting' ? rule.alerts : [])))
    this.#alerts.check(ours, theirs, alertContext(groups, this.#ownTargets, this.#facts), clock.nowMs())
  }
}
