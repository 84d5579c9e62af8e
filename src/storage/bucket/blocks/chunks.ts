// The chunks of some series of one block in a bucket. They are listed first, then fetched in few requests into one
// buffer, which is reused.
//
//   a chunk in a segment file:  ┌ length <uvarint> │ encoding <u8> │ data │ CRC32 <u32> ┐
import type { Cancellation } from '../../../core/base/cancel.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import type { SampleColumns } from '../../../core/model/samples.ts'
import { corrupt } from '../../tsdb/block/corrupt.ts'
import { chunkEncoding, decodeChunk } from '../../tsdb/chunks/decode.ts'
import { decodeXorWithin, lookAheadBytes } from '../../tsdb/chunks/xor.ts'
import type { SeriesEntry } from '../../tsdb/index/reader.ts'
import type { TimeRange } from '../block-choice.ts'
import { decodeDownsampled, downsampledEncoding, type Aggregate } from '../downsampling/downsampled.ts'
import { type Fetcher, gapBytesMin, joinedSparingly } from '../fetcher.ts'
import { inParallel } from '../../../core/base/concurrency-limit.ts'
import type { HistoryBlock } from './description.ts'

/** Longer than most chunks; the length of the last one of a series is known only when it is read. */
const chunkBytesGuessed = 2_048
/** The most bytes of a chunk's length field. */
const lengthBytesMax = 5
const checksumBytes = 4
/** A chunk's reference is segment × 2³² + offset. */
const refUnit = 4294967296
const rangesAtOnce = 32

/**
 * Bytes of a segment file. `offset` is a chunk's reference, so ranges of different segments are never close to each
 * other.
 */
type RefRange = { offset: number; length: number }

