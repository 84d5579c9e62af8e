// The table of a hive: the one value that all nodes agree on. It lists the members, the replicas of each shard and the
// assignment of work. It changes rarely: when a node joins, leaves or fails, and while shards move.
//
//   rows[shard].ready      nodes with an in-sync replica; the first live one is the shard leader
//   rows[shard].learning   nodes that are creating a replica
//   rows[shard].partial    nodes that serve the records still in the log while all in-sync replicas are down
//   work[slot]             the node that runs the targets and rule groups that hash to this slot; 0 if unassigned
import { currentNodes, type NodeState } from '../http/node-states.ts'
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { count, flag, list, object, text, textOf, withDefault, type Shape } from '../../src/core/base/shape.ts'
import type { NodeId, Offset, ShardId } from '../../src/core/model/ids.ts'
import { generationShape, type Generation } from './nats-generation.ts'
import { modulusOf } from './shard-numbers.ts'

/** The format of a hive in which a shard's log has been replaced. A hive of release 0.1 has format 1 until then. */
const formatOfLaterLogs = 2
/** The format of a new hive. A table needs this format if it has `foundedMs` or `split`. */
export const tableFormat = 3
/** The first release that reads `tableFormat`. Older releases quote it when they refuse the table. */
const tableFormatRelease = '0.2.0'
/**
 * The newest format. It adds no field, but keeps older releases out of a hive that may have dense blocks, whose more
 * compact encoding they cannot read.
 */
export const denseTableFormat = 4
const denseFormatRelease = '0.8.0'

export type ClusterNode = Readonly<{
  /** Numbers start at 1 and never change. */
  number: NodeId
  name: string
  /** Earlier names, by which the labels of targets may still name it. Releases up to 0.9 drop this field. */
  formerNames?: readonly string[] | undefined
  /** Replicas of a shard are placed in different zones if there are several; '' for none. */
  zone: string
  /** The address of its HTTP server for other nodes: http://host:port, with the route prefix if there is one. */
  address: string
  /**
   * SHA-256 of the certificate of its HTTP server, '' if it has none; missing if an older version registered the node.
   */
  certificate?: string | undefined
  /** The node's protocol number (protocol.ts). Release 0.1 has left entries without it. */
  reads?: number | undefined
  /** The node's memory for series, 0 for no limit; missing if its release has no series limits. */
  headBytes?: number | undefined
  /** Set once the node has received remote write or OTLP. Releases up to 0.8 drop this field. */
  receivesWrites?: boolean | undefined
  /** Missing if the node has no retention rules, or is starting. Releases up to 0.8 drop this field. */
  retentionRules?: StatedRules | undefined
  state: NodeState
  /**
   * The newest run of the node's process. Older ones may no longer act as members. Missing if an older version wrote
   * the table last.
   */
  incarnation?: Incarnation | undefined
}>

/** A digest of a node's retention rules, and whether their delay has passed. Release 0.9 drops the optional fields. */
export type StatedRules = Readonly<{
  digest: string
  isInForce: boolean
  /** Set while the rules wait, although they were in force on the node before a change. */
  isCancelled?: boolean | undefined
  /** Set while the node's file is missing or differs from the rules, which pauses the delay on all members. */
  hasOtherFile?: boolean | undefined
}>

/**
 * One run of a node's process. `epoch` grows with each start; `id` is random, and tells apart two processes that chose
 * the same epoch.
 */
export type Incarnation = Readonly<{ epoch: number; id: string }>

/**
 * Permanently lost records: at least `records` of them, 0 if the number is unknown. Their samples are from `fromMs` (0:
 * from the beginning) to `toMs`.
 */
export type GoneRecords = Readonly<{ records: number; fromMs: number; toMs: number }>

/**
 * After a log was lost and replaced: the nodes that may hold samples from before `toMs` that the new log lacks. A node
 * is listed until it has appended these samples to the new log.
 */
export type OwedSamples = Readonly<{ nodes: readonly NodeId[]; toMs: number }>

