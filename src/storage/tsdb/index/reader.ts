// Reads an index file of version 1, 2 or 3 (layout: format.ts) through the page cache.
// Tables are read and checked when they are first needed; posting lists and series are checked each time they are read.
//
// A posting list has the references of all series with one label pair, and is identified by its file offset. A series'
// reference is the offset of its entry, divided by `seriesAlign` from version 2 on.
import { crc32c } from '../../../core/base/crc32c.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { corrupt } from '../block/corrupt.ts'
import { Cursor } from '../block/cursor.ts'
import type { PagedFile } from '../block/pages.ts'
import {
  allSeriesKey,
  crcBytes,
  denseIndexVersion,
  indexHeaderBytes,
  indexMagic,
  indexVersion,
  noPostings,
  seriesAlign,
  tocBytes,
  tocEntryBytes,
  type Toc,
} from './format.ts'
import type { IdList, LabelIds } from '../../../core/model/label-ids.ts'
import { PostingsTable } from './postings-table.ts'
import { Symbols } from './symbols.ts'

/**
 * A series' entry begins with its length, a varint of at most this size. Reading so many bytes is always safe, because
 * the table of contents follows all entries.
 */
const lengthBytesMax = 5
/** A posting list consists of such numbers: its length in bytes, its number of series, and their references. */
const u32Bytes = 4
const magicOffset = 0
const versionOffset = 4
const newestVersion = 3
/** A chunk has three varints in the entry of its series. */
const chunkBytesMin = 3

/** One series of the index. The same object is filled by every read. */
export class SeriesEntry {
  /** Two symbol references for each label: name, value. */
  symbols = new Uint32Array(64)
  labelCount = 0
  /** This column and the next two have a value for each of the `chunkCount` chunks that were read. */
  minTimes = new Float64Array(64)
  maxTimes = new Float64Array(64)
  /** Where a chunk is: the number of its segment file × 2^32 + its offset there. */
  chunkRefs = new Float64Array(64)
  chunkCount = 0

  reserveLabels(count: number): void {
    if (count * 2 > this.symbols.length) this.symbols = new Uint32Array(count * 4)
  }

  reserveChunks(count: number): void {
    if (count <= this.minTimes.length) return
    this.minTimes = new Float64Array(count * 2)
    this.maxTimes = new Float64Array(count * 2)
    this.chunkRefs = new Float64Array(count * 2)
  }
}

/**
 * Shared by all indexes, so that each does not keep its last posting list in memory. It is set and used within one
 * call.
 */
const sharedCursor = new Cursor()

export class IndexReader {
  readonly version: number
  /** Whether the block has floats in Promhive's own encoding. Its index is of version 2, under another number. */
  readonly isOfDenseBlock: boolean
  readonly toc: Toc
  readonly #file: PagedFile
  #symbols: Symbols | null = null
  #table: PostingsTable | null = null

  /** Checks header and table of contents. Throws STORAGE_CORRUPT. */
  constructor(file: PagedFile) {
    this.#file = file
    const { path, size } = file
    if (size < indexHeaderBytes + tocBytes) throw corrupt(path, magicOffset, `the file has ${size} bytes`)

    const header = file.read(magicOffset, indexHeaderBytes)
    sharedCursor.reset(header, path, magicOffset)
    const magic = sharedCursor.u32be()
    if (magic !== indexMagic) throw corrupt(path, magicOffset, `magic is 0x${magic.toString(16)}`)

    const storedVersion = header[versionOffset]!
    this.isOfDenseBlock = storedVersion === denseIndexVersion
    this.version = this.isOfDenseBlock ? indexVersion : storedVersion
    if (this.version < 1 || this.version > newestVersion)
      throw corrupt(path, versionOffset, `index version ${this.version} is not supported`)
    this.toc = this.#readToc()
  }

  get path(): string {
    return this.#file.path
  }

  get symbols(): Symbols {
    this.#symbols ??= new Symbols(this.#file, this.version, this.toc.symbols)
    return this.#symbols
  }

  get table(): PostingsTable {
    this.#table ??= new PostingsTable(this.#file, this.version, this.toc.postingsTable)
    return this.#table
  }

  /** Frees the memory of the tables. They are read again when they are needed. */
  forgetTables(): void {
    this.#symbols = null
    this.#table = null
  }

