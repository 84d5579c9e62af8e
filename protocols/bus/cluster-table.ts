// The table of a hive: the value that all its nodes agree on. It lists the members of the hive, the nodes with replicas of each shard, and the distribution of
// the work. It is written rarely: when a node joins, leaves or fails, and while shards move.
//
//   rows[shard]   ready: nodes with an in-sync replica, which answer queries        learning: nodes that are creating a replica
//                 partial: while no node with an in-sync replica is alive, the node that has at least the records that the log still contains
//   work[slot]    the node that scrapes the targets and evaluates the rule groups whose hash gives this slot; 0 if none does yet
import { utf8Bytes, utf8Text } from '../../src/base/bytes.ts'
import { messageOf, PromhiveError } from '../../src/base/errors.ts'
import { count, list, object, text, textOf, withDefault, type Shape } from '../../src/base/shape.ts'

export const tableFormat = 1
/** Format of a table in which logs have replaced lost ones. */
const tableFormatOfLogs = 2

/** `left`: the node has handed over everything and is not in the hive any more. Its number is never used again. */
export type NodeState = 'member' | 'draining' | 'left'
export type ClusterNode = Readonly<{
  /** From 1 on; a node's number never changes. */
  number: number
  name: string
  /** Replicas of a shard are placed in different zones if there are several; '' for none. */
  zone: string
  /** The address of its HTTP server for other nodes: http://host:port, with the route prefix if there is one. */
  address: string
  /** SHA-256 of the certificate of its HTTP server, '' if it has none; missing if an older version registered the node. */
  certificate?: string | undefined
  state: NodeState
}>
/**
 * Permanently lost records: at least `records` of them, 0 if the number is unknown. Their samples are from `fromMs` (0: from the beginning) to `toMs`.
 */
export type GoneRecords = Readonly<{ records: number; fromMs: number; toMs: number }>
/** Nodes that may have samples from before `toMs` which the replica that a log began with lacks. A node is listed until it has written them to the log. */
export type OwedSamples = Readonly<{ nodes: readonly number[]; toMs: number }>
/** Nodes whose replicas began a log after the record `base`, and were down when it was continued from a replica with fewer records. */
export type DivergedReplicas = Readonly<{ nodes: readonly number[]; base: number }>
/** A log that has replaced a lost one: it begins at offset `first`, and continues a replica whose last record had the offset `base` in the log before. */
export type LaterLog = Readonly<{
  first: number
  base: number
  gone?: GoneRecords | undefined
  owed?: OwedSamples | undefined
  /** The diverged replicas. */
  stray?: DivergedReplicas | undefined
}>
export type TableRow = Readonly<{
  /** Nodes with an in-sync replica. The first living one is the shard leader. */
  ready: readonly number[]
  /** Nodes that are building a replica (learners). */
  learning: readonly number[]
  partial?: readonly number[] | undefined
  /** Logs after the first one, in order; missing if there are none. */
  logs?: readonly LaterLog[] | undefined
}>
export type ClusterTable = Readonly<{
  /** Raised only when all nodes can read the new one. */
  format: number
  /**
   * Increases by one with each change. A node never returns to an older table, even if the servers have lost theirs. If a stored table replaces a lost one, its
   * revision is increased by a large number, so that it is newer than all changes that others may still make to the old table.
   */
  revision: number
  /** Tells this hive from others on the same servers. */
  hive: string
  /** Secret by which nodes know each other's HTTP requests. */
  secret: string
  /** Wanted replicas of a shard. */
  copies: number
  nodes: readonly ClusterNode[]
  rows: readonly TableRow[]
  work: readonly number[]
}>

const state = textOf((value) => ['member', 'draining', 'left'].includes(value), 'member, draining or left') as Shape<NodeState>
const node = object({
  number: count,
  name: text,
  zone: text,
  address: text,
  certificate: withDefault<string | undefined>(text, undefined),
  state,
})
const gone = object({ records: count, fromMs: count, toMs: count })
const owed = object({ nodes: list(count), toMs: count })
const laterLogs = list(
  object({
    first: count,
    base: count,
    gone: withDefault<GoneRecords | undefined>(gone, undefined),
    owed: withDefault<OwedSamples | undefined>(owed, undefined),
    stray: withDefault<DivergedReplicas | undefined>(object({ nodes: list(count), base: count }), undefined),
  }),
)
const row = object({
  ready: list(count),
  learning: list(count),
  partial: withDefault<readonly number[] | undefined>(list(count), undefined),
  logs: withDefault<LaterLog[] | undefined>(laterLogs, undefined),
})
const table = object({
  format: count,
  revision: count,
  hive: text,
  secret: text,
  copies: count,
  nodes: list(node),
  rows: list(row),
  work: list(count),
})

export function encodeTable(value: ClusterTable): Uint8Array {
  const hasLaterLogs = value.rows.some(({ logs }) => logs !== undefined)
  return utf8Bytes(JSON.stringify(hasLaterLogs ? { ...value, format: tableFormatOfLogs } : value))
}

/** Throws DECODE if the bytes are not a table, and STORAGE_NEWER if a newer version wrote it, independent of its fields. */
export function decodeTable(bytes: Uint8Array): ClusterTable {
  try {
    const json: unknown = JSON.parse(utf8Text(bytes))
    refuseNewer(json)
    return table(json, '')
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    throw new PromhiveError('DECODE', `cannot read the table of the hive: ${messageOf(thrown)}`, { bytes: bytes.length }, thrown)
  }
}

/** A table of a newer format names in `needs` the first version that reads it. */
function refuseNewer(json: unknown): void {
  const { format, needs } = (json ?? {}) as { format?: unknown; needs?: unknown }
  if (typeof format !== 'number' || format <= tableFormatOfLogs) return
  const wanted = typeof needs === 'string' ? ` to Promhive ${needs} or newer` : ''
  throw new PromhiveError(
    'STORAGE_NEWER',
    `cannot read the table of the hive: it has format ${format} and this program reads ${tableFormatOfLogs}: update this node${wanted} first`,
    { format },
  )
}

/** The distance between the first offsets of a shard's successive logs, so that an offset identifies its log. */
export const offsetsPerLog = 2 ** 32

/** First offset of a log that replaces another one. @param chance random, from 0 to 1: two nodes that both begin a log choose different offsets. */
export function nextLog(offset: number, chance: number): number {
  return (Math.floor(offset / offsetsPerLog) + 1) * offsetsPerLog + Math.floor(chance * (offsetsPerLog / 2))
}

export function isLaterLog(offset: number, before: number): boolean {
  return Math.floor(offset / offsetsPerLog) > Math.floor(before / offsetsPerLog)
}

/** First offset of a shard's current log, which also identifies this log. */
export function logOf({ logs }: TableRow): number {
  return logs?.at(-1)?.first ?? 1
}

export function nodeOf(from: ClusterTable, number: number): ClusterNode | undefined {
  return from.nodes.find((one) => one.number === number)
}
