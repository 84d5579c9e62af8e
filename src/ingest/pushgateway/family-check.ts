// Finds the errors that a pushed metric family has on its own, without comparing it with other groups. Such a family
// would fail every scrape, or expose wrong values.
import { messageOf } from '../../core/base/errors.ts'
import { checkHistogram } from '../../core/model/histogram-check.ts'
import { isUtf8Name, metricNameLabel, quote } from '../../core/model/labels.ts'
import { plainReading } from '../../../protocols/exposition/entries.ts'
import {
  hasField,
  writePushedProtobuf,
  type FamilyType,
  type PushedFamily,
  type PushedMetric,
} from '../../../protocols/exposition/families.ts'
import { escapeName } from '../../../protocols/exposition/names.ts'
import { readProtobufEntries } from '../../../protocols/exposition/protobuf.ts'
import { metricText } from './metric-text.ts'

/** For each type: the field of the Metric message that has the value, and the label that an exposition adds. */
const layoutByType: Readonly<Record<FamilyType, Readonly<{ field: number; addedLabel?: string }>>> = {
  GAUGE: { field: 2 },
  COUNTER: { field: 3 },
  SUMMARY: { field: 4, addedLabel: 'quantile' },
  UNTYPED: { field: 5 },
  HISTOGRAM: { field: 7, addedLabel: 'le' },
  GAUGE_HISTOGRAM: { field: 7, addedLabel: 'le' },
}

/** Names a metric in an error message. */
export function describeMetric({ name, type }: PushedFamily, metric: PushedMetric): string {
  return `collected metric ${quote(name)} { ${metricText(type, metric)}}`
}

/** The first problem of a family that has the labels of its group; null if it is well-formed. */
export function familyProblem(family: PushedFamily): string | null {
  for (const metric of family.metrics) {
    const problem = metricProblem(family, metric)
    if (problem !== null) return `${describeMetric(family, metric)} ${problem}`
  }

  const isHistogram = layoutByType[family.type].addedLabel === 'le'
  const problem = isHistogram ? nativeHistogramProblem(family) : null
  return problem && `collected metric ${quote(family.name)} is an invalid native histogram: ${problem}`
}

/**
 * Reads histograms as a scraper does, which rejects the whole response if the buckets of a native one contradict its
 * count.
 */
function nativeHistogramProblem(family: PushedFamily): string | null {
  try {
    const entries = readProtobufEntries(writePushedProtobuf([family]), { ...plainReading, nativeHistograms: true })
    for (const entry of entries) {
      const problem = entry.kind === 'histogram' ? checkHistogram(entry.histogram) : null
      if (problem !== null) return problem
    }
    return null
  } catch (thrown) {
    return messageOf(thrown)
  }
}

/** `labels` alternates names and values, sorted by name. `rest` is the remainder of the metric's protobuf message. */
function metricProblem({ name, type }: PushedFamily, { labels, rest: encodedValues }: PushedMetric): string | null {
  const { field, addedLabel } = layoutByType[type]
  if (!isUtf8Name(name)) return 'has an invalid name'
  if (!hasField(encodedValues, field)) return `is not a ${type}`
  for (let i = 0; i < labels.length; i += 2) {
    const label = labels[i]!
    if (!isUtf8Name(label) || escapeName(label, 'underscores') === metricNameLabel)
      return `has a label with an invalid name: ${label}`
    if (label === addedLabel) return `must not have an explicit ${quote(label)} label`
    const repeatsPreviousName = i > 0 && labels[i - 2] === label
    if (repeatsPreviousName) return `has two or more labels with the same name: ${label}`
  }
  return null
}
