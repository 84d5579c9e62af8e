// Creating, opening, renaming and removing the blocks of a directory.
import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import {
  blockNames,
  canLink,
  deleteBlock,
  isDamaged,
  linkBlock,
  openBlocks,
  setAsideBlock,
  sweepBlockFiles,
  sweepUnfinished,
  visitBlocks,
} from '../../../../src/storage/tsdb/block/directory.ts'
import { makeBlockForeign, makeForeign } from '../../../../src/storage/tsdb/block/foreign.ts'
import { newCompaction, readMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../../src/storage/tsdb/block/writer.ts'
import { chunkEncoding } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { crashesDuring, watchOpenFiles } from '../../../support/storage/disk-checks.ts'
import { writeBlock, xorChunks } from '../../../support/tsdb/blocks.ts'

const [a, b, c, d, e, f] = [1, 2, 3, 4, 5, 6].map((timeMs) => ulidFrom(timeMs, ''))
const description = { minTime: 0, maxTime: 9, compaction: newCompaction(a), shard: null }

function start() {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/data')
  const write = (ulid, meta = {}, value = 1) =>
    writeBlock(disk, '/data', [{ labels: { a: '1' }, samples: [[5, value]] }], { ulid, ...meta })
  return { disk, write, openFiles: watchOpenFiles(disk) }
}

it('a writer replaces leftovers, and counts what it has written', () => {
  const { disk } = start()
  for (const name of [a, `${a}.tmp-for-creation`]) disk.makeDirectory(`/data/${name}/leftover`)
  const writer = new BlockWriter(disk, '/data', a)
  writer.add(
    ['a', '1'],
    xorChunks(
      [
        [1, 1],
        [2, 1],
        [3, 1],
      ],
      2,
    ),
  )
  writer.add(['a', '2'], [])
  writer.add(['a', '3'], [{ encoding: chunkEncoding.histogram, minTime: 1, maxTime: 2, bytes: Uint8Array.of(0, 2, 0) }])
  expect(writer.finish(description).stats).toMatchObject({
    numSamples: 5,
    numFloatSamples: 3,
    numHistogramSamples: 2,
    numSeries: 2,
    numChunks: 3,
  })
  expect(disk.list(`/data/${a}`)).toEqual(['chunks', 'index', 'meta.json', 'tombstones'])
  expect(() => writer.add(['a', '4'], [])).toThrow('block is finished')
})

it.each([null, 'chunks/000001', 'index', '/data'])(
  'an aborted writer leaves nothing, also after a failed sync of %s',
  (failing) => {
    const { disk, openFiles } = start()
    const writer = new BlockWriter(disk, '/data', a)
    writer.add(['a', '1'], xorChunks([[1, 1]]))
    disk.failing = (verb, path) => (verb === 'sync' && path.endsWith(failing) ? 'broken' : null)
    if (failing !== null) expect(() => writer.finish(description)).toThrow('broken')
    writer.abort()
    expect([disk.list('/data'), openFiles()]).toEqual([[], []])
    expect(() => writer.add(['a', '2'], [])).toThrow('block is finished')
  },
)

it('visits each block once, also one that replaces another meanwhile, and no file', () => {
  const { disk } = start()
  for (const name of [a, b, 'wal']) disk.makeDirectory(`/data/${name}`)
  disk.write(`/data/${d}`, new Uint8Array())
  const visit = vi.fn().mockImplementationOnce(() => disk.rename(`/data/${b}`, `/data/${c}`))
  expect([visitBlocks(disk, '/data', visit), visit.mock.calls.flat()]).toEqual([
    [a, c],
    [a, c],
  ])
})

it('opens blocks in order of time, and closes those that are gone or replaced', () => {
  const { disk, write } = start()
  const cache = new PageCache(1 << 20)
  for (const [ulid, minTime] of [
    [a, 3],
    [b, 2],
    [c, 3],
  ])
    write(ulid, { minTime })
  const before = openBlocks(disk, cache, '/data').blocks
  expect(before.map(({ meta }) => meta.ulid)).toEqual([b, a, c])
  const closes = before.map((block) => vi.spyOn(block, 'close'))
  disk.remove(`/data/${b}`)
  for (const ulid of [e, f]) disk.makeDirectory(`/data/${ulid}`)
  write(d, {
    compaction: {
      ...newCompaction(d),
      deletable: true,
      parents: [a, e].map((ulid) => ({ ulid, minTime: 0, maxTime: 9 })),
    },
  })
  const { blocks, obsolete, broken } = openBlocks(disk, cache, '/data', before)
  expect([blocks.map((block) => before.indexOf(block)), obsolete, broken.map(({ ulid }) => ulid)]).toEqual([
    [2],
    [a, d, e],
    [f],
  ])
  expect(closes.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0])
})

