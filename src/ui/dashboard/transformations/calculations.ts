// Transformations that calculate: grouping of rows, and new columns.
import { isTimeSeries, nameOf, type Field, type Frame } from '../frames.ts'
import { joinedBy } from './joins.ts'
import { boolean, number, record, text, texts, type Options } from './options.ts'
import { reduced, type Cell } from '../reduce.ts'

const plain = (name: string, values: readonly Cell[], kind: Field['kind'] = 'number'): Field => ({
  name,
  kind,
  values,
  labels: {},
  legend: '',
})

/** @param rules by the name of a column: `groupby`, or `aggregate` with functions. */
export function grouped(frames: readonly Frame[], rules: Options): readonly Frame[] {
  return frames.flatMap((frame): readonly Frame[] => {
    const all = frame.fields.map((field) => ({ field, name: nameOf(field, frame), rule: record(rules[nameOf(field, frame)]) }))
    const by = all.filter(({ rule }) => rule['operation'] === 'groupby')
    if (by.length === 0) return []
    const rows = Array.from({ length: by[0]!.field.values.length }, (_, i) => i)
    const groups = [...Map.groupBy(rows, (i) => JSON.stringify(by.map(({ field }) => field.values[i]))).values()]
    return [
      {
        ...frame,
        fields: [
          ...by.map(({ field }) => ({ ...field, values: groups.map(([i]) => field.values[i!]!) })),
          ...all
            .filter(({ rule }) => rule['operation'] === 'aggregate')
            .flatMap(({ field, name, rule }) =>
              texts(rule['aggregations']).map(
                (reducer) =>
                plain(`${name} (${reducer})`, groups.map((group) => reduced(group.map((i) => field.values[i]!), reducer)), ['allValues', 'uniqueValues'].includes(reducer) ? 'string' : 'number'), // prettier-ignore
              ),
            ),
        ],
      },
    ]
  })
}

const operators: Readonly<Record<string, (a: number, b: number) => number>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
  '**': (a, b) => a ** b,
}
const functions: Readonly<Record<string, (value: number) => number>> = { abs: Math.abs, exp: Math.exp, ln: Math.log, floor: Math.floor, ceil: Math.ceil, round: Math.round } // prettier-ignore

/** Puts all frames into one, so that calculations can combine them: series by their times, and tables by the positions of their rows. */
function combined(frames: readonly Frame[]): readonly Frame[] {
  if (frames.length <= 1) return frames
  if (frames.every(isTimeSeries)) return joinedBy(frames, '', 'outer')
  return [{ ref: '', fields: frames.flatMap(({ fields }, i) => (i === 0 ? fields : fields.filter(({ kind }) => kind !== 'time'))) }]
}

export function withCalculated(frames: readonly Frame[], options: Options): readonly Frame[] {
  return combined(frames).map((frame) => {
    const made = calculated(frame, options)
    if (made === null) return frame
    const kept = boolean(options['replaceFields']) ? frame.fields.filter(({ kind }) => kind === 'time') : frame.fields
    return { ...frame, fields: [...kept, made] }
  })
}

function calculated(frame: Frame, options: Options): Field | null {
  const count = frame.fields[0]?.values.length ?? 0
  const each = (value: (i: number) => Cell): readonly Cell[] => Array.from({ length: count }, (_, i) => value(i))
  const alias = text(options['alias'])
  const mode = text(options['mode'])
  const find = (name: string): Field | undefined => frame.fields.find((field) => nameOf(field, frame) === name)
  if (mode === 'index') return plain(alias || 'Row', each((i) => i + 1)) // prettier-ignore
  if (mode === 'unary') {
    const { operator, fieldName } = record(options['unary'])
    const [run, field] = [functions[text(operator)], find(text(fieldName))]
    if (run === undefined || field === undefined) return null
    return plain(alias || `${text(operator)}(${text(fieldName)})`, each((i) => (typeof field.values[i] === 'number' ? run(field.values[i]) : null))) // prettier-ignore
  }
  if (mode === 'binary') {
    const binary = record(options['binary'])
    const [left, right, operator] = [side(binary['left']), side(binary['right']), text(binary['operator']) || '+']
    const run = operators[operator]
    const valueOf = (name: string): ((i: number) => Cell) | null => {
      const field = find(name)
      if (field !== undefined) return (i) => field.values[i] ?? null
      const fixed = number(name)
      return fixed === null ? null : () => fixed
    }
    const [a, b] = [valueOf(left), valueOf(right)]
    if (run === undefined || a === null || b === null) return null
    return plain(
      alias || `${left} ${operator} ${right}`,
      each((i) => {
        const [one, other] = [a(i), b(i)]
        return typeof one === 'number' && typeof other === 'number' ? run(one, other) : null
      }),
    )
  }
  const reduce = record(options['reduce'])
  const included = texts(reduce['include'])
  const reducer = text(reduce['reducer']) || 'sum'
  const fields = frame.fields.filter(
    (field) => field.kind === 'number' && (included.length === 0 || included.includes(nameOf(field, frame))),
  )
  return plain(alias || { sum: 'Total', mean: 'Mean', min: 'Min', max: 'Max' }[reducer] || reducer, each((i) => reduced(fields.map(({ values }) => values[i] ?? null), reducer))) // prettier-ignore
}

/** One side of a binary operation. Newer files distinguish fields and numbers. */
const side = (value: unknown): string => text(value) || text(record(record(value)['matcher'])['options']) || text(record(value)['fixed'])
