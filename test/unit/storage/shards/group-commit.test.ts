import { expect, it } from 'vitest'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { GroupCommit } from '../../../../src/storage/shards/main/group-commit.ts'

const writeMs = 20

function openLog() {
  const clock = simulatedClock()
  const waiting = []
  const log = { clock, flushes: 0, durations: [], write }
  const group = new GroupCommit(clock, () => {
    log.flushes++
    for (const resolve of waiting.splice(0)) clock.after(writeMs, resolve)
  })
  async function write() {
    const startMs = clock.monotonicMs()
    await group.add(new Promise((resolve) => waiting.push(resolve)))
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
