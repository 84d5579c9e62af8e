// Adapts the Clock port for XState: `createActor(machine, { clock: xstateClock(clock) })`. Every `after` of a machine
// then follows the injected clock, which is virtual in tests and in the simulator.
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

/** XState's `Clock` interface; the timer id that XState passes back is our Timer. */
export interface MachineClock {
  setTimeout: (task: () => void, delayMs: number) => Timer
  clearTimeout: (timer: Timer | undefined) => void
}

/** The result keeps no state, so any number of actors may share it. A negative or missing delay counts as 0. */
export function xstateClock(clock: Clock): MachineClock {
  return {
    setTimeout: (task, delayMs) => clock.after(delayMs > 0 ? delayMs : 0, task),
    clearTimeout: (timer) => timer?.cancel(),
  }
}
