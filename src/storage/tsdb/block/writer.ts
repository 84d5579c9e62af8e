// Writes a block: ‹directory›/‹ULID›/{chunks/000001…, index, meta.json, tombstones}. It is written to
// ‹ULID›.tmp-for-creation, and renamed when all files are durable. So a crash leaves either a whole block or a
// directory that the next start removes.
import { assert } from '../../../core/base/assert.ts'
import { finishSteps, type Steps } from '../../../core/base/steps.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { holdsFloats, sampleCount } from '../chunks/decode.ts'
import { inDenseEncoding, inPrometheusEncodings } from '../chunks/dense/convert.ts'
import { denseIndexVersion, indexVersion } from '../index/format.ts'
import { type ChunkPlace, IndexWriter } from '../index/writer.ts'
import type { ChunkData } from '../chunks/encode.ts'
import { ChunkSegmentsWriter, segmentBytesDefault } from './chunk-segments.ts'
import { type BlockCompaction, type BlockFormat, type BlockMeta, type BlockShard, writeMeta } from './meta.ts'
import { Tombstones, writeTombstones } from './tombstones.ts'

export const creationSuffix = '.tmp-for-creation'
export const deletionSuffix = '.tmp-for-deletion'

export type BlockDescriptionToWrite = Readonly<{
  minTime: number
  maxTime: number
  compaction: BlockCompaction
  /** Null for a block that belongs to no shard. */
  shard: BlockShard | null
}>

export class BlockWriter {
  readonly ulid: string
  readonly #disk: Disk
  readonly #parent: string
  readonly #directory: string
  readonly #format: BlockFormat
  readonly #index: IndexWriter
  readonly #chunks: ChunkSegmentsWriter
  /** The numbers of float and histogram samples, series and chunks, for meta.json. */
  #floatCount = 0
  #histogramCount = 0
  #seriesCount = 0
  #chunkCount = 0
  #isFinished = false

  /** The `format` `dense` stores floats in Promhive's own smaller encoding, which Prometheus cannot read. */
  constructor(
    disk: Disk,
    parent: string,
    ulid: string,
    segmentBytesMax = segmentBytesDefault,
    format: BlockFormat = 'plain',
  ) {
    this.ulid = ulid
    this.#disk = disk
    this.#parent = parent
    this.#format = format
    this.#directory = `${parent}/${ulid}${creationSuffix}`
    disk.remove(this.#directory)
    disk.makeDirectory(this.#directory)
    this.#index = new IndexWriter(disk, `${this.#directory}/index`)
    this.#chunks = new ChunkSegmentsWriter(disk, `${this.#directory}/chunks`, segmentBytesMax)
  }

  /**
   * Adds a series; series must be sorted by labels. Its chunks must be sorted by time, must not overlap, and must not
   * be empty. A series without chunks is ignored. Floats are converted to the block's format.
   */
  add(labels: Labels, givenChunks: readonly ChunkData[]): void {
    assert(!this.#isFinished, 'block is finished')
    if (givenChunks.length === 0) return
    const chunks = this.#format === 'dense' ? inDenseEncoding(givenChunks) : inPrometheusEncodings(givenChunks)
    const places: ChunkPlace[] = []
    for (const { encoding, minTime, maxTime, bytes } of chunks) {
      places.push({ minTime, maxTime, ref: this.#chunks.add(encoding, bytes) })
      const count = sampleCount(encoding, bytes)
      if (holdsFloats(encoding)) this.#floatCount += count
      else this.#histogramCount += count
    }
    this.#index.add(labels, places)
    this.#seriesCount++
    this.#chunkCount += chunks.length
  }

  /** Like `finishing`, but without pauses. */
  finish(description: BlockDescriptionToWrite): BlockMeta | null {
    return finishSteps(this.finishing(() => description))
  }

  /**
   * Writes the remaining files, makes the block durable, and gives it its name. Returns null, and leaves no block, if
   * no series was added. After an error, call `abort`.
   * @param check reads the complete block before it gets its name, and throws to prevent that.
   */
  *finishing(describe: () => BlockDescriptionToWrite, check?: (path: string) => Steps): Steps<BlockMeta | null> {
    this.#isFinished = true
    if (this.#seriesCount === 0) {
      this.abort()
      return null
    }
    yield* this.#chunks.finish()
    yield
    yield* this.#index.finish(this.#format === 'dense' ? denseIndexVersion : indexVersion)
    yield
    const { minTime, maxTime, compaction, shard } = describe()
    const meta: BlockMeta = {
      ulid: this.ulid,
      minTime,
      maxTime,
      compaction,
      shard,
      ...(this.#format === 'dense' && { format: 'dense' }),
      stats: {
        numSamples: this.#floatCount + this.#histogramCount,
        numFloatSamples: this.#floatCount,
        numHistogramSamples: this.#histogramCount,
        numSeries: this.#seriesCount,
        numChunks: this.#chunkCount,
        numTombstones: 0,
      },
    }
    writeMeta(this.#disk, this.#directory, meta)
    writeTombstones(this.#disk, this.#directory, new Tombstones())
    if (check !== undefined) yield* check(this.#directory)

    // A block of the same name is replaced
    const finalPath = `${this.#parent}/${this.ulid}`
    this.#disk.remove(finalPath)
    this.#disk.rename(this.#directory, finalPath)
    try {
      this.#disk.syncDirectory(this.#parent)
    } catch (thrown) {
      // Undo the rename. The caller takes the block as not written, and would apply no deletions to it
      this.#disk.rename(finalPath, this.#directory)
      throw thrown
    }
    return meta
  }

  /** Removes everything that was written. */
  abort(): void {
    this.#isFinished = true
    this.#chunks.abort()
    this.#index.abort()
    this.#disk.remove(this.#directory)
  }
}
