// Keeps all senders to one receiver within minutes of each other. A receiver such as Prometheus refuses samples that
// are an hour behind its newest one, so after an outage the fastest sender would make it refuse the backlog of all
// others. The senders are the write shards of an endpoint (Prometheus' parallel "shards"). In a hive, each storage
// shard has its own endpoint, and these "other shards" count too: their stored progress has their oldest mark.
//
//   slowest sender   ──────────●━━━━━━━━━━━━━━━━━━━━━━━━━━━━━▶ unsent samples, by time
//   another sender   ───────────────●━━━━━┳━━━━━━━━━━━━━━━━━━▶
//                              └ leadMs ──┘ a request that begins after this waits
//
// Senders are compared by marks. A record's mark has the time of the newest sample up to that record (`sampleMs`), and
// the time at which the record was written (`writtenMs`).
//
// The slowest sender never waits, so there is no deadlock. The times at which records were written would be simpler to
// compare, but a client can write hours of samples in seconds.
//
// A shard that makes no progress is left behind only on evidence that the receiver takes samples. So after a while, a
// waiting request that is not far ahead is sent as a trial. If the receiver is down, the trial fails, and the others
// keep waiting.
import { assert } from '../../core/base/assert.ts'
import { smallest } from '../../core/base/extremes.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { decision, receiverBoundMs } from '../shards/shared/decisions.ts'
import type { EndpointPositions, Mark } from './positions.ts'

/** A request has the samples of records whose marks are at most this far apart. */
export const spanMs = 300_000
/** How far a request may begin ahead of the oldest unsent samples. */
const leadMs = 2 * spanMs
/**
 * How long another shard may make no progress before a trial. Without a backlog, the others notice its mark within
 * `spanMs`, and so never wait for it.
 */
const patienceMs = 240_000
assert(spanMs + patienceMs < leadMs, 'new samples must not wait for a shard that has failed')
/**
 * How far a trial may begin ahead of a shard without progress. Only a sender that has left that shard behind gets
 * `leftBehindMs` ahead.
 */
const trialLeadMs = 2 * leadMs + spanMs
const leftBehindMs = 3 * leadMs
assert(leftBehindMs + spanMs < receiverBoundMs, 'a trial must not make the receiver refuse the backlog of others')
/** Without a backlog, a record is sent within this time after `batch_send_deadline`. */
const sendMsMax = 30_000
/** A receiver that is up responds to a trial within this time, which is the default of `remote_timeout`. */
const trialMsMax = 30_000
/** A sender that is too far ahead for a trial checks this often whether the receiver responds. */
const probeEveryMs = 15_000

/**
 * `marks`: for each other shard of the hive that has unsent samples, the mark of the oldest ones. `sentMs`: the highest
 * `EndpointPositions.sentMs` of all shards.
 */
export type HiveProgress = Readonly<{ marks: ReadonlyMap<number, Mark>; sentMs: number }>
/** Never rejects. */
export type OtherShards = () => Promise<HiveProgress>

export type PaceDependencies = Readonly<{
  clock: Clock
  logger: Logger
  batchSendDeadlineMs: number
  /** The marks of the oldest unsent samples of the endpoint's write shards. */
  pending: () => readonly (Mark | undefined)[]
  /** Undefined outside a hive. */
  otherShards: OtherShards | undefined
  /** Stores the endpoint's progress, where the other shards find it. */
  publish: () => void | Promise<boolean>
}>

type OtherShard = {
  readonly mark: Mark
  /** Since when the shard could have made progress, on the monotonic clock and on `Pace.#upMs`. */
  since: Readonly<{ ms: number; upMs: number }>
  /** When the running trial began. */
  triedMs: number | null
  isLeftBehind: boolean
}

export const isSameMark = (a: Mark | undefined, b: Mark | undefined): boolean =>
  a?.sampleMs === b?.sampleMs && a?.writtenMs === b?.writtenMs

