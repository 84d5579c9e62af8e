// histogram_quantile, histogram_quantiles and histogram_fraction, for vectors with classic buckets, native histograms,
// or both. The buckets of each classic histogram are found once, and then only their counts are collected at each step.
// Source: prometheus promql/functions.go.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `reserveRow` returns the index of a new row's first cell, and `pushRow` then adds the row. A `span`
// is a position in the query, for annotations.
import { keyBytes, labelSetBytes } from '../../core/base/query-memory/estimate.ts'
import { labelsKey, labelValue, metricName, withLabel, withoutLabels, type Labels } from '../../core/model/labels.ts'
import { openMetricsFloat, parseGoFloat } from '../../core/model/number-text.ts'
import type { Annotations } from '../annotations.ts'
import type { Span } from '../ast.ts'
import {
  absent,
  duplicateText,
  floatSample,
  histogramSample,
  reserveRow,
  pushRow,
  removePendingNames,
  startVector,
  withoutMetadata,
  type Vector,
} from '../vector.ts'
import { duplicateError } from '../budget.ts'
import type { FunctionContext } from './instant.ts'
import { ClassicBuckets, nativeFraction, nativeQuantile } from './quantile.ts'
import type { Histogram } from '../../core/model/histogram.ts'

/** One classic histogram: its labels without `le`, and each bucket's row in the input and bound, ascending by bound. */
type Classic = Readonly<{ labels: Labels; rows: readonly number[]; bounds: readonly number[] }>

const bucketLabel: ReadonlySet<string> = new Set(['le'])
/** Memory of the lists of rows and bounds of a classic histogram. */
const classicBytes = 400
/** The work of evaluating a native histogram besides that for its buckets, and of one classic bucket. */
const workPerNativeHistogram = 16
const workPerClassicBucket = 2
const resultRowsMin = 4
/** Stands for the result's row until its first value is written. */
const noRow = -1

/** Divides an argument into native and classic histograms, and finds those with the same labels. */
class HistogramArgument {
  readonly classic: Classic[] = []
  /** Rows with native histograms. */
  readonly native: number[] = []
  /** For rows with native histograms: the classic histogram with the same labels. */
  readonly classicWithSameLabels = new Map<number, Classic>()
  readonly input: Vector

  constructor(input: Vector, span: Span, annotations: Annotations, context: FunctionContext) {
    const { budget } = context
    // Completes a pending removal of metric names, so that the labels can be compared.
    this.input = removePendingNames(input)

    // Group the rows with floats by their labels other than `le`
    const groups = new Map<string, { labels: Labels; rows: number[]; bounds: number[] }>()
    const { steps } = input
    for (let i = 0; i < input.length; i++) {
      const labels = input.labels[i]!
      if (input.histograms !== null && input.histograms[i] !== null) this.native.push(i)
      let hasFloat = false
      for (let cell = i * steps; cell < (i + 1) * steps && !hasFloat; cell++)
        hasFloat = input.presence[cell] === floatSample
      if (!hasFloat) continue

      const le = labelValue(labels, 'le')
      const bound = parseBound(le)
      if (bound === null) {
        annotations.badBucketLabel(nameInAnnotations(labels, context), le, span)
        continue
      }

      const groupLabels = withoutLabels(labels, bucketLabel)
      const key = labelsKey(groupLabels)
      let group = groups.get(key)
      if (group === undefined) {
        budget.reserve(classicBytes + labelSetBytes(groupLabels) + keyBytes(key))
        group = { labels: groupLabels, rows: [], bounds: [] }
        groups.set(key, group)
      }
      group.rows.push(i)
      group.bounds.push(bound)
    }

    // Sort the buckets of each group by their bounds
    const byKey = new Map<string, Classic>()
    for (const [key, { labels, rows, bounds }] of groups) {
      // `|| 0` handles two infinite bounds, whose difference is NaN.
      const order = rows.map((_, i) => i).sort((a, b) => bounds[a]! - bounds[b]! || 0)
      const sorted = { labels, rows: order.map((i) => rows[i]!), bounds: order.map((i) => bounds[i]!) }
      this.classic.push(sorted)
      byKey.set(key, sorted)
    }

    for (const row of this.native) {
      const classic = byKey.get(labelsKey(input.labels[row]!))
      if (classic !== undefined) this.classicWithSameLabels.set(row, classic)
    }
  }

