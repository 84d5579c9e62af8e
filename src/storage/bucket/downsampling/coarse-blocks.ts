// Writes blocks of downsampled points: from one finer block, or by joining several consecutive blocks of the same
// resolution.
import type { Steps } from '../../../core/base/steps.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import type { BlockReader } from '../../tsdb/block/reader.ts'
import { compactedUlid, ulidFrom } from '../../tsdb/block/ulid.ts'
import { BlockWriter, type BlockDescriptionToWrite } from '../../tsdb/block/writer.ts'
import { decodeChunk, sampleCount } from '../../tsdb/chunks/decode.ts'
import type { ChunkData } from '../../tsdb/chunks/encode.ts'
import { mergedSeries } from '../../tsdb/compact/merge.ts'
import { mergedDescription } from '../../tsdb/compact/plan.ts'
import { downsampledEncoding, pointsIn } from './downsampled.ts'
import { Downsampler } from './downsampler.ts'

export type ChunkedSeries = Readonly<{ labels: Labels; chunks: readonly ChunkData[] }>

/** Series written between two yields. */
const seriesPerStep = 64

/**
 * Writes a block of coarser points into `parentDirectory`, one step per `next()`. It has the same sources as the
 * finer block. Null if no sample is a number.
 * @param sourceResolutionMs the resolution of `block`: the distance of its points in ms, or 0 for raw samples.
 */
export function downsampleBlock(
  disk: Disk,
  parentDirectory: string,
  block: BlockReader,
  sourceResolutionMs: number,
  resolutionMs: number,
): Steps<BlockMeta | null> {
  const { ulid, minTime, maxTime, compaction } = block.meta
  const name = ulidFrom(maxTime, `downsampled ${resolutionMs} ${ulid}`)
  const isRaw = sourceResolutionMs === 0
  const series = downsampledSeries(block, isRaw, resolutionMs)
  return writeSeries(disk, parentDirectory, name, { minTime, maxTime, compaction, shard: null }, series)
}

/** Joins several blocks of one resolution without changing their chunks. */
export function joinCoarseBlocks(
  disk: Disk,
  parentDirectory: string,
  blocks: readonly BlockReader[],
): Steps<BlockMeta | null> {
  const metas = blocks.map(({ meta }) => meta)
  const description = mergedDescription(metas)
  const name = compactedUlid(
    description.maxTime,
    metas.map(({ ulid }) => ulid),
  )
  return writeSeries(
    disk,
    parentDirectory,
    name,
    description,
    mergedSeries(blocks, description.minTime, description.maxTime),
  )
}

function* downsampledSeries(block: BlockReader, isRaw: boolean, resolutionMs: number): Generator<ChunkedSeries> {
  const downsampler = new Downsampler(resolutionMs)
  const samples = new SampleColumns()
  for (const ref of block.index.allPostings()) {
    if (isRaw) {
      samples.clear()
      block.readSeries(ref, -Infinity, Infinity, samples)
      downsampler.addSamples(samples)
    } else
      for (const { encoding, bytes } of block.chunksOf(ref, -Infinity, Infinity)) {
        if (encoding === downsampledEncoding) {
          downsampler.addPoints(bytes)
          continue
        }
        // old versions of Thanos have left plain chunks in such blocks
        samples.clear()
        decodeChunk(encoding, bytes, -Infinity, Infinity, samples)
        downsampler.addSamples(samples)
      }
    yield { labels: block.labelsOf(ref), chunks: downsampler.finish() }
  }
}

/** Writes a block whose chunks may be downsampled. Null if there are none. */
export function* writeSeries(
  disk: Disk,
  parentDirectory: string,
  name: string,
  description: BlockDescriptionToWrite,
  allSeries: Iterable<ChunkedSeries>,
): Steps<BlockMeta | null> {
  const writer = new BlockWriter(disk, parentDirectory, name)
  let isFinished = false
  try {
    let seriesCount = 0
    let points = 0
    for (const { labels, chunks } of allSeries) {
      writer.add(labels, chunks)
      for (const { encoding, bytes } of chunks)
        points += encoding === downsampledEncoding ? pointsIn(bytes) : sampleCount(encoding, bytes)
      seriesCount++
      if (seriesCount % seriesPerStep === 0) yield
    }

    const meta = yield* writer.finishing(() => description)
    isFinished = true
    // A downsampled block counts its points as its samples
    return meta && { ...meta, stats: { ...meta.stats, numSamples: points, numFloatSamples: 0, numHistogramSamples: 0 } }
  } finally {
    if (!isFinished) writer.abort()
  }
}
