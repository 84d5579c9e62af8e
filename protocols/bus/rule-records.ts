// The entries of the file rule-state/records, which the nodes of a hive also send each other.
//
//   length as a varint │ CRC-32C, little-endian │ MessagePack of a StateEntry
//
// Entries may come in any order and more than once, so the files of several nodes can be concatenated.
//
// A rule's record holds its alerts and series, so that the rule can continue after a restart or on another node.
import { crc32c } from '../../src/core/base/crc32c.ts'
import type { OutageRole } from '../../src/core/model/alerts/outage.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import { encodeDelimited } from '../alertmanager/delimited.ts'
import { msgpackCodec } from '../msgpack.ts'

/** Times are ms since the epoch; null = not set. */
export type Alert = {
  state: 'inactive' | 'pending' | 'firing'
  readonly labels: Labels
  annotations: Labels
  /** The value at the last evaluation that returned the alert's series; 0 for a histogram. */
  value: number
  /** When the alert began. It is moved forward by times that must not count towards `for`. */
  activeAtMs: number
  /** Like `activeAtMs`, but never changed, because it identifies the incident. */
  readonly beganAtMs: number
  /** The time of the last evaluation that confirmed the alert. */
  seenAtMs: number
  firedAtMs: number | null
  resolvedAtMs: number | null
  lastSentAtMs: number | null
  /** When Alertmanagers resolve it, unless it is sent again. */
  validUntilMs: number | null
  keepFiringSinceMs: number | null
  /**
   * The resolved alert that this pending alert has replaced. If the pending alert never fires, the earlier resolution
   * is sent again, because an Alertmanager may have missed it.
   */
  replaced?: Alert | undefined
  /** Set if results have the alert under other labels, because its target was changed. */
  renamed?:
    | Readonly<{
        labels: Labels
        /** The time of the last rename that `labels` reflects. */
        atMs: number
        /** By when results show the series of the new name. */
        settledMs: number
        /** Whether a result has had the alert since then. */
        isConfirmed: boolean
      }>
    | undefined
  /** The labels of its series that the rule has replaced or removed, also by the same value. Default: none. */
  overriddenLabels?: Labels | undefined
  /** The names of those that have changed while it was live, as when another series has continued it. */
  changedLabels?: readonly string[] | undefined
  /** The severity that was set for the alert's target when results were last matched to it. Default: none. */
  targetSeverity?: string | undefined
  /** Only for an alert that has fired because a target is down. */
  outage?: OutageRole | undefined
}

/** What a rule needs to continue in another process or under another configuration. */
export type RuleRecord = Readonly<{
  /** The last slot that the record includes. */
  slotMs: number
  /** While the rule has alerts, its record is written at least this often. */
  refreshMs: number
  /** The last slot whose samples could not all be read. */
  lackedMs: number
  /** Pending, firing and recently resolved alerts. */
  alerts: readonly Alert[]
  /** The hashes of the series that the rule has written, and not yet ended with a staleness marker. */
  series: Float64Array
}>

/** Says which rule of a configuration a record belongs to. */
export type RuleAddress = Readonly<{
  /** The rule's tenant, kind, name and labels. */
  identity: string
  /** The rule's file, its group, and its position among rules of that group with the same identity. */
  place: string
  exprHash: number
}>

export type RecordEntry = RuleAddress &
  Readonly<{
    kind: 'record'
    /** Unique for an identity. It stays the same when the rule is edited, or moved to another group. */
    id: number
    /**
     * Of two entries with the same id, the higher version wins. It is the record's slot, or one more than the version
     * before.
     */
    version: number
    /** A packed RuleRecord. Only the node that evaluates the rule unpacks it. */
    body: Uint8Array
    /**
     * Only for a recording rule: queries before this time lack some of its samples. Release 0.5 does not use it.
     */
    incompleteUntilMs?: number
  }>

export type Period = readonly [startMs: number, endMs: number]
/** Records when samples were being collected, so that rules can recognize a downtime. */
export type UptimeEntry = Readonly<{
  kind: 'uptime'
  /** When some server was scraping, in order. */
  periods: readonly Period[]
  /**
   * The parts of earlier periods whose wall times occur a second time, because the sender's clock was set back. Only
   * the sender uses them.
   */
  repeated: readonly Period[]
  /** When samples last came by remote write or OTLP. */
  receivedMs: number
  /** Whether the sender was scraping when it wrote this. */
  isWorking: boolean
}>

export type StateEntry = RecordEntry | UptimeEntry

const codec = msgpackCodec()
const checksumBytes = 4

export const packRecord = (record: RuleRecord): Uint8Array => new Uint8Array(codec.pack(record))
export const unpackRecord = (body: Uint8Array): RuleRecord => codec.unpack(body) as RuleRecord

/** Packs a value, and frames it with its length and checksum. */
export function encodeChecked(value: object): Uint8Array {
  const packed = codec.pack(value)
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32LE(crc32c(packed))
  return encodeDelimited(checksum, packed)
}

/** Reverses `encodeChecked` for a message whose length prefix has been removed. Throws if it is damaged. */
export function decodeChecked(message: Uint8Array): unknown {
  const packed = message.subarray(checksumBytes)
  const isIntact = packed.length > 0 && storedChecksum(message) === crc32c(packed)
  if (!isIntact) throw new Error('the checksum of an entry is wrong')
  return codec.unpack(packed)
}

const storedChecksum = (message: Uint8Array): number =>
  new DataView(message.buffer, message.byteOffset).getUint32(0, true)

export const encodeEntry = (entry: StateEntry): Uint8Array => encodeChecked(entry)

/** Like `decodeChecked`. */
export function decodeEntry(message: Uint8Array): StateEntry {
  const entry = decodeChecked(message) as StateEntry
  // The body is copied, because a view would keep the whole file or message in memory
  return entry.kind === 'record' ? { ...entry, body: new Uint8Array(entry.body) } : entry
}
