// Which records the appender sends to the log and when, and what it does with each outcome.
import { describe, expect, it } from 'vitest'
import { finishSteps } from '../../../../../src/core/base/steps.ts'
import { readAnnouncements } from '../../../../../protocols/bus/announcements.ts'
import { decodeWriteBatch, isClockCheck, modulusOfRecord } from '../../../../../protocols/bus/write-batch.ts'
import { decodeLabels } from '../../../../../src/core/model/label-bytes.ts'
import { hasSettled } from '../../../../support/storage/settling.ts'
import { scriptedAppender } from '../../../../support/storage/scripted-appender.ts'

const [ambiguous, unavailable, spooled] = ['ambiguous', 'unavailable', 'spooled'].map((kind) => ({
  kind,
  why: 'a test',
}))
const inHive = { resendsFrom: () => Infinity }
const sizeOf = (records) => records.reduce((sum, { bytes }) => sum + bytes.length, 0)

/** The values of the label `name` of the series that some records announce. */
function namesIn(...records): string[] {
  const names = []
  for (const { announcements } of records)
    readAnnouncements(announcements, (_, labels, from, to) => names.push(decodeLabels(labels.subarray(from, to))[1]))
  return names
}

it('has one record of a shard in flight, and collects the next appends in one', async () => {
  const { appender, append, hold, sent, outstandingBytes } = scriptedAppender({ sequenceFrom: 10 })
  const confirm = hold()
  for (let i = 0; i < 3; i++) await append()
  expect([sent.length, appender.recordsAppended, outstandingBytes()]).toEqual([1, 0, sizeOf(sent)])
  await confirm()
  expect(sent).toMatchObject([
    { sequence: 11, length: 1 },
    { sequence: 12, length: 2 },
  ])
  expect([appender.recordsAppended, appender.bytesAppended, outstandingBytes()]).toEqual([
    2,
    sizeOf(sent),
    sizeOf(sent),
  ])
})

it('ends an append that fills several records when the last one is acked', async () => {
  const { append, ack, handle, sent, states } = scriptedAppender({ recordBytesMax: 2_000 })
  await append({ handles: Array(16_385).fill(handle) })
  await ack(1)
  expect([sent.map(({ length }) => length), states]).toEqual([[16_384, 1], ['waiting']])
  await ack(2)
  expect(states).toEqual(['applied'])
})

it('gives each record the out-of-order window that its own samples need', async () => {
  const { appender, append, sent } = scriptedAppender()
  appender.outOfOrderWindowMs = 50
  for (const lateMs of [0, 90, 0]) await append({ lateMs })
  expect(sent.map(({ outOfOrderWindowMs }) => outOfOrderWindowMs)).toEqual([50, 90, 50])
})

it('requests a clock check after a start, and after the clock was set back', async () => {
  const { append, clock, sent } = scriptedAppender()
  for (const byMs of [0, 0, 5, -1, 0]) await (clock.jumpWall(byMs), append())
  expect(sent.map(({ bytes }) => isClockCheck(bytes))).toEqual([true, false, false, true, false])
})

it('hides an append from queries until it is applied', async () => {
  const { appender, append, ack } = scriptedAppender()
  await append()
  expect(appender.hidden().unfinished).toEqual([[0, 1, 0, 1]])
  await ack(1)
  expect(appender.hidden().unfinished).toEqual([])
})

describe('scrapes', () => {
  it('share a record at the next mark of the clock, with one timer', async () => {
    const { append, clock, sent } = scriptedAppender()
    for (const afterMs of [10, 80, 20]) {
      await clock.advance(afterMs)
      await append({ lingers: true })
      if (sent.length === 0) expect(clock.pending).toBe(1)
    }
    await clock.advance(500)
    expect(sent).toMatchObject([
      { atMs: 100, length: 2 },
      { atMs: 200, length: 1 },
    ])
  })

  it('keep lingering when the record before them is confirmed', async () => {
    const { append, clock, hold, sent } = scriptedAppender()
    const confirm = hold()
    await append()
    await append({ lingers: true })
    await confirm()
    await clock.advance(100)
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 100])
  })

  it.each([
    [
      [0, 1],
      [0, 1],
    ],
    [[1], [0]],
  ])('to the shards %j and an urgent append to shard 0 send records to %j at once', async (scraped, expected) => {
    const { append, open, sent } = scriptedAppender({ shards: 4 })
    const handles = Array.from({ length: 20 }, (_, i) => open(`${i}`))
    const inShard = (shard) => handles.find((handle) => handle % 4 === shard)
    await append({ handles: scraped.map(inShard), lingers: true })
    await append({ handles: [inShard(0)] })
    expect(sent.map(({ shard }) => shard).filter((shard) => shard < 2)).toEqual(expected)
  })

  it('are sent by a drain, which waits for the log', async () => {
    const { appender, append, clock, hold } = scriptedAppender()
    const confirm = hold()
    await append({ lingers: true })
    const drained = appender.drain()
    await clock.advance(20)
    expect(await hasSettled(drained)).toBe(false)
    await confirm()
    await clock.advance(5)
    expect([await hasSettled(drained), appender.recordsAppended]).toEqual([true, 1])
  })
})

