// The shared log as a node of the hive uses it. A record that the NATS servers have not accepted after a second is stored on this node's disk and sent later
// (spool.ts); shards drop duplicates. A node only reports which records it still needs, and trimming.ts decides what is trimmed.
//
// When a new log replaces a lost one, this node sends it the records that no replica has applied. First it announces all its open series, because the
// replica with which the new log began may lack some.
import { PromhiveError } from '../../src/base/errors.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { appendAll } from '../../src/base/append-all.ts'
import type { SpooledId } from '../../protocols/bus/peer-message.ts'
import { isRepeatable } from '../../protocols/bus/write-batch.ts'
import type { RecordLog } from '../storage-shard/main/appender.ts'
import type { HintedRecord } from '../storage-shard/shared/operations.ts'
import { ConfirmedEnds } from './confirmed-ends.ts'
import type { ReceivedRecords } from './received-records.ts'
import type { Spool } from './spool.ts'
import type { AppendOutcome, Log, LogReadFailure, LogRecord, SharedLog } from '../../cluster/ports.ts'

const retryMs = 50
const keepAfterMs = 1_000
/** If no replica has applied a record within this time after the servers accepted it, they may have lost it. */
const unheardMs = 2_000
const fullMs = 30_000
const unansweredMs = 5_000
/** A node that has had no response from the NATS servers for this time does not know whether others have written since. */
export const quietMsMax = 3_000
/** How long a writer keeps a record that replicas have applied: their nodes write it to disk a little later (received-records.ts). */
const freshMs = 10_000

/** A record that this node can send again. `offset` is Infinity if the servers have lost it. */
type Unheard = Readonly<{ offset: number; record: HintedRecord; sentMs: number }>

/** This node's writer, which can repeat its announcements of series. */
export interface Announcer {
  readonly publisher: number
  announcementsBefore(shard: number, sequence: number): Uint8Array[]
  /** A log that begins at `first` has replaced a lost one. Records of the lost log are not reported as applied: they are kept, and sent again. */
  replaced(shard: number, first: number): void
}

export class HiveLog implements Omit<Log, 'append'>, RecordLog {
  readonly #log: SharedLog
  readonly #clock: Clock
  readonly #written: number[] = []
  readonly #applied: number[] = []
  readonly confirmed = new ConfirmedEnds()
  readonly #needed = new Map<number, number>()
  /** By shard: the first record that remote write needs. It needs all records of a shard that is missing here. */
  readonly #retained = new Map<number, number>()
  #isSending = true
  /** By shard: a second reader of the records that this node's replica receives. */
  readonly #listeners = new Map<number, (record: LogRecord) => void>()
  /** By shard: records of this node that the servers have taken, and no replica has applied yet. */
  readonly #unheard: Unheard[][] = []
  /** By shard: records of this node that replicas have applied lately, and may not have on disk yet. */
  readonly #fresh: Unheard[][] = []
  /** By shard: offset of the last applied record that this node does not keep any more. */
  readonly #forgotten: number[] = []
  #isWatching = false
  #spool: Spool | null = null
  #received: ReceivedRecords | null = null
  #announcer: Announcer | null = null
  /** By shard: first offset of the current log. */
  readonly #logs: number[] = []
  /** Shards to which this node announces its open series again: a new log has replaced theirs, or a replica began in the middle. */
  readonly #strange = new Set<number>()
  /** Called when this node needs less of a log than before. */
  onNeeds: () => void = () => {}
  /** Appends that the servers did not accept. */
  failures = 0
  /** When the servers last had no room for a record. */
  #fullMs = -Infinity
  /** When the servers last answered, and when they last did not. */
  #heardMs: number
  #unheardMs = -Infinity
  /** The time since which the servers have accepted none of this node's records; Infinity if they accept them. */
  #untakenSinceMs = Infinity
  /** When this node was last found to have been unsure for more than `quietMsMax`. */
  #sureSinceMs: number

  constructor(log: SharedLog, clock: Clock) {
    this.#log = log
    this.#clock = clock
    this.#heardMs = this.#sureSinceMs = clock.monotonicMs()
  }

  /** Time since the servers last answered. */
  get quietMs(): number {
    return this.#clock.monotonicMs() - this.#heardMs
  }

