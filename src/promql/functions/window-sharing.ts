// The series of a target have samples at the same times, and a selector often returns them one after the other, such as
// the buckets of a histogram. A range function then keeps the bounds of its windows from one series to the next.
import type { Budget } from '../budget.ts'

/** For fewer steps, finding the windows is as fast as comparing the times. */
const stepsMin = 4
/** The same holds for a series with more samples than this for each step. */
const samplesPerStepMax = 16

/** Remembers the times of the series for which the current windows were found. */
export class WindowSharing {
  readonly #lengthMax: number
  readonly #budget: Budget
  #times = new Float64Array(0)
  /** Null if the current windows must not be used again. */
  #length: number | null = null
  #isFirstSeries = true

  constructor(steps: number, budget: Budget) {
    this.#lengthMax = steps < stepsMin ? -1 : steps * samplesPerStepMax
    this.#budget = budget
  }

  /** Whether the current windows are also those of a series with these times. */
  fits(times: Float64Array, length: number): boolean {
    if (length !== this.#length) return false
    const known = this.#times
    for (let i = 0; i < length; i++) if (times[i] !== known[i]) return false
    return true
  }

  /** Notes that the windows have been found for these times. */
  remember(times: Float64Array, length: number): void {
    // Most panels of a machine's dashboard select a single series, for which the copy would be wasted
    const isFirstSeries = this.#isFirstSeries
    this.#isFirstSeries = false
    if (isFirstSeries || length > this.#lengthMax) return this.forget()

    if (length > this.#times.length) {
      this.#budget.reserve((2 * length - this.#times.length) * Float64Array.BYTES_PER_ELEMENT)
      this.#times = new Float64Array(2 * length)
    }
    this.#times.set(times.subarray(0, length))
    this.#length = length
  }

  forget(): void {
    this.#length = null
  }
}