export class Pace {
  readonly #deps: PaceDependencies
  /** The mark of the record that was read last. */
  reading: Mark
  /** Whether the log may have unsent samples after that record. */
  #hasUnread: boolean
  #others: ReadonlyMap<number, OtherShard> = new Map()
  /**
   * A request that begins after this time needs newer marks of the other shards, because an idle one may have got a
   * backlog.
   */
  #othersUntilMs = -Infinity
  /** The value of `unsent` that was last stored for the other shards. */
  #published: Mark | undefined
  /** The `sampleMs` of the newest request that the receiver has responded to, from this or another shard. */
  sentMs: number
  /**
   * A clock that runs only while the receiver responds. During an outage, no shard can be expected to make progress.
   */
  #upMs = 0
  #respondedMs: number
  #probedMs = -Infinity

  /** @param stored the progress from which the endpoint continues. */
  constructor(deps: PaceDependencies, stored: Pick<EndpointPositions, 'unsent' | 'sentMs'>) {
    this.#deps = deps
    this.sentMs = stored.sentMs ?? 0
    this.reading = stored.unsent ?? { sampleMs: 0, writtenMs: 0 }
    this.#hasUnread = stored.unsent !== undefined
    this.#respondedMs = deps.clock.monotonicMs()
  }

  /** Must be called for each record before its samples go to the write shards. */
  read({ appendedMs, length, times, histograms }: WriteBatch, decisions: Uint8Array | null): void {
    let newestMs = -Infinity
    for (let i = 0; i < length + histograms.length; i++) {
      const timeMs = i < length ? times[i]! : histograms[i - length]!.timeMs
      if (timeMs > newestMs && decisions?.[i] !== decision.dropped) newestMs = timeMs
    }
    if (newestMs === -Infinity) return
    const writtenMs = Math.floor(appendedMs)
    this.reading = { sampleMs: Math.max(this.reading.sampleMs, Math.min(Math.floor(newestMs), writtenMs)), writtenMs }
    this.#hasUnread = true
  }

  /** Must be called when the reader finds no further record. */
  reachedEnd(): void {
    this.#hasUnread = false
  }

