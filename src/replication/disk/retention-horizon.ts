// Aligns size-based retention (`storage.tsdb.retention.size`) across the hive. If each node deleted blocks only on
// reaching its own limit, queries over old data would see only some shards. So all nodes delete the blocks up to a
// common time, the cutoff, which the fullest node sets. Each node publishes the latest cutoff that it knows whenever it
// applies retention to its blocks.
import type { Bus } from '../../../cluster/ports.ts'
import { subjects } from '../../../protocols/bus/subjects.ts'
import { publish, subscribe } from '../../../cluster/messaging.ts'
import type { Clock } from '../../ports/clock.ts'

export class RetentionHorizon {
  readonly #bus: Bus
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #heard = new Map<string, number>()
  readonly #unsubscribe: () => void

  constructor(bus: Bus, clock: Pick<Clock, 'nowMs'>) {
    this.#bus = bus
    this.#clock = clock
    this.#unsubscribe = subscribe(bus, subjects.retentionCutoff, ({ limit, fromMs }) => this.#hear(limit, fromMs))
  }

  /**
   * Some node with this limit had no room for blocks that end at or before the returned time; -Infinity if no cutoff is
   * known.
   */
  fromMs(limit: string): number {
    return this.#heard.get(limit) ?? -Infinity
  }

  publish(limit: string, fromMs: number): void {
    if (fromMs === -Infinity) return
    this.#hear(limit, fromMs)
    publish(this.#bus, subjects.retentionCutoff, { limit, fromMs: this.fromMs(limit) })
  }

  #hear(limit: string, fromMs: number): void {
    // The cutoff never exceeds the present. A wrong clock may have left a block that ends in the future, and with that
    // end as the cutoff, all nodes would delete every new block until that time.
    this.#heard.set(limit, Math.min(this.#clock.nowMs(), Math.max(fromMs, this.fromMs(limit))))
  }

  stop(): void {
    this.#unsubscribe()
  }
}
