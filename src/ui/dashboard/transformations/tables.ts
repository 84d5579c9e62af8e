// Transformations of results before they are shown, with Grafana's names. Each takes frames and returns frames.
import type { TransformationData } from '../../../../protocols/http/dashboards.ts'
import { compares } from '../fields.ts'
import { nameOf, type Field, type Frame } from '../frames.ts'
import { findsOf, partialPattern, replacedBy, tests, wholePattern } from '../patterns/patterns.ts'
import { isPresent, reduced, type Cell } from '../reduce.ts'
import { merged, joinedBy } from './joins.ts'
import { asMatrix, extracted } from './extraction.ts'
import { grouped, withCalculated } from './calculations.ts'
import { boolean, number, record, records, text, texts, type Options } from './options.ts'

type Transform = (frames: readonly Frame[], options: Options) => readonly Frame[]

const each = (frames: readonly Frame[], change: (frame: Frame) => readonly Field[]): readonly Frame[] =>
  frames.map((frame) => ({ ...frame, fields: change(frame) }))

/** Options are `true` or, in some files, an empty object with the same meaning. */
const isOn = (value: unknown): boolean => value !== undefined && value !== null && value !== false

/** As in Grafana, a long number is in milliseconds; four digits are a year. */
const timeOfText = (value: string): number => (/^\d{5,}$/.test(value) ? Number(value) : Date.parse(value))
const named = (field: Field, legend: string): Field => ({ ...field, name: legend, legend })

