// Range functions on native histograms, one window at a time. Source: prometheus promql/functions.go. A window is the
// range [a, b) of a series' histograms. Results are new histograms, or null if there is none.
import { growthFactor, growthFactorFromStart, startedAnew, startOverlaps } from '../kernels/counter.ts'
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

/** Histograms of one series, sorted by time. `starts` is null if start times are not used. */
export type HistogramSeries = {
  times: Float64Array
  histograms: Histogram[]
  starts: Float64Array | null
  length: number
}

/** Where annotations are recorded, with the metric's name and the position for them. */
export type Noting = Readonly<{ annotations: Annotations; name: string; span: Span }>

/** rate, increase or delta of the window [a, b), extrapolated to the range (endMs − rangeMs, endMs]. */
export function histogramGrowth(
  series: HistogramSeries,
  a: number,
  b: number,
  endMs: number,
  rangeMs: number,
  isCounter: boolean,
  perSecond: boolean,
  noting: Noting,
): Histogram | null {
  const { times, histograms, starts } = series
  const first = histograms[a]!
  // Fast path for a counter without resets
  if (isCounter && starts === null && b - a > 1 && onlyGrows(histograms, a, b)) {
    const last = histograms[b - 1]!
    const factor = growthFactor(
      last.count - first.count,
      first.count,
      times[a]!,
      times[b - 1]!,
      b - a - 1,
      endMs,
      rangeMs,
      true,
      perSecond,
    )
    const difference = scaledDifference(last, first, factor)
    if (difference !== null) return difference
  }
  let growth = b - a > 1 ? rawGrowth(series, a, b, isCounter, noting) : null
  if (b - a > 1 && growth === null) return null
  const began = starts === null || !isCounter ? 0 : starts[a]!
  // If the counter began at zero within the range, its first sample is growth too. A start time of 0 is unknown
  if (began !== 0 && began > endMs - rangeMs && began < times[a]!) {
    if (growth === null) growth = first
    else {
      growth = noted(add(growth, first), 'addition', noting)
      if (growth === null) return null
    }
    return multiply(
      growth,
      growthFactorFromStart(began, times[a]!, times[b - 1]!, b - a - 1, endMs, perSecond, rangeMs),
    )
  }
  if (growth === null) return null
  const factor = growthFactor(
    growth.count,
    first.count,
    times[a]!,
    times[b - 1]!,
    b - a - 1,
    endMs,
    rangeMs,
    isCounter,
    perSecond,
  )
  return multiply(growth, factor)
}

/** Whether the histograms are those of a counter, with one schema and no reset. */
function onlyGrows(histograms: readonly Histogram[], a: number, b: number): boolean {
  const { schema } = histograms[a]!
  for (let i = a; i < b; i++) {
    const current = histograms[i]!
    if (current.counterReset === counterReset.gauge || current.schema !== schema) return false
    if (i > a && detectReset(current, histograms[i - 1]!)) return false
  }
  return true
}

/**
 * The last histogram of the window minus the first, without extrapolation. For a counter, the value before each reset
 * is added back. Null, with a warning, if the window mixes exponential and custom buckets.
 */
