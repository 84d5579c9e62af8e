// The head against a Map, with sizes on both sides of the thresholds of its tables, pages, arenas and caches, through
// snapshots, removals and reuse.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import type { Histogram } from '../../../../src/core/model/histogram.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelValue, type Labels } from '../../../../src/core/model/labels.ts'
import type { Matcher } from '../../../../src/core/model/matcher.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head, outcome, type HeadOptions } from '../../../../src/storage/tsdb/head/head.ts'
import { labelValues } from '../../../../src/storage/tsdb/head/metadata.ts'
import { checkSnapshot, restoreSnapshot } from '../../../../src/storage/tsdb/head/snapshot-read.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { isLong } from '../../../support/long-tests.ts'
import { halves } from '../../../support/tsdb/floats.ts'
import {
  expectSameLines,
  expectSelection,
  flatHistogram,
  modelSeed,
  numberedLabels,
  randomSelector,
  sampleText,
  type ModelSeries,
} from '../../../support/tsdb/series-model.ts'
import { snapshotBytes } from '../../../support/tsdb/snapshot-bytes.ts'
import { truncate } from '../../../support/tsdb/truncate.ts'

const hourMs = 3_600_000
const dayMs = 24 * hourMs
const shards = [0, 1]

/** A head of two shards, and the same data in a Map. */
class Twins {
  readonly model = new Map<number, ModelSeries>()
  readonly rng = seededRng(modelSeed)
  readonly #disk = simulatedDisk(seededRng(1))
  readonly #options: HeadOptions
  readonly #segmentBytes: number
  labelsOf: (n: number) => Labels = numberedLabels
  head: Head

  constructor(options: Partial<HeadOptions> = {}, segmentBytes = 1 << 20) {
    this.#options = { samplesPerChunk: 120, chunkRangeMs: 2 * hourMs, ...options }
    this.#segmentBytes = segmentBytes
    for (const shard of shards) this.#disk.makeDirectory(`/${shard}`)
    this.head = this.#newHead()
    this.head.index()
  }

  #newHead(): Head {
    // Only three segments stay in memory
    return new Head(
      new ChunkStore(this.#disk, (shard) => `/${shard}`, 3 * this.#segmentBytes, undefined, this.#segmentBytes),
      this.#options,
    )
  }

