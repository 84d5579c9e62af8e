// Links to incidents, and their states and times in words.
import { isRemoval, type Format } from '../../../../protocols/http/incident-text.ts'
import { incidentsPath, type ListedIncident } from '../../../../protocols/http/incidents.ts'
import { isInformational, levelOf } from '../alerts/severity.ts'
import { nowMs } from '../server/clock.ts'
import { capitalized, chosenZone, durationText, seriesText, timeText, type LabelSet } from '../text.ts'

export type Range = Readonly<{ startMs: number; endMs: number }>

/** The path of the incidents API without its leading slash, so that it works behind any prefix. */
export const incidentsApi = incidentsPath.slice(1)

export const incidentLink = (id: string): string => `incident?${new URLSearchParams({ id }).toString()}`
export const listLink = (parameters: Readonly<Record<string, string>>): string =>
  `incidents?${new URLSearchParams(parameters).toString()}`

/** A range as parameters of the API. */
export const inSeconds = ({ startMs, endMs }: Range) => ({ start: String(startMs / 1000), end: String(endMs / 1000) })

/** `03:02:15`, with month and day if the date differs from that of `dayMs`. */
export function exactClock(ms: number, dayMs = nowMs()): string {
  const text = timeText(ms)
  const day = timeText(dayMs).slice(0, 'YYYY-MM-DD'.length)
  const omitted = text.startsWith(day) ? 'YYYY-MM-DD ' : 'YYYY-'
  return text.slice(omitted.length)
}

/** A duration, rounded to whole seconds like the start and end times that are shown beside it. */
export const lengthText = (ms: number): string => (ms < 500 ? '0 s' : durationText(Math.round(ms / 1000) * 1000))

/** How long the incident has fired or, if it never did, has been pending. */
export function lengthOf(incident: ListedIncident, now: number): string {
  const length = lengthText((incident.endMs ?? now) - shownStartMs(incident))
  return incident.endReason === 'unknown' ? `about ${length}` : length
}

/** Lists show when an incident fired or, if it never did, when it became pending. */
const shownStartMs = ({ firedMs, startMs }: ListedIncident): number => firedMs ?? startMs

function stateRank({ state }: ListedIncident): number {
  if (state === 'firing') return 0
  return state === 'pending' ? 1 : 2
}

/**
 * Firing incidents, then pending ones, then those that have ended; each by the start that a list shows, the latest
 * first.
 */
export const activeFirst = (incidents: readonly ListedIncident[]): readonly ListedIncident[] =>
  incidents.toSorted((a, b) => stateRank(a) - stateRank(b) || shownStartMs(b) - shownStartMs(a))

/**
 * The colour (`of`) and the text of an incident's badge. `cleared` means that it ended while it was pending, and
 * `dataEnd` that it ended only because its data did.
 */
export function stateOf({ state, endReason, dataEnd, labels }: ListedIncident) {
  if (state === 'firing') return { of: levelOf(labels), word: 'firing' } as const
  if (state === 'pending') return { of: 'waiting', word: 'pending' } as const
  if (state === 'cleared') return { of: 'off', word: 'never fired' } as const
  if (isRemoval(dataEnd)) return { of: 'off', word: 'removed' } as const
  if (dataEnd !== undefined) return { of: 'warning', word: 'data ended' } as const
  if (endReason !== 'resolved') return { of: 'off', word: 'ended' } as const
  // The end of an informational alert need not be good news: a heartbeat such as `Watchdog` ends when something fails
  return { of: isInformational(labels) ? 'off' : 'good', word: 'resolved' } as const
}

/** Names the end of a silence or an acknowledgement if the incident has outlasted it. */
function mutedText(text: string, untilMs: number | undefined, { endMs }: ListedIncident, now: number): string {
  const hasEndedFirst = untilMs !== undefined && untilMs < (endMs ?? now)
  return hasEndedFirst ? `Was ${text} until ${exactClock(untilMs, now)}` : capitalized(text)
}

/** '' if it was never silenced. */
export const silencedText = (incident: ListedIncident, now: number): string =>
  incident.wasSilenced ? mutedText('silenced', incident.silencedUntilMs, incident, now) : ''

/** '' if nobody acknowledged it. The name is empty if the user may not see it. */
export function acknowledgedText(incident: ListedIncident, now: number): string {
  const { acknowledgedBy: name, acknowledgedUntilMs } = incident
  if (name === null) return ''
  return mutedText(name === '' ? 'acknowledged' : `acknowledged by ${name}`, acknowledgedUntilMs, incident, now)
}

export const hasLabels = (labels: LabelSet, wanted: LabelSet): boolean =>
  Object.entries(wanted).every(([name, value]) => labels[name] === value)
export const areSameLabels = (a: LabelSet, b: LabelSet): boolean => hasLabels(a, b) && hasLabels(b, a)

/** The formats for the sentences about an incident, with the caller's format for times. */
export const formatWith = (time: Format['time']): Format => ({
  time,
  duration: lengthText,
  labels: (labels) => seriesText(labels),
})

/** The zone of all shown times, such as `Europe/Berlin`. */
export const zoneName = (): string => chosenZone() ?? new Intl.DateTimeFormat().resolvedOptions().timeZone
