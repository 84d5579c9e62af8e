// Releases before 0.7 send only the code and the text of a query's failure, so its kind is inferred from their wording.
import type { ErrorCode, QueryFailureDetail } from '../../src/core/base/errors.ts'

const duplicateTexts = /found duplicate series|multiple matches for labels|metrics with the same labelset/

export function olderFailureDetail(code: ErrorCode, message: string): QueryFailureDetail {
  if (code === 'QUERY_COST_LIMIT') return { queryFailure: message.includes('series') ? 'seriesLimit' : 'samplesLimit' }
  return code === 'PROMQL_EXECUTION' && duplicateTexts.test(message) ? { queryFailure: 'duplicateSeries' } : {}
}
