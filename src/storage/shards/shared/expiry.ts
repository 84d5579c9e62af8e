// What storage workers tell the main thread about the samples that retention rules remove.
import type { RetentionHoldReason } from '../../../../protocols/http/retention-rules.ts'
import type { BlockMeta } from '../../tsdb/block/meta.ts'

/** Why a block keeps its expired samples for now. `why` is for the operator. */
export type ExpiryHold = Readonly<{ reason: RetentionHoldReason; why: string }>

/** A block with expired samples. `isAll`: it has no others, so it is removed instead of rewritten. */
export type ExpiringBlock = Readonly<{ meta: BlockMeta; isAll: boolean; hold: ExpiryHold | null }>

/** A series counts once for each block in which it has lost samples. */
export type Freed = Readonly<{ series: number; bytes: number }>

export type ExpiryStatus = Readonly<{
  /** Whether a check or a rewrite is in progress. */
  isRunning: boolean
  /** Those that the worker manages, as far as it has checked them. */
  blocks: readonly ExpiringBlock[]
  /** Since the last status. */
  freed: Freed
}>
