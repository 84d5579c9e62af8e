// Generates a dashboard for the metrics of any job: first its requests, then one graph for each metric, with a suitable
// expression for its type. Labels with few values get a line for each value.
import { mayBeTimestamp, metricsOf, type Metric } from '../../../../protocols/http/metric-types.ts'
import type { Json } from '../json.ts'
import { dashboard, type Row } from './build.ts'
import {
  aggregated,
  isStatus,
  labelValuesMax,
  meanOf,
  quantileOf,
  rateOf,
  selectorOf,
  statusValuesMax,
  withLabels,
} from './job-metrics.ts'
import type { JobMetrics, LabelledMetric } from './job-metrics.ts'
import { requestsRow } from './job-requests.ts'

const panelsMax = 60
/** Metrics that most programs have, which come last. */
const usual = /^(go|process|promhttp|python|jvm|nodejs|scrape|net_conntrack|up$)/

/** Series that rules write. They have the label `job` of their alerts, but the job does not expose them. */
const ofAlerts = /^ALERTS(_FOR_STATE)?$/

/** For a panel's description: how each type of metric is shown. */
const readings: Readonly<Record<Metric['type'], string>> = {
  counter: 'Shown: the rate per second.',
  gauge: '',
  unknown: 'Its type is unknown.',
  histogram: 'Shown: quantiles over all instances.',
  summary: 'Shown: the mean of the observations.',
}

/**
 * The maximum number of combinations of label values that get their own lines. Gauges have no limit, because averaging
 * their series would hide too much.
 */
const combinationsMax: Readonly<Record<Metric['type'], number>> = {
  counter: 30,
  summary: 30,
  histogram: 5,
  gauge: Infinity,
  unknown: Infinity,
}

/** The uid by which the dashboard of a job is opened. */
export const jobUid = (job: string): string => `job:${job}`

export async function jobDashboard(job: string, source: JobMetrics): Promise<Json> {
  // Joins the series of each histogram or summary into one metric, and gives each metric its type
  const metrics = metricsOf(
    source.names,
    Object.fromEntries(Array.from(source.types, ([name, about]) => [name, [about]])),
  )
  const sorted = metrics
    .filter(({ name }) => !/_(created|info)$/.test(name) && !ofAlerts.test(name))
    .sort((a, b) => Number(usual.test(a.name)) - Number(usual.test(b.name)) || a.name.localeCompare(b.name))
  const shown: LabelledMetric[] = []
  // One after the other, so that a dashboard does not occupy the storage with sixty lookups at once
  for (const metric of sorted.slice(0, panelsMax)) shown.push(await withLabels(metric, source))
  const sizes = Map.groupBy(shown, ({ name }) => groupOf(name))
  // groups of one or two panels share a row, because their own would be mostly empty
  const groups = Map.groupBy(shown, ({ name }) => (sizes.get(groupOf(name))!.length > 2 ? groupOf(name) : 'General'))
  const rows = [...groups].map(([title, some]): Row => ({ title, panels: some.map((metric) => panelOf(job, metric)) }))
  const own = sorted.filter(({ name }) => !usual.test(name))
  const requests = await requestsRow(job, own, source)
  return dashboard({
    // This uid is for Grafana, which allows at most 40 letters, digits, "-" and "_"
    uid: `promhive-job-${job.replace(/[^\w-]+/g, '-')}`.slice(0, 40),
    title: `Job ${job}${sorted.length > panelsMax ? ` (${panelsMax} of ${sorted.length} metrics)` : ''}`,
    description: `Metrics of the job ${job}, ${sorted.length > panelsMax ? `the first ${panelsMax} of ${sorted.length}` : 'all of them'}.`,
    tags: ['job'],
    variables: [
      {
        name: 'instance',
        label: 'Instance',
        query: `label_values(up{job=${JSON.stringify(job)}}, instance)`,
        isMulti: true,
      },
    ],
    rows: requests === null ? rows : [requests, ...rows],
  })
}

