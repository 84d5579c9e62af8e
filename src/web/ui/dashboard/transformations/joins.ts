// Joins several tables: by all columns that they share, by one column, or by labels.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
//
// `rowsOf` gives the indexes of a frame's rows. `withRows` and `atRows` pick rows of a frame or field by such indexes.
// `refOf` names a result, so that later transformations can select it.
import { isNamed, type Field, type Frame } from '../frames.ts'
import type { Cell } from '../reduce.ts'
import { atRows, columnOf, isTime, refOf, rowsOf, withRows, type Transform } from './columns.ts'
import { text, texts } from './options.ts'

/** Repeated keys multiply rows, which must not freeze the page. */
const joinedRowsMax = 1_000_000
/** Stands for the row of a table that lacks a key. Its cells are empty. */
const noRow = -1

/**
 * Grafana's `merge`. The columns that all tables share are the key. A row is merged into each earlier row with the same
 * key whose cells are empty or equal to its own. If there is no such row, it is appended.
 */
export function merged(frames: readonly Frame[]): readonly Frame[] {
  const tables = frames.filter(({ fields }) => fields.length > 0)
  const byName = Map.groupBy(
    tables.flatMap(({ fields }) => fields),
    ({ name }) => name,
  )
  const common = [...byName.keys()].filter((name) =>
    tables.every(({ fields }) => fields.some((field) => field.name === name)),
  )
  if (frames.length < 2 || common.length === 0) return frames

  const columns = new Map(Array.from(byName.keys(), (name): [string, Cell[]] => [name, []]))
  const rowsByKey = new Map<string, number[]>()
  let count = 0
  for (const table of tables) {
    // Pairs each column of this table (`values`) with the result's column of the same name (`cells`)
    const own = table.fields.map(({ name, values }) => ({ values, cells: columns.get(name)! }))
    const keys = common.map((name) => table.fields.findLast((field) => field.name === name)!)
    for (const i of rowsOf(table)) {
      const key = JSON.stringify(keys.map(({ values }) => values[i]))
      const candidates = rowsByKey.get(key) ?? []
      rowsByKey.set(key, candidates)

      const isCompatible = (row: number): boolean =>
        own.every(({ values, cells }) => (cells[row] ?? null) === null || cells[row] === values[i])
      const rows = candidates.filter(isCompatible)
      if (rows.length === 0) {
        candidates.push(count)
        rows.push(count++)
      }
      for (const row of rows) for (const { values, cells } of own) cells[row] = values[i] ?? null
    }
  }

  const fields = Array.from(columns, ([name, cells]): Field => ({
    ...byName.get(name)![0]!,
    labels: {},
    title: '',
    values: Array.from({ length: count }, (_, i) => cells[i] ?? null),
  }))
  return [{ ref: refOf('merge', tables), fields }]
}

/** The key column, and all others. */
type Keyed = readonly [key: Field, ...rest: Field[]]

/**
 * An outer join with one row for each key, in numeric order. If a table repeats a key, its last row wins. But if all
 * key columns are identical, the tables are put side by side, and keep all their rows.
 */
function aligned(tables: readonly Keyed[]): readonly Field[] {
  const first = tables[0]![0]
  const order = (a: Cell, b: Cell): number => Number(a) - Number(b)
  const hasSameKeys = ([{ values }]: Keyed): boolean =>
    values.length === first.values.length && values.every((value, i) => value === first.values[i])

  if (tables.every(hasSameKeys)) {
    const frame = { ref: '', fields: [first, ...tables.flatMap((table) => table.slice(1))] }
    const sortedRows = rowsOf(frame).sort((a, b) => order(first.values[a]!, first.values[b]!))
    return withRows(frame, sortedRows).fields
  }

  const values = [...new Set(tables.flatMap(([key]) => key.values))].sort(order)
  const others = tables.flatMap(([key, ...rest]) => {
    const rowOf = new Map(key.values.map((value, i) => [value, i]))
    const rows = values.map((value) => rowOf.get(value) ?? noRow)
    return rest.map((field) => atRows(field, rows))
  })
  return [{ ...first, values }, ...others]
}

