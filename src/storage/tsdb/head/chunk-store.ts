// Full chunks of the head. Their bytes are in segments of 1 MiB: the newest in memory,
// older ones in files, from which single chunks are read (segments/segment-pool.ts).
//
//   A chunk in a segment, at a multiple of 16. It has no CRC, because the segment's file has one:
//     ┌ encoding <u8> │ length, bits 16–23 <u8> │ length <u16 LE> │ data ┐
//   The table, with one entry per full chunk:
//     minTimes f64 │ spans u32 │ places u32 (segment << 16 | offset / 16) │ previous u32 (a link)
//
// A segment belongs to one shard, so that a shard can be moved to another node. Its file is ‹directory›/‹file number, 8
// digits›.
//
// The table's columns are the typed arrays of the class, and an entry is an index into them. `spans` has the time from
// a chunk's first to its last sample. `previous` links the chunks of a series, from the newest to the oldest. A link is
// an entry + 1, so that 0 (`noLink`) can end a list.
//
// Of a segment's `used` bytes, `saved` are durable. A segment is spilled if it has left memory for an unsynced `.tmp`
// file, and lost if its file is damaged. Head snapshots refer to the files, so a file outlives its segment until
// neither of the two newest snapshots names it.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { syncDirectorySteps, type Disk } from '../../../core/ports/disk.ts'
import { firstCapacity, growTo } from '../../../core/base/grow-column.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { isDamage } from '../block/corrupt.ts'
import { chunkEncoding, decodeChunk } from '../chunks/decode.ts'
import { lookAheadBytes } from '../chunks/xor.ts'
import { noLink, placeOffsetBits, placeOffsetMask, uncounted } from './chunk-table.ts'
import { nextCapacity } from './columns.ts'
import { DecodedChunks } from './decoded-chunks.ts'
import { SegmentReader } from './segments/segment-files.ts'
import { SegmentPool } from './segments/segment-pool.ts'
import { Segment, type Bytes } from './segments/segment.ts'

const segmentBytesDefault = 1 << 20
/** Chunks are aligned to this many bytes. */
const alignBytes = 16
const headerBytes = 4
const segmentIndexMax = 0xffff
/** What an entry takes in the five columns together. */
const entryBytes = 22
const decodedChunksMax = 1 << 12
/** So many of the newest snapshots of a shard are kept, with the files that they name. */
const snapshotsKept = 2
const segmentFileName = /^\d{8}$/
/** The size of the buffers from which `data` cuts its copies. */
const copiesBytes = 64 << 10
/** The longest time from the first to the last sample of a chunk, as `spans` has 32 bits: 49.7 days. */
export const chunkSpanMsMax = 0xffffffff

/**
 * Length of the aligned windows that no chunk leaves: that of blocks, or a fraction of it if a chunk cannot span so
 * much time.
 */
export function chunkWindowMs(blockMs: number): number {
  return blockMs / 2 ** Math.max(0, Math.ceil(Math.log2(blockMs / chunkSpanMsMax)))
}

/**
 * A problem that the store reports: a damaged file, which it has renamed, or a failed write, which it will try again.
 */
export type ChunkStoreProblem = Readonly<{
  shard: number
  path: string
  chunks: number
  why: string
  /** A range that includes all lost samples. */
  lost?: Readonly<{ startMs: number; endMs: number }>
}>

/** An XOR chunk (encoding 1) without samples, which stands for a lost one. */
const emptyChunk = new Uint8Array(2)
const emptyEncoding = 1

