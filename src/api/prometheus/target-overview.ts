// /api/v1/targets/overview: a summary of many targets: how many are up, why others are not, and the worst targets. For a hundred thousand
// targets, the response of /api/v1/targets has 60 MB, and this one a few kilobytes.
import type { TargetsOverview } from '../../../protocols/http/prometheus-responses.ts'
import { compareText, labelsToObject, type Labels } from '../../model/labels.ts'
import type { ActiveTarget } from '../../../protocols/bus/status.ts'
import { timeText } from './time-text.ts'

/** The maximum number of targets in a response, in total and per pool. Failing targets come first. */
const targetsMax = 1_000
const ofPoolMax = 200
const reasonsMax = 10

export type TargetFilter = Readonly<{
  /** '' for all pools. */
  pool: string
  /** Empty for all states. */
  health: readonly string[]
  /** Words that must all be in the target's pool, address, labels or error. */
  search: string
}>

export function targetsOverview(targets: readonly ActiveTarget[], { pool, health, search }: TargetFilter): TargetsOverview {
  const words = search.toLowerCase().split(/\s+/).filter((word) => word !== '') // prettier-ignore
  const counts = { up: 0, down: 0, unknown: 0 }
  const reasons = new Map<string, number>()
  const pools = new Map<string, { up: number; down: number; unknown: number; targets: ActiveTarget[] }>()
  for (const target of targets) {
    if (pool !== '' && target.scrapePool !== pool) continue
    if (words.length > 0) {
      const text = textOf(target)
      if (!words.every((word) => text.includes(word))) continue
    }
    counts[target.health]++
    if (health.length > 0 && !health.includes(target.health)) continue
    if (target.health === 'down') {
      const reason = reasonOf(target.lastError)
      reasons.set(reason, (reasons.get(reason) ?? 0) + 1)
    }
    let own = pools.get(target.scrapePool)
    if (own === undefined) pools.set(target.scrapePool, (own = { up: 0, down: 0, unknown: 0, targets: [] }))
    own[target.health]++
    own.targets.push(target)
  }
  let left = targetsMax
  return {
    counts,
    reasons: [...reasons]
      .sort((a, b) => b[1] - a[1])
      .slice(0, reasonsMax)
      .map(([reason, count]) => ({ reason, count })),
    pools: [...pools]
      .sort((a, b) => b[1].down - a[1].down || compareText(a[0], b[0]))
      .map(([name, { targets: all, ...own }]) => {
        const shown = worst(all, own.down, Math.min(left, ofPoolMax))
        left -= shown.length
        return { name, ...own, targets: shown.map(targetData) }
      }),
  }
}

/** Failing targets, then the others; both keep their order. */
function worst(targets: readonly ActiveTarget[], down: number, count: number): readonly ActiveTarget[] {
  if (down === 0 || targets.length === down) return targets.slice(0, count)
  const first = targets.filter(({ health }) => health === 'down').slice(0, count)
  for (const target of targets) {
    if (first.length >= count) break
    if (target.health !== 'down') first.push(target)
  }
  return first
}

const targetData = ({ scrapeUrl, labels, lastError, lastScrapeMs, lastScrapeDurationMs, health }: ActiveTarget) => ({
  scrapeUrl,
  labels: labelsToObject(labels),
  lastError,
  lastScrape: timeText(lastScrapeMs),
  lastScrapeDuration: lastScrapeDurationMs / 1000,
  health,
})

function textOf({ scrapePool, scrapeUrl, labels, lastError }: ActiveTarget): string {
  return [scrapePool, scrapeUrl, ...valuesOf(labels), lastError].join(' ').toLowerCase()
}

const valuesOf = (labels: Labels): readonly string[] => labels.filter((_, i) => i % 2 === 1)

/** Removes addresses from an error, so that equal failures of different targets have the same text. */
function reasonOf(error: string): string {
  return error.replace(/^Get "[^"]*": /, '').replace(/\b(\d{1,3}\.){3}\d{1,3}(:\d+)?\b|\[[0-9a-f:]+\](:\d+)?/g, '…') // prettier-ignore
}
