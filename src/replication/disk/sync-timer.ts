// Measures how long the disk takes to make something durable, so that a slow disk can be found
// (actors/membership/slow-nodes.ts).
import { every, type Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'

const probeEveryMs = 2_000
/** How long a finished measurement is reported. */
const validMs = 2 * probeEveryMs

/** Times one operation at a time. */
export class SyncTimer {
  readonly #clock: Clock
  /** The start of the running operation; null if none is running. */
  #startMs: number | null = null
  #lastFinished: Readonly<{ durationMs: number; endMs: number }> | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The duration of the last operation, or of the current one if that is longer; 0 if there was none recently. */
  get durationMs(): number {
    const nowMs = this.#clock.monotonicMs()
    const last = this.#lastFinished
    const lastMs = last !== null && nowMs - last.endMs < validMs ? last.durationMs : 0
    const runningMs = this.#startMs === null ? 0 : nowMs - this.#startMs
    return Math.max(lastMs, runningMs)
  }

  async time(operation: () => Promise<void>): Promise<void> {
    const startMs = this.#clock.monotonicMs()
    this.#startMs = startMs
    try {
      await operation()
    } finally {
      const endMs = this.#clock.monotonicMs()
      this.#lastFinished = { durationMs: endMs - startMs, endMs }
      this.#startMs = null
    }
  }

  /**
   * Keeps timing syncs of a directory, until the returned function is called. Errors are ignored, because the code that
   * writes to the directory reports them.
   */
  probe(disk: Disk, directory: string): () => void {
    return every(this.#clock, probeEveryMs, () => {
      if (this.#startMs === null) this.time(() => disk.syncNames(directory)).catch(() => {})
    })
  }
}
