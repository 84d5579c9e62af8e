// /api/v1: targets, scrape pools and metadata.
import type { TargetAddress } from '../../../../protocols/bus/control.ts'
import type {
  ActiveTarget,
  AlertmanagerUrls,
  DiscoveryTrouble,
  DroppedTarget,
  RelabelStep,
  TargetMetadata,
} from '../../../../protocols/bus/status.ts'
import {
  removedTargetsMax,
  removedTargetsPath,
  type DiscoveryTroublesData,
  type MetadataData,
  type TargetMetadataData,
  type TargetsData,
} from '../../../../protocols/http/prometheus-responses.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { copiedBytes } from '../../../core/base/query-memory/estimate.ts'
import {
  compareText,
  labelsFrom,
  labelsKey,
  labelsToObject,
  labelValue,
  type Labels,
} from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { compileMatchers } from '../../../core/model/matching.ts'
import { streamedSuccess, success, successText } from '../edge/envelope.ts'
import { badRequest, Form } from '../edge/form.ts'
import { globalUrl } from '../edge/global-url.ts'
import type { Route } from '../edge/routes.ts'
import { type ApiRoute, json, parameter } from './openapi-operation.ts'
import { flag, integer, listOf, mapOf, oneOfTexts, ref, text } from './openapi-schemas.ts'
import { parseInteger, invalidParameter } from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import type { QueryLanguage } from './query-routes.ts'
import { probeProblems, type ProbeSource } from './targets/probe-health.ts'
import { targetsOverview, type TargetSource } from './targets/target-overview.ts'
import { timeText } from './time-text.ts'

/** The `metric` for which the backend returns the metadata of all metrics. */
export const allMetrics = ''

export interface TargetsBackend extends TargetSource {
  /** @param pool '' or undefined for all pools. */
  dropped(pool?: string): Promise<readonly DroppedTarget[]>
  /** The number of dropped targets by scrape pool, including those that are not kept for display. */
  droppedCounts(): Promise<Readonly<Record<string, number>>>
  scrapePools(): Promise<readonly string[]>
  /** The current failures of service discovery. `set` names a scrape job, or an entry of `alerting.alertmanagers`. */
  discoveryTroubles(): Promise<readonly DiscoveryTrouble[]>
  /** A scrape configuration as YAML, with secrets hidden. Throws NOT_FOUND with `unable to find a scrape config …`. */
  scrapePoolConfig(pool: string): string
  /** The result of each relabel rule of the pool for these labels. Throws NOT_FOUND like scrapePoolConfig. */
  relabelSteps(pool: string, labels: Labels): Promise<readonly RelabelStep[]>
  /** The metadata of each target, sorted by target. `metric` is a name, or `allMetrics`. */
  metadata(metric: string): Promise<readonly TargetMetadata[]>
  /** Like `metadata`, but with most duplicates within a job removed. `target` may have only the label `job`. */
  jobMetadata(metric: string): Promise<readonly TargetMetadata[]>
  /** The metadata from remote write and OTLP. `target` has the labels of the scope, such as a tenant, that wrote it. */
  writtenMetadata(metric: string): Promise<readonly TargetMetadata[]>
  alertmanagers(): Promise<AlertmanagerUrls>
  /** Those of these values of `instance` whose targets a user has recently removed. */
  removed(instances: readonly string[]): Promise<readonly string[]>
  /** Scrapes targets now, on the nodes that are responsible for them, and returns the results. */
  scrapeNow(address: TargetAddress): Promise<readonly ActiveTarget[]>
  /** Pauses targets, or ends their pause if `forMs` is 0. Returns their new status. */
  pause(address: TargetAddress, forMs: number): Promise<readonly ActiveTarget[]>
}

type Edge = EdgeOf<ProbeSource & Readonly<{ language: QueryLanguage; targets: TargetsBackend }>>

export function targetRoutes(edge: Edge): ApiRoute[] {
  return [metadataRoute(edge), ...poolRoutes(edge), ...targetListRoutes(edge), ...targetDetailRoutes(edge)]
}

