// Series of several blocks and the head as one set, against a plain map.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { labelsFromObject, printLabels } from '../../../../src/core/model/labels.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { IdList, LabelIds } from '../../../../src/core/model/label-ids.ts'
import { LabelSets } from '../../../../src/core/model/label-sets.ts'
import { headPart, mergedSource, type SeriesPart } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { readAll, writeBlock, type Row, type Sample } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'
import { appendFloat, halves } from '../../../support/tsdb/floats.ts'
import { repetitions } from '../../../support/long-tests.ts'

const windowMs = 1000

it.each(Array.from({ length: repetitions(30) }, (_, seed) => seed))('seed %i', (seed) => {
  const rng = seededRng(seed)
  const disk = new MemoryDisk()
  const cache = new PageCache(1 << 20)
  const head = new Head(new ChunkStore(disk, () => '/chunks', 1 << 20), { samplesPerChunk: 4, chunkRangeMs: windowMs })
  const parts: SeriesPart[] = []
  const expected = new Map<string, Map<number, number>>()
  // label sets that are alike: the same texts under other names, one more label, one less
  const texts = ['a', 'b', 'ab', 'ä', '']
  const pick = (list: readonly string[]): string => list[rng.below(list.length)]!
  const labelSet = (): Record<string, string> => ({ __name__: 'm', a: pick(texts), b: pick(texts), ab: pick(texts) })
  const windows = 1 + rng.below(5)
  for (let window = 0; window < windows; window++) {
    const rows = new Map<string, Row>()
    for (let k = rng.below(25); k >= 0; k--) {
      const labels = labelSet()
      const times = [
        ...new Set(Array.from({ length: 1 + rng.below(5) }, () => window * windowMs + rng.below(windowMs))),
      ].sort((x, y) => x - y)
      const samples = times.map((time): Sample => [time, rng.below(1000)])
      rows.set(printLabels(labelsFromObject(labels)), { labels, samples })
    }
    const isHead = window === windows - 1
    for (const [key, { labels, samples }] of rows) {
      const known = expected.get(key) ?? new Map<number, number>()
      expected.set(key, known)
      const bytes = labelBytes(labelsFromObject(labels))
      for (const [time, value] of samples) {
        known.set(time, value)
        if (!isHead) continue
        appendFloat(head, head.series(bytes, 0, bytes.length, 0), time, halves(value))
      }
    }
    if (isHead) continue
    // some blocks say more time than they have samples for, some are told of twice (an overlap)
    const range = rng.chance(0.5) ? { minTime: window * windowMs, maxTime: (window + 1) * windowMs } : {}
    for (let copy = rng.below(2); copy >= 0; copy--) {
      const meta = writeBlock(disk, '/data', [...rows.values()], { ...range, ulid: ulidFrom(window, `${copy}`) })
      const block = BlockReader.open(disk, cache, `/data/${meta.ulid}`)
      parts.push({
        minTime: meta.minTime,
        maxTime: meta.maxTime - 1,
        select: (matchers, startMs, endMs) => block.selectCompiled(matchers, startMs, endMs),
      })
    }
  }
  const source = mergedSource(head, () => parts)
  for (const [startMs, endMs] of [
    [-1e9, 1e9],
    [0, windowMs * windows],
    [rng.below(windowMs), windowMs * (1 + rng.below(windows))],
  ] as const) {
    const found = readAll(source.select({ matchers: [{ name: '__name__', kind: '=', value: 'm' }], startMs, endMs }))
    const wanted = Object.fromEntries(
      Array.from(expected, ([key, samples]) => [
        key,
        [...samples].filter(([time]) => time >= startMs && time <= endMs).sort(([x], [y]) => x - y),
      ]),
    )
    for (const [key, samples] of Object.entries(found)) expect([key, samples]).toEqual([key, wanted[key]])
    for (const [key, samples] of Object.entries(wanted)) if (samples.length > 0) expect(found[key]).toEqual(samples)
  }
})

it('numbers label sets, each once', () => {
  const ids = new LabelIds()
  const sets = new LabelSets(ids)
  const list = new IdList()
  const known = new Map<string, number>()
  const rng = seededRng(7)
  for (let i = 0; i < 20_000; i++) {
    const labels = Array.from({ length: rng.below(6) * 2 }, () => String(rng.below(12)))
    list.length = 0
    for (const text of labels) list.push(ids.of(text))
    const key = JSON.stringify(labels)
    const number = sets.add(list)
    expect(number).toBe(known.get(key) ?? known.size)
    known.set(key, number)
    expect(sets.labels(number)).toEqual(labels)
  }
  expect(sets.count).toBe(known.size)
})

