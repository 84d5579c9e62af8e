// What both sides of the NATS bus (bus.ts) share: the encoding of messages, and the orders by which a requester
// acknowledges responses or cancels its request.
import type { Msg } from '@nats-io/transport-node'
import { msgpackCodec } from '../../protocols/msgpack.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { BusMessage } from '../ports.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import type { Reply } from './responder.ts'
import { splitIntoParts, type PartJoiner, type ResponsePart } from './response-parts.ts'

const codec = msgpackCodec({ sharesObjects: true })

/**
 * Whether a request takes only one response, rather than a stream of them. Its id is ‹process›.‹one or many›.‹number›.
 */
export const takesOneResponse = (requestId: string): boolean => requestId.includes('.one.')

export type Order = Readonly<{
  /** The id of the request. */
  question: string
  /** The id of the responder that the order is for; null for all responders. */
  responder: string | null
  /** The number of messages that the requester has read, or `cancellation`. */
  taken: number
}>

/** The value of `taken` in an order that cancels the request. */
export const cancellation = 0
/** Takes the place of a process id, for an order to all processes. */
export const allProcesses = 'all'

export const orderSubject = (names: HiveNames, processId: string): string => `${names.root}.order.${processId}`

/**
 * Adds one part of a response that is too large for a NATS message. Returns the response after its last part, and null
 * before.
 */
export function joinParts(parts: PartJoiner, part: ResponsePart): BusMessage | null {
  const encoded = parts.add(part)
  return encoded === null ? null : (codec.unpack(encoded) as BusMessage)
}

/** Sends and decodes msgpack messages. */
export function busTransport(link: NatsLink) {
  const { logger } = link.options
  const send = (subject: string, bytes: Uint8Array, replySubject?: string): void => {
    if (bytes.length > link.payloadBytesMax)
      throw new PromhiveError(
        'TOO_LARGE',
        `cannot send ${bytes.length} bytes to ${subject}: NATS takes ${link.payloadBytesMax} at most`,
        { subject, bytes: bytes.length },
      )

    // Without a connection the message is dropped: it would arrive late or never, and no sender relies on delivery.
    if (link.connected)
      link.connection!.publish(subject, bytes, replySubject === undefined ? {} : { reply: replySubject })
  }
  const publish = (subject: string, value: unknown, replySubject?: string): void =>
    send(subject, codec.pack(value), replySubject)

  /** Returns the number of messages that the reply took. */
  const publishReply = (subject: string, reply: Reply): number => {
    const bytes = codec.pack(reply)
    if (reply.kind !== 'answer' || bytes.length <= link.payloadBytesMax) {
      send(subject, bytes)
      return 1
    }

    const parts = splitIntoParts(reply.from, bytes, link.payloadBytesMax)
    for (const part of parts) publish(subject, part)
    return parts.length
  }

  /** Returns null if the message cannot be decoded, for example because another program sent it. */
  const unpack = <T>(message: Msg): { value: T } | null => {
    try {
      return { value: codec.unpack(message.data) as T }
    } catch (thrown) {
      logger.warn({ subject: message.subject, why: messageOf(thrown) }, 'A message on the bus cannot be read')
      return null
    }
  }
  return { publish, publishReply, unpack }
}
