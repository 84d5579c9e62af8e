// Downsampled points lie far apart: with one point an hour, most steps of a query that looks back five minutes would
// find no point, and no rate would find two. So the points are resampled at the times that the steps look at, and a
// graph that is zoomed in has no gaps.
//
//   selector         a step that finds no point gets the mean of the window that it lies in
//   counter          grows evenly from point to point, and gets samples at both ends of each range
//   other functions  a window is cut at the ends of the ranges, and its samples are divided among the pieces by their
//                    length
import { add, multiply, subtract, withCounterReset } from '../../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../../core/model/histogram-reset.ts'
import { counterReset, type Histogram } from '../../../core/model/histogram.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isStaleAt } from '../../../core/model/staleness.ts'
import { copySample } from '../../tsdb/chunks/encode.ts'
import { beforeWindow, type Points } from '../points.ts'

/**
 * The steps of a query are at firstMs + k · stepMs, k < steps; if stepMs is 0, all are at firstMs.
 * The step at t reads the samples in (t − windowMs, t]: all of them, or only the newest. `isWeighted`: the function
 * adds up samples.
 */
export type LookedAt = Readonly<{
  firstMs: number
  stepMs: number
  steps: number
  windowMs: number
  newestOnly: boolean
  isWeighted: boolean
}>

/** The share for `copyPoint` of a copy that stands for all samples of its point. */
const wholeShare = 1

/** Resamples the series of one selector. */
export class Spreader {
  readonly #lookedAt: LookedAt
  readonly #isCounter: boolean
  /** The times of new samples, ascending. */
  readonly #sampleTimes: Float64Array

  constructor(lookedAt: LookedAt, isCounter: boolean) {
    const { firstMs, stepMs, steps, windowMs, newestOnly } = lookedAt
    this.#lookedAt = lookedAt
    this.#isCounter = isCounter
    // A range is open at its start, so a counter also needs a sample right after it. Other functions get two samples in
    // each range.
    const innerOffsetMs = isCounter ? windowMs - 1 : Math.floor(windowMs / 2)
    // How long before each step a sample is needed
    const offsetsMs = newestOnly ? [0] : [0, windowMs, innerOffsetMs]
    const distinctSteps = stepMs === 0 ? 1 : steps

    const times = new Float64Array(distinctSteps * offsetsMs.length)
    for (let i = 0; i < times.length; i++) {
      const step = Math.floor(i / offsetsMs.length)
      times[i] = firstMs + step * stepMs - offsetsMs[i % offsetsMs.length]!
    }
    // Sorted, and without duplicates
    this.#sampleTimes = times.sort().filter((time, i) => i === 0 || time !== times[i - 1])
  }

  /** Appends the raw samples as they are, and the resampled points. */
  spread({ columns, resolutions }: Points, into: SampleColumns): void {
    const { times, length } = columns
    const { windowMs, newestOnly, isWeighted } = this.#lookedAt
    const sampleTimes = this.#sampleTimes
    let to = 0
    for (let i = 0; i < length; i++) {
      const timeMs = times[i]!
      // The length of the window that the point stands for; 0 for a raw sample
      const resolutionMs = resolutions?.[i] ?? 0
      if (resolutionMs === 0) {
        copyPoint(columns, i, timeMs, wholeShare, into)
        continue
      }

      // The fast path: the points of a float counter before the next sample time are copied unchanged
      const nextMs = to < sampleTimes.length ? sampleTimes[to]! : Infinity
      const hasPlainFloats = columns.histograms === null && into.startTimes === null
      if (this.#isCounter && hasPlainFloats && timeMs <= nextMs) {
        const stoppedAt = copyFloats(columns, resolutions!, i, nextMs, into)
        i = stoppedAt - 1
        continue
      }

      // The last point of a chunk has the time of its last sample, so a window begins at the point before it if no
      // window is missing
      const windowAfterMs = beforeWindow(timeMs, resolutionMs)
      const followsPrevious = i > 0 && times[i - 1]! > windowAfterMs - resolutionMs
      const afterMs = followsPrevious ? times[i - 1]! : windowAfterMs

      // Find the sample times [from, to) within this point's window
      while (to < sampleTimes.length && sampleTimes[to]! <= afterMs) to++
      const from = to
      while (to < sampleTimes.length && sampleTimes[to]! < timeMs) to++

      // With an empty range of sample times, each of these methods appends only the point itself
      if (this.#isCounter) {
        // After a gap, there is no previous point to interpolate from
        this.#interpolate(columns, i, followsPrevious ? from : to, to, into)
      } else if (newestOnly) {
        this.#repeat(columns, i, from, to, into)
      } else {
        // A range of two or more windows finds enough points as they are, unless their weights are added up
        const needsCuts = isWeighted || windowMs < resolutionMs * 2
        this.#divide(columns, i, Math.max(afterMs, windowAfterMs), from, needsCuts ? to : from, into)
      }
    }
  }

