// Decodes metrics of OpenTelemetry into columns. A series is found by the bytes that describe it in the message; its
// labels are created only when the series is new.
//
//   metric    1 name  2 help  3 unit  5 gauge | 7 sum | 9 histogram | 10 exponential | 11 summary  { 1 points*   2 temporality   3 monotonic }
//   key       scope <number> │ kind of metric │ name │ unit │ attributes … 0 │ kind of series of a histogram or summary │ bound
//
// `metric` lists protobuf field numbers. The code compares tags, which are the field number * 8 + the wire type: 0x2a
// is a gauge, 0x3a a sum, 0x4a a histogram, 0x52 an exponential histogram and 0x5a a summary. `key` is the layout of a
// series' key in the cache, which gives its handle: the number by which the storage knows the series.
//
// Source: opentelemetry/proto/metrics/v1/metrics.proto; for the conversion: prometheus storage/remote/otlptranslator.
import { ByteWriter } from '../../src/core/base/bytes.ts'
import type { Steps } from '../../src/core/base/steps.ts'
import type { Appender } from '../../src/core/model/appender.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { exponentialSchemaMin } from '../../src/core/model/histogram-bounds.ts'
import { quote } from '../../src/core/model/labels.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import type { SeriesCacheOptions } from '../remote/series-cache.ts'
import { StartZeros } from '../remote/start-zeros.ts'
import { WriteColumns } from '../remote/write-columns.ts'
import { tooFarAhead, WriteDecoder } from '../remote/write-decoder.ts'
import { addExplicit, addExponential, addNumbers, type DeltaStreams } from './delta-streams.ts'
import { readExemplars, type PointExemplar } from './exemplars.ts'
import { customHistogram, exponentialHistogram, staleHistogram, type ExplicitPoint } from './histogram.ts'
import { MetricText, Naming, NamingProblem, seriesParts, type SeriesPart } from './naming.ts'
import { readOutline } from './outline.ts'
import { Point, pointTags, type PointKind } from './points.ts'
import type { OtlpTranslation } from './series-labels.ts'

export type OtlpOptions = OtlpTranslation &
  Readonly<{
    /** The lookback of queries. Samples of target_info are generated at half this interval. */
    lookbackMs: number
    /** How deltas are handled. `refuse` reports them in the response, and `keep` stores them unchanged. */
    deltas: 'refuse' | 'add up' | 'keep'
    typeAndUnitLabels: boolean
    /** Adds a zero at the start time of a series (--enable-feature=created-timestamp-zero-ingestion). */
    startZeros: boolean
    /** Stores start times (--enable-feature=st-storage). */
    startTimes?: boolean
  }>

/** The fields of a metric that contain its data points. */
const dataFields = new Map<number, PointKind>([
  [0x2a, 'number'],
  [0x3a, 'number'],
  [0x4a, 'histogram'],
  [0x52, 'exponential'],
  [0x5a, 'summary'],
])
const temporality = { delta: 1, cumulative: 2 }

const pointsPerStep = 1_000
/** The most samples of target_info per request, for resources whose data points are far apart. */
const infosMax = 1_000

/** Rejects one data point, because the request's tenant may not write its labels. Unrelated to OTLP's scopes. */
class OutsideOfScope extends Error {}

