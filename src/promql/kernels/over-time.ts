// The *_over_time functions for floats. Source of the arithmetic: prometheus promql/functions.go.
// Results are carried from window to window where possible: minima and maxima with a monotone queue, sums of whole
// numbers with prefix sums (which are exact), and quantiles with a sorted window. Sums of fractions are computed anew
// for each window, unless windows overlap so much that sums of blocks are faster.
//
// A kernel handles the windows k in [from, to) of one series (window.ts). Window k has the samples from lo[k] to before
// hi[k]. Its result goes to out[base + k], and present[base + k] = 1 says that there is one. `x !== x` tests for NaN.
// `rest` is the compensation of a Kahan–Neumaier sum: the rounding error so far.
//
// `frame.indexes` and `frame.numbers` are scratch memory. `frame.omitted` is the number of samples that the storage has
// counted instead of returning them.
import { firstAtOrBeyond } from './counter.ts'
import { selectNth, smallestFirst } from './select.ts'
import type { WindowFrame } from './window.ts'

export function countOverTime(frame: WindowFrame, from: number, to: number): void {
  const { lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    const count = hi[k]! - lo[k]!
    if (count === 0) continue
    out[base + k] = count + frame.omitted
    present[base + k] = 1
  }
}

export function presentOverTime(frame: WindowFrame, from: number, to: number): void {
  const { lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    if (hi[k] === lo[k]) continue
    out[base + k] = 1
    present[base + k] = 1
  }
}

/** The first or last value of every window. */
export function edgeOverTime(frame: WindowFrame, from: number, to: number, edge: 'first' | 'last'): void {
  const isLast = edge === 'last'
  const { values, lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    if (hi[k] === lo[k]) continue
    const index = isLast ? hi[k]! - 1 : lo[k]!
    out[base + k] = values[index]!
    present[base + k] = 1
  }
}

/** Seconds of the first or last sample of every window. */
export function edgeTime(frame: WindowFrame, from: number, to: number, edge: 'first' | 'last'): void {
  const isLast = edge === 'last'
  const { times, lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    if (hi[k] === lo[k]) continue
    const index = isLast ? hi[k]! - 1 : lo[k]!
    out[base + k] = times[index]! / 1000
    present[base + k] = 1
  }
}

/**
 * Minimum or maximum of each window, NaN only if all values are.
 * The result `time` is the time in seconds of the last sample with this value.
 * O(samples + windows).
 */
export function extremeOverTime(
  frame: WindowFrame,
  from: number,
  to: number,
  extreme: 'min' | 'max',
  result: 'value' | 'time',
): void {
  // A minimum is found as the maximum of the negated values.
  const sign = extreme === 'max' ? 1 : -1
  const asTime = result === 'time'
  const { times, values, lo, hi, out, present, base, indexes: queue } = frame
  if (frame.steps === 1 || frame.rangeMs <= frame.stepMs) return separateExtremes(frame, from, to, sign, asTime)

  // queue[head, tail) has the indexes of the samples that may yet become the extreme, the best first
  let head = 0
  let tail = 0
  let nextSample = from < to ? lo[from]! : 0
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (nextSample < begin) nextSample = begin
    // Enqueue the new samples. Each displaces the worse ones before it, which cannot be the extreme of a later window.
    for (; nextSample < end; nextSample++) {
      const value = values[nextSample]! * sign
      if (value !== value) continue
      while (tail > head && replaces(value, values[queue[tail - 1]!]! * sign, asTime)) tail--
      queue[tail++] = nextSample
    }

    // Drop the candidates that have left the window. If none remains, the window is empty or has only NaN.
    while (head < tail && queue[head]! < begin) head++
    if (head === tail) head = tail = 0
    if (begin === end) continue
    const hasNumber = head < tail
    const bestIndex = hasNumber ? queue[head]! : end - 1
    if (asTime) out[base + k] = times[bestIndex]! / 1000
    else out[base + k] = hasNumber ? values[bestIndex]! : NaN
    present[base + k] = 1
  }
}

/**
 * Whether a newer value displaces an older one as the maximum. In a tie, the newer sample gives the time, but the older
 * one gives the value, which matters for 0 and −0.
 */
function replaces(newer: number, older: number, asTime: boolean): boolean {
  return asTime ? newer >= older : newer > older
}

