// Windows that cannot be collected, as with a damaged block, must not hold up the others: retention waits for their
// upload.
import { expect, it } from 'vitest'
import { Shipping } from '../../../../src/storage/bucket/service/shipping.ts'
import { HistoryState } from '../../../../src/storage/bucket/service/state.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'

const rangeMs = 7_200_000
const numbers = (from, to) => Array.from({ length: to - from }, (_, i) => from + i)

/** A storage of 30 windows. `run` returns all windows that were shipped so far. */
function uploads(uploadedWindows, failure = new Error('damaged')) {
  const clock = simulatedClock(31 * rangeMs)
  const disk = simulatedDisk(seededRng(1))
  const endMs = 30 * rangeMs
  disk.makeDirectory('/history')
  const status = {
    listedMs: 0,
    trouble: null,
    deletions: [],
    ownBlocks: [],
    uploadedUntilMs: uploadedWindows * rangeMs,
  }
  const local = [{ ulid: 'block', minTime: 0, maxTime: endMs, compaction: {} }]
  const shipped = []
  let failing = []
  const shipping = new Shipping({
    clock,
    rangeMs,
    state: new HistoryState({ disk, logger: silentLogger, directory: '/history', hive: '', target: () => 'bucket' }),
    storage: {
      dueUntilMs: () => endMs,
      survey: async () => ({ local, uncut: [], heads: { startMs: endMs, endMs }, leavingUntilMs: -Infinity }),
      collect: async ({ startMs }) => (failing.includes(startMs / rangeMs) ? Promise.reject(failure) : []),
    },
    status: () => status,
    list: async () => {},
    async ship(window) {
      shipped.push(window.startMs / rangeMs)
      status.uploadedUntilMs = Math.max(status.uploadedUntilMs, window.endMs)
      return { isCovered: true, source: null }
    },
  })
  return async function run(minutes, windows) {
    failing = windows
    for (let i = 0; i < 2 * minutes; i++) {
      await shipping.run().catch(({ message }) => expect(message).toBe('damaged'))
      await clock.advance(30_000)
    }
    return shipped
  }
}

it('a new window holds up later ones for an hour, and follows when it is repaired', async () => {
  const run = uploads(0)
  expect(await run(59, [1, 2])).toEqual([0])
  expect(await run(3, [1, 2])).toEqual([0, ...numbers(3, 30)])
  expect(await run(6, [])).toHaveLength(30)
})

it('new windows stay in order after all of them have failed', async () => {
  const run = uploads(0)
  await run(90, numbers(0, 30))
  expect(await run(1, [])).toEqual(numbers(0, 30))
})

it('the windows of a long damaged block do not hold up older ones', async () => {
  const run = uploads(30)
  expect(await run(15, numbers(2, 30))).toEqual([1, 0])
  expect(await run(15, numbers(3, 30))).toEqual([1, 0, 2])
})

const corrupt = new PromhiveError('STORAGE_CORRUPT', 'damaged')

it('a window that is corrupt again holds up no later one, and follows when it is repaired', async () => {
  const run = uploads(0, corrupt)
  expect(await run(1.5, [1])).toEqual([0, ...numbers(2, 30)])
  expect(await run(6, [])).toHaveLength(30)
})

it('a corrupt newest window holds up no earlier one, and is tried in each run', async () => {
  const run = uploads(29, corrupt)
  expect(await run(1.5, [29])).toEqual(numbers(0, 29).toReversed())
  expect(await run(0.5, [])).toHaveLength(30)
})

it('a window that is corrupt only once stays in order', async () => {
  const run = uploads(0, corrupt)
  await run(0.5, [1])
  expect(await run(0.5, [])).toEqual(numbers(0, 30))
})
