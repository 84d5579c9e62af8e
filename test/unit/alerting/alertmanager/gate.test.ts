import { expect, it } from 'vitest'
import { Gate } from '../../../../src/alerting/alertmanager/notifying/gate.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

/** So many that want to enter at once; gives how many are inside. */
function crowd(gate: Gate, size: number, untilMs = 60_000): { inside: () => number; refused: () => number } {
  const answers: boolean[] = []
  for (let i = 0; i < size; i++) void gate.enter(untilMs, false).then((isIn) => answers.push(isIn))
  return { inside: () => answers.filter(Boolean).length, refused: () => answers.filter((isIn) => !isIn).length }
}

it('lets 64 in at a time, and more where nobody comes out', async () => {
  const clock = new VirtualClock()
  const gate = new Gate(clock, new Cancel())
  const { inside } = crowd(gate, 100)
  await clock.advance(100)
  expect(inside()).toBe(64)
  gate.leave({ passed: true })
  await clock.advance(0)
  expect(inside()).toBe(65)
  await clock.advance(200)
  expect(inside()).toBe(100)
})

it('closed for as long as told, then open for twice as many as got through', async () => {
  const clock = new VirtualClock()
  const gate = new Gate(clock, new Cancel())
  const first = crowd(gate, 3)
  await clock.advance(0)
  expect(first.inside()).toBe(3)
  gate.leave({ passed: true })
  gate.close(7_000)
  gate.leave({ passed: false })
  gate.leave({ passed: false })
  const next = crowd(gate, 10)
  await clock.advance(6_999)
  expect([next.inside(), gate.isLimited]).toEqual([0, true])
  await clock.advance(1)
  expect(next.inside()).toBe(2)
})

it('where no time is told, a receiver that takes nothing is tried ever less often, and nobody waits for longer than he can', async () => {
  const clock = new VirtualClock()
  const gate = new Gate(clock, new Cancel())
  const waitsMs: number[] = []
  for (let i = 0; i < 5; i++) {
    const sinceMs = clock.nowMs()
    void gate.enter(1e9, true).then(() => waitsMs.push(clock.nowMs() - sinceMs))
    await clock.advance(30_000)
    gate.close(null)
    gate.leave({ passed: false })
  }
  expect(waitsMs).toEqual([0, 500, 1_000, 2_000, 4_000])
  const late = crowd(gate, 1, clock.nowMs() + 1_000)
  await clock.advance(1_000)
  expect(late.refused()).toBe(1)
})

it('turns all away when notifying ends', async () => {
  const over = new Cancel()
  const clock = new VirtualClock()
  const gate = new Gate(clock, over)
  gate.close(5_000)
  const { refused } = crowd(gate, 3)
  over.cancel()
  await clock.advance(0)
  expect([refused(), await gate.enter(1e9, false)]).toEqual([3, false])
})

it('after a pause, a retry goes ahead of first attempts', async () => {
  const clock = new VirtualClock()
  const gate = new Gate(clock, new Cancel())
  const entered: string[] = []
  gate.close(1_000)
  for (const name of ['first', 'retry']) void gate.enter(60_000, name === 'retry').then(() => entered.push(name))
  await clock.advance(1_000)
  expect(entered).toEqual(['retry'])
})
