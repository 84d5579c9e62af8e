// Frees the series of nodes that have left the hive. Replicas keep a writer's open series in memory until that writer restarts. Once a
// removed node has been down for six hours, the first live member appends an empty record in its name to each shard, as if it had
// restarted. Going through the log makes all replicas release the series at the same offset.
import type { Clock, Timer } from '../../src/ports/clock.ts'
import { WriteBatchBuilder } from '../../protocols/bus/write-batch.ts'
import type { Log } from '../../cluster/ports.ts'
import type { Membership } from '../membership/membership.ts'
import { publisherEpochs } from '../storage-shard/shared/publishers.ts'
import type { NodeId } from '../../src/model/ids.ts'

export type DepartedWritersDependencies = Readonly<{ membership: Membership; send: Log['append']; clock: Clock }>

const pollEveryMs = 60_000
const unresponsiveMsMin = 6 * 3_600_000

export class DepartedWriters {
  readonly #deps: DepartedWritersDependencies
  /** By removed node: the wall time at which it was first seen to be down. */
  readonly #unresponsive = new Map<number, number>()
  readonly #done = new Set<number>()
  #timer: Timer

  constructor(deps: DepartedWritersDependencies) {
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

  /** A publisher's epoch is its start time in seconds, so `sinceMs` gives an epoch after the node's last start and before its next one. */
  async #end(node: NodeId, sinceMs: number): Promise<boolean> {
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
