// Encodes incidents, for the file `incidents/records` and for messages between nodes. An incident is the history of one
// alert from its start to its end. In JSON it is an array (a row) without field names. The file and the messages are
// sequences of frames:
//
//   length of the rest <varint, padded to 4b> │ magic FF 'P' 'I' '1' <4b> │ CRC-32C of the body <4b, LE> │ body: JSON
//
// No UTF-8 text has the byte FF, so a reader finds the next frame after damage. Equal records have equal bytes, so
// nodes compare checksums.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import type { DataEnd, EndReason } from '../http/incidents.ts'

/**
 * The reason `duplicate` means that two nodes began an incident for the same alert. `atMs` is then the start of the
 * surviving incident, which has the events of both.
 */
export type IncidentEnd = Readonly<{ reason: EndReason | 'duplicate'; atMs: number }>

export type IncidentStatus = Readonly<{
  /** Grows with each change, because an incident is reopened if its alert turns out to be active still. */
  version: number
  /** Names the rule that will end the incident; '' if the embedded Alertmanager will. */
  ruleKey: string
  /** Null while the incident lasts. */
  end: IncidentEnd | null
}>

/** The rank says where an incident's details come from. Details of a higher rank replace those of a lower one. */
export const detailRanks = { ofAlertmanager: 0, ofPendingAlert: 1, ofFiringAlert: 2 } as const

export type IncidentDetails = Readonly<{
  rank: number
  annotations: Labels
  generatorUrl: string
  rule: Readonly<{ expr: string; forMs: number; group: string; file: string; value: string }> | null
}>

/** One version of a silence. */
type SilenceFields = Readonly<{
  silenceId: string
  /** The silence's author. */
  name: string
  /** The silence's comment. */
  note: string
  untilMs: number
  updatedMs: number
  /**
   * The names of the alert's labels for which the silence lists explicit values. A tenant sees author and comment only
   * if its tenant label is among them.
   */
  named: readonly string[]
}>

export type RecordedEvent = Readonly<{ atMs: number }> &
  (
    | Readonly<{
        kind: 'notified'
        receiver: string
        integration: string
        status: 'firing' | 'resolved'
        outcome: 'sent' | 'failed'
        reason: string
        error: string
        /** The number of alerts in the notification. The error may quote any of them. */
        alerts: number
        /**
         * A checksum of the group's key. Several groups may notify a receiver of the same alert in the same
         * millisecond.
         */
        group: number
      }>
    | (Readonly<{ kind: 'silenced' | 'acknowledged' }> & SilenceFields)
    | Readonly<{ kind: 'inhibited'; by: Labels }>
    | Readonly<{ kind: 'muted'; intervals: readonly string[] }>
  )

/**
 * A change of a program's version around the incident. `labels` are those of the series that reports the version, and
 * decide which tenants see the change.
 */
export type RecordedDeployment = Readonly<{ atMs: number; text: string; labels: Labels }>

/**
 * Says that the alert resolved at `endMs` only because its series had no more samples, for example after its target
 * went down. If the incident is reopened, this says nothing about its later end.
 */
export type RecordedDataEnd = Readonly<{
  endMs: number
  cause: DataEnd['cause']
  target: Labels
  hasOtherTargets: boolean
}>

/** Its labels and its start identify an incident. src/analysis/incidents/incident.ts merges the other fields. */
export type IncidentRecord = Readonly<{
  labels: Labels
  startMs: number
  /** Whether the alert comes from a rule of this server, or was posted to its Alertmanager. */
  source: 'rule' | 'posted'
  /** Only decides whose share of the storage the incident uses. Who may see it depends on its labels. */
  tenant: string
  /** Null if the alert has not fired. */
  firedMs: number | null
  status: IncidentStatus
  details: IncidentDetails
  /** What external labels and alert relabelling have added or changed. */
  addedLabels: Labels
  /** Sorted and unique. */
  events: readonly RecordedEvent[]
  /** Whether events were dropped to limit the record's size. */
  isShortened: boolean
  /**
   * Missing if there are none. They are kept apart from `events`, because release 0.5 fails on an unknown kind of
   * event, but ignores further elements of a row.
   */
  deployments?: readonly RecordedDeployment[]
  /** Kept apart from `events` for the same reason. It is appended to the `StatusRow`, where release 0.8 ignores it. */
  dataEnd?: RecordedDataEnd
}>

