// Represents an exposition of any format as a sequence of plain entries, for tools, tests and the scrapes that look up
// each series by its key. The faster scrape, which compares a response with the previous one
// (src/ingest/scrape/layout-scrape.ts), reads lines itself and must produce the same samples.
import { compareText, keyPart, metricName, type Labels } from '../../src/core/model/labels.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { lineReaderFor } from './dialects.ts'
import { entry, type LineReader, terminated, type Dialect } from './line-reader.ts'
import { decodeEscaped } from './line-text.ts'
import { parseNumber, printBoundLabel } from './numbers.ts'

export type MetricEntry = TypeEntry | HelpEntry | UnitEntry | SampleEntry | HistogramEntry
export type TypeEntry = Readonly<{ kind: 'type'; family: string; type: MetricType }>
export type HelpEntry = Readonly<{ kind: 'help'; family: string; help: string }>
export type UnitEntry = Readonly<{ kind: 'unit'; family: string; unit: string }>
type SeriesEntry = Readonly<{
  /**
   * Equal exactly if Prometheus treats two lines as the same exposed series: the series' bytes in text formats, the
   * label set in protobuf.
   */
  key: string
  /**
   * As exposed, sorted by name. Names may be duplicate and values empty: the caller handles both (SampleLabels in
   * src/ingest/scrape).
   */
  labels: Labels
  /** Null if the exposition gives no time. */
  timeMs: number | null
  /** 0 if unknown. */
  startTimeMs: number
  exemplars: readonly Exemplar[]
}>
export type SampleEntry = SeriesEntry & Readonly<{ kind: 'sample'; value: number }>
export type HistogramEntry = SeriesEntry & Readonly<{ kind: 'histogram'; histogram: Histogram }>
/** `timeMs` is null if the exposition gives no time. */
export type Exemplar = Readonly<{ labels: Labels; value: number; timeMs: number | null }>

export type ReadOptions = Readonly<{
  /** Protobuf only: reads the native parts of histograms; without this, every histogram is a classic one. */
  nativeHistograms: boolean
  /**
   * For protobuf: also reads the classic series of a histogram with native parts.
   * When converting: keeps the classic series beside the converted histogram.
   */
  keepClassic: boolean
  /** Converts classic histograms to native ones with custom buckets. */
  convertClassic: boolean
  /** OpenMetrics only: `_created` series are start times of their family's other series instead of samples. */
  startTimes: boolean
  /** Adds `__type__` and `__unit__` labels. */
  typeAndUnitLabels: boolean
}>
/** Reads the series as they are exposed, without any conversion. */
export const plainReading: ReadOptions = {
  nativeHistograms: false,
  keepClassic: false,
  convertClassic: false,
  startTimes: false,
  typeAndUnitLabels: false,
}

/**
 * All entries of a text or OpenMetrics body. If the body is invalid, yields the entries before the problem, then throws
 * PromhiveError SCRAPE with line and offset.
 */
export function* readTextEntries(body: Uint8Array, dialect: Dialect, options: ReadOptions): Generator<MetricEntry> {
  const entries = plainTextEntries(body, dialect, options.typeAndUnitLabels)
  const readsStartTimes = options.startTimes && dialect === 'openmetrics'
  yield* readsStartTimes ? withStartTimes(entries) : entries
}

function* plainTextEntries(body: Uint8Array, dialect: Dialect, typeAndUnit: boolean): Generator<MetricEntry> {
  const reader = lineReaderFor(dialect)
  reader.open(terminated(body), body.length)
  const outcome = yield* bodyEntries(reader, unknownFamily(), { typeAndUnit })
  if (outcome === 'problem') throw reader.failure()
}

/** Type and unit of the current family, from its metadata. */
export type FamilyState = { type: MetricType; unit: string }
export const unknownFamily = (): FamilyState => ({ type: 'unknown', unit: '' })

/**
 * Yields entries up to the end of what the reader has open, or up to a problem, which the reader then describes.
 * @param typeAndUnit adds the labels `__type__` and `__unit__`.
 */
export function* bodyEntries(
  reader: LineReader,
  state: FamilyState,
  { typeAndUnit }: Readonly<{ typeAndUnit: boolean }>,
): Generator<MetricEntry, 'end' | 'problem', undefined> {
  for (;;) {
    const kind = reader.next()
    if (kind === entry.series) {
      yield {
        kind: 'sample',
        key: seriesKey(reader),
        labels: readLabels(reader, state.type, typeAndUnit ? state.unit : null),
        value: reader.value,
        timeMs: reader.hasTime ? reader.time : null,
        startTimeMs: 0,
        exemplars: reader.hasExemplar ? [readExemplar(reader)] : [],
      }
    } else if (kind === entry.type) {
      state.type = reader.type
      yield { kind: 'type', family: readFamily(reader), type: state.type }
    } else if (kind === entry.help) yield { kind: 'help', family: readFamily(reader), help: reader.help() }
    else if (kind === entry.unit) {
      state.unit = decodeEscaped(reader.bytes, reader.textStart, reader.textEnd)
      yield { kind: 'unit', family: readFamily(reader), unit: state.unit }
    } else if (kind === entry.problem) return 'problem'
    else if (kind === entry.end || kind === entry.eof) return 'end'
  }
}

/** The bytes of the current series' name and labels, as a string with one character per byte. */
function seriesKey(reader: LineReader): string {
  return seriesDecoder.decode(reader.bytes.subarray(reader.start, reader.prefixEnd))
}
const seriesDecoder = new TextDecoder('latin1')

