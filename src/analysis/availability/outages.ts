// Adds the causes and the incidents to the outages of a target.
import type { Outage } from '../../../protocols/http/availability/reports.ts'
import type { ListedIncident } from '../../../protocols/http/incidents.ts'
import { appendAll } from '../../core/base/append-all.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { labelPairs, labelsKey, labelValue, metricNameLabel } from '../../core/model/labels.ts'
import { isSignalOf, selectorOf, slicesOf } from './histories.ts'
import { isScraped } from './kinds.ts'
import { outageAlertNames } from './maintenance/coverage.ts'
import { availabilityMetrics } from './series.ts'
import type { ReportSource } from './source.ts'
import type { Span } from './spans.ts'
import { marginMs } from './states.ts'
import { splitOwnLabel, type Target } from './targets.ts'

/** A cause was recorded with the checks from `firstMs` to `lastMs`. */
type Cause = Readonly<{ text: string; firstMs: number; lastMs: number }>

/** @param spans the oldest first. The result has the newest first. */
export async function describeOutages(
  source: ReportSource,
  target: Target,
  spans: readonly Span[],
  nowMs: number,
): Promise<Outage[]> {
  if (spans.length === 0) return []
  const range = { startMs: spans[0]!.startMs, endMs: spans.at(-1)!.endMs }
  const causes = await readCauses(source, target, range)
  const withoutMetric = selectorOf([availabilityMetrics.up], [target]).filter(({ name }) => name !== metricNameLabel)
  const incidents = (await source.incidents(withoutMetric, range)).filter((incident) => isAboutOutage(incident, target))

  return spans.toReversed().map((span) => ({
    startMs: span.startMs,
    endMs: span.endMs,
    isOngoing: span.endMs >= nowMs,
    causes: causesOf(span, causes),
    incidentId: incidents.find((incident) => isDuring(incident, span))?.id ?? null,
    maintenanceId: span.maintenanceId,
  }))
}

/** Sorted by time. */
async function readCauses(source: ReportSource, target: Target, range: HalfOpenRange): Promise<Cause[]> {
  const metric = isScraped(target.kind) ? availabilityMetrics.scrapeCause : availabilityMetrics.checkCause
  const keys = new Set(target.series.map(({ labels }) => labelsKey(labels)))
  const causes: Cause[] = []
  for (const slice of slicesOf({ startMs: range.startMs - marginMs, endMs: range.endMs })) {
    for (const { labels, runs } of await source.runs(selectorOf([metric], [target]), slice)) {
      const { value: text, targetLabels } = splitOwnLabel(labels, 'cause')
      if (!keys.has(labelsKey(targetLabels))) continue
      for (const [i, value] of runs.values.entries()) {
        if (value === 1) causes.push({ text, firstMs: runs.firstTimes[i]!, lastMs: runs.lastTimes[i]! })
      }
    }
    if (isScraped(target.kind)) appendAll(causes, await readServiceCauses(source, target, slice))
  }
  return causes.sort((a, b) => a.firstMs - b.firstMs)
}

/** No cause is recorded while an exporter can be scraped, but cannot reach its service. */
async function readServiceCauses(source: ReportSource, target: Target, slice: HalfOpenRange): Promise<Cause[]> {
  const metrics = source.exporterSignals.map(({ metric }) => metric)
  if (metrics.length === 0) return []

  const signals = await source.runs(selectorOf(metrics, [target]), slice)
  return signals
    .filter((signal) => target.series.some(({ labels }) => isSignalOf(signal.labels, labels)))
    .flatMap(({ runs: { values, firstTimes, lastTimes } }) =>
      Array.from(values.keys())
        .filter((i) => values[i] === 0)
        .map((i) => ({ text: 'service not responding', firstMs: firstTimes[i]!, lastMs: lastTimes[i]! })),
    )
}

function causesOf({ startMs, endMs }: Span, causes: readonly Cause[]): string[] {
  const within = causes.filter(({ firstMs, lastMs }) => firstMs < endMs && lastMs >= startMs)
  return [...new Set(within.map(({ text }) => text))]
}

/** A user's own rule for an outage is recognized by its name, such as `InstanceDown`. */
function isAboutOutage({ labels, startMs }: ListedIncident, { kind, series }: Target): boolean {
  const name = labels['alertname'] ?? ''
  if (!outageAlertNames[kind].includes(name) && !/Down|Fail|Unreachable/.test(name)) return false

  return series.some(
    (entry) =>
      startMs < entry.endMs &&
      labels['instance'] === labelValue(entry.labels, 'instance') &&
      labelPairs(entry.labels).every(([label, value]) => label === 'severity' || (labels[label] ?? value) === value),
  )
}

function isDuring({ startMs, endMs }: ListedIncident, outage: Span): boolean {
  return startMs < outage.endMs && (endMs ?? Infinity) > outage.startMs
}