function metadataRoute({ backend: { targets } }: Edge): ApiRoute {
  return {
    methods: ['GET'],
    path: '/api/v1/metadata',
    right: 'read',
    forTenants: true,
    openapi: {
      tag: 'metadata',
      id: 'get-metadata',
      summary: 'Type, unit and help of metrics, as targets give them',
      parameters: [
        parameter('limit', 'Most metrics in the answer.', integer, { example: 100 }),
        parameter('limit_per_metric', 'Most different entries of one metric.', integer, { example: 10 }),
        parameter('metric', 'Only of this metric.', text, { example: 'http_requests_total' }),
      ],
      response: json('MetadataOutputBody', mapOf(listOf(ref('Metadata')))),
    },
    handler: async ({ form }) => {
      const limit = parseMetadataLimit(form, 'limit')
      const limitPerMetric = parseMetadataLimit(form, 'limit_per_metric')
      const metric = form.first('metric')
      const [scraped, written] = await Promise.all([targets.jobMetadata(metric), targets.writtenMetadata(metric)])

      // For each metric, its different combinations of type, unit and help
      const byMetric = new Map<string, Map<string, MetadataData[string][number]>>()
      for (const { entries } of [...scraped, ...written]) {
        for (const { metric: name, type, help, unit } of entries) {
          if (!byMetric.has(name)) byMetric.set(name, new Map())
          const variants = byMetric.get(name)!
          // `limit_per_metric=0` allows any number of entries
          if (limitPerMetric > 0 && variants.size >= limitPerMetric) continue
          variants.set(labelsKey([type, unit, help]), { type, help, unit })
        }
      }

      const members: string[] = []
      for (const [name, entries] of byMetric) {
        if (members.length >= limit) break
        members.push(`${JSON.stringify(name)}:${JSON.stringify([...entries.values()])}`)
      }
      return successText(`{${members.join(',')}}`)
    },
  }
}

function poolRoutes({ backend: { targets } }: Edge): ApiRoute[] {
  return [
    {
      methods: ['GET'],
      path: '/api/v1/scrape_pools',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'targets',
        id: 'get-scrape-pools',
        summary: 'Names of the scrape pools',
        response: json('ScrapePoolsOutputBody', ref('ScrapePoolsDiscovery')),
      },
      handler: async () => success({ scrapePools: [...(await targets.scrapePools())].sort(compareText) }),
    },
    {
      methods: ['GET'],
      path: '/api/v1/scrape_pools/config',
      right: 'read',
      openapi: {
        tag: 'targets',
        id: 'get-scrape-pool-config',
        summary: 'The configuration of a scrape pool',
        parameters: [parameter('scrapePool', 'The pool.', text, { example: 'node', required: true })],
        response: json('ScrapePoolConfigOutputBody', ref('ScrapePoolConfigData')),
      },
      handler: async ({ form }) => {
        const pool = requiredParameter(form, 'scrapePool')
        return success({ yaml: await withScrapeConfigErrors(() => targets.scrapePoolConfig(pool)) })
      },
    },
  ]
}

function targetListRoutes({ backend, options, clock }: Edge): ApiRoute[] {
  const { targets } = backend
  return [
    {
      methods: ['GET'],
      path: '/api/v1/targets',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'targets',
        id: 'get-targets',
        summary: 'Targets that are scraped, and those that relabelling dropped',
        parameters: [
          parameter('scrapePool', 'Only of this pool.', text, { example: 'node' }),
          parameter('state', 'Default: any.', oneOfTexts('active', 'dropped', 'any'), { example: 'active' }),
        ],
        response: json('TargetsOutputBody', ref('TargetDiscovery')),
      },
      handler: async ({ query }) => {
        const form = urlForm(query)
        const pool = form.first('scrapePool')
        const state = form.first('state').toLowerCase()
        const wantsAll = state === '' || state === 'any'
        const wantsActive = wantsAll || state === 'active'
        const wantsDropped = wantsAll || state === 'dropped'

        const warnings = new Set<string>()
        const active = wantsActive ? await targets.active({ pool }, warnings) : []
        const dropped = wantsDropped ? await targets.dropped(pool) : []
        const byPool = (a: { scrapePool: string }, b: { scrapePool: string }): number =>
          compareText(a.scrapePool, b.scrapePool)
        const data: TargetsData = {
          activeTargets: active.toSorted(byPool).map((target) => targetData(target, options)),
          droppedTargets: dropped.toSorted(byPool).map((target) => ({
            discoveredLabels: labelsToObject(target.discoveredLabels),
            scrapePool: target.scrapePool,
          })),
          droppedTargetCounts: wantsDropped ? await targets.droppedCounts() : null,
        }
        return success(data, [...warnings])
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/targets/overview',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'targets',
        id: 'get-targets-overview',
        summary: 'Counts of targets, why scrapes fail, and as many targets as people read',
        parameters: [
          parameter('scrapePool', 'Only of this pool.', text, { example: 'node' }),
          parameter('health', 'Only of these; counts are those of all.', listOf(oneOfTexts('up', 'down', 'unknown')), {
            example: ['down'],
          }),
          parameter('search', 'Only those that have these words in labels, address or error.', text, { example: 'db' }),
          parameter('probes', 'A check or probe that fails is down, and one that cannot run is unknown.', flag, {
            example: true,
          }),
        ],
        response: json('TargetsOverviewOutputBody', ref('TargetsOverview')),
      },
      handler: async ({ form, cancellation }) => {
        const warnings = new Set<string>()
        const selection = { pool: form.first('scrapePool'), health: form.all('health'), search: form.first('search') }
        const warnOfProbes = (thrown: unknown): null => {
          warnings.add(`partial response: failed probes count as up, because they cannot be read: ${messageOf(thrown)}`)
          return null
        }
        // An agent has no samples to read
        const readsProbes = form.first('probes') === 'true' && !options.agent
        const probes = readsProbes
          ? await probeProblems(backend, clock.nowMs(), cancellation).catch(warnOfProbes)
          : null
        const overview = await targetsOverview(targets, { ...selection, ...(probes && { probes }) }, warnings)
        return success(overview, [...warnings])
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/targets/discovery',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'targets',
        id: 'get-targets-discovery',
        summary: 'Sections of service discovery that find nothing new, and why',
        response: json('DiscoveryTroublesOutputBody', listOf(ref('DiscoveryTrouble'))),
      },
      handler: async () => {
        const troubles = await targets.discoveryTroubles()
        // A discovery finds either the targets of a scrape pool, or Alertmanagers to notify
        const data: DiscoveryTroublesData = troubles.map(({ of: purpose, set: name, mechanism, reason, sinceMs }) => ({
          scrapePool: purpose === 'scrape' ? name : '',
          alertmanagers: purpose === 'notify' ? name : '',
          mechanism,
          reason,
          since: timeText(sinceMs),
        }))
        return success(data)
      },
    },
  ]
}

