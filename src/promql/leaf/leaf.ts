// Leaves of a plan: the work that is done next to the data. A leaf and its result are plain data, and may be sent to
// other threads.
//
//   selector → lookback | range function | raw samples      per series, decoded once
//            → operators with scalars, and functions
//            → rows of a vector | partial aggregate
//
// A vector has a row for each series, and a row has a cell for each step; `base` is the index of a row's first cell.
// Probes are a few of the selected series, which are evaluated to estimate the whole result. The query's Budget counts
// work (`tick`), memory (`reserve`, `release`) and samples (`take`, `give`).
import type { SampleColumns, SeriesSource, StepWindows, SummaryKind } from '../../core/model/samples.ts'
import { returnColumns, takeColumns } from '../../core/model/samples.ts'
import { firstAfter, newestSamples } from '../kernels/window.ts'
import { ReusedBuckets, unpoolAll } from '../../core/model/bucket-pool.ts'
import type { Histogram } from '../../core/model/histogram.ts'
import { histogramSize, withCounterReset, usesCustomBuckets } from '../../core/model/histogram-arithmetic.ts'
import { counterReset } from '../../core/model/histogram.ts'
import { metricName, type Labels } from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { isStaleAt } from '../../core/model/staleness.ts'
import { firstAtOrBeyond, interpolated } from '../kernels/counter.ts'
import { Accumulator, Grouping, type AccumulatedOp } from '../aggregation.ts'
import { Annotations } from '../annotations.ts'
import type { PromqlFeatures, Span } from '../ast.ts'
import { Budget, executionError } from '../budget.ts'
import type { Comparison } from '../changes/comparison.ts'
import { profileSteps, type ProfileOptions } from '../changes/profiles.ts'
import { interpolatedHistogram } from '../functions/range-histograms.ts'
import { removeStale, splitHistograms } from '../functions/sample-kinds.ts'
import { RangeRunner, type RangeCall, type WindowTimes } from '../functions/range.ts'
import { traitsOf } from '../functions/signatures.ts'
import { stripBuckets } from '../histogram-stats.ts'
import { isSequential, withNativeAsClassic } from '../native-as-classic.ts'
import { finishSteps, type Steps } from '../../core/base/steps.ts'
import { keepExtremes } from '../ranking.ts'
import {
  cellBytes,
  floatSample,
  hasTypeOrUnit,
  histogramSample,
  nextRow,
  pushRow,
  rowHasSamples,
  startVector,
  type HistogramRow,
  type Vector,
} from '../vector.ts'
import { labelSetBytes } from '../../core/base/query-memory/estimate.ts'
import { histogramRowBytes, rawSeriesBytes } from '../memory.ts'
import { estimateSteps, type ProbeRunner } from './estimate.ts'
import type { LeafResult, LeafStats, RawSeries } from './leaf-result.ts'
import { removesName, rowChangeOf, type RowChange, type RowOperation } from './row-operations.ts'
import { SparsityCheck } from './sparsity.ts'
import { surveySteps } from './survey.ts'

export type { LeafResult, LeafStats, RawSeries }

/** Evaluation times: startMs + k · stepMs for k = 0 … steps − 1. */
export type Grid = Readonly<{ startMs: number; stepMs: number; steps: number }>

/**
 * How the value of a step is made from samples: the newest value within the lookback, its time or start time in
 * seconds, or an interpolated value. `info`: the time, but histograms stay, so that info() can refuse them.
 */
export type LookbackMode = 'value' | 'time' | 'startTime' | 'smoothed' | 'info'

