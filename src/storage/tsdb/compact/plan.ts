// Plans which blocks are compacted next, and which are deleted. Takes descriptions of blocks and returns names.
// Source: prometheus tsdb/compact.go, tsdb/db.go.
//
// A block's generation changes when its shard splits.
import { largest, smallest } from '../../../core/base/extremes.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { type BlockMeta, blockHints, isOfStaleSeries } from '../block/meta.ts'

const rangeCountMax = 10
/** A long block is rewritten without its deleted samples when it has more than so many tombstones per series. */
const tombstoneShareMax = 0.05

/** Lengths of blocks: the shortest, then each three times as long as the previous one, up to the longest allowed. */
export function blockRanges(minRangeMs: number, maxRangeMs: number): number[] {
  const ranges = [minRangeMs]
  for (let range = minRangeMs * 3; range <= maxRangeMs && ranges.length < rangeCountMax; range *= 3) ranges.push(range)
  return ranges
}

const cutoffStepMsMax = 31 * dayMs

/**
 * The step by which the cutoff of a retention rule advances: the longest length of blocks that is at most a tenth of
 * the time for which the rule keeps samples. The general retention limits the length of blocks in the same way.
 */
export function cutoffStepMs(ruleTimeMs: number, minRangeMs: number): number {
  return blockRanges(minRangeMs, Math.min(ruleTimeMs / 10, cutoffStepMsMax)).at(-1)!
}

/**
 * Groups the blocks that may be compacted with each other: those of one shard and generation; blocks of other programs
 * are one group. Blocks of different shards have the same times and different series, so they must never be treated as
 * overlapping.
 */
export function blockGroups(metas: readonly BlockMeta[]): BlockMeta[][] {
  const groups = Map.groupBy(metas, ({ shard }) => (shard === null ? '' : `${shard.generation}/${shard.shard}`))
  return [...groups.keys()].sort().map((key) => groups.get(key)!)
}

/**
 * The blocks of a group that are to be compacted into one now, oldest first; [] if there are none.
 * Blocks with a part of the head (stale or selected series) are compacted only among themselves, so that the new block
 * has the same hint.
 * `ranges` are the lengths of blocks, from `blockRanges`.
 * @param mergesOverlapping whether an overlap of blocks is a reason to compact them.
 * @param ruleTimesMs for how long each retention rule keeps samples. Blocks that a rule's cutoff has not passed yet are
 * not merged into one longer than `cutoffStepMs`, which would be rewritten each time that the cutoff advances.
 */
export function planCompaction(
  group: readonly BlockMeta[],
  ranges: readonly number[],
  mergesOverlapping = true,
  ruleTimesMs: readonly number[] = [],
): BlockMeta[] {
  const newestMs = largest(group.map(({ maxTime }) => maxTime))
  const mayMerge: MergeTest = (range, endMs) =>
    ruleTimesMs.every((timeMs) => {
      const stepMs = cutoffStepMs(timeMs, ranges[0]!)
      const hasCutoffPassed = endMs + stepMs <= newestMs - timeMs
      return range <= stepMs || hasCutoffPassed
    })

  const stale = group.filter(isOfStaleSeries)
  const selected = group.filter(
    (meta) => !stale.includes(meta) && meta.compaction.hints.includes(blockHints.selectedSeries),
  )
  const ordinary = group.filter((meta) => !stale.includes(meta) && !selected.includes(meta))
  for (const blocksOfKind of [ordinary, stale, selected]) {
    const plan = planAmong(blocksOfKind, ranges, mergesOverlapping, mayMerge)
    if (plan.length > 0) return plan
  }
  return []
}

/** Whether blocks that end at this time may be merged into one of this length. */
type MergeTest = (range: number, endMs: number) => boolean