  /** Length of a posting list, from its header. Not checked by the CRC, so it is only for planning. */
  postingsCount(offset: number): number {
    return this.#file.seek(sharedCursor, offset + u32Bytes, u32Bytes).u32be()
  }

  /** The series of a posting list, ascending, as a new array. */
  postings(offset: number): Uint32Array<ArrayBuffer> {
    const { view, at, remaining } = this.#seekList(offset)
    const out = new Uint32Array(remaining / u32Bytes)
    for (let i = 0; i < out.length; i++) out[i] = view.getUint32(at + i * u32Bytes)
    return out
  }

  /** Intersects the ascending `series` with a posting list. The list is searched in place instead of being decoded. */
  postingsAmong(offset: number, series: Uint32Array): Uint32Array {
    const { view, at, remaining } = this.#seekList(offset)
    const end = at + remaining
    const found = new Uint32Array(Math.min(series.length, remaining / u32Bytes))
    let count = 0
    let position = at
    for (let i = 0; i < series.length; i++) {
      position = seekPosting(view, position, end, series[i]!)
      if (position === end) break
      if (view.getUint32(position) === series[i]) found[count++] = series[i]!
    }
    return count === found.length ? found : found.subarray(0, count)
  }

  /** Whether a posting list has any of the ascending series. Each list skips ahead to the next entry of the other. */
  postingsContainAny(offset: number, series: Uint32Array): boolean {
    const { view, at, remaining } = this.#seekList(offset)
    const end = at + remaining
    for (let i = 0, position = at; i < series.length;) {
      position = seekPosting(view, position, end, series[i]!)
      if (position === end) return false
      const ref = view.getUint32(position)
      if (ref === series[i]) return true
      i = firstAtLeast(series, i, ref)
    }
    return false
  }

