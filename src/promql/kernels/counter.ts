// rate, increase, delta, irate, idelta, resets and changes over windows.
// The results are bit for bit those of prometheus promql/functions.go.
// Overlapping windows cost no more than others, because counter resets are found once for each series.
//
// A kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples from lo[k] to before
// hi[k]. Its result goes to out[base + k], and present[base + k] = 1 says that there is one. `x !== x` tests for NaN.
//
// For a single window, the storage may skip samples that the result does not need. It then counts them in
// `frame.omitted`, and their changes of value in `frame.omittedChanges`. `frame.indexes` is scratch memory.
import type { WindowFrame } from './window.ts'

/** A sample's start time is when its counter began at zero. This value means that the start time is not known. */
export const unknownStart = 0

/** A growth is extrapolated to its window's bound only if that is closer than this many average sample intervals. */
const extrapolatedIntervalsMax = 1.1

/** Finds the indexes at which a value is below the previous one, ascending. Returns their number. */
function findFalls(values: Float64Array, length: number, into: Uint32Array): number {
  let count = 0
  let previous = length > 0 ? values[0]! : 0
  for (let i = 1; i < length; i++) {
    const value = values[i]!
    if (value < previous) into[count++] = i
    previous = value
  }
  return count
}

/**
 * The growth in each window, extrapolated to its bounds: rate (counter, per second), increase (counter), delta (gauge).
 * Windows with fewer than 2 samples have no result.
 */
export function extrapolatedGrowth(
  frame: WindowFrame,
  from: number,
  to: number,
  isCounter: boolean,
  perSecond: boolean,
): void {
  const { times, values, lo, hi, out, present, base, firstEndMs, stepMs, rangeMs, omitted, indexes: falls } = frame
  const fallCount = isCounter ? findFalls(values, frame.length, falls) : 0
  if (frame.repeatsWindows && isCounter && fallCount === 0) return growthByFactors(frame, from, to, perSecond)

  const { factors } = frame
  /** The first entry of `falls` that lies within the current window or after it. */
  let nextFall = 0
  // A cache of the last factor that depended only on times, and of these times relative to the end of their window. In
  // a regular series, they are the same for most windows, which saves several divisions for each.
  let cachedFactor = 0
  let cachedFirstMs = 0
  let cachedLastMs = 0
  let cachedGaps = 0
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end - begin < 2) continue
    const first = values[begin]!
    let growth = values[end - 1]! - first
    if (isCounter) {
      // Add back the value before each reset in the window
      while (nextFall < fallCount && falls[nextFall]! <= begin) nextFall++
      for (let f = nextFall; f < fallCount && falls[f]! < end; f++) growth += values[falls[f]! - 1]!
    }

    const endMs = firstEndMs + k * stepMs
    const firstMs = times[begin]! - endMs
    const lastMs = times[end - 1]! - endMs
    const gaps = end - begin - 1 + omitted
    // A counter is not extrapolated below zero, so its values can affect the factor. But they cannot if it has at most
    // doubled, and if the time before its first sample is no longer than the time between its first and last sample.
    const dependsOnlyOnTimes = !isCounter || (growth <= first && firstMs + rangeMs <= lastMs - firstMs)
    if (dependsOnlyOnTimes && firstMs === cachedFirstMs && lastMs === cachedLastMs && gaps === cachedGaps) {
      out[base + k] = growth * cachedFactor
    } else {
      const relativeEndMs = 0
      const factor = growthFactor(growth, first, firstMs, lastMs, gaps, relativeEndMs, rangeMs, isCounter, perSecond)
      out[base + k] = growth * factor
      if (dependsOnlyOnTimes) {
        cachedFactor = factor
        cachedFirstMs = firstMs
        cachedLastMs = lastMs
        cachedGaps = gaps
      }
    }
    factors[k] = dependsOnlyOnTimes ? cachedFactor : NaN
    present[base + k] = 1
  }
}

/**
 * Fast path of `extrapolatedGrowth` for a counter without resets, if the previous series had the same windows. It
 * reuses `frame.factors`, which has that series' factor for each window, or NaN if the factor depended on its values.
 */
