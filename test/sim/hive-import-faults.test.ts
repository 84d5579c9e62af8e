// Imports of blocks that belong to another Promhive's shards, and imports while nodes are down or late.
import { expect, it, onTestFinished, vi } from 'vitest'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { makeDurableDirectory, replaceFile } from '../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { StorageVerification } from '../../src/replication/repair/verification.ts'
import { Machine } from '../../src/simulation/machine.ts'
import { repairOperations } from '../../src/storage/shards/shared/repair-operations.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { makeForeign } from '../../src/storage/tsdb/block/foreign.ts'
import { readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'

const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))
const noNews = { blocks: [], deletions: [], gone: [] }
const metasOn = (disk) => blockNames(disk, '/data').map((block) => readMeta(disk, `/data/${block}`))

async function hiveOf(names: string, options = {}, seed = 1) {
  const hive = await new StoredHive(seed, { shards: 1, ...options }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

function copy(source, from: string, target, to: string) {
  for (const path of filesBelow(source, from)) {
    const copied = to + path.slice(from.length)
    makeDurableDirectory(target, copied.slice(0, copied.lastIndexOf('/')))
    replaceFile(target, copied, source.read(path))
  }
}

/** Leaves a data directory as release 0.2 writes it. */
function downgrade(disk) {
  const { hive: _, ...layout } = JSON.parse(Buffer.from(disk.read('/data/promhive/layout.json')).toString())
  replaceFile(disk, '/data/promhive/layout.json', Buffer.from(JSON.stringify(layout)))
  for (const meta of metasOn(disk))
    writeMeta(disk, `/data/${meta.ulid}`, { ...meta, shard: meta.shard && { ...meta.shard, hive: undefined } })
}

it.each([
  { from: 1, to: 4, state: 'running' },
  { from: 4, to: 2, state: 'running' },
  { from: 2, to: 2, state: 'stopped' },
])('blocks of $from shards are divided into $to, if they are put into a $state node', async ({ from, to, state }) => {
  const old = await hiveOf('a', { shards: from }, 2)
  await old.write(3)
  await old.delete('3')
  makeDurableDirectory(old.world.disk('a'), '/snapshot')
  await old.world.run(old.world.node('a').storage.workers.snapshotTo('/snapshot', false))
  const hive = await hiveOf('abc', { shards: to })
  const put = () => copy(old.world.disk('a'), '/snapshot', hive.world.disk('c'), '/data')
  if (state === 'running') put()
  else await hive.world.run(hive.world.restartNode('c', put))
  for (const entry of old.samples) hive.samples.set(...entry)
  await hive.maintain()
  await hive.wait(21)
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
  expect(metasOn(hive.world.disk('c')).filter(({ shard }) => shard?.hive !== hive.world.node('c').member.id)).toEqual(
    [],
  )
})

it('a block that overwrites one of the same name is imported, and the other is repaired', async () => {
  const hive = await hiveOf('ab')
  await hive.write(3)
  await hive.wait(11)
  const disk = hive.world.disk('a')
  const [own] = hive.blocks('a')
  const other = hive.backfill('a')
  writeMeta(disk, other, {
    ...readMeta(disk, other),
    ulid: readMeta(disk, own).ulid,
    shard: { shard: 0, generation: 1 },
  })
  copy(disk, other, disk, own)
  disk.remove(other)
  await hive.wait(21)
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('an incomplete block of a single server is reported until it is complete', async () => {
  const hive = await hiveOf('ab')
  const disk = hive.world.disk('a')
  const path = hive.backfill('a')
  writeMeta(disk, path, { ...readMeta(disk, path), shard: { shard: 3, generation: 1 } })
  disk.rename(`${path}/index`, '/index')
  await hive.wait(35)
  expect(hive.world.node('b').member.unsettled()).toEqual([expect.stringContaining('a cannot import 1 block')])
  disk.rename('/index', `${path}/index`)
  await hive.wait(30)
  expect([await hive.readReplicas(), hive.world.node('b').member.unsettled()]).toMatchObject([equal, []])
})

it('an upgrade imports neither the remains of a replica nor a foreign block that has missed a deletion', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  await hive.write(3)
  await hive.wait(11)
  const blocks = hive.blocks('a')
  const foreign = hive.backfill('a')
  for (const path of [blocks[0], foreign]) copy(world.disk('a'), path, world.disk('c'), `/old${path}`)
  await hive.maintain()
  await hive.wait(30)
  await hive.delete('3')
  const restore = () => {
    copy(world.disk('c'), '/old/data', world.disk('c'), '/data')
    makeDurableDirectory(world.disk('c'), '/data/promhive/shards')
    downgrade(world.disk('c'))
  }
  await world.run(world.restartNode('c', restore))
  await world.run(world.restartNode('a', () => downgrade(world.disk('a'))))
  await hive.wait(30)
  expect(await hive.readReplicas()).toMatchObject(equal)
  expect(world.disk('c').exists(foreign.replace('/data/', '/data/outdated-'))).toBe(true)
  expect(world.log.join()).not.toContain('another Promhive')
})

it.each([{ shard: 0, generation: 1 }, null])(
  'backups of two servers get different names for blocks with equal counts: %j',
  (shard) => {
    const nameOf = (site, value) => {
      const disk = simulatedDisk(seededRng(1))
      writeBlock(disk, '/snapshot', [{ labels: { site }, samples: [[1, value]] }], { shard })
      finishSteps(makeForeign(disk, '/snapshot', '/data'))
      return blockNames(disk, '/snapshot')[0]
    }
    expect(new Set([nameOf('a', 1), nameOf('b', 1), nameOf('a', 2), nameOf('a', 1)]).size).toBe(3)
  },
)

it.each(['a', 'b'])(
  'a deletion on %s holds although the block’s node is down, and a replica has not heard of the block',
  async (name) => {
    const hive = await hiveOf('abc')
    const { world } = hive
    world.crash('b')
    const path = hive.backfill('c')
    await world.run(world.restartNode('c', () => {}))
    await hive.wait(15)
    expect(await hive.read('a')).toMatchObject(equal[0])
    world.crash('c')
    if (name === 'b') world.startNode('b')
    await hive.wait(10)
    await hive.delete('3', 0, hive.nextMs, world.node(name))
    world.startNode('c')
    if (name === 'a') {
      await hive.wait(10)
      // A backup takes the block from there
      expect(readMeta(world.disk('c'), path).stats.numTombstones).toBe(1)
      world.startNode('b')
    }
    await hive.wait(5)
    await hive.settle()
    expect(await hive.readReplicas()).toMatchObject(equal)
  },
)

it.each(['the other nodes', 'an operator'])(
  'a restore that does not fit waits for %s, however long that takes',
  async (whom) => {
    const blocks = { retentionBytes: 0 }
    const hive = await hiveOf('a', { shards: 4, storage: { blocks } })
    const { world } = hive
    const rng = seededRng(1)
    for (let i = 0; i < 8; i++) {
      const samples = () => Array.from({ length: 50 }, (_, k) => [hive.startMs + i * windowMs + k, rng.next()])
      const rows = Array.from({ length: 200 }, (_, id) => ({
        labels: { __name__: 'old', id: `${id}` },
        samples: samples(),
      }))
      const { ulid } = writeBlock(world.disk('a'), '/data', rows, { minTime: hive.startMs + i * windowMs })
      for (const path of filesBelow(world.disk('a'), `/data/${ulid}`))
        blocks.retentionBytes += 0.7 * world.disk('a').stat(path).sizeBytes
    }
    hive.backfill('a')
    await world.run(world.restartNode('a', () => {}))
    await hive.wait(20 * 60)
    const { storage, member } = world.node('a')
    expect(member.unsettled().join()).toMatch(/no room to import 9 blocks: add a node.*--accept-losses/)
    if (whom === 'an operator') new StorageVerification(storage.workers, member.repair).handle('acceptLosses')
    else
      for (const name of 'bcd') {
        world.startNode(name)
        await hive.wait(20)
        expect(await hive.read(name)).toSatisfy(({ missing, warnings }) => missing === 0 || warnings.length > 0)
      }
    await hive.settle()
    await hive.maintain()
    const stored = world.names
      .flatMap((name) => metasOn(world.disk(name)))
      .reduce((sum, { stats }) => sum + stats.numSamples, 0)
    expect(stored).toBe(whom === 'an operator' ? 50_000 : 2 * (80_000 + hive.samples.size))
  },
)

it.each([
  ['is lost', 1],
  ['is lost', 4],
  ['is drained too', 4],
])('a node with a foreign block can be drained while a dead node %s, with %i shards', async (fate, shards) => {
  const hive = await hiveOf('abc', { shards })
  const { world } = hive
  await hive.write(2)
  const { membership } = world.node('c')
  const drain = (name) => world.run(membership.drain(membership.table.nodes.find((node) => node.name === name).number))
  world.crash('a')
  hive.backfill('b')
  await world.run(world.restartNode('b', () => {}))
  await hive.wait(10)
  for (const name of fate === 'is lost' ? 'b' : 'ab') await drain(name)
  await hive.wait(fate === 'is lost' ? 120 : 35)
  expect(membership.table.nodes.find(({ name }) => name === 'b').state).toBe('left')
  world.crash('b')
  expect(await hive.read('c')).toMatchObject(equal[0])
  if (fate !== 'is lost') return
  world.startNode('a')
  await hive.wait(60)
  expect(membership.table.rows.map(({ ready }) => ready.length)).toEqual(Array(shards).fill(2))
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('two nodes with foreign blocks can be drained while a node that shares shards with each is lost', async () => {
  const hive = await hiveOf('abcd', { shards: 8 })
  const { world } = hive
  await hive.write(2)
  const { membership } = world.node('d')
  const leaving = () => membership.table.nodes.filter(({ name }) => 'bc'.includes(name))
  world.crash('a')
  for (const name of 'bc') await world.run(world.restartNode(name, () => hive.backfill(name)))
  await hive.wait(5)
  for (const { number } of leaving()) await world.run(membership.drain(number))
  await hive.wait(150)
  expect(leaving().map(({ state }) => state)).toEqual(['left', 'left'])
  for (const name of 'bc') world.crash(name)
  expect(await hive.read('d')).toMatchObject(equal[0])
  world.startNode('a')
  await hive.wait(30)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([
  ['with', 'b'],
  ['without', 'c'],
])('a draining node %s a replica stays while the import of its blocks waits for room', async (_, name) => {
  const hive = await hiveOf('abc', { storage: { blocks: { retentionBytes: 100_000 } } })
  const { world } = hive
  const rng = seededRng(1)
  const samples = () => Array.from({ length: 50 }, (_, k) => [hive.startMs + k, rng.next()])
  const rows = Array.from({ length: 300 }, (_, id) => ({
    labels: { __name__: 'old', id: `${id}` },
    samples: samples(),
  }))
  await world.run(world.restartNode(name, () => writeBlock(world.disk(name), '/data', rows, { minTime: hive.startMs })))
  await hive.wait(10)
  const { membership } = world.node(name)
  const state = () => world.node('a').membership.table.nodes.find((node) => node.name === name).state
  await world.run(membership.drain(membership.number))
  await hive.wait(60)
  // Neither a restart of the planner nor one of the node itself ends the wait
  await world.run(world.restartNode('a', () => {}))
  await hive.wait(10)
  expect(state()).toBe('draining')
  world.crash(name)
  await hive.wait(10)
  world.startNode(name)
  await hive.wait(10)
  expect([state(), metasOn(world.disk(name)).length]).toEqual(['draining', 1])
  for (const { member } of world.nodes) await world.run(member.repair.imports.stopWaiting())
  await hive.wait(60)
  expect(state()).toBe('left')
})

it('the conversion of a snapshot pauses after each block', () => {
  const disk = simulatedDisk(seededRng(1))
  for (let minTime = 0; minTime < 3; minTime++)
    writeBlock(disk, '/snapshot', [{ labels: { a: 'b' }, samples: [[minTime, 1]] }], {
      minTime,
      shard: { shard: 0, generation: 1 },
    })
  const converted = () =>
    blockNames(disk, '/snapshot').filter((name) => readMeta(disk, `/snapshot/${name}`).shard === null).length
  expect(Array.from(makeForeign(disk, '/snapshot', '/data'), converted)).toEqual([1, 2, 3])
})

it('a node that was drained while another was down does not undo a deletion when it returns', async () => {
  const hive = await hiveOf('abcd')
  const { world } = hive
  await hive.write(1)
  const { membership } = world.node('a')
  const holder = () => membership.table.nodes.find(({ name }) => name === 'c')
  world.crash('d')
  await world.run(world.restartNode('c', () => hive.backfill('c')))
  await world.run(membership.drain(holder().number))
  for (let i = 0; i < 300 && holder().state !== 'left'; i++) await hive.wait(0.1)
  expect(holder().state).toBe('left')
  world.crash('c')
  world.startNode('d')
  // The replicas forget the import
  await hive.wait(45)
  await hive.delete('3')
  world.startNode('c')
  await hive.wait(15)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a replica that is down while a node imports and leaves gets the samples in the time of its head', async () => {
  const hive = await hiveOf('abc', { shards: 4 })
  const { world } = hive
  await hive.write(1)
  const { membership } = world.node('c')
  const holder = () => membership.table.nodes.find(({ name }) => name === 'b')
  world.crash('a')
  // The comparison of replicas does not cover this time
  await world.run(world.restartNode('b', () => hive.backfill('b', -1)))
  await hive.wait(10)
  await world.run(membership.drain(holder().number))
  await hive.wait(120)
  expect(holder().state).toBe('left')
  world.crash('b')

  world.startNode('a')
  await hive.wait(30)
  expect(await hive.readReplicas()).toMatchObject(equal)

  // The replicas forget the import at different moments, which must not start it again
  await hive.wait(60)
  for (const { storage } of world.nodes)
    expect(await world.run(storage.workers.requestAll(repairOperations.imports, noNews))).toSatisfy((states) =>
      states.every(({ imported, pending }) => pending.length === 0 && imported.every(([, keys]) => keys.length === 0)),
    )
})

/** The names of the nodes with a replica of the first shard, and then those of the others. */
function replicasFirst({ world }: StoredHive): string[] {
  const { nodes, rows } = world.nodes[0].membership.table
  const rank = ({ number }) => (rows[0].ready.includes(number) ? 0 : 1)
  return nodes.toSorted((a, b) => rank(a) - rank(b)).map(({ name }) => name)
}

function setCut({ world }: StoredHive, name: string, isCut: boolean) {
  world.nats.setCutOff(name, isCut)
  for (const other of world.names) {
    world.network.setPartitioned(name, other, isCut)
    world.network.setPartitioned(other, name, isCut)
  }
}

/** Imports samples in the time of the head, which the comparison of replicas does not cover. */
async function importAndLeave(hive: StoredHive, name: string) {
  const { world } = hive
  await world.run(world.restartNode(name, () => hive.backfill(name, -1)))
  await hive.wait(10)
  const { membership } = world.node(name)
  await world.run(membership.drain(membership.number))
  await hive.wait(70)
  expect(membership.table.nodes.find((node) => node.name === name).state).toBe('left')
  world.crash(name)
}

it('a replica gets an import that it has missed while another member is down', async () => {
  const hive = await hiveOf('abcd')
  await hive.write(1)
  const [returning, , holder, dead] = replicasFirst(hive)
  hive.world.crash(returning)
  hive.world.crash(dead)
  await importAndLeave(hive, holder)

  hive.world.startNode(returning)
  await hive.wait(30)
  expect(hive.losses).toEqual([])
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a partitioned replica gets the second import of a block whose first one it has forgotten', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  await hive.write(1)
  const [returning, , holder] = replicasFirst(hive)
  await world.run(world.restartNode(holder, () => hive.backfill(holder, -1)))
  await hive.wait(40)
  await hive.delete('3', 0, hive.nextMs + windowMs)
  await hive.wait(12)

  setCut(hive, returning, true)
  await hive.wait(10)
  await importAndLeave(hive, holder)
  setCut(hive, returning, false)
  await hive.wait(30)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a replica that lags behind its log does not apply an earlier deletion to an import that it has missed', async () => {
  let lagging: Machine | null = null
  const { connection } = Machine.prototype
  const spy = vi.spyOn(Machine.prototype, 'connection').mockImplementation(function (this: Machine, inner) {
    const { log, ...rest } = connection.call(this, inner)
    const delayed = (handler) => (record) =>
      this === lagging ? this.clock.after(4000, () => handler(record)) : handler(record)
    const follow = (shard, from, handler, ...more) => log.follow(shard, from, delayed(handler), ...more)
    return { ...rest, log: { ...log, follow } }
  })
  onTestFinished(() => spy.mockRestore())
  const hive = await hiveOf('abc')
  const { world } = hive
  await hive.write(1)
  const [returning, other, holder] = replicasFirst(hive)

  setCut(hive, returning, true)
  await hive.wait(10)
  await hive.delete('3', 0, hive.nextMs + windowMs, world.node(other))
  await hive.wait(12)
  await importAndLeave(hive, holder)
  lagging = world.machine(returning)
  setCut(hive, returning, false)
  await hive.wait(60)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([3, 10, 18])('a node that restarts %i s after a join does not fetch its own import again', async (afterS) => {
  const hive = await hiveOf('a')
  const { world } = hive
  await hive.write(1)
  await world.run(world.restartNode('a', () => hive.backfill('a')))
  await hive.wait(17)
  const before = hive.blocks('a')

  // The new replica has copied the list of imports, and begins its own wait before it forgets them
  world.startNode('b')
  await hive.wait(afterS)
  await world.run(world.restartNode('a', () => {}))
  await hive.wait(60)

  expect(hive.blocks('a')).toEqual(before)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a replica whose disk fills after an import does not make the other one fetch it again', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  await hive.write(1)
  const [full, healthy, holder] = replicasFirst(hive)
  await world.run(world.restartNode(holder, () => hive.backfill(holder)))
  await hive.wait(15)
  const before = hive.blocks(healthy)

  // The manifest on the full disk goes on announcing the import
  world.disk(full).setFree(0)
  await hive.wait(40)
  world.crash(full)
  world.disk(full).setFree(2 ** 40)
  world.startNode(full)
  await hive.wait(60)

  expect(hive.blocks(healthy)).toEqual(before)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('a replica that returns with a full disk still gets a missed import after a restart', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  await hive.write(1)
  const [returning, , holder] = replicasFirst(hive)
  setCut(hive, returning, true)
  await hive.wait(6)
  await importAndLeave(hive, holder)

  // The replica can note its loss only in memory
  world.disk(returning).setFree(0)
  setCut(hive, returning, false)
  await hive.wait(40)
  world.crash(returning)
  world.disk(returning).setFree(2 ** 40)
  world.startNode(returning)
  await hive.wait(30)

  expect(await hive.readReplicas()).toMatchObject(equal)
})
