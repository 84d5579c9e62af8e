// Transformations that choose and order rows.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
//
// `rowsOf` gives the indexes of a frame's rows, and `withRows` picks rows by them. `shownAs` finds a column by the name
// that users see.
import type { Field } from '../frames.ts'
import { partialPattern, tests } from '../patterns/patterns.ts'
import { isPresent, type Cell } from '../reduce.ts'
import { numberAt, rowsOf, shownAs, withRows, type Transform } from './columns.ts'
import { boolean, number, record, records, text, type Options } from './options.ts'

/**
 * The numbers of the rows, in sorted order. Empty cells and NaN come last in both directions.
 * @param isNatural `a2` precedes `a10`.
 */
export function orderOf(values: readonly Cell[], isDescending: boolean, { isNatural = true } = {}): readonly number[] {
  const collator = new Intl.Collator('en', { sensitivity: 'base', numeric: isNatural })
  const ascending = (a: Cell, b: Cell): number => {
    if (typeof a === 'number' && typeof b === 'number') return a - b
    const emptyTextLast = Number(a === '') - Number(b === '')
    return emptyTextLast || collator.compare(String(a), String(b))
  }
  const compare = (a: Cell, b: Cell): number => {
    if (!isPresent(a) || !isPresent(b)) return Number(isPresent(b)) - Number(isPresent(a))
    return isDescending ? -ascending(a, b) : ascending(a, b)
  }

  return values.map((_, i) => i).sort((a, b) => compare(values[a]!, values[b]!) || a - b)
}

/** The value by which an empty cell of this column is sorted. Some transformations set `isEmptyZero`, as in Grafana. */
function emptyValueOf({ kind, isEmptyZero }: Field): Cell {
  if (kind === 'string') return ''
  return isEmptyZero === true ? 0 : null
}

export const sortBy: Transform = (frames, options) => {
  // Only the first sort key is used. It names its column by position or by name
  const [{ field, index, desc } = {}] = records(options['sort'])
  return frames.map((frame) => {
    const by = frame.fields[number(index) ?? -1] ?? shownAs(text(field), frame)
    if (by === undefined) return frame

    const values = by.values.map((value) => value ?? emptyValueOf(by))
    return withRows(frame, orderOf(values, boolean(desc), { isNatural: false }))
  })
}

/** A negative limit keeps the last rows. */
export const limit: Transform = (frames, options) => {
  const count = number(options['limitField']) ?? 10
  return frames.map((frame) => withRows(frame, count < 0 ? rowsOf(frame).slice(count) : rowsOf(frame).slice(0, count)))
}

const isEqual = (cell: Cell, other: unknown): boolean =>
  cell !== null && (typeof cell === typeof other ? cell === other : Number(cell) === Number(other))
const contains = (cell: Cell, part: unknown): boolean =>
  (typeof cell === 'string' ? cell : '').toLowerCase().includes(text(part).toLowerCase())

/** The conditions of `filterByValue`. `amount` is the cell as a number. */
const conditions: Readonly<Record<string, (cell: Cell, amount: number, options: Options) => boolean>> = {
  isNull: (cell) => cell === null,
  isNotNull: (cell) => cell !== null,
  equal: (cell, _, { value }) => isEqual(cell, value),
  notEqual: (cell, _, { value }) => !isEqual(cell, value),
  greater: (_, amount, { value }) => amount > Number(value),
  greaterOrEqual: (_, amount, { value }) => amount >= Number(value),
  lower: (_, amount, { value }) => amount < Number(value),
  lowerOrEqual: (_, amount, { value }) => amount <= Number(value),
  between: (_, amount, { from, to }) => amount > Number(from) && amount < Number(to),
  regex: (cell, _, { value }) => cell !== null && tests(partialPattern(text(value)), String(cell)),
  substring: (cell, _, { value }) => contains(cell, value),
  notSubstring: (cell, _, { value }) => typeof cell === 'string' && cell !== '' && !contains(cell, value),
}

const meets = (field: Field | undefined, row: number, { id, options }: Options): boolean =>
  field !== undefined &&
  conditions[text(id)]?.(field.values[row] ?? null, numberAt(field, row), record(options)) === true

export const filterByValue: Transform = (frames, options) =>
  frames.map((frame) => {
    const filters = records(options['filters']).map(({ fieldName, config }) => ({
      field: shownAs(text(fieldName), frame),
      config: record(config),
    }))
    if (filters.length === 0) return frame

    const matches = (row: number): boolean => {
      const isMet = ({ field, config }: (typeof filters)[number]): boolean => meets(field, row, config)
      return options['match'] === 'all' ? filters.every(isMet) : filters.some(isMet)
    }
    const isKept = (row: number): boolean => (options['type'] === 'exclude' ? !matches(row) : matches(row))
    return withRows(frame, rowsOf(frame).filter(isKept))
  })
