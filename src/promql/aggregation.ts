// sum, avg, count, group, min, max, stddev and stdvar, computed in columns for all groups and steps. All but stddev and
// stdvar can be divided: each shard aggregates its own series, and the partial results are merged. Source of the
// arithmetic: prometheus promql/engine.go.
//
// A cell is one group at one step, and K is the number of steps. A series comes as a row of K values from the index
// `from`, with a `presence` of 0 at steps without a sample; `base` is the first cell of its group. `rest` is the
// compensation of a Kahan–Neumaier sum: the rounding error so far. `x !== x` tests for NaN.
// `budget.tick` counts work, so that the query can be cancelled or time out.
import { addInPlace } from './functions/histogram-kernels.ts'
import { labelSetBytes } from '../core/base/query-memory/estimate.ts'
import { counterReset, type Histogram } from '../core/model/histogram.ts'
import { divide, multiply, overflows } from '../core/model/histogram-arithmetic.ts'
import { addToSum, mergeSums, startSum, type HistogramSum } from '../core/model/histogram-sum.ts'
import { LabelSetNumbers } from '../core/model/label-sets.ts'
import { metricName, onlyLabels, trimmed, type Labels } from '../core/model/labels.ts'
import type { Annotations } from './annotations.ts'
import type { Span } from './ast.ts'
import type { Budget } from './budget.ts'
import type { Rows } from './leaf/sparsity.ts'
import { floatSample, histogramSample, isMetadataLabel, type HistogramRow } from './vector.ts'

export type AccumulatedOp = 'sum' | 'avg' | 'count' | 'group' | 'min' | 'max' | 'stddev' | 'stdvar'

/**
 * Limits `#groupsByObject`. With more distinct objects, few series share their labels, and the cache would only keep a
 * label set of each series alive.
 */
const cachedLabelSetsMax = 4_096

/** Finds the group of a series. Groups are numbered in the order in which they appear. */
export class Grouping {
  readonly labels: Labels[] = []
  readonly #names: readonly string[]
  readonly #nameSet: ReadonlySet<string>
  readonly #without: boolean
  readonly #budget: Budget
  readonly #groups: LabelSetNumbers
  /** A cache by object identity, which saves the lookup in `#groups`; null unless series share label objects. */
  readonly #groupsByObject: Map<Labels, number> | null

  /** @param isShared whether many series refer to the same labels object. */
  constructor(names: readonly string[], without: boolean, budget: Budget, isShared = false) {
    this.#budget = budget
    this.#groups = new LabelSetNumbers((bytes) => budget.reserve(bytes))
    this.#groupsByObject = isShared && names.length > 0 ? new Map() : null
    this.#names = names
    this.#nameSet = new Set(names)
    this.#without = without
  }

