// The delimited protobuf exposition: io.prometheus.client.MetricFamily messages, each preceded by its length as a
// varint. They are read field by field; labels become strings only for series whose labels a caller asks for.
// Source: prometheus client_model metrics.proto; model/textparse/protobufparse.go for the conversion to series.
import protobuf from 'protobufjs/minimal.js'
import type { Reader } from 'protobufjs'
import { viewOf } from '../../src/core/base/byte-ranges.ts'
import { growTo } from '../../src/core/base/grow-column.ts'
import { pooledBuckets, type ReusedBuckets } from '../../src/core/model/bucket-pool.ts'
import { counterReset, type Histogram, type Span } from '../../src/core/model/histogram.ts'
import { compact } from '../../src/core/model/histogram-arithmetic.ts'
import { noSpans } from '../../src/core/model/histogram-buckets.ts'
import { ClassicHistogram } from '../../src/core/model/histogram-classic.ts'
import { labelsKey, type Labels } from '../../src/core/model/labels.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import type { ExpositionCursor } from './cursor.ts'
import { sortedLabels, type Exemplar, type MetricEntry, type ReadOptions } from './entries.ts'
import { Fingerprint } from './fingerprint.ts'
import { printBoundLabel } from './numbers.ts'
import {
  broken,
  emptyHistogram,
  emptySummary,
  messageEnd,
  MetricMessage,
  skip,
  uvarint,
  type ExemplarPlace,
  type HistogramMessage,
  type SideMessage,
} from './protobuf-messages.ts'
import { sharedText } from './shared-texts.ts'

/** The index of each type is its number in protobuf. */
const wireTypes = ['counter', 'gauge', 'summary', 'untyped', 'histogram', 'gaugehistogram'] as const
type WireType = (typeof wireTypes)[number]

/**
 * All entries of a body. If the body is invalid, yields the entries before the problem, then throws PromhiveError
 * SCRAPE with the offset.
 */
export function* readProtobufEntries(body: Uint8Array, options: ReadOptions): Generator<MetricEntry> {
  const cursor = new ProtobufCursor(body, options, 0)
  for (let found = cursor.next(); found !== 'end'; found = cursor.next()) {
    if (found === 'metadata') {
      const { family, help, unit, type } = cursor.metadata
      yield { kind: 'help', family, help }
      if (unit !== '') yield { kind: 'unit', family, unit }
      yield { kind: 'type', family, type }
      continue
    }
    const { value, histogram, timeMs, startTimeMs } = cursor
    const labels = cursor.labels()
    const series = { key: labelsKey(labels), labels, timeMs, startTimeMs, exemplars: cursor.exemplars() }
    yield histogram === null ? { kind: 'sample', value, ...series } : { kind: 'histogram', histogram, ...series }
  }
}

/** The series that a Metric message can stand for. */
const part = { value: 0, histogram: 1, count: 2, sum: 3, quantile: 4, bucket: 5 } as const
/** By `part`: the suffix of the series' name. */
const suffixes = ['', '', '_count', '_sum', '', '_bucket'] as const
const noExemplars: readonly Exemplar[] = []

export class ProtobufCursor implements ExpositionCursor {
  readonly metadata = { family: '', help: '', unit: '', type: 'unknown' as MetricType }
  readonly fingerprint = new Fingerprint()
  value = 0
  histogram: Histogram | null = null
  timeMs: number | null = null
  startTimeMs = 0
  readonly #options: ReadOptions
  readonly #seed: number
  readonly #buckets: ReusedBuckets | null
  readonly #reader: Reader
  readonly #view: DataView
  readonly #classic = new ClassicHistogram()

  // The current family
  /** Its offset in the body, for error messages. */
  #familyAt = 0
  #wireType: WireType = 'counter'
  /** By suffix, the fingerprint of the name, with type and unit if these are labels. */
  readonly #ofNames = suffixes.map(() => new Fingerprint())
  /** Start and end offset of each metric, in turn. */
  readonly #metrics: number[] = []
  #metricCount = 0
  #metricsRead = 0

