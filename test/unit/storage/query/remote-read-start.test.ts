import { expect, it } from 'vitest'
import { wholeFromMs } from '../../../../src/storage/query/remote-read/local-start.ts'

it.each([
  ['nothing but a head', [], 7],
  [
    'all shards alike',
    [
      [0, 10, 20],
      [1, 10, 20],
    ],
    10,
  ],
  [
    'one has lost a block of a shorter window',
    [
      [0, 10, 40],
      [1, 20, 30],
      [1, 30, 40],
    ],
    20,
  ],
  [
    'one has cut its last samples into a window that the others have lost',
    [
      [0, 10, 20],
      [1, 20, 30],
    ],
    20,
  ],
  [
    'one had its first series later',
    [
      [0, 10, 20],
      [0, 20, 30],
      [1, 30, 40],
    ],
    10,
  ],
])('local samples are whole from there on: %s', (_, blocks, fromMs) => {
  const metas = blocks.map(([shard, minTime, maxTime]) => ({ minTime, maxTime, promhive: { shard } }))
  expect(wholeFromMs(metas, blocks.length === 0 ? 7 : 50)).toBe(fromMs)
})
