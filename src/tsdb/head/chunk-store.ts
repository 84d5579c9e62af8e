// Full chunks of the head. Their bytes are in segments of 1 MiB: the newest in memory,
// older ones in files that are read back whole when needed.
//
//   chunk in a segment, at a multiple of 16   ┌ encoding <u8> │ length, bits 16–23 <u8> │ length <u16 LE> │ data ┐    the CRC is the segment's
//   table, one entry per full chunk           minTimes f64 │ spans u32 │ places u32 (segment << 16 | offset / 16) │ previous u32 (entry + 1, 0 = none)
//
// A segment belongs to one shard, so that a shard can be moved to another node. Its file is  ‹directory›/‹file number, 8 digits›: the bytes of the segment,
// then their CRC32C <u32 LE>. The file is written once, when the segment is full or a snapshot needs it.
import { crc32c } from '../../base/crc32c.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { finishSteps, type Steps } from '../../base/steps.ts'
import type { Disk } from '../../ports/disk.ts'
import { firstCapacity, growTo } from '../../base/grow-column.ts'
import type { SampleColumns } from '../../model/samples.ts'
import { chunkEncoding, decodeChunk } from '../chunks/decode.ts'
import { lookAheadBytes } from '../chunks/xor.ts'
import { nextCapacity } from './columns.ts'
import { DecodedChunks } from './decoded-chunks.ts'

const segmentBytesDefault = 1 << 20
const unit = 16
/** The longest time from the first to the last sample of a chunk, as `spans` has 32 bits: 49.7 days. */
export const chunkSpanMsMax = 0xffffffff

/** Length of the aligned windows that no chunk leaves: that of blocks, or a fraction of it if a chunk cannot span so much time. */
export function chunkWindowMs(blockMs: number): number {
  return blockMs / 2 ** Math.max(0, Math.ceil(Math.log2(blockMs / chunkSpanMsMax)))
}

interface Segment {
  readonly shard: number
  readonly file: number
  bytes: Uint8Array | null
  /** A view of `bytes`, or of those that were here before. */
  view: DataView | null
  used: number
  /** Number of its chunks that series still refer to. */
  chunks: number
  /** Number of its bytes that are in its file. */
  saved: number
  touched: number
  /** Its file cannot be read, so its chunks read as empty. */
  lost: boolean
}

/** A problem that the store reports: a damaged file, which it has renamed, or a failed write, which it will try again. */
export type ChunkStoreProblem = Readonly<{ shard: number; path: string; chunks: number; why: string }>

/** A chunk without samples, which stands for a lost one. */
const emptyChunk = new Uint8Array(2)
const emptyEncoding = 1
const damagedPrefix = 'damaged-'

export class ChunkStore {
  minTimes = new Float64Array(firstCapacity)
  spans = new Uint32Array(firstCapacity)
  places = new Uint32Array(firstCapacity)
  previous = new Uint32Array(firstCapacity)
  /**
   * The number of samples of each chunk, so that they can be counted without its bytes. 0: it is unknown,
   * or there are staleness markers among them.
   */
  samples = new Uint16Array(firstCapacity)
  /** Number of entries in use. */
  live = 0
  #count = 0
  #free = 0
  readonly #segments: (Segment | null)[] = []
  readonly #open = new Map<number, number>()
  readonly #nextFile = new Map<number, number>()
  /** Files that no segment uses, and how many snapshots have been taken since that do not name them. */
  #doomed: { shard: number; path: string; snapshots: number }[] = []
  readonly #disk: Disk
  readonly #directoryOf: (shard: number) => string
  readonly #residentBytesMax: number
  readonly #segmentBytes: number
  readonly #onProblem: (problem: ChunkStoreProblem) => void
  readonly #decoded = new DecodedChunks(1 << 12)
  #resident = 0
  #clock = 0
  /** Counts segments with damaged files, and their chunks; then failed writes of full segments. */
  segmentsLost = 0
  chunksLost = 0
  failedWrites = 0

