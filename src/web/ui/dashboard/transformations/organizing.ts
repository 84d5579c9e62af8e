// Transformations that choose, order and rename columns.
//
// A frame is a table of results, and a field is one of its columns. `options` is unchecked JSON from the dashboard's
// file, with Grafana's names.
//
// A column is shown by its `title`, which a renaming sets, or else by its `legend`, or else by its name and labels.
// `nameOf` gives that text.
import { isNamed, nameOf, type Field, type Frame } from '../frames.ts'
import { replacedBy, tests } from '../patterns/patterns.ts'
import { eachField, isTime, type Transform } from './columns.ts'
import { boolean, number, record, records, text, texts } from './options.ts'

/** Null for a rule that names no column. */
function matcherOf(rule: unknown, isByVariable: boolean): ((field: Field, frame: Frame) => boolean) | null {
  const { names: listed, pattern: given, variable } = record(rule)
  const usesVariable = isByVariable && text(variable) !== ''
  // Several values of a variable are written as `{a,b}`
  const variableValues = text(variable).replace(/^\{(.*)\}$/, '$1')
  const names = usesVariable ? variableValues.split(',') : texts(listed)
  const pattern = usesVariable ? '' : text(given)

  if (names.length === 0 && pattern === '') return null
  return (field, frame) => isNamed(names, field, frame) || (pattern !== '' && tests(pattern, nameOf(field, frame)))
}

/**
 * Pins the name that a column has now. Columns with equal names are numbered, and later steps refer to `job 2` even
 * when `job 1` has been removed or moved.
 */
const withLastingName = (field: Field, frame: Frame): Field =>
  field.legend === '' && !field.title && nameOf(field, frame) !== field.name
    ? { ...field, legend: nameOf(field, frame) }
    : field

export const filterFieldsByName: Transform = (frames, options) => {
  const isByVariable = boolean(options['byVariable'])
  const include = matcherOf(options['include'], isByVariable)
  const exclude = matcherOf(options['exclude'], isByVariable)

  return eachField(frames, withLastingName).flatMap((frame) => {
    const fields = frame.fields.filter((field) => include?.(field, frame) !== false && exclude?.(field, frame) !== true)
    return fields.length === 0 ? [] : [{ ...frame, fields }]
  })
}

export const order: Transform = (frames, options) =>
  eachField(frames, withLastingName).map((frame) => {
    const placeOf = (field: Field): number =>
      number(record(options['indexByName'])[nameOf(field, frame)]) ?? Number.MAX_SAFE_INTEGER
    if (options['orderByMode'] !== 'auto')
      return { ...frame, fields: frame.fields.toSorted((a, b) => placeOf(a) - placeOf(b)) }

    // The time comes first. For other columns, the first rule that finds a difference decides
    const { compare } = new Intl.Collator('en', { sensitivity: 'base', numeric: true })
    const time = frame.fields.find(isTime)
    const byRules = (a: Field, b: Field): number =>
      records(options['orderBy']).reduce(
        (found, { type, name, desc }) => {
          const keyOf = (field: Field): string =>
            type === 'name' ? nameOf(field, frame) : (field.labels[text(name)] ?? '')
          return found || compare(keyOf(a), keyOf(b)) * (boolean(desc) ? -1 : 1)
        },
        Number(b === time) - Number(a === time),
      )
    return { ...frame, fields: frame.fields.toSorted(byRules) }
  })

export const rename: Transform = (frames, options) =>
  eachField(frames, (field, frame) => {
    const title = text(record(options['renameByName'])[nameOf(field, frame)])
    return title === '' ? field : { ...field, title }
  })

export const organize: Transform = (frames, options) => {
  // Converts an option such as `{ job: true, pod: false }` to the list of its enabled names
  const rule = (name: string) => ({
    names: Object.entries(record(options[name])).flatMap(([key, isOn]) => (isOn ? [key] : [])),
  })
  const filtered = filterFieldsByName(frames, { include: rule('includeByName'), exclude: rule('excludeByName') })
  return rename(order(filtered, options), options)
}

export const renameByRegex: Transform = (frames, { regex = '(.*)', renamePattern = '$1' }) =>
  eachField(frames, (field, frame) => {
    const title = replacedBy(text(regex), nameOf(field, frame), text(renamePattern))
    return title === nameOf(field, frame) ? field : { ...field, title }
  })
