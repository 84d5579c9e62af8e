// The rules of an objective for requests. Five record what its budget is computed from. The two alerts read the
// counters themselves, so that a backtest can run them over the time before the objective was set.
import { manualLink } from '../../../protocols/http/manual.ts'
import {
  budgetOfPercent,
  objectiveLabel,
  objectiveMetrics,
  rateQuery,
  ratioOfPercent,
  recordedMinutes,
  requestAlerts,
  type ObjectiveDefinition,
} from '../../../protocols/http/availability/objectives.ts'
import type { LabelMap } from '../../../protocols/http/prometheus-responses.ts'
import { ruleAnnotations } from '../../../protocols/http/rules/annotations.ts'
import type { AlertingRuleOptions, RuleOptions, RulePosition } from '../../alerting/rules/options.ts'
import { checkAnnotation } from '../../alerting/rules/selectors/needs.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import { labelsFromObject, labelValue } from '../../core/model/labels.ts'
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
} from './burn-rates.ts'
import { checkHolds } from './check-holds.ts'

const recordedRange = `${recordedMinutes}m`
/** The most steps in which a window is searched for the first requests. */
const ageStepsMax = 360

/** Without requests, or without a series of failed ones, it has no result. */
function burnRate({ failed, total, percent }: ObjectiveDefinition, windowMs: number): string {
  const range = printDuration(windowMs)
  return `${rateQuery(failed, range)}\n  / (${rateQuery(total, range)} > 0) / ${budgetOfPercent(percent)}`
}

/**
 * The share of a window that has passed since the counters appeared. Without this factor, a bad minute of a new service
 * would count as a bad hour.
 */
function ageInWindow({ total }: ObjectiveDefinition, windowMs: number): string {
  const stepMs = Math.max(minuteMs, windowMs / ageStepsMax)
  const steps = `${printDuration(windowMs)}:${printDuration(stepMs)}`
  const first = `min_over_time(timestamp(${rateQuery(total, recordedRange)})[${steps}])`
  return `clamp_max((time() + ${stepMs / 1000} - ${first}) / ${windowMs / 1000}, 1)`
}

/**
 * Reports add up a rate over five minutes once a minute, so they count a request in five parts. This is the sum of the
 * parts that are still to come: a fifth of the requests in each of the last 1, 2, 3 and 4 minutes. Without it, the
 * newest requests would weigh less than the others.
 */
function remainder(query: string): string {
  const part = (minutes: number): string =>
    `(${rateQuery(query, `${minutes}m`)} or vector(0)) * ${(minutes * 60) / recordedMinutes}`
  return Array.from({ length: recordedMinutes - 1 }, (_, i) => part(i + 1)).join('\n+ ')
}

/** @param position that of the objective in its file. */
export function rulesOfObjective(
  objective: ObjectiveDefinition,
  groupLabels: LabelMap,
  position: RulePosition,
): RuleOptions[] {
  const { name, percent, failed, total } = objective
  const labels = labelsFromObject({ ...objective.labels, [objectiveLabel]: name })
  const ownSeries = `${objectiveLabel}="${name}"`

  const record = (metric: string, expr: string): RuleOptions => ({
    kind: 'record',
    name: metric,
    expr,
    labels,
    position,
    origin: 'objective',
  })

  const overShort = (windowMs: number): string => burnRate(objective, windowMs)
  const overLong = (windowMs: number): string => `${overShort(windowMs)}\n  * ${ageInWindow(objective, windowMs)}`
  const requestRate = (windowMs: number): string => rateQuery(total, printDuration(windowMs))
  const holds = checkHolds({ ...groupLabels, ...objective.labels }, overShort, requestRate)
  const alert = (alertName: string, severity: string, pairs: readonly BurnWindows[]): AlertingRuleOptions => ({
    kind: 'alert',
    name: alertName,
    expr: burnsTooFast(pairs, overLong, overShort),
    precondition: mayBurnTooFast(pairs, overShort),
    forMs: holds?.forMs ?? 0,
    keepFiringForMs: burnKeepsFiringMs,
    labels: mergePairs(labels, ['severity', severity]),
    annotations: labelsFromObject({
      summary: `${name} spends ${burnText}`,
      runbook_url: `{{ $externalURL }}/${manualLink('runbook-targets#an-error-budget-burns')}`,
      // A counter of failures often exists only after the first one. The rule that records all requests is checked
      [checkAnnotation]: 'false',
      [ruleAnnotations.graph]:
        `${objectiveMetrics.failedRate}{${ownSeries}} / ${objectiveMetrics.totalRate}{${ownSeries}} ` +
        `> ${budgetOfPercent(percent)}`,
    }),
    position,
    origin: 'objective',
  })

  const fast = alert(requestAlerts.fast, 'critical', fastBurns)
  const slow = alert(requestAlerts.slow, 'warning', [slowBurn])
  const hasPaged = recentFastBurns(`alertname="${fast.name}", ${ownSeries}`)
  const fastReason = `the alert ${fast.name}`
  const alerts =
    holds === null
      ? [fast, waitingFor(hasPaged, fastReason, slow)]
      : [
          waitingFor(holds.fast, holds.reason, fast),
          waitingFor(`${hasPaged}\nor ${holds.slow}`, `${fastReason}, or ${holds.reason}`, slow),
        ]

  const totalRate = rateQuery(total, recordedRange)
  return [
    record(objectiveMetrics.ofRequests, `vector(${ratioOfPercent(percent)})`),
    record(objectiveMetrics.totalRate, totalRate),
    record(objectiveMetrics.failedRate, `${rateQuery(failed, recordedRange)} or 0 * ${totalRate}`),
    record(objectiveMetrics.totalRemainder, remainder(total)),
    record(objectiveMetrics.failedRemainder, remainder(failed)),
    ...alerts.filter((rule) => !objective.disabled.includes(rule.name)),
  ]
}

/** The rule's alert stays pending while `condition` has a result, and its summary then gives the reason. */
function waitingFor(condition: string, reason: string, rule: AlertingRuleOptions): AlertingRuleOptions {
  const ownAlert = `alertname="${rule.name}", ${objectiveLabel}="${labelValue(rule.labels, objectiveLabel)}"`
  const waits = `group(${condition}) unless on () ALERTS{${ownAlert}, alertstate="firing"}`
  const mark = `${markedAsWaiting(waits)} or on () vector(1)`
  const heldText = `{{ if $labels.${waitsLabel} }}. It does not notify, because of ${reason}{{ end }}`
  return {
    ...rule,
    expr: `(${rule.expr})\n* on () group_left (${waitsLabel}) (${mark})`,
    labels: mergePairs(rule.labels, [waitsLabel, '']),
    annotations: mergePairs(
      rule.annotations,
      labelsFromObject({
        [ruleAnnotations.staysPending]: `{{ $labels.${waitsLabel} }}`,
        summary: labelValue(rule.annotations, 'summary') + heldText,
      }),
    ),
  }
}
