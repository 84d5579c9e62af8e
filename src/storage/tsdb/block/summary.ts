// Reduces a run of samples to the few that a function over a whole window looks at. The summary consists of real
// samples, so the usual kernels do the same float operations in the same order, and give the same bits. Partial sums,
// as for sum_over_time, would not.
//
//   samples    3  5  8  1  2  6  4  4  9
//   resets     3     8  1     6  4     9      the ends, and both sides of each fall
//   extremes   3        1              9      the ends, the first minimum and the first maximum
//
//   ┌ kept samples │ omitted samples │ omitted changes │ time │ value │ time │ value │ … ┐      64-bit floats
//
// `resets` is the summary for functions of counters, such as `rate`, and `extremes` for minima and maxima. A change is
// a sample whose value differs from the one before. The header counts what was omitted, for functions that count.
import type { SampleColumns, SummaryKind } from '../../../core/model/samples.ts'
import { isStaleAt, staleHigh, staleLow } from '../../../core/model/staleness.ts'

/** Indexes into the header. */
const keptCountIndex = 0
const omittedSamplesIndex = 1
const omittedChangesIndex = 2
const headerLength = 3
/** A time and a value. */
const sampleLength = 2
/** A series that falls more often is no counter, and is not worth the memory. */
export const fallsMax = 32

/** The summary of the samples from index `from` on; null if they cannot be summarized. */
export function summarize(columns: SampleColumns, from: number, kind: SummaryKind): number[] | null {
  const { times, values, bits, length } = columns
  if (from === length || !columns.hasPlainFloats) return null

  // `first` and `last` are the first and the latest sample that is no staleness marker
  let first = from
  while (first < length - 1 && isStaleAt(bits, first)) first++
  // The ends are kept even if they are staleness markers, so that an overlap with other parts of the storage is noticed
  const indexes = [from, first]
  const keepsFalls = kind === 'resets'
  let last = first
  let lowest = first
  let highest = first
  let samples = 0
  let changes = 0

  for (let i = first, falls = 0; i < length; i++) {
    const value = values[i]!
    if (value > values[last]!) {
      changes++
      if (value > values[highest]!) highest = i
    } else if (value < values[last]!) {
      changes++
      if (value < values[lowest]!) lowest = i
      if (keepsFalls) {
        falls++
        if (falls > fallsMax) return null
        indexes.push(last, i)
      }
    } else if (value !== value) {
      // Only NaN differs from itself. A staleness marker is skipped, and any other NaN rules out a summary
      if (isStaleAt(bits, i)) continue
      return null
    }
    samples++
    last = i
  }

  if (!keepsFalls) indexes.push(Math.min(lowest, highest), Math.max(lowest, highest))
  indexes.push(last, length - 1)
  return encodeSummary(times, values, indexes, samples, changes)
}

/**
 * @param indexes of the kept samples; ascending, with repetitions. `samples` and `changes` are those of the whole run.
 */
function encodeSummary(
  times: Float64Array,
  values: Float64Array,
  indexes: readonly number[],
  samples: number,
  changes: number,
): number[] {
  // The header begins with all samples and changes omitted. Each kept sample then corrects the three counts
  const keptCount = 0
  const summary = [keptCount, samples, changes]
  let previous = -1
  for (const i of indexes) {
    if (i === previous) continue
    const value = values[i]!
    summary.push(times[i]!, value)
    summary[keptCountIndex]!++
    // A staleness marker, which is a NaN, was not counted among the samples
    const isMarker = value !== value
    if (!isMarker) summary[omittedSamplesIndex]!--
    // Unlike `!==`, these two comparisons are false if either value is a staleness marker
    const isChange = previous >= 0 && (value < values[previous]! || value > values[previous]!)
    if (isChange) summary[omittedChangesIndex]!--
    previous = i
  }
  return summary
}

/** How many numbers the summary at `position` takes. */
export function summaryLength(data: Float64Array, position: number): number {
  return headerLength + sampleLength * data[position + keptCountIndex]!
}

/** Whether the first and last samples of the summary at `position` have these times. */
export function summarySpans(data: Float64Array, position: number, minTime: number, maxTime: number): boolean {
  const firstSample = position + headerLength
  const lastSample = position + summaryLength(data, position) - sampleLength
  return data[firstSample] === minTime && data[lastSample] === maxTime
}

/** Appends the kept samples of the summary at `position`, and adds its counts of omitted ones. */
export function appendSummary(data: Float64Array, position: number, into: SampleColumns): void {
  into.omitted += data[position + omittedSamplesIndex]!
  into.omittedChanges += data[position + omittedChangesIndex]!
  const end = position + summaryLength(data, position)
  for (let i = position + headerLength; i < end; i += sampleLength) {
    const value = data[i + 1]!
    into.push(data[i]!, value)
    // The only NaN in a summary is the staleness marker, whose bits do not survive as a number. `bits` has the same
    // memory as the values, as two words each
    const isMarker = value !== value
    if (isMarker) into.bits.set([staleLow, staleHigh], (into.length - 1) * 2)
  }
}
