// The samples that only a diverged replica has reach the log. They keep their start times, also when remote write reads
// them.
import { expect, it } from 'vitest'
import { packSamples } from '../../../src/storage/shards/shared/packed-samples.ts'
import { handOver } from '../../../src/replication/replicas/hand-over.ts'
import { storedRecords } from '../../../src/replication/sending/stored-records.ts'
import { decodeWriteBatch } from '../../../protocols/bus/write-batch.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { staleHistogram } from '../../../src/storage/tsdb/chunks/histogram.ts'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { afterPromises } from '../../../src/core/ports/node/turn.ts'

const nowMs = 1.7e12
const span = { fromMs: nowMs, toMs: nowMs + 1 }
const histogram = { ...staleHistogram, sum: 0 }
const series = [
  { labels: ['__name__', 'a'], times: [nowMs], values: [1], histograms: null },
  {
    labels: ['__name__', 'b'],
    times: [nowMs, nowMs + 1],
    values: [2, 0],
    histograms: [null, histogram],
    startTimes: [5, 7],
  },
]
const holders = { requestAll: async () => [] }
const startsOf = ({ startTimes, histograms }) => [
  [...(startTimes ?? [])],
  histograms.map(({ startTimeMs }) => startTimeMs),
]

it('keeps start times in the log, after a replica has diverged', async () => {
  const batches = []
  const appender = {
    appendDeletion() {},
    open: () => 0,
    release: () => {},
    append: async (batch) => batches.push(batch),
  }
  const workers = {
    modulusOf: () => 1,
    requestOwner: async () => span,
    requestAbout: async () => [packSamples(series)],
  }
  await handOver({ workers, holders, appender, clock: simulatedClock(nowMs) }, 0, 0, () => true)
  expect(batches.map(startsOf)).toEqual([[[0, 5], [7]]])
})

it('does not make all metrics count as used', async () => {
  const requests = []
  const requestAbout = async (_shards, _operation, request) => (requests.push(request), [])
  const workers = { modulusOf: () => 1, requestOwner: async () => span, requestAbout }
  await handOver({ workers, holders, appender: {}, clock: simulatedClock(nowMs) }, 0, 0, () => true)
  expect(requests.filter((request) => 'matchers' in request)).toMatchObject([{ isInternal: true }])
})

it('keeps start times in remote write, after a log was lost', async () => {
  const stored = { since: async () => span, samples: async () => series, base: () => null, ageMsMax: 1e9 }
  const [{ bytes }] = await Array.fromAsync(storedRecords(stored, 1, 2 ** 32, 1))
  expect(startsOf(decodeWriteBatch(bytes))).toEqual([[0, 5], [7]])
})

it('releases the series that it has opened if the replica fails', async () => {
  const open = new Set()
  const released = []
  const appender = {
    appendDeletion() {},
    open: (labels) => open.add(labels).size,
    release: (handle) => released.push(handle),
    append: async () => {},
  }
  const requestAbout = async (_, __, { startMs = nowMs }) =>
    startMs === nowMs ? [packSamples(series)] : Promise.reject(new Error('the worker has failed'))
  const workers = {
    modulusOf: () => 1,
    requestOwner: async () => ({ fromMs: nowMs, toMs: nowMs + 3_600_000 }),
    requestAbout,
  }
  await expect(
    handOver({ workers, holders, appender, clock: simulatedClock(nowMs) }, 0, 0, () => true),
  ).rejects.toThrow('the worker has failed')
  expect(released).toEqual([1, 2])
})

/** A deletion of series `name` from `startMs` to `endMs`, as the ledger has it for the record at `offset`. */
function deletion(id, offset, name, startMs, endMs) {
  return {
    offset,
    startMs,
    endMs,
    matchers: [equals('__name__', name)],
    request: { id, startMs, endMs, ofAllServers: false },
  }
}

/**
 * Hands over what a replica has after offset 10: `stored` has the times of each series. `log` has what has become
 * durable, and when. `own` is the replica's ledger, and `others` that of the hive. `failure` is what an append throws
 * at a time.
 */
