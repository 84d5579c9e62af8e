// Loads what else happened around an incident: events of targets, such as restarts, annotations, and other alerts.
//
// The subject is that incident. An event is related to it if it concerns the same machine or pod; if the alert names
// neither, the same namespace or job.
import type { Annotation } from '../../../../protocols/http/dashboards/annotations.ts'
import { isRemoval } from '../../../../protocols/http/incident-text.ts'
import type { IncidentList, ListedIncident } from '../../../../protocols/http/incidents.ts'
import type { SeriesData } from '../../../../protocols/http/prometheus-responses.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { minuteMs } from '../../../core/base/time/units.ts'
import { escapedRegex } from '../alerts/matchers.ts'
import { annotationsApi, annotationsWithin, annotationText } from '../graphs/posted-annotations.ts'
import { callApi, gapsIn, type Parameters } from '../server/api.ts'
import { nowMs } from '../server/clock.ts'
import { useGaps, useLoad, type Loaded } from '../server/load.ts'
import { countText, seriesText, type LabelSet } from '../text.ts'
import { incidentsApi, exactClock, incidentLink, inSeconds, listLink, type Range } from './incident-text.ts'
import { rangeParameters } from './ranges.ts'
import {
  changedTargetsQuery,
  eventMetrics,
  isRelated,
  targetEvents,
  type NearbyEvent,
} from '../../../../protocols/http/targets/target-events.ts'

/** Both lists have the oldest event first. `notes` say what was left out, and `gaps` are the server's warnings. */
export type Nearby = Readonly<{
  related: readonly NearbyEvent[]
  elsewhere: readonly NearbyEvent[]
  notes: readonly string[]
  gaps: readonly string[]
}>

const rangeMsMin = 1_000
/** These bound the samples that a page reads. */
const targetsMax = 25
const alertsMax = 500
/** More alerts with the same name are one line, because a failed machine causes many. */
const sameNameMax = 3

type Subject = Readonly<{ id: string; labels: LabelSet }>

/** Refreshes until the ranges have passed. */
export function useNearby(subject: Subject, ranges: readonly Range[], now: number): Loaded<Nearby> {
  const load = async (signal: AbortSignal): Promise<Nearby> => {
    const parts = await Promise.all(ranges.map((range) => loadRange(subject, range, signal)))
    const events = parts.flatMap((part) => part.events).sort((a, b) => a.atMs - b.atMs)
    return {
      related: events.filter(({ labels }) => isRelated(labels, subject.labels)),
      elsewhere: events.filter(({ labels }) => !isRelated(labels, subject.labels)),
      notes: parts.flatMap(({ notes }) => notes),
      gaps: parts.flatMap(({ gaps }) => gaps),
    }
  }

  // A change of the tick loads again. It stops changing a minute after the ranges end
  const tick = JSON.stringify(ranges.map(({ endMs }) => Math.min(now, endMs + minuteMs)))
  const loaded = useLoad(JSON.stringify(subject), load, { tick })
  useGaps(loaded.answer?.gaps)
  return loaded
}

async function loadRange(subject: Subject, requestedRange: Range, signal: AbortSignal) {
  // Cuts off the future, in which all series would seem to have ended
  const { startMs } = requestedRange
  const pastEndMs = Math.min(requestedRange.endMs, nowMs())
  const range = { startMs, endMs: Math.max(startMs + rangeMsMin, pastEndMs) }

  const warnings: string[] = []
  const request = async <T>(path: string, parameters: Parameters): Promise<T> => {
    const response = await callApi<T>(path, parameters, signal)
    for (const text of response.warnings) warnings.push(text)
    return response.data
  }
  const query = async (text: string) =>
    (await request<SeriesData>('api/v1/query', { query: text, time: inSeconds(range).end })).result

  // The query only finds which targets had events. The events themselves come from their raw samples, below
  const [changedTargets, list, annotations] = await Promise.all([
    query(changedTargetsQuery(range)),
    request<IncidentList>(incidentsApi, { ...inSeconds(range), limit: String(alertsMax) }),
    request<readonly Annotation[]>(annotationsApi, annotationsWithin(range)),
  ])

  // Reads the samples of the closest targets only: related ones first, then those of the same job
  const rank = (labels: LabelSet): number => {
    if (isRelated(labels, subject.labels)) return 0
    return labels['job'] === subject.labels['job'] ? 1 : 2
  }
  const targets = changedTargets.map(({ metric }) => metric).sort((a, b) => rank(a) - rank(b))
  const closestTargets = targets.slice(0, targetsMax)
  const matcherFor = (name: string): string => {
    const values = new Set(closestTargets.map((labels) => escapedRegex(labels[name] ?? '')))
    return `${name}=~${JSON.stringify([...values].join('|'))}`
  }
  const span = `${Math.ceil((range.endMs - range.startMs) / 1000)}s`
  const series =
    targets.length === 0
      ? []
      : await query(`{__name__=~"${eventMetrics}", ${matcherFor('job')}, ${matcherFor('instance')}}[${span}]`)

  const notes: string[] = []
  if (targets.length > targetsMax)
    notes.push(`${countText(targets.length)} targets had events; those of ${targetsMax} are listed.`)
  // The list has the newest incidents first. If it has a next page, older ones are missing
  const oldestListedMs = list.next === null ? -Infinity : list.incidents.at(-1)!.startMs
  if (oldestListedMs > range.startMs)
    notes.push(`Other alerts are listed only from ${exactClock(oldestListedMs)}: there were too many.`)

  const events = [
    ...targetEvents(series, range),
    ...annotationEvents(annotations, subject, range),
    ...alertEvents(list.incidents, subject, range),
  ]
  return { events, notes, gaps: gapsIn(warnings) }
}

