// Prints and parses numbers like Go's strconv, as used in Prometheus' API, text exposition, PromQL printer and
// configuration. JavaScript and Go find the same shortest digits for a float64. They differ in when they use an
// exponent, and in its form.

import { quote } from './labels.ts'

/** `NaN`, `+Inf`, `-Inf`, or null for a finite number. */
function printSpecial(value: number): string | null {
  if (Number.isNaN(value)) return 'NaN'
  if (value === Infinity) return '+Inf'
  return value === -Infinity ? '-Inf' : null
}

/** The shortest digits of a finite number, and the position of its decimal point: value = ±0.digits × 10^point. */
function shortestDigits(value: number): { sign: string; digits: string; point: number } {
  const sign = value < 0 || Object.is(value, -0) ? '-' : ''
  const text = Math.abs(value).toExponential()
  const exponentStart = text.indexOf('e')
  // `text` has the form `d.ddde+x`, or `de+x`
  const digits = text[0]! + text.slice(2, exponentStart)
  return { sign, digits, point: value === 0 ? 1 : Number(text.slice(exponentStart + 1)) + 1 }
}

function withExponent(sign: string, digits: string, point: number): string {
  const exponent = point - 1
  const magnitude = Math.abs(exponent)
  const fraction = digits.length > 1 ? '.' + digits.slice(1) : ''
  const exponentSign = exponent < 0 ? '-' : '+'
  // Go writes at least two digits
  const padding = magnitude < 10 ? '0' : ''
  return `${sign}${digits[0]!}${fraction}e${exponentSign}${padding}${magnitude}`
}

/** strconv.FormatFloat(value, 'f', -1, 64): the shortest digits, never with an exponent. `+Inf`, `-Inf`, `NaN`. */
export function formatFloatF(value: number): string {
  const special = printSpecial(value)
  if (special !== null) return special
  const plain = String(value)
  if (!plain.includes('e')) return Object.is(value, -0) ? '-0' : plain
  const { sign, digits, point } = shortestDigits(value)
  if (point <= 0) return `${sign}0.${'0'.repeat(-point)}${digits}`
  if (digits.length <= point) return sign + digits + '0'.repeat(point - digits.length)
  return `${sign}${digits.slice(0, point)}.${digits.slice(point)}`
}

/** strconv.FormatFloat(value, 'e', -1, 64): `1e+06`, `1.5e-07`. */
export function formatFloatE(value: number): string {
  const special = printSpecial(value)
  if (special !== null) return special
  const { sign, digits, point } = shortestDigits(value)
  return withExponent(sign, digits, point)
}

/**
 * strconv.FormatFloat(value, 'g', -1, 64), fmt's `%v` and `%g`, and the text exposition: with an exponent below 1e-4
 * and from 1e6 on, `1e+06`.
 */
export function formatFloatG(value: number): string {
  const magnitude = Math.abs(value)
  if (magnitude >= 1e-4 && magnitude < 1e6) return String(value)
  if (value === 0) return Object.is(value, -0) ? '-0' : '0'
  return formatFloatE(value)
}

/**
 * A sample value in the JSON of the query API: with an exponent below 1e-6 and from 1e21 on.
 * @see prometheus/util/jsonutil MarshalFloat
 */
export function formatSampleValue(value: number): string {
  const special = printSpecial(value)
  if (special !== null) return special
  const magnitude = Math.abs(value)
  if (magnitude === 0 || (magnitude >= 1e-6 && magnitude < 1e21)) return formatFloatF(value)
  return formatFloatE(value)
}

/**
 * strconv.ParseFloat(text, 64): decimal, hexadecimal with a `p` exponent, underscores between digits, `Inf`,
 * `Infinity` and `NaN` in any case.
 * Spaces are not allowed.
 * @returns null if Go returns an error: invalid syntax, or a number that is too large for a float64.
 */
export function parseGoFloat(text: string): number | null {
  if (plainDecimal.test(text)) {
    const value = Number(text)
    return Number.isFinite(value) ? value : null
  }
  if (/^[+-]?inf(inity)?$/i.test(text)) return text[0] === '-' ? -Infinity : Infinity
  if (/^nan$/i.test(text)) return NaN
  const cleaned = text.includes('_') ? withoutUnderscores(text) : text
  if (cleaned === null) return null
  if (plainDecimal.test(cleaned)) return parseGoFloat(cleaned)
  const value = parseHexFloat(cleaned)
  return value === null || !Number.isFinite(value) ? null : value
}
const plainDecimal = /^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/

