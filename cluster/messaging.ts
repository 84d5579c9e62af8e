// Sends and receives the messages that protocols/bus/subjects.ts declares. Only this file calls the untyped methods of
// a Bus, and gives the bodies their types (test/tidy/messages.test.ts). Bodies are not validated, because only nodes of
// the hive publish on these subjects.
//
// A `RequestSubject<Q, A>` takes a request of type Q and gives one response of type A. A `StreamSubject` responds with
// several pieces, and a `Topic` has no response.
import type { RequestSubject, StreamSubject, Topic } from '../protocols/bus/subject.ts'
import type { Bus, BusReply } from './ports.ts'

type Unsubscribe = () => void
/** The size of a piece, which is well below the largest message of NATS. */
const pieceBytes = 64 * 1024

export function publish<Message>(bus: Bus, topic: Topic<Message>, message: NoInfer<Message>): void {
  bus.publish(topic, { body: message })
}

export function subscribe<Message>(
  bus: Bus,
  topic: Topic<Message>,
  handler: (message: NoInfer<Message>) => void,
): Unsubscribe {
  return bus.subscribe(topic, ({ body }) => handler(body as Message))
}

/** Throws as `Bus.request` does. */
export async function sendRequest<Q, A>(
  bus: Bus,
  subject: RequestSubject<Q, A>,
  request: NoInfer<Q>,
  deadlineMs: number,
): Promise<A> {
  const response = await bus.request(subject, { body: request }, deadlineMs)
  return response.body as A
}

/** Sends a request whose response is not needed. */
export function notify<Q>(bus: Bus, subject: RequestSubject<Q, null>, request: NoInfer<Q>): void {
  bus.publish(subject, { body: request })
}

/** Responds with the handler's result, or with its error. A result that is not a promise is sent at once. */
export function serve<Q, A>(
  bus: Bus,
  subject: RequestSubject<Q, A>,
  handler: (request: Q) => NoInfer<A | Promise<A>>,
): Unsubscribe {
  return bus.subscribe(subject, ({ body }, reply) => {
    const response = handler(body as Q)
    if (!(response instanceof Promise)) return reply.send({ body: response })
    response.then(
      (resolved) => {
        if (reply.wanted) reply.send({ body: resolved })
      },
      (thrown: unknown) => {
        if (reply.wanted) reply.fail(thrown)
      },
    )
  })
}

/** Calls `onPiece` with each piece of the response. Throws as `Bus.stream` does, possibly after some pieces. */
export async function requestPieces<Q, Piece>(
  bus: Bus,
  subject: StreamSubject<Q, Piece>,
  request: NoInfer<Q>,
  deadlineMs: number,
  onPiece: (piece: Piece) => void,
): Promise<void> {
  for await (const { body } of bus.stream(subject, { body: request }, deadlineMs)) onPiece(body as Piece)
}

/** Responds with the handler's pieces, as fast as the requester takes them. */
export function servePieces<Q, Piece>(
  bus: Bus,
  subject: StreamSubject<Q, Piece>,
  handler: (request: Q) => Promise<Iterable<NoInfer<Piece>>>,
): Unsubscribe {
  const respond = async (request: Q, reply: BusReply): Promise<void> => {
    for (const piece of await handler(request)) {
      if (!reply.wanted) break
      reply.send({ body: piece })
      // Waits until the requester can take more
      await reply.room()
    }
    reply.end()
  }
  return bus.subscribe(
    subject,
    ({ body }, reply) => void respond(body as Q, reply).catch((thrown: unknown) => reply.fail(thrown)),
  )
}

/** Joins the pieces of a response that `serveBytes` has sent. */
export async function requestBytes<Q, Bytes extends Uint8Array>(
  bus: Bus,
  subject: StreamSubject<Q, Bytes>,
  request: NoInfer<Q>,
  deadlineMs: number,
): Promise<Bytes> {
  const pieces: Bytes[] = []
  await requestPieces(bus, subject, request, deadlineMs, (piece) => pieces.push(piece))
  return Buffer.concat(pieces) as Uint8Array as Bytes
}

/** Responds with bytes of any length, which it cuts into pieces. */
export function serveBytes<Q, Bytes extends Uint8Array>(
  bus: Bus,
  subject: StreamSubject<Q, Bytes>,
  handler: (request: Q) => NoInfer<Bytes | Promise<Bytes>>,
): Unsubscribe {
  return servePieces<Q, Uint8Array>(bus, subject, async (request) => piecesOf(await handler(request)))
}

function* piecesOf(bytes: Uint8Array): Iterable<Uint8Array> {
  for (let start = 0; start < bytes.length; start += pieceBytes)
    yield new Uint8Array(bytes.subarray(start, start + pieceBytes))
}
