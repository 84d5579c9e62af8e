// After a start, alerts that were pending or firing before it get their old times back from ALERTS_FOR_STATE, so that a restart does not
// make every `for` wait begin anew. Source: prometheus rules/group.go RestoreForState.
//
// That happens after two evaluations. A rule that has only moved between the nodes of a hive gets its alerts before the first one.
import { PromhiveError } from '../base/errors.ts'
import { labelsKey, metricNameLabel, withoutLabels } from '../model/labels.ts'
import { metadataLabels } from '../model/metadata.ts'
import type { Matcher } from '../model/matcher.ts'
import { equals } from '../model/matcher.ts'
import { isStaleAt } from '../model/staleness.ts'
import { resolvedRetentionMs, type Alert, type AlertEvaluation, type AlertingRule, type StoredAlert } from './alerting-rule.ts'
import type { RulePairs } from './options.ts'
import type { LastSamples, SelectLastFunction } from './querying.ts'

/**
 * The time since which a restored alert counts as active. All times are in ms.
 * 1. It had been active for all of `forMs` before the shutdown: the time stays as it was, and the alert fires at the next evaluation.
 * 2. `forMs` is below `gracePeriodMs`: null, and the alert waits for all of `forMs` again.
 * 3. Less than `gracePeriodMs` of `forMs` was left: the alert fires exactly one grace period from now.
 * 4. More was left: the downtime does not count.
 * @param activeAtMs from the sample's value; @param downAtMs the sample's time: both whole seconds.
 */
export function restoredActiveAt(activeAtMs: number, downAtMs: number, nowMs: number, forMs: number, gracePeriodMs: number): number | null {
  const remainingMs = forMs - (downAtMs - activeAtMs)
  if (remainingMs <= 0) return activeAtMs
  if (forMs < gracePeriodMs) return null
  if (remainingMs < gracePeriodMs) return nowMs + gracePeriodMs - forMs
  return activeAtMs + (nowMs - downAtMs)
}

/** Selects all series that one rule may have written. Labels with templates are left out, because they differ between alerts. */
export function forStateMatchers(rule: AlertingRule): Matcher[] {
  return alertMatchers('ALERTS_FOR_STATE', rule)
}

export function alertMatchers(metric: string, { options, labels }: AlertingRule): Matcher[] {
  const matchers = [equals(metricNameLabel, metric), equals('alertname', options.name)]
  for (let i = 0; i < labels.length; i += 2) {
    const name = labels[i]!
    const value = labels[i + 1]!
    if (name !== 'alertname' && !metadataLabels.has(name) && !value.includes('{{')) matchers.push(equals(name, value))
  }
  return matchers
}

/** Selects all series that one recording rule may have written. */
export function recordedMatchers(name: string, labels: RulePairs): Matcher[] {
  const matchers = [equals(metricNameLabel, name)]
  for (let i = 0; i < labels.length; i += 2) matchers.push(equals(labels[i]!, labels[i + 1]!))
  return matchers
}

/** Whether an alert has only moved between nodes, so that its `for` goes on. @param lastMs the time of its last stored state. */
type HasMoved = (alert: Alert, lastMs: number) => boolean

/**
 * Restores one rule. Afterwards `rule.restored` is true in any case: there is no second try.
 * Rejects as the selection does.
 */
export async function restoreRule(
  rule: AlertingRule,
  nowMs: number,
  options: Readonly<{ outageToleranceMs: number; forGracePeriodMs: number; hasMoved?: HasMoved }>,
  select: SelectLastFunction,
  signal: AbortSignal,
): Promise<void> {
  try {
    const series = await select(forStateMatchers(rule), nowMs - options.outageToleranceMs, nowMs, signal)
    applyForState(rule, series, nowMs, options.forGracePeriodMs, options.hasMoved)
  } finally {
    rule.restored = true
  }
}

/** The alerts in series of ALERTS_FOR_STATE that have not ended. */
export function storedAlerts(series: LastSamples): StoredAlert[] {
  const bits = new Uint32Array(series.values.buffer, series.values.byteOffset, series.values.length * 2)
  /** The newest series of each alert: older versions wrote `__type__` and `__unit__` too, so that there may be two. */
  const newest = new Map<string, number>()
  series.labels.forEach((labels, i) => {
    const key = labelsKey(withoutLabels(labels, metadataLabels))
    const other = newest.get(key)
    const isNewer =
      other === undefined || series.times[i]! > series.times[other]! || (series.times[i] === series.times[other] && isStaleAt(bits, other))
    if (isNewer) newest.set(key, i)
  })
  const live = [...newest.values()].filter((i) => !isStaleAt(bits, i))
  return live.map((i) => ({
    labels: withoutLabels(series.labels[i]!, metadataLabels),
    activeAtMs: Math.trunc(series.values[i]!) * 1000,
    lastMs: series.times[i]!,
  }))
}

