// Sends an admin command, such as a snapshot, to the other nodes of the hive, which each run it on their own data.
import type { AdminOrder } from '../../protocols/bus/peer-message.ts'
import { PromhiveError } from '../../src/base/errors.ts'
import { shardOfHash } from '../../protocols/bus/shard-numbers.ts'
import type { Membership } from '../membership/membership.ts'
import { longDeadlineMs } from '../membership/timers.ts'
import type { Peers } from './peers.ts'

/**
 * Returns the responses by the nodes' names, and throws if a node fails. Only removing deleted samples needs unresponsive nodes too.
 * @param only the name of the only node that gets the order.
 */
export async function orderOthers(
  order: AdminOrder,
  only: string | undefined,
  membership: Pick<Membership, 'table' | 'number' | 'isAlive'>,
  peers: Pick<Peers, 'request'>,
): Promise<Map<string, unknown>> {
  const before = membership.table
  const recipients = before.nodes.filter(
    ({ number, name, state }) =>
      state !== 'left' && (only === undefined ? order.kind === 'cleanTombstones' || membership.isAlive(number) : name === only),
  )
  const demandAllShards = (): void => {
    if (order.kind !== 'snapshot' && order.kind !== 'startBackup') return
    // A shard that moves meanwhile may leave one node before its snapshot, and reach another after its snapshot
    const isKept = (node: number, shard: number): boolean =>
      recipients.some(({ number }) => number === node) && membership.table.rows[shard]!.ready.includes(node)
    // The series of a shard that has split off meanwhile were in the replicas of its ancestor
    const readyBefore = (shard: number): readonly number[] => before.rows[shardOfHash(shard, before.rows.length)]!.ready
    const shard = membership.table.rows.findIndex((_, i) => !readyBefore(i).some((node) => isKept(node, i)))
    if (shard >= 0)
      throw new PromhiveError('UNAVAILABLE', `cannot create a complete snapshot: no living node has shard ${shard}, or it has just moved`, {
        shard,
      })
  }
  demandAllShards()
  const others = recipients.filter(({ number }) => number !== membership.number)
  const responses = await Promise.all(
    others.map(async ({ number, name }) => [name, await peers.request(number, order, longDeadlineMs)] as const),
  )
  demandAllShards()
  return new Map(responses)
}
