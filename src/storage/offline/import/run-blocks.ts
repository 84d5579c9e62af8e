// Merges runs, the sorted files of an import (runs.ts), into blocks in the same directory.
import { newCompaction, type BlockMeta } from '../../tsdb/block/meta.ts'
import { BlockWriter } from '../../tsdb/block/writer.ts'
import { samplesPerChunk } from '../../tsdb/chunks/encode.ts'
import { joinChunks } from '../../tsdb/chunks/join.ts'
import { mergeChunks } from '../../tsdb/compact/merge-chunks.ts'
import { decodeChunks, labelsOf, mergeRuns, type RunDependencies, type RunSeries } from './runs.ts'

export type RunBlockDependencies = RunDependencies & Readonly<{ onWritten(series: number): void }>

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
  seriesMax = blockSeriesMax,
): BlockMeta[] {
  const series = mergeRuns(runs, deps)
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

/** Returns null if no series is left. */
function writeBlock(series: Iterator<RunSeries>, seriesMax: number, deps: RunBlockDependencies): BlockMeta | null {
  const writer = new BlockWriter(deps.disk, deps.directory, deps.newUlid())
  let minTime = Infinity
  let maxTime = -Infinity
  try {
    for (let count = 1; count <= seriesMax; count++) {
      const next = series.next()
      if (next.done === true) break

      const chunksByStart = decodeChunks(next.value).sort((a, b) => a.minTime - b.minTime)
      const chunks = mergeChunks(chunksByStart)
      minTime = Math.min(minTime, chunks[0]!.minTime)
      maxTime = Math.max(maxTime, chunks.at(-1)!.maxTime)
      writer.add(labelsOf(next.value.key), joinChunks(chunks, 'pack joined', 'xor', joinedChunkSamples))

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
