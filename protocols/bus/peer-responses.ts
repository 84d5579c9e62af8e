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

/**
 * The valid refs (the numbers that stand for series) of one publisher, which is one run of a writing node. `records`
 * give the labels of its series and hold at most one sample for each, with the series' newest timestamp. `sequence` is
 * the sequence number of the publisher's last record.
 */
export type AnnouncedBefore = Readonly<{ publisher: number; sequence: number; records: readonly Uint8Array[] }>
/** A checkpoint from which a reader can start: the refs of a shard that are valid after the record at `offset`. */
export type Base = Readonly<{ offset: number; publishers: readonly AnnouncedBefore[] }>

/** `groups` is null if the digests are equal, the node runs no Pushgateway, or its groups may be outdated. */
export type GroupDigests = Readonly<{
  groups: readonly (readonly [key: string, digest: number])[] | null
  drains?: Drains
}>
/** The responses between embedded Pushgateways, by the `step` of the request. */
export type PushgatewayResponses = Readonly<{ digests: GroupDigests; read: Uint8Array; pull: GroupDigests | null }>

/** Whether the responding node reaches the requesting one, and whether it is available itself (/-/available). */
export type Reachability = Readonly<{ isReached: boolean; isAvailable: boolean }>

/** The response to each kind of request, as this release sends it. Callers get this form from older releases too. */
export type PeerResponses = Readonly<{
  /** One response of the operation for each storage worker that has run it. */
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
  cleanTombstones: null
  verify: NodeVerification
  /** Descriptions of what the snapshot lacks. */
  snapshot: readonly string[]
  /** Undefined from releases before 0.2. */
  startBackup: readonly BackupFile[] | undefined
  readBackup: Uint8Array
  endBackup: null
  copy: ShardTransfer
  window: FileTransfer
  read: Uint8Array
  release: null
  bring: null
  base: Base | null
  /** Encoded as on NATS (src/replication/sending/sent-positions.ts). Null if the node knows none. */
  sent: Uint8Array | null
  /** The node's uptime in milliseconds. */
  ping: number
  /** Undefined from releases before 0.8. */
  reach: Reachability | undefined
  appends: HiddenAppends
  look: PeerView
}>

/**
 * What older releases respond instead. They omit the fields that were added later, and respond with nothing to a
 * request that they do not know. src/replication/older-releases/peer-responses.ts completes or refuses these responses.
 */
export type OlderResponses = Readonly<{
  look: Pick<PeerView, 'isCutOff' | 'ends' | 'table'> & Partial<PeerView>
  copy: FileTransfer & Partial<ShardTransfer>
}> &
  Partial<Pick<PeerResponses, 'early' | 'snapshot' | 'window' | 'gossip' | 'verify' | 'pushgateway' | 'appends'>>

/**
 * Gives a request to run an operation the type of that operation's response. `response` exists only for the compiler.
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
