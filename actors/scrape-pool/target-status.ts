// The parts of a target's status that do not come from its scrapes.
import type { ActiveTarget } from '../../protocols/bus/status.ts'
import { printDuration } from '../../src/core/model/duration.ts'
import type { Target } from '../../src/ingest/scrape/target.ts'

export function configuredStatus(scrapePool: string, target: Target) {
  return {
    scrapePool,
    discoveredLabels: target.discovered,
    labels: target.labels,
    scrapeUrl: target.url,
    scrapeInterval: printDuration(target.intervalMs),
    scrapeTimeout: printDuration(target.timeoutMs),
  }
}

/**
 * The status of a target that no node of a hive scrapes. Every node that has the target lists it, so it is marked as
 * moving, like other targets that several nodes may list and that must be counted only once.
 */
export function unownedStatus(scrapePool: string, target: Target, why: string): ActiveTarget {
  return {
    ...configuredStatus(scrapePool, target),
    health: 'down',
    lastError: why,
    lastScrapeMs: 0,
    lastScrapeDurationMs: 0,
    isMoving: true,
  }
}
