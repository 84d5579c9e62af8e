// Explains why a target gives other series in Promhive (`ours`) than in an older Prometheus (`theirs`). Versions differ
// in the escaping of names, in default ports in `instance`, in the spelling of bounds (`le="1"` or `le="1.0"`), and in
// whether they scrape native histograms.
import type { VersionChangeId } from '../../../config/version-changes/changes.ts'
import {
  labelPairs,
  labelsEqual,
  labelsFrom,
  labelsKey,
  labelValue,
  metricName,
  metricNameLabel,
  withLabel,
  type Labels,
} from '../../../core/model/labels.ts'
import { openMetricsFloat, parseGoFloat } from '../../../core/model/number-text.ts'

export type Sides<T> = Readonly<{ ours: T; theirs: T }>
/** A series that has not ended, with the time and the kind of its last sample. */
export type CurrentSeries = Readonly<{ labels: Labels; timeMs: number; isHistogram: boolean }>
/**
 * `ids` are the version changes that affect a metric. `unexplained` has the label keys of its series that differ for
 * another reason, if only because they are new.
 */
type MetricChange = Readonly<{ ids: ReadonlySet<VersionChangeId>; unexplained: ReadonlySet<string> }>
/** By the name of the metric, in the spellings of both servers. */
export type MetricChanges = ReadonlyMap<string, MetricChange>

export function withoutDefaultPort(labels: Labels): Labels {
  return withLabel(labels, 'instance', labelValue(labels, 'instance').replace(/:(80|443)$/, ''))
}

export function withFloatBounds(labels: Labels): Labels {
  let result = labels
  for (const name of ['le', 'quantile']) {
    const bound = parseGoFloat(labelValue(labels, name))
    if (bound !== null) result = withLabel(result, name, openMetricsFloat(bound))
  }
  return result
}

/** Spells the names of the metric and its labels like a server without UTF-8 names. */
function withUnderscores(labels: Labels): Labels {
  const escaped = (name: string): string => name.replace(/^\d|\W/gu, '_')
  const pairs = labelPairs(labels).map(([name, value]) => {
    const isMetricName = name === metricNameLabel
    return [escaped(name), isMetricName ? escaped(value) : value] as const
  })
  return labelsFrom(pairs)
}

/** Each function removes the effect of its change. */
const spellings = [
  { id: 'utf8Names', normalize: withUnderscores },
  { id: 'defaultPort', normalize: withoutDefaultPort },
  { id: 'bounds', normalize: withFloatBounds },
] as const

/** Removes the effects of all changes of spelling, except one if it is given. */
function normalized(labels: Labels, except?: VersionChangeId): Labels {
  let result = labels
  for (const { id, normalize } of spellings) if (id !== except) result = normalize(result)
  return result
}

/** Finds the version changes that explain the given series: those of a target that only one server has. */
export function changesByMetric({ ours, theirs }: Sides<readonly CurrentSeries[]>): MetricChanges {
  const keyOf = ({ labels }: CurrentSeries): string => labelsKey(normalized(labels))
  const oursByKey = new Map(ours.map((series) => [keyOf(series), series]))
  const theirsByKey = new Map(theirs.map((series) => [keyOf(series), series]))

  // A server that does not ask for native histograms gets the series of classic ones, whose names have these suffixes
  const familyOf = ({ labels }: CurrentSeries): string =>
    metricName(withUnderscores(labels)).replace(/_(bucket|count|sum)$/, '')
  const nativeFamilies = new Set(theirs.filter(({ isHistogram }) => isHistogram).map(familyOf))

  const changesOf = (series: CurrentSeries): VersionChangeId[] => {
    const key = keyOf(series)
    const ourSeries = oursByKey.get(key)
    const theirSeries = theirsByKey.get(key)
    if (ourSeries === undefined || theirSeries === undefined)
      return nativeFamilies.has(familyOf(series)) ? ['nativeHistograms'] : []
    // A change is a cause if the labels still differ when all other changes are undone
    return spellings
      .map(({ id }) => id)
      .filter((id) => !labelsEqual(normalized(ourSeries.labels, id), normalized(theirSeries.labels, id)))
  }

  const found = new Map<string, MetricChange>()
  for (const [name, series] of Map.groupBy([...ours, ...theirs], ({ labels }) => metricName(labels))) {
    const changes = series.map(changesOf)
    const unexplained = series.filter((_, i) => changes[i]!.length === 0).map(({ labels }) => labelsKey(labels))
    const isAnyExplained = unexplained.length < series.length
    if (isAnyExplained) found.set(name, { ids: new Set(changes.flat()), unexplained: new Set(unexplained) })
  }
  return found
}
