// The operations that storage workers serve, with their request and response types. These are plain data, because they
// cross threads and nodes. The handlers are in actors/storage-shard/requests.ts and src/storage/query/worker-query.ts.
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Result } from '../../../core/base/result.ts'
import type { Histogram } from '../../../core/model/histogram.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { ChunkData } from '../../tsdb/chunks/encode.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { SeriesLimits } from '../../../core/model/series-limits.ts'
import type { PackedLabels } from '../../../core/model/packed-labels.ts'
import type { CopiedFile, MapsIn } from '../../../../protocols/bus/peer-message.ts'
import type { ReplicaSize } from '../../../../protocols/bus/heartbeat.ts'
import type { HiddenAppends, ShardProgress } from '../../../../protocols/bus/append-report.ts'
import type { Base } from '../../../../protocols/bus/peer-responses.ts'
import type { FederationFormat, FederationPart } from '../../../../protocols/exposition/federation.ts'
import type { LastSamples } from '../../../alerting/rules/querying.ts'
import type { WholeBlockPlan } from '../../tsdb/compact/whole-blocks.ts'
import type { Exemplar } from '../../tsdb/head/exemplars.ts'
import type { CardinalityRequest, HeadCardinality } from '../../tsdb/head/cardinality.ts'
import type {
  LeavesRequest,
  LeavesResponse,
  QueryRequest,
  FinalResponse,
  ProvideRequest,
  ResponsePiece,
  StageResponse,
} from './query-protocol.ts'
import type { Announcement, BlockArrival } from './manifest-file.ts'
import type { Rewrite, RewriteHold, RewriteState } from './rewrites.ts'
import type { DecisionRange } from './decisions.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'
import type { InheritedState } from './inherited-state.ts'
import type { Gaps } from './gaps.ts'
import type { BlockOptions, MaintainResponse, WorkerStatus } from './worker-protocol.ts'
import type { AcknowledgedWrites, Visibility } from './isolation.ts'

/** Selects the series in a time range that match at least one of the selectors in `matchers`. */
export type SelectRequest = Readonly<{
  matchers: readonly (readonly Matcher[])[]
  startMs: number
  endMs: number
  /** The most results to return; 0 for no limit. */
  limit: number
  /**
   * Set when the server checks the selectors of its own rules. The worker may then return whichever series it finds
   * first, and does not record their metrics as queried. Releases before 0.5 ignore it.
   */
  isCheck?: boolean
}>
/** Label names, values of the label `name`, or label sets as a JSON array, at most `limit` of them. */
export type ListRequest = SelectRequest & Readonly<{ kind: 'labelNames' | 'labelValues' | 'series'; name: string }>
export type ListResponse = Readonly<{
  data: readonly Uint8Array[]
  truncated: boolean
  warnings: readonly string[]
  infos: readonly string[]
  /** The other time ranges for which the response is valid, so that it can be cached; null if there are none. */
  holds: Holds | null
}>
/**
 * A response is valid for every range with startAfter < start ≤ startUntil and endFrom ≤ end < endBefore, while the
 * worker's label stamp, a version number of its labels, equals `stamp`.
 */
export type Holds = Readonly<{
  stamp: number
  startAfter: number
  startUntil: number
  endFrom: number
  endBefore: number
}>
/** One sample for each series, in parallel columns. */
export type LatestResponse = Readonly<{
  labels: readonly Labels[]
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>
export type FederationRequest = SelectRequest & Readonly<{ format: FederationFormat }>
export type RangeRequest = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number }>
/** `mayPack` allows the response in the form of packed-reads.ts. */
type Packable = Readonly<{ mayPack?: boolean }>
/** The request fails with TOO_LARGE if more than `samplesMax` samples match. Infinity means no limit. */
export type SamplesRequest = RangeRequest &
  Packable &
  Readonly<{
    samplesMax: number
    /** Set when the server reads for itself, such as to rebuild a log. The metrics then do not count as used. */
    isInternal?: boolean
    /** Allows runs in place of samples (series-runs.ts). `samplesMax` then counts runs. */
    asRuns?: boolean
  }>
export type SeriesColumns = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
  /** Undefined if no start time is known. */
  startTimes?: Float64Array
  /** Set if each sample is the first of a run. */
  runs?: Readonly<{ lastTimes: Float64Array; counts: Float64Array }>
}>
/** `bytesMax` 0 = no limit. */
export type ChunksRequest = RangeRequest & Packable & Readonly<{ bytesMax: number }>
export type SeriesChunks = Readonly<{ labels: Labels; chunks: readonly ChunkData[] }>
export type SeriesWithExemplars = Readonly<{ seriesLabels: Labels; exemplars: readonly Exemplar[] }>

