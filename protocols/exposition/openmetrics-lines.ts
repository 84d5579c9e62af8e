// The grammar of OpenMetrics 1.0.0 and 0.0.1: single spaces, times in seconds, exemplars, and `# EOF` at the end.
// The base class, LineReader, has the fields that describe the current entry. Its `fail…` methods record a problem,
// and return the value that signals it to the caller.
import type { MetricType } from '../../src/core/model/metadata.ts'
import { decodeEscaped, latin1Text } from './line-text.ts'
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

const NUL = 0
const LF = 10
const SPACE = 32
const QUOTE = 34
const HASH = 35
const COMMA = 44
const EQUAL = 61
const OPEN_BRACE = 123
const CLOSE_BRACE = 125

/** The length of ` # {`, with which an exemplar begins. */
const exemplarMarkLength = 4

export class OpenMetricsLines extends LineReader {
  readonly dialect = 'openmetrics'

  next(): number {
    this.start = this.position
    const { bytes, end } = this
    let offset = this.position
    if (offset >= end) return this.failEntry('data does not end with # EOF', offset)
    const byte = bytes[offset]!
    if (byte === HASH) return this.#readComment(offset)

    const firstClass = byteClasses[byte]!
    if (firstClass === byteClass.letter || firstClass === byteClass.colon) {
      this.nameStart = offset
      offset++
      while (byteClasses[bytes[offset]!] !== byteClass.other) offset++
      this.nameEnd = offset
      this.labelCount = 0
      if (bytes[offset] === OPEN_BRACE) {
        offset = this.#readLabels(offset + 1, 'series')
        if (offset === failed) return entry.problem
      }
    } else if (byte === OPEN_BRACE) {
      // The name must come within the braces
      this.nameStart = noName
      this.labelCount = 0
      offset = this.#readLabels(offset + 1, 'series')
      if (offset === failed) return entry.problem
      if (this.nameStart === noName) return this.failEntry('metric name not set', offset)
    } else {
      return this.failEntry('expected a valid start token', offset)
    }
    return this.readTail(offset) ? entry.series : entry.problem
  }

  readTail(from: number): boolean {
    this.prefixEnd = from
    const { bytes, end } = this
    this.hasTime = false
    this.hasExemplar = false

    if (bytes[from] !== SPACE) return this.fail('expected value after metric', from)
    let offset = this.#readNumber(from + 1, 'value after metric')
    if (offset === failed) return false
    this.value = this.parsedNumber[0]!

    // The value may be followed by a timestamp, an exemplar, or both
    const hasMore = bytes[offset] === SPACE
    const isExemplarNext =
      hasMore && bytes[offset + 1] === HASH && bytes[offset + 2] === SPACE && bytes[offset + 3] === OPEN_BRACE
    if (hasMore && !isExemplarNext) {
      offset = this.#readNumber(offset + 1, 'timestamp')
      if (offset === failed) return false
      const seconds = this.parsedNumber[0]!
      if (!Number.isFinite(seconds)) return this.fail(`invalid timestamp ${seconds}`, offset)
      this.hasTime = true
      this.time = Math.trunc(seconds * 1000)
    }

    if (bytes[offset] === SPACE) {
      const isExemplar = bytes[offset + 1] === HASH && bytes[offset + 2] === SPACE && bytes[offset + 3] === OPEN_BRACE
      if (!isExemplar) return this.fail('expected next entry after timestamp', offset)
      this.exemplarLabelCount = 0
      offset = this.#readLabels(offset + exemplarMarkLength, 'exemplar')
      if (offset === failed) return false
      if (bytes[offset] !== SPACE) return this.fail('expected value after exemplar labels', offset)
      offset = this.#readNumber(offset + 1, 'value after exemplar labels')
      if (offset === failed) return false
      this.exemplarValue = this.parsedNumber[0]!
      this.exemplarHasTime = bytes[offset] === SPACE
      if (this.exemplarHasTime) {
        offset = this.#readNumber(offset + 1, 'exemplar timestamp')
        if (offset === failed) return false
        const seconds = this.parsedNumber[0]!
        if (!Number.isFinite(seconds)) return this.fail(`invalid exemplar timestamp ${seconds}`, offset)
        this.exemplarTime = Math.trunc(seconds * 1000)
      }
      this.hasExemplar = true
    }

    if (bytes[offset] !== LF) return this.fail('expected end of line', offset)
    if (offset >= end) return this.fail('data does not end with # EOF', offset)
    this.position = offset + 1
    return true
  }

