// The format of a snapshot, which has the state of a shard at one offset of the log in one file.
// Recovery loads it and applies the log from there. Written by snapshot-write.ts.
//
//   ┌ magic "PHSN" u32 │ version 3 u32 │ series u32 │ full chunks u32 │ section*, packed (snapshot-pack.ts) │ CRC-32 of all before, u32 ┐
//   section   length u32 │ 0 u32 │ bytes │ zeroes to a multiple of 8
//
//   pairs     canonical bytes of the label pairs its series use, each with a length <uvarint>, by local number
//   labels    u32: per series the count of its pairs and their local numbers
//   columns   hashes u32 │ firstTimes f64 │ xor: counts u16, positions u32, times f64, deltas f64, windows u16, values u32×2
//   open      bytes of the open XOR chunks, one after the other,
//             each filled up to a multiple of 4 (their lengths follow from the positions)
//   chunks    u32 per series: how many full chunks, oldest first; then per chunk minTime f64, and span u32, segment u32, unit u32
//   refs      per publisher u32: ref → local series + 1
//   created   f64 per series, µs; missing in older ones
//   meta      msgpack: shard, applied, times, publishers' ids and sequences, segments, open histograms, exemplars
//
// Versions 1 and 2 can be read as well. In version 2, the sections are not packed. Version 1 has magic, version, then sections, the one of
// meta first, with their bytes behind
// `length u32 │ zeroes to a multiple of 8`; its open chunks have no gaps between them, and its checksum is CRC-32C.
import { msgpackCodec } from '../../../protocols/msgpack.ts'
import { ByteReader } from '../../base/bytes.ts'
import { crc32 } from '../../base/crc32.ts'
import { crc32c } from '../../base/crc32c.ts'
import { PromhiveError } from '../../base/errors.ts'
import { freeColumn } from '../../base/short-lived-columns.ts'
import { arenaBytesMax } from './columns.ts'
import type { Exemplar } from './exemplars.ts'
import type { SavedPairRows } from '../../pairs/series-state.ts'
import type { Head } from './head.ts'
import { HistogramSlot } from './histogram-slot.ts'
import { labelPageEntries } from './label-lists.ts'
import type { LateState } from './out-of-order.ts'
import type { LimiterState } from './series-limiter.ts'
import { unpackPieces } from './snapshot-pack.ts'
import type { StartState } from './start-runs.ts'

/** Keeps the types of arrays, because the buckets of late histograms are arrays of numbers, not of bytes. */
export const snapshotCodec = msgpackCodec()

export const snapshotMagic = 0x4e534850
export const snapshotVersion = 3
const versionWithSizes = 2
export const snapshotHeadBytes = 16
const columnSections = 14

export type PublisherState = Readonly<{ id: number; lastSequence: number; refs: Uint32Array; replicas?: Uint32Array | undefined }>
/** The part of a shard's state that the head does not have. */
export type ShardState = Readonly<{
  shard: number
  applied: number
  /**
   * Offset where the log begins, and since when samples of which age have arrived (src/storage/worker/arrivals.ts).
   * Missing in older snapshots.
   */
  log?: number
  arrivals?: Readonly<{ from: number; offsets: readonly number[]; oldestMs: readonly number[] }>
  /** Samples before this time may be missing. Undefined: none are missing. */
  lacksUntilMs?: number
  /** Offset of the shard's last rewind. Missing if there was none. Older versions ignore it. */
  rewoundAt?: number
  /** The shard's modulus (protocols/bus/shard-numbers.ts). Missing if it has never split. */
  modulus?: number
  /** Missing without series limits. Older versions ignore it. */
  limiter?: LimiterState
  minTime: number
  maxTime: number
  cutUntil: number
  totals: readonly number[]
  /** Refs have series + 1, with the numbers of the head. */
  publishers: readonly PublisherState[]
  exemplars: readonly Readonly<{ series: number; exemplar: Exemplar }>[]
}>

export type SnapshotMeta = Omit<ShardState, 'publishers'> &
  Readonly<{
    publishers: readonly Readonly<{ id: number; lastSequence: number; refs: number; replicas?: Uint32Array }>[]
    segments: readonly Readonly<{ file: number; used: number }>[]
    /** Whether there is a section with the creation times of series. */
    dated?: boolean
    histograms: readonly Readonly<{ series: number; isFloat: boolean; bytes: Uint8Array }>[]
    /** By series, see OpenHistograms. Missing if the head has no histograms, and before release 0.3. */
    slotBytes?: Uint32Array
    /** Missing if no start time is known. Older versions ignore it. */
    starts?: StartState
    /** Missing if no series is from an HA pair. */
    replicas?: SavedPairRows
    /**
     * For each full chunk its number of samples, or 0 (chunk-store.ts), and the series whose open chunks may have staleness markers.
     * Missing in older snapshots.
     */
    samples?: Uint16Array
    marked?: readonly number[]
    /** Missing if the shard has no late samples. */
    outOfOrder?: readonly LateSnapshot[]
    series: number
    pairs: number
  }>

