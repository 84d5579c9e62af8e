// The setup of a storage worker, and its messages to and from the main thread. The worker gets records in log order and
// requests, and sends back acks and responses.
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import type { RetentionExtension } from '../../../core/model/retention/extension.ts'
import type { ErrorCode } from '../../../core/base/errors.ts'
import type { FloatEncoding } from '../../tsdb/chunks/join.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import type { MemoryBudget } from '../../../core/base/memory/memory-budget.ts'
import type { MetricFamily } from '../../../core/base/metrics.ts'
import type { HeadMemory } from '../../tsdb/head/head.ts'
import type { PoolSetup } from '../../../core/base/query-memory/pool.ts'
import type { BatchDeletion } from '../../../../protocols/bus/batch-parts.ts'
import type { Loss } from '../../../../protocols/bus/repair-messages.ts'
import type { InheritedState } from './inherited-state.ts'
import type { LedgerEntry } from './manifest-file.ts'

/** The worker that writes to foreign blocks, compacts and removes them. Other workers only read them. */
export const foreignBlocksWorker = 0

/**
 * Only `foreignBlocksWorker` may write tombstones to foreign blocks. Other workers apply a deletion to them in memory,
 * which a restart would undo. In a hive, they send this message, and the main thread passes it on to that worker.
 */
type ForeignDeletions = Readonly<{ kind: 'foreignDeletions'; deletions: readonly BatchDeletion[] }>

export type WorkerSetup = Readonly<{
  /** The worker's index, from 0. */
  worker: number
  dataDirectory: string
  /** Shards that the worker opens at its start. */
  shards: readonly number[]
  /** The number of shards before any split. */
  shardsTotal: number
  /** The identity of the node's hive. */
  hive?: string | undefined
  /**
   * A random text that goes into the names of new blocks, which otherwise are the same on every server. Set beside a
   * Thanos sidecar, which does not upload a block whose name its bucket already has.
   */
  salt?: string | undefined
  /**
   * Undefined without a file of retention rules. Otherwise says whether the rules' delay begins with this start, or
   * continues from an earlier run.
   */
  ruleDelay?: 'begins' | 'continues' | undefined
  samplesPerChunk: number
  /** The length of a window: the time range that is cut from the head as one block. */
  chunkRangeMs: number
  /** Whether full chunks are discarded. Set in agent mode, which only forwards samples. */
  forgetsChunks?: boolean
  /** Largest size of a file of chunks in a block. */
  blockSegmentBytesMax: number
  /** Chunk bytes of the head kept in memory. */
  residentBytesMax: number
  /** The budget of the whole process; default: no limit. */
  memory?: MemoryBudget
  /** The number of workers that share the budget; default: 1. */
  workers?: number
  /** Size of a segment of head chunks; default: a mebibyte. */
  headSegmentBytes?: number
  exemplarsMax: number
  snapshotEveryMs: number
  /** A shard may get an early snapshot once replaying its log would take longer than this, in µs. */
  snapshotTailUs: number
  /**
   * After this time without records or new series, a shard may get an early snapshot (see
   * ../worker/snapshot-schedule.ts).
   */
  snapshotQuietMs: number
  /** Long work pauses after this time for records and requests; 0: after every step. */
  sliceMs: number
  /** One Int32 per request slot, which is nonzero if that request is cancelled. */
  cancelFlags: SharedArrayBuffer
  /**
   * One Int32 per worker, which invalidates cached label responses. It changes when the worker's labels may have
   * changed, or when its head or blocks cover other times.
   */
  labelStamps: SharedArrayBuffer
  /** The memory that queries share; default: no limit. */
  queryPool?: PoolSetup
  /** If this worker replaces others: the part of their state that is not on disk. */
  inherited?: InheritedState | undefined
  blocks: BlockOptions
}>

