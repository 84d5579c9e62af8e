// Annotations of a dashboard: queries whose results are shown as marks in graphs.
import { useMemo } from 'preact/hooks'
import type { Annotation } from '../../../../protocols/http/dashboards/annotations.ts'
import type { SeriesData, WireSeries } from '../../../../protocols/http/prometheus-responses.ts'
import type { AnnotationData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { markOf } from '../graphs/posted-annotations.ts'
import { callApi, gapsIn, messageOf, type RequestHeaders } from '../server/api.ts'
import { filtered } from './variables/filtered-expressions.ts'
import { legendOf } from './frames.ts'
import type { Mark } from './marks.ts'
import type { Shown } from './queries.ts'
import { stepsOf, stepVariables } from './steps.ts'
import { inExpression, readable, type Scope } from './variables/variables.ts'
import { useLoad } from '../server/load.ts'

/** Limit of marks, because more would cover the graph. */
const marksMax = 300
/** The number of steps that a query asks for. */
const pointCount = 250
/** The last argument of `legendOf` only matters for automatic legends, which annotations do not have. */
const noSingleLabel = ''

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
  const fillLabels = (format: string, metric: WireSeries['metric']): string =>
    format === '' ? '' : legendOf({ expr: '', legend: format }, metric, noSingleLabel)

  return series.flatMap(({ metric, values = [] }) => {
    const timesMs = hasTimeAsValue
      ? [...new Set(values.map(([, value]) => Number(value)))].filter(Number.isFinite)
      : values.flatMap(([seconds, value]) => (Number(value) > 0 ? [Math.round(seconds * 1000)] : []))

    const spans: { fromMs: number; toMs: number }[] = []
    for (const ms of timesMs) {
      const lastSpan = spans.at(-1)
      const continuesSpan = lastSpan !== undefined && !hasTimeAsValue && ms - lastSpan.toMs <= stepMs
      if (continuesSpan) lastSpan.toMs = ms
      else spans.push({ fromMs: ms, toMs: ms })
    }

    const textParts = [fillLabels(title, metric) || name, fillLabels(text, metric)].filter((part) => part !== '')
    return spans.map((span): Mark => ({ ...span, kind: 'file', color, text: [...new Set(textParts)].join(': ') }))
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
    const steps = stepsOf({ rangeMs, points: pointCount, panelInterval: '', queryInterval, factor: 1, scrapeMs })
    const expr = filtered(inExpression(annotation.expr, { ...scope, ...stepVariables(steps, rangeMs) }), scope)
    const startMs = Math.floor(shown.startMs / steps.stepMs) * steps.stepMs
    const endMs = Math.floor(shown.endMs / steps.stepMs) * steps.stepMs
    return {
      annotation,
      stepMs: steps.stepMs,
      parameters: {
        query: expr,
        start: String(startMs / 1000),
        end: String(endMs / 1000),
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
          const withVariables = {
            ...annotation,
            title: readable(annotation.title, scope),
            text: readable(annotation.text, scope),
          }
          return {
            annotation,
            marks: marksOf(withVariables, data.result, stepMs).slice(0, marksMax),
            problem: gapsIn(warnings).join(' '),
          }
        } catch (thrown) {
          return { annotation, marks: [], problem: messageOf(thrown) }
        }
      }),
    )

  // Other expressions discard the previous marks. A new time range only changes `tick`, so they stay during the load
  const key = requests.length === 0 ? null : JSON.stringify(requests.map(({ parameters }) => parameters.query))
  const tick = JSON.stringify(requests.map(({ parameters }) => parameters))
  return useLoad(key, load, { tick }).answer ?? noAnnotations
}

const noAnnotations: readonly AnnotationMarks[] = []
const noMarks: readonly Mark[] = []

/** An annotation applies to all panels (null), to the listed ones, or with `isExcluded` to all others. */
function appliesTo({ panels }: AnnotationData, panelId: number): boolean {
  if (panels === null) return true
  const isListed = panels.ids.includes(panelId)
  return panels.isExcluded ? !isListed : isListed
}

/**
 * The marks of the panel with this `id`. Returns the same list as long as nothing changes.
 * @param posted the annotations on the server that this dashboard shows.
 * @param builtInMarks restarts, new versions and alerts, to which the marks of annotations are added.
 */
export const useMarksOfPanel = (
  annotationMarks: readonly AnnotationMarks[],
  posted: readonly Annotation[],
  id: number,
  builtInMarks: readonly Mark[],
): readonly Mark[] =>
  useMemo(() => {
    const marksOfPanel = [
      ...annotationMarks.flatMap(({ annotation, marks }) => (appliesTo(annotation, id) ? marks : noMarks)),
      ...posted
        .filter(({ dashboardUID, panelId }) => dashboardUID === '' || panelId === 0 || panelId === id)
        .map(markOf),
    ]
    return marksOfPanel.length === 0 ? builtInMarks : [...builtInMarks, ...marksOfPanel]
  }, [annotationMarks, posted, id, builtInMarks])
