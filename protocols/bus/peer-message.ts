// The HTTP requests that nodes of a hive send each other. They carry what is too large for NATS or is needed while NATS
// is down, such as parts of queries and the files of replicas. Requests and responses are msgpack, with columns in
// binary. Nodes of different versions work together, so the names of kinds and fields must not change.
// peer-responses.ts has the response to each kind.
import type { UnstoredRequest } from './unstored-samples.ts'
import {
  messageOf,
  PromhiveError,
  queryFailureDetail,
  type ErrorCode,
  type QueryFailure,
} from '../../src/core/base/errors.ts'
import type { NodeId, Offset, ShardId } from '../../src/core/model/ids.ts'
import type { StatePart } from '../alertmanager/cluster.ts'
import { msgpackCodec } from '../msgpack.ts'
import type { Loss, RepairRequest, TimeSpan } from './repair-messages.ts'
import type { VerificationAction } from '../http/verification-responses.ts'
import type { HiddenAppends, SpooledId } from './append-report.ts'
import type { BatchDeletion, DeletionRequest } from './batch-parts.ts'
import type { ForwardedDeltas } from './forwarded-deltas.ts'
import type { ForwardedWrite } from './sender-claims.ts'

/** Relative to the node's route prefix. */
export const peerPath = '/promhive/peer'
export const peerSecretHeader = 'x-promhive-secret'
/** Proves the passwords of --cluster.password-file. Releases up to 0.11 ignore it. */
export const peerPasswordsHeader = 'x-promhive-passwords'

/** Which shards a node must read, and what its replicas must ensure before they respond. */
export type ReadOptions = Readonly<{
  shards: readonly ShardId[]
  /**
   * The number of shards in the caller's table, which determines the series of each. Missing if the hive has never
   * split.
   */
  total?: number | undefined
  /** For each of `shards`, the offset that the replica must have applied before it responds. */
  offsets: readonly Offset[]
  /** The node must first fetch the end of each log from NATS, because it may lack acknowledged records. */
  isLookedUp: boolean
  /** Set if `offsets` cover all acknowledged records, so that any replica that has applied them may respond. */
  isIndexed?: boolean
  /** This is the last attempt: the node waits longer, and responds even if it is partitioned from NATS. */
  isLastAttempt: boolean
  /** A partial replica may respond, because no in-sync replica does. */
  isPartial?: boolean
  /** Any replica on the node's disk responds at once with what it has. Releases up to 0.7 ignore this. */
  isStale?: boolean
  /** The replicas may respond in spite of these losses, because the caller warns of them. */
  accepted?: readonly Loss[]
  /** The replicas must have these records, from the log or as hints. Releases up to 0.8 ignore this. */
  required?: readonly SpooledId[]
}>

/**
 * Runs a storage operation, such as part of a query, on some shards. src/storage/shards/shared/operations.ts declares
 * the operations.
 */
export type OperationRequest = Omit<ReadOptions, 'isLastAttempt'> &
  Readonly<{
    kind: 'ask'
    operation: string
    /**
     * The unfinished appends that the operation must not see (its isolation), with sequences only for `shards`.
     * Releases up to 0.5 do not know this field.
     */
    shardIsolation?: readonly HiddenAppends[]
    /** The operation's arguments. */
    question: unknown
    /** The name of `isLastAttempt` on the wire. */
    isPatient: boolean
    /**
     * The query that this operation belongs to: whether a rule runs it, and when it arrived. Decides who gets memory
     * first.
     */
    query?: Readonly<{ isOfRule: boolean; arrivedMs: number }>
    /**
     * Asks the node to append one number to the list of its workers' responses: for how many ms they have run the
     * operation. Releases before 0.10 append none, so this is only for operations that never respond with a number.
     */
    reportsWork?: boolean
  }>

/**
 * Kinds and fields keep the names that released versions send. `ask` runs an operation, whose request is `question`;
 * `look` polls the node's view; `early` carries hinted records; `copy` starts a transfer of files, and the field `copy`
 * is the id of that transfer.
 */
