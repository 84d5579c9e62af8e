// Detects dead nodes during a NATS outage, when there are no heartbeats and their targets and rule groups would be left to nobody.
// Partitioned nodes poll each other by HTTP. They take over the work of a node that does not respond, provided that the responding nodes
// are at least half of the hive, and that none is connected to NATS. The unresponsive node may be alive behind a network partition and do
// the work too, which does less harm than alerting rules that nobody evaluates.
import { currentNodes } from '../../protocols/http/node-states.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { FindOthers } from './lost-table.ts'
import type { Membership } from './membership.ts'
import { unresponsiveMs } from './timers.ts'
import type { NodeId } from '../../src/model/ids.ts'

export class UnreachedNodes {
  /** Null until this node can send requests to the others. */
  others: FindOthers | null = null
  /** Whether the last poll reached less than half of the hive, and none of the reached nodes was connected to NATS. */
  isMinority = false
  readonly #clock: Clock
  readonly #logger: Logger
  /** For each node, when the first of its consecutive failed requests was sent. */
  readonly #failingSinceMs = new Map<number, number>()
  readonly #down = new Set<number>()
  #isPolling = false

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Whether a node was found dead, so that others do its work. After the outage, this holds until its next heartbeat arrives. */
  has(node: NodeId): boolean {
    return this.#down.has(node)
  }

  hear(node: NodeId): void {
    this.#failingSinceMs.delete(node)
    this.#down.delete(node)
  }

  /** To be called with every heartbeat. */
  async poll(membership: Pick<Membership, 'isPartitioned' | 'table'>): Promise<void> {
    this.isMinority &&= membership.isPartitioned
    if (this.#isPolling || this.others === null || !membership.isPartitioned) return
    this.#isPolling = true
    const startMs = this.#clock.monotonicMs()
    const { hearing, unresponsive } = await this.others().finally(() => (this.#isPolling = false))
    // heartbeats may have come meanwhile
    if (!membership.isPartitioned) return
    const nodes = currentNodes(membership.table)
    const mayTakeOver = hearing === 0 && 2 * unresponsive.length <= nodes.length
    this.isMinority = hearing === 0 && !mayTakeOver
    for (const { number, name } of nodes) {
      if (hearing > 0 || !unresponsive.includes(number)) this.hear(number)
      else if (!this.#failingSinceMs.has(number)) this.#failingSinceMs.set(number, startMs)
      else if (mayTakeOver && !this.has(number) && this.#clock.monotonicMs() - this.#failingSinceMs.get(number)! > unresponsiveMs) {
        this.#down.add(number)
        this.#logger.warn({ node: name }, 'NATS is down, and a node does not respond: others do its work')
      }
    }
  }
}
