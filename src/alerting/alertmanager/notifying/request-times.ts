// How long a request to a slow receiver may take. With --notify.retry-for, it may outlast the `group_interval`.
//
// A request is usually aborted at the group's next flush. A receiver that always takes longer would then get the same
// notification at each flush, or never. But a running request delays the group's other receivers, so the time is
// limited:
// - A mail server gets all of it at once. It may take minutes, and may deliver an aborted mail (RFC 5321, 4.5.3.2).
// - Any other receiver gets twice the time of its last request, so that a single request that hangs is still repeated
//   at the next flush.
import { minuteMs } from '../../../core/base/time/units.ts'
import type { Receiver, SendResult } from '../notification.ts'

const requestMsMax = 5 * minuteMs

export class RequestTimes {
  readonly #limitMs: number
  /** How long the last request took; absent if it has certainly failed. */
  readonly #lastMs = new Map<Receiver, number>()
  /** How long the last successful request took. */
  readonly #deliveryMs = new Map<Receiver, number>()

  constructor(retryForMs: number) {
    this.#limitMs = Math.min(retryForMs, requestMsMax)
  }

  note(receiver: Receiver, result: SendResult, durationMs: number): void {
    if (result.kind === 'sent') this.#deliveryMs.set(receiver, durationMs)
    if (result.kind === 'sent' || result.unsure === true) this.#lastMs.set(receiver, durationMs)
    else this.#lastMs.delete(receiver)
  }

  /** A request of another peer is not taken to hang before this time. */
  expectedMs(receiver: Receiver): number {
    return 2 * (this.#deliveryMs.get(receiver) ?? 0)
  }

  /** How long the attempts of one flush may take, even if the next flush is due sooner. */
  allowedMs(receiver: Receiver, repeatIntervalMs: number): number {
    if (receiver.integration === 'email') return this.#limitMs
    // A request must not delay the next repeat, which may be a heartbeat
    return Math.min(2 * (this.#lastMs.get(receiver) ?? 0), this.#limitMs, repeatIntervalMs)
  }
}
