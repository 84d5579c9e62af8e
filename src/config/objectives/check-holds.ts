// When the alerts of an objective for requests wait, because the check that it names explains the failures: its outage
// alert has paged or may yet do so, or it is in maintenance. The failures stay in the windows after that has ended.
//
// Inhibition in the Alertmanager would be simpler. But it ends with the outage, and a silenced alert still inhibits.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { checkLabel } from '../../../protocols/http/availability/objectives.ts'
import type { LabelMap } from '../../../protocols/http/prometheus-responses.ts'
import { minuteMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { quote } from '../../core/model/labels.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { checkOutageAlerts, fastBurns, slowBurn, type BurnRate } from './burn-rates.ts'

/** The time by which the check and the counters may differ in noticing a change. */
const lagMs = minuteMs

/** `fast` and `slow` have a result while that alert must not begin to fire. `reason` says why, for its summary. */
export type CheckHolds = Readonly<{ fast: string; slow: string; forMs: number; reason: string }>

/**
 * Null if the labels name no check.
 * @param requestRate a query for the rate of all requests over a window.
 */
export function checkHolds(labels: LabelMap, burnRate: BurnRate, requestRate: BurnRate): CheckHolds | null {
  const { [checkLabel]: name = '', [teamLabel]: team = '' } = labels
  if (name === '') return null

  // Another team's page, or a mere warning, does not wake those whom the objective would
  const check = `instance=${quote(name)}, ${teamLabel}=${quote(team)}`
  const outage = `alertname=~"${checkOutageAlerts}", severity="critical", ${check}`
  const within = (selector: string, windowMs: number): string =>
    `count_over_time(${selector}[${printDuration(windowMs + lagMs)}])`
  const hasFired = (windowMs: number): string => within(`ALERTS{${outage}, alertstate="firing"}`, windowMs)
  const wasMaintained = (windowMs: number): string => within(`${checkMetrics.maintenance}{${check}}`, windowMs)

  const shortest = fastBurns[0]!
  const longest = fastBurns.at(-1)!
  const burnsAbove = (rate: number): string => `${burnRate(shortest.shortMs)} > ${rate}`
  const isFailing = burnsAbove(longest.rate)
  // A check that fails while requests succeed explains nothing. It may be broken, and its alert silenced for weeks
  const isWell = `${requestRate(shortest.shortMs)} > 0 unless on () ${isFailing}`
  const lastWell = `max_over_time(timestamp(${isWell})[${printDuration(longest.longMs)}:${printDuration(lagMs)}])`
  const isUnrelated = `min(ALERTS_FOR_STATE{${outage}}) + ${(shortest.shortMs + lagMs) / 1000} < on () ${lastWell}`
  const isExplainedWithin = (windowMs: number, rate: number): string =>
    `(ALERTS{${outage}} or ${hasFired(windowMs)})\n` +
    `unless on () (${isUnrelated}\n  and on () ${burnsAbove(rate)})\n` +
    `or ${wasMaintained(windowMs)}`

  // Requests that go on failing while the check is well again are news
  const isOver = `(${hasFired(longest.shortMs)} or ${wasMaintained(longest.shortMs)})\nunless on () ${isFailing}`
  // An alert that is muted only by chance, as by a silence of its name, pages nobody in place of the objective's
  const unlessMuted = (hold: string): string => `(${hold})\nunless on () ${checkMetrics.muted}{${check}}`
  return {
    fast: unlessMuted(`${isExplainedWithin(shortest.shortMs, longest.rate)}\nor ${isOver}`),
    slow: unlessMuted(isExplainedWithin(slowBurn.shortMs, slowBurn.rate)),
    reason: `an outage or maintenance of the check {{ ${quote(name)} }}`,
    forMs: lagMs,
  }
}
