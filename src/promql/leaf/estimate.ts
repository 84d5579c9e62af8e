// Estimates the size of a large leaf's result from a few of its series. The query can then reserve all of its memory at
// once, and wait or fail before it has done the work. The number of selected series alone says little, because many may
// have no samples in the range.
//
// A leaf is a selector with the work that is done for each of its series. A probe is a series that is read for the
// estimate, and a hit is a probe that gives a row of the result.
import type { SeriesSet } from '../../core/model/samples.ts'
import { LiveMemory } from '../memory.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { LeafResult } from './leaf-result.ts'
import { sparsityOf } from './sparsity.ts'

/** `bytes` is 0 if it is unknown. `sparsity` is null unless the rows are mostly empty (sparsity.ts). */
export type LeafEstimate = Readonly<{ rows: number; bytes: number; sparsity: number | null }>

/** Fewer series are read without an estimate. */
const seriesMin = 256
/** One in 16 series is probed, up to this number. */
export const probesMax = 128
/**
 * If fewer probes give a row, the estimate would be too uncertain to refuse a query by it: the result starts small and
 * grows.
 */
const hitsMin = 8

/** Runs the leaf on other series, and keeps their rows. */
export type ProbeRunner = (probes: SeriesSet) => Steps<LeafResult>

/** Some series from all over a set, in its order. */
export function probesOf(set: SeriesSet, length: number): SeriesSet {
  // Multiples of the golden ratio are evenly spread, and do not fall in step with a pattern in the series as equal
  // distances can
  const indexes = Uint32Array.from({ length }, (_, probe) =>
    Math.floor(((probe * 0.6180339887498949) % 1) * set.length),
  ).sort()
  return {
    length,
    labels: (probe) => set.labels(indexes[probe]!),
    read: (probe, into) => set.read(indexes[probe]!, into),
  }
}

/** The expected number of rows and their memory; null for few series. */
export function* estimateSteps(set: SeriesSet, run: ProbeRunner): Steps<LeafEstimate | null> {
  if (set.length < seriesMin) return null

  const length = Math.min(probesMax, set.length >> 4)
  const result = yield* run(probesOf(set, length))
  // `sparsity` is set if the leaf has stopped early, because the probes' rows are mostly empty.
  if (result.sparsity !== undefined) return { rows: 0, bytes: 0, sparsity: result.sparsity }

  const hits = (result.raw ?? result.vector!).length
  if (hits < hitsMin) return { rows: hitsMin, bytes: 0, sparsity: null }

  const memory = new LiveMemory()
  const { vector } = result
  // Measures only the filled rows, and not the vector's spare room.
  memory.addLeaf({ ...result, vector: vector && { ...vector, values: vector.values.subarray(0, hits * vector.steps) } })

  // A margin, because a vector that turns out too small has to be copied
  const rows = Math.min(set.length, Math.ceil((set.length * hits * 1.125) / length))
  return { rows, bytes: (memory.bytes * rows) / hits, sparsity: vector && sparsityOf(vector) }
}
