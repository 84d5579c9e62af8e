// Groups an exposition by families, for linting.
import { readTextEntries, plainReading } from './entries.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { labelsKey, labelValue, metricName, withoutLabels } from '../../src/core/model/labels.ts'
import type { Labels } from '../../src/core/model/labels.ts'

export type MetricFamily = {
  readonly name: string
  /** A type of the text format; `unknown` for all others. */
  readonly type: MetricType
  /** Null if there is no HELP line, or an empty one. */
  help: string | null
  /** Labels of each metric without the name. All series of a histogram or summary are one metric. */
  readonly metrics: Labels[]
  /** Number of buckets or quantiles of each metric. */
  readonly parts: number[]
}

/** The parts of a series' name. */
type SeriesName = Readonly<{
  /** The family's name as client libraries have it. */
  family: string
  /** The name in the TYPE and HELP lines, which in OpenMetrics lacks `_total` and `_info`. */
  metadataName: string
  /** What follows the family's name, such as `_bucket`. */
  suffix: string
}>

const bucketLabels: ReadonlySet<string> = new Set(['__name__', 'le'])
const quantileLabels: ReadonlySet<string> = new Set(['__name__', 'quantile'])
const nameLabel: ReadonlySet<string> = new Set(['__name__'])

/** Families in the order of their appearance. Throws PromhiveError SCRAPE with the position if the text is invalid. */
export function readFamilies(body: Uint8Array, dialect: 'text' | 'openmetrics'): MetricFamily[] {
  const families = new Map<string, MetricFamily>()
  // For each family: by the key of a metric's labels, its index in `metrics`
  const positions = new Map<MetricFamily, Map<string, number>>()
  const types = new Map<string, MetricType>()
  const helps = new Map<string, string>()

  const getOrAddFamily = ({ family: name, metadataName }: SeriesName): MetricFamily => {
    const existing = families.get(name)
    if (existing !== undefined) return existing
    const type = textType(types.get(metadataName) ?? 'unknown')
    const family: MetricFamily = { name, type, help: helps.get(metadataName) ?? null, metrics: [], parts: [] }
    families.set(name, family)
    positions.set(family, new Map())
    return family
  }

  const addSeries = (seriesLabels: Labels): void => {
    const seriesName = splitName(metricName(seriesLabels), types, dialect)
    if (seriesName === null) return
    const family = getOrAddFamily(seriesName)
    const labels = withoutLabels(seriesLabels, droppedLabels(family.type))
    const isBucket = family.type === 'histogram' && seriesName.suffix === '_bucket'
    const isQuantile = family.type === 'summary' && labelValue(seriesLabels, 'quantile') !== ''
    const partCount = isBucket || isQuantile ? 1 : 0

    // Only the series of a histogram or summary combine into one metric
    const key = labelsKey(labels)
    const combinesSeries = family.type === 'histogram' || family.type === 'summary'
    const index = combinesSeries ? positions.get(family)!.get(key) : undefined
    if (index !== undefined) {
      family.parts[index]! += partCount
      return
    }
    positions.get(family)!.set(key, family.metrics.length)
    family.metrics.push(labels)
    family.parts.push(partCount)
  }

  for (const entry of readTextEntries(body, dialect, plainReading)) {
    if (entry.kind === 'type') types.set(entry.family, entry.type)
    else if (entry.kind === 'help' && entry.help.trim() !== '') {
      helps.set(entry.family, entry.help)
      const family = families.get(entry.family)
      if (family !== undefined) family.help ??= entry.help
    } else if (entry.kind === 'sample') addSeries(entry.labels)
  }
  return [...families.values()].filter(({ metrics }) => metrics.length > 0)
}

/** The labels of a series that are not labels of its metric. */
function droppedLabels(type: MetricType): ReadonlySet<string> {
  if (type === 'histogram') return bucketLabels
  return type === 'summary' ? quantileLabels : nameLabel
}

const suffixedName = /^(.+)(_bucket|_count|_sum|_gcount|_gsum|_total|_info|_created)$/

/** Null for the creation times of OpenMetrics, which are not metrics. */
function splitName(
  name: string,
  types: ReadonlyMap<string, MetricType>,
  dialect: 'text' | 'openmetrics',
): SeriesName | null {
  const unsplit = { family: name, metadataName: name, suffix: '' }
  const [, stem, suffix] = suffixedName.exec(name) ?? []
  if (stem === undefined || suffix === undefined) return unsplit
  const type = types.get(stem)
  if (type === undefined) return unsplit

  const split = { family: stem, metadataName: stem, suffix }
  const isCountOrSum = suffix === '_count' || suffix === '_sum'
  if (type === 'histogram' && (isCountOrSum || suffix === '_bucket')) return split
  if (type === 'summary' && isCountOrSum) return split
  if (dialect !== 'openmetrics') return unsplit

  if (type === 'gaugehistogram') return split
  if (suffix === '_created') return null
  // In the text format, the name of the family has this suffix, and the lint rules expect it
  const keepsSuffix = (type === 'counter' && suffix === '_total') || (type === 'info' && suffix === '_info')
  return keepsSuffix ? { family: name, metadataName: stem, suffix: '' } : unsplit
}

/** The type of the text format that client libraries use for a type of OpenMetrics. */
function textType(type: MetricType): MetricType {
  if (type === 'info' || type === 'stateset') return 'gauge'
  return type === 'gaugehistogram' ? 'histogram' : type
}
