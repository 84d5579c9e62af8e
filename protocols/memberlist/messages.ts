// Messages of HashiCorp's memberlist, with which Alertmanagers find each other, detect failed nodes and spread updates.
//
// In this layout, · separates the parts, and the numbers are those of `types`:
//
//   packet     [label] · [checksum] · message
//   message    type <1 byte> · fields in MessagePack
//   compound   7 · count <1 byte> · lengths <2 bytes each> · messages
//   user       8 · data
//   compress   9 · the fields Algo and Buf (lzw.ts)
//   checksum   12 · CRC-32 of the rest <4 bytes>
//   label      244 · length <1 byte> · text
//
// memberlist's "user" is the program that embeds it, here the Alertmanager. The label (--cluster.label) keeps clusters
// apart; '' means none. A node raises its incarnation, a counter, to refute a report that it is suspect or dead.
// Source: memberlist's net.go, state.go, label.go, protocol version 2 to 5.
import { crc32 } from '../../src/core/base/crc32.ts'
import { ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { parseIp, printIp } from './ip.ts'
import { expandLzw } from './lzw.ts'
import { bytesField, MsgpackReader, numberField, textField, writeFields, type Fields } from './msgpack.ts'

export type NodeAddress = Readonly<{ host: string; port: number }>

export type AliveMessage = Readonly<{
  kind: 'alive'
  node: string
  incarnation: number
  address: NodeAddress
  /** Bytes that memberlist passes on for its user. */
  meta: Uint8Array
  /** The node's protocol versions; see `versions` below. */
  versions: Uint8Array
}>
export type SuspectMessage = Readonly<{ kind: 'suspect'; node: string; incarnation: number; from: string }>
/** Says that a node has failed; if the message comes from the node itself, that it leaves. */
export type DeadMessage = Readonly<{ kind: 'dead'; node: string; incarnation: number; from: string }>
/** The address for the answer; null for the address that the packet came from. */
type Source = Readonly<{ source: NodeAddress | null; sourceNode: string }>
export type PingMessage = Source & Readonly<{ kind: 'ping'; sequence: number; node: string }>
/** Asks a node to ping another one. `nack`: it must also report if that node does not answer. */
export type IndirectPingMessage = Source &
  Readonly<{ kind: 'indirectPing'; sequence: number; node: string; target: NodeAddress; nack: boolean }>
export type AckMessage = Readonly<{ kind: 'ack' | 'nack'; sequence: number }>
export type UserMessage = Readonly<{ kind: 'user'; data: Uint8Array }>
export type Message =
  AliveMessage | SuspectMessage | DeadMessage | PingMessage | IndirectPingMessage | AckMessage | UserMessage

export const types = {
  ping: 0, indirectPing: 1, ack: 2, suspect: 3, alive: 4, dead: 5, pushPull: 6, compound: 7, user: 8, compress: 9,
  encrypt: 10, nack: 11, checksum: 12, error: 13, label: 244,
} as const // prettier-ignore

/**
 * Protocol versions: minimum, maximum and current version of memberlist, then of the messages of its user.
 * Alertmanagers require all six.
 */
export const versions = Uint8Array.of(1, 5, 2, 0, 0, 0)
/** The most that a compressed message in a packet may expand to. Peers fill packets with 1,400 bytes. */
const expandedPacketBytesMax = 1 << 20
/** How deeply compound and compressed messages may be nested. */
const depthMax = 4
const typeBytes = 1
const checksumBytes = 4
/** The type of a label and its length, or the type of a compound message and its count. */
const prefixBytes = 2
/** The value of the field `Algo` for LZW, the only compression that memberlist has. */
const lzwAlgorithm = 0

export function encodeMessage(message: Message): Uint8Array {
  const writer = new ByteWriter(message.kind === 'user' ? message.data.length + 1 : 128)
  writer.u8(types[message.kind])
  switch (message.kind) {
    case 'user':
      writer.raw(message.data)
      break
    case 'alive': {
      const { incarnation, node, address, meta, versions: Vsn } = message
      writeFields(writer, {
        Incarnation: incarnation,
        Node: node,
        Addr: parseIp(address.host),
        Port: address.port,
        Meta: meta,
        Vsn,
      })
      break
    }
    case 'suspect':
    case 'dead':
      writeFields(writer, { Incarnation: message.incarnation, Node: message.node, From: message.from })
      break
    case 'ping':
      writeFields(writer, { SeqNo: message.sequence, Node: message.node, ...sourceFields(message) })
      break
    case 'indirectPing': {
      const { sequence, target, node, nack } = message
      writeFields(writer, {
        SeqNo: sequence,
        Target: parseIp(target.host),
        Port: target.port,
        Node: node,
        Nack: nack,
        ...sourceFields(message),
      })
      break
    }
    case 'ack':
      writeFields(writer, { SeqNo: message.sequence, Payload: new Uint8Array(0) })
      break
    case 'nack':
      writeFields(writer, { SeqNo: message.sequence })
  }
  return writer.written()
}

function sourceFields({ source, sourceNode }: Source): Record<string, string | number | Uint8Array> {
  return source === null ? {} : { SourceAddr: parseIp(source.host), SourcePort: source.port, SourceNode: sourceNode }
}

/**
 * @param bytes a message with its type.
 * @throws PromhiveError DECODE, or ShortError if the message is cut off.
 */
export function decodeMessage(bytes: Uint8Array): Message {
  const type = bytes[0]
  if (type === types.user) return { kind: 'user', data: bytes.subarray(typeBytes) }
  const fields = new MsgpackReader(bytes, typeBytes).fields()
  switch (type) {
    case types.alive:
      return { kind: 'alive', node: textField(fields, 'Node'), ...nodeFields(fields) }
    case types.suspect:
    case types.dead: {
      const kind = type === types.dead ? 'dead' : 'suspect'
      return {
        kind,
        node: textField(fields, 'Node'),
        incarnation: numberField(fields, 'Incarnation'),
        from: textField(fields, 'From'),
      }
    }
    case types.ping:
      return {
        kind: 'ping',
        sequence: numberField(fields, 'SeqNo'),
        node: textField(fields, 'Node'),
        ...decodeSource(fields),
      }
    case types.indirectPing: {
      const target = decodeAddress(fields, 'Target', 'Port')
      const nack = fields.get('Nack') === true
      return {
        kind: 'indirectPing',
        sequence: numberField(fields, 'SeqNo'),
        node: textField(fields, 'Node'),
        target,
        nack,
        ...decodeSource(fields),
      }
    }
    case types.ack:
    case types.nack:
      return { kind: type === types.ack ? 'ack' : 'nack', sequence: numberField(fields, 'SeqNo') }
    default:
      throw new PromhiveError('DECODE', `message type (${type}) not supported`)
  }
}

/** Decodes the fields that describe a node, both in an `alive` message and in a node's full state. */
export function nodeFields(fields: Fields): Pick<AliveMessage, 'incarnation' | 'address' | 'meta' | 'versions'> {
  const address = decodeAddress(fields, 'Addr', 'Port')
  return {
    incarnation: numberField(fields, 'Incarnation'),
    address,
    meta: bytesField(fields, 'Meta').slice(),
    versions: decodeVersions(fields),
  }
}

/** Go sends a list of bytes either as a byte string or as numbers. */
function decodeVersions(fields: Fields): Uint8Array {
  const value = fields.get('Vsn')
  return Array.isArray(value) ? Uint8Array.from(value, Number) : bytesField(fields, 'Vsn').slice()
}

function decodeAddress(fields: Fields, hostField: string, portField: string): NodeAddress {
  return { host: printIp(bytesField(fields, hostField)), port: numberField(fields, portField) }
}

function decodeSource(fields: Fields): Source {
  const hasSource = bytesField(fields, 'SourceAddr').length > 0 && numberField(fields, 'SourcePort') > 0
  return {
    source: hasSource ? decodeAddress(fields, 'SourceAddr', 'SourcePort') : null,
    sourceNode: textField(fields, 'SourceNode'),
  }
}

/** The additional bytes that each message takes in a compound packet, for its length. */
export const compoundOverhead = 2

/** Encodes 1 to 255 messages as one packet. */
export function encodePacket(messages: readonly Uint8Array[], label: string): Uint8Array {
  const size = messages.reduce((sum, { length }) => sum + length + compoundOverhead, 0)
  // UTF-8 has at most three bytes for each character of the label
  const headerBytesMax = prefixBytes + 3 * label.length + typeBytes + checksumBytes + prefixBytes
  const writer = new ByteWriter(headerBytesMax + size)
  writeLabel(writer, label)
  writer.u8(types.checksum)
  // Room for the checksum, which is filled in below
  writer.u32be(0)
  const start = writer.length
  if (messages.length > 1) {
    writer.u8(types.compound)
    writer.u8(messages.length)
    for (const { length } of messages) {
      writer.u8(length >> 8)
      writer.u8(length & 0xff)
    }
  }
  for (const message of messages) writer.raw(message)
  writer.view.setUint32(start - checksumBytes, crc32(writer.bytes.subarray(start, writer.length)))
  return writer.written()
}

export function writeLabel(writer: ByteWriter, label: string): void {
  if (label === '') return
  writer.u8(types.label)
  const bytes = utf8Bytes(label)
  writer.u8(bytes.length)
  writer.raw(bytes)
}

/** Calls `onMessage` for each message of a packet. Throws PromhiveError DECODE, also if it has another label. */
export function decodePacket(packet: Uint8Array, label: string, onMessage: (message: Uint8Array) => void): void {
  const { receivedLabel, body } = splitLabel(packet)
  if (receivedLabel !== label)
    throw new PromhiveError('DECODE', `discarding packet with unacceptable label ${JSON.stringify(receivedLabel)}`)

  let bytes = body
  if (bytes.length >= typeBytes + checksumBytes && bytes[0] === types.checksum) {
    const expected = new DataView(bytes.buffer, bytes.byteOffset).getUint32(typeBytes)
    bytes = bytes.subarray(typeBytes + checksumBytes)
    if (crc32(bytes) !== expected) throw new PromhiveError('DECODE', 'invalid checksum of a packet')
  }
  unwrap(bytes, onMessage)
}

function splitLabel(bytes: Uint8Array): { receivedLabel: string; body: Uint8Array } {
  if (bytes[0] !== types.label) return { receivedLabel: '', body: bytes }
  const labelBytes = bytes[typeBytes] ?? 0
  const end = prefixBytes + labelBytes
  if (labelBytes === 0 || bytes.length < end)
    throw new PromhiveError('DECODE', 'cannot decode label; packet has been truncated')
  return { receivedLabel: new TextDecoder().decode(bytes.subarray(prefixBytes, end)), body: bytes.subarray(end) }
}

/** Calls `onMessage` with this message or, if it is compressed or compound, with those that it contains. */
function unwrap(bytes: Uint8Array, onMessage: (message: Uint8Array) => void, depth = 0): void {
  if (depth > depthMax) throw new PromhiveError('DECODE', 'messages within messages')
  if (bytes[0] === types.compress) {
    const fields = new MsgpackReader(bytes, typeBytes).fields()
    return unwrap(expand(fields, expandedPacketBytesMax), onMessage, depth + 1)
  }
  if (bytes[0] !== types.compound) return onMessage(bytes)

  const count = bytes[typeBytes] ?? 0
  let start = prefixBytes + compoundOverhead * count
  for (let i = 0; i < count; i++) {
    const lengthOffset = prefixBytes + compoundOverhead * i
    const length = (bytes[lengthOffset]! << 8) | bytes[lengthOffset + 1]!
    const end = start + length
    // If the packet was cut off, its first messages are still complete
    if (end > bytes.length) return
    unwrap(bytes.subarray(start, end), onMessage, depth + 1)
    start = end
  }
}

/** Decompresses a message. @throws PromhiveError */
export function expand(fields: Fields, bytesMax: number): Uint8Array {
  if (numberField(fields, 'Algo') !== lzwAlgorithm)
    throw new PromhiveError('DECODE', `cannot decompress unknown algorithm ${numberField(fields, 'Algo')}`)
  return expandLzw(bytesField(fields, 'Buf'), bytesMax)
}
