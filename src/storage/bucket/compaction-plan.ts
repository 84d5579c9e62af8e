// Decides which blocks of a server in the bucket are merged or downsampled next. Source: thanos pkg/compact/planner.go.
//
// A block cannot be merged if it has a no-compact mark, from an operator or from this compactor, or if it overlaps
// others: merging overlapping blocks cannot be undone, so it happens only where the user has allowed it. The blocks
// before and after such a block are merged without it, so that one bad block never holds up a range.
//
// Patch blocks (blocks/patches.ts) are made to be merged into the block that they overlap. Until then, or if only
// downsampled points are left of that block, they are merged and downsampled among themselves.
//
// A patch block adds samples, such as late ones, to a time that the bucket already has. A resolution is the distance of
// downsampled points; 0 (raw) stands for scraped samples. A block's sources are the blocks it was made from.
import { labelsKey, type Labels } from '../../core/model/labels.ts'
import { ulidTimeMs } from '../tsdb/block/ulid.ts'
import { marks } from './blocks/marks.ts'
import type { Catalog, CatalogEntry } from './catalog.ts'
import { resolutionsMs, type Resolutions } from './downsampling/resolutions.ts'
import { storedLabelsOf, type HistoryBlock } from './blocks/description.ts'
import { isPatch } from './blocks/patches.ts'
import { haveSameExemptions } from './deletions.ts'
import { hasAll } from './duplicates.ts'
import { rangeOf, touches } from './ranges.ts'

const hourMs = 3_600_000
/** The time range of a block when it is first uploaded. */
const windowMs = 2 * hourMs
/** Blocks are merged into aligned ranges of these lengths, one after the other. */
const rangesMs = [8 * hourMs, 48 * hourMs, 14 * 24 * hourMs]
/** Another compactor counts as running for this long after its newest block. A running one writes three a day. */
const runsAfterBlockMs = 48 * hourMs

/** Makes one block with `resolutionMs` from the `parents`. A job that downsamples has a single parent. */
export type CompactionJob = Readonly<{ parents: readonly CatalogEntry[]; resolutionMs: number; makesPatch?: boolean }>

/** The blocks that were uploaded with one set of labels, by start: `all` of them, and those that queries `read`. */
export type BlockGroup = Readonly<{
  labels: Labels
  isOwn: boolean
  all: readonly CatalogEntry[]
  read: readonly CatalogEntry[]
  /** Damaged blocks are in neither `all` nor `read`. */
  damaged: readonly HistoryBlock[]
}>

/**
 * The blocks of this server, then those of each other one. Blocks without labels are left out, because Thanos could not
 * read new ones.
 */
export function blockGroups({ entries, blocks, damaged }: Catalog, own: Labels): BlockGroup[] {
  const read = new Set(blocks)
  const ownKey = labelsKey(own)
  return Array.from(
    Map.groupBy(entries, ({ block }) => labelsKey(storedLabelsOf(block))),
    ([key, all]) => ({
      labels: storedLabelsOf(all[0]!.block),
      isOwn: labelsKey(all[0]!.block.labels) === ownKey,
      all,
      read: all.filter(({ block }) => read.has(block)),
      damaged: damaged.map(({ block }) => block).filter((block) => labelsKey(storedLabelsOf(block)) === key),
    }),
  )
    .filter(({ labels, isOwn }) => isOwn || labels.length > 0)
    .sort((a, b) => Number(b.isOwn) - Number(a.isOwn))
}

/**
 * All jobs that are due, the most urgent first: blocks are merged as far as possible before they are downsampled.
 * @param own the blocks of one server, sorted by start.
 * @param resolutions decides what is due for downsampling.
 */
export function* dueJobs(
  own: readonly CatalogEntry[],
  resolutions: Resolutions,
  mergesOverlapping: boolean,
  damaged: readonly HistoryBlock[] = [],
): Generator<CompactionJob> {
  for (const resolutionMs of Object.values(resolutionsMs)) {
    const group = own.filter(({ block }) => block.resolutionMs === resolutionMs)
    const isRaw = resolutionMs === resolutionsMs.raw
    const { patches = [], others = [] } = Object.groupBy(group, ({ block }) =>
      isPatch(block.ulid) ? 'patches' : 'others',
    )
    const obstacles = damaged.filter((block) => block.resolutionMs === resolutionMs && !isPatch(block.ulid))
    const merges = [
      ...(isRaw ? patched(others, patches) : []),
      ...dueMerges(others, mergesOverlapping && isRaw, resolutions.endedMs, obstacles),
      ...dueMerges(patches, isRaw, Math.max(resolutions.endedMs, own.at(-1)?.block.minTime ?? -Infinity)),
    ]
    for (const parents of merges.filter(canMerge))
      yield { parents, resolutionMs, makesPatch: parents.every(({ block }) => isPatch(block.ulid)) }
  }
  for (const { entry, resolutionMs } of resolutions.due()) {
    const { block } = entry
    // After late samples, the new points may overlap a longer block that they do not replace
    const staying = own
      .map((other) => other.block)
      .filter(
        (other) => other.resolutionMs === resolutionMs && !isPatch(other.ulid) && !hasAll(block.sources, other.sources),
      )
    yield {
      parents: [entry],
      resolutionMs,
      makesPatch: isPatch(block.ulid) || touches(staying.map(rangeOf), rangeOf(block)),
    }
  }
}

