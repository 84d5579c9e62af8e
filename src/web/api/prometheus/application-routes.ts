// Endpoints for the web application that Prometheus' API doesn't have, such as the parts of a query, running queries
// and their costs, counts of alerts and targets, and the defaults of flags.
import type { RuleGroupStatus } from '../../../../protocols/bus/status.ts'
import { hasLeft } from '../../../../protocols/http/node-states.ts'
import type { ListedDashboard } from '../../../../protocols/http/dashboards/dashboards.ts'
import { pendingSilencesPath, type SilencedPendingAlert } from '../../../../protocols/http/rules/pending-silences.ts'
import type { AlertCounts } from '../../../../protocols/http/prometheus-responses.ts'
import type { QueriesOfServer, QueryOfServer } from '../../../../protocols/http/query-parts.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelsToObject, labelValue, type Labels } from '../../../core/model/labels.ts'
import { success } from '../edge/envelope.ts'
import { badRequest } from '../edge/form.ts'
import type { Route } from '../edge/routes.ts'
import { alertmanagerRoutes } from './alertmanager-routes.ts'
import type { ApiBackend, Edge } from './backend.ts'
import { discoveredCounts } from './targets/discovered-counts.ts'
import { probesWith } from './targets/probe-health.ts'
import { queryCostsRoute } from './usage/query-costs-route.ts'
import { noLimit } from './parameters.ts'
import type { KnownQuery } from './query-routes.ts'
import { timeText } from './time-text.ts'

/** The number of severities that are counted separately; alerts with further ones are counted as if they had none. */
const severitiesMax = 50
const noSeverity = ''
/** The silences of further pending alerts are not looked up, because that would hold up the main thread. */
const pendingAlertsMax = 5_000
/** A filter without conditions. */
const allTargets = {}

