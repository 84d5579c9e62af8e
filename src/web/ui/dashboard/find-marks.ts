// Finds the marks of a time range: restarts, new versions, firing alerts and posted annotations. Each step of the
// queries covers all samples since the previous one, so that a long range misses no short event.
//
// A mark is an event that graphs draw over their lines.
import type { Annotation } from '../../../../protocols/http/dashboards/annotations.ts'
import type { IncidentList, ListedIncident } from '../../../../protocols/http/incidents.ts'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import { levelOf, rankOf } from '../alerts/severity.ts'
import { annotationsApi, annotationsWithin } from '../graphs/posted-annotations.ts'
import { incidentsApi, inSeconds } from '../incidents/incident-text.ts'
import { callApi, gapsIn, messageOf } from '../server/api.ts'
import type { LabelSet } from '../text.ts'
import type { Mark } from './marks.ts'

export type PageMarks = readonly (Mark & Readonly<{ labels: LabelSet }>)[]
/** `gaps` are the server's warnings that data is missing. */
export type FoundMarks = Readonly<{ marks: PageMarks; posted: readonly Annotation[]; gaps: readonly string[] }>

type Series = SeriesData['result']

const targetLabels = ['job', 'instance', 'namespace', 'cluster']
const startTimeMetric = 'process_start_time_seconds'
const buildInfo = '{__name__=~".+_build_info", version!=""}'
const firingAlerts = 'ALERTS{alertstate="firing"}'
/** A series without a staleness marker is still found for this long. */
const lookbackMs = 5 * 60_000
const seriesMax = 500
const incidentsMax = 1000

export async function findMarks(
  startMs: number,
  endMs: number,
  stepMs: number,
  signal: AbortSignal,
): Promise<FoundMarks> {
  // The last step is at the end of the range, where the newest events are
  const steps = {
    ...inSeconds({ startMs: endMs - Math.ceil((endMs - startMs) / stepMs) * stepMs, endMs }),
    step: String(stepMs / 1000),
  }
  const queryRange = (query: string) =>
    callApi<SeriesData>('api/v1/query_range', { query, ...steps, limit: String(seriesMax) }, signal)
  const byVersion = `group by (${targetLabels.join()}, version)`

  // The first steps of ALERTS also find alerts that ended shortly before the range, so their incidents are needed too
  const incidentFilter = {
    ...inSeconds({ startMs: startMs - Math.max(stepMs, lookbackMs), endMs }),
    state: ['firing', 'resolved'],
    limit: String(incidentsMax),
  }
  const [startTimeSeries, versionSeries, alerts, incidentList, posted] = await Promise.all([
    // The newest start time of each target's process
    queryRange(
      `max by (${targetLabels.join()}) (${startTimeMetric} or max_over_time(${startTimeMetric}[${steps.step}s]))`,
    ),
    // 1 for a version that runs at the step; 0 for one that ran only since the previous step
    queryRange(`${byVersion} (${buildInfo}) or 0 * ${byVersion} (last_over_time(${buildInfo}[${steps.step}s]))`),
    queryRange(`${firingAlerts} or last_over_time(${firingAlerts}[${steps.step}s])`),
    // Samples of ALERTS stand in for missing incidents, so only a failure of this request is reported, not its warnings
    callApi<IncidentList>(incidentsApi, incidentFilter, signal).then(
      ({ data }) => ({ incidents: data.incidents, warnings: [] }),
      (thrown: unknown) => ({ incidents: [], warnings: [messageOf(thrown)] }),
    ),
    callApi<readonly Annotation[]>(annotationsApi, annotationsWithin({ startMs, endMs }), signal),
  ])

  const marks = [
    ...targetMarks(startTimeSeries.data.result, versionSeries.data.result),
    ...alertMarks(incidentList.incidents, alerts.data.result, stepMs),
  ]
  return {
    marks: marks.filter(({ toMs }) => toMs >= startMs),
    posted: posted.data,
    gaps: gapsIn([startTimeSeries, versionSeries, alerts, incidentList].flatMap(({ warnings }) => warnings)),
  }
}

const targetText = ({ job = '', instance = '' }: LabelSet): string =>
  [job, instance].filter((part) => part !== '').join(' ')

/**
 * Marks for restarts and new versions.
 * @param startTimeSeries the start times of processes, in seconds.
 * @param versionSeries has 1 at the steps at which a version ran, and 0 if it ran only between that step and the
 * previous one.
 */
