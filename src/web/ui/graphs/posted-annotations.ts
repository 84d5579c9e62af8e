// Loads the annotations that CI systems and people have posted to the server, and makes marks of them.
import { useMemo } from 'preact/hooks'
import { annotationsPath, type Annotation } from '../../../../protocols/http/dashboards/annotations.ts'
import type { Mark } from '../dashboard/marks.ts'
import type { Parameters } from '../server/api.ts'
import { useApi } from '../server/load.ts'

type Range = Readonly<{ startMs: number; endMs: number }>

export const annotationsApi = annotationsPath.slice(1)
/** A graph shows only the newest, because more would cover it. */
export const shownAnnotationsMax = 200
const textCharsMax = 200

export const annotationsWithin = ({ startMs, endMs }: Range): Parameters => ({
  from: String(Math.max(0, Math.floor(startMs))),
  to: String(Math.max(1, Math.ceil(endMs))),
  limit: String(shownAnnotationsMax),
})

/** One line. Grafana shows a text as HTML, so scripts often send a link in it, of which only the words are kept. */
export function annotationText({ text, tags }: Annotation): string {
  const words = text
    .replace(/<\/?(a|b|br|code|div|em|i|p|span|strong)(\s[^<>]*)?\/?>/gi, ' ')
    .replace(/\s+/g, ' ')
    .trim()
  const shortened = words.length > textCharsMax ? `${words.slice(0, textCharsMax)}…` : words
  return tags.length === 0 ? shortened : `${shortened} (${tags.join(', ')})`
}

export const markOf = (annotation: Annotation): Mark => ({
  kind: 'posted',
  fromMs: annotation.time,
  toMs: annotation.timeEnd,
  text: annotationText(annotation),
})

const noAnnotations: readonly Annotation[] = []

/** The newest first. */
export function usePostedAnnotations(range: Range): readonly Annotation[] {
  const liveParameters = annotationsWithin(range)
  return useApi<readonly Annotation[]>(annotationsApi, { liveParameters }).answer?.data ?? noAnnotations
}

/** For a graph outside of dashboards. It also shows the annotations that were posted for one of these. */
export function usePostedMarks(range: Range): readonly Mark[] {
  const annotations = usePostedAnnotations(range)
  return useMemo(() => annotations.map(markOf), [annotations])
}
