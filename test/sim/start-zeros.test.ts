// Zeros at start times in a storage that accepts late samples. Among older samples, a zero would count as a counter reset.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/base/rng.ts'
import { origin } from '../../src/model/senders/sample-origin.ts'
import { staleNaN } from '../../src/model/staleness.ts'
import { simulatedDisk } from '../../src/ports/simulated/disk.ts'
import { StartZeros } from '../../protocols/remote/start-zeros.ts'
import { WriteColumns } from '../../protocols/remote/write-columns.ts'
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
    const [zeros, columns] = [new StartZeros(), new WriteColumns()]
    for (const [start, time, value] of samples) {
      zeros.before(columns, handle, baseMs + start, baseMs + time)
      columns.add(handle, baseMs + time, value)
    }
    expect(await world.run(zeros.append(appender, columns))).toMatchObject({ firstError: '', outOfOrder: 0 })
  }
  world.crash()
  expect([...(await world.run(readAll(await world.open()))).get('c').values()]).toEqual(values)
})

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