export const transformations: Readonly<Record<string, Transform>> = {
  organize(frames, options) {
    const [excluded, included, places, names] = ['excludeByName', 'includeByName', 'indexByName', 'renameByName'].map((one) =>
      record(options[one]),
    ) as [Options, Options, Options, Options]
    return each(frames, (frame) => {
      const all = frame.fields.map((field) => ({ field, name: nameOf(field, frame) }))
      const left = all.filter(({ name }) => !isOn(excluded[name]) && (Object.keys(included).length === 0 || isOn(included[name])))
      const placeOf = (name: string): number => number(places[name]) ?? Infinity
      const sorted = left.toSorted((a, b) => (placeOf(a.name) === placeOf(b.name) ? 0 : placeOf(a.name) - placeOf(b.name)))
      return sorted.map(({ field, name }) => (text(names[name]) === '' ? field : named(field, text(names[name]))))
    })
  },
  merge: (frames) => merged(frames),
  extractFields: extracted,
  groupingToMatrix: asMatrix,
  joinByField: (frames, options) => joinedBy(frames, text(options['byField']), text(options['mode'])),
  seriesToColumns: (frames, options) => joinedBy(frames, text(options['byField']), 'outer'),
  joinByLabels(frames, options) {
    const value = text(options['value'])
    const rows = frames.flatMap((frame) => frame.fields.filter(({ labels }) => value in labels))
    const by = texts(options['join'])
    const labels =
      by.length > 0
        ? by
        : [...new Set(rows.flatMap((row) => Object.keys(row.labels)))].filter((name) => ![value, '__name__'].includes(name))
    const groups = Map.groupBy(rows, (row) => JSON.stringify(labels.map((label) => row.labels[label])))
    const columns = [...new Set(rows.map((row) => row.labels[value]!))]
    const all = [...groups.values()]
    return [
      {
        ref: '',
        fields: [
          ...labels.map((label) => columnOf(label, 'string', all, ([row]) => row!.labels[label] ?? '')),
          ...columns.map((name) =>
            columnOf(name, 'number', all, (some) => reduced(some.find((row) => row.labels[value] === name)?.values ?? [], 'lastNotNull')),
          ),
        ],
      },
    ]
  },
  groupBy: (frames, options) => grouped(frames, record(options['fields'])),
  calculateField: (frames, options) => withCalculated(frames, options),
  labelsToFields(frames, options) {
    const kept = texts(options['keepLabels'])
    if (text(options['mode']) === 'rows')
      return frames.flatMap((frame) =>
        frame.fields
          .filter(({ labels }) => Object.keys(labels).length > 0)
          .map(({ labels }) => ({
            ref: frame.ref,
            fields: [plain('label', 'string', Object.keys(labels)), plain('value', 'string', Object.values(labels))],
          })),
      )
    const nameLabel = text(options['valueLabel'])
    const frame = frames.map((one) => ({
      ...one,
      fields: one.fields.flatMap((field): readonly Field[] => {
        const labels = Object.entries(field.labels).filter(([name]) => name !== nameLabel && (kept.length === 0 || kept.includes(name)))
        const columns = labels.map(([name, value]) => columnOf(name, 'string', field.values, () => value))
        const bare = { ...field, labels: {}, legend: nameLabel === '' ? '' : (field.labels[nameLabel] ?? '') }
        return [...columns, bare]
      }),
    }))
    return merged(frame)
  },
  sortBy(frames, options) {
    const [sort = {}] = records(options['sort'])
    return each(frames, (frame) => {
      const by = frame.fields.find((field) => nameOf(field, frame) === text(sort['field']))
      if (by === undefined) return frame.fields
      const order = orderOf(by.values, boolean(sort['desc']))
      return frame.fields.map((field) => ({ ...field, values: order.map((at) => field.values[at]!) }))
    })
  },
  filterFieldsByName(frames, options) {
    const [include, exclude] = [record(options['include']), record(options['exclude'])]
    const matches = (rule: Options, name: string): boolean =>
      texts(rule['names']).includes(name) || (text(rule['pattern']) !== '' && tests(text(rule['pattern']), name))
    const isAll = Object.keys(include).length === 0 || (texts(include['names']).length === 0 && text(include['pattern']) === '')
    return each(frames, (frame) =>
      frame.fields.filter((field) => (isAll || matches(include, nameOf(field, frame))) && !matches(exclude, nameOf(field, frame))),
    )
  },
  filterByRefId: (frames, options) => {
    const wanted = text(options['include'])
    return wanted === '' ? frames : frames.filter(({ ref }) => tests(wholePattern(wanted), ref))
  },
  reduce(frames, options) {
    const reducers = texts(options['reducers'])
    const wanted = (field: Field): boolean => field.kind !== 'time' || boolean(options['includeTimeField'])
    if (text(options['mode']) === 'reduceFields')
      return each(frames, ({ fields }) =>
        fields
          .filter((field) => field.kind === 'number' && wanted(field))
          .flatMap((field) => reducers.map((reducer) => ({ ...field, values: [reduced(field.values, reducer)] }))),
      )
    const rows = frames.flatMap((frame) =>
      frame.fields.filter((field) => wanted(field) && field.kind !== 'string').map((field) => ({ name: nameOf(field, frame), field })),
    )
    const labels = boolean(options['labelsToFields']) ? [...new Set(rows.flatMap(({ field }) => Object.keys(field.labels)))] : []
    return [
      {
        ref: '',
        fields: [
          columnOf('Field', 'string', rows, ({ name }) => name),
          ...labels.map((label) => columnOf(label, 'string', rows, ({ field }) => field.labels[label] ?? '')),
          ...reducers.map((reducer) =>
            columnOf(reducerNames[reducer] ?? reducer, 'number', rows, ({ field }) => reduced(field.values, reducer)),
          ),
        ],
      },
    ]
  },
  renameByRegex(frames, options) {
    const [pattern, by] = [text(options['regex']), text(options['renamePattern'])]
    if (pattern === '') return frames
    return each(frames, (frame) =>
      frame.fields.map((field) => {
        const name = nameOf(field, frame)
        return field.kind === 'time' || findsOf(pattern, name).length === 0 ? field : { ...field, legend: replacedBy(pattern, name, by) }
      }),
    )
  },
  filterByValue(frames, options) {
    const rules = records(options['filters'])
    const includes = text(options['type']) !== 'exclude'
    const needsAll = text(options['match']) === 'all'
    return each(frames, (frame) => {
      const columns = rules.flatMap((rule) => {
        const field = frame.fields.find((one) => nameOf(one, frame) === text(rule['fieldName']))
        return field === undefined ? [] : [{ field, config: record(rule['config']) }]
      })
      if (columns.length === 0) return frame.fields
      const count = frame.fields[0]?.values.length ?? 0
      const kept = Array.from({ length: count }, (_, i) => i).filter((i) => {
        const found = columns.map(({ field, config }) => isMatching(field.values[i] ?? null, config))
        return (needsAll ? found.every(Boolean) : found.some(Boolean)) === includes
      })
      return frame.fields.map((field) => ({ ...field, values: kept.map((i) => field.values[i]!) }))
    })
  },
  limit(frames, options) {
    const most = number(options['limitField']) ?? 10
    return each(frames, ({ fields }) => fields.map((field) => ({ ...field, values: field.values.slice(0, most) })))
  },
  seriesToRows(frames) {
    const rows = frames.flatMap((frame) => {
      const time = frame.fields.find(({ kind }) => kind === 'time')
      return frame.fields
        .filter(({ kind }) => kind === 'number')
        .flatMap((field) => field.values.map((value, i) => ({ time: time?.values[i] ?? null, metric: nameOf(field, frame), value })))
    })
    const sorted = rows.filter(({ value }) => value !== null).sort((a, b) => Number(b.time) - Number(a.time))
    return [{ ref: '', fields: [plain('Time', 'time', sorted.map(({ time }) => time)), plain('Metric', 'string', sorted.map(({ metric }) => metric)), plain('Value', 'number', sorted.map(({ value }) => value))] }] // prettier-ignore
  },
  convertFieldType(frames, options) {
    const conversions = records(options['conversions'])
    return each(frames, (frame) =>
      frame.fields.map((field) => {
        const found = conversions.find((one) => text(one['targetField']) === nameOf(field, frame))
        const kind = text(found?.['destinationType'])
        if (kind === 'number')
          return { ...field, kind, values: field.values.map((value) => (value === null || value === '' ? null : Number(value))) }
        if (kind === 'time')
          return { ...field, kind, values: field.values.map((value) => (typeof value === 'string' ? timeOfText(value) : value)) }
        return kind === 'string' ? { ...field, kind, values: field.values.map((value) => (value === null ? null : String(value))) } : field
      }),
    )
  },
  /** Puts the columns of all frames into one frame. */
  concatenate: (frames) => [{ ref: '', fields: frames.flatMap(({ fields }) => fields) }],
  // Series are separate frames already
  prepareTimeSeries: (frames) => frames,
  /** A row for each series with its newest value, because tables cannot show small graphs. */
  timeSeriesTable: (frames) => {
    const rows = frames.flatMap((frame) => frame.fields.filter(({ kind }) => kind === 'number').map((field) => ({ field, frame })))
    const labels = [...new Set(rows.flatMap(({ field }) => Object.keys(field.labels)))].filter((name) => name !== '__name__')
    return [...Map.groupBy(rows, ({ frame }) => frame.ref)].map(([ref, own]) => ({
      ref,
      fields: [
        ...labels.map((label) => columnOf(label, 'string', own, ({ field }) => field.labels[label] ?? '')),
        columnOf(`Trend #${ref}`, 'number', own, ({ field }) => reduced(field.values, 'lastNotNull')),
      ],
    }))
  },
  transpose(frames) {
    return frames.map((frame) => {
      const [first, ...rest] = frame.fields
      if (first === undefined) return frame
      return { ...frame, fields: [plain(nameOf(first, frame), 'string', rest.map((field) => nameOf(field, frame))), ...first.values.map((name, i) => plain(String(name), rest.every(({ kind }) => kind === 'number') ? 'number' : 'string', rest.map((field) => field.values[i] ?? null)))] } // prettier-ignore
    })
  },
}

