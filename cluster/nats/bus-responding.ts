// The responding side of the NATS bus (bus.ts). It runs the handlers of incoming messages, gives each request a
// `Responder`, and passes the requester's orders (acknowledgements and cancellations) on to that responder.
import type { Msg } from '@nats-io/transport-node'
import { noReply, type ReplyTarget } from '../embedded/replies.ts'
import type { BusMessage } from '../ports.ts'
import { busTransport, cancellation, takesOneResponse, type Order } from './bus-transport.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import { Responder, type Reply } from './responder.ts'

export function respondingSide(link: NatsLink, names: HiveNames, processId: string) {
  const { publishReply, unpack } = busTransport(link)
  /** The active responders, by request id and then by responder id. */
  const respondersByRequest = new Map<string, Map<string, Responder>>()
  let responderCount = 0

  const onOrder = (message: Msg): void => {
    const order = unpack<Order>(message)?.value
    if (order === undefined) return

    const { question: requestId, responder: addressedId, taken: readCount } = order
    const isForAllResponders = addressedId === null
    const isAcknowledgement = readCount > cancellation
    for (const [id, responder] of respondersByRequest.get(requestId) ?? []) {
      if (!isForAllResponders && id !== addressedId) continue
      if (isAcknowledgement) responder.acknowledge(readCount)
      else responder.close()
    }
  }

  const openResponder = (replySubject: string): Responder => {
    // The subject is ‹names.reply›.‹requestId›
    const requestId = replySubject.slice(names.reply.length + 1)
    responderCount++
    const id = `${processId}/${responderCount}`
    const respondersById = respondersByRequest.get(requestId) ?? new Map<string, Responder>()
    const onClose = (): void => {
      respondersById.delete(id)
      if (respondersById.size === 0) respondersByRequest.delete(requestId)
    }

    const publish = (reply: Reply): number => publishReply(replySubject, reply)
    const responder = new Responder(id, takesOneResponse(requestId), publish, onClose)
    respondersById.set(id, responder)
    respondersByRequest.set(requestId, respondersById)
    return responder
  }

  const onMessage = (message: Msg, handler: (message: BusMessage, reply: ReplyTarget) => void): void => {
    const body = unpack<unknown>(message)
    if (body === null) return

    const reply = message.reply ? openResponder(message.reply) : noReply
    try {
      handler({ body: body.value }, reply)
    } catch (thrown) {
      const isRequesterWaiting = reply.wanted
      if (isRequesterWaiting) return reply.fail(thrown)

      // No requester waits for this error. It is rethrown outside the NATS callback, so that it does not break the
      // connection.
      queueMicrotask(() => {
        throw thrown
      })
    }
  }

  const closeAll = (): void => {
    for (const respondersById of respondersByRequest.values())
      for (const responder of respondersById.values()) responder.close()
  }

  return { onOrder, onMessage, closeAll }
}
