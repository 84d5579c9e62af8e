// Reads the forms of write batches that only old logs contain. Early batches of the second version lack the creation
// times of series. Those of the first version have plain columns, aligned to multiples of 8 so that typed arrays can be
// views of the record. A ref is the number that stands for a series, and an announcement gives its labels.
//
//   ┌ header 48 B ┬ window ┬ values f64[n] ┬ times f64[n] or runs ┬ refs u32[n] ┬ released u32[] ┬ …
//   … ┬ announcements ┬ histograms ┬ exemplars ┬ deletions ┐
//
//   header   0 u32 magic "PWB1"   4 u32 flags (1: times are runs, 2: a window, 4: stale series are to be cut)
//            8 u32 samples n   12 u32 runs   16 f64 appendedMs   24 u32 announcement bytes   28 u32 histogram bytes
//           32 u32 exemplar bytes   36 u32 0   40 u32 deletion bytes   44 u32 released refs
//   window   f64, only with flag 2: the out-of-order window
//   runs     (f64 timeMs, f64 count) each: samples that share a timestamp
//   announcements  uvarint ref, uvarint length, canonical label bytes
import { ByteReader, ByteWriter } from '../../src/core/base/bytes.ts'
import { corrupt } from './batch-columns.ts'
import {
  unpacked,
  type BatchDeletion,
  type BatchExemplar,
  type BatchHistogram,
  type WriteBatch,
} from './batch-parts.ts'

const magic = 0x31425750
const headerBytes = 48
const timesAreRuns = 1
const hasOutOfOrderWindow = 2
const cutsStaleSeries = 4

export function isPlainBatch(record: Uint8Array): boolean {
  return record.length >= headerBytes && new DataView(record.buffer, record.byteOffset).getUint32(0, true) === magic
}

/**
 * Reads a batch as views of the record, which is copied only if it does not start at a multiple of 8. Throws
 * PromhiveError STORAGE_CORRUPT.
 */
export function decodePlainBatch(bytes: Uint8Array): WriteBatch {
  const record = bytes.byteOffset % 8 === 0 ? bytes : bytes.slice()
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  const flags = view.getUint32(4, true)
  const n = view.getUint32(8, true)
  const runs = view.getUint32(12, true)
  const announcements = view.getUint32(24, true)
  // The bytes of histograms, exemplars and deletions
  const sizes = [view.getUint32(28, true), view.getUint32(32, true), view.getUint32(40, true)] as const
  const released = view.getUint32(44, true)
  const valuesAt = headerBytes + (flags & hasOutOfOrderWindow ? 8 : 0)
  const timesAt = valuesAt + n * 8
  const refsAt = timesAt + (flags & timesAreRuns ? runs * 16 : n * 8)
  const tailAt = refsAt + (n + released) * 4
  if (tailAt + announcements + sizes[0] + sizes[1] + sizes[2] !== record.length) {
    throw corrupt(`parts do not add up to ${record.length} bytes`)
  }
  const buffer = record.buffer
  const base = record.byteOffset
  let times: Float64Array
  if (flags & timesAreRuns) {
    times = new Float64Array(n)
    const from = new Float64Array(buffer, base + timesAt, runs * 2)
    let i = 0
    for (let r = 0; r < runs * 2; r += 2) {
      const next = Math.min(n, i + from[r + 1]!)
      times.fill(from[r]!, i, next)
      i = next
    }
  } else {
    times = new Float64Array(buffer, base + timesAt, n)
  }
  let at = tailAt
  // Each call takes the next part, so the calls below must keep the order of the format
  const part = (length: number): Uint8Array => record.subarray(at, (at += length))
  return {
    appendedMs: view.getFloat64(16, true),
    length: n,
    outOfOrderWindowMs: flags & hasOutOfOrderWindow ? view.getFloat64(headerBytes, true) : 0,
    values: new Float64Array(buffer, base + valuesAt, n),
    bits: new Uint32Array(buffer, base + valuesAt, n * 2),
    times,
    refs: new Uint32Array(buffer, base + refsAt, n),
    released: new Uint32Array(buffer, base + refsAt + n * 4, released),
    announcements: fromPlainAnnouncements(part(announcements)),
    histograms: unpacked<BatchHistogram>(part(sizes[0])),
    exemplars: unpacked<BatchExemplar>(part(sizes[1])),
    deletions: unpacked<BatchDeletion>(part(sizes[2])),
    limits: null,
    origins: null,
    startTimes: null,
    cutStaleSeries: (flags & cutsStaleSeries) !== 0,
  }
}

function fromPlainAnnouncements(bytes: Uint8Array): Uint8Array {
  let lastRef = -1
  return converted(bytes, (reader) => {
    const ref = reader.uvarint()
    const refStep = ref - lastRef - 1
    lastRef = ref
    return { refStep, prefix: 0, suffix: 0 }
  })
}

export function fromUndatedAnnouncements(bytes: Uint8Array): Uint8Array {
  return converted(bytes, (reader) => ({
    refStep: reader.varint(),
    prefix: reader.uvarint(),
    suffix: reader.uvarint(),
  }))
}

/**
 * Writes announcements in today's form, with a creation time of 0.
 * @param readHead reads what precedes the length of the label bytes. `refStep` is the number of refs skipped since the
 * previous announcement; `prefix` and `suffix` count the label bytes that are repeated from it.
 */
function converted(
  bytes: Uint8Array,
  readHead: (reader: ByteReader) => Record<'refStep' | 'prefix' | 'suffix', number>,
): Uint8Array {
  const out = new ByteWriter(bytes.length + 64)
  for (const reader = new ByteReader(bytes); reader.remaining() > 0;) {
    const { refStep, prefix, suffix } = readHead(reader)
    const labels = reader.raw(reader.uvarint())
    out.varint(refStep)
    for (const number of [0, prefix, suffix, labels.length]) out.uvarint(number)
    out.raw(labels)
  }
  return out.written()
}
