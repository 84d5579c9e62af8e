// The hot path of scraping: compares a text response with the layout of the previous one.
//
//   line k = entry k?  ──yes──▶ the handle is known, only the number is read               (#aligned: nothing allocated, nothing hashed)
//          └──no──▶ read the line in full, look a few entries ahead, then in an index of    (#changed: from the first difference to the end,
//                   all prefixes; unknown series get their labels and a handle               and a new layout is made)
//
// Nothing outside changes until the whole response has proved valid.
// A failed scrape releases the series that it opened, and leaves the layout as it was.
import { PromhiveError } from '../base/errors.ts'
import type { Steps } from '../base/steps.ts'
import type { Appender, SeriesHandle } from '../model/appender.ts'
import { hashRange } from '../model/label-bytes.ts'
import type { MetricType } from '../model/metadata.ts'
import { readExemplar, readLabels } from '../../protocols/exposition/entries.ts'
import { entry, terminated, type Dialect, type LineReader } from '../../protocols/exposition/line-reader.ts'
import { readSimpleNumber } from '../../protocols/exposition/numbers.ts'
import type { ExpositionFormat } from '../../protocols/exposition/formats.ts'
import type { BatchBuilder } from './batch.ts'
import { LayoutScratch, type ScrapeBuffers } from './buffers.ts'
import { labelsIdentity, lineIdentity, storedIdentity } from './identity.ts'
import { emptyLayout, flag, prefixEquals, type FlatLayout, type Layout } from './layout.ts'
import { measureMetadata, metadataLines, readMetadata, typeOf } from './layout-metadata.ts'
import type { SampleLabels } from './sample-labels.ts'
import {
  aheadMsMax,
  countedBeyondLimit,
  exemplarFits,
  noMetadata,
  type FamilyMetadata,
  type MetadataSize,
  type ScrapeCounts,
  type SeriesCache,
} from './series-cache.ts'
import { hasHash, mergeHashes } from './sorted-hashes.ts'

export type LayoutRules = Readonly<{
  honorTimestamps: boolean
  trackTimestampsStaleness: boolean
  sampleLimit: number
  exemplars: boolean
}>

const noBytes = new Uint8Array(0)
const noHashes: Uint32Array = new Uint32Array(0)
const noView = new DataView(noBytes.buffer)

const SPACE = 32
/** How a step of `#aligned` ended: the whole body has the lines of the last one, lines are left to compare, or a line differs. */
const aligned = { whole: 0, more: 1, changed: 2 } as const
/** Lines in one step: while they are the same as before, and while each may be new. A step takes a millisecond or two. */
const alignedLines = 1 << 15
const changedLines = 256
/** Bytes of an ordinary line, to estimate how many lines are left in a body. */
const lineBytes = 100
/** Entries of a layout that are copied or looked through in one step. */
const copiedEntries = 1 << 13
/** What buffers point to between scrapes, so that no target keeps memory that it does not use. */
const noScratch = new LayoutScratch()

/** Entries looked at ahead of the expected one before the index of all is made. */
const lookAhead = 16
const plainSample = flag.sample | flag.tracked

export class LayoutScrape implements SeriesCache {
  /**
   * The format of the body at hand. A target may change it from scrape to scrape,
   * because prefixes of lines are the same in all text formats.
   */
  #dialect: Dialect = 'text'
  /** The format that the layout was made from. */
  #layoutDialect: Dialect = 'text'
  readonly #labels: SampleLabels
  readonly #appender: Appender
  readonly #rules: LayoutRules
  #scratch = noScratch
  #layout: Layout = emptyLayout
  /** False after a failed scrape, when all series have their staleness marker already. */
  #live = false
  #metadataSize: MetadataSize = noMetadata
  /** Metadata from failed scrapes. Like Prometheus, reports the metadata that was read before the error, although no sample is stored. */
  #failedMetadata: Uint8Array = noBytes

