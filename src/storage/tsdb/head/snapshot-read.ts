// Checks a snapshot (snapshot.ts), and restores its series in a head.
//
// A snapshot has one shard's part of the head. `meta` is its last section, and the others are columns with an entry for
// each series or chunk. A pair is a label name with a value. A publisher is a writer of the log; its `refs` map its
// numbers for series to the snapshot's numbers + 1, or to 0.
import { ByteReader } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { freeColumn } from '../../../core/base/short-lived-columns.ts'
import { arenaBytesMax } from './columns.ts'
import type { Head } from './head.ts'
import { HistogramSlot } from './histogram-slot.ts'
import { labelPageEntries } from './label-lists.ts'
import { unpackPieces } from './snapshot-pack.ts'
import { checksumOf, olderSections, versionWithSizes, withNewerParts, type AnyMeta } from './older-snapshots.ts'
import {
  columnSections,
  float64s,
  sectionsOf,
  snapshotCodec,
  snapshotHeadBytes,
  snapshotMagic,
  snapshotVersion,
} from './snapshot.ts'
import { uint16s, uint32s, xorBytes, type ShardState, type SnapshotParts } from './snapshot.ts'

/**
 * Reads the size of a snapshot from its first bytes, before anything is checked; null if they are not those of a
 * snapshot.
 */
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
  return view.getUint32(bytes.length - 4, true) === checksumOf(bytes.subarray(0, -4), version)
    ? null
    : 'checksum does not match'
}

/** Returns views of `unpacked`, or of the given bytes if that is null. Throws PromhiveError STORAGE_CORRUPT. */
export function partsOf(bytes: Uint8Array): SnapshotParts & Readonly<{ unpacked: Uint8Array | null }> {
  const version = new DataView(bytes.buffer, bytes.byteOffset).getUint32(4, true)
  const unpacked = version === snapshotVersion ? unpackPieces(bytes, snapshotHeadBytes, bytes.length - 4) : null
  const sections = unpacked === null ? olderSections(bytes, version) : sectionsOf(new ByteReader(unpacked))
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

function restoreParts(head: Head, { meta, sections }: SnapshotParts, shard: number): ShardState {
  const { series: n } = meta
  const unfit = (what: string): PromhiveError =>
    new PromhiveError('STORAGE_CORRUPT', `cannot restore snapshot of shard ${shard}: its parts do not fit (${what})`)
  const createdBytes = sections.pop()
  if (sections.length !== columnSections + meta.publishers.length) throw unfit(`${sections.length} sections`)
  const [
    pairBytes,
    labelBytes,
    hashBytes,
    firstBytes,
    countBytes,
    positionBytes,
    timeBytes,
    deltaBytes,
    windowBytes,
    valueBytes,
  ] = sections
  const [openBytes, chunkCountBytes, chunkTimeBytes, chunkPlaceBytes, ...refBytes] = sections.slice(10)
  const labels = uint32s(labelBytes!)
  const hashes = uint32s(hashBytes!)
  const created = float64s(createdBytes!)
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
  if (!openFit(counts, positions, openBytes!.length)) throw unfit('open chunks')
  if (!pairsFit(pairBytes!, meta.pairs)) throw unfit('label pairs')
  for (const refs of refsOf) if (!allBelow(refs, n + 1)) throw unfit('refs')
  const isMember = (series: number): boolean => Number.isInteger(series) && series >= 0 && series < n
  const late = meta.outOfOrder ?? []
  if (![...meta.histograms, ...late, ...meta.exemplars].every(({ series }) => isMember(series)))
    throw unfit('numbers of series')
  // A chunk of late samples is four numbers: its first time, its span, its segment, and its offset there
  if (late.some(({ chunks }) => chunks.some((x, i) => i % 4 === 2 && !(x >= 0 && x < meta.segments.length))))
    throw unfit('late chunks')
  if (meta.samples.length !== chunkTimes.length) throw unfit('samples of chunks')
  if (!meta.marked.every(isMember)) throw unfit('staleness markers')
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
  // Series i of the snapshot gets the number `first` + i in the head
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
  for (const series of meta.marked) head.marked[first + series] = 1
  head.restoreOpenChunks(first, uint32s(openBytes!))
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

/** Adds the snapshot's pairs to the head. Returns their ids there, by their numbers in the snapshot. */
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

/**
 * The number of series that have each pair; null if the list does not consist of `n` times a count and that many pair
 * numbers.
 */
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

/** `places` has three numbers for each chunk: its span, its segment, and its offset there. */
function chunksFit(counts: Uint32Array, times: Float64Array, places: Uint32Array, segments: number): boolean {
  let chunks = 0
  for (let i = 0; i < counts.length; i++) chunks += counts[i]!
  if (chunks !== times.length || places.length !== chunks * 3) return false
  for (let i = 0; i < places.length; i += 3) if (places[i + 1]! >= segments || places[i + 2]! > 0xffff) return false
  return true
}

/** Whether the open chunks of all series have this length in total, each rounded up to a multiple of 4. */
function openFit(counts: Uint16Array, positions: Uint32Array, length: number): boolean {
  let bytes = 0
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue
    const own = xorBytes(positions[i]!)
    if (own > arenaBytesMax) return false
    bytes += (own + 3) & -4
  }
  return bytes === length
}

function allBelow(numbers: Uint32Array, end: number): boolean {
  for (let i = 0; i < numbers.length; i++) if (numbers[i]! >= end) return false
  return true
}
