// The Pushgateway's metric families: read from a push in text or protobuf, and written in either format for scrapes.
// A metric is stored as the bytes of its protobuf message without the labels, so that fields of newer clients are kept.
import protobuf from 'protobufjs/minimal.js'
import type { Writer } from 'protobufjs'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import {
  isLegacyLabelName,
  isLegacyMetricName,
  labelsKey,
  labelValue,
  metricName,
  quote,
  withoutLabels,
  type Labels,
} from '../../src/core/model/labels.ts'
import { formatFloatG, parseGoFloat } from '../../src/core/model/number-text.ts'
import { plainReading, readTextEntries, sortedLabels } from './entries.ts'
import { nameText, seriesText } from './metric-format.ts'
import { exposedName, type NameEscaping } from './names.ts'
import { broken, messageEnd, readMetricMessage, skip, text, uvarint, type MetricMessage } from './protobuf-messages.ts'
import { checkText } from './text-strict.ts'
import { putText } from './text-writer.ts'

/** The index of each type is its number in protobuf. */
export const familyTypes = ['COUNTER', 'GAUGE', 'SUMMARY', 'UNTYPED', 'HISTOGRAM', 'GAUGE_HISTOGRAM'] as const
export type FamilyType = (typeof familyTypes)[number]
export type PushedMetric = Readonly<{
  /** Sorted, without the name. */
  labels: Labels
  /**
   * The bytes of the Metric message without its labels, as a Latin-1 string, which takes 170 bytes less memory than a
   * typed array.
   */
  rest: string
}>
export type PushedFamily = Readonly<{
  name: string
  help: string
  unit: string
  type: FamilyType
  metrics: readonly PushedMetric[]
}>

// The protobuf tags of Prometheus' metrics.proto, by message. A tag is the field's number times 8, plus its wire type.
const familyTag = { name: 10, help: 18, type: 24, metric: 34, unit: 42 } as const
const metricTag = { label: 10, gauge: 18, counter: 26, summary: 34, untyped: 42, timeMs: 48, histogram: 58 } as const
const labelTag = { name: 10, value: 18 } as const
/** The value of a counter, gauge or untyped metric. */
const valueTag = 9
/** The tags of a summary or histogram. A `part` is a quantile or a bucket. A bucket uses the same two count tags. */
const compoundTag = { count: 8, sum: 17, part: 26, floatCount: 33 } as const
const quantileTag = { quantile: 9, value: 17 } as const
const upperBoundTag = 17

/** The highest field number of MetricFamily that this file knows. */
const lastFamilyField = 5
const lineFeed = 10

const bytesOf = (rest: string): Uint8Array => Buffer.from(rest, 'latin1')

/** The metric's message without labels, decoded. */
export function valuesOf({ rest }: PushedMetric): MetricMessage {
  return readMetricMessage(bytesOf(rest), 0, rest.length)
}

/** Whether a metric's `rest` has the field with this number. `valuesOf` cannot tell a missing value from 0. */
export function hasField(message: string, field: number): boolean {
  const reader = protobuf.Reader.create(bytesOf(message))
  while (reader.pos < message.length) {
    const tag = reader.uint32()
    if (tag >>> 3 === field) return true
    reader.skipType(tag & 7)
  }
  return false
}

/**
 * Reads delimited MetricFamily messages. Throws PromhiveError SCRAPE if they are invalid.
 * @param utf8Names whether metrics and labels may have names outside the legacy alphabet.
 */
export function readPushedProtobuf(body: Uint8Array, utf8Names = true): PushedFamily[] {
  const reader = protobuf.Reader.create(body)
  const families: PushedFamily[] = []
  while (reader.pos < body.length) {
    const at = reader.pos
    try {
      const length = uvarint(reader)
      if (length > body.length - reader.pos)
        throw new RangeError(`message of ${length} bytes, ${body.length - reader.pos} left`)
      families.push(readPushedFamily(body.subarray(reader.pos, reader.pos + length)))
      reader.pos += length
    } catch (thrown) {
      throw broken(thrown, at, reader.pos)
    }
  }
  if (!utf8Names) families.forEach(requireLegacyNames)
  return families
}

