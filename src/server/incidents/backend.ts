// Serves the routes of incidents from the record, and from the samples of ALERTS for the time before it.
import type { IncidentRequest, IncidentsBackend, WithWarnings } from '../../api/prometheus/rules/incident-routes.ts'
import type { SeriesBackend } from '../../api/prometheus/series-routes.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { SampleSource } from '../../incidents/from-samples.ts'
import { incidentMarkdown } from '../../incidents/markdown.ts'
import type { IncidentReader } from '../../incidents/reader.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Incidents } from './incidents.ts'

export type IncidentDependencies = Readonly<{ settings: Settings; loaded: () => Loaded; incidents: Incidents }>

/** Limits the samples that one request reads: those of 100 alerts that are active for 35 days, at an interval of 15 s. */
const samplesMax = 20_000_000

export function incidentsBackend(deps: IncidentDependencies, series: Pick<SeriesBackend, 'reserving' | 'samples'>): IncidentsBackend {
  const read = async <T>(request: IncidentRequest, work: (reader: IncidentReader) => Promise<T>): Promise<WithWarnings<T>> => {
    const samples = { select: sampleReader(series, request), gapMs: gapMsOf(deps) }
    const reader = await deps.incidents.reader({ scope: request.scope, samples })
    return { data: await work(reader), warnings: reader.warnings }
  }
  return {
    list: (request, filter, { limit, after }) => read(request, (reader) => reader.list(filter, limit, after)),
    summary: (request, filter, zone) => read(request, (reader) => reader.summary(filter, zone)),
    get: (request, id) => read(request, (reader) => reader.get(id)),
    markdown: (request, id, zone) =>
      read(request, async (reader) => {
        const incident = await reader.get(id)
        return incidentMarkdown(incident, zone, `${deps.settings.externalUrl}/incident?id=${incident.id}`)
      }),
  }
}

function sampleReader(
  series: Pick<SeriesBackend, 'reserving' | 'samples'>,
  { scope, cancellation }: IncidentRequest,
): SampleSource['select'] {
  const advice = 'shorten the range, or add matchers'
  let left = samplesMax
  return async (matchers, startMs, endMs) => {
    if (left <= 0) throw new PromhiveError('TOO_LARGE', `there are more than ${samplesMax}: ${advice}`)
    const query = { matchers, startMs, endMs, samplesMax: left, ...(scope !== null && { scope: scope.matchers }) }
    const found = await series.reserving(cancellation, advice, (reservation) => series.samples(query, reservation))
    for (const { times } of found) left -= times.length
    return found
  }
}

/** As in queries, a series ends after the lookback. But that must not split the alerts of a group with a long interval. */
function gapMsOf({ settings, loaded }: IncidentDependencies): number {
  const { config, groups } = loaded()
  const intervalMs = groups.reduce((most, group) => Math.max(most, group.intervalMs ?? 0), config.global.evaluationIntervalMs)
  return Math.max(settings.flags['query.lookback-delta'], 1.5 * intervalMs)
}
