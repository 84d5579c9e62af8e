// When a log loses its end, new records get the offsets of the lost ones. Each file that stores an offset
// (docs/internals/offsets.md) must work afterwards, and also when it is itself older than the log.
import { describe, expect, it } from 'vitest'
import { equals } from '../../src/core/model/matcher.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { Journal } from '../../src/ingest/ha-pairs/election/journal.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { openPairLog } from '../../src/server/storage/pair-log.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Receiver } from '../../src/simulation/receiver.ts'
import { WriteColumns } from '../../protocols/remote/write-columns.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'
import { variants } from '../support/long-tests.ts'
import { everything } from '../support/storage/model.ts'
import { Life } from '../support/storage/sender-life.ts'

const own = '/data/promhive'

const copyOf = (disk: Disk) => new Map(filesBelow(disk, own).map((path) => [path, disk.read(path).slice()]))
type Copy = ReturnType<typeof copyOf>

const deleted = (folder: string) => (disk: Disk) => disk.remove(`${own}/${folder}`)

/** Zeroes what was appended since the copy. */
const zeroed = (folder: string) => (disk: Disk, copy: Copy) => {
  for (const path of filesBelow(disk, `${own}/${folder}`)) {
    const bytes = disk.read(path).slice()
    disk.write(path, bytes.fill(0, copy.get(path)?.length ?? bytes.length >> 1))
  }
}

const older = (folder: string) => (disk: Disk, copy: Copy) => {
  deleted(folder)(disk)
  for (const [path, bytes] of copy) {
    if (!path.startsWith(`${own}/${folder}`)) continue
    disk.makeDirectory(path.slice(0, path.lastIndexOf('/')))
    disk.write(path, bytes)
  }
}

const changes = { deleted, zeroed, older }
const events = {
  nothing: () => {},
  'a deleted log': deleted('log'),
  'a zeroed tail': zeroed('log'),
  'an older log/': older('log'),
  'an older shards/': older('shards'),
  'an older remote-write/': older('remote-write'),
}

/** The number of stored samples of a host. */
async function stored({ world, storage }: Life, host: string): Promise<number> {
  const request = { ...everything, matchers: [equals('host', host)] }
  const found = await world.run(storage.workers.requestAll(operations.samples, request))
  return found.flat().reduce((sum, { times }) => sum + times.length, 0)
}

const deleteHost = ({ world, storage }: Life, host: string) =>
  world.run(storage.appender.deleteSeries([equals('host', host)], 0, world.clock.nowMs()))

/**
 * A server with 20 samples of each series, in blocks and snapshots, and a copy of its files. After the copy, it has
 * stored 12 more, rejected some, and deleted h5.
 */
async function usedServer(): Promise<[Life, Copy]> {
  const life = new Life(1, { holdLog: true, chunkRangeMs: 240_000, walSegmentBytes: 1 << 20, snapshotTailUs: 1e9 })
  await life.start()
  await life.live(10)
  await life.world.clock.advance(400_000)
  await life.live(10)
  await life.stop()
  const copy = copyOf(life.world.disk)
  expect(life.world.files().some((path) => path.endsWith('/index'))).toBe(true)

  await life.start()
  life.addsRejected = true
  await life.live(12)
  life.addsRejected = false
  await deleteHost(life, 'h5')
  await life.world.clock.advance(12_000)
  return [life, copy]
}

describe.each([
  ['a shutdown', (life: Life) => life.stop()],
  ['a crash', async (life: Life) => life.world.crash()],
])('after %s', (ending, end) => {
  it.each(Object.keys(events))('and %s, samples are stored, sent and deleted', async (event) => {
    const [life, copy] = await usedServer()
    await end(life)
    events[event](life.world.disk, copy)
    await life.start()
    const hasLostRecords = /log|tail/.test(event)
    const kept = hasLostRecords && ending === 'a crash' ? 20 : 32
    expect.soft([await stored(life, 'h1'), await stored(life, 'h5')]).toEqual([kept, 0])

    // The new records end before the lost ones did
    const appendedBefore = life.appended.length
    await life.live(3)
    await deleteHost(life, 'h6')
    await life.world.clock.advance(12_000)
    const unsent = life.appended.slice(appendedBefore).filter((line) => !life.received.samples.includes(line))
    expect.soft(unsent.length).toBe(0)
    expect.soft(await life.droppedBacklogs()).toEqual(hasLostRecords ? { lost: 1 } : {})

    const counts = async () => [await stored(life, 'h1'), await stored(life, 'h5'), await stored(life, 'h6')]
    expect.soft(await counts()).toEqual([kept + 3, 3, 0])
    await life.stop()
    await life.start()
    expect(await counts()).toEqual([kept + 3, 3, 0])
    expect([life.world.errors, await life.droppedBacklogs()]).toEqual([[], {}])
  })
})