/** `lastMs` has the wall time of each metric's last read; 0 if none is known. Reads before `sinceMs` may be unknown. */
export type QueriedResponse = Readonly<{ sinceMs: number; lastMs: readonly number[] }>

/** How much of the series limits is used. */
export type LimitUsage = Readonly<{
  shards: number
  /** The number of series in the head. */
  series: number
  /** How many of these series have ended, and could be removed to make room for new ones. */
  ended: number
  /** The memory of the head. */
  bytes: number
  /** The series that count for the total limit, if there is one. */
  active: number
  /** The usage of the limits per label, where `by` is the label's name. */
  groups: readonly Readonly<{ by: string; value: string; used: number; limit: number }>[]
}>

export type RecordId = Readonly<{ publisher: number; sequence: number }>
/** A record with its id. As a hint, its writer sends it directly to a replica while the log is down. */
export type IdentifiedRecord = RecordId & Readonly<{ bytes: Uint8Array }>

/** An operation with the request type `Q` and the response type `A`. */
export interface Operation<Q, A> {
  readonly name: string
  /** Never set: this field only carries the types. */
  readonly shape?: (request: Q) => A
}

/**
 * A read of this node's replicas. `verify` must be called after the read, and throws UNAVAILABLE if the replicas have
 * changed meanwhile.
 */
export type LocalRead = Readonly<{ shards: readonly number[]; verify(): Promise<void> }>

/** Everything that stores series: the storage workers of this node, or those of all nodes of a hive. */
export interface SeriesHolders {
  /**
   * Sends a request to all workers or nodes. Each series is in only one of the responses. Shards that cannot be read
   * are noted in `gaps`. If `gaps` is not given, or if nobody responds, such a failure throws UNAVAILABLE.
   */
  requestAll<Q, A>(
    operation: Operation<Q, A>,
    request: Q,
    signal?: Cancellation,
    gaps?: Gaps,
    acknowledged?: AcknowledgedWrites,
  ): Promise<A[]>
  /** In a hive: whether this node has an in-sync replica of every shard. */
  holdsAll?(): boolean
  /**
   * In a hive: waits until this node can serve a query from its own replicas alone. Resolves with null if it cannot be
   * sure of that.
   */
  prepareLocal?(visibility: Visibility): Promise<LocalRead | null>
  /**
   * In a hive: this node's part of a read index, the offsets that replicas must have applied before they serve a query.
   * Null if it cannot be given now.
   */
  progress?(): ShardProgress | null
  /** In a hive: whether this node has so many spooled records that replicas may lack them for long. */
  hasBacklog?(): boolean
  /** In a hive: notes that another node has such a backlog. */
  noteBacklog?(): void
  /** In a hive: requests another node's unfinished appends without NATS. Throws UNAVAILABLE. */
  appendsOf?(node: number, timeoutMs: number): Promise<HiddenAppends>
}

/**
 * Declares an operation. If its request or response contains a Map, which cannot travel to other nodes, the type of
 * `name` becomes `never`, so that the declaration does not compile.
 */
export function operation<Q, A>(name: [MapsIn<Q | A>] extends [never] ? string : never): Operation<Q, A> {
  return { name }
}

export type ArrivalsResponse = Readonly<{
  waiting: readonly Pick<BlockArrival, 'startMs' | 'endMs' | 'announced'>[]
  /** The foreign blocks that the worker manages and that are not waiting for the delay of retention rules. */
  settledForeignBlocks: readonly string[]
}>

