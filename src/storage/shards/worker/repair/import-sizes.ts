// Measures the space that foreign blocks will take in each shard, by writing the blocks that the import and its
// compaction would leave. The sizes of the foreign blocks do not show this: shards differ in size, each repeats a part
// of the index, and a backup has many samples once for each replica.
//
// In a hive, each shard imports its own series from a foreign block: those whose hash equals the shard's number modulo
// its `modulus`.
import type { ImportSizes } from '../../../../../protocols/bus/repair-messages.ts'
import { modulusOf, shardOfHash } from '../../../../../protocols/bus/shard-numbers.ts'
import type { Steps } from '../../../../core/base/steps.ts'
import type { ShardId } from '../../../../core/model/ids.ts'
import { hashOfLabels } from '../../../../core/model/label-bytes.ts'
import { withinRoom } from '../../../../core/ports/disk-reserve.ts'
import { mergedFormat, newCompaction, type BlockMeta } from '../../../tsdb/block/meta.ts'
import { PageCache } from '../../../tsdb/block/pages.ts'
import { BlockReader } from '../../../tsdb/block/reader.ts'
import { BlockWriter } from '../../../tsdb/block/writer.ts'
import { joinChunks } from '../../../tsdb/chunks/join.ts'
import { mergedSeries } from '../../../tsdb/compact/merge.ts'
import { mergedDescription, overlappingRuns } from '../../../tsdb/compact/plan.ts'
import type { Measurement } from '../../shared/repair-operations.ts'
import { byStart, importKey } from '../block-owners.ts'
import type { WorkerState } from '../state.ts'
import {
  hintsOfAdded,
  isImportedWhole,
  seriesFilterOf,
  seriesPerStep,
  temporaryCacheBytes,
  withBlocks,
} from './repair-blocks.ts'

/** The weight of a block whose meta.json counts no samples. */
const fallbackWeight = 1

/** Returns the sizes by the keys of the blocks. */
export function* importSizes(state: WorkerState, request: Measurement): Steps<[key: string, sizes: ImportSizes][]> {
  const { shards } = request
  const findBlocks = (keys: readonly string[]): BlockReader[] =>
    state.blocks.foreign().filter(({ meta }) => keys.includes(importKey(meta)))
  const metas = state.blocks
    .foreign()
    .toSorted(byStart)
    .map(({ meta }) => meta)

  // By the key of a block: its number of series in each shard
  const seriesCounts = new Map<string, Float64Array>()
  for (const key of metas.map(importKey)) {
    const count = (blocks: readonly BlockReader[]): Steps<Float64Array> => countSeries(blocks, shards)
    const counts = yield* withBlocks(state, () => findBlocks([key]), count)
    seriesCounts.set(key, counts)
  }

  const sizes = new Map(metas.map((meta) => [importKey(meta), [] as [shard: ShardId, bytes: number][]]))
  for (let shard = 0; shard < shards; shard++) {
    const seriesInShard = (meta: BlockMeta): number => seriesCounts.get(importKey(meta))![shard]!
    const samplesInShard = (meta: BlockMeta): number =>
      (meta.stats.numSamples * seriesInShard(meta)) / meta.stats.numSeries
    const measure = (blocks: readonly BlockReader[]): Steps<number> => importedBytes(state, blocks, shard, request)

    // A run is a group of blocks that compaction will merge into one
    const ofShard = metas.filter((meta) => seriesInShard(meta) > 0)
    const runs = state.compaction.options.mergeOverlapping ? overlappingRuns(ofShard) : ofShard.map((meta) => [meta])
    for (const run of runs) {
      const keys = run.map(importKey)
      const runBytes = yield* withBlocks(state, () => findBlocks(keys), measure)

      // The blocks of a run share its size by their estimated numbers of samples in this shard
      const weights = run.map((meta) => samplesInShard(meta) || fallbackWeight)
      const totalWeight = weights.reduce((sum, weight) => sum + weight, 0)
      keys.forEach((key, i) => {
        const bytes = Math.ceil((runBytes * weights[i]!) / totalWeight)
        sizes.get(key)!.push([shard, bytes])
      })
    }
  }
  return Array.from(sizes, ([key, bytes]) => [key, { shards, bytes }])
}

/** The number of series in each shard. */
function* countSeries(blocks: readonly BlockReader[], shards: number): Steps<Float64Array> {
  const counts = new Float64Array(shards)
  let series = 0
  for (const block of blocks)
    for (const ref of block.allSeries()) {
      const shard = shardOfHash(hashOfLabels(block.labelsOf(ref)), shards)
      counts[shard]!++
      if (++series % seriesPerStep === 0) yield
    }
  return counts
}

/** What the import of these overlapping blocks leaves in a shard. Throws STORAGE_FULL without room to measure it. */
function* importedBytes(
  state: WorkerState,
  blocks: readonly BlockReader[],
  id: ShardId,
  request: Measurement,
): Steps<number> {
  const modulus = modulusOf(id, request.shards)
  const shareBytes = blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / modulus
  if (blocks.length === 0 || isImportedWhole(blocks, modulus)) return shareBytes

  const { ports, setup } = state
  const measuring = mergedBytes(state, blocks, id, request)
  return yield* withinRoom(ports.disk, setup.dataDirectory, { kind: 'addition', bytes: shareBytes }, measuring)
}

/** The size of a block with a shard's series from all these blocks. */
function* mergedBytes(
  state: WorkerState,
  blocks: readonly BlockReader[],
  id: ShardId,
  { shards, directory }: Measurement,
): Steps<number> {
  const { ports, setup, compaction } = state
  const modulus = modulusOf(id, shards)
  const shard = { shard: id, generation: modulus, hive: setup.hive }
  // Describes each block as it would be after its import
  const parts = blocks.map(({ meta }) => ({
    ...meta,
    shard,
    compaction: newCompaction(meta.ulid, hintsOfAdded(state, { isImport: true })),
  }))
  const isMerge = parts.length > 1
  const { ulid, ...firstDescription } = parts[0]!
  const description = isMerge ? mergedDescription(parts) : firstDescription

  const writer = new BlockWriter(ports.disk, directory, ulid, setup.blockSegmentBytesMax, mergedFormat(blocks))
  try {
    let series = 0
    const isOfShard = seriesFilterOf(state, { id, modulus })
    for (const { labels, chunks } of mergedSeries(blocks, description.minTime, description.maxTime, isOfShard)) {
      writer.add(labels, isMerge ? joinChunks(chunks, 'pack joined', compaction.options.floatEncoding) : chunks)
      if (++series % seriesPerStep === 0) yield
    }
    // Without samples, no block is written
    const meta = yield* writer.finishing(() => description)
    if (meta === null) return 0

    const block = BlockReader.open(ports.disk, new PageCache(temporaryCacheBytes), `${directory}/${ulid}`)
    try {
      return block.sizeBytes
    } finally {
      block.close()
    }
  } finally {
    writer.abort()
    ports.disk.remove(directory)
  }
}