/** Late samples of a series, with its number within the shard, and its chunks, oldest first: minTime, span, segment and unit of each. */
export type LateSnapshot = LateState & Readonly<{ chunks: readonly number[] }>

/** Reads the size of a snapshot from its first bytes, before anything is checked; null if they are not those of a snapshot. */
export function snapshotSize(head: Uint8Array): Readonly<{ series: number; chunks: number }> | null {
  if (head.length < snapshotHeadBytes) return null
  const view = new DataView(head.buffer, head.byteOffset, head.byteLength)
  if (view.getUint32(0, true) !== snapshotMagic || view.getUint32(4, true) < versionWithSizes) return null
  return { series: view.getUint32(8, true), chunks: view.getUint32(12, true) }
}

/** Returns null if the bytes are a complete snapshot, otherwise the reason why not. */
export function checkSnapshot(bytes: Uint8Array): string | null {
  if (bytes.length < snapshotHeadBytes) return `it has ${bytes.length} bytes`
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (view.getUint32(0, true) !== snapshotMagic) return 'it is not a snapshot'
  const version = view.getUint32(4, true)
  if (version < 1 || version > snapshotVersion) return `version ${version} is not supported`
  const end = bytes.length - 4
  const expected = version === 1 ? crc32c(bytes, 0, end) : crc32(bytes.subarray(0, end))
  return view.getUint32(end, true) === expected ? null : 'checksum does not match'
}

/** Views of a snapshot's parts. Their lengths are not checked yet. `isFirst`: it has version 1. */
type Parts = Readonly<{
  meta: SnapshotMeta
  sections: Uint8Array[]
  isFirst: boolean
  /** The memory of the sections, unless they are parts of the given bytes. */
  unpacked: Uint8Array | null
}>

/** Throws PromhiveError STORAGE_CORRUPT. */
export function partsOf(bytes: Uint8Array): Parts {
  const version = new DataView(bytes.buffer, bytes.byteOffset).getUint32(4, true)
  const isFirst = version === 1
  const end = bytes.length - 4
  const unpacked = version < snapshotVersion ? null : unpackPieces(bytes, snapshotHeadBytes, end)
  const reader = unpacked === null ? new ByteReader(bytes, isFirst ? 8 : snapshotHeadBytes, end) : new ByteReader(unpacked)
  const sections: Uint8Array[] = []
  while (reader.remaining() > 0) {
    const length = reader.u32()
    reader.align(8)
    sections.push(reader.raw(length))
    if (!isFirst) reader.align(8)
  }
  const meta = isFirst ? sections.shift() : sections.pop()
  if (meta === undefined) throw new PromhiveError('STORAGE_CORRUPT', 'cannot restore a snapshot: it has no sections')
  // Copied, because unpacked values refer to these bytes, and the bytes belong to the caller
  return { meta: snapshotCodec.unpack(meta.slice()) as SnapshotMeta, sections, isFirst, unpacked }
}

/**
 * Adds the series of a checked snapshot to the head. After all snapshots, `index` of the head is to be called.
 * Keeps no reference to `bytes`.
 * Throws PromhiveError STORAGE_CORRUPT if the parts contradict each other.
 * @param shard the shard that gets the series, if it may not be the one that wrote them: a new shard starts from its parent's snapshot.
 */
export function restoreSnapshot(head: Head, bytes: Uint8Array, shard?: number): ShardState {
  const parts = partsOf(bytes)
  const state = restoreParts(head, parts, shard ?? parts.meta.shard)
  if (parts.unpacked !== null) freeColumn(parts.unpacked)
  return state
}

