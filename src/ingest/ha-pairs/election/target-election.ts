// Elects the server of an HA pair for one target. The scrapes of the elected server, the leader, extend the terms
// (terms.ts). Newer scrapes of the other servers wait for a decision. Another server becomes the leader
//   - when it is far ahead, because the leader is down or slow. Its term begins with its waiting scrapes, so there is
//     no gap;
//   - when it reaches the target and the leader does not;
//   - when the pair prefers it (elections.ts) and it has caught up, so that all targets of a healthy pair come from one
//     server.
// A gap between two terms is given to the first server whose backlog has scrapes in it.
//
//   replica   the name of one server of the pair
//   term      a range of time in which one server supplies the target
//   step      the target's scrape interval, which is estimated from the samples (../timing.ts)
//   claim     a summary of the samples that one remote-write request has of this target from one server
//   probe     the one series whose samples a claim includes, if possible `up`
import { dayMs, hourMs } from '../../../core/base/time/units.ts'
import { coverStepMs, failoverMs, nextShortestMs, nextStepMs, unknownStepMs } from '../timing.ts'
import { timelineEndMs, mergeTerm, termIndexAt, termsMax } from './terms.ts'
import type { Claim, Probe, Term, Timeline } from '../../../../protocols/bus/pair-claims.ts'

/** The state that an election shares with the elections for the other targets of the same pair. */
export interface Pair {
  /**
   * Reports that the leader has failed. `missedScrapeMs` is the time at which its next scrape was due.
   * @param wasSending false if the leader never had the target, or has dropped it.
   */
  fail(replica: string, missedScrapeMs: number, wasSending: boolean): void
  /** Whether the pair prefers `replica` to `other` as its leader. */
  prefers(replica: string, other: string): boolean
}

/**
 * A rank is a hash of a series' labels. The series with the lowest rank in a claim is its probe, from which the
 * election learns the step. Ranks below this number belong to `up`, which every scrape has, so it is preferred.
 */
export const upRankLimit = 2 ** 29

/** The number of ranges of failed scrapes that are remembered. */
const failuresMax = 8
/** The most scrape times of one server that wait for a decision. */
const waitingScrapesMax = 1_024
/** Scrapes that are more steps apart belong to different terms, so that the partner's backlog can fill the gap. */
const gapSteps = 2.5
/**
 * The minimum distances, in steps, that a term keeps after the previous term and before the next term of another
 * server. See src/ingest/ha-pairs/series-rule.ts.
 */
const stepsAfterPreviousMin = 0.5
const stepsBeforeNextMin = 0.6
/** A single scrape before the first term is not a backlog: its server merely reached a new target first. */
const stepsBeforeFirstTermMin = 1.1
/** A server whose scrapes are more steps apart has been interrupted. */
const interruptionSteps = 1.5
/** A probe has ended if it has had no sample for this many times the wait for a failed leader. */
const probeEndFactor = 3
/** A server that is this far behind another is forgotten, because servers may get a new name with every start. */
const forgetLagMs = 6 * hourMs

/** What the election knows about one server. */
class Candidate {
  /** The times of its scrapes after the end of the last term, ascending. */
  waitingTimes: readonly number[] = []
  /** The time of its newest sample, staleness markers included. */
  newestMs = -Infinity
  /** The time of its newest sample that is not a staleness marker. */
  newestValueMs = -Infinity
  /**
   * The time since which the server has scraped without interruption. It sends staleness markers only for series that
   * it has seen since then.
   */
  steadyFromMs = -Infinity
  /** The rank of the series that serves as this server's probe; Infinity before the first. */
  probeRank = Infinity
  /** The time of the probe's newest sample. */
  newestProbeMs = -Infinity
  /** Whether the scrape at `newestProbeMs` has succeeded. */
  isUp = true
  /** The time of the first scrape since which `isUp` has been the same. */
  upStateSinceMs = -Infinity
  /** The server cannot reach the target, although another one can. */
  isCutOff = false

  /** Whether the server has ended all series, because it has dropped the target. */
  get hasEnded(): boolean {
    return this.newestMs > this.newestValueMs
  }
}

export class TargetElection {
  readonly candidates = new Map<string, Candidate>()
  readonly #terms: Term[] = []
  /** The recent ranges of time in which several scrapes of a server in a row have failed. */
  #failures: Timeline['failures'] = []
  #leader: string
  /**
   * Terms that were adopted from a receiver may be out of date, so the wait for their leader restarts with the next
   * samples. This is true until those samples arrive.
   */
  #awaitsFirstSamples = false
  /** The time of the first samples after terms were last adopted; −Infinity if none were. */
  #waitRestartMs = -Infinity
  /** The estimated step; 0 while it is unknown. */
  #learnedStepMs = 0
  /** The last distance between two samples of a probe; 0 at first. */
  #lastDistanceMs = 0
  /** The shortest recent such distance; 0 at first. */
  #shortestDistanceMs = 0

