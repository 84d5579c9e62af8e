// Keeps a client's query from silently missing a write that was acknowledged before any replica had it.
//
// A node acknowledges a write once it is durable, in NATS or in its own spool, and waits only some seconds for the
// replicas. If these are slow or out of reach, the write is *unapplied*. Each node names its newest unapplied records:
//
//   if the node                 the query learns of its records from
//   is this one                 the local writers
//   has responded in time       the node's report to the query
//   only sends heartbeats       the node's last heartbeat
//   is down or partitioned      nowhere
//   is starting                 nowhere
//
// A replica that lacks one of the records refuses the read. The query tries the other replicas, and warns if they all
// refuse.
//
// In the last three rows, the query may not know of all records. Its response then names the node, if the node is known
// to receive writes. This is an info, not a warning, because a dead node looks the same, and a warning would mark all
// responses as partial for days.
//
// Rules do not use any of this, because a slow node must not stop their alerts. They wait briefly (unacked-wait.ts).
import { isStarting, type Membership } from '../../../actors/membership/membership.ts'
import { heartbeatDueMs } from '../../../actors/membership/timers.ts'
import type { HiddenAppends } from '../../../protocols/bus/append-report.ts'
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import { otherNodes } from '../../../protocols/http/node-states.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { UnappliedByNode } from '../../storage/shards/shared/isolation.ts'

/** The unapplied records that one query must see, and the replicas that lack them. */
export class UnappliedRecords {
  readonly #membership: Membership
  readonly #reported: UnappliedByNode
  readonly #records: readonly SpooledId[]
  /** By node: the shards for which it has refused the query. */
  readonly #lackingShardsByNode = new Map<NodeId, readonly ShardId[]>()

  /** @param reported the unapplied records of each node that has responded when the query began. */
  constructor(membership: Membership, reported: UnappliedByNode = new Map()) {
    this.#membership = membership
    this.#reported = reported
    this.#records = membership.table.nodes.flatMap(
      ({ number }) => reported.get(number) ?? membership.unappliedOf(number),
    )
  }

  /** The records that a node must have to serve these shards, except for those that it is known to lack. */
  requiredOf(node: NodeId, shards: readonly ShardId[]): SpooledId[] {
    return this.#records.filter(({ shard }) => shards.includes(shard) && !this.lacks(shard, node))
  }

  lacks(shard: ShardId, node: NodeId): boolean {
    return this.#lackingShardsByNode.get(node)?.includes(shard) === true
  }

  /** Remembers the shards that a node's error names. Returns false if the error is no `unappliedRecordsError`. */
  noteRefusal(node: NodeId, thrown: unknown): boolean {
    if (!(thrown instanceof PromhiveError)) return false
    const shards = thrown.detail['lackingShards'] as ShardId[] | undefined
    if (shards === undefined) return false

    const earlierShards = this.#lackingShardsByNode.get(node) ?? []
    this.#lackingShardsByNode.set(node, [...earlierShards, ...shards])
    return true
  }

  /**
   * The names of the members that may have acknowledged writes of which this query does not know.
   * @param hasResponded whether a node has named its records in a poll (view-poller.ts).
   */
  unreachableReceivers(hasResponded: (node: NodeId) => boolean): string[] {
    const membership = this.#membership
    // A node that misses a single request is not in doubt while its heartbeats show that its writes are applied
    const isInDoubt = (node: NodeId): boolean =>
      membership.isPartitioned ||
      membership.sinceHeartbeatMs(node) > heartbeatDueMs ||
      isStarting(membership, node) ||
      membership.unappliedOf(node).length > 0

    return otherNodes(membership.table, membership.number)
      .filter(({ receivesWrites }) => receivesWrites === true)
      .filter(({ number }) => !this.#reported.has(number) && !hasResponded(number) && isInDoubt(number))
      .map(({ name }) => name)
  }
}

/** The field `unapplied` of this node's report, which is left out in a healthy hive. */
export function unappliedPartOf(membership: Membership): Pick<HiddenAppends, 'unapplied'> {
  const unapplied = membership.unappliedOf(membership.number)
  return unapplied.length === 0 ? {} : { unapplied }
}

/** The error with which a node refuses a read, because its replicas of these shards lack required records. */
export function unappliedRecordsError(lackingShards: readonly ShardId[]): PromhiveError {
  return new PromhiveError(
    'UNAVAILABLE',
    `cannot answer for shard ${lackingShards[0]}: acknowledged samples have not reached this replica yet`,
    { lackingShards },
  )
}
