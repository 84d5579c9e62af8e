// Acknowledges the records that this node's replicas have applied (record-acks.ts).
//
// NATS may lose its log, so each node also writes the records that it receives to its own disk, in batches
// (received-records.ts). Normally an ack does not wait for that write, because another node has the record too. If that
// is in doubt, the ack waits until the current batch is on the disk.
import type { Membership } from '../../../actors/membership/membership.ts'
import { heartbeatDueMs } from '../../../actors/membership/timers.ts'
import { firstShardsOf } from '../../../protocols/bus/cluster-table.ts'
import { modulusOf } from '../../../protocols/bus/shard-numbers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import { publisherEpochs } from '../../storage/shards/shared/publishers.ts'
import type { ReceivedRecords } from './received-records.ts'
import { unsplitModulus, type RecordAcks } from './record-acks.ts'

type Dependencies = Readonly<{ membership: Membership; acks: RecordAcks; received: ReceivedRecords }>

export type AppliedRecord = Readonly<{
  shard: ShardId
  offset: Offset
  /** The samples that the replica has rejected; null if none. */
  refusals: Uint32Array | null
  /** Identifies the writer: its node's number, combined with the epoch of its process. */
  publisher: number
  /** The replica has the series whose hash, modulo this number, is `shard`. A split doubles it. */
  modulus: number
}>

export function acknowledge({ membership, acks, received }: Dependencies, record: AppliedRecord): void {
  const { table } = membership
  const { shard, offset, refusals, publisher } = record
  // A split creates the replica of a new shard before the table lists that shard.
  if (shard >= table.rows.length) return

  const sendsAcks = acks.acknowledges(shard)
  const mustWaitForDisk = sendsAcks && mayBeOnlyCopy(membership, record)
  const diskWrite = mustWaitForDisk ? received.writeSoon() : undefined

  // The ack's modulus tells the writer which series it covers. Replica and table learn of a split at different times,
  // so the larger modulus counts.
  const modulus = Math.max(record.modulus, modulusOf(shard, table.rows.length))
  // Before any split, each shard's modulus is the number of shards with which the hive was founded
  const hasSplit = modulus > firstShardsOf(table)
  acks.applied(shard, offset, refusals, publisher, hasSplit ? modulus : unsplitModulus, diskWrite)
}

/** Whether no other node can be assumed to have the record. */
function mayBeOnlyCopy(membership: Membership, { shard, publisher }: AppliedRecord): boolean {
  const { ready: inSyncNodes } = membership.table.rows[shard]!
  const others = inSyncNodes.filter((node) => node !== membership.number)

  // Another node's record proves that NATS delivers between nodes. For this node's own record, only a recent heartbeat
  // from another replica proves that.
  const writerNode = Math.floor(publisher / publisherEpochs)
  const hasRecentHeartbeat = (node: number): boolean => membership.sinceHeartbeatMs(node) < heartbeatDueMs
  if (writerNode === membership.number) return !others.some(hasRecentHeartbeat)

  // A shard with a single replica relies on the copy that the writer, another node, keeps for some seconds.
  if (inSyncNodes.length <= 1) return false
  return !others.some((node) => membership.isAlive(node))
}