  /**
   * The mark that the other shards keep pace with. Without a backlog, it is dated to when the samples are due, so that
   * a shard that gets only old timestamps delays nobody. Omitting it would not do, because the node may crash and
   * return hours later.
   */
  get unsent(): Mark | undefined {
    const oldest = this.#oldest()
    if (oldest === undefined || this.#hasUnread || this.reading.sampleMs - oldest.sampleMs > spanMs) return oldest
    const dueMs = oldest.writtenMs + Math.ceil(this.#deps.batchSendDeadlineMs) + sendMsMax
    return this.#deps.clock.nowMs() < dueMs ? { ...oldest, writtenMs: dueMs } : oldest
  }

  /** The mark of the endpoint's oldest unsent samples; undefined if it has none. */
  #oldest(): Mark | undefined {
    let oldest = this.#hasUnread ? this.reading : undefined
    for (const mark of this.#deps.pending())
      if (
        mark !== undefined &&
        (oldest === undefined || (mark.sampleMs - oldest.sampleMs || mark.writtenMs - oldest.writtenMs) < 0)
      )
        oldest = mark
    return oldest
  }

  /** Whether a request that begins at this mark may be sent now. Never rejects. */
  async allows(mark: Mark): Promise<boolean> {
    const { otherShards, publish } = this.#deps
    const isAheadHere = (): boolean => mark.sampleMs - (this.#oldest() ?? mark).sampleMs > leadMs
    if (otherShards === undefined) return !isAheadHere()
    if (!isAheadHere() && mark.sampleMs <= this.#othersUntilMs && !this.#isAheadOfOthers(mark)) return true
    // Publish the mark now. Progress is usually stored only before a request, so two waiting shards could otherwise
    // wait for each other's outdated marks.
    const { unsent } = this
    if (!isSameMark(unsent, this.#published) && (await publish()) === true) this.#published = unsent
    if (isAheadHere()) return false
    this.#see(await otherShards())
    this.#othersUntilMs = mark.sampleMs + spanMs
    return !this.#isAheadOfOthers(mark)
  }

  /** Adopts the progress of the other shards. The wait for a shard begins again whenever its mark changes. */
  #see({ marks, sentMs }: HiveProgress): void {
    this.sentMs = Math.max(this.sentMs, sentMs)
    const known = (shard: number, mark: Mark): OtherShard => {
      const before = this.#others.get(shard)
      return before !== undefined && isSameMark(before.mark, mark)
        ? before
        : { mark, since: this.#now(), triedMs: null, isLeftBehind: false }
    }
    this.#others = new Map(Array.from(marks, ([shard, mark]) => [shard, known(shard, mark)]))
  }

  #now(): OtherShard['since'] {
    return { ms: this.#deps.clock.monotonicMs(), upMs: this.#upMs }
  }

  /** Whether a request must wait for another shard. This also begins trials, and may leave a stuck shard behind. */
  #isAheadOfOthers({ sampleMs, writtenMs }: Mark): boolean {
    const now = this.#now()
    const awaited = [...this.#others].filter(
      ([, { mark, isLeftBehind }]) => !isLeftBehind && mark.sampleMs >= this.sentMs - leftBehindMs,
    )
    // Only the slowest shards can count as stuck. The others make no progress because they wait for those
    const oldestMs = smallest(awaited.map(([, { mark }]) => mark.sampleMs))
    const slowest = awaited.filter(([, { mark }]) => mark.sampleMs <= oldestMs + leadMs).map(([shard]) => shard)
    // A mark is in the future after the clock was set back.
    const fromMs = Math.min(sampleMs, this.#deps.clock.nowMs())
    let isAhead = false
    for (const [shard, other] of awaited) {
      if (!slowest.includes(shard)) other.since = now
      // A shard that gets only old timestamps is always behind, so only the records that were written earlier count.
      if (other.mark.sampleMs >= fromMs - leadMs || other.mark.writtenMs > writtenMs) continue
      // Whether the request may serve as a trial. Otherwise only probes (`claimProbe`) show that the receiver is up
      const isNear = fromMs <= Math.max(other.mark.sampleMs + trialLeadMs, this.sentMs + leadMs)
      if (isNear && now.ms - other.since.ms >= patienceMs) other.triedMs ??= now.ms
      // Some receivers respond to a probe while they can store nothing. Then several shards would be without progress.
      else if (!isNear && slowest.length === 1 && now.upMs - other.since.upMs >= patienceMs)
        this.#leaveBehind(shard, other)
      else isAhead = true
    }
    return isAhead
  }

  #leaveBehind(shard: number, other: OtherShard): void {
    other.isLeftBehind = true
    this.#deps.logger.warn(
      { shard },
      'remote write no longer waits for a shard that sends nothing: the receiver may refuse its backlog',
    )
  }

  /** Must be called when the receiver has accepted or refused a request. `mark` is undefined for a probe. */
  responded(mark?: Mark): void {
    const nowMs = this.#deps.clock.monotonicMs()
    this.#upMs += Math.min(nowMs - this.#respondedMs, 2 * probeEveryMs)
    this.#respondedMs = nowMs
    if (mark === undefined) return
    this.sentMs = Math.max(this.sentMs, mark.sampleMs)
    for (const [shard, other] of this.#others) {
      if (other.triedMs === null) continue
      // A slow trial means that the receiver was down, which may also be why the other shard made no progress
      if (nowMs - other.triedMs < trialMsMax) this.#leaveBehind(shard, other)
      else other.since = this.#now()
      other.triedMs = null
    }
  }

  /**
   * Whether a write shard that has to wait should now send a probe: a request without samples, which tells a shard that
   * has failed from a receiver that is down. Its own samples would not do, because the receiver might return just in
   * time to accept them.
   */
  claimProbe(mark: Mark): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs - Math.max(this.#respondedMs, this.#probedMs) < probeEveryMs || !this.#isAheadOfOthers(mark)) return false
    this.#probedMs = nowMs
    return true
  }
}
