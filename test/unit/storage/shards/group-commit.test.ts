import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { budgetWaitMsMax, GroupCommit } from '../../../../src/storage/shards/main/group-commit.ts'

const writeMs = 20

function openLog(shards = 1) {
  const clock = simulatedClock()
  const waiting = []
  const log = { clock, flushes: 0, durations: [], write }
  const group = new GroupCommit(
    clock,
    () => {
      log.flushes++
      for (const resolve of waiting.splice(0)) clock.after(writeMs, resolve)
    },
    () => shards,
  )
  async function write({ samples = 2_000, ageMs = 0 } = {}) {
    const startMs = clock.monotonicMs()
    await group.add(new Promise((resolve) => waiting.push(resolve)), { samples, timeMs: clock.nowMs() - ageMs })
    log.durations.push(clock.monotonicMs() - startMs)
  }
  return log
}

it.each([[1, 1], [2, 1], [4, 2], [16, 8]])('%i busy senders keep their rate, with %i requests in a flush', async (senders, shared) => {
  const log = openLog()
  const send = () => void log.write().then(send)
  for (let i = 0; i < senders; i++) log.clock.after(i, send)
  await log.clock.advance(200 * writeMs)
  expect(log.durations.length).toBeGreaterThan(195 * senders)
  expect(Math.round(log.durations.length / log.flushes)).toBe(shared)
}) // prettier-ignore

it('after a burst, a single sender waits at most once', async () => {
  const log = openLog()
  for (const requests of [32, 1, 1, 1]) {
    for (let i = 0; i < requests; i++) void log.write()
    await log.clock.advance(1_000)
  }
  expect(log.durations).toHaveLength(35)
  expect(Math.max(...log.durations)).toBe(writeMs + 50)
  expect(log.durations.slice(-2)).toEqual([writeMs, writeMs])
})

it('after a burst, a busy sender regains its rate beside an occasional one', async () => {
  const log = openLog()
  let sent = 0
  const send = () => void log.write().then(() => (sent++, send()))
  for (let i = 0; i < 3; i++) void log.write()
  send()
  for (let ms = 45; ms < 200 * writeMs; ms += 45) log.clock.after(ms, () => void log.write())
  await log.clock.advance(200 * writeMs)
  expect(sent).toBeGreaterThan(190)
})

/** Sends a request at each interval for a minute, whatever the responses. */
async function independentSenders(shards, everyMs, request) {
  const log = openLog(shards)
  for (let ms = 0; ms < 60_000; ms += everyMs) log.clock.after(ms, () => void log.write(request))
  await log.clock.advance(61_000)
  return { requests: log.durations.length, flushes: log.flushes, slowestMs: Math.max(...log.durations) }
}

it.each([
  ['one shard', 1, 170, {}],
  ['few requests', 16, 410, {}],
  ['requests that reach few shards', 16, 170, { samples: 5 }],
  ['requests that fill their records', 16, 170, { samples: 16_000 }],
  ['senders that are behind', 16, 170, { ageMs: 1_100 }],
])('independent senders do not wait: %s', async (_, shards, everyMs, request) => {
  const { requests, flushes, slowestMs } = await independentSenders(shards, everyMs, request)
  expect([flushes, slowestMs]).toEqual([requests, writeMs])
})

it.each([16, 256])('above the budget, independent senders share their records in %i shards', async (shards) => {
  const { requests, flushes, slowestMs } = await independentSenders(shards, 170, {})
  expect(flushes).toBeLessThan(requests * 0.6)
  expect(slowestMs).toBeLessThanOrEqual(budgetWaitMsMax + writeMs)
})

it('above the budget, a busy sender keeps its rate', async () => {
  const log = openLog(16)
  const send = () => void log.write().then(send)
  send()
  await log.clock.advance(2_000 * writeMs)
  expect(log.durations.length).toBeGreaterThan(1_990)
})

it('above the budget, a distant sender with a single queue keeps up', async () => {
  const log = openLog(16)
  const [everyMs, roundTripMs] = [125, 40]
  let lagMsMax = 0
  const send = async (dueMs) => {
    await log.write({ samples: 500, ageMs: log.clock.monotonicMs() - dueMs })
    const lagMs = log.clock.monotonicMs() - dueMs
    lagMsMax = Math.max(lagMsMax, lagMs)
    log.clock.after(Math.max(roundTripMs, everyMs - lagMs), () => void send(dueMs + everyMs))
  }
  void send(log.clock.monotonicMs())
  await log.clock.advance(60_000)
  expect(lagMsMax).toBeLessThan(1_500)
})
