// The response of /api/promhive/query_plan: where each operation of a query has run, and what has moved between these
// places.

export type PlanNode = Readonly<{
  /** A selector, or what is applied to the inputs: `rate[5m]`, `* 8`, `sum by (job)`. */
  operation: string
  /**
   * `shards`: in each storage worker of each node, on its own series. `coordinator`: in one worker of the node that was
   * queried.
   */
  runsOn: 'shards' | 'coordinator'
  inputs: readonly PlanNode[]
  /**
   * For the last operation on the shards: what all of them together have returned. Partial aggregates count as series.
   */
  toCoordinator?: Transfer
  /** For an operation on the shards that needs a vector from the coordinator: the copies of this vector. */
  toShards?: Transfer
  /** Why the coordinator has evaluated an operation that shards can evaluate. */
  reason?: string
  /** For a selector: the matcher that the other side of a join has added to it, such as `pod=~"a|b"`. */
  narrowedBy?: string
}>

/** Bytes as they are encoded for another node. The share of the queried node itself is included. */
export type Transfer = Readonly<{ series: number; bytes: number }>

/** What a refresh of a range query would take from its previous result. */
export type StepReuse = Readonly<{
  steps: number
  /** The steps whose earlier results are cached, and whose samples have not changed. */
  reusableSteps: number
  /** Why the query does not reuse steps. Present whenever `reusableSteps` is 0. */
  reason?: string
  /** True if a later refresh may no longer have that reason, as when no result is kept yet. */
  isTemporary?: boolean
}>

export type QueryPlan = Readonly<{
  root: PlanNode
  /** The storage workers that have read series. */
  workers: number
  /**
   * Rounds of requests to these workers; 0 if a single worker has evaluated the whole query, so that nothing has moved.
   */
  stages: number
  /** The total of all stages, including the requests themselves and results that were discarded. */
  bytesToShards: number
  bytesToCoordinator: number
  /** Only for a range query, unless reuse is turned off. */
  reuse?: StepReuse
}>
