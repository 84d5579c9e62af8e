// Reduces a list of targets to what a request needs. In a hive, each node does this with its own targets, so that the
// node that serves the request does not receive all targets of the hive.
import type {
  ActiveTarget,
  TargetCount,
  TargetCounting,
  TargetFilter,
  TargetMetadata,
  TargetSelection,
} from '../../../../protocols/bus/status.ts'
import { hashBytes } from '../../../core/model/label-bytes.ts'
import { labelsKey, labelValue, onlyLabels, type Labels } from '../../../core/model/labels.ts'
import { Scope } from '../../../core/model/scope.ts'
import { withProbeHealth } from './targets/probe-health.ts'

/** Identifies a target. The key is the same on all nodes that scrape it. */
export function targetKey({ scrapePool, scrapeUrl, labels }: ActiveTarget): string {
  return `${scrapePool}\xff${scrapeUrl}\xff${labelsKey(labels)}`
}

/**
 * With limits, failing targets come first in each pool. Otherwise targets keep their order. `limits` lists the pools to
 * include, each with its maximum number of targets.
 */
export function selectTargets(
  targets: readonly ActiveTarget[],
  { health = [], limits, ...filter }: TargetSelection,
): ActiveTarget[] {
  const passes = compileFilter(filter)
  const hasSelectedHealth = (target: ActiveTarget): boolean => health.length === 0 || health.includes(target.health)
  const selected = withProbeHealth(targets, filter.probes).filter(
    (target) => hasSelectedHealth(target) && passes(target),
  )
  if (limits === undefined) return selected

  const byPool = Map.groupBy(selected, ({ scrapePool }) => scrapePool)
  return limits.flatMap(([pool, limit]) => {
    const { failing = [], others = [] } = Object.groupBy(byPool.get(pool) ?? [], (target) =>
      target.health === 'down' ? 'failing' : 'others',
    )
    return failing.concat(others).slice(0, limit)
  })
}

/**
 * Counts targets by pool, health and reason. A target that is moving between nodes gets an entry of its own with its
 * key, because another node may count it too.
 * `movingHashes` has the `shortHash` of each target that some node knows to be moving.
 */
export function countTargets(
  targets: readonly ActiveTarget[],
  { movingHashes = [], ...filter }: TargetCounting,
): TargetCount[] {
  const hashes = new Set(movingHashes)
  const counts = new Map<string, TargetCount>()
  const movingCounts: TargetCount[] = []
  for (const target of withProbeHealth(targets, filter.probes).filter(compileFilter(filter))) {
    const { scrapePool, health, probe, lastError, lastScrapeMs } = target
    const hasFailedScrape = health === 'down' && probe === undefined
    const category = { scrapePool, health, reason: hasFailedScrape ? withoutAddresses(lastError) : '' }
    const key = labelsKey([scrapePool, health, category.reason])
    let isMoving = target.isMoving === true
    if (!isMoving && hashes.size > 0) isMoving = hashes.has(shortHash(targetKey(target)))

    if (isMoving) movingCounts.push({ ...category, count: 1, moving: { key: targetKey(target), lastScrapeMs } })
    else counts.set(key, { ...category, count: (counts.get(key)?.count ?? 0) + 1 })
  }
  return [...counts.values(), ...movingCounts]
}

/**
 * Counts each target of a hive once. Of two nodes that scrape a target, only one may know that it is moving, for
 * example when one node takes over from another that is merely slow. So if any target is moving, a second request
 * tells all nodes which targets to list separately.
 */
export async function countTargetsOnce(
  request: (counting: TargetCounting) => Promise<readonly TargetCount[]>,
  filter: TargetFilter,
): Promise<readonly TargetCount[]> {
  const counts = await request(filter)
  const hashes = new Set(counts.flatMap(({ moving }) => (moving === undefined ? [] : [shortHash(moving.key)])))
  return hashes.size === 0 ? counts : request({ ...filter, movingHashes: [...hashes] })
}

