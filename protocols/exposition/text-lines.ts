// The grammar of the text format, in which blanks may surround every token.
// The base class, LineReader, has the fields that describe the current entry. Its `fail…` methods record a problem,
// and return the value that signals it to the caller.
import type { MetricType } from '../../src/core/model/metadata.ts'
import { decodeText, latin1Text } from './line-text.ts'
import { parseNumberBytes, readSimpleNumber } from './numbers.ts'
import {
  byteClass,
  byteClasses,
  entry,
  failed,
  hasTextAt,
  labelNameClasses,
  LineReader,
  noName,
} from './line-reader.ts'

const textTypes: Readonly<Record<string, MetricType>> = {
  counter: 'counter',
  gauge: 'gauge',
  histogram: 'histogram',
  summary: 'summary',
  untyped: 'unknown',
}

const NUL = 0
const TAB = 9
const LF = 10
const SPACE = 32
const QUOTE = 34
const HASH = 35
const COMMA = 44
const DIGIT_ZERO = 48
const EQUAL = 61
const OPEN_BRACE = 123
const CLOSE_BRACE = 125

/** The length of both `HELP` and `TYPE`. */
const keywordLength = 4
/** A longer timestamp is rejected without parsing it. */
const timestampDigitsMax = 64

export class TextLines extends LineReader {
  readonly dialect = 'text'

  next(): number {
    this.start = this.position
    const { bytes, end } = this
    let offset = this.position
    while (offset < end && (bytes[offset] === SPACE || bytes[offset] === TAB)) offset++
    // Prometheus' lexer treats a zero byte at the start of an entry as the end of the input
    if (offset >= end || bytes[offset] === NUL) return entry.end

    this.start = offset
    const byte = bytes[offset]!
    if (byte === LF) {
      // An empty line counts as a comment
      this.#endEntry(offset + 1)
      return entry.comment
    }
    if (byte === HASH) return this.#readComment(offset)

    const firstClass = byteClasses[byte]!
    if (firstClass === byteClass.letter || firstClass === byteClass.colon) {
      this.nameStart = offset
      offset++
      while (byteClasses[bytes[offset]!] !== byteClass.other) offset++
      this.nameEnd = offset
      this.labelCount = 0
      const afterBlanks = skipBlanks(bytes, offset)
      if (bytes[afterBlanks] === OPEN_BRACE) {
        offset = this.#readLabels(afterBlanks + 1)
        if (offset === failed) return entry.problem
      }
    } else if (byte === OPEN_BRACE) {
      // The name must come within the braces
      this.nameStart = noName
      this.labelCount = 0
      offset = this.#readLabels(offset + 1)
      if (offset === failed) return entry.problem
      if (this.nameStart === noName) return this.failEntry('metric name not set', offset)
    } else {
      return this.failEntry('expected a valid start token', offset)
    }
    return this.readTail(offset) ? entry.series : entry.problem
  }

