// Encodes and decodes write batches. A write batch is a record that one publisher (one run of a node) appends to one
// shard's log. Only such records change a shard. A publisher sends the labels of a series once, in an announcement
// before its first sample, and afterwards only a number, the ref. Each publisher begins without refs.
//
// The parts of a record, in order and little-endian:
//
//   header                64 bytes: the magic "PWB2", and the fields of `fieldOffset`
//   values, times, refs   one column each, packed; see batch-columns.ts
//   released              u32[]: refs that the publisher will not use until it announces them again
//   announcements         each is a difference from the previous one, with these fields:
//                           varint    ref − (previous ref + 1)
//                           varint    creation time − previous creation time, in µs
//                           uvarint   the number of leading label bytes that equal those of the previous announcement
//                           uvarint   the number of trailing label bytes that do
//                           uvarint   the number of label bytes in between, followed by these bytes
//                         In record format 2, the labels may begin with a tag that names the server of an HA pair
//                         (src/core/model/senders/replica-tag.ts)
//   histograms            a msgpack array; see batch-histograms.ts
//   exemplars, deletions  msgpack arrays, because they are rare. Limits and origins follow the exemplars
//                         (batch-parts.ts)
//   start times           of the samples; see batch-starts.ts. Empty if no sample has one. Release 0.1.0 cannot read
//                         records that have them
//
// The limits are those for the number of series, which the shard applies to the announced ones. A sample's origin is
// the kind of its sender, such as the standby of an HA pair. The out-of-order window is how far a sample may lie behind
// the shard's newest one. These and the age of backlogs are in the record, so that all replicas accept the same
// samples.
//
// older-batches.ts reads announcements without creation times (see `datedAnnouncementsFlag`).
import { commonPrefix, commonSuffix, viewOf } from '../../src/core/base/byte-ranges.ts'
import { assert } from '../../src/core/base/assert.ts'
import { ByteWriter } from '../../src/core/base/bytes.ts'
import { firstCapacity, growTo } from '../../src/core/base/grow-column.ts'
import type { SampleBatch } from '../../src/core/model/appender.ts'
import { ReusedBuckets } from '../../src/core/model/bucket-pool.ts'
import { origin, type Origin } from '../../src/core/model/senders/sample-origin.ts'
import { readAnnouncements } from './announcements.ts'
import { corrupt, packRuns, packValues, unpackRuns, unpackValues } from './batch-columns.ts'
import { HistogramListWriter, unpackHistograms } from './batch-histograms.ts'
import { packStarts, unpackStarts } from './batch-starts.ts'
import { packList, packExemplars, unpackList, unpackExemplars } from './batch-parts.ts'
import type { BatchDeletion, BatchExemplar, BatchHistogram, BatchLimits, WriteBatch } from './batch-parts.ts'
import { fromUndatedAnnouncements } from './older-batches.ts'
import { olderBacklogMs, type OriginRun } from './older-origins.ts'

const magic = 0x32425750
const headerBytes = 64
/** The byte offsets of the fields that follow the magic. The two in milliseconds are f64, and all others u32. */
const fieldOffset = {
  flags: 4,
  samples: 8,
  valueBytes: 12,
  appendedMs: 16,
  announcementBytes: 24,
  histogramBytes: 28,
  exemplarBytes: 32,
  startTimeBytes: 36,
  deletionBytes: 40,
  releasedRefs: 44,
  timeBytes: 48,
  refBytes: 52,
  outOfOrderWindowMs: 56,
} as const

// The bits of `flags`. A plain column is not packed: it has an f64 for each time, or a u32 for each ref.
const plainTimesFlag = 1
const plainRefsFlag = 2
const cutStaleSeriesFlag = 4
const datedAnnouncementsFlag = 8
const spooledFlag = 16
const clockCheckFlag = 32
/** Bits 8–11 of `flags` hold log2 of the shard's modulus, if the shard has split. */
const modulusShift = 8
const modulusMask = 0xf