/**
 * Replicas that have applied a lost log up to offset `base`, and so have records that the hive lacks. The new log
 * first continued from `base`, but while their nodes were down, it was made to continue from a replica with fewer
 * records.
 */
export type DivergedReplicas = Readonly<{ nodes: readonly NodeId[]; base: Offset }>

/**
 * A log that replaces a lost one. It starts at offset `first`, and continues from offset `base` of the previous log.
 */
export type LaterLog = Readonly<{
  first: Offset
  base: Offset
  gone?: GoneRecords | undefined
  owed?: OwedSamples | undefined
  stray?: DivergedReplicas | undefined
  /**
   * The time of the split, if this log does not replace a lost one but is the first of a new shard. It then continues
   * the log of the shard that has split.
   */
  splitMs?: number | undefined
  /** Set if the previous log was not lost, but left behind by a planned move of NATS. Releases up to 0.8 drop it. */
  isPlanned?: boolean | undefined
}>

export type TableRow = Readonly<{
  /** Nodes with an in-sync replica. The first living one is the shard leader. */
  ready: readonly NodeId[]
  /** Nodes that are building a replica (learners). */
  learning: readonly NodeId[]
  /** Nodes that serve the records still in the log while all in-sync replicas are down. They lack older samples. */
  partial?: readonly NodeId[] | undefined
  /**
   * Set while the planner (the node that assigns replicas) wants to remove a replica: the nodes that have since checked
   * their own replica, and found it intact and complete.
   */
  verified?: readonly NodeId[] | undefined
  /** Nodes in `ready` that have been down for long, and so lack newer samples. Releases up to 0.7 drop this field. */
  lost?: readonly NodeId[] | undefined
  /** Logs after the first one, in order; missing if there are none. */
  logs?: readonly LaterLog[] | undefined
}>

/**
 * Records which node scrapes local targets, such as localhost:9100. `hash` is the hash of their `instance`, or of one
 * target's labels.
 */
export type LocalInstance = Readonly<{ hash: number; node: NodeId }>

/** How a backup remembers which node had which local targets: its names, and the `hash` of each `LocalInstance`. */
export type NamedOwner = Readonly<{ name: string; formerNames: readonly string[]; hashes: readonly number[] }>

export type ClusterTable = Readonly<{
  /** Raised only when all nodes can read the new format. */
  format: number
  /**
   * Increases with each change. A node never goes back to an older table, even if NATS has lost it. A table that is
   * restored after such a loss skips many revisions, so that it wins over any changes that other nodes may still make
   * to the old one.
   */
  revision: number
  /** The hive's identity: a random id that distinguishes it from other hives of the same name. */
  hive: string
  /**
   * When the hive was founded; missing if release 0.1 founded it. Of two hives of one name, the younger joins the
   * older.
   */
  foundedMs?: number | undefined
  /** Set if the founder began with --storage.dense-if-new and no data. Releases up to 0.11 drop this field. */
  isDenseByDefault?: boolean | undefined
  /** Authenticates HTTP requests between nodes. */
  secret: string
  /** The replication factor: how many replicas each shard should have. */
  copies: number
  nodes: readonly ClusterNode[]
  rows: readonly TableRow[]
  /**
   * The number of shards that the hive was founded with, and the number that it should have. Missing until these first
   * differ.
   */
  split?: Readonly<{ from: number; to: number }> | undefined
  /** By slot: the node that runs the targets and rule groups that hash to it; 0 if the slot is unassigned. */
  work: readonly NodeId[]
  /** See cluster/placement/local-targets.ts. Releases up to 0.7 drop this field; newer nodes then write it again. */
  localInstances?: readonly LocalInstance[] | undefined
  /** In a restored hive: the nodes of the backup that have not joined yet. Releases up to 0.9 drop this field. */
  awaitedOwners?: readonly NamedOwner[] | undefined
  /** The NATS servers, if the hive manages them. Releases that lack this field cannot connect to such a hive. */
  nats?: Generation | undefined
}>

