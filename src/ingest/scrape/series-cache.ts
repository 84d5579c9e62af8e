// What Promhive remembers about the series of a target between scrapes. LayoutScrape does this for plain text and
// OpenMetrics, and is faster; KeyedScrape for everything else.
import type { Steps } from '../../core/base/steps.ts'
import type { Metadata } from '../../core/model/metadata.ts'
import type { ExpositionFormat } from '../../../protocols/exposition/formats.ts'
import type { BatchBuilder } from './batch.ts'
import type { ScrapeBuffers } from './buffers.ts'

/** A handle is the number that the appender has given a series. `Steps` is a generator that yields during long work. */
export interface SeriesCache {
  /**
   * Fills the batch with the samples of a response, and with staleness markers of ended series. Throws PromhiveError
   * SCRAPE if the scrape must fail. Then, and also if the steps are not continued, the batch is empty and the cache
   * unchanged. `counts` is filled in any case.
   * @param seriesMax the number of series for which KeyedScrape has memory.
   */
  ingest(
    body: Uint8Array,
    format: ExpositionFormat,
    buffers: ScrapeBuffers,
    nowMs: number,
    counts: ScrapeCounts,
    seriesMax?: number,
  ): Steps
  /** Changes `sample_limit` between two scrapes. The cache stays, so synthesized counters do not start again. */
  limitSamples(sampleLimit: number): void
  /** Adds staleness markers for all series, once: after a failed or empty scrape, and at the end. */
  markStale(batch: BatchBuilder): void
  /** Releases the handles of series that ended in the last ingest. To be called after the batch was appended. */
  releaseVanished(): void
  /** Releases the handles of series that a limit has refused, so that the next scrape treats them as new. */
  forgetRefused(): void
  /** Releases all handles. */
  release(): void
  /** The metadata of the target's families. Targets with the same metadata may return the same list. */
  metadata(): readonly FamilyMetadata[]
  metadataSize(): MetadataSize
}
export type FamilyMetadata = Metadata & Readonly<{ family: string }>

/** Number of families, and bytes of their types, help texts and units. */
export type MetadataSize = Readonly<{ entries: number; bytes: number }>
export const noMetadata: MetadataSize = { entries: 0, bytes: 0 }

export type ScrapeCounts = {
  /** Lines with samples in the response. */
  scraped: number
  /** Samples that are left after metric relabelling. */
  kept: number
  /** New series. */
  added: number
  /** Series that are exposed twice. */
  duplicates: number
  /** Samples too far in the future. */
  outOfBounds: number
}

export function resetCounts(counts: ScrapeCounts): void {
  counts.scraped = 0
  counts.kept = 0
  counts.added = 0
  counts.duplicates = 0
  counts.outOfBounds = 0
}

/**
 * A scrape that exceeds its `sample_limit` counts this many more samples, to report a true number in most cases, and
 * then stops.
 */
export const countedBeyondLimit = 100_000

/** How far in the future a sample may be. */
export const aheadMsMax = 10 * 60_000
