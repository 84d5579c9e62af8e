// Brings a node that was cut off from all others back into the exchange of alerts, silences, records and incidents.
//
//   connected ── no node responds ──▶ cut-off ── a node responds ──▶ checking ── done, or `checkMsMax` ──▶ connected
//
// A node whose cable is pulled finds all targets down. Its alerts are newer than those of the others, and would win
// against them. So it shares no state while it is cut off, and then first checks its alerts against the samples of the
// whole hive (src/alerting/rules/recheck.ts). Meanwhile it holds its notifications, unless they were getting through
// anyway.
//
// Adopting the alerts of the other nodes instead would be simpler, but would lose an outage that only this node sees,
// such as that of a target on loopback. The other nodes have no part in this, so they may run an older release.
import { otherNodes } from '../../protocols/http/node-states.ts'
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { Cancel, type Cancellation } from '../../src/core/base/cancel.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { every, type Clock } from '../../src/core/ports/clock.ts'
import { Deliveries } from './deliveries.ts'

export type RejoinDependencies = Readonly<{
  membership: Readonly<{ number: NodeId; table: ClusterTable; isPartitioned: boolean; isAlive(node: NodeId): boolean }>
  /** Pings a node over HTTP, and resolves to its uptime. Rejects if it does not respond. */
  requestUptime: (node: NodeId) => Promise<number>
  /** Whether NATS stores this node's samples. A server without a quorum does not, but still relays heartbeats. */
  hasLogs: () => boolean
  clock: Clock
  logger: Logger
}>

/**
 * Checks the alerts of a node that has been cut off since the wall time `sinceMs`. Must end soon after the signal.
 * Resolves to a function that corrects the alerts.
 */
export type AlertCheck = (sinceMs: number, signal: Cancellation) => Promise<() => void>

/** A time in which notifications wait, first for the check and then for the state of the other nodes. */
export type NotificationHold = Readonly<{ startMs: number }>

type State =
  | Readonly<{ kind: 'connected' }>
  | Readonly<{
      kind: 'cut-off'
      /** A wall time just before the last contact. */
      sinceMs: number
      deliveries: Deliveries
      /** Resolves when a node responds. */
      ended: PromiseWithResolvers<void>
    }>
  | Readonly<{ kind: 'checking'; isHolding: boolean }>

const pollEveryMs = 1_000
/** Callers within this time share one round of pings, because a thousand notifications may be due together. */
const pingsSharedMs = 50
/** A node is cut off if it gets no heartbeats, and has had no contact by HTTP for this long. */
const cutOffAfterMs = 2_000
/** The longest time from the last contact until a node knows that it is cut off. */
const unnoticedMsMax = 10_000
/** A node with less uptime was down, and not on the other side of a partition. */
const startingMs = 15_000
const checkMsMax = 11_000
/** How long a check waits for new scrapes, if it has no other samples to compare with. */
const newScrapesMs = 9_000
/** With the wait of deliveries.ts before it, and a poll after it, a notification is delayed by at most 15 s. */
export const holdMsMax = checkMsMax + 1_000

export class Rejoin {
  /** The latest hold, on the monotonic clock; null if there has been none. */
  lastHold: NotificationHold | null = null
  readonly #deps: RejoinDependencies
  #state: State = { kind: 'connected' }
  #check: AlertCheck = async () => () => {}
  /** When another node was last heard of, on the monotonic clock. */
  #contactMs: number
  /** When NATS was last seen not to store this node's samples, on the wall clock. */
  #withoutLogsMs = -Infinity
  /** The latest round of pings. */
  #pinging: Readonly<{ startMs: number; done: Promise<unknown> }> | null = null
  readonly #stopPolling: () => void

  constructor(deps: RejoinDependencies) {
    this.#deps = deps
    this.#contactMs = deps.clock.monotonicMs()
    this.#stopPolling = every(deps.clock, pollEveryMs, () => void this.#poll())
  }

  /** Whether this node exchanges state with the others. */
  get isSharing(): boolean {
    return this.#state.kind === 'connected'
  }

  /** Whether notifications must wait for the check. */
  get isHolding(): boolean {
    return this.#state.kind === 'checking' && this.#state.isHolding
  }

  /** What has become of notifications since this node was cut off; null if it is not. */
  get deliveries(): Deliveries | null {
    return this.#state.kind === 'cut-off' ? this.#state.deliveries : null
  }

  /** Sets the check. The rules start later than the exchange of state. */
  checkWith(check: AlertCheck): void {
    this.#check = check
  }

