// The queries of a panel: expressions with all variables replaced, and the time range.
import type { PanelData, QueryData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { filtered } from './variables/filtered-expressions.ts'
import { stepsOf, stepVariables } from './steps.ts'
import { durationMs, timeOf, zoneOffsetMs, type RangeEdge } from '../time/times.ts'
import { inExpression, inSettings, readable, type Scope } from './variables/variables.ts'

/** The time range that is shown. */
export type Shown = Readonly<{
  startMs: number
  endMs: number
  /** Whether the range moves with the time, as `now-1h` does. */
  isRelative: boolean
  /** The time for which `now` stood when the range was resolved. Default: `endMs`. */
  nowMs?: number
}>
export type PanelRequest = Readonly<{
  query: QueryData
  expr: string
  legend: string
  /** A range query has a step; an instant query is evaluated at `endMs`. */
  kind: 'range' | 'instant'
  startMs: number
  endMs: number
  stepMs: number
}>

/**
 * The time range of a panel, which may differ from that of the page: the last hour, or the day before.
 * As in Grafana, a panel's own range only applies if the page's range is relative.
 */
export function timeOfPanel(
  { timeFrom, timeShift }: Pick<PanelData, 'timeFrom' | 'timeShift'>,
  page: Shown,
  scope: Scope,
): Shown {
  const panelRange = inSettings(timeFrom, scope).trim()
  const shift = inSettings(timeShift, scope).trim()
  const { nowMs = page.endMs, isRelative } = page

  // `timeFrom` replaces the page's range by one that ends now. `timeShift` then moves either range into the past
  const panelStartMs = panelRange === '' || !isRelative ? nowMs : timeBefore(nowMs, panelRange, 'start')
  const { startMs, endMs } = panelStartMs < nowMs ? { startMs: panelStartMs, endMs: nowMs } : page
  return { startMs: timeBefore(startMs, shift, 'start'), endMs: timeBefore(endMs, shift, 'end'), isRelative }
}

/**
 * The time that lies `distance` before `ms`, such as `1d/d`, `1h30m` or `now/w`. As an `end`, `/d` rounds to the end
 * of the day.
 */
function timeBefore(ms: number, distance: string, edge: RangeEdge): number {
  const dateMath = distance.startsWith('now') ? distance : `now-${distance}`
  // A distance that is not date math may still be a duration with several units
  return timeOf(dateMath, ms, edge) ?? ms - (durationMs(distance) ?? 0)
}

/**
 * A request for each visible query, or two if it is both a range and an instant query. The step follows from the
 * panel's width and the scrape interval.
 */
export function requestsOf(
  panel: PanelData,
  page: Shown,
  widthPx: number,
  scrapeMs: number,
  scope: Scope,
): readonly PanelRequest[] {
  const { startMs, endMs } = timeOfPanel(panel, page, scope)
  const rangeMs = endMs - startMs
  return panel.queries
    .filter(({ isHidden }) => !isHidden)
    .flatMap((query): readonly PanelRequest[] => {
      const steps = stepsOf({
        rangeMs,
        points: panel.maxPoints > 0 ? panel.maxPoints : widthPx,
        panelInterval: inExpression(panel.interval, scope),
        queryInterval: inExpression(query.interval, scope),
        factor: query.factor,
        scrapeMs,
      })
      const { stepMs } = steps

      const variables = { ...scope, __from: String(startMs), __to: String(endMs), ...stepVariables(steps, rangeMs) }
      const request = {
        query,
        expr: filtered(inExpression(query.expr, variables), scope, panel.sectionVariables),
        legend: readable(query.legend, variables),
      }

      // Steps of a day begin at midnight in the page's time zone
      const offsetMs = zoneOffsetMs(endMs)
      const aligned = (ms: number): number => Math.floor((ms + offsetMs) / stepMs) * stepMs - offsetMs

      const requests: PanelRequest[] = []
      if (query.isRange)
        requests.push({ ...request, kind: 'range', startMs: aligned(startMs), endMs: aligned(endMs), stepMs })
      if (query.isInstant) requests.push({ ...request, kind: 'instant', startMs: endMs, endMs, stepMs })
      return requests
    })
}

/** The title, in which the interval of the panel may be used. */
export function titleOf(panel: PanelData, page: Shown, widthPx: number, scrapeMs: number, scope: Scope): string {
  // Only built-in variables such as `$__interval` need the steps
  if (!panel.title.includes('__')) return readable(panel.title, scope)

  const rangeMs = page.endMs - page.startMs
  const panelInterval = inExpression(panel.interval, scope)
  const steps = stepsOf({
    rangeMs,
    points: panel.maxPoints || widthPx,
    panelInterval,
    queryInterval: '',
    factor: 1,
    scrapeMs,
  })
  return readable(panel.title, { ...scope, ...stepVariables(steps, rangeMs) })
}
