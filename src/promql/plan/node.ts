// The types of a query plan. Leaves read samples, and run next to the data. Nodes form the expression that combines the
// leaves' results. Each node has a grid: the times at which it is evaluated. A node's input is called `of`.
import type { Matcher } from '../../core/model/matcher.ts'
import type { AggregateOp, BinaryOp, PromqlFeatures, Span, ValueType, VectorMatching } from '../ast.ts'
import type { RangeCall } from '../functions/range.ts'
import type { Grid, Leaf } from '../leaf/leaf.ts'

/** The `part` of a leaf node that stands for the leaf's series, and not for one of its aggregations. */
export const seriesPart = -1

export type NodeBody =
  | Readonly<{ kind: 'number'; value: number }>
  | Readonly<{ kind: 'time' }>
  | Readonly<{ kind: 'string'; value: string }>
  /**
   * A result of `Plan.leaves[leaf]`. `part` is the index of one of its aggregations, or `seriesPart` for its series
   * or raw samples.
   */
  | Readonly<{ kind: 'leaf'; leaf: number; part: number }>
  /** Evaluated at one step, because the value is the same at all steps. */
  | Readonly<{ kind: 'constant'; of: Node }>
  /** A range function over a subquery. */
  | Readonly<{
      kind: 'subqueryCall'
      call: RangeCall
      params: readonly Node[]
      of: Node
      /** The end of the first step's window. */
      firstEndMs: number
      /** The distance between windows; 0 with `@`. */
      stepMs: number
      offsetMs: number
      /** The slices of time into which its result is divided (slicing.ts); null if it is not divided. */
      slices: readonly Grid[] | null
      spans: Spans
    }>
  /** One expression, evaluated for each slice of the grid (slicing.ts). */
  | Readonly<{ kind: 'sliced'; slices: readonly Node[] }>
  /** One slice of the result of a `subqueryCall`. */
  | Readonly<{ kind: 'slice'; of: Node; index: number }>
  /** A subquery that is the result of an instant query. */
  | Readonly<{ kind: 'subquery'; of: Node }>
  | Readonly<{
      kind: 'aggregate'
      op: AggregateOp
      of: Node
      param: Node | null
      /** Label that count_values writes. */
      label: string
      grouping: readonly string[]
      without: boolean
      spans: Spans
    }>
  | Readonly<{
      kind: 'call'
      func: string
      args: readonly Node[]
      /** String arguments in their order. */
      strings: readonly string[]
      /** The matchers of the selector argument as the query has them, for absent, absent_over_time and info. */
      matchers: readonly Matcher[]
      /** Positions of the call and of its arguments. */
      spans: Spans
    }>
  | Readonly<{ kind: 'negate'; of: Node }>
  | Readonly<{
      kind: 'binary'
      op: BinaryOp
      left: Node
      right: Node
      returnBool: boolean
      matching: VectorMatching | null
      spans: Spans
    }>

/** Positions for annotations. If nodes are shared, the last position in the query counts, as in Prometheus. */
export type Spans = { list: readonly Span[] }

export type Node = NodeBody & Readonly<{ id: number; grid: Grid; type: ValueType }>

export type Plan = Readonly<{
  root: Node
  leaves: readonly PlannedLeaf[]
  /**
   * Numbers of leaves in the order in which they can run. The leaves of a stage need scalar arguments from earlier
   * stages. Usually there is only one stage.
   */
  stages: readonly (readonly number[])[]
  grid: Grid
  isInstant: boolean
  /** Whether this is an instant query whose plan can be reused at another time by shifting all its times (move.ts). */
  isMovable: boolean
  /** Whether the query uses `@`, start(), end() or range(). */
  usesBounds: boolean
  type: ValueType
  features: PromqlFeatures
}>

/** A leaf, and the nodes that give scalar arguments which are not known yet. `stage` is the index in `Plan.stages`. */
export type PlannedLeaf = { leaf: Leaf; params: readonly Node[]; stage: number }

export function childrenOf(node: Node): readonly Node[] {
  switch (node.kind) {
    case 'constant':
    case 'subquery':
    case 'slice':
    case 'negate':
      return [node.of]
    case 'sliced':
      return node.slices
    case 'subqueryCall':
      return [...node.params, node.of]
    case 'aggregate':
      return node.param === null ? [node.of] : [node.param, node.of]
    case 'call':
      return node.args
    case 'binary':
      return [node.left, node.right]
    default:
      return []
  }
}
