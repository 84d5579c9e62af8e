// Publishes messages to JetStream and matches its acks to them, with one inbox and one timer for all. The client
// library's own requests cost several times as much, because each creates an error with a stack trace, and two timers.
import { createInbox, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

type Waiting = Readonly<{
  untilMs: number
  resolve: (response: Msg | null) => void
  reject: (why: PromhiveError) => void
}>

/** The status with which NATS itself responds if a subject has no subscriber. */
const noResponders = 503
const timeoutCheckEveryMs = 500

export class StoreResponses {
  readonly #connection: NatsConnection
  readonly #clock: Clock
  readonly #inbox: string
  /** Pending requests, by the number at the end of their reply subject. */
  readonly #waiting = new Map<string, Waiting>()
  #requests = 0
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
      const number = message.subject.slice(this.#inbox.length + 1)
      const waiting = this.#waiting.get(number)
      this.#waiting.delete(number)
      waiting?.resolve(message.data.length === 0 && message.headers?.code === noResponders ? null : message)
    })
  }

  /**
   * Publishes a message. Returns null if no stream listens for the subject. Throws UNAVAILABLE if the outcome is
   * unknown.
   */
  request(subject: string, message: Uint8Array, timeoutMs: number, headers?: MsgHdrs): Promise<Msg | null> {
    return new Promise((resolve, reject) => {
      const number = String(++this.#requests)
      this.#waiting.set(number, { untilMs: this.#clock.monotonicMs() + timeoutMs, resolve, reject })
      this.#connection.publish(subject, message, {
        reply: `${this.#inbox}.${number}`,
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
      this.#fail('NATS has not responded in time', ({ untilMs }) => untilMs <= nowMs)
      if (this.#waiting.size > 0) this.#checkTimeoutsLater()
    })
  }

  /** Fails all waiting requests, because responses that were being sent when the connection broke never arrive. */
  failAll(): void {
    this.#fail('the connection to NATS was lost', () => true)
  }

  #fail(why: string, shouldFail: (waiting: Waiting) => boolean): void {
    for (const [number, waiting] of this.#waiting) {
      if (!shouldFail(waiting)) continue
      this.#waiting.delete(number)
      waiting.reject(new PromhiveError('UNAVAILABLE', why))
    }
  }
}
