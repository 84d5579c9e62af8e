// Range functions on native histograms, one window at a time. Source: prometheus promql/functions.go. A window is the
// indexes [begin, end) of a series' histograms. Results are new histograms, or null if there is none.
import { growthFactor, growthFactorFromStart, startedAnew, startOverlaps, unknownStart } from '../kernels/counter.ts'
import { scaledDifference } from './histogram-kernels.ts'
import { counterReset, type Histogram } from '../../core/model/histogram.ts'
import {
  add,
  compact,
  copyToSchema,
  divide,
  emptyLike,
  multiply,
  overflows,
  subtract,
  usesCustomBuckets,
  withCounterReset,
} from '../../core/model/histogram-arithmetic.ts'
import { addToSum, finishSum, startSum, type HistogramSum } from '../../core/model/histogram-sum.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import type { Annotations } from '../annotations.ts'
import type { Span } from '../ast.ts'

/**
 * Histograms of one series, sorted by time. `starts` has the start time of each, at which its counter began at zero;
 * null if start times are not used.
 */
export type HistogramSeries = {
  times: Float64Array
  histograms: Histogram[]
  starts: Float64Array | null
  length: number
}

/** Where warnings and infos are recorded, with the metric's name and the position in the query that they show. */
export type AnnotationContext = Readonly<{ annotations: Annotations; name: string; span: Span }>

/** rate, increase or delta of the window [begin, end), extrapolated to the range (endMs − rangeMs, endMs]. */
export function histogramGrowth(
  series: HistogramSeries,
  begin: number,
  end: number,
  endMs: number,
  rangeMs: number,
  isCounter: boolean,
  perSecond: boolean,
  context: AnnotationContext,
): Histogram | null {
  const { times, histograms, starts } = series
  const first = histograms[begin]!
  const firstMs = times[begin]!
  const lastMs = times[end - 1]!
  /** The number of intervals between the window's samples. */
  const gaps = end - begin - 1

  // Fast path for a counter without resets
  if (isCounter && starts === null && gaps > 0 && onlyGrows(histograms, begin, end)) {
    const last = histograms[end - 1]!
    const countGrowth = last.count - first.count
    const factor = growthFactor(countGrowth, first.count, firstMs, lastMs, gaps, endMs, rangeMs, isCounter, perSecond)
    const difference = scaledDifference(last, first, factor)
    if (difference !== null) return difference
  }

  let growth: Histogram | null = null
  if (gaps > 0) {
    growth = rawGrowth(series, begin, end, isCounter, context)
    if (growth === null) return null
  }

  // If the counter began at zero within the range, its first sample is growth too
  const beganMs = starts === null || !isCounter ? unknownStart : starts[begin]!
  if (beganMs !== unknownStart && beganMs > endMs - rangeMs && beganMs < firstMs) {
    growth = growth === null ? first : unwrapAndAnnotate(add(growth, first), 'addition', context)
    if (growth === null) return null
    return multiply(growth, growthFactorFromStart(beganMs, firstMs, lastMs, gaps, endMs, perSecond, rangeMs))
  }

  // A single sample shows no growth
  if (growth === null) return null
  const factor = growthFactor(growth.count, first.count, firstMs, lastMs, gaps, endMs, rangeMs, isCounter, perSecond)
  return multiply(growth, factor)
}

/** Whether the histograms are those of a counter, with one schema and no reset. */
function onlyGrows(histograms: readonly Histogram[], begin: number, end: number): boolean {
  const { schema } = histograms[begin]!
  for (let i = begin; i < end; i++) {
    const current = histograms[i]!
    if (current.counterReset === counterReset.gauge || current.schema !== schema) return false
    if (i > begin && detectReset(current, histograms[i - 1]!)) return false
  }
  return true
}

/**
 * The last histogram of the window minus the first, without extrapolation. For a counter, the value before each reset
 * is added back. Null, with a warning, if the window mixes exponential and custom buckets.
 */
