// The made-up cluster of cluster-metrics.ts as a load for benchmarks: its series for remote write, and the queries of
// its dashboards.
import { readFileSync } from 'node:fs'
import { dashboardVariables, type ClusterTarget } from './cluster-metrics.ts'

/** The series with the sorted labels that a scrape with `honor_labels` gives them. */
export function scrapedSeries(targets: readonly ClusterTarget[]) {
  return targets.flatMap(({ job, labels: ofTarget, lines }) =>
    lines.map(({ series, value, growth }) => {
      const own = Array.from(series.matchAll(/(\w+)="([^"]*)"/g), ([, name, text]) => [name, text])
      const all = { __name__: series.slice(0, series.indexOf('{')), job, ...ofTarget, ...Object.fromEntries(own) }
      const labels = Object.entries(all).filter(([, text]) => text !== '')
      return { labels: labels.sort(([a], [b]) => (a < b ? -1 : 1)), value, growth }
    }),
  )
}

/** The queries of all panels in a dashboard's file, with values for the variables. */
export function panelQueries(file: string): { query: string; instant?: boolean }[] {
  const queriesOf = ({ targets = [], panels = [] }) => [...targets, ...panels.flatMap(queriesOf)]
  return queriesOf(JSON.parse(readFileSync(file, 'utf8'))).map(({ expr, instant }) => ({
    query: expr.replace(/\$\{?([a-z_]+)\}?/g, (_, name) => dashboardVariables[name] ?? ''),
    instant,
  }))
}
