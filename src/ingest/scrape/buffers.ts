// The memory that a scrape needs from reading the response to the append: columns for the samples, and room to compare
// lines. A scrape usually returns its set of buffers before another scrape needs one, so all targets share one set.
// A scrape that lets others run in between, because it has very many new series, keeps its set until it ends.
import { assert } from '../../core/base/assert.ts'
import { threadCaches } from '../../core/base/memory/thread-caches.ts'
import { Serial } from '../../core/base/serial.ts'
import { freeColumn } from '../../core/base/short-lived-columns.ts'
import { lineReaderFor } from '../../../protocols/exposition/dialects.ts'
import { type LineReader, type Dialect } from '../../../protocols/exposition/line-reader.ts'
import { BatchBuilder } from './batch.ts'
import { FlatLayout, PrefixIndex } from './layout.ts'

/** Number of sets that are kept. More are needed only while several large scrapes are running. */
const pooledSetsMax = 2
/** Larger buffers are not kept, because most targets do not need them. */
const pooledBytesMax = 16 << 20
/**
 * Every this many scrapes, the buffers are trimmed to the lower limit `trimmedBytesMax`. Most large targets change
 * their series so rarely that the buffers would otherwise lie unused.
 */
const trimEveryScrapes = 256
const trimmedBytesMax = 1 << 20
const initialSeenLength = 1024

/**
 * Memory for comparing the lines of a response with those of the previous one. A layout has an entry for each line of a
 * response: its text up to the value, and its series.
 */
export class LayoutScratch {
  /** Seed for hashes of lines. Targets do not know it, so they cannot cause collisions on purpose. */
  readonly hashSeed: number
  /** The layout of the previous response, expanded. */
  oldLayout = new FlatLayout()
  /** The layout that is being built from the current response. */
  newLayout = new FlatLayout()
  /** An index of the series in `oldLayout`. */
  oldSeriesIndex = new PrefixIndex()
  /** An index of the new series in `newLayout`. */
  newSeriesIndex = new PrefixIndex()
  /** By entry of `oldLayout`: 1 if the current response has it too. */
  seen = new Uint8Array(initialSeenLength)
  /** Receives parsed values that are not needed, such as those of dropped series. */
  readonly discardedValue = new Float64Array(1)
  readonly readers: Readonly<Record<Dialect, LineReader>> = {
    text: lineReaderFor('text'),
    openmetrics: lineReaderFor('openmetrics'),
  }

  constructor(hashSeed = 0) {
    this.hashSeed = hashSeed
  }

  /** Frees the memory if the two layouts have grown beyond `bytesMax`. */
  trim(bytesMax: number): void {
    const layoutBytes = this.oldLayout.bytes.length + this.newLayout.bytes.length
    if (layoutBytes <= Math.min(bytesMax, threadCaches.spareBytesMax)) return

    for (const { bytes, starts, handles } of [this.oldLayout, this.newLayout])
      for (const column of [bytes, starts, handles]) freeColumn(column)
    this.oldLayout = new FlatLayout()
    this.newLayout = new FlatLayout()
    this.oldSeriesIndex = new PrefixIndex()
    this.newSeriesIndex = new PrefixIndex()
    this.seen = new Uint8Array(initialSeenLength)
  }
}

export class ScrapeBuffers {
  readonly batch = new BatchBuilder()
  /** Samples of value 0 at the start times of counters. */
  readonly startZeros = new BatchBuilder()
  readonly scratch: LayoutScratch
  constructor(hashSeed = 0) {
    this.scratch = new LayoutScratch(hashSeed)
  }
}

export class BufferPool {
  readonly hashSeed: number
  readonly #free: ScrapeBuffers[] = []
  readonly #longScrapes = new Serial()
  #scrapeCount = 0

  constructor(hashSeed = 0) {
    this.hashSeed = hashSeed
  }

  take(): ScrapeBuffers {
    return this.#free.pop() ?? new ScrapeBuffers(this.hashSeed)
  }

  give(buffers: ScrapeBuffers): void {
    assert(!this.#free.includes(buffers), 'scrape buffers are returned twice, so two scrapes would share a batch')
    if (this.#free.length >= pooledSetsMax) return
    buffers.scratch.trim(pooledBytesMax)
    this.#free.push(buffers)

    this.#scrapeCount++
    if (this.#scrapeCount % trimEveryScrapes === 0) for (const { scratch } of this.#free) scratch.trim(trimmedBytesMax)
  }

  /**
   * Runs long scrapes one after the other.
   * Running them at the same time would not make them faster, and all of them would hold large buffers.
   */
  oneByOne<T>(work: () => Promise<T>): Promise<T> {
    return this.#longScrapes.run(work)
  }
}
