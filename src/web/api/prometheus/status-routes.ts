// /api/v1/status/*, and Promhive's own status routes for monitors, limits and the bucket.
import type { HistoryOverview } from '../../../../protocols/http/history-responses.ts'
import type { MonitorsStatus } from '../../../../protocols/http/monitor-responses.ts'
import type { BuildInfoData, RuntimeInfoData, TsdbStatusData } from '../../../../protocols/http/prometheus-responses.ts'
import { describeZoneData } from '../../../core/base/time-zone.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import { labelPairs, labelsKey, type Labels } from '../../../core/model/labels.ts'
import { compileRegex } from '../../../core/model/regex.ts'
import { success, successText } from '../edge/envelope.ts'
import { badRequest } from '../edge/form.ts'
import { type ApiRoute, json, matchParameter, parameter } from './openapi-operation.ts'
import { described, integer, listOf, mapOf, ref, text } from './openapi-schemas.ts'
import type { LimitsResponse, TenantLimitsResponse } from '../../../../protocols/http/limit-responses.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import { timeText } from './time-text.ts'
import { cardinalityQuery, type CardinalityQuery } from './usage/cardinality-routes.ts'
import type { QueryLanguage } from './query-routes.ts'
import { tenantsOf } from '../../../core/model/scope.ts'

export interface StatusBackend {
  /** The current configuration, with secrets hidden. */
  configYaml(): string
  /** The state of prometheus-operator's resources; null without --kubernetes.monitors. */
  monitors(): Promise<MonitorsStatus | null>
  /** The content of the bucket; null without one. */
  history(): Promise<HistoryOverview | null>
  /** The memory budget, and the use of the limits for series. */
  limits(): Promise<LimitsResponse>
  /** The limits of these tenants only. */
  tenantLimits(tenants: readonly string[]): Promise<TenantLimitsResponse>
  /** The values of flags as text, by name without dashes. */
  flags(): Readonly<Record<string, string>>
  /** The values of all flags for an empty command line. */
  flagDefaults(): Readonly<Record<string, string>>
  buildInfo(): BuildInfoData
  runtimeInfo(): RuntimeInfo | Promise<RuntimeInfo>
  tsdb(query: CardinalityQuery, signal: AbortSignal): Promise<TsdbStatus>
  /** The content of meta.json of every block, sorted by time. */
  blocks(): Promise<readonly Readonly<Record<string, unknown>>[]>
  /** Also available while the server is starting. */
  walReplay(): Readonly<{ min: number; max: number; current: number }>
  /** The labels that federation and remote read add to all series. */
  externalLabels(): Labels
  /** All features except the categories that feature-route.ts adds (api, otlp_receiver, ui). */
  features(): Readonly<Record<string, Readonly<Record<string, boolean>>>>
  /** The program's own metrics, sorted by name. */
  metrics(): Promise<readonly MetricFamily[]>
}

export type RuntimeInfo = Readonly<{
  startTimeMs: number
  workingDirectory: string
  hostname: string
  serverTimeMs: number
  reloadConfigSuccess: boolean
  /** 0 if no configuration has been loaded. */
  lastConfigTimeMs: number
  corruptionCount: number
  /** The number of actors, which corresponds to Go's goroutines. */
  goroutineCount: number
  maxProcs: number
  memoryLimitBytes: number
  gogc: string
  godebug: string
  /** For example `15d or 10GiB`. */
  storageRetention: string
}>

export type NameCount = Readonly<{ name: string; value: number }>

export type TsdbStatus = Readonly<{
  numSeries: number
  numLabelPairs: number
  chunkCount: number
  minTimeMs: number
  maxTimeMs: number
  seriesCountByMetricName: readonly NameCount[]
  labelValueCountByLabelName: readonly NameCount[]
  memoryInBytesByLabelName: readonly NameCount[]
  seriesCountByLabelValuePair: readonly NameCount[]
  /** The number of series that match the selectors. */
  totalSeries: number
  seriesCountByFocusLabelValue: readonly NameCount[]
}>

/** The flags that tenants may see, because the web application needs them. */
const tenantFlags: ReadonlySet<string> = new Set([
  'agent',
  'enable-feature',
  'web.config.file',
  'web.enable-dashboard-editing',
  'web.enable-config-api',
  'alertmanager.config.file',
  'alertmanager.web.config.file',
  'alertmanager.web.external-url',
  'alertmanager.web.listen-address',
  'alertmanager.web.route-prefix',
])

type Edge = EdgeOf<Readonly<{ status: StatusBackend; language: QueryLanguage }>>

export function statusRoutes(edge: Edge): ApiRoute[] {
  return [...processRoutes(edge), ...storageRoutes(edge), selfMetricsRoute(edge), ...extensionRoutes(edge)]
}

