// The two questions that nodes ask each other when they cannot rely on NATS. Their names on the wire are older than
// their present use (protocols/bus/peer-message.ts), so callers build them here.
import type { HintRequest, PeerRequest, SpooledId } from '../../../protocols/bus/peer-message.ts'
import type { ShardId } from '../../core/model/ids.ts'

/**
 * Asks a node for its view: what it knows about NATS, and about the logs and its replicas of these shards.
 * @param revision of the caller's table. The response includes the node's table only if that is newer.
 */
export function viewRequest(shards: readonly ShardId[], revision: number): Extract<PeerRequest, { kind: 'look' }> {
  return { kind: 'look', shards, revision }
}

/**
 * Asks a node which of these records its replicas lack. The response lists the shards of the missing records. The
 * records are spooled: they wait for NATS on their writer's disk.
 */
export function missingRecordsRequest(records: readonly SpooledId[]): HintRequest {
  // `early` normally delivers spooled records directly to replicas. A replica refuses these unless it has the records
  // in `after`. With nothing to deliver, only that check remains.
  return { kind: 'early', records: [], after: records }
}