function requireLegacyNames({ name, metrics }: PushedFamily): void {
  if (!isLegacyMetricName(name)) throw new PromhiveError('SCRAPE', `invalid metric name ${quote(name)}`, {})
  for (const { labels } of metrics) {
    const bad = labels.find((label, i) => i % 2 === 0 && !isLegacyLabelName(label))
    if (bad !== undefined)
      throw new PromhiveError('SCRAPE', `invalid label name ${quote(bad)} of metric ${quote(name)}`, {})
  }
}

/** Reads one MetricFamily message. Throws if it is invalid. */
export function readPushedFamily(bytes: Uint8Array): PushedFamily {
  const reader = protobuf.Reader.create(bytes)
  const end = bytes.length
  const family = { name: '', help: '', unit: '', type: 'COUNTER' as FamilyType, metrics: [] as PushedMetric[] }
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === familyTag.name) family.name = text(reader, end)
    else if (tag === familyTag.help) family.help = text(reader, end)
    else if (tag === familyTag.type) family.type = familyTypes[reader.uint32()] ?? 'UNTYPED'
    else if (tag === familyTag.metric) {
      const metricEnd = messageEnd(reader, end)
      family.metrics.push(splitMetric(bytes.subarray(reader.pos, metricEnd), family.metrics.at(-1)?.labels ?? []))
      reader.pos = metricEnd
    } else if (tag === familyTag.unit) family.unit = text(reader, end)
    else skip(reader, tag, end, lastFamilyField)
  }
  return family
}

/** A copy of the labels that reuses equal strings of the previous series, to save memory. */
const sharingTexts = (labels: Labels, previous: Labels): Labels =>
  labels.map((own, i) => (own === previous[i] ? previous[i] : own))

/** Divides a Metric message into its labels and the bytes of all other fields. */
function splitMetric(bytes: Uint8Array, previous: Labels): PushedMetric {
  const reader = protobuf.Reader.create(bytes)
  const parts: Uint8Array[] = []
  while (reader.pos < bytes.length) {
    const at = reader.pos
    const tag = reader.uint32()
    if (tag === metricTag.label) reader.pos = messageEnd(reader, bytes.length)
    else {
      reader.skipType(tag & 7)
      parts.push(bytes.subarray(at, reader.pos))
    }
  }
  if (reader.pos !== bytes.length) throw new RangeError('field reaches over the end of its message')
  const labels = sortedLabels(readMetricMessage(bytes, 0, bytes.length).labels().slice())
  return { labels: sharingTexts(labels, previous), rest: Buffer.concat(parts).toString('latin1') }
}

/**
 * Reads a body in the text format. Throws PromhiveError SCRAPE: `text format parsing error in line 1: …`.
 * @param utf8Names whether metrics and labels may have names outside the legacy alphabet.
 */
export function readPushedText(body: Uint8Array, utf8Names = true): PushedFamily[] {
  const refuse = (line: number, message: string): never => {
    throw new PromhiveError('SCRAPE', `text format parsing error in line ${line}: ${message}`, { line })
  }
  if (body.length > 0 && body.at(-1) !== lineFeed) {
    const line = body.filter((byte) => byte === lineFeed).length + 1
    refuse(
      line,
      'unexpected end of input stream: the last line must end in a line feed (curl --data-binary keeps it, curl --data does not)',
    )
  }

  const gathered = new Map<string, GatheredFamily>()
  const familyOf = (name: string): GatheredFamily => {
    let family = gathered.get(name)
    if (family === undefined)
      gathered.set(name, (family = { name, help: '', type: 'UNTYPED', metrics: new Map(), lastLabels: [] }))
    return family
  }
  try {
    for (const entry of readTextEntries(normalizeMetadata(body), 'text', plainReading)) {
      if (entry.kind === 'type') familyOf(entry.family).type = textTypes[entry.type] ?? 'UNTYPED'
      else if (entry.kind === 'help') familyOf(entry.family).help = entry.help
      else if (entry.kind === 'sample') gatherSample(gathered, familyOf, entry.labels, entry.value, entry.timeMs)
    }
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError)) throw thrown
    const line = Number(thrown.detail['line'] ?? 1)
    refuse(line, thrown.message)
  }

  // The scrape's parser, used above, accepts repeated metadata and labels. A push must not have them.
  const problem = checkText(body, utf8Names)
  if (problem !== null) refuse(problem.line, problem.message)
  return Array.from(gathered.values(), toPushedFamily).filter(({ metrics }) => metrics.length > 0)
}

