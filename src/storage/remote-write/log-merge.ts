// Reads the records of all log shards in the order of the times at which they were written. An endpoint with a backlog
// of hours must not send one shard after the other, because receivers reject samples that are much older than their
// newest one.
//
// Each record comes with the storage's decisions on which of its samples were stored. Records name series by numbers
// (refs), so a reader usually starts at a base: a checkpoint with the labels of these numbers.
import type { Logger } from '../../core/base/logger.ts'
import type { Log, LogRecord } from '../../../cluster/ports.ts'
import { readFailureOf } from '../../../cluster/read-failure.ts'
import { appendedMsOf } from '../../../protocols/bus/write-batch.ts'
import { DecisionReader, type Decisions, type ReadDecisions } from './decision-reader.ts'

/**
 * `isRebuilt`: the record stands in for those of a lost log. It has what the storage holds now, which may differ each
 * time it is read.
 */
export type SendableRecord = LogRecord & Readonly<{ isRebuilt?: boolean }>

export type SendableLog = Pick<Log, 'end'> &
  Readonly<{
    /**
     * @param lacksRefs the reader began in a lost log. It may not know that log's refs, so all records of it must be
     * rebuilt.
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
    /** If a split has created that shard: the number by which series hashes were divided at the start of its log. */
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

type Source = {
  readonly decisions: DecisionReader
  readonly shard: number
  readonly lacksRefs: boolean
  /** The offset of the next record to read. */
  next: number
  records: AsyncIterator<SendableRecord> | null
  /** The record that has been read but not returned yet. `headMs` is the time at which it was written. */
  head: SendableRecord | null
  headMs: number
}

/** An endpoint with more unread records than this in a shard has a backlog. */
const behindRecords = 16

export class LogMerge {
  readonly #log: SendableLog
  readonly #logger: Logger
  readonly #sources: readonly Source[]
  readonly #onLost: (shard: number, records: number) => void

  /** The last wanted record of each shard; null for no limit. */
  until: readonly number[] | null = null

  /** @param onLost is called for damaged or missing records; reading continues after them. */
  constructor(
    { log, decisions, logger }: LogMergeDependencies,
    from: readonly number[],
    onLost: (shard: number, records: number) => void,
  ) {
    this.#log = log
    this.#logger = logger
    this.#onLost = onLost
    this.#sources = from.map((next, shard) => ({
      shard,
      decisions: new DecisionReader(decisions, shard),
      lacksRefs: log.isRebuilt?.(next) === true,
      next,
      records: null,
      head: null,
      headMs: 0,
    }))
  }

  get isBehind(): boolean {
    return this.#sources.some(({ shard, next }) => this.#log.end(shard) - next > behindRecords)
  }

  /** Whether the log has no further record. */
  get isAtEnd(): boolean {
    return this.#sources.every(({ shard, next, head }) => head === null && next > this.#log.end(shard))
  }

  /** Whether all wanted records have been read. */
  get hasAll(): boolean {
    return this.#sources.every(({ shard, next, head }) => head === null && next > (this.until?.[shard] ?? -1))
  }

  /** Whether the next record waits for the storage to apply it, which decides which of its samples are sent. */
  get isWaiting(): boolean {
    return this.#sources.some(({ head }) => head !== null)
  }

  /** Returns null at the end of the log, and while `isWaiting`. */
  async next(): Promise<DecidedRecord | null> {
    let first: Source | null = null
    for (const source of this.#sources) {
      if (source.head === null) await this.#readHead(source)
      if (source.head !== null && (first === null || source.headMs < first.headMs)) first = source
    }
    if (first === null) return null
    const record = first.head!
    const decisions = record.isRebuilt === true ? null : await first.decisions.of(record.offset)
    if (decisions === 'pending') return null
    first.head = null
    return { shard: first.shard, record, decisions }
  }

  async #readHead(source: Source): Promise<void> {
    const { shard } = source
    if (this.until !== null && source.next > this.until[shard]!) return
    const isOpened = source.records === null
    if (source.records === null) {
      if (source.next > this.#log.end(shard)) return
      source.records = this.#log.read(shard, source.next, source.lacksRefs)[Symbol.asyncIterator]()
    }
    try {
      const { done, value } = await source.records.next()
      if (done === true) {
        source.records = null
        // The iterator may predate the newest records, so a new one is opened. If that is empty too, they have not
        // arrived yet.
        return isOpened ? undefined : await this.#readHead(source)
      }
      source.head = value
      source.headMs = appendedMsOf(value.bytes)
      source.next = value.offset + 1
    } catch (thrown) {
      source.records = null
      const failure = readFailureOf(thrown)
      if (failure === null) throw thrown
      // Continues at the log's first record, after the damaged one, or after the end of a log that has lost its tail
      const next =
        failure.kind === 'truncated'
          ? failure.first
          : failure.kind === 'corrupt'
            ? failure.offset + 1
            : failure.last + 1
      this.#logger.error(
        { shard: this.#log.shardShown ?? shard, from: source.next, next, ...failure },
        'records of the log are lost and are not sent',
      )
      this.#onLost(shard, next - source.next)
      source.next = next
    }
  }
}
