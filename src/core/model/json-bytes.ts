// Writes JSON directly into bytes. It uses several pages, so that written bytes are never moved.
//
//   page ┌ written ┐  page ┌ written ┐  page ┌ written │ room ┐      parts() are views of the pages, in order
//
// Numbers, times and escapes are the same, byte for byte, as those of prometheus web/api/v1/json_codec.go and
// util/jsonutil.
import { viewOf } from '../base/byte-ranges.ts'
import { labelTexts } from './label-texts.ts'
import type { Labels } from './labels.ts'
import { formatFloatE, formatFloatF } from './number-text.ts'

// ASCII codes. Those from `space` to `tilde` are printable
const space = 32
const quote = 34
const comma = 44
const minus = 45
const point = 46
const digitZero = 48
const colon = 58
const openBracket = 91
const backslash = 92
const closeBracket = 93
const openBrace = 123
const closeBrace = 125
const tilde = 126

/** Returns pages of at least `jsonPageBytesMin` bytes. Their content does not matter. */
export type PageSource = () => Uint8Array

export const jsonPageBytesMin = 4096
/** Longer text is written in pieces. Each piece fits into a page even if every character is escaped. */
const pieceLength = 512
const safeIntegerDigitsMax = 16

export class JsonBytes {
  /** The current page. Loops of callers may write to it directly, after they have called `room`. */
  bytes: Uint8Array
  /** A view of the same page. */
  view: DataView
  /** The next position in the current page. */
  at = 0
  readonly #newPage: PageSource
  readonly #fullParts: Uint8Array[] = []
  /** The number of bytes written to earlier pages. */
  #earlierBytes = 0
  constructor(newPage: PageSource = plainPage) {
    this.#newPage = newPage
    this.bytes = newPage()
    this.view = viewOf(this.bytes)
  }

  get length(): number {
    return this.#earlierBytes + this.at
  }

