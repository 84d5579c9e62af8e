// Measures how busy the storage workers are with records and queries, in windows of a fixed length. Background jobs do
// not count, because nobody waits for them. No timer runs while the workers are idle, so that a small server is not
// woken up for this.
import type { Clock, Timer } from '../../../core/ports/clock.ts'

export const loadWindowMs = 1_500

type TaskKind = 'query' | 'records'

export type LoadWindow = Readonly<{
  /** The mean number of workers that had work. */
  busy: number
  /** The mean number of cores that the process used. */
  cores: number
  /** The mean number of workers that were applying records. */
  applying: number
  /** The mean number of requests of queries that workers were running or had queued. */
  queries: number
  /** For each kind of task, the longest time that one has taken, or has been waiting so far. */
  slowestMs: Readonly<Record<TaskKind, number>>
}>

type Task = Readonly<{ kind: TaskKind; sinceMs: number }>
/** The window being measured. `cpuMs` is the CPU time at its start, and the others are summed up to `countedMs`. */
type OpenWindow = Readonly<{ startMs: number; cpuMs: number; slowestMs: Record<TaskKind, number> }> & {
  countedMs: number
  busyMs: number
  queriesMs: number
  applyingMs: number
}

export class WorkerLoad {
  readonly #clock: Clock
  readonly #tasks = new Set<Task>()
  /** The number of tasks of each worker that has any. */
  readonly #taskCounts = new Map<number, number>()
  #queryTasks = 0
  #listener: Readonly<{ cpuMs: () => number; onWindow: (window: LoadWindow) => void }> | null = null
  #window: OpenWindow | null = null
  #timer: Timer | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Nothing is measured without a listener. @param cpuMs the CPU time of the process. */
  listen(cpuMs: () => number, onWindow: (window: LoadWindow) => void): void {
    this.#listener = { cpuMs, onWindow }
  }

  /** Notes that a worker has been given a task. The returned function must be called once, when the task has ended. */
  begin(worker: number, kind: TaskKind): () => void {
    if (this.#listener === null) return () => {}
    const task = { kind, sinceMs: this.#advance() }
    this.#tasks.add(task)
    if (kind === 'query') this.#queryTasks++
    this.#taskCounts.set(worker, (this.#taskCounts.get(worker) ?? 0) + 1)
    this.#updateTimer()

    return () => {
      const tookMs = this.#advance() - task.sinceMs
      const { slowestMs } = this.#window!
      slowestMs[kind] = Math.max(slowestMs[kind], tookMs)
      this.#tasks.delete(task)
      if (kind === 'query') this.#queryTasks--
      const remainingTasks = this.#taskCounts.get(worker)! - 1
      if (remainingTasks > 0) this.#taskCounts.set(worker, remainingTasks)
      else this.#taskCounts.delete(worker)
      this.#updateTimer()
    }
  }

  /**
   * Notes how long a worker has spent applying records. The duration of their task also includes waiting for queries.
   */
  noteApplying(ms: number): void {
    if (this.#window !== null) this.#window.applyingMs += ms
  }

  /** Discards the current window, because its tasks have waited for something other than a busy worker. */
  reset(): void {
    this.#window = null
  }

  /** Counts the time since the last call, and reports the window if it is over. Returns the current time. */
  #advance(): number {
    const nowMs = this.#clock.monotonicMs()
    const window = this.#window
    if (window !== null) {
      const busyWorkers = this.#taskCounts.size
      window.busyMs += (nowMs - window.countedMs) * busyWorkers
      window.queriesMs += (nowMs - window.countedMs) * this.#queryTasks
      window.countedMs = nowMs
      if (nowMs - window.startMs < loadWindowMs) return nowMs
    }

    const { cpuMs, onWindow } = this.#listener!
    this.#window = {
      startMs: nowMs,
      cpuMs: cpuMs(),
      countedMs: nowMs,
      busyMs: 0,
      queriesMs: 0,
      applyingMs: 0,
      slowestMs: { query: 0, records: 0 },
    }
    if (window === null) return nowMs

    // Reports the window that has ended
    const lengthMs = nowMs - window.startMs
    const { slowestMs } = window
    for (const { kind, sinceMs } of this.#tasks) slowestMs[kind] = Math.max(slowestMs[kind], nowMs - sinceMs)
    onWindow({
      busy: window.busyMs / lengthMs,
      cores: (this.#window.cpuMs - window.cpuMs) / lengthMs,
      applying: window.applyingMs / lengthMs,
      queries: window.queriesMs / lengthMs,
      slowestMs,
    })
    return nowMs
  }

  /** During a single long query, nothing calls `#advance`, so a timer has to end the window. */
  #updateTimer(): void {
    if (this.#tasks.size === 0) {
      this.#timer?.cancel()
      this.#timer = null
      return
    }
    this.#timer ??= this.#clock.after(loadWindowMs, () => {
      this.#timer = null
      this.#advance()
      this.#updateTimer()
    })
  }
}
