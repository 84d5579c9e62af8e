// Converts OpenTelemetry's names of metrics and labels to the same names as Prometheus does.
// Source: prometheus/otlptranslator and OpenTelemetry's specification "Prometheus and OpenMetrics Compatibility".
//
// The four translation strategies:
//
//                                   escaped to [a-zA-Z0-9_:]              not escaped
//   with unit and _total            UnderscoreEscapingWithSuffixes        NoUTF8EscapingWithSuffixes
//   without                         UnderscoreEscapingWithoutSuffixes     NoTranslation
import { failure, success, type Result } from '../../src/core/base/result.ts'
import { quote } from '../../src/core/model/labels.ts'

/** The options for names in the configuration's `otlp` section. */
export type NamingOptions = Readonly<{
  translationStrategy:
    | 'UnderscoreEscapingWithSuffixes'
    | 'NoUTF8EscapingWithSuffixes'
    | 'UnderscoreEscapingWithoutSuffixes'
    | 'NoTranslation'
  labelNameUnderscoreSanitization: boolean
  labelNamePreserveMultipleUnderscores: boolean
}>

/** `counter`: a monotonic sum. */
export type NamedKind = 'gauge' | 'counter' | 'other'

/** The words for OpenTelemetry's units. The unit `1` means that the value has none. */
const units = new Map([
  ['d', 'days'],
  ['h', 'hours'],
  ['min', 'minutes'],
  ['s', 'seconds'],
  ['ms', 'milliseconds'],
  ['us', 'microseconds'],
  ['ns', 'nanoseconds'],
  ['By', 'bytes'],
  ['KiBy', 'kibibytes'],
  ['MiBy', 'mebibytes'],
  ['GiBy', 'gibibytes'],
  ['TiBy', 'tibibytes'],
  ['KBy', 'kilobytes'],
  ['MBy', 'megabytes'],
  ['GBy', 'gigabytes'],
  ['TBy', 'terabytes'],
  ['m', 'meters'],
  ['V', 'volts'],
  ['A', 'amperes'],
  ['J', 'joules'],
  ['W', 'watts'],
  ['g', 'grams'],
  ['Cel', 'celsius'],
  ['Hz', 'hertz'],
  ['1', ''],
  ['%', 'percent'],
])
/** The words for a unit after a slash. */
const perUnits = new Map([
  ['s', 'second'],
  ['m', 'minute'],
  ['h', 'hour'],
  ['d', 'day'],
  ['w', 'week'],
  ['mo', 'month'],
  ['y', 'year'],
])

/**
 * Translates a unit: `m/s` is `meters` and `per_second`. A part that is missing is ''. So is a part in braces, because
 * that is only an annotation.
 */
function unitWords(unit: string): readonly [main: string, per: string] {
  const slash = unit.indexOf('/')
  const word = (text: string, words: ReadonlyMap<string, string>): string => {
    const trimmed = text.trim()
    return /[{}]/.test(trimmed) ? '' : (words.get(trimmed) ?? trimmed)
  }
  if (slash < 0) return [word(unit, units), '']
  const per = word(unit.slice(slash + 1), perUnits)
  return [word(unit.slice(0, slash), units), per === '' ? '' : `per_${per}`]
}

/** Replaces each run of illegal characters by one underscore, except at the start. */
const escapeUnit = (word: string): string =>
  word
    .replace(/[^a-zA-Z0-9:]/gu, '_')
    .replace(/_+/g, '_')
    .replace(/^_/, '')

/** The unit for the label `__unit__` and for metadata. */
export function unitName(unit: string, form: 'escaped' | 'unescaped'): string {
  const words = unitWords(unit).map((word) => (form === 'escaped' ? escapeUnit(word) : word))
  return words
    .filter((word) => word !== '')
    .join('_')
    .replace(/^_|_$/g, '')
}

export function escapesNames({ translationStrategy: strategy }: Pick<NamingOptions, 'translationStrategy'>): boolean {
  return strategy === 'UnderscoreEscapingWithSuffixes' || strategy === 'UnderscoreEscapingWithoutSuffixes'
}

