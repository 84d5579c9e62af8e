// The interface by which retention (src/storage/retention/log-retention.ts) controls the backlog of remote write
// (src/storage/remote-write/manager.ts). The backlog is the part of a single server's log that is retained because it
// has yet to be sent.
//
// A base is a checkpoint in a shard's log, stored with the state that a reader needs to start there. The log can be
// released only up to a base.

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
