// Estimates whether more storage workers would shorten the wait for slow queries by more than the change costs.
//
// Several workers divide the reading of samples, but together they need more CPU than one: each selects series, decodes
// labels and compiles code for itself, and their partial results are copied and merged. And one busy worker already
// takes more than one core, because V8 collects and compiles in other threads, and the main thread compresses
// responses. So for a process that uses 1.2 cores with one worker:
//
//   cores   the wait with a worker per core   workers are added after slow queries of
//     2     1.4 × 1.2 / 2 = 84 %              never; after about a minute if the process uses only 1.1 cores
//     4     1.4 × 1.2 / 4 = 42 %              6 s
//     8     1.4 × 1.2 / 8 = 21 %              4.5 s
//
// The factor 1.4 was measured on two cores, and is assumed for more. Concurrent queries gain as much as a single one,
// because every worker takes part in each.
//
// Nobody knows whether more slow queries will follow. So workers are added once they would have saved as much time as
// the change takes. A single slow query is not started again just before its end, and a lasting load waits only seconds
// longer than it must.
import { loadWindowMs } from './worker-load.ts'

/** The CPU time of large queries with several workers, relative to that with one. */
const divisionOverhead = 1.4
/** The fewest cores that a process uses for each busy worker. It measures less if other programs take the cores. */
const coresPerWorkerMin = 1.1
/** This part of a saving does not count: it pays for the memory of further workers, and for slower small queries. */
const ignoredSaving = 0.2
/** What a change adds to the wait: the pause, the queries that start again, and the new workers' cold code. */
const changeMs = 2_000

/** A window in which all `workers` were busy with slow queries, and the process used `usedCores` of `cores`. */
export type SlowWindow = Readonly<{ workers: number; usedCores: number; cores: number }>

/** The time that `more` workers would have saved in a window. */
function savedMs({ workers, usedCores, cores }: SlowWindow, more: number): number {
  // Several workers already have the overhead
  const overhead = workers === 1 ? divisionOverhead : 1
  const speedUp = Math.min(more / workers, cores / Math.max(usedCores, workers * coresPerWorkerMin)) / overhead
  return loadWindowMs * Math.max(0, 1 - 1 / speedUp - ignoredSaving)
}

export class WorkerGain {
  readonly #rememberedMs: number
  #savings: Readonly<{ atMs: number; savedMs: number }>[] = []

  /** @param rememberedMs how long a saving counts. Added workers would not be kept between queries further apart. */
  constructor(rememberedMs: number) {
    this.#rememberedMs = rememberedMs
  }

  /** Returns true, and starts counting anew, once `more` workers would have made up for the change. */
  note(window: SlowWindow, more: number, nowMs: number): boolean {
    this.#savings = this.#savings.filter(({ atMs }) => nowMs - atMs <= this.#rememberedMs)
    this.#savings.push({ atMs: nowMs, savedMs: savedMs(window, more) })
    if (this.#savings.reduce((sum, saving) => sum + saving.savedMs, 0) < changeMs) return false
    this.#savings = []
    return true
  }
}
