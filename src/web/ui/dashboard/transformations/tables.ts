// Transformations of results before they are shown, by Grafana's ids. Each takes frames and returns frames (tables).
// The server passes on only the supported ones: see src/web/dashboards/remarks/transformations.ts.
import type { TransformationData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { withoutPadding, type Frame } from '../frames.ts'
import { tests } from '../patterns/patterns.ts'
import { calculateField } from './calculations.ts'
import type { Transform } from './columns.ts'
import { convertFieldType, formatString, formatTime } from './conversions.ts'
import { extractFields } from './extraction.ts'
import { concatenate, joinByField, joinByLabels, joinedByTime, merged } from './joins.ts'
import { readText } from './options.ts'
import { filterFieldsByName, order, organize, rename, renameByRegex } from './organizing.ts'
import { groupBy, reduce, timeSeriesTable } from './reductions.ts'
import {
  groupingToMatrix,
  labelsToFields,
  partitionByValues,
  prepareTimeSeries,
  rowsToFields,
  seriesToRows,
  transpose,
} from './reshaping.ts'
import { filterByValue, limit, sortBy } from './rows.ts'

/**
 * Whether a frame comes from one of the selected queries.
 * @param selection their letters, such as `A|B`, or a pattern between slashes.
 */
const isOfQuery = (selection: string, { ref }: Frame): boolean =>
  selection.startsWith('/') ? tests(selection, ref) : selection.split('|').includes(ref)

const filterByRefId: Transform = (frames, options) => {
  const include = readText(options['include'])
  const exclude = readText(options['exclude'])
  const isIncluded = (frame: Frame): boolean => include === '' || isOfQuery(include, frame)
  const isExcluded = (frame: Frame): boolean => exclude !== '' && isOfQuery(exclude, frame)
  return frames.filter((frame) => isIncluded(frame) && !isExcluded(frame))
}

export const transformations: Readonly<Record<string, Transform>> = {
  calculateField,
  concatenate,
  convertFieldType,
  extractFields,
  filterByRefId,
  filterByValue,
  filterFieldsByName,
  formatString,
  formatTime,
  groupBy,
  groupingToMatrix,
  joinByField,
  joinByLabels,
  labelsToFields,
  limit,
  order,
  organize,
  partitionByValues,
  prepareTimeSeries,
  reduce,
  rename,
  renameByRegex,
  rowsToFields,
  seriesToRows,
  sortBy,
  timeSeriesTable,
  transpose,
  ensureColumns: joinedByTime,
  merge: merged,
  noop: (frames) => frames,
  seriesToColumns: joinByField,
}

/** @throws if a result would be too large for a page. */
export function transformed(frames: readonly Frame[], pipeline: readonly TransformationData[]): readonly Frame[] {
  // Transformations do not see the steps at which a series has no sample
  let result: readonly Frame[] = frames.map(withoutPadding)
  for (const { id, options } of pipeline) {
    // A transformation may apply only to the results of some queries
    const selection = readText(options['frames'])
    const isUntouched = (frame: Frame): boolean => selection !== '' && !isOfQuery(selection, frame)
    const changed = transformations[id]!(
      result.filter((frame) => !isUntouched(frame)),
      options,
    )

    // As in Grafana, the untouched frames go back in at the first index above 0 that one of them had, or else at the
    // front. This decides the order of columns in a later join
    const untouchedIndex = result.findIndex((frame, i) => i > 0 && isUntouched(frame))
    const insertAt = Math.max(0, untouchedIndex)
    result = [...changed.slice(0, insertAt), ...result.filter(isUntouched), ...changed.slice(insertAt)]
  }
  return result
}
