// A node ends its scrapes and rules first.
// The rest of a shutdown may take long, for requests, receivers and snapshots, and the node sends heartbeats until
// then.
import { expect, it } from 'vitest'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { evaluationMs, intervalMs } from '../../src/simulation/configuration.ts'
import { runningHive } from '../support/hive/running.ts'

const names = ['a', 'b', 'c']
const stepsOf = (times) => times.slice(1).map((time, i) => time - times[i])

const cases = names.flatMap((name) => [4_500, 30_000].map((endingMs) => [name, endingMs]))
/** Has each node and each duration. */
const few = [cases[1], cases[2], cases[5]]

it.each(process.env['LONG'] === '1' ? cases : few)(
  'others take over the work of %s as soon as after a crash, though its shutdown takes %i ms',
  async (name, endingMs) => {
    const { world, workload } = await runningHive(3, names)
    const { clock } = world
    await clock.advance(30_000)
    const sinceMs = clock.monotonicMs() - 10_000
    const startMs = clock.nowMs() - 10_000
    await world.run(world.node(name).roles.stop())
    await clock.advance(endingMs)
    world.crash(name)
    await clock.advance(20_000)
    for (const scrapes of workload.scrapes.values()) {
      const times = scrapes.map(({ atMs }) => atMs).filter((atMs) => atMs > sinceMs)
      expect(Math.max(...stepsOf(times))).toBeLessThan(intervalMs + 7_000)
    }
    const question = {
      matchers: [{ name: '__name__', kind: '=~', value: '.+:.+' }],
      startMs,
      endMs: clock.nowMs(),
      samplesMax: 1e6,
    }
    const { holders } = world.nodes[0].storage
    const recorded = (
      await world.run(holders.requestAll(operations.samples, question, undefined, new Gaps({ startMs })))
    ).flat()
    expect(new Set(recorded.flatMap(({ times }) => stepsOf([...times])))).toEqual(new Set([evaluationMs]))
    world.end()
  },
)
