// The messages between the main thread (client.ts) and the history thread (worker.ts), which reads and writes the
// bucket.
//
// "The storage" is the local data. `missing` lists the samples that could not be read.
import type { HistoryOverview } from '../../../../protocols/http/history-responses.ts'
import type { Deletion } from '../../../../protocols/bus/history-messages.ts'
import type { ReadQuery } from '../../../../protocols/remote/read.ts'
import type { ErrorCode } from '../../../core/base/errors.ts'
import type { PoolSetup } from '../../../core/base/query-memory/pool.ts'
import type { ClosedRange } from '../../../core/base/time/closed-ranges.ts'
import type { HistoryOptions } from '../history.ts'
import type { HistoryStatus } from '../status.ts'
import type { ClaimOptions } from '../identity/claimant.ts'
import type { CollectedWindow } from '../window.ts'
import type { LabelRequest, LabelResponse, MissingPart, ReadScope } from '../query-access.ts'
import type { HistoryIdentity } from '../sources.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import type { PackedLabels } from '../../../core/model/packed-labels.ts'
import type { Leaf } from '../../../promql/engine.ts'
import type { LeafOverlay, LeavesRequest } from '../../shards/shared/query-protocol.ts'
import type { RangeRequest, SeriesChunks, SeriesColumns } from '../../shards/shared/operations.ts'
import type { Resolution } from './leaf-selector.ts'
import type { CheckRequest, CheckResult } from '../blocks/check.ts'
import type { Comparison } from '../coverage.ts'
import type { BucketExtraction } from '../extract.ts'

export type HistorySetup = Readonly<{
  options: HistoryOptions
  /** For the claim: the object in the bucket by which this server holds its external labels. */
  claim: ClaimOptions
  /**
   * The text of --objstore.config, or '' if `configFile` is used. That file is read again when the bucket rejects the
   * credentials.
   */
  config: string
  configFile: string
  userAgent: string
  /** The storage's deletions of series, which reads apply from the start. The call `hide` updates them. */
  deletions?: readonly Deletion[]
  /** The memory of all queries. */
  queryPool: PoolSetup
}>

export type HistoryLeaf = Readonly<{
  leaf: Leaf
  /** Whether the storage has not run the leaf, because all its steps need the bucket. */
  isSkippedLocally: boolean
  /** 1 for each step at which the storage may lack samples that a partner has; null if this was not checked. */
  incomplete: Uint8Array | null
}>

/** For which times the bucket is read, and to which query the memory is charged. */
export type QueryScope = ReadScope &
  Readonly<{
    /** The request's slot in the pool of query memory, or `noReservation`. */
    reservation: number
  }>
export const noReservation = 0

export type HistoryLeavesRequest = QueryScope &
  Readonly<{
    leaves: readonly HistoryLeaf[]
    resolution: Resolution
    /** Up to this many raw samples are read even if `resolution` allows downsampled points. */
    rawSamplesMax: number
    limits: LeavesRequest['request']
  }>

/** A leaf's results from the bucket, the steps at which they replace those of the storage, and causes for warnings. */
export type LeafResponse = LeafOverlay &
  Readonly<{
    missing: readonly MissingPart[]
    /** Times that are left out, because they exist only in a coarser resolution than the client allows. */
    tooCoarse: readonly ClosedRange[]
    /** Times for which downsampled points were read. `exceedsRawLimit`: the cause was `rawSamplesMax`. */
    downsampled: readonly (ClosedRange & Readonly<{ exceedsRawLimit: boolean }>)[]
  }>

/** Selects the series that match any of the lists of matchers. */
export type SeriesRequest = ClosedRange & Readonly<{ matchers: readonly (readonly Matcher[])[] }>
export type SeriesResponse = Readonly<{ series: PackedLabels; missing: readonly MissingPart[] }>

/** Reads the samples of this server's series, for remote read. */
export type RawRequest = QueryScope & ReadQuery
export type RawResponse<Series> = Readonly<{
  series: readonly Series[]
  missing: readonly MissingPart[]
  /** Times whose downsampled points are of no use to the client. If there are any, nothing is read. */
  tooCoarse: readonly ClosedRange[]
}>