export function applyForState(rule: AlertingRule, series: LastSamples, nowMs: number, gracePeriodMs: number, hasMoved?: HasMoved): void {
  for (const { labels, activeAtMs, lastMs } of storedAlerts(series)) {
    const alert = rule.active.get(labelsKey(labels))
    if (alert === undefined || alert.isInherited === true) continue
    const downAtMs = Math.trunc(lastMs / 1000) * 1000
    if (hasMoved?.(alert, lastMs) === true) alert.activeAtMs = Math.min(alert.activeAtMs, activeAtMs)
    else alert.activeAtMs = restoredActiveAt(activeAtMs, downAtMs, nowMs, rule.options.forMs, gracePeriodMs) ?? alert.activeAtMs
  }
}

const firingLabels: ReadonlySet<string> = new Set([...metadataLabels, 'alertstate'])

/**
 * Restores alerts that another node evaluated until now, and that ended since or shortly before. The end of an alert is sent repeatedly, in
 * case an Alertmanager missed it, and this node continues to send it. The labels and annotations are evaluated again as of the alert's last
 * slot. If samples cannot be read (`isPartial`), the end of an alert is not certain, so it continues to fire here.
 * So does an alert that fired until this node found it, or after the last slot that this node has evaluated (`evaluatedMs`).
 * @returns false if series of alerts could not be read. Rejects as selection and queries do.
 */
export async function restoreEnded(
  rule: AlertingRule,
  evaluation: AlertEvaluation & Readonly<{ intervalMs: number; isPartial: boolean; evaluatedMs: number; resumes: boolean }>,
  expr: string,
  select: SelectLastFunction,
): Promise<boolean> {
  const { timeMs, queryOffsetMs, intervalMs, isPartial, evaluatedMs, query, signal } = evaluation
  const matchers = [...alertMatchers('ALERTS', rule), equals('alertstate', 'firing')]
  const { labels, times, values, lacks } = await select(matchers, timeMs - resolvedRetentionMs, timeMs, signal)
  const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
  /** For each slot, the alerts that were last active in it, by key, with the time when they ended. */
  const ended = new Map<number, Map<string, number>>()
  for (const [i, one] of labels.entries()) {
    const alertLabels = withoutLabels(one, firingLabels)
    const key = labelsKey(alertLabels)
    const isMarked = isStaleAt(bits, i)
    if (rule.active.has(key)) {
      if (!isMarked) rule.hasFired(key, times[i]! + queryOffsetMs, 2 * intervalMs)
      continue
    }
    if (!isMarked && (isPartial || times[i]! + queryOffsetMs > evaluatedMs)) {
      // The series may be from another rule of this name. A rule that resumes what it has sent (resume.ts) would later resolve that alert
      if (!evaluation.resumes) await rule.continueFiring(alertLabels, times[i]! + queryOffsetMs, evaluation)
      continue
    }
    const slotMs = times[i]! + queryOffsetMs - (isMarked ? intervalMs : 0)
    const ofSlot = ended.get(slotMs) ?? new Map<string, number>()
    ended.set(slotMs, ofSlot.set(key, isMarked ? times[i]! + queryOffsetMs : timeMs))
  }
  for (const [lastMs, ofSlot] of ended) {
    // a scrape that completed after that slot may already show the end of the alert, so the previous slot is tried as well
    for (let slotMs = lastMs; slotMs >= lastMs - intervalMs; slotMs -= intervalMs) {
      const vector = await query(expr, slotMs - queryOffsetMs, signal)
      await rule.addEnded(vector, { ...evaluation, timeMs: slotMs }, ofSlot)
      if ([...ofSlot.keys()].every((key) => rule.active.has(key))) break
    }
  }
  return lacks === undefined
}

/**
 * The slot up to which recording rules have written all their series, on any node; null if there are none since `sinceMs`.
 * Rejects as the selection does, and with UNAVAILABLE if nothing is found but series may be missing.
 */
export async function lastWrittenMs(
  rules: readonly Readonly<{ name: string; labels: RulePairs }>[],
  range: Readonly<{ sinceMs: number; untilMs: number }>,
  select: SelectLastFunction,
  signal: AbortSignal,
): Promise<number | null> {
  let last = Infinity
  for (const { name, labels } of rules) {
    const { times, values, lacks } = await select(recordedMatchers(name, labels), range.sinceMs, range.untilMs, signal)
    if (times.length === 0 && lacks !== undefined) throw new PromhiveError('UNAVAILABLE', lacks.join('; '))
    const bits = new Uint32Array(values.buffer, values.byteOffset, values.length * 2)
    times.forEach((timeMs, i) => {
      if (!isStaleAt(bits, i)) last = Math.min(last, timeMs)
    })
  }
  return last === Infinity ? null : last
}
