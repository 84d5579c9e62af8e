// rate, increase, delta, irate, idelta, resets and changes over windows.
// The results are bit for bit those of prometheus promql/functions.go.
// Overlapping windows cost no more than others, because counter resets are found once for each series.
//
// A kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples [a, b), with a =
// lo[k] and b = hi[k]. Its result goes to out[base + k], and present[base + k] = 1 says that there is one. A sample's
// start time is when its counter began at zero; 0 if that is unknown.
//
// For a single window, the storage may skip samples that the result does not need. It then counts them in
// `frame.omitted`, and their changes of value in `frame.omittedChanges`. `frame.indexes` is scratch memory.
import type { WindowFrame } from './window.ts'
import { firstAfter } from './window.ts'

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
  let fall = 0
  // The last factor that depended only on times, and these times relative to the end of their window. In a regular
  // series, they are the same for most windows, which saves several divisions for each.
  let knownFactor = 0
  let knownFirstMs = 0
  let knownLastMs = 0
  let knownGaps = 0
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b - a < 2) continue
    const first = values[a]!
    let result = values[b - 1]! - first
    if (isCounter) {
      // Add back the value before each reset in the window
      while (fall < fallCount && falls[fall]! <= a) fall++
      for (let f = fall; f < fallCount && falls[f]! < b; f++) result += values[falls[f]! - 1]!
    }
    const end = firstEndMs + k * stepMs
    const firstMs = times[a]! - end
    const lastMs = times[b - 1]! - end
    const gaps = b - a - 1 + omitted
    // A counter that has at most doubled was not zero within the sampled time before its first sample. If the window
    // begins within that time, the values have no effect on the factor.
    const isOfTimes = !isCounter || (result <= first && firstMs + rangeMs <= lastMs - firstMs)
    if (isOfTimes && firstMs === knownFirstMs && lastMs === knownLastMs && gaps === knownGaps) {
      out[base + k] = result * knownFactor
    } else {
      const factor = growthFactor(result, first, firstMs, lastMs, gaps, 0, rangeMs, isCounter, perSecond)
      out[base + k] = result * factor
      if (isOfTimes) {
        knownFactor = factor
        knownFirstMs = firstMs
        knownLastMs = lastMs
        knownGaps = gaps
      }
    }
    factors[k] = isOfTimes ? knownFactor : NaN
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
    const a = lo[k]!
    const b = hi[k]!
    if (b - a < 2) continue
    const first = values[a]!
    const growth = values[b - 1]! - first
    let factor = factors[k]!
    if (!(growth <= first) || factor !== factor) {
      const end = firstEndMs + k * stepMs
      factor = growthFactor(growth, first, times[a]!, times[b - 1]!, b - a - 1, end, rangeMs, isCounter, perSecond)
    }
    out[base + k] = growth * factor
    present[base + k] = 1
  }
}

/** Whether the start time of a sample means that the counter was reset after the previous sample. */
export function startedAnew(previousStart: number, previousTime: number, start: number, time: number): boolean {
  // The start time is unchanged, unknown, invalid, or before the previous sample
  if (start === previousStart || start === 0 || start >= time || start < previousTime) return false
  if (start > previousTime) return true
  // The start is exactly the time of the previous sample. In a series of deltas, each sample counts from 0 since the
  // previous one, which is a reset. But that is assumed only if the previous sample had a valid start time too.
  if (previousStart > previousTime) return false
  return previousStart !== 0 && previousStart !== previousTime
}

/** Whether a sample's start time is before the previous sample, and differs from the start time of that sample. */
export function startOverlaps(previousStart: number, previousTime: number, start: number): boolean {
  return start !== 0 && start < previousTime && start !== previousStart
}

/**
 * Like extrapolatedGrowth for counters, but also uses start times. One sample is enough if the counter started within
 * the window.
 * @returns number of windows in which a start time was before the previous sample, for a warning.
 */
