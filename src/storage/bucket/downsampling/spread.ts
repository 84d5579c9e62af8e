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

/** Resamples the series of one selector. */
export class Spreader {
  readonly #lookedAt: LookedAt
  readonly #isCounter: boolean
  /** The times of new samples, ascending. */
  readonly #times: Float64Array

  constructor(lookedAt: LookedAt, isCounter: boolean) {
    const { firstMs, stepMs, steps, windowMs, newestOnly } = lookedAt
    this.#lookedAt = lookedAt
    this.#isCounter = isCounter
    // A range is open at its start, so a counter also needs a sample right after it. Other functions get two samples in
    // each range.
    const backMs = newestOnly ? [0] : [0, windowMs, isCounter ? windowMs - 1 : Math.floor(windowMs / 2)]
    const times = new Float64Array((stepMs === 0 ? 1 : steps) * backMs.length)
    for (let i = 0; i < times.length; i++)
      times[i] = firstMs + Math.floor(i / backMs.length) * stepMs - backMs[i % backMs.length]!
    this.#times = times.sort().filter((time, i) => i === 0 || time !== times[i - 1])
  }

  /** Appends the raw samples as they are, and the resampled points. */
  spread({ columns, resolutions }: Points, into: SampleColumns): void {
    const { times, length } = columns
    const { windowMs, newestOnly, isWeighted } = this.#lookedAt
    const wanted = this.#times
    let to = 0
    for (let i = 0; i < length; i++) {
      const timeMs = times[i]!
      // The length of the window that the point stands for; 0 for a raw sample
      const resolutionMs = resolutions?.[i] ?? 0
      if (resolutionMs === 0) {
        copyPoint(columns, i, timeMs, 1, into)
        continue
      }
      const nextMs = to < wanted.length ? wanted[to]! : Infinity
      if (this.#isCounter && timeMs <= nextMs && columns.histograms === null && into.startTimes === null) {
        i = copyFloats(columns, resolutions!, i, nextMs, into) - 1
        continue
      }
      // The last point of a chunk has the time of its last sample, so a window begins at the point before it if no
      // window is missing
      const windowAfterMs = beforeWindow(timeMs, resolutionMs)
      const follows = i > 0 && times[i - 1]! > windowAfterMs - resolutionMs
      const afterMs = follows ? times[i - 1]! : windowAfterMs
      // [from, to) become the wanted times within this point's window. A call with an empty range adds no samples
      // there.
      while (to < wanted.length && wanted[to]! <= afterMs) to++
      const from = to
      while (to < wanted.length && wanted[to]! < timeMs) to++
      if (this.#isCounter) this.#interpolate(columns, i, follows ? from : to, to, into)
      else if (newestOnly) this.#repeat(columns, i, from, to, into)
      else
        this.#divide(
          columns,
          i,
          Math.max(afterMs, windowAfterMs),
          from,
          isWeighted || windowMs < resolutionMs * 2 ? to : from,
          into,
        )
    }
  }

  /** Like `#divide` and `#interpolate`, appends samples at `#times` [from, to), and then the point `index` itself. */
  #repeat(columns: SampleColumns, index: number, from: number, to: number, into: SampleColumns): void {
    const previousMs = index > 0 && !isStaleAt(columns.bits, index - 1) ? columns.times[index - 1]! : -Infinity
    for (let k = from; k < to; k++)
      if (this.#times[k]! - previousMs >= this.#lookedAt.windowMs) copyPoint(columns, index, this.#times[k]!, 1, into)
    copyPoint(columns, index, columns.times[index]!, 1, into)
  }

  /** Cuts the window that begins after `afterMs` at the wanted times. Each piece gets its share of the weight. */
  #divide(columns: SampleColumns, index: number, afterMs: number, from: number, to: number, into: SampleColumns): void {
    const endMs = columns.times[index]!
    let startMs = afterMs
    for (let k = from; k < to; k++) {
      const cutMs = this.#times[k]!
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
    if (from === to || (histogram === null) !== ((histograms?.[index - 1] ?? null) === null))
      return into.push(endMs, values[index]!, histogram)
    const startMs = times[index - 1]!
    if (histogram !== null)
      return this.#interpolateHistograms(histograms![index - 1]!, histogram, startMs, endMs, from, to, into)
    const end = values[index]!
    const start = end < values[index - 1]! ? 0 : values[index - 1]!
    const slope = (end - start) / (endMs - startMs)
    for (let k = from; k < to; k++)
      into.push(this.#times[k]!, Math.min(end, start + slope * (this.#times[k]! - startMs)))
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
      const timeMs = k < to ? this.#times[k]! : endMs
      const share = (timeMs - startMs) / (endMs - startMs)
      const value =
        k === to ? end : growth === null ? multiply(end, share) : add(start, multiply(growth, share))!.result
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
  let at = into.length
  for (; i < length && times[i]! <= untilMs && resolutions[i]! > 0; i++, at++) {
    intoTimes[at] = times[i]!
    intoValues[at] = values[i]!
  }
  into.length = at
  return i
}

/**
 * Appends a copy of a point with another time. Its weight is the number of samples that it stands for. @param share of
 * the point's samples that the copy stands for.
 */
function copyPoint(from: SampleColumns, index: number, timeMs: number, share: number, into: SampleColumns): void {
  copySample(from, index, into)
  into.times[into.length - 1] = timeMs
  into.weigh(into.length - 1, (from.weights?.[index] ?? 1) * share)
}
