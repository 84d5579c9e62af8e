// Elects the server of an HA pair for one target. The scrapes of the elected server, the leader, extend the terms
// (terms.ts). Newer scrapes of the other servers wait for a decision. Another server becomes the leader
//   - when it is far ahead, because the leader is down or slow. Its term begins with its waiting scrapes, so there is
//     no gap;
//   - when it reaches the target and the leader does not;
//   - when the pair prefers it (elections.ts) and it has caught up, so that all targets of a healthy pair come from one
//     server.
// A gap between two terms is given to the first server whose backlog has scrapes in it.
// A step is the target's scrape interval (../timing.ts).
// A term is a range of time in which one server supplies the target, and `replica` is a server's name. A claim
// summarizes the samples that one request has of this target from one server.
import { limits } from '../../../core/base/limits.ts'
import { coverStepMs, failoverMs, nextShortestMs, nextStepMs, unknownStepMs } from '../timing.ts'
import { endOf, mergeTerm, termAt, termsMax } from './terms.ts'
import type { Claim, Probe, Term, Timeline } from '../../../../protocols/bus/pair-claims.ts'

/** The state that an election shares with the elections for the other targets of the same pair. */
export interface Pair {
  /**
   * Reports that the leader has failed. `dueMs` is the time at which its next scrape was due.
   * @param wasSending false if the leader never had the target, or has dropped it.
   */
  fail(replica: string, dueMs: number, wasSending: boolean): void
  prefers(replica: string, other: string): boolean
}

/**
 * A rank is a hash of a series' labels. The series with the lowest rank in a claim is its probe, from which the
 * election learns the step. Ranks below this number belong to `up`, which every scrape has, so it is preferred.
 */
export const upRanks = 2 ** 29

/** The number of ranges of failed scrapes that are remembered. */
const failuresMax = 8
/** The most scrape times of one server that wait for a decision. */
const waitingMax = 1_024
/** Scrapes that are more steps apart belong to different terms, so that the partner's backlog can fill the gap. */
const gapSteps = 2.5
/**
 * The minimum distances, in steps, that a term keeps after the previous term and before the next term of another
 * server. See src/ingest/ha-pairs/series-rule.ts.
 */
const afterSteps = 0.5
const beforeSteps = 0.6
/** A server that is this far behind another is forgotten, because servers may get a new name with every start. */
const forgetMs = 6 * 3_600_000

/** What the election knows about one server. */
class Candidate {
  /** The times of its scrapes after the end of the last term, ascending. */
  waiting: readonly number[] = []
  /** The time of its newest sample, staleness markers included. */
  newestMs = -Infinity
  /** The time of its newest sample that is not a staleness marker. */
  sampleMs = -Infinity
  /**
   * The time since which the server has scraped without interruption. It sends staleness markers only for series that
   * it has seen since then.
   */
  steadyFromMs = -Infinity
  /** The rank of the series that serves as this server's probe; Infinity before the first. */
  probeRank = Infinity
  probeMs = -Infinity
  /** Whether the scrapes from `sameFromMs` to `probeMs`, the probe's newest sample, all succeeded or all failed. */
  isUp = true
  sameFromMs = -Infinity
  /** The server cannot reach the target, although another one can. */
  isCutOff = false

  /** Whether the server has ended all series, because it has dropped the target. */
  get hasEnded(): boolean {
    return this.newestMs > this.sampleMs
  }
}

export class TargetElection {
  readonly candidates = new Map<string, Candidate>()
  readonly #terms: Term[] = []
  #failures: Timeline['failures'] = []
  #leader: string
  /**
   * Terms that were adopted from a receiver may be out of date, so the wait for their leader restarts at this time,
   * which is that of the next samples. Null until those samples arrive. −Infinity if no terms were adopted.
   */
  #resumedMs: number | null = -Infinity
  /** The estimated step; 0 while it is unknown. */
  #learnedStepMs = 0
  /** The last distance between two samples of a probe; 0 at first. */
  #distanceMs = 0
  /** The shortest recent such distance; 0 at first. */
  #shortestMs = 0

  /** @param leader need not have sent the target yet. */
  constructor(leader: string) {
    this.#leader = leader
  }

