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
import {
  bucketTag,
  familyTag,
  histogramTag,
  labelTag,
  lastField,
  metricTag,
  quantileTag,
  scalarTag,
  summaryTag,
  wireTypeBits,
  wireTypeMask,
} from './metrics-proto.ts'
import { exposedName, type NameEscaping } from './names.ts'
import {
  protobufProblem,
  readMessageEnd,
  readMetricMessage,
  skipUnknownField,
  readString,
  uvarint,
  type MetricMessage,
} from './protobuf-messages.ts'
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

const lineFeed = 10

const latin1Bytes = (rest: string): Uint8Array => Buffer.from(rest, 'latin1')

/** The metric's message without labels, decoded. */
export function valuesOf({ rest }: PushedMetric): MetricMessage {
  return readMetricMessage(latin1Bytes(rest), 0, rest.length)
}

/** Whether a metric's `rest` has the field with this number. `valuesOf` cannot tell a missing value from 0. */
export function hasField(message: string, field: number): boolean {
  const reader = protobuf.Reader.create(latin1Bytes(message))
  while (reader.pos < message.length) {
    const tag = reader.uint32()
    if (tag >>> wireTypeBits === field) return true
    reader.skipType(tag & wireTypeMask)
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
    const start = reader.pos
    try {
      const length = uvarint(reader)
      if (length > body.length - reader.pos)
        throw new RangeError(`message of ${length} bytes, ${body.length - reader.pos} left`)
      families.push(readPushedFamily(body.subarray(reader.pos, reader.pos + length)))
      reader.pos += length
    } catch (thrown) {
      throw protobufProblem(thrown, start, reader.pos)
    }
  }
  if (!utf8Names) families.forEach(requireLegacyNames)
  return families
}

function requireLegacyNames({ name, metrics }: PushedFamily): void {
  if (!isLegacyMetricName(name)) throw new PromhiveError('SCRAPE', `invalid metric name ${quote(name)}`, {})
  for (const { labels } of metrics) {
    const invalidName = labels.find((label, i) => i % 2 === 0 && !isLegacyLabelName(label))
    if (invalidName !== undefined)
      throw new PromhiveError('SCRAPE', `invalid label name ${quote(invalidName)} of metric ${quote(name)}`, {})
  }
}

/** Reads one MetricFamily message. Throws if it is invalid. */
export function readPushedFamily(bytes: Uint8Array): PushedFamily {
  const reader = protobuf.Reader.create(bytes)
  const end = bytes.length
  const family = { name: '', help: '', unit: '', type: 'COUNTER' as FamilyType, metrics: [] as PushedMetric[] }
  while (reader.pos < end) {
    const tag = reader.uint32()
    if (tag === familyTag.name) family.name = readString(reader, end)
    else if (tag === familyTag.help) family.help = readString(reader, end)
    else if (tag === familyTag.type) family.type = familyTypes[reader.uint32()] ?? 'UNTYPED'
    else if (tag === familyTag.metric) {
      const metricEnd = readMessageEnd(reader, end)
      const previousLabels = family.metrics.at(-1)?.labels ?? []
      family.metrics.push(splitMetric(bytes.subarray(reader.pos, metricEnd), previousLabels))
      reader.pos = metricEnd
    } else if (tag === familyTag.unit) family.unit = readString(reader, end)
    else skipUnknownField(reader, tag, end, lastField.family)
  }
  return family
}

/** A copy of the labels that reuses equal strings of the previous series, to save memory. */
const shareStrings = (labels: Labels, previous: Labels): Labels =>
  labels.map((text, i) => (text === previous[i] ? previous[i] : text))

