// What reaches the pager if the node that notifies first is drained, or its requests hang, while alerts begin and end.
import { expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { alertmanagerConfigurationOf, configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { isLong } from '../support/long-tests.ts'

const configuration = configurationOf({
  '/prometheus.yml': `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [/rules.yml]
scrape_configs: [{job_name: hosts, static_configs: [{targets: ['h0:80']}]}]`,
  '/rules.yml': 'groups: [{name: g, rules: [{alert: Broken, expr: broken == 1}]}]',
})

/** A request is aborted after `groupInterval`. */
async function startHive(seed: number, groupInterval = '10s') {
  const routes = `route: {receiver: pager, group_by: [part], group_wait: 1s, group_interval: ${groupInterval}}
receivers: [{name: pager, webhook_configs: [{url: 'http://pager/'}]}]`
  const alertmanagerConfiguration = () => alertmanagerConfigurationOf(routes, ['--cluster.listen-address='])
  const options = { shards: 2, chunkRangeMs: 7_200_000, configuration, alertmanagerConfiguration, isEmbedded: true }
  const world = new HiveWorld(seededRng(seed), options)
  onTestFinished(() => world.end())
  calm(world)

  const broken = Array.from({ length: 30 }, () => 0)
  world.network.serve('h0', () => ({
    status: 200,
    headers: { 'content-type': 'text/plain' },
    body: Buffer.from(broken.map((value, part) => `broken{part="${part}"} ${value}\n`).join('')),
  }))
  const pager = {
    pages: broken.map((): string[] => []),
    takesMs: (_from: string) => 0,
    accepts: (_from: string) => true,
    isReachedBy: (_from: string) => true,
  }
  world.network.serve('pager', async ({ body, from }) => {
    if (!pager.isReachedBy(from)) return new Promise(() => {})
    if (!pager.accepts(from)) return { status: 503 }
    const { groupLabels, status } = JSON.parse(Buffer.from(body))
    pager.pages[groupLabels.part].push(status)
    await world.clock.sleep(pager.takesMs(from))
    return { status: 200 }
  })

  for (const name of ['a', 'b', 'c']) {
    world.startNode(name)
    await world.clock.advance(1_500)
  }
  await world.clock.advance(30_000)
  const { membership } = world.node('b')
  const { number } = world.node('a').membership
  const state = () => membership.table.nodes.find((node) => node.number === number).state
  return { world, broken, pager, state, drain: () => void membership.drain(number) }
}

const seeds = isLong ? Array.from({ length: 30 }, (_, i) => i + 1) : [1]

it.each(seeds.flatMap((seed) => [200, 3_000, 8_000].map((takesMs) => [seed, takesMs])))(
  'seed %i, with a pager that takes %i ms',
  async (seed, takesMs) => {
    const { world, broken, pager, state, drain } = await startHive(seed)
    const rng = seededRng(seed)
    pager.takesMs = () => takesMs
    for (const part of broken.keys()) {
      const startMs = rng.below(40_000)
      world.clock.after(startMs, () => (broken[part] = 1))
      world.clock.after(startMs + 20_000 + rng.below(5_000), () => (broken[part] = 0))
    }
    world.clock.after(15_000 + rng.below(15_000), drain)
    await world.clock.advance(120_000)

    expect(state()).toBe('left')
    expect(pager.pages).toEqual(broken.map(() => ['firing', 'resolved']))
  },
)

it('waits only ten seconds for a request that hangs, while the others page without delay', async () => {
  const { world, broken, pager, state, drain } = await startHive(1, '5m')
  pager.takesMs = (from) => (from === 'a' ? 600_000 : 0)
  broken[0] = 1
  await world.clock.advance(4_000)
  drain()
  const { peer } = world.node('a').alertmanager.alertmanager
  while (peer.standing().kind !== 'leave-to-others') await world.clock.advance(100)
  broken[1] = 1
  await world.clock.advance(5_000)
  expect([state(), pager.pages[1]]).toEqual(['draining', ['firing']])
  await world.clock.advance(7_000)
  expect(state()).toBe('left')
})

it.each([true, false])('pages an alert that ends while a request hangs before the pager; drain: %s', async (drains) => {
  const { world, broken, pager, drain } = await startHive(1, '1m')
  pager.isReachedBy = (from) => from !== 'a'
  broken[0] = 1
  await world.clock.advance(10_000)
  if (drains) drain()
  await world.clock.advance(10_000)
  broken[0] = 0
  await world.clock.advance(180_000)
  expect(pager.pages[0]).toEqual(['firing', 'resolved'])
})

it('a pager that always responds too late gets an ended alert at most once from each node', async () => {
  const { world, broken, pager } = await startHive(1)
  pager.takesMs = () => 14_000
  broken[0] = 1
  await world.clock.advance(9_000)
  broken[0] = 0
  await world.clock.advance(240_000)
  expect(pager.pages[0].filter((status) => status === 'firing').length).toBeOneOf([1, 2, 3])
  expect(pager.pages[0].at(-1)).toBe('resolved')
})

it('a node that has left does not retry what the others have sent and resolved', async () => {
  const { world, broken, pager, state, drain } = await startHive(1, '1m')
  pager.accepts = (from) => from !== 'a' || state() === 'left'
  broken[0] = 1
  await world.clock.advance(4_000)
  drain()
  await world.clock.advance(30_000)
  broken[0] = 0
  await world.clock.advance(90_000)
  expect([state(), pager.pages[0]]).toEqual(['left', ['firing', 'resolved']])
})
