// The runbook's repair of a damaged block in a hive: the node copies its replica again
// (docs/runbook.md#a-block-is-damaged).
import { expect, it } from 'vitest'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { isBlockOf } from '../../src/storage/shards/shared/shard-files.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { Workload } from '../../src/simulation/workload.ts'
import { blockNames } from '../../src/storage/tsdb/block/directory.ts'

it.each(['meta.json', 'index'])('a replica that is copied again replaces a block with a damaged %s', async (file) => {
  const rng = seededRng(1)
  const world = new HiveWorld(rng.fork(), { shards: 1, chunkRangeMs: 40_000 })
  calm(world)
  const workload = new Workload(world, rng.fork(), [])
  for (const name of ['a', 'b']) {
    world.startNode(name)
    await world.clock.advance(2_000)
  }
  await world.clock.advance(80_000)
  const question = {
    matchers: [{ name: '__name__', kind: '=', value: 'written' }],
    startMs: 0,
    endMs: world.clock.nowMs() - 10_000,
  }
  const timesOn = async (name) => {
    const found = await world.run(
      world.node(name).storage.workers.requestAbout([0], operations.samples, { ...question, samplesMax: 1e6 }),
    )
    return found.flat().map(({ labels, times }) => [labels, [...times]])
  }
  const before = await timesOn('b')
  expect(before.length).toBeGreaterThan(0)

  const disk = world.disk('b')
  const damage = () => {
    const [block] = blockNames(disk, '/data')
      .filter((name) => isBlockOf(disk, `/data/${name}`, 0))
      .sort()
    disk.write(`/data/${block}/${file}`, new Uint8Array(disk.stat(`/data/${block}/${file}`).sizeBytes))
    disk.remove('/data/promhive/shards')
  }
  await world.run(world.restartNode('b', damage))
  await world.clock.advance(20_000)
  expect(world.node('a').membership.table.rows[0].ready).toHaveLength(2)
  expect(await timesOn('b')).toEqual(before)
  expect(workload.violations).toEqual([])
  world.end()
})