  /** Reads a number into `this.parsedNumber[0]`. Returns the offset after it, or `failed` for a problem. */
  #readNumber(from: number, what: string): number {
    const { bytes } = this
    let offset = readSimpleNumber(bytes, from, this.parsedNumber, 0)
    if (offset >= 0 && (bytes[offset] === LF || bytes[offset] === SPACE)) return offset

    // The fast reader has given up, as it does for `NaN` and `+Inf`. Find the end of the number, and parse it as text
    offset = from
    while (bytes[offset] !== SPACE && bytes[offset] !== LF && bytes[offset] !== NUL) offset++
    if (offset === from) return this.failOffset(`expected ${what}`, offset)
    const value = parseNumberBytes(bytes, from, offset)
    if (value === null) return this.failOffset(`cannot parse ${this.excerpt(from, offset)} as a number`, from)
    this.parsedNumber[0] = value
    return offset
  }

  /** Reads the labels that follow a `{`. Returns the offset after the `}`, or `failed` for a problem. */
  #readLabels(from: number, owner: 'exemplar' | 'series'): number {
    const isExemplar = owner === 'exemplar'
    const { bytes } = this
    let offset = from
    for (;;) {
      const byte = bytes[offset]!
      if (byte === CLOSE_BRACE) return offset + 1

      let nameStart = offset
      let nameEnd: number
      const isQuoted = byte === QUOTE
      if (isQuoted) {
        offset = this.skipQuoted(offset, isExemplar ? 'single-line' : 'multi-line')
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

      // A quoted text without a value is the metric's name
      const mayBeMetricName = isQuoted && !isExemplar
      if (mayBeMetricName && (bytes[offset] === COMMA || bytes[offset] === CLOSE_BRACE)) {
        if (!this.setName(nameStart, nameEnd)) return failed
        if (bytes[offset] === CLOSE_BRACE) return offset + 1
        offset++
        continue
      }

      if (bytes[offset] !== EQUAL) return this.failOffset('expected equal', offset)
      const valueStart = offset + 1
      if (bytes[valueStart] !== QUOTE) return this.failOffset('expected label value', valueStart)
      offset = this.skipQuoted(valueStart, 'single-line')
      if (offset === failed) return failed
      const isAdded = isExemplar
        ? this.addExemplarLabel(nameStart, nameEnd, valueStart + 1, offset - 1)
        : this.addLabel(nameStart, nameEnd, valueStart + 1, offset - 1)
      if (!isAdded) return failed

      if (bytes[offset] === COMMA) offset++
      else if (bytes[offset] !== CLOSE_BRACE) return this.failOffset('expected comma or brace close', offset)
    }
  }

  #readComment(from: number): number {
    const { bytes, end } = this
    let offset = from + '# '.length
    if (bytes[from + 1] !== SPACE) return this.failEntry('expected a valid start token', from)
    if (hasTextAt(bytes, offset, 'EOF')) {
      offset += 'EOF'.length
      if (offset < end && bytes[offset] === LF) offset++
      if (offset < end) return this.failEntry('unexpected data after # EOF', offset)
      this.prefixEnd = offset
      this.position = offset
      return entry.eof
    }

    const keyword = keywordAt(bytes, offset)
    if (keyword === null) return this.failEntry('expected HELP, TYPE, UNIT or EOF after #', offset)
    offset = this.readFamilyName(offset + keyword.length + 1, keyword)
    if (offset === failed) return entry.problem
    const lineEnd = bytes.indexOf(LF, offset)
    if (bytes[offset] !== SPACE || lineEnd < 0 || lineEnd >= end)
      return this.failEntry(`expected text in ${keyword}`, offset)
    this.textStart = offset + 1
    this.textEnd = lineEnd
    this.prefixEnd = lineEnd + 1
    this.position = lineEnd + 1
    if (keyword !== 'UNIT') return this.checkMetadata(keyword === 'HELP' ? entry.help : entry.type, openMetricsTypes)

    const unit = latin1Text(bytes, this.textStart, this.textEnd)
    const family = latin1Text(bytes, this.nameStart, this.nameEnd)
    if (unit !== '' && !family.endsWith(`_${unit}`))
      return this.failEntry(`unit "${unit}" not a suffix of metric "${family}"`, this.textStart)
    return entry.unit
  }

  help(): string {
    return decodeEscaped(this.bytes, this.textStart, this.textEnd)
  }
}

/** The keyword of metadata at this offset, if a space follows it. */
function keywordAt(bytes: Uint8Array, offset: number): 'HELP' | 'TYPE' | 'UNIT' | null {
  if (hasTextAt(bytes, offset, 'HELP ')) return 'HELP'
  if (hasTextAt(bytes, offset, 'TYPE ')) return 'TYPE'
  if (hasTextAt(bytes, offset, 'UNIT ')) return 'UNIT'
  return null
}
