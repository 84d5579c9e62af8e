// Tells operators that this peer lacks the silences and the notification log of others, and why: in the log, a metric
// and a notice. Notifications go on meanwhile, because a duplicate or a page for a silenced alert does less harm than
// a lost page.
//
// A peer that does not respond is a problem only until any state has arrived. After that, `Reconnector` lists it as
// missing. A peer whose state cannot be read is always a problem, since the others may lack that state too.
import { manualTopics, type ManualTopic } from '../../protocols/http/manual-topics.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry, Numbers } from '../../src/core/base/metrics.ts'
import type { Clock, Timer } from '../../src/core/ports/clock.ts'

export type ExchangeFailure = Readonly<{
  /** `unreadable`: the peer began to send its state, which was too large, too slow or damaged. */
  kind: 'unreachable' | 'unreadable'
  cause: string
}>

/** Messages that the web application shows above every page. */
export type Notices = Readonly<{
  add: (text: string, details: readonly string[], manual: ManualTopic) => void
  remove: (text: string) => void
}>

type Dependencies = Readonly<{ clock: Clock; logger: Logger; metrics: MetricsRegistry; notices?: Notices | undefined }>

const notice = 'Cannot get the state of other Alertmanagers: silenced alerts may notify, and notifications may repeat.'
/** Anybody who reaches the port can cause a failure, so only this many are kept. */
const peersMax = 32

export class ExchangeProblems {
  readonly #deps: Dependencies
  readonly #keptMs: number
  readonly #gauge: Numbers
  readonly #byPeer = new Map<string, ExchangeFailure & Readonly<{ expiry: Timer }>>()
  #hasAnyState = false
  #isClosed = false

  /** @param keptMs a failure that does not recur within this time is forgotten, because its peer is no longer tried. */
  constructor(deps: Dependencies, keptMs: number) {
    this.#deps = deps
    this.#keptMs = keptMs
    this.#gauge = deps.metrics.gauge(
      'promhive_alertmanager_cluster_state_missing',
      'Whether this peer could not get the silences and the notification log of its gossip cluster.',
    )
    this.#gauge.set(0)
  }

  /** Whether another peer is known to have a state that this one lacks. */
  get hasUnreadableState(): boolean {
    return this.#byPeer.values().some(({ kind }) => kind === 'unreadable')
  }

  onSuccess(peer: string): void {
    this.#hasAnyState = true
    for (const [other, { kind }] of this.#byPeer) if (other === peer || kind === 'unreachable') this.#forget(other)
  }

  onFailure(peer: string, failure: ExchangeFailure): void {
    const { clock, logger } = this.#deps
    if (failure.kind === 'unreachable' && this.#hasAnyState) return this.#forget(peer)
    const previous = this.#byPeer.get(peer)
    if (this.#isClosed || (previous === undefined && this.#byPeer.size >= peersMax)) return

    // Causes contain sizes, so comparing them would log every attempt
    if (previous?.kind !== failure.kind) logger.warn({ peer, err: failure.cause }, notice)
    previous?.expiry.cancel()
    this.#byPeer.set(peer, { ...failure, expiry: clock.after(this.#keptMs, () => this.#forget(peer)) })
    this.#publish()
  }

  close(): void {
    this.#isClosed = true
    for (const peer of this.#byPeer.keys()) this.#forget(peer)
  }

  #forget(peer: string): void {
    this.#byPeer.get(peer)?.expiry.cancel()
    if (this.#byPeer.delete(peer)) this.#publish()
  }

  #publish(): void {
    const details = Array.from(this.#byPeer, ([peer, { cause }]) => `${peer}: ${cause}`)
    this.#gauge.set(details.length > 0 ? 1 : 0)
    if (details.length === 0) this.#deps.notices?.remove(notice)
    else this.#deps.notices?.add(notice, details, manualTopics.alertmanagerCluster)
  }
}
