// Requests between the nodes of a hive over HTTP, for data that is large or needed while NATS is down: parts of queries, and files of shards that
// are copied. Requests and responses are msgpack, columns in binary.
import { Packr } from 'msgpackr'
import { messageOf, PromhiveError, type ErrorCode } from '../../src/base/errors.ts'

/** Below the route prefix of every node. */
export const peerPath = '/promhive/peer'
export const peerSecretHeader = 'x-promhive-secret'

/**
 * Kinds and fields keep the names that released versions send. `ask` runs an operation, whose request is `question`; `look` polls the
 * node's view; `early` carries hinted records; `copy` starts a transfer of files, and the field `copy` is the id of that transfer.
 */
export type PeerRequest =
  /** An operation of storage workers, about the series of some shards. */
  | Readonly<{
      kind: 'ask'
      operation: string
      question: unknown
      shards: readonly number[]
      /** Offsets that the shards must have applied, in their order. */
      offsets: readonly number[]
      /** The node must first request the ends of the logs, because it may lack records that were acknowledged to other writers. */
      isLookedUp: boolean
      /** No other node is left that could answer, so this one may take longer. */
      isPatient: boolean
      /** A partial replica may answer, because no node with an in-sync one does. */
      isPartial?: boolean
    }>
  | HintRequest
  /** An administrator's order to the whole hive, of which each node does its part. */
  | AdminOrder
  /** Makes a snapshot of a shard's files that does not change while it is fetched. */
  | Readonly<{ kind: 'copy'; shard: number }>
  | WindowRequest
  | Readonly<{ kind: 'read'; copy: string; name: string; position: number; bytesMax: number }>
  | Readonly<{ kind: 'release'; copy: string }>
  /** Orders a node to fetch blocks that another one had when it joined. */
  | Readonly<{ kind: 'bring'; from: number; files: readonly CopiedFile[] }>
  /** Requests the series that the refs of a shard stood for at some offset before `before`, so that remote write can continue from there. */
  | Readonly<{ kind: 'base'; shard: number; before: number }>
  /** Requests the progress of remote write in a shard as the node knows it, because the servers have lost it. */
  | Readonly<{ kind: 'sent'; shard: number }>
  /** Asks whether a node can be reached. It answers how many milliseconds ago it started: requests from before that are lost. */
  | Readonly<{ kind: 'ping' }>
  /** Requests the ends of some shards' logs, and the table if it is newer than `revision`, because the servers may not answer the requesting node. */
  | Readonly<{ kind: 'look'; shards: readonly number[]; revision: number }>

/** The state of the hive as a node knows it. */
export type PeerView = Readonly<{
  /** Whether the node is partitioned from the NATS servers. */
  isCutOff: boolean
  /** By shard of the request: last offset that some query may have seen already. */
  ends: readonly number[]
  /** For each shard: the last record of the node's own replica, and the first offset of its log; null if it has no replica. Missing in responses of older versions. */
  places?: readonly (Readonly<{ log: number; offset: number }> | null)[]
  /** By shard: the last record of this node that a replica is known to have applied; 0: none. */
  applied?: readonly number[]
  /** For each shard: whether the servers have just confirmed the end of its log. Missing in responses of older versions. */
  isSure?: readonly boolean[]
  /** For each shard: whether the servers have lost its log, and this node finds out where it continues. Missing in responses of older versions. */
  isLost?: readonly boolean[]
  /** For each shard: whether the node has crashed and not reached the servers since, so that it may not know of its last records. Missing in responses of older versions. */
  isForgotten?: readonly boolean[]
  /** For each shard: the wall time until which the node's replica has all records; 0 if unknown. Missing in responses of older versions. */
  completeMs?: readonly number[]
  /** The newest record that the node spools for each shard, where replicas have yet to apply it. Missing in responses of older versions. */
  kept?: readonly SpooledId[]
  /** When the servers last answered this node, which older versions take for `completeMs`. */
  heardMs?: number
  /** The members with which the node has contact, if its servers have no table of the hive. */
  here?: readonly number[]
  /** The newest table that the node knows; null if it is not newer than the requesting node's. */
  table: Uint8Array | null
}>

/** Names a record that its writer spools while the log is down. */
export type SpooledId = Readonly<{ shard: number; publisher: number; sequence: number }>

/**
 * Has spooled records shown to queries. A replica takes none if it lacks one of the records that `after` names; the response lists these shards.
 * Older versions send no `after`, and answer null.
 */
export type HintRequest = Readonly<{
  kind: 'early'
  records: readonly Readonly<{ shard: number; record: Readonly<{ publisher: number; sequence: number; bytes: Uint8Array }> }>[]
  after?: readonly SpooledId[]
}>

/** For the bucket: has all samples of some shards in [startMs, endMs) written as blocks, which are then fetched like the files of a replica. */
export type WindowRequest = Readonly<{ kind: 'window'; shards: readonly number[]; startMs: number; endMs: number }>

export type AdminOrder = Readonly<{ kind: 'cleanTombstones' }> | Readonly<{ kind: 'snapshot'; name: string; skipHead: boolean }>

export type CopiedFile = Readonly<{ name: string; bytes: number }>
/** `until`: offset of the last record that the giving node has; some records may be missing in the files, and are read from the log. Older versions do not say. */
export type FileTransfer = Readonly<{ copy: string; files: readonly CopiedFile[]; until?: number }>

/** The Maps anywhere in a type. msgpack has one form for Maps and objects, so a Map would be decoded as an object. */
export type MapsIn<T> =
  T extends ReadonlyMap<unknown, unknown>
    ? T
    : T extends ArrayBufferView
      ? never
      : T extends readonly (infer Item)[]
        ? MapsIn<Item>
        : T extends object
          ? { [Key in keyof T]-?: MapsIn<T[Key]> }[keyof T]
          : never

const codec = new Packr({ useRecords: false, moreTypes: true })

export function encodePeerMessage(message: unknown): Uint8Array {
  return codec.pack(message)
}

/** Throws DECODE. The contents are trusted, because the sender knows the hive's secret. */
export function decodePeerMessage(bytes: Uint8Array): unknown {
  try {
    return codec.unpack(bytes) as unknown
  } catch (thrown) {
    throw new PromhiveError('DECODE', `cannot read a message of another node: ${messageOf(thrown)}`, { bytes: bytes.length }, thrown)
  }
}

type Failure = Readonly<{ code: ErrorCode; message: string }>

export function encodeFailure(thrown: unknown): Uint8Array {
  const code = thrown instanceof PromhiveError ? thrown.code : 'INTERNAL'
  return encodePeerMessage({ code, message: messageOf(thrown) } satisfies Failure)
}

export function decodeFailure(bytes: Uint8Array): PromhiveError {
  const { code, message } = decodePeerMessage(bytes) as Failure
  return new PromhiveError(code, message)
}