/** Fast path of `extremeOverTime` for windows that do not overlap. */
function separateExtremes(frame: WindowFrame, from: number, to: number, sign: 1 | -1, asTime: boolean): void {
  const { times, values, lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    let bestIndex = lo[k]!
    const end = hi[k]!
    if (bestIndex === end) continue
    // Skip leading NaN, but not the last sample
    while (bestIndex < end - 1 && values[bestIndex] !== values[bestIndex]) bestIndex++
    let best = values[bestIndex]! * sign
    for (let i = bestIndex + 1; i < end; i++) {
      const value = values[i]! * sign
      if (!replaces(value, best, asTime)) continue
      best = value
      bestIndex = i
    }
    if (asTime) out[base + k] = times[bestIndex]! / 1000
    else out[base + k] = best !== best ? NaN : values[bestIndex]!
    present[base + k] = 1
  }
}

/**
 * Writes prefix sums of whole numbers into `into[0 … length]`. Returns false if a value is not whole, or if a sum is
 * too large to be exact.
 */
function writeWholePrefixSums(values: Float64Array, length: number, into: Float64Array): boolean {
  let sum = 0
  let absoluteSum = 0
  into[0] = 0
  for (let i = 0; i < length; i++) {
    const value = values[i]!
    if (Math.floor(value) !== value || Object.is(value, -0)) return false
    sum += value
    absoluteSum += Math.abs(value)
    into[i + 1] = sum
  }
  return absoluteSum <= Number.MAX_SAFE_INTEGER
}

/** A block here is this many consecutive samples, whose sum is computed once for all windows. */
const blockLength = 32
/** If each sample belongs to at least this many windows on average, windows are summed by blocks. */
export const overlapMax = 64

/**
 * Kahan–Neumaier sum of each window, or its mean: the sum divided by the count,
 * or computed incrementally if the sum would overflow.
 */
export function sumOverTime(frame: WindowFrame, from: number, to: number, result: 'sum' | 'mean'): void {
  const isMean = result === 'mean'
  const { values, lo, hi, out, present, base, length, numbers } = frame
  if (writeWholePrefixSums(values, length, numbers)) {
    for (let k = from; k < to; k++) {
      const begin = lo[k]!
      const end = hi[k]!
      if (begin === end) continue
      const sum = numbers[end]! - numbers[begin]!
      out[base + k] = isMean ? sum / (end - begin) : sum
      present[base + k] = 1
    }
    return
  }

  let samplesInWindows = 0
  for (let k = from; k < to; k++) samplesInWindows += hi[k]! - lo[k]!
  const usesBlocks = samplesInWindows > overlapMax * length && hasFiniteSums(values, length)
  const blocks = usesBlocks ? blockSums(values, length) : null
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (begin === end) continue
    present[base + k] = 1
    if (blocks !== null && end - begin > 2 * blockLength) out[base + k] = blockedSum(values, blocks, begin, end, isMean)
    else out[base + k] = isMean ? meanOf(values, begin, end) : sumOf(values, begin, end)
  }
}

function sumOf(values: Float64Array, begin: number, end: number): number {
  let sum = 0
  let rest = 0
  for (let i = begin; i < end; i++) {
    const value = values[i]!
    const next = sum + value
    if (next === Infinity || next === -Infinity) rest = 0
    else if (Math.abs(sum) >= Math.abs(value)) rest += sum - next + value
    else rest += value - next + sum
    sum = next
  }
  return sum === Infinity || sum === -Infinity ? sum : sum + rest
}

function meanOf(values: Float64Array, begin: number, end: number): number {
  let sum = values[begin]!
  let rest = 0
  let mean = 0
  let isIncremental = false
  for (let i = begin + 1; i < end; i++) {
    const value = values[i]!
    const count = i - begin + 1
    if (!isIncremental) {
      const next = sum + value
      if (next !== Infinity && next !== -Infinity) {
        if (Math.abs(sum) >= Math.abs(value)) rest += sum - next + value
        else rest += value - next + sum
        sum = next
        continue
      }
      // The sum would overflow, so continue with a running mean
      isIncremental = true
      mean = sum / (count - 1)
      rest /= count - 1
    }

    const earlierShare = (count - 1) / count
    const addend = value / count
    mean *= earlierShare
    rest *= earlierShare
    const next = mean + addend
    if (next === Infinity || next === -Infinity) rest = 0
    else if (Math.abs(mean) >= Math.abs(addend)) rest += mean - next + addend
    else rest += addend - next + mean
    mean = next
  }
  return isIncremental ? mean + rest : sum / (end - begin) + rest / (end - begin)
}

function hasFiniteSums(values: Float64Array, length: number): boolean {
  let absoluteSum = 0
  for (let i = 0; i < length; i++) absoluteSum += Math.abs(values[i]!)
  return absoluteSum < Infinity // false for NaN too, and if sums could overflow
}

