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

const bytesOf = ({ announced, released }: OpenSeriesEntry): number => announced.length + released.length * 4

export class OpenSeries {
  #entries: OpenSeriesEntry[] = []
  #bytes = 0
  /** Size after the last `tidy`. */
  #tidyBytes = 0
  #hasReleased = false
  /**
   * Set after a split, because the entries then include series of other shards. This shard has those whose hash equals
   * `shard` modulo `modulus`.
   */
  #own: Readonly<{ shard: number; modulus: number }> | null = null

  /** Follows a split of the shard. Returns the child's series. */
  split(parent: number, child: number, modulus: number): OpenSeries {
    const ofChild = new OpenSeries()
    for (const entry of this.#entries) ofChild.note(entry)
    this.#own = { shard: parent, modulus }
    ofChild.#own = { shard: child, modulus }
    return ofChild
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
    return this.#hasReleased && this.#bytes > Math.max(tidyBytesMin, this.#tidyBytes * 2)
  }

  /**
   * Merges the entries before the record with the sequence `before` into one, without the released series. Those
   * earlier records cannot be sent again afterwards.
   */
  tidy(before = Infinity): void {
    const later = this.#entries.filter(({ sequence }) => sequence >= before)
    // The merged entry gets the sequence of the last one that it replaces
    const sequence = this.#entries.at(-1 - later.length)?.sequence
    if (sequence === undefined) return
    const builder = new WriteBatchBuilder()
    for (const [ref, { labels, createdUs }] of this.#openBefore(before)) builder.announce(ref, labels, createdUs)
    this.#entries = [{ sequence, announced: builder.announced(), released: [] }, ...later]
    this.#bytes = this.#tidyBytes = this.#entries.reduce((sum, entry) => sum + bytesOf(entry), 0)
    this.#hasReleased = later.some(({ released }) => released.length > 0)
  }

  /**
   * Builds records of about `bytesMax` at most that announce all series that were open before the record `sequence`.
   */
  recordsBefore(sequence: number, bytesMax: number, nowMs: number, limitsOf?: LimitsOf): Uint8Array[] {
    const records: Uint8Array[] = []
    const builder = new WriteBatchBuilder()
    for (const [ref, { labels, createdUs }] of this.#openBefore(sequence)) {
      builder.announce(ref, labels, createdUs)
      if (builder.byteLength > bytesMax) records.push(builder.encode(nowMs, 0, limitsOf))
    }
    if (!builder.empty) records.push(builder.encode(nowMs, 0, limitsOf))
    return records
  }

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
    const own = this.#own
    if (own === null) return open
    for (const [ref, { labels }] of open)
      if (hashOfLabelBytes(labels, 0, labels.length) % own.modulus !== own.shard) open.delete(ref)
    return open
  }
}
