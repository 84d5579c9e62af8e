// The name, bounds and exemptions of the block for the window from 100 to before 200, beside blocks that cannot be
// read.
import { expect, it } from 'vitest'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { parseExemptions } from '../../../../src/storage/bucket/blocks/exemptions.ts'
import { isPatch } from '../../../../src/storage/bucket/blocks/patches.ts'
import { prepareUpload } from '../../../../src/storage/bucket/window.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { readMeta } from '../../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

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
  {
    name: 'covers an empty window',
    given: {},
    expected: { minTime: 100, maxTime: 200, isPatch: false, isCovered: true },
  },
  {
    name: 'ignores other servers and times',
    given: { listed: [{ labels: ['other', 'server'] }, { minTime: 200, maxTime: 300 }] },
    expected: { minTime: 100, maxTime: 200, isPatch: false, isCovered: true },
  },
  {
    name: 'is a patch beside a listed block',
    given: { listed: [{}] },
    expected: { minTime: 120, maxTime: 151, isPatch: true, isCovered: false },
  },
  {
    name: 'is a patch beside a downsampled block',
    given: { listed: [{ resolutionMs: 5 }] },
    expected: { minTime: 120, maxTime: 151, isPatch: true, isCovered: false },
  },
  {
    name: 'shrinks to its samples beside a damaged block',
    given: { damaged: [{ maxTime: 120 }] },
    expected: { minTime: 120, maxTime: 151, isPatch: false, isCovered: false },
  },
  {
    name: 'covers a lost window',
    given: { isLost: true, damaged: [{}], listed: [{ resolutionMs: 5 }] },
    expected: { minTime: 100, maxTime: 200, isPatch: false, isCovered: true },
  },
  {
    name: 'is a patch if a lost window has a raw block',
    given: { isLost: true, listed: [{}] },
    expected: { minTime: 120, maxTime: 151, isPatch: true, isCovered: false },
  },
])('the block $name', async ({ given, expected }) => {
  const { minTime, maxTime, ulid, isCovered } = await prepare(given)
  expect({ minTime, maxTime, isPatch: isPatch(ulid), isCovered }).toEqual(expected)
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
  { name: 'exempt from a deletion within its series', value: '1', timeMs: 130, damaged: [], isExempt: true },
  { name: 'not exempt for another series', value: '2', timeMs: 120, damaged: [], isExempt: false },
  { name: 'not exempt for another time', value: '1', timeMs: 300, damaged: [], isExempt: false },
  {
    name: 'exempt beside damage if it has a sample of that time',
    value: '1',
    timeMs: 120,
    damaged: [{}],
    isExempt: true,
  },
  { name: 'not exempt beside damage without such a sample', value: '1', timeMs: 130, damaged: [{}], isExempt: false },
  {
    name: 'exempt if the damaged block was',
    value: '2',
    timeMs: 130,
    damaged: [{ exemptions: [{ id: 'd', startMs: 199, endMs: 300 }] }],
    isExempt: true,
  },
  {
    name: 'not exempt by other times or deletions of the damaged block',
    value: '2',
    timeMs: 130,
    damaged: [
      {
        exemptions: [
          { id: 'd', startMs: 200, endMs: 300 },
          { id: 'other', startMs: 0, endMs: 300 },
        ],
      },
    ],
    isExempt: false,
  },
])('a block is $name', async ({ value, timeMs, damaged, isExempt }) => {
  const { compaction } = await prepare({
    damaged,
    deletions: [{ id: 'd', matchers: [equals('a', value)], startMs: timeMs, endMs: timeMs }],
  })
  expect(parseExemptions(compaction.hints).map(({ id }) => id)).toEqual(isExempt ? ['d'] : [])
})