  /** Collects the buckets of a step. Returns false if there are none. */
  gather({ rows, bounds }: Classic, step: number, into: ClassicBuckets): boolean {
    const { presence, values, steps } = this.input
    into.clear()
    for (let r = 0; r < rows.length; r++) {
      const cell = rows[r]! * steps + step
      if (presence[cell] === floatSample) into.add(bounds[r]!, values[cell]!)
    }
    return into.length > 0
  }
}

/** The upper bound in an `le` label; null if it is not a number, or NaN. */
function parseBound(text: string): number | null {
  if (text === '+Inf') return Infinity
  const bound = parseGoFloat(text)
  return Number.isNaN(bound) ? null : bound
}

/** Prometheus looks up the name after removing it. So annotations have it only with delayed name removal. */
function nameInAnnotations(labels: Labels, { delaysNameRemoval }: FunctionContext): string {
  return delaysNameRemoval ? metricName(labels) : ''
}

/**
 * Builds the result, with one row for each label set. Two samples of one row at the same step are an error. Metric
 * names are removed here, except with delayed name removal, in which case they keep the rows apart.
 */
class Output {
  readonly vector: Vector
  readonly #context: FunctionContext
  readonly #rows = new Map<string, number>()

  constructor(steps: number, rows: number, context: FunctionContext) {
    this.vector = startVector(steps, rows, context.budget)
    this.#context = context
  }

  findOrAddRow(labels: Labels): number {
    const { delaysNameRemoval, budget } = this.#context
    const resultLabels = delaysNameRemoval ? labels : withoutMetadata(labels)
    const key = labelsKey(resultLabels)
    const existingRow = this.#rows.get(key)
    if (existingRow !== undefined) return existingRow

    budget.reserve(labelSetBytes(resultLabels) + key.length)
    const base = reserveRow(this.vector, budget)
    this.vector.presence.fill(absent, base, base + this.vector.steps)
    const row = this.vector.length
    pushRow(this.vector, resultLabels, null, delaysNameRemoval)
    this.#rows.set(key, row)
    return row
  }

  set(row: number, step: number, value: number): void {
    const cell = row * this.vector.steps + step
    if (this.vector.presence[cell] !== absent) throw duplicateError(duplicateText)
    this.vector.presence[cell] = floatSample
    this.vector.values[cell] = value
  }
}

/** How one result is computed from each histogram. `histogram_quantiles` has one for each quantile. */
type Evaluation = Readonly<{
  /** Labels of the result at a step, made from those of the histogram. */
  labels: (labels: Labels, step: number) => Labels
  /** Whether the labels may differ from step to step. */
  labelsVary: boolean
  native: (histogram: Histogram, step: number, name: string) => number
  classic: (buckets: ClassicBuckets, step: number, name: string) => number
}>

function evaluate(
  argument: HistogramArgument,
  span: Span,
  annotations: Annotations,
  context: FunctionContext,
  evaluations: readonly Evaluation[],
): Vector {
  const { input, classic, native, classicWithSameLabels } = argument
  const { steps, presence } = input
  const { budget } = context
  const out = new Output(steps, Math.max(resultRowsMin, classic.length + native.length), context)
  const buckets = new ClassicBuckets()
  /** Marks with 1 the steps at which a classic and a native histogram have the same labels. Both are then ignored. */
  const clashes = new Map<Classic, Uint8Array>()

  for (const row of native) {
    const labels = input.labels[row]!
    const name = nameInAnnotations(labels, context)
    const classicTwin = classicWithSameLabels.get(row)
    for (const { labels: resultLabels, labelsVary, native: evaluateNative } of evaluations) {
      let resultRow = noRow
      for (let k = 0; k < steps; k++) {
        if (presence[row * steps + k] !== histogramSample) continue
        const hasClassicBuckets = classicTwin !== undefined && argument.gather(classicTwin, k, buckets)
        if (hasClassicBuckets) {
          annotations.mixedClassicNative(name, span)
          const clashingSteps = clashes.get(classicTwin) ?? new Uint8Array(steps)
          clashingSteps[k] = 1
          clashes.set(classicTwin, clashingSteps)
          continue
        }

        const histogram = input.histograms![row]![k]!
        budget.tick(histogram.positiveBuckets.length + histogram.negativeBuckets.length + workPerNativeHistogram)
        const value = evaluateNative(histogram, k, name)
        if (resultRow === noRow || labelsVary) resultRow = out.findOrAddRow(resultLabels(labels, k))
        out.set(resultRow, k, value)
      }
    }
  }

  for (const group of classic) {
    const name = nameInAnnotations(group.labels, context)
    const clashingSteps = clashes.get(group)
    for (const { labels: resultLabels, labelsVary, classic: evaluateClassic } of evaluations) {
      let resultRow = noRow
      for (let k = 0; k < steps; k++) {
        budget.tick(group.rows.length * workPerClassicBucket)
        if (clashingSteps !== undefined && clashingSteps[k] === 1) continue
        if (!argument.gather(group, k, buckets)) continue
        const value = evaluateClassic(buckets, k, name)
        if (resultRow === noRow || labelsVary) resultRow = out.findOrAddRow(resultLabels(group.labels, k))
        out.set(resultRow, k, value)
      }
    }
  }
  return out.vector
}