export type Leaf = Readonly<{
  matchers: readonly Matcher[]
  /** Closed range of the samples to read, in ms. */
  startMs: number
  endMs: number
  grid: Grid
  /** The steps look at t − shiftMs (offset), or all at fixedMs (`@`, with the offset already subtracted). */
  shiftMs: number
  fixedMs: number | null
  lookbackMs: number
  work: Readonly<{ kind: 'lookback'; mode: LookbackMode }> | Readonly<{ kind: 'range'; call: RangeCall }> | RawWork
  /** What is done with each series after `work`. */
  operations?: readonly RowOperation[]
  /** Whether the result has a row for each series. It may have `aggregates` of the series as well, or only these. */
  wantsVector: boolean
  aggregates: readonly LeafAggregate[]
  /** Only count and sum of histograms are needed. Their buckets are removed once counter resets have been found. */
  statsOnly: boolean
  features: PromqlFeatures
  /** Whether all series have the same metric name. */
  sameName: boolean
  /** Number of selectors in the query that share this leaf, because they are equal. */
  selectors: number
  /**
   * For estimates of a query's cost: the number of series that are read; the others are assumed to cost the same. 0:
   * reads all series.
   */
  sampledMax: number
  /** If a source has more series than this, the result has only their number. */
  countsAbove?: number
  /**
   * `stop`: if most cells are empty, the leaf returns only the sparsity (sparsity.ts), so that the query can be divided
   * into slices of time. `sliced`: the leaf belongs to such a slice, in which most series may have no samples.
   */
  sparse?: 'stop' | 'sliced'
  /** Whether the result has only `cells`, an estimate of its size (survey.ts). */
  isSurvey?: boolean
  /** Whether the storage adds `coverage` to the result, which shows the steps that may lack samples (windows.ts). */
  notesCoverage?: boolean
  /** Makes a raw leaf return `profiles`, for "what changed". Nodes before 0.9 ignore it, and return the samples. */
  comparison?: Comparison
  /** Goes with `comparison`. Nodes before 0.10 ignore it. */
  profileOptions?: ProfileOptions
  /** Position of the selector in the query. */
  span: Span
}>
/** A bare range selector such as `x[5m]`, whose samples are the result. */
export type RawWork = Readonly<{ kind: 'raw'; rangeMs: number; anchored: boolean; smoothed: boolean }>
export type LeafAggregate = Readonly<{
  op: AccumulatedOp | 'topk' | 'bottomk'
  grouping: readonly string[]
  without: boolean
  /** k of topk and bottomk. */
  k: number
  /** Positions in the query: of the aggregated expression, and of the whole aggregation. */
  exprSpan: Span
  span: Span
}>

/** Runs a leaf over the series of one source, such as a shard. Throws the errors of Budget, and PROMQL_EXECUTION. */
export function runLeaf(leaf: Leaf, source: SeriesSource, budget: Budget): LeafResult {
  return finishSteps(leafSteps(leaf, source, budget))
}

/**
 * Like runLeaf, with pauses between series.
 * @param isOnlySource whether no results of other sources will be merged with this one.
 */
