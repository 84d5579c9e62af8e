// The functions of alert templates and consoles. Source: prometheus template/template.go.
// Strings such as `interface {}` are the names of Go types. `ListValue`, `MapValue` and `StructValue` model Go's
// values.
import { messageOf } from '../../core/base/errors.ts'
import { escapeQuery } from '../../core/base/escapes.ts'
import { parseSignedDuration } from '../../core/model/duration.ts'
import { compareText } from '../../core/model/labels.ts'
import { compileRegex } from '../../core/model/regex.ts'
import {
  humanize,
  humanize1024,
  humanizeDuration,
  humanizePercentage,
  humanizeTimestamp,
  timeOf,
  toFloat,
} from './humanize.ts'
import { stripDomain, stripPort } from './host-names.ts'
import { canBackquote } from './print.ts'
import type { FunctionContext, FunctionTable, GoType, TemplateFunction } from './value.ts'
import { DurationValue, FunctionError, ListValue, MapValue, SafeText, StructValue, textMax } from './value.ts'

/** What the functions know about their surroundings. */
export type TemplateEnv = Readonly<{
  /** Time of the evaluation. */
  nowMs: number
  /** --web.external-url as given. */
  externalUrl: string
  /** The path in externalUrl. */
  pathPrefix: string
}>

const sampleType = '*template.sample'
const resultType = 'template.queryResult'

/** A row in the result of a query. `value` is a number or a PrintedValue. */
type TemplateSample = Readonly<{ labels: ReadonlyMap<string, string>; value: unknown }>

type Call = (args: readonly unknown[], context: FunctionContext<TemplateEnv>) => unknown
/** Declares a template function with these parameter types. */
const fixed = (params: readonly GoType[], call: Call): TemplateFunction<TemplateEnv> => ({ params, call })
const textFunction = (change: (text: string) => unknown): TemplateFunction<TemplateEnv> =>
  fixed(['string'], ([text]) => change(text as string))
const numberFunction = (change: (value: number) => unknown): TemplateFunction<TemplateEnv> =>
  fixed(['interface {}'], ([value]) => change(toFloat(value)))

/** `query` passes its expression to `ask` (expand.ts). The caller answers with a result made by `queryResult`. */
export const prometheusFunctions: FunctionTable<TemplateEnv> = new Map<string, TemplateFunction<TemplateEnv>>([
  ['query', fixed(['string'], ([expr], { ask }) => ask(expr as string))],
  ['first', fixed([resultType], ([result]) => first(result))],
  ['label', fixed(['string', sampleType], ([name, sample]) => labelsOf(sample).get(name as string) ?? '')],
  ['value', fixed([sampleType], ([sample]) => fieldsOf(sample).get('Value'))],
  ['strvalue', fixed([sampleType], ([sample]) => labelsOf(sample).get('__value__') ?? '')],
  ['sortByLabel', fixed(['string', resultType], ([name, result]) => sortByLabel(name as string, result))],
  ['args', { params: ['interface {}'], variadic: true, call: (args) => argsMap(args) }],
  [
    'reReplaceAll',
    fixed(['string', 'string', 'string'], ([pattern, replacement, text]) =>
      replaceAll(pattern as string, replacement as string, text as string),
    ),
  ],
  ['match', fixed(['string', 'string'], ([pattern, text]) => matches(pattern as string, text as string))],
  ['safeHtml', textFunction((text) => new SafeText('HTML', text))],
  ['title', textFunction(titleWords)],
  ['toUpper', textFunction((text) => mapCase(text, (char) => char.toUpperCase()))],
  ['toLower', textFunction((text) => mapCase(text, (char) => char.toLowerCase()))],
  ['graphLink', textFunction((expr) => `/graph?g0.expr=${escapeQuery(expr)}&g0.tab=0`)],
  ['tableLink', textFunction((expr) => `/graph?g0.expr=${escapeQuery(expr)}&g0.tab=1`)],
  ['stripPort', textFunction(stripPort)],
  ['stripDomain', textFunction(stripDomain)],
  ['humanize', numberFunction(humanize)],
  ['humanize1024', numberFunction(humanize1024)],
  ['humanizeDuration', numberFunction(humanizeDuration)],
  ['humanizePercentage', numberFunction(humanizePercentage)],
  ['humanizeTimestamp', numberFunction(humanizeTimestamp)],
  ['toTime', numberFunction(timeOf)],
  ['toDuration', numberFunction((seconds) => new DurationValue(wholeNanos(seconds * 1e9), { pointer: true }))],
  ['now', fixed([], (_, { env }) => env.nowMs / 1000)],
  ['pathPrefix', fixed([], (_, { env }) => env.pathPrefix)],
  ['externalURL', fixed([], (_, { env }) => env.externalUrl)],
  ['parseDuration', textFunction(parseSeconds)],
  ['urlQueryEscape', textFunction(escapeQuery)],
])

/** The same functions, and `tmpl`, which only consoles have. */
export const consoleFunctions: FunctionTable<TemplateEnv> = new Map<string, TemplateFunction<TemplateEnv>>([
  ...prometheusFunctions,
  [
    'tmpl',
    fixed(
      ['string', 'interface {}'],
      ([name, data], { execute }) => new SafeText('HTML', execute(name as string, data)),
    ),
  ],
])

const sampleInterfaceFields = new Set(['Value'])