function targetDetailRoutes({ backend: { targets, language } }: Edge): ApiRoute[] {
  return [
    {
      methods: ['GET'],
      path: '/api/v1/targets/metadata',
      right: 'read',
      forTenants: true,
      openapi: {
        tag: 'targets',
        id: 'get-targets-metadata',
        summary: 'Metadata, target by target',
        parameters: [
          parameter('match_target', 'Only of targets whose labels fit this selector.', text, {
            example: '{job="node"}',
          }),
          parameter('metric', 'Only of this metric.', text, { example: 'http_requests_total' }),
          parameter('limit', 'Targets are added until the answer has this number of entries.', integer, {
            example: 10,
          }),
        ],
        response: json('TargetMetadataOutputBody', listOf(ref('MetricMetadata'))),
      },
      handler: async ({ form }) => {
        const limit = parseMetadataLimit(form, 'limit')
        const matches = targetMatcher(form.first('match_target'), language.selector)
        const metric = form.first('metric')
        const selected: TargetMetadata[] = []
        let entryCount = 0
        for (const found of await targets.metadata(metric)) {
          // the limit is checked between targets, as in Prometheus: a target's metadata is never divided
          if (entryCount >= limit) break
          if (found.entries.length === 0 || !matches(found.target)) continue
          selected.push(found)
          entryCount += found.entries.length
        }

        // If the request names the metric, the response does not repeat it
        const pieces = targetMetadataPieces(selected, { namesMetrics: metric === allMetrics })
        if (entryCount < streamedEntriesMin) return successText([...pieces].join(''))
        const distinctLists = [...new Set(selected.map(({ entries }) => entries))]
        return streamedSuccess(pieces, copiedBytes(distinctLists))
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/targets/relabel_steps',
      right: 'read',
      openapi: {
        tag: 'targets',
        id: 'get-targets-relabel-steps',
        summary: 'What each relabelling rule of a pool makes of some labels',
        parameters: [
          parameter('scrapePool', 'The pool.', text, { example: 'node', required: true }),
          parameter('labels', 'Discovered labels, as a JSON object.', text, {
            example: '{"__address__":"localhost:9100"}',
            required: true,
          }),
        ],
        response: json('TargetRelabelStepsOutputBody', ref('RelabelStepsResponse')),
      },
      handler: async ({ form }) => {
        const pool = requiredParameter(form, 'scrapePool')
        const labels = parseLabelsJson(requiredParameter(form, 'labels'))
        const steps = await withScrapeConfigErrors(() => targets.relabelSteps(pool, labels))
        return success({
          steps: steps.map(({ rule, output, keep }) => ({ rule, output: labelsToObject(output), keep })),
        })
      },
    },
  ]
}

/** About a megabyte of JSON. */
const streamedEntriesMin = 5_000

/** The JSON of TargetMetadataData, a target at a time. Each entry repeats the labels of its target. */
function* targetMetadataPieces(
  found: readonly TargetMetadata[],
  { namesMetrics }: Readonly<{ namesMetrics: boolean }>,
): Generator<string> {
  // The JSON of an entry after its opening brace
  const entryEnd = ({ metric, type, help, unit }: TargetMetadata['entries'][number]): string => {
    const fields: Omit<TargetMetadataData[number], 'target'> = { ...(namesMetrics && { metric }), type, help, unit }
    return JSON.stringify(fields).slice(1)
  }

  yield '['
  let entryEnds: string[] = []
  for (const [i, { target, entries }] of found.entries()) {
    // Equal targets share their list, and mostly follow each other
    if (entries !== found[i - 1]?.entries) entryEnds = entries.map(entryEnd)
    const entryStart = `{"target":${JSON.stringify(labelsToObject(target))},`
    yield (i === 0 ? '' : ',') + entryStart + entryEnds.join(`,${entryStart}`)
  }
  yield ']'
}

export function targetData(target: ActiveTarget, options: Edge['options']): TargetsData['activeTargets'][number] {
  return {
    discoveredLabels: labelsToObject(target.discoveredLabels),
    labels: labelsToObject(target.labels),
    scrapePool: target.scrapePool,
    scrapeUrl: target.scrapeUrl,
    globalUrl: globalUrl(target.scrapeUrl, options.listenAddresses[0]!, options.externalUrl),
    lastError: target.lastError,
    lastScrape: timeText(target.lastScrapeMs),
    lastScrapeDuration: target.lastScrapeDurationMs / 1000,
    health: target.health,
    scrapeInterval: target.scrapeInterval,
    scrapeTimeout: target.scrapeTimeout,
    // In a hive: which node scrapes the target and why, if that is unusual
    ...(target.ownerReason !== undefined && { ownerReason: target.ownerReason }),
    ...(target.pausedUntilMs !== undefined && { pausedUntil: timeText(target.pausedUntilMs) }),
  }
}

/** A required parameter. Throws BAD_REQUEST if it is missing or empty. */
export function requiredParameter(form: Form, name: string): string {
  const value = form.first(name)
  if (value === '') throw badRequest(`no ${name} parameter provided`)
  return value
}

/** Gives errors about a scrape pool, such as an unknown name, the status and wording that Prometheus has. */
async function withScrapeConfigErrors<T>(run: () => T | Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw badRequest(`error retrieving scrape config: ${thrown.message}`)
    throw thrown
  }
}

