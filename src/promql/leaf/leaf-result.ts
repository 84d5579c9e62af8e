// What a leaf returns: plain data, which may be sent to other threads and nodes.
import type { Histogram } from '../../model/histogram.ts'
import type { Labels } from '../../model/labels.ts'
import type { PartialAggregate } from '../aggregation.ts'
import type { Annotation } from '../annotations.ts'
import type { Vector } from '../vector.ts'

/** One series of a range vector. Floats and histograms are separate, and both sorted by time. */
export type RawSeries = {
  labels: Labels
  times: Float64Array
  values: Float64Array
  histogramTimes: Float64Array
  histograms: Histogram[]
}

export type LeafStats = {
  samples: Float64Array
  read: Float64Array
  peak: number
  /** Number of series that the selector found. */
  series: number
}

/** The cells of all rows, and those between the first and the last sample of each. */
export type CellCounts = Readonly<{ all: number; used: number }>

export type LeafResult = {
  /** The series; null unless the leaf is asked for them. */
  vector: Vector | null
  /** For each aggregation of the leaf, a partial result of sum, avg, … or the series that topk and bottomk keep. */
  parts: (PartialAggregate | null)[]
  kept: (Vector | null)[]
  raw: RawSeries[] | null
  annotations: readonly Annotation[]
  stats: LeafStats
  /** Set if the leaf has stopped because its series are sparse (sparsity.ts). The result then has none. */
  sparsity?: number
  /** The result of a survey (survey.ts). Nodes before 0.7 omit it. */
  cells?: CellCounts
  /** For each step, how far the samples cover its window (windows.ts). */
  coverage?: Uint8Array
  /**
   * Set if the leaf's pushdown was applied: fingerprints for each checked operation, and the annotations of the leaf
   * and of each operation. Those of the very last step are the result's own.
   */
  pushdown?: Readonly<{ fingerprints: readonly Float64Array[]; annotations: readonly (readonly Annotation[])[] }>
}
