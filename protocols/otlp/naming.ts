// Names the series of OpenTelemetry's data points, for decoder.ts. A series has a key and labels. The key consists of
// the bytes that describe the series in an OTLP message, and finds it in the series cache. The labels are costly to
// make, so they are made only for a key that is new.
//
// A message has resources (the senders), each with scopes (their instrumentation libraries), each with metrics.
// `Naming` keeps the current resource and scope.
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { metricNameLabel, type Labels } from '../../src/core/model/labels.ts'
import type { Metadata, MetricType } from '../../src/core/model/metadata.ts'
import { formatFloatF } from '../../src/core/model/number-text.ts'
import type { ProtoReader } from '../remote/protobuf.ts'
import { SeriesCache, type SeriesCacheOptions } from '../remote/series-cache.ts'
import { readAttributes, type Attribute } from './attributes.ts'
import { escapesNames, metricNameOf, unitName, type NamedKind } from './names.ts'
import { readScopeText, type Range, type ResourceOutline, type ScopeOutline } from './outline.ts'
import { pointTags } from './points.ts'
import { NamingProblem, SeriesLabels, type OtlpTranslation, type ResourceLabels } from './series-labels.ts'
import { metricTag, noTag, resourceTag } from './tags.ts'

export { NamingProblem }

/** One of the series that a data point is converted to. */
export type SeriesPart = Readonly<{
  /** Stands for this part in keys. */
  number: number
  /** Follows the name of the metric. */
  suffix: string
  /** The label that holds the bound of a bucket or quantile; '' for the other parts. */
  label: '' | 'le' | 'quantile'
}>
/** `whole` is the only series of a number or a native histogram. */
export const seriesParts = {
  whole: { number: 0, suffix: '', label: '' },
  sum: { number: 1, suffix: '_sum', label: '' },
  count: { number: 2, suffix: '_count', label: '' },
  bucket: { number: 3, suffix: '_bucket', label: 'le' },
  quantile: { number: 4, suffix: '', label: 'quantile' },
} as const satisfies Readonly<Record<string, SeriesPart>>

/** Positions of a metric's description in the message, and its properties. One object is reused for all metrics. */
export class MetricHeader {
  nameStart = 0
  nameEnd = 0
  helpStart = 0
  helpEnd = 0
  unitStart = 0
  unitEnd = 0
  /** The tag of the field with the data points, which gives the kind of metric, such as `metricTag.gauge`. */
  dataTag = noTag
  /** The offset at which that field ends. */
  dataEnd = 0
  isDelta = false
  /** Whether deltas are stored unchanged. */
  isKeptDelta = false
  isMonotonic = false

  clear(): void {
    this.nameStart = 0
    this.nameEnd = 0
    this.helpStart = 0
    this.helpEnd = 0
    this.unitStart = 0
    this.unitEnd = 0
    this.dataTag = noTag
    this.dataEnd = 0
    this.isDelta = false
    this.isKeptDelta = false
    this.isMonotonic = false
  }
}

/** In the key of a resource, this takes the place of the resource id that a scope's key has. Ids begin at 1. */
const noResource = 0
// The flags in the key of a metric
const monotonicFlag = 1
const deltaFlag = 2

export class Naming {
  readonly #options: OtlpTranslation & Readonly<{ typeAndUnitLabels: boolean }>
  readonly #labels: SeriesLabels
  /** A context is a resource or a scope. This cache gives each an id, which keeps the keys of series short. */
  readonly #contexts: SeriesCache
  readonly #contextKey = new ByteWriter(1024)
  #nextContextId = 1
  #reader!: ProtoReader
  #resource!: ResourceOutline
  #scope!: ScopeOutline
  #resourceId = 0
  #scopeId = 0
  /** Labels that all series of the resource or the scope have; null until a new series needs them. */
  #resourceLabels: ResourceLabels | null = null
  #scopeLabels: ReadonlyMap<string, string> | null = null

