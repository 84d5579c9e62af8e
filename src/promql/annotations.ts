// Warnings and infos of a query. Equal texts are reported once, with the position of the last one.
// Details and the position `(line:column)` are added when the texts are printed. Texts: prometheus
// util/annotations/annotations.go.
// A `span` is the position in the query that an annotation refers to, and `name` is a metric's name.
import { quote } from '../core/model/labels.ts'
import { momentOf, printMoment } from '../core/model/moment.ts'
import { formatFloatE, formatFloatG } from '../core/model/number-text.ts'
import type { Span } from './ast.ts'
import { printPosition } from './parse/parse.ts'

/** An `internal` annotation is never shown. It is a flag that travels with the others, from shards to the result. */
type Level = 'warning' | 'info' | 'internal'

/** Fields that are merged over all occurrences and printed with the text. */
type Detail =
  | {
      kind: 'monotonicity'
      minMs: number
      maxMs: number
      minBucket: number
      maxBucket: number
      maxDiff: number
      count: number
    }
  | { kind: 'overlap'; count: number }

export type Annotation = { level: Level; text: string; span: Span; detail: Detail | null }

export type HistogramOperation = 'addition' | 'subtraction' | 'aggregation'

const rangeDependenceText = 'the result depends on the range'

export class Annotations {
  /**
   * Annotations by their text, in the order in which they first occurred. They are plain data and may be sent to
   * another thread.
   */
  readonly entries: Annotation[] = []
  readonly #byText = new Map<string, Annotation>()

  add(annotation: Annotation): void {
    const existing = this.#byText.get(annotation.text)
    if (existing === undefined) {
      const copy = { ...annotation, detail: annotation.detail === null ? null : { ...annotation.detail } }
      this.#byText.set(annotation.text, copy)
      this.entries.push(copy)
      return
    }
    if (existing.detail === null || annotation.detail === null) {
      existing.span = annotation.span
      return
    }
    mergeDetail(existing.detail, annotation.detail)
  }

  merge(other: Annotations): void {
    for (const entry of other.entries) this.add(entry)
  }

  /**
   * Notes that, with this data, the same step might have a different result in a query with another time range
   * (plan/range-dependence.ts).
   */
  dependsOnRange(span: Span): void {
    this.add({ level: 'internal', text: rangeDependenceText, span, detail: null })
  }

  get isDependentOnRange(): boolean {
    return this.#byText.has(rangeDependenceText)
  }

  // ── warnings ──

