// Tracks the integrations whose last attempt on this node has failed. The shared records (delivery-log.ts) forget a
// failure as soon as another node delivers. But `ok-to-stop`, which checks whether a node can be stopped safely, must
// know whether the remaining nodes could notify without it.
import type { DeliveryRecord } from './delivery-record.ts'

/** The times of the first and the last failed attempt since this node last succeeded. */
export type FailedAttempts = Readonly<{ sinceMs: number; atMs: number }>

/** `hasPeerFailed`: another node has failed too. */
export type OwnFailure = FailedAttempts & Readonly<{ hasPeerFailed: boolean }>

export class OwnFailures {
  /** By key of the integration. */
  readonly #failures = new Map<string, OwnFailure>()
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  get(key: string): OwnFailure | undefined {
    return this.#failures.get(key)
  }

  /**
   * Failures survive a restart, because it does not repair a receiver, and a rolling upgrade runs `ok-to-stop` right
   * after one.
   */
  restore(key: string, failure: OwnFailure): void {
    this.#failures.set(key, failure)
  }

  /**
   * @param before the shared record before this attempt. If it has a failure before this node's first, a peer failed.
   */
  noteFailure(key: string, atMs: number, before: DeliveryRecord): void {
    const firstFailure = { sinceMs: atMs, hasPeerFailed: before.failure !== null }
    // A failure that continues keeps its `sinceMs` and `hasPeerFailed`, and only `atMs` advances
    this.#failures.set(key, { ...firstFailure, ...this.#failures.get(key), atMs })
    this.#onChange()
  }

  /**
   * Takes note of a record from another node. If that node has failed too and then succeeds, the receiver itself was
   * down, and this node's failure ends. The success of a node that has not failed is no such evidence: the receiver may
   * accept only that node.
   * A record's `recoveredMs` is when a node last succeeded after its own attempt had failed.
   */
  notePeerRecord(key: string, { failure, success }: DeliveryRecord): void {
    const own = this.#failures.get(key)
    if (own === undefined) return

    // A failure that is no later than this node's may be its own, which the peer has sent back
    if (failure !== null && failure.atMs > own.atMs) {
      this.#failures.set(key, { ...own, hasPeerFailed: true })
      this.#onChange()
      return
    }

    const recoveredMs = success?.recoveredMs ?? -Infinity
    if (own.hasPeerFailed && recoveredMs > own.sinceMs) this.end(key)
  }

  end(key: string): void {
    if (this.#failures.delete(key)) this.#onChange()
  }
}