/**
 * What the history thread requests from the main thread while it runs leaves. A series may be in a response more than
 * once.
 */
export interface LocalStorage {
  series(request: SeriesRequest): Promise<readonly PackedLabels[]>
  samples(request: RangeRequest): Promise<readonly SeriesColumns[]>
}

type Call<Request, Response> = Readonly<{ request: Request; response: Response }>

/** The calls that the history thread serves. Null stands for no argument, or no result. */
type HistoryCalls = Readonly<{
  /**
   * Lists the bucket, and checks the claim on the external labels for the first time. Fails if the bucket can't be
   * used.
   */
  list: Call<null, null>
  leaves: Call<HistoryLeavesRequest, readonly LeafResponse[]>
  series: Call<QueryScope & SeriesRequest, SeriesResponse>
  /** Lists label names, or the values of one label. */
  labelTexts: Call<QueryScope & LabelRequest, LabelResponse>
  samples: Call<RawRequest & Readonly<{ samplesMax: number; asRuns?: boolean }>, RawResponse<SeriesColumns>>
  chunks: Call<RawRequest & Readonly<{ bytesMax: number }>, RawResponse<SeriesChunks>>
  /** Sets new external labels. */
  identify: Call<HistoryIdentity, null>
  /** Uploads the blocks that are queued for upload. */
  upload: Call<null, null>
  /** Uploads what the bucket lacks of a window: the time range of one block. */
  ship: Call<CollectedWindow, Comparison>
  /** Marks the damaged block with this ULID for deletion, after its samples were all uploaded again. */
  discard: Call<string, null>
  /** Downloads a block and compares its checksums. */
  check: Call<CheckRequest, CheckResult>
  /** Writes a shard's samples from the bucket as a local block, for a repair. */
  extract: Call<BucketExtraction, null>
  /** Sets the storage's deletions, which reads apply from then on. */
  hide: Call<readonly Deletion[], null>
  /** Writes the storage's deletions to the bucket. */
  uploadDeletions: Call<null, null>
  /** The storage's deletions that were not made for this bucket, but may match samples in it. */
  earlierDeletions: Call<null, readonly Deletion[]>
  /** In a hive: removes the queued blocks, because uploading is now assigned to another node. */
  drop: Call<null, null>
  /** Merges blocks in the bucket, if this is enabled. Returns whether there may be more to do at once. */
  compact: Call<null, boolean>
  /** Frees the disk space of fetched data that no query uses. */
  emptyCache: Call<null, null>
  status: Call<null, HistoryStatus>
  overview: Call<null, Omit<HistoryOverview, 'waiting'>>
  close: Call<null, null>
}>
export type HistoryCall = keyof HistoryCalls
export type CallRequest<Name extends HistoryCall> = HistoryCalls[Name]['request']
export type CallResponse<Name extends HistoryCall> = HistoryCalls[Name]['response']

export type Reply =
  | Readonly<{ kind: 'answer'; id: number; body: unknown }>
  | Readonly<{
      kind: 'failure'
      id: number
      code: ErrorCode
      message: string
      detail: Readonly<Record<string, unknown>>
    }>

/** The messages to the history thread. A `Reply` answers one of its `local` requests. */
export type ToHistory =
  | Readonly<{ kind: 'call'; id: number; name: HistoryCall; body: unknown }>
  | Readonly<{ kind: 'cancel'; id: number }>
  | Reply

export type FromHistory =
  | Reply
  /** A request to the storage, on behalf of the call with the id `call`. */
  | Readonly<{ kind: 'local'; id: number; call: number; name: keyof LocalStorage; body: unknown }>
  /** Sent after each listing, so that queries need not request the status. */
  | Readonly<{ kind: 'status'; status: HistoryStatus }>
  | Readonly<{
      kind: 'log'
      level: 'debug' | 'info' | 'warn' | 'error'
      fields: Readonly<Record<string, unknown>>
      message: string
    }>