/** Divides a Metric message into its labels and the bytes of all other fields. */
function splitMetric(bytes: Uint8Array, previous: Labels): PushedMetric {
  const reader = protobuf.Reader.create(bytes)
  const parts: Uint8Array[] = []
  while (reader.pos < bytes.length) {
    const start = reader.pos
    const tag = reader.uint32()
    if (tag === metricTag.label) reader.pos = readMessageEnd(reader, bytes.length)
    else {
      reader.skipType(tag & wireTypeMask)
      parts.push(bytes.subarray(start, reader.pos))
    }
  }
  if (reader.pos !== bytes.length) throw new RangeError('field reaches over the end of its message')
  const message = readMetricMessage(bytes, 0, bytes.length)
  const labels = sortedLabels(message.labels().slice())
  return { labels: shareStrings(labels, previous), rest: Buffer.concat(parts).toString('latin1') }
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

  const families = new Map<string, GatheredFamily>()
  const getOrAddFamily = (name: string): GatheredFamily => {
    let family = families.get(name)
    if (family === undefined) {
      family = { name, help: '', type: 'UNTYPED', metrics: new Map(), lastLabels: [] }
      families.set(name, family)
    }
    return family
  }
  try {
    for (const entry of readTextEntries(normalizeMetadata(body), 'text', plainReading)) {
      if (entry.kind === 'type') getOrAddFamily(entry.family).type = textTypes[entry.type] ?? 'UNTYPED'
      else if (entry.kind === 'help') getOrAddFamily(entry.family).help = entry.help
      else if (entry.kind === 'sample') gatherSample(families, getOrAddFamily, entry.labels, entry.value, entry.timeMs)
    }
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError)) throw thrown
    const line = Number(thrown.detail['line'] ?? 1)
    refuse(line, thrown.message)
  }

  // The scrape's parser, used above, accepts repeated metadata and labels. A push must not have them.
  const problem = checkText(body, utf8Names)
  if (problem !== null) refuse(problem.line, problem.message)
  return Array.from(families.values(), toPushedFamily).filter(({ metrics }) => metrics.length > 0)
}

/**
 * Matches `# HELP name text` and `# TYPE name text` with any spacing. Its groups are the keyword, the name (quoted or
 * not), and the text.
 */
const metadataLine = /(?<=^|\n)[ \t]*#[ \t]*(HELP|TYPE)[ \t]+("(?:[^"\\\n]|\\.)*"|[\w:]+)(?=[ \t\n])[ \t]*([^\n]*)/g

/**
 * The Pushgateway accepts metadata that the scrape's parser does not: any spacing, and types that are in upper case or
 * missing.
 */
function normalizeMetadata(body: Uint8Array): Uint8Array {
  const pushedText = Buffer.from(body.buffer, body.byteOffset, body.length).toString('latin1')
  const normalizedText = pushedText.replace(metadataLine, (_, keyword: string, name: string, text: string) => {
    // Metadata without a text becomes an empty comment, which keeps the line numbers
    if (text === '') return '#'
    const isTypeWord = keyword === 'TYPE' && /^\w+$/.test(text)
    return `# ${keyword} ${name} ${isTypeWord ? text.toLowerCase() : text}`
  })
  return normalizedText === pushedText ? body : Buffer.from(normalizedText, 'latin1')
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
  /** The labels of the previous line, for `shareStrings`. */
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
  families: ReadonlyMap<string, GatheredFamily>,
  getOrAddFamily: (name: string) => GatheredFamily,
  labels: Labels,
  value: number,
  timeMs: number | null,
): void {
  // `x_sum`, `x_count` and `x_bucket` belong to the family `x` only if a TYPE line has given it a type with such series
  const name = metricName(labels)
  const [, base, suffix] = /^(.+)_(sum|count|bucket)$/.exec(name) ?? []
  const baseFamily = base === undefined ? undefined : families.get(base)
  const isOfHistogram = baseFamily?.type === 'HISTOGRAM' || baseFamily?.type === 'GAUGE_HISTOGRAM'
  const isOfSummary = baseFamily?.type === 'SUMMARY' && suffix !== 'bucket'
  const isPart = isOfHistogram || isOfSummary
  const family = isPart ? baseFamily! : getOrAddFamily(name)

  const boundLabel = partLabel[family.type]
  const droppedNames = new Set(boundLabel === undefined ? ['__name__'] : ['__name__', boundLabel])
  const metricLabels = shareStrings(withoutLabels(labels, droppedNames), family.lastLabels)
  family.lastLabels = metricLabels

  // Each line of a counter, gauge or untyped family is a metric of its own, because merging would hide duplicates
  const key = boundLabel === undefined ? family.metrics.size : labelsKey(metricLabels)
  let metric = family.metrics.get(key)
  if (metric === undefined) {
    metric = { labels: metricLabels, value: 0, count: 0, sum: 0, parts: [], timeMs: null }
    family.metrics.set(key, metric)
  }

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
    metrics: Array.from(metrics.values(), (metric) => ({
      labels: metric.labels,
      rest: encodeValueFields(type, metric),
    })),
  }
}

