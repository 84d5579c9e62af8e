// Ends the process if one of its threads is stuck (--process.stall-timeout).
//
//   main thread ──watches──▶ each worker ──watches──▶ main thread
//
// A dedicated watcher thread would also notice if all others were stuck at once, but costs 12 MiB. So only a program
// without workers starts one.
import { noteIdle } from '../../../base/thread/progress.ts'
import type { LogFormat } from '../logger.ts'
import { StallMeter } from './stall-meter.ts'
import { endStuckProcess, type WatchedThread } from './stall-report.ts'
import { exposeThread, newProgressCells, threadView } from './thread-state.ts'

/** `recordPath` is the file in which a stall is recorded for the next start. */
export type StallOptions = Readonly<{ timeoutMs: number; recordPath: string; logFormat: LogFormat }>
/** What each thread needs for watching. `mainCells` is the shared memory where the main thread shows its progress. */
export type StallSetup = StallOptions & Readonly<{ mainCells: Int32Array }>

/** Pauses of the garbage collector would exceed a shorter timeout. */
const timeoutMsMin = 1_000
const checksPerTimeout = 20
const intervalMsMax = 5_000

export class StallWatch {
  readonly setup: StallSetup
  readonly #intervalMs: number
  readonly #meters = new Map<WatchedThread, StallMeter>()

  /** To be called on the main thread. */
  static ofMainThread(options: StallOptions): StallWatch {
    const mainCells = newProgressCells()
    exposeThread(mainCells)
    return new StallWatch({ ...options, timeoutMs: Math.max(options.timeoutMs, timeoutMsMin), mainCells })
  }

  /** To be called on a worker's thread. */
  static watchMainThread(setup: StallSetup): void {
    new StallWatch(setup).watch({ name: 'main', workerId: null, cells: setup.mainCells })
  }

  private constructor(setup: StallSetup) {
    this.setup = setup
    this.#intervalMs = Math.min(Math.ceil(setup.timeoutMs / checksPerTimeout), intervalMsMax)
    setInterval(() => this.#check(), this.#intervalMs).unref()
  }

  /** Returns a function that stops watching the thread. */
  watch(thread: WatchedThread): () => void {
    this.#meters.set(thread, new StallMeter(threadView(thread.cells), this.#intervalMs))
    return () => void this.#meters.delete(thread)
  }

  #check(): void {
    // This timer has run, which shows the other threads that this one is not stuck
    noteIdle()
    for (const [thread, meter] of this.#meters) {
      const stuckMs = meter.check()
      if (stuckMs >= this.setup.timeoutMs) void endStuckProcess(thread, this.setup)
    }
  }
}
