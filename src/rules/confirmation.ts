// The embedded Alertmanager pages a stored alert that was muted only when its rule has confirmed it (alerting/notifying/unconfirmed.ts).
// After a short downtime, the first results still show the samples from before it, and so confirm nothing.
import type { RuleEnvironment } from './environment.ts'
import { warmUpMarginMs } from './warm-up.ts'

/** Leaves time for a scrape and a recording rule. A page may be waiting, so this is true for at most two evaluations. */
export function mayBeOutdated(timeMs: number, intervalMs: number, { warmUpAt, lookbackMs = 0, ownAlertmanager }: RuleEnvironment): boolean {
  const warmUp = warmUpAt?.(timeMs) ?? null
  if (warmUp === null || ownAlertmanager === undefined) return false
  const { startMs, endMs } = warmUp.downtime
  return timeMs < Math.min(startMs + lookbackMs, endMs + 2 * intervalMs, warmUp.untilMs - warmUpMarginMs)
}
