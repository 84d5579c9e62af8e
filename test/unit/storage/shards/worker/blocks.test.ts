// The open blocks of a worker in a hive: their owners, sizes, labels and removal.
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { compileMatcher } from '../../../../../src/core/model/matching.ts'
import { makeDurableDirectory } from '../../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { BlockMetrics } from '../../../../../src/storage/shards/worker/block-metrics.ts'
import { importKey } from '../../../../../src/storage/shards/worker/block-owners.ts'
import { WorkerBlocks } from '../../../../../src/storage/shards/worker/blocks.ts'
import { makeBlockForeign } from '../../../../../src/storage/tsdb/block/foreign.ts'
import { newCompaction, readMeta, repairHint } from '../../../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../../../src/storage/tsdb/block/ulid.ts'
import { afterPowerCut, watchOpenFiles } from '../../../../support/storage/disk-checks.ts'
import { writeBlock } from '../../../../support/tsdb/blocks.ts'

/** A worker with both of two shards. Blocks have 16 series, and span the times from 100 to before 200 by default. */
function start(worker = 0) {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/data')
  const openFiles = watchOpenFiles(disk)
  const shards = new Map([0, 1].map((id) => [id, { id, modulus: 1 }]))
  const stored = [0, 1].map(() => ({ imported: [], losses: [], blocks: [] }))
  const manifests = {
    of: (id) => stored[id],
    losses: [],
    list: vi.fn(),
    unlist: vi.fn(),
    expire: vi.fn(),
    close: vi.fn(),
  }
  const metrics = new BlockMetrics()
  const views = { beforeRemoval: vi.fn() }
  const onChange = vi.fn()
  const setup = { dataDirectory: '/data', shardsTotal: 2, worker, hive: 'h' }
  const blocks = new WorkerBlocks({
    disk,
    views,
    setup,
    log: silentLogger,
    metrics,
    shards,
    manifests,
    onChange,
    onReload: () => {},
  })
  const write = (name, shard, { minTime = 100, hive = 'h', ...compaction } = {}) => {
    const ulid = ulidFrom(1, name)
    const rows = Array.from({ length: 16 }, (_, i) => ({
      labels: { __name__: name, i: String(i) },
      samples: [[minTime, 1]],
    }))
    const owner = shard === null ? null : { shard, generation: 1, hive }
    writeBlock(disk, '/data', rows, {
      ulid,
      maxTime: minTime + 100,
      shard: owner,
      compaction: { ...newCompaction(ulid), ...compaction },
    })
    return ulid
  }
  const add = (...args) => {
    const ulid = write(...args)
    blocks.reload()
    return ulid
  }
  const names = (startMs = 0, endMs = 999) => [...blocks.labelValues('__name__', [], startMs, endMs)].sort()
  return { disk, openFiles, shards, stored, manifests, metrics, views, onChange, blocks, write, add, names }
}

it.each([
  { name: 'misses a range before it', startMs: 0, endMs: 99, overlaps: false },
  { name: 'overlaps at its first time', startMs: 0, endMs: 100, overlaps: true },
  { name: 'overlaps at its last time', startMs: 199, endMs: 300, overlaps: true },
  { name: 'misses a range after it', startMs: 200, endMs: 300, overlaps: false },
])('a block $name', ({ startMs, endMs, overlaps }) => {
  const { blocks, add, names } = start()
  add('a', 0)
  expect([blocks.overlap(startMs, endMs), names(startMs, endMs)]).toEqual([overlaps, overlaps ? ['a'] : []])
  expect([...blocks.labelNames([], startMs, endMs)]).toEqual(overlaps ? ['__name__', 'i'] : [])
})

it.each([0, 1])('worker %i reads and copies a foreign block only for shards that have not imported it', (worker) => {
  const { disk, blocks, stored, add, names } = start(worker)
  const all = [add('a', 0), add('b', 1), add('f', null), add('other shard', 2), add('other hive', 0, { hive: 'x' })]
  const key = importKey(readMeta(disk, `/data/${all[2]}`))
  const copied = (shard, files = JSON.stringify(blocks.linkTo(shard, `/copy${shard}`))) =>
    all.filter((ulid) => files.includes(ulid))
  stored[0].imported.push(key)
  expect([copied(0), copied(1), names(), blocks.all().length]).toEqual([[all[0]], [all[1], all[2]], ['a', 'b', 'f'], 3])
  expect([Uint8Array.of(1, 0), Uint8Array.of(0, 1), null].map((shards) => blocks.parts(shards).length)).toEqual([
    1, 2, 3,
  ])
  expect(blocks.metas(Uint8Array.of(0, 1))).toMatchObject([{ ulid: all[1] }])
  stored[1].imported.push(key)
  expect([blocks.parts().length, names()]).toEqual([2, ['a', 'b']])
})

