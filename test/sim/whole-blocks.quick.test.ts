// Every window as one block beside those of the shards, for programs that take blocks of one time for damage.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { newCompaction, readMeta, type BlockMeta } from '../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../src/storage/tsdb/block/reader.ts'
import { planWholeBlocks, wholeBlockNames } from '../../src/storage/tsdb/compact/whole-blocks.ts'
import { openSeries, StorageModel } from '../support/storage/model.ts'
import { smallWorld, StorageWorld, type WorldOptions } from '../support/storage/world.ts'

const startMs = 1_699_999_920_000
const rangeMs = 240_000

async function run(options: Partial<WorldOptions>, windows: number): Promise<{ world: StorageWorld; written: number }> {
  const blocks = { ...smallWorld.blocks, maxBlockMs: rangeMs, retentionMs: 8 * rangeMs }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, {
    ...smallWorld,
    shards: 8,
    chunkRangeMs: rangeMs,
    blocks,
    wholeBlocksDirectory: '/whole',
    ...options,
  })
  const storage = (await world.open())!
  const model = new StorageModel()
  const handles = openSeries(
    storage,
    Array.from({ length: 30 }, (_, i) => `s${i}`),
  )
  let written = 0
  for (const endMs = startMs + windows * rangeMs; world.clock.nowMs() < endMs; await world.clock.advance(15_000)) {
    expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
    written++
    if (written % 4 === 0) await world.run(storage.maintain())
  }
  await world.clock.advance(1_000)
  await world.run(storage.maintain())
  await world.clock.advance(1_000)
  await world.run(storage.close())
  expect(world.errors).toEqual([])
  return { world, written }
}

function metasOf(world: StorageWorld): BlockMeta[] {
  return [...wholeBlockNames(world.disk, '/whole')]
    .map((ulid) => readMeta(world.disk, `/whole/${ulid}`))
    .sort((a, b) => a.minTime - b.minTime)
}

describe('whole blocks', () => {
  it.each([1, 3])('there is one a window, with every series, from %i workers', async (workers) => {
    const { world } = await run({ workers }, 7)
    const metas = metasOf(world)
    expect(metas.length).toBeGreaterThanOrEqual(5)
    for (const [i, meta] of metas.entries()) {
      expect(meta.maxTime - meta.minTime).toBe(rangeMs)
      if (i > 0) expect(meta.minTime).toBe(metas[i - 1]!.maxTime)
      expect(meta.compaction).toMatchObject({ level: 1, sources: [meta.ulid], parents: [] })
      if (i > 0) expect(meta.stats).toMatchObject({ numSeries: 30, numSamples: 30 * 16 })
      const block = BlockReader.open(world.disk, new PageCache(1 << 20), `/whole/${meta.ulid}`)
      expect(block.labelValues('__name__')).toHaveLength(30)
      block.close()
    }
  })

  it('go when nothing of their time is stored any more, and nothing else in their directory does', async () => {
    const world = new StorageWorld(simulatedDisk(seededRng(1)), startMs, smallWorld)
    const { disk } = world
    disk.makeDirectory('/whole/01HF0000000000000000000000')
    disk.makeDirectory('/whole/thanos')
    const block = (from: number, to: number, shard: BlockMeta['shard'] = { shard: 1, generation: 1 }) =>
      ({
        ulid: `${from}`,
        minTime: from * rangeMs,
        maxTime: to * rangeMs,
        shard,
        compaction: newCompaction(`${from}`),
      }) as BlockMeta
    const plan = (blocks: BlockMeta[], present: readonly string[], head = 10, owner = '') =>
      planWholeBlocks(blocks, {
        rangeMs,
        headFromMs: head * rangeMs,
        present: new Set([...wholeBlockNames(disk, '/whole'), ...present]),
        owner,
      })
    const { missing } = plan([block(0, 1), block(1, 2), block(1, 2)], [])
    expect(missing.map(({ startMs: from, parts }) => [from / rangeMs, parts])).toEqual([
      [0, ['0']],
      [1, ['1', '1']],
    ])
    const names = missing.map(({ ulid }) => ulid)
    expect(plan([block(0, 1), block(1, 2)], names)).toEqual({ missing: [], obsolete: [] })
    expect(plan([block(1, 2)], names).obsolete).toEqual([names[0]])
    expect(plan([], names)).toEqual({ missing: [], obsolete: [] })
    // what a shard has still in its head is to come, and a Prometheus has shown its own blocks
    expect(plan([block(0, 1), block(1, 2)], [], 1).missing).toHaveLength(1)
    expect(
      plan([block(0, 1, null), block(0, 1), block(1, 2)], []).missing.map(({ startMs: from }) => from / rangeMs),
    ).toEqual([1])
    // servers with other labels ship blocks of other names; what an older version has named stays
    const ofA = plan([block(0, 1), block(1, 2)], names.slice(0, 1), 10, '{cluster="a"}').missing.map(({ ulid }) => ulid)
    const ofB = plan([block(1, 2)], [], 10, '{cluster="b"}').missing.map(({ ulid }) => ulid)
    expect(new Set([names[1], ...ofA, ...ofB]).size).toBe(3)
    expect(plan([block(1, 2)], names, 10, '{cluster="a"}').obsolete).toEqual([names[0]])
    // a longer block gives each of its windows
    expect(plan([block(0, 3)], []).missing).toHaveLength(3)
  })
})
