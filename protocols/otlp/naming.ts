// Finds the series of a data point: creates its key, and its labels if the key is new. Keeps the current resource and
// scope. The key consists of the bytes that describe the series in an OTLP message, and finds it in the series cache.
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { metricNameLabel, type Labels } from '../../src/core/model/labels.ts'
import type { Metadata, MetricType } from '../../src/core/model/metadata.ts'
import { formatFloatF } from '../../src/core/model/number-text.ts'
import type { ProtoReader } from '../remote/protobuf.ts'
import { SeriesCache, type SeriesCacheOptions } from '../remote/series-cache.ts'
import { readAttributes, type Attribute } from './attributes.ts'
import { escapes, metricNameOf, unitName } from './names.ts'
import { readScopeText, type Range, type ResourceOutline, type ScopeOutline } from './outline.ts'
import { pointTags } from './points.ts'
import { NamingProblem, SeriesLabels, type OtlpTranslation, type ResourceLabels } from './series-labels.ts'

export { NamingProblem }

/**
 * One of the series that a data point is converted to: its number in keys, its name's suffix,
 * and the label that distinguishes it from similar series.
 */
export type SeriesPart = Readonly<{ number: number; suffix: string; label: '' | 'le' | 'quantile' }>
export const seriesParts = {
  whole: { number: 0, suffix: '', label: '' },
  sum: { number: 1, suffix: '_sum', label: '' },
  count: { number: 2, suffix: '_count', label: '' },
  bucket: { number: 3, suffix: '_bucket', label: 'le' },
  quantile: { number: 4, suffix: '', label: 'quantile' },
} as const satisfies Readonly<Record<string, SeriesPart>>

/** Positions of a metric's description in the message, and its properties. One object is reused for all metrics. */
export class MetricText {
  nameStart = 0
  nameEnd = 0
  helpStart = 0
  helpEnd = 0
  unitStart = 0
  unitEnd = 0
  /**
   * The protobuf tag of the field with the data points, which determines the kind of metric: 0x2a gauge, 0x3a sum,
   * 0x4a histogram, 0x52 exponential histogram, 0x5a summary; 0 for none.
   */
  field = 0
  /** The offset at which that field ends. */
  dataEnd = 0
  isDelta = false
  /** Whether deltas are stored unchanged. */
  isKeptDelta = false
  isMonotonic = false

  clear(): void {
    this.nameStart =
      this.nameEnd =
      this.helpStart =
      this.helpEnd =
      this.unitStart =
      this.unitEnd =
      this.field =
      this.dataEnd =
        0
    this.isDelta = this.isKeptDelta = this.isMonotonic = false
  }
}

