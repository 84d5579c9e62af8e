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
/** The memory for reading a response: for each of its bytes and lines, and for each series that KeyedScrape opens. */
const cost = { byte: 2.5, line: 100, keyedSeries: 500 } as const
/** The memory that a target and the appender keep for a refused series. */
const refusedSeriesBytes = 60
/** The number of lines that are examined to name the source of too many series in the error message. */
const sampleLength = 32
const lineFeed = 10
/** `#`, which begins a comment. */
const hash = 35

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
    // The limit while the head uses `usedBytes`: the share of scrapes, plus what they may borrow, which is at least
    // that share again.
    const besides = (usedBytes: number): number => scrapeBytes + Math.max(scrapeBytes, (headBytes - usedBytes) / 2)
    const spareBytes = this.#freeBytes() + this.watchedBytes - queryBytes / 2
    return Math.max(besides(this.#headBytes()), Math.min(besides(0), spareBytes))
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
  #heldBytes = 0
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
    return this.#heldBytes > 0
  }

  /**
   * The number of series that KeyedScrape may read. That is the reader for protobuf and other special cases, which
   * needs more memory for a series.
   */
  get keyedSeriesMax(): number {
    return this.isWatched ? (this.#memory.bytesMax - this.#heldBytes) / cost.keyedSeries : Infinity
  }

  /**
   * Whether to read on.
   * @param bytes the size so far, which is that of the compressed body until decompression begins.
   */
  readonly accepts = (bytes: number): boolean => {
    const { provenBytes, sampleLimit } = this.#options
    if (bytes <= Math.max(unwatchedBytes, provenBytes * 1.25)) return true
    const memory = this.#memory
    memory.watchedBytes += bytes - this.#heldBytes
    this.#heldBytes = bytes
    this.#countLines()
    // Twice the limit, because repeated series and start times have lines, but are no samples
    if (sampleLimit > 0 && this.lines > sampleLimit * 2) this.error = sampleLimitError
    // Large responses are parsed one after the other, so the others only take their own size
    else if (bytes * cost.byte + this.lines * cost.line + memory.watchedBytes - bytes > memory.bytesMax)
      this.error = this.#memoryError()
    return this.error === ''
  }

  #countLines(): void {
    const bytes = this.#body.view()
    if (!isText(bytes)) return
    // The buffer begins again after a redirect
    if (bytes.length < this.#countedUntil) this.#countedUntil = this.#lineStart = this.lines = 0
    // Byte by byte, because a call of `indexOf` for each line would take many seconds on a response of very short lines
    let lineStart = this.#lineStart
    let lines = 0
    for (let at = this.#countedUntil; at < bytes.length; at++) {
      if (bytes[at] !== lineFeed) continue
      if (at > lineStart && bytes[lineStart] !== hash) lines++
      lineStart = at + 1
    }
    this.lines += lines
    this.#lineStart = lineStart
    this.#countedUntil = bytes.length
  }

  #memoryError(): string {
    const source = this.lines === 0 ? null : sourceOf(sampleOfSeries(this.#body.view()))
    const read = `${Math.round(this.#heldBytes / 2 ** 20)} MiB${this.lines === 0 ? '' : ` with ${this.lines.toLocaleString('en-US')} series`}`
    return `the response is too large for the memory limit: stopped after ${read}${source === null ? '' : `; ${sourceText(source)}`}`
  }

  end(): void {
    this.#memory.watchedBytes -= this.#heldBytes
    this.#heldBytes = 0
  }
}

/** Tells the text formats from protobuf, which has control characters within its first metric family. */
function isText(bytes: Uint8Array): boolean {
  return bytes.subarray(0, 1024).every((byte) => byte >= 32 || byte === 9 || byte === lineFeed || byte === 13)
}

/** The labels of lines that are spread evenly over a text. */
function sampleOfSeries(bytes: Uint8Array): Labels[] {
  const reader = lineReaderFor('text')
  const sample: Labels[] = []
  for (let i = 0; i < sampleLength; i++) {
    const from = bytes.indexOf(lineFeed, Math.floor((bytes.length * i) / sampleLength)) + 1
    const line = bytes.slice(from, from === 0 ? 0 : bytes.indexOf(lineFeed, from) + 1)
    reader.open(line, line.length)
    if (reader.next() === entry.series) sample.push(readLabels(reader, 'unknown', null))
  }
  return sample
}