/** The position of the origin in an `OriginRun`. */
const originIndex = 2

/** The estimated size of an exemplar, deletion or similar item without its texts. msgpack repeats all field names. */
const itemBytes = 70
/** The estimated size of a float sample. */
const floatSampleBytes = 16
// Most parts of most records are empty, so they share these arrays
const noBytes = new Uint8Array(0)
const noRefs = new Uint32Array(0)

/**
 * Memory for decoded columns, which is reused from one batch to the next. `bits` is a view of `values` with two u32 for
 * each, because staleness markers are recognized by their bits.
 */
export class BatchColumns {
  refs = new Uint32Array(0)
  values = new Float64Array(0)
  bits = new Uint32Array(0)
  times = new Float64Array(0)
  readonly buckets = new ReusedBuckets()

  reserve(samples: number): void {
    if (samples <= this.refs.length) return
    const capacity = Math.max(samples, this.refs.length * 2)
    this.refs = new Uint32Array(capacity)
    this.bits = new Uint32Array(capacity * 2)
    this.values = new Float64Array(this.bits.buffer)
    this.times = new Float64Array(capacity)
  }
}

/**
 * Memory for packed columns, until the size of the record is known. All builders share it, because packing is never
 * interrupted.
 */
const packedColumns = new ByteWriter(4096)

/** The u32 at an offset of the header; 0 if the record has no such header. */
function readHeaderField(record: Uint8Array, offset: number): number {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  return record.length >= headerBytes && view.getUint32(0, true) === magic ? view.getUint32(offset, true) : 0
}

/**
 * Marks a record as spooled: it waits on its writer's disk. Raises its out-of-order window to at least `windowMs`,
 * because its samples arrive late.
 */
export function markSpooled(record: Uint8Array, windowMs: number): void {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  if (record.length < headerBytes || view.getUint32(0, true) !== magic) return
  view.setUint32(fieldOffset.flags, view.getUint32(fieldOffset.flags, true) | spooledFlag, true)
  const oldWindowMs = view.getFloat64(fieldOffset.outOfOrderWindowMs, true)
  view.setFloat64(fieldOffset.outOfOrderWindowMs, Math.max(windowMs, oldWindowMs), true)
}

/**
 * Widens the window of a spooled record, so that its samples are accepted by a shard whose newest sample is from
 * `untilMs`.
 */
export function extendLateWindow(record: Uint8Array, untilMs: number): void {
  if (!wasSpooled(record)) return
  const appendedMs = viewOf(record).getFloat64(fieldOffset.appendedMs, true)
  markSpooled(record, untilMs - appendedMs)
}

/** Whether a record has waited on its writer's disk. If so, records before it in the log may have newer samples. */
export function wasSpooled(record: Uint8Array): boolean {
  return (readHeaderField(record, fieldOffset.flags) & spooledFlag) !== 0
}

/**
 * Asks the shard to compare its newest sample with the record's time. If a wrong clock has put that sample far into the
 * future, the shard would reject all new ones, so it sets its own time back. Older releases ignore the flag.
 */
export function markClockCheck(record: Uint8Array): void {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  view.setUint32(fieldOffset.flags, view.getUint32(fieldOffset.flags, true) | clockCheckFlag, true)
}

/** Whether a record asks for a clock check. A spooled record does not: its time says nothing about the present. */
export function isClockCheck(record: Uint8Array): boolean {
  return (readHeaderField(record, fieldOffset.flags) & (clockCheckFlag | spooledFlag)) === clockCheckFlag
}

export function hasDeletions(record: Uint8Array): boolean {
  return readHeaderField(record, fieldOffset.deletionBytes) > 0
}

/**
 * Marks a record as made for a shard with this modulus. Shard `s` has the series whose hash is `s` modulo its modulus,
 * which a split doubles. A replica whose modulus is smaller splits before it applies the record.
 */
