import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { counterOf } from '../../../support/tsdb/histograms.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { encodeLabels, labelBytes, placementHash } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject, type Labels } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { staleHigh, staleLow, staleNaN } from '../../../../src/core/model/staleness.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { ExemplarRing } from '../../../../src/storage/tsdb/head/exemplars.ts'
import { Head, outcome } from '../../../../src/storage/tsdb/head/head.ts'
import { readNewest, readSeries } from '../../../../src/storage/tsdb/head/read.ts'
import { selectSeries } from '../../../../src/storage/tsdb/head/select.ts'
import { checkSnapshot, restoreSnapshot } from '../../../../src/storage/tsdb/head/snapshot-read.ts'
import { snapshotBytes } from '../../../support/tsdb/snapshot-bytes.ts'
import { nodeDisk } from '../../../../src/core/ports/node/disk.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { truncate } from '../../../support/tsdb/truncate.ts'

function append(head: Head, series: number, time: number, value: number): number {
  return appendFloat(head, series, time, Number.isNaN(value) ? [staleHigh, staleLow] : halves(value))
}
const made: string[] = []
function freshDirectory(): string {
  made.push(mkdtempSync(join(tmpdir(), 'promhive-head-')))
  return made.at(-1)!
}
afterAll(() => made.forEach((path) => rmSync(path, { recursive: true })))
function newHead(directory = freshDirectory(), residentBytes = 8 << 20): Head {
  return new Head(new ChunkStore(nodeDisk(), (shard) => join(directory, String(shard)), residentBytes), {
    samplesPerChunk: 120,
    chunkRangeMs: 7_200_000,
  })
}
function seriesOf(head: Head, labels: Labels, shard = 0): number {
  const bytes = labelBytes(labels)
  return head.series(bytes, 0, bytes.length, shard)
}
function read(head: Head, series: number, from = -Infinity, to = Infinity): [number, number][] {
  const into = new SampleColumns()
  readSeries(head, series, from, to, into)
  return Array.from({ length: into.length }, (_, i) => [into.times[i]!, into.values[i]!])
}

/**
 * Random series: some constant, some counters, some noise, with gaps and staleness markers; the model is a plain list.
 */
function fill(head: Head, seed: number, seriesCount: number, samples: number): Map<number, [number, number][]> {
  const rng = seededRng(seed)
  const model = new Map<number, [number, number][]>()
  for (let s = 0; s < seriesCount; s++) {
    const series = seriesOf(
      head,
      labelsFromObject({ __name__: `m${s % 7}`, job: `j${s % 3}`, instance: String(s) }),
      s % 2,
    )
    const list: [number, number][] = []
    let time = 1_700_000_000_000 + rng.below(100_000)
    let value = rng.below(1000)
    for (let i = 0; i < samples; i++) {
      time += s % 3 === 0 ? 15_000 : 1 + rng.below(rng.chance(0.01) ? 4_000_000 : 30_000)
      if (s % 4 === 1) value += rng.below(100)
      else if (s % 4 === 2) value = (rng.next() - 0.5) * 10 ** rng.below(20)
      const given = rng.chance(0.01) ? staleNaN : value
      expect(append(head, series, time, given)).toBe(outcome.appended)
      list.push([time, given])
    }
    model.set(series, list)
  }
  return model
}

