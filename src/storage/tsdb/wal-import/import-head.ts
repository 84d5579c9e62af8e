// Reads the head of a Prometheus: the samples in wal/, chunks_head/ and wbl/ that are not in blocks yet.
// Used once, when Promhive takes over a data directory, and by the tools that print one. Source: prometheus
// tsdb/head_wal.go.
//
//   pass 1   wal: series, deletions, metadata      ─▶ labels by reference
//   pass 2   chunks_head, then wal                 ─▶ samples, per series in time order
//   pass 3   late chunks of chunks_head, then wbl  ─▶ samples that arrived late, however old they are, because no block has them yet
//
// wbl/ is Prometheus' log of late (out-of-order) samples.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { overlapsAny, withInterval, type Interval } from '../../../core/base/time/intervals.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import { labelsKey, type Labels } from '../../../core/model/labels.ts'
import type { Metadata } from '../../../core/model/metadata.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { corrupt } from '../block/corrupt.ts'
import { decodeChunk } from '../chunks/decode.ts'
import { type HeadChunk, readHeadChunks } from './head-chunks.ts'
import { checkpointTruncation, type Decompressors, logSegments, missingSegments, readLog, segmentPaths } from './log.ts'
import { readRecord, type RecordSink } from './records.ts'

/** Receives the head. Series are numbered from 0 in the order in which they are passed, each with different labels. */
export interface HeadSink {
  series(series: number, labels: Labels): void
  /** The samples of one series. The columns are reused for the next call. */
  samples(series: number, columns: SampleColumns): void
  /** Called before late samples, which may have any time and may repeat earlier ones. Begins a new step. */
  late?(): void
  exemplar?(series: number, time: number, value: number, labels: Labels): void
  metadata?(series: number, metadata: Metadata): void
}

export type HeadImport = Readonly<{
  series: number
  samples: number
  exemplars: number
  /** Number of samples, from `fromMs` on, whose series the log does not know, so that their labels are lost. */
  orphans: number
  /**
   * Files that could only be read up to a point; usually a record was cut off by a crash. Everything before that point
   * was read.
   */
  damages: readonly PromhiveError[]
}>

export type ImportOptions = Readonly<{
  /** Leaves out earlier samples, because they are in blocks. Does not apply to late samples. */
  fromMs?: number
  /**
   * Passes samples in slices of this length, oldest first, for sinks that refuse samples that are too old compared with
   * others. Late samples come last, in one slice. All files are read again for each slice. Default: one slice.
   */
  sliceMs?: number
}>

/** Number of samples, over all series, that are collected for a step. */
const samplesPerStep = 65_536
/** Most series get only a few samples in a step. */
const initialSamplesPerSeries = 4

/** Reads a head into `sink`, in steps. Throws the errors of the sink. */
export function* importHead(
  disk: Disk,
  dataDirectory: string,
  decompress: Decompressors,
  sink: HeadSink,
  options: ImportOptions = {},
): Generator<void, HeadImport> {
  const catalog = new SeriesCatalog(sink)
  const log = logSegments(disk, `${dataDirectory}/wal`)
  const lateLog = segmentPaths(disk, `${dataDirectory}/wbl`)
  const chunkDirectory = `${dataDirectory}/chunks_head`
  const damages = [...missingSegments(log), ...missingSegments(lateLog)]
  const source = { disk, decompress, damages }

  // Pass 1
  yield* replay(source, log, catalog)
  let start = Math.max(options.fromMs ?? -Infinity, catalog.minValidMs)
  if (options.sliceMs !== undefined) {
    for (const { minTime, maxTime, outOfOrder } of headChunks(source, chunkDirectory))
      if (!outOfOrder) catalog.extendRange(minTime, maxTime)
    start = Math.max(start, catalog.minTime)
  }

  // Pass 2
  const collector = new SampleCollector(catalog, sink)
  const sliceMs = options.sliceMs ?? Infinity
  for (let slice = 0; ; slice++) {
    const isFirst = slice === 0
    const sliceStart = isFirst ? start : start + slice * sliceMs
    const sliceEnd = sliceMs === Infinity ? Infinity : start + (slice + 1) * sliceMs
    // Orphans are counted only in the first slice, because each slice reads the same files
    collector.openSlice(sliceStart, sliceEnd, { countsOrphans: isFirst })

    // Chunks come first, because the log repeats their samples, which are recognized by their times
    yield* collectChunks(source, chunkDirectory, collector, { outOfOrder: false })
    collector.skipsChunkedSamples = true
    yield* collectLog(source, log, collector)
    yield

    const hasLaterSamples = sliceEnd <= catalog.maxTime
    if (!hasLaterSamples) break
  }

  // Pass 3
  sink.late?.()
  collector.openSlice(-Infinity, Infinity, { countsOrphans: true })
  yield* collectChunks(source, chunkDirectory, collector, { outOfOrder: true })
  yield* collectLog(source, lateLog, collector)

  const { samples, exemplars, orphans } = collector
  return { series: catalog.count, samples, exemplars, orphans, damages: distinct(damages) }
}

