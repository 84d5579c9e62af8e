// Messages between the main thread and a storage worker. The worker gets records in the order of the log, and sends responses and progress.
import type { ErrorCode } from '../../../src/base/errors.ts'
import type { FloatEncoding } from '../../../src/tsdb/chunks/join.ts'
import type { BlockMeta } from '../../../src/tsdb/block/meta.ts'
import type { MetricFamily } from '../../../src/base/metrics.ts'
import type { HeadMemory } from '../../../src/tsdb/head/head.ts'

export type WorkerSetup = Readonly<{
  worker: number
  dataDirectory: string
  /** Shards that the worker opens at its start. */
  shards: readonly number[]
  shardsTotal: number
  samplesPerChunk: number
  chunkRangeMs: number
  /** For agents, which only pass samples on. */
  forgetsChunks?: boolean
  /** Largest size of a file of chunks in a block. */
  blockSegmentBytesMax: number
  /** Chunk bytes of the head kept in memory. */
  residentBytesMax: number
  /** Size of a segment of head chunks; default: a mebibyte. */
  headSegmentBytes?: number
  exemplarsMax: number
  snapshotEveryMs: number
  /** If replaying a shard's log would take longer than this, in µs, the shard may get a snapshot before its scheduled time. */
  snapshotTailUs: number
  /** After this time without records, a shard gets this snapshot sooner. */
  snapshotQuietMs: number
  /** Long work pauses after this time for records and requests; 0: after every step. */
  sliceMs: number
  /** Int32 per slot: not 0 = the request with this slot is no longer wanted. */
  cancelFlags: SharedArrayBuffer
  /** Int32 per worker, which changes whenever the worker may have got or lost a label, or when its head or blocks cover other times. */
  labelStamps: SharedArrayBuffer
  blocks: BlockOptions
}>

export type BlockOptions = Readonly<{
  /** 0 = none. */
  retentionMs: number
  retentionBytes: number
  /** Percentage of the disk, 0–100; replaces `retentionBytes` unless it is 0. */
  retentionPercentage: number
  maxBlockMs: number
  /** Whether blocks that overlap are merged. */
  mergeOverlapping: boolean
  /** File that lists the blocks which were uploaded: the others are not compacted yet. '' = none. */
  uploadsFile?: string
  /** Encoding of floats in new blocks; default: `xor`. */
  floatEncoding?: FloatEncoding
  /** Blocks have native histograms in the encodings with start times. Default: only where start times are known. */
  histogramStarts?: boolean
}>

/** A block, as retention looks at it. */
export type BlockSize = Readonly<{ meta: BlockMeta; sizeBytes: number }>
/** `fromMs`: start of the oldest window that the shard has not cut yet; Infinity if it has no samples in the head. `newestMs`: time of its newest sample ever. */
export type HeadState = Readonly<{ shard: number; fromMs: number; newestMs: number }>
export type MaintainResponse = Readonly<{
  heads: readonly HeadState[]
  blocks: readonly BlockSize[]
  headBytes: number
  series: number
  /** Stale series that can be written to separate blocks. */
  staleSeries: number
  /** A window of a shard will have passed within the next minutes. */
  cutIsNear: boolean
}>

export type WorkerRecord = Readonly<{ shard: number; offset: number; publisher: number; sequence: number; bytes: Uint8Array }>

export type ToWorker =
  | Readonly<{ kind: 'records'; records: readonly WorkerRecord[] }>
  /** Records up to and including `until` are lost, because the log is damaged: the shard skips them. */
  | Readonly<{ kind: 'skip'; shard: number; until: number }>
  /** The log has lost records that the shard has applied: new records get the offsets after `last`. */
  | Readonly<{ kind: 'regressed'; shard: number; last: number }>
  /** A new log has replaced the one before: it begins at offset `first`, after all records that the shard has now. */
  | Readonly<{ kind: 'replaced'; shard: number; first: number }>
  /** Everything the log held at start has been sent. */
  | Readonly<{ kind: 'caughtUp'; shard: number }>
  /** `shards`: the request is only about their series; null: about all. */
  | Readonly<{ kind: 'request'; id: number; slot: number; op: string; body: unknown; shards: readonly number[] | null }>
  /** Opens one more shard from its directory. */
  | Readonly<{ kind: 'adopt'; shard: number }>
  /** Drops a shard with all its files. `keepsBlocks`: except its blocks, because a new replica replaces this one and has most of them, too. */
  | Readonly<{ kind: 'abandon'; shard: number; keepsBlocks: boolean }>

export type FromWorker =
  /** The shard's snapshot is loaded: its log, which begins at `log`, is to be replayed after `applied`. `publisher` is the newest epoch in the snapshot. */
  | Readonly<{ kind: 'opened'; shard: number; applied: number; log: number; publisher: number }>
  | Readonly<{ kind: 'abandoned'; shard: number }>
  /** `offsets`: shard, offset and publisher of each applied record, in turn. `refusals`: by index of the record in `offsets`. */
  | Readonly<{ kind: 'applied'; offsets: Float64Array; refusals: ReadonlyMap<number, Uint32Array> | null }>
  /** A snapshot with all records up to offset `applied` is durable: the log before `trimBefore` is not needed any more. */
  | Readonly<{ kind: 'snapshot'; shard: number; applied: number; trimBefore: number }>
  | Readonly<{ kind: 'answer'; id: number; body: unknown }>
  | Readonly<{ kind: 'failure'; id: number; code: ErrorCode; message: string; detail: Readonly<Record<string, unknown>> }>
  | Readonly<{ kind: 'log'; level: 'debug' | 'info' | 'warn' | 'error'; fields: Readonly<Record<string, unknown>>; message: string }>

/** Numbers of a worker that /metrics and /status show; sums over workers are made on the main thread. */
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
  totals: readonly number[]
  histogramsAppended: number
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
  applied: readonly Readonly<{ shard: number; applied: number }>[]
  /** The number of damaged files without a metric of their own. */
  filesDamaged: number
  families: readonly MetricFamily[]
}>

export const cancelSlots = 1024
