// Range functions, which make one row of the result from one series. The samples that one step reads are its window.
// Kernels are the loops that compute the floats of all windows of a series at once. If a series has histograms, each
// window with histograms is computed by itself, and the kernel handles the other windows.
//
// A row has a value for each step k, at the index base + k. The window of step k has the floats [lo[k], hi[k]) of the
// `WindowFrame`, and the histograms [histogramLo[k], histogramHi[k]). With the modifiers `anchored` and `smoothed`,
// windows also include the lookback before the range, or on both sides.
//
// The query's Budget counts work (`tick`), memory (`reserve`), and the samples in use (`take`, then `give`).
import { weightedOverTime, type WeightedResult } from '../kernels/weighted.ts'
import { countEvents, extrapolatedGrowth, growthWithStarts, instantGrowth } from '../kernels/counter.ts'
import { extendedGrowth } from '../kernels/extended-growth.ts'
import {
  countOverTime,
  edgeOverTime,
  edgeTime,
  extremeOverTime,
  madOverTime,
  presentOverTime,
  quantileOverTime,
  sumOverTime,
  varianceOverTime,
} from '../kernels/over-time.ts'
import { integralOverTime, isIntegralRule, regressionOverTime, smoothingOverTime } from '../kernels/trend.ts'
import { firstAfter, windowBounds, WindowFrame } from '../kernels/window.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { histogramSize } from '../../core/model/histogram-arithmetic.ts'
import { labelValue, metricName, type Labels } from '../../core/model/labels.ts'
import type { SampleColumns } from '../../core/model/samples.ts'
import type { Annotations } from '../annotations.ts'
import type { Span } from '../ast.ts'
import { executionError, type Budget } from '../budget.ts'
import { functionSignatures, traitsOf } from './signatures.ts'
import { absent, floatSample, histogramSample, type HistogramRow } from '../vector.ts'
import {
  extendedHistogramGrowth,
  histogramGrowth,
  histogramSum,
  type HistogramSeries,
  type AnnotationContext,
} from './range-histograms.ts'
import { mixedEvents, mixedInstantGrowth } from './range-mixed.ts'
import { removeStale, splitHistograms } from './sample-kinds.ts'
import { WindowSharing } from './window-sharing.ts'

/** A range function over a selector or a subquery, as plain data. */
export type RangeCall = Readonly<{
  func: string
  rangeMs: number
  /** Scalar arguments, with a value for each step. */
  params: readonly Float64Array[]
  anchored: boolean
  smoothed: boolean
  lookbackMs: number
  /**
   * Positions for annotations: of the range argument, and of the first other argument or, if there is none, of the
   * range again.
   */
  span: Span
  paramSpan: Span
}>

/**
 * The window of step k ends at firstEndMs + k · stepMs; stepMs is 0 if all windows are the same (`@`). The step itself
 * is at evalStartMs + k · evalStepMs, which `offset` and `@` do not shift.
 */
export type WindowTimes = Readonly<{
  firstEndMs: number
  stepMs: number
  evalStartMs: number
  evalStepMs: number
  steps: number
}>

/** Number of samples handled between two pauses. Sorting so many takes a few milliseconds. */
const samplesPerPart = 1 << 16
/** A histogram counts as this much work, and a float as 1. */
const workPerHistogram = 16

/** Computes the steps [from, to), and writes them to `frame.out` and `frame.present`. */
type Kernel = (frame: WindowFrame, from: number, to: number) => void

/**
 * Functions over windows of floats; the last arguments select a variant of a shared kernel. Those that need more than
 * the samples in the window (rate, resets, changes and others) are in RangeRunner.#kernel.
 */
