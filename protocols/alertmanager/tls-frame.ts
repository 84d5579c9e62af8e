// Gossip over TLS (`--cluster.tls-config`): packets are frames on a persistent connection; a stream begins with a frame
// of kind 0.
//
//   length <4b, little-endian> | MemberlistMessage of cluster.proto
import { PromhiveError } from '../../src/core/base/errors.ts'
import { protoFile } from '../proto-file.ts'

export type TlsFrame = Readonly<{ kind: 'stream' } | { kind: 'packet'; from: string; packet: Uint8Array }>

const version = 'v0.1.0'
const headerBytes = 4
/** Enough for packets, which are small. A full state is sent as a stream instead. */
const frameBytesMax = 1 << 20

const messageType = protoFile(`
  // kind: 0 stream, 1 packet
  message MemberlistMessage { string version = 1; uint32 kind = 2; string from = 3; bytes packet = 4 [features.field_presence = EXPLICIT]; }
`)<{ version: string; kind: number; from: string; packet: Uint8Array }>('MemberlistMessage')

export function encodeTlsFrame(frame: TlsFrame): Uint8Array {
  const message = messageType.encode({ ...frame, version, kind: frame.kind === 'packet' ? 1 : 0 })
  const bytes = new Uint8Array(headerBytes + message.length)
  new DataView(bytes.buffer).setUint32(0, message.length, true)
  bytes.set(message, headerBytes)
  return bytes
}

/** @returns the first frame and its end, or null if the frame is incomplete. @throws PromhiveError DECODE, TOO_LARGE */
export function decodeTlsFrame(bytes: Uint8Array): { frame: TlsFrame; end: number } | null {
  if (bytes.length < headerBytes) return null
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true)
  if (length > frameBytesMax) throw new PromhiveError('TOO_LARGE', `frame of ${length} bytes exceeds limit`)
  const end = headerBytes + length
  if (bytes.length < end) return null
  const { version: spoken, kind, from, packet } = messageType.decode(bytes.subarray(headerBytes, end))
  if (spoken !== version)
    throw new PromhiveError('DECODE', `tls memberlist message version ${JSON.stringify(spoken)} is not ${version}`)
  if (kind > 1) throw new PromhiveError('DECODE', `tls memberlist message of kind ${kind}`)
  return {
    frame:
      kind === 0
        ? { kind: 'stream' }
        : { kind: 'packet', from, packet: packet.length === 0 ? new Uint8Array(0) : packet },
    end,
  }
}
