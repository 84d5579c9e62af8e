// Virtual time. Nothing happens until `advance`. Timers then run in the order of their times, or of their creation if
// the times are equal. After each timer, all promises that can settle have settled.
import type { Clock, Timer } from '../clock.ts'
import { afterPromises, nextTurn } from '../node/turn.ts'

export interface SimulatedClock extends Clock {
  /**
   * Advances the time by `ms`. Runs all timers that are due, including new ones, and settles the promises that they
   * started.
   */
  advance(ms: number): Promise<void>
  /** Jumps to the next timer and runs it. Returns false if there is none. */
  step(): Promise<boolean>
  /** Changes only the wall clock, like an NTP correction. Timers and monotonicMs are not affected. */
  jumpWall(byMs: number): void
  /** Settles promises and tasks that need no time. */
  settle(): Promise<void>
  /** Number of waiting timers. */
  readonly pending: number
}

/** `order` numbers the timers in the order of their creation. */
type PendingTimer = { firesAtMs: number; order: number; task: () => void }

/**
 * @param startMs initial time of the wall clock, in milliseconds since the epoch.
 * @param settle lets promises settle. `promisesOnly` is faster, for simulations that do not use message ports,
 *   immediates or other features of the event loop.
 */
export function simulatedClock(startMs = 0, settle: () => Promise<void> = twoTurns): SimulatedClock {
  let elapsedMs = 0
  let wallOffsetMs = startMs
  let nextOrder = 0
  // A binary heap, because simulations have thousands of timers
  const heap: PendingTimer[] = []
  // The timers that have neither run nor been cancelled. A cancelled one stays in the heap, and is skipped when due
  const activeTimers = new Set<PendingTimer>()

  const isEarlier = (a: PendingTimer, b: PendingTimer): boolean =>
    a.firesAtMs < b.firesAtMs || (a.firesAtMs === b.firesAtMs && a.order < b.order)
  const push = (timer: PendingTimer): void => {
    let index = heap.push(timer) - 1
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (!isEarlier(timer, heap[parent]!)) break
      heap[index] = heap[parent]!
      index = parent
    }
    heap[index] = timer
  }

  const removeFirst = (): void => {
    const timer = heap.pop()!
    if (heap.length === 0) return
    let index = 0
    for (;;) {
      let child = 2 * index + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isEarlier(heap[child + 1]!, heap[child]!)) child++
      if (!isEarlier(heap[child]!, timer)) break
      heap[index] = heap[child]!
      index = child
    }
    heap[index] = timer
  }

  /** Removes the next timer that is due by `untilMs` from the heap, and sets the clock to its time. */
  const takeNextTimer = (untilMs: number): PendingTimer | undefined => {
    while (heap.length > 0 && heap[0]!.firesAtMs <= untilMs) {
      const first = heap[0]!
      removeFirst()
      const wasActive = activeTimers.delete(first)
      if (!wasActive) continue
      elapsedMs = Math.max(elapsedMs, first.firesAtMs)
      return first
    }
    return undefined
  }

  const after = (delayMs: number, task: () => void): Timer => {
    const timer = { firesAtMs: elapsedMs + (delayMs > 0 ? delayMs : 0), order: nextOrder++, task }
    push(timer)
    activeTimers.add(timer)
    return { cancel: () => void activeTimers.delete(timer) }
  }

  return {
    nowMs: () => Math.floor(wallOffsetMs + elapsedMs),
    monotonicMs: () => elapsedMs,
    after,
    sleep: (delayMs) => new Promise((resolve) => void after(delayMs, resolve)),
    async advance(ms) {
      const untilMs = elapsedMs + ms
      await settle()
      for (let timer = takeNextTimer(untilMs); timer !== undefined; timer = takeNextTimer(untilMs)) {
        timer.task()
        await settle()
      }
      elapsedMs = untilMs
    },
    async step() {
      await settle()
      const timer = takeNextTimer(Infinity)
      timer?.task()
      await settle()
      return timer !== undefined
    },
    jumpWall(byMs) {
      wallOffsetMs += byMs
    },
    settle,
    get pending() {
      return activeTimers.size
    },
  }
}

/**
 * Waits for two turns of the event loop: promises settle in the first, and message ports and immediates run in the
 * second.
 */
async function twoTurns(): Promise<void> {
  await nextTurn()
  await nextTurn()
}

/**
 * A `settle` function that waits only for promises. It also waits for the event loop now and then, so that a long
 * simulation can be interrupted, and other work in its process continues.
 */
export function promisesOnly(): () => Promise<void> {
  const callsPerTurn = 4096
  let calls = 0
  return () => {
    calls++
    return calls % callsPerTurn === 0 ? nextTurn() : afterPromises()
  }
}
