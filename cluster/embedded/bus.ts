// Implements the Bus within one process, as a queue that is drained asynchronously. Messages are delivered in the order
// they were sent, never during the call that sends them, and their bodies are not copied.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Bus, BusMessage, BusReply } from '../ports.ts'
import { requestMany, requestOne, competingReplies, noReply, type ReplyTarget } from './replies.ts'
import { Subjects, type Listener } from './subjects.ts'

/** After this many deliveries, the bus yields to the event loop. */
const deliveriesPerSlice = 2048

type Handler = (message: BusMessage, reply: ReplyTarget) => void
/** `target` takes the responses. It is `noReply` for a message that is not a request. */
type Delivery = { subject: string; message: BusMessage; target: ReplyTarget }

/**
 * @param onHandlerError gets the errors of handlers for which no requester waits. By default they become uncaught
 * errors.
 */
export function embeddedBus(
  clock: Clock,
  onHandlerError: (thrown: unknown, subject: string) => void = throwUncaught,
): Bus {
  const subjects = new Subjects<Handler>()
  let queue: Delivery[] = []
  // The index in `queue` of the next delivery
  let nextIndex = 0
  let isDrainScheduled = false

  const send = (subject: string, message: BusMessage, target: ReplyTarget): void => {
    subjects.audience(subject) // asserts that the subject is valid, while the sender is still on the stack
    queue.push({ subject, message, target })
    if (isDrainScheduled) return
    isDrainScheduled = true
    queueMicrotask(drain)
  }

  const drain = (): void => {
    for (let delivered = 0; delivered < deliveriesPerSlice && nextIndex < queue.length; delivered++) {
      const delivery = queue[nextIndex]!
      nextIndex++
      deliver(delivery)
    }

    if (nextIndex === queue.length) {
      queue = []
      nextIndex = 0
      isDrainScheduled = false
      return
    }
    // Drop the delivered messages once they are most of the queue
    if (nextIndex > queue.length / 2) {
      queue = queue.slice(nextIndex)
      nextIndex = 0
    }
    clock.after(0, drain) // lets sockets and timers run before the next slice
  }

  const deliver = ({ subject, message, target }: Delivery): void => {
    if (target !== noReply && !target.wanted) return // the request was cancelled while the message waited

    // Each plain subscriber gets the message, and the members of a queue group take turns
    const { plain, queues } = subjects.audience(subject)
    const receivers: Listener<Handler>[] = plain.slice()
    for (const group of queues) {
      receivers.push(group.members[group.turn % group.members.length]!)
      group.turn++
    }
    if (receivers.length === 0) return target.fail(unavailable(subject, 'nobody listens'))

    // A buffer can only be transferred to one receiver.
    const mustDropTransfer = receivers.length > 1 && message.transfer !== undefined
    const deliveredMessage = mustDropTransfer ? { body: message.body } : message
    // Each receiver of a request gets its own reply, and the first one that responds wins
    const replies = target === noReply ? null : competingReplies(target, receivers.length)
    receivers.forEach((receiver, i) => {
      const reply = replies === null ? noReply : replies[i]!
      try {
        if (receiver.isActive) receiver.handler(deliveredMessage, reply)
        else reply.fail(unavailable(subject, 'the responder has gone'))
      } catch (thrown) {
        if (reply.wanted) reply.fail(thrown)
        else onHandlerError(thrown, subject)
      }
    })
  }

  const listen = (subject: string, handler: Handler, group: string | null): (() => void) => {
    const listener = subjects.add(subject, handler, group)
    return () => subjects.remove(listener)
  }

  return {
    publish: (subject, message) => send(subject, message, noReply),
    subscribe: (subject, handler: (message: BusMessage, reply: BusReply) => void, group) =>
      listen(subject, handler, group ?? null),
    request: (subject, message, deadlineMs) =>
      requestOne(clock, subject, deadlineMs, (target) => send(subject, message, target)),
    stream: (subject, message, deadlineMs) =>
      requestMany(clock, subject, deadlineMs, (target) => send(subject, message, target)),
  }
}

function unavailable(subject: string, why: string): PromhiveError {
  return new PromhiveError('UNAVAILABLE', `cannot send a request to ${subject}: ${why}`, { subject })
}

function throwUncaught(thrown: unknown): void {
  queueMicrotask(() => {
    throw thrown
  })
}