/** From when on the incidents are complete. */
export type IncidentBounds = Readonly<{
  /** When the recording of incidents began. */
  beganMs: number
  /**
   * For each tenant or rule (a `group`): its incidents that ended up to `endMs` were evicted to save space
   * (src/analysis/incidents/eviction.ts).
   */
  floors: readonly (readonly [group: string, endMs: number])[]
}>

/**
 * Lets nodes find out where their incidents differ. Incidents fall into buckets by the first byte of the hash of their
 * labels, and `sums` has the sum of the checksums in each bucket. Incidents that ended before `sinceMs` are left out.
 */
export type IncidentDigest = Readonly<{ node: number; sinceMs: number; sums: readonly number[] }>
/**
 * Requests the incidents that the sender lacks in one bucket of a digest: those whose checksums are not in `known`,
 * unless they ended before `sinceMs`.
 */
export type IncidentPull = Readonly<{ bucket: number; sinceMs: number; known: readonly number[] }>

export type IncidentMessage =
  | Readonly<{ kind: 'incident'; record: IncidentRecord }>
  | (Readonly<{ kind: 'bounds' }> & IncidentBounds)
  | (Readonly<{ kind: 'digest' }> & IncidentDigest)
  | (Readonly<{ kind: 'pull' }> & IncidentPull)

const silenceFields = ['silenceId', 'name', 'note', 'untilMs', 'updatedMs', 'named']
/** The order in which an event's fields follow its time and kind in a row. */
const eventFields: Readonly<Record<RecordedEvent['kind'], readonly string[]>> = {
  notified: ['receiver', 'integration', 'status', 'outcome', 'reason', 'error', 'alerts', 'group'],
  silenced: silenceFields,
  acknowledged: silenceFields,
  inhibited: ['by'],
  muted: ['intervals'],
}

type EventRow = readonly [atMs: number, kind: RecordedEvent['kind'], ...fields: unknown[]]
type RuleRow = readonly [expr: string, forMs: number, group: string, file: string, value: string]
type DetailsRow = readonly [rank: number, annotations: Labels, generatorUrl: string, rule: RuleRow | null]
type DataEndRow = readonly [endMs: number, cause: DataEnd['cause'], target: Labels, hasOtherTargets: boolean]
type StatusRow = readonly [
  version: number,
  ruleKey: string,
  reason: IncidentEnd['reason'] | null,
  endMs: number,
  dataEnd?: DataEndRow,
]
type DeploymentRow = readonly [atMs: number, text: string, labels: Labels]
type IncidentRow = readonly [
  labels: Labels,
  startMs: number,
  source: IncidentRecord['source'],
  tenant: string,
  firedMs: number | null,
  status: StatusRow,
  details: DetailsRow,
  addedLabels: Labels,
  events: readonly EventRow[],
  isShortened: boolean,
  ...deployments: DeploymentRow[],
]

export function eventRow(event: RecordedEvent): EventRow {
  const values = eventFields[event.kind].map((field) => (event as Record<string, unknown>)[field])
  return [event.atMs, event.kind, ...values]
}

export function detailsRow({ rank, annotations, generatorUrl, rule }: IncidentDetails): DetailsRow {
  return [rank, annotations, generatorUrl, rule && [rule.expr, rule.forMs, rule.group, rule.file, rule.value]]
}

export function dataEndRow({ endMs, cause, target, hasOtherTargets }: RecordedDataEnd): DataEndRow {
  return [endMs, cause, target, hasOtherTargets]
}

function incidentRow({
  labels,
  startMs,
  source,
  tenant,
  firedMs,
  status,
  details,
  addedLabels,
  events,
  isShortened,
  deployments = [],
  dataEnd,
}: IncidentRecord): IncidentRow {
  const endReason = status.end?.reason ?? null
  const endMs = status.end?.atMs ?? 0 // Readers ignore it if there is no reason
  const statusFields = [status.version, status.ruleKey, endReason, endMs] as const
  const statusRow: StatusRow = dataEnd === undefined ? statusFields : [...statusFields, dataEndRow(dataEnd)]
  const deploymentRows = deployments.map((deployment): DeploymentRow => [
    deployment.atMs,
    deployment.text,
    deployment.labels,
  ])
  return [
    labels,
    startMs,
    source,
    tenant,
    firedMs,
    statusRow,
    detailsRow(details),
    addedLabels,
    events.map(eventRow),
    isShortened,
    ...deploymentRows,
  ]
}

function eventFromRow([atMs, kind, ...values]: EventRow): RecordedEvent {
  const event: Record<string, unknown> = { atMs, kind }
  eventFields[kind].forEach((field, i) => {
    event[field] = values[i]
  })
  return event as RecordedEvent
}

