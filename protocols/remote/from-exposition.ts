// Converts a text exposition to the series of a remote write request. Source: prometheus util/fmtutil.
import { appendAll } from '../../src/core/base/append-all.ts'
import {
  compareText,
  labelPairs,
  labelsFrom,
  labelsKey,
  labelValue,
  metricName,
  withoutLabels,
  type Labels,
} from '../../src/core/model/labels.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { formatFloatG, parseGoFloat } from '../../src/core/model/number-text.ts'
import { plainReading, readTextEntries } from '../exposition/entries.ts'
import type { SentMetadata, SentSeries } from './write-encode.ts'

/** A line of the exposition. `bound` is the value of `le` or `quantile`. */
type Line = Readonly<{ value: number; timeMs: number | null; bound?: string }>

/** A series, or all series of a histogram or summary. Each may have lines for several times. */
type Metric = {
  readonly labels: Labels
  /** The last timestamp in a histogram or summary, which also applies to its lines without one. */
  timeMs: number | null
  /** Plain samples, buckets or quantiles. */
  readonly values: Line[]
  readonly sums: Line[]
  readonly counts: Line[]
}
type Family = { readonly name: string; readonly type: MetricType; readonly metrics: Map<string, Metric> }

/** The label that distinguishes the buckets or quantiles of a metric. Other types have none. */
const boundLabels: Partial<Record<MetricType, string>> = { histogram: 'le', summary: 'quantile' }

/**
 * Series sorted by family. Each metric has its buckets or quantiles first, then sum and count, as in client libraries.
 * @param extraLabels added to all series, such as `job`. A line's labels win, but its `job` becomes `exported_job`.
 * @param nowMs the time of lines that have none.
 */
export function seriesOf(
  body: Uint8Array,
  extraLabels: Readonly<Record<string, string>>,
  nowMs: number,
): Readonly<{ series: readonly SentSeries[]; metadata: readonly SentMetadata[] }> {
  const types = new Map<string, MetricType>()
  const helps = new Map<string, string>()
  const families = new Map<string, Family>()
  for (const entry of readTextEntries(body, 'text', plainReading)) {
    if (entry.kind === 'type') types.set(entry.family, entry.type)
    else if (entry.kind === 'help') helps.set(entry.family, entry.help)
    else if (entry.kind === 'sample') addLine(families, types, entry.labels, entry.value, entry.timeMs)
  }

  const series: SentSeries[] = []
  const metadata: SentMetadata[] = []
  for (const family of [...families.values()].sort((a, b) => compareText(a.name, b.name))) {
    metadata.push({ family: family.name, type: family.type, help: helps.get(family.name) ?? '' })
    for (const metric of family.metrics.values())
      appendAll(series, metricSamples(family, metric, extraLabels, metric.timeMs ?? nowMs))
  }
  return { series, metadata }
}

/**
 * The samples of a metric, oldest first, because receivers reject samples that are out of order. A missing sum, count
 * or last bucket is added.
 */
function metricSamples(
  { name: family, type }: Family,
  metric: Metric,
  extraLabels: Readonly<Record<string, string>>,
  defaultMs: number,
): SentSeries[] {
  const commonLabels = new Map(Object.entries(extraLabels))
  for (const [name, value] of labelPairs(metric.labels)) commonLabels.set(name === 'job' ? 'exported_job' : name, value)
  const boundLabel = boundLabels[type]
  const samples: SentSeries[] = []
  const addSample = (suffix: string, { value, timeMs, bound }: Line): void => {
    const labels = new Map(commonLabels).set('__name__', family + suffix)
    if (bound !== undefined) labels.set(boundLabel!, bound)
    samples.push({ labels: labelsFrom(labels), family, value, timeMs: timeMs ?? defaultMs })
  }

  for (const line of metric.values) addSample(type === 'histogram' ? '_bucket' : '', line)
  if (boundLabel !== undefined) {
    const orZero = (lines: Line[]): Line[] => (lines.length > 0 ? lines : [{ value: 0, timeMs: null }])
    if (type === 'histogram' && !metric.values.some(({ bound }) => bound === '+Inf'))
      for (const line of orZero(metric.counts)) addSample('_bucket', { ...line, bound: '+Inf' })
    for (const line of orZero(metric.sums)) addSample('_sum', line)
    for (const line of orZero(metric.counts)) addSample('_count', line)
  }
  return samples.sort((a, b) => a.timeMs - b.timeMs)
}

/** Adds a line to its metric and family, and creates these if they are new. */
function addLine(
  families: Map<string, Family>,
  types: ReadonlyMap<string, MetricType>,
  labels: Labels,
  value: number,
  timeMs: number | null,
): void {
  const name = metricName(labels)
  const [, stem, suffix] = /^(.+)_(bucket|sum|count)$/.exec(name) ?? []
  const stemType = stem === undefined ? undefined : types.get(stem)
  const belongsToStem = stemType === 'histogram' || (stemType === 'summary' && suffix !== 'bucket')
  const familyName = belongsToStem ? stem! : name
  const type = types.get(familyName) ?? 'unknown'

  let family = families.get(familyName)
  if (family === undefined) {
    family = { name: familyName, type, metrics: new Map() }
    families.set(familyName, family)
  }

  const boundLabel = boundLabels[type]
  const omittedNames = boundLabel === undefined ? ['__name__'] : ['__name__', boundLabel]
  const metricLabels = withoutLabels(labels, new Set(omittedNames))
  const key = labelsKey(metricLabels)
  let metric = family.metrics.get(key)
  if (metric === undefined) {
    metric = { labels: metricLabels, timeMs: null, values: [], sums: [], counts: [] }
    family.metrics.set(key, metric)
  }

  if (boundLabel !== undefined) metric.timeMs = timeMs ?? metric.timeMs
  if (belongsToStem && suffix === 'sum') metric.sums.push({ value, timeMs })
  else if (belongsToStem && suffix === 'count') metric.counts.push({ value, timeMs })
  else if (boundLabel !== undefined) {
    const text = labelValue(labels, boundLabel)
    const bound = parseGoFloat(text)
    metric.values.push({ value, timeMs, bound: bound === null ? text : formatFloatG(bound) })
  } else metric.values.push({ value, timeMs })
}
