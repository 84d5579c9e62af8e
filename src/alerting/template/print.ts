// Prints template values like Go's package fmt: Sprint, Sprintln, and single placeholders for sprintf.ts.
// A verb is the letter of a placeholder, such as the `d` of `%5d`. Values stand for Go's (value.ts): a bigint is an
// integer, a number is a float64, and null and undefined print as nil.
import { compareText, quote } from '../../core/model/labels.ts'
import { formatFloat, shortestPrecision } from './float-text.ts'
import { isUnicodeScalar } from './literals.ts'
import { printDuration, printGoTime, printTime } from './time.ts'
import type { Methods } from './value.ts'
import {
  BytesValue,
  DurationValue,
  FunctionError,
  ListValue,
  MapValue,
  NamedInteger,
  PrintedValue,
  SafeText,
  StructValue,
  TimeValue,
  stringOf,
  typeName,
} from './value.ts'

/** Parts of a value that are nested deeper are printed as `...`. */
const depthMax = 50
/** The precision of `%e`, `%f` and `%#g` if none is given. */
const defaultPrecision = 6
/** What is printed as the address of any pointer. */
const addressOfEverything = '0xc000000000'

/** `%v`. */
export function printValue(value: unknown): string {
  return typeof value === 'string' ? value : printVerb(value, noFlags, 'v')
}

const isString = (value: unknown): boolean => stringOf(value) !== null

/** fmt.Sprint: puts a space between two operands if neither is a string. */
export function sprint(args: readonly unknown[]): string {
  let out = ''
  args.forEach((arg, i) => {
    if (i > 0 && !isString(arg) && !isString(args[i - 1])) out += ' '
    out += printValue(arg)
  })
  return out
}

export function sprintln(args: readonly unknown[]): string {
  return `${args.map(printValue).join(' ')}\n`
}

/**
 * The flags `+`, `-`, `#`, space and `0` of a placeholder, and its width and precision, which are null if not given.
 */
export type Flags = Readonly<{
  plus: boolean
  minus: boolean
  sharp: boolean
  space: boolean
  zero: boolean
  width: number | null
  precision: number | null
}>
const noFlags: Flags = {
  plus: false,
  minus: false,
  sharp: false,
  space: false,
  zero: false,
  width: null,
  precision: null,
}

/** Number of values printed in one call, which is limited because a value may include itself many times. */
let printedParts = 0
const printedPartsMax = 200_000

/** `%#v` prints a value in the syntax of Go. */
const isGoSyntax = (flags: Flags, verb: string): boolean => flags.sharp && verb === 'v'

/** Prints a value for one placeholder. `depth` is the number of lists, maps and structs around the value. */
export function printVerb(value: unknown, flags: Flags, verb: string, depth = 0): string {
  if (depth === 0) printedParts = 0
  printedParts++
  if (printedParts > printedPartsMax)
    throw new FunctionError(`value of more than ${printedPartsMax} parts is too large to print`)

  if (value === null || value === undefined)
    return verb === 'v' || verb === 'T' ? pad('<nil>', flags) : badVerb(value, verb)
  if (verb === 'T') return pad(typeName(value), flags)
  if (depth > depthMax) return '...'
  switch (typeof value) {
    case 'boolean':
      return verb === 'v' || verb === 't' ? pad(String(value), flags) : badVerb(value, verb)
    case 'bigint':
      return printInteger(value, flags, verb)
    case 'number':
      return printFloat(value, flags, verb)
    case 'string':
      return printText(value, flags, verb)
  }

  if (value instanceof BytesValue && 'sxXq'.includes(verb)) return printText(value.text, flags, verb)
  if (value instanceof TimeValue && isGoSyntax(flags, verb)) return pad(printGoTime(value), flags)
  const text = isGoSyntax(flags, verb) ? null : stringForm(value)
  if (text !== null && 'vsxXq'.includes(verb)) return printText(text, flags, verb)
  if (value instanceof SafeText) return printText(value.text, flags, verb)
  if (value instanceof DurationValue) return printInteger(value.nanos, flags, verb)
  if (value instanceof NamedInteger) return printInteger(value.value, flags, verb)
  if (verb === 'p') return badVerb(value, verb)
  return printComposite(value, flags, verb, depth)
}

