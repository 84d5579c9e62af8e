// Losses and imports together with snapshots, backups, deletions and retention.
import { expect, it, onTestFinished } from 'vitest'
import { Admin } from '../../src/server/prometheus/admin.ts'
import { simulatedRandom } from '../../src/core/ports/simulated/random.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { derivedUlid } from '../../src/storage/tsdb/block/ulid.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { writeBlock } from '../support/tsdb/blocks.ts'
import { StoredHive, windowMs } from '../support/hive/stored-hive.ts'

const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))

async function hiveOf(names: string, options = {}) {
  const hive = await new StoredHive(1, { shards: 1, ...options }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  await hive.write(3)
  await hive.wait(11)
  return hive
}

function adminsOf({ world }, isAlone = false) {
  return world.nodes.map(({ name, member, storage: { workers, holders, appender } }) => {
    const ports = { disk: world.disk(name), clock: world.clock, random: simulatedRandom(1) }
    const hive = { orderOthers: isAlone ? null : member.order.bind(member), repair: member.repair }
    const admin = new Admin({
      ...ports,
      ...hive,
      holders,
      workers,
      appender,
      dataDirectory: '/data',
      alertmanagerDirectory: '',
      onDeleted() {},
    })
    member.serve({ obey: (order) => admin.obey(order) })
    return admin
  })
}

it.each([
  ['chunks/000001', 2],
  ['meta.json', 1],
  ['tombstones', 1],
])('without an intact %s, a snapshot has the rest and warns, and a backup fails', async (file, blocks) => {
  const hive = await hiveOf('ab')
  const { world } = hive
  const [admin] = adminsOf(hive)
  expect((await world.run(admin.snapshot(true))).warnings).toEqual([])
  world.network.setPartitioned('a', 'b', true)
  for (const name of 'ab') hive.flip(name, `${hive.blocks(name)[0]}/${file}`, -2)
  await hive.scrub()
  await hive.wait(1)
  const { name, warnings } = await world.run(adminsOf(hive, true)[0].snapshot(true))
  expect(warnings).toEqual([expect.stringContaining('shard 0 may lack samples')])
  expect(blockNames(world.disk('a'), `/data/snapshots/${name}`)).toHaveLength(blocks)
  world.network.setPartitioned('a', 'b', false)
  await hive.wait(10)
  adminsOf(hive)
  expect((await world.run(admin.snapshot(false))).warnings).toEqual([
    warnings[0],
    expect.stringMatching(/^b: .* may lack samples/),
  ])
  await expect(world.run(admin.startBackup(true))).rejects.toThrow('may lack samples')
})

/** Imports the part of node a into a new hive with other shards, and compares that with the samples of the old one. */
async function restored(old, { name, parts }) {
  const hive = await new StoredHive(1, { shards: 4 }).start('a', 'b', 'c')
  onTestFinished(() => hive.world.end())
  for (const [key, state] of old.samples) hive.samples.set(key, state)
  for (const { path } of parts[0].files) {
    hive.world.disk('c').makeDirectory(`/data/${path.slice(0, path.lastIndexOf('/'))}`)
    hive.world.disk('c').write(`/data/${path}`, old.world.disk('a').read(`/data/promhive/backups/${name}/${path}`))
  }
  await hive.maintain()
  await hive.settle()
  return hive.readReplicas()
}

it('the backup of a single server can be imported by a hive with other shards', async () => {
  const old = await hiveOf('a')
  expect(await restored(old, await old.world.run(adminsOf(old, true)[0].startBackup()))).toMatchObject(equal)
})

/** Node b dies with NATS, and node a then spools this many windows. */
async function survivor(windows: number) {
  const hive = await hiveOf('ab', { shards: 2 })
  hive.world.crash('b')
  hive.world.nats.setDown(true)
  await hive.wait(30)
  await hive.write(windows)
  for (const key of hive.samples.keys()) hive.samples.set(key, 'stored')
  return hive
}

// After two windows, hinted samples move to blocks
it.each([1, 6])('the backup of a survivor has its %i spooled windows', async (windows) => {
  const hive = await survivor(windows)
  const backup = await hive.world.run(adminsOf(hive)[0].startBackup())
  expect(backup.gaps).toEqual({ isComplete: true, warnings: [expect.stringContaining('cut off')] })
  expect(await restored(hive, backup)).toMatchObject(equal)
})

it('the backup of a survivor that has missed records has its history, and is incomplete', async () => {
  const hive = await hiveOf('ab', { snapshotEveryMs: 20_000 })
  const { world, nextMs } = hive
  await world.run(world.stopNode('a'))
  await hive.wait(70)
  await hive.write(1)
  await hive.wait(60)
  world.crash('b')
  world.startNode('a')
  await hive.wait(30)

  const backup = await world.run(adminsOf(hive)[0].startBackup(true))
  expect(backup.gaps).toMatchObject({ isComplete: false })
  for (const key of hive.samples.keys()) if (Number(key.split(',')[1]) >= nextMs) hive.samples.set(key, 'maybe')
  expect(await restored(hive, backup)).toMatchObject(equal)
})

it('a backup is incomplete while the replicas lack the spool of a node', async () => {
  const hive = await hiveOf('abc')
  const { world } = hive
  expect((await world.run(adminsOf(hive)[0].startBackup())).gaps).toBeUndefined()

  world.nats.setDown(true)
  for (const name of 'ab') {
    const { workers } = world.node(name).storage
    const request = workers.requestOwner.bind(workers)
    workers.requestOwner = async (shard, operation, ...rest) =>
      operation !== operations.addHints && request(shard, operation, ...rest)
  }
  await hive.write(1, world.node('c'))
  await hive.wait(10)

  await expect(world.run(adminsOf(hive)[0].startBackup(false))).rejects.toThrow('cannot create a complete backup')
  const { gaps, parts } = await world.run(adminsOf(hive)[0].startBackup(true))
  expect(gaps).toEqual({ isComplete: false, warnings: [expect.stringContaining('wait on the disk of a node')] })
  expect(parts[0].files).not.toEqual([])
})

it.each([0, 1])('a deletion on node %i reaches the foreign block of a node without replicas', async (index) => {
  const hive = await hiveOf('abc')
  const { world } = hive
  expect(hive.blocks('c')).toEqual([])
  hive.backfill('c')
  await hive.maintain()
  world.crash('b')
  await hive.wait(15)
  expect(await hive.read('a')).toMatchObject(equal[0])
  await hive.delete('3', 0, hive.nextMs, world.nodes[index])
  world.startNode('b')
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([
  [10, 'done'],
  [70, 'the deletion is stored'],
])('a deletion succeeds only when it is applied, with NATS down for %i s', async (seconds, outcome) => {
  const hive = await hiveOf('ab', { shards: 2 })
  const { world } = hive
  world.nats.setDown(true)
  world.clock.after(seconds * 1000, () => world.nats.setDown(false))
  const deletion = adminsOf(hive)[0].deleteSeries([[{ name: '__name__', kind: '=', value: 'm' }]], 0, hive.nextMs)
  expect(await world.run(deletion.then(() => 'done', String))).toContain(outcome)
  hive.samples.clear()
  if (outcome !== 'done') await hive.wait(20)
  expect(await hive.read('b')).toEqual({ ...equal[0], warnings: [] })
  expect(world.log.filter((line) => line.includes('BUG'))).toEqual([])
})

it('an uploaded foreign block that retention removes before its import leaves no loss', async () => {
  const hive = await hiveOf('a', { storage: { blocks: { retentionMs: 10 * windowMs } } })
  const { storage, member } = hive.world.node('a')
  // Keeps the import from beginning
  member.repair.stop()
  storage.shipping = {
    onCut: null,
    uploaded: (blocks) => blocks,
    copiesOf: () => [],
    inBucketUntilMs: () => Infinity,
    noticeMs: 0,
    isDown: () => false,
    list: async () => {},
  }
  const path = hive.backfill('a', 20)
  for (let run = 0; run < 2; run++) await hive.maintain()
  expect([hive.world.disk('a').exists(path), hive.losses]).toEqual([false, []])
})

it('an import that does not fit says so before retention deletes anything', async () => {
  const hive = await hiveOf('a')
  const { world } = hive
  const { storage, member } = world.node('a')
  const limit = (retentionBytes) =>
    world.run(storage.configure({ ...storage.settings, blocks: { ...storage.settings.blocks, retentionBytes } }))
  await limit(3_000)
  hive.backfill('a')
  await hive.scrub()
  await hive.wait(5)
  expect(member.unsettled().join()).toMatch(/a has no room to import 1 block: .* within 15 min/)
  expect(world.log.filter((line) => line.includes('may not fit'))).toHaveLength(1)
  await limit(0)
  await hive.settle()
  expect(member.unsettled().join()).not.toContain('import')
})

it.each(['another', 'the same'])(
  'imports a block with the sources and times of the previous one, and %s name',
  async (name) => {
    const hive = await hiveOf('a')
    const disk = hive.world.disk('a')
    const path = hive.backfill('a')
    const meta = readMeta(disk, path)
    await hive.maintain()
    await hive.settle()
    expect(disk.exists(path)).toBe(false)
    const rows = [{ labels: { __name__: 'm', id: '8' }, samples: [[meta.minTime, 8 + ((meta.minTime / 1000) % 997)]] }]
    writeBlock(disk, '/data', rows, { ...meta, ulid: name === 'another' ? derivedUlid(meta.ulid, '') : meta.ulid })
    hive.samples.set(`8,${meta.minTime}`, 'stored')
    await hive.maintain()
    await hive.settle()
    expect(await hive.readReplicas()).toMatchObject(equal)
  },
)

it('cleaning tombstones leaves a pending import its block', async () => {
  const hive = await hiveOf('a')
  const { storage, member } = hive.world.node('a')
  member.repair.stop()
  hive.backfill('a')
  await hive.maintain()
  await hive.delete('3')
  await hive.world.run(storage.workers.requestAll(operations.cleanTombstones, null))
  await hive.maintain()
  expect(await hive.read()).toEqual({ ...equal[0], warnings: [] })
})
