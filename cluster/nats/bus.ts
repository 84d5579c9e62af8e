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
import { requestMany, requestOne } from '../embedded/replies.ts'
import { checkSubject } from '../embedded/subjects.ts'
import type { Bus } from '../ports.ts'
import { requestingSide } from './bus-requesting.ts'
import { respondingSide } from './bus-responding.ts'
import { allProcesses, busTransport, orderSubject } from './bus-transport.ts'
import type { NatsLink } from './link.ts'
import type { HiveNames } from './names.ts'

/** @param processId a name that is different for every process. */
export function natsBus(link: NatsLink, names: HiveNames, processId: string): Bus {
  const { publish } = busTransport(link)
  const requesting = requestingSide(link, names, processId)
  const responding = respondingSide(link, names, processId)

  link.subscribe(`${names.reply}.${processId}.>`, requesting.onResponse)
  link.subscribe(orderSubject(names, processId), responding.onOrder)
  link.subscribe(orderSubject(names, allProcesses), responding.onOrder)
  link.onConnectionChange((connected) => {
    if (connected) return
    // Responses that were in transit are lost, so no pending request can complete.
    requesting.failAll()
    responding.closeAll()
  })

  return {
    publish(subject, message) {
      checkSubject(subject)
      publish(`${names.bus}.${subject}`, message.body)
    },
    subscribe: (subject, handler, queue) =>
      link.subscribe(`${names.bus}.${subject}`, (message) => responding.onMessage(message, handler), queue),
    request: (subject, message, deadlineMs) =>
      requestOne(link.options.clock, subject, deadlineMs, (target) =>
        requesting.sendRequest(subject, message, target, 'one'),
      ),
    stream: (subject, message, deadlineMs) =>
      requestMany(link.options.clock, subject, deadlineMs, (target) =>
        requesting.sendRequest(subject, message, target, 'many'),
      ),
  }
}
