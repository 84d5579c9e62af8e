// Checks a snapshot (snapshot.ts), and restores its series in a head.
//
// A snapshot has one shard's part of the head. `meta` is its last section, and the others are columns with an entry for
// each series or chunk. A publisher's `refs` map its numbers for series to the snapshot's numbers + 1, or to 0.
import { ByteReader } from '../../../core/base/bytes.ts'
import { crc32 } from '../../../core/base/crc32.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import { noLink, placeOffsetMask } from './chunk-table.ts'
import { arenaBytesMax } from './columns.ts'
import type { Head } from './head.ts'
import { HistogramSlot } from './histogram-slot.ts'
import { labelPageEntries } from './label-lists.ts'
import { unpackPieces } from './snapshot-pack.ts'
import { withNewerParts, type AnyMeta } from './older-snapshots.ts'
import {
  checksumBytes,
  columnSections,
  float64s,
  sectionsOf,
  snapshotCodec,
  snapshotHeadBytes,
  snapshotMagic,
  snapshotVersion,
  uint16s,
  uint32s,
  xorBytes,
  type LateSnapshot,
  type ShardState,
  type SnapshotMeta,
  type SnapshotParts,
} from './snapshot.ts'

/** The sections of a snapshot, apart from `meta`. */
type Columns = Readonly<{
  pairBytes: Uint8Array
  labels: Uint32Array
  hashes: Uint32Array
  /** From here to `values`: the state of each series' open float chunk, the one that still takes samples. */
  firstTimes: Float64Array
  counts: Uint16Array
  positions: Uint32Array
  times: Float64Array
  deltas: Float64Array
  windows: Uint16Array
  values: Uint32Array
  openBytes: Uint8Array
  /** These three describe the full chunks. */
  chunkCounts: Uint32Array
  chunkTimes: Float64Array
  chunkPlaces: Uint32Array
  refsByPublisher: readonly Uint32Array[]
  created: Float64Array
}>
/** Makes the error for a part that contradicts the others. */
type UnfitError = (what: string) => PromhiveError

/** Only builds before the first release wrote a lower one. */
export const oldestSnapshotVersion = 2
const headerOffsets = { magic: 0, version: 4, series: 8, chunks: 12 }
const littleEndian = true
/** `LateSnapshot.chunks` has these four numbers for each chunk. */
const lateChunkField = { minTime: 0, span: 1, segment: 2, offset: 3 }
const lateChunkLength = 4
/** A smaller length takes one byte as a varint. */
const oneByteLimit = 128

function readU32(bytes: Uint8Array, offset: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(offset, littleEndian)
}

/**
 * Reads the size of a snapshot from its first bytes, before anything is checked; null if they are not those of a
 * snapshot.
 */
export function snapshotSize(header: Uint8Array): Readonly<{ series: number; chunks: number }> | null {
  if (header.length < snapshotHeadBytes) return null
  if (readU32(header, headerOffsets.magic) !== snapshotMagic) return null
  if (readU32(header, headerOffsets.version) < oldestSnapshotVersion) return null
  return { series: readU32(header, headerOffsets.series), chunks: readU32(header, headerOffsets.chunks) }
}

/** Returns null if the bytes are a complete snapshot, otherwise the reason why not. */
export function checkSnapshot(bytes: Uint8Array): string | null {
  if (bytes.length < snapshotHeadBytes) return `it has ${bytes.length} bytes`
  if (readU32(bytes, headerOffsets.magic) !== snapshotMagic) return 'it is not a snapshot'
  const version = readU32(bytes, headerOffsets.version)
  if (version < oldestSnapshotVersion || version > snapshotVersion) return `version ${version} is not supported`

  const end = bytes.length - checksumBytes
  const isIntact = readU32(bytes, end) === crc32(bytes.subarray(0, end))
  return isIntact ? null : 'checksum does not match'
}

/**
 * Divides a snapshot into its parts. The sections are views of `unpacked`, its decompressed content. Older versions are
 * not compressed: then `unpacked` is null, and they are views of `bytes`. Throws PromhiveError STORAGE_CORRUPT.
 */
