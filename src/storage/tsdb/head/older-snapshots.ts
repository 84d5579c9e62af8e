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
  checksumBytes,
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
const version1HeadBytes = 8
/** Version 1 does not pad the end of a section. */
const version1SectionAlignBytes = 1
const openChunkAlignBytes = 4
/** The positions of some sections in the list of all. */
const sectionIndex = { hashes: 2, counts: 4, positions: 5, open: 10, chunkTimes: 12 }

export function checksumOf(bytes: Uint8Array, version: number): number {
  return version === 1 ? crc32c(bytes) : crc32(bytes)
}

/** The sections of version 1 or 2. Throws PromhiveError. */
export function olderSections(bytes: Uint8Array, version: number): Uint8Array[] {
  const end = bytes.length - checksumBytes
  if (version !== 1) return sectionsOf(new ByteReader(bytes, snapshotHeadBytes, end))

  const [meta, ...sections] = sectionsOf(new ByteReader(bytes, version1HeadBytes, end), version1SectionAlignBytes)
  const open = sections[sectionIndex.open]
  if (open !== undefined) {
    const counts = uint16s(sections[sectionIndex.counts]!)
    const positions = uint32s(sections[sectionIndex.positions]!)
    sections[sectionIndex.open] = withPadding(open, counts, positions)
  }
  return meta === undefined ? [] : [...sections, meta]
}

/** Pads each open chunk of version 1 to a multiple of 4 bytes. `positions` are the chunks' lengths in bits. */
function withPadding(open: Uint8Array, counts: Uint16Array, positions: Uint32Array): Uint8Array {
  const out = new ByteWriter(open.length + openChunkAlignBytes * counts.length)
  let from = 0
  positions.forEach((position, i) => {
    if (counts[i] !== 0) {
      const to = from + xorBytes(position)
      out.raw(open.subarray(from, to))
      from = to
    }
    out.align(openChunkAlignBytes)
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
  const seriesCount = countEntries(sections[sectionIndex.hashes], Uint32Array.BYTES_PER_ELEMENT)
  const chunkCount = countEntries(sections[sectionIndex.chunkTimes], Float64Array.BYTES_PER_ELEMENT)
  const allSeries = (): number[] => Array.from({ length: seriesCount }, (_, i) => i)
  // Each series' number within the shard replaces a missing creation time
  const madeUpCreationTimes = (): Uint8Array => new Uint8Array(Float64Array.from(allSeries()).buffer)
  const hasCreationTimes = meta.dated === true

  return {
    meta: {
      // The offset at which the log begins
      log: 1,
      arrivals: { from: meta.applied, offsets: [], oldestMs: [] },
      ...meta,
      dated: true,
      // Zeros say that the chunks' numbers of samples are unknown
      samples: meta.samples ?? new Uint16Array(chunkCount),
      // Any open chunk may have staleness markers
      marked: meta.marked ?? allSeries(),
      ...(meta.histograms.length > 0 && { slotBytes: meta.slotBytes ?? calculateSlotBytes(meta, seriesCount) }),
      ...(meta.limiter !== undefined && { limiter: withRetirement(meta.limiter) }),
    },
    sections: hasCreationTimes ? sections : [...sections, madeUpCreationTimes()],
  }
}

function countEntries(section: Uint8Array | undefined, entryBytes: number): number {
  return Math.floor((section?.length ?? 0) / entryBytes)
}

/** The memory of each series' open histogram chunk, which follows from its newest sample. */
function calculateSlotBytes({ histograms }: AnyMeta, count: number): Uint32Array {
  const column = new Uint32Array(count)
  for (const { series, isFloat, bytes } of histograms) {
    const chunk = HistogramSlot.of(isFloat, bytes).load()
    column[series] = slotBytesFor(chunk.last())
  }
  return column
}

/** Adds the fields for retirement: moving ended series to blocks to make room, which release 0.2 never did. */
function withRetirement({ memory, ...state }: LimiterState): LimiterState {
  const limiterDefaults = { idleCutMs: -Infinity, accounting: 1, unusedBytes: 0, resumed: [] }
  const memoryDefaults = { releasedBytes: Infinity, retiredBytes: 0 }
  return { ...limiterDefaults, ...state, memory: memory && { ...memoryDefaults, ...memory } }
}
