// Compression of the log: what is written shrinks, and what is read is the same. Segments of version 1 are read, and no
// longer written.
import { expect, it } from 'vitest'
import { encodeSegmentHead, kindRecord, kindZstd } from '../../../cluster/embedded/log-format.ts'
import { openEmbeddedLog } from '../../../cluster/embedded/log.ts'
import { packRecord } from '../../../cluster/embedded/log-packing.ts'
import { announcementBytesOf, WriteBatchBuilder } from '../../../protocols/bus/write-batch.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

const id = { publisher: 1, sequence: 1 }
const lines = Uint8Array.from({ length: 20_000 }, (_, i) => i % 23)
const noise = Uint8Array.from(
  { length: 500 },
  (
    (rng) => () =>
      rng.below(256)
  )(seededRng(1)),
)

it('each run compresses as it is told, and reads what all the others wrote', async () => {
  const disk = simulatedDisk(seededRng(1))
  const written: Uint8Array[] = []
  const rows: unknown[] = []
  for (const compression of ['none', 'none', 'snappy', 'none', 'zstd'] as const) {
    const log = await openEmbeddedLog({ disk, directory: '/wal', compression })
    const before = log.size().bytes
    for (const record of [lines, noise]) {
      expect(await log.append(0, record, id)).toMatchObject({ kind: 'ok' })
      written.push(record)
    }
    const { bytes, lastSegment } = log.size()
    const version = disk.read(`/wal/0000000${lastSegment}.log`)[4]
    rows.push([compression, lastSegment, version, bytes - before > 20_000, log.savedBytes > 18_000])
    const read: Uint8Array[] = []
    for await (const record of log.read(0, 1)) read.push(record.bytes)
    expect(read.map((bytes) => Buffer.from(bytes).toString('hex'))).toEqual(
      written.map((bytes) => Buffer.from(bytes).toString('hex')),
    )
    await log.close()
    if (rows.length > 1) continue
    const first = disk.open('/wal/00000001.log', 'append')
    first.write(encodeSegmentHead(1, 1), 0)
    first.close()
  }
  expect(rows).toEqual([
    ['none', 1, 2, true, false],
    ['none', 2, 2, true, false],
    ['snappy', 2, 2, false, true],
    ['none', 2, 2, true, false],
    ['zstd', 2, 2, false, true],
  ])
})

it('names of many new series are always compressed', async () => {
  const log = await openEmbeddedLog({ disk: simulatedDisk(seededRng(1)), directory: '/wal' })
  const builder = new WriteBatchBuilder()
  const rows: unknown[] = []
  for (const series of [10, 1000]) {
    for (let ref = 0; ref < series; ref++)
      builder.announce(ref, utf8Bytes(`\u0008__name__\u0009requests_${ref * 7919}_in_all`))
    const record = builder.encode(0)
    const before = log.savedBytes
    const outcome = await log.append(0, record, id)
    for await (const { offset, bytes } of log.read(0, 1))
      if (offset === rows.length + 1) expect(Buffer.compare(bytes, record)).toBe(0)
    rows.push([series, outcome.kind, (log.savedBytes - before) * 2 > record.length])
  }
  expect(rows).toEqual([
    [10, 'ok', false],
    [1000, 'ok', true],
  ])
})

it.each([
  [4095, kindRecord],
  [4096, kindZstd],
])('packs %i bytes of names as kind %i if compression is off', (bytes, kind) => {
  const builder = new WriteBatchBuilder()
  builder.announce(0, lines.subarray(0, bytes - 6))
  const record = builder.encode(0)
  expect([announcementBytesOf(record), packRecord(record, 'none').kind]).toEqual([bytes, kind])
})

it.each(['snappy', 'zstd'] as const)('stores a record as it is unless %s makes it smaller', (compression) => {
  // With more and more zeros, the compressed size falls below that of the record
  const records = Array.from({ length: 60 }, (_, zeros) => noise.slice(0, 100).fill(0, 0, zeros))
  const outcomes = records
    .map((record) => packRecord(record, compression))
    .map(({ kind, body }) => `${kind === kindRecord} ${Math.sign(body.length - 100)}`)
  expect([...new Set(outcomes)]).toEqual(['true 0', 'false -1'])
})