  /** Throws UNAVAILABLE unless this node exchanges state. */
  requireSharing(): void {
    if (!this.isSharing)
      throw new PromhiveError('UNAVAILABLE', 'this node was cut off, and has yet to check its alerts')
  }

  /** To be called when another node asks for an exchange of state. */
  async onExchangeRequest(node: NodeId): Promise<void> {
    const { clock, requestUptime } = this.#deps
    this.#contactMs = clock.monotonicMs()
    // In doubt, the node was working all the time
    if (this.#state.kind === 'cut-off') this.#onResponse(await requestUptime(node).catch(() => Infinity))
  }

  /** Pings the other nodes, and waits until one responds, but at most for `waitMs`. */
  async tryPeers(waitMs: number): Promise<void> {
    if (this.#state.kind !== 'cut-off' || waitMs === 0) return
    const { ended } = this.#state
    void this.#pingAll()
    await Promise.race([ended.promise, this.#deps.clock.sleep(waitMs)])
  }

  stop(): void {
    this.#stopPolling()
  }

  get #others(): NodeId[] {
    const { table, number } = this.#deps.membership
    return otherNodes(table, number).map((node) => node.number)
  }

  /** Whether heartbeats show no other node, although the hive has some. */
  get #seemsAlone(): boolean {
    const { membership } = this.#deps
    const others = this.#others
    return others.length > 0 && (membership.isPartitioned || !others.some((node) => membership.isAlive(node)))
  }

  async #poll(): Promise<void> {
    const { clock, hasLogs } = this.#deps
    if (this.#state.kind === 'cut-off' && this.#others.length === 0) this.#state = { kind: 'connected' }
    if (this.#state.kind === 'checking' || (this.isSharing && !this.#seemsAlone)) return

    if (!hasLogs()) this.#withoutLogsMs = clock.nowMs()
    await this.#pingAll()
    if (!this.isSharing || clock.monotonicMs() - this.#contactMs < cutOffAfterMs || !this.#seemsAlone) return

    this.#state = {
      kind: 'cut-off',
      sinceMs: clock.nowMs() - unnoticedMsMax,
      deliveries: new Deliveries(),
      ended: Promise.withResolvers(),
    }
  }

  #pingAll(): Promise<unknown> {
    const { clock, requestUptime } = this.#deps
    const startMs = clock.monotonicMs()
    if (this.#pinging !== null && startMs - this.#pinging.startMs < pingsSharedMs) return this.#pinging.done

    const ping = async (node: NodeId): Promise<void> => this.#onResponse(await requestUptime(node))
    this.#pinging = { startMs, done: Promise.allSettled(this.#others.map(ping)) }
    return this.#pinging.done
  }

  #onResponse(uptimeMs: number): void {
    this.#contactMs = this.#deps.clock.monotonicMs()
    if (this.#state.kind !== 'cut-off') return

    const { sinceMs, deliveries, ended } = this.#state
    // A node that starts knows less than this one, and needs its state at once
    if (uptimeMs < startingMs) this.#state = { kind: 'connected' }
    else void this.#runCheck(sinceMs, deliveries)
    ended.resolve()
  }

  /**
   * If the notifications were getting through, the receivers know the alerts already, and the rules will correct them.
   * The check then only waits until the rules of other nodes can read this node's samples.
   */
  async #runCheck(sinceMs: number, deliveries: Deliveries): Promise<void> {
    const { clock, logger } = this.#deps
    const isHolding = !deliveries.haveAllSucceeded
    this.#state = { kind: 'checking', isHolding }
    if (isHolding) {
      this.lastHold = { startMs: clock.monotonicMs() }
      logger.info({}, 'This node reaches the hive again: notifications wait until it has checked its alerts')
    }

    const timeout = new Cancel()
    const timer = clock.after(checkMsMax, () => timeout.cancel())
    // If this is the one of two machines that runs NATS, its `up` 0 came first, and has displaced the other's samples
    const hasKeptLogs = this.#withoutLogsMs < sinceMs
    if (hasKeptLogs && deliveries.hasUnreached) await clock.sleep(newScrapesMs)

    try {
      const correct = await this.#check(sinceMs, timeout)
      // The corrections must be made before any state is shared, and must not be held themselves
      this.#state = { kind: 'connected' }
      if (isHolding) correct()
    } catch (thrown) {
      this.#state = { kind: 'connected' }
      logger.error({ err: messageOf(thrown) }, 'BUG: cannot check the alerts after a partition')
    }
    timer.cancel()
  }
}