export function* leafSteps(
  leaf: Leaf,
  source: SeriesSource,
  budget: Budget,
  { isOnlySource = false } = {},
): Steps<LeafResult> {
  budget.poll()
  const annotations = new Annotations()
  const { steps } = leaf.grid
  const stats: LeafStats = { samples: budget.stepColumn(steps), read: budget.stepColumn(steps), peak: 0, series: 0 }
  const result: LeafResult = { vector: null, parts: [], kept: [], raw: null, annotations: annotations.entries, stats }

  // Select the series
  const { matchers, startMs, endMs, work } = leaf
  const isClassic = leaf.features.nativeAsClassic === true
  const hints = selectHintsOf(leaf, isClassic)
  const from = isClassic ? withNativeAsClassic(source, budget) : source
  const tick = (work: number, mayPause: boolean): void => budget.tick(work, mayPause)
  let setBytes = 0
  const reserve = (bytes: number): void => {
    budget.reserve(bytes)
    setBytes += bytes
  }
  const set = from.select({ matchers, startMs, endMs, ...hints, tick, reserve })

  const columns = takeColumns()
  const close = (): LeafResult => {
    returnColumns(columns)
    set.close?.()
    budget.release(setBytes)
    return result
  }

  const samplesBefore = budget.current
  const finish = (): LeafResult => {
    stats.peak = budget.peak
    budget.give(budget.current - samplesBefore)
    return close()
  }
  stats.series = set.length
  budget.checkSeries(set.length)
  if (leaf.isSurvey === true) {
    const shape = { steps, aggregates: keepsRows(leaf) ? null : leaf.aggregates }
    result.cells = yield* surveySteps(set, shape, probeRunner(leaf, budget), budget)
    return close()
  }
  if (set.length > (leaf.countsAbove ?? Infinity)) return close()
  // The last bits of a mean depend on the order of its series. Only their order of creation is the same in every range
  if (set.length > 0 && set.isInCreationOrder !== true && leaf.aggregates.some(({ op }) => op === 'avg'))
    annotations.dependsOnRange(leaf.span)

  // Estimate a large result before building it: it may be sparse, or need more memory
  const seriesToRead = leaf.sampledMax > 0 ? Math.min(leaf.sampledMax, set.length) : set.length
  reserve(set.length * selectedSeriesBytes)
  if (leaf.comparison !== undefined) {
    result.profiles = [yield* profileSteps(set, leaf.comparison, leaf.profileOptions, stats.read, budget)]
    stats.samples.set(stats.read)
    return finish()
  }

  // Probes skip series, which a sequential set does not allow
  const isEstimated = seriesToRead === set.length && mayBeLarge(leaf, seriesToRead) && !isSequential(set)
  const estimate = isEstimated ? yield* estimateSteps(set, probeRunner(leaf, budget)) : null
  const stopAsSparse = (sparsity: number): LeafResult => {
    budget.give(budget.current - samplesBefore)
    return { ...close(), sparsity }
  }
  if (estimate !== null) {
    if (leaf.sparse === 'stop' && estimate.sparsity !== null) return stopAsSparse(estimate.sparsity)
    budget.expect(estimate.bytes)
  }

  if (work.kind === 'raw') {
    result.raw = yield* rawSteps(leaf, work, set, seriesToRead, columns, stats, budget)
  } else {
    const rows = new LeafRows(leaf, seriesToRead, estimate?.rows ?? null, annotations, stats, budget)
    // Each series decodes its histograms into the same memory
    const buckets = (columns.reusedBuckets = new ReusedBuckets())
    // Series are later sorted by their creation times, unless one source has them all and returns them in that order
    const isInOrder = isOnlySource && (!hints.inAnyOrder || set.isInCreationOrder === true)
    for (let i = 0; i < seriesToRead; i++) {
      buckets.reset()
      set.read(i, columns)
      if (columns.length > 0) rows.add(set.labels(i), columns, isInOrder ? null : (set.createdUs?.(i) ?? null))
      else budget.tick(16)
      const sparsity = leaf.sparse === 'stop' ? rows.sparsity() : null
      if (sparsity !== null) return stopAsSparse(sparsity)
      if (hints.windows !== null) budget.tick(steps * workOfWindow)
      if (budget.takePause()) yield
    }
    rows.finish(result)
  }

  // A cost estimate extrapolates from the series that were read
  if (seriesToRead < set.length) for (let k = 0; k < steps; k++) result.stats.read[k]! *= set.length / seriesToRead
  return finish()
}

/**
 * Hints that let a source skip the samples and labels that the leaf does not need.
 * @param isClassic whether native histograms are shown as classic ones.
 */
function selectHintsOf(leaf: Leaf, isClassic: boolean) {
  const { work } = leaf
  const { steps } = leaf.grid
  const newestOnly = work.kind === 'lookback' && work.mode !== 'smoothed' && (steps === 1 || leaf.fixedMs !== null)
  const inAnyOrder = work.kind !== 'raw' && !keepsRows(leaf)
  const names = inAnyOrder ? neededLabels(leaf) : null
  const countsOnly = work.kind === 'range' && steps === 1 && !isClassic && countingFunctions.has(work.call.func)
  const summary = isClassic ? null : summaryKindOf(leaf)
  // Conversion to classic histograms and `statsOnly` need earlier samples, which may lie between the windows
  const windows = isClassic || leaf.statsOnly ? null : separateWindows(leaf)
  return { newestOnly, countsOnly, summary, windows, inAnyOrder, names }
}

