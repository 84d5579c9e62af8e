// Keeps a node from copying a replica for which it has no memory. When a node is lost, the remaining nodes take over its replicas. If their
// heads already fill their memory, they would run out of it and fail too. So the shards stay at fewer replicas until memory is free or the
// lost node returns.
import { nodeOf, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { ShardId } from '../../src/model/ids.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Membership } from '../membership/membership.ts'
import { slowRetryMs } from '../membership/timers.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'

export type ReplicaRoomDependencies = Readonly<{ workers: StorageWorkers; membership: Membership; clock: Clock; logger: Logger }>

/** New replicas that exceed the head's memory budget are still admitted if they fit in this fraction of the measured free memory. */
const freeShare = 1 / 4
const warnEveryMs = 60_000

export class ReplicaRoom {
  readonly #deps: ReplicaRoomDependencies
  readonly #retry: () => void
  readonly #waiting = new Set<ShardId>()
  #warnedMs = -Infinity

  /** @param retry called some time after a replica was not admitted. */
  constructor(deps: ReplicaRoomDependencies, retry: () => void) {
    this.#deps = deps
    this.#retry = retry
  }

  /**
   * Whether this node has the memory to begin copying a shard. After a refusal, the shard is refused until `retry` is called.
   * @param copying the number of this node's replicas that are being built or dropped. Each counts as one more replica to fit in.
   */
  admits(shard: ShardId, copying: number): boolean {
    if (this.#waiting.has(shard)) return false
    const { workers, membership, clock, logger } = this.#deps
    const { table, number } = membership
    const bytesMax = nodeOf(table, number)?.headBytes || Infinity
    const held = table.rows.filter((_, its) => workers.holds(its)).length
    // All shards are about equally large, so each new replica is estimated at the average size of those that this node has.
    const addedBytes = (workers.headBytes / Math.max(1, held)) * (copying + 1)
    if (workers.headBytes + addedBytes <= bytesMax || addedBytes <= workers.freeBytes() * freeShare) return true
    if (clock.monotonicMs() - this.#warnedMs >= warnEveryMs) {
      this.#warnedMs = clock.monotonicMs()
      logger.warn({ shard, head_bytes: workers.headBytes }, 'The memory limit leaves no room for another replica: add a node, or memory')
    }
    void this.#wait(shard)
    return false
  }

  async #wait(shard: ShardId): Promise<void> {
    const { membership, clock } = this.#deps
    this.#waiting.add(shard)
    // If the shard has enough in-sync replicas, this node withdraws as its learner. A waiting learner would keep the planner from balancing
    // replicas, and lower the series limits, because `shardHeadBytes` divides a node's memory among all replicas that it has or learns. If
    // the table cannot be changed now, the next refusal tries again.
    if (this.#withdrawn(membership.table.rows[shard]!) !== null)
      await membership.changeLogs?.(shard, (row) => this.#withdrawn(row)).catch(() => {})
    await clock.sleep(slowRetryMs)
    this.#waiting.delete(shard)
    this.#retry()
  }

  /** Returns the row without this node as a learner; null if it is not one, or if the shard has too few live in-sync replicas. */
  #withdrawn(row: TableRow): TableRow | null {
    const { membership } = this.#deps
    const { table, number } = membership
    const inSync = row.ready.filter((node) => membership.isAlive(node) && nodeOf(table, node)?.state === 'member')
    if (inSync.length < table.copies || !row.learning.includes(number)) return null
    return { ...row, learning: row.learning.filter((node) => node !== number) }
  }
}
