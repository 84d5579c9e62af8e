// When a log loses its end, new records get the offsets of the lost ones. Each file that stores an offset
// (docs/internals/offsets.md) must work afterwards, and also when it is itself older than the log.
import { describe, expect, it } from 'vitest'
import { equals } from '../../src/model/matcher.ts'
import { operations } from '../../src/storage/shared/operations.ts'
import { everything } from '../support/storage/model.ts'
import { Life } from '../support/storage/sender-life.ts'

const own = '/data/promhive'

const copyOf = ({ world }: Life) => new Map(world.files(own).map((path) => [path, world.disk.read(path).slice()]))
type Copy = ReturnType<typeof copyOf>

const putBack =
  (folder: string) =>
  ({ world: { disk } }: Life, copy: Copy): void => {
    disk.remove(`${own}/${folder}`)
    for (const [path, bytes] of copy) {
      if (!path.startsWith(`${own}/${folder}/`)) continue
      disk.makeDirectory(path.slice(0, path.lastIndexOf('/')))
      disk.write(path, bytes)
    }
  }

const events = {
  nothing: () => {},
  'a deleted log': ({ world }: Life) => world.disk.remove(`${own}/log`),
  'a zeroed tail': ({ world }: Life, copy: Copy) => {
    const path = world.files(`${own}/log`).at(-1)!
    world.disk.write(path, world.disk.read(path).slice().fill(0, copy.get(path)!.length))
  },
  'an older log/': putBack('log'),
  'an older shards/': putBack('shards'),
  'an older remote-write/': putBack('remote-write'),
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
  const copy = copyOf(life)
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
    events[event](life, copy)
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
  events['a deleted log'](life)
  life.world.disk.failing = (_, path) => (/snapshot-.*tmp/.test(path) ? 'no space left on device' : null)
  await life.start()
  await life.stop()

  life.world.disk.failing = () => null
  await life.start()
  expect(await stored(life, 'h1')).toBe(32)
})

it('does not apply the decisions on lost records to new ones', async () => {
  const [life, copy] = await usedServer()
  await life.stop()
  // A crash can come between the decisions and their snapshot
  const decisions = [...copyOf(life)].filter(([path]) => path.includes('/decisions-'))
  for (const folder of ['log', 'shards', 'remote-write']) putBack(folder)(life, copy)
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
