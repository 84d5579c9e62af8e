// Makes deleted series stop counting against the series limits. A series counts for as long as a receiver of remote
// write or OTLP, on any node, has it open in its cache. The receivers cannot search their caches with the deletion's
// selector. So shortly after a deletion, they release every series for which no sample has arrived since.
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'

/** Most live series get a sample within this time. Releasing the others is harmless: they are simply opened again. */
const waitMs = 20_000
/** The caches store times in whole seconds, so the timer waits one more. */
const roundingMs = 1000

export class DeletedSeries {
  readonly #clock: Clock
  readonly #bus: Bus | null
  readonly #releaseIdle: (idleMs: number) => void
  readonly #unsubscribe: (() => void) | undefined
  #timer: Timer | null = null
  /** Whether another deletion has happened while the timer was running, so that a further release must follow. */
  #needsAnotherRelease = false

  /** @param bus null on a node that is alone. */
  constructor(clock: Clock, bus: Bus | null, releaseIdle: (idleMs: number) => void) {
    this.#clock = clock
    this.#bus = bus
    this.#releaseIdle = releaseIdle
    this.#unsubscribe = bus === null ? undefined : subscribe(bus, subjects.seriesDeleted, () => this.#releaseLater())
  }

  /** To be called after a deletion. */
  notifyAll(): void {
    if (this.#bus === null) this.#releaseLater()
    else publish(this.#bus, subjects.seriesDeleted, null)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#unsubscribe?.()
  }

  #releaseLater(): void {
    this.#needsAnotherRelease = this.#timer !== null
    this.#timer ??= this.#clock.after(waitMs + roundingMs, () => {
      this.#timer = null
      this.#releaseIdle(waitMs)
      if (this.#needsAnotherRelease) this.#releaseLater()
    })
  }
}
