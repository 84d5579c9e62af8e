// Writes this node's records to the log of one shard. NATS may be down, and may even lose records that it has accepted,
// so the writer keeps each record until the replicas have it on their disks:
//
//   append ──accepted by NATS──▶ unacked ──ack──▶ recent ──some seconds──▶ discarded
//      │                            │               │
//      │ not accepted               │ no ack in     │ the log
//      │ within a second            │ two seconds,  │ is lost
//      │                            │ or the log    │
//      ▼                            │ is lost       │
//   spooled ◀───────────────────────┴───────────────┘
//
// The spool (spool.ts) resends its records through `send`. Records that do not fit into the spool stay unacked, and are
// resent from memory. Announcements of the node's open series go first, because the replica that a new log continues
// from may not know their refs.
//
// Sequences in the log differ from those of the appender: see log-sequences.ts.
import type { AppendOutcome, SharedLog } from '../../../cluster/ports.ts'
import type { LimitsOf } from '../../../protocols/bus/write-batch.ts'
import { assert } from '../../core/base/assert.ts'
import type { SliceQueue } from '../../core/base/slices.ts'
import type { Offset, ShardId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { RecordLog } from '../../storage/shards/main/appender.ts'
import type { OpenSeries } from '../../storage/shards/main/open-series.ts'
import type { IdentifiedRecord, RecordId } from '../../storage/shards/shared/operations.ts'
import type { SpoolSplit } from '../splitting/spool-split.ts'
import { whyTooBig, type Spool } from '../spooling/spool.ts'
import type { SpooledSeries } from '../spooling/spooled-series.ts'
import { AckLag } from './ack-lag.ts'
import { appenderSequenceOf, logSequenceOf, numberedBefore, spooledCopyOf } from './log-sequences.ts'
import type { LogStatus } from './log-status.ts'
import { RecentRecords, type SentRecord } from './recent-records.ts'
import { RepeatedAnnouncements } from './repeated-announcements.ts'
import { UnackedRecords, type UnackedRecord } from './unacked-records.ts'
import { spoolAfterMs, unackedMs } from '../../../actors/membership/timers.ts'
import type { InvariantMonitor } from '../../../actors/membership/invariant-monitor.ts'

/** The first wait before an append is repeated. The wait doubles until the record is spooled. */
const firstRetryMs = 50

/** Stands for the offset of a record that the current log lacks. */
const notInLog = null

const justReplaced: AppendOutcome = { kind: 'unavailable', why: 'the log has just been replaced' }

/** This node's appender. It can repeat its announcements, the entries that map series refs to labels. */
export interface Announcer {
  readonly publisher: number
  openSeries(shard: ShardId): OpenSeries
  limitsOf(shard: ShardId): LimitsOf
  /**
   * Called when a log that starts at `first` has replaced a lost log. Records in the lost log get no ack; they are
   * resent.
   */
  replaced(shard: ShardId, first: Offset): void
}

/** What the writers of all shards share. */
export type ShardWriterDependencies = Readonly<{
  log: Pick<SharedLog, 'append' | 'expect' | 'recordBytesMax'>
  status: LogStatus
  spool: Spool
  /** After a split, copies the spooled records of a shard to its new child. */
  spoolSplit: SpoolSplit
  /** Stores the announcements that spooled records need, so that a later run can repeat them. */
  series: SpooledSeries
  /** Runs the building of announcements. */
  slices: SliceQueue
  clock: Clock
  invariants: Pick<InvariantMonitor, 'check'>
  /** Null until the appender exists. The spool sends the records of earlier runs before that. */
  announcer: () => Announcer | null
  /** The publisher id under which a superseded process sends its own records (fenced-exit.ts); otherwise null. */
  alias: () => number | null
}>

export class ShardWriter {
  readonly #shard: ShardId
  readonly #deps: ShardWriterDependencies
  /** An ack moves records from here to `#recent`. */
  readonly #unacked: UnackedRecords
  readonly #announcements: RepeatedAnnouncements
  #recent = new RecentRecords()
  #ackLag = new AckLag()
  #logStart: Offset | null = null
  #writtenTo: Offset = 0
  /** Incremented when resending begins. If it changes during an append, the record may be in the lost log. */
  #generation = 0
  /**
   * The publisher that last announced its open series in the log. The spool may also have records of this node's
   * earlier runs.
   */
  #announcedPublisher: number | null = null
  /** The appender's sequence of the last record that was sent for an earlier run of this node; null if none was. */
  #lastSequenceOfEarlierRun: number | null = null
  #isAckCheckScheduled = false
  /** Resolves when all calls of `spoolUnacked` have ended. */
  #spooling = Promise.resolve()

  constructor(shard: ShardId, deps: ShardWriterDependencies) {
    this.#shard = shard
    this.#deps = deps
    this.#unacked = new UnackedRecords((record) => this.#recent.add(record, deps.clock.monotonicMs()), deps.invariants)
    this.#announcements = new RepeatedAnnouncements({
      build: (before) => this.buildAnnouncements(before),
      append: ({ bytes, publisher, sequence }) => deps.log.append(shard, bytes, { publisher, sequence }),
      clock: deps.clock,
    })
  }

  /** The first offset of the shard's current log; null until this node has followed the split that adds the shard. */
  get logStart(): Offset | null {
    return this.#logStart
  }

  /**
   * The offset up to which a replica must have applied the log for a query to see this node's writes; 0 if there are
   * none.
   */
  get written(): Offset {
    return this.#writtenTo
  }

  /** The offset of this node's last record that a replica has acked; 0 if none. */
  get ackedTo(): Offset {
    return this.#unacked.ackedTo
  }

  /**
   * The offset of this node's last record that was acked so long ago that it is no longer kept for resending; 0 if
   * none.
   */
  get discardedTo(): Offset {
    return this.#recent.discardedTo
  }

  /** Whether the shard's leader applies records more slowly than they arrive. */
  get isLagging(): boolean {
    return this.#ackLag.isLagging(this.#deps.clock.monotonicMs())
  }

  /** Whether some records of this node may be known to replicas only as hints. */
  get hasHints(): boolean {
    return this.#isSpoolingOrCopying || !this.#deps.spool.isApplied(this.#shard)
  }

  /** The id in the log of the appender's record with this sequence; null if it has been acked or spooled. */
  unackedId(appenderSequence: number): RecordId | null {
    const sequence = logSequenceOf(appenderSequence)
    const unacked = this.#unacked.all.findLast(({ record }) => record.sequence === sequence)
    return unacked === undefined ? null : { publisher: unacked.record.publisher, sequence }
  }

  /** Whether the spool has records to send, or is about to get copies of the parent shard's records. */
  get #isSpoolingOrCopying(): boolean {
    return this.#deps.spool.isSpooling(this.#shard) || this.#deps.spoolSplit.isPending(this.#shard)
  }

  /**
   * The appender's sequence of the oldest record that may be resent, whose series the appender must remember; Infinity
   * if there is none. 0 while the spool has records, because spooled records may be of any age.
   */
  get resendsFrom(): number {
    if (!this.#deps.spool.isTrimmed(this.#shard) || this.#isSpoolingOrCopying) return 0

    const firstUnacked = this.#unacked.all[0]?.record.sequence ?? Infinity
    return appenderSequenceOf(Math.min(this.#recent.firstSequence, firstUnacked))
  }

  /** Whether replicas have applied all that this node had to resend to the log that begins at `first`. */
  hasResent(first: Offset): boolean {
    if (this.#logStart !== first || this.hasHints) return false
    // A record of the lost log is 'lost' or 'resent' until its ack. Only newer records are 'accepted'.
    return this.#unacked.all.every(({ state }) => state.kind === 'accepted')
  }

  /**
   * Sends a record to NATS, with retries. Spools it after `spoolAfterMs`, or at once if older records wait in the
   * spool, to keep their order.
   */
  async append(bytes: Uint8Array, { publisher, sequence }: RecordId): ReturnType<RecordLog['append']> {
    const { log, spool, spoolSplit, clock } = this.#deps
    const shard = this.#shard
    if (spoolSplit.isPending(shard) && !(await spoolSplit.whenCopied(shard)))
      return { kind: 'full', why: 'spooled records wait for free space on this disk, because their shard has split' }

    const record = { publisher, sequence: logSequenceOf(sequence), bytes }
    const startMs = clock.monotonicMs()
    for (let waitMs = firstRetryMs; !spool.isSpooling(shard); waitMs *= 2) {
      const generation = this.#generation
      const outcome = await this.send(record)
      // The log was replaced meanwhile, and the record may have gone to the lost log.
      if (generation !== this.#generation) continue

      if (outcome.kind === 'ok') this.#keepUntilAcked(record, outcome.offset, startMs)
      if (outcome.kind === 'ok' || outcome.kind === 'tooBig') return outcome

      if (clock.monotonicMs() + waitMs - startMs > spoolAfterMs) break
      await clock.sleep(waitMs)
    }

    // A record that NATS can never take would block all later records in the spool.
    if (bytes.length > log.recordBytesMax) return { kind: 'tooBig', bytesMax: log.recordBytesMax }
    // Older records must enter the spool first.
    void this.spoolUnacked()

    const spooled = await this.#spoolWithSeries(spooledCopyOf(record), notInLog)
    return spooled.kind === 'ok' ? { kind: 'spooled' } : spooled
  }

  /** @param startMs when the first attempt to send the record began. */
  #keepUntilAcked(record: IdentifiedRecord, offset: Offset, startMs: number): void {
    const { status, clock } = this.#deps
    // A replica that reaches this offset has all records from before `startMs`. The time of a retry would be too
    // late, because NATS may return the offset that it gave to the first attempt.
    status.confirmed.confirm(this.#shard, offset, startMs)
    this.#unacked.add({ record, offset, sentMs: clock.monotonicMs() })
    this.#scheduleAckCheck()
  }

  /** Handles an ack: a replica has applied this node's records up to `offset`. */
  ack(offset: Offset): void {
    const { spoolSplit, invariants } = this.#deps
    const mayDiscard = !spoolSplit.isCopyingFrom(this.#shard)
    if (!invariants.check(mayDiscard, 'an ack would discard records that a new shard still needs')) return

    this.#ackLag.noteAck(offset, this.#deps.clock.monotonicMs())
    this.#unacked.ack(offset)
    this.#deps.spool.ack(this.#shard, offset)
  }

  /** Sets the start of the shard's current log. If the start changes, a new log has replaced a lost log. */
  setLogStart(first: Offset): void {
    const previousStart = this.#logStart
    if (previousStart === first) return
    this.#logStart = first
    // From now on, an append that gets an offset below `first` does not count as stored
    this.#deps.log.expect(this.#shard, first)
    if (previousStart === null) return

    // The replicas may have crashed before they stored recently acked records, so resend those too
    this.#deps.spool.unapply(this.#shard)
    const recentlyAcked = this.#recent.takeSent()
    void this.resend(recentlyAcked).then(() => this.#deps.announcer()?.replaced(this.#shard, first))
  }

  /**
   * Starts over in a new log, or under an alias. Marks the given recent records and all unacked records as lost, and
   * spools them; the spool then resends them. They also enter the resend queue (recent-records.ts), so that `send` puts
   * them before any later record, even one that is ahead of them in the spool.
   */
  resend(recent: readonly SentRecord[] = []): Promise<void> {
    this.#generation++
    this.announceAgain()
    this.#announcements.startOver()
    this.#ackLag = new AckLag()
    this.#writtenTo = 0
    this.#deps.spool.resend(this.#shard)
    this.#unacked.lose(recent)
    this.#recent.queueForResend(this.#unacked.all.map(({ record }) => record))
    return this.spoolUnacked()
  }

  /** Makes the next append announce this node's open series again, for a replica that does not know them. */
  announceAgain(): void {
    this.#announcedPublisher = null
  }

  /** Whether NATS has accepted all records. Tries to send the lost records that did not fit into the spool. */
  async isFlushed(): Promise<boolean> {
    if (this.#isSpoolingOrCopying) return false
    for (let lost = this.#unacked.nextLost; lost !== undefined; lost = this.#unacked.nextLost) {
      const outcome = await this.send(lost)
      if (outcome.kind !== 'ok') return false
    }
    return true
  }

  /**
   * Spools the records that NATS has accepted but may lose. They must precede later spooled records, which may use
   * their series. Resolves when the records of earlier calls are on the disk too.
   */
  spoolUnacked(): Promise<void> {
    const records = this.#unacked.beginSpooling()
    if (records.length > 0) this.#spooling = Promise.all([this.#spooling, this.#spool(records)]).then(() => {})
    return this.#spooling
  }

  async #spool(records: readonly UnackedRecord[]): Promise<void> {
    const offsets = records.map(({ state }) => (state.kind === 'lost' ? notInLog : state.offset))
    const outcomes = await Promise.all(records.map(({ record }, i) => this.#spoolWithSeries(record, offsets[i]!)))
    const spooled = records.filter((_, i) => outcomes[i]!.kind === 'ok')
    this.#unacked.endSpooling(records, new Set(spooled))

    // Queries wait until their replica reaches `written`. Replicas now get these records as hints, so `written` is
    // lowered to the last ack, unless a newer record was written meanwhile.
    const isNewestSpooled = this.#writtenTo === offsets.at(-1)
    if (isNewestSpooled) this.#writtenTo = this.ackedTo
    this.#scheduleAckCheck()
  }

  /**
   * Spools the unacked records, and returns all records that await an ack, in order, after the announcements that they
   * depend on.
   */
  async unapplied(): Promise<IdentifiedRecord[]> {
    await this.spoolUnacked()
    const records: IdentifiedRecord[] = []
    const afterOffset = 0
    for await (const record of this.#deps.spool.unapplied(this.#shard, afterOffset)) records.push(record)
    for (const { record } of this.#unacked.all) records.push(record)

    const withAnnouncements = records.map(async (record, i) => {
      const isFirstOfPublisher = record.publisher !== records[i - 1]?.publisher
      return isFirstOfPublisher ? [...(await this.announcementsFor(record)), record] : [record]
    })
    return (await Promise.all(withAnnouncements)).flat()
  }

  /**
   * Gives a new shard this shard's spooled, unacked and recent records, except for those that the appender resends
   * itself.
   * @param beforeSequence the first sequence that the appender resends.
   * @returns null if there is nothing to copy. Otherwise this shard's acks must wait for the promise, because they trim
   * its spool.
   */
  passOn(child: ShardWriter, beforeSequence: number): Promise<void> | null {
    const { spool, spoolSplit } = this.#deps
    child.#recent = this.#recent.clone()
    const unacked = this.#unacked.all
      .map(({ record }) => record)
      .filter(({ sequence }) => sequence < logSequenceOf(beforeSequence))

    // A pending copy from this shard's own parent is about to add records to its spool
    const mayHaveSpooledRecords = !spool.isApplied(this.#shard) || spoolSplit.isPending(this.#shard)
    if (unacked.length === 0 && !mayHaveSpooledRecords) return null
    return spoolSplit.copy(this.#shard, child.#shard, unacked)
  }

  /** Sends a record to NATS once, without retrying or spooling. Earlier records that NATS has lost are sent first. */
  async send(record: IdentifiedRecord): Promise<AppendOutcome> {
    const generation = this.#generation
    for (;;) {
      // Send the lost records (see `resend`) that precede `record`, one in each round, and then `record` itself
      const next = this.#recent.nextResendBefore(record) ?? record
      const outcome = await this.#announceAndAppend(next)
      const isFromResendQueue = next !== record
      if (outcome.kind === 'ok' && generation === this.#generation)
        this.#updateResendProgress(next, outcome.offset, isFromResendQueue)
      if (!isFromResendQueue) return outcome

      // A lost record that fails blocks `record`. The caller must not conclude that `record` itself is too big.
      if (outcome.kind === 'tooBig') return { kind: 'unavailable', why: whyTooBig(next.bytes, outcome.bytesMax) }
      if (outcome.kind !== 'ok') return outcome
      if (generation !== this.#generation) return justReplaced
    }
  }

  /** Called for each record that NATS has accepted. If the record was lost with a log, it now counts as resent. */
  #updateResendProgress(record: IdentifiedRecord, offset: Offset, isFromResendQueue: boolean): void {
    const nowMs = this.#deps.clock.monotonicMs()
    const sent = { record, offset, sentMs: nowMs }
    this.#ackLag.noteAccepted(offset, nowMs)
    this.#recent.noteAccepted(record)
    this.#unacked.resent(sent)

    // Keep the record as recent, so that it is queued again if the new log is lost too. Its spooled copy is not
    // enough, because that may lie behind later records.
    if (isFromResendQueue) this.#recent.add(sent, nowMs)
  }

  /** Appends one record to the log, after the announcements of its publisher if the log may lack them. */
  async #announceAndAppend(record: IdentifiedRecord): Promise<AppendOutcome> {
    const { log, status, clock, announcer, alias } = this.#deps
    const startMs = clock.monotonicMs()
    const isOfThisRun = record.publisher === announcer()?.publisher
    // Records of earlier runs keep their publisher id, even if this run has an alias
    const publisher = isOfThisRun ? (alias() ?? record.publisher) : record.publisher

    if (!isOfThisRun) this.#noteRecordOfEarlierRun(record)

    const isAnnounced = this.#announcedPublisher === record.publisher
    const failedAnnouncement = isAnnounced ? null : await this.#announce(record, publisher)
    const id = { publisher, sequence: record.sequence }
    const outcome = failedAnnouncement ?? (await log.append(this.#shard, record.bytes, id))

    status.noteAppend(outcome, startMs)
    // An `ambiguous` append may or may not be stored, as after a timeout. The durations show a slow NATS server.
    if (outcome.kind === 'ok' || outcome.kind === 'ambiguous')
      status.onAppend(this.#shard, clock.monotonicMs() - startMs)
    if (outcome.kind === 'ok') this.#writtenTo = outcome.offset
    return outcome
  }

  /**
   * A gap in the spooled sequences of an earlier run stands for records that went straight to NATS. These may have
   * announced series, and have been lost with the log, so the series are announced again after each gap.
   */
  #noteRecordOfEarlierRun(record: RecordId): void {
    const sequence = appenderSequenceOf(record.sequence)
    const followsGap = this.#lastSequenceOfEarlierRun !== null && sequence > this.#lastSequenceOfEarlierRun + 1
    if (followsGap) this.announceAgain()
    this.#lastSequenceOfEarlierRun = sequence
  }

  /** Announces the series that were open before a record. Returns the failed outcome, or null to proceed. */
  async #announce(id: RecordId, publisher: number): Promise<AppendOutcome | null> {
    const generation = this.#generation
    const failure = await this.#announcements.sendBefore(id, { publisher, sequence: id.sequence })
    if (failure !== null) return failure
    // The record must not follow announcements that may have gone to a lost log.
    if (generation !== this.#generation) return justReplaced
    this.#announcedPublisher = id.publisher
    return null
  }

  /** Records that announce the series that were open before a record. */
  async announcementsFor(id: RecordId): Promise<IdentifiedRecord[]> {
    return numberedBefore(id, await this.buildAnnouncements(id))
  }

  /** Like `announcementsFor`, without sequences. */
  async buildAnnouncements({ publisher, sequence }: RecordId): Promise<Uint8Array[]> {
    const { log, series, slices, clock, announcer } = this.#deps
    const appender = publisher === announcer()?.publisher ? announcer() : null
    const openSeries = appender?.openSeries(this.#shard) ?? series.earlier(this.#shard, publisher)
    if (openSeries === undefined) return []

    // Announcements carry the limits on the number of series. Those of an earlier run have no limits, because it is not
    // known which series that run has exempted from them.
    const limits = appender?.limitsOf(this.#shard)
    const bytesPerRecord = log.recordBytesMax / 2
    return slices.run(openSeries.recordsBefore(appenderSequenceOf(sequence), bytesPerRecord, clock.nowMs(), limits))
  }

  /**
   * Spools a record, together with the announcements that it depends on.
   * @param offset the record's offset in the current log, or `notInLog`.
   */
  async #spoolWithSeries(record: IdentifiedRecord, offset: Offset | null): Promise<AppendOutcome> {
    const { spool, series } = this.#deps
    const shard = this.#shard
    const announcer = this.#deps.announcer()
    assert(announcer !== null, 'a record is spooled without the appender that knows its series')

    const isSpoolEmpty = spool.isTrimmed(shard) && !spool.isSpooling(shard)
    const saving = series.save(shard, announcer.publisher, announcer.openSeries(shard), isSpoolEmpty)
    const [outcome] = await Promise.all([spool.append(shard, record.bytes, record, offset), saving])
    return outcome
  }

  /** While records are unacked, checks regularly whether the oldest has waited too long. */
  #scheduleAckCheck(): void {
    const { clock } = this.#deps
    if (this.#isAckCheckScheduled || this.#unacked.all.length === 0) return
    this.#isAckCheckScheduled = true
    clock.after(unackedMs / 2, () => {
      this.#isAckCheckScheduled = false
      const isAckOverdue = this.#unacked.all.some(({ sentMs }) => sentMs < clock.monotonicMs() - unackedMs)
      if (isAckOverdue) void this.spoolUnacked()
      this.#scheduleAckCheck()
    })
  }
}
