// Tracks the series that this node has announced to one shard, so that they can be announced again if a new log
// replaces a lost one. Announcements stay packed as they were sent, at about 40 bytes per series.
//
// To announce a series is to send its labels once with a number, its ref, which later records use instead. The series
// is open until a record releases that ref. A sequence is this node's number of a record.
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import { hashOfLabelBytes } from '../../../../protocols/bus/shard-numbers.ts'
import { WriteBatchBuilder, type LimitsOf } from '../../../../protocols/bus/write-batch.ts'

/** The series that one record announces and releases. */
export type OpenSeriesEntry = Readonly<{ sequence: number; announced: Uint8Array; released: readonly number[] }>
type Series = Readonly<{ labels: Uint8Array; createdUs: number }>

const tidyBytesMin = 64 << 10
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
  /**
   * Set after a split, because the entries then include series of other shards. This shard has those whose hash equals
   * `shard` modulo `modulus`.
   */
  #placement: Readonly<{ shard: number; modulus: number }> | null = null

  /** Follows a split, in which the new shard `child` takes half of the series. Returns the child's series. */
  split(parent: number, child: number, modulus: number): OpenSeries {
    const childSeries = new OpenSeries()
    for (const entry of this.#entries) childSeries.note(entry)
    this.#placement = { shard: parent, modulus }
    childSeries.#placement = { shard: child, modulus }
    return childSeries
  }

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

  /** Whether the entries have grown enough since the last `tidy` that many may be for released series. */
  get needsTidying(): boolean {
    return this.#hasReleased && this.#bytes > Math.max(tidyBytesMin, this.#bytesAfterTidy * 2)
  }

  /**
   * Merges the entries before the record `beforeSequence` into one, without the released series. Those
   * earlier records cannot be sent again afterwards.
   */
  tidy(beforeSequence = Infinity): void {
    const laterEntries = this.#entries.filter(({ sequence }) => sequence >= beforeSequence)
    const lastMerged = this.#entries.at(-1 - laterEntries.length)
    if (lastMerged === undefined) return

    const builder = new WriteBatchBuilder()
    for (const [ref, { labels, createdUs }] of this.#openBefore(beforeSequence))
      builder.announce(ref, labels, createdUs)
    const merged = { sequence: lastMerged.sequence, announced: builder.announced(), released: [] }
    this.#entries = [merged, ...laterEntries]

    this.#bytes = this.#entries.reduce((sum, entry) => sum + bytesOf(entry), 0)
    this.#bytesAfterTidy = this.#bytes
    this.#hasReleased = laterEntries.some(({ released }) => released.length > 0)
  }

  /**
   * Builds records of about `bytesMax` at most that announce all series that were open before the record `sequence`.
   */
  recordsBefore(sequence: number, bytesMax: number, nowMs: number, limitsOf?: LimitsOf): Uint8Array[] {
    const records: Uint8Array[] = []
    const builder = new WriteBatchBuilder()
    for (const [ref, { labels, createdUs }] of this.#openBefore(sequence)) {
      builder.announce(ref, labels, createdUs)
      if (builder.byteLength > bytesMax) records.push(builder.encode(nowMs, noOutOfOrderWindow, limitsOf))
    }
    if (!builder.empty) records.push(builder.encode(nowMs, noOutOfOrderWindow, limitsOf))
    return records
  }

  /** By ref, the series that were open before the record `sequence`. */
  #openBefore(sequence: number): Map<number, Series> {
    const open = new Map<number, Series>()
    for (const entry of this.#entries) {
      if (entry.sequence >= sequence) break
      const { announced, released } = entry
      readAnnouncements(announced, (ref, labels, from, to, createdUs) =>
        open.set(ref, { labels: labels.slice(from, to), createdUs }),
      )
      for (const ref of released) open.delete(ref)
    }

    const placement = this.#placement
    if (placement === null) return open
    for (const [ref, { labels }] of open)
      if (hashOfLabelBytes(labels, 0, labels.length) % placement.modulus !== placement.shard) open.delete(ref)
    return open
  }
}