export type PeerRequest =
  | OperationRequest
  | HintRequest
  | GossipRequest
  /** Like `GossipRequest`, for all kinds in cluster/shared-state/registry.ts, and for incidents. */
  | (Omit<GossipRequest, 'kind'> & Readonly<{ kind: 'rules' }>)
  | (Omit<GossipRequest, 'kind'> & Readonly<{ kind: 'incidents' }>)
  | RepairRequest
  | PushgatewayRequest
  | ForwardedWrite
  | ForwardedDeltas
  | UnstoredRequest
  /** An admin command for the whole hive, which each node runs on its own data. */
  | AdminOrder
  /**
   * Starts the transfer of a shard's files. They stay unchanged for `read` requests until `release`. Only release 0.11
   * reads `withManifest`.
   */
  | Readonly<{ kind: 'copy'; shard: ShardId; withManifest?: boolean }>
  | WindowRequest
  | Readonly<{ kind: 'read'; copy: string; name: string; position: number; bytesMax: number }>
  | Readonly<{ kind: 'release'; copy: string }>
  /**
   * Requests the mapping from series refs to labels at an offset below `before`, so that remote write can resume there.
   */
  | Readonly<{ kind: 'base'; shard: ShardId; before: Offset }>
  /** Requests the node's last known remote-write progress for a shard, after NATS has lost it. */
  | Readonly<{ kind: 'sent'; shard: ShardId }>
  /** Checks that a node is reachable. The response is its uptime in milliseconds, which reveals a restart. */
  | Readonly<{ kind: 'ping' }>
  /** Makes the receiver ping `node`, which has just started. */
  | Readonly<{ kind: 'reach'; node: NodeId }>
  /** Requests the node's unfinished appends, if NATS does not deliver them. */
  | Readonly<{ kind: 'appends' }>
  /**
   * Requests the node's `PeerView` of some shards. It replaces information from NATS when that is unavailable or lost.
   */
  | Readonly<{ kind: 'look'; shards: readonly ShardId[]; revision: number }>

/** The state of the hive as one node sees it. Lists follow the order of the requested shards. */
export type PeerView = Readonly<{
  /** Whether the node is partitioned from the NATS servers. */
  isCutOff: boolean
  /** Set if the node has no disk space for samples. */
  isFull?: true
  /** The highest offset that a query may already have seen. */
  ends: readonly Offset[]
  /** The position of the node's replica: the first offset of its log and its last offset. Null if it has no replica. */
  places: readonly (Readonly<{ log: Offset; offset: Offset }> | null)[]
  /** The offset of the node's newest own record that is applied, and that it can no longer resend; 0 if none. */
  applied: readonly Offset[]
  /**
   * The offset of the newest record that the node wrote and a replica has acked. If the log is lost, the node resends
   * the records after `applied`.
   */
  acked: readonly Offset[]
  /** Whether NATS has just confirmed the end of the log. */
  isSure: readonly boolean[]
  /** Whether NATS has lost the log, and the node has yet to determine where its replica continues. */
  isLost: readonly boolean[]
  /** Whether the node has crashed and not reached NATS since, so that it may not know its own last records. */
  isForgotten: readonly boolean[]
  /** The wall time up to which the replica has all records; 0 if unknown. */
  completeMs: readonly number[]
  /**
   * For each shard, the newest spooled record that was acknowledged to a client, but that no replica has acked yet.
   * Shards without such a record have no entry.
   */
  kept: readonly SpooledId[]
  /** The members that the node is in contact with. Set only if its NATS servers lack the hive's table. */
  here?: readonly NodeId[]
  /** The newest table that the node knows; null if it is not newer than the requesting node's. */
  table: Uint8Array | null
}>

/**
 * How much of its state a peer is asked for. `recent` leaves out the entries that have not changed for some minutes.
 */
export type GossipPull = 'none' | 'recent' | 'all'
/** Passes changes of shared state between nodes (cluster/shared-state/). */
export type GossipRequest = Readonly<{
  kind: 'gossip'
  from: NodeId
  name: string
  parts: readonly StatePart[]
  pull: GossipPull
}>
export type GossipResponse = Readonly<{
  /** The responding peer's name; '' if the node lacks this kind of state. */
  name: string
  parts: readonly StatePart[]
  /**
   * Set if the responder's table says that the requesting node has left the hive: the revision of that table. Older
   * releases do not send it.
   */
  leftInRevision?: number
}>

export type { SpooledId }

/**
 * Passes spooled records to replicas as hints, so that queries see them before they reach the log. A replica rejects
 * the hints if it lacks a record listed in `after`; the response lists those shards. Older versions send no `after`.
 */
export type HintRequest = Readonly<{
  kind: 'early'
  records: readonly Readonly<{
    shard: ShardId
    record: Readonly<{ publisher: number; sequence: number; bytes: Uint8Array }>
  }>[]
  after?: readonly SpooledId[]
}>

/**
 * Makes a node write the samples of some shards in [startMs, endMs) as blocks, which the caller fetches and uploads to
 * the bucket.
 */
export type WindowRequest = Readonly<{
  kind: 'window'
  shards: readonly ShardId[]
  total?: number
  startMs: number
  endMs: number
}>

/**
 * For each node that was ever drained, the last revision of the table that listed it as `left`. See
 * src/ingest/pushgateway/drains.ts.
 */
export type Drains = readonly Readonly<{ node: NodeId; revision: number }>[]

/**
 * Between embedded Pushgateways (src/ingest/pushgateway/replication.ts). `keys` identify groups. Release 0.4 neither
 * sets nor reads `drains`.
 */
export type PushgatewayRequest = Readonly<{ kind: 'pushgateway'; drains?: Drains }> & PushgatewayStep
export type PushgatewayStep =
  /** Requests the digest of each group, unless their sum is `total`. */
  | Readonly<{ step: 'digests'; from: NodeId; total: number }>
  /** Requests groups and their versions, in the format of the persistence file. */
  | Readonly<{ step: 'read'; keys: readonly string[] }>
  /** Makes the node read these groups from node `from`, and store them. The response is null only if it has done so. */
  | Readonly<{ step: 'pull'; from: NodeId; keys: readonly string[] }>

