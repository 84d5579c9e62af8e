// A trial runs Promhive beside a Prometheus. This traces a stored series to its target or recording rule. From that,
// series-check.ts learns how often the series gets a sample, and what may explain that only one server has it: the
// circumstances of the trial (a doubt), or a change between versions. In a pair of targets, `ours` is Promhive's,
// and `theirs` is that of Prometheus.
import { largest } from '../../../core/base/extremes.ts'
import { predates, type VersionChangeId } from '../../../config/version-changes/changes.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import { labelsEqual, labelsKey, metricName, valuesKey, type Labels } from '../../../core/model/labels.ts'
import { notCompared } from './expressions.ts'
import { impairedRules, whySeriesAreMissing, type ScrapingState } from './scraping-state.ts'
import { withFloatBounds, withoutDefaultPort, type MetricChanges } from './series-changes.ts'
import { waiting, type SeriesContext } from './series-check.ts'
import type { TargetPair } from './targets.ts'

/** Identifies a target by `job` and `instance` alone, because its series often replace or drop its other labels. */
export const instanceKey = (labels: Labels): string => valuesKey(withoutDefaultPort(labels), ['job', 'instance'])

export const intervalMsOf = ({ ours, theirs }: TargetPair): number => parseDuration((ours ?? theirs)!.scrapeInterval).ms

/** @param changesAt by `instanceKey`: the version changes that the last check of that instance has found. */
export function seriesContext(
  state: ScrapingState,
  changesAt: (key: string) => MetricChanges | undefined,
): SeriesContext {
  // `facts` has the version and settings of Prometheus
  const { facts, groups, targets } = state
  const byInstance = Map.groupBy(targets, ({ ours, theirs }) => instanceKey((ours ?? theirs)!.labels))
  const targetsOf = (labels: Labels): readonly TargetPair[] => byInstance.get(instanceKey(labels)) ?? []
  const skipped = new Set(state.skipped.map(({ labels }) => instanceKey(labels)))
  const ruleIntervalsMs = new Map(
    groups.flatMap(({ rules, intervalMs }) => rules.map(({ name }) => [name, intervalMs])),
  )
  const slowestScrapeMs = Math.min(facts.lookbackMs, largest([facts.scrapeIntervalMs, ...targets.map(intervalMsOf)]))
  // The rules that lack samples from before the trial, and those that depend on them
  const impaired = impairedRules(state)
  // Why Prometheus may have sources of series that the trial lacks, such as skipped jobs; null if it has none
  const whyMissing = whySeriesAreMissing(state)

  /** The version changes that could affect a series, whichever version Prometheus has. */
  const changesOf = (labels: Labels): VersionChangeId[] => {
    // `ids` are the changes that affect this metric, and `unexplained` its series that differ for another reason
    const metricChange = changesAt(instanceKey(labels))?.get(metricName(labels))
    if (metricChange !== undefined && !metricChange.unexplained.has(labelsKey(labels))) return [...metricChange.ids]
    // Prometheus 3 rejects scrapes without a known Content-Type
    if (targetsOf(labels).some(({ ours }) => ours?.lacksContentType)) return ['contentType']
    // Prometheus 3 stores `le="1"` as `le="1.0"`, and recording rules pass that spelling on
    if (ruleIntervalsMs.has(metricName(labels)) && !labelsEqual(labels, withFloatBounds(labels))) return ['bounds']
    // In the regular expressions of Prometheus 3, `.` also matches a line break
    return labels.some((text) => text.includes('\n')) ? ['lineBreaks'] : []
  }

  return {
    intervalMs(labels) {
      const sources = targetsOf(labels)
      const scrapeMs = sources.length === 0 ? slowestScrapeMs : largest(sources.map(intervalMsOf))
      const recordingMs = ruleIntervalsMs.get(metricName(labels)) ?? 0
      return scrapeMs + recordingMs
    },

    // `holder` is the only server that has the series: Promhive (`ours`) or Prometheus (`theirs`)
    doubt(labels, holder) {
      const sources = targetsOf(labels)
      const name = metricName(labels)
      // It is too early to compare. A target is not settled while one server may only be late to scrape it
      if (impaired.has(name) || sources.some(({ isSettled }) => !isSettled)) return waiting

      if (whyMissing === null) return null
      // A rule that lacks a part of its input may return fewer series, or more
      if (ruleIntervalsMs.has(name)) return notCompared(whyMissing)

      const isNotScrapedByTrial = sources.length === 0 || skipped.has(instanceKey(labels))
      return holder === 'theirs' && isNotScrapedByTrial ? notCompared(whyMissing) : null
    },

    changes: (labels) => changesOf(labels).filter((id) => predates(facts.version, id)),
  }
}
