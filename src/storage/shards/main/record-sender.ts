// Seals the records in the appender's outboxes, numbers them and sends them to the log. Durable records go on to the
// ack tracker. Each shard has at most one record in flight to the log. This keeps the order, and under load records
// grow instead of latency.
//
// Scrapes linger: they wait briefly, so that they share records. A record is due when it must wait no longer. Besides
// samples, records carry announcements, which assign a number (ref) to a series, and releases, which free refs. The
// announcements of a failed record are carried over to the next one.
//
// A record has a part for each append that shares it: the part's `owner`. In a hive, `outbox.openSeries` keeps the
// announcements, so that they can be sent again if a log is lost.
import { limits } from '../../../core/base/limits.ts'
import { SliceQueue } from '../../../core/base/slices.ts'
import { untilMark } from '../../../core/ports/clock.ts'
import { readAnnouncements } from '../../../../protocols/bus/announcements.ts'
import { modulusOf, parentOf, powerOfTwoBelow } from '../../../../protocols/bus/shard-numbers.ts'
import { markClockCheck, markModulus, WriteBatchBuilder, type LimitsOf } from '../../../../protocols/bus/write-batch.ts'
import type { AckTracker } from './ack-tracker.ts'
import type { AppenderOptions, RecordLog } from './appender-options.ts'
import {
  childOutbox,
  dropEndedSeries,
  endPart,
  failQueue,
  giveBackRefs,
  newOutbox,
  resolveAsPending,
  type ShardOutbox,
} from './shard-outbox.ts'
import { noteSealed } from './unfinished-appends.ts'
import { WriteHealth } from './write-health.ts'
import type { WriterLimits } from './writer-limits.ts'
import { assert } from '../../../core/base/assert.ts'

/**
 * The pause after a record was spooled, that is, kept on the local disk because the log is down. Spooled records are
 * later sent one by one, so a few large ones are better than many small ones.
 */
const spooledPauseMs = 250
const sealBytesMax = limits.batchBytes * 4
/**
 * Only records without samples release refs. Under steady load there are none, so one is inserted after this many
 * records.
 */
const releaseEveryRecords = 16
/**
 * The appender seals a record just above `sealBytes`. Announcements that exceed it by this factor must have been
 * carried over from failed records.
 */
const carriedOverFactor = 1.25
/**
 * After a start on a full disk, each attempt encodes the labels of all series again. Pauses limit that work, which
 * would starve scrapes and rules.
 */
const carriedOverBytesPerMs = 256
const failedPauseMsMin = 500
const failedPauseMsMax = 5_000
/** Records without samples need no out-of-order window. */
const noOutOfOrderWindow = 0
/** How often an append with an unknown outcome is repeated, and the first of the waits, which double. */
const ambiguousRetriesMax = 5
const firstRetryMs = 100
const drainPollMs = 5

export class RecordSender {
  /** A record is sealed (encoded and queued for sending) once it exceeds this size. */
  readonly sealBytes: number
  /** The size of the sealed records that are not durable yet. */
  bytes = 0
  /** For metrics. */
  recordsAppended = 0
  bytesAppended = 0
  readonly health: WriteHealth
  readonly #options: AppenderOptions
  readonly #limits: WriterLimits
  readonly #acks: AckTracker
  readonly #outOfOrderWindowMs: () => number
  readonly #outboxes: ShardOutbox[]
  readonly #slices: SliceQueue
  #isLingerTimerSet = false
  #isFlushQueued = false

