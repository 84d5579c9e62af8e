// memberlist's messages over TCP. A connection carries one message and, for some types, one response. Messages have no
// length prefix, so decoding is retried whenever more bytes have arrived, until the message is complete.
// The "user" is the program that embeds memberlist, here the Alertmanager. A message may begin with a label
// (--cluster.label), which keeps clusters apart; '' means none.
//
//   push-pull 6 · fields: Nodes, UserStateLen, Join · fields of each node · state of the user          answered by the same
//   user      8 · fields: UserMsgLen · data
//   ping      0 · as in a packet                                                                        answered by ack
//   error    13 · fields: Error
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { parseIp } from './ip.ts'
import {
  decodeMessage,
  expand,
  nodeFields,
  stateBytesMax,
  types,
  writeLabel,
  type AckMessage,
  type AliveMessage,
  type PingMessage,
  type UserMessage,
} from './messages.ts'
import { MsgpackReader, numberOf, ShortError, textOf, writeFields } from './msgpack.ts'

const nodeStates = ['alive', 'suspect', 'dead', 'left'] as const
export type NodeState = (typeof nodeStates)[number]
export type NodeEntry = Omit<AliveMessage, 'kind' | 'node'> & Readonly<{ name: string; state: NodeState }>

/** A node's full state: the nodes that it knows, and the user's shared state. */
export type PushPull = Readonly<{ kind: 'pushPull'; join: boolean; nodes: readonly NodeEntry[]; state: Uint8Array }>
export type StreamError = Readonly<{ kind: 'error'; message: string }>
export type StreamMessage = PushPull | StreamError | UserMessage | PingMessage | AckMessage

const nodesMax = 1 << 20

export function encodePushPull({ join, nodes, state }: Omit<PushPull, 'kind'>, label: string): Uint8Array {
  const writer = new ByteWriter(state.length + 128 * nodes.length + 64)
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
 * @returns the message, or the minimum number of bytes it needs
 * @throws PromhiveError DECODE, TOO_LARGE
 */
export function decodeStreamMessage(bytes: Uint8Array, label: string): StreamMessage | number {
  try {
    const reader = new MsgpackReader(bytes)
    let found = ''
    // A label is its type, one byte for its length, and its text. Without one, the first byte is read again.
    if (reader.raw(1)[0] === types.label) found = new TextDecoder().decode(reader.raw(reader.raw(1)[0]!))
    else reader.at = 0
    if (found !== label)
      throw new PromhiveError('DECODE', `discarding stream with unacceptable label ${JSON.stringify(found)}`)
    return decodeBody(reader)
  } catch (thrown) {
    if (!(thrown instanceof ShortError)) throw thrown
    if (thrown.needed > 2 * stateBytesMax)
      throw new PromhiveError('TOO_LARGE', `message of ${thrown.needed} bytes exceeds limit`)
    return thrown.needed
  }
}

function decodeBody(reader: MsgpackReader): StreamMessage {
  const type = reader.raw(1)[0]!
  if (type === types.compress) {
    const inner = new MsgpackReader(expand(reader.fields()))
    try {
      if (inner.bytes[0] !== types.compress) return decodeBody(inner)
    } catch (thrown) {
      // the decompressed message is final: waiting for more bytes can't help
      if (!(thrown instanceof ShortError)) throw thrown
    }
    throw new PromhiveError('DECODE', 'compressed message is not whole')
  }
  const start = reader.at - 1
  const fields = reader.fields()
  switch (type) {
    case types.pushPull: {
      const count = bounded(numberOf(fields, 'Nodes'), nodesMax, 'number of nodes in header')
      const stateBytes = bounded(numberOf(fields, 'UserStateLen'), stateBytesMax, 'user state length')
      const nodes: NodeEntry[] = []
      for (let i = 0; i < count; i++) {
        const node = reader.fields()
        nodes.push({
          name: textOf(node, 'Name'),
          state: nodeStates[numberOf(node, 'State')] ?? 'dead',
          ...nodeFields(node),
        })
      }
      return { kind: 'pushPull', join: fields.get('Join') === true, nodes, state: reader.raw(stateBytes) }
    }
    case types.user:
      return {
        kind: 'user',
        data: reader.raw(bounded(numberOf(fields, 'UserMsgLen'), stateBytesMax, 'user message length')),
      }
    case types.error:
      return { kind: 'error', message: textOf(fields, 'Error') }
    case types.ping:
    case types.ack:
      return decodeMessage(reader.bytes.subarray(start)) as PingMessage | AckMessage
    case types.encrypt:
      throw new PromhiveError('DECODE', 'remote state is encrypted and encryption is not configured')
    default:
      throw new PromhiveError('DECODE', `message type (${type}) not supported`)
  }
}

function bounded(value: number, most: number, what: string): number {
  if (value >= 0 && value <= most) return value
  throw new PromhiveError('TOO_LARGE', `${what} (${value}) exceeds limit`)
}
