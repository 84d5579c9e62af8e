import { memoryShortage } from '../base/query-memory/account.ts'
import type { Reservation } from '../base/query-memory/reservation.ts'
import { BodyBuffer } from './body-buffer.ts'

/**
 * The body of a response that a query reads from another server. Reserves memory for the bytes as they arrive. If that
 * fails, it only counts the rest, so that the query's next attempt knows how much it needs.
 */
export class ReservedBody extends BodyBuffer {
  readonly #reservation: Reservation
  readonly #expansion: number
  #droppedBytes = 0

  /** @param expansion how much memory one byte of the body takes, together with what is decoded from it. */
  constructor(reservation: Reservation, expansion: number) {
    super()
    this.#reservation = reservation
    this.#expansion = expansion
  }

  override append(source: Uint8Array, from: number, to: number): void {
    const bytes = to - from
    const isReserved = this.#droppedBytes === 0 && this.#reservation.tryReserve(bytes * this.#expansion)
    if (isReserved) super.append(source, from, to)
    else this.#droppedBytes += bytes
  }

  /** To be called before the body is used. If bytes were dropped, ends the query's attempt and throws. */
  checkComplete(): void {
    if (this.#droppedBytes === 0) return
    // The result is ignored: a failed reservation records how much memory the next attempt needs
    this.#reservation.tryReserve(this.#droppedBytes * this.#expansion)
    this.#reservation.restart()
    throw memoryShortage()
  }
}
