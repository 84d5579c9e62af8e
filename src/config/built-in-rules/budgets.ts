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
import { formerNameMetric } from '../../../protocols/http/targets/changed-targets.ts'
import { dayMs, minuteMs } from '../../core/base/time/units.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { infoLabels, severityTemplate } from '../../core/model/targets/target-series.ts'
import {
  burnKeepsFiringMs,
  burnsTooFast,
  burnText,
  fastBurns,
  mayBurnTooFast,
  recentFastBurns,
  slowBurn,
  waitsLabel,
  type BurnWindows,
} from '../objectives/burn-rates.ts'
import { successMetric } from './checks.ts'
import { bracketed, range, withoutJoinedLabels, withSettings } from './outage.ts'
import type { BuiltInRule, RuleSettings } from './rule.ts'

export const fastBurnAlert = 'DowntimeBudgetBurnsFast'
const slowBurnAlert = 'DowntimeBudgetBurnsSlowly'
/** A rule file has no preconditions, without which these rules are slow even if no check has an objective. */
export const budgetAlerts: ReadonlySet<string> = new Set([fastBurnAlert, slowBurnAlert])

const { ofCheck: objective, downtime } = objectiveMetrics
const outageAlerts = 'alertname=~"SiteDown|PortDown|PingFailed|ProbeFailed|TargetDown"'
/** What an alert has besides the labels of its target. */
const alertLabels = 'alertname, alertstate, severity'

/** The time within which the alerts of one outage become pending. */
const lagMs = 2 * minuteMs
/** The longest `--down-after` of a target. */
const pendingMsMax = dayMs

/** What a check's former name has besides the labels of the check. */
const formerLabels = 'change, former_job, former_instance'

/** When the outage alerts began that are active in a step of a subquery, or soon after it. */
const outageStarts = (stepMs: number): string =>
  `min_over_time(ALERTS_FOR_STATE{${outageAlerts}}[${range(lagMs + stepMs)}] offset -${range(lagMs)})`

/**
 * Leaves out the checks that have one of these alerts from before a change of their name or team. Such an alert keeps
 * its labels, which the check's series no longer have.
 * @param starts a query for the times at which the alerts began.
 */
function unlessUnderFormerName(starts: string, stepMs: number): string {
  const asFormer = (expr: string, label: string): string =>
    `label_replace(${expr}, "former_${label}", "$1", "${label}", "(.*)")`
  const changed = `job, instance, ${machineLabel}, ${teamLabel}`
  const earliest = `min without (${changed}, ${alertLabels}) (${asFormer(asFormer(starts, 'job'), 'instance')})`
  // A later alert is that of another target, which has taken the name
  const changedSince =
    `last_over_time(${formerNameMetric}[${range(stepMs)}]) + ${lagMs / 1000}\n` +
    `>= ignoring (${changed}, change) group_left () ${earliest}`
  return `unless ignoring (${formerLabels}) ${bracketed(changedSince)}`
}

/**
 * The outage alerts that are active in a step of a subquery, and have paged or belong to an outage that has. Offsets
 * are negative, because that is only known later. The value of ALERTS_FOR_STATE is the time when its alert began.
 */
function pagedOutages(windowMs: number, stepMs: number): string {
  const step = range(stepMs)
  const aheadMs = Math.min(windowMs, pendingMsMax)
  const firing =
    `min_over_time(ALERTS_FOR_STATE{${outageAlerts}}[${step}])\n` +
    `and ignoring (alertstate) count_over_time(ALERTS{${outageAlerts}, alertstate="firing"}[${step}])`
  const willFire = `min_over_time(${bracketed(firing)}[${range(aheadMs + stepMs)}:${step}] offset -${range(aheadMs)})`

  // The alert of a machine or a parent may fire sooner than the check's own, which then never does. So any alert counts
  // that has begun at the same time or later, if its other labels, such as the team and the tenant, are the same
  const nameLabels = `job, instance, ${machineLabel}, ${alertLabels}`
  const latestStart = `max without (${nameLabels}) ${bracketed(`${willFire} <= time() + ${lagMs / 1000}`)}`
  return `${outageStarts(stepMs)} - ${lagMs / 1000}\n<= ignoring (${nameLabels}) group_left () ${latestStart}`
}

/** Divides by the whole window, so the time before the objective was set, or without checks, spends nothing. */
const asBurnRate = (seconds: string, windowMs: number): string => `${seconds} / ${windowMs / 1000} / (1 - ${objective})`

function unpagedBurnRate(windowMs: number, stepMs: number): string {
  const step = range(stepMs)
  const paged = bracketed(pagedOutages(windowMs, stepMs))
  const unpaged =
    `sum_over_time(${downtime}[${step}]) unless ignoring (${alertLabels}) ${paged}\n` +
    unlessUnderFormerName(outageStarts(stepMs), stepMs)
  return asBurnRate(`sum_over_time(${bracketed(unpaged)}[${range(windowMs)}:${step}])`, windowMs)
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
  const ready = `${mayFire}\nunless ignoring (${alertLabels}) ALERTS{${outageAlerts}}`
  const marks = `label_replace(${objective} unless ${bracketed(ready)}, "${waitsLabel}", "true", "", "")`
  const ignored = [waitsLabel, ...Object.values(infoLabels)].join(', ')
  // The first step of a subquery begins before its window
  const plainBurnRate = (windowMs: number): string =>
    asBurnRate(`sum_over_time(${downtime}[${range(windowMs + stepMs)}])`, windowMs)

  return {
    group: 'checks',
    expr:
      `${withSettings(burning, objective)}\n` +
      `+ ignoring (${ignored}) group_left (${waitsLabel}) 0 * (${marks} or ignoring (${waitsLabel}) ${objective})`,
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
  const hasPaged = recentFastBurns(`alertname="${fastBurnAlert}"`)
  const pageStarts =
    `min_over_time(ALERTS_FOR_STATE{alertname="${fastBurnAlert}"}[${range(slowBurn.shortMs)}]) ` +
    `and ignoring (alertstate) ${hasPaged}`

  return [
    {
      name: fastBurnAlert,
      ...burnRule({ pairs: fastBurns, stepMs: 15_000, mayFire: `(${isUp} and ${hasFailedAgain} or ${staysDown})` }),
      severity: severityTemplate,
      summary: `{{ $labels.instance }} keeps failing, and spends ${burnText}`,
    },
    {
      name: slowBurnAlert,
      ...burnRule({
        pairs: [slowBurn],
        stepMs: minuteMs,
        mayFire:
          `(${isUp} or ${staysDown})\nunless ignoring (${alertLabels}) ${hasPaged}\n` +
          unlessUnderFormerName(pageStarts, slowBurn.shortMs),
      }),
      severity: 'warning',
      summary: `{{ $labels.instance }} spends ${burnText}`,
    },
  ]
}
