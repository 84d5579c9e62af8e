// The series of a target have samples at the same times, and a selector often returns them one after the other, such as
// the buckets of a histogram. A range function then keeps the bounds of its windows from one series to the next.
// A window is the samples that one step reads.

/** For fewer steps, finding the windows is as fast as comparing the times. */
const stepsMin = 4
/** Sharing does not pay either for a series with more samples per step than this. */
const samplesPerStepMax = 16
/** Bounds the memory that a thread keeps, to half a megabyte. */
const samplesMax = 1 << 16

/**
 * The remembered times. All range functions of a thread share this array, so that a small query allocates none. If
 * another one has overwritten it during a pause, `owner` differs, and the next windows are computed again.
 */
const known = { owner: 0, times: new Float64Array(0) }
let owners = 0

/** Remembers the times of the series for which the current windows were found. */
export class WindowSharing {
  readonly #id = ++owners
  /** The most samples of a series whose times are remembered; −1 turns sharing off. */
  readonly #lengthMax: number
  /** The number of remembered times; null if the current windows must not be used again. */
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
