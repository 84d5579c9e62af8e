// Pauses reach all nodes of a hive without NATS. Each order is given to one node only, as it is while NATS is down.
import { expect, it, onTestFinished } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { targetsBackend } from '../../src/server/prometheus/control-backend.ts'
import { setCut } from '../support/paging/partitions.ts'
import { Site } from '../support/paging/site.ts'

const names = ['h0', 'h1', 'h2', 'h3', 'h4', 'h5']

it('pauses and resumes targets while NATS is down, over a restart and a partition', { timeout: 60_000 }, async () => {
  const scraped = new Set<string>()
  const hosts = Object.fromEntries(names.map((name) => [name, () => (scraped.add(name), 'load 1')]))
  const site = new Site({ isHive: true, hosts, rules: {}, intervalMs: 5_000 })
  const { world } = site
  onTestFinished(() => world.end())

  const request = (node, channel, payload) => world.run(world.server(node).roles.control.request(channel, payload))
  function pause(node, forMs) {
    const orderedMs = Math.round(world.clock.nowMs())
    const order = { kind: 'target', of: 'hosts', one: '', orderedMs, untilMs: orderedMs + forMs }
    return request(node, channels.pauseTargets, order)
  }
  const pausingNodes = async () => {
    const orders = await Promise.all(site.names.map((node) => request(node, channels.pauses, null)))
    return site.names.filter((_, i) => orders[i].some(({ untilMs }) => untilMs > world.clock.nowMs()))
  }
  async function scrapedHosts() {
    await world.clock.advance(2_000)
    scraped.clear()
    await world.clock.advance(10_000)
    return [...scraped].sort()
  }

  site.start()
  await world.clock.advance(60_000)
  world.nats.setDown(true)
  expect(await scrapedHosts()).toEqual(names)

  await pause('a', 3_600_000)
  expect([await scrapedHosts(), await pausingNodes()]).toEqual([[], ['a', 'b', 'c']])

  // A node that was down learns that the pause has ended, and does not bring it back
  world.crash('c')
  await pause('b', 0)
  world.startNode('c')
  await world.clock.advance(40_000)
  expect([await scrapedHosts(), await pausingNodes()]).toEqual([names, []])

  // Of the orders on the two sides of a partition, the later one wins
  setCut(site, ['b', 'c'], true)
  await pause('b', 0)
  await world.clock.advance(1_000)
  await pause('a', 3_600_000)
  await world.clock.advance(15_000)
  expect(await pausingNodes()).toEqual(['a'])
  setCut(site, ['b', 'c'], false)
  await world.clock.advance(15_000)
  expect([await scrapedHosts(), await pausingNodes()]).toEqual([[], ['a', 'b', 'c']])

  site.kill()
  site.start()
  await world.clock.advance(40_000)
  expect([await scrapedHosts(), await pausingNodes()]).toEqual([[], ['a', 'b', 'c']])
})

it('keeps a pause that is repeated on a node which cannot find the target', { timeout: 60_000 }, async () => {
  let scrapes = 0
  const site = new Site({ isHive: true, hosts: { h0: () => (scrapes++, 'load 1') }, rules: {}, intervalMs: 5_000 })
  const { world } = site
  onTestFinished(() => world.end())

  function pause(node) {
    const request = (channel, payload) => world.server(node).roles.control.request(channel, payload)
    const backend = targetsBackend({ clock: world.clock, request })
    return world.run(backend.pause({ scrapePool: 'hosts', scrapeUrl: '' }, 3_600_000))
  }
  async function isScraped() {
    await world.clock.advance(2_000)
    scrapes = 0
    await world.clock.advance(10_000)
    return scrapes > 0
  }

  site.start()
  await world.clock.advance(60_000)
  world.nats.setDown(true)
  const targetsOf = (node) => world.run(world.server(node).roles.control.request(channels.activeTargets, {}))
  const targets = await Promise.all(site.names.map(targetsOf))
  const [owner, other] = [1, 0].map((count) => site.names[targets.findIndex(({ length }) => length === count)])

  expect([await pause(other), await isScraped()]).toEqual([[], true])
  expect([(await pause(owner)).length, await isScraped()]).toEqual([1, false])
  expect([await pause(other), await isScraped()]).toEqual([[], false])
})