describe('head', () => {
  it('reads back what was appended, chunk by chunk, also when segments are on disk', () => {
    const head = newHead(freshDirectory(), 1 << 20)
    const model = fill(head, 1, 40, 700)
    expect(head.chunksCreated).toBeGreaterThan(100)
    for (const [series, list] of model) {
      expect(read(head, series)).toEqual(list)
      const from = list[100]![0]
      const to = list[300]![0]
      expect(read(head, series, from, to)).toEqual(list.slice(100, 301))
    }
  })

  it('runs of samples give the same chunks as single samples', () => {
    const one = newHead()
    const runs = newHead()
    const rng = seededRng(5)
    const kinds: ((value: number) => number)[] = [
      (value) => value,
      (value) => value + rng.below(100),
      (value) => (rng.chance(0.5) ? value : rng.below(9) - 4),
      () => (rng.next() - 0.5) * 10 ** rng.below(300),
      () => [staleNaN, Infinity, -0, 5e-324, 1][rng.below(5)]!,
    ]
    kinds.forEach((next, kind) => {
      for (const jitterMs of [0, 3, 40_000]) {
        const labels = labelsFromObject({ __name__: 'm', kind: String(kind), jitter: String(jitterMs) })
        const series = seriesOf(one, labels)
        expect(seriesOf(runs, labels)).toBe(series)
        const columns = new SampleColumns()
        let time = -15_000_000
        let value = 1
        for (let i = 0; i < 2000; i++) columns.push((time += 15_000 + rng.below(jitterMs + 1)), (value = next(value)))
        const { times, bits, length } = columns
        for (let i = 0; i < length;) {
          const end = Math.min(length, i + 1 + rng.below(30))
          const reached = runs.appendRun(series, times, bits, i, end)
          const to = reached > i ? reached : i + 1
          if (reached === i) expect(runs.append(series, times, bits, i)).toBe(outcome.appended)
          for (; i < to; i++) expect(one.append(series, times, bits, i)).toBe(outcome.appended)
          expect(runs.openChunk(series)).toEqual(one.openChunk(series))
        }
        const a = new SampleColumns()
        const b = new SampleColumns()
        readSeries(one, series, -Infinity, Infinity, a)
        readSeries(runs, series, -Infinity, Infinity, b)
        expect(b.bits.subarray(0, length * 2)).toEqual(a.bits.subarray(0, length * 2))
        expect(b.length).toBe(length)
        expect(b.times.subarray(0, length)).toEqual(a.times.subarray(0, length))
      }
    })
    expect([runs.minTime, runs.maxTime, runs.chunksCreated]).toEqual([one.minTime, one.maxTime, one.chunksCreated])
    expect(runs.memory).toEqual(one.memory)
  })

  it('samples of scrapes give the same chunks and outcomes as single samples', () => {
    const one = newHead()
    const across = newHead()
    const rng = seededRng(6)
    const odd = [staleNaN, NaN, Infinity, -0, 0, 1, 2 ** -1074]
    const kinds: ((value: number) => number)[] = [
      (value) => value,
      (value) => value + rng.below(100),
      (value) => (rng.chance(0.95) ? value : rng.next()),
      (value) => (rng.chance(0.9) ? value : odd[rng.below(odd.length)]!),
    ]
    const values = Array.from({ length: 12 }, () => 1)
    const seriesByRef = Uint32Array.from(values, (_, ref) => {
      seriesOf(one, ['ref', String(ref)])
      return seriesOf(across, ['ref', String(ref)]) + 1
    })
    let taken = 0
    for (let scrape = 0; scrape < 1500; scrape++) {
      const columns = new SampleColumns()
      const listed: number[] = []
      // a few scrapes are late, a few series are missing, listed twice, or older than their last sample; the last ref
      // is not announced
      const time = -9_000_000 + scrape * 15_000 + (rng.chance(0.02) ? rng.below(12_000) : 0)
      for (let ref = 0; ref <= values.length; ref++) {
        if (ref < values.length) values[ref] = kinds[ref % kinds.length]!(values[ref]!)
        for (let times = rng.chance(0.99) ? 1 : 2 * rng.below(2); times > 0; times--) {
          listed.push(ref)
          columns.push(rng.chance(0.995) ? time : time - 30_000, values[ref] ?? 1)
        }
      }
      const { times, bits, length } = columns
      const refs = Uint32Array.from(listed)
      for (let i = 0; i < length;) {
        const reached = across.appendAcross(seriesByRef, { refs, times, bits, length }, i)
        taken += reached - i
        for (; i < reached; i++) expect(one.append(seriesByRef[refs[i]!]! - 1, times, bits, i)).toBe(outcome.appended)
        const series = (seriesByRef[refs[i]!] ?? 0) - 1
        if (series >= 0) expect(across.append(series, times, bits, i)).toBe(one.append(series, times, bits, i))
        i++
      }
      // as when a block is cut
      if (scrape % 311 === 0) for (const head of [one, across]) head.closeChunk(0)
      const state = (head: Head) =>
        values.map((_, series) => `${head.openChunk(series).join()} ${head.mayHaveStaleMarkers[series]}`)
      expect([across.maxTime, ...state(across)]).toEqual([one.maxTime, ...state(one)])
    }
    expect(taken).toBeGreaterThan(1500 * values.length * 0.8)
    expect([across.chunksCreated, across.memory]).toEqual([one.chunksCreated, one.memory])
  })

  it('the newest sample of a range is the last of all in it, by bits', () => {
    const head = newHead()
    const model = fill(head, 3, 30, 400)
    const all = new SampleColumns()
    const newest = new SampleColumns()
    const last = ({ times, bits, length }: SampleColumns): unknown =>
      length === 0 ? null : [times[length - 1], bits[length * 2 - 2], bits[length * 2 - 1]]
    for (const [series, list] of model) {
      const end = list.at(-1)![0]
      if (series % 5 === 0) head.closeChunk(series)
      const ranges = [
        [-Infinity, Infinity],
        [end, end],
        [end + 1, end + 9],
        [end - 300_000, end - 1],
        [list[10]![0], list[200]![0]],
        [list[10]![0] + 1, list[10]![0] + 1],
      ]
      for (const [from, to] of ranges) {
        all.clear()
        newest.clear()
        readSeries(head, series, from!, to!, all)
        readNewest(head, series, from!, to!, newest)
        expect(last(newest)).toEqual(last(all))
      }
    }
  })

  it('finds the same series by the same labels and selects by matchers', () => {
    const head = newHead()
    for (let i = 0; i < 500; i++)
      seriesOf(
        head,
        labelsFromObject({ __name__: 'up', job: `j${i % 5}`, instance: `i${i}`, ...(i % 2 ? { odd: 'yes' } : {}) }),
        i % 4,
      )
    expect(head.live).toBe(500)
    for (let i = 0; i < 500; i++)
      seriesOf(
        head,
        labelsFromObject({ __name__: 'up', job: `j${i % 5}`, instance: `i${i}`, ...(i % 2 ? { odd: 'yes' } : {}) }),
        i % 4,
      )
    expect(head.live).toBe(500)
    const rows: [Parameters<typeof compileMatchers>[0], number][] = [
      [[{ name: '__name__', kind: '=', value: 'up' }], 500],
      [[{ name: 'job', kind: '=', value: 'j1' }], 100],
      [[{ name: 'job', kind: '=~', value: 'j1|j2' }], 200],
      [
        [
          { name: 'job', kind: '=~', value: 'j[1-3]' },
          { name: 'odd', kind: '=', value: '' },
        ],
        150,
      ],
      [[{ name: 'odd', kind: '!=', value: '' }], 250],
      [[{ name: 'odd', kind: '!=', value: 'yes' }], 250],
      [
        [
          { name: '__name__', kind: '=', value: 'up' },
          { name: 'instance', kind: '!~', value: 'i1.*' },
        ],
        500 - 111,
      ],
      [[{ name: 'nothing', kind: '=', value: 'x' }], 0],
      [
        [
          { name: 'nothing', kind: '=', value: '' },
          { name: 'job', kind: '=', value: 'j0' },
        ],
        100,
      ],
      [
        [
          { name: '__name__', kind: '=~', value: '.+' },
          { name: 'instance', kind: '=~', value: 'i(1|2|3)' },
        ],
        3,
      ],
    ]
    for (const [matchers, count] of rows)
      expect([matchers, selectSeries(head, compileMatchers(matchers), null).length]).toEqual([matchers, count])
    expect(selectSeries(head, [], Uint8Array.of(0, 1, 0, 0)).length).toBe(125)
  })

  it('refuses what is old, out of order or repeated, and takes an exact repeat as seen', () => {
    const head = newHead()
    const series = seriesOf(head, labelsFromObject({ a: 'b' }))
    expect(append(head, series, 1000, 1)).toBe(outcome.appended)
    expect(append(head, series, 1000, 1)).toBe(outcome.unchanged)
    expect(append(head, series, 1000, 2)).toBe(outcome.duplicate)
    expect(append(head, series, 999, 2)).toBe(outcome.outOfOrder)
    expect(appendFloat(head, series, 1500, halves(5), 2000)).toBe(outcome.outOfBounds)
    expect(appendFloat(head, series, 2 ** 52, halves(5), 2000)).toBe(outcome.outOfBounds)
  })

  it('comes back from a snapshot and goes on as if nothing had happened', () => {
    const disk = freshDirectory()
    const head = newHead(disk)
    const model = fill(head, 2, 30, 400)
    const exemplars = new ExemplarRing(10)
    exemplars.add(3, { labels: ['t', '1'], value: 1, timeMs: 5, hasTime: true }, 0)
    const refs = Uint32Array.from(model.keys(), (series) => (head.shards[series] === 0 ? series + 1 : 0))
    const state = (shard: number) => ({
      shard,
      applied: 7,
      minTime: head.minTime,
      maxTime: head.maxTime,
      cutUntil: -Infinity,
      totals: [1, 2],
      publishers: [{ id: 9, lastSequence: 4, refs: shard === 0 ? refs : new Uint32Array(0) }],
      exemplars: [...exemplars.entries()],
    })
    const files = [0, 1].map((shard) => snapshotBytes(head, state(shard)))
    const again = newHead(disk)
    const back = files.map((file) => {
      expect(checkSnapshot(file)).toBeNull()
      return restoreSnapshot(again, file)
    })
    again.index()
    expect(again.live).toBe(head.live)
    expect(back[0]!.publishers[0]).toMatchObject({ id: 9, lastSequence: 4 })
    expect(back[1]!.exemplars).toHaveLength(1)
    for (const [series, list] of model) {
      const same = seriesOf(again, head.labels(series), head.shards[series]!)
      expect(read(again, same)).toEqual(list)
      const next = list.at(-1)![0] + 15_000
      expect(append(again, same, next, 42)).toBe(outcome.appended)
      expect(read(again, same)).toEqual([...list, [next, 42]])
    }
    files[0]![files[0]!.length >> 1]! ^= 1
    expect(checkSnapshot(files[0]!)).toBe('checksum does not match')
  })

  it('drops chunks before a time, and series that hold nothing and that nobody holds', () => {
    const head = newHead()
    const model = fill(head, 3, 20, 300)
    const held = [...model.keys()][0]!
    head.holders[held] = 1
    expect(truncate(head, head.shards[held]!, Infinity).size).toBe(9)
    expect(truncate(head, 1 - head.shards[held]!, Infinity).size).toBe(10)
    expect(head.live).toBe(1)
    expect(head.chunks.live).toBe(0)
    expect(selectSeries(head, compileMatchers([{ name: 'job', kind: '=~', value: 'j.' }]), null)).toHaveLength(1)
    // freed numbers are used again and lists stay ascending
    truncate(head, head.shards[held]!, Infinity)
    expect(head.live).toBe(1)
    for (let i = 0; i < 20; i++)
      append(head, seriesOf(head, labelsFromObject({ __name__: 'new', job: 'j9', n: String(i) })), 1000, i)
    const all = selectSeries(head, compileMatchers([{ name: 'job', kind: '=~', value: 'j.' }]), null)
    expect([...all]).toEqual([...all].sort((a, b) => a - b))
    expect(all).toHaveLength(21)
  })

  it('gives back what series that come and go have brought: values, names, places of labels', () => {
    const head = newHead()
    const sizes: number[] = []
    const perRound = 1500
    const labels = (round: number, i: number): Labels =>
      labelsFromObject({
        __name__: 'm',
        always: 'here',
        pod: `pod-${round}-${i}-with-a-long-tail`,
        // a name of its own now and then, and label sets of several lengths
        ...(i % 500 === 0 ? { [`only_${round}_${i}`]: 'x' } : {}),
        ...((round + i) % 3 === 0 ? { extra: String(i % 7) } : {}),
      })
    for (let round = 0; round < 30; round++) {
      const time = 1_700_000_000_000 + round * 60_000
      for (let i = 0; i < perRound; i++) append(head, seriesOf(head, labels(round, i)), time, i)
      const removed = truncate(head, 0, time)
      expect(removed.size).toBe(round === 0 ? 0 : perRound)
      expect([...head.pairs.names()].sort()).toEqual(
        ['__name__', 'always', 'extra', 'pod', ...[0, 500, 1000].map((i) => `only_${round}_${i}`)].sort(),
      )
      for (const i of [0, 7, perRound - 1]) {
        const matchers = (of: number) =>
          compileMatchers([{ name: 'pod', kind: '=', value: `pod-${of}-${i}-with-a-long-tail` }])
        const [found, ...more] = selectSeries(head, matchers(round), null)
        expect(more).toEqual([])
        expect(head.labels(found!)).toEqual(labels(round, i))
        expect(read(head, found!)).toEqual([[time, i]])
        expect(selectSeries(head, matchers(round - 1), null).length).toBe(0)
      }
      expect(selectSeries(head, compileMatchers([{ name: 'always', kind: '=', value: 'here' }]), null).length).toBe(
        perRound,
      )
      sizes.push(Object.values(head.memory).reduce((sum, bytes) => sum + bytes, 0))
    }
    expect(Math.max(...sizes.slice(5))).toBe(Math.max(...sizes.slice(0, 5)))
  })

  it('places all series of a classic histogram on one shard', () => {
    const placeOf = (labels) => {
      const writer = new ByteWriter()
      encodeLabels(labelsFromObject(labels), writer)
      return placementHash(writer)
    }
    const hashes = ['0.1', '1', '+Inf'].map((le) => placeOf({ __name__: 'x_bucket', le, job: 'a' }))
    expect(new Set(hashes).size).toBe(1)
    expect(placeOf({ __name__: 'x_bucket', job: 'a' })).toBe(hashes[0])
    expect(placeOf({ __name__: 'x_bucket', job: 'b' })).not.toBe(hashes[0])
  })
})

