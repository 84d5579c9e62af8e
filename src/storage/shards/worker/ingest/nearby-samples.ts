// Looks for the stored samples of a series around a time, in a shard's head and in its blocks.
//
// This tells whether a late sample of an HA pair is a duplicate. One server of the pair is elected, and the other is
// the standby. `head.replicas` has the state of each such series. A step is its estimated scrape interval, and
// `spacingSteps` and `reachSteps` are distances of about half a step. A marker is a staleness marker.
import { PromhiveError } from '../../../../core/base/errors.ts'
import { growTo } from '../../../../core/base/grow-column.ts'
import { equals } from '../../../../core/model/matcher.ts'
import { compileMatchers } from '../../../../core/model/matching.ts'
import { SampleColumns } from '../../../../core/model/samples.ts'
import { isStaleAt } from '../../../../core/model/staleness.ts'
import { reachSteps, spacingSteps, standbyWaitMs } from '../../../../ingest/ha-pairs/series-rule.ts'
import type { Head } from '../../../tsdb/head/head.ts'
import { readSeries } from '../../../tsdb/head/read.ts'
import type { SeriesPart } from '../../../tsdb/query/merged-source.ts'

export type StoredShard = Readonly<{ head: Head; minTime: number; blocks: () => readonly SeriesPart[] }>

/** The samples that were read last. */
const nearby = new SampleColumns()
const readAheadMs = 3_600_000

/**
 * Caches, for each series, its hash and the last time range that a block was found to cover. Without this cache, each
 * sample of a backlog would search the blocks.
 */
class CoveredRanges {
  /** Three numbers for each series: hash, start and end. The hash shows if another series has got the same number. */
  readonly #byHead = new WeakMap<Head, Float64Array>()

  has(head: Head, series: number, timeMs: number): boolean {
    const ranges = this.#byHead.get(head)
    const at = 3 * series
    if (ranges === undefined || ranges[at] !== head.hashes[series]) return false
    return ranges[at + 1]! <= timeMs && timeMs <= ranges[at + 2]!
  }

  /** Remembers the range from `fromMs` up to the first gap longer than `gapMs` after the sample `index` of `nearby`. */
  note(head: Head, series: number, fromMs: number, index: number, gapMs: number): void {
    const { times, length } = nearby
    while (index + 1 < length && times[index + 1]! - times[index]! <= gapMs) index++
    let ranges = this.#byHead.get(head) ?? new Float64Array(0)
    if (3 * series >= ranges.length)
      this.#byHead.set(head, (ranges = growTo(ranges, 3 * Math.ceil(1.25 * (series + 1)))))
    ranges.set([head.hashes[series]!, fromMs, times[index]!], 3 * series)
  }
}
const coveredForStandby = new CoveredRanges()
const coveredForElected = new CoveredRanges()

/** Whether the head has a sample in a closed range. */
export function isInHead(head: Head, series: number, startMs: number, endMs: number): boolean {
  nearby.clear()
  readSeries(head, series, startMs, endMs, nearby)
  return nearby.length > 0
}

/** The kind of the head's newest sample in a closed range. */
export function lastInHead(head: Head, series: number, startMs: number, endMs: number): 'sample' | 'marker' | null {
  if (!isInHead(head, series, startMs, endMs)) return null
  return isStaleAt(nearby.bits, nearby.length - 1) ? 'marker' : 'sample'
}

/** Whether a block covers the time of a standby's sample, or ends its series just before. */
export function isStandbyInBlocks(shard: StoredShard, series: number, timeMs: number): boolean {
  const { head } = shard
  if (coveredForStandby.has(head, series, timeMs)) return true

  const { stepMs, learnedStepMs } = head.replicas.load(series)
  const waitMs = standbyWaitMs(stepMs)
  for (const last of readBlocks(shard, series, timeMs - waitMs, timeMs + waitMs)) {
    if (nearby.times[last]! < timeMs - stepMs * spacingSteps && !isStaleAt(nearby.bits, last)) continue
    coveredForStandby.note(head, series, timeMs, last, 1.5 * learnedStepMs)
    return true
  }
  return false
}

/**
 * Whether a block has a sample in a closed range around the time of an elected server's sample, or is known to have one
 * for each step there.
 */
export function isElectedInBlocks(
  shard: StoredShard,
  series: number,
  timeMs: number,
  startMs: number,
  endMs: number,
): boolean {
  if (coveredForElected.has(shard.head, series, timeMs)) return true

  for (const last of readBlocks(shard, series, startMs, endMs)) {
    // When a log is replayed, a block may have this very sample. It must get the same decision as the first time
    if (nearby.times[last] === timeMs) continue
    const gapMs = (spacingSteps + reachSteps) * shard.head.replicas.load(series).coverStepMs
    coveredForElected.note(shard.head, series, nearby.times[last]!, last, gapMs)
    return true
  }
  return false
}

/**
 * Reads a series from each block into `nearby`, from `startMs` until well after `endMs`. Yields the index of its last
 * sample up to `endMs`, if it has one.
 */
function* readBlocks({ head, blocks }: StoredShard, series: number, startMs: number, endMs: number): Generator<number> {
  const parts = blocks().filter(({ minTime, maxTime }) => minTime <= endMs && maxTime >= startMs)
  if (parts.length === 0) return
  const labels = head.labels(series)
  const matchers = compileMatchers(
    Array.from({ length: labels.length / 2 }, (_, i) => equals(labels[2 * i]!, labels[2 * i + 1]!)),
  )
  try {
    for (const set of parts.values().map((part) => part.select(matchers, startMs, endMs + readAheadMs)))
      for (let index = 0; index < set.length; index++) {
        // The matchers also select series that have further labels
        if (set.labels(index).length !== labels.length) continue
        set.read(index, nearby)
        const last = nearby.times.subarray(0, nearby.length).findLastIndex((one) => one <= endMs)
        if (last >= 0) yield last
      }
  } catch (thrown) {
    // A block that cannot be read covers nothing. Queries and the daily check of all files report it
    if (!(thrown instanceof PromhiveError)) throw thrown
  }
}
