import type { SampleColumns } from '../../core/model/samples.ts'
import type { TimeRange } from './block-choice.ts'
import type { Aggregate } from './downsampling/downsampled.ts'

/** The chunks of a series in one part of a block. */
export type Piece = Readonly<{
  range: TimeRange
  resolutionMs: number
  /**
   * Equal for the pieces of one server. This server is replica 0. Replicas that share blocks differ in the fraction.
   */
  replica: number
  decode: (range: TimeRange, aggregate: Aggregate | 'count', into: SampleColumns) => void
}>
