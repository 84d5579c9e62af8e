// The grammar of the text format, in which blanks may surround every token.
// LineReader has the fields that describe the current entry. `fail` records a problem and returns false, so
// `return (this.fail(…), entry.problem)` records one and returns that kind. `classes` has for each byte: 1 a letter or
// `_`, 2 a colon, 4 a digit, 0 no part of a name.
import type { MetricType } from '../../src/core/model/metadata.ts'
import { decodeText, latin1Text } from './line-text.ts'
import { parseNumberBytes, readSimpleNumber } from './numbers.ts'
import { classes, entry, LineReader, matches } from './line-reader.ts'

const textTypes: Readonly<Record<string, MetricType>> = {
  counter: 'counter',
  gauge: 'gauge',
  histogram: 'histogram',
  summary: 'summary',
  untyped: 'unknown',
}

const TAB = 9
const LF = 10
const SPACE = 32
const QUOTE = 34
const HASH = 35
const COMMA = 44
const EQUAL = 61
const OPEN = 123
const CLOSE = 125

export class TextLines extends LineReader {
  readonly dialect = 'text'

  next(): number {
    this.start = this.position
    const { bytes, end } = this
    let at = this.position
    while (at < end && (bytes[at] === SPACE || bytes[at] === TAB)) at++
    // Prometheus' lexer treats a zero byte at the start of an entry as the end of the input
    if (at >= end || bytes[at] === 0) return entry.end
    this.start = at
    const c = bytes[at]!
    if (c === LF) {
      this.position = this.prefixEnd = at + 1
      return entry.comment
    }
    if (c === HASH) return this.#readComment(at)
    const kind = classes[c]!
    if (kind === 1 || kind === 2) {
      this.nameStart = at
      while (classes[bytes[++at]!]! !== 0);
      this.nameEnd = at
      this.labelCount = 0
      const next = skipBlanks(bytes, at)
      if (bytes[next] === OPEN) {
        at = this.#readLabels(next + 1)
        if (at < 0) return entry.problem
      }
    } else if (c === OPEN) {
      // The name must come within the braces
      this.nameStart = -1
      this.labelCount = 0
      at = this.#readLabels(at + 1)
      if (at < 0) return entry.problem
      if (this.nameStart < 0) return (this.fail('metric name not set', at), entry.problem)
    } else {
      return (this.fail('expected a valid start token', at), entry.problem)
    }
    return this.readTail(at) ? entry.series : entry.problem
  }

