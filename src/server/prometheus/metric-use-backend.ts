// Reports which queries, rules and dashboards use a metric, and which metrics are unused. Users delete data on this
// advice, so in doubt a metric counts as used.
//
// The "use table" has a row for each metric, in which `recorder` notes its reads. `knownMs(row)` is the time for which
// all reads of the metric are known. A `Read` collects warnings about samples that are unavailable, in `lacks`.
import type { MetricUseRow } from '../../../protocols/bus/metric-use.ts'
import type { MetricUseData, UnusedMetric, UnusedMetricsData } from '../../../protocols/http/cardinality-responses.ts'
import type { RuleGroup, RuleOptions } from '../../alerting/rules/options.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import type { Cancellation } from '../../core/base/cancel.ts'
import { inSlices } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { dayMs } from '../../core/base/time/units.ts'
import { compareText, metricNameLabel } from '../../core/model/labels.ts'
import { equals, matchersKey, type Matcher } from '../../core/model/matcher.ts'
import { compileMatchers } from '../../core/model/matching.ts'
import { longRules, type RetentionRule } from '../../core/model/retention-rules.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { forwarding } from '../../storage/metric-use/forwarding.ts'
import { familiesOf, isAboutHealth, isGenerated } from '../../storage/metric-use/metric-kinds.ts'
import type { UseRecorder } from '../../storage/metric-use/use-recorder.ts'
import { isUnread, knownMs, observedMsMin } from '../../storage/metric-use/use-table.ts'
import { Read, type Queryable } from '../../storage/query/queryable.ts'
import type { QueriedResponse } from '../../storage/shards/shared/operations.ts'
import { namesMetrics } from '../../storage/shards/worker/queried-metrics.ts'
import { maxTimeMs, minTimeMs } from '../../web/api/prometheus/parameters.ts'
import type { QueryLanguage } from '../../web/api/prometheus/query-routes.ts'
import type { WithWarnings } from '../../web/api/prometheus/usage/cardinality-routes.ts'

export type MetricUseDependencies = Readonly<{
  recorder: Pick<UseRecorder, 'current'>
  /** What each storage worker remembers of the reads of these metrics. */
  workerReads: (metrics: readonly string[], signal: Cancellation) => Promise<readonly QueriedResponse[]>
  queryable: Pick<Queryable, 'latest' | 'labelTexts'>
  clock: Clock
  lookbackMs: number
  language: QueryLanguage
  /** All configured rule groups, including those that are paused or run on another node. */
  ruleGroups: () => readonly Pick<RuleGroup, 'rules'>[]
  /** The endpoints of remote write. */
  endpoints: () => readonly RemoteWriteOptions[]
  /** For each metric, the titles of the dashboards that show it. */
  dashboards: (metrics: readonly string[]) => Promise<readonly (readonly string[])[]>
  /** The general retention time, where 0 means no limit. Null if the server cannot have retention rules. */
  retentionMs: () => number | null
  retentionRules: () => readonly RetentionRule[]
  /** What this node stores of each metric. */
  sizes: (signal: Cancellation) => Promise<ReadonlyMap<string | number, Readonly<{ series: number; bytes: number }>>>
}>

/** A metric, or a whole histogram or summary. */
type Family = Readonly<{ name: string; rows: readonly MetricUseRow[] }>

/** Lists the names of the recording and alerting rules that read a metric. */
type RuleReaders = (metric: string) => string[]

type MetricTest = (metric: string) => boolean

/** In order of preference. With three days, a user can look on Monday at what happened on Friday. */
const shortRetentionChoicesDays = [3, 1]

export class MetricUseReports {
  readonly #deps: MetricUseDependencies

  constructor(deps: MetricUseDependencies) {
    this.#deps = deps
  }

