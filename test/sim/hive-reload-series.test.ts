// The nodes of a hive load a changed job, together or one by one. Series that the change keeps must have no gap, and the others must end.
import { describe, expect, it } from 'vitest'
import { utf8Bytes } from '../../src/base/bytes.ts'
import { Cancel } from '../../src/base/cancel.ts'
import { seededRng } from '../../src/base/rng.ts'
import { configurationOf } from '../../src/server/simulation/configuration.ts'
import { calm } from '../../src/server/simulation/faults.ts'
import { HiveWorld } from '../../src/server/simulation/hive-world.ts'

const hosts = Array.from({ length: 24 }, (_, i) => `h${i}`)
const page = utf8Bytes('# TYPE h histogram\nh_bucket{le="+Inf"} 1\nh_sum 1\nh_count 1\n')
const job = { job_name: 'j', scrape_interval: '5s', static_configs: [{ targets: hosts }] }

/** `kept` has a series for each host at all times. `begun` has one at the end, when `ended` has none. */
const changes = {
  'a longer interval': { change: { scrape_interval: '30s' }, kept: 'up' },
  'histogram options': { change: { convert_classic_histograms_to_nhcb: true }, kept: 'up', ended: 'h_sum', begun: 'h' },
  'another path': { change: { metrics_path: '/other' }, kept: 'up' },
  'a new label': { change: { relabel_configs: [{ target_label: 'team', replacement: 'x' }] }, ended: 'up{team=""}', begun: 'up{team="x"}' },
  'another name': { change: { job_name: 'k' }, ended: 'up{job="j"}', begun: 'up{job="k"}' },
}

const longRollouts = ['abc', 'bac', 'cba'].flatMap((order) => [0, 700, 2_000, 4_500, 12_000].map((apartMs) => [order, apartMs]))
describe.each(process.env['LONG'] === '1' ? longRollouts : [['bac', 12_000]])('%s reload %i ms apart', (order, apartMs) => {
  it.each(Object.entries(changes))('%s', async (_, { change, kept, ended, begun }) => {
    const versions = [job, { ...job, ...change }].map((one) =>
      configurationOf({ '/prometheus.yml': JSON.stringify({ scrape_configs: [one] }), '/rules.yml': 'groups: []' }),
    )
    const world = new HiveWorld(seededRng(1), { shards: 2, chunkRangeMs: 7_200_000, configuration: (version) => versions[version] })
    const { clock } = world
    calm(world)
    for (const host of hosts) world.network.serve(host, () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body: page }))
    for (const name of 'abc') {
      world.startNode(name)
      await clock.advance(2_000)
    }
    await clock.advance(35_000)
    const startMs = clock.nowMs()
    for (const name of order) {
      world.reload(name, 1)
      await clock.advance(apartMs)
    }
    await clock.advance(35_000)
    const endMs = clock.nowMs()
    const count = async (expr, ms) => (await world.run(world.node('a').roles.queries.ruleQuery(expr, ms, new Cancel()))).labels.length
    if (ended) expect([await count(ended, endMs), await count(begun, endMs)]).toEqual([0, hosts.length])
    if (kept) for (let ms = startMs; ms < endMs; ms += 500) expect(await count(kept, ms), `after ${ms - startMs} ms`).toBe(hosts.length)
    world.end()
  })
})

it.each([0, 1])('of two targets with the same URL, only the changed one ends its series: %i', async (changed) => {
  const groupsOf = (version) =>
    [0, 1].map((copy) => `{targets: [${hosts}], labels: {copy: '${copy}', v: '${copy === changed ? version : 0}'}}`)
  const versions = [0, 1].map((version) =>
    configurationOf({
      '/prometheus.yml': `global: {scrape_interval: 5s}\nscrape_configs: [{job_name: hosts, static_configs: [${groupsOf(version)}]}]`,
    }),
  )
  const world = new HiveWorld(seededRng(1), { shards: 1, chunkRangeMs: 240_000, configuration: (version) => versions[version] })
  calm(world)
  for (const host of hosts) world.network.serve(host, () => ({ status: 200, headers: { 'content-type': 'text/plain' }, body: page }))
  for (const name of 'abc') {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(70_000)
  const count = async (selector) =>
    (await world.run(world.node('a').roles.queries.ruleQuery(selector, world.clock.nowMs(), new Cancel()))).labels.length
  for (const name of 'bac') {
    world.reload(name, 1)
    for (let seconds = 0; seconds < 30; seconds++) {
      await world.clock.advance(1_000)
      expect(await count(`up{copy!="${changed}"}`)).toBe(hosts.length)
      // A staleness marker is written within 3.1 intervals and 8 seconds. Without one, a series stays for five minutes
      expect(await count('time() - timestamp(up) > 30')).toBe(0)
    }
  }
  expect([await count('up{v="1"}'), await count('up')]).toEqual([hosts.length, 2 * hosts.length])
  world.end()
})
