// Trims the shard logs in NATS. Every node periodically publishes the first offset that it still needs of each shard. The first in-sync
// node in the shard's table row trims up to the lowest offset of all in-sync and learning replicas, once each of them has published one.
// No other node needs to take over while that one is down: its own replica holds the log back until the planner has replaced it.
import { smallest } from '../../src/base/extremes.ts'
import type { Clock, Timer } from '../../src/ports/clock.ts'
import type { Bus, Log } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import { housekeepingEveryMs } from '../membership/timers.ts'
import type { NodeId, Offset, ShardId } from '../../src/model/ids.ts'

const subject = 'hive.needs'

/** First offsets needed, by shard. */
type Needs = Readonly<{ node: NodeId; needs: readonly (readonly [shard: ShardId, offset: Offset])[] }>

export type TrimmingDependencies = Readonly<{
  bus: Bus
  clock: Clock
  membership: Membership
  log: Pick<Log, 'trim' | 'first'>
  /** What this node needs. */
  needs: () => readonly (readonly [shard: ShardId, offset: Offset])[]
}>

export class Trimming {
  readonly #deps: TrimmingDependencies
  readonly #needs = new Map<number, ReadonlyMap<number, number>>()
  readonly #unsubscribe: () => void
  #timer: Timer | null = null
  #stopped = false

  constructor(deps: TrimmingDependencies) {
    this.#deps = deps
    this.#unsubscribe = deps.bus.subscribe(subject, ({ body }) => {
      const { node, needs } = body as Needs
      this.#needs.set(node, new Map(needs))
    })
    this.#later()
  }

  #later(): void {
    if (this.#stopped) return
    this.#timer = this.#deps.clock.after(housekeepingEveryMs, () => {
      this.#poll()
      this.#later()
    })
  }

  #poll(): void {
    const { bus, membership, log, needs } = this.#deps
    // A superseded process does not know what its node needs now.
    if (membership.fence !== null) return
    const own = { node: membership.number, needs: needs() } satisfies Needs
    this.#needs.set(own.node, new Map(own.needs))
    bus.publish(subject, { body: own })
    membership.table.rows.forEach(({ ready, learning }, shard) => {
      if (ready[0] !== membership.number) return
      const offsets = [...ready, ...learning].map((node) => this.#needs.get(node)?.get(shard) ?? 0)
      const before = smallest(offsets)
      if (before > log.first(shard)) void log.trim(shard, before)
    })
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#unsubscribe()
  }
}
