// Decodes metrics of OpenTelemetry into columns. A series is found by the bytes that describe it in the message; its
// labels are created only when the series is new.
//
// The series cache maps a key to the series' handle, the number by which the storage knows it. `#key` is built in three
// steps, so that the series of one metric or data point share their prefix:
//
//   for the metric       id of its scope │ kind of metric │ name │ unit           (naming.ts)
//   for the data point   its attributes │ `endOfAttributes`
//   for the series       which part of a histogram or summary it is │ its bound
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
import { MetricHeader, Naming, NamingProblem, seriesParts, type SeriesPart } from './naming.ts'
import { readOutline } from './outline.ts'
import { Point, pointTags, type PointKind } from './points.ts'
import type { OtlpTranslation } from './series-labels.ts'
import { dataTag, metricTag } from './tags.ts'
import { temporality } from './temporality.ts'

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
    /** What is stored for a zero threshold of 0. Default: 0. */
    zeroThreshold?: number
  }>

/** The fields of a metric that contain its data points. */
const pointKindByTag = new Map<number, PointKind>([
  [metricTag.gauge, 'number'],
  [metricTag.sum, 'number'],
  [metricTag.histogram, 'histogram'],
  [metricTag.exponentialHistogram, 'exponential'],
  [metricTag.summary, 'summary'],
])

const endOfAttributes = 0
/** The bound of a series that is neither a bucket nor a quantile. It is not used. */
const noBound = 0
/** The value of every sample of target_info. */
const infoValue = 1

const pointsPerStep = 1_000
/** The most samples of target_info per request, for resources whose data points are far apart. */
const targetInfoSamplesMax = 1_000

/** Rejects one data point, because the request's tenant may not write its labels. Unrelated to OTLP's scopes. */
class OutsideOfScope extends Error {}

export class OtlpDecoder extends WriteDecoder {
  /** The zeros to be added at the start times of series, with the option `startZeros`. */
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
  /** The names of the metrics whose temporality is not accepted, and the number of their data points. */
  readonly invalidTemporality = { names: new Set<string>(), points: 0 }
  /** The number of samples whose metric has no type, unit or help text. Only deltas that are kept have no type. */
  samplesWithoutMetadata = 0
  /** The number of data points in the last message, and of those that were converted to samples. */
  points = 0
  pointsTaken = 0
  readonly naming: Naming
  readonly #options: OtlpOptions
  readonly #key = new ByteWriter(4096)
  readonly #point = new Point()
  readonly #metric = new MetricHeader()
  #nowMs = 0
  /** The range of the current resource's data points, which target_info must cover. */
  #earliestMs = Infinity
  #latestMs = 0
  /** Whether the current resource has metrics of each temporality. Gauges and summaries have none. */
  #hasDeltas = false
  #hasCumulative = false
  /** Where the search for the metric's next data point begins. */
  #nextPointOffset = 0
  /** Whether the current metric may have data points that are not read yet. */
  #hasPoints = false
  /** The number that `streams` has for the current resource and scope; 0 until a delta needs it. */
  #senderNumber = 0
  /** The length of the prefix of `#key` that all data points of the current metric share. */
  #metricKeyLength = 0
  /** The length of the prefix that all series of the current data point share. */
  #pointKeyLength = 0
  /** The offsets of the current data point in the message. */
  #pointStart = 0
  #pointEnd = 0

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

  /** The base class calls this only from `decode`. Callers of this decoder use `steps` instead. */
  protected message(): void {
    throw new Error('BUG: this decoder reads in steps')
  }

  /** Reads a message, a few data points per step. After PromhiveError DECODE, the columns must not be used. */
  *steps(bytes: Uint8Array, nowMs: number): Steps {
    const { reader, naming } = this
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const startOffset = 0
    // These calls also forget the previous message, and remove idle series and streams
    this.begin(bytes, view, bytes.length, nowMs, startOffset)
    naming.begin(reader, nowMs, this.cache.partition)
    this.#nowMs = nowMs
    this.streams.begin(nowMs)
    this.zeros.clear()
    this.infos.clear()
    this.infos.origin = this.columns.origin
    this.emptyWithSum = 0
    this.emptyMetrics = 0
    this.infiniteBounds = 0
    this.invalidTemporality.names.clear()
    this.invalidTemporality.points = 0
    this.samplesWithoutMetadata = 0
    this.points = 0
    this.pointsTaken = 0

    for (const resource of readOutline(reader)) {
      naming.enterResource(resource)
      this.#earliestMs = Infinity
      this.#latestMs = 0
      this.#hasDeltas = false
      this.#hasCumulative = false
      for (const scope of resource.scopes) {
        naming.enterScope(scope)
        this.#senderNumber = 0
        // `metrics` has the start and the end offset of each metric
        for (let i = 0; i < scope.metrics.length; i += 2) {
          this.#enterMetric(scope.metrics[i]!, scope.metrics[i + 1]!)
          while (this.#hasPoints) {
            this.#readPoints()
            yield
          }
        }
      }
      const hadPoints = this.#earliestMs <= this.#latestMs
      if (hadPoints) this.#addTargetInfo()
    }
  }

