// Decides whether a shard's log has room for the records that only a node that is down still needs (trimming.ts).
// Without these records, that node must download the shard's head when it returns. A full log would be worse, because
// NATS then rejects the records of all writers.
import type { Membership } from '../../../actors/membership/membership.ts'
import type { LogUsage } from '../../../cluster/ports.ts'
import { smallest } from '../../core/base/extremes.ts'

/** The share of its limit that a log may use. The rest is for what arrives until it has been trimmed. */
const usedShareMax = 0.5
/**
 * All logs together may take this share of the space that is left on the fullest disk of a live node. A NATS server
 * does not tell its clients its own limit, but often shares a disk with a node, as those of the hive itself do.
 */
const freeDiskShareMax = 0.25

export function hasRoomForAbsentNodes(
  { bytes, usedShare }: LogUsage,
  membership: Pick<Membership, 'table' | 'isAlive' | 'diskOf'>,
): boolean {
  const { nodes, rows } = membership.table
  const liveNodes = nodes.filter(({ number }) => membership.isAlive(number))
  const freeBytes = smallest(liveNodes.map(({ number }) => membership.diskOf(number)?.freeBytes ?? Infinity))
  return usedShare < usedShareMax && bytes * rows.length < freeBytes * freeDiskShareMax
}
