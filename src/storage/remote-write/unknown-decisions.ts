// Handles records for which it is unknown which samples the storage has accepted, because the file with these decisions
// is damaged or was never written.
//
// Such records are sent whole, and the receiver decides: a request that it refuses is sent again in parts
// (write-shard.ts). Only the duplicates of HA pairs are left out, because a receiver would accept them and mix the
// samples of both servers. Of an HA pair, one server is elected for a range of time, its term, and the other is the
// standby.
import type { WriteBatch } from '../../../protocols/bus/batch-parts.ts'
import { origin } from '../../core/model/senders/sample-origin.ts'
import { verdict, type PairRows } from '../../ingest/ha-pairs/series-state.ts'
import { decision } from '../shards/shared/decisions.ts'
import { judgeRecord, type PublisherRefs } from '../../ingest/ha-pairs/record-verdicts.ts'

/**
 * Returns a decision for each sample; null if all count as stored. Must be called once for each such record, in the
 * order of the log.
 * @param isSpooled the record has waited on its writer's disk while NATS was down.
 * @param writerRefs the series that the record's writer has announced, and the server of a pair that sends each.
 * @param pairRows the state of each series from an HA pair, which this call updates.
 */
export function assumedDecisions(
  batch: WriteBatch,
  isSpooled: boolean,
  writerRefs: PublisherRefs,
  pairRows: PairRows,
): Uint8Array | null {
  const toDecision = (sampleVerdict: number, entry: number): number => {
    if (sampleVerdict === verdict.store) return decision.stored
    // The sample is late, but lies in the last gap of its series
    if (sampleVerdict === verdict.inGap) return decision.late

    // A late sample counts only if its server was elected. While NATS is down, each node elects on its own, so the
    // terms do not show that for a spooled record.
    const isFromElected = sampleVerdict === verdict.late || (sampleVerdict === verdict.lateOfEarlierTerm && !isSpooled)
    if (!isFromElected) return decision.dropped

    // `olderElected` is the same role in records of older releases
    const role = batch.origins?.[entry]
    const allowsLateSamples = batch.outOfOrderWindowMs > 0 || role === origin.elected || role === origin.olderElected
    return allowsLateSamples ? decision.late : decision.dropped
  }

  // Applies the storage's rule for HA pairs to each sample. Null if there is nothing to leave out
  const verdicts = judgeRecord(batch, writerRefs, pairRows)
  return verdicts === null ? null : verdicts.map(toDecision)
}
