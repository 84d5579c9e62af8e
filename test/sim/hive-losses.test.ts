// Two of three nodes never come back, and some shards had no other replica.
// The node that is left goes on, and is whole once somebody says that they are lost.
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelValue } from '../../src/core/model/labels.ts'
import { alertmanagers } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { variants } from '../support/long-tests.ts'

// after a quarter of an hour the logs no longer have the beginning, and what they have is of series that were announced
// before
it.each(variants([40_000, 900_000]))(
  'goes on without nodes that are lost for good after %i ms',
  { timeout: 120_000 },
  async (afterMs) => {
    const rng = seededRng(7)
    const world = new HiveWorld(rng.fork(), { shards: 8, chunkRangeMs: 240_000 })
    calm(world)
    const outages = [
      { host: 'h0', fromMs: afterMs - 20_000, toMs: afterMs + 60_000 },
      { host: 'h1', fromMs: afterMs + 30_000, toMs: Infinity },
    ]
    const workload = new Workload(world, rng.fork(), outages)
    for (const host of alertmanagers) world.startAlertmanager(host)
    for (const name of ['a', 'b', 'c']) {
      world.startNode(name)
      await world.clock.advance(2_000)
    }
    await world.clock.advance(afterMs)
    const { membership, storage } = world.node('a')
    const lost = membership.table.rows.filter(({ ready }) => !ready.includes(membership.number)).length
    expect(lost).toBeGreaterThan(0)
    const lostMs = world.clock.monotonicMs()
    for (const name of ['b', 'c']) world.crash(name)
    /** What client 0 has written, as far as it can be read, and what is said to be missing. */
    const read = async () => {
      const nowMs = world.clock.nowMs()
      const gaps = new Gaps({ startMs: nowMs - 600_000 })
      const question = {
        matchers: [{ name: '__name__', kind: '=', value: 'written' }],
        startMs: 0,
        endMs: nowMs,
        samplesMax: 1e6,
      }
      const series = (await world.run(storage.holders.requestAll(operations.samples, question, undefined, gaps))).flat()
      return { series, warnings: gaps.warnings() }
    }
    await world.clock.advance(1_000)
    expect((await read()).warnings).toEqual([
      `partial response: the series of ${lost} of 8 shards are missing, because no node that has them answers`,
    ])
    await world.clock.advance(90_000)
    expect(membership.table.rows.filter(({ partial }) => partial?.includes(membership.number)).length).toBe(lost)
    for (const { number } of membership.table.nodes.filter(({ name }) => name !== 'a'))
      await world.run(membership.drain(number))
    await world.clock.advance(60_000)
    expect(membership.table.nodes.map(({ state }) => state)).toEqual(['member', 'left', 'left'])
    expect(membership.table.rows.map(({ ready, learning, partial }) => [ready, learning, partial])).toEqual(
      Array.from({ length: 8 }, () => [[membership.number], [], undefined]),
    )
    const { series, warnings } = await read()
    expect(warnings).toEqual([])
    for (const [client, samples] of workload.written) {
      const times = new Set(series.find(({ labels }) => labelValue(labels, 'client') === client)?.times)
      const acknowledged = samples.filter(
        ({ ackedMs }) => ackedMs > lostMs && ackedMs < world.clock.monotonicMs() - 2_000,
      )
      expect(acknowledged.length).toBeGreaterThan(20)
      expect(acknowledged.filter(({ timeMs }) => !times.has(timeMs))).toEqual([])
    }
    const told = (host) => workload.calls.filter(({ instance }) => instance === host).map(({ status }) => status)
    expect([told('h0'), told('h1')]).toEqual([['firing', 'resolved'], ['firing']])
    expect(workload.violations).toEqual([])
    expect(world.log.filter((line) => line.includes('BUG'))).toEqual([])
    world.end()
  },
)