const kernels: Readonly<Record<string, Kernel>> = {
  // evaluate-call.ts inverts this once it has the rows of all series
  absent_over_time: presentOverTime,
  avg_over_time: (frame, from, to) => sumOverTime(frame, from, to, 'mean'),
  count_over_time: countOverTime,
  deriv: (frame, from, to) => regressionOverTime(frame, from, to, 'slope'),
  double_exponential_smoothing: smoothingOverTime,
  first_over_time: (frame, from, to) => edgeOverTime(frame, from, to, 'first'),
  idelta: (frame, from, to) => instantGrowth(frame, from, to, 'delta'),
  integral: integralOverTime,
  irate: (frame, from, to) => instantGrowth(frame, from, to, 'rate'),
  last_over_time: (frame, from, to) => edgeOverTime(frame, from, to, 'last'),
  mad_over_time: madOverTime,
  max_over_time: (frame, from, to) => extremeOverTime(frame, from, to, 'max', 'value'),
  min_over_time: (frame, from, to) => extremeOverTime(frame, from, to, 'min', 'value'),
  predict_linear: (frame, from, to) => regressionOverTime(frame, from, to, 'prediction'),
  present_over_time: presentOverTime,
  stddev_over_time: (frame, from, to) => varianceOverTime(frame, from, to, 'deviation'),
  stdvar_over_time: (frame, from, to) => varianceOverTime(frame, from, to, 'variance'),
  sum_over_time: (frame, from, to) => sumOverTime(frame, from, to, 'sum'),
  ts_of_first_over_time: (frame, from, to) => edgeTime(frame, from, to, 'first'),
  ts_of_last_over_time: (frame, from, to) => edgeTime(frame, from, to, 'last'),
  ts_of_max_over_time: (frame, from, to) => extremeOverTime(frame, from, to, 'max', 'time'),
  ts_of_min_over_time: (frame, from, to) => extremeOverTime(frame, from, to, 'min', 'time'),
}

/** Functions that need `#weights`, because they depend on the number of samples behind each point. */
const weightedResults: Readonly<Record<string, WeightedResult>> = {
  avg_over_time: 'mean',
  count_over_time: 'count',
  sum_over_time: 'sum',
}

/** Lists the functions that accept a modifier, for an error message. */
function functionsWith(modifier: 'anchored' | 'smoothed'): string {
  const accepting = [...functionSignatures.values()].filter((signature) => signature[modifier] === true)
  return accepting.map(({ name }) => name).join(', ')
}

/** Evaluates a range function for many series. Reuses its memory from series to series. */
export class RangeRunner {
  readonly #call: RangeCall
  readonly #times: WindowTimes
  readonly #annotations: Annotations
  readonly #budget: Budget
  readonly #usesStartTimes: boolean
  readonly #hasTypeLabels: boolean
  readonly #frame = new WindowFrame()
  /** This and `#perSecond` matter only for rate, increase and delta, which share their kernels. */
  readonly #isCounter: boolean
  readonly #perSecond: boolean
  /** Whether the kernel reads each window anew, which may take so long that it needs pauses. */
  readonly #readsWindowsAgain: boolean
  readonly #floatsOnly: boolean
  #histogramLo = new Uint32Array(0)
  #histogramHi = new Uint32Array(0)
  /** Prefix sums of the sizes of the series' histograms. */
  #sizePrefixSums = new Float64Array(0)
  /** The two columns that `stats` returns. */
  readonly #samples: Float64Array
  readonly #read: Float64Array
  /** Lets a series reuse the windows of the previous one, if both have the same times. */
  readonly #sharing: WindowSharing
  /** The number of floats in the largest of the current windows, and in all of them together. */
  #largestWindow = 0
  #samplesInWindows = 0
  /** The number of series that have reused the current windows (window-sharing.ts), and are not in the statistics. */
  #uncountedSeries = 0
  /** Whether `#warnOfInvalidParams` may have something to warn of. */
  #hasInvalidParams = false
  /** For a series whose points are means of several samples, the number of samples in each; otherwise null. */
  #weights: Float64Array | null = null
  /** The last metric name that `#noteNonCounter` need not check again. */
  #checkedName: string | null = null

  constructor(
    call: RangeCall,
    times: WindowTimes,
    options: Readonly<{ useStartTimestamps: boolean; typeAndUnitLabels: boolean }>,
    annotations: Annotations,
    budget: Budget,
  ) {
    const { func } = call
    const traits = traitsOf(func)
    if (call.anchored && traits.anchored !== true)
      throw executionError(`anchored modifier can only be used with: ${functionsWith('anchored')} - not with ${func}`)
    if (call.smoothed && traits.smoothed !== true)
      throw executionError(`smoothed modifier can only be used with: ${functionsWith('smoothed')} - not with ${func}`)

    this.#call = call
    this.#times = times
    this.#annotations = annotations
    this.#budget = budget
    this.#usesStartTimes = options.useStartTimestamps && traits.usesStartTimes === true
    this.#hasTypeLabels = options.typeAndUnitLabels
    this.#isCounter = func !== 'delta'
    this.#perSecond = func === 'rate'
    this.#readsWindowsAgain = traits.readsWindowsAgain === true
    this.#floatsOnly = traits.floatsOnly === true

    const frame = this.#frame
    // The memory of the frame's `lo`, `hi` and `factors`
    budget.reserve(times.steps * (2 * Uint32Array.BYTES_PER_ELEMENT + Float64Array.BYTES_PER_ELEMENT))
    frame.setSteps(times.steps)
    frame.firstEndMs = times.firstEndMs
    frame.stepMs = times.stepMs
    frame.rangeMs = call.rangeMs
    frame.evalStartMs = times.evalStartMs
    frame.evalStepMs = times.evalStepMs
    frame.params = call.params
    this.#samples = budget.stepColumn(times.steps)
    this.#read = budget.stepColumn(times.steps)
    this.#sharing = new WindowSharing(times.steps)

    if (func === 'quantile_over_time') this.#hasInvalidParams = !call.params[0]!.every(isValidQuantile)
    else if (func === 'integral' && call.params.length > 0)
      this.#hasInvalidParams = !call.params[0]!.every(isIntegralRule)
  }

