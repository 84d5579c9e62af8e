// How a rule reads the samples that another node could not store, and has only in memory (src/storage/unstored/).
import type { Histogram } from '../../src/core/model/histogram.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'

/** Both ends of the range are included. */
export type Selection = Readonly<{ matchers: readonly Matcher[]; startMs: number; endMs: number }>

export type UnstoredSeries = Readonly<{
  labels: Labels
  times: Float64Array
  values: Float64Array
  /** By sample; null if all are floats. */
  histograms: readonly (Histogram | null)[] | null
}>

/** `dropped` has the names of the metrics that the selection may match, and for which there is no room. */
export type Selected = Readonly<{ series: readonly UnstoredSeries[]; dropped: readonly string[] }>

export type UnstoredRequest = Readonly<{ kind: 'unstored'; selections: readonly Selection[] }>

export type UnstoredResponse = Readonly<{
  /** By selection. */
  selected: readonly Selected[]
  /** The node has all its new samples from this time on; null if it keeps none at present. */
  sinceMs: number | null
}>
