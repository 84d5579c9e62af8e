// Reads expositions entry by entry and accepts exactly what Prometheus' scrape parser accepts: text 0.0.4 and 1.0.0
// (one grammar, with quoted names in both) and OpenMetrics 1.0.0 / 0.0.1. An entry is a line, or several lines if a
// quoted string contains line feeds.
//
//   http_requests_total{code="200"} 1027 1395066363000 # {trace="a"} 1 2
//   └── start          prefixEnd ──┘└── blank, value, time, exemplar: the tail
//
// Nothing is allocated per entry: positions are stored in fields. `readTail` reads only what follows a known prefix,
// which is all that a scrape needs for nearly every line, because it remembers the prefixes of the previous response.
// The two grammars are in text-lines.ts and openmetrics-lines.ts; this class has the current entry, and the tokens that
// both have.
// Source: prometheus model/textparse (promlex.l, openmetricslex.l and their parsers).
import { isUtf8 } from '../../src/core/base/byte-ranges.ts'
import type { PromhiveError } from '../../src/core/base/errors.ts'
import { growTo } from '../../src/core/base/grow-column.ts'
import { limits } from '../../src/core/base/limits.ts'
import type { MetricType } from '../../src/core/model/metadata.ts'
import { latin1Text, quotedPart, scrapeProblem, wholeBody, type TextPlace } from './line-text.ts'

export type Dialect = 'text' | 'openmetrics'

/** The kinds of entries that `next` returns. */
export const entry = { problem: -1, end: 0, series: 1, type: 2, help: 3, unit: 4, comment: 5, eof: 6 } as const

const LF = 10
const QUOTE = 34
const BACKSLASH = 92

/** The class of each byte, as bits: 1 can start a label name, 2 can start only a metric name (`:`), 4 is a digit. */
export const classes = buildClasses()
function buildClasses(): Uint8Array {
  const table = new Uint8Array(256)
  for (let c = 48; c <= 57; c++) table[c] = 4
  for (let c = 65; c <= 90; c++) table[c] = table[c + 32] = 1
  table[95] = 1
  table[58] = 2
  return table
}

/**
 * Returns the body with a line feed at its end, which LineReader needs; copies the body only if the line feed is
 * missing.
 */
export function terminated(body: Uint8Array): Uint8Array {
  if (body.length > 0 && body[body.length - 1] === LF) return body
  const copy = new Uint8Array(body.length + 1)
  copy.set(body)
  copy[body.length] = LF
  return copy
}

/**
 * Writes the positions of a label after those of the `index` labels before it. Returns the column, or a longer copy if
 * it was full. Readers keep one label more than the limit for a series, which is enough to reject the series but not
 * the other lines.
 */
function putLabel(
  column: Int32Array,
  index: number,
  nameStart: number,
  nameEnd: number,
  valueStart: number,
  valueEnd: number,
): Int32Array {
  const i = index * 4
  const labels = i < column.length ? column : growTo(column, i * 2)
  labels[i] = nameStart
  labels[i + 1] = nameEnd
  labels[i + 2] = valueStart
  labels[i + 3] = valueEnd
  return labels
}

export abstract class LineReader {
  abstract readonly dialect: Dialect
  #place = wholeBody
  bytes: Uint8Array = new Uint8Array(0)
  /** The end of what may be read. */
  end = 0
  /** Offset of the next entry. */
  position = 0

  // the current entry
  /** The offset of the entry's first byte that is not blank. */
  start = 0
  /** The end of the name and labels; for metadata and comments, the end of the entry. */
  prefixEnd = 0
  /** The metric name, or the family name of metadata, without quotes. */
  nameStart = 0
  nameEnd = 0
  /**
   * The number of labels; `labels[4i …]` are name start, name end, value start, value end of label i, without quotes.
   */
  labelCount = 0
  labels: Int32Array = new Int32Array(64)
  value = 0
  hasTime = false
  /** Milliseconds. */
  time = 0
  hasExemplar = false
  /** The number of the exemplar's labels. `exemplarLabels` has their offsets, like `labels`. */
  exemplarCount = 0
  exemplarLabels: Int32Array = new Int32Array(16)
  exemplarValue = 0
  exemplarHasTime = false
  exemplarTime = 0
  /** The text of HELP or UNIT. */
  textStart = 0
  textEnd = 0
  type: MetricType = 'unknown'

  problem = ''
  problemAt = 0
  /** Receives each parsed number, because returning a double would allocate it. */
  protected readonly number = new Float64Array(1)

