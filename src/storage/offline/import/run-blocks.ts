// Merges runs, the sorted files of an import (runs.ts), into blocks in the same directory.
import { newCompaction, type BlockMeta } from '../../tsdb/block/meta.ts'
import { BlockWriter } from '../../tsdb/block/writer.ts'
import { samplesPerChunk, type ChunkData } from '../../tsdb/chunks/encode.ts'
import { joinChunks } from '../../tsdb/chunks/join.ts'
import { mergeChunks } from '../../tsdb/compact/merge-chunks.ts'
import { decodeChunks, labelsOf, mergeRuns, type RunDependencies, type RunSeries } from './runs.ts'

export type RunBlockDependencies = RunDependencies & Readonly<{ onWritten(series: number): void }>

/** Returns the chunks to write for a series; none leaves it out. It is called in the order of the keys. */
export type SeriesRewriter = (key: string, chunks: ChunkData[]) => ChunkData[]
export type BlockOptions = Readonly<{ seriesMax?: number; rewrite?: SeriesRewriter }>

/** A block's writer keeps some numbers for each series in memory. Further series get another block of the same time. */
const blockSeriesMax = 3_000_000
/** After so many series, the free disk space is checked and the progress is reported. */
const seriesPerCheck = 1024
/**
 * `joinChunks` joins four chunks of this length. So it joins the short chunks that result from reading the source in
 * short ranges of time, but no full ones.
 */
const joinedChunkSamples = samplesPerChunk / 4

/** If a series has several samples with the same time, only one is kept. */
export function writeBlocks(
  runs: readonly string[],
  deps: RunBlockDependencies,
  { seriesMax = blockSeriesMax, rewrite = (_, chunks) => chunks }: BlockOptions = {},
): BlockMeta[] {
  const series = rewritten(mergeRuns(runs, deps), rewrite)
  const blocks: BlockMeta[] = []
  try {
    for (;;) {
      const meta = writeBlock(series, seriesMax, deps)
      if (meta === null) return blocks
      blocks.push(meta)
    }
  } finally {
    // Ends the generator, which closes the files of the runs
    series.return(undefined)
  }
}

type BlockSeries = Readonly<{ key: string; chunks: readonly ChunkData[] }>

function* rewritten(sorted: Iterable<RunSeries>, rewrite: SeriesRewriter): Generator<BlockSeries> {
  for (const series of sorted) {
    const chunksByStart = decodeChunks(series).sort((a, b) => a.minTime - b.minTime)
    const chunks = rewrite(series.key, mergeChunks(chunksByStart))
    if (chunks.length > 0) yield { key: series.key, chunks }
  }
}

/** Returns null if no series is left. */
function writeBlock(series: Iterator<BlockSeries>, seriesMax: number, deps: RunBlockDependencies): BlockMeta | null {
  const writer = new BlockWriter(deps.disk, deps.directory, deps.newUlid())
  let minTime = Infinity
  let maxTime = -Infinity
  try {
    for (let count = 1; count <= seriesMax; count++) {
      const next = series.next()
      if (next.done === true) break

      const { key, chunks } = next.value
      minTime = Math.min(minTime, chunks[0]!.minTime)
      maxTime = Math.max(maxTime, chunks.at(-1)!.maxTime)
      writer.add(labelsOf(key), joinChunks(chunks, 'pack joined', 'xor', joinedChunkSamples))

      if (count % seriesPerCheck !== 0) continue
      deps.room.check()
      deps.onWritten(count)
    }

    // The end of a block is exclusive. `shard: null` means that it may have series of all shards
    return writer.finish({ minTime, maxTime: maxTime + 1, compaction: newCompaction(writer.ulid), shard: null })
  } catch (thrown) {
    writer.abort()
    throw thrown
  }
}
