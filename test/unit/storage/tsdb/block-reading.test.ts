// Chunk buffers, cached label values and the two ways to find the values of some series, on both sides of their
// thresholds.
import { expect, it } from 'vitest'
import { crc32c } from '../../../../src/core/base/crc32c.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import {
  ChunkSegmentsReader,
  ChunkSegmentsWriter,
  readBytesMin,
} from '../../../../src/storage/tsdb/block/chunk-segments.ts'
import { Cursor } from '../../../../src/storage/tsdb/block/cursor.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { bufferBytes } from '../../../../src/storage/tsdb/block/read-buffers.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { entriesPerRead } from '../../../../src/storage/tsdb/index/label-values.ts'
import { readAll, writeBlock, xorChunks } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const open = (disk, cache, rows, n = 0) =>
  BlockReader.open(disk, cache, `/data/${writeBlock(disk, '/data', rows, { ulid: ulidFrom(n, '') }).ulid}`)

it('reads chunks that end before, at and behind the end of a buffer, in any order', () => {
  const disk = new MemoryDisk()
  const samples = Array.from({ length: 30 }, (_, i) => [i * 10, Math.sin(i)])
  const [{ bytes: data }] = xorChunks(samples)
  // A decoder ignores what follows the last sample
  const lengths = [readBytesMin, bufferBytes].flatMap((size) => Array.from({ length: 12 }, (_, i) => size - 10 + i))
  const chunks = [...lengths, 3 * bufferBytes, data.length].map((length, i) =>
    Buffer.concat([data, Buffer.alloc(length - data.length, i)]),
  )
  const writer = new ChunkSegmentsWriter(disk, '/chunks', 1 << 19)
  const refs = chunks.map((chunk) => writer.add(1, chunk))
  Array.from(writer.finish())
  const reader = new ChunkSegmentsReader(disk, new PageCache(0), '/chunks')
  const views = refs.map((ref) => reader.read(ref, refs.at(-1)))
  for (const ref of [...refs, ...refs.toReversed()]) {
    for (const lastRef of [ref, refs.at(-1)]) {
      const into = new SampleColumns()
      reader.decode(ref, lastRef, -Infinity, Infinity, into)
      expect([...into.values.subarray(0, into.length)]).toEqual(samples.map(([, value]) => value))
    }
  }
  // Later reads have not overwritten what `read` returned
  expect(views.map((view, i) => chunks[i].equals(view))).not.toContain(false)
})

it.each([8, 9])('reads %i blocks in turn with eight buffers', (count) => {
  const disk = new MemoryDisk()
  const cache = new PageCache(4 * 8 * bufferBytes)
  const rowsOf = (n) => ['x', 'y', 'z'].map((a, i) => ({ labels: { a }, samples: [[0, n * 10 + i]] }))
  const blocks = Array.from({ length: count }, (_, n) => open(disk, cache, rowsOf(n), n))
  const bytesRead = ['x', 'y', 'z'].map((value, i) => {
    const before = disk.bytesRead
    const found = blocks.map((block) =>
      readAll(block.select({ matchers: [{ name: 'a', kind: '=', value }], startMs: 0, endMs: 0 })),
    )
    expect(found).toEqual(blocks.map((_, n) => ({ [`{a="${value}"}`]: [[0, n * 10 + i]] })))
    return disk.bytesRead - before
  })
  expect(bytesRead[1] > 0).toBe(count > 8)
})

it.each([
  [60, true],
  [90, false],
])('%i label values are cached in the smallest cache: %s', (count, isCached) => {
  const disk = new MemoryDisk()
  const cache = new PageCache(0)
  const values = Array.from({ length: count }, (_, i) => `ä${100 + i}`)
  const block = open(
    disk,
    cache,
    values.map((a) => ({ labels: { a }, samples: [[0, 1]] })),
  )
  expect(block.labelValues('a')).toEqual(values)
  block.labelValues('a').fill('changed by the caller')
  const before = disk.bytesRead
  expect(block.labelValues('a')).toEqual(values)
  expect(block.labelValues('a', [], 2)).toEqual(values.slice(0, 2))
  expect(disk.bytesRead === before).toBe(isCached)
  block.close()
  expect(cache.residentBytes).toBe(0)
})

it('keeps the label values of many blocks apart, and within the budget', () => {
  const disk = new MemoryDisk()
  const cache = new PageCache(0)
  const valuesOf = (n) => Array.from({ length: 50 }, (_, i) => `${n}-${100 + i}`)
  const blocks = Array.from({ length: 30 }, (_, n) =>
    open(
      disk,
      cache,
      valuesOf(n).map((a) => ({ labels: { a }, samples: [[0, 1]] })),
      n,
    ),
  )
  for (const [n, block] of [...blocks.entries(), ...blocks.entries()]) {
    expect(block.labelValues('a')).toEqual(valuesOf(n))
    expect(cache.residentBytes).toBeLessThanOrEqual(128 << 10)
  }
})

it('finds the values of some series in their entries if they are few, and otherwise in posting lists', () => {
  const rows = Array.from({ length: 500 }, (_, i) => ({
    labels: { id: String(1000 + i), ...(i % 5 > 0 && { some: `v${(i * 7) % 9}` }) },
    samples: [[0, 1]],
  }))
  const block = open(new MemoryDisk(), new PageCache(1 << 20), rows)
  const seriesMin = 9 + 400 / entriesPerRead
  let entriesRead = 0
  const seriesLabels = block.index.seriesLabels.bind(block.index)
  block.index.seriesLabels = (...given) => (entriesRead++, seriesLabels(...given))
  for (const count of [1, 2, 8, 9, seriesMin - 1, seriesMin, 50]) {
    for (const stride of [1, 5, 9]) {
      const chosen = rows.filter((_, i) => i % stride === 0).slice(-count)
      const matchers = [{ name: 'id', kind: '=~', value: chosen.map(({ labels }) => labels.id).join('|') }]
      entriesRead = 0
      expect(block.labelValues('some', matchers)).toEqual(
        [...new Set(chosen.flatMap(({ labels }) => labels.some ?? []))].sort(),
      )
      expect(entriesRead).toBe(count < seriesMin ? count : 0)
      expect(block.labelValues('none', matchers)).toEqual([])
    }
  }
})

it('reads variable-length integers of every length, also at the end of an entry', () => {
  const cursor = new Cursor()
  for (const value of [0, 7, 14, 21, 28, 31, 32, 35, 51].flatMap((bits) => [2 ** bits - 1, 2 ** bits])) {
    const writer = new ByteWriter(16)
    writer.uvarint(value)
    for (const following of [0, 1, 2, 3, 4]) {
      cursor.reset(Uint8Array.of(...writer.bytes.subarray(0, writer.length), ...Array(following).fill(255)), '/file', 0)
      expect([cursor.uvarint(), cursor.remaining]).toEqual([value, following])
      cursor.at = 0
      expect(cursor.varint()).toBe(value % 2 === 0 ? value / 2 : -(value + 1) / 2)
      cursor.at = 0
      cursor.end = writer.length - 1
      expect(() => cursor.uvarint()).toThrow('the entry ends early')
    }
  }
})

it('computes the checksums of short and long ranges as their definition does', () => {
  const bytes = new Uint8Array(200).map((_, i) => i * 37).subarray(3)
  let crc = ~0
  for (let end = 6; end < bytes.length; end++) {
    crc ^= bytes[end - 1]
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0)
    expect(crc32c(bytes, 5, end)).toBe(~crc >>> 0)
    expect(crc32c(bytes, 6, end, crc32c(bytes, 5, 6))).toBe(~crc >>> 0)
  }
})
