// Annotations of a dashboard: queries whose results are marks in its graphs.
// Annotations that people write by hand are in Grafana's database and not in the file, so they are not imported.
import type { AnnotationData } from '../../../protocols/http/dashboards/dashboards.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, type Json } from './json.ts'
import type { SourceClassifier } from './sources.ts'

/** The maximum number of annotation queries that are shown. More could not be told apart. */
const annotationsMax = 20

export const annotationsOf = (dashboard: Json, classifySource: SourceClassifier): readonly AnnotationData[] =>
  recordsOf(recordOf(dashboard['annotations'])['list'])
    .flatMap((annotation) => annotationOf(annotation, classifySource) ?? [])
    .slice(0, annotationsMax)

/** Null for an annotation without a PromQL query for this server. */
function annotationOf(annotation: Json, classifySource: SourceClassifier): AnnotationData | null {
  const target = recordOf(annotation['target'])
  const expr = textOf(target['expr']) || textOf(annotation['expr'])
  if (expr.trim() === '') return null

  // This server also answers the queries of data sources whose type the file does not name
  const { kind } = classifySource(annotation['datasource'])
  if (kind !== 'prometheus' && kind !== 'unknown') return null

  const filter = recordOf(annotation['filter'])
  const ids = listOf(filter['ids']).flatMap((id) => numberOf(id) ?? [])
  return {
    name: textOf(annotation['name']),
    expr,
    interval: textOf(target['interval']) || textOf(annotation['step']),
    color: textOf(annotation['iconColor']),
    title: textOf(annotation['titleFormat']),
    text: textOf(annotation['textFormat']),
    hasTimeAsValue: annotation['useValueForTime'] === true || annotation['useValueForTime'] === 'on',
    isOn: annotation['enable'] !== false,
    isHidden: annotation['hide'] === true,
    // Null: the marks are shown in all panels
    panels: ids.length === 0 ? null : { ids, isExcluded: filter['exclude'] === true },
  }
}
