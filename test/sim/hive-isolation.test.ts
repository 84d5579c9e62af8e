// Each node of a hive appends a scrape every second, in which all series have the same value. Rules on all nodes must
// never find two values, whatever happens to NATS and the network, and must keep seeing new scrapes.
import { expect, it, onTestFinished } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const seed = Number(process.env.SEED ?? 1)
const series = 12

async function scrapingHive(replicas = 2) {
  const world = new HiveWorld(seededRng(seed), { shards: 4, replicas, chunkRangeMs: 7_200_000, work: 'writes' })
  onTestFinished(() => world.end())
  calm(world)
  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(20_000)
  world.network.faults.latencyMs = [1, 60]
  for (const { name, storage } of world.nodes) {
    const appender = storage.appender.lingering()
    const { clock } = world.machine(name)
    const handles = Uint32Array.from({ length: series }, (_, i) =>
      appender.open(['__name__', 'scraped', 'i', `${i}`, 'node', name]),
    )
    const scrape = () => {
      const timeMs = Math.floor(clock.nowMs())
      void appender.append({
        length: series,
        handles,
        values: new Float64Array(series).fill(timeMs),
        times: null,
        timeMs,
      })
      clock.after(1_000, scrape)
    }
    scrape()
  }
  await world.clock.advance(3_000)
  return world
}

async function evaluate(world, name, query) {
  const startMs = Math.floor(world.clock.nowMs())
  const { values } = await world.node(name).roles.queries.ruleQuery(query, startMs, new Cancel())
  return { values: [...values], startMs, durationMs: world.clock.nowMs() - startMs }
}

const natsDown = (world, isOn) => world.nats.setDown(isOn)
const distant = (ms) => (world, isOn) => (world.machine('c').distanceMs = isOn ? ms : 0)

const cases = [
  ['nothing happens', []],
  ['NATS is down', [natsDown]],
  ['a node is cut off from NATS', [(world, isOn) => world.nats.setCutOff('b', isOn)]],
  ['a stream has no leader', [(world, isOn) => isOn && world.nats.loseLeader(1, 20_000)]],
  ['messages are late', [(world, isOn) => (world.nats.busFaults.delayMs = [1, isOn ? 700 : 5])]],
  ['a node is far away', [distant(400)]],
  ['NATS is down, and hints arrive late', [natsDown, distant(900)]],
].flatMap((row) => [2, 3].map((replicas) => [replicas, ...row]))

it.each(cases)(
  'with %i replicas, rules see whole scrapes while %s',
  { timeout: 120_000 },
  async (replicas, _, events) => {
    const world = await scrapingHive(replicas)
    const rng = seededRng(seed)
    const pending = []
    for (const isOn of [true, false]) {
      for (const event of events) event(world, isOn)
      for (let i = 0; i < (isOn ? 100 : 50); i++) {
        pending.push(evaluate(world, world.names[i % 3], 'count_values by (node) ("value", scraped)'))
        await world.clock.advance(rng.below(400))
      }
      const { values, startMs } = await world.run(evaluate(world, 'a', 'min(scraped)'))
      expect(startMs - values[0]).toBeLessThan(6_000)
    }
    const torn = (await world.run(Promise.all(pending))).filter(
      ({ values }) => values.join() !== `${series},${series},${series}`,
    )
    expect(torn).toEqual([])
  },
)

it('rules wait only once for a node that stands still', { timeout: 120_000 }, async () => {
  const world = await scrapingHive()
  world.machine('c').pause()
  await world.clock.advance(20_000)
  const durations = []
  for (let i = 0; i < 10; i++) {
    durations.push((await world.run(evaluate(world, 'a', 'scraped'))).durationMs)
    await world.clock.advance(1_000)
  }
  expect(durations[0]).toBeLessThan(3_000)
  expect(Math.max(...durations.slice(1))).toBeLessThan(500)
})

it.each([400, 1_000])(
  'the rules of a group wait only once for a node that is %i ms away',
  { timeout: 120_000 },
  async (distanceMs) => {
    const world = await scrapingHive()
    world.network.faults.latencyMs = [1, 5]
    world.machine('c').distanceMs = distanceMs
    await world.clock.advance(30_000)
    const newest = []
    for (let evaluation = 0; evaluation < 2; evaluation++) {
      const timeMs = Math.floor(world.clock.nowMs())
      const rule = async (query) => [
        ...(await world.run(world.node('a').roles.queries.ruleQuery(query, timeMs, new Cancel()))).values,
      ]
      for (let i = 0; i < 30; i++)
        expect(await rule('count_values by (node) ("value", scraped)')).toEqual([series, series, series])
      newest.push(...(await rule('max(scraped{node="c"})')))
      expect(world.clock.nowMs() - timeMs).toBeLessThan(4_000)
      await world.clock.advance(3_000)
    }
    expect(newest[1]).toBeGreaterThan(newest[0])
  },
)