/** Whether a label's values are numbers, such as those of CPUs or shards. */
const isIndex = (label: string, values: readonly string[]): boolean =>
  !isStatus(label) && values.every((value) => !Number.isNaN(Number(value)))
const rankOf = (label: string, values: readonly string[]): number =>
  isStatus(label) ? 0 : isIndex(label, values) ? 2 : 1

/**
 * Chooses the labels whose values get their own lines. Status labels are preferred, then those with the fewest values.
 * Labels with numeric values come last.
 */
function splitLabels({ type, labels }: LabelledMetric): string[] {
  const small = [...labels]
    // A status label counts even with one value, because the first failure adds a second one
    .filter(([name, { length }]) =>
      isStatus(name) ? length <= statusValuesMax : length > 1 && length <= labelValuesMax,
    )
    .sort(([a, ofA], [b, ofB]) => rankOf(a, ofA) - rankOf(b, ofB) || ofA.length - ofB.length)
  const chosen: string[] = []
  let combinations = 1
  for (const [name, { length }] of small) {
    if (combinations * length > combinationsMax[type]) continue
    combinations *= length
    chosen.push(name)
  }
  return chosen
}

function panelOf(job: string, metric: LabelledMetric): Row['panels'][number] {
  const { name, type, help, labels } = metric
  const split = splitLabels(metric)
  const merged = [...labels].flatMap(([label, { length }]) => (length > 1 && !split.includes(label) ? [label] : []))
  const isMean = type === 'gauge' || type === 'unknown'
  const remark = merged.length === 0 ? '' : `${isMean ? 'Averaged' : 'Summed'} over ${merged.join(', ')}.`
  return {
    title: name,
    description: [help, readings[type], remark].filter((part) => part !== '').join(' '),
    width: 8,
    height: 7,
    unit: unitOf(name, type),
    queries: queriesOf(job, metric, split),
  }
}

/** The expressions of a panel by their legends. `split` has the labels whose values get their own lines. */
function queriesOf(job: string, metric: LabelledMetric, split: readonly string[]): Readonly<Record<string, string>> {
  const { name, type, labels } = metric
  // The legend's part for the split labels. A number alone would say nothing, so it gets the label's name: `cpu=0`
  const values = split.map((label) => `${isIndex(label, labels.get(label)!) ? `${label}=` : ''}{{${label}}} `).join('')
  const legend = `${values}{{instance}}`
  const by = ['instance', ...split]
  if (type === 'counter') return { [legend]: aggregated('sum', by, rateOf(job, name)) }
  if (type === 'summary') return { [legend]: meanOf(job, metric, by) }
  if (type === 'histogram')
    return {
      [`${values}median`]: quantileOf(job, metric, 0.5, split),
      [`${values}99th percentile`]: quantileOf(job, metric, 0.99, split),
    }
  const mean = aggregated('avg', by, selectorOf(job, name))
  if (!mayBeTimestamp(name)) return { [legend]: mean }
  // A value of a billion seconds or more cannot be a duration, so it is shown as a timestamp
  return {
    [legend]: `${mean} < 1e9`,
    [`time since then, ${legend}`]: `time() - (${mean} >= 1e9) >= 0`,
    [`time until then, ${legend}`]: `${mean} - time() > 0`,
  }
}

/** The first two words of the name, which usually are the program and its component. */
const groupOf = (name: string): string => /^[a-zA-Z]+_[a-zA-Z]+/.exec(name)?.[0] ?? name

function unitOf(name: string, type: Metric['type']): string {
  const bare = name.replace(/_total$/, '')
  const isRate = type === 'counter'
  if (bare.endsWith('_bytes')) return isRate ? 'Bps' : 'bytes'
  // the rate of a counter of seconds is a share of the time
  if (bare.endsWith('_seconds') || mayBeTimestamp(name)) return isRate ? 'percentunit' : 's'
  if (bare.endsWith('_ratio')) return 'percentunit'
  if (bare.endsWith('_celsius')) return 'celsius'
  return isRate ? 'count:/s' : 'short'
}
