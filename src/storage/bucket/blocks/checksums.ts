// Reads a block in a bucket from beginning to end, and compares the CRCs that its files carry
// (src/storage/tsdb/index/format.ts, src/storage/tsdb/block/chunk-segments.ts). Every program writes these, so nothing
// has to be recorded at the upload.
//
// It does not use the readers of queries. They need room for the index on the local disk, and if that disk is full,
// its blocks can expire only after this check.
import { utf8Text } from '../../../core/base/bytes.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { smallest } from '../../../core/base/extremes.ts'
import { segmentHeaderBytes, segmentMagic, segmentName } from '../../tsdb/block/chunk-segments.ts'
import { corrupt, isDamage } from '../../tsdb/block/corrupt.ts'
import { indexHeaderBytes, indexMagic, seriesAlign, tocBytes } from '../../tsdb/index/format.ts'
import type { Bucket } from '../clients/bucket.ts'
import { readDescription, storedLabelsOf, type HistoryBlock } from './description.ts'

/** Small enough to arrive within the timeout of a read on any link that can take the uploads. */
const defaultRequestBytes = 2 << 20
const checksumBytes = 4
/** The longest length field of a record: a uvarint of 32 bits. */
const lengthBytesMax = 5
/** The headers of an index and of a segment have a magic number of four bytes, and then the version. */
const versionOffset = 4

/** A part of a file with records of the form ┌ length │ content │ CRC ┐. */
type Section = Readonly<{
  start: number
  end: number
  lengthFormat: 'u32' | 'uvarint'
  /** Each record begins at a multiple of this. */
  align?: number
  /** Bytes of a record's content that its length does not include. */
  uncountedBytes?: number
  recordsMax?: number
}>

type FileSource = Pick<Bucket, 'get'>

/** What is wrong with the block; null if nothing is. Throws if the bucket fails. */
export async function findDamage(
  bucket: Bucket,
  block: HistoryBlock,
  requestBytes = defaultRequestBytes,
): Promise<string | null> {
  try {
    // A block's description is its meta.json
    const chunks = await checkDescription(bucket, block)
    await checkFiles(bucket, { ...block, chunks }, requestBytes)
    return null
  } catch (thrown) {
    if (!isDamage(thrown)) throw thrown
    return thrown.message
  }
}

/**
 * Checks the index and the chunks. `block.chunks` is the number of chunks according to meta.json.
 * Throws STORAGE_CORRUPT, and as `get` does.
 */
export async function checkFiles(
  source: FileSource,
  block: Pick<HistoryBlock, 'ulid' | 'indexBytes' | 'segmentBytes'> & Readonly<{ chunks: number }>,
  requestBytes = defaultRequestBytes,
): Promise<void> {
  const openFile = (name: string, sizeBytes: number): RemoteFile =>
    new RemoteFile(source, `${block.ulid}/${name}`, sizeBytes, requestBytes)

  await checkIndex(openFile('index', block.indexBytes))
  let chunks = 0
  for (const [i, sizeBytes] of block.segmentBytes.entries())
    chunks += await checkSegment(openFile(`chunks/${segmentName(i)}`, sizeBytes ?? 0))

  // Old Thanos sidecars did not list their files, so only the number shows that the last chunks are missing
  if (chunks < block.chunks)
    throw new PromhiveError('STORAGE_CORRUPT', `it has ${chunks} chunks, and its meta.json says ${block.chunks}`)
}

/** meta.json has no checksum, so it is compared with what was read before. Returns its number of chunks. */
async function checkDescription(bucket: Bucket, listed: HistoryBlock): Promise<number> {
  const key = `${listed.ulid}/meta.json`
  const bytes = await bucket.get(key)
  const fingerprint = (block: HistoryBlock): string =>
    JSON.stringify([
      block.ulid,
      block.minTime,
      block.maxTime,
      storedLabelsOf(block),
      block.resolutionMs,
      [...block.sources],
    ])
  if (fingerprint(readDescription(bytes, key, listed).block) !== fingerprint(listed))
    throw corrupt(key, 0, 'it has changed since it was first read')

  const { stats } = JSON.parse(utf8Text(bytes)) as { stats?: { numChunks?: unknown } | null }
  return Number(stats?.numChunks ?? 0)
}

