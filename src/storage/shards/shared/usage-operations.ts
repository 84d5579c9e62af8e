// The operations by which a node asks its own storage workers what occupies its disk, and which metrics are queried.
import type { Matcher } from '../../../core/model/matcher.ts'
import type { BlockParts } from '../../tsdb/sampling/block-groups.ts'
import type { BlockSample, SampleOptions } from '../../tsdb/sampling/block-sample.ts'
import type { BlockFacts } from '../../tsdb/sampling/contents.ts'
import type { GroupOptions, HeadGroupOptions } from '../../tsdb/sampling/groups.ts'
import type { HeadParts } from '../../tsdb/sampling/head-groups.ts'
import { operation } from './operations.ts'

export type WorkerUsage = Readonly<{
  /** The worker's blocks, with their sizes as retention counts them. */
  blocks: readonly BlockFacts[]
  headBytes: number
  /** The time of the head's oldest sample; Infinity if the head is empty. */
  headFromMs: number
}>

export type RecentUse = Readonly<{
  /** The names of all metrics in the head. */
  present: readonly string[]
  /** The metrics that were read, each with the wall time of its last read. */
  names: readonly Readonly<{ name: string; atMs: number }>[]
  /**
   * The matchers on metric names, such as regular expressions, that were read. They may also match metrics that have
   * left the head.
   */
  patterns: readonly Readonly<{ matchers: readonly Matcher[]; atMs: number }>[]
  /** Whether there were more reads than the worker can remember. */
  lostReads: boolean
}>

export const usageOperations = {
  /** Returns the reads that happened at or after the wall time `fromMs`. */
  recentUse: operation<Readonly<{ fromMs: number }>, RecentUse>('recentUse'),
  usage: operation<null, WorkerUsage>('usage'),
  /** Measures some series of a block. Null if the worker does not manage the block, or if it is damaged or gone. */
  sampleBlock: operation<SampleOptions & Readonly<{ ulid: string }>, BlockSample | null>('sampleBlock'),
  /** Measures a block by groups of series, such as metrics or retention rules. Null as for `sampleBlock`. */
  blockGroups: operation<GroupOptions & Readonly<{ ulid: string }>, BlockParts | null>('blockGroups'),
  headGroups: operation<HeadGroupOptions & Readonly<{ nowMs: number }>, HeadParts>('headGroups'),
} as const