it('of an agent: knows series and their newest times, and keeps no full chunks', () => {
  const chunks = new ChunkStore(nodeDisk(), (shard) => join(freshDirectory(), String(shard)), 8 << 20)
  const head = new Head(chunks, { samplesPerChunk: 10, chunkRangeMs: 7_200_000, forgetsChunks: true })
  const series = seriesOf(head, labelsFromObject({ __name__: 'up' }))
  for (let i = 1; i <= 95; i++) expect(append(head, series, i * 1000, i)).toBe(outcome.appended)
  expect(append(head, series, 90_000, 1)).toBe(outcome.outOfOrder)
  expect([read(head, series).length, head.chunksCreated, head.newestChunk[series]]).toEqual([5, 0, 0])
})

it('a float 0 does not repeat a histogram of the same time', () => {
  const head = newHead()
  const series = seriesOf(head, ['__name__', 'a'])
  head.appendHistogram(series, 10, counterOf(Float64Array.of(1)), 0)
  expect([append(head, series, 10, 1), append(head, series, 10, 0)]).toEqual([outcome.duplicate, outcome.duplicate])
})

it('a series whose late chunks were all lost can be removed after a restart', () => {
  const head = newHead()
  const series = seriesOf(head, ['__name__', 'a'])
  head.outOfOrder.restore(0, { series, times: [], bits: [], histograms: null }, 0)
  expect([...head.removeUnused(0)]).toEqual([series])
})

