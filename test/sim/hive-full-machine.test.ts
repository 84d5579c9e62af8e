// The disk of the machine with the only NATS server fills up, so that its node can neither send nor spool samples.
import { describe, expect, it } from 'vitest'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'
import { brokenRule, notifiedWithin, started } from '../support/paging/cases.ts'
import { heartbeatRule } from '../support/paging/site.ts'

const hostNames = ['h0', 'h1', 'h2', 'h3', 'h4', 'h5']
const groups = [
  { name: 'broken', rules: [brokenRule] },
  { name: 'heartbeat', rules: [heartbeatRule] },
]
const all = (status) => hostNames.map((host) => `Broken ${host} ${status}`)
const faultMs = 150_000

async function twoMachines() {
  const state = { broken: 0 }
  const hosts = Object.fromEntries(hostNames.map((host) => [host, () => `broken ${state.broken}`]))
  const site = started({
    isHive: true,
    names: ['a', 'b'],
    hosts,
    rules: { '/rules.yml': groups },
    world: { shards: 1 },
  })
  await site.pagesWithin(60)

  const takesWork = () => site.world.node('b').membership.configurationOf(site.world.node('a').membership.number) !== ''
  return { site, state, takesWork }
}

describe('a node with a full disk', () => {
  it.each([
    { name: 'does not respond to appends', fail: (nats) => nats.loseLeader(0, faultMs), repair: () => {} },
    { name: 'is full', fail: (nats) => nats.limit(0, 0), repair: (nats) => nats.limit(0, Infinity) },
    { name: 'has exited', fail: (nats) => nats.setDown(true), repair: (nats) => nats.setDown(false) },
  ])('leaves its work to the other while NATS $name', async ({ fail, repair }) => {
    const { site, state, takesWork } = await twoMachines()
    const { world } = site
    const endMs = site.nowMs + faultMs

    world.disk('a').setFree(0)
    fail(world.nats)
    state.broken = 1
    expect(await site.pagesWithin(notifiedWithin + 30)).toEqual(all('firing'))
    state.broken = 0
    expect(await site.pagesWithin(notifiedWithin + 30)).toEqual(all('resolved'))
    const { warnings } = clusterBackend('h', world.node('b').membership).status()
    expect(warnings).toEqual([expect.stringContaining('The disk of a has no room for its spool')])

    await world.clock.advance(endMs - site.nowMs)
    world.disk('a').setFree(2 ** 40)
    repair(world.nats)
    expect(await site.pagesWithin(25)).toEqual([])
    expect(takesWork()).toBe(false)
    expect(await site.pagesWithin(10)).toEqual([])
    expect(takesWork()).toBe(true)
  })

  it.each([
    { name: 'NATS accepts records', freeBytes: { a: 0 }, logBytesMax: Infinity },
    { name: 'the spool still has room', freeBytes: { a: 3 << 20 }, logBytesMax: 0 },
    { name: 'the other disk is full too', freeBytes: { a: 0, b: 0 }, logBytesMax: 0 },
  ])('keeps its work if $name', async ({ freeBytes, logBytesMax }) => {
    const { site, takesWork } = await twoMachines()
    for (const [name, bytes] of Object.entries(freeBytes)) site.world.disk(name).setFree(bytes)
    site.world.nats.limit(0, logBytesMax)

    await site.pagesWithin(60)
    expect(takesWork()).toBe(true)
  })
})
