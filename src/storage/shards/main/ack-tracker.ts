// Tracks the appender's durable records until their shards ack them, and then settles their appends. An ack lists
// rejected samples by index, so callers that share a record each get their own result. Acks may be lost, be overdue, or
// overtake the log's confirmation.
//
// An encoded record (`Sealed`, see shard-outbox.ts) has a part for each append that shares it: the part's `owner`. An
// append settles when all its parts have ended. If no ack comes, two timeouts apply:
// - After `appliedWaitMs`, the appends resolve as `pending`: their samples are durable, but not yet applied. Queries
//   then wait for them (overdue-records.ts), or in a hive may warn.
// - After `forgetMs`, the record is dropped too, so that its size no longer counts against the limit for new appends.
import { PromhiveError } from '../../../core/base/errors.ts'
import { counted } from '../shared/counts.ts'
import { overLimit, readRefusals, unannounced } from '../shared/refusals.ts'
import type { AppenderOptions } from './appender-options.ts'
import { resolveAsPending, type Part, type Sealed, type ShardOutbox } from './shard-outbox.ts'
import type { WriterLimits } from './writer-limits.ts'
import { assert } from '../../../core/base/assert.ts'

/** A durable record that awaits its ack. `parts` is empty once its callers have stopped waiting. */
type RecordWaiter = {
  parts: readonly Part[]
  readonly sequence: number
  /** The number of float samples. In an ack, the indexes of histograms follow those of the floats. */
  readonly floats: number
  readonly size: number
  /** Monotonic time at which the record became durable. */
  readonly sinceMs: number
  /** The encoded record, which the new shard needs too if this one splits before the ack. Null outside a hive. */
  readonly bytes: Uint8Array | null
}

interface ShardAcks {
  readonly shard: number
  readonly outbox: Pick<ShardOutbox, 'openSeries' | 'isSending' | 'checkClockBeforeMs' | 'unackedSequence'>
  /** Durable records that are not applied yet, by offset, in order. */
  readonly waiting: Map<number, RecordWaiter>
  /** Offset of the newest record that the log has confirmed. */
  durableOffset: number
  /** Acks that arrived before the log confirmed their record: the rejected samples, by offset. */
  readonly earlyAcks: Map<number, Uint32Array | null>
  /** Whether an ack is overdue and none has arrived since. While this is set, appends do not wait for acks. */
  isUnresponsive: boolean
  /**
   * The value of `durableOffset` when all series were last announced again. Records up to this offset precede that
   * announcement, so their unknown refs do not call for another.
   */
  reannouncedOffset: number
  /** Offset of the last record that a partial replica has acknowledged. */
  partiallyAckedOffset: number
  /** Monotonic time at which rejected samples last forced a clock check. */
  forcedCheckMs: number
}

type AckOptions = Pick<
  AppenderOptions,
  'clock' | 'appliedWaitMs' | 'forgetMs' | 'safeAgeMs' | 'announceAgain' | 'beforeUnacked' | 'onOverdue'
>

/**
 * In a clock check, a shard compares its newest sample with the writer's clock. If the sample is far ahead, the shard
 * rewinds: it reclassifies its samples as out-of-order ones, so that it accepts samples of the present again. This
 * interval limits the rewinds while two nodes of a hive disagree about the time.
 */
const forcedCheckEveryMs = 30_000
/** Lower than every offset. */
const noOffset = -1
/** Overdue acks are looked for this often within `appliedWaitMs`. */
const sweepsPerWait = 4

export class AckTracker {
  /** The size of the records that await an ack. The appender rejects appends while it is too large. */
  bytes = 0
  readonly #options: AckOptions
  readonly #limits: WriterLimits
  readonly #outOfOrderWindowMs: () => number
  readonly #shards: ShardAcks[] = []
  #isSweepScheduled = false

  constructor(options: AckOptions, limits: WriterLimits, outOfOrderWindowMs: () => number) {
    this.#options = options
    this.#limits = limits
    this.#outOfOrderWindowMs = outOfOrderWindowMs
  }

