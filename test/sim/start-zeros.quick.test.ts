// Zeros at start times in a storage that accepts late samples. Among older samples, a zero would count as a counter
// reset.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { origin } from '../../src/core/model/senders/sample-origin.ts'
import { staleNaN } from '../../src/core/model/staleness.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { StartZeros } from '../../protocols/remote/start-zeros.ts'
import { WriteColumns } from '../../protocols/remote/write-columns.ts'
import { Elections } from '../../src/ingest/ha-pairs/election/elections.ts'
import { PairAppender } from '../../src/ingest/ha-pairs/election/pair-appender.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { readAll } from '../support/storage/model.ts'
import { smallWorld, StorageWorld } from '../support/storage/world.ts'

const baseMs = 1_700_000_000_000

// Samples are [start, time, value]
it.each([
  ['before the newest sample', [[29, 40, 5]], [0, 1000, 1010, 1020, 5]],
  ['after the newest sample', [[31, 40, 5]], [0, 1000, 1010, 1020, 0, 5]],
  ['between a repeated and a new sample', [[1, 20, 1010], [25, 40, 5]], [0, 1000, 1010, 1020, 5]], // prettier-ignore
  ['between two new samples', [[1, 35, 1030], [36, 40, 5]], [0, 1000, 1010, 1020, 1030, 0, 5]], // prettier-ignore
])('a start %s', async (_, request, values) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), baseMs, smallWorld)
  const { appender } = await world.open()
  appender.outOfOrderWindowMs = 60_000
  const handle = appender.open(['__name__', 'c'])
  for (const samples of [[10, 20, 30].map((time) => [1, time, 990 + time]), request]) {
    const zeros = new StartZeros()
    const columns = new WriteColumns()
    for (const [start, time, value] of samples) {
      zeros.before(columns, handle, baseMs + start, baseMs + time)
      columns.add(handle, baseMs + time, value)
    }
    expect(await world.run(zeros.append(appender, columns))).toMatchObject({ firstError: null, outOfOrder: 0 })
  }
  world.crash()
  expect([...(await world.run(readAll(await world.open()))).get('c').values()]).toEqual(values)
})

// Samples are [replica, start, time, value], in seconds. Each has its own handle, as if its labels had another order
it.each([
  ['two orders of labels', 0, [[['', 1, 10, 7], ['', 15, 20, 5], ['', 15, 30, 6]]], [0, 7, 0, 5, 6]],
  ['an elected server', 0, [[['a', 1, 10, 7], ['a', 15, 20, 5]]], [0, 7, 0, 5]],
  ['an elected server, late', 60_000, [[['a', 1, 10, 7], ['a', 1, 30, 8]], [['a', 1, 10, 7], ['a', 20, 40, 5]]], [0, 7, 8, 5]],
  ['a standby that is ahead', 0, [[['a', 1, 10, 7]], [['b', 1, 11, 7], ['b', 21, 22, 1]], [['a', 1, 20, 8], ['a', 21, 30, 5]]], [0, 7, 8, 0, 5]],
  ['a series beside a pair, late', 60_000, [[['', 1, 10, 7], ['', 1, 30, 8]], [['a', 0, 10, 1, 'd'], ['', 20, 40, 5]]], [0, 7, 8, 5]],
])('zeros within a request: %s', async (_, windowMs, requests, values) => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), baseMs + 40_000, smallWorld)
  const storage = await world.open()
  storage.appender.outOfOrderWindowMs = windowMs
  const elections = new Elections()
  const elect = async (claims) => elections.elect(claims, 0)
  const options = { labels: ['replica'], elect, clock: world.clock }
  const appender = new PairAppender(storage.appender, options, 100, 100)
  for (const samples of requests) {
    const zeros = new StartZeros()
    const columns = new WriteColumns()
    for (const [replica, start, time, value, name = 'c'] of samples) {
      const handle = appender.openBytes(labelBytes(['__name__', name, ...(replica ? ['replica', replica] : [])]))
      zeros.before(columns, handle, baseMs + start * 1000, baseMs + time * 1000)
      columns.add(handle, baseMs + time * 1000, value)
    }
    expect(await world.run(zeros.append(appender, columns))).toMatchObject({ firstError: null })
  }
  expect([...(await world.run(readAll(storage))).get('c').values()]).toEqual(values)
}) // prettier-ignore

it('the late marker of a removed target ends only a series that no other target has continued', async () => {
  const world = new StorageWorld(simulatedDisk(seededRng(1)), baseMs, { ...smallWorld, shards: 1 })
  const { appender } = await world.open()
  appender.outOfOrderWindowMs = 86_400_000
  const [continued, ended] = ['continued', 'ended'].map((name) => appender.open(['__name__', name]))
  const append = (handle, hoursAgo, value, more = {}) => {
    const columns = new WriteColumns()
    columns.add(handle, baseMs - hoursAgo * 3_600_000, value)
    return world.run(appender.append({ ...columns.batch(), ...more }))
  }
  await append(ended, 3, 1)
  await append(continued, 0, 1)
  expect(await append(continued, 2, staleNaN, { origin: origin.synthetic })).toMatchObject({ appended: 0 })
  expect(await append(ended, 2, staleNaN, { origin: origin.synthetic })).toMatchObject({ appended: 1 })
})
