// Keeps a node from copying a replica for which it has no memory. When a node is lost, the others are to replace its replicas. If their
// heads are full, they would all be killed, so the shards rather stay with fewer replicas until there is room or the node returns.
import { nodeOf, type TableRow } from '../../protocols/bus/cluster-table.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { ShardId } from '../../src/model/ids.ts'
import type { Clock } from '../../src/ports/clock.ts'
import type { Membership } from '../membership/membership.ts'
import { slowRetryMs } from '../membership/timers.ts'
import type { StorageWorkers } from '../storage-shard/main/workers.ts'

export type ReplicaRoomDependencies = Readonly<{ workers: StorageWorkers; membership: Membership; clock: Clock; logger: Logger }>

/** Beyond the head's share, replicas may take this part of the memory that is measured to be free. */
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

  /** Whether this node may begin to copy a shard. @param copying the number of replicas that it is copying already. */
  admits(shard: ShardId, copying: number): boolean {
    if (this.#waiting.has(shard)) return false
    const { workers, membership, clock, logger } = this.#deps
    const { table, number } = membership
    const bytesMax = nodeOf(table, number)?.headBytes || Infinity
    const held = table.rows.filter((_, its) => workers.holds(its)).length
    // All shards are about equally large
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
    // Learners count for the series limit, and no replicas are balanced while there is one. After a failure, the next wait tries again.
    if (this.#withdrawn(membership.table.rows[shard]!) !== null)
      await membership.changeLogs?.(shard, (row) => this.#withdrawn(row)).catch(() => {})
    await clock.sleep(slowRetryMs)
    this.#waiting.delete(shard)
    this.#retry()
  }

  /** The row without this node as a learner; null unless the shard has all its replicas anyway. */
  #withdrawn(row: TableRow): TableRow | null {
    const { membership } = this.#deps
    const { table, number } = membership
    const inSync = row.ready.filter((node) => membership.isAlive(node) && nodeOf(table, node)?.state === 'member')
    if (inSync.length < table.copies || !row.learning.includes(number)) return null
    return { ...row, learning: row.learning.filter((node) => node !== number) }
  }
}