  invalidQuantile(phi: number, span: Span): void {
    this.#warn(`quantile value should be between 0 and 1, got ${formatFloatG(phi)}`, span)
  }
  invalidIntegralRule(rule: number, span: Span): void {
    this.#warn(`strategy should be 0, 1, or 2 (default), using 2, got ${formatFloatG(rule)}`, span)
  }
  invalidRatio(ratio: number, capped: number, span: Span): void {
    this.#warn(
      `ratio value should be between -1 and 1, got ${formatFloatG(ratio)}, capping to ${formatFloatG(capped)}`,
      span,
    )
  }
  badBucketLabel(name: string, label: string, span: Span): void {
    this.#warn(withMetricName(`bucket label "le" is missing or has a malformed value of ${quote(label)}`, name), span)
  }
  mixedFloatsHistograms(name: string, span: Span): void {
    this.#warn(`encountered a mix of histograms and floats for metric name ${quote(name)}`, span)
  }
  mixedFloatsHistogramsInAggregation(span: Span): void {
    this.#warn('encountered a mix of histograms and floats for aggregation', span)
  }
  mixedClassicNative(name: string, span: Span): void {
    this.#warn(withMetricName('vector contains a mix of classic and native histograms', name), span)
  }
  notCounter(name: string, span: Span): void {
    this.#warn(`this native histogram metric is not a counter: ${quote(name)}`, span)
  }
  notGauge(name: string, span: Span): void {
    this.#warn(`this native histogram metric is not a gauge: ${quote(name)}`, span)
  }
  mixedExponentialCustom(name: string, span: Span): void {
    this.#warn(
      `vector contains a mix of histograms with exponential and custom buckets schemas for metric name ${quote(name)}`,
      span,
    )
  }
  incompatibleBuckets(operator: string, span: Span): void {
    this.#warn(`incompatible bucket layout encountered for binary operator ${operator}`, span)
  }
  sortInRange(span: Span): void {
    this.#warn('sort is ineffective for range queries since results are always ordered by labels', span)
  }
  resetCollision(operation: HistogramOperation, span: Span): void {
    this.#warn(`conflicting counter resets during histogram ${operation}`, span)
  }
  startOverlap(name: string, span: Span): void {
    const text = `sample has start time that overlaps with previous sample timestamp for metric ${quote(name)}`
    this.add({ level: 'warning', text: `PromQL warning: ${text}`, span, detail: { kind: 'overlap', count: 1 } })
  }

  // ── infos ──

  possibleNonCounter(name: string, span: Span): void {
    this.#info(`metric might not be a counter, name does not end in _total/_sum/_count/_bucket: ${quote(name)}`, span)
  }
  possibleNonCounterType(name: string, type: string, span: Span): void {
    this.#info(
      `metric might not be a counter, __type__ label is not set to "counter" or "histogram", got ${quote(type)}: ${quote(name)}`,
      span,
    )
  }
  forcedMonotonicity(
    name: string,
    span: Span,
    timeMs: number,
    minBucket: number,
    maxBucket: number,
    maxDiff: number,
  ): void {
    const text =
      'input to histogram_quantile needed to be fixed for monotonicity (see https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile)'
    const detail = {
      kind: 'monotonicity',
      minMs: timeMs,
      maxMs: timeMs,
      minBucket,
      maxBucket,
      maxDiff,
      count: 1,
    } as const
    this.add({ level: 'info', text: `PromQL info: ${withMetricName(text, name)}`, span, detail })
  }
  incompatibleTypes(left: string, operator: string, right: string, span: Span): void {
    this.#info(
      `incompatible sample types encountered for binary operator ${quote(operator)}: ${left} ${operator} ${right}`,
      span,
    )
  }
  ignoredInAggregation(operator: string, span: Span): void {
    this.#info(`ignored histogram in ${operator} aggregation`, span)
  }
  ignoredInMixedRange(name: string, span: Span): void {
    this.#info(
      `ignored histograms in a range containing both floats and histograms for metric name ${quote(name)}`,
      span,
    )
  }
  quantileNaNResult(name: string, span: Span): void {
    this.#info(withMetricName('input to histogram_quantile has NaN observations, result is NaN', name), span)
  }
  quantileNaNSkew(name: string, span: Span): void {
    this.#info(withMetricName('input to histogram_quantile has NaN observations, result is skewed higher', name), span)
  }
  fractionNaN(name: string, span: Span): void {
    this.#info(
      withMetricName('input to histogram_fraction has NaN observations, which are excluded from all fractions', name),
      span,
    )
  }
  boundsReconciled(operation: HistogramOperation, span: Span): void {
    this.#info(`mismatched custom buckets were reconciled during ${operation}`, span)
  }

  #warn(text: string, span: Span): void {
    this.add({ level: 'warning', text: `PromQL warning: ${text}`, span, detail: null })
  }
  #info(text: string, span: Span): void {
    this.add({ level: 'info', text: `PromQL info: ${text}`, span, detail: null })
  }

  /**
   * Texts as the API shows them. At most `countMax` for each level (0: all), and a line that counts the others.
   * @param query the text of the query, to which the positions refer.
   */
  print(query: string, countMax = 0): { warnings: string[]; infos: string[] } {
    const printLevel = (level: Level): string[] => {
      const entries = this.entries.filter((entry) => entry.level === level)
      const shown = countMax === 0 ? entries : entries.slice(0, countMax)
      const texts = shown.map((entry) => printAnnotation(entry, query))
      const omitted = entries.length - shown.length
      if (omitted > 0) texts.push(`${omitted} more ${level} annotations omitted`)
      return texts
    }
    return { warnings: printLevel('warning'), infos: printLevel('info') }
  }
}

/** Appends the metric's name, if the series has one. */
function withMetricName(text: string, name: string): string {
  return name === '' ? text : `${text} for metric name ${quote(name)}`
}

function mergeDetail(into: Detail, other: Detail): void {
  if (into.kind === 'overlap' || other.kind === 'overlap') {
    into.count += other.count
    return
  }
  into.minMs = Math.min(into.minMs, other.minMs)
  into.maxMs = Math.max(into.maxMs, other.maxMs)
  into.minBucket = Math.min(into.minBucket, other.minBucket)
  into.maxBucket = Math.max(into.maxBucket, other.maxBucket)
  into.maxDiff = Math.max(into.maxDiff, other.maxDiff)
  into.count += other.count
}

function printAnnotation(annotation: Annotation, query: string): string {
  const { text, detail } = annotation
  const position = printPosition(query, annotation.span.from)
  if (detail === null) return `${text} (${position})`
  if (detail.kind === 'overlap')
    return detail.count > 1 ? `${text} (${detail.count} occurrences) (${position})` : `${text} (${position})`

  const bounds = `${formatFloatG(detail.minBucket)} to ${formatFloatG(detail.maxBucket)}`
  const buckets = `from buckets ${bounds}, with a max diff of ${formatTwoDigits(detail.maxDiff)}`
  const times = `over ${detail.count} samples from ${printSecond(detail.minMs)} to ${printSecond(detail.maxMs)}`
  return `${text}, ${buckets}, ${times} (${position})`
}

/** Formats a number like Go's %.2g. */
function formatTwoDigits(value: number): string {
  const rounded = Number(value.toPrecision(2))
  const magnitude = Math.abs(rounded)
  return magnitude >= 100 && Number.isFinite(magnitude) ? formatFloatE(rounded) : formatFloatG(rounded)
}

/** Formats a time as in RFC 3339, in UTC and seconds. */
function printSecond(timeMs: number): string {
  return printMoment(momentOf(Math.trunc(timeMs / 1000) * 1000))
}
