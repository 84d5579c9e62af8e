// Who gets the queries' memory, and when. The pool has 100 MiB, of which a large query of a client may use 80.
import { expect, it } from 'vitest'
import { MemoryQueue } from '../../../../src/storage/shards/main/memory-queue.ts'
import { QuerySlots } from '../../../../src/storage/query/query-slots.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { ThreadMemory, youngGarbageBytes } from '../../../../src/core/base/query-memory/account.ts'
import { MemoryPool, newPoolSetup, priorities } from '../../../../src/core/base/query-memory/pool.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { ReservedBody } from '../../../../src/core/ports/reserved-body.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'

const MiB = 1 << 20

function rig(headBytes = 0) {
  const clock = simulatedClock(0)
  const pool = new MemoryPool(newPoolSetup({ queryBytes: 100 * MiB, headBytes }, 1))
  const process = { freeMib: Infinity }
  const collections = { count: 0, shrink: 0 }
  const queue = new MemoryQueue(
    new ThreadMemory(pool, (mode) => collections[mode ?? 'count']++),
    clock,
    () => process.freeMib * MiB,
  )
  /** Starts a query that reserves memory, and keeps it until `finish` is called. */
  const start = async (mib, kind = 'client', more = {}) => {
    const query = { state: 'waiting', signal: new Cancel(), finish: async () => {} }
    const demand = {
      priority: priorities[kind],
      signal: query.signal,
      timeoutMs: 10_000,
      advice: 'ask for less',
      ...more,
    }
    const work = (reservation) =>
      new Promise((resolve, reject) => {
        reservation.reserve(mib * MiB)
        query.state = 'running'
        query.finish = () => (resolve('done'), clock.settle())
        reservation.addEventListener('abort', () => ((query.state = 'waiting'), reject(new Error('canceled'))))
      })
    queue.run(demand, work).then(
      (state) => (query.state = state),
      (thrown) => (query.state = thrown.message),
    )
    await clock.settle()
    return query
  }
  return { clock, pool, queue, start, collections, process }
}
const states = (...queries) => queries.map(({ state }) => state)

it.each([
  ['client', 80, 'running'],
  ['client', 81, "cannot run the query: it needs at least 81 MiB of memory, and one query may use 80 MiB. Either ask for less, or raise the server's memory limit"],
  ['rule', 100, 'running'],
  ['rule', 101, expect.stringContaining('one query may use 100 MiB')],
])('a query of a %s that needs %i MiB', async (kind, mib, state) => {
  expect((await rig().start(mib, kind)).state).toEqual(state)
}) // prettier-ignore

it('large queries wait in the order of their arrival, and small ones pass them', async () => {
  const { start, pool } = rig()
  const first = await start(60)
  const second = await start(50)
  const third = await start(10)
  const small = await start(1)
  expect(states(first, second, third, small)).toEqual(['running', 'waiting', 'waiting', 'running'])
  await first.finish()
  expect(states(second, third)).toEqual(['running', 'waiting'])
  await second.finish()
  expect(third.state).toBe('running')
  await Promise.all([third.finish(), small.finish()])
  expect(pool.reservedBytes).toBe(0)
})

it('a rule has memory that clients cannot take, and gets more by restarting their largest query', async () => {
  const { start } = rig()
  const large = await start(60)
  const medium = await start(20)
  const rule = await start(20, 'rule')
  expect(states(large, medium, rule)).toEqual(['running', 'running', 'running'])
  const larger = await start(30, 'rule')
  expect(states(large, medium, larger)).toEqual(['waiting', 'running', 'running'])
  await Promise.all([rule.finish(), larger.finish()])
  expect(large.state).toBe('running')
})

it('a part of an older query of another node restarts later queries, and that of a later one waits', async () => {
  const { start, clock } = rig()
  await clock.advance(1_000)
  const own = await start(60)
  const later = await start(30, 'client', { arrivedElsewhereMs: 1_500 })
  await clock.advance(1_000)
  expect(states(own, later)).toEqual(['running', 'waiting'])
  const older = await start(30, 'client', { arrivedElsewhereMs: 500 })
  expect(states(own, later, older)).toEqual(['waiting', 'waiting', 'running'])
  await older.finish()
  expect(states(own, later)).toEqual(['running', 'waiting'])
})

it('a wait ends at the timeout with the sizes, or when the client disconnects', async () => {
  const { start, clock, queue } = rig()
  const [, late, gone] = [await start(70), await start(40), await start(40)]
  gone.signal.cancel()
  await clock.advance(10_000)
  expect(states(late, gone)).toEqual([
    'query timed out waiting for memory: it needs about 40 MiB, and other queries use 70 MiB of 100 MiB. Try again later, or ask for less',
    'query was canceled in query queue',
  ])
  expect(queue.status()).toMatchObject({ waiting: 0, waits: 2, refusals: 0 })
})