/** Two numbers for each complete block of values: its sum, and that sum's compensation. */
function blockSums(values: Float64Array, length: number): Float64Array {
  const count = Math.floor(length / blockLength)
  const out = new Float64Array(count * 2)
  for (let block = 0; block < count; block++) {
    let sum = 0
    let rest = 0
    for (let i = block * blockLength; i < (block + 1) * blockLength; i++) {
      const value = values[i]!
      const next = sum + value
      rest += Math.abs(sum) >= Math.abs(value) ? sum - next + value : value - next + sum
      sum = next
    }
    out[block * 2] = sum
    out[block * 2 + 1] = rest
  }
  return out
}

/**
 * The sum or mean of values[begin, end), from the sums of the whole blocks within it and the single values at its ends.
 */
function blockedSum(values: Float64Array, blocks: Float64Array, begin: number, end: number, isMean: boolean): number {
  let sum = 0
  let rest = 0
  for (let i = begin; i < end;) {
    let value = values[i]!
    if (i % blockLength === 0 && i + blockLength <= end) {
      const block = i / blockLength
      value = blocks[block * 2]!
      rest += blocks[block * 2 + 1]!
      i += blockLength
    } else i++
    const next = sum + value
    rest += Math.abs(sum) >= Math.abs(value) ? sum - next + value : value - next + sum
    sum = next
  }
  return isMean ? sum / (end - begin) + rest / (end - begin) : sum + rest
}

/** Population variance of each window (Welford, compensated), or its square root. */
export function varianceOverTime(frame: WindowFrame, from: number, to: number, result: 'variance' | 'deviation'): void {
  const takesRoot = result === 'deviation'
  const { values, lo, hi, out, present, base } = frame
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (begin === end) continue
    let mean = 0
    let meanRest = 0
    let squares = 0
    let squaresRest = 0
    for (let i = begin; i < end; i++) {
      const value = values[i]!
      const delta = value - (mean + meanRest)
      let addend = delta / (i - begin + 1)
      let next = mean + addend
      if (next === Infinity || next === -Infinity) meanRest = 0
      else if (Math.abs(mean) >= Math.abs(addend)) meanRest += mean - next + addend
      else meanRest += addend - next + mean
      mean = next

      addend = delta * (value - (mean + meanRest))
      next = squares + addend
      if (next === Infinity || next === -Infinity) squaresRest = 0
      else if (Math.abs(squares) >= Math.abs(addend)) squaresRest += squares - next + addend
      else squaresRest += addend - next + squares
      squares = next
    }
    const variance = (squares + squaresRest) / (end - begin)
    out[base + k] = takesRoot ? Math.sqrt(variance) : variance
    present[base + k] = 1
  }
}

/** Each insertion or removal moves half of a sorted window. With more of them in one step, sorting anew is faster. */
const sortedChangesMax = 512
/** Each call begins with a sort. To make that worthwhile, it does the work of at least this many sorts. */
const sortsPerCallMin = 16
/** Up to these sizes, a plain loop is faster than a call of the native `sort` or `copyWithin`. */
const insertionSortMax = 40
const loopedMovesMax = 64
const medianPhi = 0.5

/**
 * φ-quantile of each window with φ = params[0][k]. NaN counts as the smallest value.
 * @param workMax the call may end early after as much work as sorting this many samples.
 * @returns the step at which to continue, or `to` if all are done.
 */
export function quantileOverTime(frame: WindowFrame, from: number, to: number, workMax = Infinity): number {
  const { values, lo, hi, out, present, base, params } = frame
  const phis = params[0]!
  // sorted[0, size) has the window's values in order, except for NaN, which `nanCount` counts
  const sorted = frame.numbers
  let size = 0
  let nanCount = 0
  let previousBegin = 0
  let previousEnd = 0
  let work = 0

  if (to - from === 1 && hi[from]! > lo[from]!) {
    // A single window needs no sorted values
    for (let i = lo[from]!; i < hi[from]!; i++) if (values[i]! === values[i]!) sorted[size++] = values[i]!
    nanCount = hi[from]! - lo[from]! - size
    out[base + from] = quantileOfAny(phis[from]!, sorted, 0, size, nanCount)
    present[base + from] = 1
    return to
  }

  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const end = hi[k]!
    if (begin === end) continue
    if (work > workMax && work > sortsPerCallMin * size) return k

    // Sort anew if much has changed since the previous window. Otherwise, remove the old samples and insert the new.
    const shared = begin < previousEnd ? previousEnd - begin : 0
    const removed = begin - previousBegin
    const changes = removed + (end - previousEnd)
    const isMostlyNew = shared * 2 < end - begin
    if (isMostlyNew || removed > shared || changes > sortedChangesMax) {
      size = 0
      nanCount = 0
      for (let i = begin; i < end; i++) {
        const value = values[i]!
        if (value === value) sorted[size++] = value
        else nanCount++
      }
      sortRange(sorted, size)
      work += end - begin
    } else {
      for (let i = previousBegin; i < begin; i++) {
        const value = values[i]!
        if (value === value) size = removeSorted(sorted, size, value)
        else nanCount--
      }
      for (let i = previousEnd; i < end; i++) {
        const value = values[i]!
        if (value === value) size = insertSorted(sorted, size, value)
        else nanCount++
      }
      work += (size * changes) / sortedChangesMax
    }

    previousBegin = begin
    previousEnd = end
    out[base + k] = quantileOf(phis[k]!, sorted, size, nanCount)
    present[base + k] = 1
  }
  return to
}

