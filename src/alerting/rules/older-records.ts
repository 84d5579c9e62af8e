// Builds the first record of an alerting rule from what Prometheus or a release up to 0.4 has left: the series
// ALERTS_FOR_STATE, and the alerts that the embedded Alertmanager of 0.4 has stored. Source of the series' meaning:
// prometheus rules/group.go RestoreForState.
import type { Alert, RuleRecord } from '../../../protocols/bus/rule-records.ts'
import { hourMs } from '../../core/base/time/units.ts'
import { forAnnotation } from '../../core/model/alerts/hold-duration.ts'
import type { StoredAlert } from '../../core/model/alerts/origin.ts'
import { labelsKey, labelValue, withoutLabels } from '../../core/model/labels.ts'
import { metadataLabels } from '../../core/model/metadata.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import { forMsOf, pendingAlert, seriesOf, type AlertEvaluation } from './alerting-rule.ts'
import type { RuleEnvironment } from './environment.ts'
import { writtenMatchers } from './left-series.ts'
import type { LastSamples } from './querying.ts'
import { hashOf } from './records.ts'
import type { Rule } from './rule-state.ts'

/**
 * The default of Alertmanager's --data.retention. For so long, its notification log may list an alert as firing, and
 * suppress its page.
 */
const notifiedMsMax = 120 * hourMs

/** When a firing alert was last seen, it is assumed to have had this many resend periods of its validity left. */
const remainingResendPeriods = 3
/** The embedded Alertmanager does not store the values of alerts. */
const unknownValue = NaN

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
  const forMsMin = labelValue(alerting.options.annotations, forAnnotation) === '' ? forMs : 0

  // `lacksAlerts`: the Alertmanager's directory is from a program that stored no alerts, so older series matter too
  const searchRangeMs = Math.max(flags.outageToleranceMs, ownAlertmanager?.lacksAlerts === true ? notifiedMsMax : 0)
  const series = await selectLast(writtenMatchers(rule, 'ALERTS_FOR_STATE'), timeMs - searchRangeMs, timeMs, signal)
  let isComplete = series.lacks === undefined

  // Makes an alert firing, with an estimate of when Alertmanagers let it expire
  const asFiring = (alert: Alert, firedAtMs: number): Alert => {
    const validUntilMs = alert.seenAtMs + remainingResendPeriods * Math.max(flags.resendDelayMs, intervalMs)
    return { ...alert, state: 'firing', firedAtMs, validUntilMs }
  }

  // The alerts that the embedded Alertmanager has stored take precedence over the series
  const alerts = new Map<string, Alert>()
  for (const { labels, annotations, activeAtMs, beganAtMs = activeAtMs, seenAtMs, firedAtMs } of stored) {
    const alert = { ...pendingAlert(labels, annotations, unknownValue, activeAtMs), beganAtMs, seenAtMs }
    alerts.set(labelsKey(labels), asFiring(alert, firedAtMs))
  }

  const alertsBySlot = new Map<number, ReadonlyMap<string, Alert>>()
  // The alerts that the rule's expression gave in a past slot, by key. Each slot is queried once.
  const alertsAt = async (slotMs: number): Promise<ReadonlyMap<string, Alert>> => {
    if (!alertsBySlot.has(slotMs)) {
      const vector = await query(rule.query, slotMs - queryOffsetMs, signal)
      isComplete &&= vector.lacks === undefined
      alertsBySlot.set(slotMs, await alerting.alertsIn(vector, { ...evaluation, timeMs: slotMs }))
    }
    return alertsBySlot.get(slotMs)!
  }

  for (const { key, activeAtMs, lastMs } of openSeries(series)) {
    const seenAtMs = lastMs + queryOffsetMs
    const isOutdatedPending = (alertForMs: number): boolean =>
      seenAtMs - activeAtMs < alertForMs && timeMs - seenAtMs > flags.outageToleranceMs
    if (alerts.has(key) || isOutdatedPending(forMsMin)) continue

    // Other rules and other servers may write series with the same name, so an alert counts only if this rule's
    // expression returned it at that time. The previous slot is tried too, because a scrape that completed after the
    // last slot may already show the end of the alert.
    // With `keep_firing_for`, the alert may be absent from both, so its first slot is tried as well.
    const activeIntervals = Math.floor((seenAtMs - activeAtMs) / intervalMs)
    const firstSlotMs = seenAtMs - activeIntervals * intervalMs
    const triedSlotsMs = [seenAtMs, seenAtMs - intervalMs]
    if (keepFiringForMs > 0) triedSlotsMs.push(firstSlotMs)
    for (const slotMs of triedSlotsMs) {
      const found = (await alertsAt(slotMs)).get(key)
      if (found === undefined) continue
      const alert = { ...found, activeAtMs, beganAtMs: activeAtMs, seenAtMs }
      const alertForMs = forMsOf(alert, forMs)
      if (seenAtMs - activeAtMs >= alertForMs) alerts.set(key, asFiring(alert, activeAtMs + alertForMs))
      else if (!isOutdatedPending(alertForMs)) alerts.set(key, alert)
      break
    }
  }

  // The record's slot is the earlier program's last evaluation of the rule, as far as series and alerts show it
  const restored = [...alerts.values()]
  const writtenMs = series.times.reduce((last, lastMs) => Math.max(last, lastMs + queryOffsetMs), -Infinity)
  const slotMs = restored.reduce((last, { seenAtMs }) => Math.max(last, seenAtMs), writtenMs)
  return {
    slotMs,
    // No slot is known to have lacked samples
    lackedMs: -Infinity,
    alerts: restored,
    series: Float64Array.from(restored.flatMap(seriesOf), hashOf),
    isComplete,
  }
}

/** `key` is the `labelsKey` of the alert's labels, and `lastMs` the time of the last sample. */
type OpenSeries = Readonly<{ key: string; activeAtMs: number; lastMs: number }>

/** The series of ALERTS_FOR_STATE that have not ended. */
function openSeries({ labels, times, values }: LastSamples): OpenSeries[] {
  // A staleness marker is a special NaN, which only its bits tell from others
  const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
  // Older versions wrote `__type__` and `__unit__` too, so an alert may have two series
  const byAlert = Map.groupBy(labels.keys(), (i) => labelsKey(withoutLabels(labels[i]!, metadataLabels)))
  // At equal times, a real sample comes before a marker
  const rank = (i: number): number => (isStaleAt(bits, i) ? 1 : 0)
  const newestFirst = (a: number, b: number): number => times[b]! - times[a]! || rank(a) - rank(b)

  return [...byAlert].flatMap(([key, indexes]) => {
    const newest = indexes.sort(newestFirst)[0]!
    if (isStaleAt(bits, newest)) return []
    const activeAtSeconds = Math.trunc(values[newest]!)
    return [{ key, activeAtMs: activeAtSeconds * 1000, lastMs: times[newest]! }]
  })
}
