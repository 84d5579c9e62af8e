// Numbers of the text formats: decimal, inf, infinity and nan in any case; no hexadecimal, no underscores.
import { formatFloatG } from '../../src/core/model/number-text.ts'
import { latin1Text } from './line-text.ts'

const LF = 10
const PLUS = 43
const MINUS = 45
const POINT = 46
const DIGIT_ZERO = 48
const UPPER_E = 69
const LOWER_E = 101

/** What `readSimpleNumber` returns for a text that it cannot read. */
const notSimple = -1
/** An integer of this many digits always fits into 32 bits. */
const int32DigitsMax = 9
const exponentDigitsMax = 4
/** `readLongNumber` leaves longer texts to `parseNumber`. */
const longNumberBytesMax = 64

/** A double represents the powers of ten exactly up to this exponent. */
const exactExponentMax = 22
const exactPowers = Float64Array.from({ length: exactExponentMax + 1 }, (_, i) => Number(`1e${i}`))

/**
 * Reads a number at `position` into `out[index]`: sign, digits with an optional point, an exponent. If the digits form
 * an integer below 2^53 and a double represents the power of ten exactly, one operation gives the correctly rounded
 * result (Clinger 1990), and nothing is allocated.
 * @returns the offset after the number, or −1 if it has another form: then `parseNumber` decides. The bytes must end
 * with a non-digit.
 */
export function readSimpleNumber(bytes: Uint8Array, position: number, out: Float64Array, index: number): number {
  let offset = position
  let byte = bytes[offset]!
  const isNegative = byte === MINUS
  if (isNegative) byte = bytes[++offset]!

  // The leading digits, with the faster arithmetic of 32-bit integers
  const digitsStart = offset
  let leadingDigits = 0
  let digit = byte - DIGIT_ZERO
  while (digit >= 0 && digit <= 9 && offset - digitsStart < int32DigitsMax) {
    leadingDigits = (leadingDigits * 10 + digit) | 0
    byte = bytes[++offset]!
    digit = byte - DIGIT_ZERO
  }
  if (offset === digitsStart) return notSimple
  // The most frequent case: a small integer at the end of the line
  if (byte === LF) {
    out[index] = isNegative ? -leadingDigits : leadingDigits // `-0` gives −0, as it does below
    return offset
  }

  // The other digits before the point
  let mantissa = leadingDigits
  while (digit >= 0 && digit <= 9) {
    mantissa = mantissa * 10 + digit
    byte = bytes[++offset]!
    digit = byte - DIGIT_ZERO
  }

  // The fraction. From here on, the value is mantissa × 10^scale
  let scale = 0
  if (byte === POINT) {
    byte = bytes[++offset]!
    digit = byte - DIGIT_ZERO
    const fractionStart = offset
    while (digit >= 0 && digit <= 9) {
      mantissa = mantissa * 10 + digit
      byte = bytes[++offset]!
      digit = byte - DIGIT_ZERO
    }
    scale = fractionStart - offset
  }

  if (byte === LOWER_E || byte === UPPER_E) {
    byte = bytes[++offset]!
    const isExponentNegative = byte === MINUS
    if (isExponentNegative || byte === PLUS) byte = bytes[++offset]!
    const exponentStart = offset
    let exponent = 0
    digit = byte - DIGIT_ZERO
    while (digit >= 0 && digit <= 9) {
      if (offset - exponentStart >= exponentDigitsMax) return notSimple
      exponent = exponent * 10 + digit
      byte = bytes[++offset]!
      digit = byte - DIGIT_ZERO
    }
    if (offset === exponentStart) return notSimple
    scale += isExponentNegative ? -exponent : exponent
  }

  if (mantissa > Number.MAX_SAFE_INTEGER || scale > exactExponentMax || scale < -exactExponentMax)
    return readLongNumber(bytes, position, offset, out, index)
  if (scale > 0) mantissa *= exactPowers[scale]!
  else if (scale < 0) mantissa /= exactPowers[-scale]!
  out[index] = isNegative ? -mantissa : mantissa
  return offset
}

/** Reads a text that is known to be a decimal number with the engine's parser, which rounds correctly. */
function readLongNumber(bytes: Uint8Array, start: number, end: number, out: Float64Array, index: number): number {
  if (end - start > longNumberBytesMax) return notSimple
  const value = Number(String.fromCharCode.apply(null, bytes.subarray(start, end) as unknown as number[]))
  if (!Number.isFinite(value)) return notSimple
  out[index] = value
  return end
}

/** Each digit can match in only one way, so that a long text that is not a number is rejected in linear time. */
const decimalPattern = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/
const infinityPattern = /^[+-]?inf(?:inity)?$/i

/** @returns null if the text is not a number, or one too large for a double. */
export function parseNumber(text: string): number | null {
  if (decimalPattern.test(text)) {
    const value = Number(text)
    return Number.isFinite(value) ? value : null
  }
  if (infinityPattern.test(text)) return text.startsWith('-') ? -Infinity : Infinity
  return /^nan$/i.test(text) ? NaN : null
}

/** The length of the longest number that is parsed; longer ones are rejected. */
const numberBytesMax = 1_024

/** Like parseNumber, for bytes[start, end). */
export function parseNumberBytes(bytes: Uint8Array, start: number, end: number): number | null {
  if (end - start > numberBytesMax) return null
  return parseNumber(latin1Text(bytes, start, end))
}

/**
 * Formats the value of an `le` or `quantile` label as OpenMetrics requires: `1.0`, `0.005`, `1e-05`, `1e+06`, `+Inf`.
 */
export function printBoundLabel(value: number): string {
  if (value === 0) return '0.0'
  const text = formatFloatG(value)
  const looksLikeInteger = Number.isFinite(value) && !/[e.]/.test(text)
  return looksLikeInteger ? `${text}.0` : text
}
