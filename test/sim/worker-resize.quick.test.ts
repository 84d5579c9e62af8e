// The number of storage workers changes while the storage runs: what must carry over, and what must make the change
// wait.
import { expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { priorities } from '../../src/core/base/query-memory/pool.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { replaceFile } from '../../src/core/ports/disk.ts'
import { firstScrubMs } from '../../src/storage/shards/worker/repair/scrub.ts'
import { simulatedCompute } from '../../src/core/ports/simulated/compute.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { storageMetrics } from '../../src/server/storage/storage-metrics.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'
import { repairOperations } from '../../src/storage/shards/shared/repair-operations.ts'
import { idleMs } from '../../src/storage/shards/main/worker-demand.ts'
import { everything, openSeries, readAll, StorageModel } from '../support/storage/model.ts'
import { resize, smallWorld, StorageWorld } from '../support/storage/world.ts'

const names = Array.from({ length: 20 }, (_, i) => `series_${i}`)
const demand = { priority: priorities.client, signal: new Cancel(), timeoutMs: 60_000, advice: '' }

/** `control.delayMs` delays the messages to workers, and `control.onStart` may replace the program of the next one. */
async function begin(more = {}, cores = 8) {
  const inner = simulatedCompute(cores)
  const control = { delayMs: 0, onStart: (entry) => entry, starts: 0 }
  const compute = {
    ...inner,
    cpuMs: () => world.clock.monotonicMs(),
    async start(entry, ...rest) {
      control.starts++
      const worker = await inner.start(control.onStart(entry), ...rest)
      const send = (...message) =>
        control.delayMs === 0
          ? worker.send(...message)
          : world.clock.after(control.delayMs, () => worker.send(...message))
      return { ...worker, send }
    },
  }
  const options = {
    ...smallWorld,
    chunkRangeMs: 7_200_000,
    snapshotTailUs: 1e9,
    shards: 8,
    workers: 8,
    scaling: {},
    compute,
  }
  const world = new StorageWorld(simulatedDisk(seededRng(1)), 1_800_000_000_000, { ...options, ...more })
  const storage = await world.open()
  const model = new StorageModel()
  const handles = openSeries(storage, names)
  const append = async () => {
    await world.clock.advance(1_000)
    expect(await model.append(world, storage, handles, world.clock.nowMs())).toBe(true)
  }
  const expectWhole = async () => expect(model.differences(await world.run(readAll(storage)))).toEqual([])
  await append()
  return { world, storage, workers: storage.workers, control, append, expectWhole, kill: inner.kill }
}

it('keeps all samples, and counters go on', async () => {
  const { world, storage, workers, append, expectWhole } = await begin()
  const metric = async (name) =>
    (await world.run(storageMetrics(storage))).find((one) => one.name === name).samples[0].value
  for (const [round, count] of [4, 8, 2, 1].entries()) {
    const resizing = resize(world, storage, count)
    await append()
    expect(await world.run(resizing)).toBeNull()
    await expectWhole()
    expect([workers.count, await metric('promhive_storage_workers')]).toEqual([count, count])
    expect(await metric('prometheus_tsdb_head_samples_appended_total')).toBe((round + 2) * names.length)
    expect(await metric('prometheus_tsdb_head_series_created_total')).toBe(names.length)
    expect(await metric('promhive_storage_worker_restarts_total')).toBe(0)
  }
  expect(world.errors).toEqual([])
})

it('keeps losses without finding them again, and which metrics were read', async () => {
  const { world, storage, workers } = await begin()
  await world.run(
    workers.requestOwner(5, repairOperations.addLoss, { shard: 5, span: { startMs: 0, endMs: 1 }, cause: 'a test' }),
  )
  await world.run(
    workers.requestAll(operations.samples, {
      ...everything,
      matchers: [{ name: '__name__', kind: '=', value: names[0] }],
    }),
  )
  const { all, found } = workers.losses
  const [queried] = await world.run(workers.requestAll(operations.queriedMetrics, names))
  expect([all.length, queried.lastMs[0]]).toEqual([1, world.clock.nowMs()])
  await world.clock.advance(1_000)
  for (const count of [8, 2]) expect(await world.run(resize(world, storage, count))).toBeNull()
  expect([workers.losses.all, workers.losses.found]).toEqual([all, found])
  expect(await world.run(workers.requestAll(operations.queriedMetrics, names))).toEqual([queried, queried])
})

it('a full store of exemplars goes on dropping the oldest', async () => {
  const { world, storage, workers } = await begin({ exemplarsMax: 10 * names.length })
  const handles = [...openSeries(storage, names).values()]
  const timesMs = []
  const addRounds = async (rounds) => {
    for (let round = 0; round < rounds; round++) {
      await world.clock.advance(1_000)
      const timeMs = world.clock.nowMs()
      timesMs.push(timeMs)
      const exemplars = handles.map((handle) => ({ handle, labels: ['id', 'a'], value: 1, timeMs, hasTime: true }))
      const columns = {
        length: handles.length,
        handles: Uint32Array.from(handles),
        values: new Float64Array(handles.length),
      }
      await world.run(storage.appender.append({ ...columns, times: null, timeMs, exemplars }))
    }
  }
  await addRounds(10)
  for (const count of [4, 1]) {
    expect(await world.run(resize(world, storage, count))).toBeNull()
    await addRounds(2)
    const query = {
      matchers: [[{ name: 'job', kind: '=', value: 'test' }]],
      startMs: timesMs.at(-4),
      endMs: Infinity,
      limit: 0,
    }
    const found = (await world.run(workers.requestAll(operations.exemplars, query))).flat()
    expect(found.map(({ exemplars }) => exemplars.length)).toEqual(names.map(() => 4))
  }
})

it('does not put off the scrub', async () => {
  const { world, storage, workers, append } = await begin({ chunkRangeMs: 10_000 })
  for (let round = 0; round < 20; round++) await append()
  await world.clock.advance(firstScrubMs - 60_000)
  expect(await world.run(resize(world, storage, 4))).toBeNull()
  const path = world.files().find((one) => one.endsWith('/chunks/000001'))
  const bytes = world.disk.read(path).slice()
  bytes[bytes.length - 1] ^= 1
  replaceFile(world.disk, path, bytes)
  await world.clock.advance(60_000)
  expect(workers.losses.all).toHaveLength(1)
})

it('a running query starts again with the new workers', async () => {
  const { world, storage, workers } = await begin()
  const attempts = []
  const query = workers.queryMemory.run(demand, async (reservation) => {
    attempts.push(workers.count)
    if (attempts.length === 1)
      await new Promise((_, reject) => reservation.addEventListener('abort', () => reject(new Error('canceled'))))
    return (await workers.requestAll(operations.samples, everything, reservation)).flat().length
  })
  expect(await world.run(Promise.all([resize(world, storage, 4), query]))).toEqual([null, names.length])
  expect(attempts).toEqual([1, 4])
})

it('a request for the only worker gets no response from one of several', async () => {
  const { world, workers } = await begin()
  const [, response] = await world.run(
    Promise.all([workers.replace(2), workers.requestOnly(operations.samples, everything, new Cancel())]),
  )
  expect(response).toBeNull()
})

it('waits for a response that is being sent, without holding up queries', async () => {
  const { world, storage, workers } = await begin()
  const hold = await world.run(workers.queryMemory.run(demand, async (reservation) => reservation.keepForResponse()))
  const resizing = resize(world, storage, 4)
  const startMs = world.clock.nowMs()
  expect(await world.run(workers.queryMemory.run(demand, async () => world.clock.nowMs()))).toBe(startMs)
  expect(await world.run(resizing)).toBe('a long request or response is in progress')
  hold.release()
  expect(await world.run(resize(world, storage, 4))).toBeNull()
})

it('changes nothing if a snapshot cannot be written', async () => {
  const { world, storage, workers, append, expectWhole } = await begin()
  world.disk.onOperation = (kind, path) => {
    if (kind === 'create' && path.includes('/shards/3/snapshot')) throw new Error('no space left')
  }
  expect(await world.run(resize(world, storage, 4))).toBe('a snapshot cannot be written')
  expect(workers.count).toBe(1)
  await append()
  await expectWhole()
})

it('a slow query does not start again and again while snapshots cannot be written', async () => {
  const { world, storage, workers } = await begin()
  storage.startScaling(async () => ({ isolation: [] }))
  world.disk.onOperation = (kind, path) => {
    if (kind === 'create' && path.includes('/snapshot')) throw new Error('no space left')
  }
  let attempts = 0
  const query = workers.queryMemory.run({ ...demand, timeoutMs: 600_000 }, async (reservation) => {
    attempts++
    const endTask = workers.load.begin(0, 'query')
    await new Promise((resolve, reject) => {
      world.clock.after(40_000, resolve)
      reservation.addEventListener('abort', () => reject(new Error('canceled')))
    }).finally(endTask)
  })
  await world.run(query)
  expect([attempts, workers.count]).toEqual([2, 1])

  world.disk.onOperation = () => {}
  world.clock.after(400_000, workers.load.begin(0, 'query'))
  await world.clock.advance(400_000)
  expect(workers.count).toBe(8)
})

it('a new worker that fails to start is restarted', async () => {
  const { world, storage, workers, control, append, expectWhole } = await begin()
  control.onStart = (entry) =>
    control.starts === 3 ? { ...entry, inline: () => Promise.reject(new Error('out of memory')) } : entry
  await world.run(resize(world, storage, 4))
  await append()
  await expectWhole()
  expect([workers.count, workers.restarts]).toEqual([4, 1])
})

it('an old worker that dies during the change is restarted', async () => {
  const { world, storage, workers, control, append, expectWhole, kill } = await begin()
  await world.run(resize(world, storage, 2))
  const replacing = workers.replace(4)
  kill(control.starts, 'out of memory')
  expect(await world.run(replacing)).not.toBeNull()
  await append()
  await expectWhole()
  expect([workers.count, workers.restarts]).toEqual([2, 1])
})

it('a shard whose new snapshot is unreadable replays its log', async () => {
  const { world, storage, control, append, expectWhole } = await begin()
  await world.run(resize(world, storage, 2))
  await append()
  control.onStart = (entry) => {
    control.onStart = (same) => same
    for (let shard = 0; shard < 8; shard++) {
      const newest = world
        .files(`/data/promhive/shards/${shard}`)
        .filter((path) => path.includes('snapshot-'))
        .sort()
        .at(-1)
      world.disk.remove(newest)
    }
    return entry
  }
  await world.run(resize(world, storage, 4))
  await append()
  await expectWhole()
})

const startScaling = (opened) => opened.startScaling(async () => ({ isolation: [] }))

/** Runs queries at the same time, which all take so long. */
async function runSlowQueries({ world, workers, control }, count, durationMs) {
  control.delayMs = durationMs
  const queries = Array.from({ length: count }, () =>
    workers.queryMemory.run(demand, (reservation) => workers.requestAll(operations.samples, everything, reservation)),
  )
  control.delayMs = 0
  await world.run(Promise.all(queries))
  await world.clock.advance(1_000)
}

it('adds no workers for a single query of three seconds', async () => {
  const begun = await begin()
  startScaling(begun.storage)
  await runSlowQueries(begun, 1, 3_100)
  expect(begun.workers.count).toBe(1)
})

it.each(['within minutes', 'at a restart'])('adds workers for slow queries, and gives them back %s', async (when) => {
  const begun = await begin()
  const { world, storage, workers } = begun
  startScaling(storage)
  await runSlowQueries(begun, 8, 4_600)
  expect(workers.count).toBe(8)

  if (when === 'at a restart') world.crash()
  else await world.clock.advance(idleMs.bursts.first + 70_000)
  expect((when === 'at a restart' ? await world.open() : storage).workers.count).toBe(1)
})

it('on two cores, adds a worker after queries that have waited for each other, and gives it back', async () => {
  const begun = await begin({ workers: 2 }, 2)
  const { world, storage, workers, append, expectWhole } = begun
  startScaling(storage)
  await runSlowQueries(begun, 8, 6_100)
  expect(workers.count).toBe(1)

  for (const [waitMs, count] of [[4_000, 2], [idleMs.bursts.first + 70_000, 1]]) {
    await world.clock.advance(waitMs)
    expect(workers.count).toBe(count)
    await append()
    await expectWhole()
  } // prettier-ignore
})

it('adds workers for repeated backlogs, starts with them next time, and gives them back when they have long been idle', async () => {
  const { world, storage, workers } = await begin()
  startScaling(storage)
  for (const [waitMs, count] of [[idleMs.bursts.first + 70_000, 1], [0, 8]]) {
    world.clock.after(6_100, workers.load.begin(0, 'records'))
    await world.clock.advance(7_500)
    expect(workers.count).toBe(8)
    await world.clock.advance(waitMs)
    expect(workers.count).toBe(count)
  } // prettier-ignore

  const { first } = idleMs.ingestion
  for (const [waitMs, count] of [
    [first - 120_000, 8],
    [first + 120_000, 1],
    [0, 1],
  ]) {
    world.crash()
    const opened = await world.open()
    startScaling(opened)
    await world.clock.advance(waitMs)
    expect(opened.workers.count).toBe(count)
  }
})
