// The queries of a panel: expressions with all variables replaced, and the time range.
import type { PanelData, QueryData } from '../../../protocols/http/dashboards.ts'
import { filtered } from './variables/filters.ts'
import { stepsOf, stepVariables } from './steps.ts'
import { durationMs, timeOf } from '../time/times.ts'
import { inExpression, readable, type Scope } from './variables/variables.ts'

/** `isRelative`: the range ends now, and moves with the time. */
export type Shown = Readonly<{ startMs: number; endMs: number; isRelative: boolean }>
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
 * As in Grafana, a panel's own range only applies if the page's range ends now.
 */
export function timeOfPanel({ timeFrom, timeShift }: Pick<PanelData, 'timeFrom' | 'timeShift'>, page: Shown, scope: Scope): Shown {
  const own = readable(timeFrom, scope).trim()
  const length =
    own === '' || !page.isRelative
      ? null
      : (durationMs(own) ?? (own.startsWith('now') ? page.endMs - (timeOf(own, page.endMs, false) ?? page.endMs) : null))
  const shift = durationMs(readable(timeShift, scope)) ?? 0
  const endMs = page.endMs - shift
  return { startMs: length === null || length <= 0 ? page.startMs - shift : endMs - length, endMs, isRelative: page.isRelative }
}

export function requestsOf(panel: PanelData, page: Shown, widthPx: number, scrapeMs: number, scope: Scope): readonly PanelRequest[] {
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
      const all = { ...scope, ...stepVariables(steps, rangeMs) }
      const request = { query, expr: filtered(inExpression(query.expr, all), scope), legend: readable(query.legend, all) }
      const start = Math.floor(startMs / stepMs) * stepMs
      return [
        ...(query.isRange
          ? [{ ...request, kind: 'range' as const, startMs: start, endMs: Math.floor(endMs / stepMs) * stepMs, stepMs }]
          : []),
        ...(query.isInstant ? [{ ...request, kind: 'instant' as const, startMs: endMs, endMs, stepMs }] : []),
      ]
    })
}

/** The title, in which the interval of the panel may be used. */
export function titleOf(panel: PanelData, page: Shown, widthPx: number, scrapeMs: number, scope: Scope): string {
  if (!panel.title.includes('__')) return readable(panel.title, scope)
  const rangeMs = page.endMs - page.startMs
  const panelInterval = inExpression(panel.interval, scope)
  const steps = stepsOf({ rangeMs, points: panel.maxPoints || widthPx, panelInterval, queryInterval: '', factor: 1, scrapeMs })
  return readable(panel.title, { ...scope, ...stepVariables(steps, rangeMs) })
}
