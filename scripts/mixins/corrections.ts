// Corrections to the mixins of kube-prometheus. Prometheus' own mixin includes the corrections for remote write since
// version 3.16; rules and dashboards that already have them are left unchanged.
import { recordOf, recordsOf, type Json } from '../../src/web/dashboards/json.ts'

/**
 * Corrects the alert for failures of remote write, which compares failed samples with all samples. Older versions have
 * a counter of successful samples, to which the failed ones must be added. Newer versions count all samples, including
 * failed ones.
 */
export function correctedExpr(expr: string): string {
  return expr.replace(
    /\((rate\(prometheus_remote_storage_failed_samples_total\S+) or \S+\)\n( *)\+\n *\((rate\(\S+) or (\S+\))\)\n/,
    '($1 + $3)\n$2or\n$2  $4\n',
  )
}

const title = 'Send Batch Duration (p95 / p99)'

/** Adds a panel for the duration of requests to the dashboard of remote write, with classic and native histograms. */
export function withSendDurations(dashboard: Json): Json {
  const panels = recordsOf(dashboard['panels'])
  if (panels.some((panel) => panel['title'] === title)) return dashboard
  const example = panels.findLast(({ type }) => type === 'timeseries')!
  const [query] = recordsOf(example['targets'])
  const { h = 0, y = 0 } = recordOf(example['gridPos']) as Readonly<{ h?: number; y?: number }>
  const targets = ['_bucket', ''].flatMap((suffix) =>
    [95, 99].map((percent) => ({
      ...query,
      expr: `histogram_quantile(0.${percent}, sum by (${suffix === '' ? '' : 'le, '}cluster, instance, remote_name, url) (rate(prometheus_remote_storage_sent_batch_duration_seconds${suffix}{cluster=~"$cluster", instance=~"$instance", url=~"$url"}[5m])))`,
      legendFormat: `{{cluster}}:{{instance}} {{remote_name}}:{{url}} p${percent}${suffix === '' ? ' (native)' : ''}`,
    })),
  )
  const fieldConfig = recordOf(example['fieldConfig'])
  const row = {
    ...panels.findLast(({ type }) => type === 'row'),
    title: 'Latencies',
    id: panels.length + 1,
    gridPos: { h: 1, w: 24, x: 0, y: y + h },
  }
  const panel = {
    ...example,
    title,
    id: panels.length + 2,
    gridPos: { h, w: 24, x: 0, y: y + h + 1 },
    fieldConfig: { ...fieldConfig, defaults: { ...recordOf(fieldConfig['defaults']), unit: 's' } },
    targets,
  }
  return { ...dashboard, panels: [...panels, row, panel] }
}

/** Lets "All" of the variable `cluster` also match series without that label, which the chart does not add. */
export function withOptionalCluster(dashboard: Json): Json {
  const templating = recordOf(dashboard['templating'])
  const list = recordsOf(templating['list']).map((variable) =>
    variable['name'] === 'cluster' && variable['includeAll'] === true ? { ...variable, allValue: '.*' } : variable,
  )
  return { ...dashboard, templating: { ...templating, list } }
}
