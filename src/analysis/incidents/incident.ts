// What identifies an incident, and how two records of it are merged. Merging is commutative, associative and
// idempotent, so nodes that have got the same facts have the same record, in whichever order and however often these
// came.
//
// An incident is one alert from its start to its end. Its id consists of the hash of its labels and its start.
import {
  dataEndRow,
  detailsRow,
  eventRow,
  type IncidentDetails,
  type IncidentRecord,
  type IncidentStatus,
  type RecordedDataEnd,
  type RecordedDeployment,
  type RecordedEvent,
} from '../../../protocols/bus/incident-records.ts'
import { isRelated } from '../../../protocols/http/target-events.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import {
  compareLabels,
  compareText,
  labelsEqual,
  labelsKey,
  labelsToObject,
  type Labels,
} from '../../core/model/labels.ts'

/** A longer timeline keeps the first and the last half of this number. */
export const eventsMax = 100
const deploymentsMax = { related: 10, elsewhere: 3 }
const annotationCharactersMax = 4_096
const allAnnotationsCharactersMax = 16_384
/** No annotation is shortened to less than this. */
const sentenceCharacters = 200
const nameCharactersMax = 200

/** 16 hexadecimal digits. The hash is cryptographic, so that no tenant can write into the incidents of another. */
export const hashOfTexts = (texts: readonly string[]): string =>
  Buffer.from(sha256Hex(labelsKey(texts)), 'hex').toString('hex', 0, 8)

export const printIncidentId = (labelsHash: string, startMs: number): string => `${labelsHash}-${startMs.toString(36)}`

export function parseIncidentId(id: string): Readonly<{ labelsHash: string; startMs: number }> | null {
  const [, labelsHash, start] = /^([0-9a-f]{16})-(-?[0-9a-z]{1,10})$/.exec(id) ?? []
  return labelsHash === undefined ? null : { labelsHash, startMs: Number.parseInt(start!, 36) }
}

export const shortened = (text: string, charactersMax: number): string =>
  text.length <= charactersMax ? text : `${text.slice(0, charactersMax).toWellFormed()}…`

/** Shortens long annotations, and leaves out the last ones if there are too many. */
export function keptAnnotations(annotations: Labels): Labels {
  const kept: string[] = []
  // Names and texts alternate in the array
  const count = annotations.length / 2
  for (let i = 0, room = allAnnotationsCharactersMax; i < count && room > 0; i++) {
    const name = annotations[2 * i]!
    const text = annotations[2 * i + 1]!
    // The later annotations keep room for a sentence each
    const reserved = sentenceCharacters * (count - 1 - i)
    const charactersMax = Math.min(annotationCharactersMax, Math.max(sentenceCharacters, room - reserved))
    kept.push(shortened(name, nameCharactersMax), shortened(text, charactersMax))
    room -= kept.at(-2)!.length + kept.at(-1)!.length
  }
  return kept
}

/**
 * End reasons by precedence. If nodes end an incident at the same time, their statuses have the same version. The
 * reason that comes later here then wins, because its node knew more about the end.
 */
const endRanks = [undefined, 'unknown', 'expired', 'resolved', 'duplicate'] as const

/** The greater status wins a merge: by version, then by the reason of its end, then the one with the earlier end. */
function compareStatuses(a: IncidentStatus, b: IncidentStatus): number {
  return (
    a.version - b.version ||
    endRanks.indexOf(a.end?.reason) - endRanks.indexOf(b.end?.reason) ||
    (b.end?.atMs ?? 0) - (a.end?.atMs ?? 0) ||
    compareText(a.ruleKey, b.ruleKey)
  )
}

/** The higher rank wins. Comparing the encoded fields (a row) breaks a tie in the same way on all nodes. */
const compareDetails = (a: IncidentDetails, b: IncidentDetails): number =>
  a.rank - b.rank || compareText(JSON.stringify(detailsRow(a)), JSON.stringify(detailsRow(b)))

/** A data end says that an alert was resolved only because its series ended. That of the later resolution wins. */
const compareDataEnds = (a: RecordedDataEnd, b: RecordedDataEnd): number =>
  a.endMs - b.endMs || compareText(JSON.stringify(dataEndRow(a)), JSON.stringify(dataEndRow(b)))