/** Whether a directory has the head of a Prometheus that has not been taken over. */
export function hasHead(disk: Disk, dataDirectory: string): boolean {
  return (
    logSegments(disk, `${dataDirectory}/wal`).some((path) => disk.stat(path).sizeBytes > 0) ||
    segmentPaths(disk, `${dataDirectory}/wbl`).some((path) => disk.stat(path).sizeBytes > 0) ||
    segmentPaths(disk, `${dataDirectory}/chunks_head`).length > 0
  )
}

type Source = Readonly<{ disk: Disk; decompress: Decompressors; damages: PromhiveError[] }>

/** Passes on the samples of either the in-order or the out-of-order chunks, in steps. */
function* collectChunks(
  source: Source,
  directory: string,
  collector: SampleCollector,
  { outOfOrder }: Readonly<{ outOfOrder: boolean }>,
): Generator<void> {
  for (const chunk of headChunks(source, directory)) {
    if (chunk.outOfOrder !== outOfOrder) continue
    collector.addChunk(chunk, source.damages)
    if (!collector.hasEnoughForStep) continue
    collector.flush()
    yield
  }
  collector.flush()
}

/** Passes on the samples of a log, in steps. */
function* collectLog(source: Source, segments: readonly string[], collector: SampleCollector): Generator<void> {
  for (const _record of replay(source, segments, collector)) {
    if (!collector.hasEnoughForStep) continue
    collector.flush()
    yield
  }
  collector.flush()
}

/** Reads records into the sink, up to the end or to the first damage. Takes a step for each record. */
function* replay(source: Source, segments: readonly string[], sink: RecordSink): Generator<void> {
  const { disk, damages } = source
  yield* replayRecords(source, segments, sink)
  for (const path of segments) {
    const truncation = checkpointTruncation(disk, path)
    if (truncation === null) continue
    const isFileReported = damages.some(({ detail }) => detail['file'] === path)
    if (!isFileReported) damages.push(truncation)
  }
}

/** Like `replay`, without the check for truncated segments of a checkpoint. */
function* replayRecords(
  { disk, decompress, damages }: Source,
  segments: readonly string[],
  sink: RecordSink,
): Generator<void> {
  const records = readLog(disk, segments, decompress)
  // The segment in which a record of an unknown type was last reported
  let reportedPath: string | null = null
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) {
      if (next.value !== null) damages.push(next.value)
      return
    }
    const { path, offset, bytes } = next.value
    try {
      const unknownType = readRecord(bytes, sink)
      // One report for each segment is enough, because the log of a future Prometheus may have many such records
      if (unknownType !== null && reportedPath !== path) {
        damages.push(corrupt(path, offset, `records of the unknown type ${unknownType} are skipped`))
        reportedPath = path
      }
    } catch (thrown) {
      damages.push(asDamage(path, thrown))
      return
    }
    yield
  }
}

/** Chunks up to the end or to the first damage. */
function* headChunks({ disk, damages }: Source, directory: string): Generator<HeadChunk> {
  const damage = yield* readHeadChunks(disk, directory)
  if (damage !== null) damages.push(damage)
}