function rawGrowth(
  series: HistogramSeries,
  a: number,
  b: number,
  isCounter: boolean,
  noting: Noting,
): Histogram | null {
  const { times, histograms, starts } = series
  const { annotations, name, span } = noting
  const last = histograms[b - 1]!
  let previous = histograms[a]!
  if (isCounter && (previous.counterReset === counterReset.gauge || last.counterReset === counterReset.gauge))
    annotations.notCounter(name, span)
  /** Whether the start time of sample `i` shows a counter reset since the sample before it. */
  const anew = (i: number): boolean =>
    starts !== null && startedAnew(starts[i - 1]!, times[i - 1]!, starts[i]!, times[i]!)
  // If the counter was reset right after the first sample, the buckets of that sample do not matter
  if (isCounter && (anew(a + 1) || detectReset(histograms[a + 1]!, previous))) previous = emptyLike(histograms[a + 1]!)
  const custom = usesCustomBuckets(previous)
  if (usesCustomBuckets(last) !== custom) {
    annotations.mixedExponentialCustom(name, span)
    return null
  }
  let schema = Math.min(last.schema, previous.schema)
  if (isCounter) {
    for (let i = a + 1; i < b - 1; i++) {
      const current = histograms[i]!
      if (current.counterReset === counterReset.gauge) annotations.notCounter(name, span)
      if (current.schema < schema) schema = current.schema
      if (usesCustomBuckets(current) !== custom) {
        annotations.mixedExponentialCustom(name, span)
        return null
      }
    }
  }
  let growth = noted(subtract(copyToSchema(last, schema), previous), 'subtraction', noting)
  if (growth === null) return null
  if (isCounter) {
    let overlap = false
    for (let i = a + 1; i < b; i++) {
      const current = histograms[i]!
      overlap ||= starts !== null && startOverlaps(starts[i - 1]!, times[i - 1]!, starts[i]!)
      if (anew(i) || detectReset(current, previous)) {
        growth = noted(add(growth, previous), 'addition', noting)
        if (growth === null) return null
      }
      previous = current
    }
    if (overlap) annotations.startOverlap(name, span)
  } else if (histograms[a]!.counterReset !== counterReset.gauge || last.counterReset !== counterReset.gauge)
    annotations.notGauge(name, span)
  return compact(withCounterReset(growth, counterReset.gauge))
}

/**
 * Records the annotations of an addition and returns its result; null, with a warning, if the bucket layouts do not
 * fit.
 */
function noted(
  combined: ReturnType<typeof add>,
  operation: 'addition' | 'subtraction' | 'aggregation',
  { annotations, name, span }: Noting,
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
  noting: Noting,
): Histogram | null {
  const { annotations, name, span } = noting
  const gauges =
    (before.counterReset === counterReset.gauge ? 1 : 0) + (last.counterReset === counterReset.gauge ? 1 : 0)
  if (isRate && gauges > 0) annotations.notCounter(name, span)
  if (!isRate && gauges < 2) annotations.notGauge(name, span)
  let growth: Histogram | null = last
  if (!isRate || (!startedAnew(beforeStart, beforeMs, lastStart, lastMs) && !detectReset(last, before))) {
    growth = noted(subtract(last, before), 'subtraction', noting)
    if (growth === null) return null
  }
  growth = compact(withCounterReset(growth, counterReset.gauge))
  return isRate ? divide(growth, (lastMs - beforeMs) / 1000) : growth
}

/** sum_over_time or avg_over_time. */
export function histogramSum(
  series: HistogramSeries,
  a: number,
  b: number,
  mean: boolean,
  noting: Noting,
): Histogram | null {
  const { histograms } = series
  const { annotations, name, span } = noting
  let resetSeen = false
  let notResetSeen = false
  let reconciled = false
  let sum: HistogramSum = startSum(histograms[a]!)
  let running: HistogramSum | null = null // the mean, if the sum would overflow
  let failed = false
  for (let i = a; i < b && !failed; i++) {
    const histogram = histograms[i]!
    resetSeen ||= histogram.counterReset === counterReset.reset
    notResetSeen ||= histogram.counterReset === counterReset.notReset
    if (i === a) continue
    const count = i - a + 1
    if (running === null) {
      const added = addToSum(sum, histogram)
      if (added === null) {
        failed = true
        break
      }
      reconciled ||= added.boundsReconciled
      if (!mean || !overflows(added.result.value)) {
        sum = added.result
        continue
      }
      running = { value: divide(sum.value, count - 1), compensation: divide(sum.compensation, count - 1) }
    }
    const share = (count - 1) / count
    const added = addToSum(
      { value: multiply(running.value, share), compensation: multiply(running.compensation, share) },
      divide(histogram, count),
    )
    if (added === null) failed = true
    else {
      reconciled ||= added.boundsReconciled
      running = added.result
    }
  }
  if (failed) {
    annotations.mixedExponentialCustom(name, span)
    return null
  }
  if (resetSeen && notResetSeen) annotations.resetCollision('aggregation', span)
  if (reconciled) annotations.boundsReconciled('aggregation', span)
  if (!mean) return finishSum(sum)
  if (running !== null) return finishSum(running)
  const count = b - a
  return finishSum({ value: divide(sum.value, count), compensation: divide(sum.compensation, count) })
}

