// Each kind of change to the configuration is loaded by one node after the other, while 30 hosts are scraped and an
// alert fires.
import { expect, it } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { compareText } from '../../src/core/model/labels.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { alertmanagers, configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'

const hosts = Array.from({ length: 30 }, (_, i) => `h${i}`)
const job = (name, targets, more = '') => `- {job_name: ${name}, static_configs: [{targets: [${targets}]}]${more}}\n`
const alerting = (group, name, expr = 'vector(1)') =>
  `- {name: ${group}, rules: [{alert: ${name}, expr: '${expr}', for: 10s}]}\n`
const before = { jobs: job('hosts', hosts), groups: alerting('old', 'Old') }
const names = ['a', 'b', 'c']

/**
 * `added` must be scraped as soon as one node has it. `pages` are all that the pager gets. `moves`: targets get new
 * slots.
 */
const changes = {
  'a comment': { jobs: `${before.jobs}# new\n` },
  'the timeout and the labels of a job': {
    jobs: job('hosts', hosts, ', scrape_timeout: 1s, relabel_configs: [{target_label: team, replacement: x}]'),
    moves: true,
  },
  'new targets and a new job': {
    jobs: job('hosts', [...hosts, 'n0', 'n1', 'n2']) + job('new', ['n3', 'n4', 'n5']),
    added: 6,
  },
  'a rule that stops firing': {
    groups: alerting('old', 'Old', 'vector(1) > 1'),
    pages: ['Old firing', 'Old resolved'],
  },
  'a new group': { groups: before.groups + alerting('new', 'New'), pages: ['Old firing', 'New firing'] },
  'a renamed group': { groups: alerting('renamed', 'Old') },
}

const orders = process.env['LONG'] === '1' ? ['abc', 'bca', 'cab', 'cba'] : ['bca']
for (const order of orders)
  it.each(Object.entries(changes))(
    `${order} load %s`,
    async (_, { added = 0, moves = false, pages = ['Old firing'], ...change }) => {
      const versions = [before, { ...before, ...change }].map(({ jobs, groups }) =>
        configurationOf({
          '/prometheus.yml': `global: {scrape_interval: 10s, evaluation_interval: 5s}\nrule_files: [/rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ['${alertmanagers[0]}:9093']}]}]}\nscrape_configs:\n${jobs}`,
          '/rules.yml': `groups:\n${groups}`,
        }),
      )
      const world = new HiveWorld(seededRng(1), {
        shards: 1,
        chunkRangeMs: 240_000,
        configuration: (version) => versions[version],
      })
      calm(world)
      const addedHosts = Array.from({ length: added }, (__, i) => `n${i}`)
      const scrapedMs = new Map()
      let longestGapMs = 0
      for (const host of [...hosts, ...addedHosts])
        world.network.serve(host, () => {
          longestGapMs = Math.max(longestGapMs, world.clock.nowMs() - (scrapedMs.get(host) ?? Infinity))
          scrapedMs.set(host, world.clock.nowMs())
          return { status: 200, headers: { 'content-type': 'text/plain' }, body: utf8Bytes('') }
        })
      const paged = []
      world.network.serve('pager', ({ body }) => {
        for (const { labels, status } of JSON.parse(utf8Text(body)).alerts) paged.push(`${labels.alertname} ${status}`)
        return { status: 200 }
      })
      world.startAlertmanager(alertmanagers[0])
      for (const name of names) {
        world.startNode(name)
        await world.clock.advance(2_000)
      }
      await world.clock.advance(35_000)
      const listed = (channel) =>
        Promise.all(names.map((name) => world.node(name).roles.control.request(channel, null)))
      const assignments = []
      for (const name of order) {
        world.reload(name, 1)
        for (let seconds = 1; seconds <= (moves ? 40 : 25); seconds++) {
          await world.clock.advance(1_000)
          assignments.push(world.node('a').membership.table.work.join())
          const groups = (await listed(channels.ruleGroups)).flat().map((group) => group.name)
          expect(groups).toEqual([...new Set(groups)])
          const targets = (await listed(channels.activeTargets)).map((list) =>
            list.map(({ scrapeUrl }) => new URL(scrapeUrl).hostname),
          )
          // A target whose labels have changed may move, which its new node learns from the next heartbeat
          if (seconds > 1) expect(targets.flat()).toEqual(expect.arrayContaining(hosts))
          // Discovery reports changes every five seconds, and the pool applies them up to five seconds later
          if (seconds < 15) continue
          // The planner checks the balance now and then, and two nodes scrape a target for three seconds when it moves
          if (new Set(assignments.slice(-5)).size > 1) continue
          expect(targets.flat().sort(compareText)).toEqual([...hosts, ...addedHosts].sort(compareText))
          // New slots are balanced only by chance, until the planner's next check within 30 seconds
          if (moves && seconds < 35) continue
          for (const { length } of targets) expect(length).toBeLessThanOrEqual(15 + added)
        }
      }
      // Two intervals if a target's scrape times change, and a heartbeat if it also moves
      expect(longestGapMs).toBeLessThanOrEqual(moves ? 21_000 : 20_000)
      expect(paged).toEqual(pages)
      expect(world.log.filter((line) => line.includes('BUG'))).toEqual([])
      world.end()
    },
  )
