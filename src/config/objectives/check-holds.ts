// When the alerts of an objective for requests wait, because the check that it names explains the failures: its outage
// alert has paged or may yet do so, or it is in maintenance. The failures stay in the windows after that has ended.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { checkLabel } from '../../../protocols/http/availability/objectives.ts'
import type { LabelMap } from '../../../protocols/http/prometheus-responses.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { quote } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { fastBurns, slowBurn, type BurnRate } from './burn-rates.ts'

/** The time by which the check and the counters may differ in noticing a change. */
const lagMs = minuteMs

/** Each query has a result while the alert of its name must not begin to fire. */
export type CheckHolds = Readonly<{ fast: string; slow: string; forMs: number }>

/** Null if the labels name no check. */
export function checkHolds(labels: LabelMap, burnRate: BurnRate): CheckHolds | null {
  const { [checkLabel]: name = '', [teamLabel]: team = '' } = labels
  if (name === '') return null

  // Another team's page, or a mere warning, does not wake those whom the objective would
  const check = `instance=${quote(name)}, ${teamLabel}=${quote(team)}`
  const outage = `alertname=~"SiteDown|PortDown|PingFailed|ProbeFailed", severity="critical", ${check}`
  const isExplainedWithin = (windowMs: number): string => {
    const range = printDuration(windowMs + lagMs)
    return (
      `count_over_time(ALERTS{${outage}, alertstate="firing"}[${range}])\n` +
      `or count_over_time(${checkMetrics.maintenance}{${check}}[${range}])`
    )
  }

  const [shortest, longest] = [fastBurns[0]!, fastBurns.at(-1)!]
  // Requests that go on failing while the check is well again are news
  const isOver =
    `(${isExplainedWithin(longest.shortMs)})\n` + `unless on () ${burnRate(shortest.shortMs)} > ${longest.rate}`
  return {
    fast: `ALERTS{${outage}}\nor ${isExplainedWithin(shortest.shortMs)}\nor ${isOver}`,
    slow: `ALERTS{${outage}}\nor ${isExplainedWithin(slowBurn.shortMs)}`,
    forMs: lagMs,
  }
}