  // state of one ingest
  #bytes: Uint8Array = noBytes
  #view: DataView = noView
  #end = 0
  #scraped = 0
  #kept = 0
  #added = 0
  #taken = 0
  #duplicates = 0
  #outOfBounds = 0
  #latestMs = 0
  #opened: SeriesHandle[] = []
  /** The position of `#aligned`: entry, end of its suffix, current line and previous line. */
  readonly #at = { entry: 0, suffix: 0, line: 0, lineBefore: 0 }
  /** Sorted hashes of series that failed scrapes have counted as added, so that the next scrape does not count them again. */
  #counted = noHashes

  constructor(labels: SampleLabels, appender: Appender, rules: LayoutRules) {
    this.#labels = labels
    this.#appender = appender
    this.#rules = rules
  }

  /** `format` must not be protobuf. */
  *ingest(body: Uint8Array, format: ExpositionFormat, { batch, scratch }: ScrapeBuffers, nowMs: number, counts: ScrapeCounts): Steps {
    this.#scratch = scratch
    this.#dialect = format === 'openmetrics' ? 'openmetrics' : 'text'
    this.#bytes = terminated(body)
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength)
    this.#end = this.#dialect === 'text' ? this.#bytes.length : body.length
    this.#scraped = this.#kept = this.#added = this.#taken = this.#duplicates = this.#outOfBounds = 0
    this.#latestMs = nowMs + aheadMsMax
    this.#opened = []
    const at = this.#at
    at.entry = at.suffix = at.line = at.lineBefore = 0
    scratch.readers[this.#dialect].open(this.#bytes, body.length)
    let good = false
    let isChanged = false
    try {
      let state = this.#dialect === this.#layoutDialect ? this.#aligned(batch) : aligned.changed
      while (state === aligned.more) {
        yield
        state = this.#aligned(batch)
      }
      isChanged = state === aligned.changed
      if (isChanged) yield* this.#changed(batch, at.entry, at.line)
      else this.#checkSampleLimit()
      good = true
      this.#live = true
      this.#layoutDialect = this.#dialect
      this.#counted = noHashes
      this.#failedMetadata = noBytes
    } catch (thrown) {
      if (isChanged) {
        this.#failedMetadata = metadataLines(scratch.after)
        if (this.#layout.count === 0) this.#layoutDialect = this.#dialect
      }
      if (this.#added > 0) this.#counted = mergeHashes(this.#counted, scratch.fresh.hashes())
      throw thrown
    } finally {
      // Also if the target is removed between two steps
      if (!good) {
        batch.truncate()
        for (const handle of this.#opened) this.#appender.release(handle)
        // The old layout stays, and still owns the series that were about to end
        this.#vanished = []
      }
      counts.scraped = this.#scraped
      counts.kept = this.#kept
      counts.added = this.#added
      counts.duplicates = this.#duplicates
      counts.outOfBounds = this.#outOfBounds
      this.#bytes = noBytes
      this.#view = noView
      scratch.readers[this.#dialect].open(noBytes, 0)
      this.#opened = []
      this.#scratch = noScratch
    }
  }

  markStale(batch: BatchBuilder): void {
    if (!this.#live) return
    this.#live = false
    this.#layout.forEachSeries((handle, tracked) => {
      if (tracked) batch.pushStale(handle)
    })
  }

  forgetRefused(): void {
    const appender = this.#appender
    const before = this.#layout
    this.#layout = before.without((handle) => appender.isRefused(handle))
    before.forEachSeries((handle) => appender.isRefused(handle) && appender.release(handle))
  }

  release(): void {
    this.#layout.forEachSeries((handle) => this.#appender.release(handle))
    this.#layout = emptyLayout
    this.#metadataSize = noMetadata
    this.#failedMetadata = noBytes
    this.#live = false
  }

  get bytes(): number {
    return this.#layout.bytes
  }

  metadata(): readonly FamilyMetadata[] {
    const families = readMetadata(this.#layout, this.#failedMetadata, this.#layoutDialect)
    return this.#labels.names?.apply(families) ?? families
  }

  metadataSize(): MetadataSize {
    return this.#metadataSize
  }

  /** Reads lines that are where they were in the last body, from `#at` on, up to the first one that differs or for one step. */
  #aligned(batch: BatchBuilder): number {
    const layout = this.#layout
    const { count, shared, ends, suffixes, handles: known, flags } = layout
    const bytes = this.#bytes
    const view = this.#view
    const end = this.#end
    const { honorTimestamps, trackTimestampsStaleness } = this.#rules
    const reader = this.#scratch.readers[this.#dialect]
    const number = this.#scratch.number
    const at = this.#at
    const stop = Math.min(count, at.entry + alignedLines)
    batch.reserve(count - at.entry + 16)
    const suffixView = new DataView(suffixes.buffer, suffixes.byteOffset, suffixes.byteLength)
    let { handles, values } = batch
    let scraped = 0
    let dropped = 0
    let quick = batch.times === null // false once a sample has its own time, because the batch then has another column
    let n = batch.length
    let position = at.line
    let before = at.lineBefore
    let from = at.suffix
    let k = at.entry
    let ended = false
    for (; k < stop; k++) {
      const to = ends[k]!
      const take = shared[k]!
      const prefixEnd = position + take + (to - from)
      const f = flags[k]!
      if (prefixEnd > end || !same(view, before, view, position, take) || !same(suffixView, from, view, position + take, to - from)) break
      if (f === plainSample) {
        const numberEnd = bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, values, n) : -1
        if (numberEnd >= 0 && bytes[numberEnd] === 10 && quick) {
          handles[n++] = known[k]!
          scraped++
          before = position
          position = numberEnd + 1
          from = to
          continue
        }
      } else if (f === flag.text || f === (flag.text | flag.type)) {
        before = position
        position = prefixEnd
        from = to
        continue
      } else if (f === flag.dropped) {
        const numberEnd = bytes[prefixEnd] === SPACE ? readSimpleNumber(bytes, prefixEnd + 1, number, 0) : -1
        if (numberEnd >= 0 && bytes[numberEnd] === 10) {
          scraped++
          dropped++
          before = position
          position = numberEnd + 1
          from = to
          continue
        }
      }
      if ((f & flag.eof) !== 0) {
        if (prefixEnd !== end) break
        position = prefixEnd
        ended = true
        k++
        break
      }
      // Unusual numbers, times, exemplars and repeated series are read by the slower code
      reader.start = position
      if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
      if ((f & flag.sample) !== 0) {
        const own = honorTimestamps && reader.hasTime
        if (((f & flag.tracked) !== 0) !== (!own || trackTimestampsStaleness)) break
        batch.length = n
        if (own || (f & flag.duplicate) === 0) this.#push(batch, known[k]!, reader, own)
        else this.#duplicates++
        n = batch.length
        handles = batch.handles
        values = batch.values
        quick = batch.times === null
      } else dropped++
      scraped++
      before = position
      position = reader.position
      from = to
    }
    batch.length = n
    this.#scraped += scraped
    this.#kept += scraped - dropped
    this.#taken = n + this.#outOfBounds
    at.entry = k
    at.line = position
    at.lineBefore = before
    at.suffix = from
    if (k === stop && stop < count && !ended) return aligned.more
    return k === count && (ended || (this.#dialect === 'text' && position >= end && count > 0)) ? aligned.whole : aligned.changed
  }

  /** Makes a new layout from this entry of the old one and this position of the body on. */
  *#changed(batch: BatchBuilder, first: number, start: number): Steps {
    const scratch = this.#scratch
    const at = this.#at
    const { before, after } = scratch
    const old = this.#layout
    yield* before.expand(old)
    after.clear()
    // Makes room for all entries that may follow, because growing a list of a million entries takes longer than a step
    const rest = this.#end - start
    const newLines = Math.max(0, Math.ceil(rest / lineBytes) - (old.count - first))
    if (newLines > copiedEntries) {
      after.reserve(old.count + newLines, before.starts[first]! + rest)
      batch.reserve(old.count - first + newLines)
    }
    scratch.fresh.reset(newLines)
    let indexed = false
    if (scratch.seen.length < old.count) scratch.seen = new Uint8Array(Math.max(old.count, scratch.seen.length * 2))
    const { seen } = scratch
    seen.fill(1, 0, first)
    seen.fill(0, first, old.count)
    const bytes = this.#bytes
    const view = this.#view
    const reader = scratch.readers[this.#dialect]
    const { honorTimestamps, trackTimestampsStaleness } = this.#rules
    /** Identities of series that are new, or that were written in another way before. */
    const written = new Set<number>()
    const { areChecked } = this.#labels
    let typeScanned = 0
    let type: MetricType = 'unknown'
    let runStart = 0
    let k = first
    let position = start
    let left = changedLines
    for (;;) {
      if (--left === 0) {
        left = changedLines
        yield
      }
      if (k < old.count) {
        at.entry = k
        at.line = position
        const more = this.#sideBySide(batch, before, old.count)
        k = at.entry
        position = at.line
        if (more) {
          left = 1
          continue
        }
      }
      after.pushRun(before, runStart, k)
      reader.position = position
      const kind = reader.next()
      if (kind === entry.problem) throw reader.failure()
      if (kind === entry.end) break
      const from = reader.start
      const to = reader.prefixEnd
      position = reader.position
      if (kind === entry.eof) {
        after.push(view, from, to, 0, flag.text | flag.eof)
        break
      }
      if (kind !== entry.series) {
        const flags = flag.text | (kind === entry.type ? flag.type : 0)
        after.push(view, from, to, 0, flags)
        const next = this.#findAhead(before, k, view, from, to, flag.text)
        if (next >= 0) k = next + 1
        runStart = k
        continue
      }
      this.#scraped++
      const own = honorTimestamps && reader.hasTime
      const trackedFlag = !own || trackTimestampsStaleness ? flag.tracked : 0
      let m = this.#findAhead(before, k, view, from, to, flag.sample | flag.dropped)
      let hash = -1
      if (m < 0 && old.count > 0) {
        if (!indexed) {
          yield* this.#indexAll(before)
          indexed = true
        }
        hash = hashRange(view, from, to, scratch.hashSeed) >>> 0
        m = scratch.known.find(before, hash, view, from, to)
      }
      if (m >= 0) {
        const f = before.flags[m]!
        if ((f & flag.dropped) !== 0) {
          after.push(view, from, to, 0, flag.dropped)
          seen[m] = 1
          k = m + 1
        } else {
          this.#kept++
          const handle = before.handles[m]!
          if (seen[m] === 1) this.#again(batch, handle, view, from, to, reader, own, trackedFlag)
          else {
            seen[m] = 1
            this.#take(batch, handle, reader, own)
            after.push(view, from, to, handle, flag.sample | trackedFlag)
            // From now on the series has its own timestamps, so the samples with scrape times end here
            if ((f & flag.tracked) !== 0 && trackedFlag === 0 && this.#live) batch.pushStale(handle)
            k = m + 1
          }
        }
        runStart = k
        continue
      }
      runStart = k
      if (hash < 0) hash = hashRange(view, from, to, scratch.hashSeed) >>> 0
      const twin = scratch.fresh.find(after, hash, view, from, to)
      if (twin >= 0) {
        if ((after.flags[twin]! & flag.dropped) !== 0) after.push(view, from, to, 0, flag.dropped)
        else {
          this.#kept++
          this.#again(batch, after.handles[twin]!, view, from, to, reader, own, trackedFlag)
        }
        continue
      }
      for (; typeScanned < after.count; typeScanned++) {
        if ((after.flags[typeScanned]! & flag.type) !== 0) type = typeOf(after, typeScanned)
      }
      const direct = this.#labels.bytesOf(reader, view, type)
      const labels = direct === null ? this.#labels.of(readLabels(reader, type, null)) : null
      scratch.fresh.add(hash, after.count)
      if (direct === null && labels === null) {
        after.push(view, from, to, 0, flag.dropped)
        continue
      }
      this.#kept++
      if (this.#rules.sampleLimit > 0 && this.#taken >= this.#rules.sampleLimit) {
        // The scrape has failed already: the remaining lines are only counted, and open no series
        if (++this.#taken > this.#rules.sampleLimit + countedBeyondLimit) this.#checkSampleLimit()
        after.push(view, from, to, 0, flag.sample | trackedFlag)
        continue
      }
      const handle = direct === null ? this.#appender.open(labels!) : this.#appender.openBytes(direct)
      this.#opened.push(handle)
      if (old.count > 0 && trackedFlag !== 0) {
        written.add(areChecked && labels !== null ? labelsIdentity(labels) : lineIdentity(bytes, from, to, scratch.hashSeed))
      }
      if (this.#counted.length === 0 || !hasHash(this.#counted, hash)) this.#added++
      this.#take(batch, handle, reader, own)
      after.push(view, from, to, handle, flag.sample | trackedFlag)
    }
    this.#checkSampleLimit()
    for (let m = 0; m < old.count; m++) {
      if (m % alignedLines === alignedLines - 1) yield
      const f = before.flags[m]!
      if (seen[m] === 1 || (f & (flag.sample | flag.duplicate)) !== flag.sample) continue
      const handle = before.handles[m]!
      let isWritten = false
      if (written.size > 0) {
        const { bytes: lines, starts } = before
        const [from, to] = [starts[m]!, starts[m + 1]!]
        if (areChecked && --left <= 0) {
          left = changedLines
          yield
        }
        isWritten = written.has(
          areChecked ? storedIdentity(lines, from, to, this.#dialect, this.#labels) : lineIdentity(lines, from, to, scratch.hashSeed),
        )
      }
      if (this.#live && (f & flag.tracked) !== 0 && !isWritten) batch.pushStale(handle)
      this.#vanished.push(handle)
    }
    const metadataSize = yield* measureMetadata(after, this.#dialect)
    this.#layout = yield* after.compress()
    this.#metadataSize = metadataSize
  }

  /**
   * Handles lines behind a change that are again the same as before. They are only counted, and copied together at the end of the run.
   * Continues at `#at`.
   * @returns true if the step ends before the run does.
   */
  #sideBySide(batch: BatchBuilder, before: FlatLayout, count: number): boolean {
    const { seen, readers } = this.#scratch
    const { honorTimestamps, trackTimestampsStaleness } = this.#rules
    const { flags, starts, handles } = before
    const at = this.#at
    const bytes = this.#bytes
    const end = this.#end
    const reader = readers[this.#dialect]
    const stop = Math.min(count, at.entry + copiedEntries)
    // Comments are read again in another format, because `# EOF` is an ordinary one in the text format
    const readAgain = flag.duplicate | (this.#dialect === this.#layoutDialect ? flag.eof : flag.text)
    let k = at.entry
    let position = at.line
    for (; k < stop; k++) {
      const f = flags[k]!
      const prefixEnd = position + starts[k + 1]! - starts[k]!
      if ((f & readAgain) !== 0 || seen[k] === 1 || prefixEnd > end) break
      if (!prefixEquals(before, k, this.#view, position, prefixEnd)) break
      if ((f & flag.text) !== 0) position = prefixEnd
      else {
        reader.start = position
        if (!endsPrefix(bytes, prefixEnd) || !reader.readTail(prefixEnd)) break
        const own = honorTimestamps && reader.hasTime
        const tracked = !own || trackTimestampsStaleness
        if ((f & flag.dropped) === 0 && ((f & flag.tracked) !== 0) !== tracked) break
        this.#scraped++
        if ((f & flag.sample) !== 0) {
          this.#kept++
          this.#take(batch, handles[k]!, reader, own)
        }
        position = reader.position
      }
      seen[k] = 1
    }
    at.entry = k
    at.line = position
    return k === stop && stop < count
  }

  /** Releases the handles of series that ended with this scrape. Their staleness markers are in the batch. */
  #vanished: SeriesHandle[] = []
  releaseVanished(): void {
    for (const handle of this.#vanished) this.#appender.release(handle)
    this.#vanished = []
  }

  #take(batch: BatchBuilder, handle: SeriesHandle, reader: LineReader, own: boolean): void {
    this.#taken++
    this.#push(batch, handle, reader, own)
  }

  #push(batch: BatchBuilder, handle: SeriesHandle, reader: LineReader, own: boolean): void {
    if (own && reader.time > this.#latestMs) {
      this.#outOfBounds++
      return
    }
    if (own) batch.pushAt(handle, reader.value, reader.time)
    else batch.push(handle, reader.value)
    if (!reader.hasExemplar || !this.#rules.exemplars) return
    const { labels, value, timeMs } = readExemplar(reader)
    if (!exemplarFits(labels)) return
    const at = own ? reader.time : batch.timeMs
    batch.exemplars.push({ handle, labels, value, timeMs: timeMs ?? at, hasTime: timeMs !== null })
  }

  /** Handles a series that comes twice in one body. The second line is a sample of its own only if it has a timestamp. */
  #again(
    batch: BatchBuilder,
    handle: SeriesHandle,
    view: DataView,
    from: number,
    to: number,
    reader: LineReader,
    own: boolean,
    flags: number,
  ): void {
    if (own) this.#take(batch, handle, reader, own)
    else this.#duplicates++
    this.#scratch.after.push(view, from, to, handle, flag.sample | flag.duplicate | flags)
  }

  #checkSampleLimit(): void {
    const { sampleLimit } = this.#rules
    if (sampleLimit > 0 && this.#taken > sampleLimit)
      throw new PromhiveError('SCRAPE', 'sample limit exceeded', { limit: sampleLimit, samples: this.#taken })
  }

  /** Looks for an entry with this prefix among the next ones that have not been found in this body yet. */
  #findAhead(before: FlatLayout, k: number, view: DataView, from: number, to: number, wanted: number): number {
    const { seen } = this.#scratch
    const end = Math.min(before.count, k + lookAhead)
    for (let m = k; m < end; m++) {
      const f = before.flags[m]!
      if ((f & wanted) !== 0 && (f & flag.duplicate) === 0 && seen[m] === 0 && prefixEquals(before, m, view, from, to)) return m
    }
    return -1
  }

  *#indexAll(before: FlatLayout): Steps {
    const { known, hashSeed } = this.#scratch
    known.reset(before.count)
    for (let k = 0; k < before.count; k++) {
      if (k % copiedEntries === copiedEntries - 1) yield
      const f = before.flags[k]!
      if ((f & (flag.text | flag.duplicate)) === 0)
        known.add(hashRange(before.view, before.starts[k]!, before.starts[k + 1]!, hashSeed) >>> 0, k)
    }
  }
}

/** Whether a whole series ends here, and not only the beginning of a longer name: a space follows, or the last character is a brace. */
function endsPrefix(bytes: Uint8Array, at: number): boolean {
  return bytes[at] === SPACE || bytes[at] === 9 || bytes[at - 1] === 125
}

/** Whether x[a, a + length) equals y[b, b + length). Compares eight bytes at a time, then four. */
function same(x: DataView, a: number, y: DataView, b: number, length: number): boolean {
  let i = 0
  for (const last = length - 8; i <= last; i += 8) {
    // Optimized code compares these as machine words, without making a BigInt
    if (x.getBigInt64(a + i, true) !== y.getBigInt64(b + i, true)) return false
  }
  if (i <= length - 4) {
    if (x.getInt32(a + i, true) !== y.getInt32(b + i, true)) return false
    i += 4
  }
  for (; i < length; i++) if (x.getUint8(a + i) !== y.getUint8(b + i)) return false
  return true
}
