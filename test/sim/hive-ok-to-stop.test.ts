// `ok-to-stop` must judge by what the nodes have, and not by what the table lists.
import { expect, it } from 'vitest'
import { clusterStatus } from '../../src/replication/status/hive-status.ts'
import { clusterBackend } from '../../src/server/hive/cluster-backend.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

const lacksReplicas = (shards) => `no other node has a complete, in-sync replica for ${shards} of 2 shards`

async function hiveOf(names, options = {}) {
  const hive = await new StoredHive(1, options).start(...names)
  await hive.write(3)
  const { world } = hive

  const reasons = async (node, lagging = []) => {
    const { membership, member } = world.node('a')
    const backend = clusterBackend('h', membership, async () => [], {
      recordsSpooled: () => member.recordsSpooled,
      unsettled: () => member.unsettled(),
      natsFull: () => null,
      warnings: () => [],
      testReceivers: async () => {},
      nodeReports: () => member.nodeReports(),
      natsHealth: { servers: [], redundancy: 'redundant', laggingNow: async () => lagging },
    })
    return (await world.run(backend.okToStop(node))).reasons
  }
  return { hive, world, reasons }
}

it('says yes for either of two nodes, and no from the moment that the other dies', async () => {
  const { hive, world, reasons } = await hiveOf(['a', 'b'])
  expect([await reasons(''), await reasons('b')]).toEqual([[], []])
  expect(await reasons('b', ['nats-1'])).toEqual(['the NATS server nats-1 is missing or behind'])
  expect(await reasons('b', null)).toEqual(['a stream of NATS has no leader'])

  world.crash('b')
  expect(await reasons('')).toEqual(['no other node responds'])
  await hive.wait(90)
  expect([await reasons('a'), await reasons('b')]).toEqual([['no other node responds'], []])

  await hive.start('b')
  await hive.wait(5)
  expect(await reasons('a')).toEqual([])
})

it('does not count a listed replica that lacks records', async () => {
  const { hive, world, reasons } = await hiveOf(['a', 'b'])
  const { workers } = world.node('b').storage
  const applied = [0, 1].map((shard) => workers.appliedTo(shard))
  await hive.write(1)
  workers.appliedTo = (shard) => applied[shard]

  expect([await reasons('a'), await reasons('b')]).toEqual([[lacksReplicas(2)], []])
})

it('does not count a damaged replica', async () => {
  const { hive, world, reasons } = await hiveOf(['a', 'b'])
  await hive.wait(5)
  // A full disk prevents the repair
  hive.flip('b', `${hive.blocks('b')[0]}/chunks/000001`)
  world.disk('b').setFree(0)
  await hive.scrub()

  expect([await reasons('a'), await reasons('b')]).toEqual([[lacksReplicas(1)], []])
})

it('waits for the spool of another node', async () => {
  const { hive, world, reasons } = await hiveOf(['a', 'b'])
  world.nats.limit(0, 0)
  await hive.write(1, world.node('b'))
  expect(await reasons('b')).toContain('b has samples that are not replicated yet')

  world.nats.limit(0, Infinity)
  await hive.wait(20)
  expect(await reasons('b')).toEqual([])
})

it('says no for the only replica of a shard until its node is drained', async () => {
  const { hive, world, reasons } = await hiveOf(['a', 'b'], { replicas: 1 })
  expect(await reasons('b')).toEqual([lacksReplicas(1)])

  await world.run(world.node('a').membership.drain(2))
  await hive.settle()
  expect([await reasons('a'), await reasons('b')]).toEqual([['a is the only node'], []])
})

it('does not count a drained node among those that wait for the table', async () => {
  const { hive, world } = await hiveOf(['a', 'b', 'c'])
  const { membership } = world.node('a')
  await world.run(membership.drain(3))
  await hive.settle()

  // A member that is down delays the restore of the table
  world.crash('b')
  world.nats.loseAll()
  const steps = new Set()
  for (let second = 0; second < 20; second++) {
    await hive.wait(1)
    for (const step of clusterStatus('h', membership).underWay) steps.add(step)
  }
  expect([...steps].findLast((step) => step.includes('the table'))).toContain('1 of 2 nodes are there')
})