const deploymentFromRow = ([atMs, text, labels]: DeploymentRow): RecordedDeployment => ({ atMs, text, labels })

function dataEndFromRow([endMs, cause, target, hasOtherTargets]: DataEndRow): RecordedDataEnd {
  return { endMs, cause, target, hasOtherTargets }
}

function detailsFromRow([rank, annotations, generatorUrl, ruleRow]: DetailsRow): IncidentDetails {
  return { rank, annotations, generatorUrl, rule: ruleRow && ruleFromRow(ruleRow) }
}

function ruleFromRow([expr, forMs, group, file, value]: RuleRow): IncidentDetails['rule'] {
  return { expr, forMs, group, file, value }
}

function incidentFromRow([
  labels,
  startMs,
  source,
  tenant,
  firedMs,
  statusRow,
  storedDetails,
  addedLabels,
  events,
  isShortened,
  ...deploymentRows
]: IncidentRow): IncidentRecord {
  const [version, ruleKey, reason, atMs, dataEnd] = statusRow
  const status = { version, ruleKey, end: reason && { reason, atMs } }
  const details = detailsFromRow(storedDetails)
  const record = {
    labels,
    startMs,
    source,
    tenant,
    firedMs,
    status,
    details,
    addedLabels,
    events: events.map(eventFromRow),
    isShortened,
    ...(dataEnd !== undefined && { dataEnd: dataEndFromRow(dataEnd) }),
  }
  return deploymentRows.length === 0 ? record : { ...record, deployments: deploymentRows.map(deploymentFromRow) }
}

const magic = Buffer.from([0xff, 0x50, 0x49, 0x31])
const lengthBytes = 4
const checksumOffset = 8
const headerBytes = 12
/** A longer frame is treated as damage. */
export const frameBytesMax = 2 << 20

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

export function encodeFrame(message: IncidentMessage): Uint8Array {
  const body = utf8Bytes(JSON.stringify(message.kind === 'incident' ? incidentRow(message.record) : message))
  const frame = Buffer.alloc(headerBytes + body.length)
  // The padded varint: seven bits in each byte, and the continuation bit in all but the last
  const lengthOfRest = frame.length - lengthBytes
  for (let i = 0; i < lengthBytes; i++) {
    const continuationBit = i < lengthBytes - 1 ? 0x80 : 0
    frame[i] = ((lengthOfRest >> (7 * i)) & 0x7f) | continuationBit
  }
  frame.set(magic, lengthBytes)
  frame.writeUInt32LE(crc32c(body), checksumOffset)
  frame.set(body, headerBytes)
  return frame
}

/** The checksum in a frame's header, as a signed 32-bit integer, which V8 stores without an allocation. */
export const checksumOf = (frame: Uint8Array): number =>
  frame[checksumOffset]! |
  (frame[checksumOffset + 1]! << 8) |
  (frame[checksumOffset + 2]! << 16) |
  (frame[checksumOffset + 3]! << 24)

export const isIntact = (frame: Uint8Array): boolean =>
  frame.length > headerBytes && (crc32c(frame, headerBytes) | 0) === checksumOf(frame)

/** @param frame must be intact. */
export function decodeFrame(frame: Uint8Array): IncidentMessage {
  const body = JSON.parse(utf8Text(frame.subarray(headerBytes))) as IncidentRow | IncidentMessage
  return 'kind' in body ? body : { kind: 'incident', record: incidentFromRow(body) }
}

/** The intact frames that begin before `endOffset`, as views with their offsets. Damaged bytes are skipped. */
export function* framesIn(
  bytes: Uint8Array,
  endOffset = bytes.length,
): Generator<Readonly<{ frame: Uint8Array; offset: number }>> {
  const buffer = asBuffer(bytes)
  let magicOffset = buffer.indexOf(magic, lengthBytes)
  while (magicOffset >= 0 && magicOffset - lengthBytes < endOffset) {
    const offset = magicOffset - lengthBytes
    let length = lengthBytes
    for (let i = 0; i < lengthBytes; i++) length += (bytes[offset + i]! & 0x7f) << (7 * i)
    const frame = bytes.subarray(offset, offset + length)
    const isValid = length <= frameBytesMax && frame.length === length && isIntact(frame)
    if (isValid) yield { frame, offset }
    magicOffset = buffer.indexOf(magic, magicOffset + (isValid ? length : 1))
  }
}