  get #stepMs(): number {
    return this.#learnedStepMs || unknownStepMs
  }

  /** Takes in a claim, changes the leader if necessary, extends the terms, and returns them. */
  claim(claim: Claim, pair: Pair): Timeline {
    // Known terms that lie far in the future come from a wrong clock, and are ignored.
    if (claim.known && endOf(claim.known) < claim.times.at(-1)! + limits.backlogMsMax) this.#adopt(claim.known)
    this.#resumedMs ??= claim.sampleMs
    const candidate = this.#note(claim)
    const endMs = this.#terms.at(-1)?.toMs ?? candidate.waiting[0]!
    if (claim.replica !== this.#leader && this.#hasLeaderFailed(claim, candidate, endMs)) {
      pair.fail(
        this.#leader,
        endMs + this.#stepMs,
        this.#terms.length > 0 && this.candidates.get(this.#leader)?.hasEnded !== true,
      )
      this.#leader = claim.replica
    } else if (this.#isPreferred(claim.replica, candidate, endMs, pair)) this.#leader = claim.replica
    this.#settle(this.#leader)
    for (const [replica, { newestMs }] of this.candidates) {
      if (replica === this.#leader) continue
      this.#settle(replica)
      if (newestMs < candidate.newestMs - forgetMs) this.candidates.delete(replica)
    }
    const terms = this.#terms.map((term) => ({ ...term }))
    this.#terms.splice(0, terms.length - termsMax)
    return { terms, failures: this.#failures, stepMs: this.#stepMs, hasEnded: candidate.hasEnded }
  }

  /** Merges a receiver's last result, which may have terms that this election has lost in a restart. */
  #adopt(known: Timeline): void {
    if (endOf(known) > endOf({ terms: this.#terms })) {
      this.#leader = known.terms.at(-1)!.replica
      this.#failures = known.failures
      this.#resumedMs = null
    }
    if (this.#learnedStepMs === 0 && known.stepMs !== unknownStepMs)
      this.#learnedStepMs = this.#distanceMs = known.stepMs
    for (const term of known.terms) mergeTerm(this.#terms, term)
  }

  #note({ replica, times, sampleMs, probe }: Claim): Candidate {
    let candidate = this.candidates.get(replica)
    if (candidate === undefined) this.candidates.set(replica, (candidate = new Candidate()))
    if (probe !== null) this.#noteProbe(replica, candidate, probe)
    for (const timeMs of times) {
      if (timeMs - candidate.newestMs > 1.5 * this.#stepMs) candidate.steadyFromMs = timeMs
      candidate.newestMs = Math.max(candidate.newestMs, timeMs)
    }
    candidate.sampleMs = Math.max(candidate.sampleMs, sampleMs ?? -Infinity)
    candidate.waiting =
      candidate.waiting.length === 0 ? times : [...new Set(candidate.waiting.concat(times))].sort((a, b) => a - b)
    return candidate
  }

  #noteProbe(replica: string, candidate: Candidate, { rank, times, values }: Probe): void {
    // A series with a higher rank becomes the probe only if the present one has had no samples for long.
    const hasProbeEnded = times[0]! - candidate.probeMs > 3 * failoverMs(this.#stepMs)
    if (rank > candidate.probeRank && !hasProbeEnded) return
    if (rank !== candidate.probeRank) {
      candidate.probeRank = rank
      candidate.probeMs = -Infinity
    }
    for (const [i, timeMs] of times.entries()) {
      const distanceMs = timeMs - candidate.probeMs
      this.#shortestMs = nextShortestMs(this.#shortestMs, distanceMs)
      if (distanceMs <= 0) continue
      if (distanceMs < Infinity) {
        this.#learnedStepMs = nextStepMs(this.#learnedStepMs, this.#distanceMs, distanceMs)
        this.#distanceMs = distanceMs
      }
      candidate.probeMs = timeMs
      // Only `up` can show a failed scrape, by the value 0.
      const isUp = rank >= upRanks || values[i] !== 0
      if (isUp !== candidate.isUp || distanceMs === Infinity) {
        candidate.isUp = isUp
        candidate.sameFromMs = timeMs
      } else if (!isUp) this.#noteFailure({ replica, fromMs: candidate.sameFromMs, toMs: timeMs })
      if (isUp && candidate.isCutOff) {
        candidate.isCutOff = false
        candidate.steadyFromMs = timeMs
      }
    }
    // When a target goes down or comes up, one server sees it first. So a server counts as cut off only if its failure
    // lies between two successful scrapes of another server.
    for (const failed of this.candidates.values()) {
      if (failed.isUp) continue
      for (const { probeRank, isUp, sameFromMs, probeMs } of this.candidates.values())
        failed.isCutOff ||=
          isUp && probeRank === failed.probeRank && sameFromMs < failed.probeMs && failed.sameFromMs <= probeMs
    }
  }

  #noteFailure(failure: Term): void {
    const others = this.#failures.filter(
      ({ replica, fromMs }) => replica !== failure.replica || fromMs !== failure.fromMs,
    )
    this.#failures = [...others, failure].slice(-failuresMax)
  }

  /**
   * Whether `candidate` is far ahead of `endMs`, the end of the last term, or its samples have waited too long for the
   * leader (`isOverdue`).
   */
  #hasLeaderFailed({ isOverdue, times }: Claim, candidate: Candidate, endMs: number): boolean {
    if (candidate.sampleMs - Math.max(endMs, this.#resumedMs ?? Infinity) > failoverMs(this.#stepMs)) return true
    // The servers drop a target at different times, and the leader may never see one that exists only briefly
    if (!isOverdue || (candidate.hasEnded && this.candidates.get(this.#leader)?.hasEnded !== false)) return false
    return this.#terms.length === 0 || times.at(-1)! - endMs > afterSteps * this.#stepMs
  }

  /**
   * Whether a server takes over from a leader that has not failed. If only one of them is cut off from the target, the
   * other is preferred; otherwise the pair decides. The server must also have caught up.
   */
  #isPreferred(replica: string, candidate: Candidate, endMs: number, pair: Pair): boolean {
    const isLeaderCutOff = this.candidates.get(this.#leader)?.isCutOff ?? false
    if (candidate.isCutOff === isLeaderCutOff ? !pair.prefers(replica, this.#leader) : candidate.isCutOff) return false
    // The allowed lag is less than the lag that counts as a failure, so that a server that has only just caught up does
    // not lose the target again at once.
    const lagMsMax = ((failoverMs(this.#stepMs) - this.#stepMs) * 2) / 3
    return candidate.steadyFromMs <= endMs && candidate.sampleMs >= endMs - lagMsMax
  }

  /** Decides on the waiting times of a server, as far as that is possible. */
  #settle(replica: string): void {
    const candidate = this.candidates.get(replica)
    if (candidate === undefined) return
    const endMs = replica === this.#leader ? Infinity : (this.#terms.at(-1)?.toMs ?? -Infinity)
    for (const timeMs of candidate.waiting) if (timeMs <= endMs) this.#cover(replica, timeMs)
    candidate.waiting = candidate.waiting.filter((timeMs) => timeMs > endMs).slice(-waitingMax)
  }

  /** Adds a scrape time to the server's terms, unless a term of another server is too close to it. */
  #cover(replica: string, timeMs: number): void {
    const terms = this.#terms
    const index = termAt(terms, timeMs)
    const previous = terms[index]
    const next = terms[index + 1]
    const stepMs = coverStepMs(this.#stepMs, this.#shortestMs)
    const sinceSteps = (timeMs - (previous?.toMs ?? -Infinity)) / stepMs
    const untilSteps = ((next?.fromMs ?? Infinity) - timeMs) / stepMs
    if (sinceSteps <= (previous?.replica === replica ? 0 : afterSteps)) return
    // A single scrape before the first term is not a backlog: this server merely reached a new target first.
    if (next?.replica !== replica && untilSteps < (previous === undefined ? 1.1 : beforeSteps)) return
    const joinsPrevious = previous?.replica === replica && sinceSteps <= gapSteps
    const joinsNext = next?.replica === replica && untilSteps <= gapSteps
    if (joinsPrevious) previous.toMs = joinsNext ? terms.splice(index + 1, 1)[0]!.toMs : timeMs
    else if (joinsNext) next.fromMs = timeMs
    else terms.splice(index + 1, 0, { replica, fromMs: timeMs, toMs: timeMs })
  }
}
