// With `storage.tsdb.retention.size`, all nodes of a hive keep samples for the same time, as long as the fullest node can, so that sums over old
// times include all series. Each node publishes the latest such time that it knows when it checks its blocks, so that all nodes learn of it.
import type { Bus } from '../../cluster/ports.ts'

const subject = 'hive.room'

/** `limit` is the configured size of the node that publishes: only nodes with the same one follow, so that a mistyped flag costs no other node's samples. */
type Room = Readonly<{ limit: string; fromMs: number }>

export class RetentionHorizon {
  readonly #bus: Bus
  readonly #heard = new Map<string, number>()
  readonly #unsubscribe: () => void

  constructor(bus: Bus) {
    this.#bus = bus
    this.#unsubscribe = bus.subscribe(subject, ({ body }) => {
      const { limit, fromMs } = body as Room
      this.#hear(limit, fromMs)
    })
  }

  /** Some node with this limit has no room for blocks that end at this time or before; -Infinity: all have room. */
  fromMs(limit: string): number {
    return this.#heard.get(limit) ?? -Infinity
  }

  publish(limit: string, fromMs: number): void {
    if (fromMs === -Infinity) return
    this.#hear(limit, fromMs)
    this.#bus.publish(subject, { body: { limit, fromMs: this.fromMs(limit) } satisfies Room })
  }

  #hear(limit: string, fromMs: number): void {
    this.#heard.set(limit, Math.max(fromMs, this.fromMs(limit)))
  }

  stop(): void {
    this.#unsubscribe()
  }
}