export function markModulus(record: Uint8Array, modulus: number): Uint8Array {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  const modulusBits = Math.log2(modulus) << modulusShift
  view.setUint32(fieldOffset.flags, view.getUint32(fieldOffset.flags, true) | modulusBits, true)
  return record
}

/**
 * The modulus that a record is marked with, or 1. If the shard's modulus is larger, the record was made before a split,
 * and may have series that now belong to other shards.
 */
export function modulusOfRecord(record: Uint8Array): number {
  const log2Modulus = (readHeaderField(record, fieldOffset.flags) >> modulusShift) & modulusMask
  return 1 << log2Modulus
}

/**
 * Whether a record may be applied twice, which is so if it has no deletions. Appending a sample that is already stored
 * changes nothing.
 */
export function isRepeatable(record: Uint8Array): boolean {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  return record.length >= headerBytes && view.getUint32(fieldOffset.deletionBytes, true) === 0
}

/** The size of a record's announcements. */
export function announcementBytesOf(record: Uint8Array): number {
  return readHeaderField(record, fieldOffset.announcementBytes)
}

/** When a record was written. */
export function appendedMsOf(record: Uint8Array): number {
  const fieldEnd = fieldOffset.appendedMs + Float64Array.BYTES_PER_ELEMENT
  if (record.length < fieldEnd) return 0
  return new DataView(record.buffer, record.byteOffset).getFloat64(fieldOffset.appendedMs, true)
}

/** Dates a record that was encoded earlier than it is sent. */
export function setAppendedMs(record: Uint8Array, appendedMs: number): void {
  viewOf(record).setFloat64(fieldOffset.appendedMs, appendedMs, true)
}

/** Returns the series limits for a record with these announcements; null if none apply. */
export type LimitsOf = (announcements: Uint8Array) => BatchLimits | null

/** Collects what goes into one record; reused after `encode`. */
export class WriteBatchBuilder {
  /** The number of float samples. */
  length = 0
  #refs = new Uint32Array(firstCapacity)
  #values = new Float64Array(firstCapacity)
  #bits = new Uint32Array(this.#values.buffer)
  #times = new Float64Array(firstCapacity)
  /** Start times of the samples so far, then zeros. Null if no sample has one. */
  #startTimes: Float64Array | null = null
  #announcements = new ByteWriter(firstCapacity)
  // The last announcement, from which the next one is encoded as a difference
  #lastRef = -1
  #lastCreatedUs = 0
  readonly #lastLabels = new ByteWriter(firstCapacity)
  /** The queue of refs that wait for a record to release them. */
  #pendingReleases: number[] = []
  readonly #histograms = new HistogramListWriter()
  #exemplars: BatchExemplar[] = []
  #deletions: BatchDeletion[] = []
  /** For each change of the samples' origin: the numbers of floats and histograms before it, and the new origin. */
  #origins: OriginRun[] = []
  #cutStaleSeries = false
  /**
   * The estimated size of histograms, exemplars, deletions and origins. `cutStaleSeries` adds to it too, so that the
   * builder is not `empty`.
   */
  #otherBytes = 0
  readonly #releasesMax: number

  /** @param releasesMax the most refs that one record releases. Further ones wait for the next record. */
  constructor(releasesMax = Infinity) {
    this.#releasesMax = releasesMax
  }

  get empty(): boolean {
    return (
      this.length === 0 &&
      this.#announcements.length === 0 &&
      this.#pendingReleases.length === 0 &&
      this.#otherBytes === 0
    )
  }

