// Converts the snapshots of older releases to the current form (snapshot.ts). Those releases ignore the fields of
// `meta` that they do not know.
//
// In version 2, the sections are not packed. Version 1 has the magic number, the version, and then the sections, with
// `meta` first. Each section is `length u32 │ zeroes to a multiple of 8 │ bytes`. Its open chunks have no padding
// between them, and its checksum is CRC-32C.
import { ByteReader, ByteWriter } from '../../../core/base/bytes.ts'
import { crc32 } from '../../../core/base/crc32.ts'
import { crc32c } from '../../../core/base/crc32c.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { HistogramSlot, slotBytesFor } from './histogram-slot.ts'
import type { LimiterState } from './series-limiter.ts'
import {
  sectionsOf,
  snapshotHeadBytes,
  uint16s,
  uint32s,
  xorBytes,
  type SnapshotMeta,
  type SnapshotParts,
} from './snapshot.ts'

type AddedLater = 'log' | 'arrivals' | 'dated' | 'samples' | 'marked'
export type AnyMeta = Omit<SnapshotMeta, AddedLater> & Partial<Pick<SnapshotMeta, AddedLater>>

/** From this version on, the header has the numbers of series and chunks. */
export const versionWithSizes = 2
/** The indexes of some sections. */
const at = { hashes: 2, counts: 4, positions: 5, open: 10, chunkTimes: 12 }

export function checksumOf(bytes: Uint8Array, version: number): number {
  return version === 1 ? crc32c(bytes) : crc32(bytes)
}

/** The sections of version 1 or 2. Throws PromhiveError. */
export function olderSections(bytes: Uint8Array, version: number): Uint8Array[] {
  if (version !== 1) return sectionsOf(new ByteReader(bytes, snapshotHeadBytes, bytes.length - 4))
  const [meta, ...sections] = sectionsOf(new ByteReader(bytes, 8, bytes.length - 4), 1)
  const open = sections[at.open]
  if (open !== undefined)
    sections[at.open] = withGaps(open, uint16s(sections[at.counts]!), uint32s(sections[at.positions]!))
  return meta === undefined ? [] : [...sections, meta]
}

/** Pads each open chunk of version 1 to a multiple of 4 bytes. `positions` are the chunks' lengths in bits. */
function withGaps(open: Uint8Array, counts: Uint16Array, positions: Uint32Array): Uint8Array {
  const out = new ByteWriter(open.length + 4 * counts.length)
  let from = 0
  positions.forEach((position, i) => {
    if (counts[i] !== 0) out.raw(open.subarray(from, (from += xorBytes(position))))
    out.align(4)
  })
  if (from !== open.length)
    throw new PromhiveError('STORAGE_CORRUPT', 'cannot restore a snapshot: its parts do not fit (open chunks)')
  return out.written()
}

/**
 * Adds what later releases have introduced. Sizes come from the sections, because the numbers in `meta` are not checked
 * yet.
 */
export function withNewerParts(meta: AnyMeta, sections: Uint8Array[]): SnapshotParts {
  // A series' hash takes 4 bytes, and a chunk's time 8
  const series = (sections[at.hashes]?.length ?? 0) >> 2
  // Without newer fields, the log begins at offset 1, numbers of samples are unknown (0), and any open chunk may have
  // staleness markers (`marked`)
  const all = (): number[] => Array.from({ length: series }, (_, i) => i)
  return {
    meta: {
      log: 1,
      arrivals: { from: meta.applied, offsets: [], oldestMs: [] },
      ...meta,
      dated: true,
      samples: meta.samples ?? new Uint16Array((sections[at.chunkTimes]?.length ?? 0) >> 3),
      marked: meta.marked ?? all(),
      ...(meta.histograms.length > 0 && { slotBytes: meta.slotBytes ?? slotBytesOf(meta, series) }),
      ...(meta.limiter !== undefined && { limiter: withRetirement(meta.limiter) }),
    },
    // The order within the shard replaces missing creation times
    sections: meta.dated === true ? sections : [...sections, new Uint8Array(Float64Array.from(all()).buffer)],
  }
}

/** The memory of each series' open histogram chunk, which follows from its newest sample. */
function slotBytesOf({ histograms }: AnyMeta, count: number): Uint32Array {
  const column = new Uint32Array(count)
  for (const { series, isFloat, bytes } of histograms)
    column[series] = slotBytesFor(HistogramSlot.of(isFloat, bytes).load().last())
  return column
}

/** Adds the fields for retirement: moving ended series to blocks to make room, which release 0.2 never did. */
function withRetirement({ memory, ...state }: LimiterState): LimiterState {
  const limiterDefaults = { idleCutMs: -Infinity, accounting: 1, unusedBytes: 0, resumed: [] }
  const memoryDefaults = { releasedBytes: Infinity, retiredBytes: 0 }
  return { ...limiterDefaults, ...state, memory: memory && { ...memoryDefaults, ...memory } }
}
