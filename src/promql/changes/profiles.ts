// "What changed" lists the series that behave differently in a range of time than in the baseline before it. This file
// is its part on the shards. It reduces each series to a profile, which has a level (an average or a rate) for each
// step (comparison.ts). Only the profiles that the ranking needs are kept, so memory and traffic grow with the series
// that have changed, and not with all that were read.
//
// The sum, the count and the buckets of a histogram may be on different shards, and their ratios can change while none
// of them stands out. So they are kept unless they are constant, and ranking.ts joins them.
import { growTo } from '../../core/base/grow-column.ts'
import { labelSetBytes } from '../../core/base/query-memory/estimate.ts'
import type { Steps } from '../../core/base/steps.ts'
import { ReusedBuckets } from '../../core/model/bucket-pool.ts'
import { counterReset } from '../../core/model/histogram.ts'
import { labelValue, metricName, metricNameLabel, withLabel, type Labels } from '../../core/model/labels.ts'
import { moveSample, SampleColumns, type SeriesSet } from '../../core/model/samples.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import type { Budget } from '../budget.ts'
import { firstAfter } from '../kernels/window.ts'
import { stepAt, type Comparison } from './comparison.ts'
import { kindLookup, type DeclaredKind, type DeclaredTypes } from './declared-types.ts'
import { upperBoundsOf, writeCumulativeCounts } from './native-buckets.ts'
import { baselineLevelsMin, scoreMin, scoreOf } from './score.ts'
import { fitsDeclaredCounter, isClock, isCounter, mayBeCounter, mayCountRareEvents } from './series-kinds.ts'

/**
 * What a profile's levels are. `sum`, `count` and `bucket` are the rates of a histogram's or summary's parts; their
 * metric names lack the suffix. `events` are values that are reported despite a low score, because they may count rare
 * events.
 */
export type Measure = 'value' | 'rate' | 'sum' | 'count' | 'bucket' | 'events'
/** If a node before release 0.10 runs the query, it sends no options, and knows neither `bucket` nor `events`. */
export type ProfileOptions = Readonly<{ types: DeclaredTypes; comparesBuckets: boolean }>
export type Presence = 'began' | 'ended' | 'continued'

/** Plain data in columns. Profile i has the `levels` from i · steps on, which are NaN at steps without samples. */
export type Profiles = {
  labels: Labels[]
  measures: Measure[]
  presences: Presence[]
  levels: Float64Array
  /** The number of series with enough samples to be compared, including those that were not kept. */
  compared: number
}

/** A series without a staleness marker has ended once it has missed this many samples, and `missedMsMin` has passed. */
const missedSamplesMin = 3
const missedMsMin = 60_000
/** The squares of larger values would overflow. Some exporters report the largest float for "no limit". */
const magnitudeMax = 1e100
/** The work for each sample and each step of a series, in the units of `budget.tick`. */
const workPerValue = 4

/**
 * Profiles all series of a set, with pauses between them.
 * @param samplesRead a counter in an array of length 1, to which the number of samples read is added.
 */
export function* profileSteps(
  set: SeriesSet,
  comparison: Comparison,
  options: ProfileOptions | undefined,
  samplesRead: Float64Array,
  budget: Budget,
): Steps<Profiles> {
  const profiler = new Profiler(comparison, options, budget)
  const samples = new SampleColumns()
  const buckets = new ReusedBuckets()
  samples.reusedBuckets = buckets
  for (let i = 0; i < set.length; i++) {
    buckets.reset()
    set.read(i, samples)
    const { length } = samples
    samplesRead[0]! += length
    budget.checkSamplesRead(samplesRead[0]!)

    budget.take(length)
    if (length > 0) profiler.add(samples, () => set.labels(i))
    budget.give(length)

    budget.tick(workPerValue * (length + comparison.steps))
    if (budget.takePause()) yield
  }
  return profiler.profiles
}

class Profiler {
  readonly profiles: Profiles = { labels: [], measures: [], presences: [], levels: new Float64Array(0), compared: 0 }
  readonly #comparison: Comparison
  readonly #options: ProfileOptions | undefined
  readonly #declaredKind: (labels: Labels) => DeclaredKind | null
  readonly #budget: Budget
  /** The levels of the current series, and for each the number of samples or the seconds behind it. */
  readonly #levels: Float64Array
  readonly #weights: Float64Array

