// /api/v1/targets/overview: a summary of many targets: how many are up, why others are not, and the worst targets. For
// a hundred thousand targets, the response of /api/v1/targets has 60 MB, and this one a few kilobytes.
import type { TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { compareText, labelsToObject } from '../../../core/model/labels.ts'
import type { ActiveTarget, TargetCount, TargetFilter, TargetSelection } from '../../../../protocols/bus/status.ts'
import { timeText } from './time-text.ts'

/** The maximum number of targets in a response, in total and per pool. Failing targets come first. */
const targetsMax = 1_000
const ofPoolMax = 200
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
  { health = [], ...filter }: TargetSelection,
  warnings?: Set<string>,
): Promise<TargetsOverview> {
  const counts = { up: 0, down: 0, unknown: 0 }
  const reasons = new Map<string, number>()
  const byPool = new Map<string, typeof counts>()
  for (const { scrapePool, health: state, reason, count } of await source.counts(filter, warnings)) {
    // The totals cover all states. The filter `health` applies only to the reasons and pools
    counts[state] += count
    if (health.length > 0 && !health.includes(state)) continue
    if (state === 'down') reasons.set(reason, (reasons.get(reason) ?? 0) + count)
    if (!byPool.has(scrapePool)) byPool.set(scrapePool, { up: 0, down: 0, unknown: 0 })
    byPool.get(scrapePool)![state] += count
  }
  const pools = [...byPool].sort((a, b) => b[1].down - a[1].down || compareText(a[0], b[0]))
  // Divides `targetsMax` among the pools, beginning with those that have the most failing targets
  const limits: [pool: string, limit: number][] = []
  let left = targetsMax
  for (const [name, { up, down, unknown }] of pools) {
    const limit = Math.min(left, ofPoolMax, up + down + unknown)
    if (limit > 0) limits.push([name, limit])
    left -= limit
  }
  const shown = Map.groupBy(
    await source.active({ ...filter, health, limits }, warnings),
    ({ scrapePool }) => scrapePool,
  )
  return {
    counts,
    reasons: [...reasons]
      .sort((a, b) => b[1] - a[1] || compareText(a[0], b[0]))
      .slice(0, reasonsMax)
      .map(([reason, count]) => ({ reason, count })),
    pools: pools.map(([name, own]) => ({ name, ...own, targets: (shown.get(name) ?? []).map(targetData) })),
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
}: ActiveTarget) => ({
  scrapeUrl,
  labels: labelsToObject(labels),
  lastError,
  lastScrape: timeText(lastScrapeMs),
  lastScrapeDuration: lastScrapeDurationMs / 1000,
  health,
  // In a hive: which node scrapes the target and why, if that is unusual
  ...(ownerReason !== undefined && { ownerReason }),
  ...(pausedUntilMs !== undefined && { pausedUntil: timeText(pausedUntilMs) }),
})
