// Handles records for which it is unknown which samples the storage has accepted, because the file with these decisions
// is damaged or was never written.
//
// Such records are sent whole, and the receiver decides: a request that it refuses is sent again in parts
// (write-shard.ts). Only the duplicates of HA pairs are left out, because a receiver would accept them and mix the
// samples of both servers.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { origin } from '../../core/model/senders/sample-origin.ts'
import { verdict, type PairRows } from '../../ingest/ha-pairs/series-state.ts'
import { decision } from '../shards/shared/decisions.ts'
import { judgeRecord, type PublisherRefs } from '../../ingest/ha-pairs/record-verdicts.ts'

/**
 * Returns a decision for each sample; null if all count as stored. Must be called once for each such record, in the
 * order of the log.
 * @param isSpooled the record has waited on its writer's disk while NATS was down.
 */
export function assumedDecisions(
  batch: WriteBatch,
  isSpooled: boolean,
  publisher: PublisherRefs,
  replicas: PairRows,
): Uint8Array | null {
  // Of an HA pair, one server is elected for a range of time, its term, and the other is the standby. `judged` is the
  // verdict of `judgeRecord` on a sample. `inGap` means that it is late, and lies in the last gap of its series
  const assume = (judged: number, entry: number): number => {
    if (judged === verdict.store) return decision.stored
    // While NATS is down, nodes elect on their own, so a spooled record may have a second elected server.
    const isBacklog = judged === verdict.late || (judged === verdict.lateOfEarlierTerm && !isSpooled)
    const role = batch.origins?.[entry]
    const mayBeLate = batch.outOfOrderWindowMs > 0 || role === origin.elected || role === origin.olderElected
    return judged === verdict.inGap || (isBacklog && mayBeLate) ? decision.late : decision.dropped
  }
  return judgeRecord(batch, publisher, replicas)?.map(assume) ?? null
}