  constructor(comparison: Comparison, options: ProfileOptions | undefined, budget: Budget) {
    this.#options = options
    this.#declaredKind = kindLookup(options?.types ?? [])
    this.#comparison = comparison
    this.#budget = budget
    this.#levels = budget.stepColumn(comparison.steps)
    this.#weights = budget.stepColumn(comparison.steps)
  }

  /**
   * Profiles one series. Modifies `samples`.
   * @param readLabels is called only if needed, because decoding labels costs more than the rest.
   */
  add(samples: SampleColumns, readLabels: () => Labels): void {
    const presence = detectPresence(samples, this.#comparison)
    removeNonFinite(samples)
    if (presence === null || samples.length === 0) return

    // The number of samples in the baseline.
    const baselineLength = firstAfter(samples.times, 0, samples.length, this.#comparison.startMs)
    const hasBaselineAndRange = baselineLength >= baselineLevelsMin && baselineLength < samples.length
    if (presence !== 'continued' || hasBaselineAndRange) this.profiles.compared++
    if (presence === 'continued' && samples.histograms === null && isConstant(samples)) return

    const labels = readLabels()
    if (hasCountingHistograms(samples)) this.#addNativeHistogram(labels, samples, presence)
    else if (hasFiniteBound(labels)) this.#addBucket(labels, samples, presence)
    else this.#addFloats(labels, samples, presence, baselineLength)
  }

  #addBucket(labels: Labels, samples: SampleColumns, presence: Presence): void {
    const name = metricName(labels)
    if (presence !== 'continued' || !name.endsWith('_bucket')) return
    this.#setRates(samples)
    this.#addProfile(withLabel(labels, metricNameLabel, name.slice(0, -'_bucket'.length)), 'bucket', presence)
  }

  #addFloats(labels: Labels, samples: SampleColumns, presence: Presence, baselineLength: number): void {
    const name = metricName(labels)
    const part = sumOrCountSuffix(name)
    const declared = this.#declaredKind(labels)
    if (part !== null && declared !== 'gauge' && mayBeCounter(samples)) {
      this.#setRates(samples)
      this.#addProfile(withLabel(labels, metricNameLabel, name.slice(0, name.lastIndexOf('_'))), part, presence)
    }

    // Also score a `_sum` or `_count` as a series of its own, because it may be a gauge such as `thread_count`
    const isDeclaredCounter = declared === 'counter' && fitsDeclaredCounter(name, samples)
    const isRate = declared === null ? isCounter(name, samples, baselineLength) : isDeclaredCounter
    if (isRate) this.#setRates(samples)
    else this.#setAverages(samples)

    const score = scoreOf(this.#levels, this.#comparison)
    const standsOut = presence !== 'continued' || (score ?? 0) >= scoreMin
    if (!standsOut) {
      // A node that sends no options does not know the measure `events`
      const knowsEvents = this.#options !== undefined
      const isUntypedValue = declared === null && !isRate && score !== null
      const isEventCount = knowsEvents && isUntypedValue && mayCountRareEvents(name, samples, baselineLength)
      if (!isEventCount) return
    }
    if (isClock(name, samples, baselineLength, isDeclaredCounter)) return

    if (isRate) this.#addProfile(labels, 'rate', presence)
    else this.#addProfile(labels, standsOut ? 'value' : 'events', presence)
  }

  #addNativeHistogram(labels: Labels, samples: SampleColumns, presence: Presence): void {
    // The value of a histogram sample is its sum
    this.#setRates(samples)
    this.#addProfile(labels, 'sum', presence)

    for (let i = 0; i < samples.length; i++) samples.values[i] = samples.histograms![i]!.count
    this.#setRates(samples)
    this.#addProfile(labels, 'count', presence)

    if (this.#options?.comparesBuckets === true && presence === 'continued') this.#addNativeBuckets(labels, samples)
  }

  #addNativeBuckets(labels: Labels, samples: SampleColumns): void {
    const { length } = samples
    const bounds = upperBoundsOf(samples.histograms![length - 1]!)
    const cells = bounds.length * length
    this.#budget.reserveCells(cells, Float64Array.BYTES_PER_ELEMENT)
    // For each bound, a row with the cumulative count at each sample
    const counts = new Float64Array(cells)
    for (let i = 0; i < length; i++) writeCumulativeCounts(samples.histograms![i]!, bounds, counts, i, length)

    for (const [boundIndex, bound] of bounds.entries()) {
      samples.values.set(counts.subarray(boundIndex * length, (boundIndex + 1) * length))
      this.#setRates(samples)
      this.#addProfile(withLabel(labels, 'le', String(bound)), 'bucket', 'continued')
    }
    this.#budget.release(counts.byteLength)
    this.#budget.tick(cells)
  }

