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
  pendingMarks: () => readonly (Mark | undefined)[]
  /** Undefined outside a hive. */
  otherShards: OtherShards | undefined
  /**
   * Whether older samples from another log must reach the receiver first. Requests then wait, until another shard is
   * more than `leadMs` ahead: waiting longer could make the receiver refuse the new samples too.
   */
  isHeld?: (() => boolean) | undefined
  /** Stores the endpoint's progress, where the other shards find it. */
  publish: () => void | Promise<boolean>
}>

type OtherShard = {
  readonly mark: Mark
  /** Since when the shard could have made progress, on the monotonic clock and on `Pace.#receiverUpMs`. */
  since: Readonly<{ monotonicMs: number; receiverUpMs: number }>
  /** When the running trial began; null if there is none. */
  trialStartMs: number | null
  isLeftBehind: boolean
}

export const isSameMark = (a: Mark | undefined, b: Mark | undefined): boolean =>
  a?.sampleMs === b?.sampleMs && a?.writtenMs === b?.writtenMs

/** Orders marks by the times of their samples, and then by the times of writing. */
const compareMarks = (a: Mark, b: Mark): number => a.sampleMs - b.sampleMs || a.writtenMs - b.writtenMs

export class Pace {
  readonly #deps: PaceDependencies
  lastReadMark: Mark
  /** Whether the log may have unsent samples after the record that was read last. */
  #hasUnread: boolean
  #others: ReadonlyMap<number, OtherShard> = new Map()
  /**
   * Up to this `sampleMs`, requests may rely on `#others`. A later request must fetch the marks of the other shards
   * again, because an idle shard may have got a backlog.
   */
  #othersFreshUntilMs = -Infinity
  /** The value of `unsent` that was last stored for the other shards. */
  #published: Mark | undefined
  /** The `sampleMs` of the newest request that the receiver has responded to, from this or another shard. */
  sentMs: number
  /**
   * A clock that runs only while the receiver responds. During an outage, no shard can be expected to make progress.
   */
  #receiverUpMs = 0
  #respondedMs: number
  #probedMs = -Infinity
  /** Whether another shard has been so far ahead that `isHeld` no longer applies. */
  #wasOvertaken = false

  /** @param stored the progress from which the endpoint continues. */
  constructor(deps: PaceDependencies, stored: Pick<EndpointPositions, 'unsent' | 'sentMs'>) {
    this.#deps = deps
    this.sentMs = stored.sentMs ?? 0
    this.lastReadMark = stored.unsent ?? { sampleMs: 0, writtenMs: 0 }
    this.#hasUnread = stored.unsent !== undefined
    this.#respondedMs = deps.clock.monotonicMs()
  }

  /** Must be called for each record before its samples go to the write shards. */
  noteRecord({ appendedMs, length: floatCount, times, histograms }: WriteBatch, decisions: Uint8Array | null): void {
    let newestMs = -Infinity
    for (let i = 0; i < floatCount + histograms.length; i++) {
      const timeMs = i < floatCount ? times[i]! : histograms[i - floatCount]!.timeMs
      if (timeMs > newestMs && decisions?.[i] !== decision.dropped) newestMs = timeMs
    }
    const hasStoredSamples = newestMs > -Infinity
    if (!hasStoredSamples) return

    const writtenMs = Math.floor(appendedMs)
    // A timestamp in the future counts as the time of writing
    const sampleMs = Math.min(Math.floor(newestMs), writtenMs)
    this.lastReadMark = { sampleMs: Math.max(this.lastReadMark.sampleMs, sampleMs), writtenMs }
    this.#hasUnread = true
  }

  /** Must be called when the reader finds no further record. */
  reachedEnd(): void {
    this.#hasUnread = false
  }

  /**
   * The mark that the other shards keep pace with; undefined if all is sent. Without a backlog, its `writtenMs` is
   * moved forward to the deadline for sending the samples, so that a shard that gets only old timestamps delays no
   * other. The mark cannot simply be omitted then, because the node may crash and return hours later.
   */
  get unsent(): Mark | undefined {
    const oldest = this.#oldestMark()
    if (oldest === undefined) return undefined
    const hasBacklog = this.#hasUnread || this.lastReadMark.sampleMs - oldest.sampleMs > spanMs
    if (hasBacklog) return oldest

    const deadlineMs = oldest.writtenMs + Math.ceil(this.#deps.batchSendDeadlineMs) + sendMsMax
    return this.#deps.clock.nowMs() < deadlineMs ? { ...oldest, writtenMs: deadlineMs } : oldest
  }

  /** The mark of the endpoint's oldest unsent samples; undefined if it has none. */
  #oldestMark(): Mark | undefined {
    let oldest = this.#hasUnread ? this.lastReadMark : undefined
    for (const mark of this.#deps.pendingMarks()) {
      if (mark === undefined) continue
      if (oldest === undefined || compareMarks(mark, oldest) < 0) oldest = mark
    }
    return oldest
  }

