// The options of the appender (appender.ts), which writes this node's samples as records to the logs of their shards. A
// shard acks a record once it has applied it. Received samples are those of remote write and OTLP.
import type { Clock } from '../../../core/ports/clock.ts'
import type { AppendOutcome, Log } from '../../../../cluster/ports.ts'

/**
 * A log, or a wrapper that spools records while the log is down. `spooled`: the record is durable, and is appended to
 * the log later.
 */
export interface RecordLog {
  append(...record: Parameters<Log['append']>): Promise<AppendOutcome | Readonly<{ kind: 'spooled' }>>
}

export type AppenderOptions = Readonly<{
  log: RecordLog
  clock: Clock
  shards: number
  /** The number of shards before any split, a power of two. Default: `shards`. */
  firstShards?: number
  /** Identifies this run of the node as the writer of its records. */
  publisher: number
  /** The appender numbers its records for each shard. This is the number (sequence) before the first. Default: 0. */
  sequenceFrom?: number
  /** How long the append of a scrape may linger, that is, wait for other appends to share its record. */
  lingerMs: number
  /** Whether concurrent write requests wait for each other (group-commit.ts). */
  sharesRecords?: boolean
  /** How long an append waits for the shard's ack once its record is durable. */
  appliedWaitMs: () => number
  /** Appends are rejected while records that are not yet applied take more bytes than this. */
  outstandingBytesMax: number
  /** A lower limit for the appends of receivers, so that senders cannot crowd out scrapes and rules. */
  receivedBytesMax?: number
  /** The size of the largest record that the log accepts. Default: no limit. */
  recordBytesMax?: number
  /**
   * The sequence of the oldest record that this node may have to send to a shard again.
   * Set only in a hive, where a lost log may be replaced by one that lacks series announcements.
   */
  resendsFrom?: (shard: number) => number
  /** Requests that the labels of all series in use are sent to a shard again (announced) before its next record. */
  announceAgain?: (shard: number) => void
  /** Called for a record of a shard whose acks are overdue, before its callers stop waiting for an ack. */
  beforeUnacked?: (shard: number) => Promise<void>
  /** Called when the appends of the record at this offset resolve, although its shard has not acked it. */
  onOverdue?: (shard: number, offset: number) => void
  /** Called for each append of remote write or OTLP. */
  onReceived?: () => void
  /** Why scrapes, or other writes, are currently rejected; null if they are accepted. */
  refusal?: (isScrape: boolean) => string | null
  /**
   * Why the log would not survive a restart; null if it would. Received samples are then rejected, so that their
   * senders keep them. Scrapes and rules continue, because alerts depend on them.
   */
  whyNotDurable?: () => string | null
  /** Why requests of remote write and OTLP are refused before they are decoded; null if the shards keep up. */
  whyOverloaded?: () => string | null
  /**
   * A shard never rejects samples up to this age as too old. An append of older samples fails unless an in-sync replica
   * acks it. Default: no limit.
   */
  safeAgeMs?: number
  /** The age up to which a sender's backlog is accepted. Default: a day. */
  backlogMs?: () => number
  /** How long a durable record counts as outstanding if no replica acks it. Default: forever. */
  forgetMs?: number
  /** Whether the start times of samples are stored. Default: false. */
  storesStartTimes?: boolean
}>
