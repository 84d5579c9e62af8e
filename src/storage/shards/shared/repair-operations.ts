// The operations of storage workers for verification, repair and imports (docs/internals/repair.md). See operations.ts
// for all others.
//
// To repair a loss, a source extracts its range as a block, and the replica installs the block.
import type {
  ForeignBlock,
  ImportSizes,
  ImportState,
  Loss,
  ReplicaSummary,
  TimeSpan,
} from '../../../../protocols/bus/repair-messages.ts'
import type { Cutoffs } from '../../../core/model/retention/cutoffs.ts'
import { operation, type RangeRequest } from './operations.ts'

/** Asks for the samples of a shard within `span`, as a block in `directory`. */
export type Extraction = Readonly<{
  shard: number
  /** The shard has the series whose hash equals its number modulo this power of two. */
  modulus: number
  span: TimeSpan
  directory: string
}>
/**
 * An extracted block that repairs the loss `id`. `path` is null if the source has no samples. `rest` is the range in
 * which the source may lack samples too; null if there is none.
 */
export type Installation = Readonly<{ shard: number; id: string; path: string | null; rest: TimeSpan | null }>
/** The request of `importSizes`. `shards` is the number of shards in the hive. `directory` is for temporary files. */
export type Measurement = Readonly<{ shards: number; directory: string }>
type OfShard = Readonly<{ shard: number }>

/** Keys of foreign blocks that no node has any more. */
export type EndedImports = Readonly<{
  /** The replicas stop announcing these in `importedBlocks`. */
  completed?: readonly string[]
  /** The replicas forget that they have imported these. */
  gone: readonly string[]
}>

/** Where the response type is `… | null`, null comes from the workers that do not have the shard. */
export const repairOperations = {
  /** Checks all files of a shard, or of all shards. Damage becomes losses. */
  scrub: operation<Readonly<{ shard: number | null }>, null>('scrub'),
  summary: operation<OfShard, ReplicaSummary | null>('summary'),
  /** Counts a shard's samples in a time range, without those that retention rules remove (`cutoffs`). */
  countSamples: operation<OfShard & Readonly<{ span: TimeSpan; cutoffs?: Cutoffs }>, number | null>('countSamples'),
  /** For each foreign block, by its key: the space that its import will take in each shard. */
  importSizes: operation<Measurement, readonly (readonly [key: string, sizes: ImportSizes])[]>('importSizes'),
  addLoss: operation<OfShard & Readonly<{ id?: string; span: TimeSpan; cause: string }>, null>('addLoss'),
  /** Writes samples of a replica as a block, and returns the times in which that block may be incomplete. */
  extract: operation<Extraction, readonly TimeSpan[] | null>('extract'),
  /** Like `extract`, from the foreign block with this key. */
  extractForeign: operation<Extraction & Readonly<{ key: string }>, readonly TimeSpan[]>('extractForeign'),
  install: operation<Installation, null>('install'),
  /**
   * Writes the samples of a replica's head to its blocks, so that they survive without the head. `directory` is for
   * temporary files.
   */
  saveHead: operation<OfShard & Readonly<{ directory: string }>, null>('saveHead'),
  /** Ends losses that no longer matter, because retention has passed them. */
  endLosses: operation<readonly Loss[], null>('endLosses'),
  /** Gives up the samples of a loss, and rewrites its block without what is unreadable. */
  acceptLoss: operation<Loss, null>('acceptLoss'),
  /**
   * Makes all replicas expect another node's foreign blocks and the `importedBlocks` of their shards, and applies the
   * `EndedImports`.
   */
  imports: operation<Pick<ImportState, 'blocks' | 'deletions' | 'importedBlocks'> & EndedImports, ImportState>(
    'imports',
  ),
  /**
   * Links a foreign block under a new name, in the state in which it arrived. Returns the new name; null if the block
   * is gone or cannot be opened.
   */
  linkAsNew: operation<Readonly<{ ulid: string }>, string | null>('linkAsNew'),
  /** Removes foreign blocks that all replicas of the hive have imported. */
  dropImported: operation<readonly ForeignBlock[], null>('dropImported'),
  /**
   * Deletes samples only in the blocks with these import keys. It bypasses the log, so it is not for the replicas of a
   * hive.
   */
  deleteInBlocks: operation<Readonly<{ keys: readonly string[]; deletions: readonly RangeRequest[] }>, null>(
    'deleteInBlocks',
  ),
} as const
