// A node acknowledges samples while it is cut off, is drained as dead, and returns after all.
import { expect, it, onTestFinished } from 'vitest'
import { scopeOf } from '../../protocols/bus/cluster-table.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { releaseEpochAgeMs, supersede } from '../../src/replication/writing/departed-writers.ts'
import { publisherEpochs } from '../../src/storage/shards/shared/publishers.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

const kept = '/data/promhive/recovered/spool'
const complete = { missing: 0, wrong: 0 }

function setCutOff({ world }: StoredHive, isCut: boolean) {
  world.nats.setCutOff('c', isCut)
  for (const other of 'ab') {
    world.network.setPartitioned('c', other, isCut)
    world.network.setPartitioned(other, 'c', isCut)
  }
}

/** The node c has spooled samples, and is drained. */
async function drainedWithSpool(shards: number) {
  const hive = await new StoredHive(1, { shards }).start('a', 'b', 'c')
  const { world } = hive
  onTestFinished(() => world.end())
  const node = world.node('c')
  await hive.write(1, node)
  setCutOff(hive, true)
  await hive.wait(10)
  await hive.write(2, node)
  // The appends have succeeded, but the model doubts samples that are only spooled
  for (const key of hive.samples.keys()) hive.samples.set(key, 'stored')

  await world.run(world.node('a').membership.drain(node.membership.number))
  await hive.wait(70)
  expect(world.node('a').membership.table.nodes.at(-1).state).toBe('left')
  return hive
}

/** Six hours of running nodes would take long. So they are down, and the test writes the planner's record. */
async function passSixHours(hive: StoredHive) {
  const { world } = hive
  for (const name of 'ab') await world.run(world.stopNode(name))
  await hive.wait(6 * 3_600)
  for (const name of 'ab') world.startNode(name)
  await hive.wait(20)

  const { membership } = world.node('a')
  const epoch = Math.floor((world.clock.nowMs() - releaseEpochAgeMs) / 1000)
  const publisher = membership.table.nodes.at(-1).number * publisherEpochs + epoch
  const { log } = world.nats.connect('planner').streamsOf(scopeOf(membership.table))
  expect(await world.run(supersede(publisher, { membership, log, clock: world.clock }))).toBe(true)
}

async function restart(hive: StoredHive) {
  setCutOff(hive, false)
  hive.world.startNode('c')
  await hive.wait(30)
}

async function importKept(hive: StoredHive) {
  const disk = hive.world.disk('c')
  const warning = expect.stringContaining(`move all blocks in ${kept} to /data`)
  expect(hive.world.node('c').member.warnings()).toEqual([warning])
  expect(hive.world.log).toContainEqual(warning)
  expect((await hive.read('a')).missing).toBe(2 * 8 * 24)

  for (const name of blockNames(disk, kept)) disk.rename(`${kept}/${name}`, `/data/${name}`)
  await hive.maintain()
  await hive.wait(10)
  expect([await hive.read('a'), hive.world.node('c').member.warnings()]).toMatchObject([complete, []])
}

/** Each start resends the last file of the spool, whose records the replicas then refuse as superseded. */
async function expectNothingKeptAtRestart(hive: StoredHive) {
  const { world } = hive
  await hive.write(1, world.node('c'))
  await world.run(world.restartNode('c', () => {}))
  await hive.wait(15)
  expect(world.node('c').member.warnings()).toEqual([])
}

it.each([1, 4])('after six hours, it keeps them as blocks that a hive of %i shards imports', async (shards) => {
  const hive = await drainedWithSpool(shards)
  hive.world.crash('c')
  await passSixHours(hive)
  await restart(hive)
  await importKept(hive)
  await expectNothingKeptAtRestart(hive)
})

it('they stay in the spool, also over a restart, until the blocks can be written', async () => {
  const hive = await drainedWithSpool(1)
  const { world } = hive
  world.crash('c')
  await passSixHours(hive)
  // A file is in the way of the directory
  replaceFile(world.disk('c'), '/data/promhive/recovered', new Uint8Array(0))
  await restart(hive)
  expect(world.log).toContainEqual(expect.stringContaining('Cannot write refused samples as blocks'))
  await hive.write(1, world.node('c'))

  await world.run(world.restartNode('c', () => world.disk('c').remove('/data/promhive/recovered')))
  await hive.wait(30)
  await importKept(hive)
})

it('it keeps them too if it has started again before its cable returns', async () => {
  const hive = await drainedWithSpool(1)
  hive.world.crash('c')
  await passSixHours(hive)
  for (let start = 0; start < 2; start++) {
    hive.world.crash('c')
    hive.world.startNode('c')
    await hive.wait(40)
  }
  setCutOff(hive, false)
  await hive.wait(30)
  await importKept(hive)
})

it('within six hours, it passes them on', async () => {
  const hive = await drainedWithSpool(1)
  hive.world.crash('c')
  await restart(hive)
  expect([await hive.read('a'), hive.world.node('c').member.warnings()]).toMatchObject([complete, []])
  await expectNothingKeptAtRestart(hive)
})

it('a process that has survived six hours passes them on, and says why it ends', async () => {
  const hive = await drainedWithSpool(1)
  const { world } = hive
  const { membership } = world.node('c')
  world.machine('c').pause()
  await passSixHours(hive)
  world.machine('c').resume()
  setCutOff(hive, false)
  await hive.wait(30)

  expect(membership.fence.why).toMatch(/^this node was drained/)
  expect(world.log.join()).not.toContain('copy of its data directory')
  expect(await hive.read('a')).toMatchObject(complete)
  await expectNothingKeptAtRestart(hive)
})