const metadataLine = /(?<=^|\n)[ \t]*#[ \t]*(HELP|TYPE)[ \t]+("(?:[^"\\\n]|\\.)*"|[\w:]+)(?=[ \t\n])[ \t]*([^\n]*)/g

/**
 * The Pushgateway accepts metadata that the scrape's parser does not: any spacing, and types that are in upper case or
 * missing.
 */
function normalizeMetadata(body: Uint8Array): Uint8Array {
  const pushed = Buffer.from(body.buffer, body.byteOffset, body.length).toString('latin1')
  const normal = pushed.replace(metadataLine, (_, keyword: string, name: string, rest: string) => {
    // Metadata without a text becomes an empty comment, which keeps the line numbers
    if (rest === '') return '#'
    return `# ${keyword} ${name} ${keyword === 'TYPE' ? rest.replace(/^\w+$/, (type) => type.toLowerCase()) : rest}`
  })
  return normal === pushed ? body : Buffer.from(normal, 'latin1')
}

/**
 * A metric whose lines of text are being collected. Summaries and histograms use `count`, `sum` and `parts` instead of
 * `value`.
 */
type GatheredMetric = {
  labels: Labels
  value: number
  count: number
  sum: number
  /** Pairs of a quantile and its value, or of a bucket's upper bound and its count. */
  parts: [number, number][]
  timeMs: number | null
}
type GatheredFamily = {
  name: string
  help: string
  type: FamilyType
  /** Summaries and histograms by their labels, other metrics by their position. */
  metrics: Map<string | number, GatheredMetric>
  /** The labels of the previous line, for `sharingTexts`. */
  lastLabels: Labels
}

const textTypes: Readonly<Record<string, FamilyType>> = {
  counter: 'COUNTER',
  gauge: 'GAUGE',
  summary: 'SUMMARY',
  histogram: 'HISTOGRAM',
  gaugehistogram: 'GAUGE_HISTOGRAM',
}
/** The label that distinguishes the quantiles or buckets of one metric. */
const partLabel: Readonly<Partial<Record<FamilyType, string>>> = {
  SUMMARY: 'quantile',
  HISTOGRAM: 'le',
  GAUGE_HISTOGRAM: 'le',
}

