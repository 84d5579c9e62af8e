// For `tsdb repair-resets`: divides series into few groups, each of which one selector can name exactly. A server
// remembers each deleted selector for good, so one for each series would be too many.
import {
  labelPairs,
  labelValue,
  metricName,
  metricNameLabel,
  valuesKey,
  type Labels,
} from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { matcherOfValues } from '../../../core/model/scope.ts'

type Labelled = Readonly<{ labels: Labels }>

/** Limits the cost of counting the samples of a selector. */
export const groupSeriesMax = 200
/** Keeps a selector well below the longest query, even if all its characters are escaped. */
const groupCharsMax = 64_000

/** The series of a group have the same metric name, and differ in one label only. */
export function groupSeries<Series extends Labelled>(series: readonly Series[]): Series[][] {
  const metrics = Map.groupBy(series, ({ labels }) => metricName(labels))
  return [...metrics.values()].flatMap((members) => {
    const names = [...labelNames(members)]
    const groupsDifferingIn = (name: string): Series[][] => {
      const others = names.filter((other) => other !== name)
      return [...Map.groupBy(members, ({ labels }) => valuesKey(labels, others)).values()].flatMap(divideSeries)
    }

    let fewest = groupsDifferingIn(metricNameLabel)
    for (const groups of names.values().map(groupsDifferingIn)) if (groups.length < fewest.length) fewest = groups
    return fewest
  })
}

/**
 * Selects the series of a group, and no others.
 * @param metricLabelNames those of all series with this metric name. Their absence must be demanded, because a selector
 *   also matches series with further labels.
 */
export function matchersOf(group: readonly Labelled[], metricLabelNames: readonly string[]): Matcher[] {
  const valuesOf = (name: string): string[] => [...new Set(group.map(({ labels }) => labelValue(labels, name)))]
  const names = labelNames(group).union(new Set(metricLabelNames))
  return Array.from(names, (name) => matcherOfValues(name, valuesOf(name)))
}

function labelNames(series: readonly Labelled[]): Set<string> {
  return new Set(series.flatMap(({ labels }) => Array.from(labelPairs(labels), ([name]) => name)))
}

const divideSeries = <Series extends Labelled>(series: readonly Series[]): Series[][] => divide(series, (one) => [one])

/** Divides items into parts that are within the limits of a group, unless a single item is not. */
export function divide<Item>(items: readonly Item[], seriesOf: (item: Item) => readonly Labelled[]): Item[][] {
  const parts: Item[][] = []
  let room = { series: 0, chars: 0 }
  for (const item of items) {
    const series = seriesOf(item)
    const chars = series.flatMap(({ labels }) => labels).reduce((sum, text) => sum + text.length, 0)
    if (series.length > room.series || chars > room.chars) {
      parts.push([])
      room = { series: groupSeriesMax, chars: groupCharsMax }
    }
    parts.at(-1)!.push(item)
    room = { series: room.series - series.length, chars: room.chars - chars }
  }
  return parts
}