/** Prints a list, a map or a struct. The placeholder applies to each of its parts. */
function printComposite(value: unknown, flags: Flags, verb: string, depth: number): string {
  const printInner = (item: unknown): string => printVerb(item, flags, verb, depth + 1)
  if (value instanceof ListValue) return `[${value.items.map(printInner).join(' ')}]`

  if (value instanceof MapValue) {
    const entries = sortedKeys(value).map((key) => `${printInner(key)}:${printInner(value.entries.get(key))}`)
    return isGoSyntax(flags, verb) ? `${value.goType}{${entries.join(', ')}}` : `map[${entries.join(' ')}]`
  }

  if (value instanceof StructValue) {
    // Go prints the address of an inner pointer. There are no addresses here, so all pointers get the same
    if (value.pointer && depth > 0) return verb === 'v' ? addressOfEverything : badVerb(value, verb)
    const showsNames = verb === 'v' && (flags.plus || flags.sharp)
    const fields = [...value.fields].map(([name, field]) =>
      showsNames ? `${name}:${printInner(field)}` : printInner(field),
    )
    const ampersand = value.pointer ? '&' : ''
    const type = isGoSyntax(flags, verb) ? value.goType : ''
    const separator = flags.sharp ? ', ' : ' '
    return `${ampersand}${type}{${fields.join(separator)}}`
  }
  return badVerb(value, verb)
}

/** The result of Go's String method for types that have one. */
export function stringForm(value: object): string | null {
  if (value instanceof TimeValue) return printTime(value.nanos, value.zone)
  if (value instanceof DurationValue) return printDuration(value.nanos)
  if (value instanceof PrintedValue) return value.text
  if (value instanceof MapValue || value instanceof ListValue || value instanceof StructValue) {
    const methods = value.methods as Methods<typeof value>
    const method = Object.hasOwn(methods, 'String') ? methods['String'] : undefined
    return method === undefined ? null : (method.call(value, []) as string)
  }
  return null
}

/** Go's text for a verb that does not fit the value: `%!d(string=x)`. */
function badVerb(value: unknown, verb: string): string {
  if (value === null || value === undefined) return `%!${verb}(<nil>)`
  return `%!${verb}(${typeName(value)}=${printVerb(value, noFlags, 'v')})`
}

/** Fills a text up to the placeholder's width. */
function pad(text: string, flags: Flags, withZeros = false): string {
  if (flags.width === null) return text
  const padLength = flags.width - Array.from(text).length
  if (padLength <= 0) return text
  if (flags.minus) return text + ' '.repeat(padLength)
  return (withZeros ? '0' : ' ').repeat(padLength) + text
}

/** The verbs that print digits. The prefix is printed with the flag `#`, and always for the verb `O`. */
const notations: Readonly<Record<string, Readonly<{ base: number; prefix: string }>>> = {
  v: { base: 10, prefix: '' },
  d: { base: 10, prefix: '' },
  b: { base: 2, prefix: '0b' },
  o: { base: 8, prefix: '0' },
  O: { base: 8, prefix: '0o' },
  x: { base: 16, prefix: '0x' },
  X: { base: 16, prefix: '0X' },
}

/** What stands before a number that is not negative. In `%+v`, the `+` asks for field names, and not for a sign. */
function positiveSign(flags: Flags, verb: string): string {
  if (flags.plus && verb !== 'v') return '+'
  return flags.space ? ' ' : ''
}

function printInteger(value: bigint, flags: Flags, verb: string): string {
  const magnitude = value < 0n ? -value : value
  if (verb === 'c') return pad(characterOf(value), flags)
  if (verb === 'q') return pad(quoteCharacter(characterOf(value)), flags)
  if (verb === 'U') {
    const hex = magnitude.toString(16).toUpperCase()
    const code = `U+${hex.padStart(Math.max(4, flags.precision ?? 0), '0')}`
    return pad(flags.sharp ? `${code} '${characterOf(value)}'` : code, flags)
  }

  const notation = notations[verb]
  if (notation === undefined) return badVerb(value, verb)
  const sign = value < 0n ? '-' : positiveSign(flags, verb)
  const prefix = flags.sharp || verb === 'O' ? notation.prefix : ''
  let digits = magnitude.toString(notation.base)
  if (verb === 'X') digits = digits.toUpperCase()

  // The precision is the least number of digits
  if (flags.precision !== null)
    digits = flags.precision === 0 && value === 0n ? '' : digits.padStart(flags.precision, '0')
  else if (flags.zero && flags.width !== null) digits = digits.padStart(flags.width - sign.length - prefix.length, '0')
  return pad(sign + prefix + digits, flags)
}

