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
const panelSize = { width: 8, height: 7 }
/** Fewer panels with the same prefix go into the row "General", because a row of their own would be mostly empty. */
const panelsPerRowMin = 3
/** Grafana allows at most this many letters, digits, "-" and "_" in a uid. */
const uidCharsMax = 40

/** Metrics that most programs have, which come last. */
const commonMetrics = /^(go|process|promhttp|python|jvm|nodejs|scrape|net_conntrack|up$)/

/** Series that rules write. They have the label `job` of their alerts, but the job does not expose them. */
const alertSeries = /^ALERTS(_FOR_STATE)?$/

/** For a panel's description: how each type of metric is shown. */
const descriptionsByType: Readonly<Record<Metric['type'], string>> = {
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
  const metadata = Object.fromEntries(Array.from(source.types, ([name, typeAndHelp]) => [name, [typeAndHelp]]))
  const metrics = metricsOf(source.names, metadata)
    .filter(({ name }) => !/_(created|info)$/.test(name) && !alertSeries.test(name))
    .sort((a, b) => a.name.localeCompare(b.name))
  const specificMetrics = metrics.filter(({ name }) => !commonMetrics.test(name))
  const ordered = [...specificMetrics, ...metrics.filter(({ name }) => commonMetrics.test(name))]

  const shown: LabelledMetric[] = []
  // One after the other, so that a dashboard does not occupy the storage with sixty lookups at once
  for (const metric of ordered.slice(0, panelsMax)) shown.push(await withLabels(metric, source))
  const rows = rowsOf(job, shown)
  const requests = await requestsRow(job, specificMetrics, source)

  const isTruncated = metrics.length > panelsMax
  const selection = isTruncated ? `the first ${panelsMax} of ${metrics.length}` : 'all of them'
  return dashboard({
    // This uid is only for Grafana, when the dashboard is exported
    uid: `promhive-job-${job.replace(/[^\w-]+/g, '-')}`.slice(0, uidCharsMax),
    title: isTruncated ? `Job ${job} (${panelsMax} of ${metrics.length} metrics)` : `Job ${job}`,
    description: `Metrics of the job ${job}, ${selection}.`,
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

/** A row for each prefix of the metrics' names. */
function rowsOf(job: string, metrics: readonly LabelledMetric[]): Row[] {
  const byPrefix = Map.groupBy(metrics, ({ name }) => namePrefix(name))
  const byTitle = Map.groupBy(metrics, ({ name }) => {
    const prefix = namePrefix(name)
    return byPrefix.get(prefix)!.length >= panelsPerRowMin ? prefix : 'General'
  })
  return Array.from(byTitle, ([title, inRow]) => ({ title, panels: inRow.map((metric) => panelOf(job, metric)) }))
}

/** Whether a label's values are numbers, such as those of CPUs or shards. */
const isNumericLabel = (label: string, values: readonly string[]): boolean =>
  !isStatus(label) && values.every((value) => !Number.isNaN(Number(value)))

const labelRanks = { status: 0, ordinary: 1, numeric: 2 }

function rankOf(label: string, values: readonly string[]): number {
  if (isStatus(label)) return labelRanks.status
  return isNumericLabel(label, values) ? labelRanks.numeric : labelRanks.ordinary
}

function hasFewValues(label: string, values: readonly string[]): boolean {
  // A status label counts even with one value, because the first failure adds a second one
  if (isStatus(label)) return values.length <= statusValuesMax
  return values.length > 1 && values.length <= labelValuesMax
}

/**
 * Chooses the labels whose values get their own lines. Status labels are preferred, then those with the fewest values.
 * Labels with numeric values come last.
 */
function splitLabels({ type, labels }: LabelledMetric): string[] {
  const candidates = [...labels]
    .filter(([label, values]) => hasFewValues(label, values))
    .map(([label, values]) => ({ label, rank: rankOf(label, values), valueCount: values.length }))
    .sort((a, b) => a.rank - b.rank || a.valueCount - b.valueCount)

  const chosen: string[] = []
  let combinations = 1
  for (const { label, valueCount } of candidates) {
    if (combinations * valueCount > combinationsMax[type]) continue
    combinations *= valueCount
    chosen.push(label)
  }
  return chosen
}

function panelOf(job: string, metric: LabelledMetric): Row['panels'][number] {
  const { name, type, help, labels } = metric
  const split = splitLabels(metric)
  const aggregatedLabels = [...labels.keys()].filter((label) => labels.get(label)!.length > 1 && !split.includes(label))
  const verb = type === 'gauge' || type === 'unknown' ? 'Averaged' : 'Summed'
  const remark = aggregatedLabels.length === 0 ? '' : `${verb} over ${aggregatedLabels.join(', ')}.`
  return {
    title: name,
    description: [help, descriptionsByType[type], remark].filter((part) => part !== '').join(' '),
    ...panelSize,
    unit: unitOf(name, type),
    queries: queriesOf(job, metric, split),
  }
}

/** The expressions of a panel by their legends. `split` has the labels whose values get their own lines. */
function queriesOf(job: string, metric: LabelledMetric, split: readonly string[]): Readonly<Record<string, string>> {
  const { name, type, labels } = metric
  // A number alone would say nothing in a legend, so it gets the label's name: `cpu=0`
  const legendPart = (label: string): string =>
    isNumericLabel(label, labels.get(label)!) ? `${label}={{${label}}} ` : `{{${label}}} `
  const splitLegend = split.map(legendPart).join('')
  const legend = `${splitLegend}{{instance}}`
  const by = ['instance', ...split]

  if (type === 'counter') return { [legend]: aggregated('sum', by, rateOf(job, name)) }
  if (type === 'summary') return { [legend]: meanOf(job, metric, by) }
  if (type === 'histogram')
    return {
      [`${splitLegend}median`]: quantileOf(job, metric, 0.5, split),
      [`${splitLegend}99th percentile`]: quantileOf(job, metric, 0.99, split),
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
const namePrefix = (name: string): string => /^[a-zA-Z]+_[a-zA-Z]+/.exec(name)?.[0] ?? name

/** Grafana's unit for a metric's panel, guessed from the suffix of its name. */
function unitOf(name: string, type: Metric['type']): string {
  const baseName = name.replace(/_total$/, '')
  const isRate = type === 'counter'
  if (baseName.endsWith('_bytes')) return isRate ? 'Bps' : 'bytes'
  // the rate of a counter of seconds is a share of the time
  if (baseName.endsWith('_seconds') || mayBeTimestamp(name)) return isRate ? 'percentunit' : 's'
  if (baseName.endsWith('_ratio')) return 'percentunit'
  if (baseName.endsWith('_celsius')) return 'celsius'
  return isRate ? 'count:/s' : 'short'
}
