// Generates a dashboard for the metrics of any job: one graph for each metric, with a suitable expression for its type.
import { metricsOf, type Metric } from '../../../protocols/http/metric-types.ts'
import type { Json } from '../json.ts'
import { dashboard, type Row } from './build.ts'

/** Metadata by metric. The type is `counter`, `gauge`, `histogram`, `summary` or ''. */
export type MetricTypes = ReadonlyMap<string, Readonly<{ type: string; help: string }>>

const panelsMax = 60
/** Metrics that most programs have, which come last. */
const usual = /^(go|process|promhttp|python|jvm|nodejs|scrape|net_conntrack|up$)/

/** Series that rules write. They have the label `job` of their alerts, but the job does not expose them. */
const ofAlerts = /^ALERTS(_FOR_STATE)?$/

/** Such a gauge is a timestamp or a duration. Only its value says which: no duration has a billion seconds. */
const mayBeTime = /_(timestamp|time|expiry)_seconds$|_cert_expiry$/

const readings: Readonly<Record<Metric['type'], string>> = {
  counter: "Shown: the sum of each instance's series, per second.",
  gauge: "Shown: the mean of each instance's series.",
  unknown: "Its type is unknown. Shown: the mean of each instance's series.",
  histogram: 'Shown: quantiles over all instances.',
  summary: "Shown: the mean of each instance's observations.",
}

/** The uid by which the dashboard of a job is opened. */
export const jobUid = (job: string): string => `job:${job}`

export function jobDashboard(job: string, names: readonly string[], types: MetricTypes): Json {
  const metrics = metricsOf(names, Object.fromEntries(Array.from(types, ([name, about]) => [name, [about]])))
  const sorted = metrics
    .filter(({ name }) => !/_(created|info)$/.test(name) && !ofAlerts.test(name))
    .sort((a, b) => Number(usual.test(a.name)) - Number(usual.test(b.name)) || a.name.localeCompare(b.name))
  const shown = sorted.slice(0, panelsMax)
  const sizes = Map.groupBy(shown, ({ name }) => groupOf(name))
  // groups of one or two panels share a row, because their own would be mostly empty
  const groups = Map.groupBy(shown, ({ name }) => (sizes.get(groupOf(name))!.length > 2 ? groupOf(name) : 'General'))
  const rows = [...groups].map(([title, some]): Row => ({ title, panels: some.map((metric) => panelOf(metric)) }))
  return dashboard({
    uid: `promhive-job-${job.replace(/[^\w-]+/g, '-')}`.slice(0, 40),
    title: `Job ${job}${sorted.length > panelsMax ? ` (${panelsMax} of ${sorted.length} metrics)` : ''}`,
    description: `Metrics of the job ${job}, ${sorted.length > panelsMax ? `the first ${panelsMax} of ${sorted.length}` : 'all of them'}.`,
    tags: ['job'],
    variables: [{ name: 'instance', label: 'Instance', query: `label_values(up{job=${JSON.stringify(job)}}, instance)`, isMulti: true }],
    rows,
  })

  function panelOf({ name, type, help, hasBuckets }: Metric): Row['panels'][number] {
    const matchers = `job=${JSON.stringify(job)}, instance=~"$instance"`
    const series = (suffix = ''): string =>
      /^[a-zA-Z_:][\w:]*$/.test(name) ? `${name}${suffix}{${matchers}}` : `{${JSON.stringify(name + suffix)}, ${matchers}}`
    const rate = (suffix: string): string => `rate(${series(suffix)}[$__rate_interval])`
    const mean = `avg by (instance) (${series()})`
    const gauge = mayBeTime.test(name)
      ? {
          '{{instance}}': `${mean} < 1e9`,
          'time since then, {{instance}}': `time() - (${mean} >= 1e9) >= 0`,
          'time until then, {{instance}}': `${mean} - time() > 0`,
        }
      : { '{{instance}}': mean }
    const buckets = hasBuckets ? `sum by (le) (${rate('_bucket')})` : `sum(${rate('')})`
    const exprs: Record<Metric['type'], Readonly<Record<string, string>>> = {
      counter: { '{{instance}}': `sum by (instance) (${rate('')})` },
      gauge,
      unknown: gauge,
      histogram: { median: `histogram_quantile(0.5, ${buckets})`, '99th percentile': `histogram_quantile(0.99, ${buckets})` },
      summary: { '{{instance}}': `sum by (instance) (${rate('_sum')}) / sum by (instance) (${rate('_count')})` },
    }
    return {
      title: name,
      description: `${help} ${readings[type]}`.trim(),
      width: 8,
      height: 7,
      unit: unitOf(name, type),
      queries: exprs[type],
    }
  }
}

/** The first two words of the name, which usually are the program and its component. */
const groupOf = (name: string): string => /^[a-zA-Z]+_[a-zA-Z]+/.exec(name)?.[0] ?? name

function unitOf(name: string, type: Metric['type']): string {
  const bare = name.replace(/_total$/, '')
  const isRate = type === 'counter'
  if (bare.endsWith('_bytes')) return isRate ? 'Bps' : 'bytes'
  // the rate of a counter of seconds is a share of the time
  if (bare.endsWith('_seconds') || mayBeTime.test(name)) return isRate ? 'percentunit' : 's'
  if (bare.endsWith('_ratio')) return 'percentunit'
  if (bare.endsWith('_celsius')) return 'celsius'
  return isRate ? 'count:/s' : 'short'
}
