// Pure functions over the table for splitting shards (docs/internals/replication.md#splitting-a-shard). `split.to` says
// how many shards the hive should have. They split one at a time, and each split adds the row of its child: a new shard
// that takes half of the series of its parent. `split.from` is the number of shards that the hive was founded with.
import { firstShardsOf, type ClusterTable, type LaterLog, type TableRow } from '../../protocols/bus/cluster-table.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { ShardId } from '../../src/core/model/ids.ts'
import { hiveShardsMax, parentOf, powerOfTwoAtLeast } from '../../protocols/bus/shard-numbers.ts'

/** The number of shards that the hive will have when all splits are done. */
export function wantedShards({ split, rows }: Pick<ClusterTable, 'split' | 'rows'>): number {
  return split?.to ?? rows.length
}

/** The shard that splits next; null if the hive has all its shards. */
export function nextToSplit(table: Pick<ClusterTable, 'split' | 'rows'>): ShardId | null {
  // Shards are numbered from 0
  const nextChild = table.rows.length
  return nextChild < wantedShards(table) ? parentOf(nextChild) : null
}

/**
 * The change by which the hive grows to `to` shards; null if that is its target already. Throws BAD_REQUEST if it
 * cannot.
 */
export function withWantedShards(table: ClusterTable, to: number): Partial<ClusterTable> | null {
  const refuse = (why: string): never => {
    throw new PromhiveError('BAD_REQUEST', `cannot reshard: ${why}`, { shards: to })
  }
  const { rows } = table

  const isValidCount = to <= hiveShardsMax && to === powerOfTwoAtLeast(to)
  if (!isValidCount) refuse(`the number of shards must be a power of two up to ${hiveShardsMax}`)
  if (to < rows.length) refuse(`the hive has ${rows.length} shards, and shards cannot be merged`)
  if (to === wantedShards(table)) return null
  return { split: { from: firstShardsOf(table), to } }
}

/**
 * Adds the row of the next child, whose replicas are those of its parent. It lists the parent's logs too, as its own
 * earlier ones.
 * @param log the child's first log, which begins at offset `first`, and continues the parent's log from offset `base`.
 */
export function withChild(
  table: ClusterTable,
  log: Required<Pick<LaterLog, 'first' | 'base' | 'splitMs'>>,
): Partial<ClusterTable> {
  const { rows } = table
  const child = rows.length
  const { ready, logs = [] } = rows[parentOf(child)]!
  // Only the parent's row reports the lost records (`gone`), so that they do not count twice.
  const inherited = logs.map((parentLog): LaterLog => ({ ...parentLog, gone: undefined }))
  const childRow = { ready, learning: [], logs: [...inherited, log] }

  // Once a split has begun, the hive grows at least to the next power of two
  const targetShards = Math.max(wantedShards(table), powerOfTwoAtLeast(rows.length + 1))
  return { rows: [...rows, childRow], split: { from: firstShardsOf(table), to: targetShards } }
}

/**
 * The first log of a shard that a split has created; undefined for other shards. Its `base` is the parent's offset at
 * the split. Only such logs have a `splitMs`, and earlier ones in the row are inherited from the shard's ancestors.
 */
export function splitLogOf({ logs = [] }: TableRow): LaterLog | undefined {
  return logs.findLast(({ splitMs }) => splitMs !== undefined)
}

/**
 * Adds to a table the shards that only an earlier one has. NATS may lose the newest changes of a table, but a split
 * cannot be undone.
 */
export function withShardsOf(table: ClusterTable, earlier: ClusterTable): ClusterTable {
  if (table.hive !== earlier.hive || earlier.rows.length <= table.rows.length) return table
  return {
    ...table,
    rows: [...table.rows, ...earlier.rows.slice(table.rows.length)],
    split: { from: firstShardsOf(earlier), to: Math.max(wantedShards(table), wantedShards(earlier)) },
  }
}
