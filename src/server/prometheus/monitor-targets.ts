// Counts the targets of each prometheus-operator resource, such as a ServiceMonitor. For a resource without targets,
// it finds the reason: relabelling has dropped them, discovery fails, or discovery finds nothing.
import type { MonitorStatus, MonitorsStatus } from '../../../protocols/http/monitor-responses.ts'
import type { DroppedTarget, RelabelStep } from '../../../protocols/bus/status.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import type { KubernetesRole } from '../../ingest/discovery/kubernetes/section.ts'
import { labelPairs, type Labels } from '../../core/model/labels.ts'
import type { TargetsBackend } from '../../web/api/prometheus/target-routes.ts'

type Source = Pick<TargetsBackend, 'counts' | 'dropped' | 'droppedCounts' | 'discoveryTroubles' | 'relabelSteps'>

/**
 * How many dropped targets have their relabelling analysed: for one scrape pool, and in total. The work must be small,
 * because the page repeats its request every few seconds.
 */
const analysedMax = { perPool: 50, total: 2_000 }

export async function withTargets(
  status: MonitorsStatus,
  jobs: readonly ScrapeJob[],
  source: Source,
): Promise<MonitorsStatus> {
  const counts = new Map<string, number>()
  for (const { scrapePool, count } of await source.counts({}))
    counts.set(scrapePool, (counts.get(scrapePool) ?? 0) + count)
  const targetCount = ({ scrapePools }: MonitorStatus): number =>
    scrapePools.reduce((sum, pool) => sum + (counts.get(pool) ?? 0), 0)
  const isEmpty = (resource: MonitorStatus): boolean =>
    resource.state === 'used' && resource.scrapePools.length > 0 && targetCount(resource) === 0

  const emptyCount = status.resources.filter(isEmpty).length
  if (emptyCount === 0)
    return {
      ...status,
      resources: status.resources.map((resource) => ({ ...resource, targets: targetCount(resource) })),
    }

  const [dropped, droppedCounts, troubles] = await Promise.all([
    source.dropped(),
    source.droppedCounts(),
    source.discoveryTroubles(),
  ])
  const analysedPerPool = Math.min(analysedMax.perPool, Math.ceil(analysedMax.total / emptyCount))
  const droppedByPool = Map.groupBy(dropped, ({ scrapePool }) => scrapePool)
  const jobsByName = new Map(jobs.map((job) => [job.options.jobName, job]))

  const explainEmptyPool = async (pool: string): Promise<string> => {
    const droppedCount = droppedCounts[pool] ?? 0
    if (droppedCount > 0) {
      const examples = (droppedByPool.get(pool) ?? []).slice(0, analysedPerPool)
      return explainDropped(droppedCount, examples, source)
    }
    // `of` tells the discovery of targets from that of Alertmanagers, and `set` names the job
    const trouble = troubles.find(({ of, set }) => of === 'scrape' && set === pool)
    return trouble === undefined ? explainEmptyDiscovery(jobsByName.get(pool)) : `discovery fails: ${trouble.reason}`
  }

  const resources = status.resources.map(async (resource): Promise<MonitorStatus> => {
    if (!isEmpty(resource)) return { ...resource, targets: targetCount(resource) }
    const reasons = await Promise.all(resource.scrapePools.map(explainEmptyPool))
    return { ...resource, targets: 0, reason: [...new Set(reasons)].join('; ') }
  })
  return { ...status, resources: await Promise.all(resources) }
}

const plurals: Readonly<Record<KubernetesRole, string>> = {
  node: 'nodes',
  pod: 'pods',
  service: 'services',
  endpoints: 'endpoints',
  endpointslice: 'endpoint slices',
  ingress: 'ingresses',
}

function explainEmptyDiscovery(job: ScrapeJob | undefined): string {
  const [section] = job?.discovery ?? []
  if (section?.kind !== 'kubernetes') return 'discovery finds nothing'
  const { names } = section.namespaces
  const place = names.length === 0 ? 'any namespace' : `the namespace ${names.join(', ')}`
  return `there are no ${plurals[section.role]} in ${place}`
}

/** Explains why targets are dropped, by the one that passed the most relabelling rules. */
async function explainDropped(
  droppedCount: number,
  examples: readonly DroppedTarget[],
  source: Source,
): Promise<string> {
  let furthest: Readonly<{ index: number; rule: RelabelStep['rule']; inputLabels: Labels }> | null = null
  for (const { scrapePool, discoveredLabels } of examples) {
    const steps = await source.relabelSteps(scrapePool, discoveredLabels).catch(() => [])
    const index = steps.findIndex(({ keep }) => !keep)
    if (index === -1) continue
    if (furthest !== null && index <= furthest.index) continue

    const inputLabels = steps[index - 1]?.output ?? discoveredLabels
    furthest = { index, rule: steps[index]!.rule, inputLabels }
  }

  const summary = `${droppedCount} discovered, none kept`
  return furthest === null ? summary : `${summary}: ${describeDrop(furthest.rule, furthest.inputLabels)}`
}

/** Describes why a rule drops labels: `service_label_app is "db", not "web"`. */
function describeDrop(rule: RelabelStep['rule'], labels: Labels): string {
  const sources = (rule['source_labels'] ?? []) as readonly string[]
  // The rules that are generated from a resource also test whether the label exists (`_labelpresent_`). The message
  // leaves that test out
  const shownSources = sources.length > 1 ? sources.filter((name) => !name.includes('_labelpresent_')) : sources
  const values = new Map(labelPairs(labels))
  const value = shownSources.map((name) => values.get(name) ?? '').join(String(rule['separator'] ?? ';'))
  const name = shownSources.map((label) => label.replace(/^__meta_kubernetes_/, '')).join(' and ')
  // A generated regex such as `(web);true` includes that test, so only the value is kept
  const wanted = String(rule['regex'] ?? '').replace(/^\((.*)\);true$/, '$1')
  return rule['action'] === 'drop' ? `${name} is "${value}"` : `${name} is "${value}", not "${wanted}"`
}
