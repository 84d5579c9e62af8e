// Tells whether this node's wall clock is wrong, by comparing it with the times in the heartbeats of the other nodes.
// The majority is right. Without a majority, as in a hive of two, the clock that has run longest without a jump is
// right, but only a large difference counts.
//
// The other clocks are stored relative to this node's monotonic clock, so a jump of this node's wall clock is noticed
// at once, before any sample gets a wrong timestamp.
import { largest } from '../../src/base/extremes.ts'
import { printDuration } from '../../src/model/duration.ts'
import type { NodeId } from '../../src/model/ids.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { busyPollMs, heartbeatDueMs, unresponsiveMs } from './timers.ts'
import type { ClockReading } from '../../protocols/bus/heartbeat.ts'

/**
 * A clock is judged by the least delayed of this many heartbeats, because a stalled NATS server may deliver many of
 * them late.
 */
const heartbeatsKept = 30
/** With fewer heartbeats, their delay could be mistaken for a skew. */
const skewHeartbeatsMin = 5
/** Clocks that are closer than this agree. */
export const toleranceMs = 10_000
/**
 * The tolerance when there is no majority. With a larger difference, one node would reject the other's samples as too
 * far ahead.
 */
const tieToleranceMs = 600_000
/** How long a wrong clock stays in doubt when no node is left to compare it with. */
const doubtMs = 24 * 3_600_000

/**
 * Another node's clock. A lead is a wall time minus this node's monotonic time, so it is constant while a clock runs
 * evenly. `leadsMs` has those of the recent heartbeats, and `leadMs` that of the least delayed one.
 */
type PeerClock = Readonly<{ reading: ClockReading; atMs: number; leadsMs: readonly number[]; leadMs: number }>

export class ClockCheck {
  readonly #clock: Clock
  readonly #own: NodeId
  readonly #startMs: number
  readonly #heard = new Map<NodeId, PeerClock>()
  /**
   * How long this node's last heartbeat took to come back. Other nodes' heartbeats may be equally late, which would
   * make their clocks look slow.
   */
  #delayMs = 0
  /** This node's own lead at its last heartbeat. */
  #lastLeadMs: number
  /** Since when this node's clock has neither jumped nor been in doubt. The longer time wins a tie. */
  #trustedSinceMs: number
  #doubtedUntilMs = -Infinity

  constructor(clock: Clock, own: NodeId) {
    this.#clock = clock
    this.#own = own
    this.#startMs = this.#trustedSinceMs = clock.monotonicMs()
    this.#lastLeadMs = this.#leadMs
  }

  get #leadMs(): number {
    return this.#clock.nowMs() - this.#clock.monotonicMs()
  }

  get #hasJumped(): boolean {
    return Math.abs(this.#leadMs - this.#lastLeadMs) > toleranceMs
  }

  hear(reading: ClockReading): void {
    if (reading.number === this.#own) {
      this.#delayMs = Math.max(0, this.#clock.nowMs() - reading.wallMs)
      return
    }

    const atMs = this.#clock.monotonicMs()
    const before = this.#heard.get(reading.number)
    // After a clock was set back, its earlier leads would hide the new, smaller ones.
    const isContinued = before !== undefined && reading.wallMs > before.reading.wallMs - toleranceMs
    const leadsMs = [...(isContinued ? before.leadsMs : []), reading.wallMs - atMs].slice(-heartbeatsKept)
    this.#heard.set(reading.number, { reading, atMs, leadsMs, leadMs: largest(leadsMs) })
  }

  /** Updates the trust in this node's clock, and returns its reading. Must be called for every heartbeat. */
  read(): ClockReading {
    const nowMs = this.#clock.monotonicMs()
    const isWrong = this.problem !== null
    if (isWrong) this.#doubtedUntilMs = nowMs + doubtMs
    else if (this.#liveClocks.some(this.#agrees)) this.#doubtedUntilMs = -Infinity

    if (this.#hasJumped || this.isDoubted) this.#trustedSinceMs = nowMs
    this.#lastLeadMs = this.#leadMs
    return {
      number: this.#own,
      wallMs: this.#clock.nowMs(),
      trustedMs: nowMs - this.#trustedSinceMs,
      ...(isWrong && { isClockWrong: true }),
    }
  }

  /** How far a node's wall clock is ahead of this one's; 0 until enough heartbeats have arrived for a precise value. */
  skewMs(node: NodeId): number {
    const heard = this.#heard.get(node)
    return heard === undefined || heard.leadsMs.length < skewHeartbeatsMin ? 0 : heard.leadMs - this.#leadMs
  }

  get #liveClocks(): PeerClock[] {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#heard.values()].filter(({ atMs }) => nowMs - atMs <= unresponsiveMs)
  }

  readonly #agrees = ({ leadMs }: PeerClock): boolean => {
    const skewMs = leadMs - this.#leadMs
    return skewMs <= toleranceMs && skewMs >= -toleranceMs - this.#delayMs
  }

  /** Describes the error of this node's clock; null unless the clock is known to be wrong. */
  get problem(): string | null {
    const { agreeing = [], others = [] } = Object.groupBy(this.#liveClocks, (one) =>
      this.#agrees(one) ? 'agreeing' : 'others',
    )
    const trustOf = (group: readonly PeerClock[]): number => largest(group.map(({ reading }) => reading.trustedMs))

    // Each group of other clocks that agree among themselves may outvote this node's group.
    for (const { leadMs } of others) {
      const group = others.filter((one) => Math.abs(one.leadMs - leadMs) < toleranceMs)
      const skewMs = Math.abs(leadMs - this.#leadMs)
      const ownTrustMs = Math.max(
        trustOf(agreeing),
        this.#hasJumped ? 0 : this.#clock.monotonicMs() - this.#trustedSinceMs,
      )
      const winsTie = skewMs > tieToleranceMs && trustOf(group) > ownTrustMs
      const ownVotes = agreeing.length + 1
      const isOutvoted = group.length > ownVotes || (group.length === ownVotes && winsTie)
      if (!isOutvoted) continue

      const direction = leadMs > this.#leadMs ? 'behind' : 'ahead of'
      return `the clock of this node is ${printDuration(Math.round(skewMs / 1000) * 1000)} ${direction} the hive`
    }
    return null
  }

  /** Whether a node knows that its clock is wrong. */
  isWrong(node: NodeId): boolean {
    return node === this.#own ? this.problem !== null : this.#heard.get(node)?.reading.isClockWrong === true
  }

  /**
   * Whether the clock is wrong, or was wrong at its last comparison. Irreversible work must not rely on such a clock.
   */
  get isDoubted(): boolean {
    return this.#clock.monotonicMs() < this.#doubtedUntilMs || this.problem !== null
  }

  /**
   * Resolves when heartbeats of `nodes` other nodes have arrived, or two heartbeat intervals after this node started.
   */
  async whenCompared(nodes: number): Promise<void> {
    while (this.#heard.size < nodes && this.#clock.monotonicMs() < this.#startMs + 2 * heartbeatDueMs)
      await this.#clock.sleep(busyPollMs)
  }
}