  /** Checks a posting list, and sets the cursor to its series. */
  #seekList(offset: number): Cursor {
    const header = this.#file.seek(sharedCursor, offset, 2 * u32Bytes)
    const length = header.u32be()
    const count = header.u32be()
    if (length !== u32Bytes + count * u32Bytes)
      throw corrupt(this.path, offset, `a posting list of ${length} bytes claims ${count} series`)
    const cursor = this.#seekChecked(offset + u32Bytes, length, 'posting list')
    // Skips the number of series, which the checksum covers too
    cursor.skip(u32Bytes)
    return cursor
  }

  /** All series, sorted by labels. */
  allPostings(): Uint32Array {
    return this.postingsOf(allSeriesKey, allSeriesKey)
  }

  /** The series of a label pair. */
  postingsOf(name: string, value: string): Uint32Array {
    const offset = this.table.find(name, value)
    return offset === noPostings ? new Uint32Array(0) : this.postings(offset)
  }

  /** Reads one series into `into`, with those of its chunks that overlap the closed range. Throws STORAGE_CORRUPT. */
  series(reference: number, into: SeriesEntry, startMs = -Infinity, endMs = Infinity): void {
    this.seriesLabels(reference, into)
    const cursor = sharedCursor
    const chunkCount = cursor.uvarint()
    // Catches a damaged count before memory is allocated for it
    if (chunkCount * chunkBytesMin > cursor.remaining)
      throw cursor.fail(`${chunkCount} chunks in ${cursor.remaining} bytes`)
    into.reserveChunks(chunkCount)

    // The first chunk has its start and its reference in full. The others have differences from the chunk before
    const { minTimes, maxTimes, chunkRefs } = into
    let count = 0
    let maxTime = 0
    let chunkRef = 0
    for (let i = 0; i < chunkCount; i++) {
      const minTime = i === 0 ? cursor.varint() : maxTime + cursor.uvarint()
      // Times are stored as unsigned differences, so all further chunks are later
      if (minTime > endMs) break
      maxTime = minTime + cursor.uvarint()
      chunkRef = i === 0 ? cursor.uvarint() : chunkRef + cursor.varint()
      if (maxTime < startMs) continue
      minTimes[count] = minTime
      maxTimes[count] = maxTime
      chunkRefs[count++] = chunkRef
    }
    into.chunkCount = count
  }

  /** Reads only the labels of a series. Leaves `sharedCursor` at its chunks, where `series` continues. */
  seriesLabels(reference: number, into: SeriesEntry): void {
    const cursor = this.#seekSeries(reference)
    const labelCount = cursor.uvarint()
    if (labelCount * 2 > cursor.remaining) throw cursor.fail(`${labelCount} labels in ${cursor.remaining} bytes`)
    into.reserveLabels(labelCount)
    into.labelCount = labelCount
    into.chunkCount = 0
    for (let i = 0; i < labelCount * 2; i++) into.symbols[i] = cursor.uvarint()
  }

  /** Checks the entry of a series, and sets the cursor to its content. */
  #seekSeries(reference: number): Cursor {
    const offset = this.version === 1 ? reference : reference * seriesAlign
    const header = this.#file.seek(sharedCursor, offset, lengthBytesMax)
    const length = header.uvarint()
    const lengthBytes = lengthBytesMax - header.remaining
    return this.#seekChecked(offset + lengthBytes, length, 'series')
  }

  labels(entry: SeriesEntry): Labels {
    const out = new Array<string>(entry.labelCount * 2)
    for (let i = 0; i < out.length; i++) out[i] = this.symbols.lookup(entry.symbols[i]!)
    return out
  }

  /** Returns a function that appends the ids of a series' names and values. Each symbol is looked up once. */
  idReader(ids: LabelIds): (entry: SeriesEntry, into: IdList) => void {
    const { symbols } = this
    // In version 1, references to symbols are file offsets, which cannot index an array of the symbols
    if (this.version === 1) return (entry, into) => this.labels(entry).forEach((text) => into.push(ids.of(text)))
    // The id of each symbol, or 0 until it has been looked up
    const idBySymbol = new Uint32Array(symbols.count)
    return ({ labelCount, symbols: references }, into) => {
      for (let i = 0; i < labelCount * 2; i++) {
        const reference = references[i]!
        idBySymbol[reference] ||= ids.of(symbols.lookup(reference))
        into.push(idBySymbol[reference])
      }
    }
  }

  /** Sets the cursor to some bytes of the file, and compares their CRC with the four bytes behind them. */
  #seekChecked(offset: number, length: number, what: string): Cursor {
    const cursor = this.#file.seek(sharedCursor, offset, length + crcBytes)
    cursor.end -= crcBytes
    const { view } = cursor
    if (crc32c(view, cursor.at, cursor.end) !== view.getUint32(cursor.end))
      throw corrupt(this.path, offset, `checksum of the ${what} does not match`)
    return cursor
  }

  #readToc(): Toc {
    const start = this.#file.size - tocBytes
    const cursor = this.#seekChecked(start, tocBytes - crcBytes, 'table of contents')
    let section = 0
    const nextOffset = (): number => {
      const high = cursor.u32be()
      const low = cursor.u32be()
      const offset = high * 2 ** 32 + low
      if (offset > start) {
        const why = `section ${section} is said to start at ${offset}, behind the end`
        throw corrupt(this.path, start + section * tocEntryBytes, why)
      }
      section++
      return offset
    }

    // The fields are in the order of the file
    return {
      symbols: nextOffset(),
      series: nextOffset(),
      labelIndices: nextOffset(),
      labelIndicesTable: nextOffset(),
      postings: nextOffset(),
      postingsTable: nextOffset(),
    }
  }
}

/**
 * The position of the first entry in [from, end) that is at least `ref`; `end` if there is none. The strides double
 * until they pass it, so a near entry takes few reads.
 */
function seekPosting(view: DataView, from: number, end: number, ref: number): number {
  let low = from
  let high = from
  for (let stride = u32Bytes; high < end && view.getUint32(high) < ref; stride *= 2) {
    low = high + u32Bytes
    high = Math.min(end, high + stride)
  }
  while (low < high) {
    const entries = (high - low) >>> 2
    const middle = low + (entries >>> 1) * u32Bytes
    if (view.getUint32(middle) < ref) low = middle + u32Bytes
    else high = middle
  }
  return low
}

/** The index of the first of the ascending series from `from` on that is at least `ref`, or else their number. */
function firstAtLeast(series: Uint32Array, from: number, ref: number): number {
  let low = from
  for (let high = series.length; low < high;) {
    const middle = (low + high) >>> 1
    if (series[middle]! < ref) low = middle + 1
    else high = middle
  }
  return low
}
