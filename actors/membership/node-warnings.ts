// Logs when another node becomes unresponsive, returns, has a skewed clock, or is too old. Each change is logged
// once.
import { hasLeft } from '../../protocols/http/node-states.ts'
import { nodeOf } from '../../protocols/bus/cluster-table.ts'
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'
import { isTooOld, upgradeAdvice } from '../../protocols/bus/protocol.ts'
import type { Membership } from './membership.ts'
import { unresponsiveMs } from './timers.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

/** A larger clock skew is logged, because the timestamps of different nodes would not line up. */
const skewMaxMs = 1_000

export class NodeWarnings {
  readonly #membership: Membership
  readonly #clock: Clock
  readonly #logger: Logger
  /** The nodes whose skew has been logged, and has not ended since. */
  readonly #skewed = new Set<number>()
  /** The nodes that have been logged as unresponsive. */
  readonly #unresponsive = new Set<number>()
  /** The nodes that have been logged as too old. */
  readonly #tooOld = new Set<number>()
  /** By node: since when this node has seen it in the table in a state other than `left`. */
  readonly #listedSinceMs = new Map<NodeId, number>()

  constructor(membership: Membership, clock: Clock, logger: Logger) {
    this.#membership = membership
    this.#clock = clock
    this.#logger = logger
  }

  checkRelease(heartbeat: Heartbeat): void {
    const node = nodeOf(this.#membership.table, heartbeat.number)
    if (node === undefined || hasLeft(node)) return
    if (!isTooOld(node, heartbeat)) return void this.#tooOld.delete(node.number)
    if (this.#tooOld.has(node.number)) return

    this.#tooOld.add(node.number)
    this.#logger.warn({ node: node.name }, `A node of the hive gets no work: ${upgradeAdvice([node.name])}`)
  }

  /**
   * @param skewMs how far the node's clock seems to be ahead of this one's.
   * @param roundTripMs the last round trip to that node; undefined if there is no recent one.
   */
  checkSkew(node: NodeId, skewMs: number, roundTripMs: number | undefined): void {
    // A clock also seems to be behind if its heartbeats are late, as when one of the two nodes is busy
    const isBehind = -skewMs > skewMaxMs + (roundTripMs ?? Infinity)
    const isSkewed = node !== this.#membership.number && (skewMs > skewMaxMs || isBehind)
    if (Math.abs(skewMs) <= skewMaxMs) this.#skewed.delete(node)
    if (!isSkewed || this.#skewed.has(node)) return

    this.#skewed.add(node)
    const name = nodeOf(this.#membership.table, node)?.name ?? node
    this.#logger.warn(
      { node: name, skew_ms: Math.round(skewMs) },
      'The clocks of two nodes are more than a second apart',
    )
  }

  /**
   * Logs the nodes that have stopped or resumed their heartbeats. Does nothing while this node is cut off from NATS
   * (partitioned), and so receives no heartbeats.
   */
  checkHeartbeats(): void {
    if (this.#membership.isPartitioned) return

    const nowMs = this.#clock.monotonicMs()
    for (const node of this.#membership.table.nodes) {
      const { number, name } = node
      if (hasLeft(node)) this.#listedSinceMs.delete(number)
      else if (!this.#listedSinceMs.has(number)) this.#listedSinceMs.set(number, nowMs)

      // The table lists a joining node before its first heartbeat arrives
      const listedForMs = nowMs - (this.#listedSinceMs.get(number) ?? nowMs)
      const isUnresponsive = listedForMs > unresponsiveMs && !this.#membership.isAlive(number)
      if (isUnresponsive === this.#unresponsive.has(number)) continue

      if (isUnresponsive) {
        this.#unresponsive.add(number)
        this.#logger.warn({ node: name }, 'A node of the hive is unresponsive: others do its work')
      } else if (hasLeft(node)) {
        this.#unresponsive.delete(number)
      } else if (this.#hasReceivedHeartbeat(number)) {
        this.#unresponsive.delete(number)
        this.#logger.info({ node: name }, 'A node of the hive has contact again')
      }
    }
  }

  /**
   * Whether a heartbeat of a node has really arrived. After this node has reconnected, all others count as alive for
   * some seconds, even without a heartbeat.
   */
  #hasReceivedHeartbeat(node: NodeId): boolean {
    return this.#membership.connectedForMs > unresponsiveMs && this.#membership.isAlive(node)
  }
}
