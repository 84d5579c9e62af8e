// Blocks against arrays, with sizes on both sides of the thresholds of the index, the page cache and the file writer.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { compareLabels, labelValue } from '../../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { Cursor } from '../../../../src/storage/tsdb/block/cursor.ts'
import { FileWriter } from '../../../../src/storage/tsdb/block/file-writer.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { pageBytes, PageCache, PagedFile } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'
import { compactBlocks } from '../../../../src/storage/tsdb/compact/merge.ts'
import {
  expectSameLines,
  expectSelection,
  modelSeed,
  numberedLabels,
  pick,
  randomSelector,
  type ModelSeries,
} from '../../../support/tsdb/series-model.ts'

const isLong = process.env['LONG'] === '1'

function world() {
  const disk = simulatedDisk(seededRng(1))
  const cache = new PageCache(1 << 20)
  const open = (ulid: string) => BlockReader.open(disk, cache, `/blocks/${ulid}`)
  let blocks = 0
  const write = (model: readonly ModelSeries[], perChunk = 120): BlockReader => {
    const ulid = ulidFrom(1, String(blocks++))
    const writer = new BlockWriter(disk, '/blocks', ulid, 100_000)
    const columns = new SampleColumns()
    for (const { labels, samples } of model.toSorted((a, b) => compareLabels(a.labels, b.labels))) {
      columns.clear()
      for (const [time, text] of samples) columns.push(time, Number(text))
      const starts = Array.from({ length: Math.ceil(samples.size / perChunk) }, (_, i) => i * perChunk)
      writer.add(
        labels,
        starts.flatMap((from) => encodeChunks(columns, from, Math.min(samples.size, from + perChunk))),
      )
    }
    writer.finish({ minTime: 0, maxTime: 1e6, compaction: newCompaction(ulid), shard: null })
    return open(ulid)
  }
  return { open, write, compact: (all: BlockReader[]) => open(finishSteps(compactBlocks(disk, '/blocks', all))!.ulid) }
}

const samplesAt = (times: readonly number[], value: number) =>
  new Map(times.map((time) => [time, String(value + time)]))

// 32: every such symbol and value is remembered; 4,096: entries written at once; 65,536: cached symbols
it.each([1, 32, 33, 65, 4097, ...(isLong ? [4096, 70_000] : [])])(
  '%i series are written, deleted and compacted',
  { timeout: 600_000 },
  (count) => {
    const rng = seededRng(modelSeed + count)
    const { open, write, compact } = world()
    const seriesOf = (first: number, times: number[]) =>
      Array.from({ length: count }, (_, i) => ({
        labels: numberedLabels(first + i),
        samples: samplesAt(times, first + i),
      }))
    const check = (block: BlockReader, model: readonly ModelSeries[]): void => {
      expectSelection(block, model, [{ name: 'all', kind: '=', value: 'yes' }])
      for (let i = 0; i < (count < 100 ? 40 : 6); i++)
        expectSelection(block, model, randomSelector(rng, count), rng.below(3), 2 + rng.below(3))
    }
    const first = seriesOf(0, [1, 2])
    const block = write(first)
    check(block, first)
    const ids = first.map(({ labels }) => labelValue(labels, 'id')).sort()
    expectSameLines(block.labelValues('id'), ids)
    expect(
      ids.filter(
        (id) => block.index.postingsOf('id', id).length !== 1 || block.index.postingsOf('id', `${id}!`).length > 0,
      ),
    ).toEqual([])

    block.delete([{ name: '__name__', kind: '=', value: 'm0' }], 0, 1)
    for (const [n, { samples }] of first.entries()) if (n % 2 === 0) samples.delete(1)
    const half = count >> 1
    const second = seriesOf(half, [2, 3])
    const merged = compact([open(block.meta.ulid), write(second)])
    for (const [i, series] of second.entries())
      first[half + i] = { ...series, samples: new Map([...(first[half + i]?.samples ?? []), ...series.samples]) }
    check(merged, first)
  },
)

it('long labels, many labels and many chunks need more than the first read, and the writer needs its temporary file', () => {
  const times = (count: number) => Array.from({ length: count }, (_, i) => i * 1000)
  const long = [2047, 2048, 4096, 40_000, 255_000, 250_000].map((length, n) => ({
    labels: ['a', `${n}`.padEnd(length, 'x')],
    samples: samplesAt([1], n),
  }))
  const wide = [32, 33, 1000].map((count) => ({
    labels: times(count).flatMap((i) => [`l${1e6 + i}`, `${count}`]),
    samples: samplesAt([1], count),
  }))
  const deep = [64, 65, 900].map((count) => ({ labels: ['b', `${count}`], samples: samplesAt(times(count), 0.1) }))
  // Two bytes for each name and value: more than 4 MB. With more than 4 million label pairs, the postings are written
  // in several passes
  const shared = wide[2]!.labels
  const many = times(isLong ? 4300 : 1100).map((n) => ({
    labels: ['c', `${n}`, ...shared],
    samples: samplesAt([1], n),
  }))
  const model = [...long, ...wide, ...deep, ...many]
  const block = world().write(model, 1)
  expectSelection(block, model, [{ name: 'c', kind: '=~', value: '|0|5..000|1099000' }])
  expect(block.index.postingsOf(shared.at(-2)!, shared.at(-1)!).length).toBe(many.length + 1)
  for (const { labels } of long) expectSelection(block, long, [{ name: 'a', kind: '=', value: labels[1]! }])
})

it('a file is read as it was written, in pieces of any size', () => {
  const rng = seededRng(modelSeed)
  const disk = simulatedDisk(rng)
  const sizes = [0, 1, 16 << 10, pageBytes, 8 * pageBytes, 1 << 20].flatMap((size) => [size, size + 1])
  const parts = sizes
    .toSorted(() => rng.next() - 0.5)
    .map((size) => new Uint8Array(size).map((_, i) => (i * 31 + size) % 251))
  const writer = new FileWriter(disk, '/file')
  for (const part of parts) writer.raw(part)
  finishSteps(writer.finish())
  const model = Buffer.concat(parts)
  const cache = new PageCache(0)
  const file = new PagedFile(disk, cache, '/file')
  for (let i = 0; i < 300; i++) {
    const offset = Math.max(0, rng.below(model.length / pageBytes) * pageBytes + rng.below(3) - 1)
    const length = Math.min(pick(rng, sizes), model.length - offset)
    const { bytes, at, end } = file.seek(new Cursor(), offset, length)
    for (const read of [file.read(offset, length), bytes.subarray(at, end)])
      expect(model.subarray(offset, offset + length).equals(read), `${length} bytes at ${offset}`).toBe(true)
    expect(cache.residentBytes).toBeLessThanOrEqual(4 * pageBytes)
  }
})