/** The family name in the current metadata entry. */
export function readFamily(reader: LineReader): string {
  return decodeEscaped(reader.bytes, reader.nameStart, reader.nameEnd)
}

/**
 * The labels of the current series, sorted, none dropped. `le` of histograms and `quantile` of summaries are formatted
 * as in OpenMetrics, so that a bound gives the same series in every format.
 * @param unit if not null, adds `__type__` and `__unit__` labels and drops those of the exposition.
 */
export function readLabels(reader: LineReader, type: MetricType, unit: string | null): Labels {
  const { bytes, labels } = reader
  const pairs: string[] = ['__name__', decodeEscaped(bytes, reader.nameStart, reader.nameEnd)]
  if (unit !== null) {
    if (type !== 'unknown') pairs.push('__type__', type)
    if (unit !== '') pairs.push('__unit__', unit)
  }
  // The pairs before this index come from the metadata. A label of the exposition with one of their names is dropped.
  const metadataEnd = pairs.length

  // `labels` has four offsets for each label: the start and end of its name, and of its value
  for (let i = 0; i < reader.labelCount * 4; i += 4) {
    const name = decodeEscaped(bytes, labels[i]!, labels[i + 1]!)
    if (unit !== null) {
      const index = pairs.indexOf(name)
      const isMetadataName = index >= 0 && index < metadataEnd && index % 2 === 0
      if (isMetadataName) continue
    }
    const value = decodeEscaped(bytes, labels[i + 2]!, labels[i + 3]!)
    pairs.push(name, normalBound(type, name, value))
  }
  return sortedLabels(pairs)
}

/** Returns a label's value; if it is a bucket's bound or a quantile, in the form that OpenMetrics requires. */
export function normalBound(type: MetricType, name: string, value: string): string {
  if ((type === 'histogram' && name === 'le') || (type === 'summary' && name === 'quantile')) {
    const bound = parseNumber(value)
    if (bound !== null) return printBoundLabel(bound)
  }
  return value
}

/** Sorts flat pairs by name, in place. Uses insertion sort, because there are few pairs and they are nearly sorted. */
export function sortedLabels(pairs: string[]): Labels {
  for (let i = 2; i < pairs.length; i += 2) {
    const name = pairs[i]!
    const value = pairs[i + 1]!
    let j = i - 2
    while (j >= 0 && compareText(pairs[j]!, name) > 0) {
      pairs[j + 2] = pairs[j]!
      pairs[j + 3] = pairs[j + 1]!
      j -= 2
    }
    pairs[j + 2] = name
    pairs[j + 3] = value
  }
  return pairs
}

export function readExemplar(reader: LineReader): Exemplar {
  const pairs: string[] = []
  const { bytes, exemplarLabels: offsets } = reader
  for (let i = 0; i < reader.exemplarLabelCount * 4; i += 4) {
    const name = decodeEscaped(bytes, offsets[i]!, offsets[i + 1]!)
    const value = decodeEscaped(bytes, offsets[i + 2]!, offsets[i + 3]!)
    pairs.push(name, value)
  }
  return {
    labels: sortedLabels(pairs),
    value: reader.exemplarValue,
    timeMs: reader.exemplarHasTime ? reader.exemplarTime : null,
  }
}

/** The most entries of one family that are held back while waiting for its `_created` lines. */
const familyEntriesMax = 100_000

/**
 * `_created` lines of counters, summaries and histograms become the start time of the series with the same name and
 * labels (except `le` and `quantile`). They follow the samples that they belong to, so a family's entries are held back
 * until its end.
 */
function* withStartTimes(entries: Iterable<MetricEntry>): Generator<MetricEntry> {
  let heldSamples: SampleEntry[] = []
  let startMsByKey = new Map<string, number>()
  let type: MetricType = 'unknown'
  let family = ''
  const releaseSamples = function* (): Generator<MetricEntry> {
    for (const sample of heldSamples) {
      const startTimeMs = startMsByKey.get(startKey(sample.labels, family, type)) ?? 0
      yield startTimeMs === 0 ? sample : { ...sample, startTimeMs }
    }
    heldSamples = []
    startMsByKey = new Map()
  }

  try {
    for (const item of entries) {
      if (item.kind !== 'sample') {
        yield* releaseSamples()
        if (item.kind === 'type') type = item.type
        if ('family' in item) family = item.family
        yield item
        continue
      }
      const hasStartTimes = type === 'counter' || type === 'summary' || type === 'histogram'
      if (!hasStartTimes) {
        yield item
        continue
      }
      const name = metricName(item.labels)
      if (name.endsWith('_created'))
        startMsByKey.set(startKey(item.labels, family, type), Math.trunc(item.value * 1000))
      else heldSamples.push(item)
      if (heldSamples.length >= familyEntriesMax) yield* releaseSamples()
    }
  } catch (thrown) {
    // The samples before a syntax error must reach the caller, because they may exceed a limit, which then is the error
    yield* releaseSamples()
    throw thrown
  }
  yield* releaseSamples()
}

/** The label in which the series of one histogram or summary differ. */
const boundLabels: Readonly<Partial<Record<MetricType, string>>> = { histogram: 'le', summary: 'quantile' }

/** The key that a `_created` line shares with the series that it belongs to. */
function startKey(labels: Labels, family: string, type: MetricType): string {
  const boundLabel = boundLabels[type] ?? ''
  let key = family
  for (let i = 0; i < labels.length; i += 2) {
    if (labels[i] === boundLabel || labels[i] === '__name__') continue
    key += `\xff${keyPart(labels[i]!)}\xff${keyPart(labels[i + 1]!)}`
  }
  return key
}