/** Memory of the lists that a selector makes of its series. */
const selectedSeriesBytes = 32
/** Smaller results are not worth an estimate. */
const estimatedBytesMin = 8 << 20

function mayBeLarge(leaf: Leaf, series: number): boolean {
  return (
    leaf.work.kind === 'raw' || (keepsRows(leaf) && series * (leaf.grid.steps * cellBytes + 256) > estimatedBytesMin)
  )
}

/** Returns a function that evaluates probes into rows, without the leaf's aggregations. */
function probeRunner(leaf: Leaf, budget: Budget): ProbeRunner {
  // The set already has classic histograms in place of native ones. The probes must not count for the query's
  // statistics and limits
  const features = { ...leaf.features, nativeAsClassic: false }
  const rowsOnly = { ...leaf, wantsVector: true, aggregates: [], isSurvey: false, countsAbove: Infinity, features }
  const pause = (): boolean => (budget.poll(), budget.takePause())
  return (probes) => leafSteps(rowsOnly, { select: () => probes }, new Budget({ samplesMax: Infinity, pause }))
}

/** Functions whose result depends only on the number of samples. */
const countingFunctions: ReadonlySet<string> = new Set(['count_over_time', 'present_over_time'])

/**
 * Functions that give the same bits from a summary of a window: its first and last sample, and either those around
 * counter resets or the extremes. Those that only count could use either kind, but gauges have only `extremes`.
 */
const summaryKinds: Readonly<Record<string, SummaryKind>> = {
  rate: 'resets',
  increase: 'resets',
  resets: 'resets',
  absent_over_time: 'extremes',
  changes: 'extremes',
  count_over_time: 'extremes',
  delta: 'extremes',
  last_over_time: 'extremes',
  max_over_time: 'extremes',
  min_over_time: 'extremes',
  present_over_time: 'extremes',
}

/** Null unless the leaf reads exactly one window. */
function summaryKindOf({ work, grid, startMs, endMs }: Leaf): SummaryKind | null {
  if (work.kind !== 'range' || grid.steps !== 1) return null
  const { func, rangeMs, anchored, smoothed } = work.call
  return anchored || smoothed || endMs - startMs >= rangeMs ? null : (summaryKinds[func] ?? null)
}

/**
 * The times of the steps after `offset` and `@`: that of the first step, and the distance between steps (0 for `@`).
 */
function readTimesOf(leaf: Leaf): { firstMs: number; stepMs: number } {
  return leaf.fixedMs === null
    ? { firstMs: leaf.grid.startMs - leaf.shiftMs, stepMs: leaf.grid.stepMs }
    : { firstMs: leaf.fixedMs, stepMs: 0 }
}

/** The windows of a leaf's steps if there is time between them that no step looks at; otherwise null. */
function separateWindows(leaf: Leaf): StepWindows | null {
  const { work, grid, lookbackMs } = leaf
  if (work.kind === 'raw' || grid.steps === 1) return null
  // These modifiers also look at samples around the window
  if (work.kind === 'range' ? work.call.anchored || work.call.smoothed : work.mode === 'smoothed') return null
  const { firstMs, stepMs } = readTimesOf(leaf)
  const widthMs = work.kind === 'range' ? work.call.rangeMs : lookbackMs
  return widthMs < stepMs ? { firstEndMs: firstMs, stepMs, widthMs } : null
}

/** To reach a window, a source decodes about this many samples that it does not return. */
const workOfWindow = 32

/** Initial size of a vector whose size has not been estimated. It is large, because growing copies the vector. */
const cellsAtFirst = 1 << 20