export type BlockOptions = Readonly<{
  /** The general retention time; 0 for no limit. */
  retentionMs: number
  /** 0 for no limit. */
  retentionBytes: number
  /** Percentage of the disk, 0–100; replaces `retentionBytes` unless it is 0. */
  retentionPercentage: number
  /** The series that are kept beyond `retentionMs`. Default: none. */
  extension?: RetentionExtension | undefined
  /** The longest time range of a merged block. */
  maxBlockMs: number
  /** Whether blocks that overlap are merged. */
  mergeOverlapping: boolean
  /** A file that lists the uploaded blocks; compaction of the others waits. '' = none. */
  uploadsFile?: string
  /** Encoding of floats in new blocks; default: `xor`. */
  floatEncoding?: FloatEncoding
  /** Whether native histograms always use the encodings with start times. Default: only where start times are known. */
  histogramStarts?: boolean
  /** The retention times of the rules that keep samples for less than the general retention. Default: none. */
  ruleTimesMs?: readonly number[]
  /** The times before which retention rules remove samples. Default: null, which means that the rules do not act. */
  cutoffs?: Cutoffs | null
  /**
   * The foreign blocks that are not waiting for the delay of the rules. Only workers that read foreign blocks without
   * managing them need this. Default: none.
   */
  settledForeignBlocks?: readonly string[]
}>

/** What retention needs to know about a block. */
export type BlockSize = Readonly<{ meta: BlockMeta; sizeBytes: number }>
/**
 * `fromMs` is the start of the shard's oldest uncut window; Infinity if its head is empty. `newestMs` is the time of
 * its newest sample.
 */
export type HeadState = Readonly<{ shard: number; fromMs: number; newestMs: number }>
export type MaintainResponse = Readonly<{
  /** Whether blocks wait for the delay of retention rules. */
  hasArrivals: boolean
  heads: readonly HeadState[]
  blocks: readonly BlockSize[]
  headBytes: number
  series: number
  /** Stale series that can be written to separate blocks. */
  staleSeries: number
  /** Whether some shard will cut a block within about ten minutes. */
  cutIsNear: boolean
  /** Set while a merge of blocks waits for disk space: the reason. */
  diskWait?: string | undefined
}>

export type WorkerRecord = Readonly<{
  shard: number
  offset: number
  publisher: number
  sequence: number
  bytes: Uint8Array
}>

/**
 * Why a shard skips records. `damage`: they are lost or cannot be read. `partialReplica`: a partial replica begins
 * after them. `formerLog`: they are in a log before the current one, and the message `replaced` follows.
 */
export type SkipCause = 'damage' | 'partialReplica' | 'formerLog'

export type ToWorker =
  | Readonly<{ kind: 'records'; records: readonly WorkerRecord[] }>
  /** The shard skips the records up to and including `until`. */
  | Readonly<{ kind: 'skip'; shard: number; until: number; cause: SkipCause }>
  /** In a hive: the log no longer has the shard's next record, so the replica applies nothing until it is replaced. */
  | Readonly<{ kind: 'stalled'; shard: number }>
  /** The log has lost records that the shard has applied: new records get the offsets after `last`. */
  | Readonly<{ kind: 'regressed'; shard: number; last: number }>
  /** A new log has replaced the one before: it begins at offset `first`, after all records that the shard has now. */
  | Readonly<{ kind: 'replaced'; shard: number; first: number }>
  /** The log no longer has the records before `first`. */
  | Readonly<{ kind: 'trimmed'; shard: number; first: number }>
  /** The replay is over: all records that the log had at startup have been sent. */
  | Readonly<{ kind: 'caughtUp'; shard: number }>
  /**
   * `shards` limits the request to the series of these shards; null means all. `reservation` is the slot of
   * `queryPool` that the request's memory is charged to; 0 for none.
   */
  | Readonly<{
      kind: 'request'
      id: number
      /** The request's index in `WorkerSetup.cancelFlags`. */
      slot: number
      reservation: number
      op: string
      body: unknown
      shards: readonly number[] | null
    }>
  /** Opens one more shard from its directory. It gets at least the given modulus. */
  | Readonly<{ kind: 'adopt'; shard: number; modulus: number }>
  /**
   * Drops a shard and deletes its files. `keepsBlocks` spares the blocks, for a new replica that replaces this one and
   * can reuse them.
   */
  | Readonly<{ kind: 'abandon'; shard: number; keepsBlocks: boolean }>
  | ForeignDeletions