  #note(n: number, times: Iterable<number>, values: ArrayLike<number | Histogram>): number {
    if (!this.model.has(n)) this.model.set(n, { labels: this.labelsOf(n), samples: new Map() })
    const { labels, samples } = this.model.get(n)!
    let i = 0
    for (const time of times) samples.set(time, sampleText(values[i++]!))
    const bytes = labelBytes(labels)
    return this.head.series(bytes, 0, bytes.length, shardOf(n))
  }

  /** Appends as a shard does: in runs where possible, or one by one. */
  floats(n: number, times: Float64Array, values: Float64Array, inRuns = this.rng.chance(0.5)): void {
    const series = this.#note(n, times, values)
    const bits = new Uint32Array(values.buffer)
    for (let i = 0; i < times.length; i++) {
      if (inRuns) i = this.head.appendRun(series, times, bits, i, times.length)
      if (i < times.length && this.head.append(series, times, bits, i) !== outcome.appended) throw new Error('refused')
    }
  }

  histogram(n: number, time: number, histogram: Histogram): void {
    if (this.head.appendHistogram(this.#note(n, [time], [histogram]), time, histogram, -Infinity) !== outcome.appended)
      throw new Error('refused')
  }

  late(n: number, time: number, value: number): void {
    const [high, low] = halves(value)
    this.head.outOfOrder.insert(shardOf(n), this.#note(n, [time], [value]), time, { high, low, histogram: null })
    this.head.minTime = Math.min(this.head.minTime, time)
  }

  /** @param beforeMs the start of a window. */
  drop(beforeMs: number): void {
    for (const shard of shards) truncate(this.head, shard, beforeMs)
    for (const [n, { samples }] of this.model) {
      for (const time of samples.keys()) if (time < beforeMs) samples.delete(time)
      if (samples.size === 0) this.model.delete(n)
    }
  }

  /** @param isJoining the second shard is loaded into a head that is in use, as when a node gets a new replica. */
  restart(isJoining = false): void {
    const { minTime, maxTime } = this.head
    const state = { applied: 1, minTime, maxTime, cutUntil: -Infinity, totals: [], publishers: [], exemplars: [] }
    const files = shards.map((shard) => snapshotBytes(this.head, { ...state, shard }))
    expect(files.map(checkSnapshot)).toEqual([null, null])
    const head = (this.head = this.#newHead())
    restoreSnapshot(head, files[0]!)
    if (isJoining) head.index()
    const first = head.count
    restoreSnapshot(head, files[1]!)
    if (isJoining) head.indexFrom(first)
    else head.index()
    for (const shard of shards) head.chunks.sweep(shard)
  }

  expect(matchers: readonly Matcher[] = [], startMs?: number, endMs?: number): void {
    expect(this.head.live).toBe(this.model.size)
    expectSelection(
      mergedSource(this.head, () => []),
      this.model.values(),
      matchers,
      startMs,
      endMs,
    )
  }
}

/** Shards of unequal size. */
const shardOf = (n: number): number => Number(n % 5 === 4)

// 256: first pages; 4,096: posting lists, steps of a snapshot; 16,384: kept selections and labels; 65,536 entries:
// pages of lists
it.each([1, 17, 256, 257, 4097, ...(isLong ? [4096, 16_384, 16_385, 70_000] : [])])(
  '%i series come and go',
  { timeout: 600_000 },
  (count) => {
    // Offsets in a segment reach only 1 MiB
    const twins = new Twins({ samplesPerChunk: 2 }, Math.min(1 << 20, Math.max(4096, count * 16)))
    const { rng } = twins
    let time = 0
    const scrape = (first: number): void => {
      const times = Float64Array.of((time += 1000), (time += 1000), (time += 1000))
      for (let n = first; n < first + count; n++)
        if (n % 50 === 7) twins.histogram(n, time, flatHistogram(1 + rng.below(20), time))
        else
          twins.floats(
            n,
            times,
            times.map(() => rng.below(3)),
          )
    }
    const check = (): void => {
      twins.expect([{ name: 'all', kind: '=', value: 'yes' }])
      for (let i = 0; i < (isLong ? 4 : 2); i++) twins.expect(randomSelector(rng, count * 2))
      const wanted = new Set(Array.from(twins.model.values(), ({ labels }) => labelValue(labels, 'few')))
      expectSameLines([...labelValues(twins.head, 'few', [], -Infinity, Infinity)].sort(), [...wanted].sort())
    }
    scrape(0)
    for (const [round, share] of [0.9, 0.3, ...(isLong ? [0.5, 1] : [])].entries()) {
      twins.restart(round % 2 === 1)
      check()
      // The series that this scrape lacks are removed, and the next scrape gives their numbers to others
      const windowMs = (time = (round + 1) * 2 * hourMs)
      scrape(Math.ceil(count * share))
      twins.drop(windowMs)
      scrape(rng.below(count * 2))
      check()
    }
  },
)

it.each([16_384, 16_385])('a selection of %i series, which is about as many as are cached', (count) => {
  const twins = new Twins()
  twins.labelsOf = (n) => ['all', 'yes', 'id', `${n}`]
  for (let n = 0; n < count; n++) twins.floats(n, Float64Array.of(1), Float64Array.of(n))
  twins.restart()
  for (let i = 0; i < 2; i++) twins.expect([{ name: 'all', kind: '=', value: 'yes' }])
})

it('series with up to 1,000 labels fill pages of lists, and their places are used again', () => {
  const twins = new Twins()
  twins.labelsOf = (n) =>
    Array.from({ length: [1000, 255, 256, 1, 999][n % 5]! }, (_, i) => [`l${1000 + i}`, i === 0 ? `${n}` : 'x']).flat()
  for (let round = 0; round < 3; round++) {
    for (let n = round * 100; n < round * 100 + 140; n++)
      twins.floats(n, Float64Array.of(round * 2 * hourMs), Float64Array.of(n))
    twins.drop(round * 2 * hourMs)
    if (round === 1) twins.restart()
    twins.expect([{ name: 'l1255', kind: round === 2 ? '!=' : '=', value: 'x' }])
  }
})

// An open chunk moves through ranges of 32 to 4,096 bytes, and chunks of up to 120 samples are cached
it.each([1, 120, 121, 480, 100_000])('%i samples per chunk', (samplesPerChunk) => {
  const twins = new Twins({ samplesPerChunk }, 8192)
  const { rng } = twins
  const kinds = [() => 1, () => rng.below(100), () => (rng.next() - 0.5) * 10 ** rng.below(200)]
  let time = 0
  for (const length of [1, 1, 118, 1, 900]) {
    for (let n = 0; n < 12; n++) {
      const times = Float64Array.from({ length }, (_, i) => time + i * 1000 + (n < 6 ? 0 : rng.below(900)))
      twins.floats(n, times, times.map(kinds[n % 3]!), n % 2 === 0)
    }
    time += length * 1000
    // The third read comes from the cache
    for (let i = 0; i < 3; i++) twins.expect([], rng.below(time) - 1000, time - rng.below(2000))
    if (rng.chance(0.5)) twins.restart()
  }
  twins.expect()
})

it('more samples per chunk than a chunk can count', () => {
  const twins = new Twins({ samplesPerChunk: 100_000 })
  const times = Float64Array.from({ length: 66_000 }, (_, i) => i)
  twins.floats(0, times, new Float64Array(times.length))
  const histogram = flatHistogram(1, 1)
  for (const time of times) twins.histogram(1, time, histogram)
  twins.expect([], 65_000)
})

// The length of a chunk is stored in two parts, of 16 and 8 bits, and a chunk may be larger than a segment
it.each([100, 1200, ...(isLong ? [20_000] : [])])('histograms of %i buckets', (buckets) => {
  const twins = new Twins()
  for (let time = 0; time < 125; time++) {
    const positiveBuckets = Float64Array.from({ length: buckets }, () => twins.rng.next())
    twins.histogram(0, time, flatHistogram(buckets, 1, { isFloat: true, counterReset: 3, positiveBuckets }))
  }
  twins.restart()
  twins.expect()
})

it('a histogram that is sent again is not an error, as in Prometheus', () => {
  const twins = new Twins()
  // The chunk adds an empty bucket to the second histogram
  twins.histogram(0, 1, flatHistogram(2, 0))
  twins.histogram(0, 2, flatHistogram(1, 5))
  for (let round = 0; round < 2; round++) {
    const outcomes = [5, 6].map((each) => twins.head.appendHistogram(0, 2, flatHistogram(1, each), -Infinity))
    expect(outcomes).toEqual([outcome.unchanged, outcome.duplicate])
    twins.restart()
  }
})

// The time span of a chunk is stored in 32 bits, which are 49.7 days; 32 late samples make a chunk
it.each([1000, dayMs, 2 * dayMs, 60 * dayMs])('late samples that are %i ms apart', (stepMs) => {
  const twins = new Twins()
  for (const [n, count] of [31, 32, 33, 100].entries()) {
    twins.floats(n, Float64Array.of(200 * stepMs), Float64Array.of(1))
    for (let i = 0; i < count; i++) twins.late(n, (n % 2 === 0 ? i : (i * 37) % count) * stepMs, i)
  }
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 100; i += 3) twins.expect([], i * stepMs, (i + 3) * stepMs)
    twins.restart()
  }
})

it.each([49, 50, 365])('blocks of %i days', (days) => {
  const twins = new Twins({ chunkRangeMs: days * dayMs })
  const times = Float64Array.from({ length: 800 }, (_, i) => i * (dayMs - 1000))
  for (const n of [0, 1]) twins.floats(n, times, times, n === 0)
  for (const time of times) twins.histogram(2, time, flatHistogram(1, time))
  for (let i = 0; i < 800; i += 10) twins.expect([], i * dayMs, (i + 10) * dayMs)
  twins.drop(days * dayMs)
  twins.expect()
})
