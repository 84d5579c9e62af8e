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

type Waiting = { dueMs: number; order: number; task: () => void }

/**
 * @param startMs initial time of the wall clock, in milliseconds since the epoch.
 * @param settle lets promises settle. `promisesOnly` is faster, for simulations that do not use message ports,
 *   immediates or other features of the event loop.
 */
export function simulatedClock(startMs = 0, settle: () => Promise<void> = twoTurns): SimulatedClock {
  let elapsedMs = 0
  let wallMs = startMs
  let orders = 0
  // A binary heap, because simulations have thousands of timers
  const heap: Waiting[] = []
  // The timers that have neither run nor been cancelled. A cancelled one stays in the heap, and is skipped when due
  const live = new Set<Waiting>()

  const before = (a: Waiting, b: Waiting): boolean => a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order)
  const push = (item: Waiting): void => {
    let at = heap.push(item) - 1
    while (at > 0) {
      const up = (at - 1) >> 1
      if (!before(item, heap[up]!)) break
      heap[at] = heap[up]!
      at = up
    }
    heap[at] = item
  }
  const pop = (): void => {
    const item = heap.pop()!
    if (heap.length === 0) return
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++
      if (!before(heap[child]!, item)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = item
  }
  /** Removes the next timer that is due by `untilMs` from the heap, and sets the clock to its time. */
  const next = (untilMs: number): Waiting | undefined => {
    while (heap.length > 0 && heap[0]!.dueMs <= untilMs) {
      const first = heap[0]!
      pop()
      if (!live.delete(first)) continue
      elapsedMs = Math.max(elapsedMs, first.dueMs)
      return first
    }
    return undefined
  }
  const after = (delayMs: number, task: () => void): Timer => {
    const item = { dueMs: elapsedMs + (delayMs > 0 ? delayMs : 0), order: orders++, task }
    push(item)
    live.add(item)
    return { cancel: () => void live.delete(item) }
  }

  return {
    nowMs: () => Math.floor(wallMs + elapsedMs),
    monotonicMs: () => elapsedMs,
    after,
    sleep: (delayMs) => new Promise((resolve) => void after(delayMs, resolve)),
    async advance(ms) {
      const untilMs = elapsedMs + ms
      await settle()
      for (let due = next(untilMs); due !== undefined; due = next(untilMs)) {
        due.task()
        await settle()
      }
      elapsedMs = untilMs
    },
    async step() {
      await settle()
      const due = next(Infinity)
      due?.task()
      await settle()
      return due !== undefined
    },
    jumpWall: (byMs) => void (wallMs += byMs),
    settle,
    get pending() {
      return live.size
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
  let settled = 0
  return () => (++settled % 4096 === 0 ? nextTurn() : afterPromises())
}
