import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { deleteBlock, linkBlock, openBlocks } from '../../../../src/storage/tsdb/block/directory.ts'
import { newCompaction } from '../../../../src/storage/tsdb/block/meta.ts'
import { PageCache } from '../../../../src/storage/tsdb/block/pages.ts'
import { ulidFrom } from '../../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../../src/storage/tsdb/block/writer.ts'
import { afterCrashes, crashesDuring } from '../../../support/storage/disk-checks.ts'
import { readAll, xorChunks } from '../../../support/tsdb/blocks.ts'

const ulid = ulidFrom(1, 'block')
const whole = [{ '{a="b"}': [[1, 5]] }]

/** A disk, and the steps that finish a block on it. */
function writing() {
  const disk = simulatedDisk(seededRng(1))
  makeDurableDirectory(disk, '/data')
  const writer = new BlockWriter(disk, '/data', ulid)
  writer.add(['a', 'b'], xorChunks([[1, 5]]))
  return {
    disk,
    steps: writer.finishing(() => ({ minTime: 1, maxTime: 2, compaction: newCompaction(ulid), shard: null })),
  }
}

function samplesOn(disk, directory = '/data') {
  const { blocks, broken } = openBlocks(disk, new PageCache(0), directory)
  expect(broken).toEqual([])
  return blocks.map((block) => readAll(block.select({ matchers: [], startMs: 0, endMs: 2 })))
}

async function finishWithPauses(steps) {
  for (let step = steps.next(); !step.done;) step = steps.next(await step.value?.().then(() => true))
}

it.each([
  ['at once', finishSteps],
  ['with pauses', finishWithPauses],
])('a block that is finished %s is whole or absent after a crash, and whole in the end', async (_, finish) => {
  const { disk, steps } = writing()
  for (const crashed of await crashesDuring(disk, () => finish(steps)))
    expect([[], whole]).toContainEqual(samplesOn(crashed))
  for (const crashed of afterCrashes(disk)) expect(samplesOn(crashed)).toEqual(whole)
})

it('a deleted block does not return after a crash, but its links stay', () => {
  const { disk, steps } = writing()
  finishSteps(steps)
  makeDurableDirectory(disk, `/copy/${ulid}`)
  linkBlock(disk, `/data/${ulid}`, `/copy/${ulid}`)
  deleteBlock(disk, '/data', ulid)
  for (const crashed of afterCrashes(disk))
    expect([samplesOn(crashed), samplesOn(crashed, '/copy')]).toEqual([[], whole])
})
