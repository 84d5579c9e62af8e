// A node's access to the shard logs in NATS JetStream. NATS may be down, and may even lose records that it has accepted, so a record of
// this node goes through these states:
//
//   sent      If NATS has not accepted it within a second, it is spooled to disk and sent later (spool.ts).
//   unacked   NATS has accepted it, but no replica has applied it. It is kept in memory, and spooled if the ack takes too long.
//   recent    A replica has applied and acked it. It is kept for some more seconds, until the replicas have it on their disks.
//
// When a new log replaces a lost one, the unacked and recent records are resent. Announcements of the node's open series go first, because
// the replica that the new log continues from may not know their refs. A superseded process resends its unacked records in the same way,
// under another publisher id (fenced-exit.ts).
//
// The class also passes the logs' records to the local replicas, and tracks whether NATS responds and which records this node still needs.
// The logs are trimmed in trimming.ts.
import { PromhiveError } from '../../base/errors.ts'
import { silentLogger, type Logger } from '../../base/logger.ts'
import { parentOf } from '../../../protocols/bus/shard-numbers.ts'
import type { Clock } from '../../ports/clock.ts'
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import { isRepeatable, type LimitsOf } from '../../../protocols/bus/write-batch.ts'
import type { RecordLog } from '../../storage/main/appender.ts'
import type { HintedRecord, RecordId } from '../../storage/shared/operations.ts'
import { ConfirmedEnds } from '../reading/confirmed-ends.ts'
import type { ReceivedRecords } from './received-records.ts'
import { RecentRecords, type SentRecord } from './recent-records.ts'
import type { OpenSeries } from '../../storage/main/open-series.ts'
import type { SpooledSeries } from '../spooling/spooled-series.ts'
import { whyTooBig, type Spool } from '../spooling/spool.ts'
import { SpoolSplit } from '../splitting/spool-split.ts'
import type { AppendOutcome, Log, LogReadFailure, LogRecord, SharedLog } from '../../../cluster/ports.ts'
import { partitionedMs, unresponsiveMs } from '../../../actors/membership/timers.ts'
import type { Offset, ShardId } from '../../model/ids.ts'

/** The first wait before an append is repeated. It doubles until the record is spooled. */
const firstRetryMs = 50
const spoolAfterMs = 1_000
/** A record that NATS has accepted but no replica has applied within this time may be lost, and is spooled. */
const unackedMs = 2_000
/** How long a log counts as full after it has rejected a record. */
const fullMs = 30_000

const justReplaced: AppendOutcome = { kind: 'unavailable', why: 'the log has just been replaced' }

/** This node's appender. It can repeat its announcements, the entries that map series refs to labels. */
export interface Announcer {
  readonly publisher: number
  openSeries(shard: ShardId): OpenSeries
  limitsOf(shard: ShardId): LimitsOf
  /** Called when a log that starts at `first` has replaced a lost one. Records in the lost log get no ack; they are resent. */
  replaced(shard: ShardId, first: Offset): void
}

export class HiveLog implements Omit<Log, 'append'>, RecordLog {
  readonly #log: SharedLog
  readonly #clock: Clock
  readonly #written: Offset[] = []
  /** By shard: the offset of this node's last record that a replica has acked. */
  readonly #applied: Offset[] = []
  /** Up to what time each local replica is known to be complete. */
  readonly confirmed = new ConfirmedEnds()
  /** By shard: the first offset that the local replica would need after a restart. */
  readonly #needed = new Map<ShardId, Offset>()
  /** By shard: the first offset that remote write needs. Without an entry, it needs the whole log. */
  readonly #retained = new Map<number, number>()
  #isSending = true
  /** By shard: a second reader of the records that this node's replica receives. */
  readonly #listeners = new Map<number, (record: LogRecord) => void>()
  /** By shard: this node's records that NATS has accepted and that await an ack. An offset of Infinity marks one that must be resent. */
  readonly #unacked: SentRecord[][] = []
  /** By shard: the offset of the last record that was resent from memory, because it did not fit in the spool. */
  readonly #resentTo: Offset[] = []
  /** Unacked records that are being moved to the spool. */
  readonly #spooling = new Set<Readonly<{ shard: ShardId; records: readonly SentRecord[] }>>()
  readonly #recent: RecentRecords[] = []
  #isWatching = false
  #spool: Spool | null = null
  #spoolSplit: SpoolSplit | null = null
  #series: SpooledSeries | null = null
  #received: ReceivedRecords | null = null
  #announcer: Announcer | null = null
  /** By shard: first offset of the current log. */
  readonly #logs: number[] = []
  /** By shard: a counter that grows when resending begins. If it changes during an append, the record may have gone to the lost log. */
  readonly #resends: number[] = []
  /** The id under which this node's records are sent, if not its own. */
  #alias: number | null = null
  /**
   * By shard: the publisher that last announced its open series in the log. The spool may also have records of this node's earlier runs,
   * which are other publishers. Whenever the publisher changes, its own open series are announced before its record.
   */
  readonly #announced = new Map<ShardId, number>()
  /** By shard, the appender's sequence of the last record that was sent for an earlier run of this node. */
  readonly #earlierSequences: number[] = []

