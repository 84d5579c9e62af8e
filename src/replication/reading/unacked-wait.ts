// Makes a rule's query wait until the local replicas have the records of appends that finished without an ack. That
// happens when records are spooled on the writer's disk, or when acks are overdue. Queries no longer hide such an
// append, although only some shards may have it, so the rule could see half a scrape.
import type { SpooledId } from '../../../protocols/bus/peer-message.ts'
import type { ShardId } from '../../model/ids.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Isolation } from '../../storage/shared/isolation.ts'

const waitMsMax = 2_000
const pollMs = 50
/**
 * After a wait has timed out, rules do not wait for that publisher for this long, because it may be unable to reach
 * this node.
 */
const skipMs = 30_000

export class UnackedWait {
  readonly #clock: Clock
  readonly #lacks: (records: readonly SpooledId[]) => Promise<readonly ShardId[]>
  readonly #skipped = new Set<number>()

  /** @param lacks returns the shards whose replica has one of these records neither from the log nor as a hint. */
  constructor(clock: Clock, lacks: (records: readonly SpooledId[]) => Promise<readonly ShardId[]>) {
    this.#clock = clock
    this.#lacks = lacks
  }

  async wait(isolation: Isolation, shards: readonly ShardId[]): Promise<void> {
    const waits = isolation.flatMap(({ publisher, unacked = [] }) => {
      // The log doubles the appender's sequence numbers (shard-writer.ts).
      const records = unacked.flatMap(([shard, sequence]) =>
        shards.includes(shard) ? { shard, publisher, sequence: 2 * sequence } : [],
      )
      return records.length === 0 ? [] : this.#waitFor(publisher, records)
    })
    await Promise.all(waits)
  }

  async #waitFor(publisher: number, records: readonly SpooledId[]): Promise<void> {
    const clock = this.#clock
    const endMs = clock.monotonicMs() + waitMsMax
    while (!this.#skipped.has(publisher) && (await this.#lacks(records)).length > 0) {
      if (clock.monotonicMs() < endMs) await clock.sleep(pollMs)
      else {
        this.#skipped.add(publisher)
        clock.after(skipMs, () => this.#skipped.delete(publisher))
      }
    }
  }
}
