// Finds which samples of a series belong to each step of a query: the step's window. Kernels, the loops that compute
// range functions such as `rate`, get their input and output in a `WindowFrame`.

const sharedLength = 1 << 14
/** Scratch memory of all frames, unless a series is too long for it. A kernel never pauses, and keeps nothing in it. */
const shared = { indexes: new Uint32Array(sharedLength), numbers: new Float64Array(sharedLength) }

/**
 * Windows over one series, for all window kernels. One object is used for all series.
 *   times   Float64Array[length]  ms, ascending         values  Float64Array[length]  no staleness markers
 *   lo, hi  Uint32Array[steps]    window k has the samples [lo[k], hi[k]); neither decreases with k
 * Kernels write out[base + k] and set present[base + k] = 1 for windows that have a result, and do not change the
 * others.
 */
export class WindowFrame {
  times: Float64Array = new Float64Array(0)
  values: Float64Array = new Float64Array(0)
  /** Start (created) times of the samples, 0 = unknown; null if start times are not used. */
  startTimes: Float64Array | null = null
  length = 0
  /**
   * The numbers of samples, and of changes of the value, that the storage has only counted instead of returning them.
   * Both are 0 unless there is only one window.
   */
  omitted = 0
  omittedChanges = 0
  steps = 0
  lo = new Uint32Array(0)
  hi = new Uint32Array(0)
  /**
   * End of window 0 in ms. Window k ends stepMs · k later, and is left-open: (end − rangeMs, end]. stepMs is 0 if all
   * windows are the same.
   */
  firstEndMs = 0
  stepMs = 0
  rangeMs = 0
  out: Float64Array = new Float64Array(0)
  present: Uint8Array = new Uint8Array(0)
  base = 0
  /** Scalar arguments of the function, with a value for each step. */
  params: readonly Float64Array[] = []
  /**
   * Evaluation time of step 0, and the distance between steps, in ms. With an offset or `@`, it differs from the end of
   * the window.
   */
  evalStartMs = 0
  evalStepMs = 0
  /** Whether the previous series had the same times and windows, and went through the same kernel. */
  repeatsWindows = false
  /** The extrapolation factor of each step. `rate` stores it, and reuses it for series with `repeatsWindows`. */
  factors = new Float64Array(0)
  /** Scratch memory for kernels, with at least `length + 1` entries. */
  indexes = shared.indexes
  numbers = shared.numbers

  setSteps(steps: number): void {
    this.steps = steps
    if (this.lo.length < steps) {
      this.lo = new Uint32Array(steps)
      this.hi = new Uint32Array(steps)
      this.factors = new Float64Array(steps)
    }
  }

  setSamples(times: Float64Array, values: Float64Array, length: number): void {
    this.times = times
    this.values = values
    this.length = length
    if (this.indexes.length <= length) {
      this.indexes = new Uint32Array(length * 2 + 2)
      this.numbers = new Float64Array(length * 2 + 2)
    }
  }
}

/**
 * Finds the windows of all steps. Window k ends at firstEndMs + k · stepMs. `lo[k]` gets the index of the first sample
 * after the window's start, and `hi[k]` that of the first sample after its end.
 * O(steps) for a regular series, otherwise O(steps · log samples).
 */
export function windowBounds(
  times: Float64Array,
  length: number,
  firstEndMs: number,
  stepMs: number,
  rangeMs: number,
  steps: number,
  lo: Uint32Array,
  hi: Uint32Array,
): void {
  let begin = 0
  let end = 0
  // How far each bound has moved in the last step, which is the guess for the next.
  let beginStride = 0
  let endStride = 0
  for (let k = 0; k < steps; k++) {
    const endMs = firstEndMs + k * stepMs
    beginStride = firstAfterNear(times, begin, length, endMs - rangeMs, begin + beginStride) - begin
    endStride = firstAfterNear(times, end, length, endMs, end + endStride) - end
    begin += beginStride
    end += endStride
    lo[k] = begin
    hi[k] = end
  }
}

/** If a guess is wrong by more samples than this, a binary search follows. */
export const guessErrorMax = 4

/**
 * Like `firstAfter`, with a guess ≥ from. Most series are regular, so that each step advances by about as many samples
 * as the last one.
 */
function firstAfterNear(times: Float64Array, from: number, to: number, limit: number, guess: number): number {
  let i = guess < to ? guess : to
  for (let error = 0; error <= guessErrorMax; error++) {
    if (i < to && times[i]! <= limit) i++
    else if (i > from && times[i - 1]! > limit) i--
    else return i
  }
  return firstAfter(times, from, to, limit)
}

/** Index of the first time > limit in [from, to); `to` if there is none. */
export function firstAfter(times: Float64Array, from: number, to: number, limit: number): number {
  while (from < to) {
    const middle = (from + to) >>> 1
    if (times[middle]! > limit) to = middle
    else from = middle + 1
  }
  return from
}

/** Stands in `newestSamples` for a step that has no sample within its lookback. */
export const noSample = -1

/**
 * For each step k, at the time firstMs + k · stepMs, writes the index of the newest sample within the lookback to
 * `indexes[k]`. Costs as much as `windowBounds`.
 */
export function newestSamples(
  times: Float64Array,
  length: number,
  firstMs: number,
  stepMs: number,
  lookbackMs: number,
  steps: number,
  indexes: Int32Array,
): void {
  let next = 0
  let stride = 0
  for (let k = 0; k < steps; k++) {
    const timeMs = firstMs + k * stepMs
    stride = firstAfterNear(times, next, length, timeMs, next + stride) - next
    next += stride
    const isWithinLookback = next > 0 && times[next - 1]! > timeMs - lookbackMs
    indexes[k] = isWithinLookback ? next - 1 : noSample
  }
}
