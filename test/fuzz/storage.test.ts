// Bytes on a disk: chunks, the index of a block, write-ahead logs.
// Checksums are made to fit again after the damage, so that it reaches what reads them.
import { expect } from 'vitest'
import { openEmbeddedLog } from '../../cluster/embedded/log.ts'
import { readAnnouncements } from '../../protocols/bus/announcements.ts'
import { decodeWriteBatch, WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import { unsnappy } from '../../protocols/remote/snappy.ts'
import { crc32c } from '../../src/core/base/crc32c.ts'
import { finishSteps } from '../../src/core/base/steps.ts'
import type { Rng } from '../../src/core/base/rng.ts'
import type { Histogram } from '../../src/core/model/histogram.ts'
import { labelBytes } from '../../src/core/model/label-bytes.ts'
import { SampleColumns } from '../../src/core/model/samples.ts'
import { BlockReader } from '../../src/storage/tsdb/block/reader.ts'
import { PageCache } from '../../src/storage/tsdb/block/pages.ts'
import { decodeChunk, sampleCount } from '../../src/storage/tsdb/chunks/decode.ts'
import { encodeChunks } from '../../src/storage/tsdb/chunks/encode.ts'
import { encodeXor2 } from '../../src/storage/tsdb/chunks/xor2.ts'
import { importHead } from '../../src/storage/tsdb/wal-import/import-head.ts'
import { damaged, fuzz, noise, readOrRefuse } from '../support/fuzz.ts'
import { readAll, writeBlock, xorChunks, type Row } from '../support/tsdb/blocks.ts'
import { MemoryDisk } from '../support/tsdb/memory-disk.ts'
import {
  deletionRecord,
  exemplarRecord,
  histogramRecord,
  logSegment,
  metadataRecord,
  samplesRecord,
  seriesRecord,
} from '../support/tsdb/prometheus-log.ts'

const histogram: Histogram = {
  isFloat: false,
  schema: 1,
  zeroThreshold: 0.001,
  zeroCount: 2,
  count: 12,
  sum: 18.4,
  positiveSpans: [
    { offset: 0, length: 2 },
    { offset: 3, length: 1 },
  ],
  negativeSpans: [{ offset: -1, length: 1 }],
  positiveBuckets: Float64Array.of(4, 5, 1),
  negativeBuckets: Float64Array.of(0),
  customBounds: null,
  counterReset: 0,
}

/** Samples of one kind: floats, or histograms whose counts rise. */
function columnsOf(rng: Rng): SampleColumns {
  const columns = new SampleColumns()
  const kind = rng.below(3)
  const length = 1 + rng.below(40)
  let time = rng.below(1e9)
  if (kind > 0) columns.histograms = []
  for (let i = 0; i < length; i++) {
    columns.reserve(1)
    columns.times[i] = time += rng.chance(0.8) ? 15_000 : 1 + rng.below(1e6)
    columns.values[i] = rng.chance(0.5) ? i : rng.next() * 1e6
    if (kind > 0) {
      const grown = { ...histogram, isFloat: kind === 2, count: 12 + i, positiveBuckets: Float64Array.of(4 + i, 5, 1) }
      columns.histograms!.push(grown)
    }
    columns.length++
  }
  return columns
}

fuzz('chunks of every encoding: as they were, or an error that leaves nothing behind', 500, (rng) => {
  const columns = columnsOf(rng)
  const into = new SampleColumns()
  for (const { encoding, bytes } of encodeChunks(columns)) decodeChunk(encoding, bytes, -Infinity, Infinity, into)
  expect(Array.from(into.times.subarray(0, into.length))).toEqual(Array.from(columns.times.subarray(0, columns.length)))
  const [chunk] = encodeChunks(columns)
  const isFloat = columns.histograms === null
  const good =
    isFloat && rng.chance(0.5) ? encodeXor2(columns.times, columns.bits, null, 0, columns.length) : chunk!.bytes
  const bytes = rng.chance(0.1) ? noise(rng, 60) : damaged(good, rng)
  for (let encoding = 0; encoding <= 7; encoding++) {
    const before = into.length
    const read = readOrRefuse(() => (decodeChunk(encoding, bytes, -Infinity, Infinity, into), true))
    if (read === null) expect(into.length).toBe(before)
    else expect(into.length - before).toBeLessThanOrEqual(0xffff)
    if (bytes.length >= 2) readOrRefuse(() => sampleCount(encoding, bytes))
  }
})

const rows = Array.from({ length: 12 }, (_, i): Row => {
  const samples = Array.from({ length: 8 }, (_s, k) => [k * 15_000, i * k] as const)
  return { labels: { __name__: 'm', i: String(i), job: `j${i % 3}` }, samples, perChunk: 4 }
})
const blockDisk = new MemoryDisk()
const { ulid } = writeBlock(blockDisk, '/data', rows)
const indexPath = `/data/${ulid}/index`
const intactIndex = blockDisk.files.get(indexPath)!

/** The parts of an index that have a checksum behind them. Layout: prometheus tsdb/docs/format/index.md. */
function checkedParts(index: Uint8Array): [start: number, end: number][] {
  const view = new DataView(index.buffer, index.byteOffset, index.byteLength)
  const tocAt = index.length - 52
  const [symbols, series, labelIndices, , postings, table] = Array.from({ length: 6 }, (_, i) =>
    view.getUint32(tocAt + i * 8 + 4),
  ) as [number, number, number, number, number, number]
  const parts: [number, number][] = [[tocAt, tocAt + 48]]
  const plain = (at: number): number => {
    const end = at + 4 + view.getUint32(at)
    parts.push([at + 4, end])
    return end + 4
  }
  plain(symbols)
  plain(table)
  const seriesEnd = labelIndices > series ? labelIndices : postings
  for (let at = Math.ceil(series / 16) * 16; at < seriesEnd && index[at]! > 0;) {
    // a series of these has fewer than 128 × 128 bytes
    const head = index[at]! < 128 ? 1 : 2
    const length = head === 1 ? index[at]! : (index[at]! & 127) | (index[at + 1]! << 7)
    parts.push([at + head, at + head + length])
    at = Math.ceil((at + head + length + 4) / 16) * 16
  }
  for (let at = postings; at > 0 && at < table && view.getUint32(at) > 0; at = Math.ceil(at / 4) * 4) at = plain(at)
  return parts
}
const parts = checkedParts(intactIndex)

fuzz('the index of a block, its checksums mended: an answer, or an error that names the file', 300, (rng) => {
  const index = intactIndex.slice()
  const [start, end] = parts[rng.below(parts.length)]!
  for (let edits = 1 + rng.below(3); edits > 0; edits--) {
    const at = start + rng.below(end - start)
    index[at] = rng.chance(0.5) ? rng.below(256) : [0, 1, 0x7f, 0x80, 0xff][rng.below(5)]!
  }
  new DataView(index.buffer).setUint32(end, crc32c(index.subarray(start, end)))
  blockDisk.files.set(indexPath, index)
  readOrRefuse(() => {
    const block = new BlockReader(blockDisk, `/data/${ulid}`, new PageCache(1 << 20))
    const query = { startMs: 0, endMs: 1e9 }
    readAll(block.select({ matchers: [], ...query }))
    readAll(block.select({ matchers: [{ name: 'job', kind: '=~', value: 'j[01]' }], ...query }))
    for (const name of block.labelNames()) block.labelValues(name)
  })
  blockDisk.files.set(indexPath, intactIndex)
})

const labels = ['__name__', 'a', 'job', 'j']
const records = [
  seriesRecord([[1, labels], [2, ['__name__', 'b']]]),
  samplesRecord([[1, 1000, 1], [2, 1000, -2], [1, 2000, NaN]]),
  samplesRecord([[1, 3000, 5, 500], [2, 3000, 6]], true),
  histogramRecord(2, 4000, histogram),
  histogramRecord(2, 5000, { ...histogram, isFloat: true }),
  exemplarRecord(1, 2500, 1, ['x', 'y']),
  metadataRecord(1, 1, [['HELP', 'h']]),
  deletionRecord(1, 0, 10),
] // prettier-ignore
const decompress = { snappy: unsnappy, zstd: (bytes: Uint8Array): Uint8Array => bytes }

fuzz("Prometheus' write-ahead log: what can be read, and what is damaged", 250, (rng) => {
  const disk = new MemoryDisk()
  const written = records.map((record) => (rng.chance(0.4) ? damaged(record, rng) : record))
  const segment = logSegment(written)
  disk.write('/data/wal/00000000', rng.chance(0.3) ? damaged(segment, rng) : segment)
  const [chunk] = xorChunks([[1, 1]])
  disk.write('/data/chunks_head/000001', rng.chance(0.5) ? noise(rng, 60) : damaged(chunk!.bytes, rng))
  const sink = { series: () => {}, samples: () => {}, exemplar: () => {}, metadata: () => {} }
  readOrRefuse(() => finishSteps(importHead(disk, '/data', decompress, sink, {})))
})

fuzz('records of our own log: a batch, or an error', 500, (rng) => {
  const builder = new WriteBatchBuilder()
  for (let ref = 0; ref < 3; ref++) builder.announce(ref, labelBytes(['__name__', 'm', 'job', `j${ref}`]), 7)
  for (let i = rng.below(60); i > 0; i--)
    builder.add(rng.below(3), 1_700_000_000_000 + i * 1_000, rng.chance(0.5) ? i : rng.next())
  if (rng.chance(0.5)) builder.addHistogram({ ref: 1, timeMs: 5, histogram })
  const record = builder.encode(7, 11)
  const bytes = rng.chance(0.1) ? noise(rng, 100) : damaged(record, rng)
  readOrRefuse(() => readAnnouncements(decodeWriteBatch(bytes).announcements, () => {}))
})

fuzz('our own log, damaged: what is whole is read', 120, async (rng) => {
  const disk = new MemoryDisk()
  const open = (): ReturnType<typeof openEmbeddedLog> =>
    openEmbeddedLog({ disk, directory: '/wal', segmentBytes: 1 << 16, pause: () => Promise.resolve() })
  const log = await open()
  for (let sequence = 1; sequence <= 4; sequence++) await log.append(0, noise(rng, 300), { publisher: 1, sequence })
  await log.close()
  const path = [...disk.files.keys()].find((name) => name.startsWith('/wal/'))!
  disk.files.set(path, damaged(disk.files.get(path)!, rng))
  try {
    const again = await open()
    let read = 0
    for await (const { bytes } of again.read(0, again.first(0))) read += bytes.length
    expect(read).toBeLessThanOrEqual(4 * 300)
    await again.close()
  } catch (thrown) {
    readOrRefuse(() => {
      throw thrown
    })
  }
})
