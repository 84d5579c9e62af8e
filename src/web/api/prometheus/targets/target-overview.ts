// /api/v1/targets/overview: a summary of many targets: how many are up, why others are not, and the worst targets. For
// a hundred thousand targets, the response of /api/v1/targets has 60 MB, and this one a few kilobytes.
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { compareText, labelsToObject } from '../../../../core/model/labels.ts'
import type { ActiveTarget, TargetCount, TargetFilter, TargetSelection } from '../../../../../protocols/bus/status.ts'
import { timeText } from '../time-text.ts'

/** The maximum number of targets in a response, in total and per pool. Failing targets come first. */
const targetsMax = 1_000
const targetsPerPoolMax = 200
const reasonsMax = 10

/** Both methods add to `warnings` if targets are missing. */
export interface TargetSource {
  /** Sorted by pool and URL, unless the selection has limits. */
  active(selection?: TargetSelection, warnings?: Set<string>): Promise<readonly ActiveTarget[]>
  /** Several entries may have the same pool, health and reason. */
  counts(filter: TargetFilter, warnings?: Set<string>): Promise<readonly TargetCount[]>
}

export async function targetsOverview(
  source: TargetSource,
  { health: selectedHealths = [], ...filter }: TargetSelection,
  warnings?: Set<string>,
): Promise<TargetsOverview> {
  const counts = { up: 0, down: 0, unknown: 0 }
  const countByReason = new Map<string, number>()
  const byPool = new Map<string, typeof counts>()
  for (const { scrapePool, health, reason, count } of await source.counts(filter, warnings)) {
    // The totals cover all targets. The selection by health applies only to the reasons and pools
    counts[health] += count
    if (selectedHealths.length > 0 && !selectedHealths.includes(health)) continue
    if (reason !== '') countByReason.set(reason, (countByReason.get(reason) ?? 0) + count)
    if (!byPool.has(scrapePool)) byPool.set(scrapePool, { up: 0, down: 0, unknown: 0 })
    byPool.get(scrapePool)![health] += count
  }

  const reasons = Array.from(countByReason, ([reason, count]) => ({ reason, count }))
  reasons.sort((a, b) => b.count - a.count || compareText(a.reason, b.reason))
  const pools = Array.from(byPool, ([name, poolCounts]) => ({ name, ...poolCounts }))
  pools.sort((a, b) => b.down - a.down || compareText(a.name, b.name))

  // Divides `targetsMax` among the pools, beginning with those that have the most failing targets
  const limits: [pool: string, limit: number][] = []
  let remaining = targetsMax
  for (const { name, up, down, unknown } of pools) {
    const limit = Math.min(remaining, targetsPerPoolMax, up + down + unknown)
    if (limit > 0) limits.push([name, limit])
    remaining -= limit
  }

  const targets = await source.active({ ...filter, health: selectedHealths, limits }, warnings)
  const targetsByPool = Map.groupBy(targets, ({ scrapePool }) => scrapePool)
  return {
    counts,
    reasons: reasons.slice(0, reasonsMax),
    pools: pools.map((pool) => ({ ...pool, targets: (targetsByPool.get(pool.name) ?? []).map(targetData) })),
  }
}

const targetData = ({
  scrapeUrl,
  labels,
  lastError,
  lastScrapeMs,
  lastScrapeDurationMs,
  health,
  pausedUntilMs,
  ownerReason,
  probe,
}: ActiveTarget) => ({
  scrapeUrl,
  labels: labelsToObject(labels),
  lastError,
  lastScrape: timeText(lastScrapeMs),
  lastScrapeDuration: lastScrapeDurationMs / 1000,
  health,
  ...(probe !== undefined && { probe }),
  // In a hive: which node scrapes the target and why, if that is unusual
  ...(ownerReason !== undefined && { ownerReason }),
  ...(pausedUntilMs !== undefined && { pausedUntil: timeText(pausedUntilMs) }),
})
