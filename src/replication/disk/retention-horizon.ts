// Aligns size-based retention (`storage.tsdb.retention.size`) across the hive. If each node deleted blocks only on
// reaching its own limit, queries over old data would see only some shards. So all nodes delete the blocks up to a
// common time, the cutoff, which the fullest node sets. Each node publishes the latest cutoff that it knows whenever it
// applies retention to its blocks.
//
// A cutoff applies only to nodes with the same size limit, so that raising the limit ends it. `limit` is that setting
// as a text: a number of bytes, or a percentage such as "80%".
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Clock } from '../../core/ports/clock.ts'

export class RetentionHorizon {
  readonly #bus: Bus
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #cutoffMsByLimit = new Map<string, number>()
  readonly #unsubscribe: () => void

  constructor(bus: Bus, clock: Pick<Clock, 'nowMs'>) {
    this.#bus = bus
    this.#clock = clock
    this.#unsubscribe = subscribe(bus, subjects.retentionCutoff, ({ limit, fromMs }) => this.#advance(limit, fromMs))
  }

  /**
   * The cutoff for this limit: some node had no room for blocks that end at or before it. -Infinity if no cutoff is
   * known.
   */
  fromMs(limit: string): number {
    return this.#cutoffMsByLimit.get(limit) ?? -Infinity
  }

  /** @param fromMs this node's own cutoff; -Infinity if it has none. */
  publish(limit: string, fromMs: number): void {
    if (fromMs === -Infinity) return
    this.#advance(limit, fromMs)
    publish(this.#bus, subjects.retentionCutoff, { limit, fromMs: this.fromMs(limit) })
  }

  #advance(limit: string, fromMs: number): void {
    // The cutoff never exceeds the present. A wrong clock may have left a block that ends in the future, and with that
    // end as the cutoff, all nodes would delete every new block until that time.
    const latestMs = Math.max(fromMs, this.fromMs(limit))
    this.#cutoffMsByLimit.set(limit, Math.min(this.#clock.nowMs(), latestMs))
  }

  stop(): void {
    this.#unsubscribe()
  }
}
