// Measures the space that foreign blocks will take in each shard, by writing the blocks that the import and its
// compaction would leave. The sizes of the foreign blocks do not show this: shards differ in size, each repeats a part
// of the index, and a backup has many samples once for each replica.
//
// A foreign block has series of all shards, such as one that Prometheus wrote. In a hive, each shard imports its own
// series from it: those whose hash equals the shard's number modulo its `modulus`.
import type { ImportSizes } from '../../../../../protocols/bus/repair-messages.ts'
import { modulusOf, shardOfHash } from '../../../../../protocols/bus/shard-numbers.ts'
import type { Steps } from '../../../../core/base/steps.ts'
import type { ShardId } from '../../../../core/model/ids.ts'
import { withinRoom } from '../../../../core/ports/disk-reserve.ts'
import { mergedFormat, newCompaction } from '../../../tsdb/block/meta.ts'
import { PageCache } from '../../../tsdb/block/pages.ts'
import { BlockReader } from '../../../tsdb/block/reader.ts'
import { BlockWriter } from '../../../tsdb/block/writer.ts'
import { joinChunks } from '../../../tsdb/chunks/join.ts'
import { mergedSeries } from '../../../tsdb/compact/merge.ts'
import { mergedDescription, overlappingRuns } from '../../../tsdb/compact/plan.ts'
import type { Measurement } from '../../shared/repair-operations.ts'
import { byStart, importKey } from '../block-owners.ts'
import { hashOfLabels } from '../foreign-blocks.ts'
import type { WorkerState } from '../state.ts'
import { cacheBytes, hintsOfAdded, isImportedWhole, seriesOf, seriesPerStep, withBlocks } from './repair-blocks.ts'

/** Returns the sizes by the keys of the blocks. */
export function* importSizes(state: WorkerState, request: Measurement): Steps<[key: string, sizes: ImportSizes][]> {
  const { shards } = request
  const find = (keys: readonly string[]) => (): BlockReader[] =>
    state.blocks.foreign().filter(({ meta }) => keys.includes(importKey(meta)))
  const metas = state.blocks
    .foreign()
    .toSorted(byStart)
    .map(({ meta }) => meta)
  // By the key of a block: its number of series in each shard
  const series = new Map<string, Float64Array>()
  for (const key of metas.map(importKey))
    series.set(key, yield* withBlocks(state, find([key]), (blocks) => countSeries(blocks, shards)))
  const sizes = new Map(metas.map((meta) => [importKey(meta), [] as [ShardId, number][]]))
  for (let shard = 0; shard < shards; shard++) {
    const ofShard = metas.filter((meta) => series.get(importKey(meta))![shard]! > 0)
    // A run is a group of blocks that compaction will merge into one
    for (const run of state.compaction.options.mergeOverlapping
      ? overlappingRuns(ofShard)
      : ofShard.map((meta) => [meta])) {
      const keys = run.map(importKey)
      const bytes = yield* withBlocks(state, find(keys), (blocks) => importedBytes(state, blocks, shard, request))
      // Blocks that are merged share the result by their numbers of samples in this shard
      const weights = run.map(
        ({ stats }, i) => (stats.numSamples * series.get(keys[i]!)![shard]!) / stats.numSeries || 1,
      )
      const total = weights.reduce((sum, weight) => sum + weight, 0)
      keys.forEach((key, i) => sizes.get(key)!.push([shard, Math.ceil((bytes * weights[i]!) / total)]))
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
      counts[shardOfHash(hashOfLabels(block.labelsOf(ref)), shards)]!++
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
  const parts = blocks.map(({ meta }) => ({
    ...meta,
    shard,
    compaction: newCompaction(meta.ulid, hintsOfAdded(state, { isImport: true })),
  }))
  const { ulid, ...first } = parts[0]!
  const description = parts.length === 1 ? first : mergedDescription(parts)
  const writer = new BlockWriter(ports.disk, directory, ulid, setup.blockSegmentBytesMax, mergedFormat(blocks))
  try {
    let series = 0
    for (const { labels, chunks } of mergedSeries(
      blocks,
      description.minTime,
      description.maxTime,
      seriesOf(state, { id, modulus }),
    )) {
      writer.add(
        labels,
        parts.length === 1 ? chunks : joinChunks(chunks, 'pack joined', compaction.options.floatEncoding),
      )
      if (++series % seriesPerStep === 0) yield
    }
    if ((yield* writer.finishing(() => description)) === null) return 0
    const block = BlockReader.open(ports.disk, new PageCache(cacheBytes), `${directory}/${ulid}`)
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
