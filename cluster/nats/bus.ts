// Implements the Bus on core NATS subjects (names.ts), with messages encoded as msgpack. A request names a reply
// subject of its own, and the requester sticks to the first responder that replies. Control messages ("orders") provide
// flow control and cancellation:
//
//   requester ── request on bus.<subject> ─────────────────────────────────────────────▶ all subscribers
//             ◀─ responses, then end or failure, on reply.<requester>.<one|many>.<n> ─── responder
//             ── order: the number of messages read, or 0 to cancel ──────────────────▶ responder
//
// Responders that reply later are cancelled. If the requester cancels before any response has arrived, the order goes
// to all nodes. A response may take several messages (response-parts.ts); flow control counts each of them.
import type { Msg } from '@nats-io/transport-node'
import { msgpackCodec } from '../../protocols/msgpack.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import { requestMany, requestOne, noReply, windowMessages, type ReplyTarget } from '../embedded/replies.ts'
import { checkSubject } from '../embedded/subjects.ts'
import type { Bus, BusMessage } from '../ports.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import { Responder, type Reply } from './responder.ts'
import { PartJoiner, partsOf, type ResponsePart } from './response-parts.ts'

const codec = msgpackCodec(true)
/** The status with which NATS itself responds if a subject has no subscriber. */
const noResponders = 503

/** Whether a request takes only one response, rather than a stream of them. */
const isSingle = (requestId: string): boolean => requestId.includes('.one.')

/**
 * Acknowledges `taken` messages in response to the request `question`, or cancels it if `taken` is 0. A null
 * `responder` addresses all.
 */
type Order = Readonly<{ question: string; responder: string | null; taken: number }>
type PendingRequest = {
  readonly target: ReplyTarget
  readonly single: boolean
  readonly parts: PartJoiner
  responder: string | null
  unacked: number
}

