// Batches scrapes by giving targets the same slot (scheduled scrape time). If a process wakes up once for ten targets,
// each scrape costs over a third less than if it wakes up for each of them.
//
//   SlotSteps   chooses the spacing of slots for new targets: about ten share a slot, and slots are at most half a
//               second apart.
//   SlotTimers  runs one timer for each slot, and starts its scrapes one after the other. Concurrent scrapes would wait
//               for each other, here and in an exporter that serves several targets, and would be reported as slower
//               than they are.
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

/** The possible spacings of slots, in milliseconds. Each divides a second. */
const stepsMs = [500, 250, 200, 100, 50, 20, 10, 5, 2, 1] as const
/** How many targets should share a slot. */
const targetsPerSlot = 10
/** An interval has at least this number of slots, so that targets with short intervals are distributed too. */
const slotsPerInterval = 10
/**
 * Fewer slots in a hive, because each node scrapes only some of the targets. With the same number, each node would wake
 * up as often for fewer targets.
 */
const slotsPerIntervalOfHive = 4
/** A larger shift between the wall clock and the monotonic clock means that the wall clock was set. */
const clockSetMs = 250

/** Calculates the spacing of slots from the scrape rates of all pools in a process. */
export class SlotSteps {
  readonly #scrapesPerMsByPool = new Map<object, number>()

  setRate(pool: object, scrapesPerMs: number): void {
    if (scrapesPerMs > 0) this.#scrapesPerMsByPool.set(pool, scrapesPerMs)
    else this.remove(pool)
  }

  remove(pool: object): void {
    this.#scrapesPerMsByPool.delete(pool)
  }

  /** The spacing of slots for targets that start now. */
  stepMs(intervalMs: number): number {
    let scrapesPerMs = 0
    for (const poolRate of this.#scrapesPerMsByPool.values()) scrapesPerMs += poolRate

    // In a hive, no rates are set, because slots must be the same on all nodes
    const hasRates = scrapesPerMs > 0
    const stepMsMax = hasRates
      ? Math.min(intervalMs / slotsPerInterval, targetsPerSlot / scrapesPerMs)
      : intervalMs / slotsPerIntervalOfHive
    return stepsMs.find((stepMs) => stepMs <= stepMsMax) ?? 1
  }
}

/**
 * The next task waits at most this long for the previous one, which by then is probably just waiting for a slow target.
 */
const taskWaitMsMax = 5

/** Resolves when the task is done. Must neither throw nor reject. */
type Task = () => Promise<unknown>
/** The timer of one slot, with its tasks. `dueMs` is when it fires, on the monotonic clock. */
type SharedTimer = { readonly tasks: Set<Task>; readonly dueMs: number; readonly timer: Timer }

export class SlotTimers {
  readonly #clock: Clock
  /** By the wall time of the slot. */
  readonly #timersBySlot = new Map<number, SharedTimer>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  nowMs(): number {
    return this.#clock.nowMs()
  }

  /**
   * Runs the task at this wall-clock time, or soon if that has passed. Tasks for the same time start one after the
   * other.
   */
  at(slotMs: number, task: Task): Timer {
    const delayMs = Math.max(0, slotMs - this.#clock.nowMs())
    const dueMs = this.#clock.monotonicMs() + delayMs
    const existing = this.#timersBySlot.get(slotMs)
    if (existing === undefined) return this.#addTask(slotMs, this.#startSharedTimer(slotMs, delayMs, dueMs), task)

    // If the wall clock has been set since the shared timer started, that timer is wrong for this task, which gets a
    // separate timer.
    const isTimerValid = Math.abs(existing.dueMs - dueMs) < clockSetMs
    if (isTimerValid) return this.#addTask(slotMs, existing, task)
    return this.#clock.after(delayMs, () => void task())
  }

  #startSharedTimer(slotMs: number, delayMs: number, dueMs: number): SharedTimer {
    const tasks = new Set<Task>()
    const timer = this.#clock.after(delayMs, () => {
      this.#timersBySlot.delete(slotMs)
      this.#beginTasks(tasks)
    })
    const shared: SharedTimer = { tasks, dueMs, timer }
    this.#timersBySlot.set(slotMs, shared)
    return shared
  }

  /** Begins the first task, and the others after it. A task that is cancelled meanwhile is no longer in the set. */
  #beginTasks(tasks: Set<Task>): void {
    const task = tasks.values().next().value
    if (task === undefined) return
    tasks.delete(task)
    if (tasks.size === 0) return void task()

    // The next task begins when this one ends or has taken too long, whichever is first
    let hasNextBegun = false
    const beginNext = (): void => {
      if (hasNextBegun) return
      hasNextBegun = true
      timeout.cancel()
      this.#beginTasks(tasks)
    }
    const timeout = this.#clock.after(taskWaitMsMax, beginNext)
    void task().then(beginNext)
  }

  /** Adds a task to a slot. Cancelling the last task also cancels the slot's timer. */
  #addTask(slotMs: number, shared: SharedTimer, task: Task): Timer {
    const { tasks, timer } = shared
    tasks.add(task)
    return {
      cancel: () => {
        const wasWaiting = tasks.delete(task)
        if (!wasWaiting || tasks.size > 0) return
        timer.cancel()
        if (this.#timersBySlot.get(slotMs) === shared) this.#timersBySlot.delete(slotMs)
      },
    }
  }
}
