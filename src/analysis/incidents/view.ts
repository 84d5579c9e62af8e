// Turns a record into what the API shows, without what the scope of the request may not see.
//
// The record is that of an incident: one alert from its start to its end. A scope has the matchers that restrict a
// tenant; null sees everything. An incident is `cleared` if it ended without having fired.
import type { IncidentRecord, RecordedEvent } from '../../../protocols/bus/incident-records.ts'
import type {
  DataEnd,
  Incident,
  IncidentEvent,
  IncidentState,
  ListedIncident,
} from '../../../protocols/http/incidents.ts'
import { isRelated } from '../../../protocols/http/targets/target-events.ts'
import { largest } from '../../core/base/extremes.ts'
import { labelsToObject } from '../../core/model/labels.ts'
import type { Scope } from '../../core/model/scope.ts'
import { failedReceiversOf, hashOfTexts, hasSameCause, isPage, printIncidentId, receiversOf } from './incident.ts'

type SilenceEvent = Extract<RecordedEvent, { silenceId: string }>

export function stateOf({ firedMs, endMs }: Readonly<{ firedMs: number | null; endMs: number | null }>): IncidentState {
  if (endMs === null) return firedMs === null ? 'pending' : 'firing'
  return firedMs === null ? 'cleared' : 'resolved'
}

export function listedIncident(record: IncidentRecord, scope: Scope | null): ListedIncident {
  const { labels, source, firedMs, status, details, events } = record
  const startMs = Math.min(record.startMs, firedMs ?? Infinity)
  // If the clock was set back, the recorded end may be before the firing or the start
  const endMs = status.end === null ? null : Math.max(status.end.atMs, firedMs ?? startMs)
  const endReason = status.end?.reason ?? null
  const acknowledged = events.findLast((event): event is SilenceEvent => event.kind === 'acknowledged')
  const dataEnd = dataEndOf(record, scope)
  const failedReceivers = failedReceiversOf(record)
  const silencedUntilMs = lastEndMs(events, 'silenced')
  const acknowledgedUntilMs = lastEndMs(events, 'acknowledged')

  return {
    id: printIncidentId(hashOfTexts(labels), record.startMs),
    source,
    state: stateOf({ firedMs, endMs }),
    labels: labelsToObject(labels),
    addedLabels: labelsToObject(record.addedLabels),
    annotations: labelsToObject(details.annotations),
    startMs,
    firedMs,
    endMs,
    // `duplicate` marks an incident that two nodes began for one alert. The API has no such reason.
    endReason: endReason === 'duplicate' ? 'unknown' : endReason,
    ...(dataEnd !== null && { dataEnd }),
    receivers: receiversOf(record),
    notifications: events.filter(isPage).length,
    ...(failedReceivers.length > 0 && { failedReceivers }),
    acknowledgedBy: acknowledged === undefined ? null : visibleTexts(acknowledged, scope).name,
    wasSilenced: events.some(({ kind }) => kind === 'silenced'),
    ...(silencedUntilMs !== null && { silencedUntilMs }),
    ...(acknowledgedUntilMs !== null && { acknowledgedUntilMs }),
  }
}

/** The record has an event for each version of a silence. Returns these by silence. */
const versionsBySilence = (events: readonly RecordedEvent[]): Map<string, SilenceEvent[]> =>
  Map.groupBy(
    events.filter((event) => 'silenceId' in event),
    ({ silenceId }) => silenceId,
  )

const lastVersion = (versions: readonly SilenceEvent[]): SilenceEvent =>
  versions.reduce((a, b) => (b.updatedMs > a.updatedMs ? b : a))

/** The latest end of the silences of a kind; null if there are none. */
function lastEndMs(events: readonly RecordedEvent[], kind: SilenceEvent['kind']): number | null {
  const silences = Array.from(versionsBySilence(events).values(), lastVersion).filter((last) => last.kind === kind)
  return silences.length === 0 ? null : largest(silences.map(({ untilMs }) => untilMs))
}

/**
 * The lost target, if the alert was resolved only because its series ended. Null otherwise, or if the target is outside
 * the request's scope. A finding about an earlier resolution of a reopened incident does not count.
 */
function dataEndOf({ dataEnd, status: { end } }: IncidentRecord, scope: Scope | null): DataEnd | null {
  if (dataEnd === undefined || end?.reason !== 'resolved' || end.atMs !== dataEnd.endMs) return null
  const { cause, target, hasOtherTargets } = dataEnd
  return scope?.includes(target) === false ? null : { cause, target: labelsToObject(target), hasOtherTargets }
}