export const operations = {
  /** Evaluates a whole query, if one worker has all shards. */
  query: operation<QueryRequest, FinalResponse>('query'),
  /** Plans a query on its coordinating worker, and returns the first leaves: the parts that read samples. */
  queryStart: operation<QueryRequest, StageResponse>('queryStart'),
  runLeaves: operation<LeavesRequest, LeavesResponse>('runLeaves'),
  /** Gives the coordinator the results of `runLeaves`. Returns the next leaves, or the final result. */
  queryProvide: operation<ProvideRequest, StageResponse>('queryProvide'),
  /** Writes the next piece of a streamed response. `id` is the slot of the query's reservation. */
  queryMore: operation<Readonly<{ id: number }>, ResponsePiece>('queryMore'),
  /** Frees an unfinished query, or the unsent rest of a streamed response. */
  queryDrop: operation<Readonly<{ id: number }>, null>('queryDrop'),

  labelNames: operation<SelectRequest, readonly string[]>('labelNames'),
  labelValues: operation<SelectRequest & Readonly<{ name: string }>, readonly string[]>('labelValues'),
  series: operation<SelectRequest, PackedLabels>('series'),
  /** Returns label names, label values or series as JSON, if one worker has all shards. */
  listed: operation<ListRequest, ListResponse>('listed'),
  /** The newest sample of each series in the range, unless the series has ended. */
  latest: operation<SelectRequest, LatestResponse>('latest'),
  /** The samples of `latest`, written for /federate. */
  federate: operation<FederationRequest, FederationPart>('federate'),
  /** The newest float of each series in the range, even if it is a staleness marker. */
  lastFloats: operation<RangeRequest, LastSamples>('lastFloats'),
  samples: operation<SamplesRequest, readonly SeriesColumns[]>('samples'),
  /** Like `samples`, in the form of packed-samples.ts. */
  packedSamples: operation<SamplesRequest, readonly Uint8Array[]>('packedSamples'),
  chunks: operation<ChunksRequest, readonly SeriesChunks[]>('chunks'),
  exemplars: operation<SelectRequest & Packable, readonly SeriesWithExemplars[]>('exemplars'),

  /**
   * The worker's statistics. The request's fields ask for optional parts of `WorkerStatus`, which explains them. A
   * shard is idle if its newest sample is before `idleBeforeMs`.
   */
  status: operation<
    Readonly<{
      idleBeforeMs?: number
      withLedger?: boolean
      since?: Readonly<{ shard: number; offset: number }>
    }> | null,
    WorkerStatus
  >('status'),
  cardinality: operation<CardinalityRequest, HeadCardinality>('cardinality'),
  /**
   * Like `cardinality`, with a scope. It has its own name so that older versions fail the request instead of ignoring
   * the scope.
   */
  scopedCardinality: operation<CardinalityRequest, HeadCardinality>('scopedCardinality'),
  /** When the metrics with these names were last read. */
  queriedMetrics: operation<readonly string[], QueriedResponse>('queriedMetrics'),
  /** The number of a shard's series that count for the series limits; 0 if it is not on this node. */
  activeSeries: operation<Readonly<{ shard: number }>, number>('activeSeries'),
  limitUsage: operation<SeriesLimits, LimitUsage>('limitUsage'),
  /**
   * For each replica that has skipped records of the log: the time in ms before which samples may be missing, and
   * whether it has the samples from before these records.
   */
  lacking: operation<null, readonly (readonly [shard: number, untilMs: number, hasHistory?: boolean])[]>('lacking'),
  /** meta.json of every block. */
  blocks: operation<null, readonly Readonly<Record<string, unknown>>[]>('blocks'),
  resizeExemplars: operation<Readonly<{ capacity: number }>, null>('resizeExemplars'),
  setBlockOptions: operation<BlockOptions, null>('setBlockOptions'),
  /**
   * Makes a TSDB snapshot in a directory: hard-links the blocks, and writes the head as a block unless `skipHead` is
   * set.
   */
  snapshotTo: operation<Readonly<{ directory: string; skipHead: boolean }>, null>('snapshotTo'),
  /** Hard-links a shard's files and blocks into a directory, in the state that a restart after a crash would find. */
  linkShard: operation<Readonly<{ shard: number; directory: string }>, readonly CopiedFile[]>('linkShard'),
  /**
   * Makes records visible to queries before the log delivers them (see `IdentifiedRecord`). Returns false, and does
   * nothing, if the worker does not have the shard or lacks a record listed in `after`.
   */
  addHints: operation<
    Readonly<{ shard: number; after: readonly RecordId[]; records: readonly IdentifiedRecord[] }>,
    boolean
  >('addHints'),
  /**
   * Writes the samples of those records that the local replica lacks as a block to a directory. The shard need not be
   * on this node. With `ignoresReplica`, it writes all of them, including those that the replica refuses.
   */
  sealRecords: operation<
    Readonly<{ shard: number; records: readonly IdentifiedRecord[]; directory: string; ignoresReplica?: boolean }>,
    null
  >('sealRecords'),
  /** Which series the refs of a shard's publishers stand for. */
  announced: operation<Readonly<{ shard: number }>, Base>('announced'),
  /** What a shard did with the entries of its records from an offset on; null if it has not applied that record yet. */
  decisions: operation<Readonly<{ shard: number; from: number }>, DecisionRange | null>('decisions'),
  /** The time range of the samples that a shard received after the given offset. */
  since: operation<Readonly<{ shard: number; offset: number }>, Readonly<{ fromMs: number; toMs: number }>>('since'),
  /** Writes a snapshot of the shard's current state, unless there is one; false if this fails. */
  save: operation<Readonly<{ shard: number }>, boolean>('save'),
  /**
   * Splits a shard: it keeps the series whose hash equals its number modulo `modulus`. First creates the files of the
   * new shard `child`, unless that is null, and returns whether it has. If it fails, the shard has not split.
   */
  split: operation<Readonly<{ shard: number; modulus: number; child: number | null }>, boolean>('split'),
  /** Like `save`, but first finishes the cuts that would prevent a snapshot. */
  saveSplit: operation<Readonly<{ shard: number }>, boolean>('saveSplit'),
  /**
   * If the worker's only shard takes more than `bytesMax`, moves its ended series to blocks. If that is not enough and
   * no writer is left (`isAlone`), moves all series. Returns the number of moved series, and the memory of the rest.
   */
  shrinkHead: operation<
    Readonly<{ shard: number; bytesMax: number; isAlone: boolean }>,
    Readonly<{ series: number; bytes: number }>
  >('shrinkHead'),
  /**
   * Periodic upkeep: reloads blocks, retries tombstones and starts compaction. Returns what retention and uploads need
   * to know.
   */
  maintain: operation<null, MaintainResponse>('maintain'),
  /** Why a block cannot be rewritten now; null if it can, or if the worker does not manage it. */
  rewriteHold: operation<Rewrite, RewriteHold | null>('rewriteHold'),
  /** Begins to rewrite a block, if the worker manages it. */
  startRewrite: operation<Rewrite, null>('startRewrite'),
  /** Begins to look for samples before the cutoffs of retention rules. */
  startExpiryCheck: operation<null, null>('startExpiryCheck'),
  /** The state of the last `startRewrite` or `startExpiryCheck`. */
  rewriteState: operation<null, RewriteState>('rewriteState'),
  /** The worker's blocks that may have samples before the cutoffs of retention rules. */
  expiringBlocks: operation<null, readonly BlockMeta[]>('expiringBlocks'),
  /** Deletes a block if all its samples are before these cutoffs. Returns whether it was deleted. */
  dropExpiredBlock: operation<Readonly<{ ulid: string; isForced?: boolean }>, boolean>('dropExpiredBlock'),
  /** Advances the delay of the blocks that have arrived from elsewhere, and reports them. With null, only reports. */
  countArrivals: operation<Announcement | null, ArrivalsResponse>('countArrivals'),
  /** The disk space of each of the worker's shards. */
  replicaSizes: operation<null, readonly ReplicaSize[]>('replicaSizes'),
  /** Writes extra copies of the blocks, merged into one per window, for tools that reject overlapping blocks. */
  writeWholeBlocks: operation<Readonly<{ directory: string; plan: WholeBlockPlan }>, null>('writeWholeBlocks'),
  /**
   * Writes the head of each given shard as a block to a directory, unless that block exists. Returns the names of the
   * blocks.
   */
  writeHeads: operation<Readonly<{ directory: string; shards: readonly number[] }>, readonly string[]>('writeHeads'),
  /**
   * For a hive's upload: writes the samples of the given shards in [startMs, endMs), from both head and blocks, as one
   * block to a directory. Returns the name of the block; null if there are no samples.
   */
  writeWindow: operation<Readonly<{ directory: string; startMs: number; endMs: number }>, string | null>('writeWindow'),
  /** Deletes the blocks with these ULIDs, which exceed the retention time or size. */
  dropBlocks: operation<Readonly<{ beyondTime: readonly string[]; beyondSize: readonly string[] }>, null>('dropBlocks'),
  /**
   * Adds tombstones to a foreign block. The directory `from` has the tombstones of another node's copy of the block.
   */
  mergeTombstones: operation<Readonly<{ ulid: string; from: string }>, null>('mergeTombstones'),
  cleanTombstones: operation<null, null>('cleanTombstones'),
} as const

/** Makes the worker stop working, after a last snapshot of each shard unless `isSaved` is set. */
export const closeWorker = operation<Readonly<{ isSaved: boolean }>, null>('close')

export type HandedOver = InheritedState & Readonly<{ status: WorkerStatus }>
/**
 * Saves all shards for other workers, or returns why that cannot be done now. `isTrial` only checks for such a reason.
 */
export const handOver = operation<Readonly<{ isTrial: boolean }>, Result<HandedOver>>('handOver')

export type Operations = typeof operations
export type RequestOf<O> = O extends Operation<infer Q, unknown> ? Q : never
export type ResponseOf<O> = O extends Operation<never, infer A> ? A : never
