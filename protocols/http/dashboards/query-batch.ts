// Several queries in one request, as a dashboard sends them. The response has one line of JSON for each query, in the
// order in which they end.

export const queryBatchApi = 'api/promhive/query_batch'

export const queryBatchLimits = { queriesMax: 500, bodyBytesMax: 4 << 20 } as const

export type BatchedQuery = Readonly<{
  /** `instant` is a request to /api/v1/query, and `range` one to /api/v1/query_range. */
  kind: 'instant' | 'range'
  /** The parameters of that request. */
  parameters: Readonly<Record<string, string>>
  /** The headers that name its dashboard and panel, in lower case. */
  headers?: Readonly<Record<string, string>>
}>

export type QueryBatch = Readonly<{ queries: readonly BatchedQuery[] }>

export type QueryBatchLine = Readonly<{
  /** The query's position in the request, from 0. */
  index: number
  /** The body of the response that the query would get alone: its result or its error. */
  response: unknown
}>
