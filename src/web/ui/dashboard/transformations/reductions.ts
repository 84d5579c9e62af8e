// Transformations that reduce several rows to one.
//
// A frame is a table of results, and a field is one of its columns. A reducer is a function such as `max`. `options` is
// unchecked JSON from the dashboard's file, with Grafana's names.
//
// `rowsOf` gives the indexes of a frame's rows, and `atRows` picks cells by them. `columnOf(name, list, cell)` makes a
// column with one cell for each element. A frame's `ref` names the query or transformation that it comes from.
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import { isNamed, nameOf, type Field } from '../frames.ts'
import { reduced } from '../reduce.ts'
import { atRows, column, columnOf, isTime, refOf, rowsOf, type Transform } from './columns.ts'
import { boolean, record, text, texts } from './options.ts'

/** These reducers give a time for times. For other columns, the kind follows from the results. */
const kindAfter = (reducer: string, field: Field): 'time' | undefined =>
  isTime(field) && /^(first|last|min|max|mean|median)/.test(reducer) ? 'time' : undefined

const labelNamesOf = (fields: readonly Field[]): string[] => [
  ...new Set(fields.flatMap(({ labels }) => Object.keys(labels))),
]

/** A row for each combination of values in the key columns, and a column for each aggregation. */
export const groupBy: Transform = (frames, options) => {
  const rules = record(options['fields'])
  const names = Object.keys(rules).filter((name) => record(rules[name])['operation'] === 'groupby')
  if (names.length === 0) return frames

  return frames.flatMap((frame) => {
    const keys = frame.fields.filter((field) => isNamed(names, field, frame))
    if (keys.length === 0) return []

    const keyOf = (row: number): string => JSON.stringify(keys.map(({ values }) => values[row] ?? ''))
    const groups = [...Map.groupBy(rowsOf(frame), keyOf).values()]

    const results = frame.fields.flatMap((field) => {
      // The name by which the options refer to the column. With several frames, Grafana ignores legends in it
      const name = frames.length > 1 ? field.title || field.name : nameOf(field, frame)
      const { operation, aggregations } = record(rules[name] ?? rules[field.name])
      // A key column can be aggregated too, but only by counting the rows of each group
      const isWanted = operation === 'aggregate' || (operation === 'groupby' && texts(aggregations).join() === 'count')
      return texts(isWanted ? aggregations : []).map((reducer) =>
        columnOf(
          `${name} (${reducer})`,
          groups,
          (rows) => reduced(atRows(field, rows).values, reducer),
          kindAfter(reducer, field),
        ),
      )
    })

    const firstRows = groups.map(([first]) => first!)
    return [{ ...frame, fields: [...keys.map((key) => atRows(key, firstRows)), ...results] }]
  })
}

export const reduce: Transform = (frames, options) => {
  const reducers = texts(options['reducers'] ?? ['max'])
  if (reducers.length === 0) return frames

  // Each frame keeps its columns, and has one row
  if (options['mode'] === 'reduceFields') {
    const results = (field: Field): Field[] =>
      reducers.map((reducer) => {
        const { kind, values } = column('', [reduced(field.values, reducer)], kindAfter(reducer, field))
        return {
          ...field,
          kind,
          values,
          labels: { ...field.labels, ...(reducers.length > 1 && { reducer: reducerTitle(reducer) }) },
        }
      })
    const isWanted = (field: Field): boolean => !isTime(field) || boolean(options['includeTimeField'])
    return frames.map((frame) => ({ ...frame, fields: frame.fields.filter(isWanted).flatMap(results) }))
  }

  // One table, with a row for each field and a column for each reducer
  const hasLabels = boolean(options['labelsToFields'])
  const rows = frames.flatMap((frame) =>
    frame.fields
      .filter((field) => !isTime(field))
      .map((field) => (hasLabels ? field : { ...field, name: nameOf(field, frame) })),
  )
  const fields = [
    columnOf('Field', rows, ({ name }) => name),
    ...labelNamesOf(hasLabels ? rows : []).map((name) => columnOf(name, rows, ({ labels }) => labels[name])),
    ...reducers.map((reducer) => columnOf(reducerTitle(reducer), rows, ({ values }) => reduced(values, reducer))),
  ]
  return [{ ref: refOf('reduce', frames), fields }]
}

/** A row for each series, with the value that Grafana writes beside its sparkline. */
export const timeSeriesTable: Transform = (frames, options) =>
  [...Map.groupBy(frames, ({ ref }) => ref)].flatMap(([ref, own]) => {
    // Frames with text columns are no time series, and stay as they are
    if (own.some(({ fields }) => fields.some(({ kind }) => kind === 'string'))) return own

    const rows = own.flatMap(({ fields }) => fields.filter(({ kind }) => kind === 'number'))
    const reducer = text(record(options[ref])['stat']) || 'lastNotNull'
    const names = labelNamesOf(rows).filter((name) => name !== '__name__')
    const trend = columnOf(`Trend #${ref}`, rows, ({ values }) => reduced(values, reducer))
    return [{ ref, fields: [...names.map((name) => columnOf(name, rows, ({ labels }) => labels[name] ?? '')), trend] }]
  })