it('keeps the head if the log is deleted and no snapshot can be written', async () => {
  const [life] = await usedServer()
  await life.stop()
  events['a deleted log'](life.world.disk)
  life.world.disk.failing = (_, path) => (/snapshot-.*tmp/.test(path) ? 'no space left on device' : null)
  await life.start()
  await life.stop()

  life.world.disk.failing = () => null
  await life.start()
  expect(await stored(life, 'h1')).toBe(32)
})

it.each(['a deleted log', 'a zeroed tail'])('replays new records after %s and failed snapshots', async (event) => {
  const [life, copy] = await usedServer()
  await life.stop()
  events[event](life.world.disk, copy)
  life.world.disk.failing = (_, path) => (/snapshot-.*tmp/.test(path) ? 'no space left on device' : null)
  await life.start()
  await life.live(3)
  await life.world.clock.advance(12_000)
  life.world.crash()

  life.world.disk.failing = () => null
  await life.start()
  expect([await stored(life, 'h1'), await stored(life, 'h5')]).toEqual([35, 3])
  await life.stop()
  await life.start()
  expect(await stored(life, 'h1')).toBe(35)
})

it('writes blocks of stale series for a request whose offset was used before', async () => {
  const life = new Life(1, { shards: 1, workers: 1 })
  const { world } = life
  for (let run = 0; run < 2; run++) {
    await life.start(null)
    const { appender } = life.storage
    const handles = Uint32Array.of(appender.open(['__name__', 'ended', 'host', 'h']))
    for (const values of [Float64Array.of(1), new Float64Array(BigUint64Array.of(0x7ff0000000000002n).buffer)]) {
      await world.run(appender.append({ handles, values, times: null, timeMs: world.clock.nowMs(), length: 1 }))
      await world.clock.advance(1000)
    }
    appender.release(handles[0])
    await world.run(appender.cutStaleSeries(() => true))
    await world.clock.advance(12_000)
    await life.stop()
    events['a deleted log'](world.disk)
  }
  await life.start(null)
  const blocks = world.files().filter((path) => path.endsWith('/index'))
  expect([await stored(life, 'h'), blocks.length]).toEqual([4, 2])
})

it('writes blocks of late samples at an offset that was used before', async () => {
  const life = new Life(1, { shards: 1, workers: 1, chunkRangeMs: 240_000, outOfOrderTimeWindowMs: 3_600_000 })
  const { world } = life
  const lateMs = world.clock.nowMs() - 600_000
  for (let run = 0; run < 2; run++) {
    await life.start(null)
    await life.live(1)
    await life.live(1, world.clock.nowMs() - lateMs - run)
    await world.clock.advance(400_000)
    await life.live(1)
    await world.clock.advance(12_000)
    await life.stop()
    events['a deleted log'](world.disk)
  }
  await life.start(null)
  const metas = world.files().filter((path) => path.endsWith('/meta.json'))
  const late = metas.filter((path) => Buffer.from(world.disk.read(path)).includes('from-out-of-order'))
  expect([await stored(life, 'h1'), late.length > 0]).toEqual([6, true])
})

it('does not apply the decisions on lost records to new ones', async () => {
  const [life, copy] = await usedServer()
  await life.stop()
  // A crash can come between the decisions and their snapshot
  const decisions = [...copyOf(life.world.disk)].filter(([path]) => path.includes('/decisions-'))
  for (const folder of ['log', 'shards', 'remote-write']) older(folder)(life.world.disk, copy)
  for (const [path, bytes] of decisions) life.world.disk.write(path, bytes)

  const appendedBefore = life.appended.length
  life.answer = () => ({ status: 503 })
  await life.start()
  await life.live(30)
  await life.stop()
  life.answer = () => ({ status: 204 })
  await life.start()
  await life.world.clock.advance(12_000)
  expect(life.appended.slice(appendedBefore).filter((line) => !life.received.samples.includes(line))).toEqual([])
})