export function queryResult(rows: readonly TemplateSample[]): ListValue {
  const items = rows.map(({ labels, value }) => {
    const fields = new Map<string, unknown>([
      ['Labels', new MapValue(labels)],
      ['Value', value],
    ])
    return new StructValue(fields, 'template.sample', { pointer: true, interfaceFields: sampleInterfaceFields })
  })
  return new ListValue(items, resultType)
}

function itemsOf(result: unknown): readonly unknown[] {
  return result instanceof ListValue ? result.items : []
}

function first(result: unknown): unknown {
  const items = itemsOf(result)
  if (items.length === 0) throw new FunctionError('first() called on vector with no elements')
  return items[0]
}

function fieldsOf(sample: unknown): ReadonlyMap<string, unknown> {
  if (sample instanceof StructValue) return sample.fields
  throw new FunctionError('runtime error: invalid memory address or nil pointer dereference')
}

function labelsOf(sample: unknown): ReadonlyMap<string, unknown> {
  return (fieldsOf(sample).get('Labels') as MapValue).entries
}

function sortByLabel(name: string, result: unknown): ListValue {
  const labelOf = (sample: unknown): string => (labelsOf(sample).get(name) as string | undefined) ?? ''
  return new ListValue(
    [...itemsOf(result)].sort((a, b) => compareText(labelOf(a), labelOf(b))),
    resultType,
  )
}

/** The function `args`: a map with the keys `arg0`, `arg1` and so on. A missing key gives nil. */
function argsMap(args: readonly unknown[]): MapValue {
  const entries = new Map(args.map((arg, i) => [`arg${i}`, arg ?? null]))
  const valueOfMissingKey = null
  return new MapValue(entries, 'map[string]interface {}', valueOfMissingKey)
}

/** The limit for the worst case of `reReplaceAll`. The actual result is checked against `textMax` afterwards. */
const replacedLengthMax = textMax * 4

function replaceAll(pattern: string, replacement: string, text: string): string {
  try {
    const regex = compileRegex(pattern)
    // Bounds the result before it is built: the pattern could match at every position
    const largestLength = (text.length + 1) * (replacement.length + 1)
    if (largestLength > replacedLengthMax)
      throw new FunctionError(
        `text of ${text.length} and replacement of ${replacement.length} characters are too large`,
      )
    return regex.replaceAll(text, replacement)
  } catch (thrown) {
    if (thrown instanceof FunctionError) throw thrown
    throw new FunctionError(`regexp: Compile(${printPattern(pattern)}): ${messageOf(thrown)}`)
  }
}

/** Prints a pattern in back quotes if strconv.CanBackquote allows it, otherwise in double quotes. */
function printPattern(pattern: string): string {
  return canBackquote(pattern) ? `\`${pattern}\`` : JSON.stringify(pattern)
}

function matches(pattern: string, text: string): boolean {
  try {
    return compileRegex(pattern).test(text)
  } catch (thrown) {
    throw new FunctionError(messageOf(thrown))
  }
}

/** Changes the case like Go's strings.ToUpper and ToLower: character by character, so that ß stays ß. */
export function mapCase(text: string, change: (char: string) => string): string {
  // oxlint-disable-next-line no-control-regex
  if (/^[\x00-\x7f]*$/.test(text)) return change(text)
  let out = ''
  for (const char of text) {
    const [mapped = char, ...furtherChars] = change(char)
    if (furtherChars.length === 0) out += mapped
    // If full case mapping gives several characters, Go uses one: the letter itself or, for İ, the plain letter
    else out += char === 'İ' ? 'i' : char
  }
  return out
}

/** Letters whose title case differs from their upper case. */
const digraphTitles: Readonly<Record<string, string>> = {
  ǆ: 'ǅ',
  Ǆ: 'ǅ',
  ǉ: 'ǈ',
  Ǉ: 'ǈ',
  ǌ: 'ǋ',
  Ǌ: 'ǋ',
  ǳ: 'ǲ',
  Ǳ: 'ǲ',
}
/** A letter, digit or underscore. */
const wordChar = /[\p{L}\p{M}\p{N}\p{Pc}]/u.source
/** A dot, colon or apostrophe. A single one between two word characters does not end the word. */
const wordJoiner = /[.'’:·․﹒'．]/u.source
const wordPattern = new RegExp(`${wordChar}+(?:${wordJoiner}(?=${wordChar})${wordChar}+)*`, 'gu')
const casedLetter = /[\p{Lu}\p{Ll}\p{Lt}]/u

/**
 * Writes the first letter of each word in title case, and leaves the others. Source: golang.org/x/text/cases Title with
 * NoLower.
 */
export function titleWords(text: string): string {
  return text.replace(wordPattern, (word) => word.replace(casedLetter, titleLetter))
}

function titleLetter(letter: string): string {
  const title = digraphTitles[letter]
  if (title !== undefined) return title
  const [head = '', ...rest] = letter.toUpperCase()
  // ß → Ss, ﬀ → Ff; but ŉ → ʼN, because its first character is not a letter with case
  return casedLetter.test(head) ? head + rest.join('').toLowerCase() : head + rest.join('')
}

function wholeNanos(nanos: number): bigint {
  const fitsInt64 = Number.isFinite(nanos) && Math.abs(nanos) < 2 ** 63
  // Go converts a number that does not fit to the lowest int64
  return fitsInt64 ? BigInt(Math.trunc(nanos)) : -(1n << 63n)
}

function parseSeconds(text: string): number {
  const { ms, problem } = parseSignedDuration(text)
  if (problem !== null) throw new FunctionError(problem)
  return ms / 1000
}
