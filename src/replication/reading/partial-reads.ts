// A query's last resort: reads from partial replicas the shards whose in-sync replicas are all down, and records the
// gaps. A partial replica is built from the log alone, so it lacks older samples.
import type { Cancellation } from '../../base/cancel.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { Gaps } from '../../storage/shared/gaps.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { NodeId, ShardId } from '../../model/ids.ts'

type PartialRead<A> = Readonly<{
  membership: Membership
  gaps: Gaps
  signal: Cancellation | undefined
  /** Runs the query's operation on a node's partial replicas. */
  read: (node: NodeId, shards: ShardId[]) => Promise<A[]>
  /** By shard: the time before which the node's replica lacks samples. */
  lacking: (node: NodeId, shards: ShardId[]) => Promise<ReadonlyMap<ShardId, number>>
}>

export async function readPartialReplicas<A>(lost: readonly ShardId[], query: PartialRead<A>): Promise<A[]> {
  const { membership, gaps } = query
  const { table, number } = membership

  const byNode = new Map<NodeId, ShardId[]>()
  for (const shard of lost) {
    const node = table.rows[shard]!.partial?.find((one) => one === number || membership.isAlive(one))
    if (node === undefined) gaps.lacksAll(shard)
    else byNode.set(node, [...(byNode.get(node) ?? []), shard])
  }

  const responses = await Promise.all(Array.from(byNode, ([node, shards]) => readNode(node, shards, query)))
  return responses.flat()
}

async function readNode<A>(node: NodeId, shards: ShardId[], query: PartialRead<A>): Promise<A[]> {
  const { gaps, signal, read, lacking } = query
  try {
    // A query that needs its whole range skips the replicas that begin too late
    const before = gaps.needsWholeRange ? await lacking(node, shards) : new Map<number, number>()
    const used = shards.filter((shard) => (before.get(shard) ?? -Infinity) <= gaps.startMs)
    const found = used.length === 0 ? [] : await read(node, used)

    // A replica that was read leaves a gap before its first samples, and a skipped one over the whole range
    const after = await lacking(node, shards)
    for (const shard of shards) {
      if (!used.includes(shard)) gaps.lacksAll(shard)
      else gaps.lacksBefore(shard, after.get(shard) ?? -Infinity)
    }
    return found
  } catch (thrown) {
    if (signal?.aborted === true || !(thrown instanceof PromhiveError) || thrown.code !== 'UNAVAILABLE') throw thrown
    for (const shard of shards) gaps.lacksAll(shard)
    return []
  }
}
