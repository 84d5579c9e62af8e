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
const requestBytesUsual = 2 << 20
const checksumBytes = 4
/** The longest length field of a record: a uvarint of 32 bits. */
const lengthBytesMax = 5

/**
 * Records of the form ┌ length │ content │ CRC ┐. `align`: each begins at a multiple of it. `uncounted`: bytes that the
 * length omits.
 */
type Section = Readonly<{ start: number; end: number; length: 'u32' | 'uvarint'; align?: number; uncounted?: number }>

type FileSource = Pick<Bucket, 'get'>

/** What is wrong with the block; null if nothing is. Throws if the bucket fails. */
export async function findDamage(
  bucket: Bucket,
  block: HistoryBlock,
  requestBytes = requestBytesUsual,
): Promise<string | null> {
  try {
    // A block's description is its meta.json
    await checkFiles(bucket, { ...block, chunks: await checkDescription(bucket, block) }, requestBytes)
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
  requestBytes = requestBytesUsual,
): Promise<void> {
  const fileOf = (name: string, sizeBytes: number): RemoteFile =>
    new RemoteFile(source, `${block.ulid}/${name}`, sizeBytes, requestBytes)

  await checkIndex(fileOf('index', block.indexBytes))
  let chunks = 0
  for (const [i, sizeBytes] of block.segmentBytes.entries())
    chunks += await checkSegment(fileOf(`chunks/${segmentName(i)}`, sizeBytes ?? 0))

  // Old Thanos sidecars did not list their files, so only the number shows that the last chunks are missing
  if (chunks < block.chunks)
    throw new PromhiveError('STORAGE_CORRUPT', `it has ${chunks} chunks, and its meta.json says ${block.chunks}`)
}

/** meta.json has no checksum, so it is compared with what was read before. Returns its number of chunks. */
async function checkDescription(bucket: Bucket, known: HistoryBlock): Promise<number> {
  const key = `${known.ulid}/meta.json`
  const bytes = await bucket.get(key)
  const essence = (block: HistoryBlock): string =>
    JSON.stringify([
      block.ulid,
      block.minTime,
      block.maxTime,
      storedLabelsOf(block),
      block.resolutionMs,
      [...block.sources],
    ])
  if (essence(readDescription(bytes, key, known).block) !== essence(known))
    throw corrupt(key, 0, 'it has changed since it was first read')
  return Number((JSON.parse(utf8Text(bytes)) as { stats?: { numChunks?: unknown } | null }).stats?.numChunks ?? 0)
}

/** Skips the label indices, which no program reads any more. */
async function checkIndex(file: RemoteFile): Promise<void> {
  const tocAt = file.sizeBytes - tocBytes
  const toc = await file.view(tocAt, tocBytes)
  if (
    crc32c(new Uint8Array(toc.buffer, toc.byteOffset, tocBytes - checksumBytes)) !==
    toc.getUint32(tocBytes - checksumBytes)
  )
    throw corrupt(file.key, tocAt, 'checksum of the table of contents does not match')
  // The table of contents has the 64-bit offsets of six sections
  const offset = (i: number): number => Number(toc.getBigUint64(i * 8))
  const symbols = offset(0)
  const series = offset(1)
  const labelIndices = offset(2)
  const labelTable = offset(3)
  const postings = offset(4)
  const table = offset(5)
  const header = await file.view(0, indexHeaderBytes)
  const version = header.getUint8(4)
  if (header.getUint32(0) !== indexMagic || version < 1 || version > 3)
    throw corrupt(file.key, 0, 'this is not the header of an index')
  // A section ends where the next one begins. Writers differ in which sections they write, and in their order.
  const seriesEnd = smallest([labelIndices, postings].filter((at) => at >= series))
  const postingsEnd = labelTable > postings ? Math.min(labelTable, table) : table
  // The symbols, like the table of postings below, are a single record
  await file.check({ start: symbols, end: series, length: 'u32' }, 1)
  await file.check({ start: series, end: seriesEnd, length: 'uvarint', align: version === 1 ? 1 : seriesAlign })
  // The size of each list is a multiple of 4, so the rest is the padding before the first one
  await file.check({ start: postings + ((postingsEnd - postings) % 4), end: postingsEnd, length: 'u32' })
  await file.check({ start: table, end: tocAt, length: 'u32' }, 1)
}

/** Returns the number of chunks. */
async function checkSegment(file: RemoteFile): Promise<number> {
  const header = await file.view(0, segmentHeaderBytes)
  if (header.getUint32(0) !== segmentMagic || header.getUint8(4) !== 1)
    throw corrupt(file.key, 0, 'this is not the header of a segment')
  // The length of a chunk does not count its encoding
  return file.check({ start: segmentHeaderBytes, end: file.sizeBytes, length: 'uvarint', uncounted: 1 })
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
  async check({ start, end, length: form, align = 1, uncounted = 0 }: Section, recordsMax = Infinity): Promise<number> {
    let at = start
    for (let records = 0; ; records++) {
      const first = (at = Math.ceil(at / align) * align)
      if (at >= end || records === recordsMax) return records
      if (!this.#has(at, lengthBytesMax)) await this.#load(at, lengthBytesMax)
      let length = 0
      if (form === 'u32') {
        length = this.#u32(at)
        at = at + 4
      } else
        for (let scale = 1, byte = 0x80; byte >= 0x80 && at < first + lengthBytesMax; scale *= 128) {
          byte = this.#bytes[at++ - this.#start]!
          length += (byte & 0x7f) * scale
        }
      const contentEnd = at + length + uncounted
      // Zeroed bytes would pass as empty records, whose CRC is 0
      if (length === 0 || contentEnd + checksumBytes > end)
        throw corrupt(this.key, first, `a record of ${length} bytes`)
      let crc = 0
      while (at < contentEnd) {
        if (!this.#has(at, 1)) await this.#load(at, 1)
        const until = Math.min(contentEnd, this.#start + this.#bytes.length)
        crc = crc32c(this.#bytes, at - this.#start, until - this.#start, crc)
        at = until
      }
      if (!this.#has(at, checksumBytes)) await this.#load(at, checksumBytes)
      if (crc !== this.#u32(at)) throw corrupt(this.key, first, 'checksum does not match')
      at += checksumBytes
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
    const at = offset - this.#start
    return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  }
}