// The shapes validate the JSON of a table, and drop the fields that they do not list.

const optional = <T>(shape: Shape<T>): Shape<T | undefined> => withDefault<T | undefined>(shape, undefined)

const stateShape = textOf(
  (value) => ['member', 'draining', 'left'].includes(value),
  'member, draining or left',
) as Shape<NodeState>
const nodeShape = object({
  number: count,
  name: text,
  formerNames: optional(list(text)),
  zone: text,
  address: text,
  certificate: optional(text),
  reads: optional(count),
  headBytes: optional(count),
  receivesWrites: optional(flag),
  retentionRules: optional(
    object({ digest: text, isInForce: flag, isCancelled: optional(flag), hasOtherFile: optional(flag) }),
  ),
  state: stateShape,
  incarnation: optional(object({ epoch: count, id: text })),
})
const laterLogShape = object({
  first: count,
  base: count,
  gone: optional(object({ records: count, fromMs: count, toMs: count })),
  owed: optional(object({ nodes: list(count), toMs: count })),
  stray: optional(object({ nodes: list(count), base: count })),
  splitMs: optional(count),
  isPlanned: optional(flag),
})
const rowShape = object({
  ready: list(count),
  learning: list(count),
  partial: optional(list(count)),
  verified: optional(list(count)),
  lost: optional(list(count)),
  logs: optional(list(laterLogShape)),
})
export const namedOwnerShape = object({ name: text, formerNames: list(text), hashes: list(count) })
const tableShape = object({
  format: count,
  revision: count,
  hive: text,
  foundedMs: optional(count),
  isDenseByDefault: optional(flag),
  secret: text,
  copies: count,
  nodes: list(nodeShape),
  rows: list(rowShape),
  split: optional(object({ from: count, to: count })),
  work: list(count),
  localInstances: optional(list(object({ hash: count, node: count }))),
  awaitedOwners: optional(list(namedOwnerShape)),
  nats: optional(generationShape),
})

/** Raises the format only if the table uses newer features, so that older releases can read it until then. */
export function encodeTable(table: ClusterTable): Uint8Array {
  return utf8Bytes(JSON.stringify(withRequiredFormat(table)))
}

/** `needs` is the first release that reads the format. */
function withRequiredFormat(table: ClusterTable): ClusterTable & Readonly<{ needs?: string }> {
  if (table.format === denseTableFormat) return { ...table, needs: denseFormatRelease }
  if (table.foundedMs !== undefined || table.split !== undefined)
    return { ...table, format: Math.max(table.format, tableFormat), needs: tableFormatRelease }
  const hasLaterLogs = table.rows.some(({ logs }) => logs !== undefined)
  return hasLaterLogs ? { ...table, format: formatOfLaterLogs } : table
}

/** Throws DECODE if the bytes are not a table, and STORAGE_NEWER if the table's format is too new for this version. */
export function decodeTable(bytes: Uint8Array): ClusterTable {
  try {
    const json: unknown = JSON.parse(utf8Text(bytes))
    refuseNewer(json)
    const rootPath = ''
    return tableShape(json, rootPath)
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    throw new PromhiveError(
      'DECODE',
      `cannot read the table of the hive: ${messageOf(thrown)}`,
      { bytes: bytes.length },
      thrown,
    )
  }
}

/** A table of a newer format names in `needs` the first version that reads it. */
function refuseNewer(json: unknown): void {
  const { format, needs: release } = (json ?? {}) as { format?: unknown; needs?: unknown }
  if (typeof format !== 'number' || format <= denseTableFormat) return
  const releaseHint = typeof release === 'string' ? ` to Promhive ${release} or newer` : ''
  const reason = `it has format ${format} and this program reads ${denseTableFormat}`
  const message = `cannot read the table of the hive: ${reason}: update this node${releaseHint} first`
  throw new PromhiveError('STORAGE_NEWER', message, { format })
}

/**
 * Offsets are divided into ranges of this length. A log that replaces a lost one begins in the first half of a later
 * range, so that an offset identifies its log. The length is no limit: a busy log grows into the next range within
 * months.
 */
