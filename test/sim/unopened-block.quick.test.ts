// A block may be written and then fail to open, for example when the process has too many open files. Its samples must
// stay readable, and it must not appear later without the deletions that it has missed.
import { describe, expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { DrivenWorker } from '../support/storage/driven-worker.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const faults = {
  'cannot be opened': (verb, path, known) =>
    verb === 'read' && /\/\w{26}\/index$/.test(path) && !known.some((ulid) => path.includes(ulid)),
  'cannot be made durable': (verb, path) => verb === 'sync' && path === '/data',
}

/** Each returns just before the block is written. */
const causes = {
  'a window': (worker) => worker.write(0, 1700),
  'late samples': (worker) => {
    worker.write(1, 50)
    worker.write(0, 1700)
  },
  'stale series': (worker) => {
    worker.end(1, 200)
    worker.cutStale()
  },
  'a compaction': async (worker) => {
    worker.write(2, 100)
    worker.write(0, 1700)
    await worker.work(300)
    worker.delete(2, 0, 150)
    worker.request('cleanTombstones')
  },
}

describe.each(Object.keys(faults))('a new block that %s', (fault) => {
  it.each(Object.keys(causes))('hides no samples of %s, and brings no deleted ones back', async (cause) => {
    const worker = new DrivenWorker()
    for (const ref of [0, 1]) worker.write(ref, 100)
    await causes[cause](worker)
    const known = blockNames(worker.disk, '/data')
    worker.disk.failing = (verb, path) => (faults[fault](verb, path, known) ? 'too many open files' : null)
    await worker.work(300)
    worker.disk.failing = null
    expect(worker.errors.join()).toContain('too many open files')
    expect(worker.stored()).toEqual(worker.wanted)

    worker.delete(1, 0, 150)
    await worker.work(60_000)
    worker.request('maintain')
    worker.write(0, 1800)
    await worker.work(300)
    expect(worker.stored()).toEqual(worker.wanted)
    worker.request('status')
    expect(worker.response.body.minTime).toBeGreaterThan(1000)

    worker.restart()
    worker.replay()
    expect(worker.stored()).toEqual(worker.wanted)
  })
})

it.each([0, 1])('the loss of a block of worker %d ends when its meta.json can be read again', async (shard) => {
  const disk = simulatedDisk(seededRng(1))
  const world = new StorageWorld(disk, 10_000, { ...smallWorld, shards: 2, workers: 2 })
  const { workers } = await world.open()
  const meta = writeBlock(disk, '/data', [{ labels: { __name__: 'm' }, samples: [[100, 1]] }])
  writeMeta(disk, `/data/${meta.ulid}`, { ...meta, shard: { shard, generation: 1 } })
  const losses = async () => {
    await world.run(workers.requestAll(operations.maintain, null))
    await world.clock.advance(1000)
    return workers.losses.all.length
  }
  disk.failing = (verb, path) => (verb === 'read' && path.endsWith('/meta.json') ? 'too many open files' : null)
  expect(await losses()).toBe(2)
  expect(await losses()).toBe(2)
  disk.failing = null
  expect(await losses()).toBe(0)
})

it('the second worker reports a loss if it alone cannot read the meta.json of its block', async () => {
  const disk = simulatedDisk(seededRng(1))
  const world = new StorageWorld(disk, 10_000, { ...smallWorld, shards: 2, workers: 2 })
  const { workers } = await world.open()
  const meta = writeBlock(disk, '/data', [{ labels: { __name__: 'm' }, samples: [[100, 1]] }])
  writeMeta(disk, `/data/${meta.ulid}`, { ...meta, shard: { shard: 1, generation: 1 } })
  disk.failing = (verb, path) => (verb === 'read' && path.endsWith('/meta.json') ? 'too many open files' : null)
  await world.run(workers.request(1, operations.maintain, null))
  await world.clock.advance(1000)
  expect(workers.losses.all).toMatchObject([{ shard: 1, block: meta.ulid }])
})
