// Describes a leaf of a query's plan: one selector, with the work that a shard does for each of its series. leaf.ts
// runs it. A leaf is plain data, and may be sent to other threads and nodes.
// The result has a row for each series, and a row has a cell for each step of the query.
import type { Matcher } from '../../core/model/matcher.ts'
import type { AccumulatedOp } from '../aggregation.ts'
import type { PromqlFeatures, Span } from '../ast.ts'
import type { Comparison } from '../changes/comparison.ts'
import type { ProfileOptions } from '../changes/profiles.ts'
import type { RangeCall } from '../functions/range.ts'
import type { RowOperation } from './row-operations.ts'

/** Evaluation times: startMs + k · stepMs for k = 0 … steps − 1. */
export type Grid = Readonly<{ startMs: number; stepMs: number; steps: number }>

/** How an instant selector makes the value of a step from the samples within its lookback. */
export type LookbackMode =
  /** The value of the newest sample. */
  | 'value'
  /** The time of the newest sample, in seconds. */
  | 'time'
  /** The start time of the newest sample, in seconds. */
  | 'startTime'
  /** A value that is interpolated between the samples around the step. */
  | 'smoothed'
  /** Like `time`, but histograms stay, so that info() can refuse them. */
  | 'info'

export type Leaf = Readonly<{
  matchers: readonly Matcher[]
  /** Closed range of the samples to read, in ms. */
  startMs: number
  endMs: number
  grid: Grid
  /** The `offset`: each step looks this far before its own time. */
  shiftMs: number
  /** With `@`, the time at which all steps look, with the offset already subtracted; otherwise null. */
  fixedMs: number | null
  lookbackMs: number
  work: Readonly<{ kind: 'lookback'; mode: LookbackMode }> | Readonly<{ kind: 'range'; call: RangeCall }> | RawWork
  /** What is done with each series after `work`. */
  operations?: readonly RowOperation[]
  /** Whether the result has a row for each series. It may have `aggregates` of the series as well, or only these. */
  wantsVector: boolean
  aggregates: readonly LeafAggregate[]
  /** Only count and sum of histograms are needed. Their buckets are removed once counter resets have been found. */
  statsOnly: boolean
  features: PromqlFeatures
  /** Whether all series have the same metric name. */
  sameName: boolean
  /** Number of selectors in the query that share this leaf, because they are equal. */
  selectors: number
  /**
   * For estimates of a query's cost: the number of series that are read; the others are assumed to cost the same. 0:
   * reads all series.
   */
  sampledMax: number
  /** If a source has more series than this, the result has only their number. */
  countsAbove?: number
  /**
   * `stop`: if most cells are empty, the leaf returns only the sparsity (sparsity.ts), so that the query can be divided
   * into slices of time. `sliced`: the leaf belongs to such a slice, in which most series may have no samples.
   */
  sparse?: 'stop' | 'sliced'
  /** Whether the result has only `cells`, an estimate of its size (survey.ts). */
  isSurvey?: boolean
  /** Whether the storage adds `coverage` to the result, which shows the steps that may lack samples (windows.ts). */
  notesCoverage?: boolean
  /** Makes a raw leaf return `profiles`, for "what changed". Nodes before 0.9 ignore it, and return the samples. */
  comparison?: Comparison
  /** Goes with `comparison`. Nodes before 0.10 ignore it. */
  profileOptions?: ProfileOptions
  /** Position of the selector in the query. */
  span: Span
}>

/** A bare range selector such as `x[5m]`, whose samples are the result. */
export type RawWork = Readonly<{ kind: 'raw'; rangeMs: number; anchored: boolean; smoothed: boolean }>

export type LeafAggregate = Readonly<{
  op: AccumulatedOp | 'topk' | 'bottomk'
  grouping: readonly string[]
  without: boolean
  /** k of topk and bottomk. */
  k: number
  /** Positions in the query: of the aggregated expression, and of the whole aggregation. */
  exprSpan: Span
  span: Span
}>

/**
 * The times of the steps after `offset` and `@`: that of the first step, and the distance between steps (0 for `@`).
 */
export function readTimesOf(leaf: Leaf): { firstMs: number; stepMs: number } {
  return leaf.fixedMs === null
    ? { firstMs: leaf.grid.startMs - leaf.shiftMs, stepMs: leaf.grid.stepMs }
    : { firstMs: leaf.fixedMs, stepMs: 0 }
}

/** Whether the leaf needs a row for each series. Otherwise each row is aggregated at once, and its memory is reused. */
export function keepsRows({ wantsVector, aggregates }: Leaf): boolean {
  return wantsVector || aggregates.some(isRanking)
}

/** Names of the labels that grouping and annotations need; null if they need all labels. */
export function neededLabels({ aggregates }: Leaf): readonly string[] | null {
  if (aggregates.some(({ without }) => without)) return null
  return ['__name__', '__type__', '__unit__', ...aggregates.flatMap(({ grouping }) => grouping)]
}

export function isRanking(aggregate: LeafAggregate): boolean {
  return aggregate.op === 'topk' || aggregate.op === 'bottomk'
}