/** Interpolates linearly between two histograms; null if their layouts do not fit. */
export function interpolatedHistogram(
  t1: number,
  h1: Histogram,
  t2: number,
  h2: Histogram,
  at: number,
  isCounter: boolean,
  noting: Noting,
): Histogram | null {
  if (at === t1) return h1
  if (at === t2) return h2
  const fraction = (at - t1) / (t2 - t1)
  if (isCounter && detectReset(h2, h1)) return multiply(h2, fraction)
  const difference = noted(subtract(h2, h1), 'subtraction', noting)
  return difference === null ? null : noted(add(multiply(difference, fraction), h1), 'addition', noting)
}

/**
 * rate, increase and delta of anchored and smoothed ranges. `extendedGrowth` (kernels/counter.ts) does the same for
 * floats, and explains the method. The window [a, b) includes samples outside of the range (startMs, endMs].
 */
export function extendedHistogramGrowth(
  series: HistogramSeries,
  a: number,
  b: number,
  startMs: number,
  endMs: number,
  smoothed: boolean,
  isCounter: boolean,
  perSecond: boolean,
  noting: Noting,
): Histogram | null {
  const { times, histograms } = series
  const { annotations, name, span } = noting
  // `first` becomes the last sample at or before the start, if there is one. If smoothed, `last` becomes the first
  // sample at or after the end. `left` and `right` are then the values at the two bounds.
  let last = b - 1
  let first = a
  while (first < last && times[first]! <= startMs) first++
  first = Math.max(a, first - 1)
  if (smoothed) {
    let i = a
    while (i < last && times[i]! < endMs) i++
    last = i
  }
  if (times[last]! <= startMs) return null
  if (smoothed && times[first]! > endMs) return null
  const custom = usesCustomBuckets(histograms[first]!)
  for (let i = first; i <= last; i++) {
    if (usesCustomBuckets(histograms[i]!) !== custom) {
      annotations.mixedExponentialCustom(name, span)
      return null
    }
    if (isCounter && histograms[i]!.counterReset === counterReset.gauge) annotations.notCounter(name, span)
  }
  const left =
    smoothed && times[first]! < startMs
      ? interpolatedHistogram(
          times[first]!,
          histograms[first]!,
          times[first + 1]!,
          histograms[first + 1]!,
          startMs,
          isCounter,
          noting,
        )
      : histograms[first]!
  if (left === null) return null
  const right =
    smoothed && last > a && times[last]! > endMs
      ? interpolatedHistogram(
          times[last - 1]!,
          histograms[last - 1]!,
          times[last]!,
          histograms[last]!,
          endMs,
          isCounter,
          noting,
        )
      : histograms[last]!
  if (right === null) return null
  if (!isCounter && (left.counterReset !== counterReset.gauge || right.counterReset !== counterReset.gauge))
    annotations.notGauge(name, span)
  let growth = noted(subtract(right, left), 'subtraction', noting)
  if (growth === null) return null
  if (isCounter) {
    let previous = left
    let i = first + 1
    if (smoothed && times[first]! < startMs && detectReset(histograms[first + 1]!, histograms[first]!)) {
      previous = histograms[first + 1]! // the interpolation at the start of the range has handled this reset
      i++
    }
    if (i <= last) {
      // The value before each reset, which is added back.
      const lost: Histogram[] = []
      for (; i < last; i++) {
        if (detectReset(histograms[i]!, previous)) lost.push(previous)
        previous = histograms[i]!
      }
      if (detectReset(right, previous)) lost.push(previous)
      let correction: Histogram | null = null
      for (const part of lost) {
        correction = correction === null ? part : noted(add(correction, part), 'addition', noting)
        if (correction === null) return null
      }
      if (correction !== null) growth = noted(add(growth, correction), 'addition', noting)
      if (growth === null) return null
    }
  }
  if (perSecond) growth = divide(growth, (endMs - startMs) / 1000)
  return compact(withCounterReset(growth, counterReset.gauge))
}
