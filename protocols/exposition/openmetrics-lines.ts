// The grammar of OpenMetrics 1.0.0 and 0.0.1: single spaces, times in seconds, exemplars, and `# EOF` at the end.
// LineReader has the fields that describe the current entry. `fail` records a problem and returns false, so
// `return (this.fail(…), entry.problem)` records one and returns that kind. `classes` has for each byte: 1 a letter or
// `_`, 2 a colon, 4 a digit, 0 no part of a name.
import type { MetricType } from '../../src/core/model/metadata.ts'
import { decodeEscaped, latin1Text } from './line-text.ts'
import { parseNumberBytes, readSimpleNumber } from './numbers.ts'
import { classes, entry, LineReader, matches } from './line-reader.ts'

const openMetricsTypes: Readonly<Record<string, MetricType>> = {
  counter: 'counter',
  gauge: 'gauge',
  histogram: 'histogram',
  gaugehistogram: 'gaugehistogram',
  summary: 'summary',
  info: 'info',
  stateset: 'stateset',
  unknown: 'unknown',
}

const LF = 10
const SPACE = 32
const QUOTE = 34
const HASH = 35
const COMMA = 44
const EQUAL = 61
const OPEN = 123
const CLOSE = 125

export class OpenMetricsLines extends LineReader {
  readonly dialect = 'openmetrics'

  next(): number {
    this.start = this.position
    const { bytes, end } = this
    let at = this.position
    if (at >= end) return (this.fail('data does not end with # EOF', at), entry.problem)
    const c = bytes[at]!
    if (c === HASH) return this.#readComment(at)
    const kind = classes[c]!
    if (kind === 1 || kind === 2) {
      this.nameStart = at
      while (classes[bytes[++at]!]! !== 0);
      this.nameEnd = at
      this.labelCount = 0
      if (bytes[at] === OPEN) {
        at = this.#readLabels(at + 1, 'series')
        if (at < 0) return entry.problem
      }
    } else if (c === OPEN) {
      // The name must come within the braces
      this.nameStart = -1
      this.labelCount = 0
      at = this.#readLabels(at + 1, 'series')
      if (at < 0) return entry.problem
      if (this.nameStart < 0) return (this.fail('metric name not set', at), entry.problem)
    } else {
      return (this.fail('expected a valid start token', at), entry.problem)
    }
    return this.readTail(at) ? entry.series : entry.problem
  }

  readTail(from: number): boolean {
    this.prefixEnd = from
    const { bytes, end } = this
    this.hasTime = false
    this.hasExemplar = false
    if (bytes[from] !== SPACE) return this.fail('expected value after metric', from)
    let at = this.#readNumber(from + 1, 'value after metric')
    if (at < 0) return false
    this.value = this.number[0]!
    if (bytes[at] === SPACE && !(bytes[at + 1] === HASH && bytes[at + 2] === SPACE && bytes[at + 3] === OPEN)) {
      at = this.#readNumber(at + 1, 'timestamp')
      if (at < 0) return false
      const seconds = this.number[0]!
      if (!Number.isFinite(seconds)) return this.fail(`invalid timestamp ${seconds}`, at)
      this.hasTime = true
      this.time = Math.trunc(seconds * 1000)
    }
    if (bytes[at] === SPACE) {
      if (bytes[at + 1] !== HASH || bytes[at + 2] !== SPACE || bytes[at + 3] !== OPEN) {
        return this.fail('expected next entry after timestamp', at)
      }
      this.exemplarCount = 0
      at = this.#readLabels(at + 4, 'exemplar')
      if (at < 0) return false
      if (bytes[at] !== SPACE) return this.fail('expected value after exemplar labels', at)
      at = this.#readNumber(at + 1, 'value after exemplar labels')
      if (at < 0) return false
      this.exemplarValue = this.number[0]!
      this.exemplarHasTime = bytes[at] === SPACE
      if (this.exemplarHasTime) {
        at = this.#readNumber(at + 1, 'exemplar timestamp')
        if (at < 0) return false
        const seconds = this.number[0]!
        if (!Number.isFinite(seconds)) return this.fail(`invalid exemplar timestamp ${seconds}`, at)
        this.exemplarTime = Math.trunc(seconds * 1000)
      }
      this.hasExemplar = true
    }
    if (bytes[at] !== LF) return this.fail('expected end of line', at)
    if (at >= end) return this.fail('data does not end with # EOF', at)
    this.position = at + 1
    return true
  }

