// Tracks the series that this node has announced to one shard, so that they can be announced again if a new log
// replaces a lost one. A series is open until a record releases its ref.
//
// Announcements stay packed as they were sent. A shard may have millions, so they are only ever read in steps, and
// without an object for each series.
import { AnnouncementReader } from '../../../../protocols/bus/announcements.ts'
import { hashOfLabelBytes } from '../../../../protocols/bus/shard-numbers.ts'
import { WriteBatchBuilder, type LimitsOf } from '../../../../protocols/bus/write-batch.ts'
import { growTo } from '../../../core/base/grow-column.ts'
import type { Steps } from '../../../core/base/steps.ts'

/** The series that one record announces and releases. */
export type OpenSeriesEntry = Readonly<{ sequence: number; announced: Uint8Array; released: readonly number[] }>
/** A shard has the series whose hash equals `shard` modulo `modulus`. */
type Placement = Readonly<{ shard: number; modulus: number }>

const tidyBytesMin = 64 << 10
/** The size of the entries into which `tidy` merges, so that each can be stored or sent in one short step. */
const mergedBytesMax = 256 << 10
const announcementsPerStep = 2048
const bytesPerRef = 4
/** Records without samples need no out-of-order window. */
const noOutOfOrderWindow = 0

const bytesOf = ({ announced, released }: OpenSeriesEntry): number => announced.length + released.length * bytesPerRef

export class OpenSeries {
  #entries: OpenSeriesEntry[] = []
  #bytes = 0
  /** Size after the last `tidy`. */
  #bytesAfterTidy = 0
  #hasReleased = false
  #isTidying = false
  /** Set after a split, because the entries then include series of other shards. */
  #placement: Placement | null = null

  /** Follows a split, in which the new shard `child` takes half of the series. Returns the child's series. */
  split(parent: number, child: number, modulus: number): OpenSeries {
    const childSeries = new OpenSeries()
    for (const entry of this.#entries) childSeries.note(entry)
    this.#placement = { shard: parent, modulus }
    childSeries.#placement = { shard: child, modulus }
    // Both halves have just lost half of their series, which is no reason to rewrite the rest at a busy time
    childSeries.#bytesAfterTidy = this.#bytesAfterTidy
    return childSeries
  }

  /** In the order of their sequences. `note` appends to this list, and `tidy` replaces it. */
  get entries(): readonly OpenSeriesEntry[] {
    return this.#entries
  }

  /** Remembers which series a record announces and releases. */
  note(entry: OpenSeriesEntry): void {
    if (entry.announced.length === 0 && entry.released.length === 0) return
    this.#entries.push(entry)
    this.#bytes += bytesOf(entry)
    this.#hasReleased ||= entry.released.length > 0
  }

  /** Forgets the records from this sequence on, which have failed. A later record repeats what they announce. */
  forgetFrom(sequence: number): void {
    while ((this.#entries.at(-1)?.sequence ?? -Infinity) >= sequence) this.#bytes -= bytesOf(this.#entries.pop()!)
  }

  /** Whether the entries have grown enough since the last `tidy` that many may be for released series. */
  get needsTidying(): boolean {
    return !this.#isTidying && this.#hasReleased && this.#bytes > Math.max(tidyBytesMin, this.#bytesAfterTidy * 2)
  }

  /**
   * Merges the entries before the record `beforeSequence`, without the released series. Those earlier records cannot be
   * sent again afterwards. All other methods may be called between the steps.
   */
  *tidy(beforeSequence = Infinity): Steps {
    const earlier = this.#entriesBefore(beforeSequence)
    const sequence = earlier.at(-1)?.sequence
    if (sequence === undefined) return

    this.#isTidying = true
    const merged = yield* packOpenSeries(earlier, this.#placement, mergedBytesMax, (builder) => ({
      sequence,
      announced: builder.takeAnnouncements(),
      released: [],
    }))
    this.#isTidying = false

    const later = this.#entries.slice(earlier.length)
    this.#entries = [...merged, ...later]
    this.#bytes = this.#entries.reduce((sum, entry) => sum + bytesOf(entry), 0)
    this.#bytesAfterTidy = this.#bytes
    this.#hasReleased = later.some(({ released }) => released.length > 0)
  }

  /**
   * Builds records of about `bytesMax` at most that announce all series that were open before the record `sequence`.
   */
  recordsBefore(sequence: number, bytesMax: number, nowMs: number, limitsOf?: LimitsOf): Steps<Uint8Array[]> {
    return packOpenSeries(this.#entriesBefore(sequence), this.#placement, bytesMax, (builder) =>
      builder.encode(nowMs, noOutOfOrderWindow, limitsOf),
    )
  }

  #entriesBefore(sequence: number): OpenSeriesEntry[] {
    const count = this.#entries.findLastIndex((entry) => entry.sequence < sequence) + 1
    return this.#entries.slice(0, count)
  }
}

/**
 * Announces the series that are open after these entries, in parts of about `bytesMax`.
 * @param takePart makes a part of the builder's announcements, and leaves the builder empty.
 */
function* packOpenSeries<Part>(
  entries: readonly OpenSeriesEntry[],
  placement: Placement | null,
  bytesMax: number,
  takePart: (builder: WriteBatchBuilder) => Part,
): Steps<Part[]> {
  const validPositions = yield* validPositionsOf(entries)
  const parts: Part[] = []
  const builder = new WriteBatchBuilder()

  let position = 0
  for (const { announced } of entries) {
    const reader = new AnnouncementReader(announced)
    while (reader.next()) {
      position++
      if (validPositions[reader.ref] === position && isOfShard(reader, placement))
        builder.announceRange(reader.ref, reader.view, reader.to, reader.createdUs)
      if (builder.byteLength > bytesMax) parts.push(takePart(builder))
      if (position % announcementsPerStep === 0) yield
    }
  }
  if (!builder.empty) parts.push(takePart(builder))
  return parts
}

/**
 * By ref: the position of its last announcement among all those of the entries, counted from 1; 0 if the ref has been
 * released since.
 */
function* validPositionsOf(entries: readonly OpenSeriesEntry[]): Steps<Uint32Array> {
  let positions = new Uint32Array(0)
  let position = 0
  for (const { announced, released } of entries) {
    const reader = new AnnouncementReader(announced)
    while (reader.next()) {
      if (reader.ref >= positions.length) positions = growTo(positions, 2 * (reader.ref + 1))
      positions[reader.ref] = ++position
      if (position % announcementsPerStep === 0) yield
    }
    for (const ref of released) if (ref < positions.length) positions[ref] = 0
  }
  return positions
}

function isOfShard({ labels, to }: AnnouncementReader, placement: Placement | null): boolean {
  return placement === null || hashOfLabelBytes(labels, 0, to) % placement.modulus === placement.shard
}