/** As in SQL, has a row for each pair of rows with the same key. */
function paired([leftKey, ...left]: Keyed, [rightKey, ...right]: Keyed, isOuter: boolean): Keyed {
  const partners = Map.groupBy(rightKey.values.keys(), (i) => rightKey.values[i] ?? null)
  const leftRows: number[] = []
  const rightRows: number[] = []
  const add = (leftRow: number, rightRow: number): void => {
    if (leftRows.length === joinedRowsMax)
      throw new Error(`cannot join by ${leftKey.name}: the result has more than ${joinedRowsMax} rows`)
    leftRows.push(leftRow)
    rightRows.push(rightRow)
  }

  const matched = new Set(leftKey.values.filter((key) => key !== null && partners.has(key)))
  for (const [i, key] of leftKey.values.entries())
    if (matched.has(key)) for (const row of partners.get(key)!) add(i, row)
  if (isOuter) {
    for (const [i, key] of leftKey.values.entries()) if (!matched.has(key)) add(i, noRow)
    for (const [key, rows] of partners) if (!matched.has(key)) for (const row of rows) add(noRow, row)
  }

  // After such a join, Grafana's calculations read empty cells as 0
  const picked = (fields: readonly Field[], rows: readonly number[]): Field[] =>
    fields.map((field) => ({ ...atRows(field, rows), isEmptyZero: true }))
  const values = leftRows.map((row, i) => leftKey.values[row] ?? rightKey.values[rightRows[i]!] ?? null)
  return [{ ...leftKey, values }, ...picked(left, leftRows), ...picked(right, rightRows)]
}

/**
 * Joins by one column, by default the time. The mode `outer` gives a row for each key; `inner` and `outerTabular` join
 * as in SQL.
 */
export const joinByField: Transform = (frames, options) => {
  if (frames.length < 2) return frames

  const by = text(options['byField'])
  const mode = text(options['mode']) || 'outer'
  const tables = frames.flatMap((frame): Keyed[] => {
    const key = frame.fields.find((field) => (by === '' ? isTime(field) : isNamed([by], field, frame)))
    return key === undefined ? [] : [[key, ...frame.fields.filter((field) => field !== key)]]
  })
  if (tables.length === 0) return []

  const fields =
    mode === 'outer' ? aligned(tables) : tables.reduce((left, right) => paired(left, right, mode === 'outerTabular'))
  const frame = { ref: refOf('joinByField', frames), fields }
  // An inner join is empty if a frame lacks the key column
  return [mode === 'inner' && tables.length < frames.length ? withRows(frame, []) : frame]
}

export const joinedByTime = (frames: readonly Frame[]): readonly Frame[] =>
  frames.every(({ fields }) => fields.some(isTime)) ? joinByField(frames, {}) : frames

/** A column for each value of one label, and a row for each combination of the others. */
export const joinByLabels: Transform = (frames, options) => {
  // The name of the label whose values become columns. Each cell is the last value of its series
  const value = text(options['value'])
  const series = frames.flatMap(({ fields }) => fields.filter(({ labels }) => value in labels))
  const given = texts(options['join'])
  const all = [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))]
  const by = given.length > 0 ? given : all.filter((name) => ![value, '__name__'].includes(name))
  const rows = [...Map.groupBy(series, ({ labels }) => JSON.stringify(by.map((name) => labels[name]))).values()]

  const keyColumns = by.map((name) => columnOf(name, rows, ([first]) => first!.labels[name] ?? ''))
  const valueColumns = Array.from(new Set(series.map(({ labels }) => labels[value]!)), (name) =>
    columnOf(name, rows, (row) => row.find(({ labels }) => labels[value] === name)?.values.at(-1)),
  )
  return [{ ref: refOf('joinByLabels', frames), fields: [...keyColumns, ...valueColumns] }]
}

/** Puts the columns of all frames side by side. */
export const concatenate: Transform = (frames) => {
  if (frames.length < 2) return frames
  const longest = frames.map(rowsOf).reduce((a, b) => (b.length > a.length ? b : a))
  // Setting the legend keeps the name `Time`. Equal names would otherwise be numbered, as they are after a join
  const fields = frames.flatMap((frame) =>
    frame.fields.map((field) => (isTime(field) ? { ...field, legend: field.name } : field)),
  )
  return [withRows({ ref: '', fields }, longest)]
}