  /** Reads the value and the time that follow the name and labels. False if they are invalid. */
  readTail(from: number): boolean {
    this.prefixEnd = from
    const { bytes, end } = this
    this.hasTime = false
    this.hasExemplar = false
    let offset = from
    while (bytes[offset] === SPACE || bytes[offset] === TAB) offset++

    const valueStart = offset
    offset = readSimpleNumber(bytes, valueStart, this.parsedNumber, 0)
    if (offset < 0 || !endsValue(bytes[offset]!)) {
      // The fast reader has given up, as it does for `NaN` and `+Inf`. Find the end of the value, and parse it as text
      for (offset = valueStart; ; offset++) {
        const byte = bytes[offset]!
        if (byte === SPACE || byte === LF || byte === TAB || byte === OPEN_BRACE || byte === NUL) break
      }
      if (offset === valueStart) return this.fail('expected value after metric', offset)
      const value = parseNumberBytes(bytes, valueStart, offset)
      if (value === null) return this.fail(`cannot parse ${this.excerpt(valueStart, offset)} as a number`, valueStart)
      this.parsedNumber[0] = value
    }
    this.value = this.parsedNumber[0]!

    while (bytes[offset] === SPACE || bytes[offset] === TAB) offset++
    if (bytes[offset] !== LF) {
      const timeStart = offset
      let time = 0
      while (byteClasses[bytes[offset]!] === byteClass.digit) time = time * 10 + bytes[offset++]! - DIGIT_ZERO
      if (offset === timeStart) return this.fail('expected timestamp or new record', offset)
      // A float rounds the largest int64 up to 2^63, so such a time is checked again by its digits
      if (time >= 2 ** 63 && !this.#isInt64(timeStart, offset))
        return this.fail(`timestamp ${this.excerpt(timeStart, offset)} is out of range`, timeStart)
      while (bytes[offset] === SPACE || bytes[offset] === TAB) offset++
      if (bytes[offset] !== LF) return this.fail('expected next entry after timestamp', offset)
      this.hasTime = true
      this.time = time
    }

    if (offset >= end) return this.fail('unexpected end of input', offset)
    this.position = offset + 1
    return true
  }

  /**
   * Reads labels from the byte after the opening brace.
   * @returns the offset after the closing brace, `failed` for a problem.
   */
  #readLabels(from: number): number {
    const { bytes } = this
    let offset = skipBlanks(bytes, from)
    for (;;) {
      const byte = bytes[offset]!
      if (byte === CLOSE_BRACE) return offset + 1

      let nameStart = offset
      let nameEnd: number
      const isQuoted = byte === QUOTE
      if (isQuoted) {
        offset = this.skipQuoted(offset, 'multi-line')
        if (offset === failed) return failed
        nameStart++
        nameEnd = offset - 1
      } else if (byteClasses[byte] === byteClass.letter) {
        offset++
        while ((byteClasses[bytes[offset]!]! & labelNameClasses) !== 0) offset++
        nameEnd = offset
      } else {
        return this.failOffset('expected label name', offset)
      }
      offset = skipBlanks(bytes, offset)

      // A quoted text without a value is the metric's name
      if (isQuoted && (bytes[offset] === COMMA || bytes[offset] === CLOSE_BRACE)) {
        if (!this.setName(nameStart, nameEnd)) return failed
        if (bytes[offset] === CLOSE_BRACE) return offset + 1
        offset = skipBlanks(bytes, offset + 1)
        continue
      }

      if (bytes[offset] !== EQUAL) return this.failOffset('expected equal', offset)
      offset = skipBlanks(bytes, offset + 1)
      const valueStart = offset
      if (bytes[offset] !== QUOTE) return this.failOffset('expected label value', offset)
      offset = this.skipQuoted(offset, 'multi-line')
      if (offset === failed || !this.addLabel(nameStart, nameEnd, valueStart + 1, offset - 1)) return failed
      offset = skipBlanks(bytes, offset)
      if (bytes[offset] === COMMA) offset = skipBlanks(bytes, offset + 1)
    }
  }

  #readComment(from: number): number {
    const { bytes, end } = this
    let offset = from + 1
    const lineEnd = bytes.indexOf(LF, offset)
    const hasLineEnd = lineEnd >= 0 && lineEnd < end
    this.#endEntry(hasLineEnd ? lineEnd + 1 : end)

    // Only `# HELP ` and `# TYPE ` begin metadata. Anything else is a plain comment
    if (bytes[offset] !== SPACE && bytes[offset] !== TAB) return entry.comment
    offset = skipBlanks(bytes, offset)
    const isHelp = hasTextAt(bytes, offset, 'HELP')
    if (!isHelp && !hasTextAt(bytes, offset, 'TYPE')) return entry.comment
    offset += keywordLength
    if (bytes[offset] !== SPACE && bytes[offset] !== TAB) return entry.comment

    offset = this.readFamilyName(skipBlanks(bytes, offset), isHelp ? 'HELP' : 'TYPE')
    if (offset === failed) return entry.problem
    // A quoted family name may contain line feeds, so the entry may end on a later line
    const textEnd = bytes.indexOf(LF, offset)
    this.#endEntry(textEnd + 1)
    this.textStart = Math.min(offset + 1, textEnd)
    this.textEnd = textEnd
    return this.checkMetadata(isHelp ? entry.help : entry.type, textTypes)
  }

  /** Ends a comment or metadata before this offset. */
  #endEntry(offset: number): void {
    this.prefixEnd = offset
    this.position = offset
  }

  #isInt64(start: number, end: number): boolean {
    return end - start <= timestampDigitsMax && BigInt(latin1Text(this.bytes, start, end)) < 2n ** 63n
  }

  help(): string {
    // Only `\\` and `\n` are escapes here
    const text = decodeText(this.bytes, this.textStart, this.textEnd)
    return text.includes('\\') ? text.replace(/\\([\\n])/g, (_, char: string) => (char === 'n' ? '\n' : char)) : text
  }
}

function endsValue(byte: number): boolean {
  return byte === LF || byte === SPACE || byte === TAB
}

function skipBlanks(bytes: Uint8Array, from: number): number {
  let offset = from
  while (bytes[offset] === SPACE || bytes[offset] === TAB) offset++
  return offset
}
