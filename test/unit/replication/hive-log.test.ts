import { describe, expect, it } from 'vitest'
import { simulatedNats } from '../../../cluster/simulated/nats.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { numberedWriter, openHiveLog } from '../../support/hive/writer.ts'

describe('a superseded process', () => {
  it('resends the unacked records of all shards under its alias, but no acked record', async () => {
    const { clock, nats, faults, hiveLog, write, ack } = await numberedWriter({ shards: 2 })
    await write(0)
    ack(0)
    await write(0)
    await write(1)
    nats.isDown = true
    faults.spoolMs = 100
    let isSpooled = false
    void hiveLog.resendAs(7).then(() => (isSpooled = true))
    await clock.advance(99)
    expect(isSpooled).toBe(false)
    await clock.advance(1)
    expect([isSpooled, await hiveLog.isFlushed()]).toEqual([true, false])
    nats.isDown = false
    await clock.advance(1_000)
    await write(1)
    const ofAlias = (shard) =>
      nats.records[shard].filter(({ publisher }) => publisher === 7).map(({ bytes }) => bytes[99])
    expect([await hiveLog.isFlushed(), ofAlias(0), ofAlias(1)]).toEqual([true, [2], [3, 4]])
  })

  it('resends from memory if its disk is full', async () => {
    const { nats, faults, hiveLog, write } = await numberedWriter()
    await write()
    nats.isDown = faults.isFull = true
    await hiveLog.resendAs(7)
    expect(await hiveLog.isFlushed()).toBe(false)
    nats.isDown = false
    expect([await hiveLog.isFlushed(), nats.records[0].map(({ publisher }) => publisher)]).toEqual([true, [1, 7]])
  })
})

describe('a split', () => {
  const split = ({ hiveLog }, beforeSequence, [parent, child] = [0, 1]) => {
    hiveLog.writer(child).setLogStart(1)
    return hiveLog.writer(parent).passOn(hiveLog.writer(child), beforeSequence)
  }

  it('gives the child the recent records, for the case that its log is lost', async () => {
    const node = await numberedWriter()
    await node.write()
    node.ack()
    expect(split(node, 2)).toBeNull()
    node.loseLog(1)
    await node.clock.advance(100)
    expect(node.applied(1)).toEqual([1])
  })

  it('copies the spooled and unacked records that the appender does not resend, before any new record', async () => {
    const node = await numberedWriter()
    node.faults.spoolMs = 100
    await node.write()
    void node.writer.spoolUnacked()
    await node.clock.advance(100)
    await node.write()
    void node.writer.spoolUnacked()
    await node.write()
    await node.write()
    const copied = split(node, 4)
    expect(node.hiveLog.writer(1).hasHints).toBe(true)
    expect(() => node.ack(0)).toThrow('BUG')
    node.ack(1)
    await node.write(1)
    await copied
    await node.clock.advance(200)
    expect(node.applied(1)).toEqual([1, 2, 3, 5])
  })

  it.each([
    ['unacked', () => {}],
    ['spooled', ({ writer }) => writer.spoolUnacked()],
  ])('passes a record that is %s on to a grandchild', async (_, prepare) => {
    const node = await numberedWriter()
    await node.write()
    await prepare(node)
    await Promise.all([split(node, 2), split(node, 0, [1, 3])])
    await node.clock.advance(100)
    expect(node.applied(3)).toEqual([1])
  })

  it('refuses records of the child while the disk has no room for the copy', async () => {
    const node = await numberedWriter()
    await node.write()
    node.faults.isFull = true
    void split(node, 2)
    expect([await node.write(1), node.applied(1)]).toEqual(['full', []])
  })

  it("stores the series of this and of earlier runs before the child's records", async () => {
    const spoolSecond = async (node) => {
      node.announce(0)
      node.announce(0, 1)
      node.nats.isDown = true
      await node.write()
      await node.write()
    }
    const first = await numberedWriter()
    await spoolSecond(first)
    await first.hiveLog.close()
    const second = await numberedWriter({ disk: first.disk, publisher: 2, nats: first.nats, clock: first.clock })
    await spoolSecond(second)
    second.faults.seriesMs = 100
    void split(second, 3)
    await second.clock.advance(199)
    expect(second.spoolLog.end(1)).toBe(0)
    await second.clock.advance(1)
    await second.hiveLog.close()
    const third = await numberedWriter({ disk: first.disk, publisher: 3, shards: 2 })
    await third.clock.advance(100)
    expect(third.applied(1)).toEqual([1, 2, 1, 2])
  })

  it("shows queries the parent's spooled records until the child has them", async () => {
    const node = await numberedWriter()
    const newest = async () => node.hiveLog.newestSpooled([0, 1]).map(({ shard, sequence }) => [shard, sequence])
    expect(await newest()).toEqual([])
    node.nats.isDown = true
    await node.write()
    expect(await newest()).toEqual([
      [0, 3],
      [1, 3],
    ])
    node.faults.spoolMs = 100
    void split(node, 2)
    expect(await newest()).toEqual([
      [0, 3],
      [1, 3],
    ])
    await node.clock.advance(100)
    await node.write(1)
    expect(await newest()).toEqual([
      [0, 3],
      [1, 5],
    ])
  })
})

