import type { Histogram } from '../../core/model/histogram.ts'
import type { Labels } from '../../core/model/labels.ts'

/**
 * The samples that a rule writes for one time, in columns. Sample i is `histograms[i]` where that is not null, else
 * `values[i]`.
 */
export type RuleSamples = Readonly<{
  labels: readonly Labels[]
  values: Float64Array
  histograms: readonly (Histogram | null)[] | null
}>

export type TimedSamples = RuleSamples & Readonly<{ timeMs: number }>
