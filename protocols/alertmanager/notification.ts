// Entries of the notification log in the format in which Alertmanagers store and send them: MeshEntry of nflog.proto.
import { PromhiveError } from '../../src/core/base/errors.ts'
import { protoFile, type Int64 } from '../proto-file.ts'
import { encodeDelimited } from './delimited.ts'
import { nsToTimestamp, timestampMessage, timestampToNs, type Timestamp } from './timestamp.ts'

/**
 * One integration of a receiver: the `index`th of its kind. `groupName` is Alertmanager's term for the receiver's name.
 * Peers must write the same values to recognize each other's notifications.
 */
export type NotifiedReceiver = Readonly<{ groupName: string; integration: string; index: number }>

/**
 * What an integration keeps from one notification to the next, such as the id of the message to update.
 * Integers are bigint, to distinguish 1 from 1.0.
 */
export type ReceiverData = Readonly<Record<string, string | number | bigint>>

/** The last notification of a group to a receiver. */
export type Notification = Readonly<{
  groupKey: string
  receiver: NotifiedReceiver
  /** Hashes of the firing alerts in the notification. */
  firing: BigUint64Array
  resolved: BigUint64Array
  /** Hashes of the alerts that were muted at the time of the notification. Missing unless the log records them. */
  muted?: BigUint64Array
  data: ReceiverData
}>

/** Times are nanoseconds. */
export type MeshNotification = Notification & Readonly<{ sentAtNs: bigint; expiresAtNs: bigint }>

/** The key that entries of the same group and receiver share, in Alertmanager's format. */
export function notificationKey(groupKey: string, { groupName, integration, index }: NotifiedReceiver): string {
  return `${groupKey}:${groupName}/${integration}/${index}`
}

// The first fields of an entry. MeshHead declares only these, so decoding it skips the others.
const headFields = 'string group_key = 1; Receiver receiver = 2; Timestamp sent_at = 5;'
const file = protoFile(`
  message MeshEntry { Entry entry = 1; Timestamp expires_at = 2; }
  message Entry { ${headFields} repeated uint64 firing = 6; repeated uint64 resolved = 7; repeated Datum data = 8; repeated uint64 muted = 9; }
  message MeshHead { Head entry = 1; Timestamp expires_at = 2; }
  message Head { ${headFields} }
  message Receiver { string group_name = 1; string integration = 2; uint32 index = 3; }
  message Datum { string name = 1; Value value = 2; }
  message Value { oneof kind { string text = 1; int64 integer = 2; double float = 3; } }
  ${timestampMessage}
`)

// The messages as they are decoded
type Value = Readonly<{ kind?: 'text' | 'integer' | 'float'; text: string; integer: Int64; float: number }>
type Entry = Readonly<{
  groupKey: string
  receiver: NotifiedReceiver | null
  sentAt: Timestamp
  firing?: readonly Int64[]
  resolved?: readonly Int64[]
  muted?: readonly Int64[]
  data?: readonly Readonly<{ name: string; value: Value | null }>[]
}>
type MeshEntry = Readonly<{ entry: Entry | null; expiresAt: Timestamp }>

const entryType = file<MeshEntry>('MeshEntry')
const headType = file<MeshEntry>('MeshHead')

/**
 * @param headOnly skips hashes and data, the largest part of an entry; enough for comparing versions
 * @throws PromhiveError DECODE
 */
export function decodeNotification(message: Uint8Array, { headOnly = false } = {}): MeshNotification {
  const messageType = headOnly ? headType : entryType
  const { entry, expiresAt } = messageType.decode(message)
  if (entry === null || entry.receiver === null) throw new PromhiveError('DECODE', 'invalid state')

  const { groupKey, receiver, sentAt, firing = [], resolved = [], muted = [], data = [] } = entry
  return {
    groupKey,
    receiver: { groupName: receiver.groupName, integration: receiver.integration, index: receiver.index },
    sentAtNs: timestampToNs(sentAt),
    firing: toHashArray(firing),
    resolved: toHashArray(resolved),
    ...(muted.length > 0 && { muted: toHashArray(muted) }),
    data: Object.fromEntries(data.map(({ name, value }) => [name, decodeValue(value)])),
    expiresAtNs: timestampToNs(expiresAt),
  }
}

const toHashArray = (hashes: readonly Int64[]): BigUint64Array => BigUint64Array.from(hashes, (hash) => hash.toBigInt())

/** `kind` names the field that is set. A value without any is read as an empty text. */
function decodeValue(value: Value | null): ReceiverData[string] {
  if (value?.kind === undefined) return ''
  return value.kind === 'integer' ? value.integer.toBigInt() : value[value.kind]
}

function encodeValue(value: ReceiverData[string]): object {
  if (typeof value === 'number') return { float: value }
  if (typeof value === 'bigint') return { integer: value }
  return { text: value }
}

/** Writes the entry preceded by its length, the format of files and messages. */
export function encodeNotification(notification: MeshNotification): Uint8Array {
  const { groupKey, receiver, sentAtNs, firing, resolved, muted = [], expiresAtNs } = notification
  const data = Object.entries(notification.data).map(([name, value]) => ({ name, value: encodeValue(value) }))
  const entry = {
    groupKey,
    receiver,
    sentAt: nsToTimestamp(sentAtNs),
    firing: [...firing],
    resolved: [...resolved],
    data,
    muted: [...muted],
  }
  return encodeDelimited(entryType.encode({ entry, expiresAt: nsToTimestamp(expiresAtNs) }))
}
