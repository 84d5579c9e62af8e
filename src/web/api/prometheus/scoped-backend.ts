// The backend as a tenant sees it. All reads of a restricted request pass through here
// (src/web/api/edge/access/scoped-routes.ts). Within a restricted part, methods are listed one by one, so that a new
// one does not compile until somebody has decided how to restrict it. A new part of the backend has no such check.
import type { RuleGroupStatus, RuleStatus, TargetMetadata } from '../../../../protocols/bus/status.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { emptyLabels, labelsKey, labelValue, metricNameLabel, type Labels } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import type { Scope } from '../../../core/model/scope.ts'
import type { ApiBackend } from './backend.ts'
import type { BacktestBackend } from './backtest-routes.ts'
import { labelLookups } from './dashboards/label-lookups.ts'
import type { BucketParameters } from './parameters.ts'
import type { QueryBackend } from './query-routes.ts'
import type { RulesBackend } from './rule-routes.ts'
import type { SeriesBackend, SeriesQuery } from './series-routes.ts'
import { allMetrics, type TargetsBackend } from './target-routes.ts'
import { mergePairs } from '../../../core/model/label-changes.ts'
import { withoutSharedSource } from '../../../core/model/series-limits.ts'

/**
 * Parts of the backend that are not replaced here stay unrestricted. Their routes are closed to tenants, or reveal
 * nothing about them.
 */
export function scopedBackend(backend: ApiBackend, scope: Scope): ApiBackend {
  const series = scopedSeries(backend.series, scope)
  const lookups = labelLookups(series)
  const metricNames = () => lookups.labelValues(metricNameLabel, [])
  const targets = scopedTargets(backend.targets, scope, metricNames)
  const rules = scopedRules(backend.rules, scope)
  return {
    ...backend,
    queries: scopedQueries(backend.queries, scope),
    queryCosts: (request) => backend.queryCosts({ ...request, scope }),
    series,
    targets,
    rules,
    postedAlerts: () => backend.postedAlerts().filter((labels) => scope.includes(labels)),
    backtests: scopedBacktests(backend.backtests, scope),
    // `over` gives the dashboards that the scope may see, and generates the built-in ones from its own data
    dashboards: backend.dashboards.over(
      { ...lookups, ruleGroups: () => rules.groups(), metadata: () => targets.metadata(allMetrics) },
      scope,
    ),
    ...scopedCardinality(backend, scope),
    storage: {
      usage: forbidden,
      metrics: forbidden,
      preview: forbidden,
      contents: (_, signal) => backend.storage.contents({ scope: scope.matchers }, signal),
    },
    cluster: null,
  }
}

function scopedCardinality(
  { status, cardinality }: ApiBackend,
  { matchers: scope }: Scope,
): Pick<ApiBackend, 'status' | 'cardinality'> {
  return {
    status: { ...status, tsdb: (query, signal) => status.tsdb({ ...query, scope }, signal), limits: forbidden },
    cardinality: {
      growth: (query, windowMs, signal) => cardinality.growth({ ...query, scope }, windowMs, signal),
      use: forbidden,
      unused: forbidden,
    },
  }
}

function forbidden(): never {
  throw new PromhiveError('FORBIDDEN', 'this concerns the whole server, but the request is restricted to tenants')
}

/**
 * Removes the scope's labels from the replica labels that a request names. Blocks in the bucket that differ only in
 * replica labels are merged, so another tenant's blocks would otherwise be merged into the result.
 */
function withSafeReplicaLabels<Q extends Readonly<{ bucket?: BucketParameters }>>(
  query: Q,
  scope: readonly Matcher[],
): Q {
  const isScopeLabel = (label: string): boolean => scope.some(({ name }) => name === label)
  const replicaLabels = query.bucket?.replicaLabels?.filter((label) => !isScopeLabel(label))
  return replicaLabels === undefined ? query : { ...query, bucket: { ...query.bucket, replicaLabels } }
}