function characterOf(value: bigint): string {
  const code = Number(value)
  return code >= 0 && isUnicodeScalar(code) ? String.fromCodePoint(code) : '\ufffd'
}

function quoteCharacter(char: string): string {
  if (char === "'") return "'\\''"
  if (char === '"') return `'"'`
  return `'${quote(char).slice(1, -1)}'`
}

function printFloat(value: number, flags: Flags, verb: string): string {
  if (!'vefgEFG'.includes(verb)) return badVerb(value, verb)
  let text = formatForVerb(value, flags, verb)
  if (verb === 'E' || verb === 'G') text = text.replace('e', 'E')

  let digits = text.replace(/^[+-]/, '')
  let sign = text.startsWith('-') ? '-' : positiveSign(flags, verb)
  if (sign === '' && digits === 'Inf') sign = '+'
  if (flags.zero && flags.width !== null && Number.isFinite(value))
    digits = digits.padStart(flags.width - sign.length, '0')
  return pad(sign + digits, flags)
}

/** The float in the notation and with the precision of the placeholder, but without padding. */
function formatForVerb(value: number, { sharp, precision }: Flags, verb: string): string {
  const format = verb === 'v' ? 'g' : (verb.toLowerCase() as 'e' | 'f' | 'g')
  const keepsZeros = sharp && format === 'g' && verb !== 'v'
  if (precision !== null) return formatFloat(value, format, precision, keepsZeros)
  if (format !== 'g') return formatFloat(value, format, defaultPrecision)

  // `%#g` pads to six digits with zeros, but prints a longer number whole
  const shortest = formatFloat(value, 'g', shortestPrecision)
  const isPadded = keepsZeros && shortest.replace(/[^0-9]/g, '').length <= defaultPrecision
  return isPadded ? formatFloat(value, 'g', defaultPrecision, keepsZeros) : shortest
}

/** Go's strconv.CanBackquote: whether the text has no back quote, byte order mark or control character except tabs. */
export function canBackquote(text: string): boolean {
  return !/[`\x00-\x08\x0a-\x1f\x7f\ufeff]/.test(text)
}

function printText(value: string, flags: Flags, verb: string): string {
  let text = value
  if (flags.precision !== null && verb !== 'x' && verb !== 'X')
    text = Array.from(text).slice(0, flags.precision).join('')
  switch (verb) {
    case 'v':
      return pad(flags.sharp ? quote(text) : text, flags, flags.zero)
    case 's':
      return pad(text, flags, flags.zero)
    case 'q': {
      if (flags.sharp && canBackquote(text)) return pad(`\`${text}\``, flags)
      const quoted = quote(text)
      return pad(flags.plus ? quoted.replace(/[^\x00-\x7f]/gu, escapeUnicode) : quoted, flags)
    }
    case 'x':
    case 'X': {
      let bytes = new TextEncoder().encode(text)
      if (flags.precision !== null) bytes = bytes.subarray(0, flags.precision)
      const prefix = flags.sharp && bytes.length > 0 ? '0x' : ''
      // With the flag ` `, each byte stands alone, and has its own prefix
      const separator = flags.space ? ` ${prefix}` : ''
      const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator)
      return pad(verb === 'X' ? (prefix + hex).toUpperCase() : prefix + hex, flags, flags.zero)
    }
    default:
      return badVerb(value, verb)
  }
}

function escapeUnicode(char: string): string {
  const code = char.codePointAt(0)!
  return code < 0x10000 ? `\\u${code.toString(16).padStart(4, '0')}` : `\\U${code.toString(16).padStart(8, '0')}`
}

/** The keys in the order in which Go prints them and loops over them. */
export function sortedKeys(map: MapValue): string[] {
  return [...map.entries.keys()].sort(compareText)
}