  /** Begins with the largest power of two within `options.shards`. The other shards must be added with `split`. */
  constructor(
    options: AppenderOptions,
    writerLimits: WriterLimits,
    acks: AckTracker,
    outOfOrderWindowMs: () => number,
  ) {
    this.#options = options
    this.health = new WriteHealth(options.clock)
    this.#limits = writerLimits
    this.#acks = acks
    this.#outOfOrderWindowMs = outOfOrderWindowMs
    this.#slices = new SliceQueue(options.clock)
    this.sealBytes = Math.min(sealBytesMax, (options.recordBytesMax ?? Infinity) / 2)
    this.#outboxes = Array.from({ length: powerOfTwoBelow(options.shards) }, (_, shard) =>
      newOutbox(shard, { keepsSeries: options.resendsFrom !== undefined }, options.recordBytesMax),
    )
    for (const outbox of this.#outboxes) {
      outbox.sequence = options.sequenceFrom ?? 0
      outbox.allReleasedSequence = outbox.sequence
      acks.addShard(outbox)
    }
  }

  /** By shard. */
  get outboxes(): readonly ShardOutbox[] {
    return this.#outboxes
  }

  /** Adds the outbox of the next shard, and returns the sequence of its first record. */
  split(): number {
    const child = this.#outboxes.length
    const parent = this.#outboxes[parentOf(child)]!
    // The child begins with copies of the parent's unacked records, so all samples must be in sealed ones
    while (!parent.builder.empty) this.seal(parent)
    const shardsAfterSplit = child + 1
    const modulus = modulusOf(child, shardsAfterSplit)
    const outbox = childOutbox(parent, this.#acks.unacked(parent.shard), child, modulus, this.#options.recordBytesMax)

    for (const { bytes } of outbox.queue) this.bytes += bytes.length
    this.#outboxes.push(outbox)
    this.#acks.addShard(outbox)
    this.schedule('now')
    return outbox.queue[0]?.sequence ?? outbox.sequence + 1
  }

  /**
   * If the shard has split, marks a record with the shard's modulus, by which replicas learn of the split. The modulus
   * is the power of two by which a shard selects series hashes, and a split doubles it.
   */
  #withModulusMark(bytes: Uint8Array, shard: number): Uint8Array {
    const modulus = modulusOf(shard, this.#outboxes.length)
    const hasSplit = modulus > (this.#options.firstShards ?? this.#options.shards)
    return hasSplit ? markModulus(bytes, modulus) : bytes
  }

  /** Encodes the record being built, and queues it for sending. */
  seal(outbox: ShardOutbox): void {
    if (outbox.builder.announcementBytes > this.sealBytes * carriedOverFactor) this.#sealAnnouncements(outbox)

    endPart(outbox)
    const floats = outbox.builder.length
    const released = outbox.released.splice(0, outbox.builder.releaseCount)
    outbox.openSeries?.note({ sequence: outbox.sequence + 1, announced: outbox.builder.announced(), released })

    const nowMs = this.#options.clock.nowMs()
    const bytes = outbox.builder.encode(
      nowMs,
      Math.max(this.#outOfOrderWindowMs(), outbox.lateMs),
      this.limitsOf(outbox.shard),
      this.#options.backlogMs?.(),
    )
    // After a restart, or after the clock was set back, the shard may hold samples from the future. The mark makes it
    // compare its newest sample with this record's time
    if (nowMs < outbox.checkClockBeforeMs) markClockCheck(bytes)
    outbox.checkClockBeforeMs = nowMs

    outbox.sequence++
    outbox.queue.push({
      bytes: this.#withModulusMark(bytes, outbox.shard),
      sequence: outbox.sequence,
      parts: outbox.parts,
      floats,
      released,
    })
    this.bytes += bytes.length
    // Lets queries hide the record's samples while their appends are unfinished
    noteSealed(outbox, floats, this.#options.clock.monotonicMs())

    outbox.parts = []
    outbox.owner = null
    outbox.isDue = false
    outbox.lateMs = 0
    outbox.histograms = 0

    // If releases have waited for too many records, seals one without samples, which can carry them
    if (outbox.released.length === 0) outbox.allReleasedSequence = outbox.sequence
    else if (outbox.sequence - outbox.allReleasedSequence >= releaseEveryRecords) this.seal(outbox)
  }

  /**
   * Moves the announcements to records of their own. Those carried over from several failed records may be too large
   * for one record.
   */
  #sealAnnouncements(outbox: ShardOutbox): void {
    const builder = new WriteBatchBuilder()
    const sealBuilder = (): void => {
      outbox.sequence++
      const { sequence } = outbox
      outbox.openSeries?.note({ sequence, announced: builder.announced(), released: [] })
      const bytes = builder.encode(this.#options.clock.nowMs(), noOutOfOrderWindow, this.limitsOf(outbox.shard))
      outbox.queue.push({
        bytes: this.#withModulusMark(bytes, outbox.shard),
        sequence,
        parts: [],
        floats: 0,
        released: [],
      })
      this.bytes += bytes.length
    }
    readAnnouncements(outbox.builder.takeAnnouncements(), (ref, labels, from, to, createdUs) => {
      builder.announce(ref, labels.subarray(from, to), createdUs)
      if (builder.byteLength > this.sealBytes) sealBuilder()
    })
    if (!builder.empty) sealBuilder()
  }

  /** Returns the function that gives a record of this shard its series limits. */
  limitsOf(shard: number): LimitsOf {
    return (announcements) => this.#limits.forRecord(shard, announcements)
  }

  /** Sends the due records in a microtask or, with `linger`, all records when the time for lingering ends. */
  schedule(when: 'linger' | 'now'): void {
    const linger = when === 'linger'
    if (linger && !this.#isLingerTimerSet) {
      this.#isLingerTimerSet = true
      this.#options.clock.after(untilMark(this.#options.clock, this.#options.lingerMs), () => {
        this.#isLingerTimerSet = false
        this.#flushAll()
      })
    }

    if (linger || this.#isFlushQueued) return
    this.#isFlushQueued = true
    queueMicrotask(() => {
      this.#isFlushQueued = false
      // A due record may also have samples of appends that could still wait. The samples that these appends have for
      // other shards are then sent too, so that no append stays half written
      const takesWaitingAppends = ({ isDue, parts }: ShardOutbox): boolean =>
        isDue && parts.some(({ owner }) => !owner.isUrgent)
      if (this.#outboxes.some(takesWaitingAppends)) this.#flushAll()
      else this.#flush()
    })
  }

  /** Ends the wait of a group commit (group-commit.ts): sends the records with samples that are not from scrapes. */
  sendReceived(): void {
    for (const outbox of this.#outboxes) outbox.isDue ||= outbox.parts.some(({ owner }) => !owner.lingers)
    this.schedule('now')
  }

  #flushAll(): void {
    for (const outbox of this.#outboxes) outbox.isDue = !outbox.builder.empty
    this.#flush()
  }

  #flush(): void {
    for (const outbox of this.#outboxes)
      if (!outbox.isSending && (outbox.isDue || outbox.queue.length > 0)) void this.#send(outbox)
  }

  /**
   * Sends due records one at a time. Lingering samples that arrive meanwhile stay for the next flush, which keeps
   * records few and large.
   */
  async #send(outbox: ShardOutbox): Promise<void> {
    outbox.isSending = true
    const isRefused = (ref: number): boolean => this.#limits.isRefused(this.#limits.handleOf(outbox.shard, ref))
    for (;;) {
      if (outbox.queue.length === 0) {
        const { isDue, builder, openSeries, shard } = outbox
        // `tidy` drops the announcements that will never be resent. The queue must be empty for that, because
        // `resendsFrom` only knows the records that were passed to the log
        if (openSeries?.needsTidying === true) void this.#slices.run(openSeries.tidy(this.#options.resendsFrom!(shard)))
        // a record with samples does not release refs, so pending releases get a record of their own if no samples are
        // waiting
        const shouldSeal = !builder.empty && (isDue || builder.releasesNow)
        if (!shouldSeal) break
        this.seal(outbox)
      }

      assert(outbox.inFlight === null, 'a shard has two records in flight, which the log could reorder')
      const record = outbox.queue.shift()!
      outbox.inFlight = record
      const size = record.bytes.length
      const { publisher, log } = this.#options
      let result: Awaited<ReturnType<RecordLog['append']>>
      try {
        result = await log.append(outbox.shard, record.bytes, { publisher, sequence: record.sequence })
        // An ambiguous append may have been stored. A retry is safe, because shards drop duplicates by sequence
        for (let retries = 0; result.kind === 'ambiguous' && retries < ambiguousRetriesMax; retries++) {
          await this.#options.clock.sleep(firstRetryMs * 2 ** retries)
          result = await log.append(outbox.shard, record.bytes, { publisher, sequence: record.sequence })
        }
        // These appends will succeed without an ack. While shards split, the hive first spools their records,
        // which a new shard may need
        if (result.kind === 'ok' && this.#acks.isUnresponsive(outbox.shard))
          await this.#options.beforeUnacked?.(outbox.shard)
      } catch (thrown) {
        result = { kind: 'unavailable', why: String(thrown) }
      }
      outbox.inFlight = null
      this.health.note(result)

      if (result.kind === 'ok') {
        this.recordsAppended++
        this.bytesAppended += size
        // The release of these refs is durable, so other series may get them
        giveBackRefs(outbox, record.released, this.#options.clock.monotonicMs(), isRefused)
        this.bytes -= size
        this.#acks.durable(outbox.shard, result.offset, record, size)
      } else if (result.kind === 'spooled') {
        this.bytes -= size
        giveBackRefs(outbox, record.released, this.#options.clock.monotonicMs(), isRefused)
        // No ack will come while the log is down
        outbox.unackedSequence = record.sequence
        resolveAsPending(record.parts)
        if (outbox.queue.length === 0) await this.#options.clock.sleep(spooledPauseMs)
      } else {
        // Fails the appends of this record and of all queued ones
        const queuedBytes = failQueue(outbox, record, result)
        this.bytes -= size + queuedBytes
        giveBackRefs(outbox, dropEndedSeries(outbox), this.#options.clock.monotonicMs(), isRefused)
        const pauseMs = Math.min(outbox.builder.announcementBytes / carriedOverBytesPerMs, failedPauseMsMax)
        if (pauseMs >= failedPauseMsMin) await this.#options.clock.sleep(pauseMs)
        // carried-over announcements wait for the next append; retrying them at once would fail in a tight loop
        if (outbox.parts.length === 0) break
      }
    }
    outbox.isSending = false
    assert(this.bytes >= 0, 'more bytes were sent than sealed')
  }

  /** Resolves when everything appended so far is in the log. */
  async drain(): Promise<void> {
    this.#flushAll()
    while (this.#outboxes.some((outbox) => outbox.isSending)) await this.#options.clock.sleep(drainPollMs)
  }
}
