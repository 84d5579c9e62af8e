// Transformations that make columns from the contents of cells.
import { nameOf, type Field, type Frame } from '../frames.ts'
import { boolean, text, type Options } from './options.ts'
import type { Cell } from '../reduce.ts'

const columnsMax = 500

const columnOf = (name: string, values: readonly Cell[]): Field => ({
  name,
  kind: values.every((value) => value === null || typeof value === 'number') ? 'number' : 'string',
  values,
  labels: {},
  legend: '',
})
const cellOf = (value: unknown): Cell =>
  typeof value === 'number' || typeof value === 'string' || value === null || value === undefined ? (value ?? null) : JSON.stringify(value)

/** Reads the parts of `{"a": 1}`, `[1, 2]`, or labels such as `a="1", b=2`. */
function partsOf(source: Cell, format: string): readonly (readonly [string, Cell])[] {
  const words = String(source ?? '')
  if (format !== 'kvp') {
    try {
      const value = JSON.parse(words) as unknown
      if (typeof value === 'object' && value !== null) return Object.entries(value).map(([name, one]) => [name, cellOf(one)])
    } catch {
      // it is no JSON
    }
  }
  return Array.from(words.matchAll(/([\w.-]+)\s*[=:]\s*(?:"([^"]*)"|([^,;\s}]*))/g), ([, name, quoted, bare]) => [
    name!,
    quoted ?? bare ?? null,
  ])
}

/** Makes columns from the parts in the cells of one column. */
export function extracted(frames: readonly Frame[], options: Options): readonly Frame[] {
  const [source, format] = [text(options['source']), text(options['format'])]
  return frames.map((frame) => {
    const from = frame.fields.find((field) => nameOf(field, frame) === source || field.name === source)
    if (from === undefined) return frame
    const rows = from.values.map((value) => new Map(partsOf(value, format)))
    const names = [...new Set(rows.flatMap((row) => [...row.keys()]))].slice(0, columnsMax)
    const columns = names.map((name) =>
      columnOf(
        name,
        rows.map((row) => row.get(name) ?? null),
      ),
    )
    const kept = boolean(options['replace'])
      ? frame.fields.filter(({ kind }) => kind === 'time' && boolean(options['keepTime']))
      : frame.fields
    return { ...frame, fields: [...kept, ...columns] }
  })
}

/** Makes a table with a row for each value of one column, and a column for each value of another. */
export function asMatrix(frames: readonly Frame[], options: Options): readonly Frame[] {
  const [column, row, value] = ['columnField', 'rowField', 'valueField'].map((name) => text(options[name])) as [string, string, string]
  return frames.map((frame) => {
    const [columns, rows, values] = [column || 'Time', row || 'Time', value || 'Value'].map(
      (name) => frame.fields.find((field) => nameOf(field, frame) === name)?.values,
    )
    if (columns === undefined || rows === undefined || values === undefined) return frame
    const names = [...new Set(columns.map(String))].slice(0, columnsMax)
    const found = new Map<Cell, Map<string, Cell>>()
    for (const [i, name] of rows.entries()) {
      const cells = found.get(name) ?? new Map<string, Cell>()
      found.set(name, cells.set(String(columns[i]), values[i] ?? null))
    }
    const all = [...found.values()]
    return {
      ...frame,
      fields: [columnOf(`${row || 'Time'}\\${column || 'Time'}`, [...found.keys()]), ...names.map((name) => columnOf(name, all.map((cells) => cells.get(name) ?? null)))], // prettier-ignore
    }
  })
}
