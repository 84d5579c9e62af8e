// Indexes with more symbols than their writer and their readers may keep in memory.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { compareLabels } from '../../../../src/core/model/labels.ts'
import { pageBytes, PageCache, PagedFile } from '../../../../src/storage/tsdb/block/pages.ts'
import { SymbolCache } from '../../../../src/storage/tsdb/block/symbol-cache.ts'
import { IndexReader, SeriesEntry } from '../../../../src/storage/tsdb/index/reader.ts'
import { IndexWriter } from '../../../../src/storage/tsdb/index/writer.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const rng = seededRng(1)
const prefixes = ['a', 'pod', '\ufeff', '\uffee', '😀', 'é'.repeat(90)]
const text = (range) => `${prefixes[rng.below(prefixes.length)]}${rng.below(range)}`
const series = Array.from({ length: 3000 }, (_, i) => ['a', text(3), 'id', `${text(1e6)}-${i}`, 'pod', text(500)]).sort(
  compareLabels,
)

function written(memoryBytes) {
  const disk = new MemoryDisk()
  disk.makeDirectory('/block')
  const writer = new IndexWriter(disk, '/block/index', memoryBytes)
  for (const [ref, labels] of series.entries()) writer.add(labels, [{ minTime: 0, maxTime: 1, ref }])
  const hasSpilled = disk.exists('/block/index.spill')
  finishSteps(writer.finish())
  expect(disk.list('/block')).toEqual(['index'])
  return { disk, hasSpilled, bytes: Buffer.from(disk.read('/block/index')) }
}

it.each([1000, 60_000])('writes the same index with %i bytes of memory as with enough', (memoryBytes) => {
  const small = written(memoryBytes)
  const large = written(Infinity)
  expect([small.hasSpilled, large.hasSpilled, small.bytes.equals(large.bytes)]).toEqual([true, false, true])

  const index = new IndexReader(new PagedFile(small.disk, new PageCache(0), '/block/index'))
  const symbols = [...new Set(['', ...series.flat()])].map((symbol) => Buffer.from(symbol))
  expect([...index.symbols.all()]).toEqual(symbols.sort((a, b) => a.compare(b)).map(String))
  const entry = new SeriesEntry()
  const labelsOf = (ref) => (index.series(ref, entry), index.labels(entry))
  expect(series.flatMap((labels) => Array.from(index.postingsOf('id', labels[3]), labelsOf))).toEqual(series)
})

it('keeps the symbols of all indexes while they fit, and within one limit when they do not', () => {
  const cache = new SymbolCache(10_000)
  const maps = Array.from({ length: 10 }, () => new Map())
  const counts = Array.from({ length: 1000 }, (_, i) => {
    cache.add(maps[i % 10], i, 'x'.repeat(36))
    return maps.reduce((sum, map) => sum + map.size, 0)
  })
  expect([counts[99], Math.max(...counts)]).toEqual([100, 100])
})

it('frees the symbols of a closed index, and their part of the limit', () => {
  const { disk } = written(Infinity)
  const cache = new PageCache(0)
  const read = () => {
    const file = new PagedFile(disk, cache, '/block/index')
    const { symbols } = new IndexReader(file)
    for (let i = 0; i < 20; i++) symbols.lookup(i)
    return file
  }
  const staying = read()
  for (let i = 0; i < 50; i++) {
    const file = read()
    file.close()
    expect([file.symbols.size, staying.symbols.size]).toEqual([0, 20])
  }
})

it.each([400, 13_000])('reads no page for each of %i symbols in random order', (count) => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/block')
  const writer = new IndexWriter(disk, '/block/index')
  const values = Array.from({ length: count }, (_, i) => String(i).padStart(100, '0'))
  for (const [ref, value] of values.entries()) writer.add(['a', value], [{ minTime: 0, maxTime: 1, ref }])
  finishSteps(writer.finish())
  const { symbols } = new IndexReader(new PagedFile(disk, new PageCache(0), '/block/index'))
  const drawn = [0, count - 1, ...Array.from({ length: 300 }, () => rng.below(count))]
  const before = disk.bytesRead
  expect(drawn.map((i) => symbols.lookup(i + 1))).toEqual(drawn.map((i) => values[i]))
  expect((disk.bytesRead - before) / drawn.length).toBeLessThan(pageBytes / 8)
})
