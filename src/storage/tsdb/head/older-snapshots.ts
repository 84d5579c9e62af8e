// Adds to the snapshots of older releases what the current form (snapshot.ts) has in addition.
import { HistogramSlot, slotBytesFor } from './histogram-slot.ts'
import type { LimiterState } from './series-limiter.ts'
import type { SnapshotMeta, SnapshotParts } from './snapshot.ts'

type AddedLater = 'log' | 'arrivals' | 'dated' | 'samples' | 'marked'
export type AnyMeta = Omit<SnapshotMeta, AddedLater> & Partial<Pick<SnapshotMeta, AddedLater>>

/** The positions of some sections in the list of all. */
const sectionIndex = { hashes: 2, chunkTimes: 12 }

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
