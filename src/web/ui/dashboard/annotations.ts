// Annotations of a dashboard: queries whose results are shown as marks in graphs.
//
// `shown` is the page's time range, and `scope` has the values of the dashboard's variables. `inExpression` inserts
// them into PromQL, and `readable` into visible text. `filtered` adds the user's ad hoc filters to each selector.
import { useMemo } from 'preact/hooks'
import type { SeriesData, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import type { AnnotationData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { callApi, gapsIn, messageOf, type RequestHeaders } from '../server/api.ts'
import { filtered } from './variables/filters.ts'
import { legendOf } from './frames.ts'
import type { Mark } from './marks.ts'
import type { Shown } from './queries.ts'
import { stepsOf, stepVariables } from './steps.ts'
import { inExpression, readable, type Scope } from './variables/variables.ts'
import { useLoad } from '../server/load.ts'

/** Limit of marks, because more would cover the graph. */
const marksMax = 300
/** Number of steps in the query. */
const points = 250

/**
 * Consecutive samples above zero become one mark. With `hasTimeAsValue`, each distinct value is instead the time of a
 * mark, in ms. The marks have the kind `file`, because the dashboard's file defines them.
 */
export function marksOf(
  { color, title, text, name, hasTimeAsValue }: AnnotationData,
  series: readonly WireSeries[],
  stepMs: number,
): readonly Mark[] {
  // Fills the labels into a template such as `{{job}}`
  const written = (format: string, metric: WireSeries['metric']): string =>
    format === '' ? '' : legendOf({ expr: '', legend: format }, metric, '')
  return series.flatMap(({ metric, values = [] }) => {
    const times = hasTimeAsValue
      ? [...new Set(values.map(([, value]) => Number(value)))].filter(Number.isFinite)
      : values.flatMap(([seconds, value]) => (Number(value) > 0 ? [Math.round(seconds * 1000)] : []))
    const spans: { fromMs: number; toMs: number }[] = []
    for (const ms of times) {
      const last = spans.at(-1)
      if (last !== undefined && !hasTimeAsValue && ms - last.toMs <= stepMs) last.toMs = ms
      else spans.push({ fromMs: ms, toMs: ms })
    }
    const words = [written(title, metric) || name, written(text, metric)].filter((part) => part !== '')
    return spans.map((span): Mark => ({ ...span, kind: 'file', color, text: [...new Set(words)].join(': ') }))
  })
}

/** `problem` is the query's error, or the server's warnings that data is missing; '' if there is neither. */
export type AnnotationMarks = Readonly<{ annotation: AnnotationData; marks: readonly Mark[]; problem: string }>

/** @param isOn whether an annotation is switched on. */
export function useAnnotations(
  annotations: readonly AnnotationData[],
  isOn: (annotation: AnnotationData) => boolean,
  shown: Shown,
  scope: Scope,
  scrapeMs: number,
  headers: RequestHeaders,
): readonly AnnotationMarks[] {
  const rangeMs = shown.endMs - shown.startMs
  const requests = annotations.filter(isOn).map((annotation) => {
    const queryInterval = inExpression(annotation.interval, scope) || '1m'
    const steps = stepsOf({ rangeMs, points, panelInterval: '', queryInterval, factor: 1, scrapeMs })
    const expr = filtered(inExpression(annotation.expr, { ...scope, ...stepVariables(steps, rangeMs) }), scope)
    const start = Math.floor(shown.startMs / steps.stepMs) * steps.stepMs
    const end = Math.floor(shown.endMs / steps.stepMs) * steps.stepMs
    return {
      annotation,
      stepMs: steps.stepMs,
      parameters: {
        query: expr,
        start: String(start / 1000),
        end: String(end / 1000),
        step: String(steps.stepMs / 1000),
        limit: String(marksMax),
      },
    }
  })
  const load = (signal: AbortSignal) =>
    Promise.all(
      requests.map(async ({ annotation, stepMs, parameters }): Promise<AnnotationMarks> => {
        try {
          const { data, warnings } = await callApi<SeriesData>('api/v1/query_range', parameters, signal, headers)
          const words = {
            ...annotation,
            title: readable(annotation.title, scope),
            text: readable(annotation.text, scope),
          }
          return {
            annotation,
            marks: marksOf(words, data.result, stepMs).slice(0, marksMax),
            problem: gapsIn(warnings).join(' '),
          }
        } catch (thrown) {
          return { annotation, marks: [], problem: messageOf(thrown) }
        }
      }),
    )
  // Other expressions discard the previous marks. A new time range only changes `tick`, so they stay during the load
  const key = requests.length === 0 ? null : JSON.stringify(requests.map(({ parameters }) => parameters.query))
  return (
    useLoad(key, load, { tick: JSON.stringify(requests.map(({ parameters }) => parameters)) }).answer ?? noAnnotations
  )
}

const noAnnotations: readonly AnnotationMarks[] = []
const none: readonly Mark[] = []

/**
 * The marks of the panel with this `id`. Returns the same list as long as nothing changes.
 * @param happened the built-in marks (restarts, new versions and alerts), to which those of annotations are added.
 */
export const useMarksOfPanel = (
  all: readonly AnnotationMarks[],
  id: number,
  happened: readonly Mark[],
): readonly Mark[] =>
  useMemo(() => {
    // An annotation applies to all panels (null), to the listed ones, or with `isExcluded` to all others
    const own = all.flatMap(({ annotation: { panels }, marks }) =>
      panels === null || panels.ids.includes(id) !== panels.isExcluded ? marks : none,
    )
    return own.length === 0 ? happened : [...happened, ...own]
  }, [all, id, happened])