it('has the series of several heads in the order in which they were created', () => {
  const heads = [0, 1].map(
    (n) =>
      new Head(new ChunkStore(new MemoryDisk(), () => `/chunks${n}`, 1 << 20), {
        samplesPerChunk: 4,
        chunkRangeMs: windowMs,
      }),
  )
  const write = (head: Head, n: number): void => {
    const bytes = labelBytes(labelsFromObject({ __name__: 'm', n: String(n) }))
    appendFloat(head, head.series(bytes, 0, bytes.length, 0, 1000 + n), n, halves(n))
  }
  for (const n of [1, 3, 4]) write(heads[0]!, n)
  for (const n of [5, 4, 2]) write(heads[1]!, n)
  const set = mergedSource(heads[0]!, () => [headPart(heads[1]!)]).select({ matchers: [], startMs: 0, endMs: 10 })
  expect(Array.from({ length: set.length }, (_, i) => printLabels(set.labels(i)))).toEqual(
    [1, 2, 3, 4, 5].map((n) => `{__name__="m", n="${n}"}`),
  )
  const into = new SampleColumns()
  set.read(1, into)
  expect([...into.times.subarray(0, into.length)]).toEqual([2])
  expect(set.createdUs!(4)).toBe(1005)
})

it.each(['=~', '!~'] as const)('stops looking through values for %s when the query is canceled', (kind) => {
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks', 1 << 20), {
    samplesPerChunk: 4,
    chunkRangeMs: windowMs,
  })
  for (let n = 0; n < 100; n++) {
    const bytes = labelBytes(labelsFromObject({ __name__: 'm', n: String(n) }))
    appendFloat(head, head.series(bytes, 0, bytes.length, 0), 1, halves(1))
  }
  const source = mergedSource(head, () => [])
  let tried = 0
  const select = (max: number, value = '[1-4].*7'): number => {
    tried = 0
    const tick = (): void => {
      if (++tried > max) throw new Error('canceled')
    }
    return source.select({ matchers: [{ name: 'n', kind, value }], startMs: 0, endMs: 10, tick }).length
  }
  expect(select(100)).toBe(kind === '=~' ? 4 : 96)
  expect(() => select(10, '[1-5].*7')).toThrow('canceled')
  expect(tried).toBe(11)
})

it('makes the labels that are looked at, and no others', () => {
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks', 1 << 20), {
    samplesPerChunk: 4,
    chunkRangeMs: windowMs,
  })
  const bytes = labelBytes(labelsFromObject({ __name__: 'm', a: '1', b: '2', c: '3' }))
  appendFloat(head, head.series(bytes, 0, bytes.length, 0), 1, halves(1))
  const labelsOf = (names?: readonly string[]) =>
    mergedSource(head, () => [])
      .select({ matchers: [], startMs: 0, endMs: 10, inAnyOrder: true, ...(names !== undefined && { names }) })
      .labels(0)
  expect(labelsOf(['c', 'a', 'unknown'])).toEqual(['a', '1', 'c', '3'])
  expect(labelsOf()).toEqual(['__name__', 'm', 'a', '1', 'b', '2', 'c', '3'])
})

describe('copies of labels', () => {
  const series = 20_000
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks', 1 << 20), {
    samplesPerChunk: 4,
    chunkRangeMs: windowMs,
  })
  for (let n = 0; n < series; n++) {
    const bytes = labelBytes(['n', `${n}`])
    appendFloat(head, head.series(bytes, 0, bytes.length, 0, n), 1, halves(n))
  }
  const select = (parts, bytesMax = Infinity) => {
    const memory = { bytes: 0 }
    const reserve = (bytes) => {
      if ((memory.bytes += bytes) > bytesMax) throw new Error('no room')
    }
    const view = head.views.open()
    const set = mergedSource(head, () => parts, { view }).select({ matchers: [], startMs: 0, endMs: 10, reserve })
    return { set, view, memory }
  }
  const valueAt = (set, index) => {
    const into = new SampleColumns()
    set.read(index, into)
    return into.values[0]
  }

  it('are reserved when parts are merged', () => {
    expect(select([]).memory.bytes).toBe(0)
    expect(select([headPart(head)]).memory.bytes).toBeGreaterThan(100 * series)
    expect(() => select([headPart(head)], 100 * series)).toThrow('no room')
  })

  it('are not read if their union cannot fit', () => {
    const part = headPart(head)
    const unread = {
      ...part,
      select: (...given) => ({ ...part.select(...given), idReader: () => expect.unreachable() }),
    }
    expect(() => select([unread], 50 * series)).toThrow('no room')
  })

  it('are reserved once, however often data is removed', () => {
    const { set, view, memory } = select([headPart(head)])
    const sizes = [memory.bytes]
    for (let removal = 0; removal < 2; removal++) {
      view.beforeRemoval()
      expect(valueAt(set, 7)).toBe(7)
      sizes.push(memory.bytes)
    }
    expect(sizes[1] - sizes[0]).toBeGreaterThan(100 * series)
    expect(sizes[2]).toBe(sizes[1])
  })

  it('that do not fit fail the query, and not the removal', () => {
    const { set, view } = select([], 100 * series)
    view.beforeRemoval()
    view.beforeRemoval()
    expect(() => valueAt(set, 7)).toThrow('no room')
    expect(() => set.labels(7)).toThrow('no room')
  })

  it('are not made for a closed set', () => {
    const { set, view, memory } = select([])
    set.close()
    view.beforeRemoval()
    expect(memory.bytes).toBe(0)
  })
})
