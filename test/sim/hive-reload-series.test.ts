// The nodes of a hive load a changed job, together or one by one. Series that the change keeps must have no gap, and
// the others must end.
import { describe, expect, it } from 'vitest'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const hosts = Array.from({ length: 24 }, (_, i) => `h${i}`)
const page = utf8Bytes('# TYPE h histogram\nh_bucket{le="+Inf"} 1\nh_sum 1\nh_count 1\n')
const job = { job_name: 'j', scrape_interval: '5s', static_configs: [{ targets: hosts }] }

/** `kept` has a series for each host at all times. `begun` has one at the end, when `ended` has none. */
const changes = {
  'a longer interval': { change: { scrape_interval: '30s' }, kept: 'up' },
  'histogram options': { change: { convert_classic_histograms_to_nhcb: true }, kept: 'up', ended: 'h_sum', begun: 'h' },
  'another path': { change: { metrics_path: '/other' }, kept: 'up' },
  'a new label': {
    change: { relabel_configs: [{ target_label: 'team', replacement: 'x' }] },
    ended: 'up{team=""}',
    begun: 'up{team="x"}',
  },
  'another name': { change: { job_name: 'k' }, ended: 'up{job="j"}', begun: 'up{job="k"}' },
}

async function hiveOf(versions) {
  const world = new HiveWorld(seededRng(1), {
    shards: 2,
    chunkRangeMs: 7_200_000,
    configuration: (version) => versions[version],
  })
  calm(world)
  for (const host of hosts)
    world.network.serve(host, () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body: page }))
  for (const name of 'abc') {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(35_000)
  return world
}

const countAt = async (world, expr, ms) =>
  (await world.run(world.node('a').roles.queries.ruleQuery(expr, ms, new Cancel()))).labels.length

const longRollouts = ['abc', 'bac', 'cba'].flatMap((order) =>
  [0, 700, 2_000, 4_500, 12_000].map((apartMs) => [order, apartMs]),
)
describe.each(process.env['LONG'] === '1' ? longRollouts : [['bac', 12_000]])(
  '%s reload %i ms apart',
  (order, apartMs) => {
    it.each(Object.entries(changes))('%s', async (_, { change, kept, ended, begun }) => {
      const versions = [job, { ...job, ...change }].map((one) =>
        configurationOf({ '/prometheus.yml': JSON.stringify({ scrape_configs: [one] }), '/rules.yml': 'groups: []' }),
      )
      const world = await hiveOf(versions)
      const { clock } = world
      const startMs = clock.nowMs()
      for (const name of order) {
        world.reload(name, 1)
        await clock.advance(apartMs)
      }
      await clock.advance(35_000)
      const endMs = clock.nowMs()
      const count = (expr, ms) => countAt(world, expr, ms)
      if (ended) expect([await count(ended, endMs), await count(begun, endMs)]).toEqual([0, hosts.length])
      if (kept)
        for (let ms = startMs; ms < endMs; ms += 500)
          expect(await count(kept, ms), `after ${ms - startMs} ms`).toBe(hosts.length)
      world.end()
    })
  },
)

/** Each host has a target for each letter. The target `k` is kept. */
it.each([
  ['ok', 'nk'],
  ['ko', 'kn'],
  ['k', 'kn'],
  ['ok', 'k'],
])('targets that share a URL change from %s to %s', async (before, after) => {
  const versions = [before, after].map((letters) => {
    const static_configs = Array.from(letters, (letter) => ({ targets: hosts, labels: { letter } }))
    return configurationOf({ '/prometheus.yml': JSON.stringify({ scrape_configs: [{ ...job, static_configs }] }) })
  })
  const world = await hiveOf(versions)
  const count = (expr) => countAt(world, expr, world.clock.nowMs())
  for (const name of 'bac') {
    world.reload(name, 1)
    for (let seconds = 0; seconds < 30; seconds += 2) {
      await world.clock.advance(2_000)
      expect(await count('up{letter="k"}')).toBe(hosts.length)
      // A staleness marker is written within 3.1 intervals and 8 seconds. Without one, a series stays for five minutes
      expect(await count('time() - timestamp(up) > 30')).toBe(0)
    }
    // The other target is scraped while some node has a version of it
    if (name !== 'c') expect(await count('count by (instance) (up{letter!="k"})')).toBe(hosts.length)
  }
  expect([await count('up{letter="o"}'), await count('up')]).toEqual([0, after.length * hosts.length])
  world.end()
})