function scopedQueries(queries: QueryBackend, { matchers: scope }: Scope): QueryBackend {
  return {
    query: (query, signal) => queries.query({ ...withSafeReplicaLabels(query, scope), scope }, signal),
    queryRange: (query, signal) => queries.queryRange({ ...withSafeReplicaLabels(query, scope), scope }, signal),
    cost: (query, range, signal) => queries.cost({ ...withSafeReplicaLabels(query, scope), scope }, range, signal),
    explain: (query, range, signal) =>
      queries.explain({ ...withSafeReplicaLabels(query, scope), scope }, range, signal),
    changes: (query, signal) => queries.changes({ ...withSafeReplicaLabels(query, scope), scope }, signal),
    exemplars: (query, signal) => queries.exemplars({ ...query, scope }, signal),
    known: forbidden,
    stop: forbidden,
    lookbackMs: queries.lookbackMs,
  }
}

function scopedBacktests(backtests: BacktestBackend, scope: Scope): BacktestBackend {
  return {
    run: (request, range, signal) => backtests.run({ ...request, scope }, range, signal),
    unitTest: (request, firing, signal) => backtests.unitTest({ ...request, scope }, firing, signal),
  }
}

function scopedSeries(series: SeriesBackend, { matchers: scope }: Scope): SeriesBackend {
  const restrict = <Q extends SeriesQuery>(query: Q): Q => ({ ...withSafeReplicaLabels(query, scope), scope })
  return {
    reserving: (signal, advice, work) => series.reserving(signal, advice, work),
    labelNames: (query, signal) => series.labelNames(restrict(query), signal),
    labelValues: (name, query, signal) => series.labelValues(name, restrict(query), signal),
    listed: (query, signal) => series.listed(restrict(query), signal),
    latest: (query, signal) => series.latest(restrict(query), signal),
    federate: (query, signal) => series.federate(restrict(query), signal),
    samples: (query, signal) => series.samples({ ...query, scope }, signal),
    chunks: (query, signal) => series.chunks({ ...query, scope }, signal),
  }
}

function scopedTargets(
  targets: TargetsBackend,
  scope: Scope,
  metricNames: () => Promise<readonly string[]>,
): TargetsBackend {
  const counts: TargetsBackend['counts'] = (filter, warnings) =>
    targets.counts({ ...filter, scope: scope.matchers }, warnings)

  const metadata = async (metric: string) => {
    // A target that exposes `push_time_seconds` is a Pushgateway
    const [allMetadata, pushTimes] = await Promise.all([
      targets.metadata(metric),
      targets.metadata('push_time_seconds'),
    ])
    // A Pushgateway outside the scope is left out, because any tenant may have written its types and help texts.
    const pushgateways = new Set(
      pushTimes.filter(({ entries }) => entries.length > 0).map(({ target }) => labelsKey(target)),
    )
    const trusted = allMetadata.filter(({ target }) => scope.includes(target) || !pushgateways.has(labelsKey(target)))
    return scopedMetadata(trusted, scope, metricNames)
  }

  return {
    async active(selection, warnings) {
      // If a limit that tenants share has refused series, a target's error describes many of them. That part is
      // hidden, because it may name another tenant's series
      const scopeLabels = scope.matchers.map(({ name }) => name)
      const activeTargets = await targets.active({ ...selection, scope: scope.matchers }, warnings)
      return activeTargets.map((target) => ({
        ...target,
        lastError: withoutSharedSource(target.lastError, scopeLabels),
      }))
    },
    counts,
    // Dropped targets and failures of discovery have no final labels that would tell whose they are.
    dropped: async () => [],
    droppedCounts: async () => ({}),
    discoveryTroubles: async () => [],
    async scrapePools() {
      const targetCounts = await counts({})
      return [...new Set(targetCounts.map(({ scrapePool }) => scrapePool))]
    },
    metadata,
    jobMetadata: metadata,
    writtenMetadata: async (metric) => scopedMetadata(await targets.writtenMetadata(metric), scope, metricNames),
    alertmanagers: () => targets.alertmanagers(),
    scrapePoolConfig: forbidden,
    relabelSteps: forbidden,
    removed: forbidden,
    scrapeNow: forbidden,
    pause: forbidden,
  }
}

