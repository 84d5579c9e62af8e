// A read waits for the records that were overdue when it began, and for no others.
import { expect, it } from 'vitest'
import { Cancel } from '../../../../../src/core/base/cancel.ts'
import { OverdueRecords } from '../../../../../src/storage/shards/main/overdue-records.ts'

const stateOf = (wait: Promise<void>) =>
  Promise.race([
    wait.then(() => 'ended'),
    Promise.resolve()
      .then()
      .then(() => 'waiting'),
  ])

it('waits for every shard, but not for later records', async () => {
  const overdue = new OverdueRecords()
  overdue.add(0, 5)
  overdue.add(1, 3)
  const wait = overdue.wait(undefined)
  overdue.add(0, 6)

  overdue.noteApplied(0, 5)
  overdue.noteApplied(1, 2)
  expect(await stateOf(wait)).toBe('waiting')
  overdue.noteApplied(1, 3)
  expect(await stateOf(wait)).toBe('ended')
  expect(overdue.isEmpty).toBe(false)
})

it('ignores a record that was applied without an ack', () => {
  const overdue = new OverdueRecords()
  overdue.noteApplied(0, 5)
  overdue.add(0, 5)
  expect(overdue.isEmpty).toBe(true)
})

it('rejects a read that is cancelled, before or during its wait', async () => {
  const overdue = new OverdueRecords()
  overdue.add(0, 1)
  const signal = new Cancel()
  const wait = overdue.wait(signal)
  signal.cancel()
  await expect(wait).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
  await expect(overdue.wait(signal)).rejects.toMatchObject({ code: 'QUERY_CANCELED' })
})