export class OtlpDecoder extends WriteDecoder {
  readonly zeros = new StartZeros()
  /**
   * The generated samples of target_info. They are appended separately, so that a rejected one is not reported as a
   * rejected data point.
   */
  readonly infos = new WriteColumns()
  /** The running totals of the series that are sent as deltas. */
  readonly streams: DeltaStreams
  /** Data points of the last message that have a sum although their count is 0. */
  emptyWithSum = 0
  /** The number of metrics without data points, which SDKs sometimes send, and the name of the first one. */
  emptyMetrics = 0
  emptyName = ''
  /** The number of histograms that list the infinite last bound, which is implied. */
  infiniteBounds = 0
  /** The number of data points in the last message, and of those that were converted to samples. */
  points = 0
  pointsTaken = 0
  readonly naming: Naming
  readonly #options: OtlpOptions
  readonly #key = new ByteWriter(4096)
  readonly #point = new Point()
  readonly #metric = new MetricText()
  #nowMs = 0
  /** The range of the current resource's data points, which target_info must cover. */
  #earliestMs = Infinity
  #latestMs = 0
  /** Whether the current resource has metrics of each temporality. Gauges and summaries have none. */
  #hasDeltas = false
  #hasCumulative = false
  /** Where the search for the metric's next data point begins. */
  #dataAt = 0
  #hasPoints = false
  /** The number that `streams` has for the current resource and scope; 0 until a delta needs it. */
  #sender = 0
  /**
   * The lengths of two prefixes of `#key`. All data points of the metric share the first, and all series of the current
   * data point share the second.
   */
  #prefixLength = 0
  #keyLength = 0
  /** The offsets of the current data point in the message. */
  #start = 0
  #end = 0

  constructor(
    appender: Appender,
    cache: Omit<SeriesCacheOptions, 'release'>,
    options: OtlpOptions,
    streams: DeltaStreams,
  ) {
    super(appender, cache)
    this.streams = streams
    this.#options = options
    this.naming = new Naming(options, cache)
  }

  protected message(): void {
    throw new Error('BUG: this decoder reads in steps')
  }

  /** Reads a message, a few data points per step. After PromhiveError DECODE, the columns must not be used. */
  *steps(bytes: Uint8Array, nowMs: number): Steps {
    const { reader, naming } = this
    // These calls also forget the previous message, and remove idle series and streams
    this.begin(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), bytes.length, nowMs, 0)
    naming.begin(reader, nowMs, this.cache.partition)
    this.#nowMs = nowMs
    this.streams.begin(nowMs)
    this.zeros.clear()
    this.infos.clear()
    this.infos.origin = this.columns.origin
    this.emptyWithSum = 0
    this.emptyMetrics = 0
    this.infiniteBounds = 0
    this.points = 0
    this.pointsTaken = 0
    for (const resource of readOutline(reader)) {
      naming.enterResource(resource)
      this.#earliestMs = Infinity
      this.#latestMs = 0
      this.#hasDeltas = this.#hasCumulative = false
      for (const scope of resource.scopes) {
        naming.enterScope(scope)
        this.#sender = 0
        // `metrics` has the start and the end offset of each metric
        for (let i = 0; i < scope.metrics.length; i += 2) {
          this.#enterMetric(scope.metrics[i]!, scope.metrics[i + 1]!)
          while (this.#hasPoints) {
            this.#readPoints()
            yield
          }
        }
      }
      if (this.#earliestMs <= this.#latestMs) this.#addTargetInfo()
    }
  }