  /** Everything that was written, as views of the pages. Valid until the pages are reused. */
  parts(): Uint8Array[] {
    if (this.at === 0 && this.#fullParts.length > 0) return this.#fullParts
    return [...this.#fullParts, this.bytes.subarray(0, this.at)]
  }

  /**
   * Removes the full pages and returns them, so that they can be sent while the rest is written. They still count in
   * `length`.
   */
  takeFullParts(): Uint8Array[] {
    return this.#fullParts.splice(0)
  }

  /** A copy of everything that was written. */
  copy(): Uint8Array<ArrayBuffer> {
    const out = new Uint8Array(this.length)
    let at = 0
    for (const part of this.parts()) {
      out.set(part, at)
      at += part.length
    }
    return out
  }

  /** Makes room for `count` consecutive bytes, at most `jsonPageBytesMin`. */
  room(count: number): void {
    if (this.at + count > this.bytes.length) this.#nextPage()
  }

  #nextPage(): void {
    if (this.at > 0) this.#fullParts.push(this.bytes.subarray(0, this.at))
    this.#earlierBytes += this.at
    this.bytes = this.#newPage()
    this.view = viewOf(this.bytes)
    this.at = 0
  }

  byte(code: number): void {
    if (this.at === this.bytes.length) this.#nextPage()
    this.bytes[this.at++] = code
  }

  /** Removes the last byte. */
  unwriteByte(): void {
    if (this.at === 0) throw new Error('BUG: no byte of this page to take back')
    this.at--
  }

  /** Appends text that has only ASCII characters. */
  ascii(text: string): void {
    const { length } = text
    if (length > pieceLength) {
      for (let i = 0; i < length; i += pieceLength) this.ascii(text.slice(i, i + pieceLength))
      return
    }
    this.room(length)
    const { bytes } = this
    let at = this.at
    for (let i = 0; i < length; i++) bytes[at++] = text.charCodeAt(i)
    this.at = at
  }

  /** Appends a text that `readyText` has encoded once for many uses. */
  ready({ view: source, length }: ReadyText): void {
    this.room(length + readyOverrun)
    const { view, at } = this
    // Copies eight bytes at a time, as floats. A NaN could lose bits, but valid UTF-8 is never NaN (label-texts.ts)
    for (let i = 0; i < length; i += 8) view.setFloat64(at + i, source.getFloat64(i, true), true)
    this.at = at + length
  }

  /** Appends bytes unchanged. */
  raw(source: Uint8Array, start: number, end: number): void {
    let i = start
    while (end - i > pieceLength) {
      this.raw(source, i, i + pieceLength)
      i += pieceLength
    }
    this.room(end - i)
    const { bytes } = this
    let at = this.at
    for (; i < end; i++) bytes[at++] = source[i]!
    this.at = at
  }

  /** A JSON string. */
  string(text: string): void {
    const { length } = text
    if (length > pieceLength) {
      this.#escapedString(text)
      return
    }
    this.room(length + 2)
    const { bytes } = this
    let at = this.at
    bytes[at++] = quote
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code < space || code > tilde || code === quote || code === backslash) {
        this.#escapedString(text)
        return
      }
      bytes[at++] = code
    }
    bytes[at++] = quote
    this.at = at
  }

  #escapedString(text: string): void {
    this.byte(quote)
    for (let i = 0; i < text.length;) {
      let end = Math.min(text.length, i + pieceLength)
      const dividesSurrogatePair = end < text.length && (text.charCodeAt(end - 1) & 0xfc00) === 0xd800
      if (dividesSurrogatePair) end++

      const quoted = JSON.stringify(text.slice(i, end))
      const escaped = quoted.slice(1, -1).replace(/\\./g, toGoEscape)
      // A UTF-16 code unit takes at most three bytes
      this.room(escaped.length * 3)
      this.at += encoder.encodeInto(escaped, this.bytes.subarray(this.at)).written
      i = end
    }
    this.byte(quote)
  }

  /** `{"name":"value",…}` */
  labels(labels: Labels): void {
    // Copies the text from a cache if it is there. 'wanted' means that the cache would like to keep the text
    const cacheResult = labelTexts.write(labels, this)
    if (cacheResult === 'written') return

    this.room(1)
    const { bytes, at } = this
    this.byte(openBrace)
    for (let i = 0; i < labels.length; i += 2) {
      if (i > 0) this.byte(comma)
      this.string(labels[i]!)
      this.byte(colon)
      this.string(labels[i + 1]!)
    }
    this.byte(closeBrace)
    // A text that is divided between two pages is not cached now, but when it is next written
    if (cacheResult === 'wanted' && this.bytes === bytes) labelTexts.keep(labels, bytes, at, this.at)
  }

  /** `["text",…]` */
  strings(list: readonly string[]): void {
    this.byte(openBracket)
    for (let i = 0; i < list.length; i++) {
      if (i > 0) this.byte(comma)
      this.string(list[i]!)
    }
    this.byte(closeBracket)
  }

  /** Milliseconds as seconds: `1435781430.781`, `-0.050`, `5`. */
  timestamp(timeMs: number): void {
    let ms = timeMs
    if (ms < 0) {
      this.byte(minus)
      ms = -ms
    }
    const seconds = Math.floor(ms / 1000)
    const fraction = ms - seconds * 1000
    this.digits(seconds)
    if (fraction === 0) return
    this.byte(point)
    if (fraction < 100) this.byte(digitZero)
    if (fraction < 10) this.byte(digitZero)
    this.digits(fraction)
  }

  /** A whole number ≥ 0 below 2^53. */
  digits(value: number): void {
    this.room(safeIntegerDigitsMax)
    this.at = writeDigits(this.bytes, this.at, value)
  }

  /** Writes a sample's value in quotes, in plain digits; below 1e-6 and from 1e21 on with an exponent. */
  sample(value: number): void {
    this.room(sampleBytesMax)
    this.at = writeSample(this.bytes, this.at, value)
  }
}

/** A short text that is already encoded. `readyOverrun` bytes of padding follow it, so it can be copied in words. */
export type ReadyText = Readonly<{ view: DataView; length: number }>
const readyOverrun = 7