it('a late sample does not replace one of the same time that came in order', () => {
  const head = newHead()
  const series = seriesOf(head, ['__name__', 'a'])
  for (const time of [10, 20]) append(head, series, time, 1)
  head.outOfOrder.insert(0, series, 10, { high: 0, low: 0, histogram: null })
  expect(read(head, series, 0, 15)).toEqual([[10, 1]])
})

it('a paused query does not see a new series that has the number of a removed one', () => {
  const head = newHead()
  const series = seriesOf(head, ['__name__', 'a'])
  append(head, series, 20, 1)
  const view = head.views.open()
  view.freeze()
  head.removeSeries(new Set([series]))
  expect(seriesOf(head, ['__name__', 'b'])).toBe(series)
  append(head, series, 10, 1)
  const into = new SampleColumns()
  readSeries(head, series, 0, 30, into, view.caps[series])
  expect(into.length).toBe(0)
})

it.each(['close', 'advance'])(
  'frees the times that views share only when none can use them (%s comes last)',
  (last) => {
    const head = newHead()
    const series = seriesOf(head, ['__name__', 'a'])
    append(head, series, 20, 1)
    const first = head.views.open()
    const second = head.views.open()
    first.freeze()
    second.freeze()
    const { caps } = first
    if (last === 'close') head.views.advance()
    first.close()
    first.close()
    expect(second.capOf(series)).toBe(20)
    second.close()
    expect(caps.buffer.detached).toBe(last === 'close')
    head.views.advance()
    expect(caps.buffer.detached).toBe(true)
  },
)
