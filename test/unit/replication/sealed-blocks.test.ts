// A node that brings its samples to a hive removes only what it has sealed.
import { expect, it } from 'vitest'
import {
  broughtDirectory,
  isSealed,
  placeSealed,
  seal,
  startOver,
} from '../../../src/storage/data-directory/sealed-blocks.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { makeDurableDirectory } from '../../../src/core/ports/disk.ts'
import { blockNames, linkBlock } from '../../../src/storage/tsdb/block/directory.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'
import { simulatedRandom } from '../../../src/core/ports/simulated/random.ts'
import { readMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { readOrigin } from '../../../src/storage/shards/shared/origin-file.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { afterPowerCut } from '../../support/storage/disk-checks.ts'
import { nextTurn } from '../../../src/core/ports/node/turn.ts'

const rowAt = (timeMs) => [{ labels: { __name__: 'm' }, samples: [[timeMs, 1]] }]

it.each(['meta.json', 'index'])('keeps recovered blocks, and a block with a damaged %s', async (file) => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/data/promhive/recovered')
  disk.makeDirectory('/data/promhive/shards')
  const [intact, damaged] = [1, 2].map((minTime) => writeBlock(disk, '/data', rowAt(minTime), { minTime }).ulid)
  const recovered = writeBlock(disk, '/data/promhive/recovered', rowAt(3)).ulid
  disk.open(`/data/${damaged}/${file}`, 'create').close()

  await seal(
    { disk, random: { bytes: (length) => new Uint8Array(length) }, dataDirectory: '/data', origin: async () => null },
    async () => {},
  )
  startOver(disk, '/data')
  expect(blockNames(disk, `${broughtDirectory('/data')}/blocks`)).toContain(intact)
  expect(disk.list('/data').sort()).toEqual([`damaged-${damaged}`, 'promhive'])
  expect(disk.list('/data/promhive').sort()).toEqual(['brought', 'recovered'])
  expect(blockNames(disk, '/data/promhive/recovered')).toEqual([recovered])
})

const shard = { shard: 0, shards: 1, generation: 1 }
const blockAt = (disk, directory, minTime, meta = {}) =>
  writeBlock(disk, directory, rowAt(minTime), { minTime, ...meta }).ulid
/** The start of each block in /data, and its shard. */
const blocksOf = (disk) =>
  blockNames(disk, '/data')
    .map((name) => readMeta(disk, `/data/${name}`))
    .map((meta) => `${meta.minTime} ${meta.shard}`)
    .sort()

/**
 * A data directory with foreign blocks at the times 1 and 2, a shard's block at 3, and a block from an earlier join at
 * 4.
 */
function dataDirectory(labels = []) {
  const disk = simulatedDisk(seededRng(1))
  for (const name of ['shards', 'brought/blocks']) makeDurableDirectory(disk, `/data/promhive/${name}`)
  const [linked] = [blockAt(disk, '/data', 1), blockAt(disk, '/data', 2), blockAt(disk, '/data', 3, { shard })]
  blockAt(disk, '/data/promhive/brought/blocks', 4)
  const write = async (directory) => {
    await nextTurn()
    linkBlock(disk, `/data/${linked}`, `${directory}/${linked}`)
    blockAt(disk, directory, 3, { shard })
  }
  const deps = {
    disk,
    random: simulatedRandom(1),
    dataDirectory: '/data',
    origin: async () => ({ labels, deletions: [] }),
  }
  return { disk, deps, sealAll: () => seal(deps, write) }
}
const sealedBlocks = ['1 null', '2 null', '3 null', '4 null']

it('has all samples once, as foreign blocks, after a power cut at any point after sealing', async () => {
  const { disk, sealAll } = dataDirectory()
  await sealAll()
  expect([isSealed(afterPowerCut(disk), '/data'), isSealed(afterPowerCut(disk), '/other')]).toEqual([true, false])
  const states = []
  disk.onOperation = (operation) => operation.startsWith('sync') && states.push(afterPowerCut(disk))
  const start = (one) => (startOver(one, '/data'), placeSealed(one, '/data', 2))
  start(disk)
  for (const state of [...states, afterPowerCut(disk)]) {
    start(state)
    expect(blocksOf(state)).toEqual(sealedBlocks)
  }
})

it('discards what an interrupted attempt has written', async () => {
  const { disk, deps, sealAll } = dataDirectory()
  const interrupted = async (directory) =>
    Promise.reject(new Error(`cannot write more than ${blockAt(disk, directory, 9)}`))
  await expect(seal(deps, interrupted)).rejects.toThrow('cannot write')
  await sealAll()
  expect(blockNames(disk, '/data/promhive/sealed/blocks')).toHaveLength(sealedBlocks.length)
})

// A file system may keep a rename and lose earlier changes. The old replicas would then be opened in the new hive.
it('has durably removed the old files before it ends the sealed state', async () => {
  const { disk, sealAll } = dataDirectory()
  await sealAll()
  const damaged = blockNames(disk, '/data').at(-1)
  disk.remove(`/data/${damaged}/index`)
  let before
  disk.onOperation = (operation, path) =>
    operation === 'rename' && path.endsWith('/sealed') && (before = afterPowerCut(disk))
  startOver(disk, '/data')
  expect([before.list('/data'), before.list('/data/promhive')]).toEqual([
    [`damaged-${damaged}`, 'promhive'],
    ['sealed'],
  ])
  expect(afterPowerCut(disk).list('/data/promhive')).toEqual(['brought'])
})

it('places sealed blocks once, also after a crash of the process', async () => {
  const { disk, sealAll } = dataDirectory()
  await sealAll()
  startOver(disk, '/data')
  const [placed, begun] = blockNames(disk, '/data/promhive/brought/blocks')
  linkBlock(disk, `/data/promhive/brought/blocks/${placed}`, `/data/${placed}`)
  linkBlock(disk, `/data/promhive/brought/blocks/${begun}`, `/data/${begun}.tmp`)
  placeSealed(disk, '/data', 2)
  expect(blocksOf(disk)).toEqual(sealedBlocks)
  // The hive has imported the blocks
  for (const name of blockNames(disk, '/data')) disk.remove(`/data/${name}`)
  placeSealed(disk, '/data', 2)
  placeSealed(disk, '/other', 2)
  expect([blocksOf(disk), disk.exists('/other')]).toEqual([[], false])
})

it.each([
  [
    ['site', 'a'],
    ['site', 'a'],
  ],
  [[], undefined],
])('brings its origin only if it has had a bucket: labels %j', async (labels, expected) => {
  const { disk, sealAll } = dataDirectory(labels)
  await sealAll()
  startOver(disk, '/data')
  placeSealed(disk, '/data', 2)
  expect(readOrigin(disk, '/data', silentLogger)?.labels).toEqual(expected)
})
