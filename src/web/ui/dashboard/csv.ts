// The data of a panel as CSV, after its transformations. Numbers are not formatted, and times are in UTC.
import { csvText } from '../../../../protocols/http/csv.ts'
import type { Item } from './fields.ts'
import { isTimeSeries, joined, type Field, type Frame } from './frames.ts'
import type { Cell } from './reduce.ts'

const cellText = (value: Cell | undefined, kind: Field['kind']): string =>
  kind === 'time' && typeof value === 'number' ? (new Date(value).toJSON() ?? '') : String(value ?? '')

/** Time series share one column of times. Tables follow each other, separated by an empty line. */
export function csvOf(items: readonly Item[]): string {
  const shown = items.filter(({ display }) => display.isHidden !== true)
  const itemsByFrame = Map.groupBy(shown, ({ frame }) => frame)
  const frames = [...itemsByFrame.keys()]
  if (frames.every(isTimeSeries) && frames.length > 1) return seriesCsv(frames, shown)
  return Array.from(itemsByFrame.values(), (columns) => tableCsv(columns)).join('\r\n')
}

function seriesCsv(frames: readonly Frame[], shown: readonly Item[]): string {
  const names = new Map(shown.map(({ field, name }) => [field, name]))
  // Aligns the series on common times. `columns[i]` has the values of `fields[i]`
  const { times, columns, fields } = joined(frames)
  const series = fields.flatMap(({ field }, i) =>
    names.has(field) ? [{ name: names.get(field)!, values: columns[i]! }] : [],
  )

  const header = ['Time', ...series.map(({ name }) => name)]
  const rows = times.map((ms, row) => [
    cellText(ms, 'time'),
    ...series.map(({ values }) => cellText(values[row], 'number')),
  ])
  return csvText([header, ...rows])
}

function tableCsv(columns: readonly Item[]): string {
  const header = columns.map(({ name }) => name)
  const firstColumn = columns[0]!.field.values
  const rows = firstColumn.map((_, row) => columns.map(({ field }) => cellText(field.values[row], field.kind)))
  return csvText([header, ...rows])
}