  /**
   * Repeats the point `index` at those sample times [from, to) at which a step would find no earlier point, and then
   * appends the point itself.
   */
  #repeat(columns: SampleColumns, index: number, from: number, to: number, into: SampleColumns): void {
    const previousMs = index > 0 && !isStaleAt(columns.bits, index - 1) ? columns.times[index - 1]! : -Infinity
    for (let k = from; k < to; k++) {
      const timeMs = this.#sampleTimes[k]!
      if (timeMs - previousMs >= this.#lookedAt.windowMs) copyPoint(columns, index, timeMs, wholeShare, into)
    }
    copyPoint(columns, index, columns.times[index]!, wholeShare, into)
  }

  /** Cuts the window that begins after `afterMs` at the sample times. Each piece gets its share of the weight. */
  #divide(columns: SampleColumns, index: number, afterMs: number, from: number, to: number, into: SampleColumns): void {
    const endMs = columns.times[index]!
    let startMs = afterMs
    for (let k = from; k < to; k++) {
      const cutMs = this.#sampleTimes[k]!
      // Windows end a millisecond before round times. A range that ends at such a time is not meant to include the next
      // window.
      if (cutMs <= afterMs + 1) continue
      copyPoint(columns, index, cutMs, (cutMs - startMs) / (endMs - afterMs), into)
      startMs = cutMs
    }
    copyPoint(columns, index, endMs, (endMs - startMs) / (endMs - afterMs), into)
  }

  /** Interpolates linearly from the previous point, or from 0 after a reset. */
  #interpolate(columns: SampleColumns, index: number, from: number, to: number, into: SampleColumns): void {
    const { times, values, histograms } = columns
    const endMs = times[index]!
    const histogram = histograms?.[index] ?? null
    if (from === to) return into.push(endMs, values[index]!, histogram)

    const previousHistogram = histograms?.[index - 1] ?? null
    const hasTypeChanged = (histogram === null) !== (previousHistogram === null)
    if (hasTypeChanged) return into.push(endMs, values[index]!, histogram)

    const startMs = times[index - 1]!
    if (histogram !== null)
      return this.#interpolateHistograms(previousHistogram!, histogram, startMs, endMs, from, to, into)

    const end = values[index]!
    const start = end < values[index - 1]! ? 0 : values[index - 1]!
    const slope = (end - start) / (endMs - startMs)
    for (let k = from; k < to; k++)
      into.push(this.#sampleTimes[k]!, Math.min(end, start + slope * (this.#sampleTimes[k]! - startMs)))
    into.push(endMs, end)
  }

  #interpolateHistograms(
    start: Histogram,
    end: Histogram,
    startMs: number,
    endMs: number,
    from: number,
    to: number,
    into: SampleColumns,
  ): void {
    // Null after a reset, or if the two cannot be subtracted: the histogram then grows from zero
    const growth = detectReset(end, start) ? null : (subtract(end, start)?.result ?? null)
    for (let k = from; k <= to; k++) {
      const timeMs = k < to ? this.#sampleTimes[k]! : endMs
      const share = (timeMs - startMs) / (endMs - startMs)
      let value = end
      if (k < to) value = growth === null ? multiply(end, share) : add(start, multiply(growth, share))!.result
      // With these hints, rounding errors are not taken for resets
      const hint = growth === null && k === from ? counterReset.reset : counterReset.notReset
      into.push(timeMs, value.sum, end.counterReset === counterReset.gauge ? value : withCounterReset(value, hint))
    }
  }
}

/**
 * Copies downsampled points from `from` on, up to a time. Most points need nothing else.
 * @returns the index after the last one.
 */
function copyFloats(
  columns: SampleColumns,
  resolutions: Float64Array,
  from: number,
  untilMs: number,
  into: SampleColumns,
): number {
  const { times, values, length } = columns
  into.reserve(length - from)
  const { times: intoTimes, values: intoValues } = into
  let i = from
  let written = into.length
  for (; i < length && times[i]! <= untilMs && resolutions[i]! > 0; i++, written++) {
    intoTimes[written] = times[i]!
    intoValues[written] = values[i]!
  }
  into.length = written
  return i
}

/**
 * Appends a copy of a point with another time. Its weight is the number of samples that it stands for.
 * @param share the fraction of the point's samples that the copy stands for.
 */
function copyPoint(from: SampleColumns, index: number, timeMs: number, share: number, into: SampleColumns): void {
  copySample(from, index, into)
  into.times[into.length - 1] = timeMs
  into.weigh(into.length - 1, (from.weights?.[index] ?? 1) * share)
}
