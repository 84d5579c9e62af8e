// Gives this node's remote-write senders the progress of the other shards' senders, so that all keep pace
// (src/storage/remote-write/pace.ts). The marks are read from the progress in NATS. Unlike a message, the stored
// progress outlasts its sender, so the other shards also wait while a shard changes its leader.
//
// A shard's `unsent` mark has the time of the oldest samples that it has yet to send to an endpoint.
import type { Clock } from '../../core/ports/clock.ts'
import type { HiveProgress } from '../../storage/remote-write/pace.ts'
import type { Mark } from '../../storage/remote-write/positions.ts'
import type { Section } from '../../storage/remote-write/sections.ts'
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ShardId } from '../../core/model/ids.ts'
import type { VersionedValue } from '../../../cluster/ports.ts'
import { sharedRequest } from '../reading/shared-request.ts'
import { progressTo, readSent, type Sent } from './sent-positions.ts'

/** The least time between two reads of all shards, and the extra time for each shard. */
const readIntervalMs = 100
const readIntervalPerShardMs = 5

export class UnsentMarks {
  readonly #readAll: () => Promise<unknown>
  /** The progress that was read last. It stays in use while a shard's value cannot be read. */
  readonly #progressByShard = new Map<ShardId, Sent | null>()

  /** @param sent the value in NATS that has a shard's progress. */
  constructor(clock: Clock, membership: Pick<Membership, 'table'>, sent: (shard: ShardId) => VersionedValue) {
    const read = async (shard: ShardId): Promise<void> => {
      this.#progressByShard.set(shard, await readSent(sent(shard)))
    }
    const intervalMs = readIntervalMs + readIntervalPerShardMs * membership.table.rows.length
    this.#readAll = sharedRequest(clock, intervalMs, () =>
      Promise.allSettled(Array.from(membership.table.rows.keys(), read)),
    )
  }

  /**
   * For the endpoint that `key` and `section` identify: the marks of all shards besides `excludedShard`, and in
   * `sentMs` the time of the newest samples that any shard has sent. Never rejects.
   */
  async besides(excludedShard: ShardId, key: string, section: Section): Promise<HiveProgress> {
    await this.#readAll()
    const marks = new Map<ShardId, Mark>()
    let sentMs = 0

    for (const [shard, sent] of this.#progressByShard) {
      if (sent === null) continue
      // Usually one endpoint matches. While an endpoint is being renamed, all with its URL do.
      for (const progress of progressTo(sent, key, section)) {
        sentMs = Math.max(sentMs, progress.sentMs ?? 0)
        const { unsent } = progress
        if (shard === excludedShard || unsent === undefined) continue

        // If several endpoints of a shard match, the slowest counts.
        const slowestMs = marks.get(shard)?.sampleMs ?? Infinity
        if (unsent.sampleMs < slowestMs) marks.set(shard, unsent)
      }
    }
    return { marks, sentMs }
  }
}