  /** Finds the parts of the Metric message in [start, end), and prepares to read its data points. */
  #enterMetric(start: number, end: number): void {
    const { reader } = this
    const metric = this.#metric
    metric.clear()
    reader.at = start
    reader.end = end
    let dataStart = 0
    while (reader.at < end) {
      const tag = reader.tag()
      const isData = pointKindByTag.has(tag)
      const isText = tag === metricTag.name || tag === metricTag.description || tag === metricTag.unit
      if (!isData && !isText) {
        reader.skip(tag)
        continue
      }
      const fieldEnd = reader.readFieldEnd()
      if (tag === metricTag.name) {
        metric.nameStart = reader.at
        metric.nameEnd = fieldEnd
      } else if (tag === metricTag.description) {
        metric.helpStart = reader.at
        metric.helpEnd = fieldEnd
      } else if (tag === metricTag.unit) {
        metric.unitStart = reader.at
        metric.unitEnd = fieldEnd
      } else {
        metric.dataTag = tag
        dataStart = reader.at
        metric.dataEnd = fieldEnd
      }
      reader.at = fieldEnd
    }

    this.#nextPointOffset = dataStart
    let hasPoints = false
    this.#catchNamingProblem(() => {
      hasPoints = this.#enterData(dataStart, metric.dataEnd)
    })
    this.#hasPoints = hasPoints
  }

  /**
   * Runs `work`. If it throws a NamingProblem, reports the problem to the sender and returns false. The metric's
   * remaining data points are then skipped.
   */
  #catchNamingProblem(work: () => unknown): boolean {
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
    const kind = pointKindByTag.get(metric.dataTag)
    if (kind === undefined)
      throw new NamingProblem(`metric ${quote(this.naming.readName(metric))} has no data of a kind that is known`)

    reader.at = start
    reader.end = end
    let points = 0
    let givenTemporality = 0
    while (reader.at < end) {
      const tag = reader.tag()
      if (tag === dataTag.temporality) givenTemporality = reader.uint32()
      else if (tag === dataTag.isMonotonic) metric.isMonotonic = reader.uint32() !== 0
      else {
        if (tag === dataTag.point) points++
        reader.skip(tag)
      }
    }
    this.points += points

    const hasTemporality = metric.dataTag !== metricTag.gauge && kind !== 'summary'
    if (hasTemporality) {
      const isDelta = givenTemporality === temporality.delta
      const isAcceptedDelta = isDelta && this.#options.deltas !== 'refuse'
      if (givenTemporality !== temporality.cumulative && !isAcceptedDelta) {
        const name = quote(this.naming.readName(metric))
        this.invalidTemporality.names.add(name)
        this.invalidTemporality.points += points
        throw new NamingProblem(`invalid temporality and type combination for metric ${name}`)
      }
      if (isDelta) this.#hasDeltas = true
      else this.#hasCumulative = true
      metric.isDelta = isDelta
      metric.isKeptDelta = isDelta && this.#options.deltas === 'keep'
    }

    if (points === 0) {
      if (this.emptyMetrics === 0) this.emptyName = this.naming.readName(metric)
      this.emptyMetrics++
      return false
    }
    if (this.wantsMetadata(metric.nameStart, metric.nameEnd))
      this.addMetadata(this.naming.familyName(metric), this.naming.readMetadata(metric))
    this.naming.beginKey(metric, this.#key)
    this.#metricKeyLength = this.#key.length
    return true
  }

  /** Reads some of the metric's next data points. */
  #readPoints(): void {
    const { reader } = this
    const { dataEnd } = this.#metric
    const kind = pointKindByTag.get(this.#metric.dataTag)!
    reader.at = this.#nextPointOffset
    reader.end = dataEnd
    const canContinue = this.#catchNamingProblem(() => {
      let points = 0
      while (reader.at < dataEnd && points < pointsPerStep) {
        const tag = reader.tag()
        if (tag !== dataTag.point) {
          reader.skip(tag)
          continue
        }
        this.#key.length = this.#metricKeyLength
        const problemsBefore = this.problemCount
        const end = reader.readFieldEnd()
        try {
          this.#readPoint(kind, end)
        } catch (thrown) {
          if (!(thrown instanceof OutsideOfScope)) throw thrown
          this.refuse(thrown.message + this.#forMetricText())
          reader.at = end
        }
        if (this.problemCount === problemsBefore) this.pointsTaken++
        reader.end = dataEnd
        points++
      }
    })
    this.#nextPointOffset = reader.at
    this.#hasPoints = canContinue && reader.at < dataEnd
  }

  #readPoint(kind: PointKind, end: number): void {
    const { reader } = this
    const point = this.#point
    this.#pointStart = reader.at
    this.#pointEnd = end
    reader.end = end
    point.read(reader, end, kind, this.#copyAttribute)
    this.#key.u8(endOfAttributes)
    this.#pointKeyLength = this.#key.length

    // A point that is too far ahead is refused before it widens the range of target_info. A sample of target_info in
    // the future would make its later ones out of order.
    if (point.timeMs > this.timeMaxMs) return this.refuse(tooFarAhead + this.#forMetricText())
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
    const fieldEnd = reader.readFieldEnd()
    // The length is increased by 1, so that it never equals `endOfAttributes`
    this.#key.uvarint(fieldEnd - reader.at + 1)
    this.#key.part(reader.bytes, reader.at, fieldEnd)
    reader.at = fieldEnd
  }

  /** The end of an error message, which names the current metric. */
  readonly #forMetricText = (): string => ` for metric ${quote(this.naming.readName(this.#metric))}`

  /**
   * If deltas are added up, returns the total of this data point and the earlier ones, or null if the data point is
   * dropped. Otherwise returns the data point's value unchanged.
   */
  #accumulate<T>(delta: T, sum: (total: T, delta: T) => T): T | null {
    if (!this.#metric.isDelta || this.#metric.isKeptDelta) return delta
    this.#senderNumber ||= this.streams.senderNumber(this.tenant + this.naming.senderIdentity(), this.#nowMs)
    const key = this.naming.streamIdentity(this.#senderNumber, this.#metric, {
      start: this.#pointStart,
      end: this.#pointEnd,
    })
    const result = this.streams.advance(key, this.#point, delta, sum, this.#nowMs)
    if (result === null) return null
    this.#point.startMs = result.startMs
    return result.total
  }

  #addNumber(): void {
    const value = this.#accumulate(this.#point.value, addNumbers)
    if (value === null) return
    const handle = this.#seriesHandle(seriesParts.whole, noBound)
    this.#addSample(handle, value)
    const isGauge = this.#metric.dataTag === metricTag.gauge
    if (this.#point.exemplarCount > 0 && !isGauge) this.#addExemplars(handle, this.#readExemplars())
  }

  #addExplicit(): void {
    const { count, sum, hasSum, bounds, counts } = this.#point
    // The bucket up to +Inf is implied. If a sender lists it, the count "above +Inf" is added to the last bucket.
    if (bounds.at(-1) === Infinity) {
      this.infiniteBounds++
      bounds.pop()
      const countAboveInfinity = counts.length > bounds.length + 1 ? counts.pop()! : 0
      if (counts.length > 0) counts[counts.length - 1]! += countAboveInfinity
    }

    const point = this.#accumulate<ExplicitPoint>({ count, sum, bounds, counts }, addExplicit)
    if (point === null) return
    const exemplars = this.#readExemplars()
    if (this.#options.convertHistogramsToNhcb) {
      this.#addNative(customHistogram(point, this.#metric.isKeptDelta), exemplars)
      return
    }

    if (hasSum) this.#addSample(this.#seriesHandle(seriesParts.sum, noBound), point.sum)
    this.#addSample(this.#seriesHandle(seriesParts.count, noBound), point.count)
    let cumulativeCount = 0
    // The first exemplar that no bucket has taken yet
    let nextExemplar = 0
    for (let i = 0; i <= point.bounds.length; i++) {
      // The bucket +Inf needs no count of its own, but any other bucket without one is left out
      const lacksCount = i >= point.counts.length && i < point.bounds.length
      if (lacksCount) continue
      const bound = point.bounds[i] ?? Infinity
      cumulativeCount = bound === Infinity ? point.count : cumulativeCount + point.counts[i]!
      const handle = this.#seriesHandle(seriesParts.bucket, bound)
      this.#addSample(handle, cumulativeCount)

      // The bucket takes the exemplars up to the first one above its bound. A NaN is never above
      const firstExemplar = nextExemplar
      while (nextExemplar < exemplars.length && !(exemplars[nextExemplar]!.value > bound)) nextExemplar++
      if (nextExemplar > firstExemplar) this.#addExemplars(handle, exemplars.slice(firstExemplar, nextExemplar))
    }
  }

  #addExponential(): void {
    const { scale } = this.#point
    if (scale < exponentialSchemaMin) {
      const reason = `Scale must be >= ${exponentialSchemaMin}, was ${scale}`
      throw new NamingProblem(`cannot convert exponential to native histogram. ${reason}${this.#forMetricText()}`)
    }
    const histogram = this.#accumulate(exponentialHistogram(this.#point, this.#metric.isKeptDelta), addExponential)
    if (histogram === null) return

    const zeroThreshold = histogram.zeroThreshold || (this.#options.zeroThreshold ?? 0)
    const stored = zeroThreshold === histogram.zeroThreshold ? histogram : { ...histogram, zeroThreshold }
    this.#addNative(stored, this.#readExemplars())
  }

  #addSummary(): void {
    const { count, sum, quantiles } = this.#point
    this.#addSample(this.#seriesHandle(seriesParts.sum, noBound), sum)
    this.#addSample(this.#seriesHandle(seriesParts.count, noBound), count)
    for (const { quantile, value } of quantiles)
      this.#addSample(this.#seriesHandle(seriesParts.quantile, quantile), value)
  }

  #addNative(histogram: Histogram, exemplars: readonly PointExemplar[]): void {
    const { isStale, startMs, timeMs } = this.#point
    if (!isStale && histogram.count === 0 && histogram.sum !== 0) this.emptyWithSum++
    const handle = this.#seriesHandle(seriesParts.whole, noBound)
    const isTaken = this.addHistogram(
      handle,
      isStale ? staleHistogram(histogram) : histogram,
      timeMs,
      startMs,
      this.#forMetricText,
    )
    if (isTaken) this.#countIfWithoutMetadata()
    if (isTaken && this.#options.startZeros) this.zeros.beforeLastHistogram(this.columns)
    this.#addExemplars(handle, exemplars)
  }

  #addSample(handle: number, value: number): void {
    const { startMs, timeMs, isStale } = this.#point
    if (this.#options.startZeros) this.zeros.before(this.columns, handle, startMs, timeMs)
    this.columns.add(handle, timeMs, isStale ? staleNaN : value)
    if (this.#options.startTimes === true && !isStale) this.columns.startedAt(startMs)
    this.#countIfWithoutMetadata()
  }

  #countIfWithoutMetadata(): void {
    const { isKeptDelta, helpStart, helpEnd, unitStart, unitEnd } = this.#metric
    if (isKeptDelta && helpStart === helpEnd && unitStart === unitEnd) this.samplesWithoutMetadata++
  }

  #readExemplars(): readonly PointExemplar[] {
    if (this.#point.exemplarCount === 0 || this.#point.isStale) return noExemplars
    const kind = pointKindByTag.get(this.#metric.dataTag)!
    return readExemplars(this.reader, this.#pointStart, this.#pointEnd, pointTags[kind].exemplar)
  }

  #addExemplars(handle: number, exemplars: readonly PointExemplar[]): void {
    // A series accepts exemplars only in the order of time
    for (const exemplar of exemplars.toSorted((a, b) => a.timeMs - b.timeMs || a.value - b.value))
      this.#addExemplar(handle, exemplar)
  }

  #addExemplar(handle: number, { labels, value, timeMs }: PointExemplar): void {
    if (timeMs <= this.timeMaxMs) this.columns.exemplars.push({ handle, labels, value, timeMs, hasTime: timeMs !== 0 })
  }

  /** Returns the handle of one of the data point's series. `bound` matters only for a bucket or a quantile. */
  #seriesHandle(part: SeriesPart, bound: number): number {
    const key = this.#key
    key.length = this.#pointKeyLength
    key.u8(part.number)
    if (part.label !== '') key.f64(bound)
    // Both methods of the base class return −1 if they have no handle
    const cachedHandle = this.cachedHandle(key)
    if (cachedHandle >= 0) return cachedHandle
    const labels = this.naming.seriesLabels(this.#metric, { start: this.#pointStart, end: this.#pointEnd }, part, bound)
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
    let handle = this.cachedHandle(key)
    if (handle < 0) {
      this.#catchNamingProblem(() => {
        const labels = this.naming.targetInfoLabels()
        // An idle SDK repeats its cumulative metrics, but sends no deltas. With only deltas, target_info is therefore
        // sporadic: a pause in its samples does not mean that it has ended.
        const isSporadic = this.#hasDeltas && !this.#hasCumulative
        if (labels !== null) handle = this.openBytes(labels, key.bytes, key.view, 0, key.length, isSporadic)
      })
      if (handle < 0) return
    }

    const stepMs = this.#options.lookbackMs / 2
    const latestMs = this.#latestMs
    const steps = Math.min(targetInfoSamplesMax, Math.ceil((latestMs - this.#earliestMs) / stepMs))
    // If there are too many samples, the first ones are omitted
    const firstMs = Math.max(this.#earliestMs, latestMs - steps * stepMs)
    for (let i = 0; i < steps; i++) this.infos.add(handle, Math.floor(firstMs + i * stepMs), infoValue)
    this.infos.add(handle, latestMs, infoValue)
  }
}

const noExemplars: readonly PointExemplar[] = []