  #enterMetric(start: number, end: number): void {
    const { reader } = this
    const metric = this.#metric
    metric.clear()
    reader.at = start
    reader.end = end
    let dataStart = 0
    while (reader.at < end) {
      const tag = reader.tag()
      const isData = dataFields.has(tag)
      if (!isData && tag !== 0x0a && tag !== 0x12 && tag !== 0x1a) {
        reader.skip(tag)
        continue
      }
      const stop = reader.span()
      if (tag === 0x0a) {
        metric.nameStart = reader.at
        metric.nameEnd = stop
      } else if (tag === 0x12) {
        metric.helpStart = reader.at
        metric.helpEnd = stop
      } else if (tag === 0x1a) {
        metric.unitStart = reader.at
        metric.unitEnd = stop
      } else {
        metric.field = tag
        dataStart = reader.at
        metric.dataEnd = stop
      }
      reader.at = stop
    }
    this.#dataAt = dataStart
    let hasPoints = false
    this.#guarded(() => (hasPoints = this.#enterData(dataStart, metric.dataEnd)))
    this.#hasPoints = hasPoints
  }

  /**
   * Runs `work`. If it throws a NamingProblem, reports the problem to the sender and returns false. The metric's
   * remaining data points are then skipped.
   */
  #guarded(work: () => unknown): boolean {
    try {
      work()
      return true
    } catch (thrown) {
      if (!(thrown instanceof NamingProblem)) throw thrown
      this.refuse(thrown.message)
      return false
    }
  }

  /**
   * Reads the fields that all data points of the metric share, and begins their keys. Returns false if there are no
   * data points.
   */
  #enterData(start: number, end: number): boolean {
    const { reader } = this
    const metric = this.#metric
    const kind = dataFields.get(metric.field)
    if (kind === undefined)
      throw new NamingProblem(`metric ${quote(this.naming.nameOf(metric))} has no data of a kind that is known`)
    reader.at = start
    reader.end = end
    let points = 0
    let given = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === 0x10) given = reader.uint32()
      else if (tag === 0x18) metric.isMonotonic = reader.uint32() !== 0
      else {
        if (tag === 0x0a) points++
        reader.skip(tag)
      }
    }
    this.points += points
    if (metric.field !== 0x2a && kind !== 'summary') {
      const isDelta = given === temporality.delta
      if (given !== temporality.cumulative && (!isDelta || this.#options.deltas === 'refuse')) {
        throw new NamingProblem(
          `invalid temporality and type combination for metric ${quote(this.naming.nameOf(metric))}`,
        )
      }
      if (isDelta) this.#hasDeltas = true
      else this.#hasCumulative = true
      metric.isDelta = isDelta
      metric.isKeptDelta = isDelta && this.#options.deltas === 'keep'
    }
    if (points === 0) {
      if (this.emptyMetrics++ === 0) this.emptyName = this.naming.nameOf(metric)
      return false
    }
    if (this.wantsMetadata(metric.nameStart, metric.nameEnd))
      this.addMetadata(this.naming.familyOf(metric), this.naming.metadataOf(metric))
    this.naming.beginKey(metric, this.#key)
    this.#prefixLength = this.#key.length
    return true
  }

  /** Reads some of the metric's next data points. */
  #readPoints(): void {
    const { reader } = this
    const { dataEnd, field } = this.#metric
    const kind = dataFields.get(field)!
    reader.at = this.#dataAt
    reader.end = dataEnd
    const isGood = this.#guarded(() => {
      for (let points = 0; reader.at < dataEnd && points < pointsPerStep;) {
        const tag = reader.tag()
        if (tag !== 0x0a) {
          reader.skip(tag)
          continue
        }
        this.#key.length = this.#prefixLength
        const problemsBefore = this.problemCount
        const end = reader.span()
        try {
          this.#readPoint(kind, end)
        } catch (thrown) {
          if (!(thrown instanceof OutsideOfScope)) throw thrown
          this.refuse(thrown.message + this.#forMetric())
          reader.at = end
        }
        if (this.problemCount === problemsBefore) this.pointsTaken++
        reader.end = dataEnd
        points++
      }
    })
    this.#dataAt = reader.at
    this.#hasPoints = isGood && reader.at < dataEnd
  }

  #readPoint(kind: PointKind, end: number): void {
    const { reader } = this
    const point = this.#point
    this.#start = reader.at
    this.#end = end
    reader.end = end
    point.read(reader, end, kind, this.#copyAttribute)
    this.#key.u8(0)
    this.#keyLength = this.#key.length
    // A refused point must not extend target_info, whose samples in the future would make the following ones out of
    // order
    if (point.timeMs > this.timeMaxMs) return this.refuse(tooFarAhead + this.#forMetric())
    if (point.timeMs < this.#earliestMs) this.#earliestMs = point.timeMs
    if (point.timeMs > this.#latestMs) this.#latestMs = point.timeMs
    if (kind === 'number') this.#addNumber()
    else if (kind === 'histogram') this.#addExplicit()
    else if (kind === 'exponential') this.#addExponential()
    else this.#addSummary()
  }

  /** Appends the bytes of the attribute at the reader's position to the key. */
  readonly #copyAttribute = (): void => {
    const { reader } = this
    const stop = reader.span()
    // one more than the length, because 0 marks the end of the attributes
    this.#key.uvarint(stop - reader.at + 1)
    this.#key.part(reader.bytes, reader.at, stop)
    reader.at = stop
  }

  readonly #forMetric = (): string => ` for metric ${quote(this.naming.nameOf(this.#metric))}`

  /** Adds up deltas: the total of this data point and the earlier ones. Null if the data point is dropped. */
  #total<T>(delta: T, sum: (total: T, delta: T) => T): T | null {
    if (!this.#metric.isDelta || this.#metric.isKeptDelta) return delta
    this.#sender ||= this.streams.senderOf(this.tenant + this.naming.senderIdentity(), this.#nowMs)
    const key = this.naming.streamIdentity(this.#sender, this.#metric, { start: this.#start, end: this.#end })
    const result = this.streams.advance(key, this.#point, delta, sum, this.#nowMs)
    if (result === null) return null
    this.#point.startMs = result.startMs
    return result.total
  }

  #addNumber(): void {
    const value = this.#total(this.#point.value, addNumbers)
    if (value === null) return
    const handle = this.#series(seriesParts.whole, 0)
    this.#add(handle, value)
    if (this.#point.exemplars > 0 && this.#metric.field !== 0x2a) this.#addExemplars(handle, this.#exemplars())
  }

  #addExplicit(): void {
    const { count, sum, hasSum, bounds, counts } = this.#point
    // The bucket up to +Inf is implied. If a sender lists it, the count "above +Inf" is added to the last bucket.
    if (bounds.at(-1) === Infinity) {
      this.infiniteBounds++
      bounds.pop()
      const beyond = counts.length > bounds.length + 1 ? counts.pop()! : 0
      if (counts.length > 0) counts[counts.length - 1]! += beyond
    }
    const point = this.#total<ExplicitPoint>({ count, sum, bounds, counts }, addExplicit)
    if (point === null) return
    const exemplars = this.#exemplars()
    if (this.#options.convertHistogramsToNhcb) {
      this.#addNative(customHistogram(point, this.#metric.isKeptDelta), exemplars)
      return
    }
    if (hasSum) this.#add(this.#series(seriesParts.sum, 0), point.sum)
    this.#add(this.#series(seriesParts.count, 0), point.count)
    let below = 0
    // The first exemplar that no bucket has taken yet
    let next = 0
    for (let i = 0; i <= point.bounds.length; i++) {
      if (i >= point.counts.length && i < point.bounds.length) continue
      const bound = point.bounds[i] ?? Infinity
      below = bound === Infinity ? point.count : below + point.counts[i]!
      const handle = this.#series(seriesParts.bucket, bound)
      this.#add(handle, below)
      const first = next
      while (next < exemplars.length && !(exemplars[next]!.value > bound)) next++
      if (next > first) this.#addExemplars(handle, exemplars.slice(first, next))
    }
  }

  #addExponential(): void {
    const { scale } = this.#point
    if (scale < exponentialSchemaMin) {
      throw new NamingProblem(
        `cannot convert exponential to native histogram. Scale must be >= ${exponentialSchemaMin}, was ${scale}${this.#forMetric()}`,
      )
    }
    const histogram = this.#total(exponentialHistogram(this.#point, this.#metric.isKeptDelta), addExponential)
    if (histogram !== null) this.#addNative(histogram, this.#exemplars())
  }

  #addSummary(): void {
    const { count, sum, quantiles } = this.#point
    this.#add(this.#series(seriesParts.sum, 0), sum)
    this.#add(this.#series(seriesParts.count, 0), count)
    for (const { quantile, value } of quantiles) this.#add(this.#series(seriesParts.quantile, quantile), value)
  }

  #addNative(histogram: Histogram, exemplars: readonly PointExemplar[]): void {
    const { isEnd, startMs, timeMs } = this.#point
    if (!isEnd && histogram.count === 0 && histogram.sum !== 0) this.emptyWithSum++
    const handle = this.#series(seriesParts.whole, 0)
    const isTaken = this.addHistogram(
      handle,
      isEnd ? staleHistogram(histogram) : histogram,
      timeMs,
      startMs,
      this.#forMetric,
    )
    if (isTaken && this.#options.startZeros) this.zeros.beforeLastHistogram(this.columns)
    this.#addExemplars(handle, exemplars)
  }

  #add(handle: number, value: number): void {
    const { startMs, timeMs, isEnd } = this.#point
    if (this.#options.startZeros) this.zeros.before(this.columns, handle, startMs, timeMs)
    this.columns.add(handle, timeMs, isEnd ? staleNaN : value)
    if (this.#options.startTimes === true && !isEnd) this.columns.startedAt(startMs)
  }

  #exemplars(): readonly PointExemplar[] {
    if (this.#point.exemplars === 0 || this.#point.isEnd) return none
    return readExemplars(this.reader, this.#start, this.#end, pointTags[dataFields.get(this.#metric.field)!].exemplar)
  }

  #addExemplars(handle: number, exemplars: readonly PointExemplar[]): void {
    // a series only accepts exemplars in the order of time
    for (const exemplar of exemplars.toSorted((a, b) => a.timeMs - b.timeMs || a.value - b.value))
      this.#addExemplar(handle, exemplar)
  }

  #addExemplar(handle: number, { labels, value, timeMs }: PointExemplar): void {
    if (timeMs <= this.timeMaxMs) this.columns.exemplars.push({ handle, labels, value, timeMs, hasTime: timeMs !== 0 })
  }

  /** Returns the handle of one of the data point's series. `bound` matters only for a bucket or a quantile. */
  #series(part: SeriesPart, bound: number): number {
    const key = this.#key
    key.length = this.#keyLength
    key.u8(part.number)
    if (part.label !== '') key.f64(bound)
    const known = this.known(key)
    if (known >= 0) return known
    const labels = this.naming.labelsOf(this.#metric, { start: this.#start, end: this.#end }, part, bound)
    const handle = this.openBytes(labels, key.bytes, key.view, 0, key.length)
    if (handle < 0) throw new OutsideOfScope(this.lastFault)
    return handle
  }

  /**
   * Writes target_info of a resource at its first sample, at its last one, and often enough between them that queries
   * always find a sample.
   */
  #addTargetInfo(): void {
    const key = this.#key
    this.naming.beginInfoKey(key)
    let handle = this.known(key)
    if (handle < 0) {
      this.#guarded(() => {
        const labels = this.naming.labelsOfInfo()
        // An idle SDK repeats its cumulative metrics, but sends no deltas. With only deltas, target_info is therefore
        // sporadic: a pause in its samples does not mean that it has ended.
        const isSporadic = this.#hasDeltas && !this.#hasCumulative
        if (labels !== null) handle = this.openBytes(labels, key.bytes, key.view, 0, key.length, isSporadic)
      })
      if (handle < 0) return
    }
    const stepMs = this.#options.lookbackMs / 2
    const latestMs = this.#latestMs
    const steps = Math.min(infosMax, Math.ceil((latestMs - this.#earliestMs) / stepMs))
    // if there are too many samples, the first ones are omitted
    const firstMs = Math.max(this.#earliestMs, latestMs - steps * stepMs)
    for (let i = 0; i < steps; i++) this.infos.add(handle, Math.floor(firstMs + i * stepMs), 1)
    this.infos.add(handle, latestMs, 1)
  }
}

const none: readonly PointExemplar[] = []