/** Makes rows from series, and groups from rows if the leaf aggregates. */
class LeafRows {
  readonly #leaf: Leaf
  readonly #annotations: Annotations
  readonly #stats: LeafStats
  readonly #budget: Budget
  readonly #vector: Vector
  /** One for each aggregation; null for topk and bottomk, which choose among the finished rows. */
  readonly #accumulators: (Accumulator | null)[]
  readonly #keepsRows: boolean
  /** Null unless the leaf applies a range function. */
  readonly #runner: RangeRunner | null
  /** The leaf's `operations`, as functions that change a row in place. */
  readonly #changes: readonly RowChange[]
  readonly #dropsName: boolean
  /** The current series' newest sample at each step; negative if there is none within the lookback. */
  readonly #sampleIndexByStep: Int32Array
  readonly #firstMs: number
  readonly #stepMs: number
  readonly #seriesCount: number
  readonly #sparsity = new SparsityCheck()
  /** Whether a series has `__type__` or `__unit__`. These are dropped with the name, which may make series equal. */
  #hasTypeOrUnit = false

  constructor(
    leaf: Leaf,
    series: number,
    expectedRows: number | null,
    annotations: Annotations,
    stats: LeafStats,
    budget: Budget,
  ) {
    const { grid, work, aggregates, features, operations = [] } = leaf
    this.#leaf = leaf
    this.#annotations = annotations
    this.#stats = stats
    this.#budget = budget
    const { firstMs, stepMs } = readTimesOf(leaf)
    this.#firstMs = firstMs
    this.#stepMs = stepMs
    budget.reserve(grid.steps * Int32Array.BYTES_PER_ELEMENT)
    this.#sampleIndexByStep = new Int32Array(grid.steps)

    this.#changes = operations.map((operation) => rowChangeOf(operation, annotations))
    this.#dropsName =
      operations.some(removesName) ||
      (work.kind === 'range'
        ? traitsOf(work.call.func).keepsName !== true
        : work.kind === 'lookback' && (work.mode === 'time' || work.mode === 'startTime'))

    this.#keepsRows = keepsRows(leaf)
    this.#seriesCount = series
    const rowsAtFirst = leaf.sparse === 'sliced' ? 0 : Math.max(16, Math.floor(cellsAtFirst / grid.steps))
    const rows = this.#keepsRows ? Math.min(series, expectedRows ?? rowsAtFirst) : 1
    this.#vector = startVector(grid.steps, rows, budget)

    // If only some labels are read, several series share one label set
    const isShared = !this.#keepsRows && neededLabels(leaf) !== null
    this.#accumulators = aggregates.map((aggregate) =>
      isRanking(aggregate)
        ? null
        : new Accumulator(
            aggregate.op as AccumulatedOp,
            grid.steps,
            new Grouping(aggregate.grouping, aggregate.without, budget, isShared),
            aggregate.exprSpan,
            annotations,
            budget,
          ),
    )

