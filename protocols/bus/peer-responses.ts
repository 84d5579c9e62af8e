// The response to each kind of request that nodes send each other by HTTP (peer-message.ts).
import type { NodeId, ShardId } from '../../src/core/model/ids.ts'
import type { BackupFile } from '../http/backup-responses.ts'
import type { NodeVerification } from '../http/verification-responses.ts'
import type { HiddenAppends } from './append-report.ts'
import type {
  Drains,
  ExtractResponse,
  FileTransfer,
  GossipResponse,
  PeerRequest,
  PeerView,
  ShardTransfer,
} from './peer-message.ts'
import type { ImportState } from './repair-messages.ts'
import type { OtlpOutcome } from '../otlp/response.ts'
import type { UnstoredResponse } from './unstored-samples.ts'
import type { WriteResponse } from '../remote/write-response.ts'

/**
 * The series that one publisher has announced up to a checkpoint. A publisher is a writing node's process. It announces
 * the labels of a series once, and later names the series only by a number, the ref.
 */
export type AnnouncedBefore = Readonly<{
  publisher: number
  /** The sequence number of the publisher's last record. */
  sequence: number
  /** Write batches that announce the valid refs. They have at most one sample per series, with its newest timestamp. */
  records: readonly Uint8Array[]
}>
/** A checkpoint from which a reader of a shard's log can start: the refs that are valid after `offset`. */
export type Base = Readonly<{ offset: number; publishers: readonly AnnouncedBefore[] }>

/**
 * A digest of each group in a node's Pushgateway. `groups` is null if the requesting node has the same digests, if the
 * responding node runs no Pushgateway, or if its groups may be outdated.
 */
export type GroupDigests = Readonly<{
  groups: readonly (readonly [key: string, digest: number])[] | null
  drains?: Drains
}>
/** The responses between embedded Pushgateways, by the `step` of the request. */
export type PushgatewayResponses = Readonly<{ digests: GroupDigests; read: Uint8Array; pull: GroupDigests | null }>

/** Whether the responding node reaches the requesting one, and whether it is available itself (/-/available). */
export type Reachability = Readonly<{ isReached: boolean; isAvailable: boolean }>

/**
 * The response to each `kind` of `PeerRequest`. The keys are names on the wire, which peer-message.ts explains.
 */
export type PeerResponses = Readonly<{
  /** The results of a storage operation: one for each storage worker that has run it. */
  ask: unknown[]
  /** The shards that have refused hints: records that are sent directly to replicas while NATS is down. */
  early: readonly ShardId[]
  gossip: GossipResponse
  rules: GossipResponse
  incidents: GossipResponse
  extract: ExtractResponse
  imports: ImportState
  scrub: null
  pushgateway: PushgatewayResponses[keyof PushgatewayResponses]
  write: WriteResponse
  /** Null if the node's flags keep it from adding up deltas for others. */
  deltas: OtlpOutcome | null
  /** Null if the node should have new samples in memory, but does not. */
  unstored: UnstoredResponse | null
  cleanTombstones: null
  verify: NodeVerification
  /** Descriptions of what the snapshot lacks. */
  snapshot: readonly string[]
  startBackup: readonly BackupFile[]
  readBackup: Uint8Array
  endBackup: null
  copy: ShardTransfer
  window: FileTransfer
  read: Uint8Array
  release: null
  base: Base | null
  /** The progress of remote write, encoded by src/replication/sending/sent-positions.ts. Null if it is not known. */
  sent: Uint8Array | null
  /** The node's uptime in milliseconds. */
  ping: number
  /** The result of a ping back to the requesting node. */
  reach: Reachability
  appends: HiddenAppends
  /** The state of the hive as the responding node sees it. */
  look: PeerView
}>

/**
 * Attaches the type of an operation's response to an `ask` request, so that `PeerResponse` can find it. The field
 * `response` exists only for the compiler.
 */
export type RespondedBy<Response> = Readonly<{ response: Response }>

export type PeerResponse<Request extends PeerRequest> =
  Request extends RespondedBy<infer Response> ? Response[] : PeerResponses[Request['kind']]

/** Sends a request to another node, and returns its response. */
export type SendToPeer<Allowed extends PeerRequest = PeerRequest> = <Request extends Allowed>(
  node: NodeId,
  request: Request,
  timeoutMs: number,
) => Promise<PeerResponse<Request>>