export class Naming {
  readonly #options: OtlpTranslation & Readonly<{ typeAndUnitLabels: boolean }>
  readonly #labels: SeriesLabels
  /** Numbers for the encoded resources and scopes, which keep the keys of series short. */
  readonly #contexts: SeriesCache
  readonly #contextKey = new ByteWriter(1024)
  #contextNext = 1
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
    this.#resourceId = this.#contextOf(0, resource.message, nowhere)
  }

  enterScope(scope: ScopeOutline): void {
    this.#scope = scope
    this.#scopeLabels = null
    this.#scopeId = this.#contextOf(this.#resourceId, scope.message, scope.schemaUrl)
  }

  /** Returns the id of a resource or scope, found by its bytes. `outer` is the id of a scope's resource, else 0. */
  #contextOf(outer: number, first: Range, second: Range): number {
    const key = this.#contextKey
    key.length = 0
    key.uvarint(outer)
    key.uvarint(first.end - first.start)
    key.raw(this.#reader.bytes.subarray(first.start, first.end))
    key.raw(this.#reader.bytes.subarray(second.start, second.end))
    const entry = this.#contexts.find(key.view, 0, key.length)
    if (entry >= 0) return this.#contexts.handle(entry)
    const id = this.#contextNext++
    this.#contexts.add(key.bytes, key.view, 0, key.length, id)
    return id
  }

  /** Writes the beginning of the key, which all series of a metric share. */
  beginKey({ field, nameStart, nameEnd, unitStart, unitEnd, isDelta, isMonotonic }: MetricText, key: ByteWriter): void {
    const { bytes } = this.#reader
    key.length = 0
    key.uvarint(this.#scopeId)
    key.u8(field)
    key.u8((isDelta ? 2 : 0) + (isMonotonic ? 1 : 0))
    key.uvarint(nameEnd - nameStart)
    key.part(bytes, nameStart, nameEnd)
    key.uvarint(unitEnd - unitStart)
    key.part(bytes, unitStart, unitEnd)
  }

  /** Writes the key of the resource's target_info. */
  beginInfoKey(key: ByteWriter): void {
    key.length = 0
    key.uvarint(this.#resourceId)
    // In place of `field`, which is never 0 in the key of a metric
    key.u8(0)
  }

  nameOf({ nameStart, nameEnd }: MetricText): string {
    return utf8.decode(this.#reader.bytes.subarray(nameStart, nameEnd))
  }

  #unitOf({ unitStart, unitEnd }: MetricText): string {
    return utf8.decode(this.#reader.bytes.subarray(unitStart, unitEnd))
  }

  /** The name under which a metric is stored, without the suffixes of its parts. Throws NamingProblem. */
  familyOf(metric: MetricText): string {
    const kind = metric.field === 0x2a ? 'gauge' : metric.field === 0x3a && metric.isMonotonic ? 'counter' : 'other'
    const { value: name, problem } = metricNameOf(this.nameOf(metric), this.#unitOf(metric), kind, this.#options)
    if (problem !== null) throw new NamingProblem(problem)
    return name
  }

  metadataOf(metric: MetricText): Metadata {
    const help = utf8.decode(this.#reader.bytes.subarray(metric.helpStart, metric.helpEnd))
    return {
      type: metric.isKeptDelta ? 'unknown' : typeOf(metric),
      help,
      unit: unitName(this.#unitOf(metric), 'escaped'),
    }
  }

  /**
   * Identifies the current resource and scope. Unlike their keys, it depends neither on the order of attributes nor on
   * a cache.
   */
  senderIdentity(): string {
    const { name, version, attributes } = readScopeText(this.#reader, this.#scope)
    return JSON.stringify([sorted(this.#resourceAttributes()), name, version, sorted(attributes)])
  }

  /** Like `senderIdentity`, but identifies the stream of deltas to which a data point belongs. */
  streamIdentity(sender: number, metric: MetricText, point: Range): string {
    const attributes = readAttributes(this.#reader, point.start, point.end, attributeFieldOf(metric.field))
    return JSON.stringify([
      sender,
      metric.field,
      metric.isMonotonic,
      this.nameOf(metric),
      this.#unitOf(metric),
      sorted(attributes),
    ])
  }

  /** The encoded labels of a new series. Throws NamingProblem. */
  labelsOf(metric: MetricText, point: Range, { suffix, label }: SeriesPart, bound: number): Uint8Array {
    const reader = this.#reader
    this.#resourceLabels ??= this.#labels.ofResource(this.#resourceAttributes())
    this.#scopeLabels ??= this.#labels.ofScope(readScopeText(reader, this.#scope))
    const family = this.familyOf(metric)
    const unit = this.#unitOf(metric)
    const more: Attribute[] = []
    if (this.#options.typeAndUnitLabels) {
      if (!metric.isKeptDelta) more.push(['__type__', typeOf(metric)])
      more.push(['__unit__', unitName(unitName(unit, 'escaped'), escapes(this.#options) ? 'escaped' : 'unescaped')])
    }
    if (label !== '') more.push([label, formatFloatF(bound)])
    more.push([metricNameLabel, family + suffix])
    const attributes = readAttributes(reader, point.start, point.end, attributeFieldOf(metric.field))
    return checked(this.#labels.ofPoint(attributes, this.#resourceLabels, this.#scopeLabels, more))
  }

  /** The encoded labels of target_info, or null if the resource has no attributes for it. Throws NamingProblem. */
  labelsOfInfo(): Uint8Array | null {
    const labels = this.#labels.ofTargetInfo(this.#resourceAttributes())
    return labels === null ? null : checked(labels)
  }

  #resourceAttributes(): Attribute[] {
    // The attributes are field 1 of a Resource
    return readAttributes(this.#reader, this.#resource.message.start, this.#resource.message.end, 1)
  }
}

const nowhere: Range = { start: 0, end: 0 }
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true })

const sorted = (attributes: readonly Attribute[]): Attribute[] =>
  attributes.toSorted(([a], [b]) => (a < b ? -1 : Number(a > b)))

function typeOf({ field, isMonotonic }: MetricText): MetricType {
  if (field === 0x2a || (field === 0x3a && !isMonotonic)) return 'gauge'
  return field === 0x3a ? 'counter' : field === 0x5a ? 'summary' : 'histogram'
}

/** The field number of the attributes in the data points of this kind of metric. Summaries share that of numbers. */
function attributeFieldOf(field: number): number {
  const kind = field === 0x4a ? 'histogram' : field === 0x52 ? 'exponential' : 'number'
  return pointTags[kind].attribute >>> 3
}

function checked(labels: Labels): Uint8Array {
  if (labels.length > limits.labelsPerSeriesMax * 2)
    throw new NamingProblem(`more than ${limits.labelsPerSeriesMax} labels`)
  const bytes = labelBytes(labels)
  if (bytes.length > limits.labelBytesPerSeriesMax) {
    throw new NamingProblem(`more than ${limits.labelBytesPerSeriesMax} bytes of labels`)
  }
  return bytes
}
