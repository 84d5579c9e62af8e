// The beginnings and ends of incidents, as entries in the overview's list of changes.
import type { ListedIncident } from '../../../../../protocols/http/incidents.ts'
import { levelOf } from '../../alerts/severity.ts'
import type { StateKind } from '../../design/state.tsx'
import { incidentLink, listLink, stateOf, type Range } from '../../incidents/incident-text.ts'
import { rangeParameters } from '../../incidents/ranges.ts'
import { countText, roughly } from '../../text.ts'

/** One entry of the list. `subject` and `text` form a sentence, such as "DiskFull started firing". */
export type Change = Readonly<{
  atMs: number
  level: StateKind
  subject: string
  text: string
  detail: string
  link: string
}>

/** Events of the same kind within this time are one entry, because one cause often produces many. */
const burstWindowMs = 120_000

type Event = Readonly<{ atMs: number; isEnd: boolean; incident: ListedIncident }>

export function alertChanges(incidents: readonly ListedIncident[], range: Range): Change[] {
  const events = incidents
    .flatMap(eventsOf)
    .filter(({ atMs }) => atMs >= range.startMs && atMs <= range.endMs)
    .sort((a, b) => b.atMs - a.atMs)
  const eventsByKind = Map.groupBy(
    events,
    ({ isEnd, incident }) => `${isEnd ? stateOf(incident).word : 'fired'} ${incident.labels['alertname']}`,
  )
  return [...eventsByKind.values()].flatMap((sameKind) => bursts(sameKind).map((group) => changeOf(group, range)))
}

/** An event for the firing and one for the end. An incident that never fired has neither. */
function eventsOf(incident: ListedIncident): Event[] {
  const { firedMs, endMs } = incident
  if (firedMs === null) return []

  const firing = { atMs: firedMs, isEnd: false, incident }
  return endMs === null ? [firing] : [firing, { atMs: endMs, isEnd: true, incident }]
}

/**
 * Groups events that are close in time.
 * @param events the latest first.
 */
export function bursts<T extends Readonly<{ atMs: number }>>(events: readonly T[]): T[][] {
  const groups: T[][] = []
  for (const event of events) {
    const group = groups.at(-1)
    if (group !== undefined && group[0]!.atMs - event.atMs <= burstWindowMs) group.push(event)
    else groups.push([event])
  }
  return groups
}

function changeOf(group: readonly Event[], range: Range): Change {
  const { atMs, isEnd, incident } = group[0]!
  const { id, labels, firedMs } = incident
  const subject = labels['alertname'] ?? 'An alert'
  const description = isEnd ? describeEnd(incident) : { level: levelOf(labels), text: 'started firing' }
  if (group.length > 1) {
    const link = listLink({ search: `alertname=${JSON.stringify(subject)}`, ...rangeParameters(range) })
    return { atMs, subject, ...description, detail: `${countText(group.length)} alerts`, link }
  }

  const otherLabelValues = Object.entries(labels).flatMap(([name, value]) =>
    name === 'alertname' || name === 'severity' ? [] : [value],
  )
  const where = labels['instance'] ?? otherLabelValues.join(', ')
  const detail = [where, isEnd ? `after ${roughly(atMs - firedMs!)}` : ''].filter((part) => part !== '').join(' · ')
  return { atMs, subject, ...description, detail, link: incidentLink(id) }
}

function describeEnd(incident: ListedIncident): Pick<Change, 'level' | 'text'> {
  const { of: level, word } = stateOf(incident)
  return { level, text: word === 'data ended' ? 'ended for lack of data' : word }
}
