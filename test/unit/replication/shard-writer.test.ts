// A record that the writer has reported as stored reaches the replicas, in order, whatever NATS loses.
import { describe, expect, it } from 'vitest'
import { recentMs } from '../../../actors/membership/timers.ts'
import { WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { numberedWriter } from '../../support/hive/writer.ts'

const unavailable = { kind: 'unavailable', why: '' }
const spooledIn = ({ spoolLog }, shard = 0) =>
  Array.fromAsync(spoolLog.read(shard, spoolLog.first(shard)), ({ bytes }) => bytes[99])

describe('an append', () => {
  it('is repeated after 50, 100, 200 and 400 ms, and then spooled', async () => {
    const { clock, nats, append, writer } = await numberedWriter()
    nats.isDown = true
    const outcome = append()
    const attempts = []
    for (const ms of [49, 1, 99, 1, 199, 1, 399]) attempts.push(await clock.advance(ms).then(() => nats.attempts))
    expect([attempts, writer.hasHints]).toEqual([[1, 2, 2, 3, 3, 4, 4], false])
    await clock.advance(1)
    expect([await outcome, writer.hasHints, writer.written, writer.resendsFrom]).toEqual(['spooled', true, 0, 0])
  })

  it.each([
    [950, 'ok'],
    [951, 'spooled'],
  ])('whose first attempt fails after %i ms is %s', async (delayMs, kind) => {
    const { clock, nats, write } = await numberedWriter()
    await clock.advance(60_000)
    Object.assign(nats, { delayMs, outcomes: [unavailable] })
    expect(await write()).toBe(kind)
  })

  it('is not repeated if NATS refuses its size', async () => {
    const { nats, write } = await numberedWriter()
    nats.outcomes = [{ kind: 'tooBig', bytesMax: 10 }]
    expect([await write(), nats.attempts]).toEqual(['tooBig', 1])
  })

  it('fails if neither NATS nor the disk takes the record', async () => {
    const { nats, faults, write } = await numberedWriter()
    nats.isDown = faults.isFull = true
    expect(await write()).toBe('full')
  })

  it('shows that the log ended at its offset when it began', async () => {
    const { clock, nats, hiveLog, write } = await numberedWriter()
    const startMs = clock.monotonicMs()
    nats.outcomes = [unavailable]
    await write()
    hiveLog.status.confirmed.receive(0, 1)
    expect([hiveLog.status.confirmed.completeMs(0), hiveLog.status.sinceFailureMs]).toEqual([startMs, 50])
  })

  it.each([
    ['samples get a new sequence', 0, 3],
    ['a deletion keeps its sequence, so that it is never applied twice', 1, 2],
  ])('in the spool: %s', async (_, deletionBytes, sequence) => {
    const { clock, nats, hiveLog } = await numberedWriter()
    const bytes = new WriteBatchBuilder().encode(clock.nowMs())
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(40, deletionBytes, true)
    nats.isDown = true
    void hiveLog.append(0, bytes, { publisher: 1, sequence: 1 })
    await clock.advance(1_000)
    expect(hiveLog.newestSpooled([0])).toEqual([{ shard: 0, publisher: 1, sequence }])
  })

  it('is spooled after the unacked records, whose series it may use', async () => {
    const node = await numberedWriter()
    await node.write()
    node.nats.isDown = true
    await node.write()
    expect(await spooledIn(node)).toEqual([1, 2])
  })

  it('counts as spooled only when its series are on disk too', async () => {
    const { clock, nats, faults, announce, write } = await numberedWriter()
    announce(0)
    nats.isDown = true
    faults.seriesMs = 5_000
    const startMs = clock.nowMs()
    expect([await write(), clock.nowMs() - startMs >= 5_000]).toEqual(['spooled', true])
  })
})

describe('an ack', () => {
  it('keeps the record after the acked offset', async () => {
    const node = await numberedWriter()
    for (let i = 0; i < 3; i++) await node.write()
    node.writer.ack(2)
    node.writer.ack(1)
    expect([node.writer.ackedTo, (await node.writer.unapplied()).map(({ bytes }) => bytes[99])]).toEqual([2, [3]])
  })

  it('may overtake the response of NATS', async () => {
    const node = await numberedWriter()
    node.writer.ack(1)
    await node.write()
    await node.clock.advance(5_000)
    expect([await spooledIn(node), node.writer.resendsFrom]).toEqual([[], 1])
  })

  it('that is missing for two seconds makes the record a hint, for which queries need not wait', async () => {
    const node = await numberedWriter()
    const { clock, writer, write } = node
    await write()
    node.ack()
    await clock.advance(10_000)
    await write()
    await write()
    await clock.advance(2_999)
    expect([await spooledIn(node), writer.written, writer.hasHints]).toEqual([[], 3, false])
    await clock.advance(1)
    expect([await spooledIn(node), writer.written, writer.hasHints, node.nats.attempts]).toEqual([[2, 3], 1, true, 3])
    node.ack()
    expect([writer.hasHints, writer.resendsFrom]).toEqual([false, 0])
  })

  it('is still awaited by queries for a record that was written while earlier records were spooled', async () => {
    const { clock, faults, writer, write } = await numberedWriter()
    faults.spoolMs = 500
    await write()
    void writer.spoolUnacked()
    await write()
    await clock.advance(500)
    expect(writer.written).toBe(2)
  })

  it.each([
    { name: 'keeps a recent record', ageMs: recentMs, discardedTo: 0, resendsFrom: 1, resent: [1, 2] },
    { name: 'discards an older record', ageMs: recentMs + 1, discardedTo: 1, resendsFrom: 2, resent: [2] },
  ])('$name', async ({ ageMs, discardedTo, resendsFrom, resent }) => {
    const { clock, writer, write, ack, loseLog, applied } = await numberedWriter()
    expect(writer.resendsFrom).toBe(Infinity)
    await write()
    expect(writer.resendsFrom).toBe(1)
    ack()
    await clock.advance(ageMs)
    await write()
    ack()
    expect([writer.discardedTo, writer.resendsFrom]).toEqual([discardedTo, resendsFrom])
    loseLog()
    await clock.advance(100)
    expect(applied()).toEqual(resent)
  })

  it('that comes during a failing write to the spool leaves the record among the recent records', async () => {
    const { clock, faults, writer, write, ack, loseLog, applied } = await numberedWriter()
    Object.assign(faults, { spoolMs: 100, isFull: true })
    await write()
    void writer.spoolUnacked()
    ack()
    await clock.advance(100)
    faults.isFull = false
    expect(await writer.unapplied()).toEqual([])
    loseLog()
    await clock.advance(200)
    expect(applied()).toEqual([1])
  })
})

describe('a new log', () => {
  // A: acked at once. U: unacked. S: spooled during an outage, and acked afterwards. W: waits in the spool when the log
  // is lost.
  it.each(['AW', 'AAWW', 'AU', 'S', 'SW', 'ASAW', 'SASAS'])('gets all recent records in order: %s', async (history) => {
    const node = await numberedWriter()
    const { clock, nats, write, ack } = node
    for (const kind of history) {
      nats.isDown = 'SW'.includes(kind)
      await write()
      nats.isDown = kind === 'W'
      if (kind === 'S') await clock.advance(600)
      if ('AS'.includes(kind)) ack()
    }
    nats.isDown = false
    node.loseLog()
    expect([node.writer.written, nats.expected]).toEqual([0, [1_001]])
    await clock.advance(1_000)
    expect([node.applied(), node.announcer.replacements]).toEqual([Array.from(history, (_, i) => i + 1), [[0, 1_001]]])
    ack()
    await clock.advance(recentMs)
    expect(await spooledIn(node)).toEqual([])
  })

  it('gets a record again that the spool has after a later record, if the first new log is lost too', async () => {
    const { clock, nats, write, ack, loseLog, applied } = await numberedWriter()
    await write()
    ack()
    nats.isDown = true
    await write()
    nats.isDown = false
    for (let loss = 0; loss < 2; loss++) {
      loseLog()
      await clock.advance(1_000)
      expect(applied()).toEqual([1, 2])
    }
  })

  it('gets a record that the disk refused before a later record that the disk took', async () => {
    const { clock, nats, faults, writer, write, loseLog, applied } = await numberedWriter()
    await write()
    Object.assign(faults, { isFull: true, spoolMs: 100 })
    void writer.spoolUnacked()
    await write()
    faults.isFull = false
    void writer.spoolUnacked()
    await clock.advance(100)
    nats.isDown = true
    loseLog()
    await clock.advance(200)
    nats.isDown = false
    await clock.advance(1_000)
    expect(applied()).toEqual([1, 2])
  })

  it('is not assumed when the table names the same log again', async () => {
    const { clock, nats, writer, write, announcer } = await numberedWriter()
    await write()
    writer.setLogStart(1)
    await clock.advance(100)
    expect([nats.attempts, announcer.replacements]).toEqual([1, []])
  })

  it.each([
    ['slow', false, 'spooled'],
    ['full', true, 'ok'],
  ])('gets the lost records before a newer record if the disk is %s', async (_, isFull, outcome) => {
    const { clock, faults, writer, write, ack, loseLog, applied } = await numberedWriter()
    await write()
    ack()
    await write()
    expect(writer.hasResent(1)).toBe(true)
    Object.assign(faults, { spoolMs: 500, isFull })
    loseLog()
    await clock.advance(isFull ? 600 : 100)
    expect([writer.hasResent(1_001), await write(), applied()]).toEqual([false, outcome, [1, 2, 3]])
    // Queries have a warning until a replica has applied the resent records
    writer.ack(1_001)
    expect(writer.hasResent(1_001)).toBe(false)
    writer.ack(isFull ? 1_002 : 1_003)
    expect([writer.hasResent(1), writer.hasResent(1_001)]).toEqual([false, true])
  })

  it('gets records in order after two overlapping writes to the spool have failed', async () => {
    const { clock, faults, writer, write, loseLog, applied } = await numberedWriter()
    Object.assign(faults, { spoolMs: 100, isFull: true })
    for (let i = 0; i < 2; i++) {
      await write()
      void writer.spoolUnacked()
      await clock.advance(10)
    }
    await clock.advance(100)
    faults.isFull = false
    loseLog()
    await clock.advance(200)
    expect(applied()).toEqual([1, 2])
  })

  it('gets records in order if it is the second, and the first got only some', async () => {
    const { clock, nats, faults, write, loseLog, applied } = await numberedWriter()
    faults.isFull = true
    await write()
    await write()
    loseLog()
    await clock.advance(1)
    nats.outcomes = [undefined, ...Array(5).fill(unavailable)]
    expect([await write(), applied()]).toEqual(['full', [1]])
    loseLog()
    await clock.advance(1)
    expect([await write(), applied()]).toEqual(['ok', [1, 2, 4]])
  })

  it('gets lost records from the spool once the disk has room', async () => {
    const { clock, faults, write, loseLog, applied } = await numberedWriter()
    await write()
    faults.isFull = true
    loseLog()
    await clock.advance(10_000)
    faults.isFull = false
    await clock.advance(1_000)
    expect(applied()).toEqual([1])
  })

  it('gets the open series first, in records that NATS can take', async () => {
    const { clock, nats, announce, write, ack, loseLog, applied } = await numberedWriter()
    for (let ref = 0; ref < 5; ref++) announce(ref)
    await write()
    ack()
    await clock.advance(recentMs + 1)
    await write()
    ack()
    await write()
    expect(applied()).toEqual([1, 2, 3])
    nats.outcomes = [unavailable]
    loseLog()
    await clock.advance(1_000)
    expect(applied()).toEqual(['series', 'series', 2, 3])
    const sequences = nats.records[0].map(({ sequence }) => sequence)
    // A replica that has the record before, also as its spooled copy, takes the announcements
    expect(sequences[0]).toBeGreaterThan(3)
  })

  // The record before announces a series and is no longer kept, so every new log needs an announcement and then all
  // later records
  it.each(Array.from({ length: 60 }, (_, i) => i + 1))(
    'is complete wherever losses interrupt the sending: seed %i',
    async (seed) => {
      const rng = seededRng(seed)
      const { clock, nats, faults, hiveLog, announce, append, write, ack, loseLog, applied } = await numberedWriter()
      announce(0)
      await write()
      ack()
      await clock.advance(recentMs + 1)
      nats.delayMs = 10
      faults.spoolMs = rng.below(2) * 15
      const stored = []
      for (let number = 2; number < 8; number++) {
        let kind
        void append().then((outcome) => (kind = outcome))
        while (kind === undefined) {
          faults.isFull = rng.chance((seed % 3) / 2)
          if (number > 2 && rng.chance(0.1)) loseLog()
          await clock.advance(5)
        }
        if (kind !== 'full') stored.push(number)
        if (number === 2 || rng.chance(0.5)) ack()
      }
      if (nats.starts[0] === 1) loseLog()
      await clock.advance(500)
      void hiveLog.isFlushed()
      await clock.advance(500)
      expect([await hiveLog.isFlushed(), applied()]).toEqual([true, ['series', ...stored]])
    },
  )
})

describe('after a restart', () => {
  async function restarted(writeBefore) {
    const before = await numberedWriter()
    await writeBefore(before)
    before.faults.spoolMs = 100
    await Promise.all([before.hiveLog.close(), before.clock.advance(100)])
    before.disk.crash()
    const after = await numberedWriter({ disk: before.disk, publisher: 2 })
    await after.clock.advance(100)
    return after
  }

  it('the unacked records of the earlier run are resent, after their series', async () => {
    const after = await restarted(async ({ announce, write, ack }) => {
      announce(0)
      await write()
      ack()
      await write()
      await write()
    })
    after.announce(1)
    after.nats.isDown = true
    await after.write()
    await after.write()
    expect(after.applied()).toEqual(['series', 2, 3])
    const unapplied = await after.writer.unapplied()
    expect(unapplied.map(({ publisher, sequence }) => `${publisher}:${sequence}`)).toEqual([
      '1:3.5',
      '1:4',
      '1:6',
      '2:3',
      '2:5',
    ])
  })

  it('series are announced again where the spool lacks a record', async () => {
    const after = await restarted(async ({ announce, write, ack, writer }) => {
      await write()
      await writer.spoolUnacked()
      announce(0)
      await write()
      ack()
      await write()
      await writer.spoolUnacked()
    })
    expect(after.applied()).toEqual([1, 'series', 3])
  })
})

it('a writer hands over its unacked records when they are on its disk', async () => {
  const node = await numberedWriter()
  node.faults.spoolMs = 100
  await node.write()
  const onDisk = node.writer.unapplied().then(({ length }) => [length, node.spoolLog.end(0)])
  await node.clock.advance(100)
  expect(await onDisk).toEqual([1, 1])
})

it('a writer without disk space hands over its unacked records too', async () => {
  const { faults, writer, write } = await numberedWriter()
  faults.isFull = true
  await write()
  expect((await writer.unapplied()).map(({ bytes }) => bytes[99])).toEqual([1])
})