  /**
   * Labels that describe the metric itself (`__name__`, `__type__`, `__unit__`) belong to a group only if the query
   * names them.
   */
  groupOf(labels: Labels): number {
    if (this.#groupsByObject === null) return this.#find(labels)
    let group = this.#groupsByObject.get(labels)
    if (group !== undefined) return group
    group = this.#find(labels)
    if (this.#groupsByObject.size < cachedLabelSetsMax) this.#groupsByObject.set(labels, group)
    return group
  }

  /**
   * The group with exactly these labels, which come from a partial result. A grouping uses either this or `groupOf`,
   * because they number groups differently.
   */
  groupWith(labels: Labels): number {
    const group = this.#groups.of(labels)
    if (group === this.labels.length) this.#add(labels)
    return group
  }

  #find(labels: Labels): number {
    if (this.#without) return this.groupWith(this.#keptLabels(labels))
    const names = this.#names
    if (names.length === 0) {
      if (this.labels.length === 0) this.labels.push([])
      return 0
    }
    const group = this.#groups.ofValues(labels, names)
    if (group === this.labels.length) this.#add(onlyLabels(labels, this.#nameSet))
    return group
  }

  #keptLabels(labels: Labels): Labels {
    const out: string[] = []
    for (let i = 0; i < labels.length; i += 2) {
      const name = labels[i]!
      if (isMetadataLabel(name) || this.#nameSet.has(name)) continue
      out.push(name, labels[i + 1]!)
    }
    return trimmed(out)
  }

  #add(labels: Labels): void {
    this.#budget.reserve(labelSetBytes(labels))
    this.labels.push(labels)
  }
}

/**
 * Whether `by` names a metadata label such as `__name__`. Functions like `rate` remove these labels lazily, so the
 * caller must then complete that removal before grouping.
 */
export function groupsByMetadata(names: readonly string[], without: boolean): boolean {
  return !without && names.some(isMetadataLabel)
}

/** The bit flags of a cell's state, which is 0 while the cell is empty. */
const seen = 1
export const hasFloat = 2
export const hasHistogram = 4
/** The cell's histograms cannot be added, because they mix exponential and custom buckets. */
export const incompatible = 8
/** The sum of an `avg` would overflow, so the cell keeps a running mean instead. */
export const incremental = 16

/** If values are scaled by this factor, a sum of up to 2³² finite values cannot overflow. */
const sumScale = 2 ** -32

/** Memory of a HistogramCell without its buckets. */
const histogramCellBytes = 1_400

/** Histograms of one group at one step. */
type HistogramCell = {
  sum: HistogramSum
  /** The running mean of an `avg` whose sum would overflow; otherwise null. */
  mean: HistogramSum | null
  /** Which counter reset hints the histograms had. Having both causes a warning. */
  resetSeen: boolean
  notResetSeen: boolean
  /** Name of the metric of its first histogram, for warnings. */
  name: string
}

/** The partial result of an aggregation, as plain data. The cell of a group and step is at group · K + step. */
export type PartialAggregate = {
  steps: number
  labels: Labels[]
  state: Uint8Array
  sum: Float64Array
  rest: Float64Array
  count: Float64Array
  mean: Float64Array
  /** By cell. Not a Map, which would reach another node as an object. */
  histograms: Readonly<Record<number, HistogramCell>> | null
  /** 1 for each group whose metric name is removed at the end of the query. */
  dropNames: Uint8Array
  /** When the oldest series of each group was created, in µs, which orders the result's groups; null if unknown. */
  createdUs: readonly number[] | null
}

/**
 * Aggregates rows into cells. A shard calls `add` for each series and then `part`; `merge` combines such parts.
 * `finishPart` (aggregate-result.ts) computes the final values, and drops cells that mix floats and histograms.
 */
export class Accumulator {
  readonly #op: AccumulatedOp
  readonly #steps: number
  readonly #grouping: Grouping
  readonly #span: Span
  readonly #annotations: Annotations
  readonly #budget: Budget
  #state = new Uint8Array(0)
  #sum = new Float64Array(0) // also the value of min, max and group, and the squares of stddev
  #rest = new Float64Array(0)
  #count = new Float64Array(0)
  #mean = new Float64Array(0)
  #dropNames = new Uint8Array(0)
  /** The number of groups for which the columns have room. */
  #capacity = 0
  #createdUs: number[] | null = null
  #histograms: Map<number, HistogramCell> | null = null

  /** @param span position of the aggregated expression, for annotations. */
  constructor(
    op: AccumulatedOp,
    steps: number,
    grouping: Grouping,
    span: Span,
    annotations: Annotations,
    budget: Budget,
  ) {
    this.#op = op
    this.#steps = steps
    this.#grouping = grouping
    this.#span = span
    this.#annotations = annotations
    this.#budget = budget
  }

