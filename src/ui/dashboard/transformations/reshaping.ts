// Transformations that turn labels or rows into columns, and back.
import { isNamed, isTimeSeries, nameOf, type Field, type Frame } from '../frames.ts'
import type { Cell } from '../reduce.ts'
import { column, columnOf, isTime, refOf, rowsOf, shownAs, withRows, type Transform } from './columns.ts'
import { joinedByTime } from './joins.ts'
import { boolean, records, text, texts } from './options.ts'

const columnsMax = 1_000

/** @throws if a column for each of them would freeze the page. */
export function withinColumnLimit<T>(sources: readonly T[]): readonly T[] {
  if (sources.length > columnsMax) throw new Error(`cannot make ${sources.length} columns: the limit is ${columnsMax}`)
  return sources
}

const emptyValues: Readonly<Record<string, Cell>> = { zero: 0, true: 'true', false: 'false' }
const hasLabels = ({ labels }: Field): boolean => Object.keys(labels).length > 0

export const labelsToFields: Transform = (frames, options) => {
  const kept = texts(options['keepLabels'])
  const valueLabel = text(options['valueLabel'])
  if (options['mode'] === 'rows') {
    const series = frames.flatMap((frame) =>
      frame.fields.filter(hasLabels).map((field) => ({ ...field, ref: frame.ref, name: nameOf(field, frame) })),
    )
    return series.map(({ ref, name, labels }) => {
      const keys = kept.length > 0 ? kept : Object.keys(labels)
      const fields = [column('label', keys), columnOf('value', keys, (key) => labels[key], 'string')]
      return {
        ref,
        fields: series.length === 1 ? fields : fields.map((field) => ({ ...field, legend: `${name} ${field.name}` })),
      }
    })
  }
  const isKept = (name: string): boolean => kept.length === 0 || kept.includes(name)
  return frames.map((frame) => {
    const pairs = frame.fields
      .flatMap(({ labels }) => Object.entries(labels))
      .filter(([name]) => name !== valueLabel && isKept(name))
    const added = [...Map.groupBy(pairs, ([name]) => name)].flatMap(([name, own]) =>
      Array.from(new Set(own.map(([, value]) => value)), (value) =>
        columnOf(name, rowsOf(frame), () => value, 'string'),
      ),
    )
    const bare = (field: Field): Field =>
      column((isKept(valueLabel) ? field.labels[valueLabel] : null) ?? field.name, field.values, field.kind)
    return { ...frame, fields: [...frame.fields.map((field) => (hasLabels(field) ? bare(field) : field)), ...added] }
  })
}

/** One table with time, name and value, the newest first. */
export const seriesToRows: Transform = (all) => {
  const frames = all.filter((frame) => rowsOf(frame).length > 0)
  const isTimeAxis = (field: Field): boolean =>
    isTime(field) && field.values.every((ms, i) => i === 0 || ms! > field.values[i - 1]!)
  if (!frames.every(({ fields }) => fields.some(isTimeAxis) && fields.some(({ kind }) => kind === 'number')))
    return frames
  const [times, names, values]: [Cell[], Cell[], Cell[]] = [[], [], []]
  for (const frame of frames) {
    const time = frame.fields.find(isTime)!
    const others = frame.fields.filter((field) => !isTime(field))
    const name = others.map((field) => nameOf(field, frame)).join(', ')
    for (const i of rowsOf(frame)) {
      times.push(time.values[i]!)
      names.push(name)
      values.push(others[0]!.values[i]!)
    }
  }
  const table = {
    ref: refOf('seriesToRows', frames),
    fields: [column('Time', times, 'time'), column('Metric', names), column('Value', values)],
  }
  return [
    withRows(
      table,
      rowsOf(table).sort((a, b) => Number(times[b]) - Number(times[a])),
    ),
  ]
}

/** A row for each value of one column, and a column for each value of another. */
export const groupingToMatrix: Transform = (frames, options) => {
  const [frame] = frames
  if (frame === undefined || frames.length > 1) return frames
  const names = [
    text(options['rowField']) || 'Time',
    text(options['columnField']) || 'Time',
    text(options['valueField']) || 'Value',
  ]
  const [rows, columns, cells] = names.map((name) => frame.fields.find((field) => isNamed([name], field, frame)))
  if (rows === undefined || columns === undefined || cells === undefined) return frames
  const keys = [...new Set(rows.values)]
  const made = withinColumnLimit([...Map.groupBy(rowsOf(frame), (i) => String(columns.values[i] ?? 'Value'))]).map(
    ([name, own]) => {
      const byKey = new Map(own.map((i) => [rows.values[i], cells.values[i]]))
      return columnOf(name, keys, (key) => byKey.get(key) ?? emptyValues[text(options['emptyValue'])], cells.kind)
    },
  )
  return [{ ref: '', fields: [{ ...rows, name: names.slice(0, 2).join('\\'), values: keys }, ...made] }]
}

