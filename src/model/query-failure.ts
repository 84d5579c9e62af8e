// Failures of queries on which a caller acts, and which their error code does not tell apart. The kind is a part of the
// error's detail, and travels with the error between threads and nodes.
import { PromhiveError } from '../base/errors.ts'

export type QueryFailure = 'duplicateSeries' | 'seriesLimit' | 'samplesLimit'
export type QueryFailureDetail = Readonly<{ queryFailure?: QueryFailure }>

export function queryFailureOf(thrown: unknown): QueryFailure | undefined {
  return thrown instanceof PromhiveError ? (thrown.detail as QueryFailureDetail).queryFailure : undefined
}

/** What a message about this error must carry, so that the receiver can restore the kind. */
export function queryFailureDetail(thrown: unknown): QueryFailureDetail {
  const queryFailure = queryFailureOf(thrown)
  return queryFailure === undefined ? {} : { queryFailure }
}
