// Writes JSON directly into bytes. It uses several pages, so that written bytes are never moved.
//
//   page ┌ written ┐  page ┌ written ┐  page ┌ written │ room ┐      parts() are views of the pages, in order
//
// Numbers, times and escapes are the same, byte for byte, as those of prometheus web/api/v1/json_codec.go and
// util/jsonutil.
//
// Bytes are given as ASCII codes:  34 "   44 ,   45 -   46 .   48 0   58 :   91 [   92 \   93 ]   123 {   125 }
import { viewOf } from '../base/byte-ranges.ts'
import { labelTexts } from './label-texts.ts'
import type { Labels } from './labels.ts'
import { formatFloatE, formatFloatF } from './number-text.ts'

/** Returns pages of at least `jsonPageBytesMin` bytes. Their content does not matter. */
export type PageSource = () => Uint8Array

export const jsonPageBytesMin = 4096
/** Longer text is written in pieces. Each piece fits into a page even if every character is escaped. */
const pieceLength = 512

export class JsonBytes {
  /** The current page. Loops of callers may write to it directly, after they have called `room`. */
  bytes: Uint8Array
  /** A view of the same page. */
  view: DataView
  /** The next position in the current page. */
  at = 0
  readonly #pages: PageSource
  readonly #parts: Uint8Array[] = []
  /** The number of bytes written to earlier pages. */
  #before = 0
  constructor(pages: PageSource = plainPage) {
    this.#pages = pages
    this.bytes = pages()
    this.view = viewOf(this.bytes)
  }

  get length(): number {
    return this.#before + this.at
  }

  /** Everything that was written, as views of the pages. Valid until the pages are reused. */
  parts(): Uint8Array[] {
    return this.at === 0 && this.#parts.length > 0 ? this.#parts : [...this.#parts, this.bytes.subarray(0, this.at)]
  }

