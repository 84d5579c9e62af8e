// Fetches another node's report of its unfinished appends, which a query hides so that it never sees half a scrape. The
// request goes through NATS, or else by HTTP, because a node without NATS keeps scraping and sends its records directly
// to the replicas. An append, such as a scrape, is unfinished until all shards have applied their parts.
//
// A rule waits longer than a client, because half a scrape can fire a false alert. The wait is bounded, and is not
// repeated while the node stays unresponsive, so that real outages still page.
import type { Membership } from '../../../actors/membership/membership.ts'
import { sendRequest } from '../../../cluster/messaging.ts'
import type { Bus } from '../../../cluster/ports.ts'
import type { AppendReport, HiddenAppends } from '../../../protocols/bus/append-report.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import type { NodeId } from '../../core/model/ids.ts'
import { within, type Clock } from '../../core/ports/clock.ts'
import { hiveHiddenMsMax } from '../../storage/shards/shared/isolation.ts'

export type AppendReportsDependencies = Readonly<{
  bus: Bus
  membership: Pick<Membership, 'isAlive' | 'isTakenOver' | 'isPartitioned' | 'slowPartOf'>
  clock: Clock
  requestByHttp: (node: NodeId, timeoutMs: number) => Promise<HiddenAppends>
}>

const busDeadlineMs = 500
const httpDeadlineMs = 2_500
/** A client waits no longer for HTTP than for NATS. */
const clientWaitMs = busDeadlineMs
/** A wait that does a rule no harm. Rules wait only this long for a node that is unlikely to respond. */
const shortWaitMs = 250
/**
 * For how long NATS is not used for a node after a failure, and for how long clients skip a node that has kept one
 * waiting.
 */
const skipMs = 3_000
/**
 * How long a late report is reused. Replicas must still be able to hide what was appended since, which they can for
 * `hiveHiddenMsMax`.
 */
const reuseMs = hiveHiddenMsMax / 3

export class AppendReports {
  readonly #node: NodeId
  readonly #deps: AppendReportsDependencies
  /** Reports that have kept a rule waiting, by the rule's timestamp. */
  readonly #lateReports = new Map<number, HiddenAppends>()
  /** NATS is not used for this node before this time. */
  #skipBusUntilMs = -Infinity
  /** Queries of clients skip this node before this time. */
  #clientsSkipUntilMs = -Infinity
  /** The report that has last arrived by HTTP, with the times of its request and of its arrival. */
  #latest: Readonly<{ report: HiddenAppends; requestedMs: number; arrivedMs: number }> | null = null
  /** `unresponsive`: an HTTP request failed after a long silence. `retrying`: another one has since been started. */
  #state: 'responsive' | 'unresponsive' | 'retrying' = 'responsive'

  constructor(node: NodeId, deps: AppendReportsDependencies) {
    this.#node = node
    this.#deps = deps
  }

  /**
   * Returns null if the node does not respond in time.
   *
   * The rules of a group run one after another, so their waits would add up. A report that took longer than
   * `shortWaitMs` is therefore reused for the same `timeMs`, the timestamp of the evaluation. This is safe: the report
   * hides no append that was finished when the evaluation began.
   */
  async forRule(timeMs: number): Promise<AppendReport | null> {
    const { clock } = this.#deps
    const startMs = clock.monotonicMs()
    const quickReport = this.#lateReports.get(timeMs) ?? (await this.#requestByBus())
    if (quickReport !== null) return quickReport

    const report = await this.#requestByHttp({ unresponsiveWaitMs: shortWaitMs })
    if (report !== null && clock.monotonicMs() - startMs > shortWaitMs) {
      this.#lateReports.set(timeMs, report)
      clock.after(reuseMs, () => this.#lateReports.delete(timeMs))
    }
    return report
  }

  /** Like `forRule`, with a shorter wait. Skips a slow node, which has handed over its scrapes and rules. */
  async forClient(): Promise<AppendReport | null> {
    const { membership, clock } = this.#deps
    if (clock.monotonicMs() < this.#clientsSkipUntilMs) return null
    const isSlow = membership.slowPartOf(this.#node) !== undefined
    if (isSlow) return null

    const pending = this.#mayUseBus
      ? this.#requestByBus()
      : this.#waitAtMost(clientWaitMs, this.#requestByHttp({ unresponsiveWaitMs: 0 }))
    const report = await pending
    if (report === null) this.#clientsSkipUntilMs = clock.monotonicMs() + skipMs
    return report
  }

  get #mayUseBus(): boolean {
    const { membership, clock } = this.#deps
    return !membership.isPartitioned && membership.isAlive(this.#node) && clock.monotonicMs() >= this.#skipBusUntilMs
  }

  async #requestByBus(): Promise<AppendReport | null> {
    if (!this.#mayUseBus) return null
    try {
      const report = await sendRequest(this.#deps.bus, subjects.appends(this.#node), null, busDeadlineMs)
      this.#state = 'responsive'
      return report
    } catch {
      this.#skipBusUntilMs = this.#deps.clock.monotonicMs() + skipMs
      return null
    }
  }

  /**
   * An unresponsive node gets one request at a time. The caller waits only `unresponsiveWaitMs` for it, but the request
   * continues, so that a late response still marks the node as responsive.
   */
  async #requestByHttp({
    unresponsiveWaitMs,
  }: Readonly<{ unresponsiveWaitMs: number }>): Promise<HiddenAppends | null> {
    switch (this.#state) {
      case 'responsive': {
        // A node whose work others have taken over may still be running behind a partition, but is more likely dead.
        const isLikelyDead = this.#deps.membership.isTakenOver(this.#node)
        return isLikelyDead ? this.#waitAtMost(shortWaitMs, this.#sendHttpRequest()) : this.#sendHttpRequest()
      }
      case 'unresponsive':
        this.#state = 'retrying'
        return this.#waitAtMost(unresponsiveWaitMs, this.#sendHttpRequest())
      case 'retrying':
        return null
    }
  }

  async #sendHttpRequest(): Promise<HiddenAppends | null> {
    const { clock, requestByHttp } = this.#deps
    const startMs = clock.monotonicMs()
    const report = await requestByHttp(this.#node, httpDeadlineMs).catch(() => null)
    const endMs = clock.monotonicMs()
    if (report !== null) this.#latest = { report, requestedMs: startMs, arrivedMs: endMs }

    // Even if this request has failed, the node stays responsive in two cases. It has responded to another request
    // meanwhile. Or the failure was quick, like a refused connection, so that trying again delays no query.
    const latest = this.#latest
    const hasResponded = latest !== null && latest.arrivedMs >= startMs
    const wasQuick = endMs - startMs <= shortWaitMs
    this.#state = hasResponded || wasQuick ? 'responsive' : 'unresponsive'

    // Return this request's report, or one that was requested later. Neither hides an append that was finished before
    // this request began
    return latest !== null && latest.requestedMs >= startMs ? latest.report : null
  }

  /** Null if the response takes longer than `waitMs`. The request itself continues. */
  async #waitAtMost<T>(waitMs: number, response: Promise<T>): Promise<T | null> {
    return (await within(this.#deps.clock, waitMs, response)) ?? null
  }
}
