// Passes sample columns from one selector to the next. Most selectors read a few series, and allocating and growing their own columns
// would take longer than decoding the samples.
import { SampleColumns } from './samples.ts'

/** A leaf needs one, and merging the parts of its series another. */
const sparesMax = 2
/** Longer columns are left to the garbage collector. These take 512 KiB. */
const capacityMax = 1 << 15
const spares: SampleColumns[] = []

export function takeColumns(): SampleColumns {
  return spares.pop() ?? new SampleColumns()
}

/** Optional. Nothing may refer to the columns' arrays afterwards. */
export function returnColumns(columns: SampleColumns): void {
  if (spares.length === sparesMax || columns.times.length > capacityMax) return
  columns.clear()
  columns.reusedBuckets = null
  spares.push(columns)
}