it('after a split, a block counts half, and shows only the series of its shard', () => {
  const { blocks, shards, add } = start()
  const block = blocks.get(add('a', 0))
  const selected = () =>
    blocks.parts()[0].select([{ name: '__name__', kind: '=', value: 'a' }].map(compileMatcher), 0, 999).length
  expect([blocks.sizeOf(block), selected()]).toEqual([block.sizeBytes, 16])
  shards.get(0).modulus = 4
  expect(blocks.sizeOf(block)).toBe(Math.ceil(block.sizeBytes / 2))
  expect(selected()).toBeLessThan(16)
})

it('a repair counts only with what it adds to the blocks that it overlaps', () => {
  const { blocks, add } = start()
  const repair = blocks.get(add('repaired'.repeat(20), 0, { hints: [repairHint] }))
  const [overlapping] = [add('a', 0), add('later', 0, { minTime: 500 }), add('b', 1)]
  expect(blocks.sizeOf(repair)).toBe(repair.sizeBytes - blocks.get(overlapping).sizeBytes)
  add('c', 0)
  expect(blocks.sizeOf(repair)).toBe(0)
})

it('notes in the manifest what retention has dropped, and tells running queries', () => {
  const { disk, blocks, manifests, metrics, views, add, openFiles } = start()
  const ulids = [add('a', 1), add('f', null), add('g', null)]
  expect([blocks.parts().length, manifests.list.mock.calls.length]).toEqual([3, 3])
  blocks.drop([ulids[0], 'unknown'], 'time')
  blocks.drop(ulids.slice(1), 'size')
  expect([disk.list('/data'), blocks.parts(), openFiles(), metrics.timeRetentions, metrics.sizeRetentions]).toEqual([
    [],
    [],
    [],
    1,
    2,
  ])
  expect([manifests.expire.mock.calls, manifests.unlist.mock.calls.flat()]).toEqual([[[1, 200]], ulids])
  expect(views.beforeRemoval).toHaveBeenCalledTimes(3)
})

it.each([
  { name: 'the first worker renames a foreign one', worker: 0, shard: null, isRenamed: true },
  { name: 'the worker of its shard renames it', worker: 1, shard: 0, isRenamed: true },
  { name: 'other workers do not rename a foreign one', worker: 1, shard: null, isRenamed: false },
])('a damaged block is no longer served, and $name', ({ worker, shard, isRenamed }) => {
  const { disk, blocks, add } = start(worker)
  const ulid = add('a', shard)
  const [block] = blocks.all()
  expect([blocks.parts().length, blocks.isOpen(block)]).toEqual([1, true])
  blocks.setAside(ulid)
  expect([blocks.parts(), blocks.isOpen(block), afterPowerCut(disk).list('/data')]).toEqual([
    [],
    false,
    [isRenamed ? `damaged-${ulid}` : ulid],
  ])
})

it('never takes a block that cannot be opened for a written one', () => {
  const { disk, blocks, metrics, write } = start()
  const intact = write('a', 0, { sources: [ulidFrom(1, 'source')] })
  const old = write('b', 0)
  const fresh = write('c', 0)
  for (const ulid of [old, fresh]) disk.write(`/data/${ulid}/index`, Uint8Array.of(1))
  expect(() => blocks.addWritten(fresh)).toThrow('cannot open the new block')
  expect(blocks.broken.size).toBe(0)
  expect([intact, ulidFrom(1, 'source'), old, fresh].map((ulid) => blocks.isPresent(ulid))).toEqual([
    true,
    true,
    false,
    false,
  ])
  blocks.reload()
  expect([disk.list('/data'), blocks.broken.size, metrics.reloadFailures]).toEqual([[intact, `damaged-${old}`], 0, 2])
})

it('closes its own and foreign blocks', () => {
  const { blocks, add, openFiles } = start(1)
  add('a', 0)
  add('f', null)
  expect(blocks.parts()).toHaveLength(2)
  blocks.close()
  expect([blocks.parts(), openFiles()]).toEqual([[], []])
})

