// Reads series of one block in a bucket, in a handful of requests:
//
//   index: tables at its ends ─▶ posting lists ─▶ entries of the series found ─▶ their chunks, neighbours in one request ─▶ samples
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { type PageCache, PagedFile } from '../../tsdb/block/pages.ts'
import { seriesAlign, tocBytes } from '../../tsdb/index/format.ts'
import { IndexReader, SeriesEntry } from '../../tsdb/index/reader.ts'
import { selectPostings } from '../../tsdb/index/select.ts'
import { FetchedChunks } from './chunks.ts'
import type { HistoryBlock } from './description.ts'
import type { ByteRange } from '../clients/bucket.ts'
import type { TimeRange } from '../block-choice.ts'
import type { FetchedFile } from '../fetched-files.ts'
import { type Fetcher, joined } from '../fetcher.ts'

/** The first request fetches an index up to this size whole. */
const wholeIndexBytes = 2 << 20
/**
 * Of a larger index, the first request fetches this much of its end, which has the table of posting lists if that is
 * short.
 */
const indexEndBytes = 256 << 10
/** Bytes fetched beyond a posting list, because the lists of one label name follow each other. */
const postingsAheadBytes = 64 << 10
/** Bytes of chunks that `read` verifies in one step. */
const stepBytes = 16 << 20

export class RemoteBlock {
  readonly block: HistoryBlock
  readonly #fetcher: Fetcher
  readonly #index: IndexReader
  /** The fetched parts of the index, in the cache on the local disk. */
  readonly #indexFile: FetchedFile
  /** The pages of that file that are in memory. */
  readonly #paged: PagedFile

  /** Throws as the bucket does, and STORAGE_CORRUPT. */
  static async open(
    block: HistoryBlock,
    fetcher: Fetcher,
    cache: PageCache,
    signal: Cancellation,
  ): Promise<RemoteBlock> {
    const { ulid, indexBytes } = block
    const file = fetcher.files.file(`${ulid}/index`, indexBytes)
    // Keeps the file in the disk cache until the `use` with −1
    fetcher.files.use(file, 1)
    try {
      const isWhole = indexBytes <= wholeIndexBytes
      const endBytes = isWhole ? indexBytes : indexEndBytes
      // The fetcher loads whole pages, so the one byte at offset 0 brings the header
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
      return new RemoteBlock(block, fetcher, index, file, paged)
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
  ) {
    this.block = block
    this.#fetcher = fetcher
    this.#index = index
    this.#indexFile = indexFile
    this.#paged = paged
  }

  /**
   * Hands all series that match and have a chunk in the closed range to `sink`, in label order. `ref` identifies a
   * series in the block.
   */
  async select(
    matchers: readonly CompiledMatcher[],
    range: TimeRange,
    signal: Cancellation,
    sink: (labels: Labels, ref: number) => void,
  ): Promise<void> {
    // `reading` runs the function again each time that it has met bytes which had to be fetched first
    const refs = await this.#fetcher.reading(() => selectPostings(this.#index, matchers), signal, postingsAheadBytes)
    await this.#fetchEntries(refs, signal)
    let next = 0
    // After missing bytes were fetched, this continues with the series that needed them
    const listSeries = (): void => {
      for (; next < refs.length; next++) {
        const ref = refs[next]!
        // `this.entry` fills the shared `entry` at the end of this file
        if (hasChunkIn(this.entry(ref), range)) sink(this.#index.labels(entry), ref)
      }
    }
    await this.#fetcher.reading(listSeries, signal, postingsAheadBytes)
  }

  /**
   * The index entry of a series that `select` has found, valid until the next call. The block must have been marked
   * with `use` since that `select`, so that the entry is still in the cache.
   */
  entry(ref: number): SeriesEntry {
    this.#index.series(ref, entry)
    return entry
  }

  /** The labels of a series that `select` has found. */
  labels(ref: number): Labels {
    return this.#index.labels(this.entry(ref))
  }

  /** Whether a series that `select` has found has a chunk in any of the ranges. */
  hasChunkIn(ref: number, ranges: readonly TimeRange[]): boolean {
    return ranges.some((range) => hasChunkIn(this.entry(ref), range))
  }

  /** An empty list of chunks to fetch from this block. */
  chunks(): FetchedChunks {
    return new FetchedChunks(this.block, this.#fetcher)
  }

  /** Like `select`. @param withChunks also fetches the chunks of the series, and verifies their checksums. */
  async read(
    matchers: readonly CompiledMatcher[],
    range: TimeRange,
    withChunks: boolean,
    signal: Cancellation,
    sink: (labels: Labels) => void,
  ): Promise<void> {
    const refs: number[] = []
    await this.select(matchers, range, signal, (labels, ref) => (sink(labels), refs.push(ref)))
    const chunks = this.chunks()
    for (let next = 0; withChunks && next < refs.length;) {
      chunks.clear()
      while (next < refs.length && chunks.sizeBytes < stepBytes) chunks.add(this.entry(refs[next++]!), range)
      await chunks.load(signal)
    }
  }

  /** All values of the label `name` in the block. With null, all label names. */
  async labelTexts(name: string | null, signal: Cancellation): Promise<string[]> {
    const list = (): string[] =>
      name === null ? this.#index.table.names() : Array.from(this.#index.table.values(name), ([value]) => value)
    return this.#fetcher.reading(list, signal, postingsAheadBytes)
  }

  /** Marks the index as in use (1) or no longer in use (−1) by a query, so that it stays in the cache meanwhile. */
  use(by: 1 | -1): void {
    // The file was removed from the cache. Pages that are still in memory would hide which bytes have to be fetched
    // again.
    if (this.#indexFile.bytes === 0) this.#paged.close()
    this.#fetcher.files.use(this.#indexFile, by)
  }

  /** Frees memory. A query that still reads the block can go on. */
  close(): void {
    this.#index.forgetTables()
    this.#paged.close()
  }

  async #fetchEntries(refs: Uint32Array, signal: Cancellation): Promise<void> {
    const { toc, version } = this.#index
    const align = version === 1 ? 1 : seriesAlign
    // The length of an entry is unknown until it is read, so a little more than twice the average is fetched
    const guessed = Math.ceil(((toc.postings - toc.series) / Math.max(1, this.block.series)) * 2) + 64
    await this.#fetcher.load(this.#indexFile, joined(entryRanges(refs, align, guessed)), signal)
  }
}

/** All blocks share this entry, because it is filled and used within one call. */
const entry = new SeriesEntry()

function hasChunkIn({ chunkCount, minTimes, maxTimes }: SeriesEntry, { startMs, endMs }: TimeRange): boolean {
  for (let i = 0; i < chunkCount; i++) if (maxTimes[i]! >= startMs && minTimes[i]! <= endMs) return true
  return false
}

function* entryRanges(refs: Uint32Array, align: number, length: number): Generator<ByteRange> {
  for (const ref of refs) yield { offset: ref * align, length }
}
