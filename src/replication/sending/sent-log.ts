// The log of one shard as remote write reads it. The newest records that the local replica receives are cached in
// memory, so only a sender with a backlog reads from NATS.
//
// If NATS loses the log, a new one replaces it at much higher offsets. Unsent records of the lost log then come from
// the cache if it has them all, and are otherwise rebuilt from the samples that the replica has stored
// (stored-records.ts). The new log may continue from another node's replica, which has more records than the local
// replica. Reading then pauses until the local replica is replaced.
//
// A record names its series by numbers (refs), whose labels earlier records have announced.
import type { LogRecord, SharedLog } from '../../../cluster/ports.ts'
import { readFailureOf } from '../../../cluster/read-failure.ts'
import { isLaterLog } from '../../../protocols/bus/cluster-table.ts'
import { firstModulusOf } from '../../../protocols/bus/shard-numbers.ts'
import type { SendableRecord } from '../../storage/remote-write/log-merge.ts'
import type { RetainedLog } from '../../storage/remote-write/manager.ts'
import { pollEveryMs } from '../../../actors/membership/timers.ts'
import type { HiveLog } from '../writing/hive-log.ts'
import { storedRecords, type StoredRecordsDependencies } from './stored-records.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'

const recentBytesMax = 1 << 20
/**
 * The least that a record adds to `SentLog.bytes`, because many small records take as long to read as a few large ones.
 */
const recordBytesMin = 1 << 10
/**
 * The number of records at the start of a new log that are assumed to have samples that were already sent (see
 * `repeatedUntil`).
 */
const repeatedRecords = 200
/** The first offset of a shard's original log. */
const originalLogStart = 1

export type SentLogDependencies = Readonly<{
  shard: ShardId
  log: SharedLog
  hiveLog: HiveLog
  /** Reads the samples of a lost log from the storage. */
  stored: StoredRecordsDependencies
  /** The last offset of the lost log from which the current log continues. */
  lostEnd: () => Offset
  /** The last offset that the local replica has; 0 if this node has no replica. */
  replicaEnd: () => Offset
  /** The offset at which endpoints without a stored position begin. By default, they get only new records. */
  beginNew?: number | undefined
  /** Whether a split has created the shard. */
  isChild?: boolean
}>

/** Whether a read at `nextOffset` has failed because NATS has lost records, or a new log has replaced that one. */
function isLogLost(thrown: unknown, nextOffset: Offset): boolean {
  const failure = readFailureOf(thrown)
  if (failure?.kind === 'truncated') return isLaterLog(failure.first, nextOffset)
  return failure?.kind === 'regressed'
}

/** Presents one shard to remote write as a single-shard log. Its methods therefore ignore the argument `_shard`. */
export class SentLog implements RetainedLog {
  /**
   * On a single server, the offset up to which a restart has made the series refs invalid. Infinity marks a log that
   * other nodes write to as well, whose refs stay valid.
   */
  readonly endsAtOpen = [Infinity]
  /** Only for a metric. A stream in NATS has no segment files. */
  readonly segment = 0
  readonly isShared = true
  /** The shard's real number, for log messages. Remote write passes 0 as `_shard`. */
  readonly shardShown: number
  /**
   * The shard's modulus at the start of its log, which says what share of the series it has; 1 unless a split has
   * created the shard.
   */
  readonly modulus: number
  readonly beginNew: number | undefined
  readonly pollMs = pollEveryMs
  readonly #deps: SentLogDependencies
  /** The cache: the newest records that the local replica has received, with consecutive offsets. */
  #recent: LogRecord[] = []
  /**
   * The records that were cached when a new log replaced the lost log. They are dropped once remote write has passed
   * them.
   */
  #cachedOfLostLog: readonly LogRecord[] = []
  #recentBytes = 0
  /** Counts the calls of `storedRecords`, each of which needs a publisher id of its own. */
  #rebuildCount = 0
  /** The end of the log when records were last rebuilt. */
  #endAtLastRebuild = 0
  /** Count and size of all records received here. */
  #received = { records: 0, bytes: 0 }
  /** Stops caching the records that the replica receives. */
  readonly close: () => void

  constructor(deps: SentLogDependencies) {
    this.#deps = deps
    this.shardShown = deps.shard
    this.modulus = deps.isChild === true ? firstModulusOf(deps.shard) : 1
    this.beginNew = deps.beginNew
    this.close = deps.hiveLog.listen(deps.shard, (record) => this.#cache(record))
  }

  #cache(record: LogRecord): void {
    const recordBytes = record.bytes.length
    const lastOffset = this.#recent.at(-1)?.offset
    if (lastOffset !== undefined && record.offset !== lastOffset + 1) {
      // A restarted storage worker reads some records again. They have been received before, so they are ignored.
      if (record.offset <= lastOffset) return
      if (isLaterLog(record.offset, lastOffset)) this.#cachedOfLostLog = this.#recent
      this.#recent = []
      this.#recentBytes = 0
    }

    this.#received.records++
    this.#received.bytes += Math.max(recordBytes, recordBytesMin)

    // Copy the bytes, because the originals go to the storage worker.
    this.#recent.push({ ...record, bytes: record.bytes.slice() })
    this.#recentBytes += recordBytes
    while (this.#recentBytes > recentBytesMax) {
      const evicted = this.#recent.shift()!
      this.#recentBytes -= evicted.bytes.length
    }
  }

