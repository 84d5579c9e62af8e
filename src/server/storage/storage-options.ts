// The options of a node's storage.
import type { MemoryBudget } from '../../core/base/memory/memory-budget.ts'
import type { SeriesLimits } from '../../core/model/series-limits.ts'
import type { LogCompression } from '../../../cluster/embedded/log-packing.ts'
import type { RuleSettings } from '../../storage/retention/rules/rule-retention.ts'
import type { BlockOptions } from '../../storage/shards/shared/worker-protocol.ts'

export type StorageOptions = Readonly<{
  dataDirectory: string
  /** The number of shards for a new directory; an existing one keeps its number. */
  shards: number
  /** Why a Thanos sidecar seems to upload the blocks of the data directory; missing if nothing suggests that. */
  sidecarSign?: string | undefined
  /** The number of storage workers; with `scaling`, their maximum number. */
  workers: number
  /**
   * Set if the number of workers follows the load. For fault tests, `cycleMs` makes it change at this interval instead.
   */
  scaling?: Readonly<{ cycleMs?: number }> | undefined
  samplesPerChunk: number
  /** The length of a window: the time range that is cut from the head as one block. */
  chunkRangeMs: number
  /** Whether full chunks are discarded. Set for agents, which only forward samples. */
  forgetsChunks?: boolean
  exemplarsMax: number
  /** The maximum size of a chunk file in a block. */
  blockSegmentBytesMax: number
  /** Whether the data directory is locked against other processes. */
  lockFile: boolean
  /** Whether remote write reads the log besides the shards. Records are then kept until it has released them too. */
  holdLog?: boolean
  walSegmentBytes: number
  /** The compression of new records in this node's own log. Default: none. */
  walCompression?: LogCompression
  /** Whether samples are stored with their start times (`st-storage`). Default: false. */
  startTimes?: boolean
  /** The general retention, and how blocks are compacted and encoded. */
  blocks: BlockOptions
  /** The rules of --storage.retention.file, which keep some series for less time. Default: none. */
  retentionRules?: RuleSettings['retentionRules']
  /**
   * Blocks are converted to Promhive's own, smaller ("dense") format this long after their end. Default: 0, which means
   * never.
   */
  denseAfterMs?: number
  /** How far a late sample may be behind the newest one of its shard; 0 to reject late samples. */
  outOfOrderTimeWindowMs: number
  /**
   * The external labels as text, from which the names of uploaded blocks are derived, so that several servers can share
   * a bucket. Default: none.
   */
  owner?: string
  /** Default: none. */
  seriesLimits?: SeriesLimits
  /** The share of stale series in the heads at which they are written to separate blocks; 0 for never. */
  staleSeriesCompactionThreshold: number
  /**
   * A directory with an additional copy of every window as a single block,
   * for programs that treat several blocks for the same time as damage; '' for none.
   */
  wholeBlocksDirectory?: string
  /** How long a storage worker may work on blocks before it handles records and requests. With 0, it does one step. */
  sliceMs?: number
  /** If replaying a shard's log would take longer than this, in µs, a snapshot is written before its scheduled time. */
  snapshotTailUs?: number
  /** The longest time between two snapshots of a shard. */
  snapshotEveryMs?: number
  /**
   * Where the appender begins to number its records. Simulations raise it, to imitate a process that is months old.
   * Default: 0.
   */
  sequenceFrom?: number
  /** Default: no limit. */
  memory?: MemoryBudget
  /** How many bytes of the heads' chunks stay in memory. */
  headResidentBytes?: number
  /** The size of one segment of the heads' chunks. */
  headSegmentBytes?: number
}>
/** The options that a new configuration may change while the storage is open. */
export type StorageSettings = Pick<
  StorageOptions,
  'blocks' | 'outOfOrderTimeWindowMs' | 'staleSeriesCompactionThreshold' | 'owner' | 'seriesLimits' | 'retentionRules'
>