/** For routes that only read the parameters of the URL. */
export function urlForm(query: string): Form {
  const form = new Form()
  form.add(query)
  return form
}

/** A limit of the routes for metadata. Infinity if it is missing or negative. */
function parseMetadataLimit(form: Form, name: string): number {
  const text = form.first(name)
  if (text === '') return Infinity
  try {
    const limit = parseInteger(text)
    return limit < 0 ? Infinity : limit
  } catch {
    throw badRequest(`${name} must be a number`)
  }
}

function targetMatcher(text: string, selector: (text: string) => readonly Matcher[]): (labels: Labels) => boolean {
  if (text === '') return () => true
  try {
    const matchers = compileMatchers(selector(text))
    return (labels) => matchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name)))
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw invalidParameter('match_target', thrown.message)
    throw thrown
  }
}

function parseLabelsJson(text: string): Labels {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (thrown) {
    throw badRequest(`error parsing labels: ${(thrown as Error).message}`)
  }
  if (value === null || typeof value !== 'object' || Array.isArray(value))
    throw badRequest('error parsing labels: expected an object of strings')
  const pairs = Object.entries(value as Record<string, unknown>)
  for (const [name, label] of pairs) {
    if (typeof label !== 'string')
      throw badRequest(`error parsing labels: the value of ${JSON.stringify(name)} is not a string`)
  }
  return labelsFrom(pairs as [string, string][])
}

/** Tells the targets that a user has removed from those that have vanished. */
export const removedTargetsRoute = (targets: TargetsBackend): Route => ({
  methods: ['GET'],
  path: `/${removedTargetsPath}`,
  right: 'read',
  api: true,
  handler: async ({ form }) => {
    const instances = form.all('instance')
    if (instances.length > removedTargetsMax)
      throw invalidParameter('instance', `at most ${removedTargetsMax} are allowed`)
    return success(await targets.removed(instances))
  },
})
