// Publishes messages to JetStream and matches its acks to them, with one inbox and one timer for all. The client
// library's own requests cost several times as much, because each creates an error with a stack trace, and two timers.
import { createInbox, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

type PendingRequest = Readonly<{
  deadlineMs: number
  resolve: (response: Msg | null) => void
  reject: (why: PromhiveError) => void
}>

/** The status with which NATS itself responds if a subject has no subscriber. */
const noRespondersStatus = 503
const timeoutCheckEveryMs = 500

export class StoreResponses {
  readonly #connection: NatsConnection
  readonly #clock: Clock
  readonly #inbox: string
  /** Pending requests, by their id, which is the last word of their reply subject. */
  readonly #pendingRequests = new Map<string, PendingRequest>()
  #requestCount = 0
  #isCheckScheduled = false

  constructor(
    connection: NatsConnection,
    subscribe: (subject: string, receive: (message: Msg) => void) => void,
    inbox: string,
    clock: Clock,
  ) {
    this.#connection = connection
    this.#clock = clock
    this.#inbox = createInbox(inbox)
    subscribe(`${this.#inbox}.*`, (message) => {
      const requestId = message.subject.slice(this.#inbox.length + 1)
      const pending = this.#pendingRequests.get(requestId)
      this.#pendingRequests.delete(requestId)

      const hasNoStream = message.data.length === 0 && message.headers?.code === noRespondersStatus
      pending?.resolve(hasNoStream ? null : message)
    })
  }

  /**
   * Publishes a message. Returns null if no stream listens for the subject. Throws UNAVAILABLE if the outcome is
   * unknown.
   */
  request(subject: string, message: Uint8Array, timeoutMs: number, headers?: MsgHdrs): Promise<Msg | null> {
    return new Promise((resolve, reject) => {
      this.#requestCount++
      const requestId = String(this.#requestCount)
      this.#pendingRequests.set(requestId, { deadlineMs: this.#clock.monotonicMs() + timeoutMs, resolve, reject })
      this.#connection.publish(subject, message, {
        reply: `${this.#inbox}.${requestId}`,
        ...(headers !== undefined && { headers }),
      })
      if (!this.#isCheckScheduled) this.#checkTimeoutsLater()
    })
  }

  #checkTimeoutsLater(): void {
    this.#isCheckScheduled = true
    this.#clock.after(timeoutCheckEveryMs, () => {
      this.#isCheckScheduled = false
      const nowMs = this.#clock.monotonicMs()
      this.#failWhere('NATS has not responded in time', ({ deadlineMs }) => deadlineMs <= nowMs)
      if (this.#pendingRequests.size > 0) this.#checkTimeoutsLater()
    })
  }

  /** Fails all waiting requests, because responses that were being sent when the connection broke never arrive. */
  failAll(): void {
    this.#failWhere('the connection to NATS was lost', () => true)
  }

  #failWhere(why: string, shouldFail: (pending: PendingRequest) => boolean): void {
    for (const [requestId, pending] of this.#pendingRequests) {
      if (!shouldFail(pending)) continue
      this.#pendingRequests.delete(requestId)
      pending.reject(new PromhiveError('UNAVAILABLE', why))
    }
  }
}