  /**
   * Up to this offset, a receiver may get samples twice; 0 if the shard still has its original log.
   * Rebuilt records hold all stored samples of their time range, including those already sent from the lost log, and
   * those that the first records of the new log will repeat.
   */
  get repeatedUntil(): number {
    const logStart = this.#logStart
    return logStart === originalLogStart ? 0 : Math.max(logStart + repeatedRecords, this.#endAtLastRebuild)
  }

  /** Whether an offset lies before the current log, so that its record is of a lost log. */
  isRebuilt(offset: Offset): boolean {
    return offset < this.#logStart
  }

  get #firstCachedOffset(): Offset {
    return this.#recent[0]?.offset ?? Infinity
  }

  /** The first offset of the current log. */
  get #logStart(): Offset {
    return this.#deps.hiveLog.writer(this.#deps.shard).logStart ?? originalLogStart
  }

  /** Whether NATS has recently rejected records because a log, of any shard, was full. */
  get isFull(): boolean {
    return this.#deps.hiveLog.status.isFull
  }

  /** The estimated size of the log in NATS, based on the average size of the records received here. */
  get bytes(): number {
    const { records, bytes } = this.#received
    // A stream that NATS has lost starts at 1 again, far below the offsets of the current log. The offsets in between
    // are not records.
    const first = Math.max(this.first(), this.#logStart)
    const recordCount = Math.max(0, this.end() + 1 - first)
    const bytesPerRecord = records === 0 ? recordBytesMin : bytes / records
    return recordCount * bytesPerRecord
  }

  /**
   * Yields the records from offset `from` on, first the records of a lost log and then those of the current log.
   * @param lacksRefs the reader may not know the refs of the lost log, so even its cached records must be rebuilt.
   */
  async *read(_shard: ShardId, from: Offset, lacksRefs = false): AsyncGenerator<SendableRecord, void, undefined> {
    let nextOffset = from

    // 1. A lost log, as far as it is cached
    const cached = lacksRefs ? [] : this.#cachedOfLostLog
    for (const record of cached) {
      if (record.offset !== nextOffset) continue
      yield record
      nextOffset++
    }

    // 2. The rest of the lost log, rebuilt from the replica's samples
    const logStart = this.#logStart
    if (nextOffset < logStart) {
      const lostEnd = this.#deps.lostEnd()
      const lastReadOffset = nextOffset - 1
      const hasReadCache = lastReadOffset === cached.at(-1)?.offset
      const mustRebuild = !hasReadCache || lastReadOffset < lostEnd
      if (mustRebuild) {
        // The local replica lacks records of the lost log. A later `read` continues once the replica is replaced.
        if (this.#deps.replicaEnd() < lostEnd) return
        this.#rebuildCount++
        yield* storedRecords(this.#deps.stored, nextOffset, logStart, this.#rebuildCount)
        this.#endAtLastRebuild = this.end()
      }
      nextOffset = logStart
    }
    if (nextOffset > this.end()) return

    // 3. The current log from NATS, until the cache begins
    if (nextOffset < this.#firstCachedOffset) {
      try {
        for await (const record of this.#deps.log.read(this.#deps.shard, nextOffset)) {
          yield record
          nextOffset = record.offset + 1
          if (nextOffset >= this.#firstCachedOffset) break
        }
      } catch (thrown) {
        // Stop here instead of skipping the lost records. A later `read` rebuilds them, once this node knows the
        // replacement log.
        if (isLogLost(thrown, nextOffset)) return
        throw thrown
      }
    }

    // 4. The current log from the cache
    for (;;) {
      const record = this.#recent[nextOffset - this.#firstCachedOffset]
      if (record === undefined) return
      yield record
      nextOffset++
    }
  }

  /** The last offset that can be read now. NATS may have newer records that have not arrived yet. */
  end(): Offset {
    return this.#recent.at(-1)?.offset ?? this.#deps.log.end(this.#deps.shard)
  }

  /** The oldest offset that NATS still has. */
  first(): Offset {
    return this.#deps.log.first(this.#deps.shard)
  }

  /** Retains the records from `offset` on. Remote write passes Infinity when it has no endpoints left. */
  keepFrom(_shard: ShardId, offset: Offset): Promise<void> {
    const lastOfLostLog = this.#cachedOfLostLog.at(-1)
    if (lastOfLostLog !== undefined && offset > lastOfLostLog.offset) this.#cachedOfLostLog = []
    if (offset < Infinity) this.#deps.hiveLog.keepFrom(this.#deps.shard, offset)
    return Promise.resolve()
  }
}
