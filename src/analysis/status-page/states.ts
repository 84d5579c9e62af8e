// Decides the present state of checks and services, from the alerts of the rules and the newest samples.
//
// A check is down while the alert for its outage fires. Rules know nothing of silences and acknowledgements, so these
// make no difference. If no rule reports a check that keeps failing, the samples alone make it down.
import type { RuleGroupStatus } from '../../../protocols/bus/status.ts'
import type { ServiceState } from '../../../protocols/http/availability/status-page.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { targetDownAnnotation } from '../../core/model/alerts/outage.ts'
import { labelPairs, labelValue, withoutLabels, type Labels } from '../../core/model/labels.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'
import { outageAlertNames } from '../availability/maintenance/coverage.ts'
import type { ExporterSignal } from '../availability/source.ts'
import { teamOf } from '../availability/targets.ts'
import type { CheckName } from './records.ts'

export type CheckState = 'up' | 'down' | 'unknown'
export type AlertState = 'pending' | 'firing'

/** The samples of one series that is 1 for a success. NaN marks its end. */
export type Results = Readonly<{ times: Float64Array; values: Float64Array }>

export type CheckFacts = Readonly<{
  target: Pick<KnownTarget, 'intervalMs' | 'timeoutMs'>
  /** It has several series after a change of its labels. */
  series: readonly Results[]
  alert: AlertState | undefined
  wasDown: boolean
  /** `wasDown` says nothing about the time before. */
  observedSinceMs: number
}>

/** `checkedMs` is null without a recent result. */
export type CheckStatus = Readonly<{ state: CheckState; checkedMs: number | null }>

/** How long a check may fail without any alert. It is the default delay of the built-in rules. */
const unreportedMsMax = 5 * minuteMs
/** Covers a restart, and the move of a target to another node. */
const lateResultMs = 30_000

const resultLifetimeMs = ({ intervalMs, timeoutMs }: CheckFacts['target']): number =>
  2 * intervalMs + timeoutMs + lateResultMs

/** How far back `checkStatus` needs samples. */
export const resultsRangeMs = (target: CheckFacts['target']): number => unreportedMsMax + 2 * resultLifetimeMs(target)

/** An alert or a series may lack a label of its target. An alert has a severity of its own. */
export const contradict = (labels: Labels, targetLabels: Labels): boolean =>
  (teamOf(targetLabels) === '' && teamOf(labels) !== '') ||
  labelPairs(targetLabels).some(
    ([name, value]) => name !== 'severity' && ![value, ''].includes(labelValue(labels, name)),
  )

/**
 * Returns a function that gives the state of the alert for a target's outage. Of the built-in alerts, it considers
 * those with the given names, and with `targetLabels` only those that began on a target with these labels.
 *
 * A rule may set or drop the labels that tell namesakes apart. Its alert then counts for a check that `isFailing`. If
 * no namesake has failed either, the alert has another cause than failed checks, and its labels decide.
 */
export function outageAlerts(
  groups: readonly RuleGroupStatus[],
  signals: readonly ExporterSignal[],
): (
  name: CheckName,
  alertNames: readonly string[],
  targetLabels?: Labels,
  isFailing?: boolean,
  hasNamesakeFailed?: boolean,
) => AlertState | undefined {
  const builtInNames = new Set([...Object.values(outageAlertNames).flat(), ...signals.map(({ alert }) => alert)])
  // The alerts of a paused group no longer change, and a tenant's rule must not speak for others
  const trustedGroups = groups.filter(({ pausedUntilMs, owner = [] }) => !pausedUntilMs && owner.length === 0)
  const rules = trustedGroups.flatMap((group) => group.rules).filter((rule) => rule.kind === 'alerting')
  const alerts = rules
    .filter(
      ({ name, annotations }) => builtInNames.has(name) || labelValue(annotations, targetDownAnnotation) === 'true',
    )
    .flatMap((rule) => rule.alerts.map((alert) => ({ rule, alert, labels: alert.presentLabels ?? alert.labels })))
  const byInstance = Map.groupBy(alerts, ({ labels }) => labelValue(labels, 'instance'))

  return (name, alertNames, targetLabels, isFailing = false, hasNamesakeFailed = false) => {
    const own = (byInstance.get(name.instance) ?? []).filter(({ rule, labels }) => {
      const inherited = withoutLabels(labels, new Set(labelPairs(rule.labels).map(([label]) => label)))
      const isOfCheck = name.distinctions.every(({ name: label, value }) => {
        if (labelValue(inherited, label) !== '') return labelValue(inherited, label) === value
        if (isFailing || hasNamesakeFailed) return isFailing
        // An alert without the label begins no outage, but continues one between failures
        return labelValue(labels, label) === value && (value !== '' || targetLabels === undefined)
      })
      if (labelValue(labels, 'job') !== name.job || !isOfCheck) return false
      if (!builtInNames.has(rule.name)) return true
      // TargetDown for a probe says that the blackbox exporter is down, and nothing about the site
      if (!alertNames.includes(rule.name)) return false
      return targetLabels === undefined || !contradict(isFailing ? inherited : labels, targetLabels)
    })
    if (own.some(({ alert }) => alert.state === 'firing')) return 'firing'
    // The alert of a rule that fails would stay pending for ever
    return own.some(({ rule, alert }) => alert.state === 'pending' && rule.health !== 'err') ? 'pending' : undefined
  }
}

export function checkStatus(facts: CheckFacts, nowMs: number): CheckStatus {
  const { target, series, alert, wasDown, observedSinceMs } = facts
  const [newest] = series
    .filter(({ times, values }) => nowMs - times.at(-1)! <= resultLifetimeMs(target) && !Number.isNaN(values.at(-1)))
    .sort((a, b) => b.times.at(-1)! - a.times.at(-1)!)
  const checkedMs = newest?.times.at(-1) ?? null
  if (alert === 'firing') return { state: 'down', checkedMs }
  if (newest === undefined) return { state: 'unknown', checkedMs }

  const failingSinceMs = newest.times[newest.values.findLastIndex((value) => value > 0) + 1]
  if (failingSinceMs === undefined) return { state: 'up', checkedMs }
  // An alert is missing for a moment while its rule moves or restarts, which is no recovery
  const isDown = wasDown || (alert === undefined && nowMs - failingSinceMs >= unreportedMsMax)
  if (isDown) return { state: 'down', checkedMs }

  const hasSucceeded = series.some(({ values }) => values.some((value) => value > 0))
  // A server that has just started cannot tell whether the alert has fired before
  return { state: hasSucceeded && failingSinceMs >= observedSinceMs ? 'up' : 'unknown', checkedMs }
}

/** @param checks `isInMaintenance` only for a window that is public. */
export function serviceState(
  checks: readonly Readonly<{ state: CheckState; isInMaintenance: boolean }>[],
): ServiceState {
  if (checks.some(({ state, isInMaintenance }) => state === 'down' && !isInMaintenance))
    return checks.every(({ state }) => state === 'down') ? 'down' : 'partial'
  if (checks.some(({ isInMaintenance }) => isInMaintenance)) return 'maintenance'
  return checks.every(({ state }) => state === 'up') ? 'up' : 'unknown'
}
