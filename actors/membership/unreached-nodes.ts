// Detects dead nodes during a NATS outage, when there are no heartbeats and their targets and rule groups would be left
// to nobody. Nodes that are cut off from NATS (partitioned) poll each other by HTTP. If none is connected to NATS, they
// take over the work of the nodes that do not respond, provided that they have some replica of every shard, or are at
// least half of the hive. An unresponsive node may be alive behind a network partition and do the work too, which does
// less harm than alerting rules that nobody evaluates.
import { isMinority } from '../../cluster/placement/quorum.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { FindOthers } from './lost-table.ts'
import { nodesWithFiles, type Membership } from './membership.ts'
import { heartbeatEveryMs, partitionedMs, unresponsiveMs } from './timers.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

export class UnreachedNodes {
  /** Whether the last poll reached too few nodes for a takeover, and none of them was connected to NATS. */
  isIsolated = false
  readonly #clock: Clock
  readonly #logger: Logger
  /** For each node, when the first of its consecutive failed requests was sent. */
  readonly #failingSinceMs = new Map<number, number>()
  /** The nodes that were found dead. */
  readonly #deadNodes = new Set<number>()
  #isPolling = false

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Whether a node was found dead, so that others do its work. After the outage, this holds until its next heartbeat
   * arrives.
   */
  has(node: NodeId): boolean {
    return this.#deadNodes.has(node)
  }

  /** For how long a node that was found dead may not have been working; 0 for other nodes. */
  idleMs(node: NodeId): number {
    if (!this.has(node)) return 0
    // Polls begin only when this node has noticed that it is partitioned
    const unnoticedMs = partitionedMs + heartbeatEveryMs
    const failingForMs = this.#clock.monotonicMs() - this.#failingSinceMs.get(node)!
    return failingForMs + unnoticedMs
  }

  /** Forgets a node's failures, for example because its heartbeat has arrived. */
  forgetFailures(node: NodeId): void {
    this.#failingSinceMs.delete(node)
    this.#deadNodes.delete(node)
  }

  /**
   * To be called with every heartbeat. `findOthers` queries the other members by HTTP; null until this node can do so.
   */
  async poll(
    membership: Pick<Membership, 'isPartitioned' | 'table' | 'diskOf' | 'minority'>,
    findOthers: FindOthers | null,
  ): Promise<void> {
    if (this.isIsolated && !membership.isPartitioned) this.isIsolated = false
    if (this.#isPolling || findOthers === null || !membership.isPartitioned) return

    this.#isPolling = true
    const startMs = this.#clock.monotonicMs()
    const { connectedToNats, unresponsive } = await findOthers().finally(() => {
      this.#isPolling = false
    })
    // The partition may have ended during the requests
    if (!membership.isPartitioned) return

    const nodes = currentNodes(membership.table)
    // Each shard needs a responding node with an in-sync replica (`ready`), or with any files of the shard
    const hasAllShards = membership.table.rows.every(({ ready }, shard) =>
      [...ready, ...nodesWithFiles(membership, shard)].some((node) => !unresponsive.includes(node)),
    )
    // Draining nodes count here, because they keep their work until NATS is back
    const reachesHalfOfHive = !isMinority({ reached: nodes.length - unresponsive.length, total: nodes.length })
    const isAnyConnectedToNats = connectedToNats > 0
    const mayTakeOver = !isAnyConnectedToNats && !membership.minority.isWaiting && (hasAllShards || reachesHalfOfHive)
    this.isIsolated = !isAnyConnectedToNats && !mayTakeOver

    for (const { number, name } of nodes) {
      const failingSinceMs = this.#failingSinceMs.get(number)
      // Members that are connected to NATS take over the work of dead nodes, so no failure counts here then
      if (isAnyConnectedToNats || !unresponsive.includes(number)) this.forgetFailures(number)
      else if (failingSinceMs === undefined) this.#failingSinceMs.set(number, startMs)
      else if (mayTakeOver && this.#clock.monotonicMs() - failingSinceMs > unresponsiveMs) this.#markDead(number, name)
    }
  }

  #markDead(node: NodeId, name: string): void {
    if (this.has(node)) return
    this.#deadNodes.add(node)
    this.#logger.warn({ node: name }, 'NATS is down, and a node does not respond: others do its work')
  }
}
