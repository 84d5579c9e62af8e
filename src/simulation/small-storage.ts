// Settings with small chunks, segments and blocks, so that a storage does in minutes of virtual time what normally
// takes days.
import type { BlockOptions } from '../storage/shards/shared/worker-protocol.ts'
import type { Compute } from '../core/ports/compute.ts'

export type WorldOptions = Readonly<{
  shards: number
  workers: number
  scaling?: Readonly<{ cycleMs?: number }>
  samplesPerChunk: number
  chunkRangeMs: number
  walSegmentBytes: number
  blockSegmentBytesMax: number
  exemplarsMax: number
  blocks: BlockOptions
  outOfOrderTimeWindowMs: number
  staleSeriesCompactionThreshold: number
  sliceMs: number
  snapshotTailUs: number
  headResidentBytes?: number
  headSegmentBytes?: number
  wholeBlocksDirectory?: string
  startTimes?: boolean
  /** Default: one that lives as long as the storage. */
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