export function partsOf(bytes: Uint8Array): SnapshotParts & Readonly<{ unpacked: Uint8Array | null }> {
  const version = readU32(bytes, headerOffsets.version)
  const end = bytes.length - checksumBytes
  const unpacked = version === snapshotVersion ? unpackPieces(bytes, snapshotHeadBytes, end) : null
  const sections = sectionsOf(
    unpacked === null ? new ByteReader(bytes, snapshotHeadBytes, end) : new ByteReader(unpacked),
  )
  const meta = sections.pop()
  if (meta === undefined) throw new PromhiveError('STORAGE_CORRUPT', 'cannot restore a snapshot: it has no sections')
  // Copied, because unpacked values refer to these bytes, and the bytes belong to the caller
  return { ...withNewerParts(snapshotCodec.unpack(meta.slice()) as AnyMeta, sections), unpacked }
}

/**
 * Adds the series of a checked snapshot to the head. After all snapshots, `index` of the head is to be called.
 * Keeps no reference to `bytes`.
 * Throws PromhiveError STORAGE_CORRUPT if the parts contradict each other.
 * @param shard the shard that gets the series, if it may not be the one that wrote them: a new shard starts from its
 * parent's snapshot after a split.
 */
export function restoreSnapshot(head: Head, bytes: Uint8Array, shard?: number): ShardState {
  const parts = partsOf(bytes)
  const state = restoreParts(head, parts, shard ?? parts.meta.shard)
  if (parts.unpacked !== null) freeColumn(parts.unpacked)
  return state
}

function restoreParts(head: Head, parts: SnapshotParts, shard: number): ShardState {
  const { meta } = parts
  const unfitError = (what: string): PromhiveError =>
    new PromhiveError('STORAGE_CORRUPT', `cannot restore snapshot of shard ${shard}: its parts do not fit (${what})`)

  // Everything is checked before anything is added to the head, because half a shard would give wrong answers
  const columns = viewColumns(parts, unfitError)
  const pairUseCounts = checkColumns(columns, meta, unfitError)
  checkMeta(meta, columns.chunkTimes.length, unfitError)
  const histograms = meta.histograms
    .map(({ series, isFloat, bytes }) => ({ series, slot: HistogramSlot.of(isFloat, bytes) }))
    .filter(({ slot }) => slot.sampleCount > 0)

  const pairs = internPairs(head, columns.pairBytes, meta.pairs)
  const segments = meta.segments.map(({ file, used }) => head.chunks.adopt(shard, file, used))
  // Series i of the snapshot gets the number `first` + i in the head
  const first = head.restoreSeries(shard, columns.hashes, columns.labels, pairs, pairUseCounts)

  const { xor } = head
  head.firstTimes.set(columns.firstTimes, first)
  head.created.set(columns.created, first)
  xor.counts.set(columns.counts, first)
  xor.positions.set(columns.positions, first)
  xor.times.set(columns.times, first)
  xor.deltas.set(columns.deltas, first)
  xor.windows.set(columns.windows, first)
  xor.values.set(columns.values, first * 2)
  for (const series of meta.marked) head.mayHaveStaleMarkers[first + series] = 1
  head.restoreOpenChunks(first, uint32s(columns.openBytes))

  head.chunks.restoreAll({
    counts: columns.chunkCounts,
    times: columns.chunkTimes,
    places: columns.chunkPlaces,
    samples: meta.samples,
    segments,
    newest: head.newestChunk,
    first,
  })
  head.histograms.restore(first, histograms, meta.slotBytes)
  if (meta.starts !== undefined) head.starts.restore(first, meta.starts)
  if (meta.replicas !== undefined) head.replicas.restore(first, meta.replicas)

  const lateSeries = meta.outOfOrder ?? []
  for (const late of lateSeries) restoreLateSamples(head, shard, { ...late, series: first + late.series }, segments)
  const newestLateMs = lateSeries.length === 0 ? -Infinity : head.outOfOrder.newestTime(shard)
  head.minTime = Math.min(head.minTime, meta.minTime)
  head.maxTime = Math.max(head.maxTime, meta.maxTime, newestLateMs)

  const publishers = meta.publishers.map(({ id, lastSequence, replicas }, i) => {
    const refs = restoreRefs(head, columns.refsByPublisher[i]!, first)
    return { id, lastSequence, refs, replicas: replicas?.slice() }
  })
  return {
    shard,
    applied: meta.applied,
    log: meta.log,
    arrivals: meta.arrivals,
    ...(meta.lacksUntilMs !== undefined && { lacksUntilMs: meta.lacksUntilMs }),
    ...(meta.rewoundAt !== undefined && { rewoundAt: meta.rewoundAt }),
    ...(meta.modulus !== undefined && { modulus: meta.modulus }),
    ...(meta.limiter !== undefined && { limiter: meta.limiter }),
    minTime: meta.minTime,
    maxTime: meta.maxTime,
    cutUntil: meta.cutUntil,
    totals: shard === meta.shard ? meta.totals : [],
    publishers,
    exemplars: meta.exemplars.map(({ series, exemplar }) => ({ series: first + series, exemplar })),
  }
}