  /** Whether a request that begins at this mark may be sent now. Never rejects. */
  async allows(mark: Mark): Promise<boolean> {
    const { otherShards, publish } = this.#deps
    const isAheadLocally = (): boolean => {
      const oldest = this.#oldestMark() ?? mark
      return mark.sampleMs - oldest.sampleMs > leadMs
    }
    const isHeld = (): boolean => !this.#wasOvertaken && this.#deps.isHeld?.() === true
    if (otherShards === undefined) return !isHeld() && !isAheadLocally()

    const areOthersFresh = mark.sampleMs <= this.#othersFreshUntilMs
    if (!isHeld() && !isAheadLocally() && areOthersFresh && !this.#checkWaitForOthers(mark)) return true

    // Publish the mark now. Progress is usually stored only before a request, so two waiting shards could otherwise
    // wait for each other's outdated marks.
    const { unsent } = this
    if (!isSameMark(unsent, this.#published)) {
      const isStored = await publish()
      if (isStored === true) this.#published = unsent
    }
    if (isAheadLocally()) return false

    this.#updateOtherShards(await otherShards())
    this.#othersFreshUntilMs = mark.sampleMs + spanMs
    if (this.sentMs - mark.sampleMs > leadMs) this.#wasOvertaken = true
    return !isHeld() && !this.#checkWaitForOthers(mark)
  }

  /** Adopts the progress of the other shards. The wait for a shard begins again whenever its mark changes. */
  #updateOtherShards({ marks, sentMs }: HiveProgress): void {
    this.sentMs = Math.max(this.sentMs, sentMs)
    const updatedState = (shard: number, mark: Mark): OtherShard => {
      const previous = this.#others.get(shard)
      if (previous !== undefined && isSameMark(previous.mark, mark)) return previous
      return { mark, since: this.#timestamp(), trialStartMs: null, isLeftBehind: false }
    }
    this.#others = new Map(Array.from(marks, ([shard, mark]) => [shard, updatedState(shard, mark)]))
  }

  #timestamp(): OtherShard['since'] {
    return { monotonicMs: this.#deps.clock.monotonicMs(), receiverUpMs: this.#receiverUpMs }
  }

  /** Whether a request must wait for another shard. This also begins trials, and may leave a stuck shard behind. */
  #checkWaitForOthers({ sampleMs, writtenMs }: Mark): boolean {
    const now = this.#timestamp()
    const awaited = [...this.#others].filter(
      ([, { mark, isLeftBehind }]) => !isLeftBehind && mark.sampleMs >= this.sentMs - leftBehindMs,
    )

    // Only the slowest shards can count as stuck. Faster shards make no progress because they wait for the slowest
    const oldestMs = smallest(awaited.map(([, { mark }]) => mark.sampleMs))
    const slowest = awaited.filter(([, { mark }]) => mark.sampleMs <= oldestMs + leadMs).map(([shard]) => shard)
    // A mark is in the future after the clock was set back.
    const requestMs = Math.min(sampleMs, this.#deps.clock.nowMs())

    let mustWait = false
    for (const [shard, other] of awaited) {
      if (!slowest.includes(shard)) other.since = now
      const isWithinLead = other.mark.sampleMs >= requestMs - leadMs
      // A shard that gets only old timestamps is always behind, so only the records that were written earlier count.
      const wasWrittenLater = other.mark.writtenMs > writtenMs
      if (isWithinLead || wasWrittenLater) continue

      const mayBeTrial = requestMs <= Math.max(other.mark.sampleMs + trialLeadMs, this.sentMs + leadMs)
      if (mayBeTrial) {
        const stuckMs = now.monotonicMs - other.since.monotonicMs
        if (stuckMs >= patienceMs) other.trialStartMs ??= now.monotonicMs
        else mustWait = true
        continue
      }

      // Without a trial, only probes (`claimProbe`) show that the receiver is up. Some receivers respond to a probe
      // while they can store nothing. Then several shards are stuck, and so only a single one is left behind.
      const stuckWhileUpMs = now.receiverUpMs - other.since.receiverUpMs
      if (slowest.length === 1 && stuckWhileUpMs >= patienceMs) this.#leaveBehind(shard, other)
      else mustWait = true
    }
    return mustWait
  }

  #leaveBehind(shard: number, other: OtherShard): void {
    other.isLeftBehind = true
    this.#deps.logger.warn(
      { shard },
      'remote write no longer waits for a shard that sends nothing: the receiver may refuse its backlog',
    )
  }

  /** Must be called when the receiver has accepted or refused a request. `mark` is undefined for a probe. */
  noteResponse(mark?: Mark): void {
    const nowMs = this.#deps.clock.monotonicMs()
    // A long time without a response may have been an outage, and so does not count in full
    this.#receiverUpMs += Math.min(nowMs - this.#respondedMs, 2 * probeEveryMs)
    this.#respondedMs = nowMs
    if (mark === undefined) return

    this.sentMs = Math.max(this.sentMs, mark.sampleMs)
    for (const [shard, other] of this.#others) {
      if (other.trialStartMs === null) continue
      // A slow trial means that the receiver was down, which may also be why the other shard made no progress
      if (nowMs - other.trialStartMs < trialMsMax) this.#leaveBehind(shard, other)
      else other.since = this.#timestamp()
      other.trialStartMs = null
    }
  }

  /**
   * Whether a write shard that has to wait should now send a probe: a request without samples, which distinguishes a
   * failed shard from a receiver that is down. The waiting samples cannot serve as the probe, because the receiver
   * might return just in time to accept them.
   */
  claimProbe(mark: Mark): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    const silentMs = nowMs - Math.max(this.#respondedMs, this.#probedMs)
    if (silentMs < probeEveryMs || !this.#checkWaitForOthers(mark)) return false
    this.#probedMs = nowMs
    return true
  }
}