/**
 * Go's error for a text that `parseGoFloat` refuses, such as strconv.ParseFloat: parsing "x": invalid syntax; null if
 * it is a number.
 */
export function goFloatProblem(text: string): string | null {
  if (parseGoFloat(text) !== null) return null
  const cleaned = text.includes('_') ? withoutUnderscores(text) : text
  const isTooLarge = cleaned !== null && (plainDecimal.test(cleaned) || parseHexFloat(cleaned) !== null)
  return `strconv.ParseFloat: parsing ${quote(text)}: ${isTooLarge ? 'value out of range' : 'invalid syntax'}`
}

/**
 * strconv.ParseInt(text, 0, 64) as a float64: decimal, `0x`, `0o`, `0b`, octal with a 0 at the start,
 * underscores between digits or after the prefix.
 * @returns null for invalid syntax, or for a number outside of int64.
 */
export function parseGoInteger(text: string): number | null {
  const match = integerPattern.exec(text)
  if (match === null) return null
  const [, sign, prefix = '', digits = ''] = match
  const hasMisplacedUnderscore = /^_|__|_$/.test(digits)
  if (hasMisplacedUnderscore) return null

  const base = baseOfPrefix(prefix)
  if (!base.digits.test(digits) || digits.length > integerDigitsMax) return null

  const magnitude = BigInt(base.prefix + digits.replaceAll('_', ''))
  const magnitudeMax = sign === '-' ? 1n << 63n : (1n << 63n) - 1n
  if (magnitude > magnitudeMax) return null
  return sign === '-' ? -Number(magnitude) : Number(magnitude)
}

/** Captures the sign, the prefix of the base, and the digits. */
const integerPattern = /^([+-]?)(0[xX]_?|0[bB]_?|0[oO]_?|0_?(?=[0-9]))?([0-9a-fA-F_]+)$/
/** Longer texts are refused before BigInt parses them. */
const integerDigitsMax = 400

/** The base that Go's prefix selects: its prefix in JavaScript, and the digits that it allows. */
function baseOfPrefix(prefix: string): Readonly<{ prefix: string; digits: RegExp }> {
  if (prefix === '') return { prefix: '', digits: /^[0-9_]+$/ }
  const letter = prefix.charAt(1).toLowerCase()
  if (letter === 'x') return { prefix: '0x', digits: /^[0-9a-fA-F_]+$/ }
  if (letter === 'b') return { prefix: '0b', digits: /^[01_]+$/ }
  return { prefix: '0o', digits: /^[0-7_]+$/ }
}

/** Removes underscores. Null if one is not between digits; a base prefix counts as a digit. */
function withoutUnderscores(text: string): string | null {
  const isHex = /^[+-]?0x/i.test(text)
  const digit = isHex ? '[0-9a-fA-F]' : '[0-9]'
  const afterPrefix = /^([+-]?0x)_/i
  const betweenDigits = new RegExp(`(?<=${digit})_(?=${digit})`, 'g')
  const cleaned = text.replace(afterPrefix, '$1').replace(betweenDigits, '')
  return cleaned.includes('_') ? null : cleaned
}

const clampMagnitude = (value: number, limit: number): number => Math.max(-limit, Math.min(limit, value))

/** Parses `0x1.8p3`. The exponent is required. The mantissa is rounded once, to even. */
function parseHexFloat(text: string): number | null {
  const match = /^([+-]?)0[xX]([0-9a-fA-F]*)(?:\.([0-9a-fA-F]*))?[pP]([+-]?[0-9]+)$/.exec(text)
  if (match === null) return null
  const [, sign, whole, fraction = '', power] = match
  const digits = whole! + fraction
  if (digits === '') return null
  let value = Number(BigInt('0x' + digits))
  // Each hexadecimal digit after the point stands for four bits. The limit bounds the loop below
  let exponent = clampMagnitude(Number(power), 10_000) - 4 * fraction.length
  // The value is scaled in steps, so that 2 ** exponent neither overflows nor becomes 0
  while (exponent !== 0 && value !== 0 && value !== Infinity) {
    const step = clampMagnitude(exponent, 512)
    value *= 2 ** step
    exponent -= step
  }
  return sign === '-' ? -value : value
}

/** Formats a float like OpenMetrics in label values: always with a point or an exponent. */
export function openMetricsFloat(value: number): string {
  if (value === 0) return '0.0' // −0 too
  const text = formatFloatG(value)
  return Number.isFinite(value) && !/[e.]/.test(text) ? `${text}.0` : text
}
