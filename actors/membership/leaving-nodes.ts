// Delays the end of a drain until the node's Alertmanager has finished its requests. The hive ignores the notification
// log of a node that has left. It would repeat a notification whose response came later, or omit its resolution.
//
//   draining ──has no replicas or work──▶ leaving ──its heartbeats no longer have `mayNotify`──▶ left
//
// The table lists a leaving node as draining. Its Alertmanager begins no request and refuses new alerts, and the others
// do not wait for its turn (actors/alertmanager/embedded-peer.ts).
import { nodeOf, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'
import { runsNats } from '../../protocols/bus/nats-generation.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Liveness } from './liveness.ts'
import { isEstablished } from './member-machine.ts'

type LocalNode = Readonly<{ table: ClusterTable; isAlive(node: NodeId): boolean }>

/** As long as at a shutdown. A longer request may hang, and the others cannot send it while its node is a member. */
const waitMsMax = 10_000

/** Whether a node is draining, and has no replicas, no work and none of the hive's NATS servers any more. */
export function hasHandedOver(table: ClusterTable, node: NodeId): boolean {
  return nodeOf(table, node)?.state === 'draining' && !isEstablished(table, node) && !runsNats(table.nats, node)
}

export class LeavingNodes {
  readonly #localNode: LocalNode
  readonly #liveness: Pick<Liveness, 'latestOf'>
  readonly #storageHoldsDrain: (node: NodeId) => boolean
  readonly #clock: Clock
  /** Since when each leaving node is leaving, on the monotonic clock. */
  readonly #sinceMs = new Map<NodeId, number>()
  #mayNotify = (): boolean => false

  constructor(
    localNode: LocalNode,
    liveness: Pick<Liveness, 'latestOf'>,
    storageHoldsDrain: (node: NodeId) => boolean,
    clock: Clock,
  ) {
    this.#localNode = localNode
    this.#liveness = liveness
    this.#storageHoldsDrain = storageHoldsDrain
    this.#clock = clock
  }

  /** Whether only a node's running notifications can still delay the end of its drain. */
  has(node: NodeId): boolean {
    return hasHandedOver(this.#localNode.table, node) && !this.#storageHoldsDrain(node)
  }

  /** Connects the embedded Alertmanager. This node's drain waits while `mayNotify` returns true. */
  attachAlertmanager(mayNotify: () => boolean): void {
    this.#mayNotify = mayNotify
  }

  /** What this node's next heartbeat says. */
  report(): Pick<Heartbeat, 'mayNotify'> {
    return this.#mayNotify() ? { mayNotify: true } : {}
  }

  /** To be called with every heartbeat. */
  poll(): void {
    for (const { number } of this.#localNode.table.nodes) {
      if (!this.has(number)) this.#sinceMs.delete(number)
      else if (!this.#sinceMs.has(number)) this.#sinceMs.set(number, this.#clock.monotonicMs())
    }
  }

  /** Whether a draining node must stay a member although it has no replicas and no work. */
  holdsDrain(node: NodeId): boolean {
    return this.#storageHoldsDrain(node) || this.awaitsNotifications(node)
  }

  /** Whether a node's drain must not end yet, because of its notifications. */
  awaitsNotifications(node: NodeId): boolean {
    const nowMs = this.#clock.monotonicMs()
    const waitedMs = nowMs - (this.#sinceMs.get(node) ?? nowMs)
    const mayNotify = this.#liveness.latestOf(node)?.mayNotify === true
    return mayNotify && this.#localNode.isAlive(node) && waitedMs < waitMsMax
  }
}