export function applicationRoutes({ backend, options, clock }: Edge): Route[] {
  const { queries, language, cluster, status, rules, targets } = backend
  const serverApiDefaults = { api: true, serverOnly: true }
  const routes: Route[] = [
    {
      ...serverApiDefaults,
      methods: ['GET', 'POST'],
      readsOnly: true,
      path: '/api/promhive/query_parts',
      right: 'read',
      forTenants: true,
      handler: ({ form }) => success(language.parts(form.first('query'))),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/alert_counts',
      right: 'read',
      forTenants: true,
      api: true,
      handler: async ({ cancellation }) => {
        // An agent has neither queries nor rules. If the probes cannot be read, the other counts are still returned.
        const sitesDownPromise = options.agent
          ? 0
          : probesWith('failed', backend, clock.nowMs(), cancellation).then(
              ({ length }) => length,
              () => null,
            )
        const warnings = new Set<string>()
        const targetCounts = await targets.counts(allTargets, warnings)
        const downCounts = targetCounts.filter(({ health }) => health === 'down')
        const targetsDown = downCounts.reduce((sum, { count }) => sum + count, 0)
        // Members of the hive that no longer send heartbeats. `cluster` is null on a single server
        const nodesSilent = cluster?.status().nodes.filter((node) => !hasLeft(node) && !node.alive).length ?? 0

        const groups = options.agent ? [] : await rules.groups(warnings, { onlyAlerts: true })
        const alertCounts = countAlerts(groups, backend.postedAlerts())
        const data: AlertCounts = { ...alertCounts, targetsDown, sitesDown: await sitesDownPromise, nodesSilent }
        return success(data, [...warnings])
      },
    },
    {
      ...serverApiDefaults,
      methods: ['GET'],
      path: `/${pendingSilencesPath}`,
      right: 'read',
      forTenants: true,
      handler: async () => {
        const warnings = new Set<string>()
        const groups = await rules.groups(warnings, { onlyAlerts: true })
        return success(silencedPendingAlerts(groups, backend), [...warnings])
      },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/discovered',
      right: 'read',
      forTenants: true,
      api: true,
      handler: async ({ form }) => success(await discoveredCounts(targets, form.first('search'))),
    },
    {
      ...serverApiDefaults,
      methods: ['GET'],
      path: '/api/promhive/dashboards_with_data',
      right: 'read',
      forTenants: true,
      handler: async ({ cancellation }) => success(await dashboardsWithData(backend, clock.nowMs(), cancellation)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/flag_defaults',
      right: 'read',
      api: true,
      handler: () => success(status.flagDefaults()),
    },
    {
      ...serverApiDefaults,
      methods: ['GET'],
      path: '/api/promhive/queries',
      right: 'read',
      handler: ({ caller }) => {
        const { running, slowest } = queries.known()
        // Without an access file, `caller` is null, and nobody is restricted
        const canStop = options.enableAdminApi && (caller?.may('admin') ?? true)
        const data: QueriesOfServer = { running: running.map(queryData), slowest: slowest.map(queryData), canStop }
        return success(data)
      },
    },
    queryCostsRoute(backend.queryCosts),
    {
      ...serverApiDefaults,
      methods: ['POST'],
      path: '/api/promhive/queries/stop',
      right: 'admin',
      handler: ({ form }) => {
        if (!options.enableAdminApi)
          throw new PromhiveError(
            'UNAVAILABLE',
            'stopping queries is part of the admin API: start this server with --web.enable-admin-api',
          )
        const id = Number(form.first('id'))
        if (!Number.isSafeInteger(id)) throw badRequest('id must be the number of a query')
        if (!queries.stop(id)) throw new PromhiveError('NOT_FOUND', `query ${id} has ended already`)
        return success(null)
      },
    },
  ]
  if (cluster !== null)
    routes.push({
      ...serverApiDefaults,
      methods: ['GET'],
      path: '/api/promhive/copies',
      right: 'read',
      handler: async () => success(await cluster.copies()),
    })
  return [...routes, ...alertmanagerRoutes({ backend, options })]
}

/** Counts the firing and the pending alerts, and the firing ones by their label `severity`. */
function countAlerts(
  groups: readonly RuleGroupStatus[],
  posted: readonly Labels[],
): Pick<AlertCounts, 'firing' | 'pending' | 'severities'> {
  const counts = { firing: 0, pending: 0 }
  const severities = new Map<string, number>()
  const countFiring = (labels: Labels): void => {
    counts.firing++
    const severity = labelValue(labels, 'severity')
    const isCountedSeparately = severities.has(severity) || severities.size < severitiesMax
    const countedAs = isCountedSeparately ? severity : noSeverity
    severities.set(countedAs, (severities.get(countedAs) ?? 0) + 1)
  }

  for (const group of groups) {
    for (const rule of group.rules) {
      if (rule.kind !== 'alerting') continue
      for (const { state, labels } of rule.alerts) {
        if (state === 'pending') counts.pending++
        else if (state === 'firing') countFiring(labels)
      }
    }
  }
  for (const labels of posted) countFiring(labels)
  return { ...counts, severities: Object.fromEntries(severities) }
}

/** Samples count as recent for this long. */
const recentMs = 3_600_000
/** Metrics that every server has, so that they say nothing about a dashboard. */
const commonMetrics = /^(up$|ALERTS|scrape_)/

/**
 * The dashboards that show metrics with recent samples, sorted by the number of such metrics, followed by the generated
 * dashboards of jobs with recent samples.
 */
async function dashboardsWithData(
  { series, dashboards }: ApiBackend,
  nowMs: number,
  signal: Cancellation,
): Promise<ListedDashboard[]> {
  const recentSeries = { matchers: [], startMs: nowMs - recentMs, endMs: nowMs, limit: noLimit }
  const { values: metricNames } = await series.labelValues('__name__', recentSeries, signal)
  const metrics = metricNames.filter((name) => !commonMetrics.test(name))
  if (metrics.length === 0) return []

  const { values: jobs } = await series.labelValues('job', recentSeries, signal)
  // The generated dashboard of a job has the uid `job:‹name›`
  const jobUids = new Set(jobs.map((job) => `job:${job}`))
  const { dashboards: allDashboards } = await dashboards.list([])
  const jobDashboards = allDashboards.filter(({ uid }) => jobUids.has(uid))

  const { dashboards: metricDashboards } = await dashboards.list(metrics)
  return [...metricDashboards, ...jobDashboards]
}

const queryData = ({ id, query, startedMs, tookMs, client, user, range }: KnownQuery): QueryOfServer => ({
  id,
  query,
  startedAt: timeText(startedMs),
  tookMs,
  client,
  user,
  range,
})

function silencedPendingAlerts(groups: readonly RuleGroupStatus[], backend: ApiBackend): SilencedPendingAlert[] {
  const pending = groups
    .flatMap(({ rules }) => rules.flatMap((rule) => (rule.kind === 'alerting' ? rule.alerts : [])))
    .filter(({ state }) => state === 'pending')
    .slice(0, pendingAlertsMax)
    .map(({ labels }) => labels)
  return backend
    .silencesOfAlerts(pending)
    .flatMap((silencedBy, i) => (silencedBy.length === 0 ? [] : [{ labels: labelsToObject(pending[i]!), silencedBy }]))
}