  /**
   * Evaluates one series, and writes values[base …] and presence[base …]. Changes `columns`, from which it removes
   * staleness markers.
   * @returns the histograms of the row, or null if there are none.
   */
  run(
    columns: SampleColumns,
    labels: Labels,
    values: Float64Array,
    presence: Uint8Array,
    base: number,
  ): HistogramRow | null {
    const frame = this.#frame
    frame.out = values
    frame.present = presence
    frame.base = base

    const histograms = columns.histograms === null ? null : splitHistograms(columns)
    const length = removeStale(columns)
    frame.setSamples(columns.times, columns.values, length)
    frame.startTimes = this.#usesStartTimes ? columns.startTimes : null
    frame.omittedChanges = columns.omittedChanges
    this.#weights = columns.weights

    // Histograms and anchored ranges change the windows while they are evaluated, and start times need another kernel
    const mayShare = histograms === null && !this.#call.anchored && frame.startTimes === null && columns.omitted === 0
    frame.repeatsWindows = mayShare && this.#sharing.fits(frame.times, length)
    if (frame.repeatsWindows) this.#uncountedSeries++
    else {
      this.#countRepeats()
      frame.omitted = columns.omitted
      this.#findWindows(frame.times, length, frame.lo, frame.hi)
      if (histograms === null) this.#countFloats()
      if (mayShare) this.#sharing.remember(frame.times, length)
      else this.#sharing.forget()
    }

    this.#budget.tick(length + this.#times.steps)
    const row = histograms === null ? this.#runFloats(labels) : this.#runMixed(histograms, labels)
    this.#noteNonCounter(labels, presence, base)
    return row
  }

  /**
   * The statistics of all series so far. `samples`: for each step, the number of samples in its windows, where
   * histograms count by their size. `read`: the same without those that the previous step had too.
   */
  stats(): Readonly<{ samples: Float64Array; read: Float64Array }> {
    this.#countRepeats()
    return { samples: this.#samples, read: this.#read }
  }

  /** Adds the series that have reused the current windows to the statistics. */
  #countRepeats(): void {
    if (this.#uncountedSeries > 0) this.#countFloats(this.#uncountedSeries)
    this.#uncountedSeries = 0
  }

  /** Fills `lo` and `hi` with the bounds of each step's window in `times`. */
  #findWindows(times: Float64Array, length: number, lo: Uint32Array, hi: Uint32Array): void {
    const { anchored, smoothed, lookbackMs, rangeMs } = this.#call
    const { firstEndMs, stepMs, steps } = this.#times
    const afterMs = smoothed ? lookbackMs : 0
    const beforeMs = anchored || smoothed ? lookbackMs : 0
    const firstWindowEndMs = firstEndMs + afterMs
    const widthMs = rangeMs + beforeMs + afterMs
    if (stepMs > 0 || steps === 1) return windowBounds(times, length, firstWindowEndMs, stepMs, widthMs, steps, lo, hi)

    // With `@`, all steps have the same window, so it is searched only once
    const searchedSteps = 1
    windowBounds(times, length, firstWindowEndMs, stepMs, widthMs, searchedSteps, lo, hi)
    lo.fill(lo[0]!, 0, steps)
    hi.fill(hi[0]!, 0, steps)
  }

