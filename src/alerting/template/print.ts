// Go's fmt.Sprint, Sprintln and Sprintf for template values.
// A verb is the letter of a placeholder, such as the `d` of `%5d`. Values stand for Go's (value.ts): a bigint is an
// integer, a number is a float64, and null and undefined print as nil.
import { compareText, quote } from '../../core/model/labels.ts'
import { formatFloat } from './float-text.ts'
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

/** As in Go, a larger width or precision is refused. */
const widthMax = 1_000_000
/** What is printed as the address of any pointer. */
const addressOfEverything = '0xc000000000'

/** `%v`. */
export function printValue(value: unknown): string {
  return typeof value === 'string' ? value : printVerb(value, plain, 'v', 0)
}

/** fmt.Sprint: puts a space between two operands if neither is a string. */
export function sprint(args: readonly unknown[]): string {
  let out = ''
  args.forEach((arg, i) => {
    if (i > 0 && stringOf(arg) === null && stringOf(args[i - 1]) === null) out += ' '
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
type Flags = Readonly<{
  plus: boolean
  minus: boolean
  sharp: boolean
  space: boolean
  zero: boolean
  width: number | null
  precision: number | null
}>
const plain: Flags = {
  plus: false,
  minus: false,
  sharp: false,
  space: false,
  zero: false,
  width: null,
  precision: null,
}

/** fmt.Sprintf. Errors are part of the text, as in Go: `%!d(string=x)`, `%!d(MISSING)`, `%!(EXTRA …)`. */
export function sprintf(format: string, args: readonly unknown[]): string {
  let out = ''
  // The index of the next argument
  let next = 0
  // Whether the format has chosen an argument by its index, as in `%[2]d`. Unused arguments are then no error.
  let reordered = false
  for (let i = 0; i < format.length;) {
    const percent = format.indexOf('%', i)
    if (percent === -1) {
      out += format.slice(i)
      break
    }
    out += format.slice(i, percent)
    i = percent + 1
    const read = (sticky: RegExp): readonly string[] | null => {
      sticky.lastIndex = i
      const found = sticky.exec(format)
      if (found !== null) i = sticky.lastIndex
      return found
    }
    const signs = read(/[-+# 0]*/y)![0]!
    let minus = signs.includes('-')
    let badIndex = false
    // Whether an index in brackets has just been read
    let afterIndex = false
    const readIndex = (): void => {
      const found = read(/\[([^\]]*)\]/y)
      if (found === null) {
        if (format[i] === '[') {
          badIndex = true
          reordered = true
          i++
        }
        return
      }
      reordered = true
      afterIndex = true
      const index = /^\d+$/.test(found[1]!) ? Number(found[1]) : 0
      if (index < 1 || index > args.length) badIndex = true
      else next = index - 1
    }
    readIndex()
    let width: number | null = null
    let precision: number | null = null
    const fromArgument = (): number | null => {
      const value = args[next++]
      return typeof value === 'bigint' && value >= -widthMax && value <= widthMax ? Number(value) : null
    }
    if (format[i] === '*') {
      i++
      width = fromArgument()
      if (width === null) out += '%!(BADWIDTH)'
      else if (width < 0) {
        minus = true
        width = -width
      }
      afterIndex = false
    } else {
      const digits = read(/\d+/y)
      if (digits !== null) {
        width = Number(digits[0])
        if (width > widthMax) {
          out += '%!(BADWIDTH)'
          width = null
        }
        if (afterIndex) badIndex = true // "%[3]2d"
      }
    }
    if (format[i] === '.') {
      i++
      if (afterIndex) badIndex = true // "%[3].2d"
      readIndex()
      if (format[i] === '*') {
        i++
        precision = fromArgument()
        if (precision !== null && precision < 0) precision = null
        if (precision === null) out += '%!(BADPREC)'
        afterIndex = false
      } else {
        precision = Number(read(/\d*/y)![0])
        if (precision > widthMax) {
          out += '%!(BADPREC)'
          precision = null
        }
      }
    }
    if (!afterIndex) readIndex()
    if (i >= format.length) {
      out += '%!(NOVERB)'
      break
    }
    const verb = String.fromCodePoint(format.codePointAt(i)!)
    i += verb.length
    if (verb === '%') out += '%'
    else if (badIndex) out += `%!${verb}(BADINDEX)`
    else if (next >= args.length) out += `%!${verb}(MISSING)`
    else {
      const plus = signs.includes('+')
      const sharp = signs.includes('#')
      const space = signs.includes(' ')
      const zero = signs.includes('0')
      out += printVerb(args[next++], { plus, minus, sharp, space, zero: zero && !minus, width, precision }, verb, 0)
    }
  }
  if (!reordered && next < args.length) {
    const extra = args
      .slice(next)
      .map((arg) => (arg === null || arg === undefined ? '<nil>' : `${typeName(arg)}=${printValue(arg)}`))
    out += `%!(EXTRA ${extra.join(', ')})`
  }
  return out
}

/** Number of values printed in one call, which is limited because a value may include itself many times. */
let printed = 0
const printedMax = 200_000

function printVerb(value: unknown, flags: Flags, verb: string, depth: number): string {
  if (depth === 0) printed = 0
  if (++printed > printedMax) throw new FunctionError(`value of more than ${printedMax} parts is too large to print`)
  if (value === null || value === undefined)
    return verb === 'v' || verb === 'T' ? pad('<nil>', flags) : bad(value, verb)
  if (verb === 'T') return pad(typeName(value), flags)
  if (depth > 50) return '...'
  switch (typeof value) {
    case 'boolean':
      return verb === 'v' || verb === 't' ? pad(String(value), flags) : bad(value, verb)
    case 'bigint':
      return printInteger(value, flags, verb)
    case 'number':
      return printFloat(value, flags, verb)
    case 'string':
      return printText(value, flags, verb)
  }
  if (value instanceof BytesValue && 'sxXq'.includes(verb)) return printText(value.text, flags, verb)
  if (value instanceof TimeValue && flags.sharp && verb === 'v') return pad(printGoTime(value), flags)
  const text = flags.sharp && verb === 'v' ? null : stringForm(value)
  if (text !== null && 'vsxXq'.includes(verb)) return printText(text, flags, verb)
  if (value instanceof SafeText) return printText(value.text, flags, verb)
  if (value instanceof DurationValue) return printInteger(value.nanos, flags, verb)
  if (value instanceof NamedInteger) return printInteger(value.value, flags, verb)
  if (verb === 'p') return bad(value, verb)
  const inner = (item: unknown): string => printVerb(item, flags, verb, depth + 1)
  if (value instanceof ListValue) return `[${value.items.map(inner).join(' ')}]`
  if (value instanceof MapValue) {
    const open = flags.sharp && verb === 'v' ? `${value.goType}{` : 'map['
    const separator = flags.sharp && verb === 'v' ? ', ' : ' '
    return `${open}${sortedKeys(value)
      .map((key) => `${inner(key)}:${inner(value.entries.get(key))}`)
      .join(separator)}${open.endsWith('{') ? '}' : ']'}`
  }
  if (value instanceof StructValue) {
    // Go prints the address of an inner pointer. There are no addresses here, so all pointers get the same
    if (value.pointer && depth > 0) return verb === 'v' ? addressOfEverything : bad(value, verb)
    const named = flags.plus || flags.sharp
    const fields = [...value.fields].map(([name, field]) =>
      named && verb === 'v' ? `${name}:${inner(field)}` : inner(field),
    )
    return `${value.pointer ? '&' : ''}${flags.sharp && verb === 'v' ? value.goType : ''}{${fields.join(flags.sharp ? ', ' : ' ')}}`
  }
  return bad(value, verb)
}

/** The result of Go's String method for types that have one. */
export function stringForm(value: object): string | null {
  if (value instanceof TimeValue) return printTime(value.nanos, value.zone)
  if (value instanceof DurationValue) return printDuration(value.nanos)
  if (value instanceof PrintedValue) return value.text
  if (value instanceof MapValue || value instanceof ListValue || value instanceof StructValue) {
    const method = Object.hasOwn(value.methods, 'String')
      ? (value.methods as Methods<typeof value>)['String']
      : undefined
    return method === undefined ? null : (method.call(value, []) as string)
  }
  return null
}

/** Go's text for a verb that does not fit the value: `%!d(string=x)`. */
function bad(value: unknown, verb: string): string {
  if (value === null || value === undefined) return `%!${verb}(<nil>)`
  return `%!${verb}(${typeName(value)}=${printVerb(value, plain, 'v', 0)})`
}

function pad(text: string, flags: Flags, zeros = false): string {
  if (flags.width === null) return text
  const missing = flags.width - Array.from(text).length
  if (missing <= 0) return text
  if (flags.minus) return text + ' '.repeat(missing)
  return (zeros ? '0' : ' ').repeat(missing) + text
}

/** The verbs that print digits, with the prefix for `#`. `O` always has it. */
const bases: Readonly<Record<string, readonly [base: number, prefix: string]>> = {
  v: [10, ''],
  d: [10, ''],
  b: [2, '0b'],
  o: [8, '0'],
  O: [8, '0o'],
  x: [16, '0x'],
  X: [16, '0X'],
}

function printInteger(value: bigint, flags: Flags, verb: string): string {
  const size = value < 0n ? -value : value
  if (verb === 'c') return pad(characterOf(value), flags)
  if (verb === 'q') return pad(quoteCharacter(characterOf(value)), flags)
  if (verb === 'U') {
    const hex = size.toString(16).toUpperCase()
    const code = `U+${hex.padStart(Math.max(4, flags.precision ?? 0), '0')}`
    return pad(flags.sharp ? `${code} '${characterOf(value)}'` : code, flags)
  }
  const [base, marked] = bases[verb] ?? [0, '']
  if (base === 0) return bad(value, verb)
  const prefix = flags.sharp || verb === 'O' ? marked : ''
  let digits = verb === 'X' ? size.toString(base).toUpperCase() : size.toString(base)
  const sign = value < 0n ? '-' : flags.plus && verb !== 'v' ? '+' : flags.space ? ' ' : ''
  if (flags.precision !== null)
    digits = flags.precision === 0 && value === 0n ? '' : digits.padStart(flags.precision, '0')
  else if (flags.zero && flags.width !== null) digits = digits.padStart(flags.width - sign.length - prefix.length, '0')
  return pad(sign + prefix + digits, flags)
}

function characterOf(value: bigint): string {
  return value < 0n || value > 0x10ffffn || (value >= 0xd800n && value < 0xe000n)
    ? '\ufffd'
    : String.fromCodePoint(Number(value))
}

function quoteCharacter(char: string): string {
  if (char === "'") return "'\\''"
  if (char === '"') return `'"'`
  return `'${quote(char).slice(1, -1)}'`
}

function printFloat(value: number, flags: Flags, verb: string): string {
  if (!'vefgEFG'.includes(verb)) return bad(value, verb)
  if (verb === 'v' && flags.plus) return printFloat(value, { ...flags, plus: false }, verb) // %+v asks for field names
  const format = verb === 'v' ? 'g' : (verb.toLowerCase() as 'e' | 'f' | 'g')
  const keepsZeros = flags.sharp && format === 'g' && verb !== 'v'
  const shortest = formatFloat(value, 'g', -1)
  // `%#g` pads to six digits with zeros, but prints a longer number whole. A precision of −1 gives the shortest form.
  const isLong = keepsZeros && flags.precision === null && shortest.replace(/[^0-9]/g, '').length > 6
  let text = isLong
    ? shortest
    : formatFloat(value, format, flags.precision ?? (format === 'g' && !keepsZeros ? -1 : 6), keepsZeros)
  if (verb === 'E' || verb === 'G') text = text.replace('e', 'E')
  const negative = text.startsWith('-')
  let digits = text.replace(/^[+-]/, '')
  const sign = negative ? '-' : flags.plus ? '+' : flags.space ? ' ' : digits === 'Inf' ? '+' : ''
  if (flags.zero && flags.width !== null && Number.isFinite(value))
    digits = digits.padStart(flags.width - sign.length, '0')
  return pad(sign + digits, flags)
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
      if (flags.sharp && !/[`\x00-\x08\x0a-\x1f\x7f\ufeff]/.test(text)) return pad(`\`${text}\``, flags)
      const quoted = quote(text)
      return pad(flags.plus ? quoted.replace(/[^\x00-\x7f]/gu, escapeUnicode) : quoted, flags)
    }
    case 'x':
    case 'X': {
      let bytes = new TextEncoder().encode(text)
      if (flags.precision !== null) bytes = bytes.subarray(0, flags.precision)
      const prefix = flags.sharp && bytes.length > 0 ? '0x' : ''
      const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(
        flags.space ? (flags.sharp ? ' 0x' : ' ') : '',
      )
      return pad(verb === 'X' ? (prefix + hex).toUpperCase() : prefix + hex, flags, flags.zero)
    }
    default:
      return bad(value, verb)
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