export function readyText(write: (out: JsonBytes) => void): ReadyText {
  const out = new JsonBytes(() => new Uint8Array(jsonPageBytesMin))
  write(out)
  const bytes = new Uint8Array(out.length + readyOverrun)
  bytes.set(out.copy())
  return { view: viewOf(bytes), length: out.length }
}

/**
 * Longest text of a sample value with its quotes: 17 digits, a sign, a point, and up to 5 zeros before or 4 behind the
 * digits, or an exponent.
 */
export const sampleBytesMax = 40

/** Writes the digits of a whole number ≥ 0 below 2^53. Returns their end. */
function writeDigits(bytes: Uint8Array, start: number, value: number): number {
  let length = 1
  for (let limit = 10; value >= limit; limit *= 10) length++
  const end = start + length
  let at = end
  let remaining = value
  // Integers of 32 bits are divided much faster than doubles
  while (remaining > 999_999_999) {
    const tenth = Math.floor(remaining / 10)
    bytes[--at] = digitZero + (remaining - tenth * 10)
    remaining = tenth
  }
  let remaining32 = remaining | 0
  do {
    const tenth = (remaining32 / 10) | 0
    bytes[--at] = digitZero + (remaining32 - tenth * 10)
    remaining32 = tenth
  } while (remaining32 > 0)
  return end
}

/** Writes a sample value in quotes, and returns its end. Needs room for `sampleBytesMax`. */
export function writeSample(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  bytes[at++] = quote
  const magnitude = Math.abs(value)
  // The second test excludes −0, whose sign only the general path at the end prints
  if (magnitude < 1e15 && (value !== 0 || 1 / value > 0)) {
    // Fast path for whole numbers
    if (Math.floor(magnitude) === magnitude) {
      if (value < 0) bytes[at++] = minus
      at = writeDigits(bytes, at, magnitude)
      bytes[at++] = quote
      return at
    }
    // Fast path for up to 6 decimals: if the value in millionths is a whole number below 10^15 that converts back to
    // the same double, then its digits are the shortest representation
    if (magnitude < 1e9 && magnitude >= 1e-6) {
      const millionths = Math.round(magnitude * 1e6)
      if (millionths / 1e6 === magnitude) {
        if (value < 0) bytes[at++] = minus
        at = writeMillionths(bytes, at, millionths)
        bytes[at++] = quote
        return at
      }
    }
  }

  let text: string
  // In the first range, JavaScript and Go print the same
  if (magnitude >= 1e-6 && magnitude < 1e21) text = String(value)
  else if (magnitude === 0 || !Number.isFinite(value)) text = formatFloatF(value)
  else text = formatFloatE(value)
  for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i)
  bytes[at++] = quote
  return at
}

/** Writes a number of millionths that is not a multiple of a million, without zeros at its end. */
function writeMillionths(bytes: Uint8Array, start: number, millionths: number): number {
  const whole = Math.floor(millionths / 1e6)
  let at = writeDigits(bytes, start, whole)
  bytes[at++] = point
  let fraction = (millionths - whole * 1e6) | 0
  let places = 6
  while (fraction % 10 === 0) {
    fraction = (fraction / 10) | 0
    places--
  }
  const end = at + places
  for (let i = end - 1; i >= at; i--) {
    const tenth = (fraction / 10) | 0
    bytes[i] = digitZero + (fraction - tenth * 10)
    fraction = tenth
  }
  return end
}

const encoder = new TextEncoder()

/**
 * Converts `\b` and `\f`, for which Go has no short form. The caller passes every escape, so that an escaped backslash
 * is not mistaken for the start of one of these.
 */
function toGoEscape(escape: string): string {
  if (escape === '\\b') return '\\u0008'
  if (escape === '\\f') return '\\u000c'
  return escape
}

/** A page on the heap, used by default. */
function plainPage(): Uint8Array {
  return new Uint8Array(16 << 10)
}
