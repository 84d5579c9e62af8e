// What comes for the replicas of a node is on its disk a second later, and is read from there after a power cut.
import { expect, it } from 'vitest'
import { ReceivedRecords } from '../../../src/replication/writing/received-records.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'

const disk = simulatedDisk(seededRng(1))
const clock = simulatedClock(1.7e12)
const open = () => new ReceivedRecords({ disk, directory: '/received', clock, logger: silentLogger, fileBytes: 4_000 })
const recordOf = (offset) => ({ offset, publisher: 2 ** 40 + 7, sequence: offset + 0.5, bytes: new Uint8Array(500).fill(offset) })
const offsets = async (received, shard, from) => (await Array.fromAsync(received.read(shard, from))).map(({ offset }) => offset)

it('has what came until a tenth of a second before a power cut, up to the first gap, until a snapshot has it', async () => {
  const before = open()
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

  const received = open()
  expect(received.isNew).toBe(false)
  expect(await Array.fromAsync(received.read(0, 6))).toEqual([6, 7, 8].map(recordOf))
  expect([await offsets(received, 0, 4), await offsets(received, 0, 10), await offsets(received, 1, 2)]).toEqual([[], [10], []])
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