  /** Reads the value and the time that follow the name and labels. False if they are invalid. */
  readTail(from: number): boolean {
    this.prefixEnd = from
    const { bytes, end } = this
    this.hasTime = false
    this.hasExemplar = false
    let at = from
    while (bytes[at] === SPACE || bytes[at] === TAB) at++
    const valueStart = at
    at = readSimpleNumber(bytes, valueStart, this.number, 0)
    if (at < 0 || !endsText(bytes[at]!)) {
      at = valueStart
      for (let c = bytes[at]!; c !== SPACE && c !== LF && c !== TAB && c !== OPEN && c !== 0; c = bytes[++at]!);
      if (at === valueStart) return this.fail('expected value after metric', at)
      const value = parseNumberBytes(bytes, valueStart, at)
      if (value === null) return this.fail(`cannot parse ${this.excerpt(valueStart, at)} as a number`, valueStart)
      this.number[0] = value
    }
    this.value = this.number[0]!
    while (bytes[at] === SPACE || bytes[at] === TAB) at++
    if (bytes[at] !== LF) {
      const timeStart = at
      let time = 0
      while (classes[bytes[at]!] === 4) time = time * 10 + bytes[at++]! - 48
      if (at === timeStart) return this.fail('expected timestamp or new record', at)
      // as a float, the largest int64 equals 2^63, so the digits are compared
      if (time >= 2 ** 63 && !this.#isInt64(timeStart, at))
        return this.fail(`timestamp ${this.excerpt(timeStart, at)} is out of range`, timeStart)
      while (bytes[at] === SPACE || bytes[at] === TAB) at++
      if (bytes[at] !== LF) return this.fail('expected next entry after timestamp', at)
      this.hasTime = true
      this.time = time
    }
    if (at >= end) return this.fail('unexpected end of input', at)
    this.position = at + 1
    return true
  }

  /**
   * Reads labels from the byte after the opening brace.
   * @returns the offset after the closing brace, −1 for a problem.
   */
  #readLabels(from: number): number {
    const { bytes } = this
    let at = skipBlanks(bytes, from)
    for (;;) {
      const c = bytes[at]!
      if (c === CLOSE) return at + 1
      let nameStart = at
      let nameEnd: number
      const quoted = c === QUOTE
      if (quoted) {
        at = this.quotedEnd(at, 'multi-line')
        if (at < 0) return -1
        nameStart++
        nameEnd = at - 1
      } else if (classes[c] === 1) {
        at++
        while ((classes[bytes[at]!]! & 5) !== 0) at++
        nameEnd = at
      } else {
        this.fail('expected label name', at)
        return -1
      }
      at = skipBlanks(bytes, at)
      // A quoted text without a value is the metric's name
      if (quoted && (bytes[at] === COMMA || bytes[at] === CLOSE)) {
        if (!this.setName(nameStart, nameEnd)) return -1
        if (bytes[at] === CLOSE) return at + 1
        at = skipBlanks(bytes, at + 1)
        continue
      }
      if (bytes[at] !== EQUAL) {
        this.fail('expected equal', at)
        return -1
      }
      at = skipBlanks(bytes, at + 1)
      const valueStart = at
      at = bytes[at] === QUOTE ? this.quotedEnd(at, 'multi-line') : (this.fail('expected label value', at), -1)
      if (at < 0 || !this.addLabel(nameStart, nameEnd, valueStart + 1, at - 1)) return -1
      at = skipBlanks(bytes, at)
      if (bytes[at] === COMMA) at = skipBlanks(bytes, at + 1)
    }
  }

  #readComment(from: number): number {
    const { bytes, end } = this
    let at = from + 1
    const lineEnd = bytes.indexOf(LF, at)
    this.position = this.prefixEnd = lineEnd < 0 || lineEnd >= end ? end : lineEnd + 1
    if (bytes[at] !== SPACE && bytes[at] !== TAB) return entry.comment
    at = skipBlanks(bytes, at)
    const isHelp = matches(bytes, at, 'HELP')
    if (!isHelp && !matches(bytes, at, 'TYPE')) return entry.comment
    at += 4
    if (bytes[at] !== SPACE && bytes[at] !== TAB) return entry.comment
    at = this.familyName(skipBlanks(bytes, at), isHelp ? 'HELP' : 'TYPE')
    if (at < 0) return entry.problem
    // a quoted family name may contain line feeds
    const textEnd = bytes.indexOf(LF, at)
    this.position = this.prefixEnd = textEnd + 1
    this.textStart = Math.min(at + 1, textEnd)
    this.textEnd = textEnd
    return this.metadata(isHelp ? entry.help : entry.type, textTypes)
  }

  #isInt64(start: number, end: number): boolean {
    return end - start <= 64 && BigInt(latin1Text(this.bytes, start, end)) < 2n ** 63n
  }

  help(): string {
    // Only `\\` and `\n` are escapes here
    const text = decodeText(this.bytes, this.textStart, this.textEnd)
    return text.includes('\\') ? text.replace(/\\([\\n])/g, (_, c: string) => (c === 'n' ? '\n' : c)) : text
  }
}

function endsText(c: number): boolean {
  return c === LF || c === SPACE || c === TAB
}

function skipBlanks(bytes: Uint8Array, from: number): number {
  let at = from
  while (bytes[at] === SPACE || bytes[at] === TAB) at++
  return at
}