export class FetchedChunks {
  /** Number of chunks. */
  length = 0
  /** About the memory that the chunks take when they are loaded. */
  sizeBytes = 0
  readonly #block: HistoryBlock
  readonly #fetcher: Fetcher
  /** The byte ranges that `load` fetches. */
  #wanted: RefRange[] = []
  /** The reference of each listed chunk. */
  #refs = new Float64Array(64)
  /** For each chunk, the position of its encoding byte in `#bytes`, and the end of its data. */
  #bounds = new Uint32Array(0)
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)

  constructor(block: HistoryBlock, fetcher: Fetcher) {
    this.#block = block
    this.#fetcher = fetcher
  }

  clear(): void {
    this.length = 0
    this.sizeBytes = 0
    this.#wanted = []
  }

  /** Appends the chunks of a series that overlap the range. */
  add({ chunkCount, minTimes, maxTimes, chunkRefs }: SeriesEntry, { startMs, endMs }: TimeRange): void {
    if (this.length + chunkCount > this.#refs.length) this.#refs = growTo(this.#refs, (this.length + chunkCount) * 2)
    for (let i = 0; i < chunkCount; i++) {
      if (maxTimes[i]! < startMs || minTimes[i]! > endMs) continue
      const ref = chunkRefs[i]!
      // A chunk ends where the next one begins, unless that is unknown (0) or in another segment
      const distance = i + 1 < chunkCount ? chunkRefs[i + 1]! - ref : 0
      this.#refs[this.length++] = ref
      this.#want(ref, distance > 0 && distance < refUnit / 2 ? distance : chunkBytesGuessed)
    }
  }

  /** Fetches the chunks and verifies their checksums. Throws as the bucket does, and STORAGE_CORRUPT. */
  async load(signal: Cancellation): Promise<void> {
    if (this.#bounds.length < this.length * 2) this.#bounds = new Uint32Array(this.#refs.length * 2)
    // A second round fetches the rest of chunks that are longer than was guessed
    for (let isComplete = this.length === 0; !isComplete;) {
      const ranges = joinedSparingly(this.#wanted.sort((a, b) => a.offset - b.offset)).map((range) =>
        this.#withinSegment(range),
      )
      // Where each range begins in `#bytes`; the last entry is their total length
      const starts = [0]
      for (const { length } of ranges) starts.push(starts.at(-1)! + length)
      // The XOR decoder may read `lookAheadBytes` beyond the end of a chunk
      this.#reserve(starts.at(-1)! + lookAheadBytes)
      await inParallel([...ranges.entries()], rangesAtOnce, ([i, { offset: ref, length }]) => {
        const file = this.#fetcher.files.file(this.#keyOf(ref), this.#segmentBytes(ref))
        return this.#fetcher.copy(file, ref % refUnit, this.#bytes.subarray(starts[i], starts[i]! + length), signal)
      })
      isComplete = this.#locate(ranges, starts)
    }
  }

  /**
   * Appends the samples, or the downsampled points, of the chunks [from, to) that lie in the range. Throws DECODE.
   * `aggregate` says which value of a downsampled point is read. With `count`, raw chunks are skipped.
   */
  decode(
    from: number,
    to: number,
    { startMs, endMs }: TimeRange,
    aggregate: Aggregate | 'count',
    into: SampleColumns,
  ): void {
    const bytes = this.#bytes
    for (let i = from; i < to; i++) {
      const start = this.#bounds[i * 2]! + 1
      const end = this.#bounds[i * 2 + 1]!
      const encoding = bytes[start - 1]!
      if (encoding === downsampledEncoding)
        decodeDownsampled(bytes.subarray(start, end), aggregate, startMs, endMs, into)
      else if (aggregate === 'count') continue
      else if (encoding === chunkEncoding.xor)
        decodeXorWithin(bytes, this.#view, start, end - start, startMs, endMs, into)
      else decodeChunk(encoding, bytes.subarray(start, end), startMs, endMs, into)
    }
  }

  /** Adds bytes to `#wanted`. If they follow the last range closely, that range is extended. */
  #want(ref: number, length: number): void {
    const last = this.#wanted.at(-1)
    if (last === undefined || ref < last.offset || ref > last.offset + last.length + gapBytesMin) {
      this.#wanted.push({ offset: ref, length })
      this.sizeBytes += length
      return
    }
    const more = Math.max(0, ref + length - (last.offset + last.length))
    last.length += more
    this.sizeBytes += more
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#bytes.length) return
    this.#bytes = new Uint8Array(Math.ceil(bytes * 1.125))
    this.#view = new DataView(this.#bytes.buffer)
  }

  /**
   * Finds each chunk in the buffer. If chunks extend beyond the fetched bytes, adds them to `#wanted` and returns
   * false.
   */
  #locate(ranges: readonly RefRange[], starts: readonly number[]): boolean {
    const bytes = this.#bytes
    let isComplete = true
    // The index of the range that has the current chunk. References need not ascend, so it moves both ways.
    let range = 0
    for (let i = 0; i < this.length; i++) {
      const ref = this.#refs[i]!
      while (ref < ranges[range]!.offset) range--
      while (range + 1 < ranges.length && ref >= ranges[range + 1]!.offset) range++
      const first = starts[range]! + ref - ranges[range]!.offset
      const limit = starts[range + 1]!
      let at = first
      let length = 0
      for (let scale = 1; ; scale *= 128) {
        if (at >= limit || at === first + lengthBytesMax) throw this.#corrupt(ref, 'no chunk begins here')
        const byte = bytes[at++]!
        length += (byte & 0x7f) * scale
        if (byte < 0x80) break
      }
      const end = at + 1 + length
      if (end + checksumBytes > limit) {
        const size = end + checksumBytes - first
        if ((ref % refUnit) + size > this.#segmentBytes(ref))
          throw this.#corrupt(ref, `a chunk of ${length} bytes goes beyond the end`)
        this.#wanted.push({ offset: ref, length: size })
        isComplete = false
      } else if (crc32c(bytes, at, end) !== this.#view.getUint32(end))
        throw this.#corrupt(ref, 'checksum of the chunk does not match')
      this.#bounds[i * 2] = at
      this.#bounds[i * 2 + 1] = end
    }
    return isComplete
  }

  /** Shortens a range whose guessed length reaches beyond the end of its file. */
  #withinSegment({ offset: ref, length }: RefRange): RefRange {
    const left = this.#segmentBytes(ref) - (ref % refUnit)
    if (left <= 0) throw this.#corrupt(ref, 'the file is missing, or ends before this chunk')
    return { offset: ref, length: Math.min(length, left) }
  }

  #segmentBytes(ref: number): number {
    return this.#block.segmentBytes[Math.floor(ref / refUnit)] ?? 0
  }

  #keyOf(ref: number): string {
    return `${this.#block.ulid}/chunks/${String(Math.floor(ref / refUnit) + 1).padStart(6, '0')}`
  }

  #corrupt(ref: number, why: string): Error {
    return corrupt(this.#keyOf(ref), ref % refUnit, why)
  }
}
