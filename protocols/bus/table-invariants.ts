// The invariants of the hive's table, as assertions. A node checks them before it writes or accepts a table, so a bug
// cannot spread to the other nodes, and every run of the simulator tests them. docs/internals/replication.md explains
// why each one matters.
//
// The table has a row for each shard. `ready` lists the nodes with an in-sync replica, `learning` those that build one
// (learners), and `partial` those that serve only the log's remaining records while all in-sync replicas are down.
// `verified` nodes have checked their replica, and `logs` are those that followed the first one, which begins at 1.
import { assert } from '../../src/core/base/assert.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { firstShardsOf, nodeOf, type ClusterTable, type TableRow } from './cluster-table.ts'
import { repairingNodes } from './older-members.ts'

const isDistinct = (numbers: readonly number[]): boolean => new Set(numbers).size === numbers.length

/** What holds for every table, whichever version wrote it. */
export function assertTable({ nodes, rows, split }: ClusterTable): void {
  // The added 0 makes a node with the number 0 a duplicate
  assert(isDistinct([0, ...nodes.map(({ number }) => number)]), 'the numbers of nodes are not distinct and positive')
  // The numbers of shards that the hive was founded with, and that it should have
  const { from, to } = split ?? { from: rows.length, to: rows.length }
  for (const shards of [from, to])
    assert(shards > 0 && (shards & (shards - 1)) === 0, `${shards} shards are not a power of two`)
  assert(from <= rows.length && rows.length <= to, `${rows.length} shards are not between ${from} and ${to}`)
  for (const [shard, { ready, learning, partial = [], logs = [] }] of rows.entries()) {
    assert(isDistinct([...ready, ...learning]) && isDistinct(partial), `shard ${shard}: a node is listed twice`)
    assert(
      logs.every(({ first }, i) => first > (logs[i - 1]?.first ?? 1)),
      `shard ${shard}: a log does not begin after its predecessor`,
    )
  }
}

/** What holds for every change that a node writes. */
export function assertChange(before: ClusterTable, next: ClusterTable): void {
  assertTable(next)
  assert(next.hive === before.hive && next.foundedMs === before.foundedMs, 'the identity of the hive has changed')
  assert(next.secret === before.secret, 'the secret has changed, which would lock out the nodes that are partitioned')
  assert(next.work.length === before.work.length, 'the number of work slots has changed')
  for (const { number } of before.nodes)
    assert(nodeOf(next, number) !== undefined, `node ${number} was removed, so its number could be reused`)
  assert(firstShardsOf(next) === firstShardsOf(before), 'the number of shards has changed without a split')
  assert([0, 1].includes(next.rows.length - before.rows.length), 'shards were removed, or several were added at once')
  for (const { number, incarnation } of next.nodes) {
    const epoch = nodeOf(before, number)?.incarnation?.epoch ?? 0
    assert((incarnation?.epoch ?? 0) >= epoch, `node ${number}: an older incarnation has replaced ${epoch}`)
  }
  for (const [shard, { logs = [] }] of before.rows.entries())
    assert(
      logs.every(({ first }, i) => next.rows[shard]!.logs?.[i]?.first === first),
      `shard ${shard}: a log was forgotten`,
    )
}

/**
 * What holds for the rows that the planner (the node that assigns replicas) proposes. It may not promote a learner,
 * because only a node itself can know that its replica has caught up.
 * @param isThere false for nodes that have been down for long. Their replicas are neither verified nor counted.
 */
export function assertPlan(
  table: ClusterTable,
  next: readonly TableRow[],
  isThere: (node: NodeId) => boolean = () => true,
): void {
  for (const [shard, { ready, learning, partial = [], verified = [], logs }] of table.rows.entries()) {
    const row = next[shard]!
    assert(ready.length === 0 || row.ready.length > 0, `shard ${shard}: the last in-sync replica was dropped`)
    assert(
      row.ready.every((node) => ready.includes(node) || partial.includes(node)),
      `shard ${shard}: the planner has promoted a node without a replica`,
    )
    for (const node of row.learning)
      assert(
        learning.includes(node) || nodeOf(table, node)?.state === 'member',
        `shard ${shard}: the new learner is not a member`,
      )
    // A partial replica is promoted only when no other one is left to compare it with
    const remaining = row.ready.filter(isThere)
    // Nodes of older releases cannot verify their replicas, so `repairingNodes` leaves them out
    const isVerified = repairingNodes(table, remaining).every(
      (node) => verified.includes(node) || partial.includes(node),
    )
    assert(
      isVerified || ready.every((node) => row.ready.includes(node)),
      `shard ${shard}: the remaining replicas are not verified`,
    )
    const removed = ready.filter((node) => !row.ready.includes(node))
    assert(
      remaining.length >= table.copies || removed.every((node) => nodeOf(table, node)?.state !== 'member'),
      `shard ${shard}: a member's replica was dropped before others have replaced it`,
    )
    assert(row.logs === logs, `shard ${shard}: the planner has changed the logs`)
  }
}
