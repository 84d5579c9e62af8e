// Chunks that are read repeatedly are kept decoded: they read the same, bit for bit, in every range, and never as a
// chunk that was removed.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { chunkEncoding } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { decodeXor, encodeXor, lookAheadBytes } from '../../../../src/storage/tsdb/chunks/xor.ts'
import { ChunkStore } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { DecodedChunks } from '../../../../src/storage/tsdb/head/decoded-chunks.ts'
import { Head } from '../../../../src/storage/tsdb/head/head.ts'
import { readSeries } from '../../../../src/storage/tsdb/head/read.ts'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const shown = ({ times, bits, length }: SampleColumns) => [
  [...times.subarray(0, length)],
  [...bits.subarray(0, length * 2)],
]

it.each([1, 2, 3, 4, 5, 6])('full chunks, seed %i', (seed) => {
  const rng = seededRng(seed)
  const store = new ChunkStore(new MemoryDisk(), () => '/chunks', 1 << 20)
  const values = [0, -0, 1.5, NaN, Infinity, staleNaN, 1e300]
  const live: { entry: number; bytes: Uint8Array }[] = []
  const add = () => {
    const columns = new SampleColumns()
    let time = rng.below(1000)
    const step = rng.chance(0.7) ? 1 + rng.below(20) : 0
    for (let k = rng.below(130); k >= 0; k--)
      columns.push((time += step || 1 + rng.below(rng.chance(0.1) ? 2 ** 33 : 20)), values[rng.below(values.length)])
    const bytes = encodeXor(columns.times, columns.bits, 0, columns.length)
    const link = store.add(0, chunkEncoding.xor, bytes, columns.times[0]!, columns.times[columns.length - 1]!, 0)
    live.push({ entry: link - 1, bytes })
  }
  for (let k = 0; k < 20; k++) add()
  for (let round = 0; round < 400; round++) {
    if (rng.chance(0.1)) {
      store.release(live.splice(rng.below(live.length), 1)[0]!.entry)
      add()
      if (rng.chance(0.2)) store.trim()
    }
    const { entry, bytes } = live[rng.below(live.length)]!
    const [startMs, endMs] = rng.chance(0.3) ? [-Infinity, Infinity] : [rng.below(1500), rng.below(4000)]
    const got = new SampleColumns(4)
    const wanted = new SampleColumns()
    got.push(-5, 7)
    wanted.push(-5, 7)
    store.read(entry, startMs, endMs, got)
    decodeXor(bytes, startMs, endMs, wanted)
    expect(shown(got)).toEqual(shown(wanted))
  }
})

it.each([1, 2, 3, 4, 5, 6])('open chunks that grow, close and begin anew, seed %i', (seed) => {
  const rng = seededRng(seed)
  const head = new Head(new ChunkStore(new MemoryDisk(), () => '/chunks'), {
    samplesPerChunk: 5 + rng.below(130),
    chunkRangeMs: 1e9,
  })
  const values = [0, 1, 2, 2, 2, 3.5, 1e9, -0, NaN]
  const all = Array.from({ length: 4 }, (_, i) => {
    const bytes = labelBytes(['a', String(i)])
    return { series: head.series(bytes, 0, bytes.length, 0), wanted: new SampleColumns() }
  })
  for (let round = 0; round < 600; round++) {
    const one = all[rng.below(all.length)]!
    const { series, wanted } = one
    if (rng.chance(0.01)) {
      head.clearSamples(series)
      wanted.clear()
    }
    for (let k = rng.below(4); k > 0; k--) {
      const before = wanted.length > 0 ? wanted.times[wanted.length - 1]! : rng.below(100)
      wanted.push(before + (rng.chance(0.99) ? 15 : 1 + rng.below(3000)), values[rng.below(values.length)])
      head.append(series, wanted.times, wanted.bits, wanted.length - 1)
    }
    const got = new SampleColumns(4)
    readSeries(head, series, -Infinity, Infinity, got)
    expect(shown(got)).toEqual(shown(wanted))
  }
})

it('some chunks stay kept when queries read four times more than there is room for, and all are given up when nobody reads', () => {
  const decoded = new DecodedChunks(4)
  const chunks = Array.from({ length: 16 }, (_, chunk) => {
    const columns = new SampleColumns()
    for (let k = 0; k < 50; k++) columns.push(k * 15, chunk + k)
    const bytes = encodeXor(columns.times, columns.bits, 0, 50)
    const padded = new Uint8Array(bytes.length + lookAheadBytes)
    padded.set(bytes)
    return { padded, length: bytes.length }
  })
  const into = new SampleColumns()
  const readAll = () => {
    let found = 0
    for (const [chunk, { padded, length }] of chunks.entries()) {
      into.clear()
      if (decoded.find(chunk, 50, 20, 100, into)) found++
      else decoded.read(chunk, padded, new DataView(padded.buffer), 0, length, 20, 100, into)
      expect([...into.values.subarray(0, into.length)]).toEqual([2, 3, 4, 5, 6].map((k) => chunk + k))
    }
    return found
  }
  const found = Array.from({ length: 6 }, readAll)
  expect(found).toEqual([0, 0, 4, 4, 4, 4])
  decoded.trim()
  expect(readAll()).toBe(4)
  decoded.trim()
  decoded.trim()
  expect(readAll()).toBe(0)
})
