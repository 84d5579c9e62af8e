// Late samples: those older than the newest sample of their series, but within the out-of-order window.
// Only series with late samples have an entry here.
//
//   series ─▶ open samples, sorted as they come, at most 32 ─▶ chunks in the chunk store, a list of their own, newest first
//
// Chunks of one series may overlap each other and the chunks of samples in order, so readers sort.
// If two samples have the same time, the first one to arrive wins, no matter when chunks are closed.
// Cutting a block freezes the chunks, and drops them once the block is written. Source: prometheus tsdb/ooo_head.go.
//
// A link to a chunk is its entry in the chunk store + 1, and `previous` has the link to the next older one. A variable
// named `newest` is the link to the newest chunk of a list.
import type { Histogram } from '../../../core/model/histogram.ts'
import { forgetResets } from '../../../core/model/histogram-reset.ts'
import { SampleColumns } from '../../../core/model/samples.ts'
import { decodeChunk } from '../chunks/decode.ts'
import { copySample, encodeChunks } from '../chunks/encode.ts'
import { chunkSpanMsMax, type ChunkStore } from './chunk-store.ts'
import { noLink } from './chunk-table.ts'
import { LateLists, noEntry, type LateValue } from './late-lists.ts'

/** How many late samples Prometheus keeps open for a series. */
const outOfOrderSamplesMax = 32

/** Memory in bytes, with the room that columns keep for growth. */
const lateCost = { series: 110, sample: 25, chunk: 30, histogram: 700, bucket: 8 } as const

function sampleBytes(histogram: Histogram | null): number {
  if (histogram === null) return lateCost.sample
  const buckets = histogram.positiveBuckets.length + histogram.negativeBuckets.length
  return lateCost.histogram + lateCost.bucket * buckets
}

type LateSeries = {
  readonly shard: number
  /** Its list in `LateLists`, with the samples that are not in a chunk yet. */
  open: number
  openLength: number
  newest: number
  /** Its estimated memory. */
  bytes: number
}

/** Chunks that are being cut into blocks: for each series, the link to the newest of them. */
export type FrozenChunks = ReadonlyMap<number, number>

/** The late samples of a series in a snapshot. */
export type LateState = Readonly<{
  series: number
  times: readonly number[]
  /** Lower and upper half of each value. */
  bits: readonly number[]
  histograms: readonly (Histogram | null)[] | null
}>

export class OutOfOrder {
  readonly #chunks: ChunkStore
  readonly #series = new Map<number, LateSeries>()
  readonly #lists = new LateLists()
  /** By shard: the estimated memory of its late samples. */
  readonly #bytes: number[] = []
  /** By shard: the chunks that have been added since the last `freeze`. */
  readonly #newChunks: number[] = []
  readonly #scratch = new SampleColumns()
  readonly #sorted = new SampleColumns()
  readonly #inOrder = new SampleColumns()

  constructor(chunks: ChunkStore) {
    this.#chunks = chunks
  }

  /** Number of series with late samples. */
  get size(): number {
    return this.#series.size
  }

  has(series: number): boolean {
    return this.#series.has(series)
  }

  /** Returns false if an open sample has the same time; the new sample is then dropped. */
  insert(shard: number, series: number, time: number, value: LateValue): boolean {
    const late = this.#series.get(series) ?? this.#addSeries(shard, series, noLink)
    if (this.#lists.has(late.open, time, time)) return false
    if (late.openLength >= outOfOrderSamplesMax) this.#encodeOpenSamples(late)
    late.open = this.#lists.insert(late.open, time, value)
    late.openLength++
    this.#addBytes(late, sampleBytes(value.histogram))
    return true
  }

  #addSeries(shard: number, series: number, newest: number): LateSeries {
    const late = { shard, open: noEntry, openLength: 0, newest, bytes: 0 }
    this.#series.set(series, late)
    this.#addBytes(late, lateCost.series + this.#chunkBytes(newest))
    return late
  }

