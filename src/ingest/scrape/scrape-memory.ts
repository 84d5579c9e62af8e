// Keeps scrapes within their share of the memory budget. A response is watched while it arrives, and is aborted as soon
// as it clearly exceeds the job's `sample_limit`, or would take more memory to parse than is available. Responses that
// are small, or about as large as one that the target has delivered before, are not watched. So a flood of series from
// other targets does not affect them.
import { readLabels } from '../../../protocols/exposition/entries.ts'
import { lineReaderFor } from '../../../protocols/exposition/dialects.ts'
import { entry } from '../../../protocols/exposition/line-reader.ts'
import { memoryBudget, type MemoryBudget } from '../../core/base/memory/memory-budget.ts'
import type { Labels } from '../../core/model/labels.ts'
import { sourceOf, sourceText } from '../../core/model/series-limits.ts'
import type { BodyBuffer } from '../../core/ports/body-buffer.ts'

export const sampleLimitError = 'sample limit exceeded'

/** Responses up to this size are never watched. */
const unwatchedBytes = 1 << 20
/** A response is not watched either if it is at most this many times as large as one that was stored before. */
const growthAllowance = 1.25
/** Repeated series and start times have lines, but are no samples. So more lines than `sample_limit` are tolerated. */
const linesPerSampleMax = 2
/** The memory for reading a response: for each of its bytes and lines, and for each series that KeyedScrape opens. */
const costBytes = { byte: 2.5, line: 100, keyedSeries: 500 } as const
/** The memory that a target and the appender keep for a refused series. */
const refusedSeriesBytes = 60
/** The number of lines that are examined to name the source of too many series in the error message. */
const examinedLines = 32
/** The number of leading bytes that tell text from protobuf. */
const sniffedBytes = 1024
/** For `readLabels`: adds no `__type__` and `__unit__` labels. */
const noUnit = null
const tab = 9
const lineFeed = 10
const carriageReturn = 13
const space = 32
/** `#` */
const commentStart = 35

export class ScrapeMemory {
  readonly #budget: MemoryBudget
  readonly #headBytes: () => number
  readonly #freeBytes: () => number
  /** Size of all responses that are being watched. */
  watchedBytes = 0
  /** Number of refused series that all targets remember. */
  refusedSeries = 0

  /**
   * @param headBytes returns the memory that series take now.
   * @param freeBytes measures how far the process is below its limit.
   */
  constructor(budget = memoryBudget(Infinity), headBytes = (): number => 0, freeBytes = (): number => 0) {
    this.#freeBytes = freeBytes
    this.#budget = budget
    this.#headBytes = headBytes
  }

  /**
   * The memory limit for large responses. They may borrow half of the head's unused memory, since their series may need
   * the other half. After a restart, however, a target's usual size is unknown, and its own series may already fill the
   * head. So as long as the process has memory to spare, a response may take as much as it could with an empty head.
   */
  get bytesMax(): number {
    const { scrapeBytes, headBytes, queryBytes } = this.#budget
    if (headBytes === Infinity) return Infinity

    const limitWhileHeadUses = (usedBytes: number): number => {
      const borrowedBytes = Math.max(scrapeBytes, (headBytes - usedBytes) / 2)
      return scrapeBytes + borrowedBytes
    }
    // The memory that the process has free without the watched responses, less a reserve for queries.
    const spareBytes = this.#freeBytes() + this.watchedBytes - queryBytes / 2
    const usualLimit = limitWhileHeadUses(this.#headBytes())
    const emptyHeadLimit = limitWhileHeadUses(0)
    return Math.max(usualLimit, Math.min(emptyHeadLimit, spareBytes))
  }

  /** The maximum size of the buffers that are kept for reuse by later responses. */
  get spareBytesMax(): number {
    return this.#budget.scrapeBytes / 4
  }

  /** Whether the series that a limit has refused take so much memory that targets should forget them. */
  get remembersTooMany(): boolean {
    return this.refusedSeries * refusedSeriesBytes > this.#budget.scrapeBytes / 4
  }
}

export type WatchOptions = Readonly<{
  /** The size of the target's last watched response whose series were all stored; 0 if there was none. */
  provenBytes: number
  /** The job's `sample_limit`; 0 if there is none, or if lines may be dropped or merged before it applies. */
  sampleLimit: number
}>

/** Watches one response. */
export class BodyWatch {
  readonly #memory: ScrapeMemory
  readonly #body: BodyBuffer
  readonly #options: WatchOptions
  /** This response's share of `ScrapeMemory.watchedBytes`; 0 while it is not watched. */
  #watchedBytes = 0
  /** The offset up to which lines have been counted. */
  #countedUntil = 0
  #lineStart = 0
  /** Lines with samples so far. They are only counted once the response is watched. */
  lines = 0
  /** Why the response was aborted; '' if it was not. */
  error = ''

