// Generates a dashboard for the metrics of any job: one graph for each metric, with a suitable expression for its type.
import type { Json } from '../json.ts'
import { dashboard, type Row } from './build.ts'

/** Metadata by metric. The type is `counter`, `gauge`, `histogram`, `summary` or ''. */
export type MetricTypes = ReadonlyMap<string, Readonly<{ type: string; help: string }>>

const panelsMax = 60
/** Metrics that most programs have, which come last. */
const usual = /^(go|process|promhttp|python|jvm|nodejs|scrape|net_conntrack|up$)/

/** Series that rules write. They have the label `job` of their alerts, but the job does not expose them. */
const ofAlerts = /^ALERTS(_FOR_STATE)?$/

/** Metrics that are timestamps, which are shown as the time since then. */
const isTime = /(_timestamp|_time)_seconds$/

/** The uid by which the dashboard of a job is opened. */
export const jobUid = (job: string): string => `job:${job}`

export function jobDashboard(job: string, names: readonly string[], types: MetricTypes): Json {
  const all = new Set(names)
  const metrics = new Map<string, Metric>()
  for (const name of names) {
    const family = name.replace(/_(bucket|sum|count)$/, '')
    const isHistogram = all.has(`${family}_bucket`)
    const isSummary = !isHistogram && all.has(`${family}_sum`) && all.has(`${family}_count`)
    const shown = family !== name && (isHistogram || isSummary) ? family : name
    const metadata = types.get(shown) ?? types.get(shown.replace(/_total$/, ''))
    const kind = isHistogram
      ? 'histogram'
      : isSummary
        ? 'summary'
        : (metadata?.type ?? '') === 'counter' || shown.endsWith('_total')
          ? 'counter'
          : 'gauge'
    if (!/_(created|info)$/.test(shown) && !ofAlerts.test(shown)) metrics.set(shown, { name: shown, kind, help: metadata?.help ?? '' })
  }
  const sorted = [...metrics.values()].sort(
    (a, b) => Number(usual.test(a.name)) - Number(usual.test(b.name)) || a.name.localeCompare(b.name),
  )
  const shown = sorted.slice(0, panelsMax)
  const sizes = Map.groupBy(shown, ({ name }) => groupOf(name))
  // groups of one or two panels share a row, because their own would be mostly empty
  const groups = Map.groupBy(shown, ({ name }) => (sizes.get(groupOf(name))!.length > 2 ? groupOf(name) : 'Others'))
  const rows = [...groups].map(([title, some]): Row => ({ title, panels: some.map((metric) => panelOf(metric)) }))
  return dashboard({
    uid: `promhive-job-${job.replace(/[^\w-]+/g, '-')}`.slice(0, 40),
    title: `Job ${job}`,
    description: `Metrics of the job ${job}, ${sorted.length > panelsMax ? `the first ${panelsMax} of ${sorted.length}` : 'all of them'}.`,
    tags: ['job'],
    variables: [{ name: 'instance', label: 'Instance', query: `label_values(up{job=${JSON.stringify(job)}}, instance)`, isMulti: true }],
    rows,
  })

  function panelOf({ name, kind, help }: Metric): Row['panels'][number] {
    const matchers = `job=${JSON.stringify(job)}, instance=~"$instance"`
    const series = (suffix = ''): string =>
      /^[a-zA-Z_:][\w:]*$/.test(name) ? `${name}${suffix}{${matchers}}` : `{${JSON.stringify(name + suffix)}, ${matchers}}`
    const rate = (suffix: string): string => `rate(${series(suffix)}[$__rate_interval])`
    const exprs: Record<Metric['kind'], Readonly<Record<string, string>>> = {
      counter: { '{{instance}}': `sum by (instance) (${rate('')})` },
      gauge: { '{{instance}}': `${isTime.test(name) ? 'time() - ' : ''}avg by (instance) (${series()})` },
      histogram: {
        'half of them': `histogram_quantile(0.5, sum by (le) (${rate('_bucket')}))`,
        '99 %': `histogram_quantile(0.99, sum by (le) (${rate('_bucket')}))`,
      },
      summary: { '{{instance}}': `sum by (instance) (${rate('_sum')}) / sum by (instance) (${rate('_count')})` },
    }
    return {
      title: isTime.test(name) ? `Time since ${name}` : name,
      description: help,
      width: 8,
      height: 7,
      unit: unitOf(name, kind),
      queries: exprs[kind],
    }
  }
}

type Metric = Readonly<{ name: string; kind: 'counter' | 'gauge' | 'histogram' | 'summary'; help: string }>

/** The first two words of the name, which usually are the program and its component. */
const groupOf = (name: string): string => /^[a-zA-Z]+_[a-zA-Z]+/.exec(name)?.[0] ?? name

function unitOf(name: string, kind: Metric['kind']): string {
  const bare = name.replace(/_total$/, '')
  const isRate = kind === 'counter'
  if (bare.endsWith('_bytes')) return isRate ? 'Bps' : 'bytes'
  // the rate of a counter of seconds is a share of the time
  if (bare.endsWith('_seconds')) return isRate ? 'percentunit' : 's'
  if (bare.endsWith('_ratio')) return 'percentunit'
  if (bare.endsWith('_celsius')) return 'celsius'
  return 'short'
}
