// The memory that a scrape needs from reading the response to the append: columns for the samples, and room to compare
// lines. A scrape usually returns it before another one needs it, so all targets share one set.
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
const keptMax = 2
/** Larger buffers are not kept, because most targets do not need them. */
const keptBytesMax = 16 << 20
/**
 * Every this many scrapes, the buffers are trimmed to the lower limit `lastingBytesMax`. Most large targets change
 * their series so rarely that the buffers would otherwise lie unused.
 */
const roundScrapes = 256
const lastingBytesMax = 1 << 20

/**
 * Memory for comparing the lines of a response with those of the previous one. A layout has an entry for each line of a
 * response: its text up to the value, and its series.
 */
export class LayoutScratch {
  /** Seed for hashes of lines. Targets do not know it, so they cannot cause collisions on purpose. */
  readonly hashSeed: number
  /** The layout of the previous response, expanded. */
  before = new FlatLayout()
  /** The layout that is being built from the current response. */
  after = new FlatLayout()
  /** An index of the series in `before`. */
  known = new PrefixIndex()
  /** An index of the new series in `after`. */
  fresh = new PrefixIndex()
  /** By entry of `before`: 1 if the current response has it too. */
  seen = new Uint8Array(1024)
  /** Receives parsed values that are not needed, such as those of dropped series. */
  readonly number = new Float64Array(1)
  readonly readers: Readonly<Record<Dialect, LineReader>> = {
    text: lineReaderFor('text'),
    openmetrics: lineReaderFor('openmetrics'),
  }
  constructor(hashSeed = 0) {
    this.hashSeed = hashSeed
  }

  /** Frees the memory if the two layouts have grown beyond `bytesMax`. */
  trim(bytesMax: number): void {
    if (this.before.bytes.length + this.after.bytes.length <= Math.min(bytesMax, threadCaches.spareBytesMax)) return
    for (const { bytes, starts, handles } of [this.before, this.after])
      for (const column of [bytes, starts, handles]) freeColumn(column)
    this.before = new FlatLayout()
    this.after = new FlatLayout()
    this.known = new PrefixIndex()
    this.fresh = new PrefixIndex()
    this.seen = new Uint8Array(1024)
  }
}

export class ScrapeBuffers {
  readonly batch = new BatchBuilder()
  /** Samples of value 0 at start times. */
  readonly starts = new BatchBuilder()
  readonly scratch: LayoutScratch
  constructor(hashSeed = 0) {
    this.scratch = new LayoutScratch(hashSeed)
  }
}

export class BufferPool {
  readonly hashSeed: number
  readonly #free: ScrapeBuffers[] = []
  readonly #long = new Serial()
  #scrapes = 0

  constructor(hashSeed = 0) {
    this.hashSeed = hashSeed
  }

  take(): ScrapeBuffers {
    return this.#free.pop() ?? new ScrapeBuffers(this.hashSeed)
  }

  give(buffers: ScrapeBuffers): void {
    assert(!this.#free.includes(buffers), 'scrape buffers are returned twice, so two scrapes would share a batch')
    if (this.#free.length >= keptMax) return
    buffers.scratch.trim(keptBytesMax)
    this.#free.push(buffers)
    if (++this.#scrapes % roundScrapes === 0) for (const { scratch } of this.#free) scratch.trim(lastingBytesMax)
  }

  /**
   * Runs long scrapes one after the other.
   * Running them at the same time would not make them faster, and all of them would hold large buffers.
   */
  oneByOne<T>(work: () => Promise<T>): Promise<T> {
    return this.#long.run(work)
  }
}
