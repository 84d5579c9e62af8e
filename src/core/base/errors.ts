/**
 * All expected failures, with their response in the HTTP API: `status`, and `api` as Prometheus' `errorType`.
 * docs/reference/errors.md has the same rows; test/tidy/errors.test.ts compares the two.
 */
export const errorCodes = {
  BAD_REQUEST: { status: 400, api: 'bad_data' },
  PROMQL_PARSE: { status: 400, api: 'bad_data' },
  PROMQL_EXECUTION: { status: 422, api: 'execution' },
  // Any deadline, also that of a connection or a request. Nodes send codes to each other, so the name has to stay.
  QUERY_TIMEOUT: { status: 503, api: 'timeout' },
  QUERY_CANCELED: { status: 499, api: 'canceled' },
  QUERY_LIMIT: { status: 422, api: 'execution' },
  QUERY_COST_LIMIT: { status: 422, api: 'cost_limit' },
  CONFIG_INVALID: { status: 500, api: 'internal' },
  FORBIDDEN: { status: 403, api: 'forbidden' },
  NOT_FOUND: { status: 404, api: 'not_found' },
  CONFLICT: { status: 412, api: 'conflict' },
  TOO_LARGE: { status: 413, api: 'bad_data' },
  UNAVAILABLE: { status: 503, api: 'unavailable' },
  STORAGE_FULL: { status: 503, api: 'unavailable' },
  STORAGE_CORRUPT: { status: 500, api: 'internal' },
  STORAGE_NEWER: { status: 500, api: 'internal' },
  DECODE: { status: 400, api: 'bad_data' },
  SCRAPE: { status: 500, api: 'internal' },
  DISCOVERY: { status: 500, api: 'internal' },
  INTERNAL: { status: 500, api: 'internal' },
} as const

export type ErrorCode = keyof typeof errorCodes

/**
 * An expected failure. The message is `cannot <verb> <thing>: <why>`; ids and sizes are in `detail`, and `cause` is
 * kept.
 */
export class PromhiveError extends Error {
  override readonly name = 'PromhiveError'
  readonly code: ErrorCode
  readonly detail: Readonly<Record<string, unknown>>
  constructor(code: ErrorCode, message: string, detail: Record<string, unknown> = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
    this.detail = detail
  }
}

/** The message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown)
}

/**
 * Kinds of query failure that callers handle specially, but that have no error code of their own. The kind is stored in
 * the error's `detail`, and is sent with the error between threads and nodes.
 */
export type QueryFailure = 'duplicateSeries' | 'seriesLimit' | 'samplesLimit'
export type QueryFailureDetail = Readonly<{ queryFailure?: QueryFailure }>

export function queryFailureOf(thrown: unknown): QueryFailure | undefined {
  return thrown instanceof PromhiveError ? (thrown.detail as QueryFailureDetail).queryFailure : undefined
}

/** The fields that a message about this error must carry, so that the receiver can restore its `QueryFailure`. */
export function queryFailureDetail(thrown: unknown): QueryFailureDetail {
  const queryFailure = queryFailureOf(thrown)
  return queryFailure === undefined ? {} : { queryFailure }
}
