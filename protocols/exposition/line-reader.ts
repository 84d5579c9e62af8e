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

/** What a method returns instead of an offset when it has recorded a problem. */
export const failed = -1
/** The value of `nameStart` while a series has no metric name yet. */
export const noName = -1

/** The roles of bytes in names. `letter` includes `_`. Each role is a bit, and `other` cannot be part of a name. */
export const byteClass = { other: 0, letter: 1, colon: 2, digit: 4 } as const
/** The classes that may continue a label name. Only metric names may have colons. */
export const labelNameClasses = byteClass.letter | byteClass.digit
/** The class of each byte. */
export const byteClasses = Uint8Array.from({ length: 256 }, (_, byte) => classify(String.fromCharCode(byte)))

function classify(char: string): number {
  if (/[a-zA-Z_]/.test(char)) return byteClass.letter
  if (/[0-9]/.test(char)) return byteClass.digit
  return char === ':' ? byteClass.colon : byteClass.other
}

/** A longer text after `# TYPE name` is no type, so no more of it is decoded. */
const typeBytesMax = 64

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
 * Writes the four offsets of a label after those of the `index` labels before it. Returns the column, or a longer copy
 * if it was full.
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
  /** The lines and bytes of the body that precede `bytes`, for the positions in errors. */
  #place = wholeBody
  bytes: Uint8Array = new Uint8Array(0)
  /** The end of what may be read. */
  end = 0
  /** Offset of the next entry. */
  position = 0

  // The current entry. Its texts are offsets into `bytes`.
  /** The offset of the entry's first byte that is not blank. */
  start = 0
  /** The end of the name and labels; for metadata and comments, the end of the entry. */
  prefixEnd = 0
  /** The metric name, or the family name of metadata, without quotes. */
  nameStart = 0
  nameEnd = 0
  labelCount = 0
  /** Four offsets for each label: the start and end of its name, and of its value. Quotes are not included. */
  labels: Int32Array = new Int32Array(64)
  value = 0
  hasTime = false
  /** The sample's timestamp in milliseconds. */
  time = 0
  hasExemplar = false
  /** The number of the exemplar's labels. `exemplarLabels` has their offsets, like `labels`. */
  exemplarLabelCount = 0
  exemplarLabels: Int32Array = new Int32Array(16)
  exemplarValue = 0
  exemplarHasTime = false
  exemplarTime = 0
  /** The text of HELP or UNIT. */
  textStart = 0
  textEnd = 0
  type: MetricType = 'unknown'

  /** What is wrong and where, once a method has reported a problem. */
  problem = ''
  problemOffset = 0
  /** Receives each parsed number, because returning a double would allocate it. */
  protected readonly parsedNumber = new Float64Array(1)

  /**
   * @param bytes must end with a line feed, see `terminated`.
   * @param bodyBytes the length of the body without an added line feed.
   * @param place the lines and bytes before `bytes`, if they are a part of a body.
   */
  open(bytes: Uint8Array, bodyBytes: number, place: TextPlace = wholeBody): void {
    this.bytes = bytes
    this.#place = place
    // The text format may lack its last line feed, so an added one counts. OpenMetrics may lack it only after `# EOF`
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
    return scrapeProblem(this.problem, this.bytes, this.start, this.problemOffset, this.#place)
  }

  /** Records a problem, in a method that returns whether it has succeeded. */
  protected fail(problem: string, offset: number): false {
    this.problem = problem
    this.problemOffset = offset
    return false
  }

  /** Like `fail`, in a method that returns the kind of an entry. */
  protected failEntry(problem: string, offset: number): number {
    this.fail(problem, offset)
    return entry.problem
  }

  /** Like `fail`, in a method that returns an offset. */
  protected failOffset(problem: string, offset: number): number {
    this.fail(problem, offset)
    return failed
  }

  /** Checks the text of a TYPE or HELP entry, and sets `type` for the former. Returns `kind`, or `entry.problem`. */
  protected checkMetadata(kind: number, types: Readonly<Record<string, MetricType>>): number {
    if (kind === entry.type) {
      const text = latin1Text(this.bytes, this.textStart, Math.min(this.textEnd, this.textStart + typeBytesMax))
      if (!Object.hasOwn(types, text))
        return this.failEntry(`invalid metric type ${this.excerpt(this.textStart, this.textEnd)}`, this.textStart)
      this.type = types[text]!
      return kind
    }
    return this.#checkUtf8(this.textStart, this.textEnd, 'help text') ? kind : entry.problem
  }

  /** @returns the offset after the name, `failed` for a problem. */
  protected readFamilyName(from: number, keyword: string): number {
    const { bytes } = this
    let offset = from
    if (bytes[offset] === QUOTE) {
      offset = this.skipQuoted(offset, 'multi-line')
      if (offset === failed || !this.#checkUtf8(from + 1, offset - 1, 'text')) return failed
      this.nameStart = from + 1
      this.nameEnd = offset - 1
      return offset
    }
    const firstClass = byteClasses[bytes[offset]!]!
    if (firstClass !== byteClass.letter && firstClass !== byteClass.colon)
      return this.failOffset(`expected metric name after ${keyword}`, offset)
    offset++
    while (byteClasses[bytes[offset]!] !== byteClass.other) offset++
    this.nameStart = from
    this.nameEnd = offset
    return offset
  }

  /** @returns the offset after the closing quote, `failed` for a problem. */
  protected skipQuoted(from: number, extent: 'multi-line' | 'single-line'): number {
    const { bytes, end } = this
    for (let offset = from + 1; offset < end; offset++) {
      const byte = bytes[offset]!
      if (byte === QUOTE) return offset + 1
      if (byte === BACKSLASH) {
        offset++
        if (bytes[offset] === LF) break
      } else if (byte === LF && extent === 'single-line') break
    }
    return this.failOffset('quoted text does not end', from)
  }

  /** Records a metric name that stands within the braces. */
  protected setName(start: number, end: number): boolean {
    if (this.nameStart !== noName) return this.fail('metric name already set', start)
    this.nameStart = start
    this.nameEnd = end
    return true
  }

  protected addLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): boolean {
    if (!this.#checkUtf8(valueStart, valueEnd, 'label value')) return false
    // One label more than the limit is kept. That is enough to reject this series, without failing the other lines
    if (this.labelCount <= limits.labelsPerSeriesMax) {
      this.labels = putLabel(this.labels, this.labelCount++, nameStart, nameEnd, valueStart, valueEnd)
    }
    return true
  }

  protected addExemplarLabel(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): boolean {
    if (!this.#checkUtf8(valueStart, valueEnd, 'label value')) return false
    if (this.exemplarLabelCount <= limits.labelsPerSeriesMax) {
      this.exemplarLabels = putLabel(
        this.exemplarLabels,
        this.exemplarLabelCount++,
        nameStart,
        nameEnd,
        valueStart,
        valueEnd,
      )
    }
    return true
  }

  #checkUtf8(start: number, end: number, subject: string): boolean {
    return isUtf8(this.bytes, start, end) || this.fail(`${subject} is not valid UTF-8`, start)
  }

  protected excerpt(start: number, end: number): string {
    return quotedPart(this.bytes, start, end)
  }
}

export function hasTextAt(bytes: Uint8Array, offset: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (bytes[offset + i] !== text.charCodeAt(i)) return false
  return true
}
