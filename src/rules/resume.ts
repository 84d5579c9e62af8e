// With an embedded Alertmanager, a rule resumes the alerts that it has sent before a restart or from another node. ALERTS_FOR_STATE
// (restore.ts) is not enough for that: it lacks the alerts that ended meanwhile, and is ignored after a long downtime.
//
// Right after a start, an alert may be missing from a result only because its samples are. So it keeps firing until they can be back.
import { PromhiveError } from '../base/errors.ts'
import type { ResumedAlert } from '../model/alerts/origin.ts'
import { labelsKey, withoutLabels } from '../model/labels.ts'
import { metadataLabels } from '../model/metadata.ts'
import type { AlertEvaluation, AlertingRule } from './alerting-rule.ts'
import type { RuleFlags, RuleGroup } from './options.ts'
import type { SelectLastFunction } from './querying.ts'
import { forStateMatchers } from './restore.ts'

/** The alerts that fire as far as the embedded Alertmanager knows. */
export type FiringRecord = Readonly<{
  firing: (rule: string) => readonly ResumedAlert[]
  /** Whether its directory is from a program that did not store alerts. */
  lacksAlerts: boolean
}>

export type Resumption = FiringRecord &
  Readonly<{
    /** Wall time at which this process began to scrape. */
    startedMs: () => number
    longestScrapeIntervalMs: () => number
    /** Names a rule of a group in the same way on all nodes. */
    ruleKey: (group: RuleGroup, rule: string) => string
  }>

/** Until service discovery has found the targets, and a hive has distributed them. */
const discoveryMs = 10_000
/** Series that are scraped less often have gaps anyway. */
const scrapeIntervalMsMax = 300_000

/**
 * Until when a resumed alert keeps firing although results lack it. By then, each target was scraped twice, recording rules have used these
 * samples, and senders of remote write have retried. A range that overlaps the downtime gets as long again to fill.
 * @param rule `reachMs` is how far its expression looks back.
 */
export function heldUntilMs(
  { seenAtMs }: ResumedAlert,
  rule: Readonly<{ intervalMs: number; reachMs: number; queryOffsetMs: number }>,
  { startedMs, longestScrapeIntervalMs }: Resumption,
  { resendDelayMs, outageToleranceMs }: RuleFlags,
): number {
  const refillMs = Math.max(0, Math.min(startedMs() - seenAtMs, rule.reachMs, outageToleranceMs))
  const roundMs = Math.min(longestScrapeIntervalMs(), scrapeIntervalMsMax) + rule.intervalMs
  return startedMs() + discoveryMs + resendDelayMs + 2 * roundMs + rule.queryOffsetMs + refillMs
}

/**
 * The alerts that fired at the last evaluation by Prometheus or by a release up to 0.3, which stored them only as series.
 * That evaluation is repeated for their annotations. Rejects if samples cannot be read.
 */
export async function alertsFromSeries(
  rule: AlertingRule,
  expr: string,
  evaluation: AlertEvaluation,
  { selectLast, flags }: Readonly<{ selectLast: SelectLastFunction; flags: RuleFlags }>,
): Promise<ResumedAlert[]> {
  const { timeMs, queryOffsetMs, query, signal } = evaluation
  const series = await selectLast(forStateMatchers(rule), timeMs - flags.outageToleranceMs, timeMs, signal)
  if (series.lacks !== undefined) throw new PromhiveError('UNAVAILABLE', series.lacks.join('; '))
  const alerts: ResumedAlert[] = []
  // A staleness marker is NaN, and fails the comparison
  const firing = series.labels
    .map((labels, i) => ({ labels, seenAtMs: series.times[i]! + queryOffsetMs, activeAtMs: series.values[i]! * 1000 }))
    .filter(({ seenAtMs, activeAtMs }) => seenAtMs - activeAtMs >= rule.options.forMs)
  for (const [seenAtMs, ofSlot] of Map.groupBy(firing, (alert) => alert.seenAtMs)) {
    const found = await rule.alertsIn(await query(expr, seenAtMs - queryOffsetMs, signal), { ...evaluation, timeMs: seenAtMs })
    for (const { labels, activeAtMs } of ofSlot) {
      const alert = found.get(labelsKey(withoutLabels(labels, metadataLabels)))
      if (alert !== undefined) alerts.push({ ...alert, activeAtMs, seenAtMs, firedAtMs: activeAtMs + rule.options.forMs })
    }
  }
  return alerts
}
