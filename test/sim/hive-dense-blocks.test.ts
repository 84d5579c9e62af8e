// Dense blocks in a hive: when it may write them, and how they travel between its nodes.
import { expect, it, onTestFinished } from 'vitest'
import { denseTableFormat, tableFormat } from '../../protocols/bus/cluster-table.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import { layoutStub } from '../../src/storage/data-directory/layout.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { deleteBlock } from '../../src/storage/tsdb/block/directory.ts'
import { isDense, readMeta, writeMeta } from '../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../src/storage/tsdb/block/reader.ts'
import { convertBlock } from '../../src/storage/tsdb/compact/convert.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

const complete = { missing: 0, wrong: 0, warnings: [] }
const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))

async function hiveOf(names: string, { shards = 1, denseAfterMs = 1 } = {}) {
  const hive = await new StoredHive(1, { shards, storage: { denseAfterMs } }).start(...names.split(''))
  onTestFinished(() => hive.world.end())
  return hive
}

async function maintain(hive, name) {
  await hive.world.run(hive.world.node(name).storage.maintain())
  await hive.wait(3)
}

/** The formats that occur among the blocks of a replica. */
function formatsOf(hive, name, shard = 0) {
  const metas = hive.blocks(name, shard).map((path) => readMeta(hive.world.disk(name), path))
  return [...new Set(metas.map((meta) => (isDense(meta) ? 'dense' : 'plain')))].join()
}

function backfillDense(hive, name) {
  const disk = hive.world.disk(name)
  const block = BlockReader.open(disk, new PageCache(0), hive.backfill(name))
  const dense = finishSteps(convertBlock(disk, '/data', block))
  block.close()
  deleteBlock(disk, '/data', block.meta.ulid)
  return dense
}

it('raises the format of the table before it converts a block', async () => {
  const hive = await hiveOf('ab')
  const { membership } = hive.world.node('a')
  await hive.write(3)
  await hive.wait(1)
  expect(membership.table.format).toBe(tableFormat)

  await maintain(hive, 'a')
  expect([formatsOf(hive, 'a'), membership.table.format]).toEqual(['dense', denseTableFormat])
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each(['a', 'b'])('of a dense and a plain replica, that on %s is repaired from the other', async (victim) => {
  const hive = await hiveOf('ab')
  await hive.write(3)
  await hive.wait(11)
  await maintain(hive, 'a')
  expect([formatsOf(hive, 'a'), formatsOf(hive, 'b')]).toEqual(['dense', 'plain'])

  await hive.delete('3')
  hive.flip(victim, `${hive.blocks(victim)[0]}/chunks/000001`)
  await hive.scrub()
  expect(hive.losses).toHaveLength(1)
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it('copies and splits keep blocks dense', async () => {
  const hive = await hiveOf('a')
  await hive.write(3)
  await hive.wait(1)
  await maintain(hive, 'a')
  await hive.start('b')
  await hive.world.run(hive.world.node('a').membership.reshard(2))
  await hive.settle()
  await maintain(hive, 'b')
  expect([formatsOf(hive, 'b', 0), formatsOf(hive, 'b', 1)]).toEqual(['dense', 'dense'])
  expect(hive.world.node('b').storage.conversion.converted).toBe(0)
  expect(await hive.readReplicas()).toMatchObject(equal)
})

it.each([1, 2])('a dense block stays dense when it is imported into %i shards', async (shards) => {
  const hive = await hiveOf('ab', { shards, denseAfterMs: 0 })
  backfillDense(hive, 'a')
  await maintain(hive, 'a')
  await hive.wait(20)
  expect([formatsOf(hive, 'a'), await hive.read('a')]).toEqual(['dense', complete])
  expect(hive.world.node('a').membership.table.format).toBe(denseTableFormat)
})

it.each([false, true])('imports the snapshot of a single server; it has replaced layout.json: %s', async (replaces) => {
  const hive = await hiveOf('ab', { shards: 2, denseAfterMs: 0 })
  const disk = hive.world.disk('a')
  hive.world.crash('a')
  const meta = backfillDense(hive, 'a')
  writeMeta(disk, `/data/${meta.ulid}`, { ...meta, shard: { shard: 0, generation: 1 } })
  if (replaces) replaceFile(disk, '/data/promhive/layout.json', utf8Bytes(layoutStub))

  await hive.start('a')
  await hive.settle()
  expect(await hive.readReplicas()).toMatchObject(equal)
})
