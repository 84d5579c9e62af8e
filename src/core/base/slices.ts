// Runs long work on the main thread in slices of a few milliseconds, so that other work can run in between.
// The work is a generator (`Steps`), which yields wherever a slice may end.
import { PromhiveError } from './errors.ts'
import { Serial } from './serial.ts'
import type { Steps } from './steps.ts'

/** The functions of a clock that are needed here. */
export type SliceClock = Readonly<{ monotonicMs(): number; sleep(delayMs: number): Promise<void> }>

export const sliceMs = 5

/**
 * Runs steps for one slice.
 * @returns the result, or null if the work is not finished. Asynchronous work that a step yields is not run.
 */
export function takeSlice<T>(steps: Steps<T>, clock: SliceClock): Readonly<{ value: T }> | null {
  // Work that ends with its first step does not read the clock
  const first = steps.next()
  if (first.done === true) return first
  const endMs = clock.monotonicMs() + sliceMs
  for (;;) {
    const { done, value } = steps.next()
    if (done === true) return { value }
    if (clock.monotonicMs() >= endMs) return null
  }
}

/** Runs slices until the work is done. If `shouldContinue` is false between two slices, cancels it and returns null. */
export async function takeSlices<T>(
  steps: Steps<T>,
  clock: SliceClock,
  shouldContinue: () => boolean = () => true,
): Promise<Readonly<{ value: T }> | null> {
  for (;;) {
    const result = takeSlice(steps, clock)
    if (result !== null) return result
    await clock.sleep(0)
    if (shouldContinue()) continue
    steps.return(undefined as T)
    return null
  }
}

/** Like `takeSlices`, for work that is never cancelled. */
export async function inSlices<T>(steps: Steps<T>, clock: SliceClock): Promise<T> {
  return (await takeSlices(steps, clock))!.value
}

/**
 * Runs work in slices. The first slice runs at once. Work that needs more is queued and finished one task at a time,
 * because concurrent tasks would add up both their slices and their memory.
 */
export class SliceQueue {
  readonly #clock: SliceClock
  readonly #serial = new Serial()
  #isStopped = false

  constructor(clock: SliceClock) {
    this.#clock = clock
  }

  /** Rejects with what the steps throw, or with UNAVAILABLE after `stop`. */
  async run<T>(steps: Steps<T>): Promise<T> {
    const isRunning = (): boolean => !this.#isStopped
    const runRemainingSlices = async (): ReturnType<typeof takeSlices<T>> => {
      await this.#clock.sleep(0)
      return isRunning() ? takeSlices(steps, this.#clock, isRunning) : null
    }

    let result: Readonly<{ value: T }> | null = null
    if (isRunning()) result = takeSlice(steps, this.#clock) ?? (await this.#serial.run(runRemainingSlices))
    if (result === null) throw new PromhiveError('UNAVAILABLE', 'the server is stopping')
    return result.value
  }

  /** Ends the current work after its slice, and rejects all queued and later work. */
  stop(): void {
    this.#isStopped = true
  }
}