describe('the readers of a shard', () => {
  async function reader() {
    const clock = simulatedClock(1.7e12)
    const nats = simulatedNats(clock, seededRng(1))
    const publish = async (sequence) => {
      nats.stream(0).append(9, sequence, Uint8Array.of(sequence))
      await clock.advance(200)
    }
    return { ...(await openHiveLog({ log: nats.connect('a').log, clock })), clock, publish }
  }

  it('all get each record: the replica, remote write and the copy on disk', async () => {
    const { clock, hiveLog, received, publish } = await reader()
    const replica = []
    const first = []
    const second = []
    const onDisk = () => Array.fromAsync(received.read(0, 2), ({ offset }) => offset)
    await publish(1)
    hiveLog.follow(0, 2, ({ offset }) => replica.push(offset), expect.unreachable)
    const isCompleteAt = (end, atMs) => (
      hiveLog.status.confirmed.confirm(0, end, atMs),
      hiveLog.status.confirmed.completeMs(0) === atMs
    )
    expect([isCompleteAt(1, 10), isCompleteAt(2, 20)]).toEqual([true, false])
    const stopFirst = hiveLog.listen(0, ({ offset }) => first.push(offset))
    await publish(2)
    const stopSecond = hiveLog.listen(0, ({ offset }) => second.push(offset))
    stopFirst()
    await publish(3)
    stopSecond()
    await publish(4)
    expect([replica, first, second, await onDisk(), isCompleteAt(4, 30)]).toEqual([
      [2, 3, 4],
      [2],
      [3],
      [2, 3, 4],
      true,
    ])
    hiveLog.forget(0)
    await clock.advance(200)
    expect(await onDisk()).toEqual([])
  })

  it('need the log from the lower of their offsets', async () => {
    const { hiveLog } = await reader()
    const follow = (from) => hiveLog.follow(0, from, expect.unreachable, () => {})()
    const rows = [
      [() => {}, undefined],
      [() => follow(5), 0],
      [() => hiveLog.keepFrom(0, 7), 5],
      [() => follow(6), 5],
      [() => hiveLog.trim(0, 9), 7],
      [() => hiveLog.setRemoteWrite(true), 7],
      [() => hiveLog.setRemoteWrite(false), 9],
      [() => hiveLog.setRemoteWrite(true), 0],
      [() => hiveLog.keepFrom(0, 8), 8],
      [() => hiveLog.forget(0), undefined],
      [() => follow(9), 0],
    ]
    for (const [step, needed] of rows) expect((step(), hiveLog.needed(0)), String(step)).toBe(needed)
  })

  it('have their last records on disk when the log is closed', async () => {
    const { clock, disk, hiveLog, received } = await reader()
    received.take(0, { offset: 1, publisher: 9, sequence: 1, bytes: Uint8Array.of(1) })
    await hiveLog.close()
    disk.crash()
    const after = await openHiveLog({ log: { expect() {} }, clock, disk })
    expect(await Array.fromAsync(after.received.read(0, 1), ({ offset }) => offset)).toEqual([1])
  })
})