/** Chooses, in this order: overlapping blocks, blocks that fill a longer range, or one block with many tombstones. */
function planAmong(
  metas: readonly BlockMeta[],
  ranges: readonly number[],
  mergesOverlapping: boolean,
  mayMerge: MergeTest,
): BlockMeta[] {
  const sorted = [...metas].sort(byStart)
  const overlapping = mergesOverlapping ? overlappingRuns(sorted).find(isMergeable) : undefined
  if (overlapping !== undefined) return overlapping

  // The newest block waits, because more data for its time may still arrive
  const olderBlocks = sorted.slice(0, -1)
  const leveled = leveledPlan(olderBlocks, ranges, mayMerge)
  return leveled.length > 0 ? leveled : tombstonePlan(olderBlocks, ranges)
}

/** The newest block that is worth rewriting for its tombstones, if any. The search ends at the first short block. */
function tombstonePlan(sorted: readonly BlockMeta[], ranges: readonly number[]): BlockMeta[] {
  const middleRangeMs = ranges[Math.floor(ranges.length / 2)]!
  for (const meta of sorted.toReversed()) {
    if (meta.compaction.failed) continue
    const { numTombstones, numSeries } = meta.stats
    const isShort = meta.maxTime - meta.minTime < middleRangeMs
    if (isShort) {
      const hasTombstonePerSeries = numTombstones > 0 && numTombstones >= numSeries
      return hasTombstonePerSeries ? [meta] : []
    }
    if (numTombstones / (numSeries + 1) > tombstoneShareMax) return [meta]
  }
  return []
}

function byStart(a: BlockMeta, b: BlockMeta): number {
  return a.minTime - b.minTime || (a.ulid < b.ulid ? -1 : 1)
}

/** A failed compaction is not tried again, because it would be planned before all later ones each time. */
function isMergeable(blocks: readonly BlockMeta[]): boolean {
  return blocks.length > 1 && !blocks.some((meta) => meta.compaction.failed)
}

/** Divides the blocks into runs in which each block overlaps one before it. */
export function overlappingRuns(sorted: readonly BlockMeta[]): BlockMeta[][] {
  const runs: BlockMeta[][] = []
  let end = -Infinity
  for (const meta of sorted) {
    if (meta.minTime < end) runs.at(-1)!.push(meta)
    else runs.push([meta])
    end = Math.max(end, meta.maxTime)
  }
  return runs
}

/** Blocks that together fill a longer range, or to whose range no more blocks will be added. */
function leveledPlan(sorted: readonly BlockMeta[], ranges: readonly number[], mayMerge: MergeTest): BlockMeta[] {
  const newest = sorted.at(-1)
  if (newest === undefined) return []
  for (const range of ranges.slice(1)) {
    for (const part of groupByRange(sorted, range)) {
      if (!isMergeable(part)) continue
      const start = part[0]!.minTime
      const end = part.at(-1)!.maxTime
      const isComplete = end - start === range || end <= newest.minTime
      if (isComplete && mayMerge(range, end)) return part
    }
  }
  return []
}

/** Groups blocks by the aligned range of this length that they are in. Blocks that cross a boundary are left out. */
function groupByRange(sorted: readonly BlockMeta[], range: number): BlockMeta[][] {
  const parts: BlockMeta[][] = []
  for (let i = 0; i < sorted.length;) {
    const end = (Math.floor(sorted[i]!.minTime / range) + 1) * range
    if (sorted[i]!.maxTime > end) {
      i++
      continue
    }
    const part: BlockMeta[] = []
    for (; i < sorted.length && sorted[i]!.maxTime <= end; i++) part.push(sorted[i]!)
    parts.push(part)
  }
  return parts
}

/** The description of the block that is made from these, without its name and numbers. */
export function mergedDescription(
  parents: readonly BlockMeta[],
): Pick<BlockMeta, 'minTime' | 'maxTime' | 'compaction' | 'shard'> {
  const hasHint = (hint: string) => (meta: BlockMeta) => meta.compaction.hints.includes(hint)
  const hints: string[] = []
  // A block with some in-order data is not marked as out of order. The other hints are kept if any of the blocks has
  // them
  if (parents.every(hasHint(blockHints.outOfOrder))) hints.push(blockHints.outOfOrder)
  for (const hint of [blockHints.selectedSeries, blockHints.staleSeries]) {
    if (parents.some(hasHint(hint))) hints.push(hint)
  }

  const [first] = parents
  const isOneShard = parents.every(
    ({ shard }) => shard?.shard === first?.shard?.shard && shard?.generation === first?.shard?.generation,
  )
  return {
    minTime: smallest(parents.map((meta) => meta.minTime)),
    maxTime: largest(parents.map((meta) => meta.maxTime)),
    shard: isOneShard ? (first?.shard ?? null) : null,
    compaction: {
      level: largest(parents.map((meta) => meta.compaction.level)) + 1,
      sources: [...new Set(parents.flatMap((meta) => meta.compaction.sources))].sort(),
      deletable: false,
      failed: false,
      parents: parents.map(({ ulid, minTime, maxTime }) => ({ ulid, minTime, maxTime })),
      hints: hints.sort(),
    },
  }
}