export type FromWorker =
  /** The shard's snapshot is loaded, and its log can be replayed. */
  | Readonly<{
      kind: 'opened'
      shard: number
      /** The offset of the snapshot's last record. The replay begins after it. */
      applied: number
      /** Identifies the log that the snapshot belongs to, by that log's first offset. */
      log: number
      modulus: number
      /** The highest epoch of the publishers in the snapshot. */
      publisher: number
      /** The estimated memory and the number of the worker's series, over all its shards. */
      headBytes: number
      series: number
    }>
  | Readonly<{ kind: 'abandoned'; shard: number }>
  /** All losses of the worker's shards, whenever they change. */
  | Readonly<{ kind: 'losses'; losses: readonly Loss[] }>
  | ForeignDeletions
  /** The acks of some records. */
  | Readonly<{
      kind: 'applied'
      /** Three numbers for each record: shard, offset and publisher. */
      offsets: Float64Array
      /**
       * Which samples of a record were rejected and why, encoded as in refusals.ts. The key is the index of the
       * record's first number in `offsets`. Null if nothing was rejected.
       */
      refusals: ReadonlyMap<number, Uint32Array> | null
      /**
       * For each record, whether all its samples were stored in order, so that remote write need not ask about them.
       */
      areStored?: readonly boolean[]
      headBytes?: number
      series?: number
      /** The size of the applied records, and how long the worker took to apply them. */
      recordBytes?: number
      applyingMs?: number
    }>
  /**
   * A snapshot with all records up to offset `applied` is durable: the log before `trimBefore` is not needed any more.
   */
  | Readonly<{ kind: 'snapshot'; shard: number; applied: number; trimBefore: number }>
  /** `workMs`: how long the worker has run the request, without its pauses. */
  | Readonly<{ kind: 'answer'; id: number; body: unknown; workMs: number }>
  | Readonly<{
      kind: 'failure'
      id: number
      workMs: number
      code: ErrorCode
      message: string
      detail: Readonly<Record<string, unknown>>
    }>
  | Readonly<{
      kind: 'log'
      level: 'debug' | 'info' | 'warn' | 'error'
      fields: Readonly<Record<string, unknown>>
      message: string
    }>

/** A worker's statistics for /metrics and /status. The main thread adds them up over all workers. */
export type WorkerStatus = Readonly<{
  series: number
  seriesCreated: number
  seriesRemoved: number
  staleSeries: number
  /** Number of series whose newest sample is a native histogram, and of the buckets in these samples. */
  histogramSeries: number
  histogramBuckets: number
  chunks: number
  chunksCreated: number
  chunksRemoved: number
  minTime: number
  maxTime: number
  /** Start of the oldest block; Infinity if there is none. */
  blocksFromMs: number
  /** Counts of samples by their outcome, indexed as in counts.ts. */
  totals: readonly number[]
  histogramsAppended: number
  /** For HA pairs: the samples that were dropped as duplicates, and how often a series switched between the servers. */
  replicaDuplicates: number
  replicaChanges: number
  headMemory: HeadMemory
  chunkBytes: number
  labelPairs: number
  exemplars: number
  exemplarSeries: number
  exemplarsAppended: number
  exemplarsOutOfOrder: number
  exemplarCapacity: number
  /** Time of the oldest exemplar; Infinity if there is none. */
  exemplarsFromMs: number
  /**
   * The samples that are in no block yet, so that uploads to a bucket do not miss them. Only for shards whose newest
   * sample is before the request's `idleBeforeMs`. Earlier releases do not send it.
   */
  uncut?: readonly UncutSamples[]
  /** The applied deletions, if the request has `withLedger`. Releases before 0.4 do not send it. */
  ledger?: readonly LedgerEntry[]
  /**
   * Set if the request's `since` names a shard and an offset in its log. No sample that the shard has received since
   * that offset is older than `oldestMs`. `ledger` is that shard's. Releases before 0.6 do not send it.
   */
  since?: Readonly<{ oldestMs: number; ledger: readonly LedgerEntry[] }>
  /** The offset of each shard's last applied record. */
  applied: readonly Readonly<{ shard: number; applied: number }>[]
  /** The number of damaged files that no other metric counts. */
  filesDamaged: number
  families: readonly MetricFamily[]
}>

/** The number of request slots in `WorkerSetup.cancelFlags`. */
export const cancelSlots = 1024

/** A closed range of time in which a head has samples. `key` changes when samples are added. */
export type UncutSamples = Readonly<{ key: string; startMs: number; endMs: number }>
