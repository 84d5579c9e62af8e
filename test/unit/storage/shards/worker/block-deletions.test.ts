import { describe, expect, it } from 'vitest'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { makeDurableDirectory } from '../../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { corrupt } from '../../../../../src/storage/tsdb/block/corrupt.ts'
import { openBlocks } from '../../../../../src/storage/tsdb/block/directory.ts'
import { newCompaction } from '../../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../../src/storage/tsdb/block/pages.ts'
import { ulidFrom } from '../../../../../src/storage/tsdb/block/ulid.ts'
import { afterCrashes } from '../../../../support/storage/disk-checks.ts'
import { deletionOf, startParts } from '../../../../support/storage/worker-parts.ts'
import { readAll, writeBlock } from '../../../../support/tsdb/blocks.ts'

const open = (disk) => openBlocks(disk, new PageCache(0), '/data').blocks
const timesIn = (block) =>
  Object.values(readAll(block.select({ matchers: [], startMs: 0, endMs: 100 }))).flatMap((samples) =>
    samples.map(([ms]) => ms),
  )
const at = (timeMs, more) => [deletionOf('a', timeMs, timeMs, more)]

/** A worker with blocks that each have the samples 1, 2 and 3 of the series `a`. */
function started({ kinds = [{}], isInHive = false, deletedUntil = 0 } = {}) {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/data')
  kinds.forEach(({ isForeign, hints }, i) => {
    const ulid = ulidFrom(i, 'block')
    const rows = [{ labels: { __name__: 'a' }, samples: [1, 2, 3].map((timeMs) => [timeMs, 0]) }]
    writeBlock(disk, '/data', rows, {
      ulid,
      compaction: newCompaction(ulid, hints),
      shard: isForeign ? null : { shard: 0, generation: 1 },
    })
  })
  const blocks = open(disk)
  const ofShard = (isOwn) => () => blocks.filter(({ meta }) => (meta.shard !== null) === isOwn)
  const seen = { hidden: [], inForeign: [], passedOn: [], discarded: [] }
  const cuts = { pendingFromMs: Infinity }
  const deletionDependencies = {
    isInHive,
    blocks: { of: ofShard(true), foreign: ofShard(false), hide: (some) => seen.hidden.push(...some) },
    damage: { deleteInForeign: (some) => seen.inForeign.push(...some), discard: (block) => seen.discarded.push(block) },
    passOn: (some) => seen.passedOn.push(...some),
    hasCutsAhead: (_, closedMs) => closedMs >= cuts.pendingFromMs,
  }
  const parts = startParts(disk, { deletionDependencies })
  if (deletedUntil > 0) parts.manifests.change(0, { deletedUntil })
  return { ...parts, blocks, seen, cuts, durable: () => startParts(afterCrashes(disk)[0]).manifests.of(0) }
}

it('a deletion survives a crash: its tombstones, its entry in the ledger, and the progress', () => {
  const { deletions, disk, durable } = started({ kinds: [{}, { isForeign: true }] })
  deletions.apply(0, 7, [...at(1), ...at(3), ...at(0), ...at(4)], 0)
  for (const crashed of afterCrashes(disk)) expect(open(crashed).map(timesIn)).toEqual([[2], [2]])
  expect([durable().deletedUntil, durable().ledger.map(({ offset }) => offset)]).toEqual([8, [7, 7, 7, 7]])
  expect([deletions.areWritten, deletions.retry(0)]).toEqual([true, true])
})

