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

/**
 * Recognizes the label with a request's status by its values, even if no request has failed yet. The first kind that
 * fits is taken. `failurePattern` is the PromQL pattern for the values of failed requests.
 */
const statusKinds = [
  // Status codes of HTTP and gRPC
  { typicalValue: /^([1-5](\d\d|xx)|OK)$/, failurePattern: `${failures}|${failureWords}` },
  { typicalValue: /^(ok|success(ful)?|succeeded)$|error|fail/i, failurePattern: failureWords },
]

/** Labels to aggregate by, for a result with a single series. */
const noLabels: readonly string[] = []
const gridColumns = 24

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
    .filter((metric) => isCount(metric) || isDuration(metric))
    .sort((a, b) => requestRank(a.name) - requestRank(b.name))
  const byPrefix = [...Map.groupBy(candidates, prefixOf)].slice(0, candidatesMax)

  for (const [prefix, withPrefix] of byPrefix) {
    // A histogram counts its observations too, and may be the only metric with the status
    const ordered = [...withPrefix.filter(isCount), ...withPrefix.filter(isDuration)]
    const labelled = await Promise.all(ordered.map((metric) => withLabels(metric, source)))
    const countMetric = labelled.find((metric) => statusLabelOf(metric) !== null) ?? labelled[0]!
    const errorMetric = metrics.find(
      ({ name, type }) => type === 'counter' && errorSuffix.test(name) && name.replace(errorSuffix, '') === prefix,
    )

    const panels = [
      ratePanel(job, countMetric),
      ...errorPanels(job, countMetric, errorMetric),
      ...durationPanels(job, withPrefix.find(isDuration)),
    ]

    // A counter without errors or durations, such as node_nfs_requests_total, is rarely the main work of a job
    if (panels.length === 1 && !prefix.includes('http')) continue
    const size = { width: gridColumns / panels.length, height: 7 }
    return { title: 'Requests', panels: panels.map((panel) => ({ ...panel, ...size })) }
  }
  return null
}

/** The label that says whether a request has failed, and the matcher for failures. */
function statusLabelOf({ labels }: LabelledMetric): Readonly<{ label: string; failureMatcher: string }> | null {
  for (const { typicalValue, failurePattern } of statusKinds) {
    for (const [label, values] of labels) {
      if (isStatus(label) && values.some((value) => typicalValue.test(value)))
        return { label, failureMatcher: `${labelText(label)}=~"${failurePattern}"` }
    }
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

function ratePanel(job: string, countMetric: LabelledMetric): Row['panels'][number] {
  const label = statusLabelOf(countMetric)?.label
  const expr = aggregated('sum', label === undefined ? noLabels : [label], countRate(job, countMetric))
  const legend = label === undefined ? 'requests' : `{{${label}}}`
  const description = `Requests per second of all chosen instances, from ${countMetric.name}.`
  return { ...graph('Rate', 'reqps', { [legend]: expr }), description, colors: statusColors }
}

function errorPanels(job: string, countMetric: LabelledMetric, errorMetric: Metric | undefined): Row['panels'] {
  const panelOf = (failureRate: string, description: string): Row['panels'] => {
    // The series of failures usually do not exist before the first failure
    const share = `(sum(${failureRate}) or vector(0)) / sum(${countRate(job, countMetric)})`
    return [
      {
        ...graph('Errors', 'percentunit', { 'failed requests': share }),
        description,
        colors: { 'failed requests': 'red' },
      },
    ]
  }

  const status = statusLabelOf(countMetric)
  if (status !== null) {
    const { failureMatcher } = status
    const description = `The share of ${countMetric.name} with ${failureMatcher}.`
    return panelOf(countRate(job, countMetric, failureMatcher), description)
  }
  if (errorMetric === undefined) return []
  return panelOf(rateOf(job, errorMetric.name), `${errorMetric.name} as a share of ${countMetric.name}.`)
}

function durationPanels(job: string, duration: Metric | undefined): Row['panels'] {
  if (duration === undefined) return []
  const quantile = (fraction: number): string => quantileOf(job, duration, fraction, noLabels)
  const queries =
    duration.type === 'summary'
      ? { mean: meanOf(job, duration, noLabels) }
      : { median: quantile(0.5), '90th percentile': quantile(0.9), '99th percentile': quantile(0.99) }
  const description = `Over all chosen instances, from ${duration.name}.`
  return [{ ...graph('Duration', duration.name.endsWith('_milliseconds') ? 'ms' : 's', queries), description }]
}