function rawGrowth(
  series: HistogramSeries,
  begin: number,
  end: number,
  isCounter: boolean,
  context: AnnotationContext,
): Histogram | null {
  const { times, histograms, starts } = series
  const { annotations, name, span } = context
  const last = histograms[end - 1]!
  let previous = histograms[begin]!
  if (isCounter && (previous.counterReset === counterReset.gauge || last.counterReset === counterReset.gauge))
    annotations.notCounter(name, span)

  /** Whether the start time of sample `i` shows a counter reset since the sample before it. */
  const isResetByStartTime = (i: number): boolean =>
    starts !== null && startedAnew(starts[i - 1]!, times[i - 1]!, starts[i]!, times[i]!)
  // If the counter was reset right after the first sample, the buckets of that sample do not matter
  const second = histograms[begin + 1]!
  if (isCounter && (isResetByStartTime(begin + 1) || detectReset(second, previous))) previous = emptyLike(second)

  // Check that the buckets are of one kind, and find the lowest resolution
  const isCustom = usesCustomBuckets(previous)
  if (usesCustomBuckets(last) !== isCustom) {
    annotations.mixedExponentialCustom(name, span)
    return null
  }
  let schema = Math.min(last.schema, previous.schema)
  if (isCounter) {
    for (let i = begin + 1; i < end - 1; i++) {
      const current = histograms[i]!
      if (current.counterReset === counterReset.gauge) annotations.notCounter(name, span)
      if (current.schema < schema) schema = current.schema
      if (usesCustomBuckets(current) !== isCustom) {
        annotations.mixedExponentialCustom(name, span)
        return null
      }
    }
  }

  let growth = unwrapAndAnnotate(subtract(copyToSchema(last, schema), previous), 'subtraction', context)
  if (growth === null) return null

  if (isCounter) {
    let hasOverlap = false
    for (let i = begin + 1; i < end; i++) {
      const current = histograms[i]!
      hasOverlap ||= starts !== null && startOverlaps(starts[i - 1]!, times[i - 1]!, starts[i]!)
      if (isResetByStartTime(i) || detectReset(current, previous)) {
        growth = unwrapAndAnnotate(add(growth, previous), 'addition', context)
        if (growth === null) return null
      }
      previous = current
    }
    if (hasOverlap) annotations.startOverlap(name, span)
  } else if (histograms[begin]!.counterReset !== counterReset.gauge || last.counterReset !== counterReset.gauge)
    annotations.notGauge(name, span)
  return compact(withCounterReset(growth, counterReset.gauge))
}

/**
 * Takes the outcome of `add` or `subtract`, records its annotations, and returns its histogram. Returns null, with a
 * warning, if the bucket layouts do not fit.
 */
function unwrapAndAnnotate(
  combined: ReturnType<typeof add>,
  operation: 'addition' | 'subtraction' | 'aggregation',
  { annotations, name, span }: AnnotationContext,
): Histogram | null {
  if (combined === null) {
    annotations.mixedExponentialCustom(name, span)
    return null
  }
  if (combined.boundsReconciled) annotations.boundsReconciled(operation, span)
  return combined.result
}

/** irate or idelta between two histograms. `beforeStart` and `lastStart` are their start times; 0 if unknown. */
export function histogramInstantGrowth(
  before: Histogram,
  beforeMs: number,
  beforeStart: number,
  last: Histogram,
  lastMs: number,
  lastStart: number,
  isRate: boolean,
  context: AnnotationContext,
): Histogram | null {
  const { annotations, name, span } = context
  const isBeforeGauge = before.counterReset === counterReset.gauge
  const isLastGauge = last.counterReset === counterReset.gauge
  if (isRate && (isBeforeGauge || isLastGauge)) annotations.notCounter(name, span)
  if (!isRate && !(isBeforeGauge && isLastGauge)) annotations.notGauge(name, span)

  // After a reset, the whole last histogram is growth
  const wasReset = isRate && (startedAnew(beforeStart, beforeMs, lastStart, lastMs) || detectReset(last, before))
  let growth: Histogram | null = last
  if (!wasReset) {
    growth = unwrapAndAnnotate(subtract(last, before), 'subtraction', context)
    if (growth === null) return null
  }
  growth = compact(withCounterReset(growth, counterReset.gauge))
  return isRate ? divide(growth, (lastMs - beforeMs) / 1000) : growth
}

/** sum_over_time or avg_over_time. */
export function histogramSum(
  series: HistogramSeries,
  begin: number,
  end: number,
  isAverage: boolean,
  context: AnnotationContext,
): Histogram | null {
  const { histograms } = series
  const { annotations, name, span } = context
  let resetSeen = false
  let notResetSeen = false
  let wasReconciled = false
  let sum: HistogramSum = startSum(histograms[begin]!)
  /** Replaces the sum of an average once that sum would overflow. */
  let runningMean: HistogramSum | null = null
  let isIncompatible = false

  for (let i = begin; i < end && !isIncompatible; i++) {
    const histogram = histograms[i]!
    resetSeen ||= histogram.counterReset === counterReset.reset
    notResetSeen ||= histogram.counterReset === counterReset.notReset
    if (i === begin) continue

    const count = i - begin + 1
    if (runningMean === null) {
      const added = addToSum(sum, histogram)
      if (added === null) {
        isIncompatible = true
        break
      }
      wasReconciled ||= added.boundsReconciled
      if (!isAverage || !overflows(added.result.value)) {
        sum = added.result
        continue
      }
      runningMean = { value: divide(sum.value, count - 1), compensation: divide(sum.compensation, count - 1) }
    }

    const earlierShare = (count - 1) / count
    const added = addToSum(
      {
        value: multiply(runningMean.value, earlierShare),
        compensation: multiply(runningMean.compensation, earlierShare),
      },
      divide(histogram, count),
    )
    if (added === null) isIncompatible = true
    else {
      wasReconciled ||= added.boundsReconciled
      runningMean = added.result
    }
  }

  if (isIncompatible) {
    annotations.mixedExponentialCustom(name, span)
    return null
  }
  if (resetSeen && notResetSeen) annotations.resetCollision('aggregation', span)
  if (wasReconciled) annotations.boundsReconciled('aggregation', span)

  if (!isAverage) return finishSum(sum)
  if (runningMean !== null) return finishSum(runningMean)
  const count = end - begin
  return finishSum({ value: divide(sum.value, count), compensation: divide(sum.compensation, count) })
}

