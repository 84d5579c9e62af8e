// The queries of a panel, and the data sources that they name.
//
// A data source has a kind (sources.ts): `prometheus` stands for this server, `other` is not a Prometheus, `mixed` lets
// each query choose, `panel` reuses another panel's results, and `unknown` has no type in the file. Grafana calls a
// query a target.
import type { QueryData } from '../../../protocols/http/dashboards/dashboards.ts'
import { numberOf, recordsOf, textOf, type Json } from './json.ts'
import type { SourceClassifier } from './sources.ts'

export type PanelQueries = Readonly<{
  queries: readonly QueryData[]
  /** The Prometheus data sources of the queries that are not hidden. */
  sources: readonly string[]
  /** The names of data sources other than Prometheus, whose queries are left out. */
  others: readonly string[]
  /** Including those of a panel whose transformed results this one shows. */
  transformations: readonly Json[]
}>

/** Bounds the recursion, because panels may reuse each other's results in a cycle. */
const reuseDepthMax = 3
/** Where the queries of SQL databases, InfluxDB, Graphite and others have their text. */
const foreignQueryKeys = ['query', 'rawSql', 'measurement', 'target']

/** @param panelsById the dashboard's panels. A query with the source kind `panel` reuses the results of one of them. */
export function queriesOf(
  panel: Json,
  classifySource: SourceClassifier,
  panelsById: ReadonlyMap<number, Json>,
  depth = 0,
): PanelQueries {
  const panelSource = classifySource(panel['datasource'])
  const sources = new Set<string>()
  const otherSources = new Set<string>()
  let transformations = recordsOf(panel['transformations'])

  const queries = recordsOf(panel['targets']).flatMap((target, i): readonly QueryData[] => {
    const querySource = 'datasource' in target ? classifySource(target['datasource']) : panelSource
    const usesPanelSource =
      querySource.kind === 'unknown' || (querySource.kind === 'mixed' && panelSource.kind !== 'mixed')
    const { kind, name } = usesPanelSource ? panelSource : querySource

    if (kind === 'panel') {
      const reusedPanel = panelsById.get(numberOf(target['panelId']) ?? -1)
      if (reusedPanel === undefined || depth > reuseDepthMax) return []
      const reused = queriesOf(reusedPanel, classifySource, panelsById, depth + 1)
      for (const source of reused.sources) sources.add(source)
      for (const source of reused.others) otherSources.add(source)
      if (target['withTransforms'] === true) transformations = [...reused.transformations, ...transformations]
      return reused.queries
    }

    if (kind === 'other') {
      if (target['hide'] !== true) otherSources.add(name)
      return []
    }

    const expr = textOf(target['expr'])
    if (expr.trim() === '') {
      // A query without PromQL belongs to another kind of source if it has its text under another key
      if (kind === 'unknown' && Object.keys(target).some((key) => foreignQueryKeys.includes(key)))
        otherSources.add('another data source')
      return []
    }

    // The panel's data source takes precedence, because its queries may still name an earlier one
    const hasPanelSourceName = panelSource.kind !== 'other' && panelSource.name !== ''
    if (target['hide'] !== true) sources.add(hasPanelSourceName ? panelSource.name : querySource.name)
    return [queryOf(target, expr, i)]
  })
  return { queries, sources: [...sources], others: [...otherSources], transformations }
}

const refLetters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'

/** @param i the position of the query in its panel, which gives it a name if it has none. */
function queryOf(target: Json, expr: string, i: number): QueryData {
  const isInstant = target['instant'] === true
  return {
    ref: textOf(target['refId']) || refLetters[i % refLetters.length]!,
    expr,
    legend: textOf(target['legendFormat']),
    interval: textOf(target['interval']),
    factor: Math.max(1, numberOf(target['intervalFactor']) ?? 1),
    isInstant,
    isRange: !isInstant || target['range'] === true,
    format: textOf(target['format'], 'time_series'),
    isHidden: target['hide'] === true,
    ...(target['exemplar'] === true && { showsExemplars: true }),
  }
}
