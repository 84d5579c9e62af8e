// The transformation `calculateField`, which adds columns.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
//
// `text`, `number`, `record` and the like read an option as that type, and give an empty value if it is missing.
// `columnOf(name, rows, cell)` builds a column, and `shownAs` finds one by the name that users see.
import { reducerTitle } from '../../../../../protocols/http/dashboards/reducers.ts'
import { isNamed, type Field, type Frame } from '../frames.ts'
import { reduced } from '../reduce.ts'
import { columnOf, isTime, numberAt, rowsOf, shownAs, type Transform } from './columns.ts'
import { joinedByTime } from './joins.ts'
import { boolean, number, record, text, texts, type Options } from './options.ts'

const operators: Readonly<Record<string, (a: number, b: number) => number>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
  '**': (a, b) => a ** b,
}
/** The operations of the mode `unary`. `total` is the sum of the column. */
const functions: Readonly<Record<string, (value: number, total: number) => number>> = {
  abs: Math.abs,
  exp: Math.exp,
  ln: Math.log,
  floor: Math.floor,
  ceil: Math.ceil,
  round: Math.round,
  percent: (value, total) => value / (total || 1),
}

/** The fields with these names, or without names all numbers. */
const inputsOf = (names: readonly string[], frame: Frame): readonly Field[] =>
  frame.fields.filter((field) =>
    names.some((name) => name !== '') ? isNamed(names, field, frame) : field.kind === 'number',
  )

const callText = (name: string, argument: string): string => (argument === '' ? name : `${name}(${argument})`)

/**
 * The text of one side of a binary operation. The file has `{ matcher: { options: name } }` for a column, and `{ fixed:
 * number }` for a constant. Older files have either as plain text.
 */
const sideOf = (side: unknown): string =>
  text(side) || text(record(record(side)['matcher'])['options']) || text(record(side)['fixed'])

/** The column that a side names, or a column that repeats its constant. Undefined if it is neither. */
function operandOf(side: unknown, frame: Frame): Field | undefined {
  const constant = Number.parseFloat(sideOf(side))
  // A side with only `fixed` is a constant, even if a column has that name
  const field = 'fixed' in record(side) && !('matcher' in record(side)) ? undefined : shownAs(sideOf(side), frame)
  return field ?? (Number.isNaN(constant) ? undefined : columnOf('', rowsOf(frame), () => constant))
}

/** The column `left <operator> right`. Null if an operand is missing. */
function binary(
  frame: Frame,
  left: Field | undefined,
  leftName: string,
  { operator, right: side }: Options,
): Field | null {
  const sign = text(operator) || '+'
  const right = operandOf(side, frame)
  if (left === undefined || right === undefined) return null

  return columnOf(`${leftName} ${sign} ${sideOf(side)}`, rowsOf(frame), (i) => {
    const result = operators[sign]!(numberAt(left, i), numberAt(right, i))
    // A result that fails because of an empty cell is empty too, not NaN
    return Number.isNaN(result) && (left.values[i] === null || right.values[i] === null) ? null : result
  })
}