export class ChunkStore {
  minTimes = new Float64Array(firstCapacity)
  spans = new Uint32Array(firstCapacity)
  places = new Uint32Array(firstCapacity)
  previous = new Uint32Array(firstCapacity)
  /**
   * The number of samples of each chunk, so that queries can count them without its bytes. It is `uncounted` if it is
   * unknown, or if there are staleness markers or histograms among them.
   */
  samples = new Uint16Array(firstCapacity)
  /** Number of entries in use. */
  live = 0
  /** Number of entries ever allocated, including released ones. */
  #count = 0
  /** The start of the list of released entries, which are linked through `previous`. */
  #freeLink = noLink
  /** Indexed by the segment numbers in `places`. Null marks a free index. */
  readonly #segments: (Segment | null)[] = []
  /** By shard: the index of the segment that takes new chunks. */
  readonly #openSegments = new Map<number, number>()
  /** By shard: the file number of its next segment. */
  readonly #nextFile = new Map<number, number>()
  /** Files that no segment uses. `snapshots` counts the snapshots that were taken after a file became unused. */
  #unusedFiles: { shard: number; path: string; snapshots: number }[] = []
  readonly #disk: Disk
  readonly #directoryOf: (shard: number) => string
  readonly #segmentBytes: number
  readonly #pool: SegmentPool
  /** Caches the samples of XOR chunks that queries read repeatedly. */
  readonly #decoded = new DecodedChunks(decodedChunksMax)
  /** `#locate` sets these, so that it need not allocate a result: the start of the header, and the data's length. */
  #foundOffset = 0
  #foundLength = 0
  /** Unused memory for the results of `data`. */
  #copies = new Uint8Array(0)
  /** The numbers of segments with damaged files, and of their chunks. */
  segmentsLost = 0
  chunksLost = 0
  /** How often a full segment could not be written. */
  failedWrites = 0

  /** `residentBytesMax` limits the memory of segments. Beyond it, the oldest full ones are only in files. */
  constructor(
    disk: Disk,
    directoryOf: (shard: number) => string,
    residentBytesMax = Infinity,
    onProblem: (problem: ChunkStoreProblem) => void = () => {},
    segmentBytes = segmentBytesDefault,
  ) {
    this.#disk = disk
    this.#directoryOf = directoryOf
    this.#segmentBytes = segmentBytes
    this.#pool = new SegmentPool({
      disk,
      directoryOf,
      residentBytesMax,
      onLost: (segment, path, why) => {
        this.segmentsLost++
        this.chunksLost += segment.chunks
        onProblem({ shard: segment.shard, path, chunks: segment.chunks, why, lost: this.#timeRange(segment) })
      },
      onWriteFailed: ({ shard }, path, why) => {
        this.failedWrites++
        onProblem({ shard, path, chunks: 0, why })
      },
    })
  }