it.each([
  { name: 'is sent again', count: 1, timesMs: [0, 100], state: 'durable' },
  { name: 'is sent again up to five times', count: 5, timesMs: [0, 100, 300, 700, 1_500, 3_100], state: 'durable' },
  { name: 'fails after six attempts', count: 6, timesMs: [0, 100, 300, 700, 1_500, 3_100], state: 'UNAVAILABLE' },
])('after ambiguous outcomes, the same record $name', async ({ count, timesMs, state }) => {
  const { append, clock, responses, sent, states } = scriptedAppender()
  responses.push(...Array(count).fill(ambiguous))
  await append()
  await clock.advance(10_000)
  expect([sent, states]).toMatchObject([timesMs.map((atMs) => ({ atMs, sequence: 1 })), [state]])
})

describe('a record that the log refuses', () => {
  it.each([
    ['unavailable', () => unavailable, 'UNAVAILABLE'],
    ['full', () => ({ kind: 'full' }), 'STORAGE_FULL'],
    ['an error', () => Promise.reject(new Error('a test')), 'UNAVAILABLE'],
  ])('as %s fails its append, and its series wait for the next one', async (_, outcome, code) => {
    const { append, clock, responses, sent, states, outstandingBytes } = scriptedAppender()
    responses.push(outcome())
    await append()
    await clock.advance(1_000)
    expect([states, sent.length, outstandingBytes()]).toEqual([[code], 1, 0])
    await append()
    expect(namesIn(sent[1])).toEqual(['first'])
  })

  it('fails the sealed records behind it, but not the appends that are still being collected', async () => {
    const { appender, append, hold, sent, states, outstandingBytes } = scriptedAppender()
    const respond = hold()
    await append()
    const barrier = appender.barrier().catch(({ code }) => code)
    await append()
    await respond(unavailable)
    expect([await barrier, states, outstandingBytes()]).toEqual([
      'UNAVAILABLE',
      ['UNAVAILABLE', 'waiting'],
      sent[1].bytes.length,
    ])
  })

  it.each([
    [4, [5]],
    [5, [5, 1, 0]],
    [8, [5, 4, 0]],
  ])('passes on its series and %i large ones in records of %j series', async (count, expected) => {
    const { appender, append, ack, open, hold, sent, outstandingBytes } = scriptedAppender({
      ...inHive,
      recordBytesMax: 2_000,
    })
    const respond = hold()
    await append()
    const names = Array.from({ length: count }, (_, i) => `${i}`.repeat(250))
    for (const name of names) open(name)
    await respond(unavailable)
    await append()
    const records = sent.slice(1)
    expect([records.map((record) => namesIn(record).length), namesIn(...records)]).toEqual([
      expected,
      ['first', ...names],
    ])
    expect(records.map(({ sequence }) => sequence - records[0].sequence)).toEqual([...records.keys()])
    // A new log gets the announcements of these records again
    expect(appender.openSeries(0).entries.at(-1).sequence).toBe(
      records.findLast(({ announcements }) => announcements.length > 0).sequence,
    )
    await ack(records.length)
    expect(outstandingBytes()).toBe(0)
  })
})

it('ends the append of a spooled record at once, and then pauses unless sealed records wait', async () => {
  const { appender, append, clock, hold, responses, sent, states, outstandingBytes } = scriptedAppender()
  const respond = hold()
  await append()
  void appender.barrier()
  responses.push(spooled, spooled)
  await respond(spooled)
  await append()
  expect(states).toEqual(['durable', 'waiting'])
  await clock.advance(1_000)
  expect([sent.map(({ atMs }) => atMs), outstandingBytes(), appender.recordsAppended]).toEqual([[0, 0, 250], 0, 0])
})

it('ends an append to an unresponsive shard only after `beforeUnacked`, which only stored records need', async () => {
  const calls = []
  const beforeUnacked = () => new Promise<void>((resolve) => calls.push(resolve))
  const { append, clock, responses, states } = scriptedAppender({ beforeUnacked })
  await append()
  await clock.advance(2_000)
  expect([states, calls.length]).toEqual([['waiting'], 1])
  calls[0]()
  responses.push(unavailable)
  await append()
  await append()
  expect([states, calls.length]).toEqual([['durable', 'UNAVAILABLE', 'waiting'], 2])
  calls[1]()
  await clock.settle()
  expect(states[2]).toBe('durable')
})

it('takes an ack that arrives during `beforeUnacked`', async () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  const { append, ack, clock, states, outstandingBytes } = scriptedAppender({ beforeUnacked: () => promise })
  await append()
  await clock.advance(2_000)
  await ack(1)
  resolve()
  await append()
  await ack(2)
  expect([states, outstandingBytes()]).toEqual([['applied', 'applied'], 0])
})

it('follows a change of the wait for acks', async () => {
  let waitMs = 2_000
  const { append, clock, states } = scriptedAppender({ appliedWaitMs: () => waitMs })
  await append()
  await clock.advance(500)
  expect(states).toEqual(['waiting'])
  waitMs = 600
  await clock.advance(500)
  expect(states).toEqual(['durable'])
})

