// The operations of storage workers, with the types of each one's request and answer, which are plain data. The handlers are in
// ../worker/requests.ts and in actors/query/worker-query.ts.
import type { Cancellation } from '../../../src/base/cancel.ts'
import type { Histogram } from '../../../src/model/histogram.ts'
import type { Labels } from '../../../src/model/labels.ts'
import type { ChunkData } from '../../../src/tsdb/chunks/encode.ts'
import type { Matcher } from '../../../src/model/matcher.ts'
import type { PackedLabels } from '../../../src/model/packed-labels.ts'
import type { CopiedFile, MapsIn } from '../../../protocols/bus/peer-message.ts'
import type { PackedLeafResult } from '../../../src/promql/engine.ts'
import type { LastSamples } from '../../../src/rules/querying.ts'
import type { WholeBlockPlan } from '../../../src/tsdb/compact/whole-blocks.ts'
import type { Exemplar } from '../../../src/tsdb/head/exemplars.ts'
import type { CardinalityRequest, HeadCardinality } from '../../../src/tsdb/head/cardinality.ts'
import type {
  LeavesRequest,
  QueryRequest,
  CostResponse,
  ProvideRequest,
  QueryResponse,
  StageResponse,
  VectorResponse,
} from '../../query/query-protocol.ts'
import type { Base } from '../../remote-write/announced.ts'
import type { Gaps } from './gaps.ts'
import type { BlockOptions, MaintainResponse, WorkerStatus } from './worker-protocol.ts'

export type SelectRequest = Readonly<{ matchers: readonly (readonly Matcher[])[]; startMs: number; endMs: number; limit: number }>
/** Label names, values of the label `name`, or label sets as a JSON array, at most `limit` of them. */
export type ListRequest = SelectRequest & Readonly<{ kind: 'labelNames' | 'labelValues' | 'series'; name: string }>
export type ListResponse = Readonly<{
  data: readonly Uint8Array[]
  truncated: boolean
  warnings: readonly string[]
  infos: readonly string[]
  /** For which other ranges the response holds; null: for none. */
  holds: Holds | null
}>
/** The response is the same for other ranges, startAfter < start ≤ startUntil and endFrom ≤ end < endBefore, while the worker's stamp is the same. */
export type Holds = Readonly<{ stamp: number; startAfter: number; startUntil: number; endFrom: number; endBefore: number }>
export type LatestResponse = Readonly<{
  labels: readonly Labels[]
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>
export type RangeRequest = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number }>
/** `samplesMax` 0 = no limit. */
export type SamplesRequest = RangeRequest & Readonly<{ samplesMax: number }>
export type SeriesColumns = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>
/** `bytesMax` 0 = no limit. */
export type ChunksRequest = RangeRequest & Readonly<{ bytesMax: number }>
export type SeriesChunks = Readonly<{ labels: Labels; chunks: readonly ChunkData[] }>
export type SeriesWithExemplars = Readonly<{ seriesLabels: Labels; exemplars: readonly Exemplar[] }>

export type RecordId = Readonly<{ publisher: number; sequence: number }>
export type HintedRecord = RecordId & Readonly<{ bytes: Uint8Array }>

export interface Operation<Q, A> {
  readonly name: string
  /** Never set: this field only carries the types. */
  readonly shape?: (request: Q) => A
}

/** All that have series: the storage workers of this node, or those of all nodes of a hive. */
export interface SeriesHolders {
  /**
   * Asks all workers or nodes. Each series is in only one of the responses. Series without a response are noted in `gaps`. Without `gaps`, or if there is no response
   * at all, throws PromhiveError UNAVAILABLE.
   */
  requestAll<Q, A>(operation: Operation<Q, A>, request: Q, signal?: Cancellation, gaps?: Gaps): Promise<A[]>
}

/** Does not compile if the request or the response has a Map, because both may travel to other nodes. */
function operation<Q, A>(name: [MapsIn<Q | A>] extends [never] ? string : never): Operation<Q, A> {
  return { name }
}