  /**
   * Copies a chunk into the store, and returns the link to it.
   * @param previous the link to the series' previous chunk.
   * @param samples the number of its samples.
   */
  add(
    shard: number,
    encoding: number,
    bytes: Uint8Array,
    minTime: number,
    maxTime: number,
    previous: number,
    samples = uncounted,
  ): number {
    let entry: number
    if (this.#freeLink !== noLink) {
      entry = this.#freeLink - 1
      this.#freeLink = this.previous[entry]!
    } else {
      entry = this.#count++
      if (entry >= this.places.length) this.#grow(nextCapacity(this.places.length, this.#count))
    }

    const size = Math.ceil((bytes.length + headerBytes) / alignBytes) * alignBytes
    let index = this.#openSegments.get(shard)
    if (index === undefined || this.#segments[index]!.used + size > this.#segmentBytes)
      index = this.#newSegment(shard, size)

    const segment = this.#segments[index]!
    const position = segment.used
    const out = segment.memory!.bytes
    out[position] = encoding
    out[position + 1] = bytes.length >>> 16
    out[position + 2] = bytes.length & 0xff
    out[position + 3] = bytes.length >>> 8
    out.set(bytes, position + headerBytes)
    segment.used += size
    segment.chunks++
    this.live++

    this.minTimes[entry] = minTime
    this.spans[entry] = maxTime - minTime
    this.places[entry] = ((index << placeOffsetBits) | (position / alignBytes)) >>> 0
    this.previous[entry] = previous
    this.samples[entry] = samples
    return entry + 1
  }

  /** The number of a chunk's samples, or `uncounted`. A lost chunk is `uncounted` too. */
  countedSamples(entry: number): number {
    const segment = this.#segments[this.places[entry]! >>> placeOffsetBits]!
    return segment.lost ? uncounted : this.samples[entry]!
  }

  /**
   * True if the chunk's bytes are lost to damage; it then reads as a chunk without samples. Reads the chunk if it is
   * not in memory.
   */
  isLost(entry: number): boolean {
    return this.#locate(entry) === null
  }

  encoding(entry: number): number {
    return this.#locate(entry)?.bytes[this.#foundOffset] ?? emptyEncoding
  }

  /** The chunk's data, which is valid until the next chunk is added. */
  data(entry: number): Uint8Array {
    const source = this.#locate(entry)
    if (source === null) return emptyChunk
    const start = this.#foundOffset + headerBytes
    const data = source.bytes.subarray(start, start + this.#foundLength)
    if (!(source instanceof SegmentReader)) return data

    // The next read overwrites the reader's bytes. A buffer for each copy would cost more than the read
    if (this.#copies.length < data.length) this.#copies = new Uint8Array(Math.max(copiesBytes, data.length))
    const copy = this.#copies.subarray(0, data.length)
    this.#copies = this.#copies.subarray(data.length)
    copy.set(data)
    return copy
  }

  /** Appends the samples of a chunk in [startMs, endMs]. */
  read(entry: number, startMs: number, endMs: number, into: SampleColumns): void {
    // A full chunk is cached whole or not at all, so any number of cached samples will do
    const cachedSamplesMin = 0
    if (this.#decoded.find(entry, cachedSamplesMin, startMs, endMs, into)) return

    const source = this.#locate(entry)
    if (source === null) return
    const { bytes, view } = source
    const start = this.#foundOffset + headerBytes
    const length = this.#foundLength
    const encoding = bytes[this.#foundOffset]!
    // Fast path: decodes in place. That decoder reads a few bytes beyond the chunk, so they must exist
    if (encoding === chunkEncoding.xor && start + length + lookAheadBytes <= bytes.length)
      this.#decoded.read(entry, bytes, view, start, length, startMs, endMs, into)
    else decodeChunk(encoding, bytes.subarray(start, start + length), startMs, endMs, into)
  }

  /** To be called now and then: frees the cache of decoded chunks if no query uses it. */
  trim(): void {
    this.#decoded.trim()
  }

  /** Closes all files. A later read opens them again. */
  close(): void {
    this.#pool.close()
  }

  /**
   * Checks the files of a shard, and yields the size of each. Damage is handled as when a query finds it, unless the
   * segment is still in memory: then the next snapshot writes its file again.
   */
  *verify(shard: number): Generator<number> {
    for (const segment of this.#segments) {
      if (segment?.shard !== shard || segment.lost) continue
      const hasFile = segment.saved > 0 || segment.isSpilled
      if (hasFile) yield this.#pool.verify(segment)
    }
  }

  maxTime(entry: number): number {
    return this.minTimes[entry]! + this.spans[entry]!
  }

  /** Frees a chunk's entry. Its bytes stay until the segment has no chunks left, and takes no new ones. */
  release(entry: number): void {
    this.#decoded.forget(entry)
    const index = this.places[entry]! >>> placeOffsetBits
    this.previous[entry] = this.#freeLink
    this.#freeLink = entry + 1
    this.live--
    this.#segments[index]!.chunks--
    this.#dropIfUnused(index)
  }

  #dropIfUnused(index: number): void {
    const segment = this.#segments[index]!
    if (segment.chunks === 0 && this.#openSegments.get(segment.shard) !== index) this.#drop(index)
  }

  /**
   * Writes everything that is not in files yet, for a snapshot of the shard. Returns the shard's segments as they were
   * at the first step. No chunk of the shard may be released between two steps.
   */
  *save(shard: number): Steps<{ index: number; file: number; used: number }[]> {
    const out: { index: number; file: number; used: number }[] = []
    const unsaved: Segment[] = []
    this.#segments.forEach((segment, index) => {
      if (segment === null || segment.shard !== shard || segment.lost) return
      if (segment.saved < segment.used || segment.isSpilled) unsaved.push(segment)
      out.push({ index, file: segment.file, used: segment.used })
    })
    for (const segment of unsaved) {
      yield
      yield* this.#pool.save(segment)
    }
    yield* syncDirectorySteps(this.#disk, this.#directoryOf(shard))
    return out
  }

  /** Makes room for so many more chunks at once. */
  reserve(chunks: number): void {
    if (this.#count + chunks > this.places.length) this.#grow(this.#count + chunks)
  }

  #grow(capacity: number): void {
    this.minTimes = growTo(this.minTimes, capacity)
    this.spans = growTo(this.spans, capacity)
    this.places = growTo(this.places, capacity)
    this.previous = growTo(this.previous, capacity)
    this.samples = growTo(this.samples, capacity)
  }

  /** Takes over a segment that a snapshot names, and returns its index for `restore` or `restoreAll`. */
  adopt(shard: number, file: number, used: number): number {
    const index = this.#freeSegmentIndex()
    const segment = new Segment(shard, file)
    segment.used = used
    segment.saved = used
    this.#segments[index] = segment
    this.#nextFile.set(shard, Math.max(this.#nextFile.get(shard) ?? 0, file + 1))
    return index
  }

  /** Adds the chunks of many series from a snapshot, each series' oldest first. */
  restoreAll(snapshot: {
    /** By series: the number of its chunks. */
    counts: Uint32Array
    /** By chunk: the time of its first sample. */
    times: Float64Array
    /** Three numbers for each chunk: its span, its index in `segments`, and its offset in units. */
    places: Uint32Array
    samples: Uint16Array
    /** The indexes that `adopt` has returned. */
    segments: readonly number[]
    /** Receives the link to the newest chunk of each series, from index `first` on. */
    newest: Uint32Array
    first: number
  }): void {
    const { counts, times, places, newest, first } = snapshot
    const segments = Uint32Array.from(snapshot.segments)
    const chunksPerSegment = new Uint32Array(segments.length)
    const chunkCount = times.length
    const start = this.#count

    this.reserve(chunkCount)
    this.#count += chunkCount
    this.live += chunkCount
    this.minTimes.set(times, start)
    this.samples.set(snapshot.samples, start)

    const spans = this.spans
    const tablePlaces = this.places
    const previous = this.previous
    let entry = start
    let readIndex = 0
    for (let series = 0; series < counts.length; series++) {
      let link = noLink
      for (const end = entry + counts[series]!; entry < end; entry++) {
        const span = places[readIndex++]!
        const segment = places[readIndex++]!
        const unitOffset = places[readIndex++]!
        chunksPerSegment[segment]!++
        spans[entry] = span
        tablePlaces[entry] = (segments[segment]! << placeOffsetBits) | unitOffset
        previous[entry] = link
        link = entry + 1
      }
      newest[first + series] = link
    }

    for (let i = 0; i < chunksPerSegment.length; i++) {
      const segment = this.#segments[segments[i]!]!
      segment.chunks += chunksPerSegment[i]!
    }
  }

  /** Adds a chunk that is in an adopted segment, and returns the link to it. */
  restore(segment: number, unitOffset: number, minTime: number, span: number, previous: number): number {
    const entry = this.#count++
    if (entry >= this.places.length) this.#grow(nextCapacity(this.places.length, this.#count))
    this.minTimes[entry] = minTime
    this.spans[entry] = span
    this.places[entry] = ((segment << placeOffsetBits) | unitOffset) >>> 0
    this.previous[entry] = previous
    this.samples[entry] = uncounted
    this.#segments[segment]!.chunks++
    this.live++
    return entry + 1
  }

  /**
   * To be called when a snapshot of the shard is durable. Removes the files that neither this snapshot nor the previous
   * one names.
   * @param replacesNewest the snapshot has replaced the newest one, so the previous one is the same as before.
   */
  snapshotTaken(shard: number, replacesNewest = false): void {
    this.#unusedFiles = this.#unusedFiles.filter((file) => {
      if (file.shard !== shard) return true
      file.snapshots = replacesNewest ? Math.max(1, file.snapshots) : file.snapshots + 1
      if (file.snapshots < snapshotsKept) return true
      this.#disk.remove(file.path)
      return false
    })
  }

  /**
   * To be called after a start. Files that no segment uses are removed once no snapshot can name them;
   * unfinished files are removed at once.
   */
  sweep(shard: number): void {
    // The snapshot may name an empty segment, which was open then. No call of `release` would ever drop that segment
    for (const [index, segment] of this.#segments.entries()) if (segment?.shard === shard) this.#dropIfUnused(index)

    const usedPaths = new Set(
      this.#segments.flatMap((segment) =>
        segment?.shard === shard ? [this.#pool.path(segment), this.#pool.currentPath(segment)] : [],
      ),
    )
    const directory = this.#directoryOf(shard)
    for (const name of this.#disk.list(directory)) {
      const path = `${directory}/${name}`
      if (name.endsWith('.tmp') && !usedPaths.has(path)) this.#disk.remove(path)
      if (!segmentFileName.test(name)) continue
      if (!usedPaths.has(path)) this.#unusedFiles.push({ shard, path, snapshots: 0 })
      this.#nextFile.set(shard, Math.max(this.#nextFile.get(shard) ?? 0, Number(name) + 1))
    }
  }

  /** Forgets a shard that has been removed with its directory. No series refers to its chunks any more. */
  forget(shard: number): void {
    for (const [index, segment] of this.#segments.entries()) if (segment?.shard === shard) this.#drop(index)
    this.#openSegments.delete(shard)
    this.#nextFile.delete(shard)
    this.#unusedFiles = this.#unusedFiles.filter((file) => file.shard !== shard)
  }

  get residentBytes(): number {
    const checksums = this.#segments.reduce((sum, segment) => sum + (segment?.checksums?.byteLength ?? 0), 0)
    return this.#pool.residentBytes + checksums + this.places.length * entryBytes
  }

  /** Size of all chunks, in memory and in files. */
  get chunkBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + (segment?.used ?? 0), 0)
  }

  #freeSegmentIndex(): number {
    const free = this.#segments.indexOf(null)
    if (free !== -1) return free
    this.#segments.push(null)
    return this.#segments.length - 1
  }

  /** Adds no more chunks to the shard's open segment, so that it may leave memory, and is freed once empty. */
  endSegment(shard: number): void {
    const index = this.#openSegments.get(shard)
    if (index === undefined) return
    this.#openSegments.delete(shard)
    if (this.#segments[index]!.chunks === 0) this.#drop(index)
    else this.#pool.unpin(this.#segments[index]!)
  }

  /**
   * Replaces the shard's open segment. Returns the new segment's index.
   * @param firstChunkBytes a chunk that is larger than a segment gets a segment of its own.
   */
  #newSegment(shard: number, firstChunkBytes: number): number {
    const index = this.#freeSegmentIndex()
    if (index > segmentIndexMax)
      throw new PromhiveError(
        'STORAGE_FULL',
        `cannot keep another chunk: ${index} segments of ${this.#segmentBytes} bytes are in use`,
      )
    const file = this.#nextFile.get(shard) ?? 0
    this.#nextFile.set(shard, file + 1)
    const segment = new Segment(shard, file)
    this.#segments[index] = segment
    this.endSegment(shard)
    this.#openSegments.set(shard, index)
    this.#pool.allocate(segment, Math.max(this.#segmentBytes, firstChunkBytes))
    return index
  }

  /** Returns the buffer that holds a chunk, and sets `#foundOffset` and `#foundLength`. Null if its file is damaged. */
  #locate(entry: number): Bytes | null {
    const place = this.places[entry]!
    const segment = this.#segments[place >>> placeOffsetBits]!
    if (segment.lost) return null
    const offset = (place & placeOffsetMask) * alignBytes
    try {
      const source = segment.memory ?? segment.reader ?? this.#pool.open(segment)
      const { reader } = segment
      // From a file, the header is loaded first, for the length. `load` returns the position in the reader's buffer
      const position = reader === null ? offset : reader.load(offset, headerBytes)
      const { bytes } = source
      this.#foundLength = bytes[position + 2]! | (bytes[position + 3]! << 8) | (bytes[position + 1]! << 16)
      this.#foundOffset = reader === null ? offset : reader.load(offset, headerBytes + this.#foundLength)
      return source
    } catch (thrown) {
      if (!isDamage(thrown)) throw thrown
      this.#pool.lose(segment, thrown.message)
      return null
    }
  }

  /** The time range of a segment's chunks. */
  #timeRange(segment: Segment): Readonly<{ startMs: number; endMs: number }> {
    const index = this.#segments.indexOf(segment)
    // Released entries keep their places
    const isFree = new Uint8Array(this.#count)
    for (let link = this.#freeLink; link !== noLink; link = this.previous[link - 1]!) isFree[link - 1] = 1
    const times = { startMs: Infinity, endMs: -Infinity }
    for (let entry = 0; entry < this.#count; entry++) {
      if (isFree[entry] === 1 || this.places[entry]! >>> placeOffsetBits !== index) continue
      times.startMs = Math.min(times.startMs, this.minTimes[entry]!)
      times.endMs = Math.max(times.endMs, this.maxTime(entry))
    }
    return times
  }

  #drop(index: number): void {
    const segment = this.#segments[index]!
    this.#pool.release(segment)
    // A snapshot on disk may still name the file
    if (segment.saved > 0)
      this.#unusedFiles.push({ shard: segment.shard, path: this.#pool.path(segment), snapshots: 0 })
    this.#segments[index] = null
  }
}
