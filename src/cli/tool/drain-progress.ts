// Decides when `promhive cluster drain` stops waiting. A drain moves all replicas off some nodes, which then leave the
// hive. It normally ends when the hive is `settled`: all replicas are on their intended nodes.
import { lostMs } from '../../../actors/membership/timers.ts'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { findNode, hasLeft } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../core/base/errors.ts'

/**
 * Whether the drain of these nodes has ended. Throws UNAVAILABLE if it cannot end without a decision of the operator.
 */
export function isDrainComplete(status: ClusterStatus, names: readonly string[]): boolean {
  if (status.settled) return true

  // Once the nodes have left, keep waiting only if all others are alive: a hive with a dead member may never settle
  const leavingNodes = names.flatMap((name) => findNode(status.nodes, name) ?? []).filter((node) => !hasLeft(node))
  const presentNodes = status.nodes.filter((node) => !hasLeft(node))
  if (leavingNodes.length === 0) return presentNodes.some((node) => !node.alive)

  // A shard cannot move off a leaving node if all nodes with an in-sync replica (`ready`) have long been down
  const lostNodes = presentNodes.filter((node) => node.silentSeconds * 1000 > lostMs)
  const isLeaving = (name: string): boolean => leavingNodes.some((node) => node.name === name)
  const isLost = (name: string): boolean => lostNodes.some((node) => node.name === name)
  const stuckShards = status.shards.filter(({ ready }) => ready.some(isLeaving) && ready.every(isLost))
  const stuckHolders = stuckShards.flatMap(({ ready }) => ready)

  // The hive waits for the holders that are not being drained. A partitioned node (`cutOff`) cannot tell who is down
  const blocking = lostNodes
    .filter(({ name, state }) => state === 'member' && stuckHolders.includes(name))
    .map(({ name }) => name)
  if (blocking.length === 0 || status.cutOff) return false

  throw new PromhiveError(
    'UNAVAILABLE',
    `cannot finish the drain: all replicas of some shards are on nodes that are down. It continues when you start ${blocking.join(', ')}. ` +
      `To give up the older samples of these shards instead: promhive cluster drain ${[...names, ...blocking].join(' ')}`,
  )
}