export type AdminOrder =
  | Readonly<{ kind: 'cleanTombstones' }>
  | Readonly<{ kind: 'verify'; action: VerificationAction }>
  | Readonly<{ kind: 'snapshot'; name: string; skipHead: boolean; origin?: StorageOrigin | null }>
  /**
   * `withState` also asks for the state: all files besides blocks.
   * `stateFolders` lists the folders of state that the sender knows.
   */
  | Readonly<{
      kind: 'startBackup'
      name: string
      /** The client will be told that the backup lacks samples, so it need not have all shards. */
      isIncomplete?: boolean
      withState?: boolean
      stateFolders?: readonly string[]
      origin?: StorageOrigin | null
    }>
  | Readonly<{ kind: 'endBackup'; name: string }>
  | Readonly<{ kind: 'readBackup'; name: string; path: string; position: number }>

/**
 * What a backup's blocks do not say about their storage (src/storage/shards/shared/origin-file.ts). A restored storage
 * needs the external `labels` to find its blocks in a bucket, and the `deletions` because the bucket may still have
 * those samples. `labels` is empty if the storage has never had a bucket. Releases before 0.4 ignore the origin.
 */
export type StorageOrigin = Readonly<{
  labels: readonly string[]
  /** The storage's id in its bucket, and when the backup was made. Release 0.4 has neither. */
  id?: string | undefined
  takenMs?: number | undefined
  /** The address of the bucket that the storage has used last, if any. Missing before release 0.8. */
  bucket?: string | undefined
  deletions: readonly (DeletionRequest & Pick<BatchDeletion, 'matchers'>)[]
}>

export type CopiedFile = Readonly<{ name: string; bytes: number }>
/** Files offered for download. `copy` is the transfer's id. */
export type FileTransfer = Readonly<{ copy: string; files: readonly CopiedFile[] }>
/**
 * The response to `copy`. `until` is the source replica's last offset: records that the files lack up to there must
 * come from the log.
 */
export type ShardTransfer = FileTransfer & Readonly<{ until: Offset }>
/** The response to the repair request `extract`: at most one block, and the times in which it may be incomplete. */
export type ExtractResponse = FileTransfer & Readonly<{ lacking: readonly TimeSpan[] }>

/** Finds the Maps anywhere in a type. Messages must have none, because msgpack would decode them as plain objects. */
export type MapsIn<T> = T extends ReadonlyMap<unknown, unknown> ? T : T extends ArrayBufferView ? never : MapsInParts<T>
type MapsInParts<T> = T extends readonly (infer Item)[] ? MapsIn<Item> : MapsInFields<T>
type MapsInFields<T> = T extends object ? { [Key in keyof T]-?: MapsIn<T[Key]> }[keyof T] : never

const codec = msgpackCodec()

export function encodePeerMessage(message: unknown): Uint8Array {
  return codec.pack(message)
}

/** Throws DECODE. The contents are trusted, because the sender knows the hive's secret. */
export function decodePeerMessage(bytes: Uint8Array): unknown {
  try {
    return codec.unpack(bytes)
  } catch (thrown) {
    throw new PromhiveError(
      'DECODE',
      `cannot read a message of another node: ${messageOf(thrown)}`,
      { bytes: bytes.length },
      thrown,
    )
  }
}

export const decodePeerRequest = (bytes: Uint8Array) => decodePeerMessage(bytes) as PeerRequest

/** The body of a response that reports an error. */
export type PeerFailure = Readonly<{
  code: ErrorCode
  message: string
  /** Set if the request may succeed once other queries on the responding node have ended. */
  isWaitingForMemory?: boolean
  /** The losses because of which a replica refuses to respond. */
  losses?: unknown
  /** The shards whose replica lacks a record that `ReadOptions` requires. */
  lackingShards?: unknown
  queryFailure?: QueryFailure
}>

export function encodeFailure(thrown: unknown): Uint8Array {
  const code = thrown instanceof PromhiveError ? thrown.code : 'INTERNAL'
  const detail = thrown instanceof PromhiveError ? thrown.detail : undefined
  const isWaitingForMemory = detail?.['isWaitingForMemory'] === true
  const losses = detail?.['losses']
  const lackingShards = detail?.['lackingShards']
  return encodePeerMessage({
    code,
    message: messageOf(thrown),
    ...(losses !== undefined && { losses }),
    ...(lackingShards !== undefined && { lackingShards }),
    ...(isWaitingForMemory && { isWaitingForMemory }),
    ...queryFailureDetail(thrown),
  } satisfies PeerFailure)
}

export function decodeFailure(bytes: Uint8Array): PromhiveError {
  const { code, message, ...detail } = decodePeerMessage(bytes) as PeerFailure
  return new PromhiveError(code, message, detail)
}
