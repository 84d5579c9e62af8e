import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { EndedHeads } from '../../../../src/storage/retention/ended-heads.ts'
import { DenseConversion } from '../../../../src/storage/retention/dense-conversion.ts'
import { Maintenance } from '../../../../src/storage/retention/maintenance.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

const minute = 60_000
const directory = '/data/promhive/ended'

// Each shard as [oldest window in the head, newest sample] in minutes, at one call and at the next.
// Windows have 120 minutes, and the clock is at 1000.
const live = [840, 1000]
const empty = [Infinity, -Infinity]
it.each([
  ['all shards live', [live, [840, 999]], [live, [840, 999]], '', 840],
  ['a shard that never had a series', [live, empty], [live, empty], '', 840],
  ['one has ended', [live, [360, 400]], [live, [360, 400]], '1', 840],
  ['one has ended a short while ago', [live, [840, 930]], [live, [840, 930]], '', 840],
  ['one still receives old samples', [live, [360, 399]], [live, [360, 400]], '', 360],
  ['one is back', [live, [360, 400]], [live, [360, 1000]], '', 360],
  ['the others have nothing in the head', [[Infinity, 1000], [840, 900]], [[Infinity, 1000], [840, 900]], '1', 930], // prettier-ignore
  ['nothing arrives any more', [[360, 400], [360, 410]], [[360, 400], [360, 410]], '', 360], // prettier-ignore
  ['one has a sample of the future', [[840, 9000], [840, 990]], [[840, 9000], [840, 990]], '', 840], // prettier-ignore
])('%s', async (_, before, now, written, headFromMs) => {
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory(directory)
  // the block of a shard that has samples again
  writeBlock(disk, directory, [{ labels: { __name__: 'old' }, samples: [[1, 1]] }], { ulid: ulidFrom(1, 'old') })
  disk.makeDirectory(`${directory}/${ulidFrom(1, 'unfinished')}.tmp`)
  const asked = []
  const requestAll = async (_operation, { shards }) => {
    asked.push(...shards)
    return shards.map((shard) => {
      const ulid = ulidFrom(2, `${shard}`)
      if (!disk.exists(`${directory}/${ulid}`))
        writeBlock(disk, directory, [{ labels: { __name__: 'a' }, samples: [[1, 1]] }], { ulid })
      return [ulid]
    })
  }
  const heads = new EndedHeads({
    options: { dataDirectory: '/data', chunkRangeMs: 120 * minute },
    disk,
    clock: { nowMs: () => 1000 * minute },
    workers: { requestAll },
  })
  const states = (rows) =>
    rows.map(([fromMs, newestMs], shard) => ({ shard, fromMs: fromMs * minute, newestMs: newestMs * minute }))
  await heads.write(states(before))
  expect(asked).toEqual([])
  const found = await heads.write(states(now))
  expect([asked.join(), found.headFromMs / minute]).toEqual([written, headFromMs])
  expect(found.blocks.map(({ ulid }) => ulid)).toEqual(disk.list(directory).map((ulid) => `promhive/ended/${ulid}`))
  expect(found.blocks).toHaveLength(asked.length)
})

it('a copy has the samples that a shard has cut after its blocks were listed', async () => {
  const disk = simulatedDisk(seededRng(1))
  for (const path of [directory, '/waiting']) disk.makeDirectory(path)
  const heads = [live, [360, 400]].map(([fromMs, newestMs], shard) => ({
    shard,
    fromMs: fromMs * minute,
    newestMs: newestMs * minute,
  }))
  const block = (ulid) => ({
    meta: { ulid, minTime: 360 * minute, maxTime: 480 * minute, shard: { shard: 0 }, compaction: { hints: [] } },
    sizeBytes: 1,
  })
  let blocks = [block('others')]
  const plans = []
  const workers = {
    losses: { all: [] },
    requestAll: async ({ name }) => {
      if (name === 'maintain') return [{ heads, blocks, headBytes: 0, series: 9, staleSeries: 0, cutIsNear: false }]
      // the head is empty meanwhile
      blocks = [block('others'), block('cut')]
      return [[]]
    },
    request: async (_worker, _operation, { plan }) => void plans.push(...plan.missing.map(({ parts }) => parts.join())),
  }
  const options = { dataDirectory: '/data', chunkRangeMs: 120 * minute, wholeBlocksDirectory: '/waiting' }
  const clock = { nowMs: () => 1000 * minute, monotonicMs: () => 0 }
  const conversion = new DenseConversion({ options })
  const maintenance = new Maintenance({
    rules: { run: async () => {} },
    options,
    disk,
    clock,
    workers,
    conversion,
    logFiles: { size: () => ({ bytes: 0 }) },
  })
  const settings = {
    blocks: { retentionMs: 0, retentionBytes: 0, retentionPercentage: 0 },
    staleSeriesCompactionThreshold: 0,
  }
  await maintenance.run(settings)
  await maintenance.run(settings)
  expect(plans).toEqual(['others,cut'])
})
