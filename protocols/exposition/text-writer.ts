// Writes the text format and OpenMetrics, row by row, into one buffer. A row is a series, or all series of one
// histogram or summary. Times of 0 (`timeMs`, `createdMs`) mean that there is none.
import { ByteWriter, utf8Bytes } from '../../src/core/base/bytes.ts'
import { formatFloatG } from '../../src/core/model/number-text.ts'
import type {
  FamilyHead,
  FamilyWriter,
  HistogramRow,
  RowDetails,
  RowExemplar,
  RowLabels,
  SummaryRow,
} from './family-writer.ts'
import { printBoundLabel } from './numbers.ts'

export type TextWriterOptions = Readonly<{
  openMetrics: boolean
  /** OpenMetrics only: writes a `_created` series for each counter, histogram and summary. */
  createdSeries: boolean
  /** The size of the exposition, if it is known. */
  bytesExpected: number
}>

const openBrace = 0x7b
const closeBrace = 0x7d
const space = 0x20
const newline = 0x0a
const digitZero = 0x30
const asciiMax = 0x7f
/** Integers below this have at most 15 digits, and are written digit by digit. */
const plainIntegerLimit = 1e15

/** The encoded metric names with which the lines of a family begin. */
type Names = Readonly<{
  value: Uint8Array
  bucket: Uint8Array
  sum: Uint8Array
  count: Uint8Array
  created: Uint8Array
}>

export class TextWriter implements FamilyWriter {
  readonly #out: ByteWriter
  readonly #openMetrics: boolean
  readonly #createdSeries: boolean
  #head: FamilyHead | null = null
  /** Null until the first row of the current family. */
  #names: Names | null = null
  /** The last bounds or quantiles that were written, and their encoded labels. */
  #bounds: ArrayLike<number> | null = null
  #boundLabels: readonly Uint8Array[] = []

  constructor(options: TextWriterOptions) {
    this.#out = new ByteWriter(Math.max(4_096, options.bytesExpected))
    this.#openMetrics = options.openMetrics
    this.#createdSeries = options.openMetrics && options.createdSeries
  }

  family(head: FamilyHead): void {
    this.#head = head
    this.#names = null
    this.#bounds = null
  }

