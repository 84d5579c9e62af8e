// Reads an exposition series by series, without an object for each.
import type { Histogram } from '../../src/core/model/histogram.ts'
import type { Labels } from '../../src/core/model/labels.ts'
import type { Metadata } from '../../src/core/model/metadata.ts'
import type { Exemplar, HistogramEntry, MetricEntry, SampleEntry } from './entries.ts'
import { Fingerprint } from './fingerprint.ts'

/** The members describe the current family or series, until the next call of `next`. */
export interface ExpositionCursor {
  /** Throws PromhiveError SCRAPE where the body is invalid. */
  next(): 'metadata' | 'series' | 'end'
  /** What the exposition has just said about a family. */
  readonly metadata: Partial<Metadata> & Readonly<{ family: string }>
  /** A hash that identifies the series as it is exposed, so that a scrape can recognize it without its labels. */
  readonly fingerprint: Fingerprint
  readonly value: number
  /** Null for a float. The buckets may be pooled (src/core/model/bucket-pool.ts). */
  readonly histogram: Histogram | null
  /** Null if the exposition gives no time. */
  readonly timeMs: number | null
  /** 0 if unknown. */
  readonly startTimeMs: number
  exemplars(): readonly Exemplar[]
  /** Builds the labels as they are exposed, sorted by name. Names may be duplicate, and values empty. */
  labels(): Labels
}

/** A cursor for the text formats, whose readers yield an object for each entry (entries.ts). */
export class EntryCursor implements ExpositionCursor {
  metadata: ExpositionCursor['metadata'] = { family: '' }
  readonly fingerprint = new Fingerprint()
  value = 0
  histogram: Histogram | null = null
  timeMs: number | null = null
  startTimeMs = 0
  readonly #entries: Iterator<MetricEntry>
  readonly #seed: number
  #series: SampleEntry | HistogramEntry | null = null

  /** @param seed for the fingerprints. */
  constructor(entries: Iterable<MetricEntry>, seed: number) {
    this.#entries = entries[Symbol.iterator]()
    this.#seed = seed
  }

  next(): 'metadata' | 'series' | 'end' {
    const result = this.#entries.next()
    if (result.done === true) return 'end'
    const entry = result.value
    if (entry.kind !== 'sample' && entry.kind !== 'histogram') {
      this.metadata = entry
      return 'metadata'
    }
    this.#series = entry
    this.fingerprint.reset(this.#seed)
    this.fingerprint.addText(entry.key)
    this.value = entry.kind === 'sample' ? entry.value : 0
    this.histogram = entry.kind === 'sample' ? null : entry.histogram
    this.timeMs = entry.timeMs
    this.startTimeMs = entry.startTimeMs
    return 'series'
  }

  exemplars(): readonly Exemplar[] {
    return this.#series!.exemplars
  }

  labels(): Labels {
    return this.#series!.labels
  }
}
