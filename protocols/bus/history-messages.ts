// What nodes exchange about the history, the samples in an object storage bucket
// (src/replication/bucket/state-exchange.ts). src/storage/bucket/coverage.ts and src/storage/bucket/deletions.ts
// explain this state, and store it in the same form.
//
// The coverage says for which times the local storage and the bucket are known to have the same samples. The sources
// of a block are the original blocks from which it was merged; those of the bucket's blocks are stored as hashes. An
// observation is one listing of the local blocks and the bucket's blocks.
import type { Labels } from '../../src/core/model/labels.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'
import type { TimeSpan } from './repair-messages.ts'

/**
 * A block that the bucket should still have. `ulid` is missing between its upload and the next observation.
 * `resolutionMs` is missing if it is 0.
 */
export type ExpectedBlock = TimeSpan & Readonly<{ ulid?: string; resolutionMs?: number; sources: readonly number[] }>

/** A source of a local block, with its time range. `shard` is set only in a hive, and not before release 0.4. */
export type LocalSource = readonly [name: string, startMs: number, endMs: number, shard?: number | null]

/** It is sent and stored as JSON, so all times must be finite. */
export type Coverage = Readonly<{
  /** Grows with each change. The nodes of a hive adopt the highest. */
  revision: number
  /** The wall time at which the local sources were listed. */
  observedMs: number
  localSources: readonly LocalSource[]
  /** The hashes of the sources of the bucket's blocks. */
  bucketSources: readonly number[]
  /**
   * An idle shard never cuts its head into a block, so its samples have no source. These keys stand for such samples,
   * and change with them (`Observation.uncut` in src/storage/bucket/coverage.ts).
   */
  uncut: readonly string[]
  /** The number of deletions that the storage had applied. */
  deletions: number
  /** The time at which the bucket's blocks end. */
  uploadedUntilMs: number
  /** The end of the windows (the time ranges of blocks) for which the heads were checked for samples. */
  headsUntilMs: number
  /** Times at which the bucket may have samples that the storage lacks. */
  uncovered: readonly TimeSpan[]
  /** Times at which the storage may have samples that the bucket lacks. */
  pending: readonly TimeSpan[]
  /** The bucket's blocks for the times that the storage still has. Release 0.3 recorded neither this nor `lost`. */
  expected?: readonly ExpectedBlock[]
  /** The part of `pending` at which the bucket has lost a block. */
  lost?: readonly TimeSpan[]
}>

/** A deletion of samples. `isInherited` and `bucket` are set only if it comes from a shard's applied deletions. */
export type Deletion = TimeSpan &
  Readonly<{
    id: string
    /** The deletion applies to the blocks that have these external labels. */
    owner: Labels
    /** If set, it applies to all blocks, whatever their external labels. */
    ofAllServers: boolean
    matchers: readonly Matcher[]
    /** Set if the deletion came with a backup or a joining node. */
    isInherited?: boolean
    /** The address of the bucket that the deletion was made for. */
    bucket?: string | undefined
  }>

export type HistorySummary = Readonly<{
  /** Names the responding node's bucket and external labels. It is no scrape target. */
  target: string
  /** The revision of the responding node's coverage. */
  revision: number
  deletions: readonly Deletion[]
}>
/** A node's coverage, with the same `target` as in its summary. */
export type TargetCoverage = Readonly<{ target: string; coverage: Coverage }>
