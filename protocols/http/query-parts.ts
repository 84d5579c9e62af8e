// The response of /api/promhive/query_parts: an expression, divided into the parts from which it is calculated.
// Each part's text is an expression that can be queried. The list of a server's running queries is here too.

export type QueryPart = Readonly<{
  /** The part as a complete expression. */
  text: string
  /**
   * The operation that this part applies to its own parts: `sum by (job)`, `rate`, `>`. For a selector or a number, its
   * text.
   */
  name: string
  type: 'scalar' | 'string' | 'vector' | 'matrix'
  parts: readonly QueryPart[]
}>

/**
 * The parts of the whole expression. If it compares something with a number, as most alerts do, `comparison` has both
 * sides.
 */
export type QueryParts = Readonly<{
  whole: QueryPart
  comparison: Readonly<{ text: string; operator: string; threshold: number }> | null
}>

/** A running query, or one of the slowest of the last hour. */
export type QueryOfServer = Readonly<{
  id: number
  query: string
  startedAt: string
  tookMs: number
  /** The client's address; '' if this server ran the query itself, for example for a rule. */
  client: string
  /** The name of the client's user or token; '' if it has none. */
  user: string
  /** The evaluated times. `stepMs` is 0 for an instant query. */
  range: Readonly<{ startMs: number; endMs: number; stepMs: number }>
}>
export type QueriesOfServer = Readonly<{
  running: readonly QueryOfServer[]
  slowest: readonly QueryOfServer[]
  /** Whether the caller may stop running queries. */
  canStop: boolean
}>