export const operations = {
  /** Evaluates a whole query, if one worker has all shards. */
  query: operation<QueryRequest, QueryResponse | VectorResponse | CostResponse>('query'),
  queryStart: operation<QueryRequest, StageResponse>('queryStart'),
  runLeaves: operation<LeavesRequest, readonly PackedLeafResult[]>('runLeaves'),
  queryProvide: operation<ProvideRequest, StageResponse>('queryProvide'),
  queryDrop: operation<Readonly<{ id: number }>, null>('queryDrop'),
  labelNames: operation<SelectRequest, readonly string[]>('labelNames'),
  labelValues: operation<SelectRequest & Readonly<{ name: string }>, readonly string[]>('labelValues'),
  series: operation<SelectRequest, PackedLabels>('series'),
  /** Returns label names, label values or series as JSON, if one worker has all shards. */
  listed: operation<ListRequest, ListResponse>('listed'),
  latest: operation<SelectRequest, LatestResponse>('latest'),
  lastFloats: operation<RangeRequest, LastSamples>('lastFloats'),
  samples: operation<SamplesRequest, readonly SeriesColumns[]>('samples'),
  chunks: operation<ChunksRequest, readonly SeriesChunks[]>('chunks'),
  exemplars: operation<SelectRequest, readonly SeriesWithExemplars[]>('exemplars'),
  status: operation<null, WorkerStatus>('status'),
  cardinality: operation<CardinalityRequest, HeadCardinality>('cardinality'),
  /** For shards whose replicas began in the middle of the log: time before which samples may be missing, ms. */
  lacking: operation<null, readonly (readonly [shard: number, untilMs: number])[]>('lacking'),
  /** meta.json of every block. */
  blocks: operation<null, readonly Readonly<Record<string, unknown>>[]>('blocks'),
  resizeExemplars: operation<Readonly<{ capacity: number }>, null>('resizeExemplars'),
  setBlockOptions: operation<BlockOptions, null>('setBlockOptions'),
  /** Creates hard links of the blocks, and writes the head as blocks unless it is skipped, in a separate directory. */
  snapshotTo: operation<Readonly<{ directory: string; skipHead: boolean }>, null>('snapshotTo'),
  /** Hard links to the files of a shard and its blocks in a directory, as a start after a crash would find them. */
  linkShard: operation<Readonly<{ shard: number; directory: string }>, readonly CopiedFile[]>('linkShard'),
  /** Shows records to queries before the log delivers them. False: there is no replica, or it lacks a record that `after` names, and nothing was done. */
  showEarly: operation<Readonly<{ shard: number; after: readonly RecordId[]; records: readonly HintedRecord[] }>, boolean>('showEarly'),
  /** Which series the refs of a shard's publishers stand for. */
  announced: operation<Readonly<{ shard: number }>, Base>('announced'),
  /** The time range of the samples after a record of a shard's log. */
  since: operation<Readonly<{ shard: number; offset: number }>, Readonly<{ fromMs: number; toMs: number }>>('since'),
  /** Writes a snapshot of the shard's current state, unless there is one; false if this fails. */
  save: operation<Readonly<{ shard: number }>, boolean>('save'),
  maintain: operation<null, MaintainResponse>('maintain'),
  /** Extra copies, one block a window, for tools that reject overlapping blocks. */
  writeWholeBlocks: operation<Readonly<{ directory: string; plan: WholeBlockPlan }>, null>('writeWholeBlocks'),
  /** Writes all samples that some shards have in the head to a directory, as one block for each shard, unless it exists. Returns the names of these blocks. */
  writeHeads: operation<Readonly<{ directory: string; shards: readonly number[] }>, readonly string[]>('writeHeads'),
  /**
   * For the bucket of a hive: writes the samples of the given shards in [startMs, endMs) as a block to a directory, including those that are not in blocks yet. Returns
   * the name of the block; null if there are no samples.
   */
  writeWindow: operation<Readonly<{ directory: string; startMs: number; endMs: number }>, string | null>('writeWindow'),
  dropBlocks: operation<Readonly<{ beyondTime: readonly string[]; beyondSize: readonly string[] }>, null>('dropBlocks'),
  cleanTombstones: operation<null, null>('cleanTombstones'),
} as const

/** Shards write their last snapshots, and the worker does nothing more. */
export const closeWorker = operation<null, null>('close')

export type Operations = typeof operations
export type RequestOf<O> = O extends Operation<infer Q, unknown> ? Q : never
export type ResponseOf<O> = O extends Operation<never, infer A> ? A : never
