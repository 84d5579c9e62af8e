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
import { familyTag, lastField } from './metrics-proto.ts'
import { printBoundLabel } from './numbers.ts'
import {
  protobufProblem,
  emptyHistogram,
  emptySummary,
  readMessageEnd,
  MetricMessage,
  skipUnknownField,
  uvarint,
  type ExemplarRange,
  type HistogramMessage,
  type SideMessage,
} from './protobuf-messages.ts'
import { sharedText } from './shared-texts.ts'

/** The index of each type is its number in protobuf. */
const protoTypes = ['counter', 'gauge', 'summary', 'untyped', 'histogram', 'gaugehistogram'] as const
type ProtoType = (typeof protoTypes)[number]

/**
 * All entries of a body. If the body is invalid, yields the entries before the problem, then throws PromhiveError
 * SCRAPE with the offset.
 */
export function* readProtobufEntries(body: Uint8Array, options: ReadOptions): Generator<MetricEntry> {
  // Entries have keys instead of fingerprints, so the seed does not matter
  const unusedSeed = 0
  const cursor = new ProtobufCursor(body, options, unusedSeed)
  for (let kind = cursor.next(); kind !== 'end'; kind = cursor.next()) {
    if (kind === 'metadata') {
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

/** The kinds of series that a Metric message can stand for. `histogram` is a native histogram. */
const seriesPart = { value: 0, histogram: 1, count: 2, sum: 3, quantile: 4, bucket: 5 } as const
/** By `seriesPart`: the suffix of the series' name. */
const suffixes = ['', '', '_count', '_sum', '', '_bucket'] as const
const noExemplars: readonly Exemplar[] = []
// Placeholders in the cursor's columns, for a series without a bound, and for the float of a native histogram
const noBound = 0
const noValue = 0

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
  #familyOffset = 0
  #protoType: ProtoType = 'counter'
  /** By `seriesPart`: the fingerprint of the series' name, with type and unit if these are labels. */
  readonly #nameFingerprints = suffixes.map(() => new Fingerprint())
  /** Start and end offset of each metric, in turn. */
  readonly #metricRanges: number[] = []
  #metricCount = 0
  #metricsRead = 0

  // The current metric, with its series in columns
  readonly #metric: MetricMessage
  readonly #labelsFingerprint = new Fingerprint()
  /** Reused for the fingerprint of each single label. */
  readonly #labelScratch = new Fingerprint()
  /** Null until a caller asks for the labels. */
  #labels: readonly string[] | null = null
  #histogram: Histogram | null = null
  readonly #partKinds: number[] = []
  #values = new Float64Array(8)
  readonly #bounds: number[] = []
  readonly #exemplars: (ExemplarRange | null)[] = []
  #seriesCount = 0
  /** The index of the current series in these columns. */
  #seriesIndex = 0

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
    this.#seriesIndex++
    if (this.#seriesIndex >= this.#seriesCount) {
      if (this.#metricsRead === this.#metricCount) return this.#nextFamily()
      try {
        this.#readMetric(this.#metricsRead++)
      } catch (thrown) {
        throw this.#metricProblem(thrown)
      }
    }

    const { fingerprint } = this
    const partKind = this.#partKinds[this.#seriesIndex]!
    // All kinds without a suffix have the same name as `seriesPart.value`
    const nameIndex = suffixes[partKind] === '' ? seriesPart.value : partKind
    fingerprint.copy(this.#nameFingerprints[nameIndex]!)
    fingerprint.addWord(this.#labelsFingerprint.high)
    fingerprint.addWord(this.#labelsFingerprint.low)
    const hasBound = partKind === seriesPart.quantile || partKind === seriesPart.bucket
    if (hasBound) fingerprint.addFloat(this.#bounds[this.#seriesIndex]!)

    this.value = this.#values[this.#seriesIndex]!
    this.histogram = partKind === seriesPart.histogram ? this.#histogram : null
    return 'series'
  }

  labels(): Labels {
    const { family, type, unit } = this.metadata
    const partKind = this.#partKinds[this.#seriesIndex]!
    const pairs = ['__name__', family + suffixes[partKind]!]
    if (this.#options.typeAndUnitLabels && type !== 'unknown') pairs.push('__type__', type)
    if (this.#options.typeAndUnitLabels && unit !== '') pairs.push('__unit__', unit)

    // The labels for type and unit replace those of the same names in the exposition
    const hasMetadataLabels = pairs.length > 2
    const reservedNames = hasMetadataLabels ? pairs.filter((_, i) => i % 2 === 0) : []
    this.#labels ??= this.#metric.labels()
    const exposed = this.#labels
    for (let i = 0; i < exposed.length; i += 2)
      if (!reservedNames.includes(exposed[i]!)) pairs.push(exposed[i]!, exposed[i + 1]!)

    if (partKind === seriesPart.bucket) pairs.push('le', printBoundLabel(this.#bounds[this.#seriesIndex]!))
    if (partKind === seriesPart.quantile) pairs.push('quantile', printBoundLabel(this.#bounds[this.#seriesIndex]!))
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
        const range = this.#exemplars[this.#seriesIndex] ?? null
        return range === null ? noExemplars : [metric.exemplarAt(range)]
      }
      const { exemplars, buckets } = metric.histogram ?? emptyHistogram()
      const ranges = exemplars.length > 0 ? exemplars : buckets.flatMap(({ exemplar }) => exemplar ?? [])
      return ranges.map((range) => metric.exemplarAt(range)).filter(({ timeMs }) => timeMs !== null)
    } catch (thrown) {
      throw this.#metricProblem(thrown)
    }
  }

  #metricProblem(thrown: unknown): Error {
    const metricIndex = this.#metricsRead - 1
    return protobufProblem(thrown, this.#familyOffset, this.#metricRanges[metricIndex * 2]!)
  }

  /** Skips families without metrics. */
  #nextFamily(): 'metadata' | 'end' {
    const reader = this.#reader
    while (reader.pos < reader.len) {
      this.#familyOffset = reader.pos
      try {
        const length = uvarint(reader)
        if (length > reader.len - reader.pos)
          throw new RangeError(`message of ${length} bytes, ${reader.len - reader.pos} left`)
        this.#readFamily(reader.pos + length)
      } catch (thrown) {
        throw protobufProblem(thrown, this.#familyOffset, reader.pos)
      }
      if (this.#metricCount > 0) return 'metadata'
    }
    return 'end'
  }

  #readFamily(end: number): void {
    const reader = this.#reader
    const { metadata } = this
    metadata.family = ''
    metadata.help = ''
    metadata.unit = ''
    this.#metricCount = 0
    this.#metricsRead = 0

    let typeNumber = 0
    while (reader.pos < end) {
      const tag = reader.uint32()
      if (tag === familyTag.metric) {
        // Only its offsets are noted here, because the family's type may follow its metrics
        const metricEnd = readMessageEnd(reader, end)
        this.#metricRanges[this.#metricCount * 2] = reader.pos
        this.#metricRanges[this.#metricCount * 2 + 1] = metricEnd
        this.#metricCount++
        reader.pos = metricEnd
      } else if (tag === familyTag.name) metadata.family = this.#readText(end)
      else if (tag === familyTag.help) metadata.help = this.#readText(end)
      else if (tag === familyTag.type) typeNumber = reader.uint32()
      else if (tag === familyTag.unit) metadata.unit = this.#readText(end)
      else skipUnknownField(reader, tag, end, lastField.family)
    }
    if (reader.pos !== end) throw new RangeError('field reaches over the end of its message')
    if (this.#metricCount === 0) return

    if (metadata.family === '') throw new RangeError('invalid metric name: empty')
    const protoType = protoTypes[typeNumber]
    if (protoType === undefined)
      throw new RangeError(`unknown metric type for metric "${metadata.family}": ${typeNumber}`)
    this.#protoType = protoType
    metadata.type = protoType === 'untyped' ? 'unknown' : protoType

    this.#hashName(seriesPart.value)
    if (protoType === 'counter' || protoType === 'gauge' || protoType === 'untyped') return
    for (const partKind of [seriesPart.count, seriesPart.sum, seriesPart.bucket]) this.#hashName(partKind)
  }

  #hashName(partKind: number): void {
    const { family, type, unit } = this.metadata
    const fingerprint = this.#nameFingerprints[partKind]!
    fingerprint.reset(this.#seed)
    fingerprint.addText(family + suffixes[partKind]!)
    if (!this.#options.typeAndUnitLabels) return
    fingerprint.addText(type)
    fingerprint.addText(unit)
  }

  #readText(outerEnd: number): string {
    const reader = this.#reader
    const end = readMessageEnd(reader, outerEnd)
    const text = sharedText(this.#view, reader.pos, end)
    reader.pos = end
    return text
  }

  /** Fills the columns with the series of a metric, of which there is at least one. */
  #readMetric(index: number): void {
    const metric = this.#metric.read(this.#metricRanges[index * 2]!, this.#metricRanges[index * 2 + 1]!)
    const { labelRanges, labelCount, values } = metric
    // The fingerprint ignores the order of labels. In protobuf, unlike in text, Prometheus treats the same labels in
    // another order as a duplicate of the series, which counts towards no limit.
    this.#labelsFingerprint.reset(this.#seed)
    for (let i = 0; i < labelCount * 2; i += 2) {
      this.#labelScratch.reset(this.#seed)
      this.#labelScratch.addBytes(this.#view, labelRanges[i]!, labelRanges[i + 1]!)
      this.#labelsFingerprint.addUnordered(this.#labelScratch)
    }

    this.#labels = null
    this.#seriesIndex = 0
    this.#seriesCount = 0
    this.timeMs = metric.timeMs === 0 ? null : metric.timeMs // proto3 does not distinguish 0 from a missing time
    this.startTimeMs = metric.startTimeMs

    const protoType = this.#protoType
    if (protoType === 'counter') this.#addSeries(seriesPart.value, values.counter, noBound, metric.exemplar)
    else if (protoType === 'gauge') this.#addSeries(seriesPart.value, values.gauge)
    else if (protoType === 'untyped') this.#addSeries(seriesPart.value, values.untyped)
    else if (protoType === 'summary') {
      const { count, sum, quantiles } = metric.summary ?? emptySummary
      this.#addSeries(seriesPart.count, count)
      this.#addSeries(seriesPart.sum, sum)
      for (let i = 0; i < quantiles.length; i += 2)
        this.#addSeries(seriesPart.quantile, quantiles[i + 1]!, quantiles[i])
    } else this.#addHistogram(metric.histogram ?? emptyHistogram())
  }

  #addSeries(partKind: number, value: number, bound = noBound, exemplar: ExemplarRange | null = null): void {
    const index = this.#seriesCount++
    if (index === this.#values.length) this.#values = growTo(this.#values, index * 2)
    this.#partKinds[index] = partKind
    this.#values[index] = value
    this.#bounds[index] = bound
    this.#exemplars[index] = exemplar
  }

  #addHistogram(message: HistogramMessage): void {
    const { nativeHistograms, keepClassic, convertClassic } = this.#options
    if (nativeHistograms && isNative(message)) {
      this.#histogram = toHistogram(message, this.#protoType, this.metadata.family, this.#buckets)
      this.#addSeries(seriesPart.histogram, noValue)
      if (keepClassic && message.buckets.length > 0) this.#addClassicSeries(message)
      return
    }
    if (keepClassic || !convertClassic) this.#addClassicSeries(message)
    if (!convertClassic) return
    this.#histogram = this.#convert(message, this.#protoType)
    this.#addSeries(seriesPart.histogram, noValue)
  }

  #addClassicSeries(histogram: HistogramMessage): void {
    const count = histogram.countFloat === 0 ? histogram.count : histogram.countFloat
    this.#addSeries(seriesPart.count, count)
    this.#addSeries(seriesPart.sum, histogram.sum)
    for (const bucket of histogram.buckets) {
      this.#addSeries(seriesPart.bucket, bucket.count, bucket.upperBound, bucket.exemplar)
      if (bucket.upperBound === Infinity) return
    }
    this.#addSeries(seriesPart.bucket, count, Infinity)
  }

  #convert(histogram: HistogramMessage, protoType: ProtoType): Histogram {
    const classic = this.#classic
    classic.clear()
    classic.setCount(histogram.countFloat === 0 ? histogram.count : histogram.countFloat)
    classic.setSum(histogram.sum)
    for (const bucket of histogram.buckets) classic.addBucket(bucket.upperBound, bucket.count)
    const { value: converted, problem } = classic.convert()
    if (problem !== null) throw new RangeError(`histogram "${this.metadata.family}": ${problem}`)
    return protoType === 'gaugehistogram' ? { ...converted, counterReset: counterReset.gauge } : converted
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
  protoType: ProtoType,
  name: string,
  reused: ReusedBuckets | null = null,
): Histogram {
  const { positive, negative } = message
  // The counts of a float histogram without observations are 0, so only its buckets show what it is
  const hasFloats = positive.floatCount > 0 || negative.floatCount > 0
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
    positiveBuckets: absoluteCounts(positive, isFloat, reused),
    negativeBuckets: absoluteCounts(negative, isFloat, reused),
    customBounds: null,
    counterReset: protoType === 'gaugehistogram' ? counterReset.gauge : counterReset.unknown,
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

function absoluteCounts(
  { deltas, deltaCount, floats, floatCount }: SideMessage,
  isFloat: boolean,
  reused: ReusedBuckets | null,
): Float64Array {
  const length = isFloat ? floatCount : deltaCount
  const out = reused?.take(length) ?? pooledBuckets(length)
  if (isFloat) {
    for (let i = 0; i < length; i++) out[i] = floats[i]!
    return out
  }
  let count = 0
  for (let i = 0; i < length; i++) {
    count += deltas[i]!
    out[i] = count
  }
  return out
}