function processRoutes({ backend: { status }, options }: Edge): ApiRoute[] {
  return [
    {
      methods: ['GET'],
      path: '/api/v1/status/config',
      right: 'read',
      openapi: {
        tag: 'status',
        id: 'get-status-config',
        summary: 'The configuration in use, secrets hidden',
        response: json('StatusConfigOutputBody', ref('StatusConfigData')),
      },
      handler: () => success({ yaml: status.configYaml() }),
    },
    {
      methods: ['GET'],
      path: '/api/v1/status/runtimeinfo',
      right: 'read',
      openapi: {
        tag: 'status',
        id: 'get-status-runtimeinfo',
        summary: 'The process',
        parameters: [parameter('time_zone_data', 'With 1, adds the field timeZoneData.', integer, { example: 1 })],
        response: json('StatusRuntimeInfoOutputBody', ref('RuntimeInfo')),
      },
      handler: async ({ form }) => {
        const info = await status.runtimeInfo()
        const data: RuntimeInfoData = {
          startTime: timeText(info.startTimeMs),
          CWD: info.workingDirectory,
          hostname: info.hostname,
          serverTime: timeText(info.serverTimeMs),
          reloadConfigSuccess: info.reloadConfigSuccess,
          lastConfigTime: timeText(info.lastConfigTimeMs),
          corruptionCount: info.corruptionCount,
          goroutineCount: info.goroutineCount,
          GOMAXPROCS: info.maxProcs,
          GOMEMLIMIT: info.memoryLimitBytes,
          GOGC: info.gogc,
          GODEBUG: info.godebug,
          storageRetention: info.storageRetention,
          // Only on request, because the schema of Prometheus allows no further field
          ...(form.first('time_zone_data') === '1' && { timeZoneData: describeZoneData() }),
        }
        return success(data)
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/status/buildinfo',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'status',
        id: 'get-status-buildinfo',
        summary: 'The version',
        response: json('StatusBuildInfoOutputBody', ref('PrometheusVersion')),
      },
      handler({ caller }) {
        // Grafana offers its rule editor if it finds this feature of Mimir
        const savesRules = options.enableConfigApi && (caller?.may('configure') ?? true)
        return success({ ...status.buildInfo(), ...(savesRules && { features: { ruler_config_api: 'true' } }) })
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/status/flags',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'status',
        id: 'get-status-flags',
        summary: 'Command-line flags',
        response: json('StatusFlagsOutputBody', mapOf(text)),
      },
      handler: ({ scope }) => {
        const isRestricted = scope !== null
        const visibleFlags = Object.entries(status.flags()).filter(([name]) => !isRestricted || tenantFlags.has(name))
        return success(Object.fromEntries(visibleFlags))
      },
    },
  ]
}

function storageRoutes({ backend: { status, language } }: Edge): ApiRoute[] {
  return [
    {
      methods: ['GET'],
      path: '/api/v1/status/tsdb',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'status',
        id: 'status-tsdb',
        summary: 'Content of the heads, and the names and labels with the most series',
        parameters: [
          parameter('limit', 'Entries in each list. Default: 10.', integer, { example: 10 }),
          parameter('topN', 'The same as limit.', integer, { example: 10 }),
          matchParameter('The lists count only series that fit one of these selectors.'),
          parameter('focusLabel', 'Adds the list of the values of this label with the most series.', text, {
            example: 'job',
          }),
        ],
        response: json('StatusTSDBOutputBody', ref('TSDBStatus')),
      },
      serverOnly: true,
      handler: async ({ form, signal }) => {
        const query = cardinalityQuery(form, language)
        const tsdb = await status.tsdb(query, signal)
        const { totalSeries, seriesCountByFocusLabelValue } = tsdb
        // Prometheus has neither these parameters nor the two fields above, so the fields are only sent on request
        const usesExtensions = query.matchers.length > 0 || query.focusLabel !== ''
        const data: TsdbStatusData = {
          headStats: {
            numSeries: tsdb.numSeries,
            numLabelPairs: tsdb.numLabelPairs,
            chunkCount: tsdb.chunkCount,
            minTime: tsdb.minTimeMs,
            maxTime: tsdb.maxTimeMs,
          },
          seriesCountByMetricName: tsdb.seriesCountByMetricName,
          labelValueCountByLabelName: tsdb.labelValueCountByLabelName,
          memoryInBytesByLabelName: tsdb.memoryInBytesByLabelName,
          seriesCountByLabelValuePair: tsdb.seriesCountByLabelValuePair,
          ...(usesExtensions && { totalSeries, seriesCountByFocusLabelValue }),
        }
        return success(data)
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/status/tsdb/blocks',
      right: 'read',
      openapi: {
        tag: 'status',
        id: 'status-tsdb-blocks',
        summary: 'The blocks',
        response: json('StatusTSDBBlocksOutputBody', ref('StatusTSDBBlocksData')),
      },
      serverOnly: true,
      handler: async () => success({ blocks: await status.blocks() }),
    },
    {
      methods: ['GET'],
      path: '/api/v1/status/walreplay',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'status',
        id: 'get-status-walreplay',
        summary: 'Progress of replaying the log, also available while the server starts',
        response: json('StatusWALReplayOutputBody', ref('StatusWALReplayData')),
      },
      needsReady: false,
      compress: false,
      handler: () => success(status.walReplay()),
    },
  ]
}