it('sweeps only unfinished blocks and their unfinished files', () => {
  const { disk } = start()
  const unfinished = [`${a}.tmp`, `${a}.tmp-for-creation`, `${a}.tmp-for-deletion`]
  for (const name of [...unfinished, `${a}/index`, `${a}/meta.json.tmp`, `${a}.bak`, 'notes.tmp'])
    disk.makeDirectory(`/data/${name}`)
  expect(sweepUnfinished(disk, '/data')).toEqual(unfinished)
  sweepBlockFiles(disk, '/data')
  expect([disk.list('/data'), disk.list(`/data/${a}`)]).toEqual([[a, `${a}.bak`, 'notes.tmp'], ['index']])
})

it('deletes or sets aside a block despite the leftovers of an earlier attempt', () => {
  const { disk } = start()
  for (const name of [`${a}/new`, `${a}.tmp-for-deletion/old`, `${b}/new`, `damaged-${b}/old`])
    disk.makeDirectory(`/data/${name}`)
  for (const ulid of [a, c]) deleteBlock(disk, '/data', ulid)
  setAsideBlock(disk, '/data', b)
  expect([disk.list('/data'), disk.list(`/data/damaged-${b}`)]).toEqual([[`damaged-${b}`], ['new']])
})

it.each([
  ['nothing', true],
  ['tombstones', true],
  ['index', false],
])('a block that lacks %s can be linked: %s', (name, expected) => {
  const { disk, write } = start()
  const path = `/data/${write(a, { shard: null }).ulid}`
  disk.remove(`${path}/${name}`)
  expect([canLink(disk, { path, isDamaged: true }), canLink(disk, { path }), !isDamaged(disk, path)]).toEqual([
    expected,
    true,
    expected,
  ])
  if (expected) linkBlock(disk, path, '/copy')
  expect(disk.list('/copy')).toEqual(expected ? disk.list(path) : [])
})

it('names a foreign block by its content, also if a crash interrupts the renaming', async () => {
  const own = start()
  const other = start()
  own.write(a)
  other.write(a, {}, 2)
  const crashed = await crashesDuring(own.disk, () => makeBlockForeign(own.disk, '/data', a))
  const [name] = blockNames(own.disk, '/data')
  expect([a, makeBlockForeign(other.disk, '/data', a)]).not.toContain(name)
  expect(own.openFiles()).toEqual([])
  for (const disk of crashed) {
    if (disk.exists(`/data/${a}`)) makeBlockForeign(disk, '/data', a)
    expect(blockNames(disk, '/data').map((ulid) => readMeta(disk, `/data/${ulid}`).ulid)).toEqual([name])
  }
})

it.each([
  { name: 'a foreign block of the storage keeps its name', shard: null, storage: '/data', keeps: true },
  { name: 'a block that the storage lacks is renamed', shard: null, storage: '/empty', keeps: false },
  { name: "a shard's block is renamed", shard: { shard: 0, generation: 1 }, storage: '/data', keeps: false },
])('in a snapshot, $name', ({ shard, storage, keeps }) => {
  const { disk, write } = start()
  write(a, { shard })
  linkBlock(disk, `/data/${a}`, `/snapshot/${a}`)
  finishSteps(makeForeign(disk, '/snapshot', storage))
  expect(disk.list('/snapshot').map((name) => [name === a, readMeta(disk, `/snapshot/${name}`).shard])).toEqual([
    [keeps, null],
  ])
})
