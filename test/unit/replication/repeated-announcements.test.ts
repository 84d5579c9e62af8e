// A retry must cost next to nothing, however many series a node has. These tests count the work.
import { expect, it, vi } from 'vitest'
import { announcementBytesOf, appendedMsOf, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { HintAnnouncer } from '../../../src/replication/spooling/hint-announcer.ts'
import { OpenSeries } from '../../../src/storage/shards/main/open-series.ts'
import { numberedWriter } from '../../support/hive/writer.ts'

/** A writer with 20 series, whose log has just been replaced. Their announcements need several records. */
async function writerWithNewLog() {
  const node = await numberedWriter()
  for (let ref = 0; ref < 20; ref++) node.announce(ref % 10)
  await node.write()
  node.ack()
  await node.clock.advance(60_000)
  await node.write()
  node.ack()
  const builds = vi.spyOn(node.announcer.openSeries(0), 'recordsBefore')
  return { ...node, builds }
}

it('builds the announcements once, however long the new log refuses them', async () => {
  const { nats, clock, loseLog, write, builds, applied } = await writerWithNewLog()
  nats.isDown = true
  loseLog()
  expect(await write()).toBe('spooled')
  await clock.advance(600_000)
  const recoveredMs = clock.nowMs()
  nats.isDown = false
  await clock.advance(5_000)

  expect(builds).toHaveBeenCalledTimes(1)
  expect(applied()).toEqual(['series', 'series', 'series', 'series', 2, 3])
  expect(appendedMsOf(nats.records[0][0].bytes)).toBeGreaterThanOrEqual(recoveredMs)
})

it('continues after the announcements that the log has accepted, unless that log is lost too', async () => {
  const { nats, clock, loseLog, builds } = await writerWithNewLog()
  const announcements = () => nats.records[0].filter(({ bytes }) => announcementBytesOf(bytes) > 0).length
  const refusal = { kind: 'unavailable', why: 'busy' }
  nats.outcomes.push(null, refusal, null, refusal)
  loseLog()
  await clock.advance(5_000)
  expect(announcements()).toBe(4)

  nats.outcomes.push(null, null, refusal)
  builds.mockClear()
  loseLog()
  await clock.advance(100)
  loseLog()
  await clock.advance(5_000)
  expect([announcements(), builds.mock.calls.length]).toEqual([4, 1])
})

it('backs off while NATS does not respond', async () => {
  const { nats, clock, write } = await numberedWriter()
  nats.outcomes.push(...Array(1_000).fill({ kind: 'ambiguous', why: 'no response' }))
  await write()
  nats.attempts = 0
  await clock.advance(60_000)
  expect(nats.attempts).toBeLessThanOrEqual(32)
})

it('reads the series of a large shard in many steps, during which they may change', () => {
  const open = new OpenSeries()
  const announce = (sequence, firstRef, count, released = []) => {
    const builder = new WriteBatchBuilder()
    for (let ref = firstRef; ref < firstRef + count; ref++) builder.announce(ref, labelBytes(['n', `${ref}`]))
    open.note({ sequence, announced: builder.announced(), released })
  }
  announce(1, 0, 50_000, [7])
  const tidying = open.tidy()
  let steps = 0
  for (; !tidying.next().done; steps++) {
    if (steps === 3) announce(2, 50_000, 1, [8])
    expect(open.needsTidying).toBe(false)
  }
  expect(steps).toBeGreaterThan(40)
  expect(open.entries.at(-1)).toMatchObject({ sequence: 2, released: [8] })
  expect(open.entries.slice(0, -1).map(({ sequence }) => sequence)).toEqual([1, 1])
})

/** A replica that has the log up to sequence 10, and gets three records of announcements before the hint 21. */
function replicaBehindLog() {
  const clock = simulatedClock(1.7e12)
  const world = { isLogDelivering: false, builds: 0, sent: 0, failsAt: 0, logSequence: 10, hints: [] }
  const has = ({ sequence }) => sequence <= Math.max(world.logSequence, ...world.hints)
  const announcer = new HintAnnouncer({
    shard: 0,
    clock,
    isLogDelivering: () => world.isLogDelivering,
    build: async () => (world.builds++, [1, 2, 3].map(() => new WriteBatchBuilder().encode(0))),
    async request({ records, after }) {
      if (records.length > 0 && ++world.sent === world.failsAt) throw new Error('no response')
      if (!after.every(has)) return [0]
      world.hints.push(...records.map(({ record }) => record.sequence))
      return []
    },
  })
  const prepare = () => announcer.prepare({ shard: 0, publisher: 1, sequence: 18 }, { publisher: 1, sequence: 21 })
  return { clock, world, prepare }
}

it('a replica that is only busy gets no announcements as hints, unless it is stuck', async () => {
  const { clock, world, prepare } = replicaBehindLog()
  world.isLogDelivering = true
  expect([await prepare(), world.builds]).toEqual([false, 0])
  await clock.advance(61_000)
  expect([await prepare(), world.builds]).toEqual([true, 1])
})

it('a replica that has caught up needs no announcements', async () => {
  const { world, prepare } = replicaBehindLog()
  world.logSequence = 18
  expect([await prepare(), world.builds]).toEqual([true, 0])
})

it('after a failure, the replica still lacks the previous record, and gets only the rest', async () => {
  const { world, prepare } = replicaBehindLog()
  world.failsAt = 3
  await expect(prepare()).rejects.toThrow('no response')
  expect([await prepare(), world.builds, world.hints]).toEqual([true, 1, [17.25, 17.5, 17.75, 20.5]])
})

it('a replica that has restarted in between gets all announcements again', async () => {
  const { world, prepare } = replicaBehindLog()
  world.failsAt = 3
  await expect(prepare()).rejects.toThrow('no response')
  world.hints = []
  expect([await prepare(), await prepare(), world.hints]).toEqual([false, true, [17.25, 17.5, 17.75, 20.5]])
})
