// Trims the shard logs in NATS, by removing the records that no node needs any more. Every node periodically publishes
// the first offset that it still needs of each shard. The first node in the table's list of a shard's in-sync replicas
// then trims the log up to the lowest offset of all in-sync replicas and learners (nodes that build a replica), once
// each of them has published an offset.
//
// A node that is down holds back the log for a while, because its replica will need the records to catch up. After
// that it is ignored, and if it was the trimming node, the next node in the list takes over. --cluster.replace-after
// prolongs the hold, for as long as the log has room (log-room.ts).
import { smallest } from '../../core/base/extremes.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import type { Bus, SharedLog } from '../../../cluster/ports.ts'
import { subjects, type NeededOffsets } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { abandonedMs, housekeepingEveryMs, lostMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import { nodeOf, type TableRow } from '../../../protocols/bus/cluster-table.ts'
import { hasRoomForAbsentNodes } from './log-room.ts'

export type TrimmingDependencies = Readonly<{
  bus: Bus
  clock: Clock
  membership: Membership
  log: Pick<SharedLog, 'trim' | 'first' | 'refresh' | 'usage'>
  /**
   * The first offset that this node needs for its replica or for remote write; undefined if it has no replica, or does
   * not know yet.
   */
  needed: (shard: ShardId) => Offset | undefined
}>

/** An offset before any record. A node that needs it needs the whole log. */
const wholeLog: Offset = 0

/** Starts publishing offsets and trimming logs, and returns a function that stops both. */
export function trimLogs({ bus, clock, membership, log, needed }: TrimmingDependencies): () => void {
  const neededByNode = new Map<NodeId, ReadonlyMap<ShardId, Offset>>()
  const noteNeeds = ({ node, needs }: NeededOffsets): void => void neededByNode.set(node, new Map(needs))
  const unsubscribe = subscribe(bus, subjects.neededOffsets, noteNeeds)

  let isStopped = false
  // A fenced process, which may no longer act as a member, must not report offsets for its node, because a newer
  // process of that node may need other records.
  const isRunning = (): boolean => !isStopped && membership.fence === null

  /** The shards whose logs have run out of room during the present absence, and so lack the absent node's records. */
  const releasedShards = new Set<ShardId>()

  /**
   * The nodes with an in-sync replica that hold back the log: `always`, or only `withRoom` in the log. The others have
   * been down for too long.
   */
  const holdersOf = ({ ready, learning, verified }: TableRow): Record<'always' | 'withRoom', NodeId[]> => {
    // A replica is being replaced while a new one is built, or while the others are verified before it is dropped.
    const isReplacing = learning.length > 0 || verified !== undefined
    // The wait is longer during a replacement, which may find that the other replicas are damaged. It must end, because
    // a node that is down stays listed until its replica is replaced, and the log would fill the NATS servers.
    const downMsMax = isReplacing ? abandonedMs : lostMs
    const holdsAlways = (node: NodeId): boolean =>
      node === membership.number || membership.sinceHeartbeatMs(node) < downMsMax
    const holdsWithRoom = (node: NodeId): boolean =>
      nodeOf(membership.table, node)?.state === 'member' &&
      membership.absentMs(node) < downMsMax + membership.replaceAfterMs - lostMs
    return {
      always: ready.filter(holdsAlways),
      withRoom: ready.filter((node) => !holdsAlways(node) && holdsWithRoom(node)),
    }
  }

  const releaseUnlessRoom = async (shard: ShardId): Promise<void> => {
    // If NATS does not respond, it cannot trim the log either
    const usage = await log.usage(shard).catch(() => null)
    if (usage === null || hasRoomForAbsentNodes(usage, membership) || !isRunning()) return
    releasedShards.add(shard)
    trim(shard, membership.table.rows[shard]!)
  }

  const trim = (shard: ShardId, row: TableRow): void => {
    const { always: inSyncNodes, withRoom } = holdersOf(row)
    if (withRoom.length === 0) releasedShards.delete(shard)
    const absentNodes = releasedShards.has(shard) ? [] : withRoom
    if (absentNodes.length > 0 && inSyncNodes.includes(membership.number)) void releaseUnlessRoom(shard)

    // A node that has not published an offset yet may need the whole log.
    const neededBy = (node: NodeId): Offset => neededByNode.get(node)?.get(shard) ?? wholeLog
    const firstNeeded = smallest([...inSyncNodes, ...absentNodes, ...row.learning].map(neededBy))
    if (firstNeeded <= log.first(shard)) return

    const [trimmingNode] = inSyncNodes
    if (trimmingNode === membership.number) {
      void log.trim(shard, firstNeeded)
    } else if (inSyncNodes.includes(membership.number)) {
      // Look up the new start of the log. Replicas remember for remote write which samples of each record they have
      // rejected, and free that memory only when they learn that the record is trimmed.
      log.refresh(shard).catch(() => {})
    }
  }

  const stop = every(clock, housekeepingEveryMs, () => {
    if (!isRunning()) return

    const { number, table } = membership
    const needs: [ShardId, Offset][] = []
    for (const shard of table.rows.keys()) {
      const offset = needed(shard)
      if (offset !== undefined) needs.push([shard, offset])
    }
    noteNeeds({ node: number, needs })
    publish(bus, subjects.neededOffsets, { node: number, needs })

    for (const [shard, row] of table.rows.entries()) trim(shard, row)
  })

  return () => {
    isStopped = true
    stop()
    unsubscribe()
  }
}