function growthByFactors(frame: WindowFrame, from: number, to: number, perSecond: boolean): void {
  const { times, values, lo, hi, out, present, base, firstEndMs, stepMs, rangeMs, factors } = frame
  const isCounter = true
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end - begin < 2) continue
    const first = values[begin]!
    const growth = values[end - 1]! - first
    let factor = factors[k]!
    const hasAtMostDoubled = growth <= first
    if (!hasAtMostDoubled || factor !== factor) {
      const endMs = firstEndMs + k * stepMs
      factor = growthFactor(
        growth,
        first,
        times[begin]!,
        times[end - 1]!,
        end - begin - 1,
        endMs,
        rangeMs,
        isCounter,
        perSecond,
      )
    }
    out[base + k] = growth * factor
    present[base + k] = 1
  }
}

/** Whether the start time of a sample means that the counter was reset after the previous sample. */
export function startedAnew(previousStart: number, previousTime: number, start: number, time: number): boolean {
  // The start time is unchanged, unknown, invalid, or before the previous sample
  if (start === previousStart || start === unknownStart || start >= time || start < previousTime) return false
  if (start > previousTime) return true
  // The start is exactly the time of the previous sample. In a series of deltas, each sample counts from 0 since the
  // previous one, which is a reset. But that is assumed only if the previous sample had a valid start time too.
  if (previousStart > previousTime) return false
  return previousStart !== unknownStart && previousStart !== previousTime
}

/** Whether a sample's start time is before the previous sample, and differs from the start time of that sample. */
export function startOverlaps(previousStart: number, previousTime: number, start: number): boolean {
  return start !== unknownStart && start < previousTime && start !== previousStart
}

/**
 * Like extrapolatedGrowth for counters, but also uses start times. One sample is enough if the counter started within
 * the window.
 * @returns number of windows in which a start time was before the previous sample, for a warning.
 */
export function growthWithStarts(frame: WindowFrame, from: number, to: number, perSecond: boolean): number {
  const { times, values, lo, hi, out, present, base, firstEndMs, stepMs, rangeMs } = frame
  const starts = frame.startTimes!
  const isCounter = true
  let overlaps = 0
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end === begin) continue
    let growth = values[end - 1]! - values[begin]!
    let hasOverlap = false
    for (let i = begin + 1; i < end; i++) {
      hasOverlap ||= startOverlaps(starts[i - 1]!, times[i - 1]!, starts[i]!)
      if (values[i]! < values[i - 1]! || startedAnew(starts[i - 1]!, times[i - 1]!, starts[i]!, times[i]!))
        growth += values[i - 1]!
    }
    if (hasOverlap) overlaps++

    const endMs = firstEndMs + k * stepMs
    const rangeStartMs = endMs - rangeMs
    const firstMs = times[begin]!
    const lastMs = times[end - 1]!
    const beganMs = starts[begin]!
    const gaps = end - begin - 1
    if (beganMs !== unknownStart && beganMs > rangeStartMs && beganMs < firstMs) {
      // The counter began at 0 within the window, so its first value is growth too
      growth += values[begin]!
      out[base + k] = growth * growthFactorFromStart(beganMs, firstMs, lastMs, gaps, endMs, perSecond, rangeMs)
      present[base + k] = 1
    } else if (gaps > 0) {
      const factor = growthFactor(growth, values[begin]!, firstMs, lastMs, gaps, endMs, rangeMs, isCounter, perSecond)
      out[base + k] = growth * factor
      present[base + k] = 1
    }
  }
  return overlaps
}

/** The factor for a growth that is known from the start time on, so that nothing is extrapolated before it. */
export function growthFactorFromStart(
  beganMs: number,
  firstMs: number,
  lastMs: number,
  gaps: number,
  endMs: number,
  perSecond: boolean,
  rangeMs: number,
): number {
  const intervalSeconds = gaps > 0 ? (lastMs - firstMs) / 1000 / gaps : 0
  let toEndSeconds = (endMs - lastMs) / 1000
  // As in `growthFactor`, a series that ends within the window is extended by only half an interval
  if (toEndSeconds >= intervalSeconds * extrapolatedIntervalsMax) toEndSeconds = intervalSeconds / 2
  const sampledSeconds = (lastMs - beganMs) / 1000
  let factor = sampledSeconds === 0 ? 1 : (sampledSeconds + toEndSeconds) / sampledSeconds
  if (perSecond) factor /= rangeMs / 1000
  return factor
}

