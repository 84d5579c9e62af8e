// Annotations of a dashboard: queries whose results are marks in its graphs.
// Annotations that people write by hand are in Grafana's database and not in the file, so they are not imported.
import type { AnnotationData } from '../../../protocols/http/dashboards/dashboards.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from './json.ts'
import type { SourceOf } from './sources.ts'

/** The maximum number of annotation queries that are shown. More could not be told apart. */
const annotationsMax = 20

export const annotationsOf = (dashboard: Json, sourceOf: SourceOf): readonly AnnotationData[] =>
  recordsOf(recordOf(dashboard['annotations'])['list'])
    .flatMap((one) => annotationOf(one, sourceOf) ?? [])
    .slice(0, annotationsMax)

/** Null for an annotation from another data source. */
function annotationOf(from: Json, sourceOf: SourceOf): AnnotationData | null {
  const target = recordOf(from['target'])
  const expr = textOf(target['expr']) || textOf(from['expr'])
  // `own` is a Prometheus data source, and '' one of an unknown kind. This server answers the queries of both
  if (expr.trim() === '' || !['own', ''].includes(sourceOf(from['datasource']).kind)) return null
  const filter = recordOf(from['filter'])
  const ids = listOf(filter['ids']).flatMap((id) => numberOf(id) ?? [])
  return {
    name: textOf(from['name']),
    expr,
    interval: textOf(target['interval']) || textOf(from['step']),
    color: textOf(from['iconColor']),
    title: textOf(from['titleFormat']),
    text: textOf(from['textFormat']),
    hasTimeAsValue: from['useValueForTime'] === true || from['useValueForTime'] === 'on',
    isOn: from['enable'] !== false,
    isHidden: from['hide'] === true,
    // Null: the marks are shown in all panels
    panels: ids.length === 0 ? null : { ids, isExcluded: filter['exclude'] === true },
  }
}