/** Adds the details to the listed fields: the rule, the timeline, and the version changes around it (deployments). */
export function wholeIncident(record: IncidentRecord, scope: Scope | null, nowMs: number): Incident {
  const listed = listedIncident(record, scope)
  const { startMs, firedMs, endMs, endReason, dataEnd } = listed
  const { rule, generatorUrl } = record.details

  const stateChanges: IncidentEvent[] = []
  if (firedMs === null || firedMs > startMs) stateChanges.push({ kind: 'pending', atMs: startMs })
  if (firedMs !== null) stateChanges.push({ kind: 'fired', atMs: firedMs })
  if (endMs !== null) stateChanges.push({ kind: 'ended', atMs: endMs, reason: endReason!, ...(dataEnd && { dataEnd }) })

  // Each node records the same inhibition or mute at a time of its own, so only the first is shown
  const isFirstOfCause = (event: RecordedEvent, i: number): boolean =>
    !record.events.slice(0, i).some((earlier) => hasSameCause(earlier, event))
  // A resolved alert stays in its group until the next flush. Its mute at that time is no event of the incident
  const isMuteAfterEnd = ({ kind, atMs }: RecordedEvent): boolean =>
    (kind === 'muted' || kind === 'inhibited') && atMs > (endMs ?? Infinity)
  const timeline = [
    ...stateChanges,
    ...silenceEvents(record.events, scope, endMs ?? nowMs),
    ...record.events
      .filter((event, i) => isFirstOfCause(event, i) && !isMuteAfterEnd(event))
      .flatMap((event) => timelineEvents(event, scope)),
  ]

  return {
    ...listed,
    rule: rule && { expr: rule.expr, forMs: rule.forMs, group: rule.group, file: rule.file },
    value: rule?.value ?? null,
    generatorUrl,
    timeline: timeline.sort((a, b) => a.atMs - b.atMs),
    isTimelineShortened: record.isShortened,
    deployments: (record.deployments ?? [])
      .filter(({ labels }) => scope?.includes(labels) !== false)
      .map(({ atMs, text, labels }) => ({ atMs, text, isRelated: isRelated(labelsToObject(labels), listed.labels) })),
  }
}

/** Converts a recorded event for the timeline. Returns nothing for a silence, which `silenceEvents` converts. */
function timelineEvents(event: RecordedEvent, scope: Scope | null): IncidentEvent[] {
  const { kind, atMs } = event
  if (kind === 'muted') return [{ kind, atMs, intervals: event.intervals }]
  if (kind === 'inhibited') {
    const isSourceHidden = scope?.includes(event.by) === false
    return [{ kind, atMs, by: isSourceHidden ? {} : labelsToObject(event.by) }]
  }
  if (kind !== 'notified') return []

  const { receiver, integration, status, outcome, reason, alerts } = event
  // A tenant does not see the error of a notification with several alerts, which may quote another tenant's alert
  const error = scope === null || alerts === 1 ? event.error : ''
  // A notification that was sent has an error if a plain text had to replace the configured message
  const successDetail = error === '' ? reason : `${reason}, as plain text after: ${error}`
  const detail = outcome === 'failed' ? error : successDetail
  return [{ kind, atMs, receiver, integration, status, outcome, detail, reason, error }]
}

/**
 * The timeline events for silences.
 * `timelineEndMs` is the end of the incident, or the present if it is active.
 */
function silenceEvents(events: readonly RecordedEvent[], scope: Scope | null, timelineEndMs: number): IncidentEvent[] {
  return [...versionsBySilence(events)].flatMap(([silenceId, versions]): IncidentEvent[] => {
    const last = lastVersion(versions)
    const { atMs } = versions[0]!
    const { untilMs } = last
    const { name, note } = visibleTexts(last, scope)

    const begin: IncidentEvent =
      last.kind === 'silenced'
        ? { kind: 'silenced', atMs, silenceId, createdBy: name, comment: note, untilMs }
        : { kind: 'acknowledged', atMs, silenceId, name, note, untilMs }
    return untilMs < timelineEndMs ? [begin, { kind: 'unsilenced', atMs: untilMs, silenceId }] : [begin]
  })
}

/**
 * As in the API of silences, a tenant sees the author and the comment only of silences that name that tenant. `named`
 * has the labels for which the silence lists values.
 */
function visibleTexts(
  { name, note, named }: SilenceEvent,
  scope: Scope | null,
): Readonly<{ name: string; note: string }> {
  const namesTenant = (scope?.matchers ?? []).every((matcher) => named.includes(matcher.name))
  return namesTenant ? { name, note } : { name: '', note: '' }
}