/** Warns of each φ that is outside of [0, 1], or NaN. `phis` has the φ of each step. */
function checkQuantiles(phis: Float64Array, span: Span, annotations: Annotations): void {
  for (const phi of phis) if (!(phi >= 0 && phi <= 1)) annotations.invalidQuantile(phi, span)
}

function quantileEvaluation(
  phis: Float64Array,
  span: Span,
  annotations: Annotations,
  timeOfStep: (step: number) => number,
  labels: Evaluation['labels'],
  { labelsVary }: Readonly<{ labelsVary: boolean }>,
): Evaluation {
  return {
    labels,
    labelsVary,
    native: (histogram, step, name) => nativeQuantile(phis[step]!, histogram, name, span, annotations),
    classic: (buckets, step, name) => {
      const value = buckets.quantile(phis[step]!)
      if (buckets.wasCorrected)
        annotations.forcedMonotonicity(
          name,
          span,
          timeOfStep(step),
          buckets.minBucket,
          buckets.maxBucket,
          buckets.maxDiff,
        )
      return value
    },
  }
}

export function histogramQuantile(
  phis: Float64Array,
  input: Vector,
  [phiSpan, inputSpan]: readonly [Span, Span],
  timeOfStep: (step: number) => number,
  annotations: Annotations,
  context: FunctionContext,
): Vector {
  checkQuantiles(phis, phiSpan, annotations)
  const argument = new HistogramArgument(input, inputSpan, annotations, context)
  return evaluate(argument, inputSpan, annotations, context, [
    quantileEvaluation(phis, inputSpan, annotations, timeOfStep, (labels) => labels, { labelsVary: false }),
  ])
}

/** Gives a series for each of the `quantiles`, with its φ in the label `label`. */
export function histogramQuantiles(
  input: Vector,
  label: string,
  quantiles: readonly Float64Array[],
  [inputSpan, ...phiSpans]: readonly [Span, ...Span[]],
  timeOfStep: (step: number) => number,
  annotations: Annotations,
  context: FunctionContext,
): Vector {
  quantiles.forEach((phis, i) => checkQuantiles(phis, phiSpans[i]!, annotations))
  const argument = new HistogramArgument(input, inputSpan, annotations, context)
  const evaluations = quantiles.map((phis) => {
    const labelsVary = phis.some((phi) => !Object.is(phi, phis[0]))
    const withPhi = (labels: Labels, step: number): Labels => withLabel(labels, label, openMetricsFloat(phis[step]!))
    return quantileEvaluation(phis, inputSpan, annotations, timeOfStep, withPhi, { labelsVary })
  })
  return evaluate(argument, inputSpan, annotations, context, evaluations)
}

/** @param span position of the vector in the query, for annotations. */
export function histogramFraction(
  lower: Float64Array,
  upper: Float64Array,
  input: Vector,
  span: Span,
  annotations: Annotations,
  context: FunctionContext,
): Vector {
  const argument = new HistogramArgument(input, span, annotations, context)
  return evaluate(argument, span, annotations, context, [
    {
      labels: (labels) => labels,
      labelsVary: false,
      native: (histogram, step, name) => nativeFraction(lower[step]!, upper[step]!, histogram, name, span, annotations),
      classic: (buckets, step) => buckets.fraction(lower[step]!, upper[step]!),
    },
  ])
}
