// A block that is imported again, for example to undo a deletion, must be read again however soon it comes.
import { expect, it, onTestFinished } from 'vitest'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { filesBelow } from '../../src/core/ports/files-below.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'
import { readMeta } from '../../src/storage/tsdb/block/meta.ts'
import { StoredHive } from '../support/hive/stored-hive.ts'

const equal = [0, 1].map(() => ({ missing: 0, wrong: 0 }))

async function hiveOf(shards: number) {
  const hive = await new StoredHive(1, { shards }).start('a', 'b', 'c')
  onTestFinished(() => hive.world.end())
  return hive
}

async function expectImported(hive: StoredHive, { repeats }) {
  const { world } = hive
  await hive.maintain()
  await hive.wait(10)
  expect(await hive.readReplicas()).toMatchObject(equal)
  expect(world.log.filter((line) => line.includes('is imported again'))).toHaveLength(repeats)
  for (const disk of world.names.map((name) => world.disk(name)))
    expect(blockNames(disk, '/data').filter((block) => readMeta(disk, `/data/${block}`).shard === null)).toEqual([])
}

// With one shard, the node c has no replica
it.each([
  { shards: 1, node: 'a', state: 'running' },
  { shards: 1, node: 'c', state: 'running' },
  { shards: 1, node: 'c', state: 'stopped' },
  { shards: 4, node: 'b', state: 'stopped' },
])('a second import undoes a deletion: $shards shards, $state node $node', async ({ shards, node, state }) => {
  const hive = await hiveOf(shards)
  const { world } = hive
  const path = hive.backfill('a', 1)
  await hive.maintain()
  while (world.disk('a').exists(path)) await hive.wait(0.2)
  await hive.delete('3')

  const copyAgain = () => void hive.backfill(node, 1)
  if (state === 'running') copyAgain()
  else await world.run(world.restartNode(node, copyAgain))
  await expectImported(hive, { repeats: 1 })
})

it('the restart of a node is no second import of the block that it still has', async () => {
  const hive = await hiveOf(1)
  const { world } = hive
  world.crash('c')
  hive.backfill('a')
  await hive.maintain()
  await hive.wait(10)
  await hive.delete('3')
  await world.run(world.restartNode('a', () => {}))
  world.startNode('c')
  await hive.settle()
  await expectImported(hive, { repeats: 0 })
})

it.each([{ deletesAgain: false }, { deletesAgain: true }])(
  'a copy over an original that awaits removal undoes only earlier deletions: %j',
  async ({ deletesAgain }) => {
    const hive = await hiveOf(1)
    const { world } = hive
    const disk = world.disk('a')
    world.crash('c')
    const path = hive.backfill('a')
    const files = Array.from(filesBelow(disk, path), (file) => ({ file, bytes: disk.read(file).slice() }))
    const samples = [...hive.samples]
    await hive.maintain()
    await hive.wait(10)
    await hive.delete('3')

    for (const { file, bytes } of files) replaceFile(disk, file, bytes)
    for (const entry of samples) hive.samples.set(...entry)
    if (deletesAgain) await hive.delete('3')
    await hive.wait(10)
    world.startNode('c')
    await hive.settle()
    await expectImported(hive, { repeats: 1 })
  },
)
