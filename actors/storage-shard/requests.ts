// Collects the handlers of a storage worker's operations (src/storage/shards/shared/operations.ts). A plain function
// sees one consistent state, because records are applied only between requests. A generator pauses while records are
// applied, so it must read the head through a view, which hides later changes.
import type { Handlers, RequestHandler, WorkerState } from '../../src/storage/shards/worker/state.ts'
import type { HandedOver, handOver, RequestOf, ResponseOf } from '../../src/storage/shards/shared/operations.ts'
import { StepCache } from '../../src/storage/query/reuse/step-cache.ts'
import { queryRequests } from '../../src/storage/query/worker-query.ts'
import { repairRequests, type RepairHandlers } from '../../src/storage/shards/worker/repair/requests.ts'
import { usageRequests, type UsageHandlers } from '../../src/storage/shards/worker/usage-requests.ts'
import { failure, success, type Result } from '../../src/core/base/result.ts'
import { adminRequests, workerStatus } from './admin-requests.ts'
import { seriesRequests } from './series-requests.ts'

type HandOverHandler = RequestHandler<RequestOf<typeof handOver>, ResponseOf<typeof handOver>>

export function workerRequests(
  state: WorkerState,
): Handlers & RepairHandlers & UsageHandlers & Readonly<{ handOver: HandOverHandler }> {
  const handOver: HandOverHandler = ({ isTrial }) => ({ body: saveForOthers(state, isTrial) })
  // The results of recent range queries, whose steps a refresh can reuse
  const stepCache = new StepCache(state.ports.clock, state.setup)
  return {
    ...queryRequests(state, stepCache),
    ...seriesRequests(state),
    ...adminRequests(state, stepCache),
    ...repairRequests(state),
    ...usageRequests(state),
    handOver,
  }
}

/**
 * Saves all shards so that other workers can take them over, or returns why that is not possible now.
 * @param isTrial only checks for such a reason, and saves nothing.
 */
function saveForOthers(state: WorkerState, isTrial: boolean): Result<HandedOver> {
  const { shards, hinted, cuts, deletions, queried } = state
  // Hinted records, which writers have sent directly while the log is unavailable, are in no snapshot. Queries would
  // lack those that are only in memory until the log is back
  if (!hinted.areSaved) return failure('samples are waiting for the log')
  if (shards.keys().some((id) => cuts.isCutting(id))) return failure('a block is being cut')
  if (!deletions.areWritten) return failure('a deletion is not stored yet')

  if (!isTrial) {
    for (const shard of shards.values()) {
      const isSaved = state.snapshot(shard)
      if (!isSaved) return failure('a snapshot cannot be written')
    }
  }
  return success({ status: workerStatus(state), queried: queried.state(), scrub: state.scrub.state() })
}
