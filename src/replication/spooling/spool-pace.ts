// Slows down the sending of one shard's spooled records, which have waited on this node's disk during an outage of
// NATS. NATS takes a backlog faster than replicas apply it, and a query waits until its replica has applied what was
// sent, so rules would stop for minutes. Sending therefore pauses regularly until the replicas have caught up, and then
// leaves them some time for queries.
//
// The spool numbers its records by offsets of its own. They differ from those of the shared log, which is in NATS.
import { busyPollMs, replyMs } from '../../../actors/membership/timers.ts'
import type { Offset } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { farBehindRecords } from '../reading/hive-view.ts'

export type SpoolPaceDependencies = Readonly<{
  clock: Clock
  /** The spool offset of the last record that the shard's leader has acked. */
  lastAcked: () => Offset
  /** Whether a sent record has no ack yet. */
  awaitsAck: () => boolean
  /** The last offset of the shared log that this node's replica has applied; null if it has none. */
  appliedHere: () => Offset | null
  isStopped: () => boolean
}>

/** While it sends a backlog, the spool pauses for the replicas whenever it has shrunk by this many records. */
const recordsPerPause = 16
/** The longest wait for replicas. A replica may have to cut blocks before it applies more records. */
const applyMsMax = 10_000
/**
 * Once the replicas have caught up, sending rests for this share of the time that it has waited for them. It is small,
 * because the spool must shrink while new records arrive.
 */
const idleShare = 0.25

export class SpoolPace {
  readonly #deps: SpoolPaceDependencies
  /** The next pause begins when only this many records are unsent; null until NATS accepts a record. */
  #pauseAtUnsent: number | null = null
  /** `lastAcked` when the previous pause began. */
  #ackedAtPause: Offset | null = null

  constructor(deps: SpoolPaceDependencies) {
    this.#deps = deps
  }

  /** Called when sending begins or is interrupted, because the spool may grow a lot until the next record is sent. */
  reset(): void {
    this.#pauseAtUnsent = null
  }

  /**
   * Called after each sent record. Returns whether sending should pause now, which depends on how far the spool has
   * shrunk. Counting sent records instead could slow sending below the rate of new records.
   * @param unsent the number of records that remain after the one that was just sent.
   */
  noteSent(unsent: number): boolean {
    const unsentBefore = unsent + 1
    this.#pauseAtUnsent ??= unsentBefore - recordsPerPause
    if (unsent > this.#pauseAtUnsent) return false

    this.#pauseAtUnsent = unsent - recordsPerPause
    return true
  }

  /**
   * Waits until the replicas have caught up, and then rests briefly.
   * @param lastSentOffset the offset of the last sent record in the shared log. The replicas need not apply later
   * records, because other writers may never pause.
   */
  async pause(lastSentOffset: Offset): Promise<void> {
    const { clock, lastAcked, awaitsAck, isStopped } = this.#deps
    const startMs = clock.monotonicMs()
    const elapsedMs = (): number => clock.monotonicMs() - startMs
    const ackedAtStart = lastAcked()
    while (this.#mustWait(lastSentOffset, elapsedMs()) && !isStopped()) await clock.sleep(busyPollMs)
    this.#ackedAtPause = ackedAtStart

    const waitedMs = elapsedMs()
    const haveCaughtUp = !awaitsAck() && waitedMs < applyMsMax
    if (haveCaughtUp) await clock.sleep(waitedMs * idleShare)
  }

  #mustWait(lastSentOffset: Offset, waitedMs: number): boolean {
    const { lastAcked, awaitsAck, appliedHere } = this.#deps
    // If no ack has come since the previous pause began, perhaps no replica is running, so wait only briefly.
    const areAcksStalled = lastAcked() === this.#ackedAtPause
    const ackMsMax = areAcksStalled ? replyMs : applyMsMax
    if (awaitsAck() && waitedMs < ackMsMax) return true

    // Also wait for this node's replica. It may be the only one that has got all spooled records directly from the
    // spool, so queries depend on it.
    const locallyApplied = appliedHere()
    if (locallyApplied === null) return false

    const recordsBehind = lastSentOffset - locallyApplied
    // Queries do not read a replica that is far behind, as after a partition, so it is not worth waiting for
    if (recordsBehind > farBehindRecords) return false
    return recordsBehind > 0 && waitedMs < applyMsMax
  }
}
