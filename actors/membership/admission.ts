// Decides when a node that has just joined is admitted, which allows it to accept writes and to plan. During a NATS outage, nodes answer
// queries without a warning if they reach every member in their own table, so they would silently miss the samples of a node unknown to
// them. A new node therefore waits for a heartbeat which shows that an established member has a table that includes it.
import { nodeOf, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { lostMs, type Heartbeat } from './liveness.ts'

export class Admission {
  readonly #own: number
  /** Revision of the first table that this node saw after it started, or after it was taken back into the hive. */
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

  /** Admits this node if it has a replica or work, or if no established member is left. Call it on every new table and every second. */
  poll(table: ClusterTable, sinceHeartbeatMs: (node: number) => number): void {
    const hasLeft = nodeOf(table, this.#own)?.state === 'left'
    if (this.#hasLeft && !hasLeft) {
      this.#isAdmitted = false
      this.#joinedRevision = table.revision
    }
    this.#hasLeft = hasLeft
    // By draining an unresponsive node, an operator declares that it will not come back.
    this.#isAdmitted ||=
      isPlaced(table, this.#own) ||
      table.nodes.every(({ number, state }) => !isPlaced(table, number) || (state !== 'member' && sinceHeartbeatMs(number) > lostMs))
  }

  hear({ number, revision = Infinity }: Heartbeat, table: ClusterTable): void {
    this.#isAdmitted ||= revision >= this.#joinedRevision && isPlaced(table, number)
  }
}

/** Whether a node has a replica or work. Only admitted nodes assign these, so such a node is an established member. */
function isPlaced({ rows, work }: ClusterTable, node: number): boolean {
  return work.includes(node) || rows.some(({ ready, learning, partial = [] }) => [...ready, ...learning, ...partial].includes(node))
}
