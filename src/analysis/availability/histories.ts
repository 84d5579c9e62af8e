// Reads the samples of targets, and applies the definition to them. The storage reduces the samples to runs, so little
// arrives here. Only blocks cache runs, so a backfill, a deletion or a new maintenance window shows at once.
//
// A period is read in slices of time, and a slice in batches of targets. That bounds the memory, and the time for which
// a storage worker is busy with one request.
import { PromhiveError } from '../../core/base/errors.ts'
import type { HalfOpenRange } from '../../core/base/time/ranges.ts'
import { dayMs } from '../../core/base/time/units.ts'
import {
  labelPairs,
  labelsKey,
  labelValue,
  metricName,
  metricNameLabel,
  valuesKey,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import { noRuns, type Runs } from '../../core/model/runs/sample-runs.ts'
import { matcherOfValues } from '../../core/model/scope.ts'
import { cronRunsOf, type CronRun } from './cron-runs.ts'
import { isScraped } from './kinds.ts'
import { covers, outageAlertNames } from './maintenance/coverage.ts'
import type { MaintenanceWindow, MaintenanceWindows } from './maintenance/window.ts'
import { withHandovers } from './renames.ts'
import { availabilityMetrics } from './series.ts'
import type { ExporterSignal, ReportSource, Selector, SeriesRuns } from './source.ts'
import { newestOf, spansWithin, worstOf, type Span } from './spans.ts'
import { lastCheckIn, marginMs, statesOf } from './states.ts'
import type { Target, TargetSeries } from './targets.ts'

/** What happened to a target in one slice. */
export type History = Readonly<{
  target: Target
  spans: readonly Span[]
  cronRuns: readonly CronRun[]
  /** The newest check of each of its series that has one. */
  lastChecks: readonly Readonly<{ atMs: number; labels: Labels }>[]
}>
type RunsLookup = Readonly<{
  runsOf: (metric: string, labels: Labels) => Runs
  /** Those of the exporter with these labels that have a failure. They may have further labels. */
  signalsOf: (labels: Labels) => readonly Readonly<{ alert: string; runs: Runs }>[]
}>

const sliceMs = 45 * dayMs
const namesPerBatch = 25
/** 8 MB. A batch with more, because its targets flap, is divided. */
const runsPerBatchMax = 250_000

/** The oldest comes first. */
export function slicesOf({ startMs, endMs }: HalfOpenRange): HalfOpenRange[] {
  return Array.from({ length: Math.ceil((endMs - startMs) / sliceMs) }, (_, i) => ({
    startMs: startMs + i * sliceMs,
    endMs: Math.min(startMs + (i + 1) * sliceMs, endMs),
  }))
}

export const withMargins = ({ startMs, endMs }: HalfOpenRange): HalfOpenRange => ({
  startMs: startMs - marginMs,
  endMs: endMs + marginMs,
})

/** Selects these metrics of the targets, and perhaps of others with similar labels. The targets must have series. */
export function selectorOf(metrics: readonly string[], targets: readonly Target[]): Selector {
  const labelSets = targets.flatMap(({ series }) => series.map(({ labels }) => labels))
  const anyOf = (name: string) =>
    matcherOfValues(name, [...new Set(labelSets.map((labels) => labelValue(labels, name)))])
  return [matcherOfValues(metricNameLabel, metrics), anyOf('job'), anyOf('instance')]
}

export async function* readHistories(
  source: ReportSource,
  maintenance: MaintenanceWindows,
  targets: readonly Target[],
  slice: HalfOpenRange,
): AsyncGenerator<History> {
  const windows = maintenance.list(slice.startMs, slice.endMs)

  /** @param batch lists of targets with the same name, which a selector does not tell apart. */
  async function* readBatch(batch: readonly (readonly Target[])[]): AsyncGenerator<History> {
    const runsMax = batch.length === 1 ? Infinity : runsPerBatchMax
    const lookup = await readRuns(source, batch.flat(), withMargins(slice), runsMax)
    if (lookup === null) {
      yield* readBatch(batch.slice(0, batch.length >> 1))
      yield* readBatch(batch.slice(batch.length >> 1))
      return
    }
    for (const target of batch.flat()) {
      yield historyOf(target, slice, lookup, windows, source.replicaLabels)
      await source.pause()
    }
  }

  const stored = targets.filter(({ series }) => series.length > 0)
  for (const alike of Map.groupBy(stored, (target) => metricsOf(target, source).join()).values()) {
    const namesakes = [...Map.groupBy(alike, ({ name }) => name).values()]
    for (let i = 0; i < namesakes.length; i += namesPerBatch) yield* readBatch(namesakes.slice(i, i + namesPerBatch))
  }
}

function metricsOf({ kind }: Target, { exporterSignals }: ReportSource): string[] {
  const { up, probe, interval, deadline, missed, nextRun, lastReport, lastSuccess } = availabilityMetrics
  if (isScraped(kind)) return [up, interval, ...exporterSignals.map(({ metric }) => metric)]
  return kind === 'cron' ? [probe, interval, deadline, missed, nextRun, lastReport, lastSuccess] : [probe, interval]
}

/** Null if there are more than `runsMax`. The targets must need the same metrics. */
async function readRuns(
  source: ReportSource,
  targets: readonly Target[],
  range: HalfOpenRange,
  runsMax: number,
): Promise<RunsLookup | null> {
  try {
    const series = await source.runs(selectorOf(metricsOf(targets[0]!, source), targets), range, runsMax)
    return lookupOf(series, source.exporterSignals)
  } catch (thrown) {
    if (Number.isFinite(runsMax) && thrown instanceof PromhiveError && thrown.code === 'TOO_LARGE') return null
    throw thrown
  }
}

function lookupOf(series: readonly SeriesRuns[], exporterSignals: readonly ExporterSignal[]): RunsLookup {
  const byLabels = new Map(series.map(({ labels, runs }) => [labelsKey(labels), runs]))
  const failedSignals = exporterSignals.flatMap(({ metric, alert }) =>
    series
      .filter(({ labels, runs }) => metricName(labels) === metric && runs.values.includes(0))
      .map((signal) => ({ ...signal, alert })),
  )
  return {
    runsOf: (metric, labels) => byLabels.get(labelsKey(withLabel(labels, metricNameLabel, metric))) ?? noRuns,
    signalsOf: (labels) => failedSignals.filter((signal) => isSignalOf(signal.labels, labels)),
  }
}

/** A signal has all labels of its exporter, and may have further ones. */
export const isSignalOf = (signal: Labels, exporter: Labels): boolean =>
  labelPairs(exporter).every(([name, value]) => labelValue(signal, name) === value)

function historyOf(
  target: Target,
  slice: HalfOpenRange,
  { runsOf, signalsOf }: RunsLookup,
  windows: readonly MaintenanceWindow[],
  replicaLabels: readonly string[],
): History {
  const { kind } = target
  const checksOf = ({ labels }: TargetSeries): Runs =>
    runsOf(isScraped(kind) ? availabilityMetrics.up : availabilityMetrics.probe, labels)
  const windowsOf = ({ labels }: TargetSeries, alertNames?: readonly string[]): MaintenanceWindow[] =>
    windows.filter((window) => covers(window, { kind, labels, newestLabels: target.labels, alertNames }))
  const ownSeries = target.series.map((series) => withHandovers(series, checksOf(series)))

  const spansOfReplica = (replica: readonly TargetSeries[]): readonly Span[] => {
    const all = replica.map((owned) => ({
      checks: checksOf(owned),
      intervals: runsOf(availabilityMetrics.interval, owned.labels),
      owned,
    }))
    const spansOf = (series: (typeof all)[number]): readonly Span[] => {
      const { checks, owned } = series
      const others = all.filter((other) => other !== series)
      const spans = statesOf({ ...series, others, windows: checks.values.includes(0) ? windowsOf(owned) : [] })
      // The scrape of an exporter succeeds even if its service is down
      const ofService = signalsOf(owned.labels).map(({ alert, runs }) =>
        statesOf({ ...series, checks: runs, others, windows: windowsOf(owned, [...outageAlertNames[kind], alert]) }),
      )
      return ofService.reduce<readonly Span[]>(worstOf, spans)
    }
    return all.map(spansOf).reduce(newestOf)
  }
  const replicas = Map.groupBy(ownSeries, ({ labels }) => valuesKey(labels, replicaLabels))
  const spans = Array.from(replicas.values(), spansOfReplica).reduce(worstOf)

  const lastChecks = ownSeries.flatMap((series) => {
    const range = { startMs: Math.max(series.startMs, slice.startMs), endMs: Math.min(series.endMs, slice.endMs) }
    const atMs = lastCheckIn(checksOf(series), range)
    return atMs === null ? [] : [{ atMs, labels: series.labels }]
  })

  const cronRuns = kind === 'cron' ? cronRunsIn(slice, ownSeries, runsOf, windowsOf) : []
  return { target, spans: spansWithin(spans, slice), cronRuns, lastChecks }
}

/** A run that is late or fails during maintenance is left out. */
function cronRunsIn(
  slice: HalfOpenRange,
  ownSeries: readonly TargetSeries[],
  runsOf: RunsLookup['runsOf'],
  windowsOf: (series: TargetSeries) => readonly HalfOpenRange[],
): CronRun[] {
  const samples = ownSeries.map((series) => ({
    deadline: runsOf(availabilityMetrics.deadline, series.labels),
    missed: runsOf(availabilityMetrics.missed, series.labels),
    nextRun: runsOf(availabilityMetrics.nextRun, series.labels),
    lastReport: runsOf(availabilityMetrics.lastReport, series.labels),
    lastSuccess: runsOf(availabilityMetrics.lastSuccess, series.labels),
    owned: series,
  }))
  const windows = ownSeries.flatMap((series) => windowsOf(series))
  const isIn = ({ startMs, endMs }: HalfOpenRange, atMs: number): boolean => startMs <= atMs && atMs < endMs
  return cronRunsOf(samples).filter(
    ({ atMs, result }) => isIn(slice, atMs) && (result === 'onTime' || !windows.some((window) => isIn(window, atMs))),
  )
}
