// Hands this node's scrape jobs to other nodes of the hive if only this node fails to reach their targets. Failed
// scrapes look the same when the targets are really down, so the node asks a peer to request some of the targets. Such
// an extra request is a probe, and nodes name its target by a key hash. Scrapes never wait for probes, and record `up`
// 0 meanwhile.
//
// A failed scrape is suspicious if this node's own network may be the cause (failed-scrapes.ts).
//
// The node gives up its failing jobs in the same way as jobs that it cannot discover (cluster/placement/work-owner.ts).
// That needs no majority, and the node keeps the jobs if no other node can take them.
import { sendRequest, serve } from '../../cluster/messaging.ts'
import { targetItem } from '../../cluster/placement/work-item.ts'
import type { Bus } from '../../cluster/ports.ts'
import type { ScrapeTrouble } from '../../protocols/bus/heartbeat.ts'
import { subjects, type ProbeResult } from '../../protocols/bus/subjects.ts'
import { currentNodes, otherNodes } from '../../protocols/http/node-states.ts'
import { Cancel } from '../../src/core/base/cancel.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { every, type Clock } from '../../src/core/ports/clock.ts'
import { probeTimeoutMsMax } from '../../src/ingest/scrape/probe.ts'
import type { Membership } from '../membership/membership.ts'
import { replyMs } from '../membership/timers.ts'
import { summarizeScrapes, type ScrapeSummary } from './failed-scrapes.ts'
import type { ScrapeManager } from './manager.ts'

export type ReachCheckDependencies = Readonly<{
  scrapes: Pick<ScrapeManager, 'lastScrapes' | 'probe'>
  membership: Pick<Membership, 'number' | 'table' | 'isAlive' | 'isPartitioned'>
  bus: Bus
  clock: Clock
  logger: Logger
}>

type HandOver = {
  /** The jobs that this node offers to the others. */
  readonly jobs: Set<string>
  /** The key hashes of targets that only another node has reached. */
  readonly targets: readonly number[]
  /** When another node last reached one of the targets. */
  confirmedMs: number
  /** The number of successive checks in which this node has reached one of the targets. */
  successes: number
}

const checkEveryMs = 5_000
/** Limits the additional requests to targets that are really failing. */
const probeEveryMs = 15_000
/** The most targets that one round requests. */
const probesMax = 3
/** The node takes its jobs back after this many successful rounds of probes in a row. */
const successesToTakeBack = 3
/** If no node reaches the probed targets for this long, they may be gone, and the node tries its jobs again. */
const unconfirmedMs = 300_000

export class ReachCheck {
  readonly #deps: ReachCheckDependencies
  readonly #cleanups: readonly (() => void)[]
  readonly #cancellation = new Cancel()
  /** Null while this node scrapes its share of all jobs. */
  #handOver: HandOver | null = null
  /** Whether all scrapes of machines outside of the hive fail on this node, while some succeed on a peer. */
  #isFailing = false
  #isProbing = false
  /** When the last round of probes began, on the monotonic clock. */
  #probedMs = -Infinity
  /** Counts the rounds of probes, to rotate through peers and targets. */
  #rounds = 0

  constructor(deps: ReachCheckDependencies) {
    this.#deps = deps
    this.#cleanups = [
      every(deps.clock, checkEveryMs, () => void this.#check()),
      serve(deps.bus, subjects.probeTargets(deps.membership.number), async (targets) => ({
        reached: await this.#probeLocally(targets.slice(0, probesMax)),
        isScraping: this.#summary().outcome === 'some-succeed',
      })),
    ]
  }

  /** The jobs that other nodes should scrape. */
  get jobs(): Iterable<string> {
    return this.#handOver?.jobs ?? []
  }

