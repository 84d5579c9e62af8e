// /-/available holds a rollout back until a node has its replicas, but never leaves clients without a node.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

const names = ['a', 'b', 'c']

class Pods extends StoredHive {
  /** The reason for a 503, or null. */
  probe(name) {
    const member = this.world.node(name)?.member
    return member === undefined ? 'starting' : member.whyNotAvailable()
  }

  /** Returns the seconds until this many of the nodes are available. */
  async untilAvailable(count = names.length) {
    for (let seconds = 0; seconds < 700; seconds += 0.25) {
      if (names.filter((name) => this.probe(name) === null).length >= count) return seconds
      await this.wait(0.25)
    }
    return Infinity
  }

  async restart(name, { isWiped = false } = {}) {
    await this.world.run(this.world.stopNode(name))
    if (isWiped) this.world.replaceDisk(name, simulatedDisk(seededRng(1)))
    this.world.startNode(name)
  }

  async reasonAfter(seconds, name) {
    for (let i = 0; i < seconds; i++) await this.wait(1).then(() => this.probe(name))
    return this.probe(name)
  }
}

async function installed() {
  const pods = await new Pods(1, { shards: 4 }).start(...names)
  await pods.write(2)
  await pods.untilAvailable()
  return pods
}

describe('a node is not available', () => {
  it('before it has its replicas, so that new volumes in turn lose nothing', async () => {
    const pods = await installed()
    for (const name of names.toReversed()) {
      await pods.restart(name, { isWiped: true })
      pods.world.machine(name).syncMs = 300
      expect(await pods.untilAvailable()).toBeLessThan(50)

      const { membership, storage } = pods.world.node(name)
      for (const [shard, { ready, learning }] of membership.table.rows.entries()) {
        expect(learning).not.toContain(membership.number)
        if (ready.includes(membership.number)) expect(storage.workers.holds(shard)).toBe(true)
      }
      pods.world.machine(name).syncMs = 0
    }
    expect(await pods.read()).toEqual({ missing: 0, wrong: 0, warnings: [] })
  })

  it('while its downloads take minutes', async () => {
    const pods = await installed()
    await pods.restart('c', { isWiped: true })
    pods.world.machine('c').syncMs = 25_000
    while (pods.world.node('c') === null) await pods.wait(1)
    expect(await pods.reasonAfter(75, 'c')).toMatch(/^\d of this node's \d replicas are in sync$/)
  })

  it.each([
    [
      'another node does not reach it',
      (world, isOn) => world.network.setPartitioned('a', 'c', isOn),
      /reachable from a$/,
    ],
    ['NATS restarts', (world, isOn) => world.nats.setDown(isOn), /no contact to NATS/],
  ])('while %s', async (_, fault, reason) => {
    const pods = await installed()
    await pods.restart('c')
    fault(pods.world, true)
    expect(await pods.reasonAfter(35, 'c')).toMatch(reason)
    fault(pods.world, false)
    expect(await pods.untilAvailable()).toBeLessThan(15)
  })
})

describe('nodes become available', () => {
  it('in a first installation', async () => {
    const pods = new Pods(1, { shards: 4 })
    for (const name of names) pods.world.startNode(name)
    expect(await pods.untilAvailable()).toBeLessThan(15)
  })

  it.each([
    { hasNats: true, firstSeconds: 5, restSeconds: 5 },
    { hasNats: false, firstSeconds: 20, restSeconds: 65 },
  ])('after a restart of all, with NATS: $hasNats', async ({ hasNats, firstSeconds, restSeconds }) => {
    const pods = await installed()
    for (const name of names) pods.world.crash(name)
    pods.world.nats.setDown(!hasNats)
    for (const name of names) pods.world.startNode(name)
    expect(await pods.untilAvailable(1)).toBeLessThan(firstSeconds)
    expect(await pods.untilAvailable()).toBeLessThan(restSeconds)
  })

  it.each([
    { dead: ['a'], seconds: 80 },
    { dead: ['b'], seconds: 80 },
    { dead: ['a', 'b'], seconds: 15 },
  ])('without the sources $dead', async ({ dead, seconds }) => {
    const pods = await installed()
    for (const name of dead) pods.world.crash(name)
    await pods.restart('c', { isWiped: true })
    expect(await pods.untilAvailable(names.length - dead.length)).toBeLessThan(seconds)
  })

  it('with a full disk', async () => {
    const pods = await installed()
    await pods.restart('c', { isWiped: true })
    pods.world.disk('c').setFree(100_000)
    expect(await pods.untilAvailable()).toBeLessThan(80)
  })

  it('and stay so while shards move', async () => {
    const pods = await installed()
    const { membership } = pods.world.node('a')
    await pods.world.run(membership.drain(3))
    for (let i = 0; i < 100; i++) {
      await pods.wait(0.1)
      expect(names.map((name) => pods.probe(name))).toEqual([null, null, null])
    }
    expect(membership.table.rows.map(({ ready }) => ready.toSorted())).toEqual(Array(4).fill([1, 2]))
  })
})
