// Sends an admin order, such as to take a snapshot, to the other nodes of the hive, which each run it on their own
// data. The caller runs the order on this node.
import { currentNodes } from '../../../protocols/http/node-states.ts'
import type { AdminOrder } from '../../../protocols/bus/peer-message.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { shardOfHash } from '../../../protocols/bus/shard-numbers.ts'
import type { PeerResponse } from '../../../protocols/bus/peer-responses.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import { longDeadlineMs } from '../../../actors/membership/timers.ts'
import type { Peers } from './peers.ts'

/**
 * Returns the responses by node name. By default, it skips unresponsive nodes and throws if a node fails. Exceptions:
 * - `cleanTombstones` cleans the nodes that respond. The result has an error for each of the others, because the
 *   deleted samples stay on their disks.
 * - A snapshot or backup fails unless the live nodes, this one included, have all shards between them. A backup
 *   that is known to be incomplete needs only this node's part.
 * - A backup or verification tolerates nodes that fail: the result has the error in place of the node's response.
 * - A verification also returns an error for each node that is down.
 * @param onlyNodeName if set, only this node gets the request, even if it is unresponsive. Used to read the files of a
 * backup from the node that has them.
 * @param localWork this node's work on the same order.
 */
export async function orderOthers<Order extends AdminOrder>(
  order: Order,
  onlyNodeName: string | undefined,
  membership: Pick<Membership, 'table' | 'number' | 'isAlive'>,
  peers: Pick<Peers, 'request'>,
  localWork: Promise<unknown> = Promise.resolve(),
): Promise<Map<string, PeerResponse<Order> | Error>> {
  const tableBefore = membership.table
  const includesDownNodes = order.kind === 'cleanTombstones' || order.kind === 'verify'
  const recipients = currentNodes(tableBefore).filter(({ number, name }) => {
    if (onlyNodeName !== undefined) return name === onlyNodeName
    return includesDownNodes || membership.isAlive(number)
  })
  /** By node: the message of its tolerated failure. */
  const failures = new Map<number, string>()

  // Throws if a snapshot or backup would lack a shard. `ready` lists the nodes with its in-sync replicas.
  const checkAllShardsCovered = (): void => {
    if (order.kind !== 'snapshot' && order.kind !== 'startBackup') return
    const mayLackShards = order.kind === 'startBackup' && order.isIncomplete === true
    if (mayLackShards && !failures.has(membership.number)) return

    // The same node must have the shard both before and after the order. Nodes take their snapshots at different times,
    // so a shard that moves meanwhile may be in the snapshot of neither its old nor its new node.
    const coversShard = (node: number, shard: number): boolean =>
      !failures.has(node) &&
      recipients.some(({ number }) => number === node) &&
      membership.table.rows[shard]!.ready.includes(node)
    // If a split has created the shard meanwhile, its series were in the replicas of the shard that it came from.
    const inSyncBefore = (shard: number): readonly number[] => {
      const formerShard = shardOfHash(shard, tableBefore.rows.length)
      return tableBefore.rows[formerShard]!.ready
    }

    for (const shard of membership.table.rows.keys()) {
      const nodes = inSyncBefore(shard)
      if (nodes.some((node) => coversShard(node, shard))) continue
      const messages = nodes.flatMap((node) => failures.get(node) ?? [])
      const why = messages.join('; ') || `no live node has shard ${shard}, or it has just moved`
      throw new PromhiveError('UNAVAILABLE', `cannot create a complete snapshot: ${why}`, { shard })
    }
  }

  const isTolerated = (node: number, thrown: unknown): boolean => {
    if (order.kind === 'startBackup' || order.kind === 'verify') return true
    if (order.kind !== 'cleanTombstones') return false
    // The node is down or starting. Any other failure, such as a full disk, fails the order
    return node !== membership.number && thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
  }

  const catchTolerated = <Response>(node: number, work: Promise<Response>): Promise<Response | Error> =>
    work.catch((thrown: unknown) => {
      if (!isTolerated(node, thrown)) throw thrown
      failures.set(node, messageOf(thrown))
      return thrown as Error
    })

  checkAllShardsCovered()
  const others = recipients.filter(({ number }) => number !== membership.number)
  const requests = others.map(async ({ number, name }) => {
    const response = await catchTolerated(number, peers.request(number, order, longDeadlineMs))
    return [name, response] as const
  })
  const responses = await Promise.all(requests)
  await catchTolerated(membership.number, localWork)

  checkAllShardsCovered()
  return new Map(responses)
}