function addsSuffixes(strategy: NamingOptions['translationStrategy']): boolean {
  return strategy === 'UnderscoreEscapingWithSuffixes' || strategy === 'NoUTF8EscapingWithSuffixes'
}

export function metricNameOf(name: string, unit: string, kind: NamedKind, options: NamingOptions): Result<string> {
  const { translationStrategy: strategy } = options
  let result: string
  if (escapesNames(options)) result = addsSuffixes(strategy) ? fromWords(name, unit, kind) : escapedName(name)
  else result = addsSuffixes(strategy) ? withSuffixes(name, unit, kind) : name
  if (result === '') return failure(`normalization for metric ${quote(name)} resulted in empty name`)
  if (result !== name && /^_+$/.test(result))
    return failure(`normalization for metric ${quote(name)} resulted in invalid name ${quote(result)}`)
  return success(result)
}

/**
 * Joins the words of the name, those of the unit that are missing in the name, and the suffix for the kind of metric.
 */
function fromWords(name: string, unit: string, kind: NamedKind): string {
  let words = name.split(/[^a-zA-Z0-9:]+/u).filter((word) => word !== '')
  const [main, per] = unitWords(unit).map(escapeUnit) as [string, string]
  // Escaping may have left an underscore at the end, or nothing but `per_`
  const perWord = per === 'per_' ? '' : per.replace(/_$/, '')
  const mainWord = perWord === '' ? main : main.replace(/_$/, '')
  const addsMain = mainWord !== '' && !words.includes(main)
  const addsPer = perWord !== '' && !words.includes(perWord)
  if (addsMain) words.push(mainWord)
  if (addsPer) words.push(perWord)

  if (kind === 'counter') words = [...words.filter((word) => word !== 'total'), 'total']
  if (kind === 'gauge' && unit === '1') words = [...words.filter((word) => word !== 'ratio'), 'ratio']
  const result = words.join('_')
  return /^\d/.test(result) ? `_${result}` : result
}

function escapedName(name: string): string {
  const result = name
    .split(/[^a-zA-Z0-9:_]+/u)
    .filter((part) => part !== '')
    .join('_')
  return /^\d/.test(result) ? `_${result}` : result
}

/** Adds suffixes without escaping. Those that the name already ends with are not repeated. */
function withSuffixes(name: string, unit: string, kind: NamedKind): string {
  const [main, per] = unitWords(unit)
  const suffixes = per === '' ? [] : [per]
  if (kind === 'counter') suffixes.push('total')
  if (kind === 'gauge' && unit === '1') suffixes.push('ratio')

  // The main unit must come before these suffixes, so they are first removed, each with the separator before it
  let result = name
  for (const word of suffixes.toReversed()) {
    if (result.endsWith(word) && result.length > word.length + 1) result = result.slice(0, -word.length - 1)
  }
  if (main !== '' && !result.endsWith(main)) result += `_${main}`
  return [result, ...suffixes].join('_')
}

export function labelNameOf(label: string, options: NamingOptions): Result<string> {
  if (label === '') return failure('label name is empty')
  if (!escapesNames(options))
    return /^_+$/.test(label) ? failure(`label name ${quote(label)} contains only underscores`) : success(label)

  let result = escapedLabel(label, options.labelNamePreserveMultipleUnderscores)
  const beginsWithOneUnderscore = /^_(?!_)/.test(result)
  if (/^\d/.test(result)) result = `key_${result}`
  else if (options.labelNameUnderscoreSanitization && beginsWithOneUnderscore) result = `key${result}`
  return /^_*$/.test(result)
    ? failure(`normalization for label name ${quote(label)} resulted in invalid name ${quote(result)}`)
    : success(result)
}

function escapedLabel(label: string, keepsUnderscores: boolean): string {
  if (keepsUnderscores) return label.replace(/[^a-zA-Z0-9]/gu, '_')
  // Runs of other characters become one underscore, except the two at each end of a name such as `__name__`
  const isReserved = label.length >= 4 && label.startsWith('__') && label.endsWith('__')
  const result = (isReserved ? label.slice(2, -2) : label).replace(/[^a-zA-Z0-9]+/gu, '_')
  return isReserved ? `__${result}__` : result
}
