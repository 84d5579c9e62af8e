// Builds this node's view: the state of its replicas and logs of some shards. Nodes compare their views when NATS is
// down or has lost a log (hive-view.ts). If NATS does not confirm the end of a log, the view has the highest offset
// known here. The fields keep their released names, which `PeerView` explains.
import { encodeTable, logStartOf } from '../../../protocols/bus/cluster-table.ts'
import type { PeerView } from '../../../protocols/bus/peer-message.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import type { SharedLog } from '../../../cluster/ports.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { StorageWorkers } from '../../storage/shards/main/workers.ts'
import { endsAtBase } from '../replicas/log-changes.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { replyMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'

export type OwnViewDependencies = Readonly<{
  workers: StorageWorkers
  membership: Membership
  hiveLog: HiveLog
  log: SharedLog
  clock: Clock
  /** Whether the last run of this node ended without saving what it had received. */
  hasCrashed: boolean
}>

/** Includes this node's table if that is newer than `revision`. */
export async function ownView(
  deps: OwnViewDependencies,
  shards: readonly ShardId[],
  revision: number,
): Promise<PeerView> {
  const { membership, workers, hiveLog, clock, hasCrashed } = deps
  const { table, isPartitioned } = membership
  // For each shard, the newest record that waits on this node's disk for NATS
  const spooled = hiveLog.newestSpooled(shards)
  const pendingEnds = shards.map((shard) => endOfLog(deps, shard, table, isPartitioned))

  const { membersWithoutTable: membersInContact } = membership
  const ends = await Promise.all(pendingEnds)
  const toWallMs = (monotonicMs: number): number => clock.nowMs() - clock.monotonicMs() + monotonicMs
  return {
    isCutOff: isPartitioned,
    ...(membership.fullNodes.has(membership.number) && { isFull: true }),
    ends: ends.map(({ end }) => end),
    // Only while NATS lacks the hive's table: the members whose heartbeats still arrive
    ...(membersInContact !== undefined && { here: membersInContact }),
    // Each replica's log and last offset; null without a replica
    places: shards.map((shard) => workers.positionOf(shard)),
    // The last record that this node wrote and no longer keeps for resending
    applied: shards.map((shard) => hiveLog.writer(shard).discardedTo),
    // The last record that this node wrote and a replica has acked
    acked: shards.map((shard) => hiveLog.writer(shard).ackedTo),
    isSure: ends.map(({ isSure }) => isSure),
    // NATS has lost the log, and this node has yet to find where its replica continues
    isLost: shards.map((shard) => !workers.isFollowing(shard) && !awaitsFirstLog(shard, table, workers)),
    // After a crash, this node may not know its last records until NATS confirms the end of the log
    isForgotten: shards.map((shard) => hasCrashed && hiveLog.status.confirmed.firstEnd(shard) === undefined),
    // The time up to which each replica has all records; 0 if unknown
    completeMs: shards.map((shard) => Math.max(0, toWallMs(hiveLog.status.confirmed.completeMs(shard)))),
    kept: spooled,
    table: table.revision > revision ? encodeTable(table) : null,
  }
}

/**
 * Whether a split has just created the replica, which then has all records of its shard, but no log yet. It ends
 * exactly where the shard's first log will continue (`endsAtBase`).
 */
function awaitsFirstLog(shard: ShardId, { rows }: Membership['table'], workers: StorageWorkers): boolean {
  const row = rows[shard]
  if (row === undefined) return true

  const position = workers.positionOf(shard)
  const isLogFromSplit = row.logs?.at(-1)?.splitMs !== undefined
  return isLogFromSplit && position !== null && endsAtBase(row, position)
}

/** The end of a log. `isSure`: NATS has confirmed it in time; otherwise it is the highest offset known here. */
async function endOfLog(
  deps: OwnViewDependencies,
  shard: ShardId,
  table: Membership['table'],
  isPartitioned: boolean,
): Promise<{ end: Offset; isSure: boolean }> {
  const { workers, hiveLog, log, clock } = deps
  const received = workers.holds(shard) ? workers.receivedTo(shard) : 0
  const unconfirmedEnd = {
    end: Math.max(hiveLog.writer(shard).written, received, hiveLog.status.confirmed.firstEnd(shard) ?? 0),
    isSure: false,
  }
  if (isPartitioned) return unconfirmedEnd

  const confirm = async (): Promise<typeof unconfirmedEnd> => {
    const end = await hiveLog.status.endOf(shard)
    // NATS reports a lost log as short or empty, and this node may have no replica that would notice the loss. So
    // trust the end only if the log exists, and reaches its start in the table and all offsets known here.
    const row = table.rows[shard]
    const endOfEmptyLog = row === undefined ? 0 : logStartOf(row) - 1
    const isLongEnough = end >= Math.max(unconfirmedEnd.end, endOfEmptyLog)
    if (!isLongEnough) return unconfirmedEnd
    const doesLogExist = end > 0 || (await log.exists(shard))
    return doesLogExist && workers.isFollowing(shard) ? { end, isSure: true } : unconfirmedEnd
  }

  const confirmed = confirm().catch(() => unconfirmedEnd)
  return within(clock, replyMs, confirmed).then((end) => end ?? unconfirmedEnd)
}
