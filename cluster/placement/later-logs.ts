// Changes the row of a shard when a new log replaces one that the servers have lost. The row also contains the permanently lost records: those that
// a replica had applied, if no such replica remains.
import { logOf, type ClusterTable, type GoneRecords, type LaterLog, type TableRow } from '../../protocols/bus/cluster-table.ts'
import { largest, smallest } from '../../src/base/extremes.ts'

/** Adds a log that begins after the last record in the replica of `node`, which is then the only in-sync replica. Null if another log has already replaced `lost`. */
export function withNewLog(row: TableRow, node: number, lost: number, next: LaterLog): TableRow | null {
  if (logOf(row) !== lost) return null
  const others = [...row.ready, ...row.learning].filter((other) => other !== node)
  // a partial replica follows the lost log: its samples are written to the new one, and it is dropped
  return { ready: [node], learning: others, partial: undefined, logs: [...(row.logs ?? []), next] }
}

/** The replica that the newest log began with is lost or down: the log now begins with the replica of `node`, which has fewer records. */
export function withBase(row: TableRow, node: number, { first, base, gone, owed }: LaterLog): TableRow | null {
  if (logOf(row) !== first) return null
  const { gone: before, owed: owedBefore, base: baseBefore, stray: diverged } = row.logs!.at(-1)!
  const down = [...new Set([...(diverged?.nodes ?? []), ...row.ready])].filter((other) => other !== node)
  return {
    ...row,
    logs: row.logs!.with(-1, {
      first,
      base,
      gone: before === undefined || gone === undefined ? (gone ?? before) : sumOf([before, gone]),
      owed: owed === undefined ? owedBefore : { ...owed, nodes: [...new Set([...(owedBefore?.nodes ?? []), ...owed.nodes])] },
      stray: down.length === 0 ? undefined : { nodes: down, base: Math.max(baseBefore, diverged?.base ?? 0) },
    }),
  }
}

/** The records of the log `log` that a node's replica has and the other replicas lack: those after `from`, up to `to`. Null if its replica began like theirs. */
export function divergenceOf({ logs = [] }: TableRow, node: number): Readonly<{ log: number; from: number; to: number }> | null {
  const at = logs.findIndex(({ stray: diverged }) => diverged?.nodes.includes(node) === true)
  return at < 0 ? null : { log: logs[at - 1]?.first ?? 1, from: logs[at]!.base, to: logs[at]!.stray!.base }
}

/** Number of records up to an offset, over all logs. Records of a log after the offset at which the next one took over do not count. */
function recordsUntil(row: TableRow, offset: number): number {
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
  /** Last record of the replica that the new log begins with. */
  offset: number
  /** Time of the newest sample in that replica; -Infinity: it has none. */
  newestMs: number
  /** Offsets of the last records that replicas had applied, as far as living nodes know. */
  applied: readonly number[]
  /** Whether the replica was read from a snapshot, and lacks later records that its node had applied. */
  isTorn: boolean
  nowMs: number
}>

/** What is gone when a log begins after the best replica that is left; undefined: nothing, as far as is known. */
export function goneBehind(row: TableRow, { offset, newestMs, applied, isTorn, nowMs }: NewLogBehind): GoneRecords | undefined {
  const records = Math.max(0, recordsUntil(row, Math.max(offset, largest(applied))) - recordsUntil(row, offset))
  if (records === 0 && !isTorn) return undefined
  const toMs = Math.round(nowMs)
  return { records, fromMs: Math.max(0, Math.min(Math.floor(newestMs), toMs)), toMs }
}

/** Called when a replica of a lost log is available again: its records up to `offset` are no longer lost. Null if they were not. */
export function withReturned(
  row: TableRow,
  log: number,
  { offset, newestMs, isTorn }: Pick<NewLogBehind, 'offset' | 'newestMs' | 'isTorn'>,
): TableRow | null {
  const { logs = [] } = row
  const at = log === 1 ? 0 : logs.findIndex(({ first }) => first === log) + 1
  const next = logs[at]
  if (next?.gone === undefined || (log !== 1 && at === 0) || offset <= next.base) return null
  const { records, fromMs, toMs } = next.gone
  const left = Math.max(0, records - (offset - next.base))
  const gone = left > 0 || isTorn ? { records: left, fromMs: Math.min(toMs, Math.max(fromMs, Math.floor(newestMs))), toMs } : undefined
  return { ...row, logs: logs.with(at, { ...next, gone }) }
}

/** Notes that a node has no further samples that are missing in the logs of a shard. Null if none were expected from it. */
export function withBrought(row: TableRow, node: number): TableRow | null {
  if (!owes(row, node)) return null
  const without = <T extends Readonly<{ nodes: readonly number[] }>>(list: T | undefined): T | undefined => {
    const nodes = list?.nodes.filter((one) => one !== node) ?? []
    return nodes.length > 0 ? { ...list!, nodes } : undefined
  }
  const logs = row.logs!.map((log) => ({ ...log, owed: without(log.owed), stray: without(log.stray) }))
  return { ...row, logs }
}

export function owes({ logs = [] }: TableRow, node: number): boolean {
  return logs.some(({ owed, stray: diverged }) => owed?.nodes.includes(node) === true || diverged?.nodes.includes(node) === true)
}

/** Samples of a shard from before this time may still be on their way from a replica of a lost log; -Infinity: none are. Nobody waits for unresponsive nodes that have left. */
export function owedUntilMs(
  hive: Readonly<{ table: Pick<ClusterTable, 'rows' | 'nodes'>; isAlive(node: number): boolean }>,
  shard: number,
): number {
  const { rows, nodes } = hive.table
  const isThere = (node: number): boolean => nodes.some(({ number, state }) => number === node && (state !== 'left' || hive.isAlive(node)))
  return Math.max(
    -Infinity,
    largest((rows[shard]!.logs ?? []).map(({ owed }) => (owed?.nodes.some(isThere) === true ? owed.toMs : -Infinity))),
  )
}

function sumOf(all: readonly GoneRecords[]): GoneRecords {
  return {
    records: all.reduce((sum, { records }) => sum + records, 0),
    fromMs: smallest(all.map(({ fromMs }) => fromMs)),
    toMs: largest(all.map(({ toMs }) => toMs)),
  }
}

/** What is gone in the whole hive; null: nothing. */
export function goneOf({ rows }: Pick<ClusterTable, 'rows'>): (GoneRecords & Readonly<{ shards: number }>) | null {
  const byShard = rows
    .map(({ logs = [] }) => logs.flatMap(({ gone }) => (gone === undefined ? [] : [gone])))
    .filter(({ length }) => length > 0)
  return byShard.length === 0 ? null : { ...sumOf(byShard.flat()), shards: byShard.length }
}
