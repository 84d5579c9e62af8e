// When an error budget burns too fast. A burn rate of 1 spends exactly the budget in the objective's 30 days. An alert
// needs the rate over a long window, which shows that it matters, and over a short one, which shows that it goes on.
// Source: Google's Site Reliability Workbook, chapter 5, "Multiwindow, Multi-Burn-Rate Alerts".
import { dayMs, hourMs, minuteMs } from '../../core/base/time/units.ts'

export type BurnWindows = Readonly<{ rate: number; longMs: number; shortMs: number }>

/** They spend 2 % and 5 % of the budget. */
export const fastBurns: readonly BurnWindows[] = [
  { rate: 14.4, longMs: hourMs, shortMs: 5 * minuteMs },
  { rate: 6, longMs: 6 * hourMs, shortMs: 30 * minuteMs },
]

/** It spends 10 %. */
export const slowBurn: BurnWindows = { rate: 1, longMs: 3 * dayMs, shortMs: 6 * hourMs }

/** Failures that come in bursts leave the short window between two of them, and each would page again. */
export const burnKeepsFiringMs = 15 * minuteMs

/** Marks an element of a result whose alert must not begin to fire yet. */
export const waitsLabel = 'promhive_waits'

/** Gives the elements of `expr` that label. */
export const markedAsWaiting = (expr: string): string => `label_replace(${expr}, "${waitsLabel}", "true", "", "")`

/** The built-in alerts for the outage of a check or a probe, as a pattern. */
export const checkOutageAlerts = 'SiteDown|PortDown|PingFailed|ProbeFailed'

/** The end of a summary, for a rule whose value is the burn rate. */
export const burnText = 'its error budget {{ printf "%.1f" $value }} times as fast as its objective allows'

/** A query for the burn rate over a window. */
export type BurnRate = (windowMs: number) => string

/** Has a result if the rates over both windows of any pair are too high. Its value is that over the long window. */
export function burnsTooFast(pairs: readonly BurnWindows[], overLong: BurnRate, overShort = overLong): string {
  return pairs
    .map(({ rate, longMs, shortMs }) => `${overLong(longMs)} > ${rate}\nand ${overShort(shortMs)} > ${rate}`)
    .join('\nor ')
}

/** A precondition for `burnsTooFast`, which reads only the short windows. */
export function mayBurnTooFast(pairs: readonly BurnWindows[], overShort: BurnRate): string {
  return pairs.map(({ rate, shortMs }) => `${overShort(shortMs)} > ${rate}`).join('\nor ')
}

/**
 * A query for the alerts of the fast burn whose failures are still in the short window of the slow one. That alert
 * waits meanwhile, because it would only repeat theirs.
 */
export function recentFastBurns(matchers: string): string {
  return `count_over_time(ALERTS{${matchers}, alertstate="firing"}[${slowBurn.shortMs / hourMs}h])`
}