  async use(metrics: readonly string[], signal: Cancellation): Promise<WithWarnings<MetricUseData>> {
    const { recorder, clock, dashboards, endpoints } = this.#deps
    const { table, warnings } = await recorder.current()
    const read = new Read(signal)
    const rulesReading = await this.#ruleReaders(read)
    const unusedFamilies = await this.#findUnused(table.rows(), rulesReading, read)
    const unused = new Set(unusedFamilies.flatMap(memberNames))
    const titles = await dashboards(metrics)
    const arriving = await Promise.all(metrics.map((name) => this.#isArriving(name, signal)))
    const metricsWithoutRow = metrics.filter((name) => table.get(name) === undefined)
    const workerReadsMs = await this.#lastWorkerReadsMs(metricsWithoutRow, signal)
    const recorded = this.#recordedNames()
    const sentTo = forwarding(endpoints())

    const uses = metrics.map((name, i) => {
      const row = table.get(name)
      return {
        name,
        rules: rulesReading(name),
        dashboards: titles[i]!,
        queriedMs: row?.lastUse?.atMs ?? workerReadsMs.get(name) ?? null,
        isGenerated: isGenerated(name) || recorded.has(name),
        isUnused: unused.has(name),
        observedMs: row === undefined ? 0 : knownMs(row),
        isArriving: arriving[i]!,
        sentTo: sentTo(name),
      }
    })
    const observedMs = uses.length === 0 ? 0 : smallest(uses.map((use) => use.observedMs))
    return {
      data: { queriesSinceMs: clock.nowMs() - observedMs, metrics: uses },
      warnings: [...warnings, ...read.lacks],
    }
  }

  async unused(signal: Cancellation): Promise<WithWarnings<UnusedMetricsData>> {
    const { table, warnings } = await this.#deps.recorder.current()
    const rows = table.rows()
    const read = new Read(signal)
    const families = await this.#findUnused(rows, await this.#ruleReaders(read), read)
    const sizes = families.length === 0 ? null : await this.#deps.sizes(signal)
    const recorded = this.#recordedNames()
    const sentTo = forwarding(this.#deps.endpoints())

    const metrics: UnusedMetric[] = []
    for (const family of families) {
      const names = memberNames(family).sort(compareText)
      const total = (field: 'series' | 'bytes'): number =>
        names.reduce((sum, name) => sum + (sizes?.get(name)?.[field] ?? 0), 0)
      // Skip a metric that takes no space here and has not arrived for a day. One that still arrives is listed even
      // without bytes, because other nodes may store it
      const hasStoppedArriving = family.rows.every(({ absentMs }) => absentMs > dayMs)
      if (total('bytes') === 0 && hasStoppedArriving) continue

      metrics.push({
        name: family.name,
        names,
        series: total('series'),
        bytes: total('bytes'),
        unusedMs: smallest(family.rows.map(unreadForMs)),
        isRecorded: names.some((name) => recorded.has(name)),
        sentTo: [...new Set(names.flatMap(sentTo))],
      })
    }
    metrics.sort((a, b) => b.bytes - a.bytes || compareText(a.name, b.name))

    const observedMs = Math.max(0, largest(rows.map(knownMs)))
    const shortRetentionDays = shortDaysWithin(this.#deps.retentionMs())
    return { data: { observedMs, observedMsMin, shortRetentionDays, metrics }, warnings: [...warnings, ...read.lacks] }
  }

  /**
   * Asks the storage workers when each metric was last read. This is for metrics that the use table lacks because they
   * are only in blocks, such as backfilled ones.
   */
  async #lastWorkerReadsMs(metrics: readonly string[], signal: Cancellation): Promise<Map<string, number>> {
    const reports = metrics.length === 0 ? [] : await this.#deps.workerReads(metrics, signal)
    const lastReadsMs = new Map<string, number>()
    for (const [i, name] of metrics.entries()) {
      const lastReadMs = largest(reports.map(({ lastMs }) => lastMs[i]!))
      // A metric that no worker has read has no positive time, and is left out
      if (lastReadMs > 0) lastReadsMs.set(name, lastReadMs)
    }
    return lastReadsMs
  }

  /** The families of which no query, rule or dashboard reads any part. */
  async #findUnused(rows: readonly MetricUseRow[], rulesReading: RuleReaders, read: Read): Promise<Family[]> {
    // Metrics with a long retention rule never count as unused. They may be read only once a year, and the short rule
    // that is suggested for unused metrics would override the long one
    const longRetentionSelectors = longRules(this.#deps.retentionRules()).map(({ matchers }) => matchers)
    const tests = await this.#nameTests(longRetentionSelectors, read)
    const isKeptLonger = (metric: string): boolean => tests.some((selects) => selects(metric))
    const isNeeded = (metric: string): boolean =>
      isAboutHealth(metric) || isKeptLonger(metric) || rulesReading(metric).length > 0

    const families = Array.from(familiesOf(rows), ([name, members]) => ({ name, rows: members }))
    const candidates = families.filter((family) => family.rows.every((row) => isUnread(row) && !isNeeded(row.name)))

    const names = candidates.flatMap(memberNames)
    const titles = await this.#deps.dashboards(names)
    const shown = new Set(names.filter((_, i) => titles[i]!.length > 0))
    return candidates.filter((family) => !family.rows.some(({ name }) => shown.has(name)))
  }

  #rules(): RuleGroup['rules'] {
    return this.#deps.ruleGroups().flatMap(({ rules }) => rules)
  }

  /** The metrics that recording rules write. */
  #recordedNames(): Set<string> {
    return new Set(this.#rules().flatMap(({ kind, name }) => (kind === 'record' ? [name] : [])))
  }

  *#ruleSelectors(): Steps<Readonly<{ rule: string; matchers: readonly Matcher[] }>[]> {
    const selectors = []
    for (const rule of this.#rules()) {
      const ruleSelectors = [...this.#deps.language.selectorsOf(rule.expr), ...templateSelectors(rule)]
      for (const matchers of ruleSelectors.filter(isSelective)) selectors.push({ rule: rule.name, matchers })
      yield
    }
    return selectors
  }

  async #ruleReaders(read: Read): Promise<RuleReaders> {
    const selectors = await inSlices(this.#ruleSelectors(), this.#deps.clock)
    const tests = await this.#nameTests(
      selectors.map(({ matchers }) => matchers),
      read,
    )
    const testedSelectors = selectors.map((selector, i) => ({ ...selector, selects: tests[i]! }))

    // There can be thousands of both rules and metrics, but few selectors without a fixed name
    const byFixedName = Map.groupBy(testedSelectors, ({ matchers }) => fixedMetricName(matchers))
    const withoutFixedName = byFixedName.get(undefined) ?? []
    return (metric) => {
      const candidates = [...(byFixedName.get(metric) ?? []), ...withoutFixedName]
      const ruleNames = candidates.filter(({ selects }) => selects(metric)).map(({ rule }) => rule)
      return [...new Set(ruleNames)]
    }
  }

  /**
   * Returns a function for each selector that tells whether it selects a metric. If the selector names metrics, only
   * the name is tested. Otherwise the metric must have a stored series that matches.
   */
  async #nameTests(selectors: readonly (readonly Matcher[])[], read: Read): Promise<MetricTest[]> {
    const storedNames = new Map<string, ReadonlySet<string>>()
    for (const matchers of selectors.filter((selector) => !namesMetrics(selector))) {
      if (storedNames.has(matchersKey(matchers))) continue
      const selection = { matchers: [matchers], startMs: minTimeMs, endMs: maxTimeMs, limit: 0 }
      // `isCheck` keeps this read from counting as a use of the metrics
      const options = { skipsBucket: true, isCheck: true }
      const names = await this.#deps.queryable.labelTexts(metricNameLabel, { ...selection, ...options }, read)
      storedNames.set(matchersKey(matchers), new Set(names))
    }

    return selectors.map((matchers) => {
      if (namesMetrics(matchers)) {
        const nameMatchers = compileMatchers(matchers.filter(({ name }) => name === metricNameLabel))
        return (metric) => nameMatchers.every((matcher) => matcher.matches(metric))
      }
      const names = storedNames.get(matchersKey(matchers))!
      return (metric) => names.has(metric)
    })
  }

