// Reads series of one block in a bucket, in a handful of requests:
//
//   index: tables at its ends ─▶ posting lists ─▶ entries of the series found ─▶ their chunks, neighbours in one request ─▶ samples
import type { Cancellation } from '../../base/cancel.ts'
import { crc32c } from '../../base/crc32c.ts'
import type { Labels } from '../../model/labels.ts'
import type { CompiledMatcher } from '../../model/matching.ts'
import { corrupt } from '../../tsdb/block/corrupt.ts'
import { type PageCache, PagedFile } from '../../tsdb/block/pages.ts'
import { seriesAlign, tocBytes } from '../../tsdb/index/format.ts'
import { IndexReader, SeriesEntry } from '../../tsdb/index/reader.ts'
import { selectPostings } from '../../tsdb/index/select.ts'
import type { HistoryBlock } from './description.ts'
import type { ByteRange } from '../buckets/bucket.ts'
import type { TimeRange } from '../cover.ts'
import type { FetchedFile } from '../fetched-files.ts'
import { type Fetcher, joined, joinedSparingly } from '../fetcher.ts'

/** The first request fetches an index up to this size whole. */
const wholeIndexBytes = 2 << 20
/** Of a larger index, the first request fetches this much of its end, which has the table of posting lists if that is short. */
const indexEndBytes = 256 << 10
/** Bytes fetched beyond a posting list, because the lists of one label name follow each other. */
const postingsAheadBytes = 64 << 10
/** Size of the chunks that are fetched and decoded together, and so the memory that each block takes while it is read. */
const batchBytesMax = 16 << 20
const batchSeriesMax = 4_096
/** Longer than most chunks; the length of the last one of a series is known only when it is read. */
const chunkBytesGuessed = 2_048
/** Bytes read from the disk at once. */
const stepBytes = 4 << 20
const refUnit = 4294967296

/** Gets each series that was found, with its chunks in order: the encoding in a byte, then the data. */
export type SeriesSink = (labels: Labels, chunks: readonly Uint8Array[]) => void

export class RemoteBlock {
  readonly block: HistoryBlock
  readonly #fetcher: Fetcher
  readonly #index: IndexReader
  readonly #indexFile: FetchedFile
  readonly #paged: PagedFile
  readonly #segments: readonly FetchedFile[]

  /** Throws as the bucket does, and STORAGE_CORRUPT. */
  static async open(block: HistoryBlock, fetcher: Fetcher, cache: PageCache, signal: Cancellation): Promise<RemoteBlock> {
    const { ulid, indexBytes, segmentBytes } = block
    const file = fetcher.files.file(`${ulid}/index`, indexBytes)
    fetcher.files.use(file, 1)
    try {
      const isWhole = indexBytes <= wholeIndexBytes
      const endBytes = isWhole ? indexBytes : indexEndBytes
      await fetcher.load(
        file,
        [{ offset: indexBytes - endBytes, length: endBytes }, ...(isWhole ? [] : [{ offset: 0, length: 1 }])],
        signal,
      )
      const paged = new PagedFile(fetcher.files, cache, file.key)
      const index = new IndexReader(paged)
      const { toc } = index
      const tables = [
        { offset: toc.symbols, length: toc.series - toc.symbols },
        { offset: toc.postingsTable, length: indexBytes - tocBytes - toc.postingsTable },
      ]
      await fetcher.load(file, tables, signal)
      const segments = segmentBytes.map((bytes, i) => fetcher.files.file(`${ulid}/chunks/${String(i + 1).padStart(6, '0')}`, bytes))
      return new RemoteBlock(block, fetcher, index, file, paged, segments)
    } finally {
      fetcher.files.use(file, -1)
    }
  }

  private constructor(
    block: HistoryBlock,
    fetcher: Fetcher,
    index: IndexReader,
    indexFile: FetchedFile,
    paged: PagedFile,
    segments: readonly FetchedFile[],
  ) {
    this.block = block
    this.#fetcher = fetcher
    this.#index = index
    this.#indexFile = indexFile
    this.#paged = paged
    this.#segments = segments
  }

