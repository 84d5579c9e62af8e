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
import type { Histogram } from '../../../core/model/histogram.ts'
import { labelsKey, type Labels } from '../../../core/model/labels.ts'
import type { Metadata } from '../../../core/model/metadata.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { corrupt } from '../block/corrupt.ts'
import { decodeChunk } from '../chunks/decode.ts'
import { type Interval, overlapsAny, withInterval } from '../block/intervals.ts'
import { type HeadChunk, readHeadChunks } from './head-chunks.ts'
import { checkpointCut, type Decompressors, logSegments, missingSegments, readLog, segmentPaths } from './log.ts'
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

/** Reads a head into `sink`, in steps. Throws the errors of the sink. */
export function* importHead(
  disk: Disk,
  dataDirectory: string,
  decompress: Decompressors,
  sink: HeadSink,
  options: ImportOptions = {},
): Generator<void, HeadImport> {
  const numbers = new SeriesNumbers(sink)
  const log = logSegments(disk, `${dataDirectory}/wal`)
  const late = segmentPaths(disk, `${dataDirectory}/wbl`)
  const chunkDirectory = `${dataDirectory}/chunks_head`
  const damages = [...missingSegments(log), ...missingSegments(late)]
  const source = { disk, decompress, damages }
  // Pass 1
  yield* replay(source, log, numbers)
  let start = options.fromMs ?? -Infinity
  if (options.sliceMs !== undefined) {
    for (const { minTime, maxTime, outOfOrder } of headChunks(source, chunkDirectory))
      if (!outOfOrder) numbers.see(minTime, maxTime)
    start = Math.max(start, numbers.minTime)
  }

  // Pass 2
  const gathered = new Gathered(numbers, sink)
  const sliceMs = options.sliceMs ?? Infinity
  for (let slice = 0; ; slice++) {
    const end = sliceMs === Infinity ? Infinity : start + (slice + 1) * sliceMs
    // Orphans are counted only in the first slice, because each slice reads the same files
    gathered.openSlice(slice === 0 ? start : start + slice * sliceMs, end, { isFirst: slice === 0 })
    // Chunks come first, because the log repeats their samples, which are recognized by their times
    for (const chunk of headChunks(source, chunkDirectory)) {
      if (chunk.outOfOrder) continue
      gathered.chunk(chunk, damages)
      if (gathered.flushWhenMany(samplesPerStep)) yield
    }
    gathered.flushWhenMany(0)
    gathered.behindChunks = true
    for (const _ of replay(source, log, gathered)) if (gathered.flushWhenMany(samplesPerStep)) yield
    gathered.flushWhenMany(0)
    yield
    if (!(end <= numbers.maxTime)) break
  }
  // Pass 3
  sink.late?.()
  gathered.openSlice(-Infinity, Infinity, { isFirst: true })
  for (const chunk of headChunks(source, chunkDirectory)) {
    if (!chunk.outOfOrder) continue
    gathered.chunk(chunk, damages)
    if (gathered.flushWhenMany(samplesPerStep)) yield
  }
  gathered.flushWhenMany(0)
  for (const _ of replay(source, late, gathered)) if (gathered.flushWhenMany(samplesPerStep)) yield
  gathered.flushWhenMany(0)
  const { samples, exemplars, orphans } = gathered
  return { series: numbers.count, samples, exemplars, orphans, damages: distinct(damages) }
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

/** Reads records up to the end or to the first damage, in steps. */
function* replay(source: Source, segments: readonly string[], sink: RecordSink): Generator<void> {
  const { disk, damages } = source
  yield* replayed(source, segments, sink)
  for (const path of segments) {
    const cut = checkpointCut(disk, path)
    if (cut !== null && !damages.some(({ detail }) => detail['file'] === path)) damages.push(cut)
  }
}

/** Like `replay`, without the check for truncated segments of a checkpoint. */
function* replayed(
  { disk, decompress, damages }: Source,
  segments: readonly string[],
  sink: RecordSink,
): Generator<void> {
  const records = readLog(disk, segments, decompress)
  let unknownIn = ''
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) {
      if (next.value !== null) damages.push(next.value)
      return
    }
    const { path, offset, bytes } = next.value
    try {
      const unknown = readRecord(bytes, sink)
      // One report for each segment is enough, because the log of a future Prometheus may have many such records
      if (unknown !== null && unknownIn !== path)
        damages.push(corrupt(path, offset, `records of the unknown type ${unknown} are skipped`))
      if (unknown !== null) unknownIn = path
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

function asDamage(path: string, thrown: unknown): PromhiveError {
  if (thrown instanceof PromhiveError && thrown.code !== 'DECODE') throw thrown
  return new PromhiveError('STORAGE_CORRUPT', `cannot read ${path}: ${messageOf(thrown)}`, { file: path }, thrown)
}

function distinct(damages: readonly PromhiveError[]): PromhiveError[] {
  return [...new Map(damages.map((damage) => [damage.message, damage])).values()]
}

/**
 * Pass 1. Numbers the series, and collects deletions. The log names series by references, and a series that has
 * disappeared and come back has several.
 */
class SeriesNumbers implements RecordSink {
  count = 0
  /** Time of the oldest sample. */
  minTime = Infinity
  maxTime = -Infinity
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
    let number = this.#byLabels.get(key)
    if (number === undefined) {
      number = this.count++
      this.#byLabels.set(key, number)
      this.#sink.series(number, labels)
    }
    this.#byRef.set(ref, number)
  }
  deletion(ref: number, minTime: number, maxTime: number): void {
    const series = this.#byRef.get(ref)
    // A deletion of all time is how Prometheus records that it has moved a stale series to a block
    if (minTime === -Infinity && maxTime === Infinity) this.#evicted.add(ref)
    else if (series !== undefined)
      this.#deleted.set(series, withInterval(this.#deleted.get(series) ?? [], { minTime, maxTime }))
  }
  metadata(ref: number, metadata: Metadata): void {
    const number = this.#byRef.get(ref)
    if (number !== undefined) this.#sink.metadata?.(number, metadata)
  }
  sample(_ref: number, time: number): void {
    this.see(time, time)
  }
  histogram(_ref: number, time: number): void {
    this.see(time, time)
  }
  /** Extends the time range of all samples. */
  see(minTime: number, maxTime: number): void {
    if (minTime < this.minTime) this.minTime = minTime
    if (maxTime > this.maxTime) this.maxTime = maxTime
  }
  of(ref: number): number | undefined {
    return this.#byRef.get(ref)
  }
  isDeleted(ref: number, series: number, time: number): boolean {
    const deleted = this.#deleted.get(series)
    return this.#evicted.has(ref) || (deleted !== undefined && overlapsAny(deleted, time, time))
  }
}

/** Passes 2 and 3. Collects samples of one slice by series, until there are enough for a step. */
class Gathered implements RecordSink {
  samples = 0
  exemplars = 0
  orphans = 0
  /** Whether to ignore samples up to the end of the series' last full chunk, which the log repeats. */
  behindChunks = false
  /** Number of samples that are collected but not yet passed on. */
  #waiting = 0
  #start = -Infinity
  #end = Infinity
  /** Whether orphans are counted in this slice. */
  #first = true
  /** By series: the end of its last full chunk. */
  readonly #chunkEnds = new Map<number, number>()
  readonly #numbers: SeriesNumbers
  readonly #sink: HeadSink
  readonly #columns = new Map<number, SampleColumns>()
  readonly #chunk = new SampleColumns()
  constructor(numbers: SeriesNumbers, sink: HeadSink) {
    this.#numbers = numbers
    this.#sink = sink
  }
  /** Accepts only samples in [start, end) from now on. */
  openSlice(start: number, end: number, { isFirst }: Readonly<{ isFirst: boolean }>): void {
    this.#start = start
    this.#end = end
    this.#first = isFirst
    this.behindChunks = false
  }
  sample(ref: number, time: number, high: number, low: number, startTime: number): void {
    const columns = this.#take(ref, time)
    if (columns === null) return
    const at = columns.length
    columns.push(time, 0, null, startTime)
    columns.bits[at * 2] = low
    columns.bits[at * 2 + 1] = high
  }
  histogram(ref: number, time: number, histogram: Histogram, startTime: number): void {
    this.#take(ref, time)?.push(time, histogram.sum, histogram, startTime)
  }
  exemplar(ref: number, time: number, value: number, labels: Labels): void {
    const series = this.#numbers.of(ref)
    if (series === undefined || time < this.#start || time >= this.#end) return
    this.exemplars++
    this.#sink.exemplar?.(series, time, value, labels)
  }
  /** Takes a chunk with a correct checksum. If it still cannot be decoded, this is reported as damage. */
  chunk({ path, ref, encoding, bytes, minTime, maxTime, outOfOrder }: HeadChunk, damages: PromhiveError[]): void {
    const series = this.#numbers.of(ref)
    if (series === undefined) {
      // In all encodings, a chunk begins with the number of samples
      if (this.#first && maxTime >= this.#start && bytes.length > 1) this.orphans += (bytes[0]! << 8) | bytes[1]!
      return
    }
    const from = this.#chunk
    from.clear()
    if (maxTime >= this.#start && minTime < this.#end) {
      try {
        decodeChunk(encoding, bytes, this.#start, Infinity, from)
      } catch (thrown) {
        damages.push(asDamage(path, thrown))
        return
      }
    }
    if (!outOfOrder) this.#chunkEnds.set(series, Math.max(maxTime, this.#chunkEnds.get(series) ?? -Infinity))
    for (let i = 0; i < from.length; i++) {
      const histogram = from.histograms?.[i] ?? null
      const start = from.startTimes?.[i] ?? 0
      if (histogram !== null) this.histogram(ref, from.times[i]!, histogram, start)
      else this.sample(ref, from.times[i]!, from.bits[i * 2 + 1]!, from.bits[i * 2]!, start)
    }
  }
  /** Passes the collected samples to the sink if there are at least `many`; with 0, always. Returns whether it did. */
  flushWhenMany(many: number): boolean {
    if (this.#waiting < many || this.#waiting === 0) return false
    for (const [series, columns] of this.#columns) this.#sink.samples(series, columns)
    this.#columns.clear()
    this.#waiting = 0
    return true
  }
  /** Counts a sample, and returns the columns to which the caller appends it; null if it is left out. */
  #take(ref: number, time: number): SampleColumns | null {
    const series = this.#numbers.of(ref)
    if (time < this.#start) return null
    if (series === undefined) {
      if (this.#first) this.orphans++
      return null
    }
    if (time >= this.#end) return null
    if (this.behindChunks && time <= (this.#chunkEnds.get(series) ?? -Infinity)) return null
    if (this.#numbers.isDeleted(ref, series, time)) return null
    let columns = this.#columns.get(series)
    if (columns === undefined) {
      columns = new SampleColumns(4)
      this.#columns.set(series, columns)
    }
    this.#waiting++
    this.samples++
    return columns
  }
}
