import { expect, it } from 'vitest'
import {
  checkSegmentHead,
  decodeTable,
  encodeSegmentHead,
  encodeTable,
  segmentVersionOf,
} from '../../../cluster/embedded/log-format.ts'

const head = encodeSegmentHead(2 ** 32 + 5, 2)

it.each([
  { name: 'the current version', bytes: head, problem: null },
  { name: 'version 1', bytes: encodeSegmentHead(2 ** 32 + 5, 1), problem: null },
  { name: 'a later version', bytes: encodeSegmentHead(2 ** 32 + 5, 3), problem: 'version 3 is not supported' },
  { name: "another segment's number", bytes: encodeSegmentHead(5, 2), problem: 'segment number is 5' },
  { name: 'a cut file', bytes: head.subarray(0, 23), problem: 'file ends after 23 bytes' },
  { name: 'a wrong magic number', bytes: head.with(0, 0), problem: 'magic is 0x474c4800' },
  { name: 'a wrong checksum', bytes: head.with(4, 3), problem: 'checksum of the segment head does not match' },
])('checks the head of a segment: $name', ({ bytes, problem }) =>
  expect(checkSegmentHead(bytes, 2 ** 32 + 5)).toBe(problem),
)

it('finds no version in an incomplete head', () =>
  expect([head, head.subarray(0, 23)].map(segmentVersionOf)).toEqual([2, null]))

it.each([0, 1, 3])('reads back a table of %i shards, but only at its exact length', (length) => {
  const rows = Array.from({ length }, (_, i) => ({ shard: i + 1, first: 2 ** 33 + i, last: 2 ** 53 - 1 - i }))
  const bytes = encodeTable(rows)
  expect([bytes, bytes.subarray(0, -1), bytes.subarray(0, 3), Uint8Array.of(...bytes, 0)].map(decodeTable)).toEqual([
    rows,
    null,
    null,
    null,
  ])
})
