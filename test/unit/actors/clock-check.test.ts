import { expect, it } from 'vitest'
import { ClockCheck } from '../../../actors/membership/clock-check.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'

it('tells a clock that is wrong from heartbeats that were held back', async () => {
  const clock = simulatedClock(1_000_000)
  const clocks = new ClockCheck(clock, 1)
  const heartbeat = (lateMs: number, skewMs = 0): void =>
    clocks.noteHeartbeat({ number: 2, trustedMs: 0, wallMs: clock.nowMs() - lateMs + skewMs })
  for (let i = 0; i < 40; i++) {
    heartbeat(5)
    await clock.advance(1000)
  }
  // Servers hang for twelve seconds, and then deliver what they had.
  await clock.advance(12_000)
  for (let lateMs = 12_000; lateMs >= 0; lateMs -= 1000) heartbeat(lateMs)
  expect(Math.abs(clocks.skewMs(2))).toBeLessThan(10)
  for (let i = 0; i < 31; i++) {
    await clock.advance(1000)
    heartbeat(5, -3000)
  }
  expect(clocks.skewMs(2)).toBe(-3005)
  heartbeat(5, 4000)
  expect(clocks.skewMs(2)).toBe(3995)
  expect(clocks.skewMs(3)).toBe(0)
})

it('knows that its own clock is wrong when two others agree', async () => {
  const clock = simulatedClock(1_000_000)
  let setMs = 0
  const clocks = new ClockCheck(
    { ...clock, nowMs: () => clock.nowMs() + setMs, monotonicMs: () => clock.monotonicMs() },
    1,
  )
  const hear = async (...numbers: readonly number[]): Promise<boolean> => {
    for (let i = 0; i < 6; i++) {
      for (const number of [1, ...numbers])
        clocks.noteHeartbeat({ number, trustedMs: 0, wallMs: clock.nowMs() + (number === 1 ? setMs : 0) })
      await clock.advance(1000)
    }
    return clocks.problem !== null
  }
  expect(await hear(2, 3)).toBe(false)
  setMs = 300_000
  expect(await hear(2, 3)).toBe(true)
  setMs = -300_000
  expect(await hear(2, 3)).toBe(true)
  setMs = 0
  expect(await hear(2, 3)).toBe(false)
  setMs = 300_000
  // without a majority, a few minutes are tolerated
  await clock.advance(10_000)
  expect(await hear(2)).toBe(false)
})

function hiveOfClocks(count: number) {
  const clock = simulatedClock(1e12)
  const shiftsMs = Array(count).fill(0)
  const start = (node) =>
    new ClockCheck({ nowMs: () => clock.nowMs() + shiftsMs[node], monotonicMs: () => clock.monotonicMs() }, node)
  const nodes = shiftsMs.map((_, node) => start(node))
  const run = async (seconds, live = nodes, delayMs = 0) => {
    for (let i = 0; i < seconds; i++) {
      await clock.advance(1000)
      for (const reading of live.map((one) => one.read()))
        for (const one of live) one.noteHeartbeat({ ...reading, wallMs: reading.wallMs - delayMs })
    }
    return nodes.flatMap(({ problem }, node) => (problem === null ? [] : [node]))
  }
  return { shiftsMs, nodes, start, run }
}

it.each([
  // the jumps of the clocks in seconds, and the nodes that are wrong
  [[0, 0, 9], []],
  [[0, 0, 11], [2]],
  [[0, 0, -11], [2]],
  [[599, 0], []],
  [[601, 0], [0]],
  [[0, -601], [1]],
  [[0, 0, 60, -60], [2, 3]],
  [[3600, 0, -3600], [0, 2]],
  [[-3600, -3600, -3600], []],
])('after jumps of %j, the clocks %j are wrong', async (jumps, wrong) => {
  const { shiftsMs, run } = hiveOfClocks(jumps.length)
  await run(5)
  jumps.forEach((seconds, node) => (shiftsMs[node] = seconds * 1000))
  expect(await run(0)).toEqual(expect.arrayContaining(wrong))
  expect(await run(2)).toEqual(wrong)
  shiftsMs.fill(0)
  expect(await run(2)).toEqual([])
}) // prettier-ignore

it('does not take a slow NATS for a wrong clock', async () => {
  const { nodes, run } = hiveOfClocks(3)
  expect(await run(40, nodes, 20_000)).toEqual([])
})

it('keeps doubting a wrong clock while the other node restarts', async () => {
  const { shiftsMs, nodes, start, run } = hiveOfClocks(2)
  await run(5)
  shiftsMs[0] = 3_600_000
  await run(5)
  expect([await run(60, [nodes[0]]), nodes[0].isDoubted]).toEqual([[], true])
  nodes[1] = start(1)
  expect(await run(2)).toEqual([0])
  shiftsMs[0] = 0
  expect([await run(1), nodes[0].isDoubted]).toEqual([[], false])
})
