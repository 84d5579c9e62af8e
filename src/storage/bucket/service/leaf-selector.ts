// What a leaf (the part of a query that reads one selector) needs of a bucket: the resolution to read, the aggregate of
// downsampled windows, and the steps that the bucket serves.
//
// A resolution is the length of the windows of downsampled points, in ms; 0 stands for raw samples. The leaf's `work`
// is a `range` function, the `lookback` of an instant selector, or `raw`: returning the samples as they are.
import type { TimeRange } from '../block-choice.ts'
import type { Aggregate } from '../downsampling/downsampled.ts'
import type { LookedAt } from '../downsampling/spread.ts'
import type { HistorySelector } from '../query-access.ts'
import type { SampleUse } from '../series-samples.ts'
import type { Leaf } from '../../../promql/engine.ts'
import { stepsReading } from '../../../promql/leaf/windows.ts'

/**
 * `auto`: a fifth of the step, as in Thanos. `finest`: the finest that there is. Both fall back to coarser blocks where
 * there are no others. A number is a client's limit in ms, which is never exceeded.
 */
export type Resolution = 'auto' | 'finest' | number

const aggregates: ReadonlyMap<string, Aggregate> = new Map([
  ['increase', 'counter'],
  ['irate', 'counter'],
  ['max_over_time', 'max'],
  ['min_over_time', 'min'],
  ['rate', 'counter'],
])
/** Functions in which a point counts as many times as it has samples. */
const weighted = new Set(['avg_over_time', 'count_over_time', 'sum_over_time'])
/** Functions that need raw samples, which downsampled blocks do not contain. */
const needingSamples = new Set(['changes', 'resets'])

export function selectorOf(leaf: Leaf, resolution: Resolution): HistorySelector & SampleUse {
  const { matchers, startMs, endMs, work } = leaf
  const func = work.kind === 'range' ? work.call.func : ''
  const lookedAt = lookedAtBy(leaf)
  return {
    matchers,
    startMs,
    endMs,
    resolutionMaxMs: resolutionFor(leaf, resolution),
    resolutionLimitMs: typeof resolution === 'number' ? resolution : Infinity,
    readsAround: lookedAt !== null,
    lookedAt,
    ...useBy(func),
  }
}

/** @param func the PromQL function that takes the range selector; '' if there is none. */
export function useBy(func: string): Pick<SampleUse, 'aggregate' | 'isCounter'> {
  const aggregate = aggregates.get(func) ?? 'average'
  return { aggregate, isCounter: aggregate === 'counter' || func === 'resets' }
}

/** Whether a function of a range is wrong if it takes each downsampled point for a single sample. */
export function dependsOnEachSample(func: string): boolean {
  return needingSamples.has(func) || func === 'count_over_time' || func === 'sum_over_time'
}

/**
 * The times that the steps read; null if all samples are returned. `shiftMs` is the offset, and `fixedMs` the time of
 * `@`.
 */
function lookedAtBy({ work, grid, shiftMs, fixedMs, lookbackMs }: Leaf): LookedAt | null {
  if (work.kind === 'raw') return null
  const times =
    fixedMs === null ? { firstMs: grid.startMs - shiftMs, stepMs: grid.stepMs } : { firstMs: fixedMs, stepMs: 0 }
  const newestOnly = work.kind === 'lookback'
  const isWeighted = !newestOnly && weighted.has(work.call.func)
  return { ...times, steps: grid.steps, windowMs: newestOnly ? lookbackMs : work.call.rangeMs, newestOnly, isWeighted }
}

/**
 * The coarsest usable resolution. For a range function, it is at most half of the range, so that the range contains two
 * points.
 */
function resolutionFor({ work, grid }: Leaf, resolution: Resolution): number {
  // `finest` and instant queries prefer raw samples
  const automaticMs = resolution === 'auto' && grid.steps > 1 ? grid.stepMs / 5 : 0
  const allowedMs = typeof resolution === 'number' ? resolution : automaticMs
  if (work.kind !== 'range') return allowedMs
  return needingSamples.has(work.call.func) ? 0 : Math.min(allowedMs, work.call.rangeMs / 2)
}

/** Marks with 1 the steps that read any of the ranges. */
export function stepsWithin(leaf: Leaf, ranges: readonly TimeRange[]): Uint8Array {
  const marked = new Uint8Array(leaf.grid.steps)
  for (const { startMs, endMs } of ranges) marked.fill(1, ...stepsReading(leaf, startMs, endMs))
  return marked
}
