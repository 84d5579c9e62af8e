// Pure functions over a shard's row in the table, for when NATS has lost the shard's log. A new log then continues from
// one replica, its base, and the row's entry for that log records what the base lacks:
//
//   gone    records that were applied once, but that no available replica has
//   owed    nodes that may have further samples, and have yet to write them to the new log
//   stray   diverged replicas: they were the base, but were down when the log was continued from a replica with fewer
//           records
import { hasLeft } from '../../protocols/http/node-states.ts'
import {
  logOf,
  type ClusterTable,
  type GoneRecords,
  type LaterLog,
  type TableRow,
} from '../../protocols/bus/cluster-table.ts'
import { largest, smallest } from '../../src/base/extremes.ts'
import type { NodeId, Offset, ShardId } from '../../src/model/ids.ts'

/**
 * Adds a log that continues the replica on `node`, which becomes the only in-sync one. Null if `lost` was already
 * replaced.
 */
export function withNewLog(row: TableRow, node: NodeId, lost: number, next: LaterLog): TableRow | null {
  if (logOf(row) !== lost) return null
  const others = [...row.ready, ...row.learning].filter((other) => other !== node)
  // A partial replica belongs to the lost log, so it is dropped. Its node writes its samples to the new log.
  return { ready: [node], learning: others, partial: undefined, logs: [...(row.logs ?? []), next] }
}

/**
 * Bases the newest log on the shorter replica of `node`, because the original base is lost or down. Null if the log was
 * replaced.
 */
export function withBase(row: TableRow, node: NodeId, { first, base, gone, owed }: LaterLog): TableRow | null {
  if (logOf(row) !== first) return null

  const { gone: before, owed: owedBefore, base: baseBefore, stray: diverged, splitMs } = row.logs!.at(-1)!
  const down = [...new Set([...(diverged?.nodes ?? []), ...row.ready])].filter((other) => other !== node)

  return {
    ...row,
    logs: row.logs!.with(-1, {
      first,
      base,
      ...(splitMs !== undefined && { splitMs }),
      gone: before === undefined || gone === undefined ? (gone ?? before) : sumOf([before, gone]),
      owed:
        owed === undefined
          ? owedBefore
          : { ...owed, nodes: [...new Set([...(owedBefore?.nodes ?? []), ...owed.nodes])] },
      stray: down.length === 0 ? undefined : { nodes: down, base: Math.max(baseBefore, diverged?.base ?? 0) },
    }),
  }
}

/**
 * The records that only a node's diverged replica has: those of `log` after `from`, up to `to`. Null if it has not
 * diverged.
 */
export function divergenceOf(
  { logs = [] }: TableRow,
  node: NodeId,
): Readonly<{ log: Offset; from: number; to: number }> | null {
  const at = logs.findIndex(({ stray: diverged }) => diverged?.nodes.includes(node) === true)
  return at < 0 ? null : { log: logs[at - 1]?.first ?? 1, from: logs[at]!.base, to: logs[at]!.stray!.base }
}

/** Counts the records up to an offset, across all logs. A log's records after the base of the next log do not count. */
function recordsUntil(row: TableRow, offset: Offset): number {
  const logs = [{ first: 1, base: 0 }, ...(row.logs ?? [])]
  let records = 0
  for (let at = logs.length - 1, end = offset; at >= 0; at--) {
    const { first, base } = logs[at]!
    if (first <= end + 1) {
      records += end - first + 1
      end = base
    } else end = Math.min(end, base)
  }
  return records
}

export type NewLogBehind = Readonly<{
  /** Offset of the last record in the replica that the new log continues. */
  offset: Offset
  /** Time of the newest sample in that replica; -Infinity: it has none. */
  newestMs: number
  /** The last offsets that replicas are known to have applied, according to the live nodes. */
  applied: readonly Offset[]
  /** Whether the replica was read from a snapshot, and lacks later records that its node had applied. */
  isTorn: boolean
  nowMs: number
}>

