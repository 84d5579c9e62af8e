// Transformations of results before they are shown, by Grafana's ids. Each takes frames and returns frames (tables).
// The server passes on only those whose modes are supported: see src/web/dashboards/remarks/transformations.ts.
import type { TransformationData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { withoutPadding, type Frame } from '../frames.ts'
import { tests } from '../patterns/patterns.ts'
import { calculateField } from './calculations.ts'
import type { Transform } from './columns.ts'
import { convertFieldType, formatString, formatTime } from './conversions.ts'
import { extractFields } from './extraction.ts'
import { concatenate, joinByField, joinByLabels, joinedByTime, merged } from './joins.ts'
import { text } from './options.ts'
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

/** @param selection `A|B`, or a pattern between slashes. */
const isOfQuery = (selection: string, { ref }: Frame): boolean =>
  selection.startsWith('/') ? tests(selection, ref) : selection.split('|').includes(ref)

const filterByRefId: Transform = (frames, options) => {
  const include = text(options['include'])
  const exclude = text(options['exclude'])
  return frames.filter(
    (frame) => (include === '' || isOfQuery(include, frame)) && (exclude === '' || !isOfQuery(exclude, frame)),
  )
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
export function transformed(frames: readonly Frame[], all: readonly TransformationData[]): readonly Frame[] {
  // Transformations do not see the steps at which a series has no sample
  let result: readonly Frame[] = frames.map(withoutPadding)
  for (const { id, options } of all) {
    // A transformation may apply only to the results of some queries
    const selection = text(options['frames'])
    const isUntouched = (frame: Frame): boolean => selection !== '' && !isOfQuery(selection, frame)
    const changed = transformations[id]!(
      result.filter((frame) => !isUntouched(frame)),
      options,
    )

    // As in Grafana, the untouched frames go back in at the first index above 0 that one of them had, or else at the
    // front. This decides the order of columns in a later join
    const at = Math.max(
      0,
      result.findIndex((frame, i) => i > 0 && isUntouched(frame)),
    )
    result = [...changed.slice(0, at), ...result.filter(isUntouched), ...changed.slice(at)]
  }
  return result
}
