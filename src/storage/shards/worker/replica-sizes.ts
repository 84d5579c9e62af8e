// Measures the disk space of a worker's shards, for the placement of replicas (cluster/placement/disk-space.ts).
import { isForeign } from './block-owners.ts'
import type { WorkerState } from './state.ts'
import type { ReplicaSize } from '../../../../protocols/bus/heartbeat.ts'

/** About the size of meta.json and of the headers of a block's files. */
const blockOverheadBytes = 1_000

/**
 * Counts what retention by size counts. The head's chunks are divided evenly among the shards. `splitBytes` is what a
 * split of the shard into two halves would add, because both repeat parts of each index.
 */
export function replicaSizes({ shards, blocks, head, ports }: WorkerState): ReplicaSize[] {
  return Array.from(shards.keys(), (shard) => {
    let bytes = head.chunks.chunkBytes / shards.size
    let splitBytes = 0
    for (const block of blocks.of(shard)) {
      // A foreign block has series of all shards, and is only listed with shard 0
      if (isForeign(block.meta)) continue
      const { sizeBytes, index, path } = block

      // Both halves may need every symbol and label pair. `index.toc` has the offsets of the index's sections: the
      // symbols end where the series begin, and the table of label pairs comes last
      const symbolBytes = index.toc.series
      const pairTableBytes = ports.disk.stat(`${path}/index`).sizeBytes - index.toc.postingsTable
      // Besides its entry in the table, a pair has the header of a postings list, which is about as large
      const pairBytes = 2 * pairTableBytes
      const repeatedBytes = Math.min(sizeBytes, symbolBytes + pairBytes + blockOverheadBytes)

      // A block from before a split (wide) counts with the size that it will have without the other half's series.
      const share = blocks.ownerOfWide(block) === null ? 1 : blocks.sizeOf(block) / sizeBytes
      bytes += repeatedBytes + (sizeBytes - repeatedBytes) * share
      splitBytes += repeatedBytes
    }
    return [shard, Math.ceil(bytes), splitBytes]
  })
}
