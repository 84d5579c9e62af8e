// Several nodes' membership over simulated servers in virtual time: whoever joins, dies, is partitioned or drained, the
// table becomes even again, every shard keeps an in-sync replica, and every slot of work is exactly one node's in the
// end.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { taskItem } from '../../cluster/placement/work-item.ts'
import { NodeMembership } from '../../actors/membership/node-membership.ts'
import { isLong } from '../support/long-tests.ts'
import { verifyOnRequest } from '../support/hive/verified.ts'

const shards = 16

function hive(seed) {
  const rng = seededRng(seed)
  const clock = simulatedClock(1.7e12)
  let nats = simulatedNats(clock, rng.fork())
  nats.faults.delayMs = [1, 20]
  const disks = new Map()
  const nodes = new Map()
  const start = async (name) => {
    if (!disks.has(name))
      disks.set(
        name,
        simulatedDisk(rng.fork(), () => clock.nowMs()),
      )
    const connection = nats.connect(name)
    const options = {
      directory: 'data/promhive',
      hive: 'h',
      name,
      zone: '',
      address: `http://${name}`,
      shards,
      copies: 2,
      setDataAside: null,
    }
    const opening = NodeMembership.open(options, {
      table: connection.table,
      bus: connection.bus,
      clock,
      random: simulatedRandom(rng.below(1e9)),
      disk: disks.get(name),
      logger: silentLogger,
    })
    let node = null
    opening.then(
      (opened) => (node = opened),
      (thrown) => (node = thrown),
    )
    for (let i = 0; i < 400 && node === null; i++) await clock.advance(500)
    if (node instanceof Error) throw node
    node.configure('one')
    // There is no storage that could report foreign blocks
    node.attachStorage({ holdsDrain: () => false })
    // a replica takes a moment
    const look = () => {
      node.table.rows.forEach(({ learning }, shard) => {
        if (!learning.includes(node.number)) return
        clock.after(rng.below(3000), () => void node.promote(shard).catch(() => {}))
      })
    }
    node.onChange(look)
    const stopVerifying = verifyOnRequest(node, clock)
    look()
    nodes.set(name, { node, connection, stopVerifying })
    return node
  }
  const kill = (name) => {
    const { node, connection, stopVerifying } = nodes.get(name)
    stopVerifying()
    node.stop()
    connection.close()
    nodes.delete(name)
  }
  const live = () => [...nodes.values()].map(({ node }) => node)
  const check = () => {
    const { table } = live()[0]
    for (const node of live()) expect(node.table).toEqual(table)
    const members = table.nodes.filter(({ state }) => state === 'member').map(({ number }) => number)
    const there = live()
      .map(({ number }) => number)
      .filter((number) => members.includes(number))
    const counts = there.map((number) => table.rows.filter(({ ready }) => ready.includes(number)).length)
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1)
    for (const { ready, learning } of table.rows) {
      expect(ready).toHaveLength(Math.min(2, there.length))
      expect(learning).toEqual([])
    }
    for (const keyHash of table.work.keys())
      expect(live().filter(({ work }) => work.isOwn({ ...taskItem(''), keyHash }))).toHaveLength(1)
  }
  const replaceServers = () => void (nats = simulatedNats(clock, rng.fork()))
  return { clock, nats, rng, replaceServers, start, kill, nodes, live, check }
}

it('nodes join, one dies, one is drained, one comes back', async () => {
  const { clock, start, kill, nodes, check } = hive(1)
  await start('a')
  check()
  await start('b')
  await start('c')
  await clock.advance(60_000)
  check()
  kill('a')
  await clock.advance(7_000)
  // its work is taken over at once, its replicas after a minute
  const { node } = nodes.get('b')
  expect(node.table.work).not.toContain(1)
  expect(node.table.rows.some(({ ready }) => ready.includes(1))).toBe(true)
  await clock.advance(120_000)
  check()
  const again = await start('a')
  expect(again.number).toBe(1)
  await clock.advance(60_000)
  check()
  void node.drain(3)
  await clock.advance(60_000)
  expect(node.table.nodes.find(({ number }) => number === 3).state).toBe('left')
  check()
})

it('a hive whose servers have lost the table goes on with the kept one', async () => {
  const { clock, start, kill, replaceServers } = hive(2)
  const a = await start('a')
  await start('b')
  await clock.advance(30_000)
  const { hive: name, rows } = a.table
  kill('a')
  kill('b')
  replaceServers()
  const back = await start('b')
  expect(back.table.hive).toBe(name)
  expect(back.table.rows).toHaveLength(rows.length)
})

const runs = isLong ? 1000 : 1
it(`${runs} seeds: whatever happens, the hive becomes even again`, { timeout: 60_000 + 1_000 * runs }, async () => {
  for (let seed = 1; seed <= runs; seed++) {
    const { clock, nats, rng, start, kill, nodes, check } = hive(seed)
    const names = ['a', 'b', 'c', 'd']
    await start('a')
    await start('b')
    nats.faults.lostRequest = nats.faults.lostReply = 0.05
    for (let step = 0; step < 12; step++) {
      const name = names[rng.below(names.length)]
      const what = rng.below(4)
      if (what === 0 && nodes.size > 1 && nodes.has(name)) kill(name)
      else if (what === 1 && !nodes.has(name)) await start(name)
      else if (what === 2) {
        nats.setCutOff(name, true)
        clock.after(rng.below(90_000), () => nats.setCutOff(name, false))
      } else if (what === 3) {
        nats.setDown(true)
        clock.after(rng.below(30_000), () => nats.setDown(false))
      }
      await clock.advance(rng.below(100_000))
      for (const { node } of nodes.values())
        for (const { ready } of node.table.rows) expect(ready.length).toBeGreaterThan(0)
    }
    nats.setDown(false)
    for (const name of names) {
      nats.setCutOff(name, false)
      if (!nodes.has(name)) await start(name)
    }
    nats.faults.lostRequest = nats.faults.lostReply = 0
    await clock.advance(300_000)
    try {
      check()
    } catch (thrown) {
      throw new Error(`seed ${seed}: ${thrown.message}`, { cause: thrown })
    }
  }
})