export function growthWithStarts(frame: WindowFrame, from: number, to: number, perSecond: boolean): number {
  const { times, values, lo, hi, out, present, base, firstEndMs, stepMs, rangeMs } = frame
  const starts = frame.startTimes!
  let overlaps = 0
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b === a) continue
    let growth = values[b - 1]! - values[a]!
    let overlap = false
    for (let i = a + 1; i < b; i++) {
      overlap ||= startOverlaps(starts[i - 1]!, times[i - 1]!, starts[i]!)
      if (values[i]! < values[i - 1]! || startedAnew(starts[i - 1]!, times[i - 1]!, starts[i]!, times[i]!))
        growth += values[i - 1]!
    }
    if (overlap) overlaps++
    const end = firstEndMs + k * stepMs
    const start = end - rangeMs
    const firstMs = times[a]!
    const lastMs = times[b - 1]!
    const began = starts[a]!
    if (began !== 0 && began > start && began < firstMs) {
      // The counter began at 0 within the window, so its first value is growth too
      growth += values[a]!
      out[base + k] = growth * growthFactorFromStart(began, firstMs, lastMs, b - a - 1, end, perSecond, rangeMs)
      present[base + k] = 1
    } else if (b - a > 1) {
      out[base + k] =
        growth * growthFactor(growth, values[a]!, firstMs, lastMs, b - a - 1, end, rangeMs, true, perSecond)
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
  const gap = gaps > 0 ? (lastMs - firstMs) / 1000 / gaps : 0
  let toEndSeconds = (endMs - lastMs) / 1000
  // As in `growthFactor`, a series that ends within the window is extended by only half an interval
  if (toEndSeconds >= gap * 1.1) toEndSeconds = gap / 2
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
    const b = hi[k]!
    if (b - lo[k]! < 2) continue
    const elapsed = times[b - 1]! - times[b - 2]!
    if (elapsed === 0) continue
    const last = values[b - 1]!
    const before = values[b - 2]!
    const wasReset =
      isRate &&
      (last < before ||
        (startTimes !== null && startedAnew(startTimes[b - 2]!, times[b - 2]!, startTimes[b - 1]!, times[b - 1]!)))
    const growth = wasReset ? last : last - before
    out[base + k] = isRate ? growth / (elapsed / 1000) : growth
    present[base + k] = 1
  }
}

/** Counts in each window how often the value fell (resets) or changed (changes; NaN to NaN is not a change). */
export function countEvents(frame: WindowFrame, from: number, to: number, resets: boolean): void {
  const { times, values, lo, hi, out, present, base, length, indexes: before, startTimes } = frame
  before[0] = 0
  let count = 0
  for (let i = 1; i < length; i++) {
    const value = values[i]!
    const previous = values[i - 1]!
    if (resets) {
      if (
        value < previous ||
        (startTimes !== null && startedAnew(startTimes[i - 1]!, times[i - 1]!, startTimes[i]!, times[i]!))
      )
        count++
    } else if (value !== previous && (value === value || previous === previous)) count++
    before[i] = count // events between sample 0 and sample i
  }
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b === a) continue
    out[base + k] = before[b - 1]! - before[a]! + (resets ? 0 : frame.omittedChanges)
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
  const gap = sampledSeconds / gaps

  // If a bound is further away than about one interval, the series begins or ends within the window, and is extended by
  // only half an interval
  const extrapolationLimit = gap * 1.1
  if (toStartSeconds >= extrapolationLimit) toStartSeconds = gap / 2
  if (isCounter && growth > 0 && first >= 0) {
    const toZero = sampledSeconds * (first / growth) // a counter cannot have been below zero
    if (toZero < toStartSeconds) toStartSeconds = toZero
  }
  if (toEndSeconds >= extrapolationLimit) toEndSeconds = gap / 2
  let factor = sampledSeconds === 0 ? 1 : (sampledSeconds + toStartSeconds + toEndSeconds) / sampledSeconds
  if (perSecond) factor /= rangeMs / 1000
  return factor
}

/** Whether a start time means that the counter was reset after `limit`. */
function startedAfter(limit: number, start: number, time: number): boolean {
  return start !== 0 && start > limit && start < time
}

/**
 * rate, increase and delta with the modifier `anchored` or `smoothed`. Instead of extrapolating, they subtract the
 * value at the range's start (`left`) from that at its end (`right`). The value at a bound is that of the last sample
 * up to it (anchored), or is interpolated between the samples around it (smoothed). A counter's start time counts as a
 * further point with the value 0.
 *
 * So windows here are wider than the range: they include `lookbackMs` before it and, if smoothed, after it.
 * @param rangeEndMs the end of the range itself at step 0.
 */