  /**
   * For how long other nodes may have written without this node knowing. For some seconds, a server that has lost contact to the others still answers with an end of the log
   * that may be outdated; but it accepts no records.
   */
  get unsureMs(): number {
    return Math.max(this.quietMs, this.#clock.monotonicMs() - this.#untakenSinceMs)
  }

  /** For how long the servers have answered and accepted records without a pause of some seconds. */
  get sureMs(): number {
    return this.unsureMs > quietMsMax ? 0 : this.#clock.monotonicMs() - this.#sureSinceMs
  }

  /** Time since the servers last left a request unanswered. */
  get sinceFailureMs(): number {
    return this.#clock.monotonicMs() - this.#unheardMs
  }

  /** The end of a log, for callers that must not miss a record. Throws UNAVAILABLE if it is uncertain. */
  async endOf(shard: number): Promise<number> {
    const { end } = await this.refresh(shard)
    if (this.#untakenSinceMs < Infinity)
      throw new PromhiveError('UNAVAILABLE', `cannot determine the end of shard ${shard}'s log: NATS accepts no records`, { shard })
    return end
  }

  /** Whether the servers have left requests unanswered for some seconds: one that has lost the others still passes on messages, but takes no records. */
  get isUnanswered(): boolean {
    return this.#unheardMs > this.#heardMs && this.quietMs > unansweredMs
  }

  #answered(isHeard: boolean): void {
    if (this.unsureMs > quietMsMax) this.#sureSinceMs = this.#clock.monotonicMs()
    if (isHeard) this.#heardMs = this.#clock.monotonicMs()
    else this.#unheardMs = this.#clock.monotonicMs()
  }

  /** Requests a log's current start and end. Throws UNAVAILABLE if no server answers. */
  async refresh(shard: number): Promise<Readonly<{ first: number; end: number }>> {
    const startMs = this.#clock.monotonicMs()
    try {
      const ends = await this.#log.refresh(shard)
      this.#answered(true)
      // a server that has lost the others names an end that may be outdated
      this.confirmed.confirm(shard, ends.end, Math.min(startMs, this.#untakenSinceMs))
      return ends
    } catch (thrown) {
      this.#answered(false)
      throw thrown
    }
  }

  async append(shard: number, record: Uint8Array, id: Readonly<{ publisher: number; sequence: number }>): ReturnType<RecordLog['append']> {
    const spool = this.#spool!
    const { publisher } = id
    const first = { publisher, sequence: id.sequence * 2 }
    const startMs = this.#clock.monotonicMs()
    if (!spool.holds(shard) && this.#hasLost(shard) && !(await this.#sendLost(shard)))
      return { kind: 'full', why: 'records that NATS has lost wait for free space on this disk' }
    for (let waitMs = retryMs; !spool.holds(shard); waitMs *= 2) {
      const log = this.#logs[shard]
      const outcome = await this.send(shard, record, first)
      // the log was replaced, and the record may be in the lost one
      if (log !== this.#logs[shard]) continue
      // this holds for a retry, too, which may get the offset of the first attempt
      if (outcome.kind === 'ok') this.confirmed.confirm(shard, outcome.offset, startMs)
      if (outcome.kind === 'ok')
        this.#taken(shard, { offset: outcome.offset, record: { ...first, bytes: record }, sentMs: this.#clock.monotonicMs() })
      if (outcome.kind === 'ok' || outcome.kind === 'tooBig') return outcome
      if (this.#clock.monotonicMs() + waitMs - startMs > keepAfterMs) break
      await this.#clock.sleep(waitMs)
    }
    void this.#keepUnheard(shard)
    // The record that was sent may still arrive, after newer samples of other writers, and shards then reject its late ones. The stored record may be late, and
    // has another sequence number, so that shards do not drop it as a duplicate.
    const spooled = await spool.keep(shard, record, isRepeatable(record) ? { publisher, sequence: id.sequence * 2 + 1 } : first)
    return spooled.kind === 'ok' ? { kind: 'spooled' } : spooled
  }

  #taken(shard: number, unheard: Unheard): void {
    if (unheard.offset <= (this.#applied[shard] ?? 0)) return this.#refresh(shard, [unheard])
    ;(this.#unheard[shard] ??= []).push(unheard)
    if (!this.#isWatching) this.#watchLater()
  }

  /** Keeps records that replicas have applied until those have them on disk, and forgets older ones. */
  #refresh(shard: number, applied: readonly Unheard[]): void {
    const fresh = (this.#fresh[shard] ??= [])
    appendAll(fresh, applied)
    const beforeMs = this.#clock.monotonicMs() - freshMs
    while (fresh.length > 0 && fresh[0]!.sentMs < beforeMs) this.#forgotten[shard] = fresh.shift()!.offset
  }

  #watchLater(): void {
    this.#isWatching = true
    this.#clock.after(unheardMs / 2, () => {
      this.#isWatching = false
      const beforeMs = this.#clock.monotonicMs() - unheardMs
      this.#unheard.forEach((records, shard) => {
        if (records.length > 0 && records[0]!.sentMs < beforeMs) void this.#keepUnheard(shard)
      })
      if (this.#unheard.some(({ length }) => length > 0)) this.#watchLater()
    })
  }

  /** Stores records on disk that the servers have accepted but may lose. Queries see them before records stored later, which may use series that they announce. */
  async #keepUnheard(shard: number): Promise<void> {
    const unheard = this.#unheard[shard]?.splice(0) ?? []
    if (unheard.length === 0) return
    const log = this.#logs[shard]
    const keep = ({ record, offset }: Unheard): Promise<AppendOutcome> =>
      this.#spool!.keep(shard, record.bytes, record, offset < Infinity ? offset : null)
    const outcomes = await Promise.all(unheard.map(keep))
    // queries need not wait until the servers deliver these records
    if (this.#written[shard] === unheard.at(-1)!.offset) this.#written[shard] = this.#applied[shard] ?? 0
    // records that the disk has no room for stay in memory
    const left = unheard.filter(({ offset }, i) => outcomes[i]!.kind !== 'ok' && offset > (this.#applied[shard] ?? 0))
    if (left.length === 0) return
    const again = log === this.#logs[shard] ? left : left.map((one) => ({ ...one, offset: Infinity }))
    this.#unheard[shard] = [...again, ...(this.#unheard[shard] ?? [])]
    if (!this.#isWatching) this.#watchLater()
  }

  #hasLost(shard: number): boolean {
    return this.#unheard[shard]?.[0]?.offset === Infinity
  }

  /** Sends records that the servers have lost, and for which this disk has no space, before any newer one. Returns false if the servers do not accept them. */
  async #sendLost(shard: number): Promise<boolean> {
    while (this.#hasLost(shard)) {
      const one = this.#unheard[shard]![0]!
      const outcome = await this.send(shard, one.record.bytes, one.record)
      if (outcome.kind !== 'ok') return false
      if (this.#unheard[shard]![0] !== one) continue
      this.#unheard[shard]!.shift()
      this.#taken(shard, { ...one, offset: outcome.offset, sentMs: this.#clock.monotonicMs() })
    }
    return true
  }

  announceBy(announcer: Announcer): void {
    this.#announcer = announcer
  }

  /** Sets the start of a shard's current log. If it changes, a new log has replaced a lost one. */
  use(shard: number, first: number): void {
    const before = this.#logs[shard]
    if (before === first) return
    this.#logs[shard] = first
    this.#log.expect(shard, first)
    if (before === undefined) return
    this.#strange.add(shard)
    this.#written[shard] = 0
    this.#spool?.again(shard)
    const unheard = [...(this.#fresh[shard]?.splice(0) ?? []), ...(this.#unheard[shard] ?? [])]
    this.#unheard[shard] = unheard.map((one) => ({ ...one, offset: Infinity }))
    void this.#keepUnheard(shard).then(() => this.#announcer?.replaced(shard, first))
  }

  /** First offset of a shard's current log. */
  beginOf(shard: number): number {
    return this.#logs[shard] ?? 1
  }

  /** Announces this node's open series again, for a replica that does not know them. */
  announceAgain(shard: number): void {
    this.#strange.add(shard)
  }

  /** Whether replicas have applied everything that this node has written to a shard: then none of it is sent again. */
  isSettled(shard: number): boolean {
    const isSettled = (this.#unheard[shard]?.length ?? 0) === 0 && this.#spool!.isSettled(shard)
    if (isSettled) this.#forgotten[shard] = this.#fresh[shard]?.splice(0).at(-1)?.offset ?? this.appliedTo(shard)
    return isSettled
  }

  /** A replica has applied this record of this node, and all before it. */
  applied(shard: number, offset: number): void {
    this.#applied[shard] = Math.max(offset, this.#applied[shard] ?? 0)
    const unheard = this.#unheard[shard]
    if (unheard !== undefined) {
      const after = unheard.findIndex((one) => one.offset > offset)
      this.#refresh(shard, unheard.splice(0, after < 0 ? unheard.length : after))
    }
    this.#spool?.applied(shard, offset)
  }

  /** Offset of this node's last record that a replica has applied and that this node could not send again; 0: none. */
  appliedTo(shard: number): number {
    return this.#forgotten[shard] ?? 0
  }

  /** Sends a record to the servers, without a retry. */
  async send(shard: number, record: Uint8Array, id: Readonly<{ publisher: number; sequence: number }>): Promise<AppendOutcome> {
    const startMs = this.#clock.monotonicMs()
    const outcome = (await this.#announce(shard, id)) ?? (await this.#log.append(shard, record, id))
    const isAnswered = outcome.kind === 'ok' || outcome.kind === 'full'
    this.#answered(isAnswered)
    this.#untakenSinceMs = isAnswered ? Infinity : Math.min(this.#untakenSinceMs, startMs)
    if (outcome.kind === 'ok') this.#written[shard] = outcome.offset
    else this.failures++
    if (outcome.kind === 'full') this.#fullMs = this.#clock.monotonicMs()
    return outcome
  }

  /** Announces the series that were open before a record to a log that may not know them. Null: done, or not needed. */
  async #announce(
    shard: number,
    { publisher, sequence }: Readonly<{ publisher: number; sequence: number }>,
  ): Promise<AppendOutcome | null> {
    const announcer = this.#announcer
    if (!this.#strange.has(shard) || announcer === null || announcer.publisher !== publisher) return null
    const first = this.#logs[shard]
    const records = announcer.announcementsBefore(shard, Math.floor(sequence / 2))
    for (const [i, record] of records.entries()) {
      // numbered between this record and the one before: a replica that has this record already drops the announcements, too
      const outcome = await this.#log.append(shard, record, { publisher, sequence: sequence - 1 + (i + 1) / (records.length + 1) })
      if (outcome.kind !== 'ok') return outcome
    }
    if (first === this.#logs[shard]) this.#strange.delete(shard)
    return null
  }

  /** Whether records were refused lately because too much is kept. */
  get isFull(): boolean {
    return this.#clock.monotonicMs() - this.#fullMs < fullMs
  }

  /** The number of records that wait on this node's disk until the servers accept them. */
  get recordsSpooled(): number {
    return this.#spool?.records ?? 0
  }

  /** For each of these shards that has spooled records, the last acknowledged one. */
  async newestSpooled(shards: readonly number[]): Promise<SpooledId[]> {
    const ids = await Promise.all(shards.map(async (shard) => (await this.#spool?.newest(shard)) ?? null))
    return ids.flatMap((id, i) => (id === null ? [] : [{ shard: shards[i]!, ...id }]))
  }

  keepIn(spool: Spool, received: ReceivedRecords): void {
    this.#spool = spool
    this.#received = received
  }

  /** Offset of the last record this node has written to a shard; 0: none. */
  written(shard: number): number {
    return this.#written[shard] ?? 0
  }

  /** The first record of a shard that this node still needs; undefined: not known yet. */
  needed(shard: number): number | undefined {
    const needed = this.#needed.get(shard)
    return needed === undefined || !this.#isSending ? needed : Math.min(needed, this.#retained.get(shard) ?? 0)
  }

  forget(shard: number): void {
    this.#needed.delete(shard)
    this.#retained.delete(shard)
    this.#received?.forget(shard)
  }

  /** Says whether remote write reads the log, too. */
  sendAlong(isSending: boolean): void {
    this.#isSending = isSending
    if (!isSending) this.#retained.clear()
  }

  /** Remote write needs a shard from here on. */
  keepFrom(shard: number, offset: number): void {
    this.#retained.set(shard, offset)
  }

  /** Gives the records that this node's replica of a shard receives to a second reader, too. Returns a function that unsubscribes. */
  listen(shard: number, listener: (record: LogRecord) => void): () => void {
    this.#listeners.set(shard, listener)
    return () => void (this.#listeners.get(shard) === listener && this.#listeners.delete(shard))
  }

  trim(shard: number, before: number): Promise<void> {
    this.#needed.set(shard, before)
    this.onNeeds()
    return Promise.resolve()
  }

  read(shard: number, from: number): AsyncIterable<LogRecord> {
    return this.#log.read(shard, from)
  }
  follow(shard: number, from: number, handler: (record: LogRecord) => void, failed: (why: LogReadFailure) => void): () => void {
    if (!this.#needed.has(shard)) this.#needed.set(shard, from)
    this.confirmed.receive(shard, from - 1)
    const take = (record: LogRecord): void => {
      this.confirmed.receive(shard, record.offset)
      this.#listeners.get(shard)?.(record)
      this.#received?.take(shard, record)
      handler(record)
    }
    return this.#log.follow(shard, from, take, failed)
  }
  end(shard: number): number {
    return this.#log.end(shard)
  }
  first(shard: number): number {
    return this.#log.first(shard)
  }

  /** Keeps on disk what no replica has applied yet, for the next start. The shared log stays open: its opener closes it. */
  async close(): Promise<void> {
    if (this.#spool === null) return
    await Promise.all(this.#unheard.map((_, shard) => this.#keepUnheard(shard)))
    await Promise.all([this.#spool.close(), this.#received?.close()])
  }
}