  constructor(
    disk: Disk,
    directoryOf: (shard: number) => string,
    residentBytesMax: number,
    onProblem: (problem: ChunkStoreProblem) => void = () => {},
    segmentBytes = segmentBytesDefault,
  ) {
    this.#disk = disk
    this.#directoryOf = directoryOf
    this.#residentBytesMax = residentBytesMax
    this.#onProblem = onProblem
    this.#segmentBytes = segmentBytes
  }

  /**
   * Copies a chunk into the store, and returns its entry + 1.
   * @param previous entry + 1 of the series' previous chunk.
   * @param samples as in the column.
   */
  add(shard: number, encoding: number, bytes: Uint8Array, minTime: number, maxTime: number, previous: number, samples = 0): number {
    let entry: number
    if (this.#free !== 0) {
      entry = this.#free - 1
      this.#free = this.previous[entry]!
    } else {
      entry = this.#count++
      if (entry >= this.places.length) this.#grow(nextCapacity(this.places.length, this.#count))
    }
    const size = Math.ceil((bytes.length + 4) / unit) * unit
    let index = this.#open.get(shard)
    if (index === undefined || this.#segments[index]!.used + size > this.#segmentBytes) index = this.#newSegment(shard, index, size)
    const segment = this.#segments[index]!
    const at = segment.used
    const out = segment.bytes!
    out[at] = encoding
    out[at + 1] = bytes.length >>> 16
    out[at + 2] = bytes.length & 0xff
    out[at + 3] = bytes.length >>> 8
    out.set(bytes, at + 4)
    segment.used += size
    segment.chunks++
    this.live++
    this.minTimes[entry] = minTime
    this.spans[entry] = maxTime - minTime
    this.places[entry] = ((index << 16) | (at / unit)) >>> 0
    this.previous[entry] = previous
    this.samples[entry] = samples
    return entry + 1
  }

  /** The number of a chunk's samples if none is a staleness marker; 0 if that is unknown, or the chunk is lost. */
  countedSamples(entry: number): number {
    return this.#segments[this.places[entry]! >>> 16]!.lost ? 0 : this.samples[entry]!
  }

  /** True if the chunk's bytes are lost to damage; it then reads as a chunk without samples. Reads the segment if it is not in memory. */
  isLost(entry: number): boolean {
    return this.#bytes(this.places[entry]! >>> 16) === null
  }

  encoding(entry: number): number {
    const place = this.places[entry]!
    return this.#bytes(place >>> 16)?.[(place & 0xffff) * unit] ?? emptyEncoding
  }

  /** The chunk's data, as a view that is valid until the next call. */
  data(entry: number): Uint8Array {
    const place = this.places[entry]!
    const bytes = this.#bytes(place >>> 16)
    if (bytes === null) return emptyChunk
    const at = (place & 0xffff) * unit
    return bytes.subarray(at + 4, at + 4 + (bytes[at + 2]! | (bytes[at + 3]! << 8) | (bytes[at + 1]! << 16)))
  }

  /** Appends the samples of a chunk in [startMs, endMs]. */
  read(entry: number, startMs: number, endMs: number, into: SampleColumns): void {
    if (this.#decoded.find(entry, 0, startMs, endMs, into)) return
    const place = this.places[entry]!
    const segment = this.#segments[place >>> 16]!
    const bytes = this.#bytes(place >>> 16)
    if (bytes === null) return
    const at = (place & 0xffff) * unit
    const length = bytes[at + 2]! | (bytes[at + 3]! << 8) | (bytes[at + 1]! << 16)
    if (bytes[at] !== chunkEncoding.xor || at + 4 + length + lookAheadBytes > bytes.length) {
      return decodeChunk(bytes[at]!, this.data(entry), startMs, endMs, into)
    }
    if (segment.view?.buffer !== bytes.buffer) segment.view = new DataView(bytes.buffer, bytes.byteOffset)
    this.#decoded.read(entry, bytes, segment.view, at + 4, length, startMs, endMs, into)
  }

  /** To be called now and then: frees what is kept for queries if there are none. */
  trim(): void {
    this.#decoded.trim()
  }

  maxTime(entry: number): number {
    return this.minTimes[entry]! + this.spans[entry]!
  }

  release(entry: number): void {
    this.#decoded.forget(entry)
    const index = this.places[entry]! >>> 16
    this.previous[entry] = this.#free
    this.#free = entry + 1
    this.live--
    const segment = this.#segments[index]!
    segment.chunks--
    if (segment.chunks === 0 && this.#open.get(segment.shard) !== index) this.#drop(index)
  }

  /**
   * Writes everything that is not in files yet, for a snapshot of the shard. Returns the shard's segments as they were at the first step.
   * No chunk of the shard may be released between two steps.
   */
  *save(shard: number): Steps<{ index: number; file: number; used: number }[]> {
    const out: { index: number; file: number; used: number }[] = []
    const unsaved: Segment[] = []
    this.#segments.forEach((segment, index) => {
      if (segment === null || segment.shard !== shard || segment.lost) return
      if (segment.saved < segment.used) unsaved.push(segment)
      out.push({ index, file: segment.file, used: segment.used })
    })
    for (const segment of unsaved) {
      yield
      // Meanwhile the segment may have been written to its file, to free memory
      if (segment.bytes !== null && segment.saved < segment.used) yield* this.#write(segment, '.snapshot.tmp')
    }
    this.#disk.syncDirectory(this.#directoryOf(shard))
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

  /** Takes over a segment that a snapshot names. Its chunks are then added by `restore`. */
  adopt(shard: number, file: number, used: number): number {
    const index = this.#slot()
    this.#segments[index] = { shard, file, bytes: null, view: null, used, chunks: 0, saved: used, touched: 0, lost: false }
    this.#nextFile.set(shard, Math.max(this.#nextFile.get(shard) ?? 0, file + 1))
    return index
  }

  /**
   * Adds the chunks of many series, oldest first, and writes the newest entry of each series to `newest`,
   * beginning at `first`. @param given as in a snapshot:
   * the number of chunks of each series; for each chunk its time, then its span, its index in `segments`, and its unit; and its number of
   * samples, unless the snapshot is older.
   */
  restoreAll(given: {
    counts: Uint32Array
    times: Float64Array
    places: Uint32Array
    samples: Uint16Array | undefined
    segments: readonly number[]
    newest: Uint32Array
    first: number
  }): void {
    const { counts, times, places, newest, first } = given
    const segments = Uint32Array.from(given.segments)
    const held = new Uint32Array(segments.length)
    const n = times.length
    const start = this.#count
    this.reserve(n)
    this.#count += n
    this.live += n
    this.minTimes.set(times, start)
    if (given.samples !== undefined) this.samples.set(given.samples, start)
    const spans = this.spans
    const ownPlaces = this.places
    const previous = this.previous
    for (let i = 0, entry = start, from = 0; i < counts.length; i++) {
      let link = 0
      for (const end = entry + counts[i]!; entry < end; from += 3) {
        const segment = places[from + 1]!
        held[segment]!++
        spans[entry] = places[from]!
        ownPlaces[entry] = (segments[segment]! << 16) | places[from + 2]!
        previous[entry] = link
        link = ++entry
      }
      newest[first + i] = link
    }
    for (let i = 0; i < held.length; i++) this.#segments[segments[i]!]!.chunks += held[i]!
  }

  /** Adds a chunk that is in an adopted segment. */
  restore(segment: number, unitOffset: number, minTime: number, span: number, previous: number): number {
    const entry = this.#count++
    if (entry >= this.places.length) this.#grow(nextCapacity(this.places.length, this.#count))
    this.minTimes[entry] = minTime
    this.spans[entry] = span
    this.places[entry] = ((segment << 16) | unitOffset) >>> 0
    this.previous[entry] = previous
    this.samples[entry] = 0
    this.#segments[segment]!.chunks++
    this.live++
    return entry + 1
  }

  /**
   * To be called when a snapshot of the shard is durable. Removes the files that neither this snapshot nor the previous one names.
   * @param isAgain the snapshot has replaced the newest one, so the previous one is the same as before.
   */
  snapshotTaken(shard: number, isAgain = false): void {
    this.#doomed = this.#doomed.filter((file) => {
      if (file.shard !== shard) return true
      file.snapshots = isAgain ? Math.max(1, file.snapshots) : file.snapshots + 1
      if (file.snapshots < 2) return true
      this.#disk.remove(file.path)
      return false
    })
  }

