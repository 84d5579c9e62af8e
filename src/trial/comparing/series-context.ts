// Finds out where a stored series comes from, and so whether both servers should have it.
import { largest } from '../../base/extremes.ts'
import { predates, type VersionChangeId } from '../../config/version-changes/changes.ts'
import { parseDuration } from '../../model/duration.ts'
import { labelsEqual, labelsKey, metricName, valuesKey, type Labels } from '../../model/labels.ts'
import { notCompared } from './expressions.ts'
import { impairedRules, whySeriesAreMissing, type ScrapingState } from './scraping-state.ts'
import { withFloatBounds, withoutDefaultPort, type MetricChanges } from './series-changes.ts'
import { waiting, type SeriesContext } from './series-check.ts'
import type { TargetPair } from './targets.ts'

/** The other labels of a target are often replaced or dropped in its series. */
export const instanceKey = (labels: Labels): string => valuesKey(withoutDefaultPort(labels), ['job', 'instance'])

export const intervalMsOf = ({ own, other }: TargetPair): number => parseDuration((own ?? other)!.scrapeInterval).ms

/** @param changesAt what the last check of an instance has found. */
export function seriesContext(
  state: ScrapingState,
  changesAt: (key: string) => MetricChanges | undefined,
): SeriesContext {
  const { facts, groups, targets } = state
  const byInstance = Map.groupBy(targets, ({ own, other }) => instanceKey((own ?? other)!.labels))
  const targetsOf = (labels: Labels): readonly TargetPair[] => byInstance.get(instanceKey(labels)) ?? []
  const skipped = new Set(state.skipped.map(({ labels }) => instanceKey(labels)))
  const ruleIntervalsMs = new Map(
    groups.flatMap(({ rules, intervalMs }) => rules.map(({ name }) => [name, intervalMs])),
  )
  const slowestMs = Math.min(facts.lookbackMs, largest([facts.scrapeIntervalMs, ...targets.map(intervalMsOf)]))
  const impaired = impairedRules(state)
  const whyMissing = whySeriesAreMissing(state)

  const changesOf = (labels: Labels): VersionChangeId[] => {
    const ofMetric = changesAt(instanceKey(labels))?.get(metricName(labels))
    if (ofMetric !== undefined && !ofMetric.unexplained.has(labelsKey(labels))) return [...ofMetric.ids]
    if (targetsOf(labels).some(({ own }) => own?.lacksContentType)) return ['contentType']
    if (ruleIntervalsMs.has(metricName(labels)) && !labelsEqual(labels, withFloatBounds(labels))) return ['bounds']
    return labels.some((text) => text.includes('\n')) ? ['lineBreaks'] : []
  }

  return {
    intervalMs(labels) {
      const sources = targetsOf(labels)
      return (
        (sources.length === 0 ? slowestMs : largest(sources.map(intervalMsOf))) +
        (ruleIntervalsMs.get(metricName(labels)) ?? 0)
      )
    },

    doubt(labels, holder) {
      const sources = targetsOf(labels)
      const name = metricName(labels)
      if (impaired.has(name) || sources.some(({ isSettled }) => !isSettled)) return waiting

      // A rule that lacks a part of its input may return fewer series, or more
      const mayBeForeign =
        ruleIntervalsMs.has(name) || (holder === 'theirs' && (sources.length === 0 || skipped.has(instanceKey(labels))))
      return whyMissing !== '' && mayBeForeign ? notCompared(whyMissing) : null
    },

    changes: (labels) => changesOf(labels).filter((id) => predates(facts.version, id)),
  }
}
