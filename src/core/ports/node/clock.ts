// The clock and timers of Node. A process that only waits for timers may end.
import { noteWork } from '../../base/thread/work.ts'
import type { Clock, Timer } from '../clock.ts'

/** setTimeout is limited to 32 bits of milliseconds. Longer delays are divided. */
const nodeDelayMsMax = 2 ** 31 - 1

export function nodeClock(): Clock {
  return {
    nowMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    after,
    sleep: (delayMs) => new Promise((resolve) => void after(delayMs, resolve)),
  }
}

function run(task: () => void): void {
  // Names the task for the reports about a blocked event loop
  noteWork('timer', task.name)
  task()
}

function after(delayMs: number, task: () => void): Timer {
  // Written as a negation so that NaN takes this branch too, and counts as 0
  if (!(delayMs > nodeDelayMsMax)) {
    const timeout = setTimeout(run, delayMs > 0 ? delayMs : 0, task)
    timeout.unref()
    return { cancel: () => clearTimeout(timeout) }
  }

  // A longer delay is a chain of timers
  let currentTimer: Timer
  const wait = (remainingMs: number): void => {
    const pieceMs = Math.min(remainingMs, nodeDelayMsMax)
    currentTimer = after(pieceMs, () => (remainingMs > pieceMs ? wait(remainingMs - pieceMs) : task()))
  }
  wait(delayMs)
  return { cancel: () => currentTimer.cancel() }
}
