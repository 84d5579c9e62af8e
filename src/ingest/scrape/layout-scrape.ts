// Reads a text response by comparing it with the layout of the previous one. A layout has an entry for each line of a
// response: its text up to the value, and the handle of its series.
//
//   line k = entry k?  ──yes──▶ the handle is known, only the number is read   (layout-aligned.ts)
//          └──no──▶ the rest is read in full, and a new layout is made         (layout-changes.ts)
//
// Nothing outside changes until the whole response has proved valid.
// A failed scrape releases the series that it opened, and leaves the layout as it was.
import type { Steps } from '../../core/base/steps.ts'
import type { Appender, SeriesHandle } from '../../core/model/appender.ts'
import type { Dialect } from '../../../protocols/exposition/line-reader.ts'
import type { ExpositionFormat } from '../../../protocols/exposition/formats.ts'
import type { BatchBuilder } from './batch.ts'
import type { ScrapeBuffers } from './buffers.ts'
import { emptyLayout, type Layout } from './layout.ts'
import { aligned, readAligned } from './layout-aligned.ts'
import { readChanged } from './layout-changes.ts'
import { LayoutScan, type LayoutRules } from './layout-scan.ts'
import { measureMetadata, metadataDigest, metadataLines, readMetadata, type MetadataLines } from './layout-metadata.ts'
import type { SampleLabels } from './sample-labels.ts'
import {
  noMetadata,
  type FamilyMetadata,
  type MetadataSize,
  type ScrapeCounts,
  type SeriesCache,
} from './series-cache.ts'
import { sharedMetadata } from './shared-metadata.ts'
import { mergeHashes } from './sorted-hashes.ts'

const noBytes = new Uint8Array(0)
const noHashes: Uint32Array = new Uint32Array(0)

export class LayoutScrape implements SeriesCache {
  /**
   * The format that the layout was made from. The layout stays usable if the target changes its format, because names
   * and labels are written the same way in all text formats.
   */
  #layoutDialect: Dialect = 'text'
  readonly #labels: SampleLabels
  readonly #appender: Appender
  #rules: LayoutRules
  #layout: Layout = emptyLayout
  /** False after a failed scrape, when all series have their staleness marker already. */
  #isLive = false
  #metadataSize: MetadataSize = noMetadata
  /** Null until a request needs it, so that scrapes do not pay for it. */
  #metadataDigest: string | null = null
  /**
   * Metadata from failed scrapes. As in Prometheus, the metadata that was read before the error is reported, although
   * no sample is stored.
   */
  #failedMetadata: MetadataLines | null = null
  /**
   * Sorted hashes of series that failed scrapes have counted as added, so that the next scrape does not count them
   * again.
   */
  #countedHashes = noHashes
  /** The handles of ended series, until `releaseVanished` releases them. */
  #vanishedHandles: SeriesHandle[] = []

  constructor(labels: SampleLabels, appender: Appender, rules: LayoutRules) {
    this.#labels = labels
    this.#appender = appender
    this.#rules = rules
  }

  /** `format` must not be protobuf. */
  *ingest(
    body: Uint8Array,
    format: ExpositionFormat,
    { batch, scratch }: ScrapeBuffers,
    nowMs: number,
    counts: ScrapeCounts,
  ): Steps {
    const dialect = format === 'openmetrics' ? 'openmetrics' : 'text'
    const scan = new LayoutScan(body, dialect, this.#rules, scratch, nowMs)
    scratch.readers[dialect].open(scan.bytes, body.length)

    let hasSucceeded = false
    let isChanged = false
    try {
      let alignment = dialect === this.#layoutDialect ? readAligned(scan, this.#layout, batch) : aligned.changed
      while (alignment === aligned.more) {
        yield
        alignment = readAligned(scan, this.#layout, batch)
      }
      isChanged = alignment === aligned.changed
      if (isChanged) yield* this.#replaceLayout(scan, batch)
      else scan.checkSampleLimit()

      hasSucceeded = true
      this.#isLive = true
      if (this.#failedMetadata !== null || dialect !== this.#layoutDialect) this.#metadataDigest = null
      this.#layoutDialect = dialect
      this.#countedHashes = noHashes
      this.#failedMetadata = null
    } catch (thrown) {
      if (isChanged) {
        this.#failedMetadata = { bytes: metadataLines(scratch.newLayout), dialect }
        this.#metadataDigest = null
      }
      // Remembers the new series that this failed scrape has opened and counted.
      if (scan.added > 0)
        this.#countedHashes = mergeHashes(this.#countedHashes, scratch.newSeriesIndex.hashesBefore(scan.openedEnd))
      throw thrown
    } finally {
      // This also runs if the generator is ended between two steps, because the target was removed.
      if (!hasSucceeded) {
        batch.truncate()
        for (const handle of scan.opened) this.#appender.release(handle)
      }
      counts.scraped = scan.scraped
      counts.kept = scan.kept
      counts.added = scan.added
      counts.duplicates = scan.duplicates
      counts.outOfBounds = scan.outOfBounds
      // The shared reader must not keep the response's memory alive.
      scratch.readers[dialect].open(noBytes, 0)
    }
  }

  *#replaceLayout(scan: LayoutScan, batch: BatchBuilder): Steps {
    const previous = {
      layout: this.#layout,
      dialect: this.#layoutDialect,
      isLive: this.#isLive,
      countedHashes: this.#countedHashes,
      labels: this.#labels,
      appender: this.#appender,
    }
    yield* readChanged(scan, previous, batch)

    const { newLayout } = scan.scratch
    const metadataSize = yield* measureMetadata(newLayout, scan.dialect)
    this.#layout = yield* newLayout.compress()
    this.#metadataSize = metadataSize
    this.#metadataDigest = null
    // The ended series may be released only now, because the old layout has still referred to them.
    this.#vanishedHandles = this.#vanishedHandles.concat(scan.vanished)
  }

  limitSamples(sampleLimit: number): void {
    this.#rules = { ...this.#rules, sampleLimit }
  }

  markStale(batch: BatchBuilder): void {
    if (!this.#isLive) return
    this.#isLive = false
    // Only tracked series get a staleness marker. By default, series with their own timestamps are not tracked.
    this.#layout.forEachSeries((handle, isTracked) => {
      if (isTracked) batch.pushStale(handle)
    })
  }

  forgetRefused(): void {
    const appender = this.#appender
    const oldLayout = this.#layout
    this.#layout = oldLayout.without((handle) => appender.isRefused(handle))
    oldLayout.forEachSeries((handle) => {
      if (appender.isRefused(handle)) appender.release(handle)
    })
  }

  release(): void {
    this.#layout.forEachSeries((handle) => this.#appender.release(handle))
    this.#layout = emptyLayout
    this.#metadataSize = noMetadata
    this.#metadataDigest = null
    this.#failedMetadata = null
    this.#isLive = false
  }

  get bytes(): number {
    return this.#layout.bytes
  }

  metadata(): readonly FamilyMetadata[] {
    const source = [this.#layout, this.#layoutDialect, this.#failedMetadata] as const
    this.#metadataDigest ??= metadataDigest(...source)
    return sharedMetadata(this.#metadataDigest, this.#labels.storedNames, () => readMetadata(...source))
  }

  metadataSize(): MetadataSize {
    return this.#metadataSize
  }

  /** Releases the handles of series that ended with this scrape. Their staleness markers are in the batch. */
  releaseVanished(): void {
    for (const handle of this.#vanishedHandles) this.#appender.release(handle)
    this.#vanishedHandles = []
  }
}