/** The records that are lost if a new log continues from the given replica; undefined if no loss is known. */
export function goneBehind(
  row: TableRow,
  { offset, newestMs, applied, isTorn, nowMs }: NewLogBehind,
): GoneRecords | undefined {
  const records = Math.max(0, recordsUntil(row, Math.max(offset, largest(applied))) - recordsUntil(row, offset))
  if (records === 0 && !isTorn) return undefined
  const toMs = Math.round(nowMs)
  return { records, fromMs: Math.max(0, Math.min(Math.floor(newestMs), toMs)), toMs }
}

/**
 * Reduces the recorded loss when a replica of a lost log returns with records up to `offset`. Null if that changes
 * nothing.
 */
export function withReturned(
  row: TableRow,
  log: Offset,
  { offset, newestMs, isTorn }: Pick<NewLogBehind, 'offset' | 'newestMs' | 'isTorn'>,
): TableRow | null {
  const { logs = [] } = row
  // The loss is recorded in the entry of the following log. The first log, which begins at 1, has no entry.
  const at = log === 1 ? 0 : logs.findIndex(({ first }) => first === log) + 1
  const next = logs[at]
  if (next?.gone === undefined || (log !== 1 && at === 0) || offset <= next.base) return null

  const { records, fromMs, toMs } = next.gone
  const left = Math.max(0, records - (offset - next.base))
  const gone =
    left > 0 || isTorn
      ? { records: left, fromMs: Math.min(toMs, Math.max(fromMs, Math.floor(newestMs))), toMs }
      : undefined
  return { ...row, logs: logs.with(at, { ...next, gone }) }
}

/** Records that a node has written all samples that it owed to the shard's log. Null if it owed none. */
export function withBrought(row: TableRow, node: NodeId): TableRow | null {
  if (!owes(row, node)) return null

  const without = <T extends Readonly<{ nodes: readonly NodeId[] }>>(list: T | undefined): T | undefined => {
    const nodes = list?.nodes.filter((one) => one !== node) ?? []
    return nodes.length > 0 ? { ...list!, nodes } : undefined
  }
  const logs = row.logs!.map((log) => ({ ...log, owed: without(log.owed), stray: without(log.stray) }))
  return { ...row, logs }
}

export function owes({ logs = [] }: TableRow, node: NodeId): boolean {
  return logs.some(
    ({ owed, stray: diverged }) => owed?.nodes.includes(node) === true || diverged?.nodes.includes(node) === true,
  )
}

/**
 * The time before which a shard may still receive samples from replicas of a lost log; -Infinity if none are owed.
 * Ignores nodes that are both removed and down.
 */
export function owedUntilMs(
  hive: Readonly<{ table: Pick<ClusterTable, 'rows' | 'nodes'>; isAlive(node: NodeId): boolean }>,
  shard: ShardId,
): number {
  const { rows, nodes } = hive.table
  const isThere = (node: NodeId): boolean =>
    nodes.some((one) => one.number === node && (!hasLeft(one) || hive.isAlive(node)))

  const { logs = [] } = rows[shard]!
  const endsMs = logs.map(({ owed }) => (owed?.nodes.some(isThere) === true ? owed.toMs : -Infinity))
  return largest(endsMs)
}

function sumOf(all: readonly GoneRecords[]): GoneRecords {
  return {
    records: all.reduce((sum, { records }) => sum + records, 0),
    fromMs: smallest(all.map(({ fromMs }) => fromMs)),
    toMs: largest(all.map(({ toMs }) => toMs)),
  }
}

/** Sums up the lost records of all shards; null if there are none. */
export function goneOf({ rows }: Pick<ClusterTable, 'rows'>): (GoneRecords & Readonly<{ shards: number }>) | null {
  const byShard = rows
    .map(({ logs = [] }) => logs.flatMap(({ gone }) => (gone === undefined ? [] : [gone])))
    .filter(({ length }) => length > 0)
  return byShard.length === 0 ? null : { ...sumOf(byShard.flat()), shards: byShard.length }
}
