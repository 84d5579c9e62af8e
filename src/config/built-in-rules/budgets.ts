// The burn-rate alerts for checks with an objective. They report the failures that are too short for `SiteDown` and its
// like. At 99.9 %, 52 seconds of downtime are a fast burn, so the plain rules would page before every such alert, and
// again after it. Two things prevent that:
//
//   checks     ..xx.......xxxxxxxxxxxxxxxx.......xx.....xxx......
//   SiteDown     pp       ppppppppppFFFFFFFF     pp     ppp         p: pending, F: firing
//   counted      xx                              xx     xxx         not the outages that have paged
//   may fire   ..  .......                  .....  .....   ......   not while it is unknown whether one will
//
// Inhibition in the Alertmanager would be simpler. But it ends with the outage, whose failures stay in the windows.
import { objectiveMetrics } from '../../../protocols/http/availability/objectives.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { infoLabels, severityTemplate } from '../../core/model/targets/target-series.ts'
import {
  burnKeepsFiringMs,
  burnsTooFast,
  burnText,
  fastBurns,
  markedAsWaiting,
  mayBurnTooFast,
  recentFastBurns,
  slowBurn,
  waitsLabel,
  type BurnWindows,
} from '../objectives/burn-rates.ts'
import { successMetric } from './checks.ts'
import { bracketed, range, withoutJoinedLabels, withSettings } from './outage.ts'
import {
  lagMs,
  outageAlerts,
  startsOf,
  withoutAlerts,
  withoutAlertsOfFormerNames,
  withoutPagedOutages,
} from './paged-outages.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

export const fastBurnAlert = 'DowntimeBudgetBurnsFast'
const slowBurnAlert = 'DowntimeBudgetBurnsSlowly'
/** A rule file has no preconditions, without which these rules are slow even if no check has an objective. */
export const budgetAlerts: ReadonlySet<string> = new Set([fastBurnAlert, slowBurnAlert])

const { ofCheck: objective, downtime } = objectiveMetrics

/** Divides by the whole window, so the time before the objective was set, or without checks, spends nothing. */
const asBurnRate = (seconds: string, windowMs: number): string => `${seconds} / ${windowMs / 1000} / (1 - ${objective})`

function unpagedBurnRate(windowMs: number, stepMs: number): string {
  const step = range(stepMs)
  const unpagedInStep = withoutPagedOutages(`sum_over_time(${downtime}[${step}])`, windowMs, stepMs)
  return asBurnRate(`sum_over_time(${bracketed(unpagedInStep)}[${range(windowMs)}:${step}])`, windowMs)
}

/** Adds `waitsLabel` to the checks of `expr` that are not among `ready`. */
function withWaiting(expr: string, ready: string): string {
  const waiting = markedAsWaiting(`${objective} unless ${bracketed(ready)}`)
  const allChecks = `(${waiting} or ignoring (${waitsLabel}) ${objective})`
  const joinedLabels = [waitsLabel, ...Object.values(infoLabels)].join(', ')
  return `${expr}\n+ ignoring (${joinedLabels}) group_left (${waitsLabel}) 0 * ${allChecks}`
}

type Burn = Readonly<{
  pairs: readonly BurnWindows[]
  /** The resolution in which paged outages are left out. */
  stepMs: number
  /** Has a result for the checks whose alert may begin to fire, unless an outage alert is active. */
  mayFire: string
}>

function burnRule({ pairs, stepMs, mayFire }: Burn): Omit<BuiltInRule, 'name' | 'severity' | 'summary'> {
  const burning = bracketed(burnsTooFast(pairs, (windowMs) => unpagedBurnRate(windowMs, stepMs)))
  const ready = withoutAlerts(mayFire, `ALERTS{${outageAlerts}}`)
  // The first step of a subquery begins before its window
  const plainBurnRate = (windowMs: number): string =>
    asBurnRate(`sum_over_time(${downtime}[${range(windowMs + stepMs)}])`, windowMs)

  return {
    group: 'checks',
    expr: withWaiting(withSettings(burning, objective), ready),
    precondition: mayBurnTooFast(pairs, plainBurnRate),
    keepFiringForMs: burnKeepsFiringMs,
    labels: { ...withoutJoinedLabels, [waitsLabel]: '' },
    runbook: 'runbook-targets#a-downtime-budget-burns',
    selectorCheck: 'false',
    annotations: {
      [ruleAnnotations.staysPending]: `{{ $labels.${waitsLabel} }}`,
      [ruleAnnotations.graph]: `${successMetric} == 0`,
    },
    needsTargetSetting: true,
  }
}

export function budgetRules({ downAfterMs }: RuleSettings): BuiltInRule[] {
  // If the outage alert is turned off, or replaced by one with another name, nothing else may page
  const steady = range(Math.max(downAfterMs, lagMs))
  const staysDown = `max_over_time(${successMetric}[${steady}]) == 0 and ${successMetric} offset ${steady} == 0`
  const isUp = `${successMetric} == 1`
  // One reboot must not wake anybody once it is over. It has two changes
  const hasFailedAgain = `changes(${successMetric}[${range(fastBurns.at(-1)!.longMs)}]) > 2`
  const fastAlerts = `alertname="${fastBurnAlert}"`
  const hasPaged = recentFastBurns(fastAlerts)
  const pageStarts = `${startsOf(fastAlerts, slowBurn.shortMs)} and ignoring (alertstate) ${hasPaged}`
  const fastMayFire = `(${isUp} and ${hasFailedAgain} or ${staysDown})`
  const hasNotPaged = withoutAlerts(`(${isUp} or ${staysDown})`, hasPaged)
  const slowMayFire = withoutAlertsOfFormerNames(hasNotPaged, pageStarts, slowBurn.shortMs)

  return [
    {
      name: fastBurnAlert,
      ...burnRule({ pairs: fastBurns, stepMs: 15_000, mayFire: fastMayFire }),
      severity: severityTemplate,
      summary: `{{ $labels.instance }} keeps failing, and spends ${burnText}`,
    },
    {
      name: slowBurnAlert,
      ...burnRule({ pairs: [slowBurn], stepMs: minuteMs, mayFire: slowMayFire }),
      severity: 'warning',
      summary: `{{ $labels.instance }} spends ${burnText}`,
    },
  ]
}
