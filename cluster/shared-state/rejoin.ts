// Notices that this node was cut off from all others and is back, so that its Alertmanager fetches their silences and
// notification log before it notifies (actors/alertmanager/embedded-peer.ts).
//
//   connected ── no node responds ──▶ cut-off ── a node responds ──▶ connected; notifications are held
//
// A failure of this node's own network makes all targets look down, and so raises false alerts. The node still pages
// for them, like a server of an HA pair, and does not check them against the hive's samples. Those cannot tell a false
// alert from a real one that only this node has seen: recorded sums lack this node's samples, and the first scrapes of
// a partition have only this node's `up` 0.
import { otherNodes } from '../../protocols/http/node-states.ts'
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import { every, within, type Clock } from '../../src/core/ports/clock.ts'
import { Deliveries } from './deliveries.ts'

export type RejoinDependencies = Readonly<{
  membership: Readonly<{ number: NodeId; table: ClusterTable; isPartitioned: boolean; isAlive(node: NodeId): boolean }>
  /** Pings a node over HTTP, and resolves to its uptime. Rejects if it does not respond. */
  requestUptime: (node: NodeId) => Promise<number>
  clock: Clock
  logger: Logger
}>

/** A time in which notifications wait for the state of the other nodes. */
export type NotificationHold = Readonly<{ startMs: number }>

type Partition = Readonly<{
  /** Which receivers this node has reached during the partition. */
  deliveries: Deliveries
  /** Resolves when a node responds. */
  ended: PromiseWithResolvers<void>
}>

const pollEveryMs = 1_000
/** Callers within this time share one round of pings, because a thousand notifications may be due together. */
const pingsSharedMs = 50
/** A node is cut off if it gets no heartbeats, and has had no contact by HTTP for this long. */
const cutOffAfterMs = 2_000
/** A node with less uptime was down, and not on the other side of a partition. */
const justStartedMs = 15_000
/**
 * The longest hold. With the wait of deliveries.ts before a hold, and a poll after it, a notification is delayed by at
 * most 15 s.
 */
export const holdMsMax = 12_000

export class Rejoin {
  /** The latest hold, on the monotonic clock; null if there has been none. */
  lastHold: NotificationHold | null = null
  readonly #deps: RejoinDependencies
  /** Null while this node is connected. */
  #partition: Partition | null = null
  /** When another node was last heard of, on the monotonic clock. */
  #lastContactMs: number
  #lastPingRound: Readonly<{ startMs: number; done: Promise<unknown> }> | null = null
  readonly #stopPolling: () => void

  constructor(deps: RejoinDependencies) {
    this.#deps = deps
    this.#lastContactMs = deps.clock.monotonicMs()
    this.#stopPolling = every(deps.clock, pollEveryMs, () => void this.#poll())
  }

  get isCutOff(): boolean {
    return this.#partition !== null
  }

  /** The results of the notifications since this node was cut off; null while it is connected. */
  get deliveries(): Deliveries | null {
    return this.#partition?.deliveries ?? null
  }

  /** To be called when another node asks for an exchange of state. */
  async onExchangeRequest(node: NodeId): Promise<void> {
    const { clock, requestUptime } = this.#deps
    this.#lastContactMs = clock.monotonicMs()
    if (!this.isCutOff) return

    // If the node's uptime is unknown, assume that it was running during the whole partition
    const uptimeMs = await requestUptime(node).catch(() => Infinity)
    this.#onResponse(uptimeMs)
  }

  /** Pings the other nodes, and waits until one responds, but at most for `waitMs`. */
  async tryPeers(waitMs: number): Promise<void> {
    if (this.#partition === null || waitMs === 0) return
    const { ended } = this.#partition
    void this.#pingAll()
    await within(this.#deps.clock, waitMs, ended.promise)
  }

  stop(): void {
    this.#stopPolling()
  }

  get #otherNodes(): NodeId[] {
    const { table, number } = this.#deps.membership
    return otherNodes(table, number).map((node) => node.number)
  }

  /** Whether heartbeats show no other node, although the hive has some. */
  get #seemsAlone(): boolean {
    const { membership } = this.#deps
    const otherNumbers = this.#otherNodes
    if (otherNumbers.length === 0) return false
    return membership.isPartitioned || !otherNumbers.some((node) => membership.isAlive(node))
  }

  async #poll(): Promise<void> {
    if (this.#otherNodes.length === 0) this.#partition = null
    if (!this.isCutOff && !this.#seemsAlone) return

    await this.#pingAll()
    const hasContact = this.#deps.clock.monotonicMs() - this.#lastContactMs < cutOffAfterMs
    if (hasContact || !this.#seemsAlone) return
    this.#partition ??= { deliveries: new Deliveries(), ended: Promise.withResolvers() }
  }

  #pingAll(): Promise<unknown> {
    const { clock, requestUptime } = this.#deps
    const startMs = clock.monotonicMs()
    const lastRound = this.#lastPingRound
    if (lastRound !== null && startMs - lastRound.startMs < pingsSharedMs) return lastRound.done

    const ping = async (node: NodeId): Promise<void> => this.#onResponse(await requestUptime(node))
    this.#lastPingRound = { startMs, done: Promise.allSettled(this.#otherNodes.map(ping)) }
    return this.#lastPingRound.done
  }

  /** Ends a partition because another node has responded, and begins a hold if one is needed. */
  #onResponse(uptimeMs: number): void {
    const { clock, logger } = this.#deps
    this.#lastContactMs = clock.monotonicMs()
    if (this.#partition === null) return

    const { deliveries, ended } = this.#partition
    this.#partition = null
    // A node that has just started has no new silences. If notifications were getting through, none are waiting.
    const needsHold = uptimeMs >= justStartedMs && !deliveries.haveAllSucceeded
    if (needsHold) {
      this.lastHold = { startMs: clock.monotonicMs() }
      logger.info({}, 'This node reaches the hive again: notifications wait until it has fetched the silences')
    }
    ended.resolve()
  }
}