it('blocks of the same name get the same foreign name only if their contents are equal', () => {
  const [first, same, other] = ['a', 'a', 'b'].map((name) => {
    const { disk, openFiles } = start()
    const { ulid } = writeBlock(disk, '/data', [{ labels: { name }, samples: [[1, 1]] }], {
      shard: { shard: 0, generation: 1 },
    })
    const renamed = makeBlockForeign(disk, '/data', ulid)
    expect([readMeta(afterPowerCut(disk), `/data/${renamed}`).shard, disk.list('/data'), openFiles()]).toEqual([
      null,
      [renamed],
      [],
    ])
    return renamed
  })
  expect([same === first, other === first]).toEqual([true, false])
})

it.each([
  [99, false],
  [100, true],
])('lists and selects the series of its shards up to %i: %s', (endMs, isFound) => {
  const { blocks, shards, add } = start()
  const [own, , foreign] = [add('a', 0), add('b', 1), add('f', null, { minTime: 500 })]
  shards.delete(1)
  const counts = []
  const selectors = [[compileMatcher({ name: 'i', kind: '=', value: '3' })]]
  const lengths = [[], selectors].map(
    (some) => [...blocks.labelValues('i', some, 0, endMs, (count) => counts.push(count))].length,
  )
  blocks.selectEach(selectors, 0, endMs, (set) => counts.push(set.length))
  expect([lengths, counts]).toEqual(
    isFound
      ? [
          [16, 1],
          [16, 16, 1, 1],
        ]
      : [[0, 0], []],
  )
  expect([blocks.metas(null).map(({ ulid }) => ulid), blocks.parts().length]).toEqual([[own, foreign], 2])
})

it.each([false, true])(
  'an abandoned shard leaves foreign and damaged blocks, and its own if asked to: %s',
  (keepsFiles) => {
    const { disk, blocks, stored, manifests, add } = start()
    const [own, damaged, ...others] = [add('a', 0), add('d', 0), add('b', 1), add('f', null)]
    stored[0].losses.push({ block: damaged })
    blocks.abandon(0, keepsFiles)
    expect(disk.list('/data')).toEqual([...(keepsFiles ? [own] : []), ...others, `damaged-${damaged}`].sort())
    expect([blocks.all().length, manifests.close.mock.calls]).toEqual([1, [[0]]])
  },
)

it.each([false, true])('deletes a damaged block only if it has expired: %s', (isExpired) => {
  const { disk, blocks, add } = start()
  const ulid = add('a', 0)
  const block = Object.defineProperty(blocks.get(ulid), 'isDamaged', { value: true })
  if (isExpired) blocks.drop([ulid], 'time')
  else blocks.remove(block)
  expect(disk.list('/data')).toEqual(isExpired ? [] : [`damaged-${ulid}`])
})

it.each([false, true])(
  'removes empty blocks, and the sources of a compaction unless its result is damaged: %s',
  (isDamaged) => {
    const { disk, blocks, manifests, write } = start()
    const [intact, broken, unrelated] = [
      write('a', 0),
      write('b', 0),
      write('c', 0),
      write('empty', 0, { deletable: true }),
    ]
    for (const ulid of [broken, unrelated]) disk.remove(`/data/${ulid}/index`)
    const result = write('r', 0, { parents: [intact, broken].map((ulid) => ({ ulid, minTime: 100, maxTime: 200 })) })
    manifests.losses.push({ block: isDamaged ? result : unrelated })
    blocks.reload()
    expect([disk.list('/data'), blocks.broken.size]).toEqual([
      [result, unrelated, ...(isDamaged ? [intact, broken] : [])].sort(),
      isDamaged ? 2 : 1,
    ])
  },
)

it.each([
  [0, 0],
  [1, null],
])('worker %i follows a block of shard %s that is repaired, reopened and removed', (worker, shard) => {
  const { disk, blocks, metrics, onChange, write } = start(worker)
  const ulid = write('a', shard)
  const reloaded = () => (blocks.reload(), [blocks.parts().length, blocks.broken.size])
  disk.rename(`/data/${ulid}/meta.json`, '/meta.json')
  expect(reloaded()).toEqual([0, 1])
  disk.rename('/meta.json', `/data/${ulid}/meta.json`)
  expect([reloaded(), reloaded(), blocks.onDisk().length, onChange.mock.calls.length, metrics.reloads]).toEqual([
    [1, 0],
    [1, 0],
    1,
    1,
    3,
  ])
  const [before] = blocks.all()
  blocks.reopen(ulid)
  expect([blocks.isOpen(before), blocks.parts().length]).toEqual([false, 1])
  disk.remove(`/data/${ulid}`)
  expect([blocks.onDisk().length, reloaded()]).toEqual([shard === null ? 0 : 1, [0, 0]])
})
