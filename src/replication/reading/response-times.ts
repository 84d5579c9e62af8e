// Notices nodes that respond to queries much later than the others, so that later queries prefer other replicas.
import type { NodeId } from '../../core/model/ids.ts'
import type { Clock } from '../../core/ports/clock.ts'

/**
 * A node is slow if it takes `slowFactor` times as long as the quickest node would for as many shards, and `slowMs`
 * more.
 */
const slowFactor = 4
const slowMs = 150
/** After this time, a slow node is tried again. */
const avoidedMs = 30_000

export class ResponseTimes {
  readonly #clock: Clock
  readonly #slowUntilMs = new Map<NodeId, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Records how long each node took for its part of one read. `shards` is the number of shards in that part. */
  note(parts: readonly Readonly<{ node: NodeId; shards: number; ms: number }>[]): void {
    const quickestMsPerShard = parts.reduce((least, { shards, ms }) => Math.min(least, ms / shards), Infinity)
    for (const { node, shards, ms } of parts) {
      const limitMs = slowFactor * quickestMsPerShard * shards + slowMs
      if (ms > limitMs) this.#slowUntilMs.set(node, this.#clock.monotonicMs() + avoidedMs)
    }
  }

  isSlow(node: NodeId): boolean {
    return this.#clock.monotonicMs() < (this.#slowUntilMs.get(node) ?? -Infinity)
  }
}