  /** Reads a number into `this.number[0]`. Returns the offset after it, or −1 for a problem. */
  #readNumber(from: number, what: string): number {
    const { bytes } = this
    let at = readSimpleNumber(bytes, from, this.number, 0)
    if (at >= 0 && (bytes[at] === LF || bytes[at] === SPACE)) return at
    at = from
    for (let c = bytes[at]!; c !== SPACE && c !== LF && c !== 0; c = bytes[++at]!);
    if (at === from) {
      this.fail(`expected ${what}`, at)
      return -1
    }
    const value = parseNumberBytes(bytes, from, at)
    if (value === null) {
      this.fail(`cannot parse ${this.excerpt(from, at)} as a number`, from)
      return -1
    }
    this.number[0] = value
    return at
  }

  /** Reads the labels that follow a `{`. Returns the offset after the `}`, or −1 for a problem. */
  #readLabels(from: number, owner: 'exemplar' | 'series'): number {
    const exemplar = owner === 'exemplar'
    const { bytes } = this
    let at = from
    for (;;) {
      const c = bytes[at]!
      if (c === CLOSE) return at + 1
      let nameStart = at
      let nameEnd: number
      const quoted = c === QUOTE
      if (quoted) {
        at = this.quotedEnd(at, exemplar ? 'single-line' : 'multi-line')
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
      // A quoted text without a value is the metric's name
      if (quoted && !exemplar && (bytes[at] === COMMA || bytes[at] === CLOSE)) {
        if (!this.setName(nameStart, nameEnd)) return -1
        if (bytes[at] === CLOSE) return at + 1
        at++
        continue
      }
      if (bytes[at] !== EQUAL) {
        this.fail('expected equal', at)
        return -1
      }
      const valueStart = at + 1
      at =
        bytes[valueStart] === QUOTE
          ? this.quotedEnd(valueStart, 'single-line')
          : (this.fail('expected label value', valueStart), -1)
      if (at < 0) return -1
      if (
        exemplar
          ? !this.addExemplarLabel(nameStart, nameEnd, valueStart + 1, at - 1)
          : !this.addLabel(nameStart, nameEnd, valueStart + 1, at - 1)
      )
        return -1
      if (bytes[at] === COMMA) at++
      else if (bytes[at] !== CLOSE) {
        this.fail('expected comma or brace close', at)
        return -1
      }
    }
  }

  #readComment(from: number): number {
    const { bytes, end } = this
    let at = from + 2
    if (bytes[from + 1] !== SPACE) return (this.fail('expected a valid start token', from), entry.problem)
    if (matches(bytes, at, 'EOF')) {
      at += 3
      if (at < end && bytes[at] === LF) at++
      if (at < end) return (this.fail('unexpected data after # EOF', at), entry.problem)
      this.position = this.prefixEnd = at
      return entry.eof
    }
    const keyword = matches(bytes, at, 'HELP ')
      ? 'HELP'
      : matches(bytes, at, 'TYPE ')
        ? 'TYPE'
        : matches(bytes, at, 'UNIT ')
          ? 'UNIT'
          : ''
    if (keyword === '') return (this.fail('expected HELP, TYPE, UNIT or EOF after #', at), entry.problem)
    at = this.familyName(at + 5, keyword)
    if (at < 0) return entry.problem
    const lineEnd = bytes.indexOf(LF, at)
    if (bytes[at] !== SPACE || lineEnd < 0 || lineEnd >= end)
      return (this.fail(`expected text in ${keyword}`, at), entry.problem)
    this.textStart = at + 1
    this.textEnd = lineEnd
    this.position = this.prefixEnd = lineEnd + 1
    if (keyword !== 'UNIT') return this.metadata(keyword === 'HELP' ? entry.help : entry.type, openMetricsTypes)
    const unit = latin1Text(bytes, this.textStart, this.textEnd)
    const family = latin1Text(bytes, this.nameStart, this.nameEnd)
    if (unit !== '' && !family.endsWith(`_${unit}`)) {
      return (this.fail(`unit "${unit}" not a suffix of metric "${family}"`, this.textStart), entry.problem)
    }
    return entry.unit
  }

  help(): string {
    return decodeEscaped(this.bytes, this.textStart, this.textEnd)
  }
}
