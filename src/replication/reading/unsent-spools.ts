// Lets queries warn of samples that exist only in the spool of a node that is down. A spool is where records wait on
// their writer's disk until NATS accepts them.
//
// If this node and NATS were down together, the other nodes have spooled records that this node has not seen. One of
// them may stop before it has sent its spool, as in a series of reboots. Then nobody can tell that samples are missing.
// So from its start, this node asks the others for their newest spooled records, and remembers the responses.
import type { Membership } from '../../../actors/membership/membership.ts'
import { pollEveryMs, viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { nodeOf } from '../../../protocols/bus/cluster-table.ts'
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import { hasLeft, otherNodes } from '../../../protocols/http/node-states.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Peers } from '../peers/peers.ts'
import type { OwnReplicas } from './replica-responder.ts'
import { viewRequest } from '../peers/questions.ts'

type UnsentSpoolsDependencies = Readonly<{
  membership: Pick<Membership, 'table' | 'number'>
  /** This node's replicas. */
  own: Pick<OwnReplicas, 'lacks'>
  peers: Pick<Peers, 'request'>
  clock: Clock
}>

export class UnsentSpools {
  readonly #deps: UnsentSpoolsDependencies
  /** By node: its newest spooled record of each shard. */
  readonly #newestSpooledByNode = new Map<NodeId, readonly SpooledId[]>()
  #isStopped = false

  constructor(deps: UnsentSpoolsDependencies) {
    this.#deps = deps
    for (const { number } of otherNodes(deps.membership.table, deps.membership.number)) void this.#watch(number)
  }

  get isEmpty(): boolean {
    return this.#newestSpooledByNode.size === 0
  }

  /** The shards whose local replica lacks one of the remembered records. */
  lackingShards(): Promise<ShardId[]> {
    return this.#deps.own.lacks([...this.#newestSpooledByNode.values()].flat())
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Polls a node until its spool is empty, or it has left the hive. */
  async #watch(node: NodeId): Promise<void> {
    const { membership, peers, clock } = this.#deps
    while (!this.#isStopped && !hasLeft(nodeOf(membership.table, node))) {
      const { rows, revision } = membership.table
      const request = viewRequest([...rows.keys()], revision)
      const view = await peers.request(node, request, viewDeadlineMs).catch(() => null)

      // `kept` lists the node's newest spooled records. While the node is down, its last response stays valid.
      const newest = view?.kept ?? this.#newestSpooledByNode.get(node) ?? []
      if (newest.length === 0) break
      this.#newestSpooledByNode.set(node, newest)
      await clock.sleep(pollEveryMs)
    }
    this.#newestSpooledByNode.delete(node)
  }
}