  /**
   * @param bytes must end with a line feed, see `terminated`.
   * @param bodyBytes the length of the body without an added line feed.
   * @param place the lines and bytes before `bytes`, if they are a part of a body.
   */
  open(bytes: Uint8Array, bodyBytes: number, place: TextPlace = wholeBody): void {
    this.bytes = bytes
    this.#place = place
    // text format: the last line feed may be missing; OpenMetrics: only after # EOF
    this.end = this.dialect === 'text' ? bytes.length : bodyBytes
    this.position = 0
  }

  /** Reads the next entry and returns its kind. After a problem the reader must not read this body any further. */
  abstract next(): number

  /**
   * Reads what follows a prefix that ends at `position`: value, time and exemplar.
   * @returns false if this is invalid.
   */
  abstract readTail(position: number): boolean

  /** The text of the current HELP entry. */
  abstract help(): string

  /** The error that describes the problem and its position. */
  failure(): PromhiveError {
    return scrapeProblem(this.problem, this.bytes, this.start, this.problemAt, this.#place)
  }

  protected fail(problem: string, at: number): false {
    this.problem = problem
    this.problemAt = at
    return false
  }

  /** Checks the text of a TYPE or HELP entry, and sets `type` for the former. Returns `kind`, or `entry.problem`. */
  protected metadata(kind: number, types: Readonly<Record<string, MetricType>>): number {
    if (kind === entry.type) {
      const text = latin1Text(this.bytes, this.textStart, Math.min(this.textEnd, this.textStart + 64))
      if (!Object.hasOwn(types, text))
        return (
          this.fail(`invalid metric type ${this.excerpt(this.textStart, this.textEnd)}`, this.textStart),
          entry.problem
        )
      this.type = types[text]!
      return kind
    }
    return this.#checkUtf8(this.textStart, this.textEnd, 'help text') ? kind : entry.problem
  }

  /** @returns the offset after the name, −1 for a problem. */
  protected familyName(from: number, keyword: string): number {
    const { bytes } = this
    let at = from
    if (bytes[at] === QUOTE) {
      at = this.quotedEnd(at, 'multi-line')
      if (at < 0 || !this.#checkUtf8(from + 1, at - 1, 'text')) return -1
      this.nameStart = from + 1
      this.nameEnd = at - 1
      return at
    }
    const kind = classes[bytes[at]!]!
    if (kind !== 1 && kind !== 2) {
      this.fail(`expected metric name after ${keyword}`, at)
      return -1
    }
    while (classes[bytes[++at]!]! !== 0);
    this.nameStart = from
    this.nameEnd = at
    return at
  }

  /** @returns the offset after the closing quote, −1 for a problem. */
  protected quotedEnd(from: number, extent: 'multi-line' | 'single-line'): number {
    const { bytes, end } = this
    for (let at = from + 1; at < end; at++) {
      const c = bytes[at]!
      if (c === QUOTE) return at + 1
      if (c === BACKSLASH) {
        at++
        if (bytes[at] === LF) break
      } else if (c === LF && extent === 'single-line') break
    }
    this.fail('quoted text does not end', from)
    return -1
  }

  /** For a metric name within the braces. `nameStart` is −1 until the series has a name. */
  protected setName(start: number, end: number): boolean {
    if (this.nameStart >= 0) return this.fail('metric name already set', start)
    this.nameStart = start
    this.nameEnd = end
    return true
  }

  protected addLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): boolean {
    if (!this.#checkUtf8(valueStart, valueEnd, 'label value')) return false
    if (this.labelCount <= limits.labelsPerSeriesMax) {
      this.labels = putLabel(this.labels, this.labelCount++, nameStart, nameEnd, valueStart, valueEnd)
    }
    return true
  }

  protected addExemplarLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): boolean {
    if (!this.#checkUtf8(valueStart, valueEnd, 'label value')) return false
    if (this.exemplarCount <= limits.labelsPerSeriesMax) {
      this.exemplarLabels = putLabel(
        this.exemplarLabels,
        this.exemplarCount++,
        nameStart,
        nameEnd,
        valueStart,
        valueEnd,
      )
    }
    return true
  }

  #checkUtf8(start: number, end: number, what: string): boolean {
    return isUtf8(this.bytes, start, end) || this.fail(`${what} is not valid UTF-8`, start)
  }

  protected excerpt(start: number, end: number): string {
    return quotedPart(this.bytes, start, end)
  }
}

export function matches(bytes: Uint8Array, at: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (bytes[at + i] !== text.charCodeAt(i)) return false
  return true
}