/** Skips the label indices, which no program reads any more. */
async function checkIndex(file: RemoteFile): Promise<void> {
  const tocOffset = file.sizeBytes - tocBytes
  const toc = await file.view(tocOffset, tocBytes)
  const tocContent = new Uint8Array(toc.buffer, toc.byteOffset, tocBytes - checksumBytes)
  if (crc32c(tocContent) !== toc.getUint32(tocContent.length))
    throw corrupt(file.key, tocOffset, 'checksum of the table of contents does not match')

  // The table of contents has the 64-bit offsets of six sections
  const offset = (i: number): number => Number(toc.getBigUint64(i * 8))
  const symbols = offset(0)
  const series = offset(1)
  const labelIndices = offset(2)
  const labelTable = offset(3)
  const postings = offset(4)
  const postingsTable = offset(5)

  const header = await file.view(0, indexHeaderBytes)
  const version = header.getUint8(versionOffset)
  if (header.getUint32(0) !== indexMagic || version < 1 || version > 3)
    throw corrupt(file.key, 0, 'this is not the header of an index')

  // A section ends where the next one begins. Writers differ in which sections they write, and in their order.
  const seriesEnd = smallest([labelIndices, postings].filter((position) => position >= series))
  const postingsEnd = labelTable > postings ? Math.min(labelTable, postingsTable) : postingsTable
  // The size of each posting list is a multiple of 4, so the remainder is the padding before the first list
  const postingsPadding = (postingsEnd - postings) % 4

  await file.check({ start: symbols, end: series, lengthFormat: 'u32', recordsMax: 1 })
  await file.check({ start: series, end: seriesEnd, lengthFormat: 'uvarint', align: version === 1 ? 1 : seriesAlign })
  await file.check({ start: postings + postingsPadding, end: postingsEnd, lengthFormat: 'u32' })
  await file.check({ start: postingsTable, end: tocOffset, lengthFormat: 'u32', recordsMax: 1 })
}

/** Returns the number of chunks. */
async function checkSegment(file: RemoteFile): Promise<number> {
  const header = await file.view(0, segmentHeaderBytes)
  if (header.getUint32(0) !== segmentMagic || header.getUint8(versionOffset) !== 1)
    throw corrupt(file.key, 0, 'this is not the header of a segment')
  // The length of a chunk does not count its encoding
  return file.check({ start: segmentHeaderBytes, end: file.sizeBytes, lengthFormat: 'uvarint', uncountedBytes: 1 })
}

/** An object of which one part is in memory at a time. */
class RemoteFile {
  readonly key: string
  readonly sizeBytes: number
  readonly #bucket: FileSource
  readonly #requestBytes: number
  #bytes: Uint8Array = new Uint8Array(0)
  /** The offset of `#bytes` in the object. */
  #start = 0

  constructor(bucket: FileSource, key: string, sizeBytes: number, requestBytes: number) {
    this.key = key
    this.sizeBytes = sizeBytes
    this.#bucket = bucket
    this.#requestBytes = requestBytes
  }

  async view(offset: number, length: number): Promise<DataView> {
    if (!this.#has(offset, length)) await this.#load(offset, length)
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + offset - this.#start, length)
  }

  /**
   * Verifies the CRCs of a section's records, and returns their number. It awaits only when it must fetch bytes,
   * because a block has millions of records. Throws STORAGE_CORRUPT.
   */
  async check(section: Section): Promise<number> {
    const { start, end, lengthFormat, align = 1, uncountedBytes = 0, recordsMax = Infinity } = section
    let position = start
    for (let records = 0; ; records++) {
      position = Math.ceil(position / align) * align
      const recordStart = position
      if (position >= end || records === recordsMax) return records

      // Read the length. A uvarint has seven bits in each byte, and the high bit says that another byte follows
      if (!this.#has(position, lengthBytesMax)) await this.#load(position, lengthBytesMax)
      let length = 0
      if (lengthFormat === 'u32') {
        length = this.#u32(position)
        position = position + 4
      } else
        for (let scale = 1, byte = 0x80; byte >= 0x80 && position < recordStart + lengthBytesMax; scale *= 128) {
          byte = this.#bytes[position++ - this.#start]!
          length += (byte & 0x7f) * scale
        }
      const contentEnd = position + length + uncountedBytes
      // Zeroed bytes would pass as empty records, whose CRC is 0
      if (length === 0 || contentEnd + checksumBytes > end)
        throw corrupt(this.key, recordStart, `a record of ${length} bytes`)

      // Compute the CRC piece by piece, because the content may be longer than one request
      let crc = 0
      while (position < contentEnd) {
        if (!this.#has(position, 1)) await this.#load(position, 1)
        const pieceEnd = Math.min(contentEnd, this.#start + this.#bytes.length)
        crc = crc32c(this.#bytes, position - this.#start, pieceEnd - this.#start, crc)
        position = pieceEnd
      }
      if (!this.#has(position, checksumBytes)) await this.#load(position, checksumBytes)
      if (crc !== this.#u32(position)) throw corrupt(this.key, recordStart, 'checksum does not match')
      position += checksumBytes
    }
  }

  #has(offset: number, length: number): boolean {
    return offset >= this.#start && offset + length <= this.#start + this.#bytes.length
  }

  async #load(offset: number, lengthMin: number): Promise<void> {
    if (offset < 0 || offset + lengthMin > this.sizeBytes)
      throw corrupt(this.key, this.sizeBytes, 'the file ends too early')
    const length = Math.min(Math.max(lengthMin, this.#requestBytes), this.sizeBytes - offset)
    this.#bytes = await this.#bucket.get(this.key, { offset, length })
    this.#start = offset
  }

  #u32(offset: number): number {
    const bytes = this.#bytes
    const i = offset - this.#start
    return ((bytes[i]! << 24) | (bytes[i + 1]! << 16) | (bytes[i + 2]! << 8) | bytes[i + 3]!) >>> 0
  }
}
