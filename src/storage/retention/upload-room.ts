// Computes how much disk space must stay free for uploads to a bucket.
//
// Retention waits for uploads, and uploads need disk space. A disk that filled up during an outage of the bucket would
// therefore stay full, so appends are refused a little earlier. Reserving the space with a file would not work: senders
// with a backlog would take it as soon as the file is removed.
import { largest } from '../../core/base/extremes.ts'
import { isDense, type BlockMeta } from '../tsdb/block/meta.ts'

/**
 * The room is the size of this many windows, the ranges of time (`rangeMs`) that are cut from the head as blocks. An
 * upload writes its window up to three times, and the heads still write their blocks and snapshots.
 */
const reservedWindows = 6
/** A minimum is needed, because the blocks of a new or recently grown storage underestimate its next windows. */
const roomBytesMin = 64 << 20
/**
 * Uploads are in Prometheus' format. That takes about three times the space of a block in Promhive's own, dense format,
 * and two bits for each sample even of a constant series.
 */
const denseGrowth = 3
const sampleBytesMin = 0.25

function uploadedBytes(meta: BlockMeta, sizeBytes: number): number {
  return isDense(meta) ? denseGrowth * sizeBytes + sampleBytesMin * meta.stats.numSamples : sizeBytes
}

/**
 * The space to keep free.
 * @param blocks the blocks of this node, which may have only some of the `shards`.
 */
export function uploadRoomBytes(
  blocks: readonly Readonly<{ meta: BlockMeta; sizeBytes: number }>[],
  { shards, rangeMs, diskBytes }: Readonly<{ shards: number; rangeMs: number; diskBytes: number }>,
): number {
  // Each block gives an estimate for one window of all shards. A block without a shard has the series of all
  const windowBytes = blocks.map(({ meta, sizeBytes }) => {
    const shareOfOneWindow = Math.min(1, rangeMs / (meta.maxTime - meta.minTime))
    const blocksPerWindow = meta.shard === null ? 1 : shards
    return uploadedBytes(meta, sizeBytes) * shareOfOneWindow * blocksPerWindow
  })

  // The room must not take most of a small disk
  const minimumBytes = Math.min(roomBytesMin, diskBytes / 4)
  const estimatedBytes = Math.min(reservedWindows * largest(windowBytes), diskBytes / 2)
  return Math.ceil(Math.max(minimumBytes, estimatedBytes))
}
