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

/** Limits the length of a selector, and the cost of counting its samples. */
export const groupSeriesMax = 200

/** The series of a group have the same metric name, and differ in one label only. */
export function groupSeries<Series extends Labelled>(series: readonly Series[]): Series[][] {
  const metrics = Map.groupBy(series, ({ labels }) => metricName(labels))
  return [...metrics.values()].flatMap((members) => {
    const names = [...labelNames(members)]
    const groupsDifferingIn = (name: string): Series[][] => {
      const others = names.filter((other) => other !== name)
      return [...Map.groupBy(members, ({ labels }) => valuesKey(labels, others)).values()].flatMap(divide)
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

function divide<Series>(series: readonly Series[]): Series[][] {
  const length = Math.ceil(series.length / groupSeriesMax)
  return Array.from({ length }, (_, i) => series.slice(i * groupSeriesMax, (i + 1) * groupSeriesMax))
}