/** An annotation has no labels that say what it concerns, so it counts as related. */
const annotationEvents = (annotations: readonly Annotation[], { labels }: Subject, range: Range): NearbyEvent[] =>
  annotations.map((annotation) => {
    const event = { labels, level: 'off', kind: 'deployed' } as const
    const text = annotationText(annotation)
    const hasOnlyEnded = annotation.time < range.startMs && annotation.timeEnd <= range.endMs
    return hasOnlyEnded
      ? { ...event, atMs: annotation.timeEnd, text: `End of: ${text}` }
      : { ...event, atMs: annotation.time, text }
  })

const verbs = { pending: 'became pending', fired: 'started firing', ended: 'was resolved' }

/**
 * The name of another alert, with the labels that differ from the subject's. The severity is shown only if the alert
 * has the subject's name.
 */
function alertText(labels: LabelSet, subject: Subject): string {
  const name = labels['alertname'] ?? ''
  const omittedLabels = new Set(Object.keys(labels).filter((label) => labels[label] === subject.labels[label]))
  omittedLabels.add('alertname')
  if (name !== subject.labels['alertname']) omittedLabels.add('severity')

  const selector = seriesText(labels, omittedLabels)
  return (selector === '{}' ? name : `${name} ${selector}`).trim()
}

/** The beginnings and resolutions of other alerts in the range. Many alerts of one name become a single event. */
function alertEvents(incidents: readonly ListedIncident[], subject: Subject, range: Range): NearbyEvent[] {
  const isInRange = (ms: number | null): ms is number => ms !== null && ms >= range.startMs && ms <= range.endMs
  /** When the alert fired, if that is within the range. Otherwise, when it became pending. */
  const beginMsOf = ({ firedMs, startMs }: ListedIncident): number => (isInRange(firedMs) ? firedMs : startMs)

  const others = incidents.filter(({ id }) => id !== subject.id)
  const groups = Map.groupBy(others, ({ labels }) =>
    JSON.stringify([labels['alertname'], isRelated(labels, subject.labels)]),
  )
  return [...groups.values()].flatMap((sameName): NearbyEvent[] => {
    const { labels } = sameName[0]!
    const name = labels['alertname'] ?? ''
    const begun = sameName.filter((incident) => isInRange(beginMsOf(incident)))
    if (begun.length > sameNameMax) {
      const link = listLink({ search: `alertname=${JSON.stringify(name)}`, ...rangeParameters(range) })
      return [
        {
          atMs: smallest(begun.map(beginMsOf)),
          text: `${name}: the first of ${begun.length} alerts began`,
          labels,
          level: 'bad',
          kind: 'fired',
          link,
        },
      ]
    }

    const ended = sameName.filter(({ endMs, endReason }) => isInRange(endMs) && endReason === 'resolved')
    const eventFor = (incident: ListedIncident, atMs: number, kind: keyof typeof verbs): NearbyEvent => {
      const text = alertText(incident.labels, subject)
      const link = incidentLink(incident.id)
      if (kind === 'ended' && incident.dataEnd !== undefined) {
        const reason = isRemoval(incident.dataEnd) ? 'by a removal' : 'for lack of data'
        return { atMs, text: `${text} ended ${reason}`, labels: incident.labels, level: 'off', link }
      }
      return {
        atMs,
        text: `${text} ${verbs[kind]}`,
        labels: incident.labels,
        level: kind === 'ended' ? 'good' : 'bad',
        kind,
        link,
      }
    }
    return [
      ...begun.map((incident) =>
        eventFor(incident, beginMsOf(incident), isInRange(incident.firedMs) ? 'fired' : 'pending'),
      ),
      ...(ended.length > sameNameMax ? [] : ended.map((incident) => eventFor(incident, incident.endMs!, 'ended'))),
    ]
  })
}
