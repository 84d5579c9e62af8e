// Holds the elections for all targets of all HA pairs (target-election.ts). A single process runs them, even in a hive.
// The results are kept only in memory, for two reasons: receivers send their last results with each claim, and the
// storage protects each series against a wrong result (src/ingest/ha-pairs/series-rule.ts).
// A claim describes the samples that one request has of one target from one server (protocols/bus/pair-claims.ts).
// `replica` is the name of a server of a pair.
//
// Mimir elects one server for each value of a cluster label, and drops everything from the others. That loses data
// where the label is missing or means something else. Here, servers compete only after they have sent an equal series,
// and only for targets that both send.
//
// A pair prefers the server whose last failure is longer ago, and on a tie the server with the lower name. So the pair
// does not switch back to a server that has just restarted, whose rules are evaluated without the samples it missed.
// The result is a timeline: a list of terms, which are the ranges of time in which one server, the leader, supplies the
// target. A site is a hash of the labels that identify a pair, such as `cluster` and `region`.
import { limits } from '../../../core/base/limits.ts'
import { TargetElection, type Pair } from './target-election.ts'
import type { Claim, Timeline } from '../../../../protocols/bus/pair-claims.ts'

/** Returns a timeline for each claim. Never rejects. */
export type Elect = (claims: readonly Claim[]) => Promise<readonly Timeline[]>

/**
 * The progress of one server at one site. `newestMs` is the time of its newest sample. The server counts as down until
 * it sends a sample after `dueMs`, the time of the scrape that it missed. `failedMs` is the time of its last failure.
 */
type Progress = { newestMs: number; dueMs: number; failedMs: number }

/** The most partners that are remembered for one server. The oldest is dropped first. */
const partnersMax = 16
/** A server whose newest sample is this far behind is not chosen as the first leader of a new target. */
const behindMsMax = 300_000

/**
 * Bounds the memory of elections by that of the head. An election takes about 1,300 bytes in each of the two
 * generations of `RecentMap`, even for a target whose series are rejected by a limit.
 */
const headBytesPerTarget = 16 << 10
const targetsLeast = 5_000

/**
 * The number of targets whose elections are kept.
 * @param headBytes the memory that is available for series.
 */
export function electedTargetsMax(headBytes: number): number {
  return Math.min(limits.pairTargetsMax, Math.max(targetsLeast, Math.floor(headBytes / headBytesPerTarget)))
}

export class Elections {
  /** Different pairs may have targets with equal labels, and each has its own election. */
  readonly #targets: RecentMap<TargetElection[]>
  /** By tenant and server: the servers that it competes with. */
  readonly #partners: RecentMap<Set<string>>
  /** By tenant, site and server. */
  readonly #progress: RecentMap<Progress>

  constructor(targetsMax: number = limits.pairTargetsMax) {
    this.#targets = new RecentMap(targetsMax, () => [])
    this.#partners = new RecentMap(targetsMax, () => new Set())
    this.#progress = new RecentMap(targetsMax, () => ({ newestMs: -Infinity, dueMs: -Infinity, failedMs: -Infinity }))
  }

  elect(claims: readonly Claim[], nowMs: number): Timeline[] {
    for (const map of [this.#targets, this.#partners, this.#progress]) map.expire(nowMs)
    const lists = claims.map(({ tenant, target }) => this.#targets.get(`${target} ${tenant}`))
    claims.forEach((claim, i) => this.#findPartners(claim, lists[i]!))
    for (const [i, claim] of claims.entries()) {
      if (lists[i]!.length === 0) this.#recallFailure(claim)
      const term = claim.known?.terms.at(-1)
      if (term !== undefined) this.#noteProgress(claim, term.replica, term.toMs)
    }
    return claims.map((claim, i) => {
      this.#noteProgress(claim, claim.replica, claim.times.at(-1)!)
      const election = this.#electionOf(claim, lists[i]!)
      return election.claim(claim, this.#pairOf(claim))
    })
  }

  /** Gives a target's election access to what all targets of the pair share: failures and the preferred server. */
  #pairOf(claim: Claim): Pair {
    const failedMs = (replica: string): number => this.#progressOf(claim, replica).failedMs
    return {
      fail: (replica, dueMs, wasSending) => {
        this.#progressOf(claim, replica).dueMs = dueMs
        if (wasSending) this.#noteFailure(claim, replica, dueMs)
      },
      prefers: (replica, other) =>
        failedMs(replica) === failedMs(other) ? replica < other : failedMs(replica) < failedMs(other),
    }
  }

  #noteFailure(claim: Claim, replica: string, timeMs: number): void {
    const progress = this.#progressOf(claim, replica)
    progress.failedMs = Math.max(progress.failedMs, timeMs)
  }

  /** Restores failures after this process has restarted: a server failed when it last lost a target to its partner. */
  #recallFailure(claim: Claim): void {
    const terms = claim.known?.hasEnded === false ? claim.known.terms : []
    const lost = terms.findLast(({ replica }) => replica !== terms.at(-1)!.replica)
    if (lost !== undefined) this.#noteFailure(claim, lost.replica, lost.toMs)
  }

  #partnersOf({ tenant }: Claim, replica: string): Set<string> {
    // The length keeps the key unambiguous, because a server's name may contain any text.
    return this.#partners.get(`${replica.length} ${replica}${tenant}`)
  }

  #progressOf({ tenant, site }: Claim, replica: string): Progress {
    return this.#progress.get(`${site} ${replica.length} ${replica}${tenant}`)
  }

