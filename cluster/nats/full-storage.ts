// Tracks whether JetStream is out of storage. Only a node that writes finds out, so it notifies the others with a core
// NATS message, which needs no storage.
import type { Msg, NatsConnection } from '@nats-io/transport-node'
import type { Clock } from '../../src/core/ports/clock.ts'
import { isOutOfStorage } from './rejections.ts'

/** Rejected writes are retried every second or sooner. If none was rejected for this long, there is room again. */
const expiryMs = 10_000
const notifyEveryMs = expiryMs / 5
const reasonLengthMax = 500

export class FullStorage {
  readonly #subject: string
  readonly #clock: Clock
  #connection: NatsConnection | null = null
  #reason = ''
  #rejectedAtMs = -Infinity
  /** When this node last notified the others. */
  #notifiedAtMs = -Infinity

  constructor(subject: string, clock: Clock) {
    this.#subject = subject
    this.#clock = clock
  }

  /** Why JetStream has recently rejected a write of any node for lack of storage; null if it has not. */
  get reason(): string | null {
    return this.#clock.monotonicMs() - this.#rejectedAtMs < expiryMs ? this.#reason : null
  }

  /** Begins to send and receive the notifications. To be called with the first connection. */
  attach(connection: NatsConnection, subscribe: (subject: string, receive: (message: Msg) => void) => void): void {
    this.#connection = connection
    subscribe(this.#subject, (message) => this.#rememberRejection(message.string()))
  }

  /** Call this with JetStream's description of any rejected request. Reasons other than lack of storage are ignored. */
  noteRejection(description: string): void {
    if (!isOutOfStorage(description)) return
    this.#rememberRejection(description)

    const hasJustNotified = this.#rejectedAtMs - this.#notifiedAtMs < notifyEveryMs
    if (hasJustNotified || this.#connection === null || this.#connection.isClosed()) return
    this.#notifiedAtMs = this.#rejectedAtMs
    this.#connection.publish(this.#subject, this.#reason)
  }

  #rememberRejection(reason: string): void {
    this.#reason = reason.slice(0, reasonLengthMax)
    this.#rejectedAtMs = this.#clock.monotonicMs()
  }
}
