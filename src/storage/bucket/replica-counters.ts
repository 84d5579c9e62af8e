// Continues a counter where a merged series switches from one replica to another. The replicas' counters may differ,
// for example if they come from recording rules or were downsampled. A lower one would look like a reset, and a higher
// one like a burst. So the merged counter grows over a switch by as much as one replica's own counter did in that time.
// Where both have the same counter, nothing changes.
//
// The replicas are the servers of an HA pair. A run is the consecutive samples [from, to) that the merged series takes
// from one of them, and a switch is the step from one run to the next.
import { firstAtOrBeyond } from '../../promql/kernels/counter.ts'
import { firstAfter } from '../../promql/kernels/window.ts'
import { add, multiply, subtract, withCounterReset } from '../../core/model/histogram-arithmetic.ts'
import { detectReset } from '../../core/model/histogram-reset.ts'
import { counterReset, type Histogram } from '../../core/model/histogram.ts'
import type { SampleColumns } from '../../core/model/samples.ts'
import { intervalAt, type Run } from './replicas.ts'

/** Floats and native histograms as counters. */
interface Arithmetic<T> {
  /** Null if the sample is of the other kind, or is not finite. */
  at(columns: SampleColumns, index: number): T | null
  set(columns: SampleColumns, index: number, value: T): void
  /** Whether going from `before` to `value` is a counter reset. */
  falls(value: T, before: T): boolean
  plus(a: T, b: T): T
  minus(a: T, b: T): T
  times(value: T, factor: number): T
  /** The value of a float, or the count of a histogram. */
  size(value: T): number
}

const floats: Arithmetic<number> = {
  at: ({ values, histograms }, i) => {
    const isFloat = (histograms?.[i] ?? null) === null
    return isFloat && Number.isFinite(values[i]) ? values[i]! : null
  },
  set: ({ values }, i, value) => {
    values[i] = value
  },
  falls: (value, before) => value < before,
  plus: (a, b) => a + b,
  minus: (a, b) => a - b,
  times: (value, factor) => value * factor,
  size: (value) => value,
}

/** Hints about resets refer to the previous sample of the same replica, so they are ignored here. */
const unhinted = (histogram: Histogram): Histogram => withCounterReset(histogram, counterReset.unknown)
const histograms: Arithmetic<Histogram> = {
  at: (columns, i) => {
    const histogram = columns.histograms?.[i] ?? null
    return histogram?.counterReset === counterReset.gauge ? null : histogram
  },
  set: (columns, i, value) => {
    columns.histograms![i] = unhinted(value)
    columns.values[i] = value.sum
  },
  falls: (value, before) => detectReset(unhinted(value), before),
  plus: (a, b) => add(a, b)?.result ?? b,
  minus: (a, b) => subtract(a, b)?.result ?? a,
  times: multiply,
  size: ({ count }) => count,
}

/** Samples that are at most this many scrape intervals apart are close enough to compare counters. */
const closeIntervals = 3
/**
 * When one replica begins right after the other has ended (a takeover), a difference of more than this many times the
 * expected growth means that the replicas have different counters.
 */
const burstFactorMax = 2

/** @param merged the samples of the runs, one after the other, without staleness markers. They are changed. */
export function continueCounter(merged: SampleColumns, runs: readonly Run[]): void {
  /** Whether the previous run has other values in `merged` than in its replica. */
  let isShifted = false
  /** Where the current run begins in `merged`. */
  let mergedIndex = runs[0]!.to - runs[0]!.from
  for (let runIndex = 1; runIndex < runs.length; runIndex++) {
    const previousRun = runs[runIndex - 1]!
    const run = runs[runIndex]!
    const isFloat = (merged.histograms?.[mergedIndex] ?? null) === null
    isShifted = isFloat
      ? continueRun(floats, merged, mergedIndex, previousRun, run, isShifted)
      : continueRun(histograms, merged, mergedIndex, previousRun, run, isShifted)
    mergedIndex += run.to - run.from
  }
}

/**
 * Shifts the values of a run, which begins at `mergedIndex` in `merged`, up to its first reset, so that they continue
 * the previous run. Returns whether its last sample is shifted.
 */
function continueRun<T>(
  math: Arithmetic<T>,
  merged: SampleColumns,
  mergedIndex: number,
  previousRun: Run,
  run: Run,
  isShifted: boolean,
): boolean {
  const replicaSamples = run.replica.columns
  const last = math.at(previousRun.replica.columns, previousRun.to - 1)
  const first = math.at(replicaSamples, run.from)
  let total = math.at(merged, mergedIndex - 1)
  if (last === null || first === null || total === null) return false

  const growth = growthOverSwitch(math, sideOf(previousRun, previousRun.to - 1, last), sideOf(run, run.from, first))
  if (growth === null && !isShifted) return false

  let step = growth ?? growthOf(math, first, last)
  for (let i = run.from; ; i++) {
    total = math.plus(total, step)
    math.set(merged, mergedIndex + i - run.from, total)
    if (i + 1 === run.to) return true

    const previous = math.at(replicaSamples, i)!
    const value = math.at(replicaSamples, i + 1)
    if (value === null) return false
    // After a reset, the replica's own values can be used again, provided that they still show the reset
    if (math.falls(value, previous) && math.falls(value, total)) return false
    step = growthOf(math, value, previous)
  }
}

/** A sample next to a switch, with all samples of its replica. */
type Side<T> = Readonly<{ columns: SampleColumns; timeMs: number; value: T; isRaw: boolean }>

function sideOf<T>({ replica: { columns, resolutions } }: Run, index: number, value: T): Side<T> {
  return { columns, timeMs: columns.times[index]!, value, isRaw: (resolutions?.[index] ?? 0) === 0 }
}