/**
 * Yields each block together with the patches that overlap no other block. A patch may extend the block to the bounds
 * of its first and last two-hour window, because the blocks of Thanos' sidecar do not fill these.
 */
function* patched(blocks: readonly CatalogEntry[], patches: readonly CatalogEntry[]): Generator<CatalogEntry[]> {
  const targetOf = (patch: CatalogEntry): CatalogEntry | null => {
    const [target, ...others] = blocks.filter(({ block }) => touches([rangeOf(block)], rangeOf(patch.block)))
    if (target === undefined || others.length > 0 || !isMergeable(target) || !canMerge([target, patch])) return null
    const first = Math.floor(target.block.minTime / windowMs)
    const last = Math.ceil(target.block.maxTime / windowMs)
    return patch.block.minTime >= first * windowMs && patch.block.maxTime <= last * windowMs ? target : null
  }
  for (const [target, its] of Map.groupBy(patches.filter(isMergeable), targetOf))
    if (target !== null) yield [target, ...its]
}

/** Blocks that deletions of series affect differently must stay apart. */
function canMerge(entries: readonly CatalogEntry[]): boolean {
  return haveSameExemptions(entries.map(({ block }) => block))
}

/**
 * Yields runs of neighbouring blocks that lie in one complete range. Ranges that end by `endedMs` count as complete.
 * @param group blocks of one resolution, by start.
 * @param damaged no merge spans one of these, because the result would overlap it, which halts Thanos' compactor.
 */
function* dueMerges(
  group: readonly CatalogEntry[],
  mergesOverlapping: boolean,
  endedMs: number,
  damaged: readonly HistoryBlock[] = [],
): Generator<CatalogEntry[]> {
  const runs = overlappingRuns(group)
  if (mergesOverlapping) yield* runs
  // Overlapping blocks are not merged with their neighbours
  const alone = new Set(runs.flat())
  const newestMs = Math.max(endedMs, group.at(-1)?.block.minTime ?? -Infinity)
  for (const rangeMs of rangesMs) {
    const windows = Map.groupBy(group, ({ block }) => Math.floor(block.minTime / rangeMs) * rangeMs)
    for (const [startMs, inWindow] of windows) {
      const endMs = startMs + rangeMs
      // a range is complete when a newer block follows it, or none is expected any more
      if (endMs > newestMs) continue
      let run: CatalogEntry[] = []
      for (const entry of inWindow) {
        const runEndMs = run.at(-1)?.block.maxTime ?? Infinity
        if (damaged.some(({ minTime, maxTime }) => minTime >= runEndMs && maxTime <= entry.block.minTime)) {
          if (run.length > 1) yield run
          run = []
        }
        if (isMergeable(entry) && !alone.has(entry) && entry.block.maxTime <= endMs) {
          run.push(entry)
          continue
        }
        if (run.length > 1) yield run
        run = []
      }
      if (run.length > 1) yield run
    }
  }
}

/** Whether no mark prevents merging the block. */
function isMergeable({ marks: set, markedForDeletionMs }: CatalogEntry): boolean {
  return markedForDeletionMs === null && !set.has(marks.noCompaction)
}

/** Blocks in which each overlaps an earlier one. @param group blocks of one resolution, by start. */
export function overlappingRuns(group: readonly CatalogEntry[]): CatalogEntry[][] {
  const runs: CatalogEntry[][] = []
  let endMs = -Infinity
  for (const entry of group) {
    if (!isMergeable(entry)) continue
    const { minTime, maxTime } = entry.block
    if (minTime < endMs) runs.at(-1)!.push(entry)
    else runs.push([entry])
    endMs = Math.max(endMs, maxTime)
  }
  return runs.filter(({ length }) => length > 1)
}

/**
 * The newest block that another compactor has made of this server's samples, if it has made one lately.
 * The time in the ULID tells them apart: Promhive uses the block's `maxTime`, and Thanos the time of writing.
 * Thanos may remove replica labels, so a block with a subset of the labels counts, too.
 */
export function blockOfOtherCompactor({ entries }: Catalog, labels: Labels, nowMs: number): CatalogEntry | null {
  const own = new Set<string>()
  for (let i = 0; i < labels.length; i += 2) own.add(`${labels[i]}=${labels[i + 1]}`)
  // Labels are a flat list: name, value, name, value, …
  const isOfThis = (of: Labels): boolean =>
    of.length > 0 && of.every((name, i) => i % 2 === 1 || own.has(`${name}=${of[i + 1]}`))
  let newest: CatalogEntry | null = null
  for (const entry of entries) {
    const { ulid, maxTime, level, resolutionMs, labels: its } = entry.block
    // Skips uploads (level 1, raw), Promhive's own blocks, old blocks, and those of other servers
    const writtenMs = ulidTimeMs(ulid)
    if (
      (level === 1 && resolutionMs === 0) ||
      writtenMs === maxTime ||
      writtenMs < nowMs - runsAfterBlockMs ||
      !isOfThis(its)
    )
      continue
    if (newest === null || writtenMs > ulidTimeMs(newest.block.ulid)) newest = entry
  }
  return newest
}
