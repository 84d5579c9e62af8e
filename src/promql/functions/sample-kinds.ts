// Separates the floats of a series from its histograms and staleness markers, so that kernels get plain numbers.
// Kernels are the loops that compute range functions. `bits` is the memory of `values` as 32-bit words, and `weights`
// has the number of samples behind each downsampled point.
import type { SampleColumns } from '../../core/model/samples.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import type { HistogramSeries } from './range-histograms.ts'

/** Removes staleness markers in place; returns the new length. */
export function removeStale(columns: SampleColumns): number {
  const { times, values, bits, startTimes, weights } = columns
  const { length } = columns
  let i = 0
  // A marker is a NaN, and makes a sum NaN. So four samples need only one test
  while (i + 4 <= length && !Number.isNaN(values[i]! + values[i + 1]! + (values[i + 2]! + values[i + 3]!))) i += 4
  while (i < length) {
    const value = values[i]!
    if (value !== value && isStaleAt(bits, i)) break
    i++
  }
  if (i === length) return length
  let n = i
  for (; i < length; i++) {
    const value = values[i]!
    if (value !== value && isStaleAt(bits, i)) continue
    times[n] = times[i]!
    values[n] = value
    if (startTimes !== null) startTimes[n] = startTimes[i]!
    if (weights !== null) weights[n] = weights[i]!
    n++
  }
  columns.length = n
  return n
}

/** Moves the histograms from the columns to a series of their own, except staleness markers, which are dropped. */
export function splitHistograms(columns: SampleColumns): HistogramSeries {
  const { times, values, bits, startTimes, histograms, weights } = columns
  const own = histograms!
  // Takes the array from memory that is reused for each series, if the columns have such memory.
  const allocate = (): Float64Array => columns.reusedBuckets?.take(columns.length) ?? new Float64Array(columns.length)
  const out: HistogramSeries = { times: allocate(), histograms: [], starts: null, length: 0 }
  const starts = startTimes === null ? null : allocate()
  let n = 0
  for (let i = 0; i < columns.length; i++) {
    const histogram = own[i] ?? null
    if (histogram === null) {
      times[n] = times[i]!
      if (i !== n) {
        bits[n * 2] = bits[i * 2]! // copied as bits, so that a staleness marker stays one
        bits[n * 2 + 1] = bits[i * 2 + 1]!
      }
      if (startTimes !== null) startTimes[n] = startTimes[i]!
      if (weights !== null) weights[n] = weights[i]!
      n++
      continue
    }
    if (values[i] !== values[i] && isStaleAt(bits, i)) continue
    out.times[out.length] = times[i]!
    if (starts !== null) starts[out.length] = startTimes![i]!
    out.histograms.push(histogram)
    out.length++
  }
  out.starts = starts
  columns.length = n
  columns.histograms = null
  return out
}