export function extendedGrowth(
  frame: WindowFrame,
  from: number,
  to: number,
  smoothed: boolean,
  isCounter: boolean,
  perSecond: boolean,
  rangeEndMs: number,
  lookbackMs: number,
): void {
  const { times, values, lo, hi, out, present, base, stepMs, rangeMs } = frame
  const starts = isCounter ? frame.startTimes : null
  const interpolate = isCounter ? interpolatedCounter : interpolated
  for (let k = from; k < to; k++) {
    const a = lo[k]!
    const b = hi[k]!
    if (b === a) continue
    const end = rangeEndMs + k * stepMs
    const start = end - rangeMs

    // `first` is the last sample at or before the start, or else the window's first. If smoothed, `last` is the first
    // sample at or after the end, or else the window's last.
    let last = b - 1
    // Like Prometheus, does not search in the last sample
    let first = Math.max(a, firstAfter(times, a, last, start) - 1)
    if (smoothed) last = firstAtOrBeyond(times, a, last, end)
    if (times[last]! <= start) continue
    const firstMs = times[first]!
    const firstStart = starts === null ? 0 : starts[first]!
    const beganInLookback = startedAfter(start - lookbackMs, firstStart, firstMs)
    // All samples are after the range, and no start time shows that the counter existed within it
    if (smoothed && firstMs > end && (!beganInLookback || startedAfter(end, firstStart, firstMs))) continue

    // Find the value at the range's start, between the points (t1, v1) and (t2, v2). `leftStart` is the counter's start
    // time as of that bound, for detecting resets below.
    let left = values[first]!
    let leftStart = firstStart > start && firstMs !== start ? 0 : firstStart
    if (firstMs > start) {
      // No sample precedes the range, but the counter may be known to have begun at 0
      if (beganInLookback)
        left = smoothed && firstStart <= start ? interpolatedCounter(firstStart, 0, firstMs, left, start) : 0
    } else if (firstMs < start) {
      let t1 = firstMs
      let v1 = left
      let t2 = times[first + 1]!
      let v2 = values[first + 1]!
      const nextStart = starts === null ? 0 : starts[first + 1]!
      if (startedAfter(start, nextStart, t2)) {
        // The reset came after the bound, so its zero is the later point
        t2 = nextStart
        v2 = 0
      } else if (startedAnew(firstStart, firstMs, nextStart, t2)) {
        // The reset came by the bound, so its zero is the earlier point
        t1 = nextStart
        v1 = 0
        leftStart = nextStart
      }
      left = smoothed ? interpolate(t1, v1, t2, v2, start) : v1
    }

    // The same at the range's end
    const lastMs = times[last]!
    const lastStart = starts === null ? 0 : starts[last]!
    let right = values[last]!
    let rightStart = lastStart > end ? 0 : lastStart
    if (lastMs > end) {
      if (last === a) {
        if (beganInLookback) right = lastStart <= end ? interpolatedCounter(lastStart, 0, lastMs, right, end) : 0
      } else {
        let t1 = times[last - 1]!
        let v1 = values[last - 1]!
        let t2 = lastMs
        let v2 = right
        const previousStart = starts === null ? 0 : starts[last - 1]!
        if (startedAfter(end, lastStart, lastMs)) {
          t2 = lastStart
          v2 = 0
          rightStart = previousStart
        } else if (startedAnew(previousStart, t1, lastStart, lastMs)) {
          t1 = lastStart
          v1 = 0
        }
        right = interpolate(t1, v1, t2, v2, end)
      }
    }

    let growth = right - left
    if (isCounter) {
      // Add back the value before each reset between the bounds
      if (firstMs <= start) first++
      if (lastMs >= end) last--
      let correction = 0
      let previous = left
      let previousMs = start
      let previousStart = leftStart
      for (let i = first; i <= last; i++) {
        const began = starts === null ? 0 : starts[i]!
        if (values[i]! < previous || startedAnew(previousStart, previousMs, began, times[i]!)) correction += previous
        previous = values[i]!
        previousMs = times[i]!
        previousStart = began
      }
      if (right < previous || startedAnew(previousStart, previousMs, rightStart, end)) correction += previous
      growth += correction
    }
    out[base + k] = perSecond ? growth / (rangeMs / 1000) : growth
    present[base + k] = 1
  }
}

/** Interpolates linearly between two samples. */
export function interpolated(t1: number, v1: number, t2: number, v2: number, at: number): number {
  return v1 + ((v2 - v1) * (at - t1)) / (t2 - t1)
}

/** Like `interpolated`. If the counter was reset between the samples, it is assumed to rise from 0. */
function interpolatedCounter(t1: number, v1: number, t2: number, v2: number, at: number): number {
  return interpolated(t1, v2 < v1 ? 0 : v1, t2, v2, at)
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