    const times: WindowTimes = {
      firstEndMs: firstMs,
      stepMs,
      evalStartMs: grid.startMs,
      evalStepMs: grid.stepMs,
      steps: grid.steps,
    }
    this.#runner = work.kind === 'range' ? new RangeRunner(work.call, times, features, annotations, budget) : null
  }

  /** Evaluates one series into a row, applies the operations, and then aggregates or keeps the row. */
  add(labels: Labels, columns: SampleColumns, createdUs: number | null): void {
    const vector = this.#vector
    const { steps } = this.#leaf.grid
    if (this.#leaf.statsOnly && columns.histograms !== null) stripBuckets(columns)
    const base = nextRow(vector, this.#budget, this.#seriesCount)
    let row: HistogramRow | null
    if (this.#runner !== null) row = this.#runner.run(columns, labels, vector.values, vector.presence, base)
    else row = this.#lookback(columns, labels, base)
    if (!rowHasSamples(vector.presence, base, steps)) return

    // Also counted if the row is not kept: --query.max-samples limits the samples that a query works through, as in
    // Prometheus
    let points = 0
    const { presence } = vector
    // `floatSample` is 1 and `histogramSample` is 2, so this counts only the floats.
    for (let i = base; i < base + steps; i++) points += presence[i]! & floatSample
    if (row !== null) for (const histogram of row) if (histogram !== undefined) points += histogramSize(histogram)
    this.#budget.take(points)

    if (this.#changes.length > 0) {
      for (const change of this.#changes) row = change(vector, base, row)
      this.#budget.tick(steps * this.#changes.length)
      if (!rowHasSamples(vector.presence, base, steps)) return
    }

    if (this.#leaf.sameName && !this.#hasTypeOrUnit) this.#hasTypeOrUnit = hasTypeOrUnit(labels)
    // With delayed name removal, each row is marked to lose its name. Otherwise `finish` marks the whole vector
    const delayed = this.#leaf.features.delayedNameRemoval
    for (const accumulator of this.#accumulators)
      if (accumulator !== null)
        accumulator.add(labels, this.#dropsName && delayed, vector.values, vector.presence, base, row, createdUs)

    if (!this.#keepsRows) {
      vector.presence.fill(0, base, base + steps)
      return
    }
    this.#budget.reserve(8 + labelSetBytes(labels) + (row === null ? 0 : histogramRowBytes(row)))
    // Copy the histograms out of the memory that the next series reuses
    if (row !== null) unpoolAll(row)
    pushRow(vector, labels, row, this.#dropsName && delayed, createdUs)
  }

  /** Null unless the rows or groups so far are many and sparse. */
  sparsity(): number | null {
    let found = this.#sparsity.of(this.#vector)
    for (const accumulator of this.#accumulators)
      if (accumulator !== null) found ??= this.#sparsity.of(accumulator.rows)
    return found
  }

  /** Fills a row from the newest sample within each step's lookback. Returns the row's histograms, if it has any. */
  #lookback(columns: SampleColumns, labels: Labels, base: number): HistogramRow | null {
    const { grid, lookbackMs, work } = this.#leaf
    const mode = work.kind === 'lookback' ? work.mode : 'value'
    if (mode === 'smoothed') return this.#smoothed(columns, labels, base)
    const { steps } = grid
    const { values, presence } = this.#vector
    const at = this.#sampleIndexByStep
    newestSamples(columns.times, columns.length, this.#firstMs, this.#stepMs, lookbackMs, steps, at)
    this.#budget.tick(columns.length + steps)

    const { times, bits, histograms, startTimes } = columns
    const source = mode === 'value' ? columns.values : mode === 'startTime' ? startTimes : times
    const { samples, read } = this.#stats
    const keepsHistograms = mode === 'value' || mode === 'info'
    let row: HistogramRow | null = null
    for (let k = 0; k < steps; k++) {
      const i = at[k]!
      if (i < 0) continue
      const value = columns.values[i]!
      if (value !== value && isStaleAt(bits, i)) continue
      const histogram = histograms === null ? null : histograms[i]!
      if (histogram !== null && keepsHistograms) {
        row ??= []
        row[k] = histogram
        presence[base + k] = histogramSample
        values[base + k] = 0
        const size = histogramSize(histogram)
        samples[k]! += size
        read[k]! += size
        continue
      }
      values[base + k] = mode === 'value' ? value : source === null ? 0 : source[i]! / 1000
      presence[base + k] = floatSample
      samples[k]!++
      read[k]!++
    }
    return row
  }

  /**
   * Interpolates the value of each step between the samples around it. After the last sample, its value is repeated for
   * the lookback.
   */
  #smoothed(columns: SampleColumns, labels: Labels, base: number): HistogramRow | null {
    const { grid, lookbackMs, span } = this.#leaf
    const { values, presence } = this.#vector
    const series = columns.histograms === null ? null : splitHistograms(columns)
    const length = removeStale(columns)
    const { times, values: own } = columns
    const noting = { annotations: this.#annotations, name: metricName(labels), span }
    let row: HistogramRow | null = null
    for (let k = 0; k < grid.steps; k++) {
      this.#budget.tick(16)
      const t = this.#firstMs + k * this.#stepMs
      // Within the lookback on either side of t lie the floats [a, b) and the histograms [ha, hb)
      const a = firstAfter(times, 0, length, t - lookbackMs)
      const b = firstAfter(times, a, length, t + lookbackMs)
      const ha = series === null ? 0 : firstAfter(series.times, 0, series.length, t - lookbackMs)
      const hb = series === null ? 0 : firstAfter(series.times, ha, series.length, t + lookbackMs)
      if (a === b && ha === hb) continue
      if (a < b && ha < hb) {
        this.#annotations.mixedFloatsHistograms(noting.name, span)
        continue
      }

      if (ha < hb) {
        const histogram = smoothedHistogram(series!, ha, hb, t, noting)
        if (histogram === null) continue
        row ??= []
        row[k] = histogram
        presence[base + k] = histogramSample
        continue
      }

      const i = firstAtOrBeyond(times, a, b, t)
      // No value if all samples are later than t
      if (i === a && (i === b || times[i] !== t)) continue
      if (i < b && times[i] === t) values[base + k] = own[i]!
      else if (i < b) values[base + k] = interpolated(times[i - 1]!, own[i - 1]!, times[i]!, own[i]!, t)
      else values[base + k] = own[i - 1]!
      presence[base + k] = floatSample
    }
    return row
  }

  /** Fills the result. Each aggregation has an entry in `parts`, or for topk and bottomk its best rows in `kept`. */
  finish(result: LeafResult): void {
    const vector = this.#vector
    const { features, aggregates, sameName, wantsVector } = this.#leaf
    if (this.#runner !== null) Object.assign(result.stats, this.#runner.stats())
    vector.namesPending = this.#dropsName && !features.delayedNameRemoval
    vector.distinctWithoutNames = sameName && !this.#hasTypeOrUnit
    // Series that differ only in type or unit are an error for a range function, even if they share no step
    if (this.#hasTypeOrUnit) this.#annotations.dependsOnRange(this.#leaf.span)
    if (wantsVector) result.vector = vector
    aggregates.forEach((aggregate, i) => {
      const accumulator = this.#accumulators[i]!
      result.parts.push(accumulator === null ? null : accumulator.part())
      result.kept.push(
        accumulator !== null
          ? null
          : keepExtremes(vector, aggregate, aggregate.k, this.#annotations, this.#budget, null),
      )
    })
  }
}

/** Whether the leaf needs a row for each series. Otherwise each row is aggregated at once, and its memory is reused. */
function keepsRows({ wantsVector, aggregates }: Leaf): boolean {
  return wantsVector || aggregates.some(isRanking)
}

/** Names of the labels that grouping and annotations need; null if they need all labels. */
function neededLabels({ aggregates }: Leaf): readonly string[] | null {
  if (aggregates.some(({ without }) => without)) return null
  return ['__name__', '__type__', '__unit__', ...aggregates.flatMap(({ grouping }) => grouping)]
}

function isRanking(aggregate: LeafAggregate): boolean {
  return aggregate.op === 'topk' || aggregate.op === 'bottomk'
}

/** The value at time `t` from the histograms [a, b); null if all are later, or if they cannot be interpolated. */
function smoothedHistogram(
  series: { times: Float64Array; histograms: Histogram[] },
  a: number,
  b: number,
  t: number,
  noting: Parameters<typeof interpolatedHistogram>[6],
): Histogram | null {
  const i = firstAtOrBeyond(series.times, a, b, t)
  if (i < b && series.times[i] === t) return series.histograms[i]!
  if (i === a) return null
  const previous = series.histograms[i - 1]!
  if (i === b) return withCounterReset(previous, counterReset.unknown)
  const next = series.histograms[i]!
  if (usesCustomBuckets(previous) !== usesCustomBuckets(next)) {
    noting.annotations.mixedExponentialCustom(noting.name, noting.span)
    return null
  }
  const isCounter = previous.counterReset !== counterReset.gauge || next.counterReset !== counterReset.gauge
  return interpolatedHistogram(series.times[i - 1]!, previous, series.times[i]!, next, t, isCounter, noting)
}

/** Returns the samples of a range vector unchanged. Only instant queries can ask for this. */
function* rawSteps(
  leaf: Leaf,
  work: RawWork,
  set: { labels(i: number): Labels; read(i: number, into: SampleColumns): void },
  length: number,
  columns: SampleColumns,
  stats: LeafStats,
  budget: Budget,
): Steps<RawSeries[]> {
  const out: RawSeries[] = []
  const { firstMs } = readTimesOf(leaf)
  const marginMs = work.anchored || work.smoothed ? leaf.lookbackMs : 0
  const startMs = firstMs - work.rangeMs
  for (let i = 0; i < length; i++) {
    set.read(i, columns)
    budget.tick(columns.length + 16)
    if (budget.takePause()) yield
    if (columns.length === 0) continue

    if (leaf.statsOnly && columns.histograms !== null) stripBuckets(columns)
    const series = columns.histograms === null ? null : splitHistograms(columns)
    const count = removeStale(columns)
    const { times, values } = columns
    // The range has the floats [a, b) and the histograms [ha, hb)
    const a = firstAfter(times, 0, count, startMs - marginMs)
    const b = firstAfter(times, a, count, work.smoothed ? firstMs + marginMs : firstMs)
    const ha = series === null ? 0 : firstAfter(series.times, 0, series.length, startMs - marginMs)
    const hb =
      series === null ? 0 : firstAfter(series.times, ha, series.length, work.smoothed ? firstMs + marginMs : firstMs)
    if (ha < hb && marginMs > 0)
      throw executionError(`${work.anchored ? 'anchored' : 'smoothed'} modifier is not supported with histograms`)

    const raw: RawSeries =
      marginMs > 0 && a < b
        ? extended(set.labels(i), times, values, a, b, startMs, firstMs, work.smoothed)
        : {
            labels: set.labels(i),
            times: times.slice(a, b),
            values: values.slice(a, b),
            histogramTimes: series === null ? new Float64Array(0) : series.times.slice(ha, hb),
            histograms: series === null ? [] : series.histograms.slice(ha, hb),
          }

    let size = raw.times.length
    for (const histogram of raw.histograms) size += histogramSize(histogram)
    if (size === 0) continue
    budget.take(size)
    budget.reserve(rawSeriesBytes(raw))
    stats.samples[0]! += size
    stats.read[0]! += size
    out.push(raw)
  }
  return out
}

/** The samples of an anchored or smoothed range, with one more at each of its bounds. */
function extended(
  labels: Labels,
  times: Float64Array,
  values: Float64Array,
  a: number,
  b: number,
  startMs: number,
  endMs: number,
  smoothed: boolean,
): RawSeries {
  const none: RawSeries = {
    labels,
    times: new Float64Array(0),
    values: new Float64Array(0),
    histogramTimes: new Float64Array(0),
    histograms: [],
  }

  // Of the samples [a, b), `first` and `last` give the values at the bounds
  let last = b - 1
  let first = Math.max(a, firstAfter(times, a, last, startMs) - 1)
  if (smoothed) last = firstAtOrBeyond(times, a, last, endMs)
  if (times[last]! <= startMs) return none
  const left =
    smoothed && times[first]! < startMs
      ? interpolated(times[first]!, values[first]!, times[first + 1]!, values[first + 1]!, startMs)
      : values[first]!
  const right =
    smoothed && last > a && times[last]! > endMs
      ? interpolated(times[last - 1]!, values[last - 1]!, times[last]!, values[last]!, endMs)
      : values[last]!

  // Between `left` and `right`, keep only the samples strictly inside the range
  if (times[first]! <= startMs) first++
  if (times[last]! >= endMs) last--
  return {
    ...none,
    times: Float64Array.from([startMs, ...times.subarray(first, Math.max(first, last + 1)), endMs]),
    values: Float64Array.from([left, ...values.subarray(first, Math.max(first, last + 1)), right]),
  }
}