/** irate (per second, with resets) or idelta of the last two samples in each window. */
export function instantGrowth(frame: WindowFrame, from: number, to: number, result: 'rate' | 'delta'): void {
  const isRate = result === 'rate'
  const { times, values, lo, hi, out, present, base, startTimes } = frame
  for (let k = from; k < to; k++) {
    const end = hi[k]!
    if (end - lo[k]! < 2) continue
    const elapsedMs = times[end - 1]! - times[end - 2]!
    if (elapsedMs === 0) continue
    const last = values[end - 1]!
    const previous = values[end - 2]!
    let wasReset = isRate && last < previous
    if (isRate && startTimes !== null)
      wasReset ||= startedAnew(startTimes[end - 2]!, times[end - 2]!, startTimes[end - 1]!, times[end - 1]!)
    const growth = wasReset ? last : last - previous
    out[base + k] = isRate ? growth / (elapsedMs / 1000) : growth
    present[base + k] = 1
  }
}

/** Counts in each window how often the value fell (resets) or changed (changes; NaN to NaN is not a change). */
export function countEvents(frame: WindowFrame, from: number, to: number, countsResets: boolean): void {
  const { times, values, lo, hi, out, present, base, length, indexes: eventsUpTo, startTimes } = frame

  // Count the events from the first sample up to each later one. A window's count is then a difference
  eventsUpTo[0] = 0
  let count = 0
  for (let i = 1; i < length; i++) {
    const value = values[i]!
    const previous = values[i - 1]!
    if (countsResets) {
      if (
        value < previous ||
        (startTimes !== null && startedAnew(startTimes[i - 1]!, times[i - 1]!, startTimes[i]!, times[i]!))
      )
        count++
    } else if (value !== previous) {
      const areBothNaN = value !== value && previous !== previous
      if (!areBothNaN) count++
    }
    eventsUpTo[i] = count
  }

  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (end === begin) continue
    out[base + k] = eventsUpTo[end - 1]! - eventsUpTo[begin]! + (countsResets ? 0 : frame.omittedChanges)
    present[base + k] = 1
  }
}

/**
 * The factor that extrapolates a growth to the bounds of its window. For histograms, counts take the place of values.
 * @param gaps the number of intervals between the window's samples.
 */
export function growthFactor(
  growth: number,
  first: number,
  firstMs: number,
  lastMs: number,
  gaps: number,
  endMs: number,
  rangeMs: number,
  isCounter: boolean,
  perSecond: boolean,
): number {
  const startMs = endMs - rangeMs
  let toStartSeconds = (firstMs - startMs) / 1000
  let toEndSeconds = (endMs - lastMs) / 1000
  const sampledSeconds = (lastMs - firstMs) / 1000
  const intervalSeconds = sampledSeconds / gaps

  // If a bound is further away than about one interval, the series begins or ends within the window, and is extended by
  // only half an interval
  const extrapolationLimit = intervalSeconds * extrapolatedIntervalsMax
  if (toStartSeconds >= extrapolationLimit) toStartSeconds = intervalSeconds / 2
  if (isCounter && growth > 0 && first >= 0) {
    const toZeroSeconds = sampledSeconds * (first / growth) // a counter cannot have been below zero
    if (toZeroSeconds < toStartSeconds) toStartSeconds = toZeroSeconds
  }
  if (toEndSeconds >= extrapolationLimit) toEndSeconds = intervalSeconds / 2
  let factor = sampledSeconds === 0 ? 1 : (sampledSeconds + toStartSeconds + toEndSeconds) / sampledSeconds
  if (perSecond) factor /= rangeMs / 1000
  return factor
}

/** First index in [from, to) with time ≥ limit; `to` if there is none. */
export function firstAtOrBeyond(times: Float64Array, from: number, to: number, limit: number): number {
  while (from < to) {
    const middle = (from + to) >>> 1
    if (times[middle]! >= limit) to = middle
    else from = middle + 1
  }
  return from
}
