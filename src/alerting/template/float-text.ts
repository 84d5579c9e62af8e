/** Formats floats like Go's strconv.FormatFloat: exact, with halves rounded to even. */

const scratch = new DataView(new ArrayBuffer(8))
/** A double has at most 1074 digits after the point. Further digits are zeros. */
const digitsMax = 1_100
/** The precision that gives as few digits as distinguish the value from all others. */
export const shortestPrecision = -1
/** With the shortest precision, 'g' uses the exponent form from this exponent on. */
const shortestExponentFrom = 6
/** 'g' uses the exponent form below this exponent. */
const fixedExponentMin = -4

// The layout of a double
const fractionBits = 52n
const fractionMask = (1n << fractionBits) - 1n
const exponentBias = 1023

/**
 * @param format 'e' 1.5e+00, 'f' 1.500000, 'g' the shorter of the two.
 * @param precision digits after the point ('g': significant digits), or `shortestPrecision`.
 * @param keepZeros only for 'g': keeps zeros at the end (the `#` flag).
 */
export function formatFloat(value: number, format: 'e' | 'f' | 'g', precision: number, keepZeros = false): string {
  if (Number.isNaN(value)) return 'NaN'
  if (value === Infinity) return '+Inf'
  if (value === -Infinity) return '-Inf'

  const sign = value < 0 || Object.is(value, -0) ? '-' : ''
  const magnitude = Math.abs(value)
  if (precision < 0) {
    const digits = shortestDigits(magnitude)
    if (format === 'g') return sign + printGeneral(digits, shortestExponentFrom)
    return sign + (format === 'e' ? printExponent(digits) : printFixed(digits))
  }
  if (format === 'e') return sign + printExponent(significantDigits(magnitude, precision + 1))
  if (format === 'f') return sign + printWithDecimals(magnitude, precision)

  const digitCount = precision === 0 ? 1 : precision
  const { text, exponent } = significantDigits(magnitude, digitCount)
  const shownText = keepZeros ? text : text.replace(/(.)0+$/, '$1')
  return sign + printGeneral({ text: shownText, exponent }, digitCount)
}

/** The format 'g': the exponent form for small numbers and from `exponentFrom` on, and otherwise the fixed form. */
function printGeneral(digits: Digits, exponentFrom: number): string {
  const needsExponent = digits.exponent < fixedExponentMin || digits.exponent >= exponentFrom
  return needsExponent ? printExponent(digits) : printFixed(digits)
}

/** `text` has no point and no zeros at the start; `exponent` is that of its first digit. */
type Digits = Readonly<{ text: string; exponent: number }>

/** The fewest digits from which the same number can be read. */
function shortestDigits(magnitude: number): Digits {
  const [mantissa, exponent] = magnitude.toExponential().split('e')
  return { text: mantissa!.replace('.', ''), exponent: Number(exponent) }
}

/** Exactly `count` significant digits. */
function significantDigits(magnitude: number, count: number): Digits {
  const wanted = Math.min(count, digitsMax)
  const pad = '0'.repeat(count - wanted)
  if (magnitude === 0) return { text: '0'.repeat(count), exponent: 0 }
  // The shortest form may have a larger exponent than the exact value: 1e23 is 9.99…e22
  const [, exponentText] = magnitude.toExponential(20).split('e')
  let exponent = Number(exponentText)
  let text = scaled(magnitude, wanted - 1 - exponent).toString()
  if (text.length > wanted) {
    // Rounding has added a digit: 9.99 → 10.0
    exponent++
    text = text.slice(0, wanted)
  }
  return { text: text + pad, exponent }
}

function printWithDecimals(magnitude: number, precision: number): string {
  const wanted = Math.min(precision, digitsMax)
  const text = scaled(magnitude, wanted)
    .toString()
    .padStart(wanted + 1, '0')
  const whole = text.slice(0, text.length - wanted)
  const fraction = text.slice(text.length - wanted) + '0'.repeat(precision - wanted)
  return precision === 0 ? whole : `${whole}.${fraction}`
}

/** magnitude * 10^power, rounded to an integer, half to even. */
function scaled(magnitude: number, power: number): bigint {
  scratch.setFloat64(0, magnitude)
  const bits = scratch.getBigUint64(0)
  const biasedExponent = Number(bits >> fractionBits)
  const isSubnormal = biasedExponent === 0
  const implicitOne = isSubnormal ? 0n : 1n << fractionBits
  const exponent = (isSubnormal ? 1 : biasedExponent) - exponentBias - Number(fractionBits)

  // Writes the result as an exact fraction: the 53-bit mantissa, times 2^exponent, times 10^power
  let numerator = (bits & fractionMask) | implicitOne
  let denominator = 1n
  if (exponent > 0) numerator <<= BigInt(exponent)
  else denominator <<= BigInt(-exponent)
  if (power > 0) numerator *= 10n ** BigInt(power)
  else denominator *= 10n ** BigInt(-power)

  const quotient = numerator / denominator
  const twiceRemainder = (numerator % denominator) * 2n
  const isOdd = (quotient & 1n) === 1n
  const roundsUp = twiceRemainder > denominator || (twiceRemainder === denominator && isOdd)
  return roundsUp ? quotient + 1n : quotient
}

function printExponent({ text, exponent }: Digits): string {
  const mantissa = text.length > 1 ? `${text[0]}.${text.slice(1)}` : text
  const exponentDigits = String(Math.abs(exponent)).padStart(2, '0')
  return `${mantissa}e${exponent < 0 ? '-' : '+'}${exponentDigits}`
}

function printFixed({ text, exponent }: Digits): string {
  if (exponent < 0) return `0.${'0'.repeat(-exponent - 1)}${text}`
  if (text.length <= exponent + 1) return text + '0'.repeat(exponent + 1 - text.length)
  return `${text.slice(0, exponent + 1)}.${text.slice(exponent + 1)}`
}
