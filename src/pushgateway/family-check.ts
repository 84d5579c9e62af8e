// Finds what is wrong with a pushed family regardless of other groups. Such a family would fail every scrape, or expose wrong values.
import { isUtf8Name, metricNameLabel, quote } from '../model/labels.ts'
import { hasField, type FamilyType, type PushedFamily, type PushedMetric } from '../../protocols/exposition/families.ts'
import { escapeName } from '../../protocols/exposition/names.ts'
import { metricText } from './metric-text.ts'

/** For each type: the field of the Metric message that has the value, and the label that an exposition adds. */
const layouts: Readonly<Record<FamilyType, Readonly<{ field: number; addedLabel?: string }>>> = {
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
  return null
}

function metricProblem({ name, type }: PushedFamily, { labels, rest }: PushedMetric): string | null {
  const { field, addedLabel } = layouts[type]
  if (!isUtf8Name(name)) return 'has an invalid name'
  if (!hasField(rest, field)) return `is not a ${type}`
  for (let i = 0; i < labels.length; i += 2) {
    const label = labels[i]!
    if (!isUtf8Name(label) || escapeName(label, 'underscores') === metricNameLabel) return `has a label with an invalid name: ${label}`
    if (label === addedLabel) return `must not have an explicit ${quote(label)} label`
    if (i > 0 && labels[i - 2] === label) return `has two or more labels with the same name: ${label}`
  }
  return null
}
