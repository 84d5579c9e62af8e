// Whether the hive knows of this node. Nodes without NATS answer without a warning if they reach all members in their tables. So a node that has joined takes
// no writes and plans nothing until one of the earlier members has a table that names it: they may all be alive behind a split.
import { nodeOf, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { lostMs, type Heartbeat } from './liveness.ts'

export class Admission {
  readonly #own: number
  /** Revision of the first table that this node has seen since it started, or was restored. */
  #joinedRevision: number
  #hasLeft = false
  #isAdmitted = false

  constructor(own: number, table: ClusterTable) {
    this.#own = own
    this.#joinedRevision = table.revision
  }

  get isAdmitted(): boolean {
    return this.#isAdmitted
  }

  /** To be called with every new table, and every second. */
  poll(table: ClusterTable, sinceHeartbeatMs: (node: number) => number): void {
    const hasLeft = nodeOf(table, this.#own)?.state === 'left'
    if (this.#hasLeft && !hasLeft) {
      this.#isAdmitted = false
      this.#joinedRevision = table.revision
    }
    this.#hasLeft = hasLeft
    // by draining an unresponsive node, an operator says that it will not come back
    this.#isAdmitted ||=
      isPlaced(table, this.#own) ||
      table.nodes.every(({ number, state }) => !isPlaced(table, number) || (state !== 'member' && sinceHeartbeatMs(number) > lostMs))
  }

  hear({ number, revision = Infinity }: Heartbeat, table: ClusterTable): void {
    this.#isAdmitted ||= revision >= this.#joinedRevision && isPlaced(table, number)
  }
}

/** Whether a node has a replica or work. Only admitted nodes plan, so such a node is known. */
function isPlaced({ rows, work }: ClusterTable, node: number): boolean {
  return work.includes(node) || rows.some(({ ready, learning, partial = [] }) => [...ready, ...learning, ...partial].includes(node))
}
