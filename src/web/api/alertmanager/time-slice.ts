import type { EdgeClock } from '../edge/routes.ts'

/** Handling thousands of alerts takes a while. After this time, notifications, peers and other requests have a turn. */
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