/** Readable names for the columns of a reduction. */
const reducerNames: Readonly<Record<string, string>> = { lastNotNull: 'Last *', last: 'Last', firstNotNull: 'First *', first: 'First', min: 'Min', max: 'Max', mean: 'Mean', sum: 'Total', count: 'Count', range: 'Range' } // prettier-ignore

const plain = (name: string, kind: Field['kind'], values: readonly Cell[]): Field => ({ name, kind, values, labels: {}, legend: '' })

const columnOf = <T>(name: string, kind: Field['kind'], rows: readonly T[], value: (row: T) => Cell): Field =>
  plain(name, kind, rows.map(value)) // prettier-ignore

export function orderOf(values: readonly Cell[], isDescending: boolean): readonly number[] {
  const compare = (a: Cell, b: Cell): number => {
    if (!isPresent(a) || !isPresent(b)) return Number(isPresent(b)) - Number(isPresent(a))
    const found = typeof a === 'number' && typeof b === 'number' ? a - b : String(a).localeCompare(String(b), 'en', { numeric: true })
    return isDescending ? -found : found
  }
  return values.map((_, i) => i).sort((a, b) => compare(values[a]!, values[b]!) || a - b)
}

const contains = (value: Cell, part: string): boolean =>
  String(value ?? '')
    .toLowerCase()
    .includes(part.toLowerCase())

const conditions: ReadonlyMap<string, (value: Cell, options: Options) => boolean> = new Map([
  ['isNull', (value: Cell) => value === null],
  ['isNotNull', (value: Cell) => value !== null],
  ['greater', (value: Cell, { value: other }: Options) => compares(value, 'gt', number(other) ?? 0)],
  ['greaterOrEqual', (value: Cell, { value: other }: Options) => compares(value, 'gte', number(other) ?? 0)],
  ['lower', (value: Cell, { value: other }: Options) => compares(value, 'lt', number(other) ?? 0)],
  ['lowerOrEqual', (value: Cell, { value: other }: Options) => compares(value, 'lte', number(other) ?? 0)],
  ['between', (value: Cell, { from, to }: Options) => compares(value, 'gt', number(from) ?? 0) && compares(value, 'lt', number(to) ?? 0)],
  ['regex', (value: Cell, { value: other }: Options) => tests(partialPattern(text(other)), String(value ?? ''))],
  ['substring', (value: Cell, { value: other }: Options) => contains(value, text(other))],
  ['notSubstring', (value: Cell, { value: other }: Options) => !contains(value, text(other))],
  ['notEqual', (value: Cell, { value: other }: Options) => String(value) !== text(other)],
])

/** An unknown condition means that the values are equal. */
function isMatching(value: Cell, config: Options): boolean {
  const options = record(config['options'])
  return conditions.get(text(config['id']))?.(value, options) ?? String(value) === text(options['value'])
}

export function transformed(frames: readonly Frame[], all: readonly TransformationData[]): readonly Frame[] {
  let result = frames
  for (const { id, options } of all) {
    // A transformation may apply only to the results of some queries
    const only = text(options['frames'])
    const isMeant = ({ ref }: Frame): boolean => only === '' || tests(wholePattern(only), ref)
    const change = transformations[id]
    if (change !== undefined) result = [...result.filter((frame) => !isMeant(frame)), ...change(result.filter(isMeant), options)]
  }
  return result
}
