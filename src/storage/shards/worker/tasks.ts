// Schedules a storage worker's long requests in time slices, as a multilevel feedback queue. Records and new requests
// are handled between slices. The longer a task has run, the higher its level. The high levels finish one task before
// they start the next, which limits how many large tasks hold memory.
//
//   request ──first slice──▶ response
//                 └─▶ level 0 ──32 ms of work──▶ level 1 ──128 ms──▶ level 2 ──1 s──▶ level 3
//                     round robin                round robin          one after the other, the oldest first
//
// If all levels have work, levels 0 to 3 get four, two, one and one of every eight turns, so no task starves. A task
// whose slice ends where it cannot pause calls `serveOthers`, which runs a slice of a new request and one of a
// lower-level task, and then returns to it.
import type { Clock } from '../../../core/ports/clock.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'

/** For each level, the total run time in ms after which a task moves on to the next level. */
const levelMs = [32, 128, 1_000, Infinity]
const lastLevelFromMs = levelMs.at(-2)!
/** Number of levels on which all tasks take turns. */
const roundRobinLevels = 2
/**
 * A task whose response has grown to this many pages (4 MiB) moves to the last level, so that few large responses are
 * incomplete at once.
 */
const pagesMax = 16
/** The level of each turn. If that level has no work, the turn goes to the lowest one that has. */
const turnLevels = [0, 1, 0, 2, 0, 1, 0, 3]

interface Task {
  readonly steps: Steps<unknown>
  readonly cancelled: () => boolean
  readonly done: (value: unknown) => void
  readonly failed: (thrown: unknown) => void
  /** Never moves to the levels where a task waits for all older ones. */
  readonly isUrgent: boolean
  workedMs: number
  /** Shared pages that its response takes. */
  pages: number
  /** When its present time slice began. */
  startedMs: number
}

export class WorkerTasks {
  readonly #clock: Clock
  readonly #sliceMs: number
  readonly #nextTurn: (task: () => void) => void
  /** Begins a waiting request; returns false if there is none. */
  readonly #beginNextRequest: () => boolean
  readonly #levels: Task[][] = levelMs.map(() => [])
  /** The tasks on the call stack: at most one, plus one that it runs through `serveOthers`. */
  readonly #running: Task[] = []
  #sliceEndMs = Infinity
  #isScheduled = false
  #turns = 0

  /** @param sliceMs 0: a task pauses whenever it can. @param nextTurn runs a function after messages that wait. */
  constructor(clock: Clock, sliceMs: number, nextTurn: (task: () => void) => void, beginNextRequest: () => boolean) {
    this.#clock = clock
    this.#sliceMs = sliceMs
    this.#nextTurn = nextTurn
    this.#beginNextRequest = beginNextRequest
  }

  /** The number of paused tasks. */
  get paused(): number {
    return this.#levels.reduce((sum, level) => sum + level.length, 0)
  }

  /** True once the running task has used up its time slice. */
  isSliceOver(): boolean {
    return this.#clock.monotonicMs() >= this.#sliceEndMs
  }

  /**
   * Runs the first slice now. `done` or `failed` is called when the task ends, possibly before this returns. If a
   * paused task is cancelled, its `finally` blocks still run.
   */
  run<T>(
    steps: Steps<T>,
    cancelled: () => boolean,
    done: (value: T) => void,
    failed: (thrown: unknown) => void,
    isUrgent = false,
  ): void {
    const task: Task = {
      steps,
      cancelled,
      done: done as (value: unknown) => void,
      failed,
      isUrgent,
      workedMs: 0,
      pages: 0,
      startedMs: 0,
    }
    const hasEnded = this.#runSlice(task)
    if (!hasEnded) this.#queue(task, 'last')
  }

  /**
   * Called by the running task where it cannot yield. Runs a slice of a new request and one of a lower-level task, then
   * starts a new slice for the caller.
   */
  serveOthers(): void {
    const task = this.#running[0]
    if (task === undefined || this.#running.length > 1) return
    task.workedMs += this.#clock.monotonicMs() - task.startedMs

    this.#beginNextRequest()
    this.#abortCancelled()
    this.#runTurn(levelOf(task))

    task.startedMs = this.#clock.monotonicMs()
    this.#sliceEndMs = task.startedMs + this.#sliceMs
  }

  /** Called when the running task has taken a page for its response. */
  tookPage(): void {
    const task = this.#running.at(-1)
    if (task === undefined) return
    task.pages++
    // A task's level follows from its run time, so raising that moves it to the last level
    if (task.pages >= pagesMax) task.workedMs = Math.max(task.workedMs, lastLevelFromMs)
  }

  /** Fails all paused tasks. */
  stop(): void {
    for (const level of this.#levels)
      for (const task of level.splice(0)) abortTask(task, new PromhiveError('UNAVAILABLE', 'the storage is closing'))
  }

  /** Returns whether the task has ended. */
  #runSlice(task: Task): boolean {
    task.startedMs = this.#clock.monotonicMs()
    const outerEndMs = this.#sliceEndMs
    this.#sliceEndMs = task.startedMs + this.#sliceMs
    this.#running.push(task)

    let step: IteratorResult<unknown, unknown>
    try {
      step = task.steps.next()
    } catch (thrown) {
      this.#endSlice(outerEndMs)
      task.failed(thrown)
      return true
    }
    this.#endSlice(outerEndMs)

    task.workedMs += this.#clock.monotonicMs() - task.startedMs
    if (step.done === true) task.done(step.value)
    return step.done === true
  }

  #endSlice(outerEndMs: number): void {
    this.#running.pop()
    this.#sliceEndMs = outerEndMs
  }

  #queue(task: Task, position: 'first' | 'last'): void {
    const level = this.#levels[levelOf(task)]!
    if (position === 'first') level.unshift(task)
    else level.push(task)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.paused === 0) return
    this.#isScheduled = true
    this.#nextTurn(() => {
      this.#isScheduled = false
      this.#abortCancelled()
      this.#runTurn(levelMs.length)
      this.#schedule()
    })
  }

  #abortCancelled(): void {
    for (const level of this.#levels) {
      for (const task of level.filter(({ cancelled }) => cancelled())) {
        level.splice(level.indexOf(task), 1)
        abortTask(task, new PromhiveError('QUERY_CANCELED', 'query was canceled in expression evaluation'))
      }
    }
  }

  /** Runs one slice of a task whose level is less than `levelLimit`. */
  #runTurn(levelLimit: number): void {
    const preferredLevel = turnLevels[this.#turns++ % turnLevels.length]!
    const hasWork = (level: number): boolean => level < levelLimit && this.#levels[level]!.length > 0
    const chosenLevel = hasWork(preferredLevel) ? preferredLevel : this.#levels.findIndex((_, level) => hasWork(level))
    if (chosenLevel === -1) return

    const task = this.#levels[chosenLevel]!.shift()!
    const hasEnded = this.#runSlice(task)
    if (hasEnded) return

    // Above the round-robin levels, a task stays at the front until it ends or moves to the next level
    const keepsItsPlace = chosenLevel >= roundRobinLevels && levelOf(task) === chosenLevel
    this.#queue(task, keepsItsPlace ? 'first' : 'last')
  }
}

function levelOf({ workedMs, isUrgent }: Task): number {
  const level = levelMs.findIndex((limit) => workedMs < limit)
  return isUrgent ? Math.min(level, roundRobinLevels - 1) : level
}

function abortTask(task: Task, error: PromhiveError): void {
  try {
    task.steps.return(undefined)
  } finally {
    task.failed(error)
  }
}