/** Describes an error of decoding. Throws Promhive's other errors again, such as those of the sink. */
function asDamage(path: string, thrown: unknown): PromhiveError {
  if (thrown instanceof PromhiveError && thrown.code !== 'DECODE') throw thrown
  return new PromhiveError('STORAGE_CORRUPT', `cannot read ${path}: ${messageOf(thrown)}`, { file: path }, thrown)
}

/** In all encodings, a chunk begins with the number of its samples, in two bytes. */
function storedSampleCount(bytes: Uint8Array): number {
  return bytes.length < 2 ? 0 : (bytes[0]! << 8) | bytes[1]!
}

function distinct(damages: readonly PromhiveError[]): PromhiveError[] {
  return [...new Map(damages.map((damage) => [damage.message, damage])).values()]
}

/**
 * Pass 1. Numbers the series, and collects deletions. The log names series by references, and a series that has
 * disappeared and come back has several.
 */
class SeriesCatalog implements RecordSink {
  count = 0
  /** Time of the oldest sample. */
  minTime = Infinity
  maxTime = -Infinity
  /** Earlier samples were moved to blocks or deleted, even if no block ends at this time. */
  minValidMs = -Infinity
  readonly #byRef = new Map<number, number>()
  readonly #byLabels = new Map<string, number>()
  /** By series, because a deletion names only one of its references. */
  readonly #deleted = new Map<number, readonly Interval[]>()
  /** References of stale series that were moved to a block. The series may return with a new reference. */
  readonly #evicted = new Set<number>()
  readonly #sink: HeadSink

  constructor(sink: HeadSink) {
    this.#sink = sink
  }

  series(ref: number, labels: Labels): void {
    const key = labelsKey(labels)
    let series = this.#byLabels.get(key)
    if (series === undefined) {
      series = this.count++
      this.#byLabels.set(key, series)
      this.#sink.series(series, labels)
    }
    this.#byRef.set(ref, series)
  }

  deletion(ref: number, minTime: number, maxTime: number): void {
    const series = this.#byRef.get(ref)
    // A deletion of all time is how Prometheus records that it has moved a stale series to a block
    if (minTime === -Infinity && maxTime === Infinity) this.#evicted.add(ref)
    else if (series !== undefined)
      this.#deleted.set(series, withInterval(this.#deleted.get(series) ?? [], { minTime, maxTime }))
  }

  metadata(ref: number, metadata: Metadata): void {
    const series = this.#byRef.get(ref)
    if (series !== undefined) this.#sink.metadata?.(series, metadata)
  }

  minValidTime(time: number): void {
    this.minValidMs = time
  }

  sample(_ref: number, time: number): void {
    this.extendRange(time, time)
  }

  histogram(_ref: number, time: number): void {
    this.extendRange(time, time)
  }

  /** Extends the time range of all samples. */
  extendRange(minTime: number, maxTime: number): void {
    if (minTime < this.minTime) this.minTime = minTime
    if (maxTime > this.maxTime) this.maxTime = maxTime
  }

  seriesOf(ref: number): number | undefined {
    return this.#byRef.get(ref)
  }

  isDeleted(ref: number, series: number, time: number): boolean {
    const deleted = this.#deleted.get(series)
    if (this.#evicted.has(ref)) return true
    return deleted !== undefined && overlapsAny(deleted, time, time)
  }
}

/** Passes 2 and 3. Collects samples of one slice by series, until there are enough for a step. */
class SampleCollector implements RecordSink {
  samples = 0
  exemplars = 0
  orphans = 0
  /** Whether to ignore samples up to the end of the series' last full chunk, which the log repeats. */
  skipsChunkedSamples = false
  /** Number of samples that are collected but not yet passed on. */
  #unflushed = 0
  #startMs = -Infinity
  #endMs = Infinity
  #countsOrphans = true
  /** By series: the end of its last full chunk. */
  readonly #chunkEnds = new Map<number, number>()
  readonly #catalog: SeriesCatalog
  readonly #sink: HeadSink
  readonly #columns = new Map<number, SampleColumns>()
  readonly #decoded = new SampleColumns()