/** Names the sections, and views each with its type. */
function viewColumns({ meta, sections }: SnapshotParts, unfitError: UnfitError): Columns {
  const created = sections.pop()
  if (sections.length !== columnSections + meta.publishers.length) throw unfitError(`${sections.length} sections`)

  let index = 0
  const nextSection = (): Uint8Array => sections[index++]!
  // The fields are in the order of the file
  return {
    pairBytes: nextSection(),
    labels: uint32s(nextSection()),
    hashes: uint32s(nextSection()),
    firstTimes: float64s(nextSection()),
    counts: uint16s(nextSection()),
    positions: uint32s(nextSection()),
    times: float64s(nextSection()),
    deltas: float64s(nextSection()),
    windows: uint16s(nextSection()),
    values: uint32s(nextSection()),
    openBytes: nextSection(),
    chunkCounts: uint32s(nextSection()),
    chunkTimes: float64s(nextSection()),
    chunkPlaces: uint32s(nextSection()),
    refsByPublisher: sections.slice(columnSections).map(uint32s),
    created: float64s(created!),
  }
}

/** Throws unless the columns agree with each other and with `meta`. Returns how many series have each pair. */
function checkColumns(columns: Columns, meta: SnapshotMeta, unfitError: UnfitError): Uint32Array {
  const { hashes, created, firstTimes, counts, positions, times, deltas, windows, chunkCounts } = columns
  const seriesCount = meta.series
  for (const column of [hashes, created, firstTimes, counts, positions, times, deltas, windows, chunkCounts])
    if (column.length !== seriesCount) throw unfitError(`${column.length} entries for ${seriesCount} series`)
  if (columns.values.length !== seriesCount * 2) throw unfitError('values')
  if (!chunksFit(chunkCounts, columns.chunkTimes, columns.chunkPlaces, meta.segments.length))
    throw unfitError('full chunks')

  const pairUseCounts = countPairUses(columns.labels, seriesCount, meta.pairs)
  if (pairUseCounts === null) throw unfitError('labels')
  if (!openChunksFit(counts, positions, columns.openBytes.length)) throw unfitError('open chunks')
  if (!pairsFit(columns.pairBytes, meta.pairs)) throw unfitError('label pairs')
  for (const refs of columns.refsByPublisher) if (!allBelow(refs, seriesCount + 1)) throw unfitError('refs')
  return pairUseCounts
}

/** Throws unless `meta` refers only to series, chunks and segments that the snapshot has. */
function checkMeta(meta: SnapshotMeta, chunkCount: number, unfitError: UnfitError): void {
  const { series: seriesCount, starts, replicas } = meta
  const lateSeries = meta.outOfOrder ?? []
  const isSeries = (series: number): boolean => Number.isInteger(series) && series >= 0 && series < seriesCount
  const isSegment = (segment: number): boolean => segment >= 0 && segment < meta.segments.length
  const hasValidSegments = ({ chunks }: LateSnapshot): boolean =>
    chunks.every((number, i) => i % lateChunkLength !== lateChunkField.segment || isSegment(number))

  if (![...meta.histograms, ...lateSeries, ...meta.exemplars].every(({ series }) => isSeries(series)))
    throw unfitError('numbers of series')
  if (!lateSeries.every(hasValidSegments)) throw unfitError('late chunks')
  if (meta.samples.length !== chunkCount) throw unfitError('samples of chunks')
  if (!meta.marked.every(isSeries)) throw unfitError('staleness markers')
  if (starts !== undefined) {
    const areValid = allBelow(starts.series, seriesCount) && starts.earlier.every(([series]) => isSeries(series))
    if (!areValid) throw unfitError('start times')
  }
  if (replicas !== undefined && !allBelow(replicas.series, seriesCount)) throw unfitError('replicas')
  if ((meta.slotBytes?.length ?? seriesCount) !== seriesCount) throw unfitError('sizes of histograms')
}