  #noteProgress(claim: Claim, replica: string, timeMs: number): void {
    const progress = this.#progressOf(claim, replica)
    progress.newestMs = Math.max(progress.newestMs, timeMs)
  }

  /**
   * Records two servers as partners if both have sent the same series (equal probe ranks), or if the receiver's last
   * result has a term of the other server.
   */
  #findPartners(claim: Claim, elections: readonly TargetElection[]): void {
    const add = (replica: string, partner: string): void => {
      const partners = this.#partnersOf(claim, replica).add(partner)
      if (partners.size > partnersMax) partners.delete(partners.values().next().value!)
    }
    const pairWith = (replica: string): void => {
      add(replica, claim.replica)
      add(claim.replica, replica)
    }
    // `known` is the receiver's last timeline. A probe is one series of a claim, and its rank is a hash of its labels.
    const earlier = claim.known?.terms.findLast(({ replica }) => replica !== claim.replica)
    if (earlier !== undefined) pairWith(earlier.replica)
    for (const { candidates } of elections)
      for (const [replica, { probeRank }] of candidates)
        if (replica !== claim.replica && probeRank === claim.probe?.rank) pairWith(replica)
  }

  /**
   * Finds or starts the election for the claim's target and pair. If each server got its own election before the two
   * were known as partners, the older election is used from then on.
   */
  #electionOf(claim: Claim, elections: TargetElection[]): TargetElection {
    const pair = [claim.replica, ...this.#partnersOf(claim, claim.replica)]
    const known = elections.find(({ candidates }) => pair.some((replica) => candidates.has(replica)))
    if (known !== undefined) return known
    // The first leader is the preferred one among the servers that are neither down nor far behind.
    const working = pair.filter((replica) => {
      const { newestMs, dueMs } = this.#progressOf(claim, replica)
      return replica === claim.replica || newestMs > Math.max(dueMs, claim.times[0]! - behindMsMax)
    })
    if (elections.length === limits.pairsPerTargetMax) elections.shift()
    elections.push(
      new TargetElection(
        working.reduce((best, replica) => (this.#pairOf(claim).prefers(replica, best) ? replica : best)),
      ),
    )
    return elections.at(-1)!
  }
}

/** Creates values on demand, in two generations. A value that is not used during a whole generation is dropped. */
class RecentMap<T> {
  static readonly #generationMs = 6 * 3_600_000
  readonly #sizeMax: number
  readonly #create: () => T
  #young = new Map<string, T>()
  #old = new Map<string, T>()
  #sinceMs = -Infinity

  constructor(sizeMax: number, create: () => T) {
    this.#sizeMax = sizeMax
    this.#create = create
  }

  get(key: string): T {
    let value = this.#young.get(key)
    if (value === undefined) this.#young.set(key, (value = this.#old.get(key) ?? this.#create()))
    return value
  }

  expire(nowMs: number): void {
    if (this.#young.size <= this.#sizeMax && nowMs - this.#sinceMs < RecentMap.#generationMs) return
    this.#old = this.#young
    this.#young = new Map()
    this.#sinceMs = nowMs
  }
}
