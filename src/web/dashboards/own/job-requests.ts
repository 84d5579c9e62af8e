// The first row of a job's dashboard: the rate, errors and duration of its requests, if the names of its metrics reveal
// them.
import type { Metric } from '../../../../protocols/http/metric-types.ts'
import {
  countSuffix,
  durationSuffix,
  failures,
  failureWords,
  requestRank,
} from '../../../../protocols/http/request-metrics.ts'
import { graph, type Row } from './build.ts'
import { aggregated, isStatus, labelText, meanOf, quantileOf, rateOf, withLabels } from './job-metrics.ts'
import type { JobMetrics, LabelledMetric } from './job-metrics.ts'

const errorSuffix = /[_.](requests?_)?(errors|failures|failed)_total$/

/** Label values that reveal a label to be a request's status, even if no request has failed yet. */
const knownStatus = /^([1-5](\d\d|xx)|OK)$/
const knownWord = /^(ok|success(ful)?|succeeded)$|error|fail/i

/** Fixed colours for statuses. The palette assigns colours by position, and could draw failures in green. */
const statusColors = {
  OK: 'green', '2xx': 'green', 200: 'green', 201: 'dark-green', 204: 'light-green',
  '3xx': 'blue', 301: 'dark-blue', 302: 'blue', 304: 'light-blue',
  '4xx': 'orange', 400: 'dark-orange', 401: 'yellow', 403: 'dark-yellow', 404: 'orange', 429: 'purple',
  '5xx': 'red', 500: 'red', 502: 'dark-red', 503: 'light-red', 504: 'dark-purple',
} // prettier-ignore

/** The number of name prefixes that are tried, because each needs lookups of labels. */
const candidatesMax = 5

/** Null if no metric is about requests. */
export async function requestsRow(job: string, metrics: readonly Metric[], source: JobMetrics): Promise<Row | null> {
  const isCount = ({ name, type }: Metric): boolean => type === 'counter' && countSuffix.test(name)
  const isDuration = ({ name, type }: Metric): boolean =>
    (type === 'histogram' || type === 'summary') && durationSuffix.test(name)
  const prefixOf = (metric: Metric): string =>
    metric.name.replace(isDuration(metric) ? durationSuffix : countSuffix, '')
  // The requests that a program serves come first, and those that it sends last
  const candidates = metrics
    .filter((one) => isCount(one) || isDuration(one))
    .sort((a, b) => requestRank(a.name) - requestRank(b.name))
  for (const [prefix, own] of [...Map.groupBy(candidates, prefixOf)].slice(0, candidatesMax)) {
    // A histogram counts its observations too, and may be the only metric with the status
    const ordered = [...own.filter(isCount), ...own.filter(isDuration)]
    const labelled = await Promise.all(ordered.map((one) => withLabels(one, source)))
    const count = labelled.find((one) => statusOf(one) !== null) ?? labelled[0]!
    const errors = metrics.find(
      ({ name, type }) => type === 'counter' && errorSuffix.test(name) && name.replace(errorSuffix, '') === prefix,
    )
    const panels = [
      ratePanel(job, count),
      ...errorPanels(job, count, errors),
      ...durationPanels(job, own.find(isDuration)),
    ]
    // A counter without errors or durations, such as node_nfs_requests_total, is rarely the main work of a job
    if (panels.length > 1 || prefix.includes('http'))
      return { title: 'Requests', panels: panels.map((panel) => ({ ...panel, width: 24 / panels.length, height: 7 })) }
  }
  return null
}

/** The label that says whether a request has failed, and the matcher for failures. */
function statusOf({ labels }: LabelledMetric): Readonly<{ label: string; failed: string }> | null {
  // `failures` is a pattern for the status codes of failed requests, and `failureWords` one for words such as "error"
  for (const [known, pattern] of [
    [knownStatus, `${failures}|${failureWords}`],
    [knownWord, failureWords],
  ] as const) {
    const label = [...labels].find(([name, values]) => isStatus(name) && values.some((value) => known.test(value)))?.[0]
    if (label !== undefined) return { label, failed: `${labelText(label)}=~"${pattern}"` }
  }
  return null
}

/**
 * The rate of requests, from a counter or from the count of a histogram or summary. A histogram without `hasBuckets` is
 * a native one.
 */
function countRate(job: string, { name, type, hasBuckets }: Metric, ...matchers: readonly string[]): string {
  if (type === 'histogram' && !hasBuckets) return `histogram_count(${rateOf(job, name, ...matchers)})`
  return rateOf(job, type === 'counter' ? name : `${name}_count`, ...matchers)
}

function ratePanel(job: string, count: LabelledMetric): Row['panels'][number] {
  const label = statusOf(count)?.label
  const expr = aggregated('sum', label === undefined ? [] : [label], countRate(job, count))
  const description = `Requests per second of all chosen instances, from ${count.name}.`
  return {
    ...graph('Rate', 'reqps', { [label === undefined ? 'requests' : `{{${label}}}`]: expr }),
    description,
    colors: statusColors,
  }
}

function errorPanels(job: string, count: LabelledMetric, errors: Metric | undefined): Row['panels'] {
  const panelOf = (failed: string, description: string): Row['panels'] => {
    // The series of failures usually do not exist before the first failure
    const share = `(sum(${failed}) or vector(0)) / sum(${countRate(job, count)})`
    return [
      {
        ...graph('Errors', 'percentunit', { 'failed requests': share }),
        description,
        colors: { 'failed requests': 'red' },
      },
    ]
  }
  const status = statusOf(count)
  if (status !== null)
    return panelOf(countRate(job, count, status.failed), `The share of ${count.name} with ${status.failed}.`)
  return errors === undefined ? [] : panelOf(rateOf(job, errors.name), `${errors.name} as a share of ${count.name}.`)
}

function durationPanels(job: string, duration: Metric | undefined): Row['panels'] {
  if (duration === undefined) return []
  const quantile = (share: number): string => quantileOf(job, duration, share, [])
  const queries =
    duration.type === 'summary'
      ? { mean: meanOf(job, duration, []) }
      : { median: quantile(0.5), '90th percentile': quantile(0.9), '99th percentile': quantile(0.99) }
  const description = `Over all chosen instances, from ${duration.name}.`
  return [{ ...graph('Duration', duration.name.endsWith('_milliseconds') ? 'ms' : 's', queries), description }]
}
