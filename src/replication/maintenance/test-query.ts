// A cheap query that shows whether replicas have all samples, so that they could answer any query completely.
import type { SelectRequest } from '../../storage/shards/shared/operations.ts'

/** Selects no series, but covers all times, so that a replica refuses it if it may lack samples of any time. */
export const testQuery: SelectRequest = {
  matchers: [[{ name: '__test_query__', kind: '=', value: '1' }]],
  startMs: Number.MIN_SAFE_INTEGER,
  endMs: Number.MAX_SAFE_INTEGER,
  limit: 1,
}