/** Adds one line of the text format to its family. The lines of a summary or histogram combine into one metric. */
function gatherSample(
  gathered: ReadonlyMap<string, GatheredFamily>,
  familyOf: (name: string) => GatheredFamily,
  labels: Labels,
  value: number,
  timeMs: number | null,
): void {
  // `x_sum`, `x_count` and `x_bucket` belong to the family `x` only if a TYPE line has given it a type with such series
  const name = metricName(labels)
  const [, base, suffix] = /^(.+)_(sum|count|bucket)$/.exec(name) ?? []
  const compound = base === undefined ? undefined : gathered.get(base)
  const isPart =
    compound?.type === 'HISTOGRAM' ||
    compound?.type === 'GAUGE_HISTOGRAM' ||
    (compound?.type === 'SUMMARY' && suffix !== 'bucket')
  const family = isPart ? compound! : familyOf(name)

  const boundLabel = partLabel[family.type]
  const own = sharingTexts(
    withoutLabels(labels, new Set(boundLabel === undefined ? ['__name__'] : ['__name__', boundLabel])),
    family.lastLabels,
  )
  family.lastLabels = own

  // each line of a counter, gauge or untyped family is a metric of its own: merging would hide duplicates
  const key = boundLabel === undefined ? family.metrics.size : labelsKey(own)
  let metric = family.metrics.get(key)
  if (metric === undefined)
    family.metrics.set(key, (metric = { labels: own, value: 0, count: 0, sum: 0, parts: [], timeMs: null }))

  metric.timeMs ??= timeMs
  if (isPart && suffix === 'count') metric.count = value
  else if (isPart && suffix === 'sum') metric.sum = value
  else if (boundLabel === undefined) metric.value = value
  else {
    const bound = parseGoFloat(labelValue(labels, boundLabel)) ?? NaN
    if (!Number.isNaN(bound)) metric.parts.push([bound, value])
  }
}

function toPushedFamily({ name, help, type, metrics }: GatheredFamily): PushedFamily {
  return {
    name,
    help,
    unit: '',
    type,
    metrics: Array.from(metrics.values(), (metric) => ({ labels: metric.labels, rest: restOf(type, metric) })),
  }
}

/** Encodes `PushedMetric.rest`. In protobufjs, `fork` begins a nested message and `ldelim` ends it. */
function restOf(type: FamilyType, { value, count, sum, parts, timeMs }: GatheredMetric): string {
  const out = protobuf.Writer.create()
  if (type === 'COUNTER') out.uint32(metricTag.counter).fork().uint32(valueTag).double(value).ldelim()
  else if (type === 'GAUGE') out.uint32(metricTag.gauge).fork().uint32(valueTag).double(value).ldelim()
  else if (type === 'UNTYPED') out.uint32(metricTag.untyped).fork().uint32(valueTag).double(value).ldelim()
  else {
    out.uint32(type === 'SUMMARY' ? metricTag.summary : metricTag.histogram).fork()
    putCount(out, count, type).uint32(compoundTag.sum).double(sum)
    for (const [bound, part] of parts) {
      out.uint32(compoundTag.part).fork()
      if (type === 'SUMMARY') out.uint32(quantileTag.quantile).double(bound).uint32(quantileTag.value).double(part)
      else putCount(out, part, type).uint32(upperBoundTag).double(bound)
      out.ldelim()
    }
    out.ldelim()
  }
  if (timeMs !== null) out.uint32(metricTag.timeMs).int64(timeMs)
  return Buffer.from(out.finish()).toString('latin1')
}

/**
 * Histograms and their buckets have a second field for a fractional count, which overrides the integer. Summaries have
 * none.
 */
function putCount(out: Writer, count: number, type: FamilyType): Writer {
  out.uint32(compoundTag.count).uint64(Math.max(0, Math.trunc(count)) || 0)
  return type !== 'SUMMARY' && count % 1 > 0 ? out.uint32(compoundTag.floatCount).double(count) : out
}

/** Writes one MetricFamily message. */
export function writePushedFamily(family: PushedFamily): Uint8Array {
  const out = new ByteWriter()
  putFamily(out, family)
  return out.written().slice()
}

/** Writes delimited messages, the format that Prometheus scrapes. */
export function writePushedProtobuf(families: readonly PushedFamily[]): Uint8Array {
  const out = new ByteWriter()
  const message = new ByteWriter()
  for (const family of families) {
    putFamily(message, family)
    moveDelimited(out, message)
  }
  return out.written()
}

/**
 * Does not use protobufjs, whose writer keeps an object for each field until the end. For a whole scrape, those objects
 * would take more memory than the metrics themselves.
 */
