// A second fault while the NATS servers are down. A replica that has missed spooled records gets them later, and says
// so until then. The work of a dead node goes on.
import { expect, it } from 'vitest'
import { Gaps } from '../../src/storage/shards/shared/gaps.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { labelValue } from '../../src/core/model/labels.ts'
import { alertmanagers, hosts } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { variants } from '../support/long-tests.ts'
import { runningHive } from '../support/hive/running.ts'

const names = ['a', 'b', 'c']
const apart = (world, name, isCut) => names.forEach((other) => world.network.setPartitioned(other, name, isCut))

const troubles = {
  crashes: [(world, name) => world.crash(name), (world, name) => world.startNode(name)],
  'cannot be reached': [(world, name) => apart(world, name, true), (world, name) => apart(world, name, false)],
}

it.each(variants(Object.keys(troubles)))(
  'no answer lacks a spooled sample silently after each node %s',
  { timeout: 120_000 },
  async (trouble) => {
    const { world, workload } = await runningHive(7, names, 2_400_000)
    await world.clock.advance(20_000)
    world.nats.setDown(true)
    await world.clock.advance(20_000)
    const read = async ({ storage }) => {
      const beganMs = world.clock.monotonicMs()
      const range = { startMs: 0, endMs: world.clock.nowMs() }
      const gaps = new Gaps(range)
      const question = { matchers: [{ name: '__name__', kind: '=', value: 'written' }], ...range, samplesMax: 1e6 }
      const series = (await world.run(storage.holders.requestAll(operations.samples, question, undefined, gaps))).flat()
      const missing = [...workload.written].flatMap(([client, samples]) => {
        const times = new Set(
          series.flatMap((one) => (labelValue(one.labels, 'client') === client ? [...one.times] : [])),
        )
        return samples
          .filter(({ ackedMs, timeMs }) => ackedMs <= beganMs && !times.has(timeMs))
          .map(({ value }) => `${client}:${value}`)
      })
      return { missing, warnings: gaps.warnings() }
    }
    const [begin, end] = troubles[trouble]
    // after crashes of two nodes, all answers have a warning for another reason
    for (const name of trouble === 'crashes' ? ['a'] : names) {
      begin(world, name)
      await world.clock.advance(25_000)
      end(world, name)
      while (world.node(name) === null) await world.clock.advance(10)
      for (const node of world.nodes) {
        const { missing, warnings } = await read(node)
        if (warnings.length === 0) expect(missing).toEqual([])
      }
      await world.clock.advance(12_000)
      for (const node of world.nodes) expect(await read(node)).toEqual({ missing: [], warnings: [] })
    }
    world.end()
  },
)

it.each(variants(names))(
  'other nodes scrape and alert for node %s, which dies together with the servers',
  { timeout: 120_000 },
  async (dying) => {
    const rng = seededRng(7)
    const world = new HiveWorld(rng.fork(), { shards: 4, chunkRangeMs: 2_400_000 })
    calm(world)
    const workload = new Workload(world, rng.fork(), [{ host: 'h0', fromMs: 10_000, toMs: Infinity }])
    for (const host of alertmanagers) world.startAlertmanager(host)
    for (const name of names) {
      world.startNode(name)
      await world.clock.advance(2_000)
    }
    await world.clock.advance(40_000)
    world.nats.setDown(true)
    world.crash(dying)
    await world.clock.advance(70_000)
    const lateMs = world.clock.monotonicMs() - 10_000
    expect(hosts.filter((host) => workload.scrapes.get(host).at(-1).atMs < lateMs)).toEqual([])
    expect(workload.calls.map(({ status }) => status)).toEqual(['firing'])
    expect(workload.violations).toEqual([])
    world.end()
  },
)

// The shards that only b and c hold continue from b after a timeout, and b has never seen the announcements.
it(
  'keeps spooled samples whose series neither their restarted writer nor the continuing replica knows',
  { timeout: 120_000 },
  async () => {
    const { world, workload } = await runningHive(5, ['a', 'b', 'c'])
    const { clock, nats } = world
    workload.stop()
    await clock.advance(8_000)
    nats.setCutOff('b', true)
    await clock.advance(7_000)
    const { appender } = world.node('a').storage
    const handles = Uint32Array.from({ length: 16 }, (_, i) => appender.open(['__name__', 'm', 'i', `${i}`]))
    const write = () =>
      world.run(
        appender.append({ length: 16, handles, values: new Float64Array(16), times: null, timeMs: clock.nowMs() }),
      )
    await write()
    nats.setDown(true)
    nats.loseAll()
    await write()
    for (const name of ['a', 'c']) world.crash(name)
    nats.setDown(false)
    nats.setCutOff('b', false)
    world.startNode('a')
    await clock.advance(25_000)
    world.startNode('c')
    await clock.advance(15_000)
    const request = {
      matchers: [{ name: '__name__', kind: '=', value: 'm' }],
      startMs: 0,
      endMs: Infinity,
      samplesMax: 1e6,
    }
    const series = (await world.run(world.node('a').storage.holders.requestAll(operations.samples, request))).flat()
    expect(series.map(({ times }) => times.length)).toEqual(new Array(16).fill(2))
    world.end()
  },
)