  #removeSeries(series: number, late: LateSeries): void {
    this.#releaseChunks(late.newest)
    if (late.open !== noEntry) this.#lists.release(late.open)
    this.#addBytes(late, -late.bytes)
    this.#series.delete(series)
  }

  /**
   * The estimated memory of a shard's late samples, without the data of chunks, which the chunk store bounds.
   */
  bytesOf(shard: number): number {
    return this.#bytes[shard] ?? 0
  }

  /** The number of a shard's chunks that no cut has frozen yet. */
  newChunksOf(shard: number): number {
    return this.#newChunks[shard] ?? 0
  }

  #addBytes(late: LateSeries, bytes: number): void {
    late.bytes += bytes
    this.#bytes[late.shard] = this.bytesOf(late.shard) + bytes
  }

  #chunkBytes(newest: number): number {
    let bytes = 0
    for (let link = newest; link !== noLink; link = this.#chunks.previous[link - 1]!) bytes += lateCost.chunk
    return bytes
  }

  /**
   * Takes over a list of in-order chunks. They become the oldest of the series' list, because an in-order sample wins
   * over a late one of the same time.
   */
  adopt(shard: number, series: number, newest: number): void {
    if (newest === noLink) return
    const late = this.#series.get(series) ?? this.#addSeries(shard, series, noLink)
    this.#addBytes(late, this.#chunkBytes(newest))
    if (late.newest === noLink) late.newest = newest
    else {
      const { previous } = this.#chunks
      let oldest = late.newest
      while (previous[oldest - 1] !== noLink) oldest = previous[oldest - 1]!
      previous[oldest - 1] = newest
    }
  }

  /** True if the closed range may have late samples. */
  overlaps(series: number, startMs: number, endMs: number): boolean {
    const late = this.#series.get(series)
    if (late === undefined) return false
    // Like a chunk, the open samples count for all the time from their first to their last
    const overlapsOpen = this.#lists.has(late.open, startMs, Infinity) && this.#lists.has(late.open, -Infinity, endMs)
    if (overlapsOpen) return true
    for (let link = late.newest; link !== noLink; link = this.#chunks.previous[link - 1]!) {
      if (this.#chunks.minTimes[link - 1]! <= endMs && this.#chunks.maxTime(link - 1) >= startMs) return true
    }
    return false
  }

  /**
   * Merges the late samples of a series in the closed range with the sorted samples that `into` has from index `from`
   * on.
   */
  mergeInto(
    series: number,
    range: Readonly<{ startMs: number; endMs: number }>,
    from: number,
    into: SampleColumns,
  ): void {
    const late = this.#series.get(series)
    if (late === undefined) return
    const lateSamples = this.#readSorted(late.newest, late.open, range)
    if (lateSamples.length === 0) return

    // Moves the in-order samples aside, and merges both lists back into `into`
    const inOrder = this.#inOrder
    inOrder.clear()
    for (let i = from; i < into.length; i++) copySample(into, i, inOrder)
    into.length = from
    if (into.histograms !== null) into.histograms.length = from

    let i = 0
    let j = 0
    while (i < inOrder.length || j < lateSamples.length) {
      const inOrderMs = i < inOrder.length ? inOrder.times[i]! : Infinity
      const lateMs = j < lateSamples.length ? lateSamples.times[j]! : Infinity
      if (inOrderMs <= lateMs) {
        copySample(inOrder, i++, into)
        // The in-order sample wins over a late one of the same time
        if (inOrderMs === lateMs) j++
      } else copySample(lateSamples, j++, into)
    }
    forgetResets(into, from)
  }

  /**
   * Frozen late samples of a series in the closed range, sorted and without duplicate times. Valid until the next call.
   */
  frozen(newest: number, range: Readonly<{ startMs: number; endMs: number }>): SampleColumns {
    return this.#readSorted(newest, noEntry, range)
  }

  /** Encodes the open samples, and returns all chunks of a shard for a block. */
  freeze(shard: number): FrozenChunks {
    const out = new Map<number, number>()
    for (const [series, late] of this.#series) {
      if (late.shard !== shard) continue
      if (late.open !== noEntry) this.#encodeOpenSamples(late)
      if (late.newest !== noLink) out.set(series, late.newest)
    }
    this.#newChunks[shard] = 0
    return out
  }

  /** Starts of the aligned windows of this length that have frozen samples, ascending. */
  windowsOf(frozen: FrozenChunks, windowMs: number): number[] {
    const starts = new Set<number>()
    const startOf = (timeMs: number): number => Math.floor(timeMs / windowMs) * windowMs
    for (const newest of frozen.values())
      for (let link = newest; link !== noLink; link = this.#chunks.previous[link - 1]!) {
        const first = startOf(this.#chunks.minTimes[link - 1]!)
        const last = startOf(this.#chunks.maxTime(link - 1))
        starts.add(first).add(last)
        if (last - first <= windowMs) continue

        // Only the samples show which of the windows in between are used
        const samples = this.#scratch
        samples.clear()
        decodeChunk(this.#chunks.encoding(link - 1), this.#chunks.data(link - 1), -Infinity, Infinity, samples)
        for (let i = 0; i < samples.length; i++) starts.add(startOf(samples.times[i]!))
      }
    return [...starts].sort((a, b) => a - b)
  }

  /** Time of the oldest late sample of a shard; Infinity if there is none. */
  oldestTime(shard: number): number {
    let oldest = Infinity
    for (const { shard: seriesShard, open, newest } of this.#series.values()) {
      if (seriesShard !== shard) continue
      if (open !== noEntry) oldest = Math.min(oldest, this.#lists.read(open).times[0]!)
      for (let link = newest; link !== noLink; link = this.#chunks.previous[link - 1]!)
        oldest = Math.min(oldest, this.#chunks.minTimes[link - 1]!)
    }
    return oldest
  }

  /**
   * Time of the newest late sample of a shard; −Infinity if there is none. After a rewind, which turns all samples into
   * late ones when the clock was set back, it may be newer than all in-order samples.
   */
  newestTime(shard: number): number {
    let time = -Infinity
    for (const { shard: seriesShard, open, openLength, newest } of this.#series.values()) {
      if (seriesShard !== shard) continue
      if (open !== noEntry) time = Math.max(time, this.#lists.read(open).times[openLength - 1]!)
      for (let link = newest; link !== noLink; link = this.#chunks.previous[link - 1]!)
        time = Math.max(time, this.#chunks.maxTime(link - 1))
    }
    return time
  }

  /** Drops frozen chunks that have been written into blocks. */
  drop(frozen: FrozenChunks): void {
    for (const [series, newest] of frozen) {
      const late = this.#series.get(series)
      if (late === undefined) continue

      // Chunks that were added after the freeze are at the start of the list, and stay
      if (late.newest === newest) late.newest = noLink
      else {
        let link = late.newest
        while (link !== noLink && this.#chunks.previous[link - 1] !== newest) link = this.#chunks.previous[link - 1]!
        if (link === noLink) continue // the series was deleted meanwhile
        this.#chunks.previous[link - 1] = noLink
      }
      this.#addBytes(late, -this.#chunkBytes(newest))
      this.#releaseChunks(newest)
      if (late.newest === noLink && late.open === noEntry) this.#removeSeries(series, late)
    }
  }

  /** Deletes the samples in the closed range. Returns true if there were any. */
  delete(series: number, startMs: number, endMs: number): boolean {
    if (!this.overlaps(series, startMs, endMs)) return false
    const late = this.#series.get(series)!
    const samples = this.#readSorted(late.newest, late.open, { startMs: -Infinity, endMs: Infinity })
    const remaining = new SampleColumns(samples.length)
    for (let i = 0; i < samples.length; i++)
      if (samples.times[i]! < startMs || samples.times[i]! > endMs) copySample(samples, i, remaining)
    if (remaining.length === samples.length) return false

    this.#removeSeries(series, late)
    for (let i = 0; i < remaining.length; i++) {
      const value = {
        high: remaining.bits[i * 2 + 1]!,
        low: remaining.bits[i * 2]!,
        histogram: remaining.histograms?.[i] ?? null,
      }
      this.insert(late.shard, series, remaining.times[i]!, value)
    }
    return true
  }

  /** Series of a shard with the newest of their chunks, for snapshots. */
  *entries(shard: number): Generator<{ newest: number; state: LateState }> {
    for (const [series, { shard: seriesShard, open: list, newest }] of this.#series) {
      if (seriesShard !== shard) continue
      const open = this.#lists.read(list)
      const times = [...open.times.subarray(0, open.length)]
      const bits = [...open.bits.subarray(0, open.length * 2)]
      const histograms = open.histograms === null ? null : open.histograms.slice(0, open.length)
      yield { newest, state: { series, times, bits, histograms } }
    }
  }

  /** Restores the late samples of a series from a snapshot. */
  restore(shard: number, { series, times, bits, histograms }: LateState, newest: number): void {
    // The series is empty if all its chunks were lost to damage. It gets no entry, because no cut would remove that
    if (newest === noLink && times.length === 0) return
    this.#addSeries(shard, series, newest)
    times.forEach((time, i) =>
      this.insert(shard, series, time, {
        low: bits[i * 2]!,
        high: bits[i * 2 + 1]!,
        histogram: histograms?.[i] ?? null,
      }),
    )
  }

  /** Encodes the open samples of a series as chunks. */
  #encodeOpenSamples(late: LateSeries): void {
    const open = this.#lists.read(late.open)
    const { times, length } = open
    // With a long out-of-order window, the samples may be further apart than one chunk can span
    for (let from = 0, to = 0; from < length; from = to) {
      while (to < length && times[to]! - times[from]! <= chunkSpanMsMax) to++
      for (const { encoding, minTime, maxTime, bytes } of encodeChunks(open, from, to)) {
        late.newest = this.#chunks.add(late.shard, encoding, bytes, minTime, maxTime, late.newest)
        this.#addBytes(late, lateCost.chunk)
        this.#newChunks[late.shard] = this.newChunksOf(late.shard) + 1
      }
    }
    for (let i = 0; i < length; i++) this.#addBytes(late, -sampleBytes(open.histograms?.[i] ?? null))
    this.#lists.release(late.open)
    late.open = noEntry
    late.openLength = 0
  }

  #releaseChunks(newest: number): void {
    for (let link = newest; link !== noLink;) {
      const previous = this.#chunks.previous[link - 1]!
      this.#chunks.release(link - 1)
      link = previous
    }
  }

  /** The samples of the chunks from `newest` on and of an open list, sorted. Valid until the next call. */
  #readSorted(
    newest: number,
    list: number,
    { startMs, endMs }: Readonly<{ startMs: number; endMs: number }>,
  ): SampleColumns {
    const samples = this.#scratch
    samples.clear()
    const entries: number[] = []
    for (let link = newest; link !== noLink; link = this.#chunks.previous[link - 1]!) {
      if (this.#chunks.minTimes[link - 1]! <= endMs && this.#chunks.maxTime(link - 1) >= startMs) entries.push(link - 1)
    }
    for (const entry of entries.reverse())
      decodeChunk(this.#chunks.encoding(entry), this.#chunks.data(entry), startMs, endMs, samples)

    if (this.#lists.has(list, startMs, endMs)) {
      const open = this.#lists.read(list)
      for (let i = 0; i < open.length; i++)
        if (open.times[i]! >= startMs && open.times[i]! <= endMs) copySample(open, i, samples)
    }

    const { times } = samples
    let isSorted = true
    for (let i = 1; i < samples.length && isSorted; i++) isSorted = times[i]! > times[i - 1]!
    if (isSorted) return samples

    // Of samples with the same time, the one that was read first, and so arrived first, wins
    const order = Uint32Array.from({ length: samples.length }, (_, i) => i)
    order.sort((a, b) => times[a]! - times[b]! || a - b)
    const out = this.#sorted
    out.clear()
    for (const i of order) {
      const isRepeatedTime = out.length > 0 && out.times[out.length - 1] === times[i]
      if (!isRepeatedTime) copySample(samples, i, out)
    }
    const fromFirstSample = 0
    forgetResets(out, fromFirstSample)
    return out
  }
}
