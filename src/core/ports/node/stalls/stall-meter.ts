// Measures for how long a thread has been stuck. Time without progress counts only if the thread itself is the cause:
//
//   it computes                        its CPU time counts, so a starved thread gets longer
//   it sleeps, as on a lock or a pipe  the time counts
//   it waits for the disk or for swap  nothing counts
//   it is stopped, or cannot be seen   nothing counts
//
// One check adds at most one interval of sleep, so the time for which a machine was suspended does not count either.

/**
 * `blocked`: the thread waits for the disk or for swap, or is stopped. `unknown`: the system does not show the states
 * of threads, so all time counts like sleep. `unreadable`: the state cannot be read now.
 */
export type ThreadState =
  | Readonly<{ kind: 'running' | 'sleeping' | 'blocked'; cpuMs: number }>
  | Readonly<{ kind: 'unknown' }>
  | Readonly<{ kind: 'unreadable' }>

export type ThreadView = Readonly<{
  /** A counter that changes whenever the thread makes progress. */
  progress(): number
  isInDiskCall(): boolean
  state(): ThreadState
}>

export class StallMeter {
  readonly #thread: ThreadView
  readonly #intervalMs: number
  #lastProgress: number | null = null
  /** The CPU time at the previous check. Null if that check has found progress. */
  #lastCpuMs: number | null = null
  #stuckMs = 0

  constructor(thread: ThreadView, intervalMs: number) {
    this.#thread = thread
    this.#intervalMs = intervalMs
  }

  /** To be called at most once per interval. Returns the time for which the thread has been stuck. */
  check(): number {
    const progress = this.#thread.progress()
    if (progress !== this.#lastProgress || this.#thread.isInDiskCall()) {
      this.#lastProgress = progress
      this.#lastCpuMs = null
      this.#stuckMs = 0
      return 0
    }

    const state = this.#thread.state()
    if (state.kind === 'unreadable') return this.#stuckMs
    if (state.kind === 'unknown') {
      this.#stuckMs += this.#intervalMs
      return this.#stuckMs
    }

    const computedMs = this.#lastCpuMs === null ? 0 : state.cpuMs - this.#lastCpuMs
    const sleptMs = state.kind === 'sleeping' ? this.#intervalMs : 0
    this.#lastCpuMs = state.cpuMs
    this.#stuckMs += Math.max(computedMs, sleptMs)
    return this.#stuckMs
  }
}
