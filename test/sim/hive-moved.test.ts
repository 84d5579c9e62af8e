// Nodes go to other, empty NATS servers one after the other.
// What the last one wrote meanwhile is in no in-sync replica when the new logs begin.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { variants } from '../support/long-tests.ts'
import { runningHive } from '../support/hive/running.ts'

const names = ['a', 'b', 'c']
const written = [{ name: '__name__', kind: '=', value: 'written' }]

it.each(variants([40_000, 0]))(
  'answers say what they lack when the last node comes back after %i ms',
  { timeout: 120_000 },
  async (awayMs) => {
    const { world, workload } = await runningHive(5, names)
    const { clock, nats } = world
    await clock.advance(8_000)
    for (const name of names) {
      await world.run(world.restartNode(name, () => nats.move(name)))
      if (name !== 'c') await clock.advance(15_000)
    }
    if (awayMs > 0) world.crash('c')
    clock.after(awayMs, () => world.startNode('c'))
    const seen = { whole: 0, partial: 0 }
    for (const endMs = clock.monotonicMs() + awayMs + 12_000; clock.monotonicMs() < endMs; await clock.advance(100)) {
      const acknowledged = [...workload.written.values()].flat().filter(({ readableMs }) => readableMs < Infinity)
      for (const { name, storage } of world.nodes) {
        const gaps = new Gaps({ startMs: 0 })
        const question = { matchers: written, startMs: 0, endMs: clock.nowMs(), samplesMax: 1e6 }
        const found = await world.run(
          storage.holders.requestAll(operations.samples, question, undefined, gaps).catch(() => null),
        )
        if (found === null) continue
        seen[gaps.isEmpty ? 'whole' : 'partial']++
        if (!gaps.isEmpty) continue
        const times = new Set(found.flat().flatMap((series) => [...series.times]))
        expect([name, acknowledged.filter(({ timeMs }) => !times.has(timeMs))]).toEqual([name, []])
      }
    }
    expect(seen.whole).toBeGreaterThan(20)
    expect(seen.partial).toBeGreaterThan(0)
    world.end()
  },
)

it('moves back to the old servers, which still have a table of the hive', { timeout: 120_000 }, async () => {
  const { world, workload } = await runningHive(5, names)
  const { clock, nats } = world
  await clock.advance(8_000)
  for (const isBack of [false, true]) {
    for (const name of names) {
      await world.run(world.restartNode(name, () => nats.move(name, isBack)))
      await clock.advance(15_000)
    }
    await clock.advance(15_000)
  }
  const acknowledged = [...workload.written.values()].flat().filter(({ readableMs }) => readableMs < Infinity)
  expect(acknowledged.at(-1).ackedMs).toBeGreaterThan(clock.monotonicMs() - 5_000)
  for (const { storage } of world.nodes) {
    const gaps = new Gaps({ startMs: 0 })
    const question = { matchers: written, startMs: 0, endMs: clock.nowMs(), samplesMax: 1e6 }
    const found = await world.run(storage.holders.requestAll(operations.samples, question, undefined, gaps))
    const times = new Set(found.flat().flatMap((series) => [...series.times]))
    expect([
      gaps.warnings(),
      [...workload.written.values()]
        .flat()
        .filter((one) => one.ackedMs < clock.monotonicMs() - 2_000 && !times.has(one.timeMs)),
    ]).toEqual([[], []])
  }
  expect(workload.violations).toEqual([])
  world.end()
})