/** Median absolute deviation of each window; NaN if any value is NaN. */
export function madOverTime(frame: WindowFrame, from: number, to: number): void {
  const { values, lo, hi, out, present, base, numbers } = frame
  for (let k = from; k < to; k++) {
    const begin = lo[k]!
    const count = hi[k]! - begin
    if (count === 0) continue
    let hasNaN = false
    for (let i = 0; i < count; i++) {
      const value = values[begin + i]!
      hasNaN ||= value !== value
      numbers[i] = value
    }
    present[base + k] = 1
    if (hasNaN) {
      out[base + k] = NaN
      continue
    }

    sortRange(numbers, count)
    const noNaNs = 0
    const median = quantileOf(medianPhi, numbers, count, noNaNs)
    let distanceCount = 0
    for (let i = 0; i < count; i++) {
      const distance = Math.abs(numbers[i]! - median)
      if (distance === distance) numbers[distanceCount++] = distance // Inf − Inf is NaN
    }
    sortRange(numbers, distanceCount)
    out[base + k] = quantileOf(medianPhi, numbers, distanceCount, count - distanceCount)
  }
}

/**
 * The φ-quantile of numbers[from, to) and `nanCount` further NaN values. The numbers may be in any order, which is
 * changed.
 */
export function quantileOfAny(phi: number, numbers: Float64Array, from: number, to: number, nanCount: number): number {
  // `quantileOf` reads only the two values around the rank, so only these are moved to their sorted positions
  const lower = Math.floor(phi * (to - from + nanCount - 1)) - nanCount
  if (phi >= 0 && phi <= 1 && lower >= 0) {
    selectNth(numbers, from, to, from + lower)
    smallestFirst(numbers, from + lower + 1, to)
  }
  return quantileOf(phi, numbers, to - from, nanCount, from)
}

/**
 * The φ-quantile of sorted values, with `nanCount` NaN values before them. Interpolates between two values.
 * Returns NaN if φ is NaN or if there are no values, −Inf for φ below 0, and +Inf for φ above 1.
 */
export function quantileOf(phi: number, sorted: Float64Array, size: number, nanCount: number, from = 0): number {
  const count = size + nanCount
  if (count === 0 || phi !== phi) return NaN
  if (phi < 0) return -Infinity
  if (phi > 1) return Infinity
  const rank = phi * (count - 1)
  const floor = Math.floor(rank)
  const lower = Math.max(0, floor)
  const upper = Math.min(count - 1, lower + 1)
  const weight = rank - floor
  const low = lower < nanCount ? NaN : sorted[from + lower - nanCount]!
  const high = upper < nanCount ? NaN : sorted[from + upper - nanCount]!
  // An exact rank needs no interpolation, in which an infinite neighbour times 0 would give NaN.
  // Equal values must not be changed by rounding
  if (weight === 0 || Object.is(low, high)) return low
  return low * (1 - weight) + high * weight
}

/** Sorts numbers[0, size), none of them NaN. Few numbers are sorted by insertion, which avoids a native call. */
function sortRange(numbers: Float64Array, size: number): void {
  if (size > insertionSortMax) {
    numbers.subarray(0, size).sort()
    return
  }
  for (let i = 1; i < size; i++) {
    const value = numbers[i]!
    let j = i
    while (j > 0 && numbers[j - 1]! > value) {
      numbers[j] = numbers[j - 1]!
      j--
    }
    numbers[j] = value
  }
}

function insertSorted(sorted: Float64Array, size: number, value: number): number {
  const position = firstAtOrBeyond(sorted, 0, size, value)
  if (size - position > loopedMovesMax) sorted.copyWithin(position + 1, position, size)
  else for (let i = size; i > position; i--) sorted[i] = sorted[i - 1]!
  sorted[position] = value
  return size + 1
}

function removeSorted(sorted: Float64Array, size: number, value: number): number {
  const position = firstAtOrBeyond(sorted, 0, size, value)
  if (size - position > loopedMovesMax) sorted.copyWithin(position, position + 1, size)
  else for (let i = position + 1; i < size; i++) sorted[i - 1] = sorted[i]!
  return size - 1
}
