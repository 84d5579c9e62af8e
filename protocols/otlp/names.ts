// Converts OpenTelemetry's names of metrics and labels to the same names as Prometheus does.
// Source: prometheus/otlptranslator and OpenTelemetry's specification "Prometheus and OpenMetrics Compatibility".
//
//                                   escaped to [a-zA-Z0-9_:]              not escaped
//   with unit and _total            UnderscoreEscapingWithSuffixes        NoUTF8EscapingWithSuffixes
//   without                         UnderscoreEscapingWithoutSuffixes     NoTranslation
import { appendAll } from '../../src/core/base/append-all.ts'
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
const perUnits = new Map([
  ['s', 'second'],
  ['m', 'minute'],
  ['h', 'hour'],
  ['d', 'day'],
  ['w', 'week'],
  ['mo', 'month'],
  ['y', 'year'],
])

/** Translates a unit: `m/s` is `meters` and `per_second`. Units in braces are annotations, which are ignored. */
function unitWords(unit: string): readonly [main: string, per: string] {
  const slash = unit.indexOf('/')
  const word = (text: string, words: ReadonlyMap<string, string>): string => {
    const bare = text.trim()
    return /[{}]/.test(bare) ? '' : (words.get(bare) ?? bare)
  }
  const per = slash < 0 ? '' : word(unit.slice(slash + 1), perUnits)
  return [word(slash < 0 ? unit : unit.slice(0, slash), units), per === '' ? '' : `per_${per}`]
}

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

export function escapes({ translationStrategy: strategy }: Pick<NamingOptions, 'translationStrategy'>): boolean {
  return strategy === 'UnderscoreEscapingWithSuffixes' || strategy === 'UnderscoreEscapingWithoutSuffixes'
}

function addsSuffixes(strategy: NamingOptions['translationStrategy']): boolean {
  return strategy === 'UnderscoreEscapingWithSuffixes' || strategy === 'NoUTF8EscapingWithSuffixes'
}

export function metricNameOf(name: string, unit: string, kind: NamedKind, options: NamingOptions): Result<string> {
  const { translationStrategy: strategy } = options
  let made: string
  if (escapes(options)) made = addsSuffixes(strategy) ? fromWords(name, unit, kind) : escapedName(name)
  else made = addsSuffixes(strategy) ? withSuffixes(name, unit, kind) : name
  if (made === '') return failure(`normalization for metric ${quote(name)} resulted in empty name`)
  if (made !== name && /^_+$/.test(made))
    return failure(`normalization for metric ${quote(name)} resulted in invalid name ${quote(made)}`)
  return success(made)
}

/**
 * Joins the words of the name, those of the unit that are missing in the name, and the suffix for the kind of metric.
 */
function fromWords(name: string, unit: string, kind: NamedKind): string {
  let words = name.split(/[^a-zA-Z0-9:]+/u).filter((word) => word !== '')
  const [main, per] = unitWords(unit).map(escapeUnit) as [string, string]
  const perWord = per === 'per_' ? '' : per.replace(/_$/, '')
  const mainWord = perWord === '' ? main : main.replace(/_$/, '')
  // '' stands for a word that is not added, because the name already has it
  const added = [words.includes(main) ? '' : mainWord, words.includes(perWord) ? '' : perWord]
  appendAll(
    words,
    added.filter((word) => word !== ''),
  )
  if (kind === 'counter') words = [...words.filter((word) => word !== 'total'), 'total']
  if (kind === 'gauge' && unit === '1') words = [...words.filter((word) => word !== 'ratio'), 'ratio']
  const made = words.join('_')
  return /^\d/.test(made) ? `_${made}` : made
}

function escapedName(name: string): string {
  const made = name
    .split(/[^a-zA-Z0-9:_]+/u)
    .filter((part) => part !== '')
    .join('_')
  return /^\d/.test(made) ? `_${made}` : made
}

/** Adds suffixes without escaping. A suffix that the name already contains moves to its position. */
function withSuffixes(name: string, unit: string, kind: NamedKind): string {
  const [main, per] = unitWords(unit)
  const last = [per, kind === 'counter' ? 'total' : '', kind === 'gauge' && unit === '1' ? 'ratio' : ''].filter(
    (word) => word !== '',
  )
  let made = name
  for (const word of last.toReversed()) {
    if (made.endsWith(word) && made.length > word.length + 1) made = made.slice(0, -word.length - 1)
  }
  if (main !== '' && !made.endsWith(main)) made += `_${main}`
  return [made, ...last].join('_')
}

export function labelNameOf(label: string, options: NamingOptions): Result<string> {
  if (label === '') return failure('label name is empty')
  if (!escapes(options))
    return /^_+$/.test(label) ? failure(`label name ${quote(label)} contains only underscores`) : success(label)
  let made = escapedLabel(label, options.labelNamePreserveMultipleUnderscores)
  if (/^\d/.test(made)) made = `key_${made}`
  else if (options.labelNameUnderscoreSanitization && /^_(?!_)/.test(made)) made = `key${made}`
  return /^_*$/.test(made)
    ? failure(`normalization for label name ${quote(label)} resulted in invalid name ${quote(made)}`)
    : success(made)
}

function escapedLabel(label: string, keepsUnderscores: boolean): string {
  if (keepsUnderscores) return label.replace(/[^a-zA-Z0-9]/gu, '_')
  // Runs of other characters become one underscore, except the two at each end of a name such as `__name__`
  const isReserved = label.length >= 4 && label.startsWith('__') && label.endsWith('__')
  const made = (isReserved ? label.slice(2, -2) : label).replace(/[^a-zA-Z0-9]+/gu, '_')
  return isReserved ? `__${made}__` : made
}
