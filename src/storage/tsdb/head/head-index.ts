// The series of a head without their samples: numbers them, keeps their labels as ids of pairs, and finds them by
// labels or posting lists. head.ts extends it instead of holding it, so that hot loops reach all columns of a series
// through one object.
//
// A pair is a label name with a value. A column is a typed array with an entry for each series number. Canonical label
// bytes are the sorted names and values of a series, each after its length.
import { viewOf } from '../../../core/base/byte-ranges.ts'
import type { ByteWriter } from '../../../core/base/bytes.ts'
import { firstCapacity, lengthen } from '../../../core/base/grow-column.ts'
import { hashRange, labelEnd } from '../../../core/model/label-bytes.ts'
import type { JsonBytes } from '../../../core/model/json-bytes.ts'
import { trimmed, type Labels } from '../../../core/model/labels.ts'
import { nextCapacity } from './columns.ts'
import { KnownLabels } from './known-labels.ts'
import { LabelLists } from './label-lists.ts'
import { LabelPairs } from './label-pairs.ts'
import { Postings } from './postings.ts'
import type { ReadViews } from './read-view.ts'
import { SeriesTable } from './series-table.ts'

export abstract class HeadIndex {
  readonly pairs = new LabelPairs()
  readonly postings = new Postings()
  /** Length of the columns that is in use, including entries of removed series. */
  count = 0
  /** Number of series. */
  live = 0
  /** How many series were ever added. */
  seriesCreated = 0
  /** Called when a series was added or removed, so that lists of labels may have changed. */
  onLabels: () => void = () => {}
  /** How many series were ever removed. Caches compare it, because numbers of removed series are used again. */
  seriesRemoved = 0

  /** 1 if the number belongs to a series, 0 if it is free. */
  alive = new Uint8Array(firstCapacity)
  /** When each series was created, in µs. Gives series of all shards an order. */
  created = new Float64Array(firstCapacity)
  shards = new Uint16Array(firstCapacity)
  /** The hash of each series' canonical label bytes. */
  hashes = new Uint32Array(firstCapacity)
  /** For each series, a list in a page: the number of its pairs, and then their ids. */
  readonly labelLists = new LabelLists()
  readonly knownLabels = new KnownLabels(this)
  /**
   * The start of a linked list of free series numbers: a number + 1, or 0 if the list is empty. A free number's entry
   * in `hashes` has the link to the next one.
   */
  #freeSeries = 0
  protected readonly table = new SeriesTable()
  /** Whether `index` has been called. */
  #isIndexed = false
  readonly #pairScratch: number[] = []
  /** The bytes that `series` was last called with, which most callers use again, and a view of them. */
  #labelBytes: Uint8Array = new Uint8Array(0)
  #labelView = viewOf(this.#labelBytes)

  /** What paused queries see of the head. */
  abstract readonly views: ReadViews
  /** Prepares the sample columns for a new series, whose number may have been used before. */
  protected abstract resetSamples(series: number): void
  protected abstract growSamples(capacity: number): void