it.each([
  // The blocks have all deletions before offset 10
  { name: 'an old block, and a deletion that is done', kind: {}, cutAt: null, offset: 9, isDeleted: false },
  { name: 'an old block, and a new deletion', kind: {}, cutAt: null, offset: 10, isDeleted: true },
  { name: 'a block that was cut before the record', kind: {}, cutAt: 4, offset: 5, isDeleted: true },
  { name: 'a block that was cut after the record', kind: {}, cutAt: 12, offset: 12, isDeleted: false },
  {
    name: 'a block that an earlier replay cut before the record',
    kind: { hints: ['other', 'replayed-until-14'] },
    cutAt: null,
    offset: 15,
    isDeleted: true,
    deletedUntil: 20,
  },
  {
    name: 'a block that an earlier replay cut after the record',
    kind: { hints: ['replayed-until-15'] },
    cutAt: null,
    offset: 15,
    isDeleted: false,
    deletedUntil: 20,
  },
  {
    name: 'a foreign block with the hint of another log',
    kind: { hints: ['replayed-until-4'], isForeign: true },
    cutAt: null,
    offset: 5,
    isDeleted: false,
  },
])('$name', ({ kind, cutAt, offset, isDeleted, deletedUntil = 10 }) => {
  const { deletions, blocks, manifests } = started({ kinds: [kind], deletedUntil })
  if (cutAt !== null) deletions.wasCut(blocks[0], cutAt)
  deletions.apply(0, offset, at(2), 0)
  expect(timesIn(blocks[0])).toEqual(isDeleted ? [1, 3] : [1, 2, 3])
  const isNew = offset >= deletedUntil
  expect([manifests.of(0).deletedUntil, manifests.of(0).ledger.length]).toEqual(
    isNew ? [offset + 1, 1] : [deletedUntil, 0],
  )
})

it('a new deletion reaches a block whose hint has an offset that the log has lost', () => {
  const { deletions, blocks } = started({ kinds: [{ hints: ['replayed-until-15'] }], deletedUntil: 20 })
  deletions.regress(0, 3)
  deletions.apply(0, 4, at(2), 0)
  expect(timesIn(blocks[0])).toEqual([1, 3])
})

it('a block gets a hint only if the replay has yet to reach deletions that count as done', () => {
  const { deletions } = started({ kinds: [], deletedUntil: 10 })
  expect([8, 9].map((applied) => deletions.hintsFor(0, applied))).toEqual([['replayed-until-8'], []])
})

it.each([
  {
    name: 'changed at once on a lone server',
    isInHive: false,
    times: [
      [1, 3],
      [1, 3],
    ],
    counts: { hidden: 1, inForeign: 0, passedOn: 0 },
  },
  {
    name: 'left to the ledger in a hive',
    isInHive: true,
    times: [
      [1, 3],
      [1, 2, 3],
    ],
    counts: { hidden: 0, inForeign: 1, passedOn: 1 },
  },
])('foreign blocks are $name', ({ isInHive, times, counts }) => {
  const { deletions, blocks, seen } = started({ kinds: [{}, { isForeign: true }], isInHive })
  deletions.apply(0, 1, at(2), 0)
  expect(blocks.map(timesIn)).toEqual(times)
  for (const [effect, count] of Object.entries(counts)) expect(seen[effect], effect).toHaveLength(count)
})

it('a deletion does not cover foreign blocks that arrive later, whatever the clock of its writer says', async () => {
  const { deletions, manifests, clock } = started({ kinds: [] })
  await clock.advance(100)
  deletions.apply(
    0,
    1,
    [50, 5_000, undefined].flatMap((arrivedBeforeMs) => at(2, { arrivedBeforeMs })),
    0,
  )
  expect(manifests.of(0).ledger.map(({ arrivedBeforeMs }) => arrivedBeforeMs)).toEqual([50, 101, 101])
})

it('a deletion counts as done when the windows that were closed before it are cut', () => {
  const { deletions, cuts, durable } = started({ kinds: [] })
  cuts.pendingFromMs = 0
  for (const offset of [1, 2, 3]) deletions.apply(0, offset, at(offset), offset * 100)
  const progress = (pendingFromMs) => (
    Object.assign(cuts, { pendingFromMs }),
    [deletions.retry(0), durable().deletedUntil]
  )
  expect([100, 200, 300, 400].map(progress)).toEqual([[false, 0], [false, 2], [false, 3], [true, 4]]) // prettier-ignore
})

it('a retry does not repeat written deletions in a block that was compacted meanwhile', () => {
  const { deletions, cuts, blocks } = started({ kinds: [{}, {}] })
  const compacted = blocks.pop()
  cuts.pendingFromMs = 0
  deletions.apply(0, 1, at(2), 0)
  blocks.push(compacted)
  deletions.retry(0)
  expect(blocks.map(timesIn)).toEqual([
    [1, 3],
    [1, 2, 3],
  ])
})