/** @param node a name that is different for every process. */
export function natsBus(link: NatsLink, names: HiveNames, node: string): Bus {
  const pending = new Map<string, PendingRequest>()
  const { publish, unpack } = messaging(link)
  const responding = respondingSide(link, names, node)
  let requests = 0
  const replies = `${names.reply}.${node}`
  const orders = `${names.root}.order`

  const sendOrder = (requestId: string, responder: string | null, taken: number): void => {
    // A responder's id is ‹node›/‹number›
    const to = responder === null ? 'all' : responder.slice(0, responder.indexOf('/'))
    publish(`${orders}.${to}`, { question: requestId, responder, taken } satisfies Order)
  }
  const cancel = (requestId: string, responder: string | null): void => sendOrder(requestId, responder, 0)

  /** Acknowledges in batches, and only while the reader has room, so that a slow reader slows the responder down. */
  const acknowledge = async (requestId: string, request: PendingRequest): Promise<void> => {
    await request.target.room()
    request.unacked++
    if (request.unacked < windowMessages / 4 || !pending.has(requestId)) return

    sendOrder(requestId, request.responder, request.unacked)
    request.unacked = 0
  }

  /** Passes a message of the chosen responder on to the requester. */
  const accept = (requestId: string, request: PendingRequest, response: Reply | ResponsePart): void => {
    const { target, parts } = request
    const lacksPart = response.kind === 'part' ? !parts.follows(response) : parts.isWaiting
    if (lacksPart)
      return target.fail(new PromhiveError('UNAVAILABLE', 'cannot read a response: NATS has dropped a part of it'))

    if (response.kind === 'answer' || response.kind === 'part') {
      const whole = response.kind === 'answer' ? response : joined(parts, response)
      if (whole !== null) target.send({ body: whole.body })
      if (!request.single) void acknowledge(requestId, request)
      return
    }

    pending.delete(requestId)
    if (response.kind === 'end') target.end()
    else target.fail(new PromhiveError(response.code, response.message, response.detail))
  }

  const onResponse = (message: Msg): void => {
    const requestId = message.subject.slice(names.reply.length + 1)
    const request = pending.get(requestId)
    if (message.headers?.code === noResponders) {
      pending.delete(requestId)
      return request?.target.fail(new PromhiveError('UNAVAILABLE', 'cannot send a request: nobody listens'))
    }

    const response = unpack<Reply | ResponsePart>(message)?.value
    if (response === undefined) return

    if (request !== undefined) {
      request.responder ??= response.from
      if (request.responder === response.from) return accept(requestId, request, response)
    }

    // The request is over, or another responder was first
    const maySendMore = !isSingle(requestId) && (response.kind === 'answer' || response.kind === 'part')
    if (maySendMore) cancel(requestId, response.from)
  }

  const sendRequest = (subject: string, message: BusMessage, target: ReplyTarget, single: boolean): void => {
    checkSubject(subject)
    if (!link.connected)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: there is no connection to NATS`, {
        subject,
      })

    const requestId = `${node}.${single ? 'one' : 'many'}.${++requests}`
    const request: PendingRequest = { target, single, parts: new PartJoiner(), responder: null, unacked: 0 }
    pending.set(requestId, request)
    target.onUnwanted(() => {
      // After the only response to a single request, the responder has finished and needs no cancellation.
      const hasFinished = single && request.responder !== null
      const wasPending = pending.delete(requestId)
      if (wasPending && !hasFinished) cancel(requestId, request.responder)
    })

    try {
      publish(`${names.bus}.${subject}`, message.body, `${names.reply}.${requestId}`)
    } catch (thrown) {
      pending.delete(requestId)
      throw thrown
    }
  }

  link.subscribe(`${replies}.>`, onResponse)
  for (const to of [node, 'all']) link.subscribe(`${orders}.${to}`, responding.onOrder)
  link.onConnectionChange((connected) => {
    if (connected) return
    // Responses that were in transit are lost, so no pending request can complete.
    for (const { target } of pending.values())
      target.fail(new PromhiveError('UNAVAILABLE', 'the connection to NATS was lost'))
    pending.clear()
    responding.closeAll()
  })

  return {
    publish(subject, message) {
      checkSubject(subject)
      publish(`${names.bus}.${subject}`, message.body)
    },
    subscribe: (subject, handler, queue) =>
      link.subscribe(`${names.bus}.${subject}`, (message) => responding.respond(message, handler), queue),
    request: (subject, message, deadlineMs) =>
      requestOne(link.options.clock, subject, deadlineMs, (target) => sendRequest(subject, message, target, true)),
    stream: (subject, message, deadlineMs) =>
      requestMany(link.options.clock, subject, deadlineMs, (target) => sendRequest(subject, message, target, false)),
  }
}

/** Returns the response after its last part, and null before. */
function joined(parts: PartJoiner, part: ResponsePart): BusMessage | null {
  const encoded = parts.add(part)
  return encoded === null ? null : (codec.unpack(encoded) as BusMessage)
}

/** Sends and decodes msgpack messages. */
function messaging(link: NatsLink) {
  const { logger } = link.options
  const send = (subject: string, bytes: Uint8Array, reply?: string): void => {
    if (bytes.length > link.payloadBytesMax)
      throw new PromhiveError(
        'TOO_LARGE',
        `cannot send ${bytes.length} bytes to ${subject}: NATS takes ${link.payloadBytesMax} at most`,
        {
          subject,
          bytes: bytes.length,
        },
      )
    // Without a connection the message is dropped: it would arrive late or never, and no sender relies on delivery.
    if (link.connected) link.connection!.publish(subject, bytes, reply === undefined ? {} : { reply })
  }
  const publish = (subject: string, value: unknown, reply?: string): void => send(subject, codec.pack(value), reply)

  /** Returns the number of messages that the reply took. */
  const publishReply = (subject: string, reply: Reply): number => {
    const bytes = codec.pack(reply)
    if (reply.kind !== 'answer' || bytes.length <= link.payloadBytesMax) {
      send(subject, bytes)
      return 1
    }
    const parts = partsOf(reply.from, bytes, link.payloadBytesMax)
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

/**
 * The responding side of the bus: runs handlers for incoming messages, and applies requesters' orders to their
 * responders.
 */
function respondingSide(link: NatsLink, names: HiveNames, node: string) {
  const { publishReply, unpack } = messaging(link)
  /** The active responders, by request id and then by responder id. */
  const active = new Map<string, Map<string, Responder>>()
  let responders = 0

  const onOrder = (message: Msg): void => {
    const order = unpack<Order>(message)?.value
    if (order === undefined) return

    for (const [id, responder] of active.get(order.question) ?? []) {
      if (order.responder !== null && order.responder !== id) continue
      if (order.taken > 0) responder.acknowledge(order.taken)
      else responder.close()
    }
  }

  const openResponder = (replySubject: string): Responder => {
    const requestId = replySubject.slice(names.reply.length + 1)
    const id = `${node}/${++responders}`
    const ofRequest = active.get(requestId) ?? new Map<string, Responder>()
    const onClose = (): void => {
      ofRequest.delete(id)
      if (ofRequest.size === 0) active.delete(requestId)
    }

    const responder = new Responder(id, isSingle(requestId), (reply) => publishReply(replySubject, reply), onClose)
    ofRequest.set(id, responder)
    active.set(requestId, ofRequest)
    return responder
  }

  const respond = (message: Msg, handler: (message: BusMessage, reply: ReplyTarget) => void): void => {
    const body = unpack<unknown>(message)
    if (body === null) return

    const reply = message.reply ? openResponder(message.reply) : noReply
    try {
      handler({ body: body.value }, reply)
    } catch (thrown) {
      if (reply.wanted) return reply.fail(thrown)
      // No requester waits for this error. It is rethrown outside the NATS callback, so that it does not break the
      // connection.
      queueMicrotask(() => {
        throw thrown
      })
    }
  }

  const closeAll = (): void => {
    for (const ofRequest of active.values()) for (const responder of ofRequest.values()) responder.close()
  }

  return { onOrder, respond, closeAll }
}