  /** @param leader need not have sent the target yet. */
  constructor(leader: string) {
    this.#leader = leader
  }

  get #stepMs(): number {
    return this.#learnedStepMs || unknownStepMs
  }

  /** Takes in a claim, changes the leader if necessary, extends the terms, and returns them. */
  claim(claim: Claim, pair: Pair): Timeline {
    // `known` is the receiver's last result. If it ends far in the future, it comes from a wrong clock, and is ignored.
    if (claim.known && timelineEndMs(claim.known) < claim.times.at(-1)! + dayMs) this.#adopt(claim.known)
    if (this.#awaitsFirstSamples && claim.sampleMs !== null) {
      this.#awaitsFirstSamples = false
      this.#waitRestartMs = claim.sampleMs
    }

    const candidate = this.#updateCandidate(claim)
    const endMs = this.#terms.at(-1)?.toMs ?? candidate.waitingTimes[0]!
    if (claim.replica !== this.#leader && this.#hasLeaderFailed(claim, candidate, endMs)) {
      const missedScrapeMs = endMs + this.#stepMs
      const wasSending = this.#terms.length > 0 && this.candidates.get(this.#leader)?.hasEnded !== true
      pair.fail(this.#leader, missedScrapeMs, wasSending)
      this.#leader = claim.replica
    } else if (this.#takesOverByPreference(claim.replica, candidate, endMs, pair)) {
      this.#leader = claim.replica
    }

    this.#decideWaitingScrapes(this.#leader)
    for (const [replica, { newestMs }] of this.candidates) {
      if (replica === this.#leader) continue
      this.#decideWaitingScrapes(replica)
      if (newestMs < candidate.newestMs - forgetLagMs) this.candidates.delete(replica)
    }

    const terms = this.#terms.map((term) => ({ ...term }))
    this.#terms.splice(0, terms.length - termsMax)
    return { terms, failures: this.#failures, stepMs: this.#stepMs, hasEnded: candidate.hasEnded }
  }

  /** Merges a receiver's last result, which may have terms that this election has lost in a restart. */
  #adopt(receiverTimeline: Timeline): void {
    if (timelineEndMs(receiverTimeline) > timelineEndMs({ terms: this.#terms })) {
      this.#leader = receiverTimeline.terms.at(-1)!.replica
      this.#failures = receiverTimeline.failures
      this.#awaitsFirstSamples = true
    }
    if (this.#learnedStepMs === 0 && receiverTimeline.stepMs !== unknownStepMs) {
      this.#learnedStepMs = receiverTimeline.stepMs
      this.#lastDistanceMs = receiverTimeline.stepMs
    }
    for (const term of receiverTimeline.terms) mergeTerm(this.#terms, term)
  }

  #updateCandidate({ replica, times, sampleMs, probe }: Claim): Candidate {
    let candidate = this.candidates.get(replica)
    if (candidate === undefined) {
      candidate = new Candidate()
      this.candidates.set(replica, candidate)
    }

    if (probe !== null) this.#noteProbe(replica, candidate, probe)
    for (const timeMs of times) {
      if (timeMs - candidate.newestMs > interruptionSteps * this.#stepMs) candidate.steadyFromMs = timeMs
      candidate.newestMs = Math.max(candidate.newestMs, timeMs)
    }
    candidate.newestValueMs = Math.max(candidate.newestValueMs, sampleMs ?? -Infinity)

    if (candidate.waitingTimes.length === 0) candidate.waitingTimes = times
    else candidate.waitingTimes = [...new Set(candidate.waitingTimes.concat(times))].sort((a, b) => a - b)
    return candidate
  }

  /** Learns the step from a probe's samples, and whether the server's scrapes succeed. */
  #noteProbe(replica: string, candidate: Candidate, { rank, times, values }: Probe): void {
    // A series with a higher rank becomes the probe only if the present one has had no samples for long.
    const hasProbeEnded = times[0]! - candidate.newestProbeMs > probeEndFactor * failoverMs(this.#stepMs)
    if (rank > candidate.probeRank && !hasProbeEnded) return
    if (rank !== candidate.probeRank) {
      candidate.probeRank = rank
      candidate.newestProbeMs = -Infinity
    }

    for (const [i, timeMs] of times.entries()) {
      const distanceMs = timeMs - candidate.newestProbeMs
      this.#shortestDistanceMs = nextShortestMs(this.#shortestDistanceMs, distanceMs)
      if (distanceMs <= 0) continue
      const isFirstSample = distanceMs === Infinity
      if (distanceMs < Infinity) {
        this.#learnedStepMs = nextStepMs(this.#learnedStepMs, this.#lastDistanceMs, distanceMs)
        this.#lastDistanceMs = distanceMs
      }
      candidate.newestProbeMs = timeMs

      // Only `up` can show a failed scrape, by the value 0.
      const isUp = rank >= upRankLimit || values[i] !== 0
      if (isUp !== candidate.isUp || isFirstSample) {
        candidate.isUp = isUp
        candidate.upStateSinceMs = timeMs
      } else if (!isUp) this.#noteFailure({ replica, fromMs: candidate.upStateSinceMs, toMs: timeMs })
      if (isUp && candidate.isCutOff) {
        candidate.isCutOff = false
        candidate.steadyFromMs = timeMs
      }
    }

    this.#markCutOffServers()
  }

  /**
   * When a target goes down or comes up, one server sees it first. So a server counts as cut off only if its failure
   * lies between two successful scrapes of another server.
   */
  #markCutOffServers(): void {
    for (const failed of this.candidates.values()) {
      if (failed.isUp) continue
      for (const other of this.candidates.values()) {
        if (!other.isUp || other.probeRank !== failed.probeRank) continue
        const wasUpBefore = other.upStateSinceMs < failed.newestProbeMs
        const wasUpAfter = failed.upStateSinceMs <= other.newestProbeMs
        if (wasUpBefore && wasUpAfter) failed.isCutOff = true
      }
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
    const leadMs = candidate.newestValueMs - Math.max(endMs, this.#waitRestartMs)
    if (!this.#awaitsFirstSamples && leadMs > failoverMs(this.#stepMs)) return true
    if (!isOverdue) return false

    // The servers drop a target at different times, and the leader may never see one that exists only briefly. So a
    // server that has dropped the target takes over only from a leader that still has it.
    const leaderHasTarget = this.candidates.get(this.#leader)?.hasEnded === false
    if (candidate.hasEnded && !leaderHasTarget) return false
    return this.#terms.length === 0 || times.at(-1)! - endMs > stepsAfterPreviousMin * this.#stepMs
  }

  /**
   * Whether a server takes over from a leader that has not failed. If only one of them is cut off from the target, the
   * other is preferred; otherwise the pair decides. The server must also have caught up.
   */
  #takesOverByPreference(replica: string, candidate: Candidate, endMs: number, pair: Pair): boolean {
    const isLeaderCutOff = this.candidates.get(this.#leader)?.isCutOff ?? false
    const isPreferred = candidate.isCutOff === isLeaderCutOff ? pair.prefers(replica, this.#leader) : isLeaderCutOff
    if (!isPreferred) return false

    // The allowed lag is less than the lag that counts as a failure, so that a server that has only just caught up does
    // not lose the target again at once.
    const lagMsMax = ((failoverMs(this.#stepMs) - this.#stepMs) * 2) / 3
    return candidate.steadyFromMs <= endMs && candidate.newestValueMs >= endMs - lagMsMax
  }

  /** Decides on all waiting scrapes of the leader, and on those of another server up to the end of the last term. */
  #decideWaitingScrapes(replica: string): void {
    const candidate = this.candidates.get(replica)
    if (candidate === undefined) return
    const endMs = replica === this.#leader ? Infinity : timelineEndMs({ terms: this.#terms })
    for (const timeMs of candidate.waitingTimes) if (timeMs <= endMs) this.#addToTerms(replica, timeMs)
    candidate.waitingTimes = candidate.waitingTimes.filter((timeMs) => timeMs > endMs).slice(-waitingScrapesMax)
  }

  /** Adds a scrape time to the server's terms, unless a term of another server is too close to it. */
  #addToTerms(replica: string, timeMs: number): void {
    const terms = this.#terms
    const index = termIndexAt(terms, timeMs)
    const previous = terms[index]
    const next = terms[index + 1]
    const stepMs = coverStepMs(this.#stepMs, this.#shortestDistanceMs)
    const stepsAfterPrevious = (timeMs - (previous?.toMs ?? -Infinity)) / stepMs
    const stepsBeforeNext = ((next?.fromMs ?? Infinity) - timeMs) / stepMs

    const spacingAfterSteps = previous?.replica === replica ? 0 : stepsAfterPreviousMin
    if (stepsAfterPrevious <= spacingAfterSteps) return
    const spacingBeforeSteps = previous === undefined ? stepsBeforeFirstTermMin : stepsBeforeNextMin
    if (next?.replica !== replica && stepsBeforeNext < spacingBeforeSteps) return

    const joinsPrevious = previous?.replica === replica && stepsAfterPrevious <= gapSteps
    const joinsNext = next?.replica === replica && stepsBeforeNext <= gapSteps
    if (joinsPrevious && joinsNext) {
      previous.toMs = next.toMs
      terms.splice(index + 1, 1)
    } else if (joinsPrevious) previous.toMs = timeMs
    else if (joinsNext) next.fromMs = timeMs
    else terms.splice(index + 1, 0, { replica, fromMs: timeMs, toMs: timeMs })
  }
}
