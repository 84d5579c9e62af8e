// Frees the room of deleted series. A series counts for the limits while a receiver of any node has it open, and
// receivers cannot match their caches against a selector. So shortly after a deletion, they release all series that
// have not been sent since.
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Clock, Timer } from '../../core/ports/clock.ts'

/** Most live series are sent within this time. The others are only opened again. */
const waitMs = 20_000

export class DeletedSeries {
  readonly #clock: Clock
  readonly #bus: Bus | null
  readonly #releaseIdle: (idleMs: number) => void
  readonly #unsubscribe: (() => void) | undefined
  #timer: Timer | null = null
  /** Whether a deletion has followed the one that started the timer. */
  #hasNext = false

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
    this.#hasNext = this.#timer !== null
    // Caches keep their times in whole seconds
    this.#timer ??= this.#clock.after(waitMs + 1000, () => {
      this.#timer = null
      this.#releaseIdle(waitMs)
      if (this.#hasNext) this.#releaseLater()
    })
  }
}
