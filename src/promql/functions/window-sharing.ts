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
 * The remembered times. All instances in a thread share this array, so that a small query allocates none. While one
 * query pauses, another may overwrite the times. `ownerId` then differs, and the first query finds its windows again.
 */
const remembered = { ownerId: 0, times: new Float64Array(0) }
let lastId = 0

/** Remembers the times of the series for which the current windows were found. */
export class WindowSharing {
  readonly #id = ++lastId
  readonly #isEnabled: boolean
  /** The most samples of a series whose times are remembered. */
  readonly #lengthMax: number
  /** The number of remembered times; null if the current windows must not be used again. */
  #length: number | null = null

  constructor(steps: number) {
    this.#isEnabled = steps >= stepsMin
    this.#lengthMax = Math.min(steps * samplesPerStepMax, samplesMax)
  }

  /** Whether the current windows are also those of a series with these times. */
  fits(times: Float64Array, length: number): boolean {
    if (length !== this.#length || remembered.ownerId !== this.#id) return false
    const rememberedTimes = remembered.times
    for (let i = 0; i < length; i++) if (times[i] !== rememberedTimes[i]) return false
    return true
  }

  /** Notes that the windows have been found for these times. */
  remember(times: Float64Array, length: number): void {
    if (!this.#isEnabled || length > this.#lengthMax) return this.forget()
    if (length > remembered.times.length) remembered.times = new Float64Array(Math.min(2 * length, samplesMax))
    remembered.times.set(times.subarray(0, length))
    remembered.ownerId = this.#id
    this.#length = length
  }

  forget(): void {
    this.#length = null
  }
}
