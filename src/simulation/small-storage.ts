// Settings with small chunks, segments and blocks, so that a storage does in minutes of virtual time what normally
// takes days.
import type { BlockOptions } from '../storage/shards/shared/worker-protocol.ts'
import type { Compute } from '../core/ports/compute.ts'

/** The options of a simulated storage. Most are those of src/server/storage/storage-options.ts. */
export type WorldOptions = Readonly<{
  shards: number
  workers: number
  /** Set if the number of workers follows the load. With `cycleMs`, it changes at that interval instead. */
  scaling?: Readonly<{ cycleMs?: number }>
  samplesPerChunk: number
  /** The time range of a new block. */
  chunkRangeMs: number
  walSegmentBytes: number
  blockSegmentBytesMax: number
  exemplarsMax: number
  blocks: BlockOptions
  outOfOrderTimeWindowMs: number
  /** The share of stale series in the heads at which they are written to separate blocks; 0 for never. */
  staleSeriesCompactionThreshold: number
  /** How long a storage worker may work on blocks before it handles records and requests. With 0, it does one step. */
  sliceMs: number
  /** A snapshot is written early if replaying a shard's log would take longer than this, in microseconds. */
  snapshotTailUs: number
  /** How many bytes of the heads' chunks stay in memory. */
  headResidentBytes?: number
  /** The size of one segment of the heads' chunks. */
  headSegmentBytes?: number
  /** A directory for an additional copy of each time window as a single block. */
  wholeBlocksDirectory?: string
  /** Whether samples are stored with their start times. */
  startTimes?: boolean
  /** Runs the storage workers. By default, each opened storage gets its own. */
  compute?: Compute
}>

export const smallWorld: WorldOptions = {
  shards: 2,
  workers: 1,
  samplesPerChunk: 8,
  chunkRangeMs: 240_000,
  walSegmentBytes: 8 << 10,
  blockSegmentBytesMax: 512 << 20,
  exemplarsMax: 4,
  blocks: { retentionMs: 0, retentionBytes: 0, retentionPercentage: 0, maxBlockMs: 720_000, mergeOverlapping: true },
  outOfOrderTimeWindowMs: 0,
  staleSeriesCompactionThreshold: 0,
  sliceMs: 0,
  snapshotTailUs: 300,
}
