// Which blocks a storage worker serves, deletes and merges, as files come and go in its data directory.
import { expect, it } from 'vitest'
import { BlockCompaction } from '../../../../src/storage/shards/worker/block-compaction.ts'
import { BlockDeletions } from '../../../../src/storage/shards/worker/block-deletions.ts'
import { BlockMetrics } from '../../../../src/storage/shards/worker/block-metrics.ts'
import { WorkerBlocks } from '../../../../src/storage/shards/worker/blocks.ts'
import { BlockDamage } from '../../../../src/storage/shards/worker/repair/block-damage.ts'
import { Manifests } from '../../../../src/storage/shards/worker/repair/manifests.ts'
import { WorkerJobs } from '../../../../src/storage/shards/worker/jobs.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { deleteBlock, linkBlock } from '../../../../src/storage/tsdb/block/directory.ts'
import { blockHints, newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { lateBlockUlid, ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { readAll, writeBlock } from '../../../support/tsdb/blocks.ts'
import { MemoryDisk } from '../../../support/tsdb/memory-disk.ts'

const range = 1_000
const ulidOf = (name) => ulidFrom(1_700_000_000_000, name)
const of = (shard) => ({ shard, generation: 1 })

/**
 * A worker with some of two shards. `files` are blocks: name, shard or null for another program's, window, and what
 * differs.
 */
function worker(shards, files, number = 0) {
  const disk = new MemoryDisk()
  const clock = simulatedClock(1.7e12)
  const names = new Map()
  const lines = []
  const note = (fields, message) => void lines.push(message)
  const log = { debug: note, info: note, warn: note, error: note }
  const write = (name, shard, window = 0, compaction = {}) => {
    const ulid = ulidOf(name)
    names.set(ulid, name)
    writeBlock(disk, '/data', [{ labels: { __name__: name, job: 'a' }, samples: [[window * range, 1]] }], {
      ulid,
      minTime: window * range,
      maxTime: (window + 1) * range,
      shard: shard === null ? null : of(shard),
      compaction: { ...newCompaction(ulid), ...compaction },
    })
  }
  for (const file of files) write(...file)
  const setup = {
    dataDirectory: '/data',
    shardsTotal: 2,
    worker: number,
    chunkRangeMs: range,
    blocks: { maxBlockMs: range * 10 },
  }
  const open = new Map(shards.map((shard) => [shard, { id: shard, modulus: 1 }]))
  const metrics = new BlockMetrics()
  const jobs = new WorkerJobs(clock, 0)
  const manifests = new Manifests({ disk, setup, log, onLosses: () => {} })
  const common = { disk, clock, jobs, setup, log, metrics, manifests, onReload: () => {} }
  const blocks = new WorkerBlocks({ ...common, views: { beforeRemoval: () => {} }, shards: open, onChange: () => {} })
  blocks.reload()
  const damage = new BlockDamage({ ...common, shards: open, blocks })
  const deletions = new BlockDeletions({ ...common, dataDirectory: '/data', blocks, damage, hasCutsAhead: () => false })
  const compaction = new BlockCompaction({ ...common, blocks, deletions, damage, isReplaying: () => false })
  const read = () =>
    blocks
      .parts()
      .flatMap((part) => Object.keys(readAll(part.select([], -Infinity, Infinity))))
      .map((labels) => /__name__="(\w+)"/.exec(labels)[1])
      .sort()
  const served = () =>
    blocks.inOrder().map(({ meta }) => names.get(meta.ulid) ?? `${meta.minTime / range}-${meta.maxTime / range}`)
  const present = () => [...names].flatMap(([ulid, name]) => (disk.exists(`/data/${ulid}`) ? [name] : []))
  return { blocks, compaction, deletions, disk, clock, lines, manifests, metrics, open, write, served, present, read }
}

it.each([
  { name: 'all series with all shards', shards: [0, 1], number: 0, series: ['cut0', 'cut1', 'foreign'] },
  { name: 'no foreign series of another shard', shards: [0], number: 0, series: ['cut0'] },
  { name: 'the foreign series of its shard', shards: [1], number: 1, series: ['cut1', 'foreign'] },
  { name: 'nothing without shards', shards: [], number: 1, series: [] },
])('a worker reads $name', ({ shards, number, series }) => {
  const files = [
    ['cut0', 0],
    ['cut1', 1],
    ['foreign', null],
  ]
  expect(worker(shards, files, number).read()).toEqual(series)
})

it('notices blocks that come and go, and shards', () => {
  const { blocks, disk, open, write, served, read } = worker([0], [['first', 0, 1]])
  write('second', 0, 0)
  write('other', 1, 0)
  expect(served()).toEqual(['first'])
  blocks.reload()
  expect(served()).toEqual(['second', 'first'])
  disk.remove(`/data/${ulidOf('first')}`)
  open.set(1, { id: 1, modulus: 1 })
  blocks.reload()
  expect(read()).toEqual(['other', 'second'])
})

it('deletes what a crash has left beside the block that it was merged into', () => {
  const parents = ['a', 'b'].map((name) => ({ ulid: ulidOf(name), minTime: 0, maxTime: range }))
  const { served, present } = worker(
    [0],
    [
      ['a', 0],
      ['b', 0, 1],
      ['merged', 0, 0, { parents }],
      ['empty', 0, 2, { deletable: true }],
    ],
  )
  expect([served(), present()]).toEqual([['merged'], ['merged']])
})

it.each([
  { name: 'late samples wait for an import of their time', offset: 7, shard: 0, startMs: 0, blockCount: 2 },
  { name: 'late samples do not wait for one of another time', offset: 7, shard: 0, startMs: range, blockCount: 1 },
  { name: 'late samples do not wait for one of another shard', offset: 7, shard: 1, startMs: 0, blockCount: 1 },
  { name: 'an imported block does not wait for the next one', offset: 0, shard: 0, startMs: 0, blockCount: 1 },
])('before a merge, $name', async ({ offset, shard, startMs, blockCount }) => {
  const late = { hints: [blockHints.outOfOrder], sources: [lateBlockUlid(0, 0, range, offset)] }
  const files = [
    ['window', 0],
    ['late', 0, 0, late],
  ]
  const { clock, compaction, manifests, served } = worker([0, 1], files)
  const compact = () => {
    compaction.start()
    return clock.advance(10_000)
  }

  manifests.open(shard)
  manifests.addLoss(shard, { id: 'import', startMs, endMs: 2 * range, isImport: true, cause: '' })
  await compact()
  expect(served()).toHaveLength(blockCount)

  manifests.removeLoss(shard, 'import')
  await compact()
  expect(served()).toEqual(['0-1'])
})

it('leaves a damaged block alone, names it once, and cuts it anew', () => {
  const { blocks, disk, lines, manifests, served, write } = worker([0], [['good', 0], ['bad', 0, 1]]) // prettier-ignore
  const ulid = ulidOf('bad')
  disk.write(`/data/${ulid}/index`, new Uint8Array(3))
  disk.remove(`/data/${ulidOf('good')}`)
  blocks.reload()
  // the block that is open already goes on being served
  expect(served()).toEqual(['bad'])
  const again = new WorkerBlocks({
    manifests,
    onReload: () => {},
    disk,
    setup: { dataDirectory: '/data', shardsTotal: 2, worker: 0 },
    shards: new Map([[0, {}]]),
    metrics: new BlockMetrics(),
    views: { beforeRemoval: () => {} },
    onChange: () => {},
    log: { error: (_, line) => lines.push(line) },
  })
  again.reload()
  again.reload()
  expect(lines.filter((line) => line.includes('cannot open a block'))).toHaveLength(1)
  expect(again.isPresent(ulid)).toBe(false)
  expect(disk.exists(`/data/damaged-${ulid}`)).toBe(true)
  write('bad', 0, 1)
  expect(again.isPresent(ulid)).toBe(true)
})

it('knows a block also by the one that it was merged into', () => {
  const sources = [ulidOf('a')]
  const { blocks } = worker([0], [['merged', 0, 0, { sources }]])
  expect(['merged', 'a', 'b'].map((name) => blocks.isPresent(ulidOf(name)))).toEqual([true, true, false])
})

it.each([
  [false, ['other', 'foreign']],
  [true, ['mine', 'other', 'foreign']],
])('gives up a shard; its files stay: %s', (keepsFiles, expected) => {
  const { blocks, served, present } = worker([0, 1], [['mine', 0], ['other', 1], ['foreign', null]]) // prettier-ignore
  blocks.abandon(0, keepsFiles)
  expect(served()).toEqual(['other'])
  expect(present()).toEqual(expected)
})

it('lists labels of the blocks that a range meets', () => {
  const { blocks } = worker([0], [['early', 0, 0], ['late', 0, 5]]) // prettier-ignore
  const names = (...window) => [...blocks.labelValues('__name__', [], ...window)]
  expect([names(0, range - 1), names(range, 4 * range), names(0, 9 * range)]).toEqual([
    ['early'],
    [],
    ['early', 'late'],
  ])
  expect([...blocks.labelNames([], 0, 1)]).toEqual(['__name__', 'job'])
  expect([blocks.overlap(0, 0), blocks.overlap(range, 5 * range - 1)]).toEqual([true, false])
})

it('announces the label values of one block at a time, so that a list stops when its memory is used up', () => {
  const { blocks } = worker([0], [['early', 0, 0], ['late', 0, 5]]) // prettier-ignore
  const counts = []
  const list = (onCount) => blocks.labelValues('__name__', [], 0, 9 * range, onCount)
  const refuse = (count) => {
    counts.push(count)
    throw new Error('no memory')
  }
  expect(() => list(refuse)).toThrow('no memory')
  expect(counts.splice(0)).toEqual([1])
  // Before each block its own values, and after it those of all blocks so far
  expect(list((count) => counts.push(count))).toEqual(['early', 'late'])
  expect(counts).toEqual([1, 1, 1, 2])
})

it('merges blocks, but never one that lacks a deletion', async () => {
  const windows = [0, 1, 2, 3].map((window) => [`w${window}`, 0, window])
  const { compaction, deletions, disk, clock, served } = worker([0], windows)
  const rename = disk.rename.bind(disk)
  disk.rename = () => {
    throw new Error('the disk is full')
  }
  deletions.apply(
    0,
    7,
    [{ matchers: [{ name: '__name__', kind: '=', value: 'w1' }], startMs: 0, endMs: 10 * range }],
    0,
  )
  compaction.start()
  await clock.advance(100)
  expect(served()).toEqual(['w0', 'w1', 'w2', 'w3'])
  disk.rename = rename
  expect(deletions.retry(0)).toBe(true)
  compaction.start()
  await clock.advance(100)
  expect(served()).toEqual(['0-3', 'w3'])
})

it('gives up a merge when one of its blocks is deleted', async () => {
  const windows = [0, 1, 2, 3].map((window) => [`w${window}`, 0, window])
  const { blocks, compaction, clock, served, metrics } = worker([0], windows)
  compaction.start()
  await clock.step()
  blocks.drop([ulidOf('w0')], 'time')
  await clock.advance(100)
  expect([served(), metrics.timeRetentions, metrics.compactions]).toEqual([['w1', 'w2', 'w3'], 1, 0])
})

it('writes blocks anew without deleted samples', async () => {
  const { compaction, deletions, clock, served, present, read } = worker([0], [['kept', 0, 0], ['gone', 0, 5]]) // prettier-ignore
  deletions.apply(
    0,
    7,
    [{ matchers: [{ name: '__name__', kind: '=', value: 'gone' }], startMs: 0, endMs: 10 * range }],
    0,
  )
  expect(served()).toEqual(['kept', 'gone'])
  const cleaned = compaction.cleanTombstones()
  await expect(compaction.cleanTombstones()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  await clock.advance(100)
  await cleaned
  expect([served(), present(), read()]).toEqual([['kept'], ['kept'], ['kept']])
})

it('goes on cleaning tombstones when retention deletes a block that is being merged', async () => {
  const windows = [0, 1, 2, 3].map((window) => [`w${window}`, 0, window])
  const { blocks, compaction, deletions, clock, served } = worker([0], windows)
  deletions.apply(
    0,
    7,
    [{ matchers: [{ name: '__name__', kind: '=~', value: 'w0|w3' }], startMs: 0, endMs: 10 * range }],
    0,
  )
  compaction.start()
  const cleaned = compaction.cleanTombstones().catch(({ message }) => message)
  await clock.step()
  blocks.drop([ulidOf('w0')], 'time')
  await clock.advance(100)
  expect([await cleaned, served()]).toEqual([undefined, ['w1', 'w2']])
})

/**
 * Runs `work`, and `other` before its disk operation number `at`, as another thread might. Returns whether there were
 * so many.
 */
function interleave(disk, at, work, other) {
  const names = ['list', 'stat', 'exists', 'read', 'open', 'link']
  let count = 0
  for (const name of names)
    disk[name] = (...given) => {
      if (count++ === at) other()
      return MemoryDisk.prototype[name].apply(disk, given)
    }
  work()
  for (const name of names) delete disk[name]
  return count > at
}

it.each([
  ['a block of its own', 0, 1],
  ['a foreign block', 1, null],
])('loses no series when another worker replaces %s at any moment of a reload', (_, number, shard) => {
  for (const isKnown of [false, true])
    for (let at = 0, isReached = true; isReached; at++) {
      const { blocks, disk, write, read, lines } = worker([number], [['own', number]], number)
      write('foreign', shard)
      if (isKnown) blocks.reload()
      const replace = () => {
        writeBlock(disk, '/data', [{ labels: { __name__: 'foreign', job: 'a' }, samples: [[0, 1]] }], {
          shard: shard && of(shard),
        })
        deleteBlock(disk, '/data', ulidOf('foreign'))
      }
      isReached = interleave(disk, at, () => blocks.reload(), replace)
      expect([read(), lines], `operation ${at}`).toEqual([shard === null ? ['foreign', 'own'] : ['own'], []])
    }
})

it('links the replacement of a foreign block that another worker has deleted, and never an empty block', () => {
  const { blocks, disk, write } = worker([1], [['old', null]], 1)
  write('new', null)
  deleteBlock(disk, '/data', ulidOf('old'))
  expect(new Set(blocks.linkTo(1, '/copy').map(({ name }) => name.split('/')[1]))).toEqual(new Set([ulidOf('new')]))
  expect(() => linkBlock(disk, `/data/${ulidOf('old')}`, '/other')).toThrow(/index/)
})

it('refuses a job whose name is taken, instead of leaving its caller waiting', async () => {
  const jobs = new WorkerJobs(simulatedClock(0), 0)
  jobs.start('window', [].values(), { urgent: true })
  await expect(jobs.promised('window', new Error('closing'), [].values())).rejects.toThrow('already running')
})