/** Each mode returns the new column, or null if the frame lacks its input. */
const modes: Readonly<Record<string, (frame: Frame, options: Options) => Field | null>> = {
  reduceRow(frame, options) {
    const { include, reducer: given, nullValueMode } = record(options['reduce'])
    const inputs = inputsOf(texts(include), frame)
    const reducer = text(given) || 'sum'
    const empty = nullValueMode === 'null as zero' ? 0 : null
    // Unlike elsewhere, Grafana's `count` includes empty cells here, unless the mode `connected` ignores them
    const used = reducer === 'count' && nullValueMode !== 'connected' ? 'countAll' : reducer

    return columnOf(reducerTitle(reducer), rowsOf(frame), (i) => {
      const cells = inputs.map(({ values }) => values[i] ?? empty)
      return reduced(cells, used)
    })
  },
  binary(frame, options) {
    const own = record(options['binary'])
    return binary(frame, operandOf(own['left'], frame), sideOf(own['left']), own)
  },
  unary(frame, options) {
    const { operator, fieldName } = record(options['unary'])
    const name = text(operator) || 'abs'
    const input = shownAs(text(fieldName), frame)
    if (input?.kind !== 'number') return null

    const total = Number(reduced(input.values.filter(Number.isFinite), 'sum'))
    return columnOf(callText(name, text(fieldName)), rowsOf(frame), (i) =>
      Number.isNaN(numberAt(input, i)) ? input.values[i] : functions[name]!(numberAt(input, i), total),
    )
  },
  cumulativeFunctions(frame, options) {
    const { field, reducer = 'sum' } = record(options['cumulative'])
    const [input] = inputsOf([text(field)], frame)
    if (input === undefined) return null

    let total = 0
    return columnOf(callText(`cumulative ${text(reducer)}`, text(field)), rowsOf(frame), (i) => {
      total += Number(input.values[i])
      return reducer === 'mean' ? total / (i + 1) : total
    })
  },
  windowFunctions(frame, options) {
    const {
      field,
      reducer = 'mean',
      windowAlignment = 'trailing',
      windowSize,
      windowSizeMode,
    } = record(options['window'])
    const [input] = inputsOf([text(field)], frame)
    if (input === undefined) return null

    // The window is a number of rows, or a share of all rows
    const size = Math.ceil((number(windowSize) ?? 0.1) * (windowSizeMode === 'fixed' ? 1 : input.values.length))
    const before = windowAlignment === 'centered' ? Math.floor(size / 2) : size - 1
    const name = callText(`${text(windowAlignment)} moving ${text(reducer)}`, text(field))
    return columnOf(name, rowsOf(frame), (i) => {
      const cells = input.values.slice(Math.max(0, i - before), i - before + size)
      return reduced(cells, text(reducer)) ?? 0
    })
  },
  index(frame, options) {
    const rows = rowsOf(frame)
    if (!boolean(record(options['index'])['asPercentile'])) return columnOf('Row', rows, (i) => i)
    return { ...columnOf('Row', rows, (i) => i / rows.length), display: { unit: 'percentunit' } }
  },
}

export const calculateField: Transform = (frames, options) => {
  const mode = text(options['mode']) || 'reduceRow'
  const alias = text(options['alias'])
  const usesTime = options['timeSeries'] !== false
  const replaces = boolean(options['replaceFields'])

  const operation = mode === 'binary' ? record(options['binary']) : {}
  const hasConstant = number(record(operation['right'])['fixed'] ?? operation['right']) !== null
  const appliesToAllNumbers = record(record(operation['left'])['matcher'])['id'] === 'byType'

  // Operands may come from different queries, so the series are first joined into one table
  const inputs = usesTime && !hasConstant ? joinedByTime(frames) : frames
  return inputs.flatMap((frame) => {
    /** The time column, which stays even if the result replaces the other columns. A list of one or none. */
    const time = usesTime && mode !== 'index' ? frame.fields.filter(isTime).slice(0, 1) : []
    // Each numeric column is the left operand in turn
    if (appliesToAllNumbers) {
      const fields: Field[] = []
      for (const field of frame.fields) {
        if (!replaces && field !== time[0]) fields.push(field)
        const calculated = field.kind === 'number' ? binary(frame, field, field.name, operation) : null
        if (calculated !== null) fields.push({ ...field, name: calculated.name, values: calculated.values })
      }
      return fields.length === 0 ? [] : [{ ...frame, fields: [...time, ...fields] }]
    }

    const calculated = modes[mode]!(frame, options)
    if (calculated === null) return replaces ? [] : [frame]
    const kept = replaces ? time : frame.fields
    return [{ ...frame, fields: [...kept, { ...calculated, name: alias || calculated.name, title: alias }] }]
  })
}