  // The current metric, with its series in columns
  readonly #metric: MetricMessage
  /** The fingerprint of all its labels. `#ofLabel` is scratch space for that of one label. */
  readonly #ofLabels = new Fingerprint()
  readonly #ofLabel = new Fingerprint()
  #labels: readonly string[] | null = null
  #histogram: Histogram | null = null
  readonly #parts: number[] = []
  #values = new Float64Array(8)
  readonly #bounds: number[] = []
  readonly #exemplars: (ExemplarPlace | null)[] = []
  #seriesCount = 0
  /** The index of the current series in these columns. */
  #series = 0

  /**
   * @param seed for the fingerprints, the hashes that identify series.
   * @param buckets reusable memory for the buckets of native histograms.
   */
  constructor(body: Uint8Array, options: ReadOptions, seed: number, buckets: ReusedBuckets | null = null) {
    this.#buckets = buckets
    this.#options = options
    this.#seed = seed
    this.#reader = protobuf.Reader.create(body)
    this.#view = viewOf(body)
    this.#metric = new MetricMessage(body)
  }

  next(): 'metadata' | 'series' | 'end' {
    if (++this.#series >= this.#seriesCount) {
      if (this.#metricsRead === this.#metricCount) return this.#nextFamily()
      try {
        this.#readMetric(this.#metricsRead++)
      } catch (thrown) {
        throw this.#brokenMetric(thrown)
      }
    }
    const { fingerprint } = this
    const which = this.#parts[this.#series]!
    // All parts without a suffix share the name of `part.value`. The last two parts have a bound as a further label.
    fingerprint.copy(this.#ofNames[suffixes[which] === '' ? part.value : which]!)
    fingerprint.addWord(this.#ofLabels.high)
    fingerprint.addWord(this.#ofLabels.low)
    if (which >= part.quantile) fingerprint.addFloat(this.#bounds[this.#series]!)
    this.value = this.#values[this.#series]!
    this.histogram = which === part.histogram ? this.#histogram : null
    return 'series'
  }

  labels(): Labels {
    const { family, type, unit } = this.metadata
    const which = this.#parts[this.#series]!
    const pairs = ['__name__', family + suffixes[which]!]
    if (this.#options.typeAndUnitLabels && type !== 'unknown') pairs.push('__type__', type)
    if (this.#options.typeAndUnitLabels && unit !== '') pairs.push('__unit__', unit)
    // The labels for type and unit replace those of the same names in the exposition
    const reserved = pairs.length > 2 ? pairs.filter((_, i) => i % 2 === 0) : []
    const own = (this.#labels ??= this.#metric.labels())
    for (let i = 0; i < own.length; i += 2) if (!reserved.includes(own[i]!)) pairs.push(own[i]!, own[i + 1]!)
    if (which >= part.quantile)
      pairs.push(which === part.bucket ? 'le' : 'quantile', printBoundLabel(this.#bounds[this.#series]!))
    return sortedLabels(pairs)
  }

  /**
   * The exemplars of the current series. For a native histogram, these are its native exemplars, or else the exemplars
   * of its classic buckets. In both cases, exemplars without a time are omitted.
   */
  exemplars(): readonly Exemplar[] {
    const metric = this.#metric
    try {
      if (this.histogram === null) {
        const place = this.#exemplars[this.#series] ?? null
        return place === null ? noExemplars : [metric.exemplarAt(place)]
      }
      const { exemplars, buckets } = metric.histogram ?? emptyHistogram()
      const places = exemplars.length > 0 ? exemplars : buckets.flatMap(({ exemplar }) => exemplar ?? [])
      return places.map((place) => metric.exemplarAt(place)).filter(({ timeMs }) => timeMs !== null)
    } catch (thrown) {
      throw this.#brokenMetric(thrown)
    }
  }

  #brokenMetric(thrown: unknown): Error {
    return broken(thrown, this.#familyAt, this.#metrics[this.#metricsRead * 2 - 2]!)
  }

  /** Skips families without metrics. */
  #nextFamily(): 'metadata' | 'end' {
    const reader = this.#reader
    while (reader.pos < reader.len) {
      this.#familyAt = reader.pos
      try {
        const length = uvarint(reader)
        if (length > reader.len - reader.pos)
          throw new RangeError(`message of ${length} bytes, ${reader.len - reader.pos} left`)
        this.#readFamily(reader.pos + length)
      } catch (thrown) {
        throw broken(thrown, this.#familyAt, reader.pos)
      }
      if (this.#metricCount > 0) return 'metadata'
    }
    return 'end'
  }

  #readFamily(end: number): void {
    const reader = this.#reader
    const { metadata } = this
    metadata.family = metadata.help = metadata.unit = ''
    this.#metricCount = this.#metricsRead = 0
    let wireType = 0
    while (reader.pos < end) {
      const tag = reader.uint32()
      // A tag is the field number × 8 + the wire type. 34 is a metric, of which only the offsets are noted here.
      if (tag === 34) {
        const metricEnd = messageEnd(reader, end)
        this.#metrics[this.#metricCount * 2] = reader.pos
        this.#metrics[this.#metricCount++ * 2 + 1] = reader.pos = metricEnd
      } else if (tag === 10) metadata.family = this.#text(end)
      else if (tag === 18) metadata.help = this.#text(end)
      else if (tag === 24) wireType = reader.uint32()
      else if (tag === 42) metadata.unit = this.#text(end)
      else skip(reader, tag, end, 5)
    }
    if (reader.pos !== end) throw new RangeError('field reaches over the end of its message')
    if (this.#metricCount === 0) return
    if (metadata.family === '') throw new RangeError('invalid metric name: empty')
    const known = wireTypes[wireType]
    if (known === undefined) throw new RangeError(`unknown metric type for metric "${metadata.family}": ${wireType}`)
    this.#wireType = known
    metadata.type = known === 'untyped' ? 'unknown' : known
    this.#hashName(part.value)
    if (known === 'counter' || known === 'gauge' || known === 'untyped') return
    for (const which of [part.count, part.sum, part.bucket]) this.#hashName(which)
  }

  #hashName(which: number): void {
    const { family, type, unit } = this.metadata
    const fingerprint = this.#ofNames[which]!
    fingerprint.reset(this.#seed)
    fingerprint.addText(family + suffixes[which]!)
    if (!this.#options.typeAndUnitLabels) return
    fingerprint.addText(type)
    fingerprint.addText(unit)
  }

  #text(outerEnd: number): string {
    const reader = this.#reader
    const end = messageEnd(reader, outerEnd)
    const text = sharedText(this.#view, reader.pos, end)
    reader.pos = end
    return text
  }

  /** Every metric has at least one series. */
  #readMetric(index: number): void {
    const metric = this.#metric.read(this.#metrics[index * 2]!, this.#metrics[index * 2 + 1]!)
    const { labelRanges, labelCount, values } = metric
    // The fingerprint ignores the order of labels. In protobuf, unlike in text, Prometheus treats the same labels in
    // another order as a duplicate of the series, which counts towards no limit.
    this.#ofLabels.reset(this.#seed)
    for (let i = 0; i < labelCount * 2; i += 2) {
      this.#ofLabel.reset(this.#seed)
      this.#ofLabel.addBytes(this.#view, labelRanges[i]!, labelRanges[i + 1]!)
      this.#ofLabels.addUnordered(this.#ofLabel)
    }
    this.#labels = null
    this.#series = this.#seriesCount = 0
    this.timeMs = metric.timeMs === 0 ? null : metric.timeMs // proto3 does not distinguish 0 from a missing time
    this.startTimeMs = metric.startTimeMs
    const wireType = this.#wireType
    if (wireType === 'counter') this.#push(part.value, values.counter, 0, metric.exemplar)
    else if (wireType === 'gauge') this.#push(part.value, values.gauge)
    else if (wireType === 'untyped') this.#push(part.value, values.untyped)
    else if (wireType === 'summary') {
      const { count, sum, quantiles } = metric.summary ?? emptySummary
      this.#push(part.count, count)
      this.#push(part.sum, sum)
      for (let i = 0; i < quantiles.length; i += 2) this.#push(part.quantile, quantiles[i + 1]!, quantiles[i])
    } else this.#pushHistogram(metric.histogram ?? emptyHistogram())
  }

  #push(which: number, value: number, bound = 0, exemplar: ExemplarPlace | null = null): void {
    const n = this.#seriesCount++
    if (n === this.#values.length) this.#values = growTo(this.#values, n * 2)
    this.#parts[n] = which
    this.#values[n] = value
    this.#bounds[n] = bound
    this.#exemplars[n] = exemplar
  }

  #pushHistogram(message: HistogramMessage): void {
    const { nativeHistograms, keepClassic, convertClassic } = this.#options
    if (nativeHistograms && isNative(message)) {
      this.#histogram = toHistogram(message, this.#wireType, this.metadata.family, this.#buckets)
      this.#push(part.histogram, 0)
      if (keepClassic && message.buckets.length > 0) this.#pushClassic(message)
      return
    }
    if (keepClassic || !convertClassic) this.#pushClassic(message)
    if (!convertClassic) return
    this.#histogram = this.#convert(message, this.#wireType)
    this.#push(part.histogram, 0)
  }

  #pushClassic(histogram: HistogramMessage): void {
    const count = histogram.countFloat === 0 ? histogram.count : histogram.countFloat
    this.#push(part.count, count)
    this.#push(part.sum, histogram.sum)
    for (const bucket of histogram.buckets) {
      this.#push(part.bucket, bucket.count, bucket.upperBound, bucket.exemplar)
      if (bucket.upperBound === Infinity) return
    }
    this.#push(part.bucket, count, Infinity)
  }

  #convert(histogram: HistogramMessage, wireType: WireType): Histogram {
    const classic = this.#classic
    classic.clear()
    classic.setCount(histogram.countFloat === 0 ? histogram.count : histogram.countFloat)
    classic.setSum(histogram.sum)
    for (const bucket of histogram.buckets) classic.addBucket(bucket.upperBound, bucket.count)
    const { value: converted, problem } = classic.convert()
    if (problem !== null) throw new RangeError(`histogram "${this.metadata.family}": ${problem}`)
    return wireType === 'gaugehistogram' ? { ...converted, counterReset: counterReset.gauge } : converted
  }
}

// ---- native histograms ----

/**
 * Whether a histogram is native. It is classic if it has no span, no zero threshold and no zero count.
 * A native histogram without observations has a span of length 0.
 */
function isNative(histogram: HistogramMessage): boolean {
  const { positive, negative, zeroThreshold, zeroCount, zeroCountFloat } = histogram
  return positive.spanCount > 0 || negative.spanCount > 0 || zeroThreshold > 0 || zeroCount > 0 || zeroCountFloat > 0
}

/** Throws RangeError if spans and buckets do not match. */
export function toHistogram(
  message: HistogramMessage,
  wireType: WireType,
  name: string,
  reused: ReusedBuckets | null = null,
): Histogram {
  const { positive, negative } = message
  // a float histogram without observations also has float buckets
  const hasFloats = positive.floatCount + negative.floatCount > 0
  const isFloat = message.countFloat > 0 || message.zeroCountFloat > 0 || hasFloats
  return compact({
    isFloat,
    schema: message.schema,
    zeroThreshold: message.zeroThreshold,
    zeroCount: isFloat ? message.zeroCountFloat : message.zeroCount,
    count: isFloat ? message.countFloat : message.count,
    sum: message.sum,
    positiveSpans: checkedSpans(positive, isFloat, name, 'positive'),
    negativeSpans: checkedSpans(negative, isFloat, name, 'negative'),
    positiveBuckets: bucketsOf(positive, isFloat, reused),
    negativeBuckets: bucketsOf(negative, isFloat, reused),
    customBounds: null,
    counterReset: wireType === 'gaugehistogram' ? counterReset.gauge : counterReset.unknown,
  })
}

function checkedSpans(side: SideMessage, isFloat: boolean, name: string, sign: string): readonly Span[] {
  const { spans, spanCount } = side
  const buckets = isFloat ? side.floatCount : side.deltaCount
  let total = 0
  for (let i = 0; i < spanCount; i++) total += spans[i]!.length
  if (total !== buckets)
    throw new RangeError(`histogram "${name}": ${sign} side: spans require ${total} buckets, have ${buckets}`)
  return spanCount === 0 ? noSpans : spans.slice(0, spanCount)
}

function bucketsOf(
  { deltas, deltaCount, floats, floatCount }: SideMessage,
  isFloat: boolean,
  reused: ReusedBuckets | null,
): Float64Array {
  const length = isFloat ? floatCount : deltaCount
  const out = reused?.take(length) ?? pooledBuckets(length)
  if (isFloat) for (let i = 0; i < length; i++) out[i] = floats[i]!
  else for (let i = 0, count = 0; i < length; i++) out[i] = count += deltas[i]!
  return out
}