function putFamily(out: ByteWriter, { name, help, unit, type, metrics }: PushedFamily): void {
  putString(out, familyTag.name, name)
  if (help !== '') putString(out, familyTag.help, help)
  out.u8(familyTag.type)
  out.uvarint(familyTypes.indexOf(type))

  const metric = new ByteWriter()
  const pair = new ByteWriter()
  for (const { labels, rest } of metrics) {
    for (let i = 0; i < labels.length; i += 2) {
      putString(pair, labelTag.name, labels[i]!)
      putString(pair, labelTag.value, labels[i + 1]!)
      metric.u8(metricTag.label)
      moveDelimited(metric, pair)
    }
    metric.raw(bytesOf(rest))
    out.u8(familyTag.metric)
    moveDelimited(out, metric)
  }
  if (unit !== '') putString(out, familyTag.unit, unit)
}

function putString(out: ByteWriter, tag: number, value: string): void {
  out.u8(tag)
  out.text(value)
}

/** Appends a message with its length, and empties it. */
function moveDelimited(out: ByteWriter, message: ByteWriter): void {
  out.uvarint(message.length)
  out.part(message.bytes, 0, message.length)
  message.length = 0
}

/**
 * Escapes names for a scraper that asked for this escaping. If two labels of a metric then have the same name, the one
 * that needed no escaping is kept, so that `tenant.id` cannot replace `tenant_id`. If both were escaped, the first is.
 */
export function escapeFamily(family: PushedFamily, escaping: NameEscaping): PushedFamily {
  if (escaping === 'allow-utf-8') return family
  const metrics = family.metrics.map((metric) => {
    if (metric.labels.every((text, i) => i % 2 === 1 || isLegacyLabelName(text))) return metric
    const byName = new Map<string, string>()
    for (let i = 0; i < metric.labels.length; i += 2) {
      const name = exposedName(metric.labels[i]!, escaping)
      if (!byName.has(name) || name === metric.labels[i]) byName.set(name, metric.labels[i + 1]!)
    }
    return { ...metric, labels: sortedLabels([...byName].flat()) }
  })
  return { ...family, name: exposedName(family.name, escaping), metrics }
}

/** Writes the text format, which shows only the sum and count of native histograms. */
export function writePushedText(families: readonly PushedFamily[]): Uint8Array {
  const out = new ByteWriter()
  for (const { name, help, type, metrics } of families) {
    const shown = nameText(name)
    if (help !== '') putText(out, `# HELP ${shown} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    putText(out, `# TYPE ${shown} ${type === 'GAUGE_HISTOGRAM' ? 'histogram' : type.toLowerCase()}\n`)
    for (const metric of metrics) writeMetric(out, name, type, metric)
  }
  return out.written()
}

function writeMetric(out: ByteWriter, name: string, type: FamilyType, metric: PushedMetric): void {
  const { values, summary, histogram, timeMs } = valuesOf(metric)
  const time = timeMs === 0 ? '' : ` ${timeMs}`
  const line = (suffix: string, value: number, more: readonly string[] = []): void =>
    putText(out, `${seriesText(name + suffix, [...metric.labels, ...more])} ${formatFloatG(value)}${time}\n`)
  if (type === 'SUMMARY') {
    const { quantiles, sum, count } = summary ?? { quantiles: [], sum: 0, count: 0 }
    for (let i = 0; i < quantiles.length; i += 2) line('', quantiles[i + 1]!, ['quantile', formatFloatG(quantiles[i]!)])
    line('_sum', sum)
    line('_count', count)
  } else if (type === 'HISTOGRAM' || type === 'GAUGE_HISTOGRAM') {
    const { buckets = [], sum = 0, count = 0, countFloat = 0 } = histogram ?? {}
    const all = countFloat || count
    for (const bucket of buckets) line('_bucket', bucket.count, ['le', formatFloatG(bucket.upperBound)])
    if (!buckets.some(({ upperBound }) => upperBound === Infinity)) line('_bucket', all, ['le', '+Inf'])
    line('_sum', sum)
    line('_count', all)
  } else line('', type === 'COUNTER' ? values.counter : type === 'GAUGE' ? values.gauge : values.untyped)
}
