// Tracks the nodes whose new samples no rule can read yet, because they queue behind a spool that no current replica
// has (src/replication/spooling/backlog-check.ts). This happens after a long partition. An outage of such a node's
// targets would page nobody, so it leaves its work to the others (work-assigner.ts).
import type { Heartbeat } from '../../protocols/bus/heartbeat.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { NodeId } from '../../src/model/ids.ts'
import type { Clock } from '../../src/ports/clock.ts'

type LocalNode = Readonly<{ number: NodeId; isPartitioned: boolean }>

/**
 * The state ends unless a check confirms it within this time. That outlasts a slow check, and keeps work from moving
 * back and forth while a replica is almost current.
 */
const confirmedForMs = 15_000

export class BackloggedNodes {
  readonly #node: LocalNode
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #nodes = new Set<NodeId>()
  #confirmedMs = -Infinity

  constructor(node: LocalNode, clock: Clock, logger: Logger) {
    this.#node = node
    this.#clock = clock
    this.#logger = logger
  }

  /** False while this node is partitioned, because it cannot know who does the work then. */
  has(node: NodeId): boolean {
    return this.#nodes.has(node) && !this.#node.isPartitioned
  }

  hear({ number, isBacklogged }: Pick<Heartbeat, 'number' | 'isBacklogged'>): void {
    if (number === this.#node.number) return
    if (isBacklogged === true) this.#nodes.add(number)
    else this.#nodes.delete(number)
  }

  /** Begins or extends the state of this node. */
  confirmOwn(): void {
    this.#confirmedMs = this.#clock.monotonicMs()
  }

  /** To be called before each heartbeat, so that all nodes learn of a change together. */
  poll(): void {
    const { number } = this.#node
    const isBacklogged = this.#clock.monotonicMs() - this.#confirmedMs < confirmedForMs
    if (isBacklogged === this.#nodes.has(number)) return

    if (isBacklogged) {
      this.#nodes.add(number)
      this.#logger.warn({}, 'No current replica has the spooled samples of this node: it offers its work to others')
    } else {
      this.#nodes.delete(number)
      this.#logger.info({}, 'This node no longer waits for its spool, and takes work again')
    }
  }
}
