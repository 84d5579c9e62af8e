// Joins several tables: by all columns that they share, or by one column.
import { nameOf, type Field, type Frame } from '../frames.ts'
import type { Cell } from '../reduce.ts'

type Column = { name: string; kind: Field['kind']; legend: string; labels: Field['labels']; values: Cell[] }

const lengthOf = ({ fields }: Frame): number => fields[0]?.values.length ?? 0

/** Joins rows with equal values in all common columns, unless both have a value in another column. */
export function merged(frames: readonly Frame[]): readonly Frame[] {
  const tables = frames.filter(({ fields }) => fields.length > 0)
  if (tables.length === 0) return []
  const columns = new Map<string, Column>()
  /** Number of tables that have the column. Rows are compared by columns that several tables have. */
  const uses = new Map<string, number>()
  for (const frame of tables) {
    for (const field of frame.fields) {
      const name = nameOf(field, frame)
      uses.set(name, (uses.get(name) ?? 0) + 1)
      if (!columns.has(name))
        columns.set(name, { name: field.name, kind: field.kind, legend: field.legend, labels: field.labels, values: [] })
    }
  }
  const keys = [...columns].filter(([name, { kind }]) => kind !== 'number' && uses.get(name) === tables.length).map(([name]) => name)
  /** Rows by their key, to add values of later tables. */
  const rows = new Map<string, number[]>()
  let count = 0
  for (const [at, frame] of tables.entries()) {
    const own = frame.fields.map((field) => ({ field, column: columns.get(nameOf(field, frame))!, name: nameOf(field, frame) }))
    const byKey = keys.map((key) => own.find(({ name }) => name === key)!.field)
    for (let i = 0; i < lengthOf(frame); i++) {
      const key = JSON.stringify(byKey.map(({ values }) => values[i]))
      const free =
        at === 0
          ? undefined
          : rows
              .get(key)
              ?.find((row) =>
                own.every(
                  ({ column, field, name }) =>
                    keys.includes(name) || (column.values[row] ?? null) === null || column.values[row] === field.values[i],
                ),
              )
      const row = free ?? count++
      if (free === undefined) {
        const others = rows.get(key)
        if (others === undefined) rows.set(key, [row])
        else others.push(row)
      }
      for (const { column, field } of own) column.values[row] = field.values[i] ?? null
    }
  }
  return [
    {
      ref: tables.length === 1 ? tables[0]!.ref : '',
      fields: [...columns.values()].map((column) => ({
        ...column,
        values: Array.from({ length: count }, (_, i) => column.values[i] ?? null),
      })),
    },
  ]
}

/** @param by name of the column; '' : the time. @param mode `inner` leaves out rows that some tables lack. */
export function joinedBy(frames: readonly Frame[], by: string, mode: string): readonly Frame[] {
  const tables = frames.flatMap((frame) => {
    const key = frame.fields.find((field) => (by === '' ? field.kind === 'time' : nameOf(field, frame) === by || field.name === by))
    return key === undefined ? [] : [{ frame, key }]
  })
  const first = tables[0]
  if (first === undefined) return frames
  const places = new Map<Cell, number>()
  for (const { key } of tables) for (const value of key.values) if (!places.has(value)) places.set(value, places.size)
  if (mode === 'inner') {
    const common = [...places.keys()].filter((value) => tables.every(({ key }) => key.values.includes(value)))
    places.clear()
    for (const value of common) places.set(value, places.size)
  }
  const values = [...places.keys()]
  const order =
    first.key.kind === 'time' ? values.map((_, i) => i).sort((a, b) => Number(values[a]) - Number(values[b])) : values.map((_, i) => i)
  const columns = tables.flatMap(({ frame, key }) =>
    frame.fields
      .filter((field) => field !== key)
      .map((field): Field => {
        const column: Cell[] = new Array<Cell>(values.length).fill(null)
        for (const [i, value] of key.values.entries()) {
          const place = places.get(value)
          if (place !== undefined) column[place] = field.values[i] ?? null
        }
        return { ...field, values: order.map((at) => column[at]!) }
      }),
  )
  return [{ ref: '', fields: [{ ...first.key, values: order.map((at) => values[at]!) }, ...columns] }]
}