  number(labels: RowLabels, row: number, value: number, details: RowDetails): void {
    const names = this.#beginRow()
    this.#putSeries(names.value, labels, row, null)
    putNumber(this.#out, value)
    this.#endLine(details.timeMs, details.exemplar)
    if (this.#createdSeries && details.createdMs !== 0 && this.#head!.kind === 'counter')
      this.#putCreated(labels, row, details.createdMs)
  }

  histogram(labels: RowLabels, row: number, histogram: HistogramRow): void {
    const names = this.#beginRow()
    const { bounds, counts, at: countsStart, sum, count, exemplars, createdMs, timeMs } = histogram
    const boundLabels = this.#encodeBoundLabels(bounds, 'le')
    let cumulativeCount = 0
    for (let i = 0; i < bounds.length; i++) {
      cumulativeCount += counts[countsStart + i]!
      this.#putSeries(names.bucket, labels, row, boundLabels[i]!)
      putNumber(this.#out, cumulativeCount)
      this.#endLine(timeMs, exemplars?.[i] ?? null)
    }
    this.#putSeries(names.bucket, labels, row, infiniteBound)
    putNumber(this.#out, count)
    this.#endLine(timeMs, exemplars?.[bounds.length] ?? null)
    this.#putSumAndCount(names, labels, row, sum, count, createdMs, timeMs)
  }

  summary(labels: RowLabels, row: number, summary: SummaryRow): void {
    const names = this.#beginRow()
    const { quantiles, values, sum, count, createdMs, timeMs } = summary
    const quantileLabels = this.#encodeBoundLabels(quantiles, 'quantile')
    for (let i = 0; i < quantiles.length; i++) {
      this.#putSeries(names.value, labels, row, quantileLabels[i]!)
      putNumber(this.#out, values[i]!)
      this.#endLine(timeMs, null)
    }
    this.#putSumAndCount(names, labels, row, sum, count, createdMs, timeMs)
  }

  finish(): Uint8Array {
    if (this.#openMetrics) putText(this.#out, '# EOF\n')
    return this.#out.written()
  }

  #putSumAndCount(
    names: Names,
    labels: RowLabels,
    row: number,
    sum: number,
    count: number,
    createdMs: number,
    timeMs: number,
  ): void {
    this.#putSeries(names.sum, labels, row, null)
    putNumber(this.#out, sum)
    this.#endLine(timeMs, null)
    this.#putSeries(names.count, labels, row, null)
    putNumber(this.#out, count)
    this.#endLine(timeMs, null)
    if (this.#createdSeries && createdMs !== 0) this.#putCreated(labels, row, createdMs)
  }

  #putCreated(labels: RowLabels, row: number, createdMs: number): void {
    this.#putSeries(this.#names!.created, labels, row, null)
    putNumber(this.#out, createdMs / 1000)
    this.#out.u8(newline)
  }

  /** Returns the names of the current family. For its first row, also writes its HELP, TYPE and UNIT lines. */
  #beginRow(): Names {
    if (this.#names !== null) return this.#names
    const { name, help, kind, unit } = this.#head!
    const family = this.#openMetrics ? openMetricsName(name, kind) : name
    const type = this.#openMetrics ? openMetricsType(kind) : (textKinds[kind] ?? kind)
    putText(this.#out, `# HELP ${family} ${escapeHelp(help, this.#openMetrics)}\n# TYPE ${family} ${type}\n`)
    if (unit !== '' && this.#openMetrics) putText(this.#out, `# UNIT ${family} ${unit}\n`)

    const valueName = this.#openMetrics && kind === 'counter' ? `${family}_total` : name
    const hasGaugeSuffixes = this.#openMetrics && kind === 'gaugehistogram'
    this.#names = {
      value: utf8Bytes(valueName),
      bucket: utf8Bytes(`${name}_bucket`),
      sum: utf8Bytes(hasGaugeSuffixes ? `${name}_gsum` : `${name}_sum`),
      count: utf8Bytes(hasGaugeSuffixes ? `${name}_gcount` : `${name}_count`),
      created: utf8Bytes(`${family}_created`),
    }
    return this.#names
  }

  /** The encoded label for each bound, such as `,le="0.5"`. Cached, because rows mostly share their bounds. */
  #encodeBoundLabels(bounds: ArrayLike<number>, name: 'le' | 'quantile'): readonly Uint8Array[] {
    if (bounds !== this.#bounds) {
      const print = this.#openMetrics ? printBoundLabel : formatFloatG
      this.#boundLabels = Array.from(bounds, (bound) => utf8Bytes(`,${name}="${print(bound)}"`))
      this.#bounds = bounds
    }
    return this.#boundLabels
  }

  /** Writes a line up to its value: the name, the labels and a space. `boundLabel` is a text such as `,le="1"`. */
  #putSeries(name: Uint8Array, labels: RowLabels, row: number, boundLabel: Uint8Array | null): void {
    const out = this.#out
    putBytes(out, name, 0, name.length)
    const start = out.length
    labels.putText(out, row)
    if (boundLabel !== null) putBytes(out, boundLabel, 0, boundLabel.length)
    out.reserve(32) // the brace, the space and a number
    if (out.length > start) {
      out.bytes[start] = openBrace // each label begins with a comma, and the brace replaces the first one
      out.bytes[out.length++] = closeBrace
    }
    out.bytes[out.length++] = space
  }

  #endLine(timeMs: number, exemplar: RowExemplar | null): void {
    if (timeMs !== 0) putText(this.#out, this.#openMetrics ? ` ${timeMs / 1000}` : ` ${timeMs}`)
    if (exemplar !== null && this.#openMetrics) this.#putExemplar(exemplar)
    this.#out.u8(newline)
  }

  #putExemplar({ labels, value, timeMs }: RowExemplar): void {
    const pairs: string[] = []
    for (let i = 0; i < labels.length; i += 2) pairs.push(`${labels[i]!}="${escapeValue(labels[i + 1]!)}"`)
    const time = timeMs === 0 ? '' : ` ${timeMs / 1000}`
    putText(this.#out, ` # {${pairs.join()}} ${formatFloatG(value)}${time}`)
  }
}

const infiniteBound = utf8Bytes(',le="+Inf"')

/** The text format's types for kinds that it doesn't have. */
const textKinds: Readonly<Partial<Record<FamilyHead['kind'], string>>> = {
  info: 'gauge',
  stateset: 'gauge',
  gaugehistogram: 'histogram',
}

const openMetricsType = (kind: FamilyHead['kind']): string => (kind === 'untyped' ? 'unknown' : kind)

/** The family's name in OpenMetrics, which is without the suffix that its samples must have. */
export function openMetricsName(name: string, kind: FamilyHead['kind']): string {
  if (kind !== 'counter' && kind !== 'info') return name
  const suffix = kind === 'counter' ? '_total' : '_info'
  return name.endsWith(suffix) ? name.slice(0, -suffix.length) : name
}

export function escapeValue(text: string): string {
  return /[\\"\n]/.test(text) ? text.replace(/[\\"\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`)) : text
}

export function escapeHelp(text: string, openMetrics: boolean): string {
  if (openMetrics) return escapeValue(text)
  return /[\\\n]/.test(text) ? text.replace(/[\\\n]/g, (c) => (c === '\n' ? '\\n' : '\\\\')) : text
}

/** Copies a few bytes. For short ranges, a loop is faster than creating the view that `set` needs. */
export function putBytes(out: ByteWriter, from: Uint8Array, start: number, end: number): void {
  out.reserve(end - start)
  const bytes = out.bytes
  let offset = out.length
  for (let i = start; i < end; i++) bytes[offset++] = from[i]!
  out.length = offset
}

/** Copies ASCII byte by byte. At the first other character, it starts again with the UTF-8 encoder. */
export function putText(out: ByteWriter, text: string): void {
  out.reserve(text.length)
  const start = out.length
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code > asciiMax) {
      out.length = start
      out.raw(utf8Bytes(text))
      return
    }
    out.bytes[out.length++] = code
  }
}

/** Writes integers digit by digit and other numbers in Go's format. */
export function putNumber(out: ByteWriter, value: number): void {
  const isPlainInteger = value >= 0 && value < plainIntegerLimit && Math.floor(value) === value
  if (!isPlainInteger || Object.is(value, -0)) return putText(out, formatFloatG(value))

  out.reserve(16)
  const bytes = out.bytes
  let remaining = value
  let digits = 1
  for (let limit = 10; value >= limit; limit *= 10) digits++
  let offset = out.length + digits
  out.length = offset

  // The digits are written from the last one. Below 2^31, the faster arithmetic of 32-bit integers takes over.
  while (remaining >= 2 ** 31) {
    const quotient = Math.floor(remaining / 10)
    bytes[--offset] = digitZero + (remaining - quotient * 10)
    remaining = quotient
  }
  let remainingInt32 = remaining | 0
  do {
    const quotient = (remainingInt32 / 10) | 0
    bytes[--offset] = digitZero + remainingInt32 - quotient * 10
    remainingInt32 = quotient
  } while (remainingInt32 > 0)
}
