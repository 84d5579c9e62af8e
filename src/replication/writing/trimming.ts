// Trims the shard logs in NATS, by removing the records that no node needs any more. Every node periodically publishes
// the first offset that it still needs of each shard. The first node in the table's list of a shard's in-sync replicas
// then trims the log up to the lowest offset of all in-sync replicas and learners, once each of them has published an
// offset.
//
// While the trimming node is down, no other node takes over: the down node's replica will need the log to catch up,
// until it counts as lost and the planner makes another node the leader.
import { smallest } from '../../base/extremes.ts'
import { every, type Clock } from '../../ports/clock.ts'
import type { Bus, SharedLog } from '../../../cluster/ports.ts'
import { subjects, type NeededOffsets } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { abandonedMs, housekeepingEveryMs, lostMs } from '../../../actors/membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../model/ids.ts'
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
  const byNode = new Map<NodeId, ReadonlyMap<ShardId, Offset>>()
  const hear = ({ node, needs }: NeededOffsets): void => void byNode.set(node, new Map(needs))
  const unsubscribe = subscribe(bus, subjects.neededOffsets, hear)

  const trim = (shard: ShardId, { ready: listed, learning, verified }: TableRow): void => {
    const { number } = membership
    // A node that is down stays listed until its replica is replaced, and its untrimmed log would fill the NATS
    // servers. The wait is longer during a replacement, which may find that the other replicas are damaged.
    const waitMs = learning.length > 0 || verified !== undefined ? abandonedMs : lostMs
    const ready = listed.filter((node) => node === number || membership.sinceHeartbeatMs(node) < waitMs)

    const before = smallest([...ready, ...learning].map((node) => byNode.get(node)?.get(shard) ?? 0))
    if (before <= log.first(shard)) return

    if (ready[0] === number) void log.trim(shard, before)
    // The other replicas keep their decisions on records until they learn that these records were trimmed.
    else if (ready.includes(number)) log.refresh(shard).catch(() => {})
  }

  const stop = every(clock, housekeepingEveryMs, () => {
    const { number, table, fence } = membership
    // A fenced process must not report offsets for its node, because a newer process of that node may need other
    // records.
    if (fence !== null) return

    const needs = table.rows.flatMap((_, shard) =>
      needed(shard) === undefined ? [] : [[shard, needed(shard)!] as const],
    )
    hear({ node: number, needs })
    publish(bus, subjects.neededOffsets, { node: number, needs })

    for (const [shard, row] of table.rows.entries()) trim(shard, row)
  })

  return () => {
    stop()
    unsubscribe()
  }
}
