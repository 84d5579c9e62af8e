// Everyday events that interrupt an upload are not logged as faults.
import { expect, it } from 'vitest'
import { BlockCompaction } from '../../../../src/storage/shards/worker/block-compaction.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { holding } from '../../../../src/storage/bucket/identity/standing.ts'
import { startUploadLoop } from '../../../../src/storage/bucket/service/upload-loop.ts'
import { wholeUlid } from '../../../../src/storage/tsdb/compact/whole-blocks.ts'
import { writeBlock } from '../../../support/tsdb/blocks.ts'

function recording() {
  const faults: string[] = []
  const note = (_, message: string): void => void faults.push(message)
  return { faults, logger: { ...silentLogger, warn: note, error: note } }
}

it.each([
  ['a block that was compacted after the copy was planned', '', 0],
  ['a block without its index', '/index', 1],
])('errors for %s', (_, removed, count) => {
  const { faults, logger } = recording()
  const disk = simulatedDisk(seededRng(1))
  for (const directory of ['/data', '/copies']) disk.makeDirectory(directory)
  const { ulid } = writeBlock(disk, '/data', [{ labels: { __name__: 'x' }, samples: [[1, 1]] }])
  disk.remove(`/data/${ulid}${removed}`)
  const jobs = { start: (_, steps) => finishSteps(steps) }
  const compaction = new BlockCompaction({
    disk,
    jobs,
    damage: { note: () => {} },
    log: logger,
    setup: { dataDirectory: '/data', blockSegmentBytesMax: 1e6 },
  })
  compaction.startWholeBlocks('/copies', {
    missing: [{ ulid: wholeUlid(0, 10, ''), startMs: 0, endMs: 10, parts: [ulid] }],
    obsolete: [],
  })
  expect(faults).toHaveLength(count)
})

it.each([
  { name: 'an upload that a stop ends is no warning', failing: 'upload', isStopping: true, count: 0 },
  { name: 'a failed upload is a warning', failing: 'upload', isStopping: false, count: 1 },
  { name: 'a compaction that a stop ends is no warning', failing: 'compact', isStopping: true, count: 0 },
  { name: 'a failed compaction is a warning', failing: 'compact', isStopping: false, count: 1 },
])('$name', async ({ failing, isStopping, count }) => {
  const { faults, logger } = recording()
  const clock = simulatedClock()
  const call = async (name: string) => {
    if (name !== failing) return false
    if (isStopping) loop.stop()
    throw new Error('the thread has ended')
  }
  const loop = startUploadLoop({
    repair: { run() {}, stop() {} },
    client: { call, status: { standing: holding([]) } },
    shipping: { run: call },
    deleting: { repeatMissed: call, noteBucket: async () => {} },
    hive: null,
    clock,
    logger,
  })
  await clock.advance(5_000)
  loop.stop()
  expect(faults).toHaveLength(count)
})