  addShard(outbox: ShardOutbox): void {
    this.#shards[outbox.shard] = {
      shard: outbox.shard,
      outbox,
      waiting: new Map(),
      durableOffset: 0,
      earlyAcks: new Map(),
      isUnresponsive: false,
      reannouncedOffset: noOffset,
      partiallyAckedOffset: noOffset,
      forcedCheckMs: -Infinity,
    }
  }

  /** The number of records that await an ack. */
  get records(): number {
    return this.#shards.reduce((sum, { waiting }) => sum + waiting.size, 0)
  }

  /** The records that await a shard's ack, oldest first. They have their `bytes` only in a hive. */
  unacked(shard: number): Omit<Sealed, 'released'>[] {
    return Array.from(this.#shards[shard]!.waiting.values(), (waiter) => ({ ...waiter, bytes: waiter.bytes! }))
  }

  isUnresponsive(shard: number): boolean {
    return this.#shards[shard]!.isUnresponsive
  }

  /** Starts to await the ack of a record that the log has stored. @param size the record's size when it was sent. */
  durable(shard: number, offset: number, record: Sealed, size: number): void {
    const acks = this.#shards[shard]!
    this.bytes += size
    acks.durableOffset = offset
    // early acks with lower offsets belong to spooled records, for which no append waits
    for (const earlierOffset of acks.earlyAcks.keys()) if (earlierOffset < offset) acks.earlyAcks.delete(earlierOffset)

    const { parts, sequence, floats } = record
    const isInHive = acks.outbox.openSeries !== null
    const bytes = isInHive ? record.bytes : null
    const waiter: RecordWaiter = { parts, sequence, floats, size, bytes, sinceMs: this.#options.clock.monotonicMs() }

    const earlyRefusals = acks.earlyAcks.get(offset)
    if (earlyRefusals !== undefined) {
      acks.earlyAcks.delete(offset)
      if (offset <= acks.partiallyAckedOffset) this.#failIfTooOld(waiter)
      this.#finish(acks, waiter, earlyRefusals)
      return
    }

    acks.waiting.set(offset, waiter)
    if (acks.isUnresponsive) this.#stopWaiting(acks, offset, waiter)
    if (!this.#isSweepScheduled) this.#sweepLater()
  }

  /** Lets a record's appends settle without its ack. */
  #stopWaiting({ shard, outbox }: ShardAcks, offset: number, waiter: RecordWaiter): void {
    // Shows queries that this record may not be applied yet, although its appends have ended (unfinished-appends.ts)
    outbox.unackedSequence = Math.max(outbox.unackedSequence ?? 0, waiter.sequence)
    this.#options.onOverdue?.(shard, offset)
    this.#failIfTooOld(waiter)
    resolveAsPending(waiter.parts)
    waiter.parts = []
  }

  /**
   * For a record that no in-sync replica has acked: fails those appends whose samples the shard may have rejected as
   * too old, so that their clients retry. Scrapes are exempt, because they cannot be repeated.
   */
  #failIfTooOld({ parts, sinceMs }: RecordWaiter): void {
    const { clock } = this.#options
    // The shard is certain to accept samples up to this age
    const safeAgeMs = Math.max(this.#options.safeAgeMs ?? Infinity, this.#outOfOrderWindowMs())
    const durableWallMs = clock.nowMs() - (clock.monotonicMs() - sinceMs)
    for (const { owner } of parts) {
      const isScrape = owner.lingers
      // `lateMs` is an out-of-order window that applies to this append alone
      const isYoungEnough = durableWallMs - owner.oldestMs <= Math.max(safeAgeMs, owner.lateMs)
      if (isScrape || isYoungEnough) continue
      owner.failure ??= new PromhiveError(
        'UNAVAILABLE',
        'cannot append: samples may be too old, and no node with an in-sync replica has said whether they are stored',
      )
    }
  }

  /**
   * Handles a shard's ack, and must be called for every applied record. `refusals` is decoded by `readRefusals`; null
   * if there are none.
   * @param isPartial the ack is from a partial replica. It may not know the shard's newest sample, and so may accept
   *   samples that in-sync replicas reject as too old.
   */
  applied(shard: number, offset: number, refusals: Uint32Array | null, isPartial: boolean): void {
    const acks = this.#shards[shard]!
    acks.isUnresponsive = false
    if (isPartial) acks.partiallyAckedOffset = Math.max(acks.partiallyAckedOffset, offset)
    if (refusals !== null) {
      if (offset > acks.reannouncedOffset) this.#announceIfRefsUnknown(acks, refusals)
      this.#checkClockIfTooOld(acks, refusals)
    }

    // acks are cumulative: records are applied in order, so the earlier ones are applied too, and only their acks were
    // lost
    for (const [earlierOffset, earlierWaiter] of acks.waiting) {
      if (earlierOffset >= offset) break
      acks.waiting.delete(earlierOffset)
      this.#failIfTooOld(earlierWaiter)
      const unknownRefusals = null
      this.#finish(acks, earlierWaiter, unknownRefusals)
    }

    const waiter = acks.waiting.get(offset)
    if (waiter === undefined) {
      // The ack may be for the record in flight, whose offset is not known yet. `durable` then picks the ack up
      if (offset > acks.durableOffset && acks.outbox.isSending) acks.earlyAcks.set(offset, refusals)
      return
    }

    acks.waiting.delete(offset)
    if (isPartial) this.#failIfTooOld(waiter)
    this.#finish(acks, waiter, refusals)
  }

  /**
   * Called when a new log, starting at offset `first`, has replaced a shard's lost log. Records of the lost log will
   * never be acked, so their callers stop waiting. The spool sends these records again.
   */
  replaced(shard: number, first: number): void {
    const acks = this.#shards[shard]!
    const { waiting } = acks
    for (const [offset, waiter] of waiting) {
      if (offset >= first) break
      waiting.delete(offset)
      this.bytes -= waiter.size
      this.#stopWaiting(acks, offset, waiter)
    }
  }

  /**
   * A replica that started in the middle of the log may not know some refs. All open series are then announced again.
   */
  #announceIfRefsUnknown(acks: ShardAcks, refusals: Uint32Array): void {
    if (!hasRefusal(refusals, (reason) => reason === unannounced)) return
    acks.reannouncedOffset = acks.durableOffset
    this.#options.announceAgain?.(acks.shard)
  }

  /**
   * Samples may be rejected as too old because another node's clock is ahead. Setting `checkClockBeforeMs`
   * to Infinity makes the next record request a clock check.
   */
  #checkClockIfTooOld(acks: ShardAcks, refusals: Uint32Array): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - acks.forcedCheckMs < forcedCheckEveryMs) return
    if (!hasRefusal(refusals, (reason) => reason === counted.outOfBounds || reason === counted.tooOld)) return
    acks.forcedCheckMs = nowMs
    acks.outbox.checkClockBeforeMs = Infinity
  }

  /** Passes the result of an applied record to its appends. */
  #finish({ shard, outbox }: ShardAcks, waiter: RecordWaiter, refusals: Uint32Array | null): void {
    // The records that `#stopWaiting` has reported to queries are now known to be applied
    if (waiter.sequence >= (outbox.unackedSequence ?? Infinity)) outbox.unackedSequence = null
    this.bytes -= waiter.size
    assert(this.bytes >= 0, 'more bytes were acked than sent')
    if (refusals !== null) passRefusals(shard, waiter, refusals, this.#limits)
    for (const { owner } of waiter.parts) {
      owner.openParts--
      owner.settle()
    }
  }

  /** Periodically looks for acks that are overdue. */
  #sweepLater(): void {
    const { clock, appliedWaitMs, forgetMs = Infinity } = this.#options
    this.#isSweepScheduled = true
    clock.after(appliedWaitMs() / sweepsPerWait, () => {
      this.#isSweepScheduled = false
      const overdueUntilMs = clock.monotonicMs() - appliedWaitMs()

      let needsNextSweep = false
      for (const acks of this.#shards) {
        const overdue = [...acks.waiting].filter(([, { sinceMs }]) => sinceMs <= overdueUntilMs)
        if (overdue.length > 0) void this.#giveUpAcks(acks, overdue)
        // An overdue record stays in `waiting`, so a later sweep must forget it
        const settledCount = forgetMs < Infinity ? 0 : overdue.length
        if (acks.waiting.size > settledCount) needsNextSweep = true
      }
      if (needsNextSweep) this.#sweepLater()
    })
  }

  /** Marks a shard as unresponsive, and stops the appends of these records from waiting for their acks. */
  async #giveUpAcks(acks: ShardAcks, overdue: readonly (readonly [number, RecordWaiter])[]): Promise<void> {
    const { clock, beforeUnacked, forgetMs = Infinity } = this.#options
    acks.isUnresponsive = true
    await beforeUnacked?.(acks.shard)

    for (const [offset, waiter] of overdue) {
      const hasEndedMeanwhile = acks.waiting.get(offset) !== waiter
      if (hasEndedMeanwhile) continue
      if (clock.monotonicMs() - waiter.sinceMs > forgetMs) {
        acks.waiting.delete(offset)
        this.bytes -= waiter.size
      }
      this.#stopWaiting(acks, offset, waiter)
    }
  }
}

