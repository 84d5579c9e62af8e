// VictoriaMetrics stores values as decimals, and so rounds them. Where a counter stands still, a rounded value next to
// an exact one is a tiny decrease. PromQL takes every decrease for a reset, and adds the counter's whole value.
//
//   imported   3994.4707708   3994.4707708   3994.4707708
//   stored                                                  3994.4707707986627   ← a false reset
//
// So a value that differs from its neighbour only by rounding gets the neighbour's value. Lowering all imported values
// instead would need no neighbours, but would change those that were never rounded, and fail where both kinds
// alternate. Source: VictoriaMetrics lib/decimal.
import type { SampleColumns } from '../../../core/model/samples.ts'

/** `rounded`: all samples come from the source. `mixed`: some are exact, and it is not known which. */
export type Precision = 'rounded' | 'mixed'

/** The largest relative error of values up to `finerFrom`: 12 digits, and the errors of the conversion. */
const coarseError = 1.01e-12
const finerFrom = 1e6
/** That of larger values. One value may also return so differently from blocks with different exponents. */
const fineError = 3e-15
/** A block of the source has 63-bit integers with one exponent, so it loses digits below this share of its largest. */
const blockResolution = 1.1e-18

/**
 * Changes values in `imported` that form a decrease with a neighbour only because of rounding, and returns how many.
 * Both columns have floats of one series, sorted by time. No value moves by more than the source's rounding.
 */
export function removeFalseResets(imported: SampleColumns, stored: SampleColumns, precision: Precision): number {
  const { values, length } = imported
  const original = values.slice(0, length)
  const rounding = new Rounding(original)
  lowerToNext(imported, original, stored, rounding, precision)
  raiseToPrevious(imported, original, stored, rounding)

  let changed = 0
  for (let i = 0; i < length; i++) if (values[i]! < original[i]! || values[i]! > original[i]!) changed++
  return changed
}

/** Goes from the newest sample to the oldest, so that a lowered value also lowers the equal ones before it. */
function lowerToNext(
  { times, values, length }: SampleColumns,
  original: Float64Array,
  stored: SampleColumns,
  rounding: Rounding,
  precision: Precision,
): void {
  let next = NaN
  // What the source has returned for `next`; NaN if that is a stored sample
  let nextOriginal = NaN
  let storedIndex = stored.length - 1
  for (let i = length - 1; i >= 0; i--) {
    const value = original[i]!
    // PromQL skips staleness markers, so the samples around one are neighbours
    if (Number.isNaN(value)) continue

    for (; storedIndex >= 0 && stored.times[storedIndex]! >= times[i]!; storedIndex--) {
      next = stored.values[storedIndex]!
      nextOriginal = NaN
    }

    if (value > next) {
      // A decrease that the source's own digits show is a real one
      const isReal = precision === 'rounded' && value > nextOriginal && !rounding.isSameInSource(value, nextOriginal)
      if (!isReal && rounding.explains(value, next)) values[i] = next
    }
    next = values[i]!
    nextOriginal = value
  }
}

/** Raises values that follow a stored sample, or have its time, and were rounded down. */
function raiseToPrevious(
  { times, values, length }: SampleColumns,
  original: Float64Array,
  stored: SampleColumns,
  rounding: Rounding,
): void {
  // The last stored value; NaN once the series has left it
  let floor = NaN
  let previous = -Infinity
  let storedIndex = 0
  for (let i = 0; i < length; i++) {
    const value = values[i]!
    if (Number.isNaN(value)) continue

    for (; storedIndex < stored.length && stored.times[storedIndex]! <= times[i]!; storedIndex++) {
      floor = stored.values[storedIndex]!
      previous = -Infinity
    }

    if (value < floor && value >= previous && rounding.explains(floor, original[i]!)) values[i] = floor
    else if (value !== floor) floor = NaN
    previous = value
  }
}

/** Tells which differences between two values of a series the source's rounding can cause. */
class Rounding {
  /** The largest unit to which a block with these values is cut. */
  readonly #unitMax: number

  constructor(values: Float64Array) {
    let largest = 0
    for (let i = 0; i < values.length; i++) {
      const magnitude = Math.abs(values[i]!)
      if (magnitude > largest && magnitude < Infinity) largest = magnitude
    }
    this.#unitMax = largest * blockResolution
  }

  /** Whether one of the values may be the other, rounded. */
  explains(high: number, low: number): boolean {
    const isCoarse = Math.min(Math.abs(high), Math.abs(low)) <= finerFrom
    return this.#isWithin(high, low, isCoarse ? coarseError : fineError)
  }

  /** Whether two blocks of the source may return one value as these two. */
  isSameInSource(high: number, low: number): boolean {
    return this.#isWithin(high, low, fineError)
  }

  #isWithin(high: number, low: number, relativeError: number): boolean {
    // The source keeps integers exactly
    if (Number.isSafeInteger(high) && Number.isSafeInteger(low)) return false
    const difference = Math.abs(high - low)
    if (difference === Infinity) return false
    if (difference <= relativeError * Math.abs(high)) return true
    if (low <= 0 || difference > this.#unitMax) return false

    // A value that was cut off has no digits below the unit
    const unit = 10 ** Math.ceil(Math.log10(difference))
    const units = low / unit
    return unit <= this.#unitMax && Math.abs(units - Math.round(units)) <= units * fineError
  }
}
