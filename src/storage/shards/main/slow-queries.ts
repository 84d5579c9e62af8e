// Decides when slow queries call for more storage workers (worker-demand.ts). A change costs some seconds, because
// running queries start again and the new workers' code is cold. So it is made in the middle of a load only if that has
// lasted long enough to repay this. After a shorter one it is made in the next lull, where no query waits for it, and
// the next refresh of a dashboard has the workers.
import { loadWindowMs } from './worker-load.ts'

/** How long slow queries must have kept all workers busy before workers are added. */
const busyMs = {
  atOnce: 4_500,
  /** A second worker saves only about a third of the wait. */
  atOnceOnTwoCores: 15_000,
  /** Only time in which queries have waited for each other counts. */
  inLull: 3_000,
}
/** A lull is this long a time without an overload. */
const lullMs = 2 * loadWindowMs

/** An overloaded window. `isQueued`: queries have waited for each other. */
type SlowWindow = Readonly<{ endMs: number; isQueued: boolean }>

export class SlowQueries {
  readonly #rememberedMs: number
  #windows: SlowWindow[] = []
  #lastOverloadMs = -Infinity

  /** @param rememberedMs windows that are further apart do not add up. */
  constructor(rememberedMs: number) {
    this.#rememberedMs = rememberedMs
  }

  /** Whether the next lull will call for more workers. */
  get awaitsLull(): boolean {
    return this.#windows.filter(({ isQueued }) => isQueued).length * loadWindowMs >= busyMs.inLull
  }

  noteOverload(nowMs: number): void {
    this.#lastOverloadMs = nowMs
  }

  /** Counts a window in which more workers would have helped. Returns whether they should be added at once. */
  count(window: SlowWindow, cores: number): boolean {
    // For a single query, a second worker takes more CPU time than it is worth
    const hasTwoCores = cores <= 2
    if (hasTwoCores && !window.isQueued) return false

    this.#windows = [...this.#windows.filter(({ endMs }) => window.endMs - endMs <= this.#rememberedMs), window]
    return this.#windows.length * loadWindowMs >= (hasTwoCores ? busyMs.atOnceOnTwoCores : busyMs.atOnce)
  }

  /** Whether workers should be added now because a lull has come. */
  isDue(nowMs: number): boolean {
    return this.awaitsLull && nowMs - this.#lastOverloadMs >= lullMs
  }

  reset(): void {
    this.#windows = []
  }
}