function hasRefusal(refusals: Uint32Array, isWanted: (reason: number) => boolean): boolean {
  let isFound = false
  readRefusals(refusals, (_, reason) => {
    if (isWanted(reason)) isFound = true
  })
  return isFound
}

/**
 * Passes each rejected sample of a record to its append, which counts it. A sample over a series limit goes through
 * `limits`, which remembers the refused series. An unknown ref fails the whole append, so that its client retries.
 */
function passRefusals(shard: number, waiter: RecordWaiter, refusals: Uint32Array, limits: WriterLimits): void {
  readRefusals(refusals, (index, reason, readDetails) => {
    const isHistogram = index >= waiter.floats
    const part = isHistogram ? partOf(waiter, 'histogramTo', index - waiter.floats) : partOf(waiter, 'to', index)
    const append = part?.owner

    if (reason === overLimit) {
      limits.noteRefusal(shard, readDetails().limited!, waiter.sequence, append, isHistogram)
    } else if (reason !== unannounced) {
      append?.countRejected(reason, isHistogram, readDetails)
    } else if (append !== undefined) {
      append.failure ??= new PromhiveError(
        'UNAVAILABLE',
        'cannot append: a replica does not know all series yet, which the next append announces',
      )
    }
  })
}

/**
 * The part that contains the float or histogram with this index. This is a binary search, because a record can have as
 * many parts as samples: each synthetic zero at a start time has its own part.
 */
function partOf({ parts }: RecordWaiter, endField: 'to' | 'histogramTo', index: number): Part | undefined {
  let low = 0
  let high = parts.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (parts[middle]![endField] > index) high = middle
    else low = middle + 1
  }
  return parts[low]
}
