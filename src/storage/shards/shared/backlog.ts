// The part of a single server's log that remote write retains (src/storage/remote-write/manager.ts), as retention sees
// it. A base is a point of a shard's log at which a reader can start, stored with the state that the reader needs
// there.

export interface Backlog {
  /** Whether records from before the newest bases are retained. */
  readonly isBehind: boolean
  /** Whether a size or age limit has caused unsent samples to be dropped within the last day. */
  readonly hasDroppedRecently: boolean
  /** The size of the bases on disk. */
  baseBytes(): number
  /** Adds a base to each shard, up to which the log can later be released. */
  addBases(nowMs: number): Promise<void>
  /** For each shard, the offset of the newest base that was added by `untilMs`: `dropOldest` can release up to it. */
  droppableOffsets(untilMs: number): number[]
  /** Releases the log up to the next bases, even if it is unsent. Returns false if no base was added by `untilMs`. */
  dropOldest(untilMs: number): Promise<boolean>
}
