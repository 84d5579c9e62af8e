import { expect, it } from 'vitest'
import { uploadRoomBytes } from '../../../../src/storage/retention/upload-room.ts'

const mib = 1 << 20

it.each([
  ['a new storage needs the minimum', [], 10_000, 64],
  ['the minimum is at most a quarter of the disk', [], 100, 25],
  ['six windows of all shards, by the largest block', [[10, 2, true], [5, 2, true]], 10_000, 240],
  ['a long block counts with one of its windows', [[30, 6, true]], 10_000, 240],
  ['a short block is not scaled up', [[10, 1, true]], 10_000, 240],
  ['a foreign block has all shards already', [[20, 2, false]], 10_000, 120],
  ['the room is at most half of the disk', [[10, 2, true]], 300, 150],
])('%s', (_, rows, diskMib, roomMib) => {
  const blocks = rows.map(([sizeMib, length, isOwn]) => ({
    meta: { minTime: 6, maxTime: 6 + length, shard: isOwn ? { shard: 0 } : null },
    sizeBytes: sizeMib * mib,
  }))
  expect(uploadRoomBytes(blocks, { shards: 4, rangeMs: 2, diskBytes: diskMib * mib }) / mib).toBe(roomMib)
}) // prettier-ignore

it('counts a dense block with the size of its upload', () => {
  const meta = { minTime: 0, maxTime: 2, shard: null, format: 'dense', stats: { numSamples: 40 * mib } }
  const options = { shards: 4, rangeMs: 2, diskBytes: 10_000 * mib }
  expect(uploadRoomBytes([{ meta, sizeBytes: 10 * mib }], options) / mib).toBe(240)
})