  #setAverages({ times, values, length }: SampleColumns): void {
    const levels = this.#levels.fill(0)
    const counts = this.#weights.fill(0)
    for (let i = 0; i < length; i++) {
      const k = stepAt(this.#comparison, times[i]!)
      levels[k]! += values[i]!
      counts[k]!++
    }
    for (let k = 0; k < levels.length; k++) levels[k]! /= counts[k]!
  }

  /** The increase between two samples belongs to the step of the later one. So no scrape interval has to be known. */
  #setRates({ times, values, length }: SampleColumns): void {
    const levels = this.#levels.fill(0)
    const seconds = this.#weights.fill(0)
    for (let i = 1; i < length; i++) {
      const k = stepAt(this.#comparison, times[i]!)
      const isReset = values[i]! < values[i - 1]!
      levels[k]! += isReset ? values[i]! : values[i]! - values[i - 1]!
      seconds[k]! += (times[i]! - times[i - 1]!) / 1000
    }
    for (let k = 0; k < levels.length; k++) levels[k]! /= seconds[k]!
  }

  /** Adds the current `#levels` to the result as a profile. */
  #addProfile(labels: Labels, measure: Measure, presence: Presence): void {
    const { profiles } = this
    const { steps } = this.#comparison
    const base = profiles.labels.length * steps
    if (base === profiles.levels.length) {
      const cells = Math.max(steps, base * 2)
      this.#budget.reserveCells(cells, Float64Array.BYTES_PER_ELEMENT)
      profiles.levels = growTo(profiles.levels, cells)
      this.#budget.release(base * Float64Array.BYTES_PER_ELEMENT)
    }

    this.#budget.take(steps)
    this.#budget.reserve(labelSetBytes(labels))
    profiles.levels.set(this.#levels, base)
    profiles.labels.push(labels)
    profiles.measures.push(measure)
    profiles.presences.push(presence)
  }
}

function sumOrCountSuffix(name: string): 'sum' | 'count' | null {
  if (name.endsWith('_sum')) return 'sum'
  return name.endsWith('_count') ? 'count' : null
}

/** Whether a series is a classic bucket, except for `+Inf`: that one can stand in for a missing `_count`. */
export function hasFiniteBound(labels: Labels): boolean {
  const bound = labelValue(labels, 'le')
  return bound !== '' && bound !== '+Inf'
}

/** Whether the series began, ended or continued in the range; null if it has ended well before the range. */
function detectPresence({ times, bits, length }: SampleColumns, comparison: Comparison): Presence | null {
  const { startMs, endMs, baselineMs, stepMs } = comparison
  const firstMs = times[0]!
  const lastMs = times[length - 1]!
  const intervalMs = length === 1 ? Infinity : (lastMs - firstMs) / (length - 1)

  const silenceMs = Math.max(missedSamplesMin * intervalMs, missedMsMin)
  if (startMs - lastMs > silenceMs) return null

  // A series that began just before the range has no baseline either
  const recentMs = Math.min(baselineLevelsMin * Math.max(stepMs, intervalMs), baselineMs / 2)
  if (firstMs > startMs - recentMs && lastMs > startMs) return 'began'
  const hasEnded = isStaleAt(bits, length - 1) || endMs - lastMs > silenceMs
  return hasEnded ? 'ended' : 'continued'
}

/** Removes staleness markers, NaN, infinities, and huge values that stand for infinity. */
function removeNonFinite(samples: SampleColumns): void {
  let length = 0
  for (let i = 0; i < samples.length; i++)
    if (Math.abs(samples.values[i]!) < magnitudeMax) moveSample(samples, i, length++)
  samples.length = length
}

function isConstant({ values, length }: SampleColumns): boolean {
  for (let i = 1; i < length; i++) if (values[i] !== values[0]) return false
  return true
}

/** Whether all samples are native histograms that accumulate. Gauge histograms are compared by their sums. */
function hasCountingHistograms({ histograms, length }: SampleColumns): boolean {
  if (histograms === null) return false
  for (let i = 0; i < length; i++) {
    const histogram = histograms[i] ?? null
    if (histogram === null || histogram.counterReset === counterReset.gauge) return false
  }
  return true
}
