// Keeps a node that was cut off from all others (rejoin.ts) from notifying of silenced alerts when its network returns.
// The others may have got new silences meanwhile.
//
//   connect to the receiver ─▶ try the other nodes ─▶ none responds: send
//                                                 └─▶ one responds: fail, so that the sender waits for the silences
//
// It is not enough to try the other nodes before connecting. When the network returns, a notification is nearly always
// waiting for its connection, and would be sent before this node has noticed the return.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Http, HttpClient, HttpRequest } from '../../src/core/ports/http.ts'
import { asUnsent } from '../../src/core/ports/http-request.ts'
import type { Mail } from '../../src/core/ports/mail.ts'
import type { Rejoin } from './rejoin.ts'

/** `beforeSend` must be awaited before anything is sent, which takes up to `waitMsMax`. */
type Guard = Readonly<{ beforeSend: () => Promise<void>; waitMsMax: number }>

type GuardedSend<T> = Readonly<{
  destination: string
  send: (guard?: Guard) => Promise<T>
  isDelivered: (result: T) => boolean
}>

/** `asUnsent` marks that the receiver has certainly not got the notification. */
const heldForSilencesError = (): PromhiveError =>
  asUnsent(new PromhiveError('UNAVAILABLE', 'this node was cut off from the hive, and first fetches the silences'))

/**
 * Adds the wait for the other nodes to a request, and extends its timeout by as much. Otherwise, while those nodes are
 * dead, every attempt with a short timeout would expire during the wait.
 */
function withGuard(request: HttpRequest, { beforeSend, waitMsMax }: Guard): HttpRequest {
  return { ...request, beforeSend, timeoutMs: request.timeoutMs + waitMsMax }
}

export class SendGuard {
  readonly #rejoin: Rejoin
  readonly #clock: Clock

  constructor(rejoin: Rejoin, clock: Clock) {
    this.#rejoin = rejoin
    this.#clock = clock
  }

  /** Wraps the port, so that all requests of its clients are guarded. */
  http(http: Http): Http {
    return { client: (options, name) => this.#guardClient(http.client(options, name)) }
  }

  #guardClient(client: HttpClient): HttpClient {
    return {
      request: (request) =>
        this.#send({
          destination: URL.parse(request.url)?.origin ?? '',
          send: (guard) => client.request(guard === undefined ? request : withGuard(request, guard)),
          isDelivered: ({ status }) => status < 500,
        }),
      close: () => client.close(),
    }
  }

  /** The Mail port has no hook between connecting and sending, so the other nodes are tried before connecting. */
  mail(mail: Mail): Mail {
    return {
      send: (message, server, signal) =>
        this.#send({
          destination: `smtp://${server.host}:${server.port}`,
          send: async (guard) => {
            await guard?.beforeSend()
            return mail.send(message, server, signal)
          },
          isDelivered: () => true,
        }),
    }
  }

  async #send<T>({ destination, send, isDelivered }: GuardedSend<T>): Promise<T> {
    const rejoin = this.#rejoin
    // A hold is a time in which notifications wait for the silences. It begins when another node responds again
    const { deliveries, lastHold: holdAtStart } = rejoin
    // `deliveries` has the results of the notifications since the node was cut off, and is null while it is connected
    if (deliveries === null) return send()

    const startMs = this.#clock.monotonicMs()
    let isSent = false
    const beforeSend = async (): Promise<void> => {
      // The request is being repeated or redirected
      if (isSent) return

      const connectMs = this.#clock.monotonicMs() - startMs
      await rejoin.tryPeers(deliveries.peerWaitMs(destination, connectMs))
      const hasNewHoldBegun = rejoin.lastHold !== holdAtStart
      if (hasNewHoldBegun) throw heldForSilencesError()

      isSent = true
      deliveries.unsentRequests.delete(beforeSend)
    }

    // The function only serves as a token for this request
    deliveries.unsentRequests.add(beforeSend)
    try {
      // An infinite time to connect gives the longest possible wait
      const waitMsMax = deliveries.peerWaitMs(destination, Infinity)
      const result = await send({ beforeSend, waitMsMax })
      deliveries.note(destination, isDelivered(result) ? 'delivered' : 'refused')
      return result
    } catch (thrown) {
      deliveries.note(destination, 'unreached')
      // Without the mark, the sender would assume after a timeout that the receiver may have the alerts, and would
      // later send their resolution
      if (!isSent && thrown instanceof PromhiveError) throw asUnsent(thrown)
      throw thrown
    } finally {
      deliveries.unsentRequests.delete(beforeSend)
    }
  }
}
