// Repeats the deletions that were lost with a shard's log. Each deletion goes to all shards, so another shard's ledger usually lists a lost
// deletion, even if the replica that had applied it never returns (hand-over.ts). A shard ignores a repeated deletion that it has already
// applied.
import { toleranceMs } from '../../../actors/membership/clock-check.ts'
import { PromhiveError } from '../../base/errors.ts'
import type { ShardId } from '../../model/ids.ts'
import type { Clock } from '../../ports/clock.ts'
import type { LogAppender } from '../../storage/main/appender.ts'
import type { StorageWorkers } from '../../storage/main/workers.ts'
import { readLedgers, repeatOf } from '../../storage/shared/ledger.ts'
import { operations, type SeriesHolders } from '../../storage/shared/operations.ts'
import { ulidTimeMs } from '../../tsdb/block/ulid.ts'

export type LostDeletionsDependencies = Readonly<{ workers: StorageWorkers; holders: SeriesHolders; appender: LogAppender; clock: Clock }>

/** The other shards are recovering too, so their ledgers are read several times. */
const waitsMs = [2_000, 10_000, 60_000, 600_000]
/**
 * How long a deletion may have waited for the log. An older deletion may be missing from a ledger merely because it was applied under
 * release 0.3.
 */
const spooledMsMax = 3_600_000

/** To be called when this node's replica begins to follow a new log. */
export async function repeatLostDeletions(deps: LostDeletionsDependencies, shard: ShardId, isWanted: () => boolean): Promise<void> {
  const { workers, holders, appender, clock } = deps
  const [nowMs, isMeant, repeated] = [clock.nowMs(), descendsFrom(shard, workers), new Set<string>()]
  const { toMs: newestMs } = await workers.requestOwner(shard, operations.since, { shard, offset: 0 })
  const mayBeLost = (atMs: number): boolean => atMs > Math.min(newestMs, nowMs) - spooledMsMax && atMs < nowMs + toleranceMs
  for (const waitMs of waitsMs) {
    await clock.sleep(waitMs)
    if (!isWanted()) return
    try {
      for (const entry of await readLedgers(holders)) {
        const id = entry.request?.id
        if (id === undefined || repeated.has(id) || !mayBeLost(ulidTimeMs(id))) continue
        await appender.appendDeletion(repeatOf(entry), isMeant)
        repeated.add(id)
      }
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
    }
  }
}

/** Selects the shards that have the series of this node's replica, also after further splits. */
export function descendsFrom(shard: ShardId, workers: Pick<StorageWorkers, 'modulusOf'>): (other: ShardId) => boolean {
  const modulus = workers.modulusOf(shard)
  if (modulus === null) throw new PromhiveError('UNAVAILABLE', `shard ${shard} is splitting or moving`, { shard })
  return (other) => other % modulus === shard
}
