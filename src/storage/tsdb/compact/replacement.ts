// Writes a block that is going to replace the blocks from which its series come.
//
// A dense block, which has floats in Promhive's own encoding, is read back and compared with these series before it is
// renamed to its final name. The comparison must come first: at startup, the parents of each finished block are
// removed, and nothing would show that a crash had interrupted the comparison.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Steps } from '../../../core/base/steps.ts'
import { labelsEqual, printLabels, type Labels } from '../../../core/model/labels.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { BlockFormat, BlockMeta } from '../block/meta.ts'
import { PageCache } from '../block/pages.ts'
import { BlockReader } from '../block/reader.ts'
import { verifyBlock } from '../block/verify.ts'
import { BlockWriter, type BlockDescriptionToWrite } from '../block/writer.ts'
import { sampleCount } from '../chunks/decode.ts'
import { haveSameSamples } from '../chunks/dense/compare.ts'
import type { ChunkData } from '../chunks/encode.ts'

export type SeriesChunks = Readonly<{ labels: Labels; chunks: readonly ChunkData[] }>

export type Replacement = Readonly<{
  ulid: string
  format: BlockFormat
  /** Whether the block is read back and compared. By default, only a dense one is. */
  isCompared?: boolean
  segmentBytesMax: number
  /** Reads the series, sorted by labels, anew at each call. Those without chunks are left out. */
  series: () => Iterable<SeriesChunks>
  /** Called after all series are written, for meta.json. */
  describe: () => BlockDescriptionToWrite
}>

/** A step ends at either limit. Steps are so short that queries of the same worker do not notice it. */
const seriesPerStep = 64
const samplesPerStep = 100_000
/** The page cache for reading the new block back. */
const cacheBytes = 1 << 20

/** Returns null if there are no samples. Leaves no files then, nor after an error, nor if the steps are abandoned. */
export function* writeReplacement(disk: Disk, parent: string, replacement: Replacement): Steps<BlockMeta | null> {
  const { ulid, format, segmentBytesMax, series, describe, isCompared = format === 'dense' } = replacement
  const check = isCompared ? (path: string) => compareBlock(disk, path, series()) : undefined
  const writer = new BlockWriter(disk, parent, ulid, segmentBytesMax, format)
  let isFinished = false
  try {
    yield* visitSeries(series(), ({ labels, chunks }) => writer.add(labels, chunks))
    const meta = yield* writer.finishing(describe, check)
    isFinished = true
    return meta
  } finally {
    if (!isFinished) writer.abort()
  }
}

/** Throws unless the block is intact, and has exactly these series and samples, bit for bit. */
export function* compareBlock(disk: Disk, path: string, expected: Iterable<SeriesChunks>): Steps {
  const mismatch = (where: string): PromhiveError =>
    new PromhiveError('INTERNAL', `the new block differs from its original in ${where}`)
  yield* verifyBlock(disk, path)

  const block = BlockReader.open(disk, new PageCache(cacheBytes), path)
  try {
    const refs = block.allSeries()
    let compared = 0
    yield* visitSeries(expected, ({ labels, chunks }) => {
      const ref = refs[compared++]
      const isSame =
        ref !== undefined &&
        labelsEqual(block.labelsOf(ref), labels) &&
        haveSameSamples(block.chunksOf(ref, -Infinity, Infinity), chunks)
      if (!isSame) throw mismatch(`the series ${printLabels(labels)}`)
    })
    if (compared !== refs.length) throw mismatch('the number of series')
  } finally {
    block.close()
  }
}

/** Calls `visit` for each series that has chunks, with pauses. */
function* visitSeries(allSeries: Iterable<SeriesChunks>, visit: (series: SeriesChunks) => void): Steps {
  let seriesInStep = 0
  let samplesInStep = 0
  for (const series of allSeries) {
    if (series.chunks.length > 0) visit(series)

    seriesInStep++
    for (const { encoding, bytes } of series.chunks) samplesInStep += sampleCount(encoding, bytes)
    if (seriesInStep < seriesPerStep && samplesInStep < samplesPerStep) continue
    seriesInStep = 0
    samplesInStep = 0
    yield
  }
}