  /** Measures the current windows, and adds their samples to the statistics for this number of series. */
  #countFloats(seriesCount = 1): void {
    // `omitted` is the number of samples that the storage has only counted instead of returning them.
    const { steps, lo, hi, omitted } = this.#frame
    const samples = this.#samples
    const read = this.#read
    let largestWindow = 0
    let samplesInWindows = 0
    let previousEnd = 0
    for (let k = 0; k < steps; k++) {
      const begin = lo[k]!
      const end = hi[k]!
      const count = end - begin + omitted
      samples[k]! += count * seriesCount
      read[k]! += (end - Math.max(begin, previousEnd) + omitted) * seriesCount
      previousEnd = end
      samplesInWindows += count
      if (count > largestWindow) largestWindow = count
    }
    this.#largestWindow = largestWindow
    this.#samplesInWindows = samplesInWindows
  }

  /** Evaluates a series that has only floats. Returns null, because its row has no histograms. */
  #runFloats(labels: Labels): null {
    const { lo, hi } = this.#frame
    const largestWindow = this.#largestWindow
    if (largestWindow === 0) return null
    if (this.#call.func === 'double_exponential_smoothing')
      checkSmoothingFactors(this.#call.params, (k) => hi[k]! > lo[k]!)
    this.#budget.take(largestWindow)
    this.#runKernels(this.#samplesInWindows, labels)
    this.#budget.give(largestWindow)
    return null
  }

  /**
   * Runs the kernel for all steps. Long work is divided into parts, so that the budget is checked in between.
   * @param samplesInWindows the sum of the numbers of samples in all windows.
   */
  #runKernels(samplesInWindows: number, labels: Labels): void {
    const { steps } = this.#frame
    if (this.#hasInvalidParams) this.#warnOfInvalidParams()
    if (!this.#readsWindowsAgain || samplesInWindows < samplesPerPart) {
      this.#kernel(0, steps, labels)
      this.#budget.tick(samplesInWindows)
      return
    }

    const parts = Math.ceil(samplesInWindows / samplesPerPart)
    const stepsPerPart = Math.max(1, Math.floor(steps / parts))
    for (let from = 0; from < steps; from += stepsPerPart) {
      this.#kernel(from, Math.min(steps, from + stepsPerPart), labels)
      this.#budget.tick(samplesPerPart)
    }
  }

  #kernel(from: number, to: number, labels: Labels): void {
    const frame = this.#frame
    const { func, anchored, smoothed } = this.#call
    switch (func) {
      case 'rate':
      case 'increase':
      case 'delta':
        if (anchored || smoothed) {
          extendedGrowth(
            frame,
            from,
            to,
            smoothed,
            this.#isCounter,
            this.#perSecond,
            this.#times.firstEndMs,
            this.#call.lookbackMs,
          )
        } else if (frame.startTimes !== null && this.#isCounter) {
          // An overlap is a window in which a start time precedes the previous sample. The warning counts them
          const overlaps = growthWithStarts(frame, from, to, this.#perSecond)
          for (let i = 0; i < overlaps; i++) this.#annotations.startOverlap(metricName(labels), this.#call.span)
        } else extrapolatedGrowth(frame, from, to, this.#isCounter, this.#perSecond)
        return
      case 'resets':
      case 'changes':
        if (anchored) this.#anchorWindows(from, to)
        return countEvents(frame, from, to, func === 'resets')
      case 'quantile_over_time':
        // The cost depends on how much consecutive windows differ, so this kernel divides its work itself
        for (let next = from; next < to;) {
          next = quantileOverTime(frame, next, to, samplesPerPart)
          if (next < to) this.#budget.poll()
        }
        return
      default: {
        const weighted = this.#weights === null ? undefined : weightedResults[func]
        if (weighted !== undefined) weightedOverTime(frame, this.#weights!, from, to, weighted)
        else kernels[func]!(frame, from, to)
      }
    }
  }

  /**
   * For resets and changes of an anchored range: makes each window begin with the last sample at or before the range's
   * start. A range without samples of its own has no result, so its window is emptied.
   */
  #anchorWindows(from: number, to: number): void {
    const { times, lo, hi } = this.#frame
    const { rangeMs } = this.#call
    for (let k = from; k < to; k++) {
      const startMs = this.#times.firstEndMs + k * this.#times.stepMs - rangeMs
      const firstInRange = firstAfter(times, lo[k]!, hi[k]!, startMs)
      if (firstInRange === hi[k]) lo[k] = hi[k]!
      else lo[k] = Math.max(lo[k]!, firstInRange - 1)
    }
  }

  /** Warns of quantiles and integration rules that are out of range, at steps with samples. */
  #warnOfInvalidParams(): void {
    const { lo, hi, steps } = this.#frame
    const { func, params, paramSpan } = this.#call
    for (let k = 0; k < steps; k++) {
      if (hi[k] === lo[k]) continue
      const param = params[0]![k]!
      if (func === 'integral') {
        if (!isIntegralRule(param)) this.#annotations.invalidIntegralRule(param, paramSpan)
      } else if (!isValidQuantile(param)) this.#annotations.invalidQuantile(param, paramSpan)
    }
  }

  /**
   * Evaluates a series with histograms: first each window that has some, then the other windows by the float kernel.
   */
  #runMixed(series: HistogramSeries, labels: Labels): HistogramRow | null {
    const { func, span, rangeMs, anchored, smoothed } = this.#call
    const { firstEndMs, stepMs, steps } = this.#times
    const frame = this.#frame
    const { lo, hi, present, base, out } = frame
    if (this.#histogramLo.length < steps) {
      this.#histogramLo = new Uint32Array(steps)
      this.#histogramHi = new Uint32Array(steps)
    }
    if (!this.#usesStartTimes) series.starts = null
    const histogramLo = this.#histogramLo
    const histogramHi = this.#histogramHi
    this.#findWindows(series.times, series.length, histogramLo, histogramHi)
    this.#countMixed(series)
    if (func === 'double_exponential_smoothing')
      checkSmoothingFactors(this.#call.params, (k) => hi[k]! > lo[k]! || histogramHi[k]! > histogramLo[k]!)

    const context: AnnotationContext = { annotations: this.#annotations, name: metricName(labels), span }
    let row: HistogramRow | null = null
    const ignoresHistograms = this.#floatsOnly
    for (let k = 0; k < steps; k++) {
      const begin = histogramLo[k]!
      const end = histogramHi[k]!
      if (begin === end) continue
      const floatCount = hi[k]! - lo[k]!
      this.#budget.tick((end - begin) * workPerHistogram + floatCount)
      if (ignoresHistograms) {
        if (floatCount > 0) this.#annotations.ignoredInMixedRange(context.name, span)
        continue
      }

      const endMs = firstEndMs + k * stepMs
      let result: Histogram | null = null
      switch (func) {
        case 'rate':
        case 'increase':
        case 'delta':
          if (floatCount > 0) this.#annotations.mixedFloatsHistograms(context.name, span)
          else if (anchored || smoothed)
            result = extendedHistogramGrowth(
              series,
              begin,
              end,
              endMs - rangeMs,
              endMs,
              smoothed,
              this.#isCounter,
              this.#perSecond,
              context,
            )
          else result = histogramGrowth(series, begin, end, endMs, rangeMs, this.#isCounter, this.#perSecond, context)
          break
        case 'sum_over_time':
        case 'avg_over_time':
          if (floatCount > 0) this.#annotations.mixedFloatsHistograms(context.name, span)
          else result = histogramSum(series, begin, end, func === 'avg_over_time', context)
          break
        case 'irate':
        case 'idelta':
          result = mixedInstantGrowth(
            { frame, step: k, series, histogramBegin: begin, histogramEnd: end },
            func === 'irate',
            context,
          )
          break
        case 'first_over_time':
          // If the wanted sample is a float, the window is left to the kernel
          if (floatCount > 0 && frame.times[lo[k]!]! < series.times[begin]!) continue
          result = series.histograms[begin]!
          break
        case 'last_over_time':
          if (floatCount > 0 && frame.times[hi[k]! - 1]! > series.times[end - 1]!) continue
          result = series.histograms[end - 1]!
          break
        default:
          this.#writeMixedFloatResult(series, begin, end, k)
      }
      lo[k] = hi[k]! // this window has its result, so it is empty for the kernel
      if (result === null) continue
      row ??= []
      row[k] = result
      present[base + k] = histogramSample
      out[base + k] = 0
    }

    let samplesInWindows = 0
    for (let k = 0; k < steps; k++) samplesInWindows += hi[k]! - lo[k]!
    this.#runKernels(samplesInWindows, labels)
    return row
  }

  /** Writes the result of a function that gives a float for window `k`, which has the histograms [begin, end). */
  #writeMixedFloatResult(series: HistogramSeries, begin: number, end: number, k: number): void {
    const { func } = this.#call
    const { lo, hi, out, present, base, times } = this.#frame
    const cell = base + k
    const floatCount = hi[k]! - lo[k]!
    present[cell] = floatSample
    if (func === 'count_over_time') out[cell] = floatCount + end - begin
    else if (func === 'present_over_time' || func === 'absent_over_time') out[cell] = 1
    else if (func === 'ts_of_first_over_time')
      out[cell] = Math.min(series.times[begin]!, floatCount > 0 ? times[lo[k]!]! : Infinity) / 1000
    else if (func === 'ts_of_last_over_time')
      out[cell] = Math.max(series.times[end - 1]!, floatCount > 0 ? times[hi[k]! - 1]! : -Infinity) / 1000
    else if (func === 'resets' || func === 'changes') {
      const anchorMs = this.#call.anchored ? this.#times.firstEndMs + k * this.#times.stepMs - this.#call.rangeMs : null
      const window = { frame: this.#frame, step: k, series, histogramBegin: begin, histogramEnd: end }
      const count = mixedEvents(window, func === 'resets', anchorMs)
      if (count === null) present[cell] = absent
      else out[cell] = count
    } else throw new Error(`BUG: no function ${func} for ranges with histograms`)
  }

  /** Adds a series with histograms to the statistics, and checks its largest window against the limit of samples. */
  #countMixed(series: HistogramSeries): void {
    const { lo, hi, steps } = this.#frame
    if (this.#sizePrefixSums.length <= series.length) this.#sizePrefixSums = new Float64Array(series.length * 2 + 2)
    const sizes = this.#sizePrefixSums
    for (let i = 0; i < series.length; i++) sizes[i + 1] = sizes[i]! + histogramSize(series.histograms[i]!)

    let largestWindow = 0
    let previousFloatEnd = 0
    let previousHistogramEnd = 0
    for (let k = 0; k < steps; k++) {
      const histogramBegin = this.#histogramLo[k]!
      const histogramEnd = this.#histogramHi[k]!
      const count = hi[k]! - lo[k]! + sizes[histogramEnd]! - sizes[histogramBegin]!
      this.#samples[k]! += count
      if (count > largestWindow) largestWindow = count

      // Only samples that the previous window did not have count as read
      const newFloats = hi[k]! - Math.max(lo[k]!, previousFloatEnd)
      const firstNewHistogram = Math.max(histogramBegin, previousHistogramEnd)
      this.#read[k]! += newFloats + sizes[histogramEnd]! - sizes[firstNewHistogram]!
      previousFloatEnd = hi[k]!
      previousHistogramEnd = histogramEnd
    }

    this.#budget.take(largestWindow)
    this.#budget.give(largestWindow)
  }

  /** Adds an info if rate or increase is used for a metric whose name does not look like a counter's. */
  #noteNonCounter(labels: Labels, presence: Uint8Array, base: number): void {
    const { func, span } = this.#call
    if (func !== 'rate' && func !== 'increase') return
    const name = metricName(labels)
    if (name === this.#checkedName || name === '') return

    if (this.#hasTypeLabels) {
      const type = labelValue(labels, '__type__')
      if (type === 'counter' || type === 'histogram' || !hasFloat(presence, base, this.#times.steps)) return
      this.#annotations.possibleNonCounterType(name, type, span)
    } else if (hasCounterSuffix(name)) this.#checkedName = name
    else if (hasFloat(presence, base, this.#times.steps)) {
      this.#annotations.possibleNonCounter(name, span)
      this.#checkedName = name // one info for each name is enough
    }
  }
}

function isValidQuantile(phi: number): boolean {
  return phi >= 0 && phi <= 1
}

/** Whether `rate` and `increase` take a metric for a counter by its name. */
export function hasCounterSuffix(name: string): boolean {
  return /_(?:total|sum|count|bucket)$/.test(name)
}

function hasFloat(presence: Uint8Array, base: number, steps: number): boolean {
  for (let i = base; i < base + steps; i++) if (presence[i] === floatSample) return true
  return false
}

/** The scalar arguments of double_exponential_smoothing, in their order, as error messages name them. */
const smoothingFactors = [
  { name: 'smoothing', symbol: 'sf' },
  { name: 'trend', symbol: 'tf' },
]

/** Checks these factors at the steps that have samples, even if those are histograms, which the function ignores. */
function checkSmoothingFactors(params: readonly Float64Array[], hasSamples: (step: number) => boolean): void {
  for (let k = 0; k < params[0]!.length; k++) {
    if (!hasSamples(k)) continue
    for (let i = 0; i < smoothingFactors.length; i++) {
      const factor = params[i]![k]!
      if (factor <= 0 || factor >= 1) {
        const { name, symbol } = smoothingFactors[i]!
        throw executionError(`invalid ${name} factor. Expected: 0 < ${symbol} < 1, got: ${factor.toFixed(6)}`)
      }
    }
  }
}