const greater = <T>(a: T, b: T, compare: (a: T, b: T) => number): T => (compare(a, b) >= 0 ? a : b)

/** Removes duplicates, and sorts by time. */
function mergeEvents(all: readonly RecordedEvent[]): RecordedEvent[] {
  const byText = new Map(all.map((event) => [JSON.stringify(eventRow(event)), event]))
  return [...byText]
    .sort(([aText, a], [bText, b]) => a.atMs - b.atMs || compareText(aText, bText))
    .map(([, event]) => event)
}

/**
 * Keeps the deployments nearest to the incident's start, with separate limits for related targets and for others. A
 * deployment is a change of a target's version.
 */
function mergeDeployments(
  all: readonly RecordedDeployment[],
  { labels, startMs }: IncidentRecord,
): RecordedDeployment[] {
  const alert = labelsToObject(labels)
  const nearest = [...new Map(all.map((one) => [JSON.stringify([one.atMs, one.text, one.labels]), one]))]
    .sort(
      ([aText, a], [bText, b]) => Math.abs(a.atMs - startMs) - Math.abs(b.atMs - startMs) || compareText(aText, bText),
    )
    .map(([, one]) => one)

  const room = { ...deploymentsMax }
  const kept: RecordedDeployment[] = []
  for (const one of nearest)
    if (room[isRelated(labelsToObject(one.labels), alert) ? 'related' : 'elsewhere']-- > 0) kept.push(one)
  return kept.sort((a, b) => a.atMs - b.atMs)
}

/** Both must have the same labels and start. The events of either may be in any order. */
export function mergeIncidents(a: IncidentRecord, b: IncidentRecord): IncidentRecord {
  const events = mergeEvents([...a.events, ...b.events])
  const deployments = [...(a.deployments ?? []), ...(b.deployments ?? [])]
  const dataEnd = a.dataEnd && b.dataEnd ? greater(a.dataEnd, b.dataEnd, compareDataEnds) : (a.dataEnd ?? b.dataEnd)
  // Remove the excess events from the middle
  const dropped = events.splice(eventsMax / 2, Math.max(0, events.length - eventsMax))
  return {
    labels: a.labels,
    startMs: a.startMs,
    source: greater(a.source, b.source, compareText),
    tenant: greater(a.tenant, b.tenant, compareText),
    firedMs: a.firedMs === null ? b.firedMs : Math.min(a.firedMs, b.firedMs ?? Infinity),
    status: greater(a.status, b.status, compareStatuses),
    details: greater(a.details, b.details, compareDetails),
    addedLabels: greater(a.addedLabels, b.addedLabels, compareLabels),
    events,
    isShortened: a.isShortened || b.isShortened || dropped.length > 0,
    ...(deployments.length > 0 && { deployments: mergeDeployments(deployments, a) }),
    ...(dataEnd !== undefined && { dataEnd }),
  }
}

export const isPage = (event: RecordedEvent): event is Extract<RecordedEvent, { kind: 'notified' }> =>
  event.kind === 'notified' && event.status === 'firing' && event.outcome === 'sent'

/** The receivers that were notified while the alert fired, sorted. */
export const receiversOf = ({ events }: IncidentRecord): string[] =>
  [...new Set(events.filter(isPage).map(({ receiver }) => receiver))].sort(compareText)

/** The receivers for which every notification of the firing alert has failed, sorted. */
export function failedReceiversOf(record: IncidentRecord): string[] {
  const tried = record.events.flatMap((one) => (one.kind === 'notified' && one.status === 'firing' ? one.receiver : []))
  return [...new Set(tried).difference(new Set(receiversOf(record)))].sort(compareText)
}

/** Whether two events report the same inhibition or mute intervals. Each node records these at a time of its own. */
export function hasSameCause(a: RecordedEvent, b: RecordedEvent): boolean {
  if (a.kind === 'inhibited' && b.kind === 'inhibited') return labelsEqual(a.by, b.by)
  return a.kind === 'muted' && b.kind === 'muted' && labelsEqual(a.intervals, b.intervals)
}