  /** About the size of the record. */
  get byteLength(): number {
    return (
      headerBytes +
      this.length * floatSampleBytes +
      this.#announcements.length +
      Math.min(this.#pendingReleases.length, this.#releasesMax) * 4 +
      this.#otherBytes
    )
  }

  /** @param createdUs when the series was created, if it is new. This orders series over all shards and nodes. */
  announce(ref: number, labelBytes: Uint8Array, createdUs = 0): void {
    this.announceRange(ref, viewOf(labelBytes), labelBytes.length, createdUs)
  }

  /** Like `announce`, for the first `length` bytes of a view. */
  announceRange(ref: number, labels: DataView, length: number, createdUs: number): void {
    const last = this.#lastLabels
    const sharedBytesMax = Math.min(length, last.length)
    const prefix = commonPrefix(last.view, 0, labels, 0, sharedBytesMax)
    const suffix = commonSuffix(last.view, last.length, labels, length, sharedBytesMax - prefix)

    const out = this.#announcements
    out.varint(ref - this.#lastRef - 1)
    out.varint(createdUs - this.#lastCreatedUs)
    out.uvarint(prefix)
    out.uvarint(suffix)
    out.uvarint(length - prefix - suffix)
    out.range(labels, prefix, length - suffix)
    this.#lastRef = ref
    this.#lastCreatedUs = createdUs
    // Keep these labels for the next announcement. The common prefix is already in place.
    last.length = prefix
    last.range(labels, prefix, length)
  }

  #clearAnnouncements(): void {
    this.#announcements.length = 0
    this.#lastRef = -1
    this.#lastCreatedUs = 0
    this.#lastLabels.length = 0
  }

  release(ref: number): void {
    this.#pendingReleases.push(ref)
  }

  /**
   * Whether the next record may release refs, which only a record without samples does. A record may be applied twice,
   * and the second time, its samples would lack the refs that it has released.
   */
  get releasesNow(): boolean {
    return this.length === 0 && this.#histograms.byteLength === 0
  }

  /** The number of refs that the next record releases, from the start of the queue. */
  get releaseCount(): number {
    return this.releasesNow ? Math.min(this.#pendingReleases.length, this.#releasesMax) : 0
  }

  /** Sets the origin of the samples that are added from now on, until the record is encoded. */
  setOrigin(next: Origin): void {
    const current = this.#origins.at(-1)?.[originIndex] ?? origin.plain
    if (next === current) return
    this.#origins.push([this.length, this.#histograms.count, next])
    this.#otherBytes += itemBytes
  }

  add(ref: number, timeMs: number, value: number): void {
    const i = this.length
    if (i === this.#refs.length) this.#grow()
    this.#refs[i] = ref
    this.#values[i] = value
    this.#times[i] = timeMs
    this.length = i + 1
  }

  /** Adds samples [from, to) of an append, which all belong to one series. */
  addRun(
    ref: number,
    { values, times, timeMs }: Pick<SampleBatch, 'values' | 'times' | 'timeMs'>,
    from: number,
    to: number,
  ): void {
    const first = this.length
    this.length = first + to - from
    while (this.length > this.#refs.length) this.#grow()
    const intoRefs = this.#refs
    const intoValues = this.#values
    const intoTimes = this.#times
    for (let i = from, offset = first; i < to; i++, offset++) {
      intoRefs[offset] = ref
      intoValues[offset] = values[i]!
      intoTimes[offset] = times === null ? timeMs : times[i]!
    }
  }

  /** Gives the sample that was added last a start time. */
  startedAt(startTimeMs: number): void {
    if (startTimeMs === 0) return
    this.#startTimes ??= new Float64Array(this.#times.length)
    this.#startTimes[this.length - 1] = startTimeMs
  }

  addHistogram(sample: BatchHistogram): void {
    const bytesBefore = this.#histograms.byteLength
    this.#histograms.add(sample)
    this.#otherBytes += this.#histograms.byteLength - bytesBefore
  }

  addExemplar(exemplar: BatchExemplar): void {
    this.#exemplars.push(exemplar)
    this.#otherBytes += itemBytes
    // msgpack puts up to three bytes before a text, and UTF-8 has at most three bytes for each UTF-16 code unit
    for (const text of exemplar.labels) this.#otherBytes += 3 + text.length * 3
  }

  addDeletion(deletion: BatchDeletion): void {
    this.#deletions.push(deletion)
    this.#otherBytes += itemBytes
  }

  /** Asks that series that have ended before this record be cut into blocks. */
  cutStaleSeries(): void {
    this.#cutStaleSeries = true
    this.#otherBytes += itemBytes
  }

  /** The announcements made so far, in the form of a record's. */
  announced(): Uint8Array {
    return this.#announcements.written().slice()
  }

  get announcementBytes(): number {
    return this.#announcements.length
  }

  /** Removes the announcements made so far, and returns them. */
  takeAnnouncements(): Uint8Array {
    const bytes = this.announced()
    this.#clearAnnouncements()
    return bytes
  }

  /**
   * Takes over the announcements and releases of a batch that was not stored: later samples need them.
   * They go before those in this builder.
   */
  carryOver(failed: WriteBatch): void {
    const laterAnnouncements = this.takeAnnouncements()
    const announceAgain = (ref: number, bytes: Uint8Array, from: number, to: number, createdUs: number): void =>
      this.announce(ref, bytes.subarray(from, to), createdUs)
    readAnnouncements(failed.announcements, announceAgain)
    readAnnouncements(laterAnnouncements, announceAgain)
    this.#pendingReleases = Array.from(failed.released).concat(this.#pendingReleases)
  }

  /** Removes the series that are both announced and released, and returns their refs. They must have no samples. */
  dropReleased(): Set<number> {
    const released = new Set(this.#pendingReleases)
    const dropped = new Set<number>()
    readAnnouncements(this.takeAnnouncements(), (ref, bytes, from, to, createdUs) => {
      if (released.has(ref)) dropped.add(ref)
      else this.announce(ref, bytes.subarray(from, to), createdUs)
    })
    this.#pendingReleases = this.#pendingReleases.filter((ref) => !dropped.has(ref))
    return dropped
  }

  #grow(): void {
    const size = this.#refs.length * 2
    const refs = new Uint32Array(size)
    refs.set(this.#refs)
    // Values are copied as bits, because a staleness marker is a NaN whose exact bits must be preserved
    const bits = new Uint32Array(size * 2)
    bits.set(this.#bits)
    const times = new Float64Array(size)
    times.set(this.#times)
    this.#refs = refs
    this.#bits = bits
    this.#values = new Float64Array(bits.buffer)
    this.#times = times
    if (this.#startTimes !== null) this.#startTimes = growTo(this.#startTimes, size)
  }

  /**
   * Returns the record in a new buffer, which the caller may transfer.
   * The builder is empty afterwards, except for refs that later records release.
   * @param limitsOf returns the limits for the record's announcements.
   * @param backlogMs see `WriteBatch`.
   */
  encode(appendedMs: number, outOfOrderWindowMs = 0, limitsOf?: LimitsOf, backlogMs = olderBacklogMs): Uint8Array {
    const n = this.length
    // Pack the columns. Times and refs stay plain if packing does not make them smaller.
    packedColumns.length = 0
    packValues(this.#values, this.#bits, n, packedColumns)
    const valueBytes = packedColumns.length
    const areTimesPlain = !packRuns(this.#times, n, packedColumns, n * 8)
    const timeBytes = areTimesPlain ? n * 8 : packedColumns.length - valueBytes
    const refsFrom = packedColumns.length
    const areRefsPlain = !packRuns(this.#refs, n, packedColumns, n * 4)
    const refBytes = areRefsPlain ? n * 4 : packedColumns.length - refsFrom
    const startsFrom = packedColumns.length
    if (this.#startTimes !== null) packStarts(this.#startTimes, n, packedColumns)
    const startBytes = packedColumns.length - startsFrom

    const announcementBytes = this.#announcements.length
    const releaseCount = this.releaseCount
    const histograms = this.#histograms.byteLength === 0 ? noBytes : this.#histograms.take()
    const limits = limitsOf?.(this.#announcements.written()) ?? null
    const exemplars = packExemplars(this.#exemplars, limits, this.#origins, backlogMs)
    const deletions = packList(this.#deletions)

    // Lay out the record. Its tail is all parts from the announcements on.
    const timesOffset = headerBytes + valueBytes
    const refsOffset = timesOffset + timeBytes
    const releasedOffset = refsOffset + refBytes
    const tailOffset = releasedOffset + releaseCount * 4
    const record = new Uint8Array(
      tailOffset + announcementBytes + histograms.length + exemplars.length + deletions.length + startBytes,
    )

    const view = new DataView(record.buffer)
    view.setUint32(0, magic, true)
    const flags =
      (areTimesPlain ? plainTimesFlag : 0) |
      (areRefsPlain ? plainRefsFlag : 0) |
      (this.#cutStaleSeries ? cutStaleSeriesFlag : 0) |
      datedAnnouncementsFlag
    view.setUint32(fieldOffset.flags, flags, true)
    view.setUint32(fieldOffset.samples, n, true)
    view.setUint32(fieldOffset.valueBytes, valueBytes, true)
    view.setFloat64(fieldOffset.appendedMs, appendedMs, true)
    view.setUint32(fieldOffset.announcementBytes, announcementBytes, true)
    view.setUint32(fieldOffset.histogramBytes, histograms.length, true)
    view.setUint32(fieldOffset.exemplarBytes, exemplars.length, true)
    view.setUint32(fieldOffset.startTimeBytes, startBytes, true)
    view.setUint32(fieldOffset.deletionBytes, deletions.length, true)
    view.setUint32(fieldOffset.releasedRefs, releaseCount, true)
    view.setUint32(fieldOffset.timeBytes, timeBytes, true)
    view.setUint32(fieldOffset.refBytes, refBytes, true)
    view.setFloat64(fieldOffset.outOfOrderWindowMs, outOfOrderWindowMs, true)

    const { bytes } = packedColumns
    // `bytes` has the packed columns in the record's order, so one call copies all up to the first plain column. For
    // a small record, a view for each column would cost more than the copying.
    record.set(bytes.subarray(0, areTimesPlain ? refsFrom : startsFrom), headerBytes)
    if (areTimesPlain) record.set(columnBytes(this.#times, n), timesOffset)
    if (areRefsPlain) record.set(columnBytes(this.#refs, n), refsOffset)
    // Packed refs that follow plain times were not part of the first copy
    else if (areTimesPlain) record.set(bytes.subarray(refsFrom, startsFrom), refsOffset)
    for (let i = 0; i < releaseCount; i++) view.setUint32(releasedOffset + i * 4, this.#pendingReleases[i]!, true)

    let offset = tailOffset
    if (offset < record.length) {
      const startTimes = bytes.subarray(startsFrom, packedColumns.length)
      for (const part of [this.#announcements.written(), histograms, exemplars, deletions, startTimes]) {
        record.set(part, offset)
        offset += part.length
      }
    }
    assert(offset === record.length, 'write batch parts do not add up')

    this.#clear(releaseCount)
    return record
  }

  /** Forgets what was encoded, including the first `releaseCount` of the refs that wait for their release. */
  #clear(releaseCount: number): void {
    this.length = 0
    this.#startTimes = null
    this.#clearAnnouncements()
    this.#otherBytes = 0
    this.#cutStaleSeries = false
    if (releaseCount > 0) this.#pendingReleases = this.#pendingReleases.slice(releaseCount)
    if (this.#exemplars.length > 0) this.#exemplars = []
    if (this.#deletions.length > 0) this.#deletions = []
    if (this.#origins.length > 0) this.#origins = []
  }
}

function columnBytes(column: Float64Array | Uint32Array, n: number): Uint8Array {
  return new Uint8Array(column.buffer, 0, n * column.BYTES_PER_ELEMENT)
}

/**
 * Reads a record.
 * @param reused receives the samples and the buckets of histograms; without it, the batch has its own memory.
 * Throws PromhiveError STORAGE_CORRUPT if the lengths are inconsistent. The log's checksum has confirmed the bytes, so
 * this means a bug, or that another program wrote them.
 */
export function decodeWriteBatch(record: Uint8Array, reused?: BatchColumns): WriteBatch {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  if (record.length < headerBytes || view.getUint32(0, true) !== magic)
    throw corrupt(`${record.length} bytes without its header`)

  const flags = view.getUint32(fieldOffset.flags, true)
  const n = view.getUint32(fieldOffset.samples, true)
  const readU32 = (offset: number): number => view.getUint32(offset, true)
  const releaseCount = readU32(fieldOffset.releasedRefs)
  const timesOffset = headerBytes + readU32(fieldOffset.valueBytes)
  const refsOffset = timesOffset + readU32(fieldOffset.timeBytes)
  const releasedOffset = refsOffset + readU32(fieldOffset.refBytes)
  let offset = releasedOffset + releaseCount * 4
  const tailBytes =
    readU32(fieldOffset.announcementBytes) +
    readU32(fieldOffset.histogramBytes) +
    readU32(fieldOffset.exemplarBytes) +
    readU32(fieldOffset.deletionBytes) +
    readU32(fieldOffset.startTimeBytes)
  // A packed value takes at least half a byte, which bounds the number of samples
  if (offset + tailBytes !== record.length || n > readU32(fieldOffset.valueBytes) * 2)
    throw corrupt(`parts do not add up to ${record.length} bytes`)

  const columns = reused ?? new BatchColumns()
  columns.reserve(n)
  const { values, bits, times, refs } = columns
  unpackValues(record, headerBytes, timesOffset, values, bits, n)
  if ((flags & plainTimesFlag) === 0) unpackRuns(record, timesOffset, refsOffset, times, n)
  else copyPlainColumn(record, timesOffset, refsOffset, times, n)
  if ((flags & plainRefsFlag) === 0) unpackRuns(record, refsOffset, releasedOffset, refs, n)
  else copyPlainColumn(record, refsOffset, releasedOffset, refs, n)

  // Takes the next part, whose length is in the given field. The calls below must keep the order of the format
  const nextPart = (lengthField: number): Uint8Array => {
    const start = offset
    offset += readU32(lengthField)
    return offset === start ? noBytes : record.subarray(start, offset)
  }
  const storedAnnouncements = nextPart(fieldOffset.announcementBytes)
  const announcements =
    flags & datedAnnouncementsFlag ? storedAnnouncements : fromUndatedAnnouncements(storedAnnouncements)
  const histograms = unpackHistograms(nextPart(fieldOffset.histogramBytes), reused?.buckets)
  const { exemplars, limits, origins, backlogMs } = unpackExemplars(
    nextPart(fieldOffset.exemplarBytes),
    n,
    histograms.length,
  )
  return {
    appendedMs: view.getFloat64(fieldOffset.appendedMs, true),
    length: n,
    outOfOrderWindowMs: view.getFloat64(fieldOffset.outOfOrderWindowMs, true),
    values: values.subarray(0, n),
    bits: bits.subarray(0, n * 2),
    times: times.subarray(0, n),
    refs: refs.subarray(0, n),
    released:
      releaseCount === 0
        ? noRefs
        : Uint32Array.from({ length: releaseCount }, (_, i) => readU32(releasedOffset + i * 4)),
    announcements,
    histograms,
    exemplars,
    limits,
    origins,
    backlogMs,
    deletions: unpackList<BatchDeletion>(nextPart(fieldOffset.deletionBytes)),
    startTimes:
      readU32(fieldOffset.startTimeBytes) === 0 ? null : unpackStarts(nextPart(fieldOffset.startTimeBytes), n),
    cutStaleSeries: (flags & cutStaleSeriesFlag) !== 0,
  }
}

function copyPlainColumn(
  record: Uint8Array,
  from: number,
  to: number,
  column: Float64Array | Uint32Array,
  n: number,
): void {
  if (to - from !== n * column.BYTES_PER_ELEMENT) throw corrupt(`a plain column takes ${to - from} bytes`)
  columnBytes(column, n).set(record.subarray(from, to))
}
