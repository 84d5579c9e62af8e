// memberlist's messages over TCP. A connection carries one message and, for some types, one response. Messages have no
// length prefix, so decoding is retried whenever more bytes have arrived, until the message is complete.
// The "user" is the program that embeds memberlist, here the Alertmanager. A message may begin with a label
// (--cluster.label), which keeps clusters apart; '' means none.
//
//   message     type   what follows the type                                                       response
//   push-pull   6      the fields Nodes, UserStateLen, Join; those of each node; the user's state  push-pull
//   user        8      the field UserMsgLen; the data
//   ping        0      the same as in a packet (messages.ts)                                       ack
//   error       13     the field Error
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { parseIp } from './ip.ts'
import {
  decodeMessage,
  expand,
  nodeFields,
  types,
  writeLabel,
  type AckMessage,
  type AliveMessage,
  type PingMessage,
  type UserMessage,
} from './messages.ts'
import { MsgpackReader, numberField, ShortError, textField, writeFields } from './msgpack.ts'

const nodeStates = ['alive', 'suspect', 'dead', 'left'] as const
export type NodeState = (typeof nodeStates)[number]
export type NodeEntry = Omit<AliveMessage, 'kind' | 'node'> & Readonly<{ name: string; state: NodeState }>

/**
 * A node's full state: the nodes that it knows, and the user's shared state. `join` is set if the sender is joining the
 * cluster.
 */
export type PushPull = Readonly<{ kind: 'pushPull'; join: boolean; nodes: readonly NodeEntry[]; state: Uint8Array }>
export type StreamError = Readonly<{ kind: 'error'; message: string }>
export type StreamMessage = PushPull | StreamError | UserMessage | PingMessage | AckMessage

const nodesMax = 1 << 20
/** The room in a message for everything but the user's data: enough for the entries of 10,000 nodes. */
const envelopeBytesMax = 4 << 20
/** At worst, LZW needs 12 bits for each byte. */
const compressedGrowthMax = 1.5

export function encodePushPull({ join, nodes, state }: Omit<PushPull, 'kind'>, label: string): Uint8Array {
  const estimatedBytes = state.length + 128 * nodes.length + 64
  const writer = new ByteWriter(estimatedBytes)
  writeLabel(writer, label)
  writer.u8(types.pushPull)
  writeFields(writer, { Nodes: nodes.length, UserStateLen: state.length, Join: join })
  for (const { name, address, meta, incarnation, state: nodeState, versions: Vsn } of nodes) {
    writeFields(writer, {
      Name: name,
      Addr: parseIp(address.host),
      Port: address.port,
      Meta: meta,
      Incarnation: incarnation,
      State: nodeStates.indexOf(nodeState),
      Vsn,
    })
  }
  writer.raw(state)
  return writer.written()
}

/** Encodes a message for a stream in the same way as for a packet, except that user data is preceded by its length. */
export function encodeStreamMessage(message: Uint8Array, label: string): Uint8Array {
  const writer = new ByteWriter(message.length + 32)
  writeLabel(writer, label)
  if (message[0] === types.user) {
    writer.u8(types.user)
    writeFields(writer, { UserMsgLen: message.length - 1 })
    writer.raw(message.subarray(1))
  } else writer.raw(message)
  return writer.written()
}

/**
 * @param bytes everything received so far
 * @param stateBytesMax the most data of the user that a message may have
 * @returns the message or, if it is not complete yet, the number of bytes that must at least have arrived
 * @throws PromhiveError DECODE, TOO_LARGE
 */
export function decodeStreamMessage(bytes: Uint8Array, label: string, stateBytesMax: number): StreamMessage | number {
  try {
    const reader = new MsgpackReader(bytes)
    const receivedLabel = readLabel(reader)
    if (receivedLabel !== label)
      throw new PromhiveError('DECODE', `discarding stream with unacceptable label ${JSON.stringify(receivedLabel)}`)
    return decodeBody(reader, stateBytesMax)
  } catch (thrown) {
    if (!(thrown instanceof ShortError)) throw thrown
    const messageBytesMax = Math.ceil(compressedGrowthMax * (stateBytesMax + envelopeBytesMax))
    return requireAtMost(thrown.needed, messageBytesMax, 'message length')
  }
}

const readByte = (reader: MsgpackReader): number => reader.raw(1)[0]!

/** Reads the label at the start of a stream: its type, one byte for its length, and its text. */
function readLabel(reader: MsgpackReader): string {
  if (readByte(reader) !== types.label) {
    // That byte is the type of the message, and has to be read again
    reader.offset = 0
    return ''
  }
  const length = readByte(reader)
  return new TextDecoder().decode(reader.raw(length))
}

function decodeBody(reader: MsgpackReader, stateBytesMax: number): StreamMessage {
  const start = reader.offset
  const type = readByte(reader)
  if (type === types.compress) {
    const inner = new MsgpackReader(expand(reader.fields(), stateBytesMax + envelopeBytesMax))
    try {
      const isCompressedTwice = inner.bytes[0] === types.compress
      if (!isCompressedTwice) return decodeBody(inner, stateBytesMax)
    } catch (thrown) {
      // More bytes cannot complete a decompressed message, so a ShortError becomes the error below
      if (!(thrown instanceof ShortError)) throw thrown
    }
    throw new PromhiveError('DECODE', 'compressed message is not whole')
  }

  const fields = reader.fields()
  switch (type) {
    case types.pushPull: {
      const count = requireAtMost(numberField(fields, 'Nodes'), nodesMax, 'number of nodes in header')
      const stateBytes = requireAtMost(numberField(fields, 'UserStateLen'), stateBytesMax, 'user state length')
      const nodes: NodeEntry[] = []
      for (let i = 0; i < count; i++) {
        const node = reader.fields()
        nodes.push({
          name: textField(node, 'Name'),
          state: nodeStates[numberField(node, 'State')] ?? 'dead',
          ...nodeFields(node),
        })
      }
      return { kind: 'pushPull', join: fields.get('Join') === true, nodes, state: reader.raw(stateBytes) }
    }
    case types.user: {
      const length = requireAtMost(numberField(fields, 'UserMsgLen'), stateBytesMax, 'user message length')
      return { kind: 'user', data: reader.raw(length) }
    }
    case types.error:
      return { kind: 'error', message: textField(fields, 'Error') }
    case types.ping:
    case types.ack:
      return decodeMessage(reader.bytes.subarray(start)) as PingMessage | AckMessage
    case types.encrypt:
      throw new PromhiveError('DECODE', 'remote state is encrypted and encryption is not configured')
    default:
      throw new PromhiveError('DECODE', `message type (${type}) not supported`)
  }
}

function requireAtMost(value: number, limit: number, what: string): number {
  if (value >= 0 && value <= limit) return value
  throw new PromhiveError('TOO_LARGE', `${what} (${value}) exceeds the limit of ${limit}`)
}
