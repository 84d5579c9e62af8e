// Until when a replica has all records of its log.
import { expect, it } from 'vitest'
import { ConfirmedEnds } from '../../../src/replication/reading/confirmed-ends.ts'

it('counts a confirmed end when the replica has reached it, and only for its shard', () => {
  const ends = new ConfirmedEnds()
  ends.receive(0, 5)
  ends.confirm(0, 5, 1_000)
  ends.confirm(0, 7, 2_000)
  ends.confirm(0, 9, 3_000)
  expect(ends.completeMs(0)).toBe(1_000)
  ends.receive(0, 8)
  expect([ends.completeMs(0), ends.firstEnd(0)]).toEqual([2_000, 5])
  expect([ends.completeMs(1), ends.firstEnd(1)]).toEqual([-Infinity, undefined])
})
