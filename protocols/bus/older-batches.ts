// Reads the forms of write batches that only old logs contain. Early batches of the second version lack the creation
// times of series. Those of the first version have plain columns, aligned to multiples of 8 so that typed arrays can be
// views of the record.
//
// The layout of the first version:
//
//   ┌ header 48 B ┬ window ┬ values f64[n] ┬ times f64[n] or runs ┬ refs u32[n] ┬ released u32[] ┬ …
//   … ┬ announcements ┬ histograms ┬ exemplars ┬ deletions ┐
//
//   header   the magic "PWB1", and the fields of `fieldOffset`
//   window   f64, only with `windowFlag`: the out-of-order window
//   runs     (f64 timeMs, f64 count) each: samples that share a timestamp
//   announcements  uvarint ref, uvarint length, canonical label bytes
import { ByteReader, ByteWriter } from '../../src/core/base/bytes.ts'
import { corrupt } from './batch-columns.ts'
import { olderBacklogMs } from './older-origins.ts'
import {
  unpackList,
  type BatchDeletion,
  type BatchExemplar,
  type BatchHistogram,
  type WriteBatch,
} from './batch-parts.ts'

const magic = 0x31425750
const headerBytes = 48
/** The byte offsets of the header's fields. `appendedMs` is an f64, and all others are u32. Offset 36 is unused. */
const fieldOffset = {
  flags: 4,
  samples: 8,
  timeRuns: 12,
  appendedMs: 16,
  announcementBytes: 24,
  histogramBytes: 28,
  exemplarBytes: 32,
  deletionBytes: 40,
  releasedRefs: 44,
} as const

// The bits of `flags`
const timeRunsFlag = 1
const windowFlag = 2
const cutStaleSeriesFlag = 4

/** Whether a record has the first version of the format. */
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
  const flags = view.getUint32(fieldOffset.flags, true)
  const sampleCount = view.getUint32(fieldOffset.samples, true)
  const runCount = view.getUint32(fieldOffset.timeRuns, true)
  const announcementBytes = view.getUint32(fieldOffset.announcementBytes, true)
  const histogramBytes = view.getUint32(fieldOffset.histogramBytes, true)
  const exemplarBytes = view.getUint32(fieldOffset.exemplarBytes, true)
  const deletionBytes = view.getUint32(fieldOffset.deletionBytes, true)
  const releasedCount = view.getUint32(fieldOffset.releasedRefs, true)

  const valuesOffset = headerBytes + (flags & windowFlag ? 8 : 0)
  const timesOffset = valuesOffset + sampleCount * 8
  const refsOffset = timesOffset + (flags & timeRunsFlag ? runCount * 16 : sampleCount * 8)
  const tailOffset = refsOffset + (sampleCount + releasedCount) * 4
  if (tailOffset + announcementBytes + histogramBytes + exemplarBytes + deletionBytes !== record.length) {
    throw corrupt(`parts do not add up to ${record.length} bytes`)
  }

  const buffer = record.buffer
  const base = record.byteOffset
  const times =
    flags & timeRunsFlag
      ? expandTimeRuns(new Float64Array(buffer, base + timesOffset, runCount * 2), sampleCount)
      : new Float64Array(buffer, base + timesOffset, sampleCount)

  let offset = tailOffset
  // The calls below must keep the order of the format
  const nextPart = (length: number): Uint8Array => {
    const start = offset
    offset += length
    return record.subarray(start, offset)
  }
  return {
    appendedMs: view.getFloat64(fieldOffset.appendedMs, true),
    length: sampleCount,
    outOfOrderWindowMs: flags & windowFlag ? view.getFloat64(headerBytes, true) : 0,
    values: new Float64Array(buffer, base + valuesOffset, sampleCount),
    bits: new Uint32Array(buffer, base + valuesOffset, sampleCount * 2),
    times,
    refs: new Uint32Array(buffer, base + refsOffset, sampleCount),
    released: new Uint32Array(buffer, base + refsOffset + sampleCount * 4, releasedCount),
    announcements: fromPlainAnnouncements(nextPart(announcementBytes)),
    histograms: unpackList<BatchHistogram>(nextPart(histogramBytes)),
    exemplars: unpackList<BatchExemplar>(nextPart(exemplarBytes)),
    deletions: unpackList<BatchDeletion>(nextPart(deletionBytes)),
    limits: null,
    origins: null,
    backlogMs: olderBacklogMs,
    startTimes: null,
    cutStaleSeries: (flags & cutStaleSeriesFlag) !== 0,
  }
}

/** @param runs a time and the number of samples that share it, in turn. */
function expandTimeRuns(runs: Float64Array, sampleCount: number): Float64Array {
  const times = new Float64Array(sampleCount)
  let start = 0
  for (let i = 0; i < runs.length; i += 2) {
    const end = Math.min(sampleCount, start + runs[i + 1]!)
    times.fill(runs[i]!, start, end)
    start = end
  }
  return times
}

/** Converts the announcements of the first version, each of which has its whole ref and all its label bytes. */
function fromPlainAnnouncements(bytes: Uint8Array): Uint8Array {
  let lastRef = -1
  return convertAnnouncements(bytes, (reader) => {
    const ref = reader.uvarint()
    const refStep = ref - lastRef - 1
    lastRef = ref
    return { refStep, prefix: 0, suffix: 0 }
  })
}

/** Converts the early announcements of the second version, which lack the creation times. */
export function fromUndatedAnnouncements(bytes: Uint8Array): Uint8Array {
  return convertAnnouncements(bytes, (reader) => ({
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
function convertAnnouncements(
  bytes: Uint8Array,
  readHead: (reader: ByteReader) => Record<'refStep' | 'prefix' | 'suffix', number>,
): Uint8Array {
  const out = new ByteWriter(bytes.length + 64)
  const reader = new ByteReader(bytes)
  const createdUsStep = 0
  while (reader.remaining() > 0) {
    const { refStep, prefix, suffix } = readHead(reader)
    const labels = reader.raw(reader.uvarint())
    out.varint(refStep)
    for (const number of [createdUsStep, prefix, suffix, labels.length]) out.uvarint(number)
    out.raw(labels)
  }
  return out.written()
}
