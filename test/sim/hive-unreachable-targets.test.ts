// One node loses its route to the targets. The others must scrape them, but a real outage must move nothing.
import { expect, it, onTestFinished, vi } from 'vitest'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

vi.setConfig({ testTimeout: 120_000 })
const twelve = (address) => Array.from({ length: 12 }, (_, i) => address(i))
const apps = twelve((i) => `app${i}:9100`)
const handedOver = [expect.stringContaining('node a cannot reach targets')]

const jobOf = (name, targets) => ({ job_name: name, scrape_interval: '15s', static_configs: [{ targets }] })

/** Every node always reaches the targets in `nearby`, which have the job of the apps, and those in `ofOtherJob`. */
async function hiveOf(names, nearby = [], ofOtherJob = []) {
  const targets = [...apps, ...nearby, ...ofOtherJob]
  const jobs = [jobOf('app', [...apps, ...nearby]), jobOf('other', ofOtherJob)]
  const configuration = configurationOf({ '/prometheus.yml': JSON.stringify({ scrape_configs: jobs }) })
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 7_200_000, configuration })
  onTestFinished(() => world.end())
  calm(world)

  const down = new Set()
  const lastClients = new Map()
  for (const target of targets)
    world.network.serve(target, ({ from }) => {
      lastClients.set(target, from)
      return {
        status: down.has(target) ? 503 : 200,
        headers: { 'content-type': 'text/plain' },
        body: utf8Bytes('works 1\n'),
      }
    })

  const wait = (seconds) => world.clock.advance(seconds * 1000)
  for (const name of names) {
    world.startNode(name)
    await wait(2)
  }
  await wait(70)

  const downCount = async (node = 'b') => {
    const query = world
      .node(node)
      .roles.queries.ruleQuery('sum(up and timestamp(up) > time() - 30)', world.clock.nowMs(), new Cancel())
    return targets.length - (await world.run(query)).values[0]
  }
  return {
    world,
    wait,
    down,
    downCount,
    cut: (isCut) => apps.forEach((target) => world.network.setPartitioned('a', target, isCut)),
    targetsOfA: () => apps.filter((target) => lastClients.get(target) === 'a'),
    warnings: () => clusterBackend('h', world.node('b').membership, async () => []).status().warnings,
  }
}

it.each([
  { name: 'one of three nodes', names: 'abc' },
  { name: 'one of two nodes', names: 'ab' },
  {
    name: 'a node that still reaches the machines of the hive',
    names: 'ab',
    nearby: ['localhost', 'a', 'b', 'alias-of-a'].flatMap((host) => twelve((i) => `${host}:${9100 + i}`)),
  },
])('$name hands over the targets that it cannot reach, until it can', async ({ names, nearby }) => {
  const { wait, cut, downCount, targetsOfA, warnings } = await hiveOf(names, nearby)
  const before = targetsOfA()
  cut(true)
  await wait(60)
  for (let minute = 0; minute < 7; minute++) {
    expect([await downCount(), warnings()]).toEqual([0, handedOver])
    await wait(60)
  }

  cut(false)
  await wait(100)
  expect([await downCount(), warnings(), targetsOfA()]).toEqual([0, [], before])
})

it('a real outage of all targets of a node shows at once, and moves nothing', async () => {
  const { world, wait, down, downCount, targetsOfA, warnings } = await hiveOf('ab')
  for (const target of targetsOfA()) down.add(target)
  await wait(16)
  expect(await downCount()).toBe(down.size)
  await wait(30)
  expect(warnings()).toEqual([expect.stringContaining('The scrapes of a fail')])

  down.clear()
  await wait(25)
  expect([await downCount(), warnings()]).toEqual([0, []])
  expect(world.log.filter((line) => line.includes('cannot reach targets'))).toEqual([])
})

it('an outage of all targets names no node', async () => {
  const { wait, down, downCount, warnings } = await hiveOf('ab')
  for (const target of apps) down.add(target)
  await wait(60)
  expect([await downCount(), warnings()]).toEqual([12, []])
})

it('after a handover, an outage shows at once, and the node takes its targets back when it is alone', async () => {
  const { world, wait, cut, down, downCount, targetsOfA } = await hiveOf('ab')
  const [target] = targetsOfA()
  cut(true)
  await wait(60)
  down.add(target)
  await wait(16)
  expect(await downCount()).toBe(1)

  world.crash('b')
  await wait(40)
  expect(await downCount('a')).toBe(12)
})

it('a node tries its targets again when no other has reached them for five minutes', async () => {
  const { wait, cut, down, warnings } = await hiveOf('ab')
  cut(true)
  await wait(60)
  for (const target of apps) down.add(target)
  await wait(270)
  expect(warnings()).toEqual(handedOver)
  await wait(60)
  expect(warnings()).toEqual([])
})

it.each([
  { name: 'is up', isNatsDown: false },
  { name: 'is down', isNatsDown: true },
])('a job that fails after a handover is still scraped while NATS $name', async ({ isNatsDown }) => {
  const others = twelve((i) => `b:${9100 + i}`)
  const { world, wait, cut, down, downCount, warnings } = await hiveOf('ab', [], others)
  cut(true)
  await wait(60)
  expect(warnings()).toEqual(handedOver)

  world.nats.setDown(isNatsDown)
  for (const target of others) down.add(target)
  await wait(60)
  down.clear()
  await wait(30)
  expect(await downCount()).toBe(0)
})
