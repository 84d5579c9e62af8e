// How long a request to a slow receiver may take. With --notify.retry-for, it may outlast the `group_interval`.
//
// A request is usually aborted at the group's next flush. A receiver that always takes longer would then get the same
// notification at each flush, or never. But a running request delays the group's other receivers, so the time is
// limited:
// - A mail server gets all of it at once. It may take minutes, and may deliver an aborted mail (RFC 5321, 4.5.3.2).
// - Any other receiver gets twice the time of its last request, so that a single request that hangs is still repeated
//   at the next flush.
import { minuteMs } from '../../../core/base/time/units.ts'
import type { SendResult } from '../notification.ts'

const requestMsMax = 5 * minuteMs

export class RequestTimes {
  readonly #isMail: boolean
  readonly #limitMs: number
  /** How long the last request took; 0 if it has certainly failed. */
  #lastMs = 0
  /** How long the last successful request took. */
  #deliveryMs = 0

  constructor(integration: string, retryForMs: number) {
    this.#isMail = integration === 'email'
    this.#limitMs = Math.min(retryForMs, requestMsMax)
  }

  note(result: SendResult, durationMs: number): void {
    if (result.kind === 'sent') this.#deliveryMs = durationMs
    this.#lastMs = result.kind === 'sent' || result.unsure === true ? durationMs : 0
  }

  /** A request of another peer is not taken to hang before this time. */
  get expectedMs(): number {
    return 2 * this.#deliveryMs
  }

  /** How long the attempts of one flush may take, even if the next flush is due sooner. */
  allowedMs(repeatIntervalMs: number): number {
    if (this.#isMail) return this.#limitMs
    // A request must not delay the next repeat, which may be a heartbeat
    return Math.min(2 * this.#lastMs, this.#limitMs, repeatIntervalMs)
  }
}
