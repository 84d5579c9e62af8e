// Transformations that convert each cell of a column.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
import { capitalized } from '../../text.ts'
import { dateText } from '../../time/date-format.ts'
import { isNamed, nameOf, type Field } from '../frames.ts'
import type { Cell } from '../reduce.ts'
import { eachField, isTime, type Transform } from './columns.ts'
import { number, records, text, type Options } from './options.ts'
import { readTime } from '../../time/read-time.ts'

const converted = (field: Field, kind: Field['kind'], convert: (value: number | string) => Cell): Field => ({
  ...field,
  kind,
  values: field.values.map((value) => (value === null ? null : convert(value))),
})
const finite = (value: number | null): Cell => (Number.isFinite(value) ? value : null)

/** A long number is in milliseconds, or with the format `X` in seconds. Four digits are a year. */
function timeIn(value: number | string, format: string): number | null {
  if (format === 'X') return (number(value) || NaN) * 1000
  if (typeof value === 'number' || /^\d{5,}$/.test(value)) return Number(value)
  return /\d{4}/.test(value) ? (readTime(value) ?? Date.parse(value)) : null
}

const asTexts = (field: Field, format: string): Field =>
  converted(field, 'string', (value) =>
    isTime(field) ? dateText(Number(value), format || 'YYYY-MM-DDTHH:mm:ssZ') : String(value),
  )

/**
 * The conversion to each target type. As in Grafana, later calculations read the empty cells of a converted number
 * column as 0 (`isEmptyZero`).
 */
const types: Readonly<Record<string, (field: Field, dateFormat: string) => Field>> = {
  number: (field) => ({
    ...converted(field, 'number', (value) => finite(number(String(value).replaceAll(',', '')))),
    isEmptyZero: true,
  }),
  time: (field, format) => (isTime(field) ? field : converted(field, 'time', (value) => finite(timeIn(value, format)))),
  string: asTexts,
  boolean: (field) => ({ ...field, kind: 'string', values: field.values.map((value) => String(Boolean(value))) }),
}

export const convertFieldType: Transform = (frames, options) =>
  records(options['conversions']).reduce(
    (before, { targetField, destinationType, dateFormat }) =>
      eachField(before, (field, frame) =>
        isNamed([text(targetField)], field, frame)
          ? (types[text(destinationType)]?.(field, text(dateFormat)) ?? field)
          : field,
      ),
    frames,
  )

export const formatTime: Transform = (frames, { timeField, outputFormat }) =>
  eachField(frames, (field, frame) => (nameOf(field, frame) === timeField ? asTexts(field, text(outputFormat)) : field))

const titleWords = (value: string): string[] => value.toLowerCase().split(' ').map(capitalized)

const textFormats: Readonly<Record<string, (value: string, options: Options) => string>> = {
  'Upper Case': (value) => value.toUpperCase(),
  'Lower Case': (value) => value.toLowerCase(),
  'Sentence Case': capitalized,
  'Title Case': (value) => titleWords(value).join(' '),
  'Pascal Case': (value) => titleWords(value).join(''),
  'Camel Case': (value) =>
    titleWords(value)
      .join('')
      .replace(/^./, (first) => first.toLowerCase()),
  'Snake Case': (value) => value.toLowerCase().replaceAll(' ', '_'),
  'Kebab Case': (value) => value.toLowerCase().replaceAll(' ', '-'),
  Trim: (value) => value.trim(),
  Substring: (value, { substringStart, substringEnd }) =>
    value.substring(number(substringStart) ?? 0, number(substringEnd) ?? Infinity),
}

export const formatString: Transform = (frames, options) => {
  const format = textFormats[text(options['outputFormat']) || 'Upper Case']!
  return eachField(frames, (field, frame) =>
    isNamed([text(options['stringField'])], field, frame)
      ? converted(field, 'string', (value) => format(String(value), options))
      : field,
  )
}
