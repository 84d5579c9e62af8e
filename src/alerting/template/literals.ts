// Decodes literals of Go: strings, characters and numbers.
import { failure, success, type Result } from '../../core/base/result.ts'
import { parseGoFloat } from '../../core/model/number-text.ts'
import type { NumberConstant } from './ast.ts'

/** The bytes for which escapes of one character stand, such as `\n`. */
const simpleEscapes: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  '\\': 92,
  "'": 39,
  '"': 34,
}
/** Matches `\101`, `\x41`, `\u0041` and `\U00000041`. */
const numericEscape = /\\(?:([0-7]{3})|x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))/y
const byteMax = 255
const decoder = new TextDecoder()
const encoder = new TextEncoder()

/**
 * The value of a string or character with its quotes; null if it is malformed. Bytes that are not UTF-8 become U+FFFD.
 */
export function unquote(text: string): string | null {
  const quoteMark = text[0]!
  const body = text.slice(1, -1)
  if (quoteMark === '`') return body.replaceAll('\r', '')
  if (!body.includes('\\')) return body

  const bytes: number[] = []
  for (let i = 0; i < body.length;) {
    if (body[i] !== '\\') {
      const next = body.indexOf('\\', i)
      const end = next === -1 ? body.length : next
      for (const byte of encoder.encode(body.slice(i, end))) bytes.push(byte)
      i = end
      continue
    }

    const escapeChar = body[i + 1]
    if (escapeChar === undefined) return null
    const simpleByte = simpleEscapes[escapeChar]
    if (simpleByte !== undefined) {
      // Only the kind of quote that encloses the literal may be escaped
      const isQuote = escapeChar === "'" || escapeChar === '"'
      if (isQuote && escapeChar !== quoteMark) return null
      bytes.push(simpleByte)
      i += 2
      continue
    }

    numericEscape.lastIndex = i
    const match = numericEscape.exec(body)
    if (match === null) return null
    i = numericEscape.lastIndex
    const [, octalByte, hexByte, shortCodePoint, longCodePoint] = match
    if (octalByte !== undefined) {
      const byte = parseInt(octalByte, 8)
      if (byte > byteMax) return null
      bytes.push(byte)
    } else if (hexByte !== undefined) bytes.push(parseInt(hexByte, 16))
    else {
      const code = parseInt((shortCodePoint ?? longCodePoint)!, 16)
      if (!isUnicodeScalar(code)) return null
      for (const byte of encoder.encode(String.fromCodePoint(code))) bytes.push(byte)
    }
  }
  return decoder.decode(Uint8Array.from(bytes))
}

/** Whether a number that is not negative is a code point, and not a surrogate. */
export function isUnicodeScalar(code: number): boolean {
  const isSurrogate = code >= 0xd800 && code < 0xe000
  return code <= 0x10ffff && !isSurrogate
}

const int64Min = -(1n << 63n)
const int64Max = (1n << 63n) - 1n
const uint64Max = (1n << 64n) - 1n

/**
 * Reads a number or a character. The result has `int` and `float` as far as the constant can have these types.
 * @param from the offset of the text in its template
 */
export function readNumber(
  text: string,
  from: number,
  kind: 'charConstant' | 'complex' | 'number',
): Result<NumberConstant> {
  if (kind === 'charConstant') {
    const value = unquote(text)
    if (value === null || value === '') return failure('invalid syntax')
    const code = value.codePointAt(0)!
    if (String.fromCodePoint(code) !== value) return failure(`malformed character constant: ${text}`)
    return success({ kind: 'number', from, text, int: BigInt(code), float: code, isComplex: false })
  }

  if (kind === 'complex') return success({ kind: 'number', from, text, isComplex: true })
  if (text.endsWith('i')) {
    const imaginary = parseGoFloat(text.slice(0, -1))
    // `0i` can also be an integer or a float
    if (imaginary === 0) return success({ kind: 'number', from, text, isComplex: true, int: 0n, float: 0 })
    if (imaginary !== null) return success({ kind: 'number', from, text, isComplex: true })
  }

  const integer = parseGoInt(text)
  if (integer !== null) {
    const constant = { kind: 'number', from, text, float: Number(integer), isComplex: false } as const
    if (integer >= int64Min && integer <= int64Max) return success({ ...constant, int: integer })
    // Go also accepts unsigned 64-bit numbers, which must not have a sign
    if (integer <= uint64Max && !/^[+-]/.test(text)) return success(constant)
  }

  const float = parseGoFloat(text)
  if (float === null) return failure(`illegal number syntax: "${text}"`)
  const hasPointOrExponent = /[.eEpP]/.test(text)
  if (!hasPointOrExponent) return failure(`integer overflow: "${text}"`)
  if (!Number.isFinite(float)) return failure(`illegal number syntax: "${text}"`)
  const fitsInt64 = Number.isInteger(float) && Math.abs(float) < 2 ** 63
  const asInt = fitsInt64 ? { int: BigInt(float) } : {}
  return success({ kind: 'number', from, text, ...asInt, float, isComplex: false })
}

/** The ways to write an integer without a sign. Each pattern captures the digits. `prefix` is what `BigInt` needs. */
const integerForms = [
  { pattern: /^0[xX]((?:_?[0-9a-fA-F])+)$/, prefix: '0x' },
  { pattern: /^0[oO]?((?:_?[0-7])+)$/, prefix: '0o' },
  { pattern: /^0[bB]((?:_?[01])+)$/, prefix: '0b' },
  { pattern: /^([1-9](?:_?[0-9])*|0)$/, prefix: '' },
]

/**
 * Go's strconv.ParseInt(text, 0, …) without limits: prefixes 0x 0o 0b 0, underscores between digits. Null if the text
 * is malformed.
 */
function parseGoInt(text: string): bigint | null {
  const unsigned = text.replace(/^[+-]/, '')
  for (const { pattern, prefix } of integerForms) {
    const [, digits] = pattern.exec(unsigned) ?? []
    if (digits === undefined) continue
    const value = BigInt(prefix + digits.replaceAll('_', ''))
    return text.startsWith('-') ? -value : value
  }
  return null
}