  constructor(
    options: OtlpTranslation & Readonly<{ typeAndUnitLabels: boolean }>,
    cache: Omit<SeriesCacheOptions, 'release'>,
  ) {
    this.#options = options
    this.#labels = new SeriesLabels(options)
    this.#contexts = new SeriesCache({
      ...cache,
      bytesMax: Math.min(16 << 20, cache.bytesMax / 2),
      entriesMax: 100_000,
      hasWideHandles: true,
      // The handles in this cache are plain ids, which need no release
      release: () => {},
    })
  }

  /** For the last message: labels that several attributes were converted to, each with a warning in words. */
  get collisions(): ReadonlyMap<string, string> {
    return this.#labels.collisions
  }

  /** @param partition the partition of the series cache for the request's tenant. */
  begin(reader: ProtoReader, nowMs: number, partition: number): void {
    this.#contexts.partition = partition
    this.#reader = reader
    this.#contexts.begin(nowMs)
    this.#labels.collisions.clear()
  }

  enterResource(resource: ResourceOutline): void {
    this.#resource = resource
    this.#resourceLabels = null
    this.#resourceId = this.#contextId(noResource, resource.message, emptyRange)
  }

  enterScope(scope: ScopeOutline): void {
    this.#scope = scope
    this.#scopeLabels = null
    this.#scopeId = this.#contextId(this.#resourceId, scope.message, scope.schemaUrl)
  }

  /** Returns the id of a resource or scope, found by the bytes of its message. A new one gets the next id. */
  #contextId(resourceId: number, message: Range, schemaUrl: Range): number {
    const key = this.#contextKey
    key.length = 0
    key.uvarint(resourceId)
    key.uvarint(message.end - message.start)
    key.raw(this.#reader.bytes.subarray(message.start, message.end))
    key.raw(this.#reader.bytes.subarray(schemaUrl.start, schemaUrl.end))
    const entry = this.#contexts.find(key.view, 0, key.length)
    if (entry >= 0) return this.#contexts.handle(entry)
    const id = this.#nextContextId++
    this.#contexts.add(key.bytes, key.view, 0, key.length, id)
    return id
  }

  /** Writes the beginning of the key, which all series of a metric share. */
  beginKey(metric: MetricHeader, key: ByteWriter): void {
    const { dataTag, nameStart, nameEnd, unitStart, unitEnd, isDelta, isMonotonic } = metric
    const { bytes } = this.#reader
    key.length = 0
    key.uvarint(this.#scopeId)
    key.u8(dataTag)
    key.u8((isDelta ? deltaFlag : 0) | (isMonotonic ? monotonicFlag : 0))
    key.uvarint(nameEnd - nameStart)
    key.part(bytes, nameStart, nameEnd)
    key.uvarint(unitEnd - unitStart)
    key.part(bytes, unitStart, unitEnd)
  }

  /** Writes the key of the resource's target_info. */
  beginInfoKey(key: ByteWriter): void {
    key.length = 0
    key.uvarint(this.#resourceId)
    // The key of a metric always has a real tag here, so the two cannot be equal
    key.u8(noTag)
  }

  readName({ nameStart, nameEnd }: MetricHeader): string {
    return utf8.decode(this.#reader.bytes.subarray(nameStart, nameEnd))
  }

  #readUnit({ unitStart, unitEnd }: MetricHeader): string {
    return utf8.decode(this.#reader.bytes.subarray(unitStart, unitEnd))
  }

  /** The name under which a metric is stored, without the suffixes of its parts. Throws NamingProblem. */
  familyName(metric: MetricHeader): string {
    const kind = namedKind(metric)
    const { value: name, problem } = metricNameOf(this.readName(metric), this.#readUnit(metric), kind, this.#options)
    if (problem !== null) throw new NamingProblem(problem)
    return name
  }

  readMetadata(metric: MetricHeader): Metadata {
    const help = utf8.decode(this.#reader.bytes.subarray(metric.helpStart, metric.helpEnd))
    return {
      type: metric.isKeptDelta ? 'unknown' : metricType(metric),
      help,
      unit: unitName(this.#readUnit(metric), 'escaped'),
    }
  }

  /**
   * Identifies the current resource and scope. Unlike their keys, it depends neither on the order of attributes nor on
   * a cache.
   */
  senderIdentity(): string {
    const { name, version, attributes } = readScopeText(this.#reader, this.#scope)
    return JSON.stringify([sortByKey(this.#resourceAttributes()), name, version, sortByKey(attributes)])
  }

  /** Like `senderIdentity`, but identifies the stream of deltas to which a data point belongs. */
  streamIdentity(sender: number, metric: MetricHeader, point: Range): string {
    const attributes = readAttributes(this.#reader, point.start, point.end, attributeTag(metric))
    return JSON.stringify([
      sender,
      metric.dataTag,
      metric.isMonotonic,
      this.readName(metric),
      this.#readUnit(metric),
      sortByKey(attributes),
    ])
  }

  /** The encoded labels of a new series. `bound` matters only for a bucket or a quantile. Throws NamingProblem. */
  seriesLabels(metric: MetricHeader, point: Range, { suffix, label }: SeriesPart, bound: number): Uint8Array {
    const reader = this.#reader
    this.#resourceLabels ??= this.#labels.ofResource(this.#resourceAttributes())
    this.#scopeLabels ??= this.#labels.ofScope(readScopeText(reader, this.#scope))
    const family = this.familyName(metric)
    const unit = this.#readUnit(metric)

    // The labels that replace attributes of the same names
    const overrides: Attribute[] = []
    if (this.#options.typeAndUnitLabels) {
      if (!metric.isKeptDelta) overrides.push(['__type__', metricType(metric)])
      // The unit of the metadata is translated once more for the label
      const metadataUnit = unitName(unit, 'escaped')
      overrides.push(['__unit__', unitName(metadataUnit, escapesNames(this.#options) ? 'escaped' : 'unescaped')])
    }
    if (label !== '') overrides.push([label, formatFloatF(bound)])
    overrides.push([metricNameLabel, family + suffix])
    const attributes = readAttributes(reader, point.start, point.end, attributeTag(metric))
    return encodeWithinLimits(this.#labels.ofPoint(attributes, this.#resourceLabels, this.#scopeLabels, overrides))
  }

  /** The encoded labels of target_info, or null if the resource has no attributes for it. Throws NamingProblem. */
  targetInfoLabels(): Uint8Array | null {
    const labels = this.#labels.ofTargetInfo(this.#resourceAttributes())
    return labels === null ? null : encodeWithinLimits(labels)
  }

  #resourceAttributes(): Attribute[] {
    const { start, end } = this.#resource.message
    return readAttributes(this.#reader, start, end, resourceTag.attribute)
  }
}

const emptyRange: Range = { start: 0, end: 0 }
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

function compareKeys([a]: Attribute, [b]: Attribute): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}

const sortByKey = (attributes: readonly Attribute[]): Attribute[] => attributes.toSorted(compareKeys)

/** The kind that decides the suffix of a metric's name. */
function namedKind({ dataTag, isMonotonic }: MetricHeader): NamedKind {
  if (dataTag === metricTag.gauge) return 'gauge'
  return dataTag === metricTag.sum && isMonotonic ? 'counter' : 'other'
}

function metricType({ dataTag, isMonotonic }: MetricHeader): MetricType {
  if (dataTag === metricTag.gauge) return 'gauge'
  if (dataTag === metricTag.sum) return isMonotonic ? 'counter' : 'gauge'
  return dataTag === metricTag.summary ? 'summary' : 'histogram'
}

/** The tag of the attributes in the metric's data points. Summaries have the same one as numbers. */
function attributeTag({ dataTag }: MetricHeader): number {
  if (dataTag === metricTag.histogram) return pointTags.histogram.attribute
  if (dataTag === metricTag.exponentialHistogram) return pointTags.exponential.attribute
  return pointTags.number.attribute
}

function encodeWithinLimits(labels: Labels): Uint8Array {
  if (labels.length > limits.labelsPerSeriesMax * 2)
    throw new NamingProblem(`more than ${limits.labelsPerSeriesMax} labels`)
  const bytes = labelBytes(labels)
  if (bytes.length > limits.labelBytesPerSeriesMax) {
    throw new NamingProblem(`more than ${limits.labelBytesPerSeriesMax} bytes of labels`)
  }
  return bytes
}