describe('on a failing disk', () => {
  it.each([
    ['tombstones', false],
    ['manifest', true],
  ])('samples are hidden at once, and the %s file is written by a retry', (file, areWritten) => {
    const { deletions, blocks, disk, logged, durable } = started({ kinds: [{}, {}] })
    disk.failing = (_, path) => (path.includes(file) && !path.includes(blocks[1].meta.ulid) ? 'I/O error' : null)
    deletions.apply(0, 1, at(1), 0)
    deletions.apply(0, 2, at(2), 0)
    expect([blocks.map(timesIn), logged.length]).toEqual([[[3], [3]], 2])
    expect([deletions.retry(0), deletions.areWritten, durable().deletedUntil]).toEqual([false, areWritten, 0])
    disk.failing = null
    expect([deletions.retry(0), deletions.areWritten, durable().deletedUntil]).toEqual([true, true, 3])
    expect(open(afterCrashes(disk)[0]).map(timesIn)).toEqual([[3], [3]])
  })

  it.each([
    [0, 2],
    [4, 2],
    [2, 0],
  ])('only blocks of its time hold up a deletion at %i', (timeMs, deletedUntil) => {
    const { deletions, blocks, disk, manifests } = started()
    disk.failing = (_, path) => (path.includes('tombstones') ? 'I/O error' : null)
    expect(() => blocks[0].delete([], 1, 1)).toThrow()
    deletions.apply(0, 1, at(timeMs), 0)
    expect(manifests.of(0).deletedUntil).toBe(deletedUntil)
  })

  it.each(['forget', 'regress'])('%s ends the retries', (method) => {
    const { deletions, disk } = started()
    disk.failing = (_, path) => (path.includes('tombstones') ? 'I/O error' : null)
    deletions.apply(0, 5, at(1), 0)
    deletions[method](0, 4)
    expect([deletions.areWritten, deletions.retry(0)]).toEqual([true, true])
  })

  it('a damaged block is set aside, and does not hold up the deletion', () => {
    const { deletions, blocks, seen, durable } = started({ kinds: [{}, {}] })
    blocks[0].delete = () => {
      throw corrupt(`${blocks[0].path}/index`, 0, 'checksum does not match')
    }
    deletions.apply(0, 1, at(2), 0)
    expect([seen.discarded.map(({ path }) => path), timesIn(blocks[1]), durable().deletedUntil]).toEqual([
      [blocks[0].path],
      [1, 3],
      2,
    ])
  })
})

describe('when the log loses records', () => {
  it('new records with their offsets are newer than all blocks', () => {
    const { deletions, blocks, durable } = started({ kinds: [{}, {}, {}, { hints: ['replayed-until-3'] }] })
    deletions.wasCut(blocks[0], 9)
    deletions.wasCut(blocks[1], 3)
    for (const offset of [5, 6]) deletions.apply(0, offset, at(50), 0)
    deletions.regress(0, 5)
    expect([durable().deletedUntil, durable().ledger.map(({ offset }) => offset)]).toEqual([6, [5, Infinity]])
    // A replay of the remaining records reaches only the blocks that were cut before them
    deletions.apply(0, 5, at(1), 0)
    deletions.apply(0, 6, at(2), 0)
    expect(blocks.map(timesIn)).toEqual([[1, 3], [3], [1, 3], [3]]) // prettier-ignore
  })

  it('deletions that the blocks lack do not come to count as done', () => {
    const { deletions, manifests } = started({ kinds: [], deletedUntil: 5 })
    deletions.regress(0, 5)
    expect(manifests.of(0).deletedUntil).toBe(5)
  })

  it('only the entries of these records lose their offsets', () => {
    const { deletions, durable, disk } = started({ kinds: [] })
    for (const offset of [1, 2, 3, 4]) deletions.apply(0, offset, at(offset), 0)
    const { operations } = disk
    deletions.lose(0, 4, 9)
    expect(disk.operations, 'the manifest is not written without a change').toBe(operations)
    deletions.lose(0, 1, 4)
    expect(durable().ledger.map(({ offset }) => offset)).toEqual([1, Infinity, Infinity, 4])
  })
})
