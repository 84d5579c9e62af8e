// What comes for the replicas of a node is on its disk a second later, and is read from there after a power cut.
import { expect, it } from 'vitest'
import { ReceivedRecords } from '../../../src/replication/writing/received-records.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'
import { afterPowerCut } from '../../support/storage/disk-checks.ts'
import { recordingLogger } from '../../support/hive/recorded-lines.ts'

const recordOf = (offset) => ({
  offset,
  publisher: 2 ** 40 + 7,
  sequence: offset + 0.5,
  bytes: new Uint8Array(500).fill(offset),
})
const offsets = async (received, shard, from) =>
  (await Array.fromAsync(received.read(shard, from))).map(({ offset }) => offset)

it('has what came until a tenth of a second before a power cut, up to the first gap, until a snapshot has it', async () => {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock(1.7e12)
  const open = () =>
    ReceivedRecords.open({ disk, directory: '/received', clock, logger: silentLogger, fileBytes: 4_000 })
  const before = await open()
  expect(before.isNew).toBe(true)
  for (const offset of [5, 6, 7]) before.take(0, recordOf(offset))
  before.take(1, recordOf(1))
  await clock.advance(110)
  // while the disk is full it tries once a second, each time with a new file
  disk.setFree(0)
  for (const offset of [7, 8]) before.take(0, recordOf(offset))
  await clock.advance(900)
  disk.setFree(1e9)
  before.take(0, recordOf(10))
  await clock.advance(1_100)
  before.take(0, recordOf(11))
  disk.crash()

  const received = await open()
  expect(received.isNew).toBe(false)
  expect(await Array.fromAsync(received.read(0, 6))).toEqual([6, 7, 8].map(recordOf))
  expect([await offsets(received, 0, 4), await offsets(received, 0, 10), await offsets(received, 1, 2)]).toEqual([
    [],
    [10],
    [],
  ])
  for (let offset = 11; offset < 30; offset++) {
    received.take(0, recordOf(offset))
    await received.write()
  }
  const { length } = disk.list('/received')
  received.saved(0, 28)
  received.saved(1, 1)
  expect([length, disk.list('/received').length]).toEqual([5, 1])
  expect(await offsets(received, 0, 29)).toEqual([29])
  received.forget(0)
  expect(await offsets(received, 0, 29)).toEqual([])
  received.take(0, recordOf(3))
  expect(await offsets(received, 0, 3)).toEqual([3])
  await received.close()
})

/** A node with an empty disk. `durable` reads the offsets of a shard that would survive a power cut now. */
async function node(fileBytes?: number) {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock(1.7e12, afterPromises)
  const logger = recordingLogger()
  const openFiles = new Set()
  const openFile = disk.open.bind(disk)
  disk.open = (path, mode) => {
    const file = openFile(path, mode)
    openFiles.add(file)
    return { ...file, close: () => (openFiles.delete(file), file.close()) }
  }
  const open = (on = disk) => ReceivedRecords.open({ disk: on, directory: '/received', clock, logger, fileBytes })
  const received = await open()
  const write = (shard, ...some) => (some.forEach((offset) => received.take(shard, recordOf(offset))), received.write())
  const durable = async (shard = 0, from = 1) => offsets(await open(afterPowerCut(disk)), shard, from)
  const files = () => disk.list('/received').map((name) => Number.parseInt(name, 10))
  return { disk, clock, logger, openFiles, open, received, write, durable, files }
}

it.each(['write', 'close'])('has its records on disk when %s resolves', async (method) => {
  const { received, durable, openFiles } = await node()
  received.take(0, recordOf(1))
  await received[method]()
  expect([await durable(), openFiles.size]).toEqual([[1], method === 'close' ? 0 : 1])
})

it('writes once for all records of a tenth of a second, and sooner on request', async () => {
  const { disk, clock, received } = await node()
  const writesMs = new Set()
  disk.onOperation = () => writesMs.add(clock.monotonicMs())
  await received.write()
  for (let offset = 1; offset <= 6; offset++) {
    received.take(0, recordOf(offset))
    await clock.advance(40)
  }
  await clock.advance(760)
  for (let offset = 7; offset <= 10; offset++) {
    received.take(0, recordOf(offset))
    void received.writeSoon()
    await clock.advance(15)
  }
  await clock.advance(1_000)
  expect([...writesMs]).toEqual([100, 220, 1_020, 1_050])
})

it.each([
  { name: 'buffers 1 MiB', moreBytes: 0, hasFailed: false, written: [] },
  { name: 'writes more than 1 MiB at once', moreBytes: 1, hasFailed: false, written: [1] },
  { name: 'does not hurry after a failed write', moreBytes: 1, hasFailed: true, written: [] },
])('$name', async ({ moreBytes, hasFailed, written }) => {
  const { disk, clock, received, write, durable } = await node()
  disk.failing = () => (hasFailed ? 'I/O error' : null)
  await write(1, 1)
  disk.failing = null
  received.take(0, { ...recordOf(1), bytes: new Uint8Array((1 << 20) - 40 + moreBytes) })
  await clock.settle()
  expect(await durable()).toEqual(written)
})

