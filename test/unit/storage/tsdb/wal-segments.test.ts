// Segments of the log of a Prometheus that were cut off.
import { expect, it } from 'vitest'
import { crc32c } from '../../../../src/core/base/crc32c.ts'
import { missingSegments, readLog } from '../../../../src/storage/tsdb/wal-import/log.ts'

function segment(...body) {
  const bytes = Uint8Array.of(1, 0, body.length, 0, 0, 0, 0, ...body)
  new DataView(bytes.buffer).setUint32(3, crc32c(Uint8Array.from(body)))
  return bytes
}

it.each([
  ['continues after a record that has lost only zeros, as Prometheus does', 2, [[7, 8, 0, 0], [9]]],
  ['ends at a record that has lost more', 3, []],
])('%s', (_, lost, records) => {
  const files = { first: segment(7, 8, 0, 0).slice(0, -lost), second: segment(9) }
  const entries = readLog({ read: (path) => files[path] }, ['first', 'second'], {})
  const found = []
  let step = entries.next()
  for (; !step.done; step = entries.next()) found.push([...step.value.bytes])
  expect([found, step.value?.message]).toEqual([records, expect.stringContaining('the segment ends within a record')])
})

it.each([
  ['checkpoint.00000004', '00000005', []],
  ['checkpoint.000004', '00000005', []],
  ['checkpoint.00000004', '00000006', [expect.stringContaining('/wal/00000005')]],
])('finds missing segments between %s and %s', (checkpoint, next, missing) => {
  const segments = [`/wal/${checkpoint}/00000000`, `/wal/${checkpoint}/00000001`, `/wal/${next}`]
  expect(missingSegments(segments).map(({ message }) => message)).toEqual(missing)
})