/** Interpolates linearly between `h1` at the time `t1` and `h2` at `t2`; null if their bucket layouts do not fit. */
export function interpolatedHistogram(
  t1: number,
  h1: Histogram,
  t2: number,
  h2: Histogram,
  timeMs: number,
  isCounter: boolean,
  context: AnnotationContext,
): Histogram | null {
  if (timeMs === t1) return h1
  if (timeMs === t2) return h2
  const fraction = (timeMs - t1) / (t2 - t1)
  if (isCounter && detectReset(h2, h1)) return multiply(h2, fraction)
  const difference = unwrapAndAnnotate(subtract(h2, h1), 'subtraction', context)
  return difference === null ? null : unwrapAndAnnotate(add(multiply(difference, fraction), h1), 'addition', context)
}

/**
 * rate, increase and delta with the modifier `anchored` or `smoothed`. Instead of extrapolating, they subtract the
 * value at the range's start from that at its end. The value at a bound is that of the last sample up to it (anchored),
 * or is interpolated between the samples around it (smoothed). So the window [begin, end) includes samples outside of
 * the range (startMs, endMs].
 */
export function extendedHistogramGrowth(
  series: HistogramSeries,
  begin: number,
  end: number,
  startMs: number,
  endMs: number,
  smoothed: boolean,
  isCounter: boolean,
  perSecond: boolean,
  context: AnnotationContext,
): Histogram | null {
  const { times, histograms } = series
  const { annotations, name, span } = context

  // `first` becomes the last sample at or before the start, if there is one. If smoothed, `last` becomes the first
  // sample at or after the end. `left` and `right` are then the values at the two bounds.
  let last = end - 1
  let first = begin
  while (first < last && times[first]! <= startMs) first++
  first = Math.max(begin, first - 1)
  if (smoothed) {
    let i = begin
    while (i < last && times[i]! < endMs) i++
    last = i
  }
  if (times[last]! <= startMs) return null
  if (smoothed && times[first]! > endMs) return null

  const isCustom = usesCustomBuckets(histograms[first]!)
  for (let i = first; i <= last; i++) {
    if (usesCustomBuckets(histograms[i]!) !== isCustom) {
      annotations.mixedExponentialCustom(name, span)
      return null
    }
    if (isCounter && histograms[i]!.counterReset === counterReset.gauge) annotations.notCounter(name, span)
  }

  const interpolatesLeft = smoothed && times[first]! < startMs
  const left = interpolatesLeft ? interpolateAfter(series, first, startMs, isCounter, context) : histograms[first]!
  if (left === null) return null
  const interpolatesRight = smoothed && last > begin && times[last]! > endMs
  const right = interpolatesRight ? interpolateAfter(series, last - 1, endMs, isCounter, context) : histograms[last]!
  if (right === null) return null
  if (!isCounter && (left.counterReset !== counterReset.gauge || right.counterReset !== counterReset.gauge))
    annotations.notGauge(name, span)

  let growth = unwrapAndAnnotate(subtract(right, left), 'subtraction', context)
  if (growth === null) return null

  if (isCounter) {
    let previous = left
    let i = first + 1
    if (interpolatesLeft && detectReset(histograms[first + 1]!, histograms[first]!)) {
      previous = histograms[first + 1]! // the interpolation at the start of the range has handled this reset
      i++
    }
    if (i <= last) {
      const valuesBeforeResets: Histogram[] = []
      for (; i < last; i++) {
        if (detectReset(histograms[i]!, previous)) valuesBeforeResets.push(previous)
        previous = histograms[i]!
      }
      if (detectReset(right, previous)) valuesBeforeResets.push(previous)

      let correction: Histogram | null = null
      for (const part of valuesBeforeResets) {
        correction = correction === null ? part : unwrapAndAnnotate(add(correction, part), 'addition', context)
        if (correction === null) return null
      }
      if (correction !== null) growth = unwrapAndAnnotate(add(growth, correction), 'addition', context)
      if (growth === null) return null
    }
  }

  if (perSecond) growth = divide(growth, (endMs - startMs) / 1000)
  return compact(withCounterReset(growth, counterReset.gauge))
}

/** The value at a time between sample `i` and the next one. */
function interpolateAfter(
  { times, histograms }: HistogramSeries,
  i: number,
  timeMs: number,
  isCounter: boolean,
  context: AnnotationContext,
): Histogram | null {
  return interpolatedHistogram(times[i]!, histograms[i]!, times[i + 1]!, histograms[i + 1]!, timeMs, isCounter, context)
}