  /**
   * To be called after a start. Files that no segment uses are removed once no snapshot can name them;
   * unfinished files are removed at once.
   */
  sweep(shard: number): void {
    const owned = new Set(this.#segments.flatMap((s) => (s !== null && s.shard === shard ? [fileName(s.file)] : [])))
    const directory = this.#directoryOf(shard)
    for (const name of this.#disk.list(directory)) {
      const path = `${directory}/${name}`
      if (name.endsWith('.tmp')) this.#disk.remove(path)
      if (!/^\d{8}$/.test(name)) continue
      if (!owned.has(name)) this.#doomed.push({ shard, path, snapshots: 0 })
      this.#nextFile.set(shard, Math.max(this.#nextFile.get(shard) ?? 0, Number(name) + 1))
    }
  }

  /** Forgets a shard that has been removed with its directory. No series refers to its chunks any more. */
  forget(shard: number): void {
    this.#segments.forEach((segment, index) => {
      if (segment?.shard === shard) this.#drop(index)
    })
    this.#open.delete(shard)
    this.#nextFile.delete(shard)
    this.#doomed = this.#doomed.filter((file) => file.shard !== shard)
  }

  get residentBytes(): number {
    return this.#resident + this.places.length * 22
  }

  /** Size of all chunks, in memory and in files. */
  get chunkBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + (segment?.used ?? 0), 0)
  }

  #slot(): number {
    const free = this.#segments.indexOf(null)
    return free === -1 ? this.#segments.push(null) - 1 : free
  }

  /** @param need size of the first chunk. If it is larger than a segment, it gets a segment of its own. */
  #newSegment(shard: number, before: number | undefined, need: number): number {
    const index = this.#slot()
    if (index > 0xffff)
      throw new PromhiveError('STORAGE_FULL', `cannot keep another chunk: ${index} segments of ${this.#segmentBytes} bytes are in use`)
    const file = this.#nextFile.get(shard) ?? 0
    this.#nextFile.set(shard, file + 1)
    this.#segments[index] = {
      shard,
      file,
      bytes: new Uint8Array(Math.max(this.#segmentBytes, need)),
      view: null,
      used: 0,
      chunks: 0,
      saved: 0,
      touched: ++this.#clock,
      lost: false,
    }
    this.#resident += Math.max(this.#segmentBytes, need)
    this.#open.set(shard, index)
    if (before !== undefined && this.#segments[before]!.chunks === 0) this.#drop(before)
    this.#evict()
    return index
  }

  /** The bytes of a segment; null if its file is damaged. */
  #bytes(index: number): Uint8Array | null {
    const segment = this.#segments[index]!
    segment.touched = ++this.#clock
    if (segment.bytes !== null) return segment.bytes
    if (segment.lost) return null
    try {
      segment.bytes = this.#read(segment)
    } catch (thrown) {
      // Damage is permanent. Other read errors may pass, so they do not make the segment lost
      if (!(thrown instanceof PromhiveError) || (thrown.code !== 'STORAGE_CORRUPT' && thrown.code !== 'NOT_FOUND')) throw thrown
      this.#lose(segment, thrown.message)
      return null
    }
    this.#resident += segment.bytes.length
    this.#evict(index)
    return segment.bytes
  }

  /** Renames the damaged file of a segment, and reports it. */
  #lose(segment: Segment, why: string): void {
    segment.lost = true
    this.segmentsLost++
    this.chunksLost += segment.chunks
    const path = this.#path(segment)
    try {
      if (this.#disk.exists(path)) this.#disk.rename(path, `${this.#directoryOf(segment.shard)}/${damagedPrefix}${fileName(segment.file)}`)
    } catch {
      // The file keeps its name, but is not read again by this process
    }
    this.#onProblem({ shard: segment.shard, path, chunks: segment.chunks, why })
  }

  #path(segment: Segment): string {
    return `${this.#directoryOf(segment.shard)}/${fileName(segment.file)}`
  }

  *#write(segment: Segment, temporary: string): Steps {
    const { used } = segment
    const out = new Uint8Array(used + 4)
    out.set(segment.bytes!.subarray(0, used))
    new DataView(out.buffer).setUint32(used, crc32c(out, 0, used), true)
    const path = this.#path(segment)
    this.#disk.makeDirectory(this.#directoryOf(segment.shard))
    // A snapshot may name a shorter, earlier state of this file.
    // So the new state is written to another file, and replaces it only when it is durable
    const file = this.#disk.open(path + temporary, 'create')
    try {
      file.write(out, 0)
      if ((yield () => file.sync()) !== true) file.syncNow()
    } finally {
      file.close()
    }
    if (segment.saved >= used) return this.#disk.remove(path + temporary)
    this.#disk.rename(path + temporary, path)
    segment.saved = used
  }

  #read(segment: Segment): Uint8Array {
    const path = this.#path(segment)
    const bytes = this.#disk.read(path)
    const at = bytes.length - 4
    if (at < segment.used) {
      throw new PromhiveError('STORAGE_CORRUPT', `cannot read head chunks ${path}: ${bytes.length} bytes, expected ${segment.used + 4}`)
    }
    const stored = new DataView(bytes.buffer, bytes.byteOffset).getUint32(at, true)
    if (stored !== crc32c(bytes, 0, at))
      throw new PromhiveError('STORAGE_CORRUPT', `cannot read head chunks ${path}: checksum does not match`)
    const whole = new Uint8Array(Math.max(this.#segmentBytes, segment.used))
    whole.set(bytes.subarray(0, segment.used))
    return whole
  }

  #drop(index: number): void {
    const segment = this.#segments[index]!
    if (segment.bytes !== null) this.#resident -= segment.bytes.length
    // A snapshot on disk may still name the file
    if (segment.saved > 0) this.#doomed.push({ shard: segment.shard, path: this.#path(segment), snapshots: 0 })
    this.#segments[index] = null
  }

  /** Writes the full segments that were unused for longest to their files, until the memory limit is kept. */
  #evict(keep = -1): void {
    while (this.#resident > this.#residentBytesMax) {
      let oldest = -1
      this.#segments.forEach((segment, index) => {
        if (segment === null || segment.bytes === null || index === keep || this.#open.get(segment.shard) === index) return
        if (oldest === -1 || segment.touched < this.#segments[oldest]!.touched) oldest = index
      })
      if (oldest === -1) return
      const segment = this.#segments[oldest]!
      if (segment.saved < segment.used) {
        try {
          finishSteps(this.#write(segment, '.tmp'))
        } catch (thrown) {
          // A full disk must not stop the head: it exceeds the memory limit until there is room
          this.failedWrites++
          this.#onProblem({ shard: segment.shard, path: this.#path(segment), chunks: 0, why: messageOf(thrown) })
          return
        }
      }
      this.#resident -= segment.bytes!.length
      segment.bytes = null
      segment.view = null
    }
  }
}

function fileName(file: number): string {
  return String(file).padStart(8, '0')
}
