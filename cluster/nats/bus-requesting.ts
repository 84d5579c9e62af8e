// The requesting side of the NATS bus (bus.ts). It sends requests, passes on the responses of the first responder, and
// sends orders: acknowledgements to that responder, and cancellations to all whose responses are not wanted.
import type { Msg } from '@nats-io/transport-node'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { windowMessages, type ReplyTarget } from '../embedded/replies.ts'
import { checkSubject } from '../embedded/subjects.ts'
import type { BusMessage } from '../ports.ts'
import {
  allProcesses,
  busTransport,
  cancellation,
  joinParts,
  orderSubject,
  takesOneResponse,
  type Order,
} from './bus-transport.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import type { Reply } from './responder.ts'
import { PartJoiner, type ResponsePart } from './response-parts.ts'

/** The status with which NATS itself responds if a subject has no subscriber. */
const noRespondersStatus = 503
/** A responder pauses once `windowMessages` are unacknowledged, so they are acknowledged well before that. */
const messagesPerAck = windowMessages / 4

type PendingRequest = {
  /** Hands the responses to the caller. */
  readonly target: ReplyTarget
  /** How many responses the caller takes. */
  readonly expects: 'one' | 'many'
  /** Collects a response that is too large for one message. */
  readonly parts: PartJoiner
  /** The id of the responder that was first; null until a message has arrived. */
  responder: string | null
  /** The number of messages read since the last acknowledgement. */
  unacked: number
}

export function requestingSide(link: NatsLink, names: HiveNames, processId: string) {
  const { publish, unpack } = busTransport(link)
  /** By request id. */
  const pendingRequests = new Map<string, PendingRequest>()
  let requestCount = 0

  // `taken` is the number of messages to acknowledge, or `cancellation`. A null `responder` addresses all responders
  const sendOrder = (requestId: string, responder: string | null, taken: number): void => {
    // A responder's id is ‹processId›/‹number›
    const receivingProcess = responder === null ? allProcesses : responder.slice(0, responder.indexOf('/'))
    publish(orderSubject(names, receivingProcess), { question: requestId, responder, taken } satisfies Order)
  }
  const cancel = (requestId: string, responder: string | null): void => sendOrder(requestId, responder, cancellation)

  /** Acknowledges in batches, and only while the reader has room, so that a slow reader slows the responder down. */
  const acknowledge = async (requestId: string, request: PendingRequest): Promise<void> => {
    await request.target.room()
    request.unacked++
    if (request.unacked < messagesPerAck || !pendingRequests.has(requestId)) return

    sendOrder(requestId, request.responder, request.unacked)
    request.unacked = 0
  }

  /** Passes a message of the chosen responder on to the requester. */
  const deliverResponse = (requestId: string, request: PendingRequest, response: Reply | ResponsePart): void => {
    const { target, parts } = request
    // An `answer` is a whole response. A `part` is a slice of a large one, and must directly follow the previous slice
    const lacksPart = response.kind === 'part' ? !parts.follows(response) : parts.isWaiting
    if (lacksPart)
      return target.fail(new PromhiveError('UNAVAILABLE', 'cannot read a response: NATS has dropped a part of it'))

    if (response.kind === 'answer' || response.kind === 'part') {
      const whole = response.kind === 'answer' ? response : joinParts(parts, response)
      if (whole !== null) target.send({ body: whole.body })
      if (request.expects === 'many') void acknowledge(requestId, request)
      return
    }

    pendingRequests.delete(requestId)
    if (response.kind === 'end') target.end()
    else target.fail(new PromhiveError(response.code, response.message, response.detail))
  }

  const onResponse = (message: Msg): void => {
    // The subject is ‹names.reply›.‹requestId›
    const requestId = message.subject.slice(names.reply.length + 1)
    const request = pendingRequests.get(requestId)
    if (message.headers?.code === noRespondersStatus) {
      pendingRequests.delete(requestId)
      return request?.target.fail(new PromhiveError('UNAVAILABLE', 'cannot send a request: nobody listens'))
    }

    const response = unpack<Reply | ResponsePart>(message)?.value
    if (response === undefined) return

    if (request !== undefined) {
      request.responder ??= response.from
      if (request.responder === response.from) return deliverResponse(requestId, request, response)
    }

    // The request is over, or another responder was first
    const hasResponderFinished = response.kind !== 'answer' && response.kind !== 'part'
    const maySendMore = !takesOneResponse(requestId) && !hasResponderFinished
    if (maySendMore) cancel(requestId, response.from)
  }

  const sendRequest = (subject: string, message: BusMessage, target: ReplyTarget, expects: 'one' | 'many'): void => {
    checkSubject(subject)
    if (!link.connected)
      throw new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: there is no connection to NATS`, {
        subject,
      })

    requestCount++
    const requestId = `${processId}.${expects}.${requestCount}`
    const request: PendingRequest = { target, expects, parts: new PartJoiner(), responder: null, unacked: 0 }
    pendingRequests.set(requestId, request)
    target.onUnwanted(() => {
      // After the only response to a single request, the responder has finished and needs no cancellation.
      const hasFinished = expects === 'one' && request.responder !== null
      const wasPending = pendingRequests.delete(requestId)
      if (wasPending && !hasFinished) cancel(requestId, request.responder)
    })

    try {
      const replySubject = `${names.reply}.${requestId}`
      publish(`${names.bus}.${subject}`, message.body, replySubject)
    } catch (thrown) {
      pendingRequests.delete(requestId)
      throw thrown
    }
  }

  const failAll = (): void => {
    for (const { target } of pendingRequests.values())
      target.fail(new PromhiveError('UNAVAILABLE', 'the connection to NATS was lost'))
    pendingRequests.clear()
  }

  return { sendRequest, onResponse, failAll }
}
