// The integrations whose last attempt in this process has failed. The shared records (delivery-log.ts) forget a failure
// as soon as another node delivers, but `ok-to-stop` must know which nodes could not notify without that one.
import type { DeliveryRecord } from './delivery-record.ts'

/** The times of the first and the last failed attempt since this process last succeeded. */
export type FailedAttempts = Readonly<{ sinceMs: number; atMs: number }>

export class OwnFailures {
  /** By key of the integration. `hasPeerFailed`: another node has failed too. */
  readonly #failures = new Map<string, FailedAttempts & Readonly<{ hasPeerFailed: boolean }>>()

  get(key: string): FailedAttempts | undefined {
    return this.#failures.get(key)
  }

  /** @param before the shared record. A failure in it that precedes this node's first one is that of a peer. */
  noteFailure(key: string, atMs: number, before: DeliveryRecord): void {
    this.#failures.set(key, { sinceMs: atMs, hasPeerFailed: before.failure !== null, ...this.#failures.get(key), atMs })
  }

  /** If other nodes have failed too, the receiver itself was down, and any node's success ends the failure. */
  notePeerRecord(key: string, { failure, success }: DeliveryRecord): void {
    const own = this.#failures.get(key)
    if (own === undefined) return

    // A failure that is no later than this node's may be its own, which the peer has sent back
    if (failure !== null && failure.atMs > own.atMs) this.#failures.set(key, { ...own, hasPeerFailed: true })
    else if (own.hasPeerFailed && success !== null && success.atMs > own.sinceMs) this.end(key)
  }

  end(key: string): void {
    this.#failures.delete(key)
  }
}
