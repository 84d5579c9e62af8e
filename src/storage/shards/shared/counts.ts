// The counts that a storage worker reports for the records that it has applied.
import { outcome } from '../../tsdb/head/head.ts'

/**
 * Indexes in the array of counts of applied records. The first ones are the outcomes of samples
 * (src/storage/tsdb/head/head.ts).
 */
export const counted = {
  appended: outcome.appended,
  duplicate: outcome.duplicate,
  outOfOrder: outcome.outOfOrder,
  outOfBounds: outcome.outOfBounds,
  tooOld: outcome.tooOld,
  /** Samples that only repeat a stored one, which is no error. */
  unchanged: outcome.unchanged,
  exemplarsOutOfOrder: 6,
  /** Samples that name their series by a number (ref) for which no record has announced labels. */
  unknownRef: 7,
  /** Out-of-order samples that were appended. */
  appendedOutOfOrder: 8,
} as const
export const countsLength = Object.keys(counted).length
