// The frames of gossip over TLS (`--cluster.tls-config`). Packets are frames on a persistent connection. A stream, the
// connection for one large exchange, begins with a frame that announces it.
//
//   length (4 bytes, little-endian) | MemberlistMessage of cluster.proto
import { PromhiveError } from '../../src/core/base/errors.ts'
import { protoFile } from '../proto-file.ts'

export type TlsFrame = Readonly<{ kind: 'stream' } | { kind: 'packet'; from: string; packet: Uint8Array }>

const version = 'v0.1.0'
const headerBytes = 4
/** Enough for packets, which are small. A full state is sent as a stream instead. */
const frameBytesMax = 1024 * 1024
const littleEndian = true
/** The values of `kind` in a MemberlistMessage. */
const kindNumbers = { stream: 0, packet: 1 } as const

const file = protoFile(`
  // kind: 0 stream, 1 packet
  message MemberlistMessage { string version = 1; uint32 kind = 2; string from = 3; bytes packet = 4 [features.field_presence = EXPLICIT]; }
`)
const messageType = file<{ version: string; kind: number; from: string; packet: Uint8Array }>('MemberlistMessage')

export function encodeTlsFrame(frame: TlsFrame): Uint8Array {
  const message = messageType.encode({ ...frame, version, kind: kindNumbers[frame.kind] })
  const bytes = new Uint8Array(headerBytes + message.length)
  new DataView(bytes.buffer).setUint32(0, message.length, littleEndian)
  bytes.set(message, headerBytes)
  return bytes
}

/** @returns the first frame and its end, or null if the frame is incomplete. @throws PromhiveError DECODE, TOO_LARGE */
export function decodeTlsFrame(bytes: Uint8Array): { frame: TlsFrame; end: number } | null {
  if (bytes.length < headerBytes) return null
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, littleEndian)
  if (length > frameBytesMax) throw new PromhiveError('TOO_LARGE', `frame of ${length} bytes exceeds limit`)
  const end = headerBytes + length
  if (bytes.length < end) return null

  const { version: senderVersion, kind, from, packet } = messageType.decode(bytes.subarray(headerBytes, end))
  if (senderVersion !== version)
    throw new PromhiveError(
      'DECODE',
      `tls memberlist message version ${JSON.stringify(senderVersion)} is not ${version}`,
    )

  if (kind === kindNumbers.stream) return { frame: { kind: 'stream' }, end }
  if (kind !== kindNumbers.packet) throw new PromhiveError('DECODE', `tls memberlist message of kind ${kind}`)

  // An empty packet may be protobufjs' default value, so it is replaced by bytes
  const packetBytes = packet.length === 0 ? new Uint8Array(0) : packet
  return { frame: { kind: 'packet', from, packet: packetBytes }, end }
}