export const offsetsPerLog = 2 ** 32

/**
 * Picks the first offset of a replacement log.
 * @param random a random number in [0, 1), so that two nodes never start the same log.
 */
export function nextLog(offset: Offset, random: number): Offset {
  // Rounding up from the middle of a range leaves a gap of at least half a range after `offset`. `isLaterLog`
  // recognizes a new log by that gap, and rebuilt records use its offsets (src/replication/sending/stored-records.ts).
  const rangeStart = (Math.round(offset / offsetsPerLog) + 1) * offsetsPerLog
  return rangeStart + Math.floor(random * (offsetsPerLog / 2))
}

/**
 * Whether `offset` belongs to a later log than `earlierOffset`. Being in a later range is not enough, because a log
 * may outgrow its range. But within one log, no replica falls behind by a quarter of a range.
 */
export function isLaterLog(offset: Offset, earlierOffset: Offset): boolean {
  const isInLaterRange = Math.floor(offset / offsetsPerLog) > Math.floor(earlierOffset / offsetsPerLog)
  return isInLaterRange && offset - earlierOffset >= offsetsPerLog / 4
}

/** First offset of a shard's current log, which also identifies this log. */
export function logStartOf({ logs }: TableRow): Offset {
  return logs?.at(-1)?.first ?? 1
}

/**
 * The memory for the series of one shard. Each node's memory is divided among its replicas, and the smallest share
 * counts. Infinity if no node has a limit; null if a member runs a release without limits.
 * @param shard matters only during a split, when shards differ in size. A shard has 1 / modulus of all series.
 */
export function shardHeadBytes({ nodes, rows }: ClusterTable, shard: ShardId = 0): number | null {
  // While shards split, some have twice the series of others. So each replica counts by its size relative to `shard`.
  const relativeSize = (other: ShardId): number => modulusOf(shard, rows.length) / modulusOf(other, rows.length)
  let smallestShareBytes = Infinity
  for (const { number, headBytes } of currentNodes({ nodes })) {
    if (headBytes === undefined) return null
    let replicaCount = 0
    for (const [other, { ready, learning }] of rows.entries())
      if (ready.includes(number) || learning.includes(number)) replicaCount += relativeSize(other)
    const hasLimit = headBytes > 0
    if (hasLimit && replicaCount > 0) smallestShareBytes = Math.min(smallestShareBytes, headBytes / replicaCount)
  }
  return smallestShareBytes
}

/** The number of shards that the hive was founded with. */
export function firstShardsOf({ split, rows }: ClusterTable): number {
  return split?.from ?? rows.length
}

/** The number of shards, for requests to other nodes; undefined if the hive has never split. */
export function totalOf({ split, rows }: ClusterTable): number | undefined {
  return split === undefined ? undefined : rows.length
}

export function nodeOf(table: ClusterTable, number: NodeId): ClusterNode | undefined {
  return table.nodes.find((node) => node.number === number)
}

/**
 * The word in the names of a hive's streams and subjects that keeps it apart from other hives of its name; '' if
 * release 0.1 founded the hive.
 */
export function scopeOf({ hive, foundedMs }: ClusterTable): string {
  return foundedMs === undefined ? '' : hive
}

/**
 * Whether a hive was founded before another one. All nodes get the same result, even if the founders' clocks were
 * wrong.
 */
export function isOlder(table: ClusterTable, other: ClusterTable): boolean {
  // Hives of release 0.1 have no time, and count as the oldest
  if (other.foundedMs === undefined) return false
  if (table.foundedMs === other.foundedMs) return table.hive < other.hive // The ids break a tie
  return (table.foundedMs ?? -Infinity) < other.foundedMs
}

/** Keeps releases that cannot read dense blocks out of the hive. Null if the format has been raised already. */
export function withDenseFormat({ format }: ClusterTable): Pick<ClusterTable, 'format'> | null {
  return format < denseTableFormat ? { format: denseTableFormat } : null
}