  /**
   * Hands all series that match and have a chunk in the closed range to `sink`, in label order.
   * @param withChunks false: labels are enough.
   */
  async read(
    matchers: readonly CompiledMatcher[],
    { startMs, endMs }: TimeRange,
    withChunks: boolean,
    signal: Cancellation,
    sink: SeriesSink,
  ): Promise<void> {
    const refs = await this.#fetcher.reading(() => selectPostings(this.#index, matchers), signal, postingsAheadBytes)
    await this.#fetchEntries(refs, signal)
    for (let from = 0; from < refs.length;) {
      const batch = await this.#fetcher.reading(() => this.#planBatch(refs, from, startMs, endMs), signal, postingsAheadBytes)
      from += batch.taken
      if (!withChunks) {
        for (const { labels } of batch.series) sink(labels, [])
        continue
      }
      for (const [segment, ranges] of batch.ranges.entries()) {
        if (ranges === undefined) continue
        const file = this.#segments[segment]
        if (file === undefined) throw corrupt(`${this.block.ulid}/index`, 0, `it names chunk segment ${segment + 1}, which is missing`)
        await this.#fetcher.load(file, ranges, signal)
      }
      const bytes = new SegmentBytes(batch.ranges, this.#segments)
      for (const { labels, refs: chunks } of batch.series) {
        // a chunk that is longer than was guessed is fetched by itself
        const found = await this.#fetcher.reading(() => chunks.map((ref) => bytes.chunk(ref)), signal)
        sink(labels, found)
      }
    }
  }

  /** Label names, or the values of one, of all series. */
  labelTexts(name: string | null): string[] {
    const { table } = this.#index
    return name === null ? table.names() : Array.from(table.values(name), ([value]) => value)
  }

  /** Marks the files of this block as in use (1) or no longer in use (−1) by a query, so that they are not removed meanwhile. */
  use(by: 1 | -1): void {
    for (const file of [this.#indexFile, ...this.#segments]) this.#fetcher.files.use(file, by)
  }

  close(): void {
    this.#paged.close()
  }

  async #fetchEntries(refs: Uint32Array, signal: Cancellation): Promise<void> {
    const { toc, version } = this.#index
    const align = version === 1 ? 1 : seriesAlign
    const guessed = Math.ceil(((toc.postings - toc.series) / Math.max(1, this.block.series)) * 2) + 64
    await this.#fetcher.load(this.#indexFile, joined(entryRanges(refs, align, guessed)), signal)
  }

  /** The next series whose chunks fit into memory together. */
  #planBatch(refs: Uint32Array, from: number, startMs: number, endMs: number): Batch {
    const index = this.#index
    const series: Batch['series'] = []
    const wanted: ByteRange[][] = []
    let bytes = 0
    let at = from
    for (; at < refs.length && series.length < batchSeriesMax && (bytes < batchBytesMax || at === from); at++) {
      index.series(refs[at]!, entry)
      const { chunkCount, minTimes, maxTimes, chunkRefs } = entry
      const chunks: number[] = []
      for (let i = 0; i < chunkCount; i++) {
        if (maxTimes[i]! < startMs || minTimes[i]! > endMs) continue
        const ref = chunkRefs[i]!
        const next = i + 1 < chunkCount ? chunkRefs[i + 1]! - ref : 0
        const segment = Math.floor(ref / refUnit)
        const offset = ref % refUnit
        const left = Math.max(1, (this.#segments[segment]?.sizeBytes ?? 0) - offset)
        const length = Math.min(left, next > 0 && next < refUnit / 2 ? next : chunkBytesGuessed)
        ;(wanted[segment] ??= []).push({ offset, length })
        bytes += length
        chunks.push(ref)
      }
      if (chunks.length > 0) series.push({ labels: index.labels(entry), refs: chunks })
    }
    const ranges = wanted.map((list) => joinedSparingly(list.sort((a, b) => a.offset - b.offset)))
    return { taken: at - from, series, ranges }
  }
}

type Batch = {
  taken: number
  series: { labels: Labels; refs: number[] }[]
  /** Ranges to fetch, by segment. */
  ranges: ByteRange[][]
}

/** All blocks share this entry, because it is filled and used within one call. */
const entry = new SeriesEntry()

function* entryRanges(refs: Uint32Array, align: number, length: number): Generator<ByteRange> {
  for (const ref of refs) yield { offset: ref * align, length }
}

/** The chunks of a batch, read from the disk in large steps. */
class SegmentBytes {
  readonly #ranges: readonly (readonly ByteRange[] | undefined)[]
  readonly #segments: readonly FetchedFile[]
  #segment = -1
  #offset = 0
  #bytes: Uint8Array = new Uint8Array(0)

  constructor(ranges: readonly (readonly ByteRange[] | undefined)[], segments: readonly FetchedFile[]) {
    this.#ranges = ranges
    this.#segments = segments
  }

  /** Encoding and data of a chunk. @throws MissingBytes, STORAGE_CORRUPT */
  chunk(ref: number): Uint8Array {
    const segment = Math.floor(ref / refUnit)
    const offset = ref % refUnit
    const file = this.#segments[segment]!
    this.#load(file, segment, offset, 6)
    let at = offset - this.#offset
    let length = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[at++]
      if (byte === undefined || scale > 2 ** 28) throw corrupt(file.key, offset, 'no chunk begins here')
      length += (byte & 0x7f) * scale
      if (byte < 0x80) break
    }
    const head = at - (offset - this.#offset)
    const size = head + 1 + length + 4
    if (offset + size > file.sizeBytes) throw corrupt(file.key, offset, `a chunk of ${length} bytes goes beyond the end`)
    this.#load(file, segment, offset, size)
    const start = offset - this.#offset + head
    const end = start + 1 + length
    const bytes = this.#bytes
    const stored = ((bytes[end]! << 24) | (bytes[end + 1]! << 16) | (bytes[end + 2]! << 8) | bytes[end + 3]!) >>> 0
    if (crc32c(bytes, start, end) !== stored) throw corrupt(file.key, offset, 'checksum of the chunk does not match')
    return bytes.subarray(start, end)
  }

  #load(file: FetchedFile, segment: number, offset: number, length: number): void {
    const end = Math.min(offset + length, file.sizeBytes)
    if (segment === this.#segment && offset >= this.#offset && end <= this.#offset + this.#bytes.length) return
    const range = this.#ranges[segment]?.find((one) => one.offset <= offset && one.offset + one.length >= end)
    const until = range === undefined ? end : Math.min(range.offset + range.length, file.sizeBytes, Math.max(end, offset + stepBytes))
    const bytes = new Uint8Array(until - offset)
    file.read(bytes, offset)
    this.#segment = segment
    this.#offset = offset
    this.#bytes = bytes
  }
}