async function handedOver(stored, { own = [], others = [], failure = (_ms) => null, wantedMs = Infinity } = {}) {
  const clock = simulatedClock(1_000_000, afterPromises)
  const log = []
  const batches = []
  const guards = []
  const names = []
  const all = Object.values<number[]>(stored).flat()
  const read = ({ startMs, endMs }) =>
    Object.entries<number[]>(stored)
      .map(([name, times]) => ({
        labels: ['__name__', name],
        times: times.filter((ms) => startMs <= ms && ms <= endMs),
      }))
      .map((one) => ({ ...one, values: one.times.map((ms) => ms / 2) }))
      .filter(({ times }) => times.length > 0)
  let reads = 0
  const workers = {
    modulusOf: () => 2,
    requestOwner: async () => ({ fromMs: Math.min(...all), toMs: Math.max(...all) }),
    requestAbout: async (_, { name }, range) =>
      name === 'status' ? [{ ledger: range.withLedger ? own : [] }] : (reads++, [packSamples(read(range))]),
  }
  const appender = {
    open: ([, name]) => names.push(name) - 1,
    release: () => {},
    async appendDeletion({ request, reapplies }) {
      await clock.sleep(5)
      if (reapplies === undefined) log.push(`${clock.monotonicMs()}: ${request.id}`)
      else guards.push(reapplies)
    },
    async append(batch) {
      await clock.sleep(10)
      if (failure(clock.monotonicMs()) !== null) throw failure(clock.monotonicMs())
      batches.push(batch)
      const samples = Array.from({ length: batch.length }, (_, i) => `${names[batch.handles[i]]}@${batch.times[i]}`)
      log.push(`${clock.monotonicMs()}: ${samples.join(' ')}`)
    },
  }
  const deps = { workers, holders: { requestAll: async () => [{ ledger: others }] }, appender, clock }
  const ended = handOver(deps, 0, 10, () => clock.monotonicMs() < wantedMs).then(({ samples }) => ({
    samples,
    log: [...log],
  }))
  const [result] = await Promise.all([ended, clock.advance(5_000)])
  return { ...result, batches, guards, names, reads }
}

it('appends each sample once, a minute at a time, and resolves when all are durable', async () => {
  const { samples, log, batches, names } = await handedOver({ a: [1_000, 60_999, 61_000, 181_000], b: [2_000] })
  expect([samples, names]).toEqual([5, ['a', 'b']])
  expect(log).toEqual(['10: a@1000 a@60999 b@2000', '20: a@61000', '30: a@181000'])
  expect(batches[0]).toMatchObject({
    values: Float64Array.of(500, 30_499.5, 1_000),
    startTimes: null,
    lateMs: 1_059_000,
  })
})

it('ends a batch with the series that brings it to 5,000 samples', async () => {
  const timesOf = (length) => Array.from({ length }, (_, i) => i)
  const { batches } = await handedOver({ a: timesOf(4_999), b: timesOf(1), c: timesOf(2) })
  expect(batches.map(({ length }) => length)).toEqual([5_000, 2])
})

it('first repeats the deletions that the log lacks, and leaves out what the replica has missed to delete', async () => {
  const own = [
    deletion('shared', 10, 'c', 0, 9),
    deletion('diverged', 11, 'a', 4, 9),
    { ...deletion('of an older release', 12, 'a', 0, 9), request: undefined },
    deletion('never applied', Infinity, 'b', 1, 1),
  ]
  const others = [deletion('missed', 20, 'a', 2, 3), deletion('later', 21, 'a', 70_000, 80_000)]
  const { log, guards } = await handedOver({ a: [1, 2, 3, 4], b: [1, 2] }, { own, others })
  expect(log).toEqual(['5: diverged', '10: never applied', '20: a@1 a@4 b@2'])
  expect(guards).toEqual([{ startMs: 1, endMs: 60_000, known: ['shared', 'diverged', 'never applied', 'missed'] }])
})

const unavailable = new PromhiveError('UNAVAILABLE', 'NATS is down')

it('retries a failed append twice a second, but not after a bug', async () => {
  expect((await handedOver({ a: [1] }, { failure: (ms) => (ms < 600 ? unavailable : null) })).log).toEqual([
    '1030: a@1',
  ])
  await expect(handedOver({ a: [1] }, { failure: () => new Error('a bug') })).rejects.toThrow('a bug')
})

it('stops retrying and reading once it is no longer wanted', async () => {
  const failure = (ms) => (ms < 100 ? unavailable : null)
  expect(await handedOver({ a: [1, 100_000] }, { failure, wantedMs: 100 })).toMatchObject({ log: [], reads: 1 })
})
