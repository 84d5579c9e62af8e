// An alert in the file `alerts` and in messages between nodes: its length as a varint, a CRC-32C, and its fields as
// MessagePack.
import { encodeDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import { freePacked, msgpackCodec } from '../../../../protocols/msgpack.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Alert, AlertIdentity } from './alert.ts'

type Encoded = Omit<Alert, 'identity'> & Readonly<{ labels: Labels }>

const codec = msgpackCodec()
const checksumBytes = 4

export function encodeAlert({ identity, ...fields }: Alert): Uint8Array {
  const body = codec.pack({ ...fields, labels: identity.labels } satisfies Encoded)
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32LE(crc32c(body))
  const encoded = encodeDelimited(checksum, body)
  // `encoded` has its own copy, so the memory of a large body is released at once
  freePacked(body)
  return encoded
}

/** Joins the encodings. That of a single alert, which may be as large as a request, is returned without a copy. */
export const encodeAlerts = (alerts: readonly Alert[]): Uint8Array =>
  alerts.length === 1 ? encodeAlert(alerts[0]!) : Buffer.concat(alerts.map(encodeAlert))

/**
 * Throws if the message is damaged.
 * @param message the checksum and the fields, without the length before them
 * @param identityOf returns the object that holds these labels and their hashes, which versions of an alert share
 */
export function decodeAlert(message: Uint8Array, identityOf: (labels: Labels) => AlertIdentity): Alert {
  const body = message.subarray(checksumBytes)
  if (body.length === 0 || readChecksum(message) !== crc32c(body)) throw new Error('the checksum of an alert is wrong')
  const { labels, ...fields } = codec.unpack(body) as Encoded
  return { ...fields, identity: identityOf(labels) }
}

function readChecksum(message: Uint8Array): number {
  return Buffer.from(message.buffer, message.byteOffset, checksumBytes).readUInt32LE()
}