  /**
   * Removes the full pages and returns them, so that they can be sent while the rest is written. They still count in
   * `length`.
   */
  takeFullParts(): Uint8Array[] {
    return this.#parts.splice(0)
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
    if (this.at > 0) this.#parts.push(this.bytes.subarray(0, this.at))
    this.#before += this.at
    this.bytes = this.#pages()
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
  ready({ view: from, length }: ReadyText): void {
    this.room(length + readyOverrun)
    const { view, at } = this
    // Copies eight bytes at a time, as floats. A NaN could lose bits, but valid UTF-8 is never NaN (label-texts.ts)
    for (let i = 0; i < length; i += 8) view.setFloat64(at + i, from.getFloat64(i, true), true)
    this.at = at + length
  }

  /** Appends bytes unchanged. */
  raw(from: Uint8Array, start: number, end: number): void {
    let i = start
    while (end - i > pieceLength) {
      this.raw(from, i, i + pieceLength)
      i += pieceLength
    }
    this.room(end - i)
    const { bytes } = this
    let at = this.at
    for (; i < end; i++) bytes[at++] = from[i]!
    this.at = at
  }

  /** A JSON string. */
  string(text: string): void {
    const { length } = text
    if (length > pieceLength) {
      this.#escaped(text)
      return
    }
    this.room(length + 2)
    const { bytes } = this
    let at = this.at
    bytes[at++] = 34
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code < 32 || code > 126 || code === 34 || code === 92) {
        this.#escaped(text)
        return
      }
      bytes[at++] = code
    }
    bytes[at++] = 34
    this.at = at
  }

  #escaped(text: string): void {
    this.byte(34)
    for (let i = 0; i < text.length;) {
      let end = Math.min(text.length, i + pieceLength)
      // Does not divide a surrogate pair
      if (end < text.length && (text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end++
      const inner = JSON.stringify(text.slice(i, end)).slice(1, -1).replace(/\\./g, asGo)
      this.room(inner.length * 3)
      this.at += encoder.encodeInto(inner, this.bytes.subarray(this.at)).written
      i = end
    }
    this.byte(34)
  }

  /** `{"name":"value",…}` */
  labels(labels: Labels): void {
    // Copies the text from a cache if it is there. 'wanted' means that the cache would like to keep the text
    const known = labelTexts.write(labels, this)
    if (known === 'written') return
    this.room(1)
    const { bytes, at } = this
    this.byte(123)
    for (let i = 0; i < labels.length; i += 2) {
      if (i > 0) this.byte(44)
      this.string(labels[i]!)
      this.byte(58)
      this.string(labels[i + 1]!)
    }
    this.byte(125)
    // A text that is divided between two pages is not cached now, but when it is next written
    if (known === 'wanted' && this.bytes === bytes) labelTexts.keep(labels, bytes, at, this.at)
  }

  /** `["text",…]` */
  strings(list: readonly string[]): void {
    this.byte(91)
    for (let i = 0; i < list.length; i++) {
      if (i > 0) this.byte(44)
      this.string(list[i]!)
    }
    this.byte(93)
  }

  /** Milliseconds as seconds: `1435781430.781`, `-0.050`, `5`. */
  timestamp(timeMs: number): void {
    let ms = timeMs
    if (ms < 0) {
      this.byte(45)
      ms = -ms
    }
    const seconds = Math.floor(ms / 1000)
    const fraction = ms - seconds * 1000
    this.digits(seconds)
    if (fraction === 0) return
    this.byte(46)
    if (fraction < 100) this.byte(48)
    if (fraction < 10) this.byte(48)
    this.digits(fraction)
  }

  /** A whole number ≥ 0 below 2^53. */
  digits(value: number): void {
    this.room(16)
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
  let rest = value
  // Integers of 32 bits are divided much faster than doubles
  while (rest > 999_999_999) {
    const tenth = Math.floor(rest / 10)
    bytes[--at] = 48 + (rest - tenth * 10)
    rest = tenth
  }
  let small = rest | 0
  do {
    const tenth = (small / 10) | 0
    bytes[--at] = 48 + (small - tenth * 10)
    small = tenth
  } while (small > 0)
  return end
}

/** Writes a sample value in quotes, and returns its end. Needs room for `sampleBytesMax`. */
export function writeSample(bytes: Uint8Array, start: number, value: number): number {
  let at = start
  bytes[at++] = 34
  const size = Math.abs(value)
  // The second test excludes −0, which keeps its sign below
  if (size < 1e15 && (value !== 0 || 1 / value > 0)) {
    if (Math.floor(size) === size) {
      if (value < 0) bytes[at++] = 45
      at = writeDigits(bytes, at, size)
      bytes[at++] = 34
      return at
    }
    // Fast path for up to 6 decimals: if the value in millionths is a whole number below 10^15 that converts back to
    // the same double, then its digits are the shortest representation
    if (size < 1e9 && size >= 1e-6) {
      const millionths = Math.round(size * 1e6)
      if (millionths / 1e6 === size) {
        if (value < 0) bytes[at++] = 45
        at = writeMillionths(bytes, at, millionths)
        bytes[at++] = 34
        return at
      }
    }
  }
  const text =
    size >= 1e-6 && size < 1e21
      ? String(value) // in this range, JavaScript and Go print the same
      : size === 0 || !Number.isFinite(value)
        ? formatFloatF(value)
        : formatFloatE(value)
  for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i)
  bytes[at++] = 34
  return at
}

/** Writes a number of millionths that is not a multiple of a million, without zeros at its end. */
function writeMillionths(bytes: Uint8Array, start: number, millionths: number): number {
  const whole = Math.floor(millionths / 1e6)
  let at = writeDigits(bytes, start, whole)
  bytes[at++] = 46
  let fraction = (millionths - whole * 1e6) | 0
  let places = 6
  while (fraction % 10 === 0) {
    fraction = (fraction / 10) | 0
    places--
  }
  const end = at + places
  for (let i = end - 1; i >= at; i--) {
    const tenth = (fraction / 10) | 0
    bytes[i] = 48 + (fraction - tenth * 10)
    fraction = tenth
  }
  return end
}

const encoder = new TextEncoder()

/**
 * Converts `\b` and `\f`, for which Go has no short form. The caller passes every escape, so that an escaped backslash
 * is not mistaken for the start of one of these.
 */
function asGo(escape: string): string {
  return escape === '\\b' ? '\\u0008' : escape === '\\f' ? '\\u000c' : escape
}

/** A page on the heap, used by default. */
function plainPage(): Uint8Array {
  return new Uint8Array(16 << 10)
}