export const transpose: Transform = (frames, options) =>
  frames.map((frame) => {
    const header = frame.fields[0]?.kind === 'number' ? undefined : frame.fields[0]
    const rows = frame.fields.filter((field) => field !== header)
    const kind = new Set(rows.map((field) => field.kind)).size === 1 ? rows[0]!.kind : 'string'
    const asText = (value: Cell = null): Cell | undefined =>
      value === null ? emptyValues[text(options['emptyValue'])] : String(value)
    const made = withinColumnLimit(rowsOf(frame)).map((i) => ({
      ...columnOf(
        text(options['restFieldsName']) || 'Value',
        rows,
        ({ values }) => (kind === 'string' ? asText(values[i]) : values[i]),
        kind,
      ),
      labels: header === undefined ? { row: String(i + 1) } : { [header.name]: String(asText(header.values[i]) ?? '') },
    }))
    const names = columnOf(text(options['firstFieldName']) || 'Field', rows, (field) => nameOf(field, frame))
    return { ref: refOf('transpose', [frame]), fields: [names, ...made] }
  })

/** A frame for each combination of values in the key columns, which become labels. */
function partitioned(frame: Frame, keys: readonly Field[], keepsKeys: boolean): readonly Frame[] {
  const rest = { ...frame, fields: frame.fields.filter((field) => keepsKeys || !keys.includes(field)) }
  const groups = [...Map.groupBy(rowsOf(frame), (i) => JSON.stringify(keys.map(({ values }) => values[i]))).values()]
  return withinColumnLimit(groups).map((rows) => {
    const labels = Object.fromEntries(keys.map(({ name, values }) => [name, String(values[rows[0]!] ?? '')]))
    const labelled = (field: Field): Field =>
      isTime(field) ? field : { ...field, labels: { ...field.labels, ...labels } }
    return { ...frame, fields: withRows(rest, rows).fields.map(labelled) }
  })
}

export const partitionByValues: Transform = (frames, options) =>
  frames.flatMap((frame) => {
    const keys = frame.fields.filter((field) => isNamed(texts(options['fields']), field, frame))
    return partitioned(frame, keys, boolean(options['keepFields']))
  })

export const prepareTimeSeries: Transform = (frames, options) => {
  const series = frames.flatMap((frame) =>
    isTimeSeries(frame)
      ? [frame]
      : partitioned(
          frame,
          frame.fields.filter(({ kind }) => kind === 'string'),
          false,
        ),
  )
  if ((options['format'] ?? 'wide') === 'wide') return joinedByTime(series)
  return series.flatMap(({ ref, fields }) => {
    const time = fields.find(isTime)
    return time === undefined
      ? []
      : fields.filter(({ kind }) => kind === 'number').map((field) => ({ ref, fields: [time, field] }))
  })
}

/** A column for each row: one cell gives its name, one its value, and the other texts its labels. */
export const rowsToFields: Transform = (frames, options) =>
  frames.map((frame) => {
    const mapped = (use: string): Field[] =>
      records(options['mappings']).flatMap((one) =>
        one['handlerKey'] === use ? (shownAs(text(one['fieldName']), frame) ?? []) : [],
      )
    const fields = frame.fields.filter((field) => !mapped('__ignore').includes(field))
    const names = mapped('field.name')[0] ?? fields.find(({ kind }) => kind === 'string')
    const values = mapped('field.value')[0] ?? fields.find(({ kind }) => kind === 'number')
    if (names === undefined || values === undefined) return frame
    const labels = fields.filter((field) => field.kind === 'string' && field !== names && field !== values)
    const made = withinColumnLimit(rowsOf(frame)).map((i) => ({
      ...column(String(names.values[i]), [values.values[i]!], values.kind),
      labels: Object.fromEntries(labels.map((field) => [nameOf(field, frame), String(field.values[i] ?? '')])),
    }))
    return { ...frame, fields: made }
  })
