// Samples that are read from a replica's storage and written or sent again keep their start times.
import { expect, it } from 'vitest'
import { handOver } from '../../../src/replication/replicas/hand-over.ts'
import { storedRecords } from '../../../src/replication/sending/stored-records.ts'
import { decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'
import { simulatedClock } from '../../../src/ports/simulated/clock.ts'
import { staleHistogram } from '../../../src/tsdb/chunks/histogram.ts'

const nowMs = 1.7e12
const span = { fromMs: nowMs, toMs: nowMs + 1 }
const histogram = { ...staleHistogram, sum: 0 }
const series = [
  { labels: ['__name__', 'a'], times: [nowMs], values: [1], histograms: null },
  { labels: ['__name__', 'b'], times: [nowMs, nowMs + 1], values: [2, 0], histograms: [null, histogram], startTimes: [5, 7] },
]
const holders = { requestAll: async () => [] }
const startsOf = ({ startTimes, histograms }) => [[...(startTimes ?? [])], histograms.map(({ startTimeMs }) => startTimeMs)]

it('in the log, after a replica has diverged', async () => {
  const batches = []
  const appender = { appendDeletion() {}, open: () => 0, release: () => {}, append: async (batch) => batches.push(batch) }
  const workers = { modulusOf: () => 1, requestOwner: async () => span, requestAbout: async () => [series] }
  await handOver({ workers, holders, appender, clock: simulatedClock(nowMs) }, 0, 0, () => true)
  expect(batches.map(startsOf)).toEqual([[[0, 5], [7]]])
})

it('in remote write, after a log was lost', async () => {
  const stored = { since: async () => span, samples: async () => series, base: () => null, ageMsMax: 1e9 }
  const [{ bytes }] = await Array.fromAsync(storedRecords(stored, 1, 2 ** 32, 1))
  expect(startsOf(decodeWriteBatch(bytes))).toEqual([[0, 5], [7]])
})

it('releases the series that it has opened if the replica fails', async () => {
  const [open, released] = [new Set(), []]
  const appender = {
    appendDeletion() {},
    open: (labels) => open.add(labels).size,
    release: (handle) => released.push(handle),
    append: async () => {},
  }
  const requestAbout = async (_, __, { startMs = nowMs }) =>
    startMs === nowMs ? [series] : Promise.reject(new Error('the worker has failed'))
  const workers = { modulusOf: () => 1, requestOwner: async () => ({ fromMs: nowMs, toMs: nowMs + 3_600_000 }), requestAbout }
  await expect(handOver({ workers, holders, appender, clock: simulatedClock(nowMs) }, 0, 0, () => true)).rejects.toThrow(
    'the worker has failed',
  )
  expect(released).toEqual([1, 2])
})