describe('a released ref', () => {
  it.each([undefined, spooled])('is reused only when its release is durable: %j', async (outcome) => {
    const { appender, append, clock, hold, open, handle } = scriptedAppender()
    await append()
    const respond = hold()
    appender.release(handle)
    await clock.advance(100)
    expect(open('early')).not.toBe(handle)
    await respond(outcome)
    expect(open('late')).toBe(handle)
  })

  it('gets a record of its own as soon as no samples wait', async () => {
    const { appender, begin, clock, sent, handle } = scriptedAppender({ sequenceFrom: 100 })
    appender.release(handle)
    begin()
    await clock.settle()
    expect(sent.map(({ length, released }) => [length, released.length])).toEqual([
      [1, 0],
      [0, 1],
    ])
  })

  it('waits for 16 records while samples keep coming', async () => {
    const { appender, append, hold, open, sent } = scriptedAppender({ sequenceFrom: 100 })
    let confirm = hold()
    await append()
    for (let i = 0; i < 40; i++) {
      appender.release(open(`${i}`))
      const next = hold()
      await append()
      await confirm()
      confirm = next
    }
    expect(sent.filter(({ released }) => released.length > 0).map(({ sequence }) => sequence)).toEqual([118, 135])
  })

  it('is forgotten in a hive once its series cannot be sent again', async () => {
    let resendsFrom = 1
    const { appender, append, clock, open } = scriptedAppender({ resendsFrom: () => resendsFrom })
    const rememberedKib = () =>
      appender.openSeries(0).entries.reduce((sum, { announced }) => sum + announced.length, 0) >> 10
    const churn = async (name, kib) => (
      appender.release(open(name.repeat(kib << 10))),
      await append(),
      clock.advance(100)
    )
    await churn('a', 70)
    expect(rememberedKib()).toBe(70)
    resendsFrom = Infinity
    await append()
    expect(rememberedKib()).toBe(0)
    // Tidying costs time, so it waits for more
    await churn('b', 10)
    expect(rememberedKib()).toBe(10)
  })
})

describe('a split', () => {
  it('sends the child all records of its parent that are not acked, and their appends wait for both', async () => {
    const { appender, append, ack, clock, hold, sent, states, outstandingBytes } = scriptedAppender(inHive)
    await append()
    await ack(1)
    await append()
    const confirm = hold()
    await append()
    await append({ lingers: true })
    expect(appender.split()).toBe(2)
    await clock.settle()
    expect(sent.filter(({ shard }) => shard === 1).map(({ sequence }) => sequence)).toEqual([2, 3, 4])
    await confirm()
    await ack(4)
    expect(states).toEqual(['applied', 'waiting', 'waiting', 'waiting'])
    await ack(3, null, { shard: 1 })
    expect([new Set(states), outstandingBytes()]).toEqual([new Set(['applied']), 0])
  })

  it('divides the series that a new log would need between parent and child', async () => {
    const { appender, open } = scriptedAppender(inHive)
    const names = Array.from({ length: 9 }, (_, i) => `${i}`)
    for (const name of names) open(name)
    appender.split()
    const [parent, child] = [0, 1].map((shard) =>
      namesIn(
        ...finishSteps(appender.openSeries(shard).recordsBefore(Infinity, Infinity, 0)).map((bytes) =>
          decodeWriteBatch(bytes),
        ),
      ),
    )
    expect([...parent, ...child].toSorted()).toEqual([...names, 'first'])
    expect(Math.min(parent.length, child.length)).toBeGreaterThan(0)
  })

  it('marks the later records of parent and child with their modulus', async () => {
    const { appender, clock, sent, ack } = scriptedAppender({ ...inHive, shards: 2 })
    const moduli = async () => (
      void appender.barrier(),
      await clock.settle(),
      sent.splice(0).map(({ bytes }) => modulusOfRecord(bytes))
    )
    expect(await moduli()).toEqual([1, 1])
    await ack(1)
    expect(appender.split()).toBe(2)
    expect(await moduli()).toEqual([4, 1, 4])
  })
})

describe.each([
  { where: 'on a single server', options: {} },
  { where: 'in a hive', options: inHive },
])('on a disk that stays full $where', ({ options }) => {
  it('records and memory do not grow with the series that have ended', async () => {
    const { appender, append, open, responses, sent } = scriptedAppender(options)
    responses.push(...Array(1_000).fill({ kind: 'full', why: 'a test' }))
    for (let i = 0; i < 50; i++) {
      const handle = open(`pod ${i}`)
      await append({ handles: [handle] })
      appender.release(handle)
    }
    expect(appender.health.fault).toBe('disk-full')

    responses.length = 0
    await append()
    const firstStored = sent.findLast(({ announcements }) => announcements.length > 0)
    expect(namesIn(firstStored)).toEqual(['first', 'pod 49'])
    expect(appender.openSeries(0)?.entries.length ?? 0).toBeLessThanOrEqual(2)
  })
})
