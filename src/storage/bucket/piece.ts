import type { SampleColumns } from '../../core/model/samples.ts'
import type { TimeRange } from './block-choice.ts'
import type { Aggregate } from './downsampling/downsampled.ts'

/** The chunks of a series in one part of a block. */
export type Piece = Readonly<{
  range: TimeRange
  resolutionMs: number
  /**
   * Identifies the HA replica that scraped the samples; lower numbers are preferred. The integer part is the rank of
   * the server that uploaded the block, 0 for this one. If series in a block have replica labels of their own, a hash
   * of these is the fraction (selection.ts).
   */
  replica: number
  decode: (range: TimeRange, aggregate: Aggregate | 'count', into: SampleColumns) => void
}>
