// The format of a snapshot, which has the state of a shard at one offset of the log in one file.
// Recovery loads it and applies the log from there. Written by snapshot-write.ts, and read by snapshot-read.ts.
//
//   ┌ magic "PHSN" u32 │ version 3 u32 │ series u32 │ full chunks u32 │ section*, packed (snapshot-pack.ts) │ CRC-32 of all before, u32 ┐
//   section   length u32 │ 0 u32 │ bytes │ zeroes to a multiple of 8
//
//   pairs     canonical bytes of the label pairs its series use, each with a length <uvarint>, by local number
//   labels    u32: per series the count of its pairs and their local numbers
//   columns   hashes u32 │ firstTimes f64 │ xor: counts u16, positions u32, times f64, deltas f64, windows u16, values u32×2
//   open      bytes of the open XOR chunks, one after the other,
//             each filled up to a multiple of 4 (their lengths follow from the positions)
//   chunks    u32 per series: how many full chunks, oldest first; then per chunk minTime f64, and span u32, segment
//             u32, unit u32
//   refs      per publisher u32: ref → local series + 1
//   created   f64 per series, µs
//   meta      msgpack: shard, applied, times, publishers' ids and sequences, segments, open histograms, exemplars
//
// In version 2, the sections are not packed. older-snapshots.ts adds the parts that older releases did not write.
//
// Local numbers count pairs and series within the snapshot. Full chunks stay in the files of the chunk store's
// segments; the snapshot has only their segment and their offset, in units of 16 bytes.
import { msgpackCodec } from '../../../../protocols/msgpack.ts'
import type { ByteReader } from '../../../core/base/bytes.ts'
import type { Exemplar } from './exemplars.ts'
import type { SavedPairRows } from '../../../ingest/ha-pairs/series-state.ts'
import type { LateState } from './out-of-order.ts'
import type { LimiterState } from './series-limiter.ts'
import type { StartState } from './start-runs.ts'

/** Keeps the types of arrays, because the buckets of late histograms are arrays of numbers, not of bytes. */
export const snapshotCodec = msgpackCodec()

export const snapshotMagic = 0x4e534850
export const snapshotVersion = 3
/** The four numbers before the sections. */
export const snapshotHeadBytes = 16
export const checksumBytes = 4
const sectionAlignBytes = 8
/** A chunk has at least the two bytes with its number of samples. */
const xorHeaderBytes = 2
/** The number of sections before those with refs. */
export const columnSections = 14

export type PublisherState = Readonly<{
  id: number
  /** The number of the publisher's last applied record, by which duplicates are dropped. */
  lastSequence: number
  /** By ref: the number of its series in the head + 1, or 0 if the ref is not in use. */
  refs: Uint32Array
  /** By ref: the server of an HA pair that sends the series; 0 for none. */
  replicas?: Uint32Array | undefined
}>
/** The part of a shard's state that the head does not have. */
export type ShardState = Readonly<{
  shard: number
  /** Offset of the last record that was applied. */
  applied: number
  /** Offset where the log begins. */
  log: number
  /** Which parts of the log have samples of which age (src/storage/shards/worker/arrivals.ts). */
  arrivals: Readonly<{ from: number; offsets: readonly number[]; oldestMs: readonly number[] }>
  /** Samples before this time may be missing. Undefined: none are missing. */
  lacksUntilMs?: number
  /**
   * Offset at which the shard last turned its samples into late ones, because they lay far in the future. Missing if it
   * never did.
   */
  rewoundAt?: number
  /** The shard has the series whose hash, modulo this, is its number. Missing if it has never split. */
  modulus?: number
  /** Missing without series limits. */
  limiter?: LimiterState
  minTime: number
  maxTime: number
  /** The end of the newest window that has been cut into a block. */
  cutUntil: number
  /** The shard's counters of samples, by their outcome (src/storage/shards/shared/counts.ts). */
  totals: readonly number[]
  publishers: readonly PublisherState[]
  exemplars: readonly Readonly<{ series: number; exemplar: Exemplar }>[]
}>

export type SnapshotMeta = Omit<ShardState, 'publishers'> &
  Readonly<{
    /** Here `refs` is only the length of the publisher's section of refs. */
    publishers: readonly Readonly<{ id: number; lastSequence: number; refs: number; replicas?: Uint32Array }>[]
    segments: readonly Readonly<{ file: number; used: number }>[]
    /** Says that there is a section with the creation times of series. */
    dated: true
    histograms: readonly Readonly<{ series: number; isFloat: boolean; bytes: Uint8Array }>[]
    /** By series: the memory of its open histogram chunk. Missing if the head has no histograms. */
    slotBytes?: Uint32Array
    /** Missing if no start time is known. */
    starts?: StartState
    /** Missing if no series is from an HA pair. */
    replicas?: SavedPairRows
    /** For each full chunk, its number of samples, or 0 (see `samples` in chunk-store.ts). */
    samples: Uint16Array
    /** The series whose open chunks may have staleness markers. */
    marked: readonly number[]
    /** Missing if the shard has no late samples. */
    outOfOrder?: readonly LateSnapshot[]
    /** The numbers of series and of pairs. */
    series: number
    pairs: number
  }>

/**
 * The late (out-of-order) samples of a series. `series` is its local number. `chunks` has four numbers for each chunk,
 * oldest first: its first time, its span, its segment, and its offset there.
 */
export type LateSnapshot = LateState & Readonly<{ chunks: readonly number[] }>

/** `sections` are all but that of `meta`. Their lengths are not checked yet. */
export type SnapshotParts = Readonly<{ meta: SnapshotMeta; sections: Uint8Array[] }>

/** Reads all remaining sections. @param endAlignBytes the end of each section is padded to a multiple of this. */
export function sectionsOf(reader: ByteReader): Uint8Array[] {
  const sections: Uint8Array[] = []
  while (reader.remaining() > 0) {
    const length = reader.u32()
    reader.align(sectionAlignBytes)
    sections.push(reader.raw(length))
    reader.align(sectionAlignBytes)
  }
  return sections
}

/** Number of bytes of an open chunk that ends at this bit. */
export function xorBytes(position: number): number {
  return Math.max(xorHeaderBytes, (position + 7) >>> 3)
}

/** These three view a section as numbers. They copy it only if it is not aligned in memory. */
export function uint32s(bytes: Uint8Array): Uint32Array {
  const { buffer, byteOffset } = aligned(bytes, 4)
  return new Uint32Array(buffer, byteOffset, bytes.length >> 2)
}

export function uint16s(bytes: Uint8Array): Uint16Array {
  const { buffer, byteOffset } = aligned(bytes, 2)
  return new Uint16Array(buffer, byteOffset, bytes.length >> 1)
}

export function float64s(bytes: Uint8Array): Float64Array {
  const { buffer, byteOffset } = aligned(bytes, 8)
  return new Float64Array(buffer, byteOffset, bytes.length >> 3)
}

function aligned(bytes: Uint8Array, unit: number): Uint8Array {
  return bytes.byteOffset % unit === 0 ? bytes : bytes.slice()
}
