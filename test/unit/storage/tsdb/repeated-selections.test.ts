// Selections of blocks and their unions are cached. Repeated selectors are compared with a plain list of samples while
// the data changes.
import { afterEach, expect, it, vi } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { threadCaches } from '../../../../src/core/base/memory/thread-caches.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { printLabels } from '../../../../src/core/model/labels.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { knownPostingsMax } from '../../../../src/storage/tsdb/index/known-postings.ts'
import { mergedSource } from '../../../../src/storage/tsdb/query/merged-source.ts'
import { seriesUnion } from '../../../../src/storage/tsdb/query/series-union.ts'
import { readAll, writeBlock } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const { selections } = threadCaches
const usualBytes = selections.bytesMax
afterEach(() => void (selections.bytesMax = usualBytes))

const range = (length) => Array.from({ length }, (_, i) => i)
const labelsOf = (n) => ['__name__', 'm', 'n', `${n}`]

/** Each series has one sample, whose value is the number in its label. */
function blockOf(samples) {
  const disk = new MemoryDisk()
  const rows = samples.map(({ n, timeMs }) => ({ labels: { __name__: 'm', n: `${n}` }, samples: [[timeMs, n]] }))
  return BlockReader.open(disk, new PageCache(1 << 20), `/data/${writeBlock(disk, '/data', rows).ulid}`)
}

it.each([usualBytes, 64 << 10, 0])(
  'repeated selectors follow series, blocks, deletions and shards, with a cache of %d bytes',
  (bytesMax) => {
    selections.bytesMax = bytesMax
    const rng = seededRng(1)
    const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks'), {
      samplesPerChunk: 10,
      chunkRangeMs: 1000,
    })
    const inHead = new Map()
    const stored = []
    const replaceBlock = (index) => {
      const samples = range(10).flatMap((n) =>
        n === index || rng.below(2) === 0 ? [{ n, timeMs: index * 10 + rng.below(10) }] : [],
      )
      stored[index] = { samples, block: blockOf(samples) }
    }
    const addOrRemove = (n) => {
      const known = inHead.get(n)
      if (inHead.delete(n)) return head.removeSeries(new Set([known.series]))
      const bytes = labelBytes(labelsOf(n))
      const series = head.series(bytes, 0, bytes.length, 0, head.seriesCreated)
      head.append(series, Float64Array.of(50), new Uint32Array(Float64Array.of(n).buffer), 0)
      inHead.set(n, { n, timeMs: 50, series })
    }
    const moveToOtherShard = (n) => inHead.has(n) && (head.shards[inHead.get(n).series] ^= 1)
    const deleteInBlock = (n) => {
      const one = stored[rng.below(3)]
      one.block.hide([equals('n', `${n}`)], 0, 99)
      one.samples = one.samples.filter((sample) => sample.n !== n)
    }
    const parts = () =>
      stored.map(({ block }) => ({
        minTime: block.meta.minTime,
        maxTime: block.meta.maxTime - 1,
        select: block.selectCompiled.bind(block),
      }))
    const check = (kind, startMs, shards) => {
      const expected = {}
      const ofShards = [...inHead.values()].filter(({ series }) => shards?.[head.shards[series]] !== 0)
      for (const { n, timeMs } of [...stored.flatMap(({ samples }) => samples), ...ofShards])
        if (timeMs >= startMs && (kind === '=~' ? n < 5 : n >= 5))
          (expected[printLabels(labelsOf(n))] ??= []).push([timeMs, n])
      const matchers = [equals('__name__', 'm'), { name: 'n', kind, value: '[0-4]' }]
      expect(readAll(mergedSource(head, parts, { shards }).select({ matchers, startMs, endMs: 99 }))).toEqual(expected)
    }

    range(3).forEach(replaceBlock)
    const changes = [addOrRemove, addOrRemove, moveToOtherShard, deleteInBlock, (n) => replaceBlock(n % 3)]
    for (let step = 0; step < 60; step++) {
      changes[rng.below(changes.length)](rng.below(10))
      for (const kind of ['=~', '!~']) {
        check(kind, 0, null)
        check(kind, rng.below(30), Uint8Array.of(1, rng.below(2)))
      }
    }
  },
)

it('selections and their unions are kept up to a size', () => {
  const block = blockOf(range(knownPostingsMax + 1).map((n) => ({ n, timeMs: 1 })))
  const union = (value) =>
    seriesUnion([block.select({ matchers: [{ name: 'n', kind: '!=', value }], startMs: 0, endMs: 1 })], () => {})
  expect([union('0').merged.count, union('0') === union('0')]).toEqual([knownPostingsMax, true])
  expect([union('').merged.count, union('') === union('')]).toEqual([knownPostingsMax + 1, false])
})

function blockWith(labelSets) {
  const disk = new MemoryDisk()
  const rows = labelSets.map((labels) => ({ labels, samples: [[0, 1]] }))
  return BlockReader.open(disk, new PageCache(1 << 20), `/data/${writeBlock(disk, '/data', rows).ulid}`)
}

it.each([1, 2, 64, 65, 100])('a list of %i series is intersected with a longer one', (count) => {
  const block = blockWith(range(200).map((n) => ({ a: `${1_000 + n}`, few: `${n >= 200 - count}`, odd: `${n % 2}` })))
  for (const odd of [0, 1]) {
    const set = block.select({
      matchers: [{ name: 'few', kind: '=~', value: 'true' }, equals('odd', `${odd}`)],
      startMs: 0,
      endMs: 0,
    })
    expect(range(set.length).map((i) => set.labels(i)[1] - 1_000)).toEqual(
      range(200).filter((n) => n >= 200 - count && n % 2 === odd),
    )
  }
})

it('a selector finds its series although another query runs while it tests a pattern', () => {
  const block = blockWith(range(20).map((n) => ({ __name__: `m${n}`, a: `${n}x`, b: `${n}x` })))
  const selector = (n) =>
    compileMatchers([equals('__name__', `m${n}`), ...['a', 'b'].map((name) => ({ name, kind: '=~', value: `${n}.+` }))])
  const [metric, a, b] = selector(3)
  const matches = (value) => {
    block.selectCompiled(selector(4), 0, 0)
    return a.matches(value)
  }
  expect(block.selectCompiled([metric, { ...a, matches }, b], 0, 0).length).toBe(1)
})

it.each([
  { series: 512, readsIndex: false },
  { series: 513, readsIndex: true },
])(
  'a new selector of known pairs finds nothing; with a list of $series, it reads the index: $readsIndex',
  ({ series, readsIndex }) => {
    const block = blockWith([
      { __name__: 'up', host: 'a' },
      ...range(series).map((n) => ({ __name__: `m${n}`, host: 'b' })),
    ])
    const count = (name, host) =>
      block.select({ matchers: [equals('__name__', name), equals('host', host)], startMs: 0, endMs: 0 }).length
    selections.clear()
    expect([count('up', 'a'), count('m7', 'b')]).toEqual([1, 1])

    const find = vi.spyOn(block.index.table, 'find')
    expect([count('up', 'b'), count('m7', 'a')]).toEqual([0, 0])
    expect(find.mock.calls.length > 0).toBe(readsIndex)
  },
)