it.each(['shards', 'remote-write'])('an older %s/ whose records are trimmed is reported', async (folder) => {
  const [life, copy] = await usedServer()
  for (let round = 0; round < 4; round++) {
    await life.world.run(life.storage.maintain())
    await life.world.clock.advance(60_000)
  }
  await life.stop()
  older(folder)(life.world.disk, copy)
  await life.start()
  expect([...life.world.errors, ...life.errors].join()).toMatch(/records of the log are damaged|the log is not kept/)

  await life.live(3)
  await life.world.clock.advance(12_000)
  expect(life.bySeries(life.received.samples)).toEqual(life.bySeries(life.appended))
  expect(await stored(life, 'h1')).toBe(folder === 'shards' ? 23 : 35)
})

it.each([
  ['deleted', [3]],
  ['zeroed', [1, 3]],
  ['older', [1, 3]],
])('the journal of HA pairs keeps new samples if it was %s', async (change, expected) => {
  const { world } = new Life()
  /** Starts, holds one more sample, and stops. Returns the values from earlier runs. */
  const hold = async (value: number): Promise<number[]> => {
    const journal = new Journal(10)
    const log = await openPairLog('/data', { disk: world.disk, clock: world.clock, logger: silentLogger })
    const found = await journal.open(log, () => 0)
    const sample = new WriteColumns()
    sample.add(0, value, value)
    journal.announce(0, labelBytes(['__name__', 'm']))
    journal.add(sample, 0)
    await journal.flush()
    await journal.close()
    return [...found.values.subarray(0, found.length)]
  }

  await world.run(hold(1))
  const copy = copyOf(world.disk)
  await world.run(hold(2))
  changes[change]('pairs')(world.disk, copy)
  await world.run(hold(3))
  expect(await world.run(hold(4))).toEqual(expected)
})

const ofHive = ['received', 'kept', 'announced'].flatMap((name) => Object.keys(changes).map((change) => [name, change]))

it.each(variants([['shards', 'older'], ...ofHive, ['table.json', 'older']], 2))(
  'the replicas of a hive agree if %s of a node is %s',
  { timeout: 120_000 },
  async (name, change) => {
    const hive = await new StoredHive(1).start('a', 'b')
    const { world } = hive
    const writeThroughOutage = async (): Promise<void> => {
      await hive.write(1, world.node('a'))
      world.nats.setDown(true)
      await hive.write(1, world.node('a'))
      world.nats.setDown(false)
      await hive.wait(30)
    }
    await writeThroughOutage()
    const copy = copyOf(world.disk('a'))
    await writeThroughOutage()
    expect(filesBelow(world.disk('a'), own).some((path) => path.startsWith(`${own}/${name}`))).toBe(true)

    world.crash('a')
    changes[change](name)(world.disk('a'), copy)
    await hive.start('a')
    await writeThroughOutage()
    await hive.delete('1')
    await hive.settle()
    // Seven series remain, with 24 samples in each of six windows
    const intact = { missing: 0, wrong: 0, count: 7 * 24 * 6 }
    expect(await hive.readReplicas()).toEqual([intact, intact])
  },
)

it.each(variants(['older', 'zeroed', 'deleted', 'intact'], 2))(
  'a hive whose NATS has lost everything keeps sending if sent-0.json is %s',
  async (change) => {
    const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 7_200_000, isSending: true })
    const { clock } = world
    calm(world)
    const receiver = new Receiver(() => clock.nowMs())
    world.network.serve('receiver', async ({ body, from }) => ({ status: await receiver.take(body, from) }))
    const written = new Set<number>()
    /** Starts, writes a sample, and stops. */
    const run = async (): Promise<void> => {
      world.startNode('a')
      await clock.advance(60_000)
      const { appender } = world.node('a').storage
      const handles = Uint32Array.of(appender.open(['__name__', 'm']))
      const timeMs = clock.nowMs()
      await world.run(appender.append({ handles, values: Float64Array.of(1), times: null, timeMs, length: 1 }))
      written.add(timeMs)
      await clock.advance(30_000)
      await world.run(world.stopNode('a'))
    }

    await run()
    const disk = world.disk('a')
    const path = `${own}/remote-write/sent-0.json`
    const copy = disk.read(path).slice()
    await run()
    expect(disk.read(path)).not.toEqual(copy)
    if (change === 'deleted') disk.remove(path)
    if (change === 'zeroed') disk.write(path, new Uint8Array(copy.length))
    if (change === 'older') disk.write(path, copy)
    world.nats.loseAll()
    await run()
    expect(receiver.times.get('__name__,m')).toEqual(written)
    world.end()
  },
)