/**
 * The growth from the last sample of one run to the first of the next; null if both replicas have the same counter, so
 * that the values need no correction.
 */
function growthOverSwitch<T>(math: Arithmetic<T>, last: Side<T>, first: Side<T>): T | null {
  // A witness is a replica with samples on both sides of the other replica's sample at the switch
  const witnesses = [witnessOf(first.columns, last), witnessOf(last.columns, first)].filter(
    (witness) => witness !== null,
  )
  // Only raw samples, not downsampled points, are exact enough to show that both have the same counter
  const closeWitness = last.isRaw && first.isRaw ? witnesses.find(({ isClose }) => isClose) : undefined
  if (closeWitness !== undefined && isOnCounter(math, closeWitness.columns, closeWitness.sample)) return null

  const best = closeWitness ?? witnesses.sort(nearestFirst)[0]
  if (best === undefined) return growthWithoutOverlap(math, last, first)
  return growthBetween(math, best.columns, last.timeMs, first.timeMs)
}

/**
 * A replica (`columns`) with samples before and after the other replica's `sample`, so that it shows the growth there.
 * `isClose`: it has no gap there. `distanceMs` and `weight` are those of its nearest sample. A higher weight is
 * preferred, because a downsampled point that stands for fewer samples may have the value of an earlier time.
 */
type Witness<T> = Readonly<{
  columns: SampleColumns
  sample: Side<T>
  isClose: boolean
  distanceMs: number
  weight: number
}>

function nearestFirst<T>(a: Witness<T>, b: Witness<T>): number {
  return a.distanceMs - b.distanceMs || b.weight - a.weight
}

/** Null if the replica's samples do not surround the time of `sample`. */
function witnessOf<T>(columns: SampleColumns, sample: Side<T>): Witness<T> | null {
  const { times, weights, length } = columns
  if (length < 2 || sample.timeMs < times[0]! || sample.timeMs > times[length - 1]!) return null
  const next = firstAtOrBeyond(times, 1, length, sample.timeMs)
  const sinceMs = sample.timeMs - times[next - 1]!
  const untilMs = times[next]! - sample.timeMs
  const isClose = sinceMs + untilMs <= intervalAt(columns, next) * closeIntervals
  const nearest = sinceMs < untilMs ? next - 1 : next
  return {
    columns,
    sample,
    isClose,
    distanceMs: Math.min(sinceMs, untilMs),
    weight: weights?.[nearest] ?? 1,
  }
}

/** Whether a sample of another replica fits between those of this counter. */
function isOnCounter<T>(math: Arithmetic<T>, columns: SampleColumns, { timeMs, value }: Side<T>): boolean {
  const next = firstAtOrBeyond(columns.times, 0, columns.length, timeMs)
  const earlier = math.at(columns, columns.times[next] === timeMs ? next : next - 1)
  const later = math.at(columns, next)
  if (earlier === null || later === null) return true
  const isAfterEarlier = !math.falls(value, earlier)
  const isBeforeLater = !math.falls(later, value)
  const hasResetBetween = math.falls(later, earlier)
  return hasResetBetween ? isAfterEarlier || isBeforeLater : isAfterEarlier && isBeforeLater
}

/** The growth of a counter between two times within its samples, if it grows evenly from one sample to the next. */
function growthBetween<T>(math: Arithmetic<T>, columns: SampleColumns, startMs: number, endMs: number): T | null {
  const { times, length } = columns
  let growth: T | null = null
  for (let i = firstAfter(times, 1, length, startMs); i < length && times[i - 1]! < endMs; i++) {
    const value = math.at(columns, i)
    const previous = math.at(columns, i - 1)
    if (value === null || previous === null) return null
    const overlapMs = Math.min(endMs, times[i]!) - Math.max(startMs, times[i - 1]!)
    const share = overlapMs / (times[i]! - times[i - 1]!)
    const part = math.times(growthOf(math, value, previous), share)
    growth = growth === null ? part : math.plus(growth, part)
  }
  return growth
}

/** No replica has samples on both sides of the switch, so the rate right after or before it is the best estimate. */
function growthWithoutOverlap<T>(math: Arithmetic<T>, last: Side<T>, first: Side<T>): T | null {
  const gapMs = first.timeMs - last.timeMs
  // Uses the first two samples of the new replica if it has two, and otherwise the last two of the old one
  const usesNewReplica = first.columns.length > 1
  const { columns } = usesNewReplica ? first : last
  // Without any rate, a fall counts as no growth
  if (columns.length < 2) return math.falls(first.value, last.value) ? math.times(first.value, 0) : null

  const index = usesNewReplica ? 1 : columns.length - 1
  const startMs = columns.times[index - 1]!
  const endMs = columns.times[index]!
  const nearby = growthBetween(math, columns, startMs, endMs)
  if (nearby === null) return null
  const expected = math.times(nearby, gapMs / (endMs - startMs))
  const plausibleMax = Math.max(1, math.size(expected) * burstFactorMax)

  // A counter that is small enough to have started in the gap was really reset
  if (math.falls(first.value, last.value)) return math.size(first.value) <= plausibleMax ? null : expected
  const isTakeover = gapMs <= intervalAt(columns, index) * closeIntervals
  const isBurst = math.size(first.value) - math.size(last.value) > plausibleMax
  return isTakeover && isBurst ? expected : null
}

/** The growth from `before` to `value`. After a reset, the whole value counts. */
function growthOf<T>(math: Arithmetic<T>, value: T, before: T): T {
  return math.falls(value, before) ? value : math.minus(value, before)
}