  constructor(memory: ScrapeMemory, body: BodyBuffer, options: WatchOptions) {
    this.#memory = memory
    this.#body = body
    this.#options = options
  }

  get isWatched(): boolean {
    return this.#watchedBytes > 0
  }

  /**
   * The number of series that KeyedScrape may read. That is the reader for protobuf and other special cases, which
   * needs more memory for a series.
   */
  get keyedSeriesMax(): number {
    return this.isWatched ? (this.#memory.bytesMax - this.#watchedBytes) / costBytes.keyedSeries : Infinity
  }

  /**
   * Whether to read on.
   * @param bytes the size so far, which is that of the compressed body until decompression begins.
   */
  readonly accepts = (bytes: number): boolean => {
    const { provenBytes, sampleLimit } = this.#options
    if (bytes <= Math.max(unwatchedBytes, provenBytes * growthAllowance)) return true

    const memory = this.#memory
    memory.watchedBytes += bytes - this.#watchedBytes
    this.#watchedBytes = bytes
    this.#countLines()

    const parsingBytes = bytes * costBytes.byte + this.lines * costBytes.line
    // Large responses are parsed one after the other, so the others only take their own size.
    const otherResponsesBytes = memory.watchedBytes - bytes
    if (sampleLimit > 0 && this.lines > sampleLimit * linesPerSampleMax) this.error = sampleLimitError
    else if (parsingBytes + otherResponsesBytes > memory.bytesMax) this.error = this.#memoryError()
    return this.error === ''
  }

  #countLines(): void {
    const bytes = this.#body.view()
    if (!isText(bytes)) return
    // The buffer begins again after a redirect
    if (bytes.length < this.#countedUntil) {
      this.#countedUntil = 0
      this.#lineStart = 0
      this.lines = 0
    }

    // Byte by byte, because a call of `indexOf` for each line would take many seconds on a response of very short lines
    let lineStart = this.#lineStart
    let lines = 0
    for (let offset = this.#countedUntil; offset < bytes.length; offset++) {
      if (bytes[offset] !== lineFeed) continue
      if (offset > lineStart && bytes[lineStart] !== commentStart) lines++
      lineStart = offset + 1
    }
    this.lines += lines
    this.#lineStart = lineStart
    this.#countedUntil = bytes.length
  }

  #memoryError(): string {
    const source = this.lines === 0 ? null : sourceOf(sampleSeriesLabels(this.#body.view()))
    const sizeText = `${Math.round(this.#watchedBytes / 2 ** 20)} MiB`
    const seriesText = this.lines === 0 ? '' : ` with ${this.lines.toLocaleString('en-US')} series`
    const causeText = source === null ? '' : `; ${sourceText(source)}`
    return `the response is too large for the memory limit: stopped after ${sizeText}${seriesText}${causeText}`
  }

  end(): void {
    this.#memory.watchedBytes -= this.#watchedBytes
    this.#watchedBytes = 0
  }
}

/** Tells the text formats from protobuf, which has control characters within its first metric family. */
function isText(bytes: Uint8Array): boolean {
  const isTextByte = (byte: number): boolean =>
    byte >= space || byte === tab || byte === lineFeed || byte === carriageReturn
  return bytes.subarray(0, sniffedBytes).every(isTextByte)
}

/** The labels of lines that are spread evenly over a text. */
function sampleSeriesLabels(bytes: Uint8Array): Labels[] {
  const reader = lineReaderFor('text')
  const sample: Labels[] = []
  for (let i = 0; i < examinedLines; i++) {
    // Takes the first complete line after this offset. The line is empty if there is none.
    const offset = Math.floor((bytes.length * i) / examinedLines)
    const lineStart = bytes.indexOf(lineFeed, offset) + 1
    const lineEnd = lineStart === 0 ? 0 : bytes.indexOf(lineFeed, lineStart) + 1
    const line = bytes.slice(lineStart, lineEnd)
    reader.open(line, line.length)
    if (reader.next() === entry.series) sample.push(readLabels(reader, 'unknown', noUnit))
  }
  return sample
}