it('queries borrow half of what the head does not use', () => {
  const { pool } = rig(300 * MiB)
  const limits = [0, 200, 400].map((mib) => (pool.setHeadBytes(0, mib * MiB), pool.limitBytes / MiB))
  expect(limits).toEqual([250, 150, 100])
})

it('the pool of clients shrinks with the memory that the process has left, down to half', async () => {
  const { start, clock, process } = rig()
  const query = await start(70)
  process.freeMib = 0
  await clock.advance(100)
  expect(query.state).toBe('running')
  process.freeMib = -100
  await clock.advance(100)
  expect(query.state).toContain('it needs at least 70 MiB of memory, and one query may use 40 MiB')
  expect(states(await start(40), await start(60, 'rule'))).toEqual(['running', 'running'])
})

it.each([
  ['a dashboard', 'client', [70, 70, 0, 0], [2]],
  ['a dashboard beside a probe', 'client', [4, 70, 4, 4], [2]],
  ['a dashboard every three minutes', 'client', [70, 0, 0, 70, 0, 0, 70, 0, 0, 70, 0, 0], [1, 11]],
  ['a few queries', 'client', [5, 0, 0], []],
  ['rules', 'rule', [70, 0, 0], []],
])('the minutes in which the heap is shrunk after %s', async (_, kind, queriesByMinute, expected) => {
  const { start, queue, collections } = rig()
  const minutes = []
  for (const [minute, queries] of queriesByMinute.entries()) {
    for (let i = 0; i < queries; i++) await (await start(0, kind)).finish()
    queue.trim()
    if (collections.shrink > minutes.length) minutes.push(minute)
  }
  expect(minutes).toEqual(expected)
})

it('garbage is collected when there is much of it, and the rest when the server trims', async () => {
  const { start, queue, collections } = rig()
  await (await start(10)).finish()
  expect(collections.count).toBe(0)
  await (await start(10)).finish()
  expect(collections.count).toBe(1)
  await (await start(10)).finish()
  queue.trim()
  queue.trim()
  expect(collections.count).toBe(2)
})

it('the response of another node is dropped if it does not fit, and its whole size is reported', async () => {
  const { queue } = rig()
  const piece = new Uint8Array(MiB)
  const read = (pieces) =>
    queue.run({ priority: priorities.client, signal: new Cancel(), timeoutMs: 1, advice: '' }, async (reservation) => {
      const body = new ReservedBody(reservation, 20)
      for (let i = 0; i < pieces; i++) body.append(piece, 0, MiB)
      body.checkComplete()
      return body.length
    })
  expect(await read(4)).toBe(4 * MiB)
  await expect(read(9)).rejects.toThrow('it needs at least 180 MiB')
})

it('rules run while clients have all slots, and wait ahead of them', async () => {
  let free = 1
  const slots = new QuerySlots({ insert: () => (free > 0 ? --free : null), remove: () => free++ }, simulatedClock(0))
  const leave = slots.tryEnter('', priorities.client)
  const entered = ['client', 'rule', 'rule', 'rule'].map((kind) => slots.tryEnter('', priorities[kind]) !== null)
  expect(entered).toEqual([false, true, true, false])
  const waiting = ['client', 'rule'].map((kind) =>
    slots.wait('', priorities[kind], 1000, new Cancel()).then(() => kind),
  )
  leave()
  expect(await Promise.race(waiting)).toBe('rule')
})

it.each([
  [youngGarbageBytes, 0],
  [youngGarbageBytes + 1, 1],
])('a hundred queries of %i bytes cause %i collections', (bytes, expected) => {
  let collections = 0
  const thread = new ThreadMemory(rig().pool, () => collections++)
  for (let i = 0; i < 100; i++) {
    const account = thread.open(0)
    account.reserve(bytes)
    account.close()
  }
  thread.trim()
  expect(collections).toBe(expected)
})

it.each([
  [99, 3],
  [100, 0],
])('with room for %i of 100 MiB, a query that drops 40 MiB of buffers causes %i collections', (roomMib, expected) => {
  const { pool } = rig()
  let collections = 0
  let deadBytes = 0
  const collect = () => (collections++, (deadBytes = 0))
  const account = new ThreadMemory(pool, collect, () => 200 * MiB + deadBytes).open(1)
  pool.open(1, priorities.client, 0)
  pool.setRoom(roomMib * MiB)
  for (let i = 0; i < 40; i++, deadBytes += MiB) account.reserve(MiB / 4)
  expect(collections).toBe(expected)
})

it('collects the buffers that the reading of a block drops, without a measured shortage', () => {
  let deadBytes = 0
  const thread = new ThreadMemory(
    rig().pool,
    () => (deadBytes = 0),
    () => 200 * MiB + deadBytes,
  )
  function* reading() {
    let peakBytes = 0
    for (let i = 0; i < 100; i++) {
      peakBytes = Math.max(peakBytes, (deadBytes += MiB))
      yield
    }
    return peakBytes
  }
  expect(finishSteps(thread.limitingBuffers(reading()))).toBeLessThan(15 * MiB)
})