  /** The series with these canonical label bytes. Creates it on this shard if it is new. */
  series(bytes: Uint8Array, from: number, to: number, shard: number, createdUs = 0): number {
    if (bytes !== this.#labelBytes) this.#labelView = viewOf((this.#labelBytes = bytes))
    const view = this.#labelView
    const hash = hashRange(view, from, to, 0) >>> 0
    // The array still has the pairs of the previous call, which are tried first. New series arrive target by target, so
    // most pairs are the same
    const pairs = this.#pairScratch
    let n = 0
    for (let i = from; i < to; n++) {
      const end = labelEnd(bytes, i)
      if (n === pairs.length) pairs.push(this.pairs.intern(bytes, i, end))
      else if (!this.pairs.isPair(pairs[n]!, view, i, end)) pairs[n] = this.pairs.intern(bytes, i, end)
      i = end
    }
    if (pairs.length !== n) pairs.length = n
    const known = this.table.find(hash, pairs, this, shard)
    if (known >= 0) return known
    return this.#create(hash, pairs, shard, createdUs)
  }

  /**
   * Like `series`, but creates nothing; −1 if the series is new.
   * @param pairs receives the ids of its label pairs, −1 for new ones. It must have those of the previous call, which
   * are tried first.
   */
  find(bytes: Uint8Array, from: number, to: number, pairs: number[]): number {
    if (bytes !== this.#labelBytes) this.#labelView = viewOf((this.#labelBytes = bytes))
    const view = this.#labelView
    let n = 0
    for (let i = from; i < to; n++) {
      const end = labelEnd(bytes, i)
      if (n === pairs.length || pairs[n]! < 0 || !this.pairs.isPair(pairs[n]!, view, i, end))
        pairs[n] = this.pairs.findBytes(bytes, i, end)
      i = end
    }
    if (pairs.length !== n) pairs.length = n
    return pairs.includes(-1) ? -1 : this.table.find(hashRange(view, from, to, 0) >>> 0, pairs, this)
  }

  labels(series: number): Labels {
    const page = this.labelLists.page(series)
    const start = this.labelLists.start(series)
    const n = page[start]!
    const out = new Array<string>(n * 2)
    for (let k = 0; k < n; k++) {
      const pair = page[start + 1 + k]!
      out[k * 2] = this.pairs.name(pair)
      out[k * 2 + 1] = this.pairs.value(pair)
    }
    return out
  }

  /** Some labels of a series. @param wanted has a 1 at the id of each name that is wanted. */
  someLabels(series: number, wanted: Uint8Array): Labels {
    const page = this.labelLists.page(series)
    const start = this.labelLists.start(series)
    const end = start + page[start]!
    const out: string[] = []
    for (let at = start + 1; at <= end; at++) {
      const pair = page[at]!
      if (wanted[this.pairs.nameId(pair)] === 1) out.push(this.pairs.name(pair), this.pairs.value(pair))
    }
    return trimmed(out)
  }

  /** The id of a series' pair with this name; −1 if it has none. */
  pairWithName(series: number, nameId: number): number {
    const page = this.labelLists.page(series)
    const start = this.labelLists.start(series)
    const end = start + page[start]!
    for (let at = start + 1; at <= end; at++) if (this.pairs.nameId(page[at]!) === nameId) return page[at]!
    return -1
  }

  /** Pair ids of a series, sorted by name, as a view. */
  pairsOf(series: number): Uint32Array {
    const page = this.labelLists.page(series)
    const start = this.labelLists.start(series)
    return page.subarray(start + 1, start + 1 + page[start]!)
  }

  writeLabels(series: number, into: ByteWriter): void {
    for (const pair of this.pairsOf(series)) this.pairs.write(pair, into)
  }

  /** Appends the labels as `{"name":"value",…}`. */
  writeLabelsJson(series: number, into: JsonBytes): void {
    const page = this.labelLists.page(series)
    const start = this.labelLists.start(series)
    const end = start + 1 + page[start]!
    // 123, 44 and 125 are the characters { , and }
    into.byte(123)
    for (let k = start + 1; k < end; k++) {
      if (k > start + 1) into.byte(44)
      this.pairs.writeJson(page[k]!, into)
    }
    into.byte(125)
  }

  protected removeFromIndex(removed: ReadonlySet<number>): void {
    const keep = new Uint8Array(this.count).fill(1)
    const pairsTouched = new Set<number>()
    for (const series of removed) {
      keep[series] = 0
      for (const pair of this.pairsOf(series)) pairsTouched.add(pair)
    }
    for (const pair of pairsTouched) this.postings.filter(pair, keep)
    this.pairs.release([...pairsTouched].filter((pair) => this.postings.count(pair) === 0))
    for (const series of removed) {
      this.labelLists.release(series)
      this.alive[series] = 0
      this.hashes[series] = this.#freeSeries
      this.#freeSeries = series + 1
    }
    this.live -= removed.size
    this.seriesRemoved += removed.size
    this.onLabels()
    this.#rebuildTable()
  }

  #create(hash: number, pairs: readonly number[], shard: number, createdUs: number): number {
    let series = this.#freeSeries - 1
    if (series >= 0) this.#freeSeries = this.hashes[series]!
    else {
      series = this.count++
      if (series >= this.alive.length) this.#grow(series + 1)
    }
    this.labelLists.set(series, pairs)
    for (const pair of pairs) this.postings.add(pair, series)
    this.alive[series] = 1
    this.shards[series] = shard
    this.created[series] = createdUs
    this.hashes[series] = hash
    this.resetSamples(series)
    this.live++
    this.onLabels()
    this.seriesCreated++
    if (this.table.hasRoomFor(this.live)) this.table.add(series, hash)
    else this.#rebuildTable()
    return series
  }

  #rebuildTable(): void {
    this.table.rebuild(this.live, this.count, this.alive, this.hashes)
  }

  #grow(need: number, n = nextCapacity(this.alive.length, need)): void {
    this.alive = lengthen(this.alive, n)
    this.created = lengthen(this.created, n)
    this.shards = lengthen(this.shards, n)
    this.hashes = lengthen(this.hashes, n)
    this.growSamples(n)
    this.labelLists.grow(n)
  }

  /** Makes room for this number of series at once. */
  reserve(series: number): void {
    if (this.count + series > this.alive.length) this.#grow(this.count + series, this.count + series)
  }

  /**
   * Adds the series of a snapshot, and returns the number of the first; the others follow it. The caller sets their
   * columns. They cannot be found before `index` is called or, if the head has been in use, `indexFrom`.
   * @param labels for each series, the number of its pairs and their indexes in `pairs`, which has ids of this head.
   * @param uses number of series with each of the pairs.
   */
  restoreSeries(
    shard: number,
    hashes: Uint32Array,
    labels: Uint32Array,
    pairs: Uint32Array,
    uses: Uint32Array,
  ): number {
    const n = hashes.length
    const first = this.count
    this.reserve(n)
    if (!this.#isIndexed) this.postings.expect(pairs, uses)
    this.labelLists.setAll(first, n, labels, pairs)
    this.count += n
    this.live += n
    this.seriesCreated += n
    this.alive.fill(1, first, this.count)
    this.shards.fill(shard, first, this.count)
    this.hashes.set(hashes, first)
    // Queries that pause from now on see the new series
    this.views.advance()
    return first
  }

  /** Builds the table and the posting lists, when all series of the head come from snapshots. */
  index(): void {
    this.postings.build(this.count, this.pairs.count, this.labelLists)
    this.#rebuildTable()
    this.#isIndexed = true
  }

  /**
   * Adds the series from `first` on, which come from a snapshot, to the table and the posting lists of a head that has
   * been in use.
   */
  indexFrom(first: number): void {
    for (let series = first; series < this.count; series++)
      for (const pair of this.pairsOf(series)) this.postings.add(pair, series)
    if (this.table.hasRoomFor(this.live))
      for (let series = first; series < this.count; series++) this.table.add(series, this.hashes[series]!)
    else this.#rebuildTable()
    this.onLabels()
  }
}
