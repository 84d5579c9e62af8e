// Tracks the backlogged nodes of a hive: those whose new samples wait behind many older ones. A node spools its records
// on its own disk while it cannot reach NATS. After a long partition, its new samples queue behind a spool that no
// current replica has, so no rule can read them yet (src/replication/spooling/backlog-check.ts detects this). An outage
// of that node's targets would page nobody, so it leaves its work to the others (offered-jobs.ts).
import type { Logger } from '../../src/core/base/logger.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Liveness } from './liveness.ts'

type LocalNode = Readonly<{ number: NodeId; isPartitioned: boolean }>

/**
 * This node is backlogged for this long after `confirmOwn`. That outlasts a slow check, and keeps work from moving
 * back and forth while a replica is almost current.
 */
const confirmedForMs = 15_000

export class BackloggedNodes {
  readonly #localNode: LocalNode
  readonly #liveness: Pick<Liveness, 'latestOf'>
  readonly #clock: Clock
  readonly #logger: Logger
  #isSelfBacklogged = false
  /** When `confirmOwn` was last called, on the monotonic clock. */
  #confirmedMs = -Infinity

  constructor(node: LocalNode, liveness: Pick<Liveness, 'latestOf'>, clock: Clock, logger: Logger) {
    this.#localNode = node
    this.#liveness = liveness
    this.#clock = clock
    this.#logger = logger
  }

  /**
   * Whether a node is backlogged. Always false while this node is cut off from NATS (partitioned), because it cannot
   * know who does the work then.
   */
  has(node: NodeId): boolean {
    const isSelf = node === this.#localNode.number
    const isBacklogged = isSelf ? this.#isSelfBacklogged : this.#liveness.latestOf(node)?.isBacklogged === true
    return isBacklogged && !this.#localNode.isPartitioned
  }

  /** Marks this node as backlogged for the next `confirmedForMs`. */
  confirmOwn(): void {
    this.#confirmedMs = this.#clock.monotonicMs()
  }

  /** To be called before each heartbeat, so that all nodes learn of a change together. */
  poll(): void {
    const isBacklogged = this.#clock.monotonicMs() - this.#confirmedMs < confirmedForMs
    if (isBacklogged === this.#isSelfBacklogged) return
    this.#isSelfBacklogged = isBacklogged

    if (isBacklogged) {
      this.#logger.warn(
        {},
        'This node has a large backlog of spooled samples: other nodes scrape and evaluate rules in its place until a replica has them',
      )
    } else {
      this.#logger.info(
        {},
        'The backlog of spooled samples no longer delays this node: it scrapes and evaluates rules again',
      )
    }
  }
}
