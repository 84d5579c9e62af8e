// The state of one query while hive-holders.ts tries replica after replica.
//
//   pending ──a replica responds──▶ read
//      └──all in-sync replicas have failed──▶ unreadable
//
// Invariant: no shard is read twice, which would count its series twice.
import { inSyncNodes, type Membership } from '../../../actors/membership/membership.ts'
import { parentOf } from '../../../protocols/bus/shard-numbers.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { assert } from '../../core/base/assert.ts'
import type { NodeId, ShardId } from '../../core/model/ids.ts'
import type { Gaps } from '../../storage/shards/shared/gaps.ts'
import type { UnappliedByNode } from '../../storage/shards/shared/isolation.ts'
import { QueryLosses } from '../repair/query-losses.ts'
import type { HiveView } from './hive-view.ts'
import { UnappliedRecords } from './unapplied-records.ts'

export class QueryProgress {
  /** The shards to request in the next attempt. */
  pending: ShardId[]
  readonly unreadable: ShardId[] = []
  /** The nodes that are not tried again, with their error messages. */
  readonly failures = new Map<NodeId, string>()
  /** The time ranges in which replicas have said that they may lack samples. */
  readonly losses: QueryLosses
  /**
   * The records that were acknowledged to clients, but that replicas may still lack. Null unless the query is a
   * client's.
   */
  readonly unapplied: UnappliedRecords | null
  /** The result of the latest poll of the nodes; null if the query has needed none. */
  view: HiveView | null = null
  /** When a shard is out of replicas, the query polls the nodes and tries them all once more: its last attempt. */
  hasBegunLastAttempt = false
  readonly #membership: Membership
  /** Collects what the result lacks, and needs the number of shards. Undefined if the query must be complete. */
  readonly #gaps: Gaps | undefined
  readonly #readShards = new Set<ShardId>()
  #shardCount: number

  /** @param reported the `unapplied` records that the nodes have named when the query began. */
  constructor(membership: Membership, gaps: Gaps | undefined, reported?: UnappliedByNode) {
    this.#membership = membership
    this.#gaps = gaps
    this.losses = new QueryLosses(gaps)
    this.unapplied = gaps?.isOfRule === false ? new UnappliedRecords(membership, reported) : null
    this.pending = [...membership.table.rows.keys()]
    this.#shardCount = this.pending.length
    if (gaps !== undefined) gaps.shards = this.#shardCount
  }

  /** Whether all in-sync replicas of some pending shard have failed. */
  get isOutOfReplicas(): boolean {
    return this.pending.some((shard) => inSyncNodes(this.#membership, shard).every((node) => this.failures.has(node)))
  }

  /** Whether a shard has split since `followSplits` was last called. */
  get hasMissedSplit(): boolean {
    return this.#shardCount < this.#membership.table.rows.length
  }

  /** Adds the children of unread shards that have split. A shard that was read before its split had their series. */
  followSplits(): void {
    if (!this.hasMissedSplit) return

    while (this.hasMissedSplit) {
      // Each split adds one shard, which gets the next number
      const child = this.#shardCount
      this.#shardCount++
      const parent = parentOf(child)
      if (this.pending.includes(parent)) this.pending.push(child)
      if (this.unreadable.includes(parent)) this.unreadable.push(child)
    }
    if (this.#gaps !== undefined) this.#gaps.shards = this.#shardCount

    // A replica that has split refuses requests that assume the old number of shards, so all nodes get a new chance.
    this.failures.clear()
    this.view = null
    this.hasBegunLastAttempt = false
  }

  markUnreadable(shards: readonly ShardId[]): void {
    appendAll(this.unreadable, shards)
    this.pending = this.pending.filter((shard) => !shards.includes(shard))
  }

  markRead(shard: ShardId): void {
    assert(!this.#readShards.has(shard), 'a query has read a shard twice, and would count its series twice')
    this.#readShards.add(shard)
  }
}