export type RetentionLimits = Readonly<{
  /** 0: no limit. */
  retentionMs: number
  nowMs: number
  /** 0: no limit. */
  maxBytes: number
  /** Size of the head and its log, which are counted before blocks. */
  headBytes: number
  /**
   * Set if another node of the hive has no room for blocks that end at this time or earlier. Default: all nodes have
   * room.
   */
  roomFromMs?: number
}>

/**
 * Chooses the blocks to delete. The time of retention counts back from the end of the newest block, or from now if a
 * wrong clock has left blocks of the future. Sizes are added from the newest block to the oldest. Each shard has its
 * own blocks. So blocks that are as old as the first one without room are deleted too: otherwise, sums over that time
 * would lack some of their series.
 * @returns also `roomFromMs`: there is only room for blocks that end after this time.
 */
export function planRetention(
  blocks: readonly Readonly<{ meta: BlockMeta; sizeBytes: number }>[],
  limits: RetentionLimits,
): { beyondTime: string[]; beyondSize: string[]; roomFromMs: number } {
  const byShard = Map.groupBy(
    blocks.map(({ meta }) => meta),
    ({ shard }) => shard?.shard,
  )
  const sorted = blocks
    .map(({ meta, sizeBytes }) => ({
      meta: { ...meta, maxTime: retainedEnd(meta, byShard.get(meta.shard?.shard)!) },
      sizeBytes,
    }))
    .sort((a, b) => b.meta.maxTime - a.meta.maxTime || (a.meta.ulid < b.meta.ulid ? -1 : 1))
  const { retentionMs, nowMs, maxBytes, headBytes } = limits

  // The newest block never expires by time
  const [newest, ...older] = sorted
  const newestMs = Math.min(nowMs, newest?.meta.maxTime ?? 0)
  const expired = retentionMs <= 0 ? [] : older.filter(({ meta }) => newestMs - meta.maxTime >= retentionMs)
  const beyondTime = expired.map(({ meta }) => meta.ulid)

  let roomFromMs = limits.roomFromMs ?? -Infinity
  let bytes = headBytes
  const limitedBySize = maxBytes <= 0 ? [] : sorted
  for (const { meta, sizeBytes } of limitedBySize) {
    bytes += sizeBytes
    if (bytes <= maxBytes) continue
    roomFromMs = Math.max(roomFromMs, meta.maxTime)
    break
  }
  const beyondSize = sorted.filter(({ meta }) => meta.maxTime <= roomFromMs).map(({ meta }) => meta.ulid)
  return { beyondTime, beyondSize, roomFromMs }
}

/**
 * The end by which retention judges a block. A block of stale series takes the latest end among the blocks that overlap
 * it. So its series stay as long as the others of their time, and sums do not lack them.
 */
function retainedEnd(meta: BlockMeta, shardBlocks: readonly BlockMeta[]): number {
  if (!isOfStaleSeries(meta)) return meta.maxTime
  return shardBlocks.reduce(
    (end, { minTime, maxTime }) => (minTime < meta.maxTime ? Math.max(end, maxTime) : end),
    meta.maxTime,
  )
}

/** The limit in bytes. `retention.percentage` wins over `retention.size` if it is set. */
export function retentionBytes(maxBytes: number, percentage: number, diskBytes: number): number {
  return percentage > 0 && diskBytes > 0 ? Math.floor((diskBytes * percentage) / 100) : maxBytes
}
