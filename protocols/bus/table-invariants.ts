// The invariants of the hive's table, as assertions. A node checks them before it writes or accepts a table, so a bug
// cannot spread to the other nodes, and every run of the simulator tests them. docs/internals/replication.md explains
// why each one matters.
import { assert } from '../../src/core/base/assert.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { firstShardsOf, nodeOf, type ClusterTable, type TableRow } from './cluster-table.ts'

const isDistinct = (numbers: readonly number[]): boolean => new Set(numbers).size === numbers.length
const isPowerOfTwo = (n: number): boolean => n > 0 && (n & (n - 1)) === 0

/** The offset at which the very first log of a shard begins. */
const firstLogOffset = 1

/** What holds for every table, whichever version wrote it. */
export function assertTable({ nodes, rows, split }: ClusterTable): void {
  const nodeNumbers = nodes.map(({ number }) => number)
  assert(isDistinct(nodeNumbers) && !nodeNumbers.includes(0), 'the numbers of nodes are not distinct and positive')

  const { from: foundedShards, to: wantedShards } = split ?? { from: rows.length, to: rows.length }
  for (const shards of [foundedShards, wantedShards])
    assert(isPowerOfTwo(shards), `${shards} shards are not a power of two`)
  assert(
    foundedShards <= rows.length && rows.length <= wantedShards,
    `${rows.length} shards are not between ${foundedShards} and ${wantedShards}`,
  )

  for (const [shard, { ready, learning, partial = [], logs = [] }] of rows.entries()) {
    assert(isDistinct([...ready, ...learning]) && isDistinct(partial), `shard ${shard}: a node is listed twice`)
    assert(
      logs.every(({ first }, i) => first > (logs[i - 1]?.first ?? firstLogOffset)),
      `shard ${shard}: a log does not begin after its predecessor`,
    )
  }
}

/** What holds for every change that a node writes. */
export function assertChange(previous: ClusterTable, next: ClusterTable): void {
  assertTable(next)
  assert(next.hive === previous.hive && next.foundedMs === previous.foundedMs, 'the identity of the hive has changed')
  assert(next.secret === previous.secret, 'the secret has changed, which would lock out the nodes that are partitioned')
  assert(next.work.length === previous.work.length, 'the number of work slots has changed')
  for (const { number } of previous.nodes)
    assert(nodeOf(next, number) !== undefined, `node ${number} was removed, so its number could be reused`)
  assert(firstShardsOf(next) === firstShardsOf(previous), 'the number of shards has changed without a split')
  const addedShards = next.rows.length - previous.rows.length
  assert(addedShards === 0 || addedShards === 1, 'shards were removed, or several were added at once')

  // An incarnation is one run of a node's process. Its epoch grows with each start
  for (const { number, incarnation } of next.nodes) {
    const epoch = nodeOf(previous, number)?.incarnation?.epoch ?? 0
    assert((incarnation?.epoch ?? 0) >= epoch, `node ${number}: an older incarnation has replaced ${epoch}`)
  }

  for (const [shard, { logs = [] }] of previous.rows.entries()) {
    const nextLogs = next.rows[shard]!.logs
    assert(
      logs.every(({ first }, i) => nextLogs?.[i]?.first === first),
      `shard ${shard}: a log was forgotten`,
    )
  }
}

/**
 * What holds for the rows that the planner (the node that assigns replicas) proposes. It may not promote a learner,
 * because only a node itself can know that its replica has caught up.
 * @param isPresent false for nodes that have been down for long. Their replicas are neither verified nor counted.
 */
export function assertPlan(
  table: ClusterTable,
  next: readonly TableRow[],
  isPresent: (node: NodeId) => boolean = () => true,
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

    const remaining = row.ready.filter(isPresent)
    const removed = ready.filter((node) => !row.ready.includes(node))
    // A partial replica needs no verification, because it is promoted only when no other one is left to compare it
    // with.
    const areRemainingVerified = remaining.every((node) => verified.includes(node) || partial.includes(node))
    assert(areRemainingVerified || removed.length === 0, `shard ${shard}: the remaining replicas are not verified`)
    assert(
      remaining.length >= table.copies || removed.every((node) => nodeOf(table, node)?.state !== 'member'),
      `shard ${shard}: a member's replica was dropped before others have replaced it`,
    )
    assert(row.logs === logs, `shard ${shard}: the planner has changed the logs`)
  }
}
