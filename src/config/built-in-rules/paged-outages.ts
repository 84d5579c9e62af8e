// Queries that find the failures of a check which an outage alert has reported, so that its budget's alerts can leave
// them out. They are evaluated at each step of a subquery. The value of ALERTS_FOR_STATE is when its alert began.
import { formerNameMetric } from '../../../protocols/http/targets/changed-targets.ts'
import { dayMs, minuteMs } from '../../core/base/time/units.ts'
import { machineLabel, teamLabel } from '../../core/model/targets/setting-labels.ts'
import { checkOutageAlerts } from '../objectives/burn-rates.ts'
import { bracketed, range } from './outage.ts'

export const outageAlerts = `alertname=~"${checkOutageAlerts}|TargetDown"`

/** The time within which the alerts of one outage become pending. */
export const lagMs = 2 * minuteMs
const lagSeconds = lagMs / 1000
/** The longest `--down-after` of a target. */
const pendingMsMax = dayMs

/** What an alert has besides the labels of its target. */
const alertLabels = 'alertname, alertstate, severity'
/** What a check's former name has besides the labels of the check. */
const formerLabels = 'change, former_job, former_instance'
const nameLabels = `job, instance, ${machineLabel}`

/** The checks of `expr` that have none of these alerts. */
export const withoutAlerts = (expr: string, alerts: string): string =>
  `${expr}\nunless ignoring (${alertLabels}) ${alerts}`

/** When each alert began that was active in the last `rangeMs`. */
export const startsOf = (matchers: string, rangeMs: number): string =>
  `min_over_time(ALERTS_FOR_STATE{${matchers}}[${range(rangeMs)}])`

/** The least value from the start of a step until `aheadMs` after it. A negative offset reads the future. */
const leastAhead = (selector: string, aheadMs: number, stepMs: number, resolution = ''): string =>
  `min_over_time(${selector}[${range(aheadMs + stepMs)}${resolution}] offset -${range(aheadMs)})`

/** When the outage alerts began that are active in a step, or soon after it. */
const outageStarts = (stepMs: number): string => leastAhead(`ALERTS_FOR_STATE{${outageAlerts}}`, lagMs, stepMs)

/** When the outage alerts began that fire in a step, or later in the window. */
function firingStarts(windowMs: number, stepMs: number): string {
  const step = range(stepMs)
  const isFiring = `count_over_time(ALERTS{${outageAlerts}, alertstate="firing"}[${step}])`
  const inStep = `${startsOf(outageAlerts, stepMs)}\nand ignoring (alertstate) ${isFiring}`
  return leastAhead(bracketed(inStep), Math.min(windowMs, pendingMsMax), stepMs, `:${step}`)
}

/**
 * The outage alerts that are active in a step, and will page or belong to an outage that will. The alert of a machine
 * or a parent may fire sooner than the check's own, which then never does. So any alert counts that has begun at the
 * same time or later, if its other labels, such as the team and the tenant, are the same.
 */
function pagedOutages(windowMs: number, stepMs: number): string {
  const ignored = `${nameLabels}, ${alertLabels}`
  const begunByNow = `${firingStarts(windowMs, stepMs)} <= time() + ${lagSeconds}`
  const latestPagedStart = `max without (${ignored}) ${bracketed(begunByNow)}`
  return `${outageStarts(stepMs)} - ${lagSeconds}\n<= ignoring (${ignored}) group_left () ${latestPagedStart}`
}

/**
 * The checks of `expr`, except those that have an alert from before a change of their name or team. Such an alert keeps
 * its labels, which the check's series no longer have.
 * @param starts a query for the times at which the alerts began.
 */
export function withoutAlertsOfFormerNames(expr: string, starts: string, stepMs: number): string {
  const asFormer = (alerts: string, label: string): string =>
    `label_replace(${alerts}, "former_${label}", "$1", "${label}", "(.*)")`
  const changed = `${nameLabels}, ${teamLabel}`
  const withFormerName = asFormer(asFormer(starts, 'job'), 'instance')
  const startByFormerName = `min without (${changed}, ${alertLabels}) (${withFormerName})`
  const changeTime = `last_over_time(${formerNameMetric}[${range(stepMs)}]) + ${lagSeconds}`
  // A later alert is that of another target, which has taken the name
  const beganBeforeChange = `${changeTime}\n>= ignoring (${changed}, change) group_left () ${startByFormerName}`
  return `${expr}\nunless ignoring (${formerLabels}) ${bracketed(beganBeforeChange)}`
}

/** The checks of `expr`, except in the steps of an outage that pages within the window. */
export function withoutPagedOutages(expr: string, windowMs: number, stepMs: number): string {
  const unpaged = withoutAlerts(expr, bracketed(pagedOutages(windowMs, stepMs)))
  return withoutAlertsOfFormerNames(unpaged, outageStarts(stepMs), stepMs)
}
