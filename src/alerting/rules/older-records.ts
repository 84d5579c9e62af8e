// Builds the first record of an alerting rule from what Prometheus or a release up to 0.4 has left: the series
// ALERTS_FOR_STATE, and the alerts that the embedded Alertmanager of 0.4 has stored. Source of the series' meaning:
// prometheus rules/group.go RestoreForState.
//
// A record is the stored state of a rule: its alerts, and hashes of its series. A slot is the scheduled time of an
// evaluation. A result has `lacks` if some samples could not be read.
import type { Alert, RuleRecord } from '../../../protocols/bus/rule-records.ts'
import type { StoredAlert } from '../../core/model/alerts/origin.ts'
import { labelsKey, withoutLabels } from '../../core/model/labels.ts'
import { metadataLabels } from '../../core/model/metadata.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import { pendingAlert, seriesOf, type AlertEvaluation } from './alerting-rule.ts'
import type { RuleEnvironment } from './environment.ts'
import { writtenMatchers } from './left-series.ts'
import type { LastSamples } from './querying.ts'
import { hashOf } from './records.ts'
import type { Rule } from './rule-state.ts'

/**
 * The default of Alertmanager's --data.retention. For so long, its notification log may list an alert as firing, and
 * suppress its page.
 */
const notifiedMsMax = 120 * 3_600_000

/**
 * Rejects as queries do. `isComplete` is false if some samples could not be read.
 * @param evaluation its time is the one until which the earlier program may have written samples.
 * @param stored the rule's alerts in the embedded Alertmanager.
 */
export async function olderRecord(
  rule: Rule,
  evaluation: AlertEvaluation & Readonly<{ intervalMs: number }>,
  stored: readonly StoredAlert[],
  { selectLast, flags, ownAlertmanager }: Pick<RuleEnvironment, 'selectLast' | 'flags' | 'ownAlertmanager'>,
): Promise<Omit<RuleRecord, 'refreshMs'> & Readonly<{ isComplete: boolean }>> {
  const { timeMs, intervalMs, queryOffsetMs, query, signal } = evaluation
  const alerting = rule.alerting!
  const { forMs, keepFiringForMs } = alerting.options
  // How far back alerts are searched. `lacksAlerts`: the Alertmanager's directory is from a program that stored none.
  const reachMs = Math.max(flags.outageToleranceMs, ownAlertmanager?.lacksAlerts === true ? notifiedMsMax : 0)
  const series = await selectLast(writtenMatchers(rule, 'ALERTS_FOR_STATE'), timeMs - reachMs, timeMs, signal)
  let isComplete = series.lacks === undefined
  // Makes an alert firing, with an estimate of when Alertmanagers let it expire
  const fired = (alert: Alert, firedAtMs: number): Alert => {
    const validUntilMs = alert.seenAtMs + 3 * Math.max(flags.resendDelayMs, intervalMs)
    return { ...alert, state: 'firing', firedAtMs, validUntilMs }
  }
  const alerts = new Map<string, Alert>()
  // The stored alerts come first. Their values are unknown, hence NaN.
  for (const { labels, annotations, activeAtMs, beganAtMs = activeAtMs, seenAtMs, firedAtMs } of stored)
    alerts.set(
      labelsKey(labels),
      fired({ ...pendingAlert(labels, annotations, NaN, activeAtMs), beganAtMs, seenAtMs }, firedAtMs),
    )
  const results = new Map<number, ReadonlyMap<string, Alert>>()
  // The alerts that the rule's expression gave in a past slot, by key. Each slot is queried once.
  const alertsAt = async (slotMs: number): Promise<ReadonlyMap<string, Alert>> => {
    if (!results.has(slotMs)) {
      const vector = await query(rule.query, slotMs - queryOffsetMs, signal)
      isComplete &&= vector.lacks === undefined
      results.set(slotMs, await alerting.alertsIn(vector, { ...evaluation, timeMs: slotMs }))
    }
    return results.get(slotMs)!
  }
  for (const { key, activeAtMs, lastMs } of openSeries(series)) {
    const seenAtMs = lastMs + queryOffsetMs
    const isFiring = seenAtMs - activeAtMs >= forMs
    if (alerts.has(key) || (!isFiring && timeMs - seenAtMs > flags.outageToleranceMs)) continue
    // Other rules and other servers may write series with the same name, so an alert counts only if this rule's
    // expression returned it at that time. The previous slot is tried too, because a scrape that completed after the
    // last slot may already show the end of the alert.
    // With `keep_firing_for`, the alert may be absent from both, so its first slot (`firstMs`) is tried as well.
    const firstMs = seenAtMs - Math.floor((seenAtMs - activeAtMs) / intervalMs) * intervalMs
    for (const slotMs of [seenAtMs, seenAtMs - intervalMs, ...(keepFiringForMs > 0 ? [firstMs] : [])]) {
      const found = (await alertsAt(slotMs)).get(key)
      if (found === undefined) continue
      const alert = { ...found, activeAtMs, beganAtMs: activeAtMs, seenAtMs }
      alerts.set(key, isFiring ? fired(alert, activeAtMs + forMs) : alert)
      break
    }
  }
  const all = [...alerts.values()]
  const writtenMs = series.times.reduce((last, lastMs) => Math.max(last, lastMs + queryOffsetMs), -Infinity)
  const slotMs = all.reduce((last, { seenAtMs }) => Math.max(last, seenAtMs), writtenMs)
  return {
    slotMs,
    lackedMs: -Infinity,
    alerts: all,
    series: Float64Array.from(all.flatMap(seriesOf), hashOf),
    isComplete,
  }
}

/** The series of ALERTS_FOR_STATE that have not ended. `key` is that of the alert's labels. */
function openSeries({
  labels,
  times,
  values,
}: LastSamples): Readonly<{ key: string; activeAtMs: number; lastMs: number }>[] {
  // A staleness marker is a special NaN, which only its bits tell from others
  const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
  // Older versions wrote `__type__` and `__unit__` too, so an alert may have two series
  const byAlert = Map.groupBy(labels.keys(), (i) => labelsKey(withoutLabels(labels[i]!, metadataLabels)))
  return [...byAlert].flatMap(([key, indexes]) => {
    // The series with the newest sample, preferring a real sample to a marker. Its value is the alert's start in
    // seconds.
    const i = indexes.sort(
      (a, b) => times[b]! - times[a]! || Number(isStaleAt(bits, a)) - Number(isStaleAt(bits, b)),
    )[0]!
    return isStaleAt(bits, i) ? [] : [{ key, activeAtMs: Math.trunc(values[i]!) * 1000, lastMs: times[i]! }]
  })
}
