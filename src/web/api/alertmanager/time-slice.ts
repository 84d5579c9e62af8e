// Divides long loops into time slices, so that they do not block the event loop.
import type { EdgeClock } from '../edge/routes.ts'

/** After this time, a loop yields, so that notifications, peers and other requests can be served. */
const sliceMs = 20

export class TimeSlice {
  readonly #clock: EdgeClock
  #startedMs: number

  constructor(clock: EdgeClock) {
    this.#clock = clock
    this.#startedMs = clock.monotonicMs()
  }

  get isOver(): boolean {
    return this.#clock.monotonicMs() - this.#startedMs >= sliceMs
  }

  /** Lets the event loop run other work, and then begins a new slice. */
  async next(): Promise<void> {
    await new Promise<void>((resolve) => void this.#clock.after(0, resolve))
    this.#startedMs = this.#clock.monotonicMs()
  }
}

/** Calls `task` for each item, in order. */
export async function inSlices<T>(items: Iterable<T>, clock: EdgeClock, task: (item: T) => void): Promise<void> {
  const slice = new TimeSlice(clock)
  for (const item of items) {
    task(item)
    if (slice.isOver) await slice.next()
  }
}
