// The chunk store's accounts of entries, segments and files, with two shards.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { SampleColumns } from '../../../../src/core/model/samples.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { chunkSpanMsMax, ChunkStore, chunkWindowMs } from '../../../../src/storage/tsdb/head/chunk-store.ts'
import { afterPowerCut } from '../../../support/storage/disk-checks.ts'
import { xorChunks } from '../../../support/tsdb/blocks.ts'

/** Segments have 64 bytes, of which a chunk takes 32 by default. */
function start(disk = simulatedDisk(seededRng(1)), residentBytesMax = Infinity) {
  for (const shard of [0, 1]) makeDurableDirectory(disk, `/${shard}`)
  const problems = []
  const store = new ChunkStore(
    disk,
    (shard) => `/${shard}`,
    residentBytesMax,
    (problem) => problems.push(problem),
    64,
  )
  return {
    disk,
    store,
    problems,
    add: (shard, length = 28, timeMs = 100) =>
      store.add(shard, 2, Buffer.alloc(length, 'abc'), timeMs, timeMs + 5, 0, 3) - 1,
    save: (shard) => finishSteps(store.save(shard)).map(({ file, used }) => `${file}: ${used}`),
    files: (shard) => disk.list(`/${shard}`).map(Number),
  }
}

it.each([
  [1000, 1],
  [chunkSpanMsMax, 1],
  [chunkSpanMsMax + 1, 2],
  [3 * chunkSpanMsMax, 4],
])('a block of %i ms has %i windows', (blockMs, windows) => {
  expect(chunkWindowMs(blockMs)).toBe(blockMs / windows)
})

it.each([
  [[12, 13], ['0: 48']],
  [[28, 28], ['0: 64']],
  [
    [28, 29],
    ['0: 32', '1: 48'],
  ],
  [
    [1, 70_000, 1, 300, 1],
    ['0: 16', '1: 70016', '2: 16', '3: 304', '4: 16'],
  ],
])('chunks of %j bytes are saved as %j', (lengths, segments) => {
  const { disk, store, add, save } = start(undefined, 0)
  add(1)
  const entries = lengths.map((length) => add(0, length))
  expect([save(0), afterPowerCut(disk).list('/0').length]).toEqual([segments, segments.length])
  const chunks = entries.map((entry) => store.data(entry))
  expect(chunks.every((data, i) => Buffer.alloc(lengths[i], 'abc').equals(data))).toBe(true)
})

it('reuses released entries without their old samples', () => {
  const { store } = start()
  const add = (value) => store.add(0, 1, xorChunks([[1, value]])[0].bytes, 1, 1, 0) - 1
  const read = (entry, into = new SampleColumns()) => (
    store.read(entry, 0, 9, into),
    [...into.values.subarray(0, into.length)]
  )
  expect([1, 2, 3].map(add)).toEqual([0, 1, 2])
  expect([0, 0, 0, 1, 2].flatMap((entry) => read(entry))).toEqual([1, 1, 1, 2, 3])
  for (const entry of [0, 1]) store.release(entry)
  expect([[4, 5, 6].map(add), store.live]).toEqual([[1, 0, 3], 4])
  expect([0, 1, 2, 3].flatMap((entry) => read(entry))).toEqual([5, 4, 3, 6])
})

it.each(['add', 'restore', 'restoreAll'])('%s grows all columns', (method) => {
  const before = start()
  for (const length of [1, 2]) before.add(0, length)
  before.save(0)
  const { store } = start(before.disk)
  const segment = store.adopt(0, 0, 32)
  const last = store.places.length
  for (let i = 0; i < last; i++) store.restore(segment, 0, 0, 0, 0)
  const newest = new Uint32Array(2)
  if (method === 'add') newest[1] = store.add(0, 2, Buffer.from('ab'), 100, 105, 7, 3)
  else if (method === 'restore') newest[1] = store.restore(segment, 1, 100, 5, 7)
  else
    store.restoreAll({
      counts: [1],
      times: [100],
      places: [5, 0, 1],
      samples: [3],
      segments: [segment],
      newest,
      first: 1,
    })
  store.sweep(0)
  expect([newest[1], store.live, store.maxTime(last), store.encoding(last), store.data(last).length]).toEqual([
    last + 1,
    last + 1,
    105,
    2,
    2,
  ])
  expect([store.previous[last], store.countedSamples(last)]).toEqual([
    method === 'restoreAll' ? 0 : 7,
    method === 'restore' ? 0 : 3,
  ])
})

it('reports the times of the live chunks of a damaged file once, and reads them as empty', () => {
  const { disk, store, problems, add, save } = start(undefined, 0)
  for (const timeMs of [100, 300, 200, 400, 500]) add(0, 12, timeMs)
  for (const entry of [0, 3]) store.release(entry)
  save(0)
  store.close()
  disk.damage('/0/00000000', 21, Uint8Array.of(0))
  expect([[...store.verify(1)], problems]).toEqual([[], []])
  expect([[...store.verify(0)].length, [...store.verify(0)].length]).toEqual([2, 1])
  expect(
    [1, 4].map((entry) => [
      store.isLost(entry),
      store.countedSamples(entry),
      store.encoding(entry),
      store.data(entry).length,
    ]),
  ).toEqual([
    [true, 0, 1, 2],
    [false, 3, 2, 12],
  ])
  expect(problems).toMatchObject([{ shard: 0, chunks: 2, lost: { startMs: 200, endMs: 305 } }])
  expect([store.segmentsLost, store.chunksLost, save(0)]).toEqual([1, 2, ['1: 16']])
})

it('keeps a segment in memory if it cannot be written', () => {
  const { disk, store, problems, add } = start(undefined, 0)
  disk.failing = () => 'broken'
  for (const length of [60, 60]) add(0, length)
  expect(problems[0]).toMatchObject({ shard: 0, chunks: 0 })
  expect([store.failedWrites, store.isLost(0)]).toEqual([problems.length, false])
})

it("after a start, removes drafts at once and unused files with their shard's second snapshot, and reuses no number", () => {
  const { disk, store, add, save, files } = start()
  for (const name of ['0/00000002', '0/00000005', '0/00000006.tmp', '0/99', '1/00000003'])
    disk.write(`/${name}`, new Uint8Array(16))
  store.restore(store.adopt(0, 2, 16), 0, 0, 0, 0)
  store.adopt(1, 3, 16)
  store.sweep(0)
  for (const shard of [1, 1, 0]) store.snapshotTaken(shard)
  expect([files(0), files(1)]).toEqual([[2, 5, 99], [3]])
  store.snapshotTaken(0)
  expect(files(0)).toEqual([2, 99])
  for (const shard of [0, 1]) add(shard)
  expect([save(0), save(1)]).toEqual([
    ['2: 16', '6: 32'],
    ['3: 16', '4: 32'],
  ])
})

it('a forgotten shard starts anew, and the other one goes on', () => {
  const { disk, store, add, save, files } = start()
  for (const shard of [0, 1, 1]) add(shard, 60)
  for (const shard of [0, 1]) save(shard)
  store.release(1)
  store.forget(0)
  disk.remove('/0/00000000')
  expect(store.chunkBytes).toBe(64)
  add(0)
  expect(save(0)).toEqual(['0: 32'])
  for (const shard of [0, 0, 1, 1]) store.snapshotTaken(shard)
  expect([files(0), files(1)]).toEqual([[0], [1]])
})

it('drops an empty segment when it is full', () => {
  const { store, add } = start()
  store.release(add(0, 60))
  add(0)
  expect([store.chunkBytes, store.residentBytes]).toEqual([32, 64 + 22 * store.places.length])
})
