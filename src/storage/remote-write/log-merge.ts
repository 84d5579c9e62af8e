// Reads the records of all log shards in the order of the times at which they were written. An endpoint with a backlog
// of hours must not send one shard after the other, because receivers reject samples that are much older than their
// newest one.
//
// Each record comes with the storage's decisions on which of its samples were stored. Records name series by numbers
// (refs), so a reader usually starts at a base: a checkpoint with the labels of these numbers.
import type { Logger } from '../../core/base/logger.ts'
import type { Log, LogReadFailure, LogRecord } from '../../../cluster/ports.ts'
import { readFailureOf } from '../../../cluster/read-failure.ts'
import { appendedMsOf } from '../../../protocols/bus/write-batch.ts'
import { allStored } from '../shards/shared/decisions.ts'
import { DecisionReader, type Decisions, type ReadDecisions } from './decision-reader.ts'

/**
 * If a hive loses a log, its unsent records are rebuilt from the storage. Such a record (`isRebuilt`) has what the
 * storage holds now, which may differ each time it is read.
 */
export type SendableRecord = LogRecord & Readonly<{ isRebuilt?: boolean }>

export type SendableLog = Pick<Log, 'end'> &
  Readonly<{
    /**
     * @param lacksRefs true if the reader began in a lost log. It may not know the refs of that log, so it must get
     * only rebuilt records for it.
     */
    read: (shard: number, from: number, lacksRefs?: boolean) => AsyncIterable<SendableRecord>
    /**
     * Whether the record was lost with an earlier log and is rebuilt from the storage. Reading such a record requires
     * no base.
     */
    isRebuilt?: (offset: number) => boolean
    /** Whether other nodes write to the log too: then the samples of a series may come from several nodes, and late. */
    isShared?: boolean
    /** If one shard of a hive is presented as a single-shard log, this is its real number, for log messages. */
    shardShown?: number
    /**
     * If a split has created that shard: the modulus at the start of its log. A shard has the series whose hash equals
     * its number modulo the modulus.
     */
    modulus?: number
    /** The poll interval at the end of the log. */
    pollMs?: number
    /**
     * Up to this offset, the receiver may already have some of the samples. A request that it rejects is split and sent
     * again.
     */
    repeatedUntil?: number
  }>

export type DecidedRecord = Readonly<{ shard: number; record: SendableRecord; decisions: Decisions }>

type LogMergeDependencies = Readonly<{ log: SendableLog; decisions: ReadDecisions; logger: Logger }>

/** Is called for damaged or missing records. Reading continues at `nextOffset`. */
type OnLost = (shard: number, recordCount: number, nextOffset: number) => void

/** The state of reading one log shard. */
type Cursor = {
  readonly decisions: DecisionReader
  readonly shard: number
  readonly lacksRefs: boolean
  nextOffset: number
  /** Null while no iterator is open. */
  records: AsyncIterator<SendableRecord> | null
  /** The record that has been read but not returned yet. */
  peeked: SendableRecord | null
  /** The time at which `peeked` was written. */
  peekedMs: number
}

/** An endpoint with more unread records than this in a shard has a backlog. */
const behindRecords = 16

export class LogMerge {
  readonly #log: SendableLog
  readonly #logger: Logger
  readonly #cursors: readonly Cursor[]
  readonly #onLost: OnLost

  /** The last wanted record of each shard; null for no limit. */
  lastWantedOffsets: readonly number[] | null = null

  constructor({ log, decisions, logger }: LogMergeDependencies, firstOffsets: readonly number[], onLost: OnLost) {
    this.#log = log
    this.#logger = logger
    this.#onLost = onLost
    this.#cursors = firstOffsets.map((offset, shard) => ({
      shard,
      decisions: new DecisionReader(decisions, shard),
      lacksRefs: log.isRebuilt?.(offset) === true,
      nextOffset: offset,
      records: null,
      peeked: null,
      peekedMs: 0,
    }))
  }

  get isBehind(): boolean {
    return this.#cursors.some(({ shard, nextOffset }) => this.#log.end(shard) - nextOffset > behindRecords)
  }

  /** Whether the log has no further record. */
  get isAtEnd(): boolean {
    return this.#cursors.every(({ shard, nextOffset, peeked }) => peeked === null && nextOffset > this.#log.end(shard))
  }

  /** Whether all records up to `lastWantedOffsets` have been returned. */
  get hasReadAllWanted(): boolean {
    return this.#cursors.every(({ shard, nextOffset, peeked }) => {
      const lastWanted = this.lastWantedOffsets?.[shard]
      const isPastLimit = lastWanted === undefined || nextOffset > lastWanted
      return peeked === null && isPastLimit
    })
  }

  /** Whether the next record waits for the storage to apply it, which decides which of its samples are sent. */
  get isWaiting(): boolean {
    return this.#cursors.some(({ peeked }) => peeked !== null)
  }

  /** Returns null at the end of the log, and while `isWaiting`. */
  async next(): Promise<DecidedRecord | null> {
    let oldest: Cursor | null = null
    for (const cursor of this.#cursors) {
      if (cursor.peeked === null) await this.#peek(cursor)
      if (cursor.peeked === null) continue
      if (oldest === null || cursor.peekedMs < oldest.peekedMs) oldest = cursor
    }
    if (oldest === null) return null

    const record = oldest.peeked!
    const decisions = record.isRebuilt === true ? allStored : await oldest.decisions.read(record.offset)
    if (decisions === 'pending') return null
    oldest.peeked = null
    return { shard: oldest.shard, record, decisions }
  }

  /** Reads the shard's next record into `cursor.peeked`, if there is one. */
  async #peek(cursor: Cursor): Promise<void> {
    const { shard } = cursor
    if (this.lastWantedOffsets !== null && cursor.nextOffset > this.lastWantedOffsets[shard]!) return

    const isNewIterator = cursor.records === null
    if (cursor.records === null) {
      if (cursor.nextOffset > this.#log.end(shard)) return
      cursor.records = this.#log.read(shard, cursor.nextOffset, cursor.lacksRefs)[Symbol.asyncIterator]()
    }

    try {
      const { done, value } = await cursor.records.next()
      if (done === true) {
        cursor.records = null
        // An old iterator may predate the newest records, so a new one is tried. If a new iterator is empty, the
        // records have not arrived yet.
        if (!isNewIterator) await this.#peek(cursor)
        return
      }
      cursor.peeked = value
      cursor.peekedMs = appendedMsOf(value.bytes)
      cursor.nextOffset = value.offset + 1
    } catch (thrown) {
      cursor.records = null
      const failure = readFailureOf(thrown)
      if (failure === null) throw thrown

      const resumeOffset = offsetAfterFailure(failure)
      this.#logger.error(
        { shard: this.#log.shardShown ?? shard, from: cursor.nextOffset, next: resumeOffset, ...failure },
        'records of the log are lost and are not sent',
      )
      this.#onLost(shard, resumeOffset - cursor.nextOffset, resumeOffset)
      cursor.nextOffset = resumeOffset
    }
  }
}

/** The offset at which reading continues after a failure. */
function offsetAfterFailure(failure: LogReadFailure): number {
  switch (failure.kind) {
    case 'truncated': // the log's oldest records are gone
      return failure.first
    case 'corrupt': // one record is damaged
      return failure.offset + 1
    case 'regressed': // the log has lost its newest records
      return failure.last + 1
  }
}
