// Trims the shard logs in NATS, by removing the records that no node needs any more. Every node periodically publishes
// the first offset that it still needs of each shard. The first node in the table's list of a shard's in-sync replicas
// then trims the log up to the lowest offset of all in-sync replicas and learners (nodes that build a replica), once
// each of them has published an offset.
//
// A node that is down holds back the log for a while, because its replica will need the records to catch up. After
// that it is ignored, and if it was the trimming node, the next node in the list takes over.
import { smallest } from '../../core/base/extremes.ts'
import { every, type Clock } from '../../core/ports/clock.ts'
import type { Bus, SharedLog } from '../../../cluster/ports.ts'
import { subjects, type NeededOffsets } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { abandonedMs, housekeepingEveryMs, lostMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../core/model/ids.ts'
import type { TableRow } from '../../../protocols/bus/cluster-table.ts'

export type TrimmingDependencies = Readonly<{
  bus: Bus
  clock: Clock
  membership: Membership
  log: Pick<SharedLog, 'trim' | 'first' | 'refresh'>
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

  /** The nodes with an in-sync replica, except those that have been down for too long to keep the log for them. */
  const awaitedInSyncNodes = ({ ready, learning, verified }: TableRow): NodeId[] => {
    // A replica is being replaced while a new one is built, or while the others are verified before it is dropped.
    const isReplacing = learning.length > 0 || verified !== undefined
    // The wait is longer during a replacement, which may find that the other replicas are damaged. It must end, because
    // a node that is down stays listed until its replica is replaced, and the log would fill the NATS servers.
    const downMsMax = isReplacing ? abandonedMs : lostMs
    return ready.filter((node) => node === membership.number || membership.sinceHeartbeatMs(node) < downMsMax)
  }

  const trim = (shard: ShardId, row: TableRow): void => {
    const inSyncNodes = awaitedInSyncNodes(row)
    // A node that has not published an offset yet may need the whole log.
    const neededBy = (node: NodeId): Offset => neededByNode.get(node)?.get(shard) ?? wholeLog
    const firstNeeded = smallest([...inSyncNodes, ...row.learning].map(neededBy))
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
    const { number, table, fence } = membership
    // A fenced process, which may no longer act as a member, must not report offsets for its node, because a newer
    // process of that node may need other records.
    if (fence !== null) return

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
    stop()
    unsubscribe()
  }
}