it.each([
  ['the creation of a file', 'create', 1],
  ['the sync of its header', 'sync', 1],
  ['the sync of its name', 'sync', 2],
  ['the sync of the records', 'sync', 3],
])('keeps its records if %s fails, and those that arrive meanwhile', async (_, failingVerb, nth) => {
  const { disk, clock, received, write, durable, openFiles } = await node()
  let count = 0
  disk.failing = (verb) =>
    verb === failingVerb && ++count === nth ? (received.take(0, recordOf(2)), 'I/O error') : null
  await write(0, 1)
  expect(openFiles.size).toBe(0)
  await clock.advance(100)
  expect(await durable()).toEqual([1, 2])
  await write(0, 3)
  expect(await durable()).toEqual([1, 2, 3])
  expect(disk.stat(`/received/00000002.records`).sizeBytes).toBe(8 + 2 * 8 + 3 * 532)
})

it('retries once a second while the disk fails, and warns once for each outage', async () => {
  const { disk, clock, logger, received, durable } = await node()
  for (const offset of [1, 2]) {
    disk.failing = () => 'I/O error'
    received.take(0, recordOf(offset))
    await clock.advance(1_100)
    disk.failing = null
    await clock.advance(999)
    expect(await durable(0, offset)).toEqual([])
    await clock.advance(1)
    expect([await durable(0, offset), logger.lines.length]).toEqual([[offset], offset])
  }
})

it('stores a record once, also if it is read again after a restart', async () => {
  const { disk, open, write, files } = await node(1)
  await write(0, 1, 1)
  await write(0, 2)
  const restarted = await open()
  restarted.take(0, recordOf(2))
  await restarted.write()
  expect(files().map((number) => disk.stat(`/received/0000000${number}.records`).sizeBytes)).toEqual([548, 548])
  restarted.take(0, recordOf(3))
  expect([await offsets(restarted, 0, 1), files()]).toEqual([
    [1, 2, 3],
    [1, 2, 3],
  ])
})

it('reads only the records of one shard, and only the files that have them', async () => {
  const { disk, received, write } = await node(1_088)
  await write(1, 1)
  for (const offset of [1, 2, 3]) await write(0, offset)
  await write(1, 2)
  expect(disk.stat('/received/00000001.records').sizeBytes).toBe(1_088 + 540)
  expect([await offsets(received, 1, 2), await offsets(received, 1, 1)]).toEqual([[2], [1, 2]])
  disk.failing = (verb, path) => (path.includes('1.records') ? 'I/O error' : null)
  expect(await offsets(received, 0, 3)).toEqual([3])
})

it('removes a file when snapshots cover its records of all shards, unless it is the newest', async () => {
  const { received, write, files } = await node(1)
  received.take(1, recordOf(1))
  await write(0, 1, 2)
  received.saved(0, 3)
  // The snapshot is ahead of this write
  await write(0, 3)
  await write(0, 4)
  await write(0, 5)
  const after = (shard, offset) => (received.saved(shard, offset), files())
  expect([after(2, 9), after(0, 3), after(1, 1), after(0, 4), after(0, 5)]).toEqual([
    [1, 3, 4],
    [1, 3, 4],
    [3, 4],
    [4],
    [4],
  ])
  await write(0, 6)
  await write(0, 7)
  received.forget(0)
  expect(files()).toEqual([6])
})

it.each([
  { name: 'another format', position: 0, bytes: [9], expected: [] },
  { name: 'another version', position: 4, bytes: [9], expected: [] },
  { name: 'a damaged record', position: 1_000, bytes: [9], expected: [1] },
  { name: 'zeros instead of a part', position: 548, bytes: [0, 0, 0, 0, 0, 0, 0, 0], expected: [1] },
])('reads a file with $name only up to there', async ({ position, bytes, expected }) => {
  const { disk, write, durable } = await node()
  for (const offset of [1, 2, 3]) await write(0, offset)
  disk.damage('/received/00000001.records', position, Uint8Array.from(bytes))
  expect(await durable()).toEqual(expected)
})

it.each([
  [3, []],
  [551, [1]],
  [1_087, [1]],
])('reads the complete parts of a file that ends after %i bytes', async (sizeBytes, expected) => {
  const { disk, logger, open, write } = await node()
  for (const offset of [1, 2]) await write(0, offset)
  disk.open('/received/00000001.records', 'append').truncate(sizeBytes)
  expect([await offsets(await open(), 0, 1), logger.lines]).toEqual([expected, []])
})

it('keeps the records of a later replica until its own snapshot covers them', async () => {
  const { received, write, durable } = await node(1)
  await write(0, 9)
  received.forget(0)
  await write(0, 1)
  await write(0, 2)
  received.saved(1, 1)
  expect(await durable()).toEqual([1, 2])
})

it('stores no more records while over 64 MiB are waiting for the disk', async () => {
  const { disk, received } = await node()
  received.take(0, { ...recordOf(1), bytes: new Uint8Array(64 << 20) })
  received.take(0, recordOf(2))
  let writtenBytes = 0
  disk.open = () => ({ writeSynced: async ([part]) => (writtenBytes += part.length), close: () => {} })
  await received.close()
  expect(writtenBytes).toBe(8 + 8 + 32 + (64 << 20))
})

it('does not fill a gap with the record of another shard', async () => {
  const { write, durable } = await node()
  await Promise.all([write(0, 1), write(1, 2), write(0, 3)])
  expect(await durable()).toEqual([1])
})
