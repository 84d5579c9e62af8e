// For a trial (`promhive try`): reads targets, rules and alerts from the HTTP API of Prometheus, and converts them to
// Promhive's types, so that they can be compared or shown on Promhive's pages.
import { channels, type Channel } from '../../../../protocols/bus/control.ts'
import type {
  ActiveTarget,
  AlertingRuleStatus,
  AlertStatus,
  RuleGroupStatus,
  RuleHealth,
  RuleStatus,
  TargetMetadata,
} from '../../../../protocols/bus/status.ts'
import type { AlertData, RulesData, TargetsData } from '../../../../protocols/http/prometheus-responses.ts'
import { countTargets, selectTargets } from '../../../web/api/prometheus/target-selection.ts'
import { labelsFromObject, labelValue, printLabels } from '../../../core/model/labels.ts'
import { parseGoFloat } from '../../../core/model/number-text.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Prometheus } from './prometheus.ts'

/** Returns 0 for a missing time, and for the year 1, which Go writes for "never". */
function parseTimeMs(text: string | undefined): number {
  const ms = Date.parse(text ?? '')
  return ms > 0 ? ms : 0
}

/** How long the pages of a trial reuse each response of Prometheus. */
const cacheMs = { rules: 5_000, activeTargets: 10_000, droppedTargets: 300_000, metadata: 300_000 }

export async function readTargets(prometheus: Prometheus): Promise<ActiveTarget[]> {
  const { activeTargets } = await prometheus.get<TargetsData>('targets', { state: 'active' })
  return activeTargets.map((target) => ({
    ...target,
    discoveredLabels: labelsFromObject(target.discoveredLabels),
    labels: labelsFromObject(target.labels),
    lastScrapeMs: parseTimeMs(target.lastScrape),
    lastScrapeDurationMs: target.lastScrapeDuration * 1000,
  }))
}

export async function readGroups(prometheus: Prometheus): Promise<RuleGroupStatus[]> {
  return (await prometheus.get<RulesData>('rules')).groups.map((group) => ({
    name: group.name,
    file: group.file,
    intervalMs: Math.round(group.interval * 1000),
    limit: group.limit ?? 0,
    evaluationMs: group.evaluationTime * 1000,
    lastEvaluationMs: parseTimeMs(group.lastEvaluation),
    rules: group.rules.map(ruleOf),
  }))
}

export async function readAlerts(prometheus: Prometheus): Promise<AlertStatus[]> {
  return (await prometheus.get<{ alerts: AlertData[] }>('alerts')).alerts.map(alertOf)
}

function ruleOf(rule: RulesData['groups'][number]['rules'][number]): RuleStatus {
  const common = {
    name: rule.name,
    query: rule.query,
    labels: labelsFromObject(rule.labels ?? {}),
    health: rule.health as RuleHealth,
    lastError: rule.lastError ?? '',
    evaluationMs: rule.evaluationTime * 1000,
    lastEvaluationMs: parseTimeMs(rule.lastEvaluation),
  }
  if (rule.type === 'recording') return { ...common, kind: 'recording' }
  return {
    ...common,
    kind: 'alerting',
    state: rule.state as AlertingRuleStatus['state'],
    holdMs: Math.round(rule.duration * 1000),
    keepFiringMs: Math.round((rule.keepFiringFor ?? 0) * 1000),
    annotations: labelsFromObject(rule.annotations),
    alerts: (rule.alerts ?? []).map(alertOf),
  }
}

function alertOf(alert: AlertData): AlertStatus {
  return {
    labels: labelsFromObject(alert.labels),
    annotations: labelsFromObject(alert.annotations),
    state: alert.state as AlertStatus['state'],
    activeAtMs: parseTimeMs(alert.activeAt),
    keepFiringSinceMs: parseTimeMs(alert.keepFiringSince),
    value: parseGoFloat(alert.value) ?? NaN,
  }
}

/** Sends a request to another part of the server. A channel is one kind of request, with its types. */
type Request = <Q, A>(channel: Channel<Q, A>, request: Q) => Promise<A>

/**
 * For a trial that does not scrape: wraps the bus requests of the API, and answers those for targets and rules with the
 * data of Prometheus. All others go to `askTrial`.
 */
export function mirroredStatus(askTrial: Request, prometheus: Prometheus, clock: Clock): Request {
  const targets = cached(clock, cacheMs.activeTargets, () => readTargets(prometheus))
  const dropped = cached(clock, cacheMs.droppedTargets, async () => {
    const { droppedTargets } = await prometheus.get<TargetsData>('targets', { state: 'dropped' })
    return droppedTargets.map(({ scrapePool, discoveredLabels }) => ({
      // Prometheus 2 does not name the pool
      scrapePool: scrapePool ?? discoveredLabels['job'],
      discoveredLabels: labelsFromObject(discoveredLabels),
    }))
  })
  const ruleGroups = cached(clock, cacheMs.rules, () => readGroups(prometheus))

  // The metadata of all targets would be as large as a scrape of them all, so one target stands for each job
  const metadata = cached(clock, cacheMs.metadata, async () => {
    const upTargets = (await targets()).filter(({ health }) => health === 'up')
    const byJob = new Map(upTargets.map(({ labels }) => [labelValue(labels, 'job'), labels]))
    const found: TargetMetadata[] = []
    for (const target of byJob.values())
      found.push({ target, entries: await prometheus.get('targets/metadata', { match_target: printLabels(target) }) })
    return found
  })
  // `wanted` is the name of a metric, or '' for all
  const metadataOf = async (wanted: string): Promise<TargetMetadata[]> =>
    (await metadata()).map(({ target, entries }) => ({
      target,
      entries: entries.filter(({ metric }) => wanted === '' || metric === wanted),
    }))

  const handlers = new Map<unknown, unknown>()
  const handle = <Q, A>(channel: Channel<Q, A>, handler: (request: Q) => Promise<NoInfer<A>>): void => {
    handlers.set(channel, handler)
  }

  handle(channels.activeTargets, async (wanted) => selectTargets(await targets(), wanted ?? {}))
  handle(channels.targetCounts, async (filter) => countTargets(await targets(), filter))
  handle(channels.scrapePools, async () => [...new Set((await targets()).map(({ scrapePool }) => scrapePool))])
  handle(channels.droppedTargets, async (pool) =>
    (await dropped()).filter(({ scrapePool }) => !pool || scrapePool === pool),
  )
  handle(channels.droppedCounts, async () => {
    const byPool = Map.groupBy(await dropped(), ({ scrapePool }) => scrapePool)
    return Object.fromEntries(byPool.entries().map(([pool, { length }]) => [pool, length]))
  })
  handle(channels.metadata, metadataOf)
  handle(channels.jobMetadata, metadataOf)
  handle(channels.ruleGroups, ruleGroups)

  return <Q, A>(channel: Channel<Q, A>, request: Q) => {
    const handler = handlers.get(channel) as ((request: Q) => Promise<A>) | undefined
    return handler === undefined ? askTrial(channel, request) : handler(request)
  }
}

/** Caches the result of `load` for `lifetimeMs`, so that all open pages share one response. A failure is not cached. */
function cached<T>(clock: Clock, lifetimeMs: number, load: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | null = null
  const forget = (): void => {
    result = null
  }
  return () => {
    if (result !== null) return result
    result = load()
    result.then(() => clock.after(lifetimeMs, forget), forget)
    return result
  }
}
