// The state of comparing one response with the layout of the previous one (layout.ts): the position in both, and the
// counts. It also adds samples to the batch.
// A layout has an entry for each line, with the line's prefix: its text up to the value. Of each prefix it stores only
// the suffix that differs from the line before.
import { PromhiveError } from '../../core/base/errors.ts'
import { exemplarFits, type SeriesHandle } from '../../core/model/appender.ts'
import { readExemplar } from '../../../protocols/exposition/entries.ts'
import { terminated, type Dialect, type LineReader } from '../../../protocols/exposition/line-reader.ts'
import type { BatchBuilder } from './batch.ts'
import type { LayoutScratch } from './buffers.ts'
import { aheadMsMax } from './series-cache.ts'

export type LayoutRules = Readonly<{
  honorTimestamps: boolean
  trackTimestampsStaleness: boolean
  sampleLimit: number
  exemplars: boolean
}>

export const SPACE = 32
const TAB = 9
const CLOSING_BRACE = 125

export class LayoutScan {
  readonly dialect: Dialect
  readonly rules: LayoutRules
  readonly scratch: LayoutScratch
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly end: number
  /**
   * The current position. In the layout: the next entry, and the offset of its suffix. In the response: the offsets of
   * the current line and of the line before it.
   */
  readonly cursor = { entry: 0, suffixStart: 0, lineStart: 0, previousLineStart: 0 }
  /** The handles of new series, and of those that have ended. */
  readonly opened: SeriesHandle[] = []
  readonly vanished: SeriesHandle[] = []
  /** The entry of the new layout that follows the last opened series. Later new lines are beyond the sample limit. */
  openedEnd = 0
  /** Lines with samples. */
  scraped = 0
  /** Lines with samples that metric relabelling has not dropped. */
  kept = 0
  /** New series. */
  added = 0
  /** Samples that count for the sample limit. */
  samplesForLimit = 0
  /** Lines that repeat a series without a timestamp of their own. */
  duplicates = 0
  /** Samples that are too far in the future, which is after `#latestMs`. */
  outOfBounds = 0
  readonly #latestMs: number

  constructor(body: Uint8Array, dialect: Dialect, rules: LayoutRules, scratch: LayoutScratch, nowMs: number) {
    this.dialect = dialect
    this.rules = rules
    this.scratch = scratch
    // `terminated` adds a missing last line feed. Only the text format reads that as part of the response.
    this.bytes = terminated(body)
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.byteLength)
    this.end = dialect === 'text' ? this.bytes.length : body.length
    this.#latestMs = nowMs + aheadMsMax
  }

  /** Records a newly opened series, whose line becomes the next entry of the new layout. */
  noteOpened(handle: SeriesHandle): void {
    this.opened.push(handle)
    this.openedEnd = this.scratch.newLayout.count + 1
  }

  /**
   * Whether the line's series needs a staleness marker when it ends. A sample that is too far in the future is dropped,
   * and so does not keep its series alive.
   */
  isTracked(reader: LineReader, hasOwnTime: boolean): boolean {
    return !hasOwnTime || (this.rules.trackTimestampsStaleness && reader.time <= this.#latestMs)
  }

  /** Like `push`, and counts the sample for the sample limit. */
  countAndPush(batch: BatchBuilder, handle: SeriesHandle, reader: LineReader, hasOwnTime: boolean): void {
    this.samplesForLimit++
    this.push(batch, handle, reader, hasOwnTime)
  }

  /** Adds the sample and the exemplar that the reader has just read. */
  push(batch: BatchBuilder, handle: SeriesHandle, reader: LineReader, hasOwnTime: boolean): void {
    if (hasOwnTime && reader.time > this.#latestMs) {
      this.outOfBounds++
      return
    }
    if (hasOwnTime) batch.pushAt(handle, reader.value, reader.time)
    else batch.push(handle, reader.value)

    if (!reader.hasExemplar || !this.rules.exemplars) return
    const { labels, value, timeMs } = readExemplar(reader)
    if (!exemplarFits(labels)) return
    const sampleTimeMs = hasOwnTime ? reader.time : batch.timeMs
    batch.exemplars.push({ handle, labels, value, timeMs: timeMs ?? sampleTimeMs, hasTime: timeMs !== null })
  }

  checkSampleLimit(): void {
    const { sampleLimit } = this.rules
    if (sampleLimit > 0 && this.samplesForLimit > sampleLimit)
      throw new PromhiveError('SCRAPE', 'sample limit exceeded', { limit: sampleLimit, samples: this.samplesForLimit })
  }
}

/**
 * Whether the name and labels of a line end at this offset, so that a match is not just the beginning of a longer name.
 * That is the case if white space follows, or if the last character is a closing brace.
 */
export function endsPrefix(bytes: Uint8Array, offset: number): boolean {
  return bytes[offset] === SPACE || bytes[offset] === TAB || bytes[offset - 1] === CLOSING_BRACE
}