const encoder = new TextEncoder()

/** With 16 bits, any set of hashes fits into one message. A collision only makes the response longer. */
function shortHash(key: string): number {
  const bytes = encoder.encode(key)
  return hashBytes(bytes, 0, bytes.length) & 0xffff
}

type EntriesByMetric = Map<string, TargetMetadata['entries'][number][]>

/** Removes duplicate metadata within each job. The targets of the result have only the label `job`. */
export function metadataOfJobs(metadata: Iterable<TargetMetadata>): TargetMetadata[] {
  const seenByJob = new Map<string, EntriesByMetric>()
  // Most targets of a job share one list of entries
  const listsByJob = new Map<string, Set<TargetMetadata['entries']>>()
  const distinct: TargetMetadata[] = []
  for (const { target: labels, entries } of metadata) {
    const job = labelValue(labels, 'job')
    const seenLists = listsByJob.getOrInsertComputed(job, () => new Set())
    if (seenLists.has(entries)) continue
    seenLists.add(entries)

    const target = onlyLabels(labels, jobLabel)
    const byMetric = seenByJob.getOrInsertComputed(job, () => new Map())
    for (const entry of entries) {
      const seenEntries = byMetric.get(entry.metric) ?? []
      const isDuplicate = seenEntries.some(
        ({ type, help, unit }) => type === entry.type && help === entry.help && unit === entry.unit,
      )
      if (isDuplicate) continue
      seenEntries.push(entry)
      byMetric.set(entry.metric, seenEntries)
      distinct.push({ target, entries: [entry] })
    }
  }
  return distinct
}

const jobLabel: ReadonlySet<string> = new Set(['job'])

/** Returns a test for whether a text has all words of the search, ignoring case. `getText` is only called if needed. */
export function wordMatcher(search: string): (getText: () => string) => boolean {
  const words = search
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '')
  return (getText) => {
    const text = words.length === 0 ? '' : getText().toLowerCase()
    return words.every((word) => text.includes(word))
  }
}

/** The pool and the labels as `name=value`. */
export function discoveryText(pool: string, ...labelSets: readonly Labels[]): string {
  let text = pool
  for (const labels of labelSets) {
    // `labels` alternates names and values
    for (let i = 0; i < labels.length; i += 2) text += ` ${labels[i]!}=${labels[i + 1]!}`
  }
  return text
}

/**
 * An empty `pool` or `search` selects all targets. `searchesDiscovery` searches the labels from discovery too, instead
 * of the URL and the error. `scope` has the matchers that restrict a tenant's request.
 */
function compileFilter({
  pool = '',
  search = '',
  searchesDiscovery = false,
  scope,
}: TargetFilter): (target: ActiveTarget) => boolean {
  const hasWords = wordMatcher(search)
  const tenantScope = scope === undefined ? null : new Scope(scope)
  return ({ scrapePool, scrapeUrl, labels, discoveredLabels, lastError }) => {
    if (pool !== '' && scrapePool !== pool) return false
    if (tenantScope !== null && !tenantScope.includes(labels)) return false
    return hasWords(() => {
      if (searchesDiscovery) return discoveryText(scrapePool, discoveredLabels, labels)
      const labelValues = labels.filter((_, i) => i % 2 === 1)
      return [scrapePool, scrapeUrl, ...labelValues, lastError].join(' ')
    })
  }
}

/** The beginning of a scrape's error, such as `Get "http://host:9100/metrics": `. */
const requestPrefix = /^Get "[^"]*": /
/** An IPv4 address, or an IPv6 address in brackets, with or without a port. */
const ipAddress = /\b(\d{1,3}\.){3}\d{1,3}(:\d+)?\b|\[[0-9a-f:]+\](:\d+)?/g

/** Removes addresses from an error, so that equal failures of different targets have the same text. */
function withoutAddresses(error: string): string {
  return error.replace(requestPrefix, '').replace(ipAddress, '…')
}