/** Encodes `PushedMetric.rest`. In protobufjs, `fork` begins a nested message and `ldelim` ends it. */
function encodeValueFields(type: FamilyType, { value, count, sum, parts, timeMs }: GatheredMetric): string {
  const out = protobuf.Writer.create()
  if (type === 'COUNTER') putScalar(out, metricTag.counter, value)
  else if (type === 'GAUGE') putScalar(out, metricTag.gauge, value)
  else if (type === 'UNTYPED') putScalar(out, metricTag.untyped, value)
  else if (type === 'SUMMARY') {
    out.uint32(metricTag.summary).fork()
    out.uint32(summaryTag.count).uint64(toIntegerCount(count))
    out.uint32(summaryTag.sum).double(sum)
    for (const [quantile, quantileValue] of parts) {
      out.uint32(summaryTag.quantile).fork()
      out.uint32(quantileTag.quantile).double(quantile)
      out.uint32(quantileTag.value).double(quantileValue)
      out.ldelim()
    }
    out.ldelim()
  } else {
    out.uint32(metricTag.histogram).fork()
    putCount(out, histogramTag, count)
    out.uint32(histogramTag.sum).double(sum)
    for (const [upperBound, bucketCount] of parts) {
      out.uint32(histogramTag.bucket).fork()
      putCount(out, bucketTag, bucketCount)
      out.uint32(bucketTag.upperBound).double(upperBound)
      out.ldelim()
    }
    out.ldelim()
  }
  if (timeMs !== null) out.uint32(metricTag.timeMs).int64(timeMs)
  return Buffer.from(out.finish()).toString('latin1')
}

function putScalar(out: Writer, tag: number, value: number): void {
  out.uint32(tag).fork()
  out.uint32(scalarTag.value).double(value)
  out.ldelim()
}

/** A negative count and NaN become 0. */
const toIntegerCount = (count: number): number => Math.max(0, Math.trunc(count)) || 0

/** Histograms and their buckets have a second field for a fractional count, which overrides the integer. */
function putCount(out: Writer, tags: Readonly<{ count: number; countFloat: number }>, count: number): void {
  out.uint32(tags.count).uint64(toIntegerCount(count))
  if (count % 1 > 0) out.uint32(tags.countFloat).double(count)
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
    metric.raw(latin1Bytes(rest))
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
 * that needed no escaping is kept, so that `tenant.id` cannot replace `tenant_id`. Of two escaped ones, the first
 * is kept.
 */
export function escapeFamily(family: PushedFamily, escaping: NameEscaping): PushedFamily {
  if (escaping === 'allow-utf-8') return family
  const metrics = family.metrics.map((metric) => {
    const hasOnlyLegacyNames = metric.labels.every((text, i) => i % 2 === 1 || isLegacyLabelName(text))
    if (hasOnlyLegacyNames) return metric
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
    const printedName = nameText(name)
    if (help !== '') putText(out, `# HELP ${printedName} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n`)
    putText(out, `# TYPE ${printedName} ${type === 'GAUGE_HISTOGRAM' ? 'histogram' : type.toLowerCase()}\n`)
    for (const metric of metrics) writeMetric(out, name, type, metric)
  }
  return out.written()
}

function writeMetric(out: ByteWriter, name: string, type: FamilyType, metric: PushedMetric): void {
  const { values, summary, histogram, timeMs } = valuesOf(metric)
  const time = timeMs === 0 ? '' : ` ${timeMs}`
  const writeLine = (suffix: string, value: number, extraLabels: readonly string[] = []): void =>
    putText(out, `${seriesText(name + suffix, [...metric.labels, ...extraLabels])} ${formatFloatG(value)}${time}\n`)

  if (type === 'SUMMARY') {
    const { quantiles, sum, count } = summary ?? { quantiles: [], sum: 0, count: 0 }
    for (let i = 0; i < quantiles.length; i += 2)
      writeLine('', quantiles[i + 1]!, ['quantile', formatFloatG(quantiles[i]!)])
    writeLine('_sum', sum)
    writeLine('_count', count)
  } else if (type === 'HISTOGRAM' || type === 'GAUGE_HISTOGRAM') {
    const { buckets = [], sum = 0, count = 0, countFloat = 0 } = histogram ?? {}
    const totalCount = countFloat || count
    for (const bucket of buckets) writeLine('_bucket', bucket.count, ['le', formatFloatG(bucket.upperBound)])
    if (!buckets.some(({ upperBound }) => upperBound === Infinity)) writeLine('_bucket', totalCount, ['le', '+Inf'])
    writeLine('_sum', sum)
    writeLine('_count', totalCount)
  } else if (type === 'COUNTER') writeLine('', values.counter)
  else if (type === 'GAUGE') writeLine('', values.gauge)
  else writeLine('', values.untyped)
}
