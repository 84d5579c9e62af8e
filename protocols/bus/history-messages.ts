// What nodes exchange about the history, the samples in an object storage bucket
// (src/replication/bucket/state-exchange.ts). src/storage/bucket/coverage.ts and src/storage/bucket/deletions.ts
// explain this state, and store it in the same form.
//
// The coverage says for which times the local storage and the bucket are known to have the same samples. The sources
// of a block are the original blocks from which it was merged. An observation is one listing of both sides' blocks.
import type { Labels } from '../../src/core/model/labels.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'
import type { TimeSpan } from './repair-messages.ts'

/**
 * A block that the bucket should still have. `ulid` is missing between its upload and the next observation.
 * `resolutionMs` is missing if it is 0.
 */
export type ExpectedBlock = TimeSpan & Readonly<{ ulid?: string; resolutionMs?: number; sources: readonly number[] }>

/** `shard`: only in a hive, and not before release 0.4. */
export type LocalSource = readonly [name: string, startMs: number, endMs: number, shard?: number | null]

/** Plain JSON, so all times are finite. */
export type Coverage = Readonly<{
  /** Grows with each change. The nodes of a hive adopt the highest. */
  revision: number
  /** The wall time at which the local sources were listed. */
  observedMs: number
  localSources: readonly LocalSource[]
  bucketSources: readonly number[]
  /** Keys for the samples in the heads of idle shards, which never cut them into blocks (`Observation.uncut`). */
  uncut: readonly string[]
  /** The number of deletions that the storage had applied. */
  deletions: number
  /** The end of the bucket's blocks. */
  uploadedUntilMs: number
  /** The end of the windows (the time ranges of blocks) for which the heads were checked for samples. */
  headsUntilMs: number
  /** Times at which the bucket may have samples that the storage lacks. */
  uncovered: readonly TimeSpan[]
  /** Times at which the storage may have samples that the bucket lacks. */
  pending: readonly TimeSpan[]
  /** The bucket's blocks for the times that the storage still has. Release 0.3 recorded neither this nor `lost`. */
  expected?: readonly ExpectedBlock[]
  /** The pending times at which the bucket has lost a block. */
  lost?: readonly TimeSpan[]
}>

/**
 * A deletion applies to the blocks with the external labels `owner`, or with `ofAllServers` to all blocks.
 * Only those from a shard's own list of applied deletions have `bucket`, the address of the bucket that they were made
 * for, and `isInherited`, which says that they came with a backup or a joining node.
 */
export type Deletion = TimeSpan &
  Readonly<{
    id: string
    owner: Labels
    ofAllServers: boolean
    matchers: readonly Matcher[]
    isInherited?: boolean
    bucket?: string | undefined
  }>

/** `target` names the responder's bucket and external labels. `revision` is that of its coverage. */
export type HistorySummary = Readonly<{ target: string; revision: number; deletions: readonly Deletion[] }>
export type TargetCoverage = Readonly<{ target: string; coverage: Coverage }>