export function targetMarks(startTimeSeries: Series, versionSeries: Series): PageMarks {
  const targets = Map.groupBy([...startTimeSeries, ...versionSeries], ({ metric }) =>
    JSON.stringify(targetLabels.map((name) => metric[name])),
  )
  return [...targets.values()].flatMap((series) => {
    const labels = series[0]!.metric
    const mark = (kind: Mark['kind'], ms: number, text: string) => ({
      kind,
      fromMs: ms,
      toMs: ms,
      text: targetText(labels) + text,
      labels,
    })

    // A target's series of start times comes first in its group. So if the first series has a version, the target has
    // no start times
    const startTimes = 'version' in labels ? [] : (series[0]!.values ?? [])
    const startMsByStep = new Map(startTimes.map(([step, seconds]) => [step, Number(seconds) * 1000]))

    // A restart in the same step gives the exact time of a new version
    const changes = versionChanges(series.filter(({ metric }) => 'version' in metric))
    const deployments = changes.map(({ previousStep, step, version }) => {
      const startMs = startMsByStep.get(step)
      const hasRestarted = startMs !== undefined && startMs !== startMsByStep.get(previousStep)
      return mark('version', hasRestarted ? startMs : step * 1000, `: version ${version}`)
    })

    // A restart with a new version gets only the version's mark
    const restarts = new Set(startMsByStep.values()).difference(new Set(deployments.map(({ fromMs }) => fromMs)))
    return [...Array.from(restarts, (ms) => mark('restart', ms, ' started')), ...deployments]
  })
}

/** A version that a target began to run between two steps, whose times are in seconds. */
type VersionChange = Readonly<{ previousStep: number; step: number; version: string }>

/** @param series one for each version of a target. */
function versionChanges(series: Series): VersionChange[] {
  // `isRunning`: the version still ran at the end of the step
  const samples = series.flatMap(({ metric, values = [] }) =>
    values.map(([step, text]) => ({ step, version: metric['version']!, isRunning: text === '1' })),
  )
  const samplesByStep = [...Map.groupBy(samples, ({ step }) => step)].sort(([a], [b]) => a - b)

  const changes: VersionChange[] = []
  /** The versions that the target ran before the current step. */
  let oldVersions = new Set<string>()
  let previousStep = 0
  for (const [step, inStep] of samplesByStep) {
    const running = inStep.filter(({ isRunning }) => isRunning)
    // New versions that came and went within this step
    const shortLived = inStep.filter(({ version, isRunning }) => !isRunning && !oldVersions.has(version))
    // Running versions that are new. After a short-lived version, an old one counts too: it is a rollback
    const started = shortLived.length > 0 ? running : running.filter(({ version }) => !oldVersions.has(version))

    // The first versions seen of a target are no change, unless they have replaced a short-lived one
    let changed: typeof samples = []
    if (oldVersions.size > 0) changed = [...shortLived, ...started]
    else if (shortLived.length > 0) changed = started
    for (const { version } of changed) changes.push({ previousStep, step, version })

    // Remembers the versions that still run, or else the short-lived ones. With neither, the target is down, and
    // `oldVersions` stays
    const newest = running.length > 0 ? running : shortLived
    if (newest.length > 0) oldVersions = new Set(newest.map(({ version }) => version))
    previousStep = step
  }
  return changes
}

type Firing = { labels: LabelSet; fromMs: number; toMs: number }

/** Matches series of ALERTS with incidents, by severity, name and target only: their external labels may differ. */
const alertKey = (labels: LabelSet): string =>
  JSON.stringify([rankOf(labels), ...['alertname', ...targetLabels].map((name) => labels[name])])

/**
 * Incidents have the exact times. Samples add the alerts without an incident: those that other servers write, and those
 * that only the bucket still has. The worst alerts come last, so that they are drawn over the others.
 */
export function alertMarks(incidents: readonly ListedIncident[], samples: Series, stepMs: number): PageMarks {
  const recorded = incidents.map(({ labels, addedLabels, firedMs, endMs }) => ({
    ruleLabels: labels,
    labels: { ...addedLabels, ...labels },
    fromMs: firedMs!,
    toMs: endMs ?? Infinity,
  }))
  // `addedLabels` come from external labels and relabelling. A series of ALERTS may have them or not, so incidents are
  // indexed both ways
  const indexes = [
    Map.groupBy(recorded, ({ ruleLabels }) => alertKey(ruleLabels)),
    Map.groupBy(recorded, ({ labels }) => alertKey(labels)),
  ]

  const sampled = samples.flatMap(({ metric: labels, values = [] }) => {
    const matchingIncidents = indexes.flatMap((index) => index.get(alertKey(labels)) ?? [])
    // Joins consecutive samples that no incident covers. The query finds an alert for up to a step or the lookback
    // after its end, so an incident covers that time too
    const spans: Firing[] = []
    for (const [seconds] of values) {
      const ms = Math.round(seconds * 1000)
      const lastSpan = spans.at(-1)
      if (matchingIncidents.some(({ fromMs, toMs }) => ms >= fromMs && ms <= toMs + Math.max(stepMs, lookbackMs)))
        continue
      if (lastSpan !== undefined && ms - lastSpan.toMs <= stepMs) lastSpan.toMs = ms
      else spans.push({ labels, fromMs: ms, toMs: ms })
    }
    return spans
  })

  return [...recorded, ...sampled]
    .sort((a, b) => rankOf(b.labels) - rankOf(a.labels))
    .map(({ labels, fromMs, toMs }) => ({
      kind: 'firing',
      fromMs,
      toMs,
      level: levelOf(labels),
      text: `${labels['alertname'] ?? ''} fires`,
      labels,
    }))
}
