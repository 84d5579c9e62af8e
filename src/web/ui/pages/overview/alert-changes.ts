// The beginnings and ends of incidents, as entries in the overview's list of changes.
//
// An incident is one occurrence of an alert. `dataEnd` is set if it ended only because its data did.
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
const togetherMs = 120_000

type Event = Readonly<{ atMs: number; isEnd: boolean; incident: ListedIncident }>

export function alertChanges(incidents: readonly ListedIncident[], range: Range): Change[] {
  // An event for the firing and one for the end, if they are in the range. An incident that never fired has neither
  const events = incidents
    .flatMap((incident): Event[] =>
      [incident.firedMs, incident.firedMs === null ? null : incident.endMs].flatMap((atMs, i) =>
        atMs !== null && atMs >= range.startMs && atMs <= range.endMs ? [{ atMs, isEnd: i === 1, incident }] : [],
      ),
    )
    .sort((a, b) => b.atMs - a.atMs)
  const kinds = Map.groupBy(
    events,
    ({ isEnd, incident }) => `${isEnd ? stateOf(incident).word : 'fired'} ${incident.labels['alertname']}`,
  )
  return [...kinds.values()].flatMap((some) => bursts(some).map((group) => changeOf(group, range)))
}

/** Groups events that are close in time. @param events the latest first. */
export function bursts<T extends Readonly<{ atMs: number }>>(events: readonly T[]): T[][] {
  const groups: T[][] = []
  for (const event of events) {
    const group = groups.at(-1)
    if (group !== undefined && group[0]!.atMs - event.atMs <= togetherMs) group.push(event)
    else groups.push([event])
  }
  return groups
}

function changeOf(group: readonly Event[], range: Range): Change {
  const { atMs, isEnd, incident } = group[0]!
  const { id, labels, firedMs, dataEnd } = incident
  const subject = labels['alertname'] ?? 'An alert'
  const kind = !isEnd
    ? ({ level: levelOf(labels), text: 'started firing' } as const)
    : { level: stateOf(incident).of, text: dataEnd === undefined ? stateOf(incident).word : 'ended for lack of data' }
  if (group.length > 1) {
    const link = listLink({ search: `alertname=${JSON.stringify(subject)}`, ...rangeParameters(range) })
    return { atMs, subject, ...kind, detail: `${countText(group.length)} alerts`, link }
  }
  const others = Object.entries(labels).flatMap(([name, value]) =>
    name === 'alertname' || name === 'severity' ? [] : [value],
  )
  const where = labels['instance'] ?? others.join(', ')
  const detail = [where, isEnd ? `after ${roughly(atMs - firedMs!)}` : ''].filter((part) => part !== '').join(' · ')
  return { atMs, subject, ...kind, detail, link: incidentLink(id) }
}
