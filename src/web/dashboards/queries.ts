// The queries of a panel, and the data sources that they name.
//
// A data source has a kind (sources.ts): `own` is this server, `other` is not a Prometheus, `mixed` lets each query
// choose, `panel` reuses another panel's results, and '' is unknown. Grafana calls a query a target.
import type { QueryData } from '../../../protocols/http/dashboards/dashboards.ts'
import { numberOf, recordsOf, textOf, type Json } from './json.ts'
import type { SourceOf } from './sources.ts'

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

/** @param byId the dashboard's panels. A query with the source kind `panel` reuses the results of one of them. */
export function queriesOf(panel: Json, sourceOf: SourceOf, byId: ReadonlyMap<number, Json>, depth = 0): PanelQueries {
  const source = sourceOf(panel['datasource'])
  const sources = new Set<string>()
  const others = new Set<string>()
  let transformations = recordsOf(panel['transformations'])

  const queries = recordsOf(panel['targets']).flatMap((target, i): readonly QueryData[] => {
    const given = 'datasource' in target ? sourceOf(target['datasource']) : source
    // A query whose source is unknown ('') uses that of its panel
    const inherits = given.kind === '' || (given.kind === 'mixed' && source.kind !== 'mixed')
    const { kind, name } = inherits ? source : given

    if (kind === 'panel') {
      const other = byId.get(numberOf(target['panelId']) ?? -1)
      if (other === undefined || depth > reuseDepthMax) return []
      const borrowed = queriesOf(other, sourceOf, byId, depth + 1)
      for (const one of borrowed.sources) sources.add(one)
      for (const one of borrowed.others) others.add(one)
      if (target['withTransforms'] === true) transformations = [...borrowed.transformations, ...transformations]
      return borrowed.queries
    }

    if (kind === 'other') {
      if (target['hide'] !== true) others.add(name)
      return []
    }

    const expr = textOf(target['expr'])
    if (expr.trim() === '') {
      // Without PromQL, a query of an unknown source belongs to another one if it has its text under another key
      if (kind === '' && Object.keys(target).some((key) => foreignQueryKeys.includes(key)))
        others.add('another data source')
      return []
    }

    // The panel's data source takes precedence, because its queries may still name an earlier one
    if (target['hide'] !== true) sources.add((source.kind !== 'other' && source.name) || given.name)
    return [queryOf(target, expr, i)]
  })
  return { queries, sources: [...sources], others: [...others], transformations }
}

/** @param i the position of the query in its panel, which gives it a name if it has none. */
function queryOf(target: Json, expr: string, i: number): QueryData {
  const isInstant = target['instant'] === true
  return {
    ref: textOf(target['refId']) || 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'[i % 26]!,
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