/** The suffixes that the series of a metric family may have. */
const suffixes = ['', '_total', '_info', '_bucket', '_count', '_sum', '_gcount', '_gsum']

/**
 * Metadata has no labels of its own, so it is selected by its target. A target of no tenant, such as
 * kube-state-metrics, may have series of all tenants. Its metadata is shown only for metrics that exist in the scope,
 * and without the target's labels.
 */
async function scopedMetadata(
  allMetadata: readonly TargetMetadata[],
  scope: Scope,
  metricNames: () => Promise<readonly string[]>,
): Promise<TargetMetadata[]> {
  const metadataInScope = allMetadata.filter(({ target }) => scope.includes(target))
  const matchers = compileMatchers(scope.matchers)
  // A shared target is outside the scope only because it lacks labels, and not because it has other values
  const isShared = ({ target }: TargetMetadata): boolean =>
    !scope.includes(target) &&
    matchers.every((matcher) => {
      const value = labelValue(target, matcher.name)
      return value === '' || matcher.matches(value)
    })
  const shared = allMetadata.filter(isShared)
  if (shared.length === 0) return metadataInScope

  const namesInScope = new Set(await metricNames())
  const existsInScope = (family: string): boolean => suffixes.some((suffix) => namesInScope.has(family + suffix))
  const sharedEntries = shared.flatMap(({ entries }) => entries)
  const entryByFamily = new Map(sharedEntries.map((entry) => [entry.metric, entry]))
  const entries = [...entryByFamily.values()].filter(({ metric }) => existsInScope(metric))
  return [...metadataInScope, { target: emptyLabels, entries }]
}

function scopedRules(rules: RulesBackend, scope: Scope): RulesBackend {
  return {
    async groups(warnings, selection) {
      const groups = await rules.groups(warnings, selection)
      return groups.map((group) => scopedGroup(group, scope)).filter((group) => group.rules.length > 0)
    },
    evaluateNow: forbidden,
    pause: forbidden,
  }
}

function scopedGroup(group: RuleGroupStatus, scope: Scope): RuleGroupStatus {
  // `owner` has the labels of the group's tenant, and the group reads only series with these labels
  const { owner = emptyLabels, saved, file } = group
  const readsOnlyInScope = scope.includes(owner) && scope.matchers.every(({ name }) => labelValue(owner, name) !== '')
  if (!readsOnlyInScope) return { ...group, rules: group.rules.flatMap((rule) => scopedRule(rule, owner, scope) ?? []) }

  // The whole group is shown. If it was saved through the API, Grafana expects its namespace as its file. That is only
  // done for a single tenant, because the namespaces of several could collide.
  const isSingleTenant = scope.matchers.some(({ kind }) => kind === '=')
  return { ...group, file: isSingleTenant ? (saved?.namespace ?? file) : file }
}

const hiddenError = 'the error is hidden, because it may quote series of other tenants'

/**
 * Restricts a rule that reads series outside the scope. The rule is visible if the labels that it sets, or the labels
 * of one of its alerts, are in the scope; otherwise the result is null. Its empty selectors are hidden, because they
 * name metrics, label values and targets of other tenants.
 */
function scopedRule({ emptySelectors: _hidden, ...rule }: RuleStatus, owner: Labels, scope: Scope): RuleStatus | null {
  const resultLabels = owner.length === 0 ? rule.labels : mergePairs(rule.labels, owner)
  const isInScope = scope.includes(resultLabels)
  const lastError = rule.lastError === '' ? '' : hiddenError
  if (rule.kind === 'recording') return isInScope ? { ...rule, lastError } : null

  const alerts = rule.alerts.filter(({ labels }) => scope.includes(labels))
  if (!isInScope && alerts.length === 0) return null
  const worstState = (['firing', 'pending'] as const).find((state) => alerts.some((alert) => alert.state === state))
  const stateWithoutAlerts = rule.state === 'unknown' ? 'unknown' : 'inactive'
  return { ...rule, alerts, state: worstState ?? stateWithoutAlerts, lastError }
}