  constructor(catalog: SeriesCatalog, sink: HeadSink) {
    this.#catalog = catalog
    this.#sink = sink
  }

  /** Accepts only samples in [start, end) from now on. */
  openSlice(start: number, end: number, { countsOrphans }: Readonly<{ countsOrphans: boolean }>): void {
    this.#startMs = start
    this.#endMs = end
    this.#countsOrphans = countsOrphans
    this.skipsChunkedSamples = false
  }

  sample(ref: number, time: number, high: number, low: number, startTime: number): void {
    const columns = this.#accept(ref, time)
    if (columns === null) return
    const index = columns.length
    // The value is set as bits afterwards, so that a staleness marker survives
    const placeholderValue = 0
    const noHistogram = null
    columns.push(time, placeholderValue, noHistogram, startTime)
    columns.bits[index * 2] = low
    columns.bits[index * 2 + 1] = high
  }

  histogram(ref: number, time: number, histogram: Histogram, startTime: number): void {
    this.#accept(ref, time)?.push(time, histogram.sum, histogram, startTime)
  }

  exemplar(ref: number, time: number, value: number, labels: Labels): void {
    const series = this.#catalog.seriesOf(ref)
    if (series === undefined || time < this.#startMs || time >= this.#endMs) return
    this.exemplars++
    this.#sink.exemplar?.(series, time, value, labels)
  }

  /** Takes a chunk with a correct checksum. If it still cannot be decoded, this is reported as damage. */
  addChunk({ path, ref, encoding, bytes, minTime, maxTime, outOfOrder }: HeadChunk, damages: PromhiveError[]): void {
    const series = this.#catalog.seriesOf(ref)
    if (series === undefined) {
      if (this.#countsOrphans && maxTime >= this.#startMs) this.orphans += storedSampleCount(bytes)
      return
    }

    const decoded = this.#decoded
    decoded.clear()
    if (maxTime >= this.#startMs && minTime < this.#endMs) {
      try {
        decodeChunk(encoding, bytes, this.#startMs, Infinity, decoded)
      } catch (thrown) {
        damages.push(asDamage(path, thrown))
        return
      }
    }
    if (!outOfOrder) this.#chunkEnds.set(series, Math.max(maxTime, this.#chunkEnds.get(series) ?? -Infinity))

    for (let i = 0; i < decoded.length; i++) {
      const histogram = decoded.histograms?.[i] ?? null
      const start = decoded.startTimes?.[i] ?? 0
      const low = decoded.bits[i * 2]!
      const high = decoded.bits[i * 2 + 1]!
      if (histogram !== null) this.histogram(ref, decoded.times[i]!, histogram, start)
      else this.sample(ref, decoded.times[i]!, high, low, start)
    }
  }

  get hasEnoughForStep(): boolean {
    return this.#unflushed >= samplesPerStep
  }

  /** Passes the collected samples to the sink. */
  flush(): void {
    for (const [series, columns] of this.#columns) this.#sink.samples(series, columns)
    this.#columns.clear()
    this.#unflushed = 0
  }

  /** Counts a sample, and returns the columns to which the caller appends it; null if it is left out. */
  #accept(ref: number, time: number): SampleColumns | null {
    const series = this.#catalog.seriesOf(ref)
    if (time < this.#startMs) return null
    if (series === undefined) {
      if (this.#countsOrphans) this.orphans++
      return null
    }
    if (time >= this.#endMs) return null
    if (this.skipsChunkedSamples && time <= (this.#chunkEnds.get(series) ?? -Infinity)) return null
    if (this.#catalog.isDeleted(ref, series, time)) return null

    let columns = this.#columns.get(series)
    if (columns === undefined) {
      columns = new SampleColumns(initialSamplesPerSeries)
      this.#columns.set(series, columns)
    }
    this.#unflushed++
    this.samples++
    return columns
  }
}
