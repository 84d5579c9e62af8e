// The name, bounds and exemptions of the block for the window from 100 to before 200, beside blocks that cannot be
// read.
import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/base/errors.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { parseExemptions } from '../../../src/history/blocks/exemptions.ts'
import { isPatch } from '../../../src/history/blocks/patches.ts'
import { prepareUpload } from '../../../src/history/window.ts'
import { equals } from '../../../src/model/matcher.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { readMeta } from '../../../src/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/tsdb/block/ulid.ts'
import { afterPowerCut, watchOpenFiles } from '../../support/storage/disk-checks.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

const entryOf = (more) => ({
  markedForDeletionMs: null,
  block: { ulid: ulidFrom(1, ''), labels: [], minTime: 100, maxTime: 200, resolutionMs: 0, sources: [1], ...more },
})

async function prepare({
  listed = [],
  damaged = [],
  node = '',
  nowMs = 0,
  disk = simulatedDisk(seededRng(1)),
  ...window
} = {}) {
  const openFiles = watchOpenFiles(disk)
  const { ulid } = writeBlock(disk, '/window', [
    {
      labels: { a: '1' },
      samples: [
        [120, 1],
        [150, 1],
      ],
    },
  ])
  const { isCovered } = await prepareUpload(
    { startMs: 100, endMs: 200, directory: '/window', parts: [ulid], deletions: [], ...window },
    '/out',
    {
      disk,
      node,
      labels: [],
      clock: { nowMs: () => nowMs, sleep: async () => {} },
      catalog: { entries: listed.map(entryOf), damaged: damaged.map(entryOf) },
      open: () => Promise.reject(new PromhiveError('STORAGE_CORRUPT', 'damaged')),
    },
  )
  expect([disk.exists('/window'), openFiles()]).toEqual([false, []])
  const crashed = afterPowerCut(disk)
  return { disk, isCovered, ...crashed.list('/out').map((name) => readMeta(crashed, `/out/${name}`))[0] }
}

it.each([
  [{}, [100, 200, false, true]],
  [{ listed: [{ labels: ['other', 'server'] }, { minTime: 200, maxTime: 300 }] }, [100, 200, false, true]],
  [{ listed: [{}] }, [120, 151, true, false]],
  [{ listed: [{ resolutionMs: 5 }] }, [120, 151, true, false]],
  [{ damaged: [{ maxTime: 120 }] }, [120, 151, false, false]],
  [{ isLost: true, damaged: [{}], listed: [{ resolutionMs: 5 }] }, [100, 200, false, true]],
  [{ isLost: true, listed: [{}] }, [120, 151, true, false]],
])('with %j, the bounds, and whether it is a patch and covers the bucket, are %j', async (given, expected) => {
  const { minTime, maxTime, ulid, isCovered } = await prepare(given)
  expect([minTime, maxTime, isPatch(ulid), isCovered]).toEqual(expected)
})

it('an empty window has no block', async () => expect(await prepare({ parts: [] })).not.toHaveProperty('ulid'))

it('equal samples have the same source, unless their block was lost, and each node has its own name', async () => {
  const { ulid, disk } = await prepare()
  const compare = (given) => prepare(given).then((meta) => [meta.ulid === ulid, meta.compaction.sources[0] === ulid])
  expect(await compare({ disk, nowMs: 1 })).toEqual([true, true])
  for (const given of [{ node: 'a' }, { source: ulid }]) expect(await compare(given)).toEqual([false, true])
  expect(await compare({ isLost: true })).toEqual([false, false])
})

it.each([
  ['1', 130, [], true],
  ['2', 120, [], false],
  ['1', 300, [], false],
  ['1', 120, [{}], true],
  ['1', 130, [{}], false],
  ['2', 130, [{ exemptions: [{ id: 'd', startMs: 199, endMs: 300 }] }], true],
  [
    '2',
    130,
    [
      {
        exemptions: [
          { id: 'd', startMs: 200, endMs: 300 },
          { id: 'other', startMs: 0, endMs: 300 },
        ],
      },
    ],
    false,
  ],
])('after a deletion of series %s at %i, a block beside %j is exempt: %s', async (value, timeMs, damaged, isExempt) => {
  const { compaction } = await prepare({
    damaged,
    deletions: [{ id: 'd', matchers: [equals('a', value)], startMs: timeMs, endMs: timeMs }],
  })
  expect(parseExemptions(compaction.hints).map(({ id }) => id)).toEqual(isExempt ? ['d'] : [])
})
