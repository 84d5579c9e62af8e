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

/** Starts publishing offsets and trimming logs, and returns a function that stops both. */
export function trimLogs({ bus, clock, membership, log, needed }: TrimmingDependencies): () => void {
  const neededByNode = new Map<NodeId, ReadonlyMap<ShardId, Offset>>()
  const noteNeeds = ({ node, needs }: NeededOffsets): void => void neededByNode.set(node, new Map(needs))
  const unsubscribe = subscribe(bus, subjects.neededOffsets, noteNeeds)

  const trim = (shard: ShardId, { ready: listed, learning, verified }: TableRow): void => {
    const { number } = membership
    // A node that is down stays listed until its replica is replaced, and its untrimmed log would fill the NATS
    // servers. The wait is longer during a replacement, which may find that the other replicas are damaged.
    // `verified` is set while the planner waits to remove a replica.
    const isReplacing = learning.length > 0 || verified !== undefined
    const waitMs = isReplacing ? abandonedMs : lostMs
    const ready = listed.filter((node) => node === number || membership.sinceHeartbeatMs(node) < waitMs)

    // A node that has not published an offset yet may need the whole log.
    const before = smallest([...ready, ...learning].map((node) => neededByNode.get(node)?.get(shard) ?? 0))
    if (before <= log.first(shard)) return

    if (ready[0] === number) void log.trim(shard, before)
    // Replicas remember for remote write which samples of each record they have rejected. They free that memory when
    // they learn the new start of the log.
    else if (ready.includes(number)) log.refresh(shard).catch(() => {})
  }

  const stop = every(clock, housekeepingEveryMs, () => {
    const { number, table, fence } = membership
    // A fenced process, which may no longer act as a member, must not report offsets for its node, because a newer
    // process of that node may need other records.
    if (fence !== null) return

    const needs = table.rows.flatMap((_, shard) =>
      needed(shard) === undefined ? [] : [[shard, needed(shard)!] as const],
    )
    noteNeeds({ node: number, needs })
    publish(bus, subjects.neededOffsets, { node: number, needs })

    for (const [shard, row] of table.rows.entries()) trim(shard, row)
  })

  return () => {
    stop()
    unsubscribe()
  }
}
