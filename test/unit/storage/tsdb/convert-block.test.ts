// A block that is rewritten as a dense one stays the same block for the storage, and is compared before it gets a name.
import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { makeBlockForeign } from '../../../../src/storage/tsdb/block/foreign.ts'
import { blockKey } from '../../../../src/storage/tsdb/block/key.ts'
import { byPrecedence, newCompaction, readMeta, writeMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../../src/storage/tsdb/block/reader.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { chunkEncoding } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { convertBlock } from '../../../../src/storage/tsdb/compact/convert.ts'
import { compactBlocks } from '../../../../src/storage/tsdb/compact/merge.ts'
import { writeReplacement } from '../../../../src/storage/tsdb/compact/replacement.ts'
import { writeBlock, xorChunks } from '../../../support/tsdb/blocks.ts'

const samples = Array.from({ length: 200 }, (_, i) => [i * 15_000, i / 10])
const rows = [{ labels: { __name__: 'm' }, samples }]
const chunksOf = (block) => block.chunksOf(block.allSeries()[0], -Infinity, Infinity)

function converted(over = {}) {
  const disk = simulatedDisk(seededRng(1))
  const open = ({ ulid }) => BlockReader.open(disk, new PageCache(0), `/data/${ulid}`)
  const plain = open(writeBlock(disk, '/data', rows, over))
  return { disk, open, plain, dense: open(finishSteps(convertBlock(disk, '/data', plain))) }
}

it('keeps sources, shard, key and unknown hints, under another name than a compaction gives', () => {
  const compaction = newCompaction(ulidFrom(1, 'source'), ['from-the-future'])
  const shard = { shard: 3, generation: 8, hive: 'h' }
  const { disk, plain, dense } = converted({ compaction, shard })
  expect(dense.meta).toMatchObject({ format: 'dense', shard, compaction: { level: 2, sources: compaction.sources } })
  expect(dense.meta.compaction.hints).toContain('from-the-future')
  expect(blockKey(dense.meta)).toBe(blockKey(plain.meta))
  expect(finishSteps(compactBlocks(disk, '/data', [plain])).ulid).not.toBe(dense.meta.ulid)
})

it('never takes the name of an existing block', () => {
  const { disk, plain, dense } = converted()
  expect(finishSteps(convertBlock(disk, '/data', plain)).ulid).not.toBe(dense.meta.ulid)
})

it('keeps its precedence over overlapping blocks', () => {
  const { plain, dense } = converted()
  const others = Array.from({ length: 50 }, (_, i) => ({ ...plain.meta, ulid: ulidFrom(1_700_000_000_000, `${i}`) }))
  const ranks = ({ meta }) => others.map((other) => byPrecedence(meta, other))
  expect(ranks(dense)).toEqual(ranks(plain))
})

it('gets a key of its own in a snapshot for another storage', () => {
  const { disk, dense } = converted()
  const renamed = readMeta(disk, `/data/${makeBlockForeign(disk, '/data', dense.meta.ulid)}`)
  expect([renamed.format, blockKey(renamed) === blockKey(dense.meta)]).toEqual(['dense', false])
})

it('writes no dense chunk into a plain block', () => {
  const { disk, open, dense } = converted()
  const copy = open(writeBlock(disk, '/data', [{ ...rows[0], chunks: chunksOf(dense) }], { minTime: 0 }))
  expect([dense, copy].flatMap(chunksOf).map(({ encoding }) => encoding)).toEqual([
    chunkEncoding.dense,
    chunkEncoding.xor,
  ])
})

it('has version 100 in its index, and does not pass for a plain block', () => {
  const { disk, open, dense } = converted()
  expect(disk.read(`${dense.path}/index`)[4]).toBe(100)
  writeMeta(disk, dense.path, { ...dense.meta, format: undefined })
  expect(() => open(dense.meta)).toThrow('does not match the format')
})

const series = (name, some = samples) => ({ labels: ['__name__', name], chunks: xorChunks(some) })

it.each([
  ['the sign of a zero', [series('a', samples.with(0, [0, -0]))]],
  ['a time', [series('a', samples.with(1, [15_001, 0.1]))]],
  ['a sample', [series('a', samples.slice(0, -1))]],
  ['a label', [series('b')]],
  ['a missing series', [series('a'), series('b')]],
  ['an extra series', []],
])('leaves no block that differs by %s', (_, original) => {
  const disk = simulatedDisk(seededRng(1))
  const ulid = ulidFrom(0, '')
  const reads = [[series('a')], original]
  const steps = writeReplacement(disk, '/data', {
    ulid,
    format: 'dense',
    segmentBytesMax: 1e6,
    series: () => reads.shift(),
    describe: () => ({ minTime: 0, maxTime: 1e7, compaction: newCompaction(ulid), shard: null }),
  })
  expect(() => finishSteps(steps)).toThrow('differs from its original')
  expect(disk.list('/data')).toEqual([])
})