  /** The state that this node reports in its heartbeats; undefined if all is well. */
  get trouble(): ScrapeTrouble | undefined {
    if (this.#handOver !== null) return 'handed-over'
    return this.#isFailing ? 'failing' : undefined
  }

  stop(): void {
    this.#cancellation.cancel()
    for (const cleanUp of this.#cleanups) cleanUp()
  }

  async #check(): Promise<void> {
    const summary = this.#summary()
    if (summary.outcome !== 'all-fail') this.#isFailing = false
    // During a handover, further failing jobs join it without a probe
    for (const { job } of summary.suspicious) this.#handOver?.jobs.add(job)

    const nowMs = this.#deps.clock.monotonicMs()
    if (this.#isProbing || nowMs - this.#probedMs < probeEveryMs) return
    if (this.#handOver === null && summary.suspicious.length === 0) return

    this.#isProbing = true
    this.#probedMs = nowMs
    if (this.#handOver === null) await this.#considerHandOver(summary)
    else await this.#considerTakingBack(this.#handOver)
    this.#rounds++
    this.#isProbing = false
  }

  /** Hands jobs over if a peer reaches some failing targets both before and after this node has failed to. */
  async #considerHandOver({ suspicious, outcome }: ScrapeSummary): Promise<void> {
    // Divide the targets into parts of at most `probesMax`. Each round asks another peer, and the next part is used
    // once all peers have probed this one.
    const partCount = Math.ceil(suspicious.length / probesMax)
    const roundsPerPart = Math.max(1, this.#peers.length)
    const partIndex = Math.floor(this.#rounds / roundsPerPart) % partCount
    const part = suspicious.filter((_, i) => i % partCount === partIndex)
    const keyHashes = part.map(({ job, target }) => targetItem(job, target).keyHash)

    const { reached, isScraping } = await this.#askPeer(keyHashes)
    this.#isFailing = outcome === 'all-fail' && isScraping
    if (reached.length === 0) return

    // The local probe rules out that a target has recovered since its scrape. The peer's second probe rules out that
    // the target has failed again just before the local one.
    const reachedLocally = await this.#probeLocally(reached)
    if (reachedLocally.length > 0) return
    const { reached: targets } = await this.#askPeer(reached)
    if (targets.length === 0) return

    const jobs = new Set([...suspicious, ...this.#summary().suspicious].map(({ job }) => job))
    this.#handOver = { jobs, targets, confirmedMs: this.#deps.clock.monotonicMs(), successes: 0 }
    this.#deps.logger.warn(
      { jobs: [...jobs] },
      'This node cannot reach targets that another node reaches, and offers the others its jobs',
    )
  }

  /** Ends the handover once this node reaches the targets reliably, or no peer has reached them for a long time. */
  async #considerTakingBack(handOver: HandOver): Promise<void> {
    const { clock, logger } = this.#deps
    const reachedLocally = await this.#probeLocally(handOver.targets)
    if (reachedLocally.length > 0) {
      handOver.successes++
    } else {
      handOver.successes = 0
      const { reached } = await this.#askPeer(handOver.targets)
      if (reached.length > 0) handOver.confirmedMs = clock.monotonicMs()
    }

    // Without NATS, no peer can confirm anything, and the jobs could not be handed over again
    if (this.#deps.membership.isPartitioned) handOver.confirmedMs = clock.monotonicMs()

    const hasRecovered = handOver.successes >= successesToTakeBack
    const mayTargetsBeGone = clock.monotonicMs() - handOver.confirmedMs >= unconfirmedMs
    if (!hasRecovered && !mayTargetsBeGone) return

    this.#handOver = null
    logger.info({}, 'This node scrapes its share of all jobs again')
  }

  #summary(): ScrapeSummary {
    const { scrapes, membership, clock } = this.#deps
    return summarizeScrapes(scrapes.lastScrapes(), currentNodes(membership.table), clock.nowMs())
  }

  /** Requests targets from this node, and returns the key hashes of those that respond. */
  async #probeLocally(targets: readonly number[]): Promise<number[]> {
    const results = await Promise.all(targets.map((keyHash) => this.#deps.scrapes.probe(keyHash, this.#cancellation)))
    return targets.filter((_, i) => results[i])
  }

  get #peers(): NodeId[] {
    const { membership } = this.#deps
    return otherNodes(membership.table, membership.number)
      .map(({ number }) => number)
      .filter((node) => membership.isAlive(node))
  }

  /**
   * Asks the peer of this round. A peer that does not respond counts as having reached no target. `isScraping` in the
   * result says that some of the peer's own scrapes outside of the hive succeed.
   */
  async #askPeer(targets: readonly number[]): Promise<ProbeResult> {
    const noResponse = { reached: [], isScraping: false }
    const peers = this.#peers
    if (peers.length === 0 || this.#cancellation.aborted) return noResponse

    const peer = peers[this.#rounds % peers.length]!
    const subject = subjects.probeTargets(peer)
    return sendRequest(this.#deps.bus, subject, targets, probeTimeoutMsMax + replyMs).catch(() => noResponse)
  }
}
