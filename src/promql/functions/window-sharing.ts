// The series of a target have samples at the same times, and a selector often returns them one after the other, such as
// the buckets of a histogram. A range function then keeps the bounds of its windows from one series to the next.

/** For fewer steps, finding the windows is as fast as comparing the times. */
const stepsMin = 4
/** The same holds for a series with more samples than this for each step. */
const samplesPerStepMax = 16
/** Bounds the memory that a thread keeps, to half a megabyte. */
const samplesMax = 1 << 16

/**
 * All range functions of a thread use one copy of the times, so that a small query allocates none. One that was paused
 * finds another owner, and computes its next windows again.
 */
const known = { owner: 0, times: new Float64Array(0) }
let owners = 0

/** Remembers the times of the series for which the current windows were found. */
export class WindowSharing {
  readonly #id = ++owners
  readonly #lengthMax: number
  /** Null if the current windows must not be used again. */
  #length: number | null = null

  constructor(steps: number) {
    this.#lengthMax = steps < stepsMin ? -1 : Math.min(steps * samplesPerStepMax, samplesMax)
  }

  /** Whether the current windows are also those of a series with these times. */
  fits(times: Float64Array, length: number): boolean {
    if (length !== this.#length || known.owner !== this.#id) return false
    const knownTimes = known.times
    for (let i = 0; i < length; i++) if (times[i] !== knownTimes[i]) return false
    return true
  }

  /** Notes that the windows have been found for these times. */
  remember(times: Float64Array, length: number): void {
    if (length > this.#lengthMax) return this.forget()
    if (length > known.times.length) known.times = new Float64Array(Math.min(2 * length, samplesMax))
    known.times.set(times.subarray(0, length))
    known.owner = this.#id
    this.#length = length
  }

  forget(): void {
    this.#length = null
  }
}
