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
import { labelsKey, onlyLabels, type Labels } from '../../../core/model/labels.ts'
import { Scope } from '../../../core/model/scope.ts'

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
  const passes = targetTest(filter)
  const found = targets.filter((target) => (health.length === 0 || health.includes(target.health)) && passes(target))
  if (limits === undefined) return found
  const byPool = Map.groupBy(found, ({ scrapePool }) => scrapePool)
  return limits.flatMap(([pool, limit]) => {
    const { true: failing = [], false: others = [] } = Object.groupBy(byPool.get(pool) ?? [], (one) =>
      String(one.health === 'down'),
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
  const moving: TargetCount[] = []
  for (const target of targets.filter(targetTest(filter))) {
    const { scrapePool, health, lastError, lastScrapeMs } = target
    const kind = { scrapePool, health, reason: health === 'down' ? reasonOf(lastError) : '' }
    const key = labelsKey([scrapePool, health, kind.reason])
    const isMoving = target.isMoving === true || (hashes.size > 0 && hashes.has(shortHash(targetKey(target))))
    if (isMoving) moving.push({ ...kind, count: 1, moving: { key: targetKey(target), lastScrapeMs } })
    else counts.set(key, { ...kind, count: (counts.get(key)?.count ?? 0) + 1 })
  }
  return [...counts.values(), ...moving]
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

/** Removes duplicate metadata within each job. The targets of the result have only the label `job`. */
export function metadataOfJobs(all: Iterable<TargetMetadata>): TargetMetadata[] {
  const seen = new Map<string, Map<string, TargetMetadata['entries'][number][]>>()
  const distinct: TargetMetadata[] = []
  for (const { target: labels, entries } of all) {
    const target = onlyLabels(labels, jobLabel)
    const byMetric = seen.get(labelsKey(target)) ?? new Map<string, TargetMetadata['entries'][number][]>()
    seen.set(labelsKey(target), byMetric)
    for (const entry of entries) {
      const known = byMetric.get(entry.metric) ?? []
      if (known.some(({ type, help, unit }) => type === entry.type && help === entry.help && unit === entry.unit))
        continue
      known.push(entry)
      byMetric.set(entry.metric, known)
      distinct.push({ target, entries: [entry] })
    }
  }
  return distinct
}

const jobLabel: ReadonlySet<string> = new Set(['job'])

/** Returns a test for whether a text has all words of the search, ignoring case. `textOf` is only called if needed. */
export function wordsTest(search: string): (textOf: () => string) => boolean {
  const words = search
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '')
  return (textOf) => {
    const text = words.length === 0 ? '' : textOf().toLowerCase()
    return words.every((word) => text.includes(word))
  }
}

/** The pool and the labels as `name=value`. */
export function discoveryText(pool: string, ...all: readonly Labels[]): string {
  let text = pool
  for (const labels of all) for (let i = 0; i < labels.length; i += 2) text += ` ${labels[i]!}=${labels[i + 1]!}`
  return text
}

/**
 * An empty `pool` or `search` selects all targets. `searchesDiscovery` searches the labels from discovery too, instead
 * of the URL and the error. `scope` has the matchers that restrict a tenant's request.
 */
function targetTest({
  pool = '',
  search = '',
  searchesDiscovery = false,
  scope,
}: TargetFilter): (target: ActiveTarget) => boolean {
  const hasWords = wordsTest(search)
  const tenant = scope === undefined ? null : new Scope(scope)
  return ({ scrapePool, scrapeUrl, labels, discoveredLabels, lastError }) =>
    (pool === '' || scrapePool === pool) &&
    tenant?.includes(labels) !== false &&
    hasWords(() =>
      searchesDiscovery
        ? discoveryText(scrapePool, discoveredLabels, labels)
        : [scrapePool, scrapeUrl, ...labels.filter((_, i) => i % 2 === 1), lastError].join(' '),
    )
}

/** Removes addresses from an error, so that equal failures of different targets have the same text. */
function reasonOf(error: string): string {
  return error.replace(/^Get "[^"]*": /, '').replace(/\b(\d{1,3}\.){3}\d{1,3}(:\d+)?\b|\[[0-9a-f:]+\](:\d+)?/g, '…')
}
