// What nodes send each other to verify and repair their replicas (docs/internals/repair.md). Releases before 0.3 know
// none of it.
import type { Offset, ShardId } from '../../src/core/model/ids.ts'
import type { Cutoffs } from '../../src/core/model/retention/cutoffs.ts'
import type { BatchDeletion } from './batch-parts.ts'

/** A closed range of sample times. */
export type TimeSpan = Readonly<{ startMs: number; endMs: number }>

/** A range in which a replica may lack samples. */
export type Loss = TimeSpan &
  Readonly<{
    shard: ShardId
    /** Unique among the losses of a replica. */
    id: string
    cause: string
    /** The block that is damaged or missing. */
    block?: string
    /** Set if the replica has yet to import its series from a foreign block. `id` is that block's key. */
    isImport?: boolean
    /** Set if the foreign block to import is intact on this node, so that reads lack nothing meanwhile. */
    isCovered?: boolean
  }>

export type BlockSummary = TimeSpan & Readonly<{ ulid: string; samples: number; tombstones: number }>

export type ReplicaSummary = Readonly<{
  blocks: readonly BlockSummary[]
  losses: readonly Loss[]
  /** The times whose samples are all in blocks: after what retention has removed, and before the head. */
  settled: TimeSpan
  /** A number that changes with each deletion that the replica applies. */
  deletions: number
  /** Set if retention rules act, or have acted, on the replica: it may lack samples before these cutoffs. */
  cutoffs?: Cutoffs | undefined
  /** Set if the node keeps the series of availability for long, for which it has cutoffs without a file of rules. */
  hasExtension?: true
}>

/** What the import of a block adds to each shard that has series in it, while the hive has this number of shards. */
export type ImportSizes = Readonly<{ shards: number; bytes: readonly (readonly [shard: ShardId, bytes: number])[] }>

/**
 * `key` identifies a foreign block and its copies on other nodes, whatever tombstones they have. Release 0.3 sends no
 * `arrivedMs`.
 */
export type ForeignBlock = TimeSpan &
  Readonly<{
    key: string
    ulid: string
    bytes: number
    isDamaged: boolean
    arrivedMs?: number | undefined
    /** Whether this copy has arrived since its node started. Releases before 0.10 do not say. */
    isNew?: boolean
    /** Null until they are measured. Missing if the node has no retention by size, or runs release 0.4 or older. */
    sizes?: ImportSizes | null
  }>

/** What a replica needs to know of a foreign block in order to import it. */
export type ImportedBlock = TimeSpan & Pick<ForeignBlock, 'key' | 'arrivedMs'>

/** The foreign blocks on a node, and for each of its replicas the keys of those that it has imported. */
export type ImportState = Readonly<{
  blocks: readonly ForeignBlock[]
  imported: readonly (readonly [shard: ShardId, keys: readonly string[]])[]
  /** The blocks of `imported`, for a replica that has missed their announcement. Releases before 0.10 send none. */
  importedBlocks?: readonly (readonly [shard: ShardId, blocks: readonly ImportedBlock[]])[]
  /** The keys of the blocks that some of its replicas have yet to import. */
  pending: readonly string[]
  /** The deletions that apply to foreign blocks. Nodes that have not read them from a shard's log learn them here. */
  deletions: readonly BatchDeletion[]
}>

/**
 * Requests a shard's samples in a range as a block: from the node's replica or, with `key`, from that foreign block.
 */
export type ExtractRequest = Readonly<{
  kind: 'extract'
  shard: ShardId
  /** The number of shards in the caller's table. */
  total: number
  /** The replica must have applied this offset, and with it all deletions that the caller has. */
  offset: Offset
  span: TimeSpan
  key?: string
}>

export type RepairRequest =
  | ExtractRequest
  /** Announces the sender's foreign blocks. The response is the receiver's `ImportState`. */
  | Readonly<{ kind: 'imports'; from: number; state: ImportState }>
  /** Makes a node check all files of a replica before it responds. */
  | Readonly<{ kind: 'scrub'; shard: ShardId }>
