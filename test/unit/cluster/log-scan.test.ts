// The scan of a segment's headers: what it finds after damage, and how much it reads.
import { expect, it } from 'vitest'
import { encodeRecordHead, recordBytes, segmentHeadBytes, viewOf } from '../../../cluster/embedded/log-format.ts'
import { scanSegment } from '../../../cluster/embedded/log-scan.ts'
import { nextTurn } from '../../../src/core/ports/node/turn.ts'
import { watchedDisk } from '../../support/storage/watched-log.ts'

/** Scans a file of records with these sizes of bodies. A negative size stands for so many invalid bytes. */
function scan(sizes: number[], { missingBytes = 0, pause = async () => {} } = {}) {
  const bytesOf = (size) => (size < 0 ? -size : recordBytes(size))
  const bytes = new Uint8Array(sizes.reduce((sum, size) => sum + bytesOf(size), segmentHeadBytes))
  const fields = { bodyCrc: 0, shard: 0, kind: 1, batch: 1, publisher: 1, sequence: 1, offset: 1, batchStart: 0 }
  let position = segmentHeadBytes
  for (const size of sizes) {
    if (size >= 0) encodeRecordHead(bytes, viewOf(bytes), position, { ...fields, bodyBytes: size, position })
    position += bytesOf(size)
  }
  const disk = watchedDisk()
  disk.write('/segment', bytes.subarray(0, bytes.length - missingBytes))
  const found = []
  const events = { record: ({ bodyBytes }) => found.push(bodyBytes), hole: (start, end) => found.push(start - end) }
  return { found, reads: disk.reads, done: scanSegment(disk.open('/segment', 'read'), events, pause) }
}

it.each([
  { name: 'nothing in an empty segment', sizes: [], missingBytes: 0, expected: [] },
  { name: 'tiny records', sizes: [0, 1, 0], missingBytes: 0, expected: [0, 1, 0] },
  { name: 'a record after damage', sizes: [-8, 0], missingBytes: 0, expected: [-8, 0] },
  { name: 'each damaged part', sizes: [8, -16, 8, -200], missingBytes: 0, expected: [8, -16, 8, -200] },
  { name: 'records after long damage', sizes: [-20_000, 8, 8], missingBytes: 0, expected: [-20_000, 8, 8] },
  { name: 'a torn last record', sizes: [8, 8], missingBytes: 1, expected: [8, -71] },
  { name: 'damage and a torn record as one part', sizes: [8, -8, 8], missingBytes: 1, expected: [8, -79] },
  { name: 'a torn header', sizes: [8, 0], missingBytes: 1, expected: [8, -63] },
])('finds $name', async ({ sizes, missingBytes, expected }) => {
  const { found, done } = scan(sizes, { missingBytes })
  await done
  expect(found).toEqual(expected)
})

it('reads small records in growing pieces of up to 1 MiB, and pauses after every 4 MiB', async () => {
  const pauses = []
  const { found, reads, done } = scan(Array(2_500).fill(4_000), {
    pause: () => nextTurn().then(() => void pauses.push(reads.length)),
  })
  await done
  expect(reads.slice(0, 6).map((bytes) => bytes >> 10)).toEqual([16, 64, 256, 1024, 1024, 1024])
  expect([found.length, pauses]).toEqual([2_500, [7, 12]])
})

it('skips the bodies of large records', async () => {
  const { found, reads, done } = scan([100_000, 100_000, 100_000, 30_000, 100_000, 0])
  await done
  expect([found.length, reads]).toEqual([6, [16 << 10, 4096, 4096, 4096, 16 << 10, 64]])
})

it('reads a short segment once', async () => {
  const { reads, done } = scan([0, 0, -200, 0])
  await done
  expect(reads).toEqual([3 * 64 + 200])
})
