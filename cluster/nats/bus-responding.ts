// The responding side of the NATS bus (bus.ts). It runs the handlers of incoming messages, gives each request a
// `Responder`, and passes the requester's orders (acknowledgements and cancellations) on to that responder.
import type { Msg } from '@nats-io/transport-node'
import { noReply, type ReplyTarget } from '../embedded/replies.ts'
import type { BusMessage } from '../ports.ts'
import { busTransport, isSingle, type Order } from './bus-transport.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'
import { Responder } from './responder.ts'

export function respondingSide(link: NatsLink, names: HiveNames, processId: string) {
  const { publishReply, unpack } = busTransport(link)
  /** The active responders, by request id and then by responder id. */
  const active = new Map<string, Map<string, Responder>>()
  let responderCount = 0

  const onOrder = (message: Msg): void => {
    const order = unpack<Order>(message)?.value
    if (order === undefined) return

    // `question` is the request's id, and a null `responder` addresses all. `taken` messages are acknowledged, and 0
    // cancels
    for (const [id, responder] of active.get(order.question) ?? []) {
      if (order.responder !== null && order.responder !== id) continue
      if (order.taken > 0) responder.acknowledge(order.taken)
      else responder.close()
    }
  }

  const openResponder = (replySubject: string): Responder => {
    const requestId = replySubject.slice(names.reply.length + 1)
    const id = `${processId}/${++responderCount}`
    const ofRequest = active.get(requestId) ?? new Map<string, Responder>()
    const onClose = (): void => {
      ofRequest.delete(id)
      if (ofRequest.size === 0) active.delete(requestId)
    }

    // `isSingle` says that the request takes only one response
    const responder = new Responder(id, isSingle(requestId), (reply) => publishReply(replySubject, reply), onClose)
    ofRequest.set(id, responder)
    active.set(requestId, ofRequest)
    return responder
  }

  const onMessage = (message: Msg, handler: (message: BusMessage, reply: ReplyTarget) => void): void => {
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

  return { onOrder, onMessage, closeAll }
}
