// What the pager gets from servers with an embedded Alertmanager, through restarts and partitions.
import { describe, expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm, scheduleFaults } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const configuration = configurationOf({
  '/prometheus.yml': `
global: {scrape_interval: 10s, evaluation_interval: 10s, external_labels: {site: x}}
rule_files: [/rules.yml]
scrape_configs: [{job_name: hosts, static_configs: [{targets: ['h0:80']}]}]`,
  '/rules.yml': `
groups:
- {name: quick, rules: [{alert: Quick, expr: broken == 1}]}
- {name: slow, rules: [{alert: Slow, expr: broken == 1, for: 100s}]}
- {name: range, rules: [{alert: Range, expr: 'sum_over_time(broken[100s]) > 8'}]}`,
})
const all = (status) => ['Quick', 'Range', 'Slow'].map((name) => `${name} ${status}`)

/** Starts nodes, and waits until all alerts have paged. */
async function paged(names) {
  const world = new HiveWorld(seededRng(1), { shards: 2, chunkRangeMs: 7_200_000, configuration, isEmbedded: true })
  onTestFinished(() => world.end())
  calm(world)
  const host = { broken: 1 }
  const pages: string[] = []
  world.network.serve('h0', () => ({
    status: 200,
    headers: { 'content-type': 'text/plain' },
    body: Buffer.from(`broken ${host.broken}\n`),
  }))
  world.network.serve('pager', ({ body }) => {
    for (const { labels, status } of JSON.parse(Buffer.from(body)).alerts) pages.push(`${labels.alertname} ${status}`)
    return { status: 200 }
  })
  const pagesWithin = async (seconds) => (await world.clock.advance(seconds * 1000), pages.splice(0).sort())
  const start = () => names.forEach((name, i) => world.clock.after(i * 1_500, () => world.startNode(name)))
  const crash = () => names.forEach((name) => world.crash(name))
  start()
  expect(await pagesWithin(150)).toEqual(all('firing'))
  return { world, host, pagesWithin, start, crash }
}

describe.each([[['a']], [['a', 'b', 'c']]])('nodes %j', (names) => {
  it('neither page nor resolve after a short or a long downtime, unless a range still has the gap after the warm-up', async () => {
    const { pagesWithin, start, crash } = await paged(names)
    for (const seconds of [45, 7_200]) {
      crash()
      await pagesWithin(seconds)
      start()
      expect(await pagesWithin(220)).toEqual(['Range firing', 'Range resolved'])
    }
  })

  it.each(['stored', 'only in series'])(
    'resolve alerts that ended while they were down and are %s, and page again',
    async (where) => {
      const { world, host, pagesWithin, start, crash } = await paged(names)
      crash()
      if (where !== 'stored') for (const name of names) world.disk(name).remove('/alertmanager/alerts')
      host.broken = 0
      await pagesWithin(600)
      start()
      expect(await pagesWithin(200)).toEqual(all('resolved'))
      host.broken = 1
      expect(await pagesWithin(140)).toEqual(all('firing'))
    },
  )
})

it('a node that missed a resolution does not page again, even if it starts first', async () => {
  const { world, host, pagesWithin, start, crash } = await paged(['a', 'b', 'c'])
  world.crash('a')
  host.broken = 0
  expect(await pagesWithin(60)).toEqual(all('resolved'))
  crash()
  world.startNode('a')
  // Alone, it cannot know that the resolutions have been sent
  expect((await pagesWithin(40)).filter((page) => !page.endsWith('resolved'))).toEqual([])
  start()
  expect(await pagesWithin(120)).toEqual([])
})

it.each(['node is cut off from everyone', 'node stands still', 'NATS is away', 'a node is drained'])(
  'stays quiet while %s',
  async (kind) => {
    const { world, host, pagesWithin } = await paged(['a', 'b', 'c'])
    scheduleFaults(world, [{ kind, who: 'a', other: '', atMs: 0, forMs: 70_000, shard: 0, degree: 0 }])
    expect(await pagesWithin(100)).toEqual([])
    host.broken = 0
    expect(await pagesWithin(70)).toEqual(all('resolved'))
  },
)

it.each(['drained', 'drained and restored'])('a node that was %s starts without its old alerts', async (how) => {
  const { world, host, pagesWithin } = await paged(['a', 'b'])
  const { number } = world.node('a').membership
  void world.node('b').membership.drain(number)
  await pagesWithin(40)
  world.crash('a')
  host.broken = 0
  expect(await pagesWithin(60)).toEqual(all('resolved'))
  // Stands for the half hour after which the other node has forgotten the resolutions
  world.crash('b')
  world.disk('b').write('/alertmanager/alerts', new Uint8Array())
  world.startNode('b')
  await pagesWithin(10)
  if (how !== 'drained') void world.node('b').membership.restore(number)
  await pagesWithin(2)
  world.startNode('a')
  expect(await pagesWithin(60)).toEqual([])
})
