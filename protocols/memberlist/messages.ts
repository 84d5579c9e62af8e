// Messages of HashiCorp's memberlist, with which Alertmanagers find each other, detect failed nodes and spread updates.
//
//   packet   [label] [checksum] message                       message  type <1b> · fields (MessagePack)
//   compound 7 · count <1b> · lengths <2b each> · messages    user     8 · data
//   compress 9 · fields: Algo, Buf (lzw.ts)                   label    244 · length <1b> · text
//   checksum 12 · CRC-32 <4b> of the rest
//
// memberlist's "user" is the program that embeds it, here the Alertmanager. The label (--cluster.label) keeps clusters
// apart; '' means none. A node raises its incarnation, a counter, to refute a report that it is suspect or dead.
// Source: memberlist's net.go, state.go, label.go, protocol version 2 to 5.
import { crc32 } from '../../src/core/base/crc32.ts'
import { ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { parseIp, printIp } from './ip.ts'
import { expandLzw } from './lzw.ts'
import { bytesOf, MsgpackReader, numberOf, textOf, writeFields, type Fields } from './msgpack.ts'

export type NodeAddress = Readonly<{ host: string; port: number }>

export type AliveMessage = Readonly<{
  kind: 'alive'
  node: string
  incarnation: number
  address: NodeAddress
  meta: Uint8Array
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
/** The largest state that peers exchange. */
export const stateBytesMax = 20 << 20
const expandedBytesMax = 2 * stateBytesMax
const depthMax = 4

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

/** @param bytes a message with its type. @throws PromhiveError DECODE, ShortError */
export function decodeMessage(bytes: Uint8Array): Message {
  const type = bytes[0]
  if (type === types.user) return { kind: 'user', data: bytes.subarray(1) }
  const fields = new MsgpackReader(bytes, 1).fields()
  switch (type) {
    case types.alive:
      return { kind: 'alive', node: textOf(fields, 'Node'), ...nodeFields(fields) }
    case types.suspect:
    case types.dead: {
      const kind = type === types.dead ? 'dead' : 'suspect'
      return {
        kind,
        node: textOf(fields, 'Node'),
        incarnation: numberOf(fields, 'Incarnation'),
        from: textOf(fields, 'From'),
      }
    }
    case types.ping:
      return { kind: 'ping', sequence: numberOf(fields, 'SeqNo'), node: textOf(fields, 'Node'), ...sourceOf(fields) }
    case types.indirectPing: {
      const target = addressOf(fields, 'Target', 'Port')
      const nack = fields.get('Nack') === true
      return {
        kind: 'indirectPing',
        sequence: numberOf(fields, 'SeqNo'),
        node: textOf(fields, 'Node'),
        target,
        nack,
        ...sourceOf(fields),
      }
    }
    case types.ack:
    case types.nack:
      return { kind: type === types.ack ? 'ack' : 'nack', sequence: numberOf(fields, 'SeqNo') }
    default:
      throw new PromhiveError('DECODE', `message type (${type}) not supported`)
  }
}

export function nodeFields(fields: Fields): Pick<AliveMessage, 'incarnation' | 'address' | 'meta' | 'versions'> {
  const address = addressOf(fields, 'Addr', 'Port')
  return {
    incarnation: numberOf(fields, 'Incarnation'),
    address,
    meta: bytesOf(fields, 'Meta').slice(),
    versions: versionsOf(fields),
  }
}

/** Go sends a list of bytes either as a byte string or as numbers. */
function versionsOf(fields: Fields): Uint8Array {
  const value = fields.get('Vsn')
  return Array.isArray(value) ? Uint8Array.from(value, Number) : bytesOf(fields, 'Vsn').slice()
}
function addressOf(fields: Fields, host: string, port: string): NodeAddress {
  return { host: printIp(bytesOf(fields, host)), port: numberOf(fields, port) }
}
function sourceOf(fields: Fields): Source {
  const known = bytesOf(fields, 'SourceAddr').length > 0 && numberOf(fields, 'SourcePort') > 0
  return {
    source: known ? addressOf(fields, 'SourceAddr', 'SourcePort') : null,
    sourceNode: textOf(fields, 'SourceNode'),
  }
}

/** The additional bytes that each message takes in a compound packet, for its length. */
export const compoundOverhead = 2

/** Encodes 1 to 255 messages as one packet. */
export function encodePacket(messages: readonly Uint8Array[], label: string): Uint8Array {
  const size = messages.reduce((sum, { length }) => sum + length + compoundOverhead, 0)
  const writer = new ByteWriter(size + 3 * label.length + 9)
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
  writer.view.setUint32(start - 4, crc32(writer.bytes.subarray(start, writer.length)))
  return writer.written()
}

export function writeLabel(writer: ByteWriter, label: string): void {
  if (label === '') return
  writer.u8(types.label)
  const bytes = utf8Bytes(label)
  writer.u8(bytes.length)
  writer.raw(bytes)
}

/** Calls `each` for every message of a packet. @throws PromhiveError DECODE, also if the packet has another label */
export function decodePacket(packet: Uint8Array, label: string, each: (message: Uint8Array) => void): void {
  const { found, rest } = splitLabel(packet)
  if (found !== label)
    throw new PromhiveError('DECODE', `discarding packet with unacceptable label ${JSON.stringify(found)}`)
  let bytes = rest
  if (bytes.length >= 5 && bytes[0] === types.checksum) {
    const expected = ((bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!) >>> 0
    bytes = bytes.subarray(5)
    if (crc32(bytes) !== expected) throw new PromhiveError('DECODE', 'invalid checksum of a packet')
  }
  unpack(bytes, each, 0)
}

function splitLabel(bytes: Uint8Array): { found: string; rest: Uint8Array } {
  if (bytes[0] !== types.label) return { found: '', rest: bytes }
  const end = 2 + (bytes[1] ?? 0)
  if (end === 2 || bytes.length < end)
    throw new PromhiveError('DECODE', 'cannot decode label; packet has been truncated')
  return { found: new TextDecoder().decode(bytes.subarray(2, end)), rest: bytes.subarray(end) }
}

function unpack(bytes: Uint8Array, each: (message: Uint8Array) => void, depth: number): void {
  if (depth > depthMax) throw new PromhiveError('DECODE', 'messages within messages')
  if (bytes[0] === types.compress) return unpack(expand(new MsgpackReader(bytes, 1).fields()), each, depth + 1)
  if (bytes[0] !== types.compound) return each(bytes)
  const count = bytes[1] ?? 0
  let at = 2 + 2 * count
  for (let i = 0; i < count; i++) {
    const end = at + ((bytes[2 + 2 * i]! << 8) | bytes[3 + 2 * i]!)
    // the packet was cut off, but its first messages are complete
    if (!(end <= bytes.length)) return
    unpack(bytes.subarray(at, end), each, depth + 1)
    at = end
  }
}

/** Decompresses a message. @throws PromhiveError */
export function expand(fields: Fields): Uint8Array {
  if (numberOf(fields, 'Algo') !== 0)
    throw new PromhiveError('DECODE', `cannot decompress unknown algorithm ${numberOf(fields, 'Algo')}`)
  return expandLzw(bytesOf(fields, 'Buf'), expandedBytesMax)
}