  /** The groups so far, and the steps at which they have samples. */
  get rows(): Rows {
    return { length: this.#grouping.labels.length, steps: this.#steps, presence: this.#state }
  }

  /** Grows the columns that the operation uses, so that they hold this many groups. */
  #reserve(groups: number): void {
    if (groups <= this.#capacity) return
    const capacity = Math.max(groups, this.#capacity * 2, 4)
    const cells = capacity * this.#steps

    const avg = this.#op === 'avg'
    const spread = this.#op === 'stddev' || this.#op === 'stdvar'
    const sums = this.#op === 'sum'
    // One byte of state, and eight for each column of numbers that the operation needs
    const bytesPerCell = 1 + 8 * (avg ? 4 : spread ? 3 : sums ? 2 : 1)
    this.#budget.cells(cells, bytesPerCell)

    this.#state = grow(this.#state, cells)
    this.#sum = growNumbers(this.#sum, this.#op === 'count' ? 0 : cells)
    this.#rest = growNumbers(this.#rest, avg || sums ? cells : 0)
    this.#count = growNumbers(this.#count, avg || spread || this.#op === 'count' ? cells : 0)
    this.#mean = growNumbers(this.#mean, avg || spread ? cells : 0)
    this.#dropNames = grow(this.#dropNames, capacity)
    this.#budget.release(this.#capacity * this.#steps * bytesPerCell)
    this.#capacity = capacity
  }

  /** Adds the values of a series, which are at values[from, from + K). */
  add(
    labels: Labels,
    dropName: boolean,
    values: Float64Array,
    presence: Uint8Array,
    from: number,
    histograms: HistogramRow | null,
    createdUs: number | null = null,
  ): void {
    const group = this.#grouping.groupOf(labels)
    if (createdUs !== null) {
      const oldest = (this.#createdUs ??= [])
      // Negated, so that it is also true for a group without a time yet
      if (!(oldest[group]! <= createdUs)) oldest[group] = createdUs
    }
    this.#reserve(group + 1)
    if (dropName) this.#dropNames[group] = 1
    const base = group * this.#steps
    if (histograms !== null) this.#addMixed(base, labels, values, presence, from, histograms)
    else if (this.#op === 'sum') this.#addSums(base, values, presence, from)
    else if (this.#op === 'avg') this.#addMeans(base, values, presence, from, 0, this.#steps)
    else if (this.#op === 'count') this.#addCounts(base, presence, from)
    else if (this.#op === 'group') this.#addGroup(base, presence, from)
    else if (this.#op === 'min') this.#addMinima(base, values, presence, from)
    else if (this.#op === 'max') this.#addMaxima(base, values, presence, from)
    else this.#addVariances(base, values, presence, from, 0, this.#steps)
  }

  #addSums(base: number, values: Float64Array, presence: Uint8Array, from: number): void {
    const state = this.#state
    const sums = this.#sum
    const rests = this.#rest
    const steps = this.#steps
    for (let k = 0; k < steps; k++) {
      if (presence[from + k] === 0) continue
      const cell = base + k
      const value = values[from + k]!
      if (state[cell]! === 0) {
        state[cell] = seen | hasFloat
        sums[cell] = value
        rests[cell] = 0
        continue
      }
      state[cell]! |= hasFloat
      const sum = sums[cell]!
      const next = sum + value
      if (next === Infinity || next === -Infinity) rests[cell] = 0
      else if (Math.abs(sum) >= Math.abs(value)) rests[cell]! += sum - next + value
      else rests[cell]! += value - next + sum
      sums[cell] = next
    }
  }

  /** For avg, at the steps [first, end). Keeps a sum and a count, unless the sum overflows. */
  #addMeans(base: number, values: Float64Array, presence: Uint8Array, from: number, first: number, end: number): void {
    const state = this.#state
    const sums = this.#sum
    const rests = this.#rest
    const counts = this.#count
    const means = this.#mean
    for (let k = first; k < end; k++) {
      if (presence[from + k] === 0) continue
      const cell = base + k
      const value = values[from + k]!
      if (state[cell]! === 0) {
        state[cell] = seen | hasFloat
        sums[cell] = value
        rests[cell] = 0
        counts[cell] = 1
        continue
      }
      state[cell]! |= hasFloat
      const count = ++counts[cell]!
      if ((state[cell]! & incremental) === 0) {
        const sum = sums[cell]!
        const next = sum + value
        if (next !== Infinity && next !== -Infinity) {
          if (Math.abs(sum) >= Math.abs(value)) rests[cell]! += sum - next + value
          else rests[cell]! += value - next + sum
          sums[cell] = next
          continue
        }
        state[cell]! |= incremental // the sum would overflow, so the mean is updated with each value from now on
        means[cell] = sum / (count - 1)
        rests[cell]! /= count - 1
      }
      const share = (count - 1) / count
      const part = value / count
      const mean = share * means[cell]!
      let rest = share * rests[cell]!
      const next = mean + part
      if (next === Infinity || next === -Infinity) rest = 0
      else if (Math.abs(mean) >= Math.abs(part)) rest += mean - next + part
      else rest += part - next + mean
      means[cell] = next
      rests[cell] = rest
    }
  }

  #addCounts(base: number, presence: Uint8Array, from: number): void {
    for (let k = 0; k < this.#steps; k++) {
      if (presence[from + k] === 0) continue
      this.#state[base + k] = seen
      this.#count[base + k]!++
    }
  }

  #addGroup(base: number, presence: Uint8Array, from: number): void {
    for (let k = 0; k < this.#steps; k++) {
      if (presence[from + k] === 0) continue
      this.#state[base + k] = seen
      this.#sum[base + k] = 1
    }
  }

  #addMinima(base: number, values: Float64Array, presence: Uint8Array, from: number): void {
    const state = this.#state
    const minima = this.#sum
    for (let k = 0; k < this.#steps; k++) {
      if (presence[from + k] === 0) continue
      const value = values[from + k]!
      const least = minima[base + k]!
      if (state[base + k] === 0 || least > value || least !== least) minima[base + k] = value
      state[base + k] = seen
    }
  }

  #addMaxima(base: number, values: Float64Array, presence: Uint8Array, from: number): void {
    const state = this.#state
    const maxima = this.#sum
    for (let k = 0; k < this.#steps; k++) {
      if (presence[from + k] === 0) continue
      const value = values[from + k]!
      const most = maxima[base + k]!
      if (state[base + k] === 0 || most < value || most !== most) maxima[base + k] = value
      state[base + k] = seen
    }
  }

  /** For stddev and stdvar, by Welford's algorithm. */
  #addVariances(
    base: number,
    values: Float64Array,
    presence: Uint8Array,
    from: number,
    first: number,
    end: number,
  ): void {
    for (let k = first; k < end; k++) {
      if (presence[from + k] === 0) continue
      const cell = base + k
      const value = values[from + k]!
      if (this.#state[cell] === 0) {
        this.#state[cell] = seen
        this.#sum[cell] = Number.isFinite(value) ? 0 : NaN
        this.#mean[cell] = value
        this.#count[cell] = 1
        continue
      }
      const count = ++this.#count[cell]!
      const delta = value - this.#mean[cell]!
      this.#mean[cell]! += delta / count
      this.#sum[cell]! += delta * (value - this.#mean[cell]!)
    }
  }

  /** Adds a row that has histograms, step by step. */
  #addMixed(
    base: number,
    labels: Labels,
    values: Float64Array,
    presence: Uint8Array,
    from: number,
    histograms: HistogramRow,
  ): void {
    const op = this.#op
    if (op === 'count') return this.#addCounts(base, presence, from)
    if (op === 'group') return this.#addGroup(base, presence, from)
    const floatPresence = new Uint8Array(this.#steps)
    for (let k = 0; k < this.#steps; k++) {
      const kind = presence[from + k]!
      if (kind === histogramSample) {
        if (op === 'sum' || op === 'avg') this.#addHistogram(base + k, labels, histograms[k]!)
        else this.#annotations.ignoredInAggregation(op, this.#span)
      } else if (kind === floatSample && (this.#state[base + k]! & incompatible) === 0) floatPresence[k] = floatSample
    }
    // The floats of the row, shifted so that they have the same indexes as `floatPresence`
    const row = values.subarray(from, from + this.#steps)
    if (op === 'sum') this.#addSums(base, row, floatPresence, 0)
    else if (op === 'avg') this.#addMeans(base, row, floatPresence, 0, 0, this.#steps)
    else if (op === 'min') this.#addMinima(base, row, floatPresence, 0)
    else if (op === 'max') this.#addMaxima(base, row, floatPresence, 0)
    else this.#addVariances(base, row, floatPresence, 0, 0, this.#steps)
  }

  #addHistogram(cell: number, labels: Labels, histogram: Histogram): void {
    this.#budget.tick(histogram.positiveBuckets.length + 16)
    const state = this.#state
    if ((state[cell]! & incompatible) !== 0) return
    this.#histograms ??= new Map()
    const known = this.#histograms.get(cell)
    if (state[cell] === 0) {
      state[cell] = seen | hasHistogram
      if (this.#op === 'avg') this.#count[cell] = 1
      this.#budget.reserve(
        histogramCellBytes + 16 * (histogram.positiveBuckets.length + histogram.negativeBuckets.length),
      )
      this.#histograms.set(cell, {
        sum: startSum(histogram),
        mean: null,
        ...resetsOf(histogram),
        name: metricName(labels),
      })
      return
    }

    state[cell]! |= hasHistogram
    if (this.#op === 'avg') this.#count[cell]!++
    if (known === undefined) return // the group already has floats at this step, so it has no result there
    if (histogram.counterReset === counterReset.reset) known.resetSeen = true
    if (histogram.counterReset === counterReset.notReset) known.notResetSeen = true

    // Fast path without a new histogram. If it does not apply, `addToSum` aligns the buckets.
    if (this.#op === 'sum' && addInPlace(known.sum, histogram)) return
    this.#noteLayouts(known.sum.value, histogram)
    if (known.mean === null) {
      const added = addToSum(known.sum, histogram)
      if (added === null) return this.#markIncompatible(cell, metricName(labels))
      if (added.boundsReconciled) this.#annotations.boundsReconciled('aggregation', this.#span)
      if (this.#op === 'sum' || !overflows(added.result.value)) {
        known.sum = added.result
        return
      }
      known.mean = scaled(known.sum, 1 / (this.#count[cell]! - 1), this.#count[cell]! - 1)
    }

    // The sum has overflowed, so the running mean is updated instead
    const count = this.#count[cell]!
    const share = (count - 1) / count
    const next = addToSum(
      { value: multiply(known.mean.value, share), compensation: multiply(known.mean.compensation, share) },
      divide(histogram, count),
    )
    if (next === null) return this.#markIncompatible(cell, metricName(labels))
    if (next.boundsReconciled) this.#annotations.boundsReconciled('aggregation', this.#span)
    known.mean = next.result
  }

  /** Notes that the result depends on the order of the histograms, if adding these two has to widen buckets. */
  #noteLayouts(a: Histogram, b: Histogram): void {
    if (a.schema !== b.schema || a.zeroThreshold !== b.zeroThreshold) this.#annotations.dependsOnRange(this.#span)
  }

  #markIncompatible(cell: number, name: string): void {
    this.#annotations.mixedExponentialCustom(name, this.#span)
    this.#state[cell]! |= incompatible
  }

  /**
   * The partial result so far, to be merged elsewhere. Gives the arrays away, so this accumulator must not be used any
   * more.
   */
  part(): PartialAggregate {
    const groups = this.#grouping.labels.length
    const cells = groups * this.#steps
    const fit = (from: Float64Array<ArrayBuffer>): Float64Array<ArrayBuffer> => {
      if (from.length <= cells) return from
      this.#budget.reserve(cells * 8)
      return from.slice(0, cells)
    }
    return {
      steps: this.#steps,
      labels: this.#grouping.labels,
      state: this.#state.length > cells ? this.#state.slice(0, cells) : this.#state,
      sum: fit(this.#sum),
      rest: fit(this.#rest),
      count: fit(this.#count),
      mean: fit(this.#mean),
      histograms: this.#histograms === null ? null : Object.fromEntries(this.#histograms),
      dropNames: this.#dropNames.slice(0, groups),
      createdUs: this.#createdUs,
    }
  }

  /**
   * Merges the partial result of another accumulator into this one.
   * @param groups for each group of `part`, the number of that group in this accumulator.
   */
  merge(part: PartialAggregate, groups: Int32Array): void {
    const steps = this.#steps
    this.#reserve(this.#grouping.labels.length)
    for (let g = 0; g < part.labels.length; g++) {
      const group = groups[g]!
      if (part.dropNames[g] === 1) this.#dropNames[group] = 1
      this.#budget.tick(steps)
      for (let k = 0; k < steps; k++) {
        const from = g * steps + k
        if (part.state[from] !== 0) this.#mergeCell(group * steps + k, part, from)
      }
    }
  }

  #mergeCell(cell: number, part: PartialAggregate, from: number): void {
    const state = this.#state
    const op = this.#op
    const wasEmpty = state[cell] === 0
    if (op === 'count') this.#count[cell]! += part.count[from]!
    else if (op === 'group') this.#sum[cell] = 1
    else if (op === 'min') {
      const least = this.#sum[cell]!
      if (wasEmpty || least > part.sum[from]! || least !== least) this.#sum[cell] = part.sum[from]!
    } else if (op === 'max') {
      const most = this.#sum[cell]!
      if (wasEmpty || most < part.sum[from]! || most !== most) this.#sum[cell] = part.sum[from]!
    } else if (wasEmpty) {
      this.#sum[cell] = part.sum[from]!
      this.#rest[cell] = part.rest[from]!
      if (op === 'avg') {
        this.#count[cell] = part.count[from]!
        this.#mean[cell] = part.mean[from]!
      }
    } else this.#mergeSums(cell, part, from)

    const theirs = part.histograms?.[from]
    if (theirs !== undefined) this.#mergeHistograms(cell, theirs, wasEmpty, op === 'avg' ? part.count[from]! : 0)
    state[cell]! |= part.state[from]!
  }

  /** Merges the floats of two non-empty cells of a sum or avg. For avg, `own` and `other` are their counts. */
  #mergeSums(cell: number, part: PartialAggregate, from: number): void {
    const avg = this.#op === 'avg'
    const own = avg ? this.#count[cell]! : 0
    const other = avg ? part.count[from]! : 0
    if (avg) this.#count[cell] = own + other
    const wasIncremental = ((this.#state[cell]! | part.state[from]!) & incremental) !== 0
    let sum = this.#sum[cell]!
    let rest = this.#rest[cell]!
    if (!wasIncremental) {
      for (const value of [part.sum[from]!, part.rest[from]!]) {
        const next = sum + value
        if (next === Infinity || next === -Infinity) rest = 0
        else if (Math.abs(sum) >= Math.abs(value)) rest += sum - next + value
        else rest += value - next + sum
        sum = next
      }
      if (!avg || (sum !== Infinity && sum !== -Infinity)) {
        this.#sum[cell] = sum
        this.#rest[cell] = rest
        return
      }
    }

    // The sum of an avg overflows. Turn both sides into sums (a mean times its count) that are scaled down by a power
    // of two, which adds no rounding error, and keep their mean.
    const ownScale = this.#state[cell]! & incremental ? own * sumScale : sumScale
    const otherScale = part.state[from]! & incremental ? other * sumScale : sumScale
    const ownValue = this.#state[cell]! & incremental ? this.#mean[cell]! : this.#sum[cell]!
    const otherValue = part.state[from]! & incremental ? part.mean[from]! : part.sum[from]!
    this.#mean[cell] = (ownValue * ownScale + otherValue * otherScale) / (own + other) / sumScale
    this.#rest[cell] = (this.#rest[cell]! * ownScale + part.rest[from]! * otherScale) / (own + other) / sumScale
    this.#state[cell]! |= incremental
  }

  /** `otherCount` is the number of histograms in `theirs` for an avg, and 0 for a sum. */
  #mergeHistograms(cell: number, theirs: HistogramCell, wasEmpty: boolean, otherCount: number): void {
    this.#histograms ??= new Map()
    const known = this.#histograms.get(cell)
    if (wasEmpty) {
      this.#histograms.set(cell, theirs)
      return
    }
    if (known === undefined) return // this side has floats, so there is no result
    known.resetSeen ||= theirs.resetSeen
    known.notResetSeen ||= theirs.notResetSeen
    this.#noteLayouts(known.sum.value, theirs.sum.value)

    // Null: the sums are incompatible. Undefined: one side already keeps a mean.
    const merged = known.mean === null && theirs.mean === null ? mergeSums(known.sum, theirs.sum) : undefined
    if (merged === null) return this.#markIncompatible(cell, theirs.name)
    if (merged !== undefined && (this.#op === 'sum' || !overflows(merged.result.value))) {
      if (merged.boundsReconciled) this.#annotations.boundsReconciled('aggregation', this.#span)
      known.sum = merged.result
      return
    }
    const count = this.#count[cell]!
    // The sum overflows, so the two means are weighted by their counts
    const ownCount = count - otherCount
    const own = known.mean ?? scaled(known.sum, 1 / ownCount, ownCount)
    const other = theirs.mean ?? scaled(theirs.sum, 1 / otherCount, otherCount)
    const mean = mergeSums(scaled(own, ownCount / count, 0), scaled(other, otherCount / count, 0))
    if (mean === null) return this.#markIncompatible(cell, theirs.name)
    known.mean = mean.result
  }
}

function resetsOf(histogram: Histogram): { resetSeen: boolean; notResetSeen: boolean } {
  return {
    resetSeen: histogram.counterReset === counterReset.reset,
    notResetSeen: histogram.counterReset === counterReset.notReset,
  }
}

/** Divides a sum by `divisor`. If `divisor` is 0, multiplies it by `factor` instead. The two round differently. */
function scaled(sum: HistogramSum, factor: number, divisor: number): HistogramSum {
  const each = (histogram: Histogram): Histogram =>
    divisor === 0 ? multiply(histogram, factor) : divide(histogram, divisor)
  return { value: each(sum.value), compensation: each(sum.compensation) }
}

function grow(from: Uint8Array<ArrayBuffer>, length: number): Uint8Array<ArrayBuffer> {
  const out = new Uint8Array(length)
  out.set(from)
  return out
}

function growNumbers(from: Float64Array<ArrayBuffer>, length: number): Float64Array<ArrayBuffer> {
  if (length === 0) return from
  const out = new Float64Array(length)
  out.set(from)
  return out
}