function selfMetricsRoute({ backend: { status } }: Edge): ApiRoute {
  return {
    methods: ['GET'],
    path: '/api/v1/status/self_metrics',
    right: 'read',
    openapi: {
      tag: 'status',
      id: 'get-status-self-metrics',
      summary: 'The server’s own metrics as JSON',
      parameters: [
        parameter('metric_name_pattern', 'Only metrics whose whole name fits this regular expression.', text, {
          example: 'prometheus_tsdb_.*',
        }),
      ],
      response: json(
        'StatusSelfMetricsOutputBody',
        listOf(described({ type: 'object' }, 'A metric family in the JSON form of its protobuf message.')),
      ),
    },
    handler: async ({ form }) => {
      const pattern = form.first('metric_name_pattern')
      let matches = (_name: string): boolean => true
      if (pattern !== '') {
        try {
          const regex = compileRegex(pattern, { anchored: true })
          matches = (name) => regex.test(name)
        } catch (thrown) {
          throw badRequest(`invalid metric_name_pattern: ${(thrown as Error).message}`)
        }
      }
      const families = (await status.metrics()).filter((family) => matches(family.name))
      return successText(`[${families.map((family) => JSON.stringify(protoJson(family))).join(',')}]`)
    },
  }
}

/** Routes that Prometheus does not have. */
function extensionRoutes({ backend: { status } }: Edge): ApiRoute[] {
  return [
    {
      methods: ['GET'],
      path: '/api/promhive/monitors',
      api: true,
      right: 'read',
      serverOnly: true,
      async handler() {
        const monitors = await status.monitors()
        if (monitors === null)
          throw new PromhiveError(
            'NOT_FOUND',
            'this server reads no resources of prometheus-operator: start it with --kubernetes.monitors',
          )
        return success(monitors)
      },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/limits',
      api: true,
      right: 'read',
      serverOnly: true,
      forTenants: true,
      async handler({ scope, caller }) {
        // A request has a scope if it is restricted. `scopeLabel` is the label whose values are the tenants
        if (scope === null) return success(await status.limits())
        const tenants = tenantsOf(scope.matchers, caller?.scopeLabel ?? '')
        const isForWholeTenants = tenants.length > 0 && scope.matchers.length === 1
        if (isForWholeTenants) return success(await status.tenantLimits(tenants))
        throw new PromhiveError(
          'FORBIDDEN',
          `limits concern whole tenants, but the request is restricted to ${scope.text}`,
        )
      },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/history',
      api: true,
      right: 'read',
      serverOnly: true,
      async handler() {
        const overview = await status.history()
        if (overview === null)
          throw new PromhiveError('NOT_FOUND', 'this server has no bucket: start it with --objstore.config-file')
        return success(overview)
      },
    },
  ]
}

/** Converts a family to the JSON form of io.prometheus.client.MetricFamily. */
function protoJson(family: MetricFamily): unknown {
  const metrics = new Map<string, Record<string, unknown>>()
  for (const sample of family.samples) {
    const { suffix, labels, value } = sample
    const metricLabels = [...labelPairs(labels)].filter(([name]) => !isBucketOrQuantileLabel(name, suffix, family.kind))
    const key = labelsKey(metricLabels.flat())
    const metric = metrics.getOrInsertComputed(key, () =>
      metricLabels.length > 0 ? { label: metricLabels.map(([name, text]) => ({ name, value: text })) } : {},
    )

    if (family.kind === 'counter' || family.kind === 'gauge') metric[family.kind] = { value: jsonNumber(value) }
    else {
      metric[family.kind] ??= {}
      addToDistribution(metric[family.kind] as DistributionJson, family.kind, sample)
    }
  }
  return { name: family.name, help: family.help, type: family.kind.toUpperCase(), metric: [...metrics.values()] }
}

/** The JSON form of a histogram or summary. */
type DistributionJson = { sampleSum?: number | string; sampleCount?: string; quantile?: object[]; bucket?: object[] }

function addToDistribution(
  distribution: DistributionJson,
  kind: MetricFamily['kind'],
  { suffix, labels, value }: MetricFamily['samples'][number],
): void {
  if (suffix === '_sum') distribution.sampleSum = jsonNumber(value)
  else if (suffix === '_count') distribution.sampleCount = String(value)
  else {
    // The value of the last label, which is `le` or `quantile`
    const bound = Number(labels.at(-1)!.replace('+Inf', 'Infinity'))
    if (kind === 'summary') {
      distribution.quantile ??= []
      distribution.quantile.push({ quantile: bound, value: jsonNumber(value) })
    } else if (bound !== Infinity) {
      distribution.bucket ??= []
      distribution.bucket.push({ cumulativeCount: String(value), upperBound: jsonNumber(bound) })
    }
  }
}

/** Whether a label only distinguishes the samples within one histogram or summary. */
function isBucketOrQuantileLabel(name: string, suffix: string, kind: MetricFamily['kind']): boolean {
  return (
    (kind === 'histogram' && suffix === '_bucket' && name === 'le') ||
    (kind === 'summary' && suffix === '' && name === 'quantile')
  )
}

/** Protobuf's JSON represents NaN and infinities as text. */
function jsonNumber(value: number): number | string {
  return Number.isFinite(value) ? value : String(value)
}