function restoreParts(head: Head, { meta, sections, isFirst }: Parts, shard: number): ShardState {
  const { series: n } = meta
  const unfit = (what: string): PromhiveError =>
    new PromhiveError('STORAGE_CORRUPT', `cannot restore snapshot of shard ${shard}: its parts do not fit (${what})`)
  const createdBytes = meta.dated === true ? sections.pop() : undefined
  if (sections.length !== columnSections + meta.publishers.length) throw unfit(`${sections.length} sections`)
  const [pairBytes, labelBytes, hashBytes, firstBytes, countBytes, positionBytes, timeBytes, deltaBytes, windowBytes, valueBytes] = sections
  const [openBytes, chunkCountBytes, chunkTimeBytes, chunkPlaceBytes, ...refBytes] = sections.slice(10)
  const labels = uint32s(labelBytes!)
  const hashes = uint32s(hashBytes!)
  // Older snapshots have no creation times: the order within the shard replaces them
  const created = createdBytes === undefined ? Float64Array.from(hashes, (_, i) => i) : float64s(createdBytes)
  const firstTimes = float64s(firstBytes!)
  const counts = uint16s(countBytes!)
  const positions = uint32s(positionBytes!)
  const times = float64s(timeBytes!)
  const deltas = float64s(deltaBytes!)
  const windows = uint16s(windowBytes!)
  const values = uint32s(valueBytes!)
  const chunkCounts = uint32s(chunkCountBytes!)
  const chunkTimes = float64s(chunkTimeBytes!)
  const chunkPlaces = uint32s(chunkPlaceBytes!)
  const refsOf = refBytes.map(uint32s)
  // Everything is checked before anything is added to the head, because half a shard would give wrong answers
  for (const column of [hashes, created, firstTimes, counts, positions, times, deltas, windows, chunkCounts])
    if (column.length !== n) throw unfit(`${column.length} entries for ${n} series`)
  if (values.length !== n * 2) throw unfit('values')
  if (!chunksFit(chunkCounts, chunkTimes, chunkPlaces, meta.segments.length)) throw unfit('full chunks')
  const uses = pairUses(labels, n, meta.pairs)
  if (uses === null) throw unfit('labels')
  if (!openFit(counts, positions, openBytes!.length, isFirst ? 1 : 4)) throw unfit('open chunks')
  if (!pairsFit(pairBytes!, meta.pairs)) throw unfit('label pairs')
  for (const refs of refsOf) if (!allBelow(refs, n + 1)) throw unfit('refs')
  const isMember = (series: number): boolean => Number.isInteger(series) && series >= 0 && series < n
  const late = meta.outOfOrder ?? []
  if (![...meta.histograms, ...late, ...meta.exemplars].every(({ series }) => isMember(series))) throw unfit('numbers of series')
  if (late.some(({ chunks }) => chunks.some((x, i) => i % 4 === 2 && !(x >= 0 && x < meta.segments.length)))) throw unfit('late chunks')
  if (meta.samples !== undefined && meta.samples.length !== chunkTimes.length) throw unfit('samples of chunks')
  if (meta.marked !== undefined && !meta.marked.every(isMember)) throw unfit('staleness markers')
  const { starts } = meta
  if (starts !== undefined && !(allBelow(starts.series, n) && starts.earlier.every(([series]) => isMember(series))))
    throw unfit('start times')
  if (meta.replicas !== undefined && !allBelow(meta.replicas.series, n)) throw unfit('replicas')
  if ((meta.slotBytes?.length ?? n) !== n) throw unfit('sizes of histograms')
  const histograms = meta.histograms.map(({ series, isFloat, bytes: data }) => ({
    series,
    slot: HistogramSlot.of(isFloat, data),
  }))

  const pairs = internPairs(head, pairBytes!, meta.pairs)
  const segments = meta.segments.map(({ file, used }) => head.chunks.adopt(shard, file, used))
  const first = head.restoreSeries(shard, hashes, labels, pairs, uses)
  const { xor } = head
  head.firstTimes.set(firstTimes, first)
  head.created.set(created, first)
  xor.counts.set(counts, first)
  xor.positions.set(positions, first)
  xor.times.set(times, first)
  xor.deltas.set(deltas, first)
  xor.windows.set(windows, first)
  xor.values.set(values, first * 2)
  if (meta.marked === undefined) head.marked.fill(1, first, first + n)
  else for (const series of meta.marked) head.marked[first + series] = 1
  head.restoreOpenChunks(first, isFirst ? unpackedOpen(counts, positions, openBytes!) : uint32s(openBytes!))
  head.chunks.restoreAll({
    counts: chunkCounts,
    times: chunkTimes,
    places: chunkPlaces,
    samples: meta.samples,
    segments,
    newest: head.newestChunk,
    first,
  })
  head.histograms.restore(first, histograms, meta.slotBytes)
  if (starts !== undefined) head.starts.restore(first, starts)
  if (meta.replicas !== undefined) head.replicas.restore(first, meta.replicas)
  for (const { chunks, ...state } of late) {
    let newest = 0
    for (let i = 0; i < chunks.length; i += 4) {
      newest = head.chunks.restore(segments[chunks[i + 2]!]!, chunks[i + 3]!, chunks[i]!, chunks[i + 1]!, newest)
      head.minTime = Math.min(head.minTime, chunks[i]!)
    }
    head.minTime = Math.min(head.minTime, state.times[0] ?? Infinity)
    head.outOfOrder.restore(shard, { ...state, series: first + state.series }, newest)
  }
  head.minTime = Math.min(head.minTime, meta.minTime)
  head.maxTime = Math.max(head.maxTime, meta.maxTime, late.length === 0 ? -Infinity : head.outOfOrder.newestTime(shard))
  const publishers = meta.publishers.map(({ id, lastSequence, replicas }, i) => {
    const refs = refsOf[i]!.slice()
    const { holders } = head
    for (let ref = 0; ref < refs.length; ref++) {
      if (refs[ref] === 0) continue
      refs[ref]! += first
      holders[refs[ref]! - 1]!++
    }
    return { id, lastSequence, refs, replicas: replicas?.slice() }
  })
  return {
    shard,
    applied: meta.applied,
    ...(meta.log !== undefined && { log: meta.log }),
    ...(meta.arrivals !== undefined && { arrivals: meta.arrivals }),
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

/** Whether the bytes have this number of pairs, each with a name and a value. */
function pairsFit(bytes: Uint8Array, pairs: number): boolean {
  const reader = new ByteReader(bytes)
  for (let i = 0; i < pairs; i++) {
    const end = reader.uvarint() + reader.position
    reader.raw(reader.uvarint())
    reader.raw(reader.uvarint())
    if (reader.position !== end) return false
  }
  return reader.remaining() === 0
}

function internPairs(head: Head, bytes: Uint8Array, count: number): Uint32Array {
  const pairs = new Uint32Array(count)
  const reader = new ByteReader(bytes)
  for (let i = 0, at = 0; i < count; i++) {
    let length = bytes[at]!
    if (length < 128) at++
    else {
      reader.position = at
      length = reader.uvarint()
      at = reader.position
    }
    pairs[i] = head.pairs.intern(bytes, at, at + length)
    at += length
  }
  return pairs
}

/** The number of series that have each pair; null if the list does not consist of `n` times a count and that many pair numbers. */
function pairUses(labels: Uint32Array, n: number, pairs: number): Uint32Array | null {
  const uses = new Uint32Array(pairs)
  const { length } = labels
  let at = 0
  for (let i = 0; i < n; i++) {
    if (at >= length) return null
    const count = labels[at]!
    const end = at + 1 + count
    if (end > length || count >= labelPageEntries) return null
    for (at++; at < end; at++) {
      const pair = labels[at]!
      if (pair >= pairs) return null
      uses[pair]!++
    }
  }
  return at === length ? uses : null
}

function chunksFit(counts: Uint32Array, times: Float64Array, places: Uint32Array, segments: number): boolean {
  let chunks = 0
  for (let i = 0; i < counts.length; i++) chunks += counts[i]!
  if (chunks !== times.length || places.length !== chunks * 3) return false
  for (let i = 0; i < places.length; i += 3) if (places[i + 1]! >= segments || places[i + 2]! > 0xffff) return false
  return true
}

/** Whether the open chunks of all series have this length in total, each rounded up to a multiple of `unit`. */
function openFit(counts: Uint16Array, positions: Uint32Array, length: number, unit: number): boolean {
  let bytes = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    const own = xorBytes(positions[i]!)
    if (own > arenaBytesMax) return false
    bytes += (own + unit - 1) & -unit
  }
  return bytes === length
}

function allBelow(numbers: Uint32Array, end: number): boolean {
  for (let i = 0; i < numbers.length; i++) if (numbers[i]! >= end) return false
  return true
}

/** Adds to the open chunks of version 1 the gaps that version 2 has between them. */
function unpackedOpen(counts: Uint16Array, positions: Uint32Array, packed: Uint8Array): Uint32Array {
  let words = 0
  for (let i = 0; i < counts.length; i++) if (counts[i]! > 0) words += (xorBytes(positions[i]!) + 3) >>> 2
  const out = new Uint8Array(words * 4)
  for (let i = 0, from = 0, to = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    const length = xorBytes(positions[i]!)
    for (let k = 0; k < length; k++) out[to + k] = packed[from + k]!
    from += length
    to += (length + 3) & -4
  }
  return new Uint32Array(out.buffer)
}

/** Number of bytes of an open chunk that ends at this bit. */
export function xorBytes(position: number): number {
  return Math.max(2, (position + 7) >>> 3)
}

function uint32s(bytes: Uint8Array): Uint32Array {
  const { buffer, byteOffset } = aligned(bytes, 4)
  return new Uint32Array(buffer, byteOffset, bytes.length >> 2)
}
function uint16s(bytes: Uint8Array): Uint16Array {
  const { buffer, byteOffset } = aligned(bytes, 2)
  return new Uint16Array(buffer, byteOffset, bytes.length >> 1)
}
function float64s(bytes: Uint8Array): Float64Array {
  const { buffer, byteOffset } = aligned(bytes, 8)
  return new Float64Array(buffer, byteOffset, bytes.length >> 3)
}
function aligned(bytes: Uint8Array, unit: number): Uint8Array {
  return bytes.byteOffset % unit === 0 ? bytes : bytes.slice()
}
