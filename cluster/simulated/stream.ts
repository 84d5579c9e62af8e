// An in-memory stand-in for a JetStream stream: records with increasing offsets, and watchers that are notified of
// changes.
import type { LogRecord } from '../ports.ts'

export class Stream {
  /** The offset of the oldest record. */
  first = 1
  /** Records from offset `first` on. A record that was replaced is another object. */
  records: LogRecord[] = []
  bytes = 0
  bytesMax = Infinity
  /** Until this monotonic time, the stream has no leader, and does not respond. */
  leaderlessUntilMs = 0
  /** How often its leader has handed over to the next server. */
  stepDowns = 0
  /** Whether the stream has not been created yet, or was lost. */
  isMissing = true
  readonly watchers: Set<() => void>

  /** @param watchers may be shared with the same stream of other clusters, to which a client can move. */
  constructor(watchers = new Set<() => void>()) {
    this.watchers = watchers
  }

  get last(): number {
    return this.first + this.records.length - 1
  }

  at(offset: number): LogRecord | undefined {
    return this.records[offset - this.first]
  }

  /**
   * Returns the record's offset; null if the stream is full. `publisher` and `sequence` identify the writer and its
   * record, and are only stored.
   */
  append(publisher: number, sequence: number, bytes: Uint8Array): number | null {
    if (this.bytes + bytes.length > this.bytesMax) return null
    this.isMissing = false
    const offset = this.last + 1
    this.records.push({ offset, publisher, sequence, bytes })
    this.bytes += bytes.length
    this.notifyWatchers()
    return offset
  }

  /**
   * Drops all records before `first`, which may be after the end: the next record then has this offset. Also creates
   * the stream if it is missing.
   */
  dropBefore(first: number): void {
    this.isMissing = false
    if (first <= this.first) return

    const dropped = this.records.splice(0, first - this.first)
    for (const { bytes } of dropped) this.bytes -= bytes.length
    this.first = first
    this.notifyWatchers()
  }

  /** Drops this many of the newest records, as a power failure may. Their offsets are then used again. */
  loseEnd(count: number): void {
    if (count <= 0) return

    const dropped = this.records.splice(-count)
    for (const { bytes } of dropped) this.bytes -= bytes.length
    this.notifyWatchers()
  }

  /** Simulates the loss of NATS' storage: the stream no longer exists. */
  erase(): void {
    this.records = []
    this.bytes = 0
    this.first = 1
    this.isMissing = true
    this.notifyWatchers()
  }

  notifyWatchers(): void {
    for (const notify of this.watchers) notify()
  }
}
