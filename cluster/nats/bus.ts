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

  const order = (requestId: string, responder: string | null, taken: number): void =>
    publish(responder === null ? `${orders}.all` : `${orders}.${responder.slice(0, responder.indexOf('/'))}`, {
      question: requestId,
      responder,
      taken,
    } satisfies Order)

  const heard = (message: Msg): void => {
    const requestId = message.subject.slice(names.reply.length + 1)
    const one = pending.get(requestId)
    if (message.headers?.code === 503) {
      if (one === undefined) return
      pending.delete(requestId)
      return one.target.fail(new PromhiveError('UNAVAILABLE', 'cannot send a request: nobody listens'))
    }
    const response = unpack<Reply | ResponsePart>(message)?.value
    if (response === undefined) return
    const hasData = response.kind === 'answer' || response.kind === 'part'
    if (one === undefined || (one.responder !== null && one.responder !== response.from)) {
      if (hasData && !requestId.includes('.one.')) order(requestId, response.from, 0)
      return
    }
    one.responder = response.from
    if (response.kind === 'part' ? !one.parts.follows(response) : one.parts.isWaiting)
      return one.target.fail(new PromhiveError('UNAVAILABLE', 'cannot read a response: NATS has dropped a part of it'))
    if (hasData) {
      const whole = response.kind === 'answer' ? response : joined(one.parts, response)
      if (whole !== null) one.target.send({ body: whole.body })
      if (one.single) return
      // Acknowledges responses in batches, and only while the reader has room, so that a slow reader slows the
      // responder down.
      void one.target.room().then(() => {
        if (++one.unacked < windowMessages / 4 || !pending.has(requestId)) return
        order(requestId, response.from, one.unacked)
        one.unacked = 0
      })
      return
    }
    pending.delete(requestId)
    if (response.kind === 'end') one.target.end()
    else one.target.fail(new PromhiveError(response.code, response.message, response.detail))
  }
  const sendRequest = (subject: string, message: BusMessage, target: ReplyTarget, single: boolean): void => {
    checkSubject(subject)
    if (!link.connected)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: there is no connection to NATS`, {
        subject,
      })
    const requestId = `${node}.${single ? 'one' : 'many'}.${++requests}`
    const one: PendingRequest = { target, single, parts: new PartJoiner(), responder: null, unacked: 0 }
    pending.set(requestId, one)
    target.onUnwanted(() => {
      // After the only response to a single request, the responder has finished and needs no cancellation.
      if (pending.delete(requestId) && !(single && one.responder !== null)) order(requestId, one.responder, 0)
    })
    try {
      publish(`${names.bus}.${subject}`, message.body, `${names.reply}.${requestId}`)
    } catch (thrown) {
      pending.delete(requestId)
      throw thrown
    }
  }

  link.subscribe(`${replies}.>`, heard)
  for (const to of [node, 'all']) link.subscribe(`${orders}.${to}`, responding.ordered)
  link.onConnectionChange((connected) => {
    if (connected) return
    // Responses that were in transit are lost, so no pending request can complete.
    for (const { target } of pending.values())
      target.fail(new PromhiveError('UNAVAILABLE', 'the connection to NATS was lost'))
    pending.clear()
    responding.leaveAll()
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
  const answering = new Map<string, Map<string, Responder>>()
  let responders = 0

  const ordered = (message: Msg): void => {
    const given = unpack<Order>(message)?.value
    const workers = given === undefined ? undefined : answering.get(given.question)
    if (given === undefined || workers === undefined) return
    for (const [id, responder] of workers) {
      if (given.responder !== null && given.responder !== id) continue
      if (given.taken > 0) responder.taken(given.taken)
      else responder.leave()
    }
  }
  const respond = (message: Msg, handler: (message: BusMessage, reply: ReplyTarget) => void): void => {
    const body = unpack<unknown>(message)
    if (body === null) return
    let reply: ReplyTarget = noReply
    if (message.reply !== undefined && message.reply !== '') {
      const to = message.reply
      const requestId = to.slice(names.reply.length + 1)
      const id = `${node}/${++responders}`
      let workers = answering.get(requestId)
      if (workers === undefined) answering.set(requestId, (workers = new Map()))
      const responder = new Responder(
        id,
        requestId.includes('.one.'),
        (given) => publishReply(to, given),
        () => {
          workers.delete(id)
          if (workers.size === 0) answering.delete(requestId)
        },
      )
      workers.set(id, responder)
      reply = responder
    }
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
  const leaveAll = (): void => {
    for (const workers of answering.values()) for (const responder of workers.values()) responder.leave()
  }
  return { ordered, respond, leaveAll }
}
