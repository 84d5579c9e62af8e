// An endpoint that is reloaded with unsent samples starts with its former number of write shards, which the new limits
// may exclude.
import { expect, it } from 'vitest'
import { desiredWriteShards } from '../../../../src/storage/remote-write/write-shard-count.ts'

it.each([
  { desired: 50, now: 50, behindMs: 0, expected: 10 },
  { desired: 20, now: 50, behindMs: 60_000, expected: 10 },
  { desired: 1, now: 1, behindMs: 0, expected: 4 },
  { desired: 7, now: 8, behindMs: 0, expected: 8 },
  { desired: 1, now: 8, behindMs: 60_000, expected: 8 },
])('stays between min_shards and max_shards: %o', ({ desired, now, behindMs, expected }) => {
  expect(desiredWriteShards(desired, now, behindMs, { minShards: 4, maxShards: 10 })).toBe(expected)
})
