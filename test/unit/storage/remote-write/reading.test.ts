// Which entries an endpoint sends after a restart: those of the request that was under way, then those behind it, then
// all.
import { expect, it } from 'vitest'
import {
  afterReadingTo,
  afterRepeating,
  initialReading,
  isToSend,
} from '../../../../src/storage/remote-write/reading.ts'

// two write shards, one log shard: record and entry
const done = [Float64Array.of(10, 2), Float64Array.of(12, 0)]
const sending = [Float64Array.of(11, 1), Float64Array.of(12, 0)]
const repeating = { state: 'repeating', positions: { done, sending } }
const following = { state: 'following' }

it.each([
  ['a request was under way', () => initialReading({ done, sending }), repeating],
  ['no request was under way', () => initialReading({ done, sending: done }), { state: 'skipping', done }],
  ['the request has been answered', () => afterRepeating(repeating), { state: 'skipping', done: sending }],
  [
    'a request is made again, however far the log was read',
    () => afterReadingTo(repeating, Float64Array.of(99, 0)),
    repeating,
  ],
  [
    'one write shard is not past its position',
    () => afterReadingTo({ state: 'skipping', done }, Float64Array.of(11, 0)),
    { state: 'skipping', done },
  ],
  [
    'all write shards are past their positions',
    () => afterReadingTo({ state: 'skipping', done }, Float64Array.of(12, 0)),
    following,
  ],
  ['there is nothing to repeat', () => afterRepeating(following), following],
])('%s', (_, step, expected) => expect(step()).toEqual(expected))

it.each([
  {
    name: 'repeats what it was sending',
    reading: repeating,
    writeShard: 0,
    sent: [
      [10, 2],
      [10, 9],
      [11, 0],
    ],
  },
  { name: 'repeats nothing if it was idle', reading: repeating, writeShard: 1, sent: [] },
  {
    name: 'skips what it has sent',
    reading: { state: 'skipping', done },
    writeShard: 0,
    sent: [
      [10, 2],
      [10, 9],
      [11, 0],
      [11, 1],
      [12, 0],
      [12, 1],
    ],
  },
  {
    name: 'skips by its own position',
    reading: { state: 'skipping', done },
    writeShard: 1,
    sent: [
      [12, 0],
      [12, 1],
    ],
  },
  {
    name: 'skips by the position of a single earlier shard',
    reading: { state: 'skipping', done: [done[1]] },
    writeShard: 1,
    sent: [
      [12, 0],
      [12, 1],
    ],
  },
  {
    name: 'sends everything when it follows',
    reading: following,
    writeShard: 1,
    sent: [
      [9, 0],
      [10, 1],
      [10, 2],
      [10, 9],
      [11, 0],
      [11, 1],
      [12, 0],
      [12, 1],
    ],
  },
])('a write shard $name', ({ reading, writeShard, sent }) => {
  const entries = [
    [9, 0],
    [10, 1],
    [10, 2],
    [10, 9],
    [11, 0],
    [11, 1],
    [12, 0],
    [12, 1],
  ]
  expect(entries.filter(([offset, entry]) => isToSend(reading, writeShard, 0, offset, entry))).toEqual(sent)
})