/**
 * Restores the late (out-of-order) samples of one series, which has its number in the head already.
 * @param segments the chunk store's index of each segment of the snapshot.
 */
function restoreLateSamples(head: Head, shard: number, late: LateSnapshot, segments: readonly number[]): void {
  const { chunks, ...state } = late
  let newestLink = noLink
  for (let i = 0; i < chunks.length; i += lateChunkLength) {
    const minTime = chunks[i + lateChunkField.minTime]!
    const span = chunks[i + lateChunkField.span]!
    const segment = chunks[i + lateChunkField.segment]!
    const offset = chunks[i + lateChunkField.offset]!
    newestLink = head.chunks.restore(segments[segment]!, offset, minTime, span, newestLink)
    head.minTime = Math.min(head.minTime, minTime)
  }
  head.minTime = Math.min(head.minTime, state.times[0] ?? Infinity)
  head.outOfOrder.restore(shard, state, newestLink)
}

/** Returns a publisher's refs with the head's numbers of series, and counts them in `holders`. */
function restoreRefs({ holders }: Head, savedRefs: Uint32Array, firstSeries: number): Uint32Array {
  const refs = savedRefs.slice()
  for (let ref = 0; ref < refs.length; ref++) {
    if (refs[ref] === 0) continue
    refs[ref]! += firstSeries
    const series = refs[ref]! - 1
    holders[series]!++
  }
  return refs
}

/** Whether the bytes have this number of pairs, each with a name and a value. */
function pairsFit(bytes: Uint8Array, pairs: number): boolean {
  const reader = new ByteReader(bytes)
  for (let i = 0; i < pairs; i++) {
    const pairLength = reader.uvarint()
    const end = reader.position + pairLength
    // Skips the name and the value
    reader.raw(reader.uvarint())
    reader.raw(reader.uvarint())
    if (reader.position !== end) return false
  }
  return reader.remaining() === 0
}

/** Adds the snapshot's pairs to the head. Returns their ids there, by their numbers in the snapshot. */
function internPairs(head: Head, bytes: Uint8Array, count: number): Uint32Array {
  const pairs = new Uint32Array(count)
  const reader = new ByteReader(bytes)
  for (let i = 0, offset = 0; i < count; i++) {
    let length = bytes[offset]!
    if (length < oneByteLimit) offset++
    else {
      reader.position = offset
      length = reader.uvarint()
      offset = reader.position
    }
    pairs[i] = head.pairs.intern(bytes, offset, offset + length)
    offset += length
  }
  return pairs
}

/**
 * The number of series that have each pair; null unless `labels` has, for each series, a count and that many valid
 * pair numbers.
 */
function countPairUses(labels: Uint32Array, seriesCount: number, pairs: number): Uint32Array | null {
  const pairUseCounts = new Uint32Array(pairs)
  const { length } = labels
  let offset = 0
  for (let i = 0; i < seriesCount; i++) {
    if (offset >= length) return null
    const count = labels[offset]!
    const end = offset + 1 + count
    if (end > length || count >= labelPageEntries) return null
    for (offset++; offset < end; offset++) {
      const pair = labels[offset]!
      if (pair >= pairs) return null
      pairUseCounts[pair]!++
    }
  }
  return offset === length ? pairUseCounts : null
}

/** `places` has three numbers for each chunk: its span, its segment, and its offset there. */
function chunksFit(counts: Uint32Array, times: Float64Array, places: Uint32Array, segments: number): boolean {
  let chunks = 0
  for (let i = 0; i < counts.length; i++) chunks += counts[i]!
  if (chunks !== times.length || places.length !== chunks * 3) return false
  for (let i = 0; i < places.length; i += 3) {
    const segment = places[i + 1]!
    const offset = places[i + 2]!
    if (segment >= segments || offset > placeOffsetMask) return false
  }
  return true
}

/** Whether the open chunks of all series have this length in total, each rounded up to a multiple of 4. */
function openChunksFit(counts: Uint16Array, positions: Uint32Array, length: number): boolean {
  let bytes = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    const chunkBytes = xorBytes(positions[i]!)
    if (chunkBytes > arenaBytesMax) return false
    bytes += Math.ceil(chunkBytes / 4) * 4
  }
  return bytes === length
}

function allBelow(numbers: Uint32Array, end: number): boolean {
  for (let i = 0; i < numbers.length; i++) if (numbers[i]! >= end) return false
  return true
}
