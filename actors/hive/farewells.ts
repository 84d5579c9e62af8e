// Replicas keep the series that a node has announced in memory, because it may write to them again. When a node has left the hive and been unresponsive for hours,
// another one appends an empty record to each shard in its name, as if it had restarted: this ends its old series, at the same offset in all replicas.
import type { Clock, Timer } from '../../src/ports/clock.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import type { Log } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import { publisherEpochs } from '../storage-shard/shared/publishers.ts'

export type FarewellsDependencies = Readonly<{ membership: Membership; send: Log['append']; clock: Clock }>

const pollEveryMs = 60_000
const unresponsiveMsMin = 6 * 3_600_000

export class Farewells {
  readonly #deps: FarewellsDependencies
  /** By node that has left the hive: wall time since when it is unresponsive. */
  readonly #unresponsive = new Map<number, number>()
  readonly #done = new Set<number>()
  #timer: Timer

  constructor(deps: FarewellsDependencies) {
    this.#deps = deps
    this.#timer = this.#later()
  }

  #later(): Timer {
    return this.#deps.clock.after(pollEveryMs, () => {
      this.#timer = this.#later()
      void this.#poll()
    })
  }

  async #poll(): Promise<void> {
    const { membership, clock } = this.#deps
    const { nodes } = membership.table
    const isFirst = nodes.find(({ number, state }) => state === 'member' && membership.isAlive(number))?.number === membership.number
    for (const { number, state } of nodes) {
      if (state !== 'left' || membership.isAlive(number)) {
        this.#unresponsive.delete(number)
        this.#done.delete(number)
        continue
      }
      const sinceMs = this.#unresponsive.get(number) ?? clock.nowMs()
      this.#unresponsive.set(number, sinceMs)
      if (!isFirst || this.#done.has(number) || clock.nowMs() - sinceMs < unresponsiveMsMin) continue
      if (await this.#end(number, sinceMs)) this.#done.add(number)
    }
  }

  /** Starts of a node are numbered by their second: its last start was before it became unresponsive, and its next one will be later. */
  async #end(node: number, sinceMs: number): Promise<boolean> {
    const { membership, send, clock } = this.#deps
    const publisher = node * publisherEpochs + Math.ceil(sinceMs / 1000)
    for (const shard of membership.table.rows.keys()) {
      const { kind } = await send(shard, new WriteBatchBuilder().encode(clock.nowMs()), { publisher, sequence: 1 })
      if (kind !== 'ok') return false
    }
    return true
  }

  stop(): void {
    this.#timer.cancel()
  }
}