  /** When NATS last rejected a record because the log was full. */
  #fullMs = -Infinity
  /** When NATS last responded, and when a request last failed. "The log is full" counts as a response. */
  #respondedMs: number
  #failedMs = -Infinity
  /** Since when no append has got a response; Infinity while they get one. */
  #failingSinceMs = Infinity
  /** When the last NATS outage longer than `partitionedMs` ended. */
  #sureSinceMs: number

  constructor(log: SharedLog, clock: Clock) {
    this.#log = log
    this.#clock = clock
    this.#respondedMs = this.#sureSinceMs = clock.monotonicMs()
  }

  /** Time since the last response from NATS. */
  get quietMs(): number {
    return this.#clock.monotonicMs() - this.#respondedMs
  }

  /**
   * How long this node has been out of touch with the logs, so that its replicas may lack records of other nodes. Failed appends count
   * too: for a few seconds, a NATS server without quorum still reports a possibly stale end of the log, but accepts no records.
   */
  get unsureMs(): number {
    return Math.max(this.quietMs, this.#clock.monotonicMs() - this.#failingSinceMs)
  }

  /** How long NATS has been responding, also to appends, without an outage longer than `partitionedMs`. */
  get sureMs(): number {
    return this.unsureMs > partitionedMs ? 0 : this.#clock.monotonicMs() - this.#sureSinceMs
  }

  /** Time since a request to NATS last failed. */
  get sinceFailureMs(): number {
    return this.#clock.monotonicMs() - this.#failedMs
  }

  /** The end of a log, for callers that must not miss a record. Throws UNAVAILABLE if it is uncertain. */
  async endOf(shard: ShardId): Promise<number> {
    const { end } = await this.refresh(shard)
    if (this.#failingSinceMs < Infinity)
      throw new PromhiveError('UNAVAILABLE', `cannot determine the end of shard ${shard}'s log: NATS accepts no records`, { shard })
    return end
  }

  /** Whether JetStream has not responded for several seconds. Heartbeats cannot show this: a server without quorum still relays them. */
  get isUnanswered(): boolean {
    return this.#failedMs > this.#respondedMs && this.quietMs > unresponsiveMs
  }

  #noteResponse(hasSucceeded: boolean): void {
    if (this.unsureMs > partitionedMs) this.#sureSinceMs = this.#clock.monotonicMs()
    if (hasSucceeded) this.#respondedMs = this.#clock.monotonicMs()
    else this.#failedMs = this.#clock.monotonicMs()
  }

  /** Fetches a log's current start and end. Throws UNAVAILABLE if NATS does not respond. */
  async refresh(shard: ShardId): Promise<Readonly<{ first: Offset; end: Offset }>> {
    const startMs = this.#clock.monotonicMs()
    try {
      const ends = await this.#log.refresh(shard)
      this.#noteResponse(true)
      // A server without quorum may report a stale end, so trust it only up to the time when appends began to fail.
      this.confirmed.confirm(shard, ends.end, Math.min(startMs, this.#failingSinceMs))
      return ends
    } catch (thrown) {
      this.#noteResponse(false)
      throw thrown
    }
  }

  async append(shard: ShardId, record: Uint8Array, id: Readonly<{ publisher: number; sequence: number }>): ReturnType<RecordLog['append']> {
    const spool = this.#spool!
    if (this.#spoolSplit!.isPending(shard) && !(await this.#spoolSplit!.whenCopied(shard)))
      return { kind: 'full', why: 'spooled records wait for free space on this disk, because their shard has split' }
    const { publisher } = id
    // Sequence numbers are doubled, which leaves the odd ones for spooled copies (see below).
    const first = { publisher, sequence: id.sequence * 2 }
    const startMs = this.#clock.monotonicMs()
    if (!spool.holds(shard) && this.#hasLost(shard) && !(await this.#sendLost(shard)))
      return { kind: 'full', why: 'records that NATS has lost wait for free space on this disk' }
    for (let waitMs = firstRetryMs; !spool.holds(shard); waitMs *= 2) {
      const resends = this.#resends[shard]
      const outcome = await this.send(shard, record, first)
      // The log was replaced meanwhile, and the record may have gone to the lost one.
      if (resends !== this.#resends[shard]) continue
      // The log ended at this offset no earlier than the first attempt began. A retry may only have learned that attempt's offset.
      if (outcome.kind === 'ok') this.confirmed.confirm(shard, outcome.offset, startMs)
      if (outcome.kind === 'ok')
        this.#accepted(shard, { offset: outcome.offset, record: { ...first, bytes: record }, sentMs: this.#clock.monotonicMs() })
      if (outcome.kind === 'ok' || outcome.kind === 'tooBig') return outcome
      if (this.#clock.monotonicMs() + waitMs - startMs > spoolAfterMs) break
      await this.#clock.sleep(waitMs)
    }
    // A record that NATS can never take would block all later ones in the spool.
    if (record.length > this.#log.recordBytesMax) return { kind: 'tooBig', bytesMax: this.#log.recordBytesMax }
    void this.#spoolUnacked(shard)
    // An attempt above may still reach the log, but so late that shards reject its samples as out of order. Shards accept late samples from
    // a spool, so the spooled copy gets its own sequence number and is not dropped as a duplicate. Applying a sample twice is harmless.
    // Applying a deletion twice is not, so records with deletions keep their number.
    const spooled = await this.#keep(shard, record, isRepeatable(record) ? { publisher, sequence: id.sequence * 2 + 1 } : first)
    return spooled.kind === 'ok' ? { kind: 'spooled' } : spooled
  }

  /** Spools a record, together with the announcements that it depends on. */
  async #keep(...[shard, ...record]: Parameters<Spool['keep']>): Promise<AppendOutcome> {
    const [spool, announcer] = [this.#spool!, this.#announcer]
    const isSpoolEmpty = spool.isTrimmed(shard) && !spool.holds(shard)
    const saving = announcer && this.#series?.save(shard, announcer.publisher, announcer.openSeries(shard), isSpoolEmpty)
    return (await Promise.all([spool.keep(shard, ...record), saving]))[0]
  }

  #accepted(shard: ShardId, unacked: SentRecord): void {
    if (unacked.offset <= (this.#applied[shard] ?? 0)) return this.#recentOf(shard).add([unacked], this.#clock.monotonicMs())
    ;(this.#unacked[shard] ??= []).push(unacked)
    if (!this.#isWatching) this.#watchLater()
  }

  #recentOf(shard: ShardId): RecentRecords {
    return (this.#recent[shard] ??= new RecentRecords())
  }

  #watchLater(): void {
    this.#isWatching = true
    this.#clock.after(unackedMs / 2, () => {
      this.#isWatching = false
      const beforeMs = this.#clock.monotonicMs() - unackedMs
      this.#unacked.forEach((records, shard) => {
        if (records.length > 0 && records[0]!.sentMs < beforeMs) void this.#spoolUnacked(shard)
      })
      if (this.#unacked.some(({ length }) => length > 0)) this.#watchLater()
    })
  }

  /**
   * Spools records that NATS has accepted but may lose. They must precede later spooled records, which may use series that they announce.
   */
  async #spoolUnacked(shard: ShardId): Promise<void> {
    const unacked = this.#unacked[shard]?.splice(0) ?? []
    if (unacked.length === 0) return
    const resends = this.#resends[shard]
    const keep = ({ record, offset }: SentRecord): Promise<AppendOutcome> =>
      this.#keep(shard, record.bytes, record, offset < Infinity ? offset : null)
    const moving = { shard, records: unacked }
    this.#spooling.add(moving)
    const outcomes = await Promise.all(unacked.map(keep)).finally(() => this.#spooling.delete(moving))
    // A query waits until its replica has applied this node's writes (`written`). Spooled records reach it as hinted records instead.
    if (this.#written[shard] === unacked.at(-1)!.offset) this.#written[shard] = this.#applied[shard] ?? 0
    // Records that do not fit in the spool stay in memory.
    const left = unacked.filter(({ offset }, i) => outcomes[i]!.kind !== 'ok' && offset > (this.#applied[shard] ?? 0))
    if (left.length === 0) return
    const again = resends === this.#resends[shard] ? left : left.map((one) => ({ ...one, offset: Infinity }))
    this.#unacked[shard] = [...again, ...(this.#unacked[shard] ?? [])]
    if (!this.#isWatching) this.#watchLater()
  }

  /**
   * Spools the unacked records of a shard that is about to split. Records that land after the split marker reach only the parent, and this
   * node must send them to the child too (split-writer.ts), even after a crash.
   */
  spoolBeforeSplit(shard: ShardId): Promise<void> {
    return this.#spoolUnacked(shard)
  }

  /**
   * Gives a new shard its parent's spooled, unacked and recently acked records, except for those that the appender resends itself.
   * @param beforeSequence the first sequence that the appender resends.
   * @returns null if there is nothing to copy. Otherwise the parent's acks must wait for the promise, because they trim its spool.
   */
  split(parent: ShardId, child: ShardId, beforeSequence: number): Promise<void> | null {
    const [spool, spoolSplit] = [this.#spool!, this.#spoolSplit!]
    this.#recent[child] = this.#recentOf(parent).clone()
    const moving = [...this.#spooling].flatMap(({ shard, records }) => (shard === parent ? records : []))
    const later = [...moving, ...(this.#unacked[parent] ?? [])]
      .map(({ record }) => record)
      .filter(({ sequence }) => sequence < beforeSequence * 2)
    if (later.length === 0 && spool.isSettled(parent) && !spoolSplit.isPending(parent)) return null
    return spoolSplit.copy(parent, child, later)
  }

  #hasLost(shard: ShardId): boolean {
    return this.#unacked[shard]?.[0]?.offset === Infinity
  }

  /** Resends lost records that did not fit in the spool, ahead of any newer record. Returns false if NATS does not accept them. */
  async #sendLost(shard: ShardId): Promise<boolean> {
    while (this.#hasLost(shard)) {
      const one = this.#unacked[shard]![0]!
      const outcome = await this.send(shard, one.record.bytes, one.record)
      if (outcome.kind !== 'ok') return false
      if (this.#unacked[shard]![0] !== one) continue
      this.#unacked[shard]!.shift()
      this.#resentTo[shard] = outcome.offset
      this.#accepted(shard, { ...one, offset: outcome.offset, sentMs: this.#clock.monotonicMs() })
    }
    return true
  }

  announceBy(announcer: Announcer): void {
    this.#announcer = announcer
  }

  /** Sets the start of a shard's current log. If it changes, a new log has replaced a lost one. */
  use(shard: ShardId, first: Offset): void {
    const before = this.#logs[shard]
    if (before === first) return
    this.#logs[shard] = first
    this.#log.expect(shard, first)
    if (before === undefined) return
    this.#spool?.unapply(shard)
    void this.#resend(shard, this.#recentOf(shard).lose()).then(() => this.#announcer?.replaced(shard, first))
  }

  /** Spools the given recent records and all unacked ones. The spool then resends them, after announcements of the open series. */
  #resend(shard: ShardId, applied: readonly SentRecord[] = []): Promise<void> {
    this.#resends[shard] = (this.#resends[shard] ?? 0) + 1
    this.#announced.delete(shard)
    this.#written[shard] = 0
    this.#spool?.again(shard)
    this.#unacked[shard] = [...applied, ...(this.#unacked[shard] ?? [])].map((one) => ({ ...one, offset: Infinity }))
    return this.#spoolUnacked(shard)
  }

  /** Resends all unapplied records, and sends all later ones, as another publisher. */
  async resendAs(publisher: number): Promise<void> {
    this.#alias = publisher
    await Promise.all(this.#logs.map((_, shard) => this.#resend(shard)))
  }

  /** Whether NATS has accepted all records. Tries to send those that did not fit in the spool. */
  async isFlushed(): Promise<boolean> {
    const flushed = await Promise.all(this.#logs.map(async (_, shard) => !this.#isSpooling(shard) && (await this.#sendLost(shard))))
    return !flushed.includes(false)
  }

  /** Whether some records of this node may be known to replicas only as hints. */
  hasHints(shard: ShardId): boolean {
    return this.#isSpooling(shard) || !this.#spool!.isSettled(shard)
  }

  #isSpooling(shard: ShardId): boolean {
    return this.#spool!.holds(shard) || this.#spoolSplit!.isPending(shard)
  }

  /** Spools this node's unacked records, and returns all that await an ack, in order, after the announcements that they depend on. */
  async unapplied(shard: ShardId): Promise<HintedRecord[]> {
    await this.#spoolUnacked(shard)
    const records: HintedRecord[] = []
    for await (const record of this.#spool!.unapplied(shard, 0)) records.push(record)
    for (const { record } of this.#unacked[shard] ?? []) records.push(record)
    return records.flatMap((record, i) =>
      record.publisher === records[i - 1]?.publisher ? [record] : [...this.#announcementsFor(shard, record), record],
    )
  }

  /** First offset of a shard's current log. */
  beginOf(shard: ShardId): Offset {
    return this.#logs[shard] ?? 1
  }

  /** Makes the next append announce this node's open series again, for a replica that does not know them. */
  announceAgain(shard: ShardId): void {
    this.#announced.delete(shard)
  }

  /**
   * The appender's sequence of the oldest record that may be resent, whose series the appender must remember; Infinity if there is none.
   * 0 while the spool has records, because they may be of any age.
   */
  resendsFrom(shard: ShardId): number {
    if (!this.#spool!.isTrimmed(shard) || this.#isSpooling(shard)) return 0
    const oldest = this.#recentOf(shard).oldest ?? this.#unacked[shard]?.[0]
    return Math.floor((oldest?.record.sequence ?? Infinity) / 2)
  }

  /** Handles an ack: a replica has applied this node's records up to `offset`. */
  applied(shard: ShardId, offset: Offset): void {
    this.#applied[shard] = Math.max(offset, this.#applied[shard] ?? 0)
    const unacked = this.#unacked[shard]
    if (unacked !== undefined) {
      const after = unacked.findIndex((one) => one.offset > offset)
      this.#recentOf(shard).add(unacked.splice(0, after < 0 ? unacked.length : after), this.#clock.monotonicMs())
    }
    this.#spool?.applied(shard, offset)
  }

  /** The offset of this node's last record that was acked so long ago that it is no longer kept for resending; 0 if none. */
  discardedTo(shard: ShardId): Offset {
    return this.#recentOf(shard).discardedTo
  }

  /** The offset of this node's last record that a replica has acked; 0 if none. */
  ackedTo(shard: ShardId): Offset {
    return this.#applied[shard] ?? 0
  }

  /** Whether replicas have applied all that this node had to resend to the log that begins at `first`. */
  hasResent(shard: ShardId, first: Offset): boolean {
    const awaitsAck = this.#unacked[shard]?.some(({ offset }) => offset === Infinity || offset <= (this.#resentTo[shard] ?? 0)) === true
    return this.#logs[shard] === first && this.#spool!.isSettled(shard) && !this.#isSpooling(shard) && !awaitsAck
  }

  /** Sends a record to NATS once, without retrying or spooling. Earlier records that NATS has lost are sent first. */
  async send(shard: ShardId, record: Uint8Array, id: RecordId): Promise<AppendOutcome> {
    const recent = this.#recentOf(shard)
    const resends = this.#resends[shard]
    for (let due = recent.dueBefore(id); due !== undefined; due = recent.dueBefore(id)) {
      const outcome = await this.#sendOne(shard, due.record.bytes, due.record)
      if (outcome.kind === 'tooBig') return { kind: 'unavailable', why: whyTooBig(due.record.bytes, outcome.bytesMax) }
      if (outcome.kind !== 'ok') return outcome
      if (resends !== this.#resends[shard]) return justReplaced
      recent.accepted(due.record)
      const nowMs = this.#clock.monotonicMs()
      recent.add([{ ...due, offset: outcome.offset, sentMs: nowMs }], nowMs)
    }
    const outcome = await this.#sendOne(shard, record, id)
    if (outcome.kind === 'ok' && resends === this.#resends[shard]) recent.accepted(id)
    return outcome
  }

  async #sendOne(shard: ShardId, record: Uint8Array, id: RecordId): Promise<AppendOutcome> {
    const startMs = this.#clock.monotonicMs()
    const isOwn = id.publisher === this.#announcer?.publisher
    const publisher = isOwn ? (this.#alias ?? id.publisher) : id.publisher
    if (!isOwn) {
      // The spool lacks the records that went straight to NATS. They may have announced series, and have been lost with the log.
      const sequence = Math.floor(id.sequence / 2)
      if (sequence > (this.#earlierSequences[shard] ?? Infinity) + 1) this.announceAgain(shard)
      this.#earlierSequences[shard] = sequence
    }
    const failed = this.#announced.get(shard) === id.publisher ? null : await this.#announce(shard, id, publisher)
    const outcome = failed ?? (await this.#log.append(shard, record, { publisher, sequence: id.sequence }))
    const isAnswered = outcome.kind === 'ok' || outcome.kind === 'full'
    this.#noteResponse(isAnswered)
    this.#failingSinceMs = isAnswered ? Infinity : Math.min(this.#failingSinceMs, startMs)
    if (outcome.kind === 'ok') this.#written[shard] = outcome.offset
    if (outcome.kind === 'full') this.#fullMs = this.#clock.monotonicMs()
    return outcome
  }

  /** Announces the series that were open before a record. Returns the failed outcome, or null to proceed. */
  async #announce(shard: ShardId, id: RecordId, publisher: number): Promise<AppendOutcome | null> {
    const resends = this.#resends[shard]
    for (const { sequence, bytes } of this.#announcementsFor(shard, id)) {
      const outcome = await this.#log.append(shard, bytes, { publisher, sequence })
      if (outcome.kind !== 'ok') return outcome
    }
    // The record must not follow announcements that may have gone to a lost log.
    if (resends !== this.#resends[shard]) return justReplaced
    this.#announced.set(shard, id.publisher)
    return null
  }

  #announcementsFor(shard: ShardId, { publisher, sequence }: RecordId): HintedRecord[] {
    const own = publisher === this.#announcer?.publisher ? this.#announcer : null
    const open = own?.openSeries(shard) ?? this.#series?.earlier(shard, publisher)
    // Announcements carry the series limits. Those of an earlier run have none, because the series that it exempted are not known.
    const records =
      open?.recordsBefore(Math.floor(sequence / 2), this.#log.recordBytesMax / 2, this.#clock.nowMs(), own?.limitsOf(shard)) ?? []
    // A shard drops a record unless its sequence is above the publisher's last one. So the announcements get fractions just below the
    // record's sequence: they are applied if the record is new to the replica, and dropped with it otherwise.
    return records.map((bytes, i) => ({ publisher, sequence: sequence - 1 + (i + 1) / (records.length + 1), bytes }))
  }

  /** Whether NATS has recently rejected records because a log was full. */
  get isFull(): boolean {
    return this.#clock.monotonicMs() - this.#fullMs < fullMs
  }

  /** Number of spooled records that NATS has yet to accept. */
  get recordsSpooled(): number {
    return this.#spool?.records ?? 0
  }

  /** The id of the newest spooled record in each of these shards that has unapplied ones. */
  async newestSpooled(shards: readonly ShardId[]): Promise<SpooledId[]> {
    // Until this node has followed a split, the records of the child are in the spool of its parent.
    const sourceOf = (shard: ShardId): ShardId =>
      shard > 0 && (shard >= this.#logs.length || this.#spoolSplit?.isPending(shard) === true) ? sourceOf(parentOf(shard)) : shard
    const ids = await Promise.all(shards.map(async (shard) => (await this.#spool?.newest(sourceOf(shard))) ?? null))
    return ids.flatMap((id, i) => (id === null ? [] : [{ shard: shards[i]!, ...id }]))
  }

  /** Provides the files that keep records on this node's disk. Must be called before `append`. */
  keepIn(spool: Spool, received: ReceivedRecords, series: SpooledSeries | null = null, logger: Logger = silentLogger): void {
    const saveSeries = async (parent: ShardId, child: ShardId): Promise<void> => {
      await series?.inherit(parent, child)
      await series?.save(child, this.#announcer!.publisher, this.#announcer!.openSeries(child), false)
    }
    this.#spoolSplit = new SpoolSplit({ spool, saveSeries, clock: this.#clock, logger })
    this.#series = series
    this.#spool = spool
    this.#received = received
  }

  /** The offset up to which a replica must have applied the log for a query to see this node's writes; 0 if there are none. */
  written(shard: ShardId): Offset {
    return this.#written[shard] ?? 0
  }

  /** The first record of a shard that this node still needs; undefined: not known yet. */
  needed(shard: ShardId): number | undefined {
    const needed = this.#needed.get(shard)
    return needed === undefined || !this.#isSending ? needed : Math.min(needed, this.#retained.get(shard) ?? 0)
  }

  forget(shard: ShardId): void {
    this.#needed.delete(shard)
    this.#retained.delete(shard)
    this.#received?.forget(shard)
  }

  /** Sets whether remote write is configured, in which case the log is also retained for it. */
  sendAlong(isSending: boolean): void {
    this.#isSending = isSending
    if (!isSending) this.#retained.clear()
  }

  /** Retains a shard's log from `offset` on for remote write. */
  keepFrom(shard: ShardId, offset: Offset): void {
    this.#retained.set(shard, offset)
  }

  /** Gives the records that this node's replica of a shard receives to a second reader, too. Returns a function that unsubscribes. */
  listen(shard: ShardId, listener: (record: LogRecord) => void): () => void {
    this.#listeners.set(shard, listener)
    return () => void (this.#listeners.get(shard) === listener && this.#listeners.delete(shard))
  }

  /** Only notes that the local replica needs no earlier records. Other nodes may still need them. */
  trim(shard: ShardId, before: Offset): Promise<void> {
    this.#needed.set(shard, before)
    return Promise.resolve()
  }

  read(shard: ShardId, from: Offset): AsyncIterable<LogRecord> {
    return this.#log.read(shard, from)
  }

  /** Passes each record from an offset on to the local replica, to remote write, and to the copy on disk (received-records.ts). */
  follow(
    shard: ShardId,
    from: Offset,
    handler: (record: LogRecord) => void,
    failed: (why: LogReadFailure) => void,
    room?: () => Promise<void>,
  ): () => void {
    if (!this.#needed.has(shard)) this.#needed.set(shard, from)
    this.confirmed.receive(shard, from - 1)
    const take = (record: LogRecord): void => {
      this.confirmed.receive(shard, record.offset)
      this.#listeners.get(shard)?.(record)
      this.#received?.take(shard, record)
      handler(record)
    }
    return this.#log.follow(shard, from, take, failed, room)
  }
  end(shard: ShardId): Offset {
    return this.#log.end(shard)
  }
  first(shard: ShardId): Offset {
    return this.#log.first(shard)
  }

  /** Spools the unacked records for the next start, as far as they fit. The shared log is left for its owner to close. */
  async close(): Promise<void> {
    if (this.#spool === null) return
    await Promise.all(this.#unacked.map((_, shard) => this.#spoolUnacked(shard)))
    await Promise.all([this.#spool.close(), this.#received?.close(), this.#series?.close()])
  }
}