  async #isArriving(metric: string, signal: Cancellation): Promise<boolean> {
    const { queryable, clock, lookbackMs } = this.#deps
    const endMs = clock.nowMs()
    const matchers = [[equals(metricNameLabel, metric)]]
    const read = new Read(signal)
    const found = await queryable.latest(
      { matchers, startMs: endMs - lookbackMs, endMs, limit: 1, isCheck: true },
      read,
    )
    // If a shard cannot be read, the metric may be arriving there
    return found.some(({ labels }) => labels.length > 0) || read.lacks.length > 0
  }
}

/** False for a selector such as `{__name__=~".+"}`, by which a rule counts all series. */
const isSelective = (matchers: readonly Matcher[]): boolean =>
  namesMetrics(matchers) || matchers.some(({ name }) => name !== metricNameLabel)

const fixedMetricName = (matchers: readonly Matcher[]): string | undefined =>
  matchers.find(({ name, kind }) => name === metricNameLabel && kind === '=')?.value

/** The time for which the metric is known not to have been read. */
const unreadForMs = (row: MetricUseRow): number => Math.min(knownMs(row), row.lastUse?.idleMs ?? Infinity)

const memberNames = ({ rows }: Family): string[] => rows.map(({ name }) => name)

/**
 * The templates of an alert run their queries only while it is active, which may not happen for years. They often
 * compose the query from parts, so each word of such a template is taken for the name of a metric.
 */
function templateSelectors(rule: RuleOptions): Matcher[][] {
  if (rule.kind !== 'alert') return []
  const words = [...rule.labels, ...rule.annotations]
    .filter((text) => text.includes('{{') && /\bquery\b/.test(text))
    .flatMap((text) => text.match(/[\w:]+/g) ?? [])
  return Array.from(new Set(words), (word) => [equals(metricNameLabel, word)])
}

/** The retention to suggest for unused metrics, in days; null if none is shorter than the general retention. */
function shortDaysWithin(retentionMs: number | null): number | null {
  if (retentionMs === null) return null
  return shortRetentionChoicesDays.find((days) => retentionMs === 0 || days * dayMs < retentionMs) ?? null
}
